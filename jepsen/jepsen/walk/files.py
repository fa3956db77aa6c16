"""Damages a node's Raft log and ledger file. docs/internals/formats.md has the layouts."""

import random
import struct
from collections.abc import Iterator
from pathlib import Path

from .disk import SECTOR, Disk

SEGMENT_BYTES = 8 << 20
USED_BYTES_MAX = 1 << 20  # of a segment; a whole walk writes less
VERSION_BYTES = 8
PAGE = 4096
PAGE_NUMBER_BYTES, PAGE_FLAGS, PAGE_LOWER, PAGE_UPPER, PAGE_HEADER_BYTES = 8, 10, 12, 14, 16
BRANCH = 1
NO_PAGE = 2 ** 64 - 1
META_MAIN_ROOT, META_TRANSACTION, TABLE_ROOT = 128, 144, 40


def _number(form: str, data: bytes, at: int) -> int:
    return int(struct.unpack_from("<" + form, data, at)[0])


def _segment(path: Path) -> tuple[bytes, list[int]]:
    """A segment's bytes, and the offsets at which its writes begin and end."""
    with path.open("rb") as file:
        data = file.read(USED_BYTES_MAX)
    at, bounds = VERSION_BYTES, [0]
    while at + 16 <= len(data) and 0 < (count := _number("Q", data, at + 8)) < SECTOR:
        at += 16 + sum(16 + _number("I", data, at + 28 + 16 * i) for i in range(count))
        if at <= len(data):
            bounds.append(at)
    return data, bounds


def _written_segment(raft: Path) -> Path | None:
    """The open segment that the next write would go to."""
    paths = sorted((path for path in raft.glob("open-*") if path.stat().st_size == SEGMENT_BYTES),
                   key=lambda path: int(path.name[5:]))
    used = [path for path in paths if _segment(path)[1][-1]]
    return used[-1] if used else paths[0] if paths else None


def stored(raft: Path, ledger: Path) -> bytes:
    """The bytes of a node's log and ledger."""
    segments = [_segment(path)[0] for path in (*raft.glob("0*"), *raft.glob("open-*"))]
    return b"".join(segments) + (ledger.read_bytes() if ledger.exists() else b"")


def tear(disk: Disk, raft: Path) -> bool:
    """Adds an unacknowledged write of which only a later sector reached the disk."""
    path = _written_segment(raft)
    if path:
        at = (_segment(path)[1][-1] // SECTOR + 2) * SECTOR
        disk.damage(path, at, b"torn" * (SECTOR // 4))
    return path is not None


def drop_writes(disk: Disk, raft: Path, count: int) -> bytes:
    """Undoes the last writes without a trace, and returns them."""
    path = _written_segment(raft)
    if not path:
        return b""
    data, bounds = _segment(path)
    begin = bounds[max(0, len(bounds) - 1 - count)]
    disk.damage(path, begin, bytes(bounds[-1] - begin))
    return data[begin:bounds[-1]]


def corrupt_log(disk: Disk, raft: Path, rng: random.Random) -> tuple[str, bytes, bytes] | None:
    """Flips a bit. Returns where, the writes that may now pass for a torn tail, and all writes
    from there on."""
    sizes = {path: _segment(path)[1][-1] for path in raft.glob("open-*")}
    sizes |= {path: path.stat().st_size for path in (*raft.glob("0*"), *raft.glob("snapshot-*"))}
    paths = sorted(path for path, size in sizes.items() if size)
    if not paths:
        return None
    path = rng.choice(paths if rng.random() < 0.3 else
                      [path for path in paths if "snapshot" not in path.name] or paths)
    at = rng.randrange(sizes[path])
    data, bounds = (path.read_bytes(), [0]) if "snapshot" in path.name else _segment(path)
    disk.damage(path, at, bytes([data[at] ^ 1 << rng.randrange(8)]))
    tail = data[max(bound for bound in bounds if bound <= at):bounds[-1]]
    torn = tail if "open" in path.name else b""
    segments = sorted(raft.glob("0*")) + sorted(raft.glob("open-*"),
                                                key=lambda path: int(path.name[5:]))
    for later in segments[segments.index(path) + 1:] if path in segments else ():
        data, bounds = _segment(later)
        tail += data[:bounds[-1]]
    return f"{path.name}+{at}", torn, tail


def _rows(data: bytes, page: int) -> Iterator[tuple[bytes, int, int]]:
    """The key, child page and value offset of each row of an LMDB page."""
    start = page * PAGE
    for slot in range(PAGE_HEADER_BYTES, _number("H", data, start + PAGE_LOWER), 2):
        at = start + _number("H", data, start + slot)
        end = at + 8 + _number("H", data, at + 6)
        yield data[at + 8:end], int.from_bytes(data[at:at + 6], "little"), end


def _leaves_below(data: bytes, page: int) -> list[int]:
    if page == NO_PAGE:
        return []
    if _number("H", data, page * PAGE + PAGE_FLAGS) & BRANCH:
        return [leaf for _, child, _ in _rows(data, page) for leaf in _leaves_below(data, child)]
    return [page]


def _tables(data: bytes) -> dict[str, list[int]]:
    """The leaf pages of each table, as of the newest commit."""
    meta = max((0, PAGE), key=lambda at: _number("Q", data, at + META_TRANSACTION))
    return {name.decode(): _leaves_below(data, _number("Q", data, value + TABLE_ROOT))
            for page in _leaves_below(data, _number("Q", data, meta + META_MAIN_ROOT))
            for name, _, value in _rows(data, page)}


def _leaves(data: bytes, table: str) -> Iterator[tuple[int, bytes, set[bytes]]]:
    for page in _tables(data).get(table, []):
        yield (page, data[page * PAGE + PAGE_NUMBER_BYTES:(page + 1) * PAGE],
               {key for key, _, _ in _rows(data, page)})


def has_record(data: bytes, seq: int) -> bool:
    return any(struct.pack("<Q", seq) in keys for _, _, keys in _leaves(data, "payments"))


def lose_page_writes(disk: Disk, ledger: Path, table: str, before: bytes) -> int:
    """Gives the table's changed leaves their content from `before`. Returns how many."""
    old = {content: keys for _, content, keys in _leaves(before, table)}
    changed = [(page, keys) for page, content, keys in _leaves(ledger.read_bytes(), table)
               if old and content not in old]
    for page, keys in changed:
        disk.damage(ledger, page * PAGE + PAGE_NUMBER_BYTES,
                    max(old, key=lambda content: len(old[content] & keys)))
    return len(changed)


def corrupt_page(disk: Disk, ledger: Path, rng: random.Random) -> str | None:
    """Zeroes a leaf that is in use, or flips a bit in its rows. Returns what it did."""
    data = ledger.read_bytes()
    pages = [(table, page) for table, leaves in _tables(data).items() for page in leaves]
    if not pages:
        return None
    table, page = rng.choice(pages)
    if rng.random() < 0.25:
        disk.damage(ledger, page * PAGE, bytes(PAGE))
        return f"page {page} of {table} is zeroed"
    at = page * PAGE + rng.randrange(_number("H", data, page * PAGE + PAGE_UPPER), PAGE)
    disk.damage(ledger, at, bytes([data[at] ^ 1 << rng.randrange(8)]))
    return f"a bit of byte {at} in {table} is flipped"
