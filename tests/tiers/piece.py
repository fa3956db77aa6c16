"""A piece is one command of scripts/test: the unit that is scheduled, timed and recorded."""
import hashlib
import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
FIXED_SEED = "1"
ALL_BUT_MARKDOWN = ("",)
WHOLE_TREE = (*ALL_BUT_MARKDOWN, "*.md")


@dataclass(frozen=True)
class Piece:
    name: str
    command: str  # for bash, at the top of the tree
    items: tuple[str, ...] = ()  # the tests or mutants that follow the command
    builds: tuple["Piece", ...] = ()  # they run first
    # The files that the result depends on: see is_input. A test that reads Markdown may run in
    # many pieces, but only one of them needs to depend on it.
    inputs: tuple[str, ...] = ALL_BUT_MARKDOWN
    part: str = "ci"  # of --release
    new_seed: bool = False
    cluster: bool = False  # --no-cluster leaves it out
    seconds: float = 60  # an estimate, until a duration is recorded
    size: float = 1  # the amount of work, in any unit; it scales the recorded duration
    output: str = ""  # of a build: a path that is missing before a build from scratch


# Pieces of a lane run in turn. Lanes of a stage run side by side. Stages run in turn.
Lane = list[Piece]
Stage = list[Lane]


def pieces_of(stages: list[Stage]) -> list[Piece]:
    return [piece for stage in stages for lane in stage for piece in lane]


def is_input(path: str, inputs: tuple[str, ...]) -> bool:
    """An input is a path, a prefix of paths, or a prefix to exclude, which begins with "!". A
    prefix covers Markdown files only if "*.md" is an input too."""
    if path in inputs:
        return True
    if path.endswith(".md") and "*.md" not in inputs:
        return False
    excluded = tuple(one[1:] for one in inputs if one.startswith("!"))
    return path.startswith(inputs) and not path.startswith(excluded)


class Tree:
    """The files that git does not ignore, committed or not, at one moment."""

    def __init__(self, top: Path) -> None:
        try:
            listed = subprocess.check_output(
                ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=top)
        except (FileNotFoundError, subprocess.CalledProcessError):
            raise OSError(f"git cannot list the files of {top}: install git, and use a "
                          "clone") from None
        self.files = {
            path: (os.access(top / path, os.X_OK),
                   hashlib.sha256((top / path).read_bytes()).hexdigest())
            for path in sorted(os.fsdecode(listed).split("\0")) if (top / path).is_file()}

    def hash(self, piece: Piece) -> str:
        files = [entry for entry in self.files.items() if is_input(entry[0], piece.inputs)]
        commands = [one.command for one in (*piece.builds, piece)]
        return hashlib.sha256(repr((commands, piece.items, files)).encode()).hexdigest()[:16]
