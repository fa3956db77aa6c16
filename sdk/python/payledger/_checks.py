"""Rejects a missing value before anything is sent, wherever it would move more money or leave more
rights. Nodes before 0.7.0 accept all of these requests, so the library cannot rely on them.
"""
from __future__ import annotations

import functools
from collections.abc import Mapping, Sequence
from typing import Any, Callable, NoReturn, TypeVar, cast

from ._json import Fields
from ._tables import ADVICE, NOT_NULL, REMOVED

Method = TypeVar("Method", bound=Callable[..., Any])


class _Omitted:
    def __repr__(self) -> str:
        return "OMITTED"


OMITTED: Any = _Omitted()  # the default of the arguments in which None can be an error


def present(required: Sequence[str], kept: Sequence[str], fields: Fields) -> Fields:
    """Drops the omitted arguments. In those that are `kept`, None remains for `checked` to see."""
    for name in required:
        # Without hold_seconds, for example, a hold would be posted as a payment.
        if fields[name] is None:
            raise TypeError(f"{name} is required and must not be None")
    return {name: value for name, value in fields.items()
            if value is not OMITTED and (value is not None or name in kept)}


def explained(method: Method) -> Method:
    """Adds the remedy to Python's error about an unknown or missing keyword."""
    @functools.wraps(method)
    def explain(*arguments: Any, **fields: Any) -> Any:
        try:
            return method(*arguments, **fields)
        except TypeError as error:
            text = str(error)
            if "required keyword-only" in text:
                text += "".join(f" ({ADVICE[name]})" for name in ADVICE if f"'{name}'" in text)
            elif "unexpected keyword" in text and "metadata" in method.__annotations__:
                is_side = any(f"'{name}'" in text for name in ("from", "from_", "to"))
                is_known = any(f"'{name}'" in text
                               for name in ("amount", "amounts", *NOT_NULL["payment.create"]))
                text += (" (a payment's accounts are debit and credit)" if is_side else
                         " (this field needs another method, such as reserve or refund_amount)"
                         if is_known else " (put your own data in metadata)")
            error.args = (text,)
            raise
    return cast(Method, explain)


def no_attribute(client: object, name: str) -> NoReturn:
    advice = f"; use {REMOVED[name]}" if name in REMOVED else ""
    raise AttributeError(f"{type(client).__name__!r} object has no attribute {name!r}{advice}")


def objects(value: object) -> list[Mapping[str, Any]]:
    return [one for one in value if isinstance(one, Mapping)] if isinstance(value, Sequence) else []


def _check_nulls(owner: str, fields: Mapping[str, Any], path: str) -> None:
    names = NOT_NULL.get(owner, [])
    if fields.get("refund") or fields.get("capture"):
        names = [*names, "amount", "amounts"]
    if "total" in fields and any(
            one.get("up_to") for one in [fields, *objects(fields.get("legs"))]):
        names = [*names, "total"]
    for name in names:
        if fields.get(name, 0) is None:
            raise TypeError(f"{path}{name} must not be None: pass a value, or omit the field")
    for name in ("items", "legs", "conditions"):
        if name in fields:
            for index, one in enumerate(objects(fields[name])):
                _check_nulls(name, one, f"{path}{name}[{index}].")


def checked(method: str, fields: Mapping[str, Any]) -> Mapping[str, Any]:
    """Returns the fields to send, or raises TypeError."""
    def require(name: str, applies: bool) -> None:
        if applies and fields.get(name) is None:
            raise TypeError(f"{method} needs the field {name}: {ADVICE[name]}")

    if not isinstance(fields, Mapping):
        raise TypeError(f"the parameters must be a mapping, not {type(fields).__name__}")
    _check_nulls(method, fields, "")
    require("role", method == "user.create")
    if method in ("mandate.create", "rule.create"):
        require("max", True)
        if method == "mandate.create" and fields["max"] == "unlimited":
            return {name: value for name, value in fields.items() if name != "max"}
        require("per", True)
        approvers = fields.get("approvers")
        require("need", isinstance(approvers, Sequence) and len(approvers) > 1)
    return fields


def check_amount(name: str, fields: Fields) -> None:
    if fields.get("amount") is not None or fields.get("amounts") is not None:
        return
    verb = name.partition("_")[0]
    if name in ("refund_amount", "capture_amount"):
        raise TypeError(f"{name} needs an amount; to {verb} everything, use {verb}_all")
    if name == "lower":
        raise TypeError("lower needs an amount; to free everything, use release")
