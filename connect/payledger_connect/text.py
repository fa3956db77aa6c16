"""Errors, and the ways in which text enters and leaves the program."""
from __future__ import annotations

import math
import re
import sys
from typing import Sequence

FAILED, INVALID, UNREACHABLE = 1, 2, 4  # exit statuses
QUOTED_LENGTH_MAX = 40

# Characters that act on a terminal or on the text around them, or that XML cannot hold.
_CONTROL = re.compile("[\x00-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069"
                      "\ud800-\udfff\ufffe\uffff]")
# A spreadsheet that splits at semicolons does not see the quotes around a cell.
_FORMULA = re.compile(r'(^|;)(?=[ "]*[-=+@\uff1d\uff0b\uff0d\uff20])')
_NEEDS_QUOTES = re.compile('[,;"]')
_KEY = re.compile(r"plk1_[\w-]+")
ENCODINGS = ("utf_16", "utf_8", "cp1252")  # by precedence; UTF-16 needs its byte order mark


class Failure(Exception):
    """Ends the program with a message and an exit status."""

    def __init__(self, message: str, status: int = INVALID) -> None:
        super().__init__(message)
        self.status = status


def masked(text: str) -> str:
    return _CONTROL.sub("?", text)


def quoted(text: str) -> str:
    """A value from a file or an option, for a message."""
    return f"'{text[:QUOTED_LENGTH_MAX]}{'...' if len(text) > QUOTED_LENGTH_MAX else ''}'"


def log(message: str) -> None:
    """Writes one line. The client library lists the nodes that failed on indented lines."""
    line = masked(_KEY.sub("[key]", message).replace("\n  ", "; "))
    print(f"payledger-connect: {line}", file=sys.stderr, flush=True)


def text_cell(text: str) -> str:
    """A CSV cell that no spreadsheet runs as a formula. Numbers are written without it."""
    text = _FORMULA.sub(r"\1'", masked(text))
    return '"' + text.replace('"', '""') + '"' if _NEEDS_QUOTES.search(text) else text


def write_row(cells: Sequence[object]) -> None:
    sys.stdout.write(",".join(map(str, cells)) + "\n")


def encoding_of(content: bytes) -> str:
    """The first of ENCODINGS in which the whole content is valid, or else UTF-8."""
    from charset_normalizer import from_bytes  # only the commands that read files need it

    # The library's own ranking guesses from the language, and would garble short references.
    matches = from_bytes(content, cp_isolation=list(ENCODINGS), threshold=math.inf,
                         preemptive_behaviour=False)
    return min((name for match in matches for name in match.could_be_from_charset),
               key=ENCODINGS.index, default="utf_8")
