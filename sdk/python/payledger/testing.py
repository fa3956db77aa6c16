"""A real, empty ledger for tests."""
from __future__ import annotations

import json
import os
import select
import subprocess
import tempfile
from typing import Sequence

from ._sync import Client

__all__ = ["Ledger", "start_ledger"]

START_SECONDS_MAX = 30
LOG_BYTES_MAX = 2000


class Ledger:
    """A running development node. As a context manager, it stops at the end of the block."""

    def __init__(self, process: subprocess.Popen[bytes], url: str) -> None:
        self._process = process
        self.url = url
        self.client = Client(url, key="")

    def stop(self) -> None:
        """Closes the client, stops the node and waits until its data is removed."""
        self.client.close()
        with self._process:
            self._process.terminate()

    def __enter__(self) -> Ledger:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()


def start_ledger(*, program: str | os.PathLike[str] | None = None,
                 origins: Sequence[str] = ()) -> Ledger:
    """Starts `payledgerd dev` on a free port. The node exits with this process at the latest.

    Args:
        program: the path of payledgerd. Default: the variable PAYLEDGERD, else a search of PATH.
        origins: the origins of web pages that may call the ledger.
    """
    program = os.fspath(program or os.environ.get("PAYLEDGERD") or "payledgerd")
    command = [program, "dev", "--exit-with-stdin"]
    for origin in origins:
        command += ["--origin", origin]
    with tempfile.TemporaryFile() as log:
        try:
            process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                       stderr=log)
        except OSError as error:
            raise RuntimeError(f"cannot run {program}: {error.strerror}. Install payledger, or "
                               "set PAYLEDGERD to the path of payledgerd") from error
        try:
            assert process.stdout is not None
            output = select.poll()
            output.register(process.stdout, select.POLLIN)
            if not output.poll(START_SECONDS_MAX * 1000):
                problem = f"was not ready within {START_SECONDS_MAX} s"
            elif line := process.stdout.readline():
                return Ledger(process, json.loads(line)["url"])
            else:
                problem = "exited at start"
            log.seek(0)
            said = log.read()[-LOG_BYTES_MAX:].decode(errors="replace").strip()
            raise RuntimeError(f"{program} dev {problem}: {said}")
        except BaseException:
            with process:
                process.terminate()
            raise
