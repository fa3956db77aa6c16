"""The walk's checks find planted faults, and excuse no more than the guarantees do."""

import contextlib
import dataclasses
import os
import pathlib
import random
import struct
import subprocess
import sys
import tempfile
import unittest
import uuid
from unittest import mock

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from jepsen import paths, tools  # noqa: E402
from jepsen.walk import batch, checks, disk, ending, files, plan, runbooks  # noqa: E402
from jepsen.walk.checks import Ack, Failure, Fault  # noqa: E402
from jepsen.walk.world import World  # noqa: E402

FIRST, SECOND, THIRD = (str(uuid.UUID(int=number << 100)) for number in (1, 2, 3))
ACK = Ack(FIRST, seq=1, term=2, time=5.0, conditional=True)


def event(payment, seq, kind="posted", **more):
    return {"id": payment, "seq": seq, "term": 2, "type": f"payment.{kind}", **more}


def verdict(events, ack=ACK, fault=None, forced=()):
    try:
        return checks.safety(events, [ack], [fault] if fault else [], forced)
    except Failure as failure:
        return failure.kind


class Preloads(unittest.TestCase):
    def test_a_library_loads_from_any_path(self):
        for name in ("a b", "a:b"):
            with tempfile.TemporaryDirectory(name) as folder, \
                    mock.patch.object(paths, "TOOLS_BUILT", folder):
                maps = subprocess.check_output(["/bin/cat", "/proc/self/maps"], text=True,
                                               env={"LD_PRELOAD": tools.preload("noflush")})
                self.assertIn(f"{name}/noflush", maps)


class Removal(unittest.IsolatedAsyncioTestCase):
    async def test_it_is_repeated_only_after_a_later_accepted_loss(self):
        for time, absent, voters, repeats in ((6, {4}, {2, 3}, 1), (4, {4}, {2, 3}, 0),
                                              (6, set(), {2, 3}, 0), (6, {4}, {2}, 0)):
            member = mock.AsyncMock()
            operator = runbooks.Operator(mock.MagicMock(
                nodes=[member], present=list, losses=[checks.Loss("forced vote", time, absent)]))
            operator.removal = (5, [mock.Mock(number=1), mock.Mock(number=3)])
            await operator.repeat_lost_removal(voters)
            self.assertEqual(member.result.await_args_list,
                             [mock.call("cluster.remove", {"nodes": [3]})] * repeats)

    async def test_if_it_is_lost_its_nodes_count_toward_the_quorum(self):
        for time, reachable, is_stuck in ((6, {2, 3}, True), (6, {2, 3, 4}, False),
                                          (4, {2, 3}, False)):
            nodes = [mock.Mock(number=number) for number in range(1, 6)]
            world = mock.MagicMock(nodes=nodes[:3], core=nodes[:3], unstarved_s=99,
                                   losses=[checks.Loss("forced vote", time, {1})])
            end = ending.Ending(world, None, None, runbooks.Operator(world))
            end.operator.removal = (5, nodes[3:])
            end._note_unremoved({nodes[1]: {"nodes": [
                {"id": one, "votes": True, "reachable": one in reachable} for one in range(1, 6)]}})
            self.assertEqual(end._has_no_way_on({1}), is_stuck)

    async def test_its_machines_are_stopped_only_without_a_quorum_of_intact_voters(self):
        for size, kind, absent, proceeds, stops in (
                (3, "corrupt-log", {3}, 4, 1), (3, "corrupt-log", {3}, 3, 0),
                (5, "corrupt-log", {3}, 4, 0), (3, "corrupt-log", {2}, 4, 0),
                (3, "corrupt-log", set(), 4, 0), (3, "dropped-writes", {3}, 4, 0)):
            nodes = [mock.Mock(number=number) for number in range(1, size + 1)]
            world = mock.MagicMock(nodes=nodes, core=nodes, successor={"replaced": nodes[0]}.get)
            world.revived.return_value = ["replaced", "removed"]
            world.unrepaired.return_value = [Fault(2, kind, 1.0)]
            end = ending.Ending(world, None, None, None)
            for _ in range(proceeds):
                end._after_proceed(absent)
            self.assertEqual(world.shut_down.call_args_list, [mock.call(["removed"])] * stops)

    async def test_its_machines_end_a_silent_wait_only_as_status_says(self):
        advice = "electing a leader. If that lasts, stop any that were removed."
        for summary, proceeds, may_stop, fails in (
                (advice, 1, True, False), (advice, 0, True, True), (advice, 1, False, True),
                ("electing a leader.", 1, True, True)):
            node = mock.Mock()
            end = ending.Ending(mock.Mock(unstarved_s=ending.SILENT_S + 1), None, None, None)
            end.proceeds, end.electing_since = proceeds, {node: 0}
            end._stop_removed = mock.Mock(return_value=may_stop)
            end._stuck = mock.AsyncMock(return_value=Failure("silent-wait", ""))
            with self.assertRaises(Failure) if fails else contextlib.nullcontext():
                await end._require_named_waits({node: {"summary": summary}}, {3})

    async def test_a_copy_that_only_status_names_gets_moved_and_then_proceed(self):
        nodes = [mock.Mock(number=number, is_restricted=False) for number in range(1, 6)]
        world = mock.MagicMock(nodes=nodes, core=nodes, copies=dict.fromkeys(nodes[:2], False),
                               rejoining={nodes[0]}, now=lambda: 1)
        end = ending.Ending(world, None, None, mock.MagicMock())
        end._statuses = mock.AsyncMock(return_value={
            nodes[3]: {"summary": "Node 4 waits for node 1: run `payledgerd moved` there"}})
        await end._help({5})
        self.assertEqual(list(world.copies.values()), [True, False])
        self.assertEqual([end._may_proceed("vote_withheld", number, {5}) for number in (1, 2)],
                         [True, False])

    async def test_its_machine_may_carry_out_the_operators_proceed(self):
        for proceeds, successor, losses in ((1, "removed", 1), (0, "removed", 0), (1, "member", 0)):
            nodes = {"removed": mock.Mock(), "member": mock.Mock()}
            world = mock.Mock(nodes=[nodes["member"]], rivals=set(),
                              counts={"proceed": proceeds, "forced vote": 0})
            world.successor.return_value = nodes[successor]
            former = mock.Mock(process=None, is_removed=False)
            former.new_lines.return_value = ["the running nodes get their votes without a leader"]
            World._supervise_former(world, former)
            self.assertEqual(world._go_on.call_count, losses)


