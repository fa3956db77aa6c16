"""The errors that the ledger or the network causes. Bad input raises TypeError or ValueError."""
from __future__ import annotations

from typing import Any

from .types import PaymentCreateResult


class LedgerError(Exception):
    """The base class of every failure that the ledger or the network causes.

    Attributes:
        code: the protocol's error code, or `unreachable`, `closed`, `pending` or `ended`.
        data: the protocol's `error.data` (see `types.ErrorData`). Empty if no node answered.
        id: the id of the payment, if the call was about one.
        cause: the error that led to this one, if any.
    """

    __module__ = "payledger"

    def __init__(self, message: str, code: str, data: dict[str, Any] | None = None,
                 id: str | None = None, cause: BaseException | None = None) -> None:
        super().__init__(message if f"({code})" in str(message) else f"{message} ({code})")
        self.code = code
        self.data = data or {}
        self.id = id
        self.cause = self.__cause__ = cause

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (str(self), self.code, self.data, self.id, self.cause), self.__dict__


class Refused(LedgerError):
    """A final answer: do not repeat the call. `data["recorded"]` says if the id is consumed."""

    __module__ = "payledger"


class Unavailable(LedgerError):
    """No final answer arrived in time, and this call changed nothing. Retry with the same id."""

    __module__ = "payledger"


class OutcomeUnknown(LedgerError):
    """The write may have been executed, or may still be. Send a payment again with the same id."""

    __module__ = "payledger"


class Pending(LedgerError):
    """The payment is pending approval and is not paid. `result` has the details."""

    __module__ = "payledger"

    def __init__(self, result: PaymentCreateResult) -> None:
        super().__init__(f"payment {result['id']} is {result['status']}, not posted: it needs "
                         "approval", "pending", id=result["id"])
        self.result = result

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self.result,), self.__dict__
