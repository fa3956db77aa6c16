"""The runner, the records and the budgets of scripts/test, on small pieces in a scratch tree."""
import contextlib
import io
import json
import math
import os
import signal
import subprocess
import tempfile
import unittest
from dataclasses import replace
from pathlib import Path
from unittest import mock

import budget
import builds
import plan
import release_plan
from piece import TOP, Piece, Tree, is_input, pieces_of
from release import Release
from results import Results, Unreadable
from runner import Runner


def piece(name, command="true", **fields):
    """It notes each run in build/ran."""
    fields.setdefault("inputs", ("src/",))
    return Piece(name, f'f() {{ echo {name} $PAYLEDGER_SEED "$@" >>build/ran; {command}; }}; f',
                 **fields)


class Scratch(unittest.TestCase):
    def setUp(self):
        self.top = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.output = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        subprocess.run(["git", "init", "-q", self.top], check=True)
        for path, text in ((".gitignore", "build\n"), ("src/a.c", ""), ("build/ran", "")):
            self.write(path, text)
        self.results = Results(self.top / "build/results")

    def write(self, path, text="changed"):
        (self.top / path).parent.mkdir(exist_ok=True)
        (self.top / path).write_text(text)

    def release(self, *pieces, seed=None, only_owed=True, seconds=math.inf):
        """Returns the words that the pieces noted."""
        self.write("build/ran", "")
        self.runner = Runner(self.top, self.top / "build", {"allowed"})
        Release(self.top, pieces, self.results).run(self.runner, pieces, seed, only_owed, seconds)
        return (self.top / "build/ran").read_text().split()

    def status(self, *pieces):
        return Release(self.top, pieces, self.results).status(pieces, True)

    def test_a_pass_holds_until_an_input_changes(self):
        one = piece("one")
        self.assertEqual(self.status(one), (0, 1))
        self.assertEqual(self.release(one), ["one", "1"])
        self.write("other/b.c")
        self.write("src/README.md")
        self.assertEqual((self.release(one), self.status(one)), ([], (0, 0)))
        self.assertEqual(self.status(piece("one", ": another command")), (0, 1))
        self.assertEqual(self.status(replace(one, items=("more",))), (0, 1))
        for change in (lambda: self.write("src/a.c"), lambda: self.write("src/new.c"),
                       (self.top / "src/a.c").unlink):
            change()
            self.assertEqual(self.release(one), ["one", "1"])

    def test_only_its_seed_on_other_code_clears_a_failure(self):
        one = piece("one", "test -e build/lucky", new_seed=True)
        _, seed = self.release(one)
        self.write("build/lucky")
        self.assertEqual(self.release(one), [])
        self.assertEqual(self.release(one, seed=seed, only_owed=False), ["one", seed])
        self.assertEqual(self.status(one), (1, 0))
        self.write("src/a.c")
        self.assertEqual(self.release(one, seed="5"), ["one", "5"])
        self.assertEqual((self.status(one), self.status()), ((1, 0), (1, 0)))
        self.assertTrue(self.results.log("one", seed).exists())
        self.assertEqual(self.release(one), ["one", seed])
        self.assertEqual(self.status(one), (0, 0))
        self.assertRegex(self.output.getvalue(), f"earlier one: .*one.{seed}.log")

    def test_a_failed_test_cannot_leave_for_another_piece(self):
        one = piece("one", '[[ "$*" != *bad* ]]', items=("good", "bad"))
        self.release(one)
        moved = replace(one, items=("good",)), piece("two", items=("bad",))
        self.assertEqual(self.release(*moved)[:4], ["one", "1", "good", "bad"])
        self.assertEqual(self.status(*moved), (1, 0))
        self.write("src/a.c")
        self.runner.run_piece(moved[0], "1")  # as --ci does
        Release(self.top, moved, self.results).record(self.runner.outcomes[-1:], Tree(self.top))
        self.assertEqual(self.status(*moved), (1, 1))

    def test_a_pass_beside_an_edit_does_not_count(self):
        one = piece("one", "echo edit >src/a.c")
        self.release(one)
        self.write("src/a.c", "")
        self.assertEqual(self.status(one), (0, 1))

    def test_only_what_fits_starts_and_the_next_run_continues(self):
        build = piece("build", output="build/made", seconds=4000)
        pieces = piece("long", seconds=4000), piece("built", builds=(build,)), piece("short")
        self.assertEqual(self.release(*pieces, seconds=3600)[::2], ["short"])
        self.assertEqual(self.release(*pieces)[::2], ["long", "build", "built"])

    def test_a_failed_build_leaves_its_pieces_owed(self):
        build = piece("build", "test -e build/made", output="build/made")
        pieces = piece("one", builds=(build,)), piece("two", builds=(build,))
        self.assertEqual(self.release(*pieces), ["build", "1"])
        self.assertEqual(self.status(*pieces), (1, 2))
        self.assertFalse(self.runner.summarize(0))
        self.write("build/made")
        self.release(*pieces)
        self.assertEqual(self.status(*pieces), (0, 0))

    def test_an_interrupted_piece_ends_and_stays_owed(self):
        self.addCleanup(signal.signal, signal.SIGTERM,
                        signal.signal(signal.SIGTERM, signal.default_int_handler))
        pieces = piece("one"), piece("two", f"echo $$ >build/pid; kill {os.getpid()}; "
                                            "while sleep 0.1; do :; done")
        with self.assertRaises(KeyboardInterrupt):
            self.release(*pieces)
        self.assertEqual(self.status(*pieces), (0, 1))
        self.assertEqual([one.piece for one in self.runner.outcomes], [pieces[0]])
        self.assertFalse(Path("/proc", (self.top / "build/pid").read_text().strip()).exists())
        failing = replace(pieces[1], command="echo FAILED seed 7; " + pieces[1].command)
        with self.assertRaises(KeyboardInterrupt):
            self.release(failing)
        self.assertEqual(self.status(failing), (1, 0))

    def test_every_kind_of_failure_counts(self):
        for command, counts in (("echo 3 passed, 0 failed; echo skipped: allowed", (3, 0)),
                                ("echo 3 passed, 0 failed; echo skipped: other", (3, 1)),
                                ("echo 3 passed, 0 failed; false | cat", (3, 1)),
                                ("echo simulation: 3 passed, 2 failed", (3, 2)),
                                ("echo 50% tests passed, 2 tests failed out of 4; false", (2, 2)),
                                ("kill -KILL $$", (0, 1))):
            self.release(piece("one", command), only_owed=False)
            self.assertEqual(self.runner.summarize(0), counts[1] == 0, command)
            self.assertTrue(self.output.getvalue().endswith("%d passed, %d failed\n" % counts))

    def test_a_damaged_record_is_named(self):
        for text in ("", "[]", '{"passed": "", "seconds": 1, "failures": [1]}'):
            self.write("build/results/one.json", text)
            self.assertRaisesRegex(Unreadable, "one.json", self.status, piece("one"))


