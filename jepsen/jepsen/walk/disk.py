"""A node's disk, which loses in a power cut what tools/flushed.c has not recorded as flushed."""

import contextlib
import os
import random
import shutil
import subprocess
from pathlib import Path

from .. import tools

SECTOR = 512
PINS, ASIDE = ".pins", ".aside"  # flushed.c lists no name that begins with a dot

Entries = dict[str, tuple[bool, int]]  # by name: whether it is a directory, and its inode


def _entries(directory: Path) -> Entries:
    return {entry.name: (entry.is_dir(), entry.inode()) for entry in os.scandir(directory)
            if not entry.name.startswith(".")}


def _content(path: Path) -> tuple[int, bytes]:
    """A file's size, and its bytes before the last hole, which is most of a log segment."""
    with path.open("rb", buffering=0) as file:
        end = 0
        with contextlib.suppress(OSError):  # no more data
            while True:
                end = file.seek(file.seek(end, os.SEEK_DATA), os.SEEK_HOLE)
        return path.stat().st_size, os.pread(file.fileno(), end, 0)


def copy_over(source: Path, target: Path) -> None:
    """Does what `rsync -a --delete` does: a file with the same size and time stays."""
    def looks(path: Path) -> object:
        return path.exists() and (path.is_dir() or (path.stat().st_size, path.stat().st_mtime_ns))
    target.mkdir(mode=0o700, exist_ok=True)
    for path in list(target.iterdir()):
        if looks(path) != looks(source / path.name):
            shutil.rmtree(path) if path.is_dir() else path.unlink()
    for path in source.iterdir():
        if path.is_dir():
            copy_over(path, target / path.name)
        elif not (target / path.name).exists():
            shutil.copy2(path, target)


def _copy_sparse(paths: list[Path], target: Path) -> None:
    subprocess.run(["cp", "-a", "--sparse=always", *paths, target], check=True)


def take_snapshot(data: Path, snapshot: Path) -> None:
    shutil.rmtree(snapshot, ignore_errors=True)
    _copy_sparse([data], snapshot)


def restore_snapshot(snapshot: Path, data: Path) -> None:
    """As on a restored volume, `identity` keeps its inode, so the node sees no copy."""
    for path in list(data.iterdir()):
        if path.name != "identity":
            shutil.rmtree(path) if path.is_dir() else path.unlink()
    _copy_sparse([path for path in snapshot.iterdir() if path.name != "identity"], data)


class Disk:
    def __init__(self, root: Path, images: Path) -> None:
        self.root, self.images = root, images
        self.pins, self.stall = root / PINS, images / "stall"
        self.pins.mkdir()
        images.mkdir()
        self.environment = {"LD_PRELOAD": tools.preload("flushed"), "JEPSEN_FLUSHED": str(images),
                            "JEPSEN_PINS": str(self.pins)}

    def flush(self, directory: Path) -> None:
        """Makes durable what the harness did in this directory, and the directory's own name."""
        paths = [self.root, directory, *directory.rglob("*")] if directory.exists() else [self.root]
        # A backup that runs meanwhile may rename one of the files.
        subprocess.run(["sync", *paths], env=os.environ | self.environment, check=False,
                       capture_output=True)

    def damage(self, path: Path, at: int, data: bytes) -> None:
        """Changes a file so that no power cut restores it."""
        image = self.images / str(path.stat().st_ino)
        for one in (path, image) if image.exists() else (path,):
            with one.open("r+b") as file:
                file.seek(at)
                file.write(data)

    def lose_unflushed(self, directory: Path, rng: random.Random) -> list[str]:
        """Undoes all or some of the unflushed changes in a directory. Returns what it changed."""
        self.stall.unlink(missing_ok=True)
        lost: list[str] = []
        if directory.exists() and directory.name not in self._listed(self.root.stat().st_ino):
            shutil.rmtree(directory)
            lost.append(f"all of {directory.name}")
        elif directory.exists():
            self._undo(directory, directory.stat().st_ino, rng, rng.choice((1, 1, 0.5)), lost)
        self.flush(directory)
        return lost

    def _image(self, inode: int) -> bytes:
        path = self.images / str(inode)
        return path.read_bytes() if path.exists() else b""

    def _listed(self, inode: int) -> Entries:
        rows = (line.split(" ", 2) for line in self._image(inode).decode().splitlines())
        # The first line for a name counts, or the file that had the name before could vanish.
        return {name: (kind == "d", int(number)) for kind, number, name in reversed(list(rows))}

    def _undo(self, directory: Path, inode: int, rng: random.Random, chance: float,
              lost: list[str]) -> None:
        """A directory loses all its unflushed changes or none, so that a rename stays atomic."""
        entries, flushed = _entries(directory), self._listed(inode)
        was_deleted = directory.stat().st_ino != inode
        if entries != flushed and (was_deleted or rng.random() < chance):
            names = sorted({name for name, _ in entries.items() ^ flushed.items()})
            lost.append(f"the names {' '.join(names)} in {directory.name}")
            self._rename(directory, entries, flushed)
            entries = flushed
        for name, (is_directory, number) in sorted(entries.items()):
            if is_directory:
                self._undo(directory / name, number, rng, chance, lost)
            elif self._rewrite(directory / name, self.images / str(number), rng, chance):
                lost.append(f"writes to {directory.name}/{name}")

    def _rename(self, directory: Path, entries: Entries, flushed: Entries) -> None:
        aside = self.root / ASIDE
        aside.mkdir()
        for name, (_, number) in entries.items() - flushed.items():
            (directory / name).rename(aside / str(number))
        for name, (is_directory, number) in flushed.items() - entries.items():
            if (aside / str(number)).exists():
                (aside / str(number)).rename(directory / name)
            elif is_directory:
                (directory / name).mkdir(mode=0o700)
            elif (self.pins / str(number)).exists():
                os.link(self.pins / str(number), directory / name)
            else:
                (directory / name).touch(mode=0o600)
                (directory / name).write_bytes(self._image(number))
        shutil.rmtree(aside)

    @staticmethod
    def _rewrite(path: Path, image: Path, rng: random.Random, chance: float) -> bool:
        """Each sector, and the size, goes back with the given chance."""
        size, data = _content(path)
        old_size, old = _content(image) if image.exists() else (0, b"")
        is_changed = size != old_size and rng.random() < chance
        size = old_size if is_changed else size
        end = min(size, max(len(data), len(old)))
        data, old = (one[:end].ljust(end, b"\0") for one in (data, old))
        with path.open("r+b") as file:
            if is_changed:
                file.truncate(size)
            for at in range(0, end if data != old else 0, SECTOR):
                if data[at:at + SECTOR] != old[at:at + SECTOR] and rng.random() < chance:
                    is_changed = True
                    file.seek(at)
                    file.write(old[at:at + SECTOR])
        return is_changed
