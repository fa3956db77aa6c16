"""Faults in a node's LMDB file that no checksum shows: a lost write, and a wrong counter."""
import os
import struct

from cluster import wait_until

PAGE_BYTES = 4096
HEADER_BYTES = 16
BRANCH = 1
META_MAIN_ROOT, META_TRANSACTION = 128, 144
TABLE_ROOT = 40
PAYERS_TAG, PAYER_BYTES = 34, 22  # with one counter, whose amount is the last byte


def nodes(data, page):
    """(key, first 48 bits of the node's header, offset of its value) of each node of a page."""
    start = page * PAGE_BYTES
    lower, = struct.unpack_from("<H", data, start + 12)
    for offset, in struct.iter_unpack("<H", data[start + HEADER_BYTES:start + lower]):
        low, high, flags, size = struct.unpack_from("<HHHH", data, start + offset)
        key = start + offset + 8
        yield data[key:key + size], low | high << 16 | flags << 32, key + size


def leaves_below(data, page):
    if page == 2 ** 64 - 1:
        return []
    if struct.unpack_from("<H", data, page * PAGE_BYTES + 10)[0] & BRANCH:
        return [leaf for _, child, _ in nodes(data, page) for leaf in leaves_below(data, child)]
    return [page]


def leaves(data, table):
    """{page number: its keys} of a table, as of the file's newest commit."""
    meta = max((0, PAGE_BYTES),
               key=lambda at: struct.unpack_from("<Q", data, at + META_TRANSACTION))
    for page in leaves_below(data, struct.unpack_from("<Q", data, meta + META_MAIN_ROOT)[0]):
        for name, _, value in nodes(data, page):
            if name == table.encode():
                root, = struct.unpack_from("<Q", data, value + TABLE_ROOT)
                return {leaf: {key for key, _, _ in nodes(data, leaf)}
                        for leaf in leaves_below(data, root)}
    raise AssertionError(f"the ledger has no table {table}")


def content(data, page):
    return data[page * PAGE_BYTES + 8:(page + 1) * PAGE_BYTES]


def ledger_path(cluster, number):
    return os.path.join(cluster.data_dir(number), "ledger", "data.mdb")


async def committed(cluster, number):
    """The node's file, once it contains everything that the node has applied."""
    seq = int((await cluster.metrics(number))["payledger_seq"])

    async def written():
        with open(ledger_path(cluster, number), "rb") as file:
            data = file.read()
        keys = set().union(*leaves(data, "payments").values())
        return struct.pack("<Q", seq) in keys and data
    return await wait_until(f"node {number} to commit seq {seq}", 10, written)


async def lose_write(cluster, number, table, before):
    """Gives each leaf of the table that has changed since `before` its content from then."""
    data = await committed(cluster, number)
    old = leaves(before, table)
    unchanged = {content(before, page) for page in old}
    changed = {page: keys for page, keys in leaves(data, table).items()
               if content(data, page) not in unchanged}
    assert changed and old, f"nothing to lose in table {table}"
    with open(ledger_path(cluster, number), "r+b") as file:
        for page, keys in changed.items():
            file.seek(page * PAGE_BYTES + 8)
            file.write(content(before, max(old, key=lambda one: len(old[one] & keys))))


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return struct.pack("<I", crc ^ 0xFFFFFFFF)


def counter_set(cluster, number, used):
    """Changes the amount in the only limit counter of a stopped node, from 1 to 255."""
    with open(ledger_path(cluster, number), "r+b") as file:
        data = file.read()
        page, = leaves(data, "payers")
        (key, _, at), = nodes(data, page)
        row = data[at:at + PAYER_BYTES - 1] + bytes([used])
        file.seek(at)
        file.write(row + crc32c(bytes([PAYERS_TAG, len(key)]) + key + row))
