"""Converts between the application's values and the protocol's JSON."""
from __future__ import annotations

import json
import math
import re
from collections.abc import Mapping, Sequence
from datetime import datetime, timezone
from decimal import Decimal
from typing import Any, Callable, Dict
from uuid import UUID

from ._tables import AMOUNT_NAMES
from ._values import is_integer

Fields = Dict[str, Any]

DEPTH_MAX = 64
_is_digits = re.compile(r"-?[0-9]+").fullmatch
_quote: Callable[[str], str] = getattr(json.encoder, "encode_basestring")
loads = json.JSONDecoder(parse_float=Decimal).decode


def _write(value: Any, name: str | None, path: str, depth: int) -> str:
    """The JSON text of a value. `name` is its member name, or None where nothing is an amount."""
    if value is None:
        return "null"
    if name in AMOUNT_NAMES and not isinstance(value, (list, tuple)) and value != "unlimited":
        if not is_integer(value):
            raise TypeError(f"{path} must be an int of minor units, not {type(value).__name__}: "
                            "for 19.99 write 1999 or parse_amount('19.99', 2)")
        return f'"{int.__repr__(value)}"'
    if isinstance(value, str):
        return _quote(value)
    if depth > DEPTH_MAX:
        raise ValueError(f"{path[:60]}... is circular or too deep")
    if isinstance(value, (dict, Mapping)):
        parts = []
        for key, one in value.items():
            if not isinstance(key, str):
                raise TypeError(f"{path or 'the value'} has a key that is not a str: {key!r}")
            inner = None if name is None or key == "metadata" else key
            text = _write(one, inner, f"{path}.{key}" if path else key, depth + 1)
            parts.append(f"{_quote(key)}:{text}")
        return f"{{{','.join(parts)}}}"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int):
        return int.__repr__(value)
    if isinstance(value, (float, Decimal)):
        if not (value.is_finite() if isinstance(value, Decimal) else math.isfinite(value)):
            raise ValueError(f"{path or 'the value'} must be finite, not {value}")
        return str(value) if isinstance(value, Decimal) else float.__repr__(value)
    if isinstance(value, datetime):
        if value.utcoffset() is None:
            raise ValueError(f"{path or 'the value'} is a naive datetime: give it a time zone, "
                             "such as tzinfo=timezone.utc")
        return f'"{value.astimezone(timezone.utc).replace(tzinfo=None).isoformat()}Z"'
    if isinstance(value, UUID):
        return f'"{value}"'
    if isinstance(value, Sequence) and not isinstance(value, (bytes, bytearray, memoryview)):
        items = (_write(one, name, f"{path}[{at}]", depth + 1) for at, one in enumerate(value))
        return f"[{','.join(items)}]"
    raise TypeError(f"{path or 'the value'} is a {type(value).__name__}, which has no JSON form")


def dumps(value: object) -> str:
    """`json.dumps` for results and error data. It writes each Decimal exactly."""
    return _write(value, None, "", 0).encode("utf-8", "backslashreplace").decode()


def encode(fields: Mapping[str, Any]) -> bytes:
    """Serialises parameters. A lone surrogate becomes a JSON escape, which the node rejects."""
    if not isinstance(fields, (dict, Mapping)):
        raise TypeError(f"the parameters must be a mapping, not {type(fields).__name__}")
    return _write(fields, "", "", 0).encode("utf-8", "backslashreplace")


def decode(value: Any, name: str = "") -> Any:
    """Replaces the amounts in a parsed reply with ints, in place. Metadata stays as it is."""
    is_object = type(value) is dict
    for key, one in value.items() if is_object else enumerate(value):
        inner = key if is_object else name
        kind = type(one)
        if kind is str:
            if inner in AMOUNT_NAMES and _is_digits(one):
                value[key] = int(one)
        elif (kind is dict or kind is list) and inner not in ("metadata", "original_metadata"):
            decode(one, inner)
    return value
