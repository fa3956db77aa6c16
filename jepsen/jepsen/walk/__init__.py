"""The random walk through the fault model. jepsen/README.md describes it."""
