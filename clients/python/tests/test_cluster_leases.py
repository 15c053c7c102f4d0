"""Programs that stop for longer than their default lease. These tests need a cluster, as those in test_cluster.py do."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from quorate import Client
from quorate.types import JobSpec

PROGRAM = """
import json, os, quorate, signal, sys, threading, time
from quorate._lease import Default, KeepAlive
path, stop, spec = sys.argv[1:]
Default.LEASE._value_ = "5s"
has_connected = threading.Event()
connect = KeepAlive.reconnect

def reconnect(*args):
    # A suspended machine loses its connections.
    if stop == "blocked": connect(*args)
    has_connected.set()

def work(data):
    with open(path, "a") as file: file.write("started ")
    while not os.path.exists(path + ".go"): time.sleep(0.05)
    return len(data)

KeepAlive.reconnect = reconnect
executor = quorate.Executor(1, spec={"resources": {"cpu": 0.1}, **json.loads(spec)})
futures = [executor.submit(work, bytes(size)) for size in (10_000, 1)]
while not (os.path.exists(path) and futures[1].job and has_connected.is_set()): time.sleep(0.05)
print(executor.group, flush=True)
os.kill(os.getpid(), signal.SIGSTOP)
print(*(type(future.exception()).__name__ if future.exception() else future.result() for future in futures))
"""


class StoppedProgram:
    """A program that has stopped while the first of its two calls runs."""

    def __init__(self, stack: ExitStack, path: Path, stop: str, spec: JobSpec) -> None:
        command = [sys.executable, "-c", PROGRAM, str(path), stop, json.dumps(spec)]
        self.process = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        stack.callback(self.process.kill)
        assert self.process.stdout is not None
        self._output = self.process.stdout
        self._path = path
        self.group = self._output.readline().strip()

    def resume(self) -> str:
        """Returns the results of the calls, and how often a call has started."""
        Path(f"{self._path}.go").touch()
        self.process.send_signal(signal.SIGCONT)
        return f"{self._output.read().strip()} after {self._path.read_text().count('started')} starts"


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as opened:
        yield opened


def test_only_a_dead_program_loses_its_calls(stack: ExitStack, tmp_path: Path) -> None:
    groups = Client().groups
    blocked = StoppedProgram(stack, tmp_path / "blocked", "blocked", {"retry": "never"})
    suspended = StoppedProgram(stack, tmp_path / "suspended", "suspended", {})
    at_most_once = StoppedProgram(stack, tmp_path / "once", "suspended", {"retry": "never"})
    killed = StoppedProgram(stack, tmp_path / "killed", "blocked", {})
    killed.process.kill()

    # These programs have stopped after the blocked one, so its lease would have expired before theirs.
    for program in (suspended, at_most_once, killed):
        assert groups.wait(program.group)["lease"]["state"] == "expired"
    assert blocked.resume() == "10000 1 after 2 starts"
    assert suspended.resume() == "10000 1 after 3 starts"
    assert at_most_once.resume() == "JobError 1 after 2 starts"
