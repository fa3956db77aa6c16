"""`payledgerd missing` brings back payments that credit rules would refuse, and accounts whose tier
no rule of the cluster names."""
