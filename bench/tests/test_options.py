"""Every benchmark honors or rejects each option before it starts any work."""

import contextlib
import io
import os
import runpy
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

BENCH = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(BENCH))

from compare import arguments, cli, loads, scenarios  # noqa: E402

SCRIPTS = [path.name for path in BENCH.iterdir() if path.is_file() and os.access(path, os.X_OK)]
MEASURING = [*(name for name in SCRIPTS if name not in ("run", "size")), "size dates",
             "run loads", "run network", "run postgres", "run tigerbeetle --program BUILD",
             "run scale", "run scale --single", "run upgrade --against BUILD", "run operations"]


class Started(BaseException):
    pass


class Options(unittest.TestCase):
    def setUp(self):
        self.build = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.build / "payledgerd").touch()
        (self.build / "bench").mkdir()
        (self.build / "bench/relay").touch()
        self.enterContext(mock.patch.object(arguments, "PROFILED", self.build))
        self.enterContext(mock.patch.dict(os.environ))
        self.enterContext(mock.patch("shutil.which"))
        self.enterContext(mock.patch.object(cli.keeper, "kept", side_effect=Started))
        for name in ("subprocess.Popen.__init__", "tempfile.mkdtemp"):
            self.enterContext(mock.patch(name, side_effect=Started))

    def outcome(self, command):
        """Returns the exit status, or "started", and the output."""
        words = [str(self.build) if word == "BUILD" else word for word in command.split()]
        output = io.StringIO()
        sys.modules.pop("proxy", None)  # the cluster tests and the conformance suite each have one
        with mock.patch("sys.argv", words), contextlib.redirect_stdout(output), \
                contextlib.redirect_stderr(output), mock.patch("sys.path", list(sys.path)), \
                self.assertRaises((SystemExit, Started)) as ended:
            runpy.run_path(str(BENCH / words[0]), run_name="__main__")
        return getattr(ended.exception, "code", "started"), output.getvalue()

    def ends(self, command, status, says=""):
        with self.subTest(command):
            found, output = self.outcome(command)
            self.assertEqual(found, status, output)
            self.assertIn(says, output.rpartition("error: ")[2])

    def test_help_and_unknown_options_start_nothing(self):
        for command in (*MEASURING, "run report", "run publish"):
            self.ends(f"{command} --help", 0)
            self.ends(f"{command} --unknown", 2, "--unknown")

    def test_list_prints_the_names_or_is_rejected(self):
        named = {**loads.KINDS, "operations": scenarios.ALL}
        (self.build / "payledgerd").unlink()
        for kind, known in named.items():
            status, output = self.outcome(f"run {kind} --list")
            self.assertEqual((status, [line.split()[0] for line in output.splitlines()]),
                             (0, [one.name for one in known]))
        for command in (*MEASURING, "run report", "run publish"):
            if not set(command.split()) & set(named):
                self.ends(f"{command} --list", 2, "--list")

    def test_an_option_without_effect_is_rejected(self):
        for command, option in (
                ("run postgres", "--against BUILD"), ("run loads", "--size full"),
                ("run loads", "--payments 5"), ("run loads", "--rounds 0"),
                ("run loads", "nothing"), ("run network", "--program BUILD"),
                ("run network death", "--seconds 1"), ("run scale", "--unconfirmed"),
                ("run scale", "alone"), ("run scale --single", "--rounds 2"),
                ("run upgrade --against BUILD", "--single"), ("run operations", "--unconfirmed"),
                ("run operations tls", "--idle 5"), ("run publish", "--build BUILD"),
                ("size lists", "--days 1"), ("size accounts", "--convert BUILD"),
                ("credit --load expiry", "--pairs 7"), ("credit --load spend", "--grants 2")):
            self.ends(f"{command} {option}", 1 if option == "nothing" else 2, option.split()[0])

    def test_options_with_an_effect_are_accepted(self):
        for command in (*MEASURING, "run loads alone --unconfirmed --against BUILD --pairs 2",
                        "run operations --idle 5 --trace 5 --payments 5 --size quick",
                        "size dates --days 0 --convert BUILD", "credit --pairs 1 --grants 1"):
            self.ends(command, "started")

    def test_a_missing_profiled_build_names_its_command(self):
        (self.build / "payledgerd").unlink()
        for command in MEASURING:
            self.ends(command, 2, "scripts/build-profiled")
