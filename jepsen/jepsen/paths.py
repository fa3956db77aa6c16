"""Where things are."""

import os

JEPSEN = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
ROOT = os.path.dirname(JEPSEN)
RUN = os.path.join(JEPSEN, "run")
TOOLS = os.path.join(JEPSEN, "tools")
MUTANTS = os.path.join(JEPSEN, "mutants")
STORE = os.path.join(JEPSEN, "store")
TOOLS_BUILT = os.path.join(STORE, "tools")
BUILD = os.path.join(ROOT, "build", "release")


def next_program(build):
    """The next release's payledgerd, whose folder lies beside that of this build."""
    return os.path.join(os.path.dirname(os.path.abspath(build)), "next", "payledgerd")
