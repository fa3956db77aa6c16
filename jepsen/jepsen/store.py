"""What jepsen/store keeps: the newest KEPT valid runs, as many that were not valid or never ended,
and what is younger than an hour, which may be running."""

import glob
import json
import os
import shutil
import time

from . import paths

KEPT = 100
YOUNG_S = 3600
STAMP = "[0-9]" * 8 + "T*Z*"


def valid(directory):
    try:
        with open(os.path.join(directory, "results.json"), encoding="utf-8") as file:
            return json.load(file)["valid"] is True
    except (OSError, ValueError, KeyError):
        return False


def prune(base=paths.STORE):
    """Removes the others; returns how many runs."""
    found = sorted(filter(os.path.isdir, glob.glob(os.path.join(base, "*", STAMP))),
                   key=os.path.basename, reverse=True)
    good = [directory for directory in found if valid(directory)]
    others = [directory for directory in found if directory not in set(good)]
    gone = [directory for directory in good[KEPT:] + others[KEPT:]
            if time.time() - os.path.getmtime(directory) > YOUNG_S]
    for directory in gone:
        shutil.rmtree(directory, ignore_errors=True)
    return len(gone)
