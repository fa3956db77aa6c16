"""What the payment methods add to the protocol, so that a success means what it says."""
from __future__ import annotations

from typing import Any, Callable

from ._checks import objects
from ._errors import Pending, Refused
from ._json import Fields

ENDED = ("captured", "released", "expired")
REFUSED_CLASS = -32010  # the JSON-RPC code of a refused payment


def check_result(name: str, result: Any) -> None:
    status = result.get("status")
    if name in ("reserve", "reserve_more") and status == "pending":
        raise Pending(result)
    if name == "reserve":
        require_held(result, status)


def needs_look_up(name: str, result: Fields) -> bool:
    """The replay of a raise says nothing about its hold."""
    return name == "reserve_more" and bool(result["replayed"])


def _hold_ended(status: str) -> Fields:
    return {"code": REFUSED_CLASS,
            "message": f"the hold is already {status}, so nothing is reserved",
            "data": {"code": "hold_ended", "retryable": False, "recorded": True, "status": status}}


def require_held(result: Fields, status: str) -> None:
    if status != "held":
        error = _hold_ended(status)
        raise Refused(error["message"], "hold_ended", error["data"], result["id"])


def with_statuses(batch: Fields) -> Fields:
    """Compact results would not show a hold that has ended."""
    if batch.get("results") == "refused" and any(
            item.get("hold_seconds") for item in objects(batch["items"])):
        return {**batch, "results": "all"}
    return batch


def tallied(batch: Fields, mode: str, warn: Callable[[str], None]) -> Fields:
    """Adds the members that a node sends only in place of `results`."""
    if "results" in batch:
        batch.update(refused=[], posted=0, replayed=0)
        for index, item in enumerate(batch["results"]):
            error, result = item.get("error"), item.get("result", {})
            if result.get("kind") == "hold" and result.get("status") in ENDED:
                batch.setdefault("ended", []).append(index)
                if mode == "atomic":  # a refusal would say that its other items were not paid
                    warn("an atomic batch resent a hold that has ended; check `ended`")
                else:
                    error = _hold_ended(result["status"])
            if error:
                batch["refused"].append({"index": index, "error": error})
            elif result.get("status") == "pending":
                batch.setdefault("pending", []).append(index)
            else:
                batch["posted"] += 1
                batch["replayed"] += result.get("replayed", False)
    return batch
