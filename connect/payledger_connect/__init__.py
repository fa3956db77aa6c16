"""Connects payledger to webhooks, PostgreSQL, accounting files and bank statements."""