class Strays(unittest.IsolatedAsyncioTestCase):
    async def test_moved_may_refuse_only_a_stray_that_has_replaced_its_ledger(self):
        node = mock.Mock(command=mock.AsyncMock(return_value=(65, "do not belong together")))
        world = mock.Mock(nodes=[node], copies={node: False}, rejoining=set())
        world.is_faulty.return_value = world.has.return_value = False
        for world.strays, node.data.glob.return_value in (([], ["kept"]), ([node], [])):
            with self.assertRaisesRegex(Failure, "moved-failed"):
                await runbooks.Operator(world)._confirm(node)
        node.data.glob.return_value = ["kept"]
        await runbooks.Operator(world)._confirm(node)
        self.assertEqual(world.rejoining, {node})

    def test_a_new_disk_is_one_only_if_running_rivals_have_filled_it(self):
        for term, rival_runs, expected in ((6, True, True), (6, False, False),
                                           (1_000_104, True, False)):
            node = mock.Mock()
            world = mock.MagicMock(leaders={6: 1, 1_000_105: 3}, led_in={node: term}, strays={},
                                   rivals={mock.Mock(process=rival_runs)})
            World._note_side(world, node)
            self.assertEqual((node in world.strays, node in world.rivals), (expected, expected))

    def test_a_running_one_is_replaced_only_after_it_has_rejected_a_ledger(self):
        world = mock.Mock(nodes=["exited", "rejects", "silent", "caught up"], moving=[],
                          strays=["exited", "rejects", "silent"], stranded=["exited"],
                          unconvinced={"rejects", "caught up"}, unstarved_s=ending.STRAY_S)
        end = ending.Ending(world, None, None, None)
        self.assertEqual(end._strays_to_replace(), {"exited"})
        world.unstarved_s += 1
        self.assertEqual(end._strays_to_replace(), {"exited", "rejects"})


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

    def test_proceed_excuses_only_the_dropped_payments(self):
        fault = Fault(2, "dropped-writes", 6.0, dropped=uuid.UUID(FIRST).bytes, abandoned={1})
        self.assertEqual(verdict([], fault=fault), ["proceed"])
        for change in ({"abandoned": set()}, {"dropped": uuid.UUID(SECOND).bytes}):
            self.assertEqual(verdict([], fault=dataclasses.replace(fault, **change)),
                             "lost-payment")

    def test_a_wait_that_ends_without_proceed_excuses_nothing(self):
        for commands, expected in (({}, "lost-payment"), ({1: 5.0}, "lost-payment"),
                                   ({3: 7.0}, "lost-payment"), ({1: 7.0}, ["proceed"])):
            fault = Fault(2, "dropped-writes", 6.0, dropped=uuid.UUID(FIRST).bytes)
            world = mock.MagicMock(given_up_at=commands, disturbed_at={1: 8.0}, unstarved_s=8.0,
                                   unrepaired=mock.Mock(return_value=[fault]))
            World._read(world, mock.Mock(number=2), "going on without node 1: payments may be lost")
            self.assertEqual(verdict([], fault=fault), expected)

    def test_a_forced_vote_excuses_only_what_no_running_node_had(self):
        forced = checks.Loss("forced vote", 6.0, absent={1}, kept=uuid.UUID(SECOND).bytes)
        self.assertEqual(verdict([], forced=[forced]), ["forced vote"])
        for change in ({"absent": set()}, {"kept": uuid.UUID(FIRST).bytes}, {"time": 4.0}):
            self.assertEqual(verdict([], forced=[dataclasses.replace(forced, **change)]),
                             "lost-payment")

    def test_a_rollback_excuses_only_the_payments_since_its_snapshots(self):
        rollback = checks.Loss("rollback", 6.0, absent={1}, since=4.0)
        self.assertEqual(verdict([], forced=[rollback]), ["rollback"])
        for time in (3.0, 7.0):
            self.assertEqual(verdict([], dataclasses.replace(ACK, time=time), forced=[rollback]),
                             "lost-payment")

    def test_a_second_quorums_payment_is_excused(self):
        self.assertEqual(verdict([], dataclasses.replace(ACK, by_rival=True)), ["second quorum"])

    def test_a_node_with_another_history_keeps_or_logs_its_payments(self):
        acks, stored = [Ack(FIRST, 1, 2, 5.0), Ack(SECOND, 2, 2, 6.0)], uuid.UUID(FIRST).bytes
        self.assertEqual(checks.unpreserved(acks, stored, b"", f"differs: id={FIRST}"), [FIRST])
        self.assertEqual(checks.unpreserved(acks, stored, stored, ""), [])
        self.assertEqual(checks.unpreserved(acks, stored, b"", f"discarding a log entry {FIRST}"),
                         [])

    def test_a_faulty_ledger_excuses_no_response(self):
        for node in (1, 2, 3):
            self.assertEqual(verdict([], fault=Fault(node, "stale-ledger", 4.0)), "lost-payment")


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

    def test_dropped_writes_need_agreement_only_after_the_node_resumed(self):
        dropped = Fault(1, "dropped-writes", 0.0)
        self.assertFalse(checks.may_wait("no_agreement", 3, [dropped], 0))
        dropped.resumed = True
        self.assertTrue(checks.may_wait("no_agreement", 3, [dropped], 0))

    def test_a_sound_copy_that_rejoins_has_no_report(self):
        self.assertTrue(checks.may_wait("vote_withheld", 5, [], 1))

    def test_a_change_passes_through_every_set_of_voters(self):
        self.assertEqual(checks.voter_sets({1}, {2, 3}), [{1}, {1, 2}, {1, 3}, {1, 2, 3}])
        self.assertEqual(checks.voter_sets({1, 2, 3}, set()), [{1, 2, 3}])

    def test_a_restricted_node_must_name_what_it_waits_for(self):
        electing = {"summary": "Payments have stopped. The nodes are electing a leader."}
        named = {"summary": "Payments have stopped. Node 2 must wait until node 1 returns"}
        self.assertTrue(checks.is_silent(True, electing))
        self.assertFalse(checks.is_silent(True, named))
        self.assertFalse(checks.is_silent(False, electing))


