"""The verdicts of a walk, as pure functions of what it recorded."""

import collections
import dataclasses
import itertools
import math
import uuid
from typing import Any

LIMITED, LIMIT = "limited", 1  # an account, and how many open holds its rule allows


class Failure(Exception):
    def __init__(self, kind: str, text: str) -> None:
        super().__init__(f"{kind}: {text}")
        self.kind = kind


@dataclasses.dataclass
class Ack:
    """A response that says that a payment took effect."""
    id: str
    seq: int
    term: int
    time: float
    conditional: bool = False  # whether stored rows could make the ledger refuse it
    by_rival: bool = False  # a second quorum may have sent it, before it knew of the first


@dataclasses.dataclass
class Fault:
    """The time in which a node is faulty."""
    node: int
    kind: str  # stale-ledger, corrupt-ledger, corrupt-log, dropped-writes or lost-disk
    begin: float
    end: float = math.inf
    dropped: bytes = b""  # the log writes that the node lost
    abandoned: set[int] = dataclasses.field(default_factory=set)  # absent at its `proceed`
    inode: int = 0  # of the damaged ledger
    sound_at_seq: int | None = None  # where it first looked repaired
    lost_vote: bool = False  # it has to become a new member
    after_damage: bytes = b""  # the log writes that it loses if it cuts its log to resume
    resumed: bool = False  # it did so, and its ledger may have results that no log has

    @property
    def in_ledger(self) -> bool:
        return self.kind.endswith("-ledger")


@dataclasses.dataclass
class Loss:
    """The cluster went on without absent nodes, perhaps from an older point."""
    kind: str  # "forced vote" or "rollback"
    time: float
    absent: set[int]
    kept: bytes = b""  # the logs and ledgers of the other nodes
    since: float = 0.0  # earlier payments must survive

    def loses(self, ack: Ack) -> bool:
        return bool(self.absent) and self.since <= ack.time <= self.time and \
            uuid.UUID(ack.id).bytes not in self.kept


def excuse(ack: Ack, faults: list[Fault], losses: list[Loss]) -> str | None:
    """Which act of the operator covers the loss of this payment."""
    if ack.by_rival:
        return "second quorum"
    for loss in losses:
        if loss.loses(ack):
            return loss.kind
    for fault in faults:
        if fault.abandoned and uuid.UUID(ack.id).bytes in fault.dropped:
            return "proceed"
    return None


def safety(events: list[dict[str, Any]], acks: list[Ack], faults: list[Fault],
           losses: list[Loss]) -> list[str]:
    """Compares the posted payments with the responses. Returns the excused losses."""
    for field in ("id", "reference", "original"):
        counts = collections.Counter(event[field] for event in events if event.get(field))
        for value, count in counts.items():
            if count > 1:
                raise Failure("paid-twice", f"{count} payments have the {field} {value}")
    held = 0
    for event in events:
        held += (event["type"] == "payment.held") - (event["type"] == "payment.released")
        if held > LIMIT:
            raise Failure("limit-broken", f"payment {event['id']} exceeds the rule's limit")
    # A retry can pay a lost payment again, but not in the same place.
    posted = {(event["id"], event["seq"], event["term"]) for event in events}
    excused = []
    for ack in acks:
        if (ack.id, ack.seq, ack.term) not in posted:
            reason = excuse(ack, faults, losses)
            if not reason:
                raise Failure("lost-payment", f"{ack.id} was acknowledged at {ack.time:.2f} s with "
                              f"seq {ack.seq} in term {ack.term}, and is not in the history there")
            excused.append(reason)
    return excused


def unpreserved(acks: list[Ack], before: bytes, after: bytes, log: str) -> list[str]:
    """The payments that a node had, and has neither kept nor logged as unapplied entries."""
    discarded = "".join(line for line in log.splitlines() if "discarding a log entry" in line)
    return [ack.id for ack in acks if not ack.conditional and uuid.UUID(ack.id).bytes in before and
            uuid.UUID(ack.id).bytes not in after and ack.id not in discarded]


def is_silent(is_restricted: bool, status: dict[str, Any]) -> bool:
    """Whether a node withholds its vote, has no leader, and does not say what it waits for."""
    return is_restricted and "electing a leader" in status.get("summary", "")


def voter_sets(core: set[int], changing: set[int]) -> list[set[int]]:
    """The voters that a cluster may have while some nodes are being added or removed."""
    return [core | set(some) for count in range(len(changing) + 1)
            for some in itertools.combinations(sorted(changing), count)]


def may_lack_quorum(possible: list[set[int]], voteless: set[int]) -> bool:
    return any(len(voters - voteless) <= len(voters) // 2 for voters in possible)


def may_wait(problem: str, nodes: int, faults: list[Fault], rejoining: int) -> bool:
    """Whether a quorum may wait for one absent node, given the faults that are not repaired, and
    the number of sound nodes that are giving up their logs."""
    quorum = nodes // 2 + 1
    sound = nodes - 1 - len(faults) - rejoining
    if problem == "no_agreement":
        return sound < quorum and any(
            fault.in_ledger or fault.kind == "corrupt-log" or fault.resumed for fault in faults)
    reports = nodes - 1 - sum(not fault.in_ledger for fault in faults) - rejoining
    return problem == "vote_withheld" and reports < min(nodes, nodes - quorum + 2)
