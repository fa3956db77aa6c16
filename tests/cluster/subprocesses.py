"""Runs a program and returns its output."""
import subprocess

from cluster import patient


def output(*command):
    done = subprocess.run(command, capture_output=True, text=True, timeout=patient(180),
                          check=False)
    assert done.returncode == 0, f"{command[-1]}: {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout.strip()
