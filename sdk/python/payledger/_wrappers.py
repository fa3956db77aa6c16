"""What the payment methods add to the protocol, so that omissions and successes are safe."""
from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Callable

from ._errors import Pending, Refused
from ._json import Fields
from ._tables import NULL_EFFECTS

ENDED = ("captured", "released", "expired")


def objects(value: object) -> list[Mapping[str, Any]]:
    return [one for one in value if isinstance(one, Mapping)] \
        if isinstance(value, (list, tuple)) else []


def check_nulls(method: str, fields: object, warn: Callable[[str], None]) -> None:
    """A field that is None, unlike an omitted one, is probably a value that went missing."""
    def check(one: Mapping[str, Any], name: str, effect: str) -> None:
        if one.get(name, 0) is None:
            warn(f"{name} is None in {method}, so {effect}; use a value, or omit the field")

    if not isinstance(fields, Mapping):
        return
    is_batch = method == "payment.batch"
    effects = NULL_EFFECTS.get("payment.create" if is_batch else method, {})
    for one in objects(fields.get("items")) if is_batch else [fields]:
        given, legs = getattr(one, "given", one), objects(one.get("legs"))
        for name, effect in effects.items():
            if name != "total" or any(leg.get("up_to") for leg in [one, *legs]):
                check(given, name, effect)
        for leg in legs:
            check(leg, "up_to", NULL_EFFECTS["payment.create"]["up_to"])
        for condition in objects(one.get("conditions")):
            for name in ("min", "max", "entries"):
                check(condition, name, "a condition does not test it")
    if is_batch:
        check_items(fields.get("items"), warn)
    elif method == "payment.create":
        check_items([fields], warn)


def check_fields(name: str, fields: Fields, warn: Callable[[str], None]) -> None:
    check_nulls("payment.create", fields, warn)
    if "amount" in fields or "amounts" in fields:
        return
    verb = name.partition("_")[0]
    if name in ("refund_amount", "capture_amount"):
        raise TypeError(f"{name} needs an amount; to {verb} everything, use {verb}_all")
    if name == "lower":
        raise TypeError("lower needs an amount; to free everything, use release")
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
    for item in objects(items):
        if item.get("refund") or item.get("capture"):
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


def with_statuses(batch: Fields) -> Fields:
    """Compact results would not show a hold that has ended."""
    if batch.get("results") == "refused" and any(
            item.get("hold_seconds") for item in objects(batch["items"])):
        return {**batch, "results": "all"}
    return batch


def tallied(batch: Fields, warn: Callable[[str], None]) -> Fields:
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
                if item["result"].get("kind") == "hold" and item["result"].get("status") in ENDED:
                    batch.setdefault("ended", []).append(index)
                    warn("a batch resent a hold that has ended, so it reserves nothing; use the "
                         "result's ended to find it")
    return batch
