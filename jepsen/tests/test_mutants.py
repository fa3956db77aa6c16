"""The mutants' files, and what their runner counts as a kill."""

import os
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from jepsen import mutants  # noqa: E402


def kills(script, budget_s=60):
    mutant = mutants.load(["bank_unnamed"])[0]
    mutant.command, mutant.must, mutant.budget_s = ["sh", "-c", script], ["caught"], budget_s
    return mutants.hunt(mutant, None, lambda _: None)


class Files(unittest.TestCase):
    def test_a_busy_machine_does_not_reach_a_hang_limit(self):
        for mutant in mutants.load():
            if mutant.command:
                self.assertGreaterEqual(mutant.budget_s, 20 * mutant.seconds, mutant.name)

    def test_fast_mutants_need_no_cluster_and_only_the_sanitized_build(self):
        for mutant in mutants.load(preset="asan"):
            if mutant.fast:
                self.assertRegex(mutant.command[0], "^build/asan/", mutant.name)


class Kills(unittest.TestCase):
    def test_the_command_must_fail_with_the_words(self):
        self.assertTrue(kills("echo caught; exit 1"))
        self.assertFalse(kills("echo caught"))
        self.assertFalse(kills("echo other; exit 1"))

    def test_a_hang_is_no_kill(self):
        self.assertFalse(kills("echo caught; sleep 100", budget_s=0.1))

    def test_seeds_run_until_one_fails_with_the_words(self):
        failed = f"echo {mutants.SEED_FAILED}"
        self.assertTrue(kills(f"{failed}; sleep 0.1; echo caught; {failed}; exec sleep 100"))

    def test_temporary_files_are_removed(self):
        with tempfile.NamedTemporaryFile("r") as note:
            self.assertTrue(kills(f"mktemp > {note.name} && echo caught; exit 1"))
            self.assertFalse(os.path.exists(note.read().strip()))
