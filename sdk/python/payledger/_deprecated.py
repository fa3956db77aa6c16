"""Marks a method as deprecated for editors and type checkers. It raises no DeprecationWarning,
which would fail a program that runs with -W error.

Type checkers bring typing_extensions with them. mypy keeps the first definition of a name, so an
old version without that decorator uses the one here. Pyright keeps the last definition.
"""
from __future__ import annotations

from typing import TYPE_CHECKING, Callable

from ._json import Method

if TYPE_CHECKING:
    from typing_extensions import *  # noqa: F401, F403

__all__ = ["deprecated"]


def _marker(message: str) -> Callable[[Method], Method]:
    def mark(method: Method) -> Method:
        setattr(method, "__deprecated__", message)
        return method
    return mark


deprecated = _marker
if TYPE_CHECKING:
    from typing_extensions import deprecated  # type: ignore  # noqa: F811
