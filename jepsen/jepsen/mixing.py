"""A data directory that is copied in two passes, as `rsync -a` without `--delete` does it."""

import contextlib
import os
import shutil


def names(directory):
    return {os.path.relpath(os.path.join(folder, name), directory)
            for folder, _, files in os.walk(directory) for name in files}


def copy_over(source, target):
    """Removes nothing from the target. A file that its node removes meanwhile is left out."""
    for name in sorted(names(source)):
        os.makedirs(os.path.dirname(os.path.join(target, name)), 0o700, exist_ok=True)
        with contextlib.suppress(FileNotFoundError):
            shutil.copy(os.path.join(source, name), os.path.join(target, name))


def second_pass(source, target):
    """Returns the names of the files that only the first pass has left."""
    copy_over(source, target)
    return sorted(names(target) - names(source))
