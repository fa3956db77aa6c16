"""What the payment methods add to the protocol, so that omissions and successes are safe."""
from __future__ import annotations

from typing import Any, Callable

from ._errors import Pending, Refused
from ._json import Fields


def check_fields(name: str, fields: Fields, warn: Callable[[str], None]) -> None:
    if "amount" in fields or "amounts" in fields:
        return
    verb = name.partition("_")[0]
    if name in ("refund_amount", "capture_amount"):
        raise TypeError(f"{name} needs an amount; to {verb} everything, use {verb}_all")
    if name in ("refund", "capture"):
        warn(f"{name} without an amount {verb}s everything; use {verb}_amount or {verb}_all")


def check_defaults(method: str, fields: Fields, warn: Callable[[str], None]) -> None:
    """Warns about an omitted field whose default moves more money or gives more rights."""
    if method == "payment.create" and ("refund" in fields or "capture" in fields) \
            and "amount" not in fields and "amounts" not in fields:
        warn("payment.create without amount moves all that is left; use "
             "an amount, refund_all or capture_all")
    if method == "user.create" and "role" not in fields:
        warn("user.create without role lets the user pay; use an explicit role")
    if method == "mandate.create" and "max" not in fields:
        warn("mandate.create without max has no limit; use max and per")
    if method in ("mandate.create", "rule.create") and "max" in fields and "per" not in fields:
        warn(f"{method} without per limits each payment, not their sum; use an explicit per")
    if method == "mandate.create" and "credit" not in fields:
        warn("mandate.create without credit allows any payee; use credit, or * for any")
    approvers = fields.get("approvers")
    if isinstance(approvers, (list, tuple)) and len(approvers) > 1 and "need" not in fields:
        warn("rule.create without need requires only one approval; use an explicit need")


def check_items(items: object, warn: Callable[[str], None]) -> None:
    """An amount of None, unlike an omitted one, is probably a value that went missing."""
    for item in items if isinstance(items, (list, tuple)) else ():
        if isinstance(item, dict) and (item.get("refund") or item.get("capture")):
            given = [item[name] for name in ("amount", "amounts") if name in item]
            if given and all(one is None for one in given):
                warn("an item whose amount is None refunds or captures everything; use a number, "
                     "or omit the field")


def check_result(name: str, result: Any, warn: Callable[[str], None]) -> None:
    status = result.get("status")
    if name in ("reserve", "reserve_more") and status == "pending":
        raise Pending(result)
    if name == "reserve":
        require_held(result, status)
    if name == "hold" and status != "held":
        warn(f"hold returned a hold that is {status}, so nothing is reserved; use reserve")


def needs_look_up(name: str, result: Fields) -> bool:
    """The replay of a raise says nothing about its hold."""
    return name == "reserve_more" and bool(result["replayed"])


def require_held(result: Fields, status: str) -> None:
    if status != "held":
        data = {"code": "hold_ended", "retryable": False, "recorded": True, "status": status}
        raise Refused(f"the hold is already {status}, so nothing is reserved", "hold_ended", data,
                      result["id"])


def tallied(batch: Fields) -> Fields:
    """Adds the members that a node sends only in place of `results`."""
    if "results" in batch:
        batch.update(refused=[], posted=0, replayed=0)
        for index, item in enumerate(batch["results"]):
            if "error" in item:
                batch["refused"].append({"index": index, "error": item["error"]})
            elif item["result"].get("status") == "pending":
                batch.setdefault("pending", []).append(index)
            else:
                batch["posted"] += 1
                batch["replayed"] += item["result"].get("replayed", False)
    return batch
