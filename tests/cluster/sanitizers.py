"""Collects the sanitizer reports of every program that a test starts.

Reports go to files, because a test may discard a program's output or expect it to fail.
"""
import contextlib
import functools
import os
import pathlib
import tempfile
from collections.abc import Iterator
from unittest import mock

# The sanitizers' default is 1, which payledger also returns for a refused payment.
REPORT_STATUS = 99


@functools.cache
def is_sanitized(build: str) -> bool:
    image = pathlib.Path(build, "payledgerd").read_bytes()
    return b"__asan_init" in image or b"__tsan_init" in image


@contextlib.contextmanager
def report_directory() -> Iterator[pathlib.Path]:
    """Programs that start within this context write their reports to the directory."""
    with tempfile.TemporaryDirectory(prefix="payledger-sanitizers-") as directory:
        os.chmod(directory, 0o1777)  # some tests run programs as another user
        options = f"log_path={directory}/report:exitcode={REPORT_STATUS}:print_stacktrace=1"
        with mock.patch.dict(os.environ, {
                name: f"{os.environ.get(name, '')}:{options}"
                for name in ("ASAN_OPTIONS", "UBSAN_OPTIONS", "TSAN_OPTIONS")}):
            yield pathlib.Path(directory)


def take_reports(directory: pathlib.Path) -> str:
    """Returns the reports so far, and deletes them."""
    reports = ""
    for path in sorted(directory.iterdir()):
        reports += path.read_text(encoding="utf-8", errors="replace")
        path.unlink()
    return reports