class OnDisk(unittest.TestCase):
    def setUp(self):
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.data = top / "disk" / "data"
        self.data.mkdir(parents=True)
        self.disk = disk.Disk(top / "disk", top / "flushed")


class PowerCuts(OnDisk):
    HELPERS = """
import os
def write(name, text, flags=0):
    os.pwrite(os.open(name, os.O_WRONLY | os.O_CREAT | flags), text, 0)
def flush(name):
    os.fsync(os.open(name, os.O_RDONLY))
"""

    def setUp(self):
        super().setUp()
        (self.data / "old").write_bytes(b"old")
        (self.data / "sub").mkdir()
        (self.data / "sub" / "inner").write_bytes(b"inner")
        self.disk.flush(self.data)
        self.before = self.contents()

    def contents(self):
        return {str(path.relative_to(self.data)): path.read_bytes()
                for path in self.data.rglob("*") if path.is_file()}

    def after(self, program):
        """What a power cut leaves of the program's work, if it loses all that it can."""
        subprocess.run([sys.executable, "-c", self.HELPERS + program], cwd=self.data, check=True,
                       env=os.environ | self.disk.environment)
        self.disk.lose_unflushed(self.data, random.Random(1))
        return self.contents()

    def test_unflushed_changes_are_lost(self):
        for program in ("write('old', b'longer')", "write('new', b'new')", "os.unlink('old')",
                        "os.rename('old', 'new')", "os.rename('sub', 'new')", "os.mkdir('new')",
                        "os.unlink('sub/inner'); os.rmdir('sub')", "os.truncate('old', 0)"):
            self.assertEqual(self.after(program), self.before, program)

    def test_flushed_writes_stay(self):
        self.assertEqual(self.after("write('old', b'one'); flush('old'); write('old', b'two')"),
                         self.before | {"old": b"one"})
        self.assertEqual(self.after("write('old', b'x', os.O_DSYNC)")["old"], b"xne")

    def test_a_rename_needs_a_flush_of_the_directory(self):
        inode = (self.data / "old").stat().st_ino
        replace = "write('tmp', b'new'); flush('tmp'); os.rename('tmp', 'old')"
        self.assertEqual(self.after(replace), self.before | {"tmp": b"new"})
        self.assertEqual((self.data / "old").stat().st_ino, inode)
        self.assertEqual(self.after(replace + "; flush('.')"), self.before | {"old": b"new"})

    def test_a_flushed_name_does_not_save_the_content(self):
        self.assertEqual(self.after("write('new', b'new'); flush('.')")["new"], b"")

    def test_a_restored_volume_has_its_old_files_and_is_no_copy(self):
        identity, snapshot = self.data / "identity", self.disk.root.with_name("snapshot")
        before = self.after("write('identity', b'id'); flush('identity')")
        inode = identity.stat().st_ino
        disk.take_snapshot(self.data, snapshot)
        self.after("write('old', b'one'); flush('old'); write('new', b'new'); flush('new')")
        disk.restore_snapshot(snapshot, self.data)
        self.assertEqual((self.contents(), identity.stat().st_ino), (before, inode))

    def test_damage_outlasts_a_power_cut(self):
        self.disk.damage(self.data / "old", 0, b"b")
        self.assertEqual(self.after("")["old"], b"bld")