class Plans(unittest.TestCase):
    def test_every_test_and_mutant_is_in_a_piece(self):
        pieces = release_plan.pieces()
        names = [piece.name for piece in pieces] + list(release_plan.PARTS)
        self.assertEqual(len(names), len(set(names)))
        self.assertEqual(pieces[0].part, "walks")
        wanted = {test["name"] for test in plan.cluster_tests()}
        wanted |= {mutant["name"] for mutant in plan.mutants() if not mutant["fast"]}
        self.assertEqual(wanted - {item for piece in pieces for item in piece.items}, set())

    def test_a_piece_depends_on_the_product_and_on_its_topics(self):
        for one in release_plan.pieces():
            paths = [release_plan.topic_file(item) for item in one.items if "/" in item]
            for path in paths + ["ledger/ledger.h"] * (one.name != "analysis-model"):
                self.assertTrue(is_input(path, one.inputs), (one.name, path))

    def test_few_pieces_depend_on_markdown_and_they_run_all_that_reads_it(self):
        pages = [path for path in Tree(TOP).files if path.endswith(".md")]
        voided = [one for one in release_plan.pieces()
                  if any(is_input(page, one.inputs) for page in pages)]
        self.assertLessEqual(len(voided), 10, [one.name for one in voided])
        names = {one.name for one in voided if is_input("docs/guides/sdks.md", one.inputs)}
        self.assertLessEqual({"units", "libraries-all", "connect-all"}, names)
        self.assertLessEqual({"roots-12-faults", "roots-13-faults"}, {one.name for one in voided})
        readers = {test["name"] for test in plan.cluster_tests()
                   if release_plan.reads_manual(release_plan.topic_file(test["name"]))}
        self.assertEqual(readers - {item for one in voided for item in one.items}, set())
        topics = {name.partition("/")[0] for name in readers}
        self.assertLessEqual({"docs", "foreign_rules", "missing_books", "package"}, topics)
        self.assertFalse({"doubt", "segments"} & topics)  # only their comments name a page
        # `units` leaves these out.
        for name in plan.LONG_UNITS:
            path, = TOP.glob(f"tests/unit/ledger/**/test_{name}.c")
            self.assertNotIn('.md"', path.read_text(), path)

    def test_ci_builds_the_product_three_times_and_before_its_use(self):
        done = {builds.PROGRAMS}
        for stage in plan.quick() + plan.ci():
            for one in pieces_of([stage]):
                self.assertLessEqual(set(one.builds), done, one.name)
            done.update(pieces_of([stage]))
        self.assertEqual({one.output.split("/")[1] for one in done
                          if "scripts/build" in one.command}, {"release", "asan", "releases"})

    def test_growth_exceeds_the_budget(self):
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        path = Path(self.enterContext(tempfile.TemporaryDirectory()), "seconds.json")
        rows = {one.name: {"wall": 10, "cpu": 10, "size": one.size}
                for piece in release_plan.pieces() for one in (piece, *piece.builds)}
        path.write_text(json.dumps({"slowdown": 2, "install": {"quick": 0, "ci": 0},
                                    "pieces": rows}))
        self.assertEqual(budget.check(path), [])
        with mock.patch.object(plan, "UNIT_LINES", 15 * plan.UNIT_LINES):
            self.assertRegex("".join(budget.check(path)), "^scripts/test is over")
        with mock.patch.object(plan, "cluster_tests", return_value=50 * plan.cluster_tests()):
            self.assertRegex("".join(budget.check(path)), "scripts/test --ci is over")
        with mock.patch.object(plan, "ci", return_value=[[[Piece("new", "true")]]]):
            self.assertEqual(budget.check(path), ["new has no recorded duration"])


class MissingTools(unittest.TestCase):
    def test_scripts_name_the_remedy_without_a_traceback(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        Path(folder, "sitecustomize.py").write_text("import sys\nsys.modules['websockets'] = None")
        for command, variable, remedy in (
                ("scripts/lint", "PATH", "install-deps"), ("scripts/lint", "GIT_DIR", "a clone"),
                ("scripts/test --release --status", "GIT_DIR", "a clone"),
                ("scripts/test --release --status", "PYTHONPATH", "install-deps")):
            with self.subTest(variable):
                done = subprocess.run(command.split(), cwd=TOP, capture_output=True, text=True,
                                      env={**os.environ, variable: folder})
                self.assertEqual(done.returncode, 1)
                self.assertIn(remedy, done.stderr)
                self.assertNotIn("Traceback", done.stderr)
