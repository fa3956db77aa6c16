"""The syntax of a CSV file: its encoding, rows and cells."""
from __future__ import annotations

import csv
import os
import re
from pathlib import Path
from typing import Iterable, Iterator

from .text import encoding_of

SEPARATORS = ",;\t|"
ROW_LENGTH_MAX = 64 << 10
FILE_BYTES_MAX = 1 << 30  # finding the encoding needs the whole file in memory
NOT_TEXT = ("not text in UTF-8, in Windows-1252, or in UTF-16 with a byte order mark. Save a "
            "workbook as CSV, download a damaged file again, or name its encoding with --encoding, "
            "such as cp1250")
_UNDECODED = re.compile("[\udc80-\udcff]")
_PADDING = re.compile(rf'"[ \t]+(?=[{SEPARATORS}]|$)')
_AS_TEXT = re.compile('="(.*)"')  # how a file tells a spreadsheet that 0012 is text


def first_row(lines: Iterable[str], separator: str, strict: bool = False) -> list[str]:
    try:
        return next(csv.reader(lines, delimiter=separator, skipinitialspace=True, strict=strict))
    except csv.Error:
        raise ValueError("a cell has unbalanced quotes: put the whole cell in quotes, and double "
                         "those inside it") from None


def split(text: str, separator: str) -> list[str]:
    """The trimmed cells of a row. Only blanks may follow a closing quote."""
    if '"' in text:
        first_row([_PADDING.sub('"', text)], separator, strict=True)
    cells = (cell.strip() for cell in first_row([text], separator) or [""])
    return [found[1].strip() if (found := _AS_TEXT.fullmatch(cell)) else cell for cell in cells]


def cells_or_none(text: str, separator: str) -> list[str]:
    try:
        return split(text, separator)
    except ValueError:
        return []


class TextFile:
    """Without a given encoding, a file that is not Unicode is read as Windows-1252."""

    def __init__(self, path: str, encoding: str | None) -> None:
        if not encoding and os.path.getsize(path) > FILE_BYTES_MAX:
            raise ValueError(f"a file of more than {FILE_BYTES_MAX} bytes needs --encoding")
        self.path, self.encoding = path, encoding or encoding_of(Path(path).read_bytes())
        self.legacy = not encoding and self.encoding == "cp1252"

    def lines(self) -> Iterator[tuple[int, str]]:
        with open(self.path, encoding=self.encoding, errors="surrogateescape") as file:
            for number, text in enumerate(iter(lambda: file.readline(ROW_LENGTH_MAX), ""), 1):
                if "\0" in text or _UNDECODED.search(text):
                    raise ValueError(f"line {number} is {NOT_TEXT}")
                if len(text) == ROW_LENGTH_MAX:
                    raise ValueError(f"line {number} is too long: at most {ROW_LENGTH_MAX} "
                                     "characters")
                if self.legacy and not text.isascii() and not _UNDECODED.search(
                        text.encode("cp1252").decode("utf-8", "surrogateescape")):
                    raise ValueError(f"line {number}: the file mixes UTF-8 with another "
                                     "encoding. Save it again, or name one with --encoding")
                yield number, text.lstrip("\ufeff").removesuffix("\x1a")

    def rows(self, separator: str, after_line: int) -> Iterator[tuple[int, str]]:
        """Joins the lines of a row whose quoted cell has line breaks."""
        lines, text = self.lines(), ""

        def row_lines() -> Iterator[str]:
            nonlocal text
            yield text
            while len(text) < ROW_LENGTH_MAX and (more := next(lines, None)):
                text += more[1]
                yield more[1]

        for number, text in lines:
            if number > after_line:
                if '"' in text:
                    first_row(row_lines(), separator)
                yield number, text
