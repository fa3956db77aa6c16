"""The parts of sdk/generate: the schema, and one module for each kind of output."""