class Logs(OnDisk):
    def setUp(self):
        super().setUp()
        self.raft = self.data
        first, self.last = (struct.pack("<QQQII", 7, 1, 2, 1, 8) + text
                            for text in (b"payment1", b"payment2"))
        self.rest = struct.pack("<Q", 1) + first
        for name, data in (("open-9", self.rest + self.last), ("open-10", b"")):
            (self.raft / name).write_bytes(data.ljust(files.SEGMENT_BYTES, b"\0"))

    def written(self):
        return (self.raft / "open-9").read_bytes().rstrip(b"\0")

    def test_a_dropped_write_leaves_no_trace(self):
        self.assertEqual(files.drop_writes(self.disk, self.raft, 0), b"")
        self.assertEqual(files.drop_writes(self.disk, self.raft, 1), self.last)
        self.assertEqual(self.written(), self.rest)

    def test_a_tear_keeps_every_complete_write(self):
        files.tear(self.disk, self.raft)
        self.assertTrue(self.written().startswith(self.rest + self.last + bytes(files.SECTOR)))


class Seeds(unittest.TestCase):
    def test_the_fixed_seeds_have_each_setting_on_and_off(self):
        settings = [(one.nodes == 1, one.nodes == 5, one.old, one.round_trip_ms, one.leaves_at)
                    for one in map(plan.draw, batch.fixed_seeds())]
        for values in zip(*settings):
            self.assertEqual(set(map(bool, values)), {False, True})
