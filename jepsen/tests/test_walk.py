"""The walk's checks find planted faults, and excuse no more than the guarantees do."""

import dataclasses
import os
import pathlib
import struct
import sys
import tempfile
import unittest
import uuid

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from jepsen.walk import batch, checks, files, plan  # noqa: E402
from jepsen.walk.checks import Ack, Failure, Fault  # noqa: E402

FIRST, SECOND, THIRD = (str(uuid.UUID(int=number << 100)) for number in (1, 2, 3))
ACK = Ack(FIRST, seq=1, term=2, time=5.0, conditional=True)
LEADERS = {2: 1}


def event(payment, seq, kind="posted", **more):
    return {"id": payment, "seq": seq, "term": 2, "type": f"payment.{kind}", **more}


def verdict(events, ack=ACK, fault=None, confirmed=False):
    try:
        return checks.safety(events, [ack], [fault] if fault else [], LEADERS, confirmed)
    except Failure as failure:
        return failure.kind


class Safety(unittest.TestCase):
    def test_a_sound_history_passes(self):
        self.assertEqual(verdict([event(FIRST, 1, "held"), event(SECOND, 2, "released"),
                                  event(THIRD, 3, "held")]), [])

    def test_a_loss_is_found_even_if_a_retry_paid_again(self):
        for history in ([], [event(SECOND, 1)], [event(FIRST, 2)], [event(FIRST, 1, term=3)]):
            self.assertEqual(verdict(history), "lost-payment")

    def test_a_double_payment_is_found(self):
        self.assertEqual(verdict([event(FIRST, 1), event(FIRST, 2)]), "paid-twice")
        for same in ({"reference": "order"}, {"original": THIRD}):
            self.assertEqual(verdict([event(FIRST, 1, **same), event(SECOND, 2, **same)]),
                             "paid-twice")

    def test_a_broken_limit_is_found(self):
        self.assertEqual(verdict([event(FIRST, 1, "held"), event(SECOND, 2, "held")]),
                         "limit-broken")

    def test_an_expired_wait_excuses_only_the_dropped_payments(self):
        fault = Fault(2, "dropped-writes", 6.0, dropped=uuid.UUID(FIRST).bytes, abandoned={1})
        self.assertEqual(verdict([], fault=fault), ["expired wait"])
        for change in ({"abandoned": set()}, {"dropped": uuid.UUID(SECOND).bytes}):
            self.assertEqual(verdict([], fault=dataclasses.replace(fault, **change)),
                             "lost-payment")

    def test_only_a_faulty_leaders_own_response_is_excused(self):
        fault = Fault(1, "stale-ledger", 4.0)
        self.assertEqual(verdict([], fault=fault), ["faulty leader's response"])
        self.assertEqual(verdict([], fault=fault, confirmed=True), "lost-payment")
        self.assertEqual(verdict([], dataclasses.replace(ACK, conditional=False), fault),
                         "lost-payment")
        for change in ({"node": 2}, {"begin": 6.0}, {"end": 4.5}, {"kind": "corrupt-log"}):
            self.assertEqual(verdict([], fault=dataclasses.replace(fault, **change)),
                             "lost-payment")


class Waits(unittest.TestCase):
    def test_four_of_five_reports_are_enough(self):
        replaced = Fault(1, "lost-disk", 0.0, lost_vote=True)
        self.assertTrue(checks.may_wait("vote_withheld", 3, [], 0))
        self.assertFalse(checks.may_wait("vote_withheld", 5, [], 0))
        self.assertTrue(checks.may_wait("vote_withheld", 5, [replaced], 0))

    def test_a_tie_needs_a_faulty_node_and_no_sound_quorum(self):
        stale = Fault(1, "stale-ledger", 0.0)
        self.assertTrue(checks.may_wait("no_agreement", 3, [stale], 0))
        self.assertFalse(checks.may_wait("no_agreement", 3, [], 0))
        self.assertFalse(checks.may_wait("no_agreement", 5, [stale], 0))


class Logs(unittest.TestCase):
    def setUp(self):
        self.raft = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        first, self.last = (struct.pack("<QQQII", 7, 1, 2, 1, 8) + text
                            for text in (b"payment1", b"payment2"))
        self.rest = struct.pack("<Q", 1) + first
        for name, data in (("open-9", self.rest + self.last), ("open-10", b"")):
            (self.raft / name).write_bytes(data.ljust(files.SEGMENT_BYTES, b"\0"))

    def written(self):
        return (self.raft / "open-9").read_bytes().rstrip(b"\0")

    def test_a_dropped_write_leaves_no_trace(self):
        self.assertEqual(files.drop_writes(self.raft, 0), b"")
        self.assertEqual(files.drop_writes(self.raft, 1), self.last)
        self.assertEqual(self.written(), self.rest)

    def test_a_tear_keeps_every_complete_write(self):
        files.tear(self.raft)
        self.assertTrue(self.written().startswith(self.rest + self.last + bytes(files.SECTOR)))


class Seeds(unittest.TestCase):
    def test_the_fixed_seeds_have_each_setting_on_and_off(self):
        settings = [(one.nodes == 5, one.confirm_results, one.old, one.round_trip_ms,
                     one.leaves_at, one.peer_wait_s) for one in map(plan.draw, batch.fixed_seeds())]
        for values in zip(*settings):
            self.assertEqual(set(map(bool, values)), {False, True})
