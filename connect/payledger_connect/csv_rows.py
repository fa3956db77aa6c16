"""The syntax of a CSV file: its encoding, rows and cells."""
from __future__ import annotations

import re
from typing import Iterator

from .text import encoding_of

SEPARATORS = ",;\t|"
ROW_LENGTH_MAX = 64 << 10
HEAD_BYTES = 4096
# ="0012" is how a file tells a spreadsheet that a cell is text.
_CELLS = {one: re.compile(
    r'{0}(?:=?"([^"]*(?:""[^"]*)*)"{0}|((?:[^"{1}\n][^{1}\n]*)?))([{1}]|\Z)'.format(
        " *(?! )" if one == "\t" else r"[ \t]*(?![ \t])", one)) for one in SEPARATORS}
_UNDECODED = re.compile("[\udc80-\udcff]")


def split(text: str, separator: str) -> list[str]:
    """The trimmed cells of a row. Python's csv module would accept stray quotes."""
    text = text.removesuffix("\n")
    if '"' not in text:
        return [cell.strip() for cell in text.split(separator)]
    cells, at = [], 0
    while found := _CELLS[separator].match(text, at):
        cells.append((found[2] if found[1] is None else found[1].replace('""', '"')).strip())
        if not found[3]:
            return cells
        at = found.end()
    raise ValueError(f"field {len(cells) + 1} has unbalanced quotes: put the whole cell in quotes, "
                     "and double those inside it")


def cells_or_none(text: str, separator: str) -> list[str]:
    try:
        return split(text, separator)
    except ValueError:
        return []


def unparsed(text: str, separator: str) -> str:
    """The rest of a row, from its first cell with unbalanced quotes."""
    text, at = text.removesuffix("\n"), 0
    while '"' in text and (found := _CELLS[separator].match(text, at)):
        at = found.end()
        if not found[3]:
            break
    return text[at:]


class TextFile:
    """Without a given encoding, a file that is not Unicode is read as Windows-1252."""

    def __init__(self, path: str, encoding: str | None) -> None:
        with open(path, "rb") as file:
            detected = encoding_of(file.read(HEAD_BYTES))
        self.path, self.encoding, self.guess = path, encoding or detected, encoding is None
        self.legacy = False  # whether a line was read as Windows-1252

    def lines(self) -> Iterator[tuple[int, str]]:
        unicode = False
        with open(self.path, encoding=self.encoding, errors="surrogateescape") as file:
            for number, text in enumerate(iter(lambda: file.readline(ROW_LENGTH_MAX), ""), 1):
                if len(text) == ROW_LENGTH_MAX:
                    raise ValueError(f"line {number} is too long: at most {ROW_LENGTH_MAX} "
                                     "characters")
                if self.guess and self.encoding == "utf-8" and not text.isascii():
                    if _UNDECODED.search(text):
                        self.legacy = True
                        text = text.encode("utf-8", "surrogateescape").decode(
                            "cp1252", "surrogateescape")
                    else:
                        unicode = True
                    if unicode and self.legacy:
                        raise ValueError(f"line {number}: the file mixes UTF-8 with another "
                                         "encoding. Save it again, or name one with --encoding")
                if "\0" in text or _UNDECODED.search(text):
                    names = "UTF-8 or Windows-1252" if self.legacy else self.encoding.upper()
                    raise ValueError(f"line {number} is not {names} text. Name the file's encoding "
                                     "with --encoding, such as cp1250")
                yield number, text.lstrip("\ufeff").removesuffix("\x1a")

    def rows(self, separator: str, after_line: int) -> Iterator[tuple[int, str]]:
        """Joins the lines of a row whose quoted cell has line breaks."""
        lines = self.lines()
        for number, text in lines:
            if number > after_line:
                quotes = unparsed(text, separator).count('"')
                while quotes % 2 and len(text) < ROW_LENGTH_MAX and (more := next(lines, None)):
                    text, quotes = text + more[1], quotes + more[1].count('"')
                yield number, text
