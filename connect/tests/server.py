"""A private PostgreSQL server that listens only on a socket in a temporary directory."""
import glob
import os
import shutil
import signal
import subprocess
import tempfile
import time
from pathlib import Path

import psycopg

START_SECONDS_MAX = 120
SOCKET_FOLDER_BYTES_MAX = 90  # the whole path of a socket has at most 107


class Postgres:
    def __init__(self):
        self.programs = max(glob.glob("/usr/lib/postgresql/*/bin"))
        self.folder = tempfile.mkdtemp(prefix="payledger-postgres-")
        self.sockets = self.folder
        if len(os.fsencode(self.folder)) > SOCKET_FOLDER_BYTES_MAX:
            self.sockets = tempfile.mkdtemp(prefix="payledger-postgres-", dir="/tmp")
        self.conninfo = f"host={self.sockets} user=test dbname=postgres"
        self.prefix = ["setpriv", "--pdeathsig", "QUIT"]
        if os.getuid() == 0:  # PostgreSQL refuses to run as root
            for folder in {self.folder, self.sockets}:
                shutil.chown(folder, "postgres")
            self.prefix += ["--reuid=postgres", "--regid=postgres", "--clear-groups"]
        subprocess.run([*self.prefix, f"{self.programs}/initdb", "-D", "data", "-U", "test", "-N",
                        "-E", "UTF8", "--no-locale", "-A", "trust"],
                       cwd=self.folder, check=True, stdout=subprocess.DEVNULL)
        self.start()

    def start(self):
        self.process, deadline = None, time.monotonic() + START_SECONDS_MAX
        log = Path(self.folder, "log")
        while time.monotonic() < deadline:
            # After a kill, the start fails until the old processes are gone.
            if self.process is None or self.process.poll() is not None:
                with log.open("a") as file:
                    self.process = subprocess.Popen(
                        [*self.prefix, f"{self.programs}/postgres", "-D", "data", "-h", "", "-k",
                         self.sockets], cwd=self.folder, stderr=file)
            try:
                return self.query("SELECT 1")
            except psycopg.OperationalError:
                time.sleep(0.1)
        raise AssertionError(log.read_text())

    def query(self, text):
        with psycopg.connect(self.conninfo, autocommit=True) as connection:
            result = connection.execute(text)
            return result.fetchall() if result.description else None

    def kill(self):
        """kill -9 of the server and all its processes."""
        pid = self.process.pid
        os.kill(pid, signal.SIGSTOP)
        os.waitpid(pid, os.WUNTRACED)
        children = subprocess.run(["pgrep", "-P", str(pid)], capture_output=True).stdout.split()
        for one in [*map(int, children), pid]:
            os.kill(one, signal.SIGKILL)
        self.process.wait()

    def close(self):
        self.process.send_signal(signal.SIGQUIT)
        self.process.wait()
        for folder in {self.folder, self.sockets}:
            shutil.rmtree(folder)
