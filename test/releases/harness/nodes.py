"""Processes of nodes, and the temporary folder in which they work."""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

from . import grpc
from .api import Api
from .releases import PROGRAM, ROOT
from .report import TIMEOUT, Failed, Json, wait_until

ANY_PORTS = ["--http", "127.0.0.1:0", "--p2p", "127.0.0.1:0", "--grpc", "127.0.0.1:0"]
RUNNER_GRACE_SECONDS = 6

_started: set[Node] = set()


@contextlib.contextmanager
def workspace() -> Iterator[Path]:
    """Provides a temporary folder, which stays if KEEP is set. Afterwards it ends all nodes, also after SIGTERM."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    folder = Path(tempfile.mkdtemp(prefix="quorate-compatibility-"))
    try:
        yield folder
    finally:
        for node in list(_started):
            node.kill()
        if os.environ.get("KEEP"):
            print(f"kept: {folder}", file=sys.stderr)
        else:
            shutil.rmtree(folder, ignore_errors=True)


class Node:
    """A data folder, and the process of `quorate up` or `quorate dev` that uses it."""

    def __init__(
        self,
        data: Path,
        command: str = "up",
        flags: Sequence[str] = (),
        env: dict[str, str] | None = None,
        token: str | None = None,
        program: str = PROGRAM,
    ) -> None:
        self.data, self.command, self.flags, self.env = data, command, flags, env or {}
        self.token, self.program = token, program
        self.log = data.with_suffix(".log")

    def start(self, *flags: str) -> Node:
        self._written_before = self._written_at()
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                [self.program, self.command, "--data", self.data, *self.flags, *flags],
                cwd=ROOT,
                env={**os.environ, **self.env},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        _started.add(self)
        return self

    def up(self) -> Node:
        """Waits until the node and its runner process have started, which needs no leader."""
        wait_until(f"node {self.data.name} to start", self._is_up)
        return self

    def ready(self) -> Node:
        def is_ready() -> bool:
            try:
                return self._is_up() and self.api().request_once("GET", "/readyz").status == 200
            except OSError:
                return False

        wait_until(f"node {self.data.name} to be ready", is_ready)
        return self

    def meta(self) -> Json:
        return json.loads((self.data / "node.json").read_text())

    def api(self) -> Api:
        return Api("http://" + self.meta()["http"], self.token)

    def grpc(self, method: str, *requests: bytes) -> list[bytes]:
        return grpc.call(self.meta()["grpc"], self.token, method, *requests)

    def stop(self) -> None:
        """Shuts the node down gracefully; its runner process continues the running jobs."""
        self.process.terminate()
        self.process.wait(TIMEOUT)

    def kill(self) -> None:
        """Ends the node and its runner process."""
        self.process.kill()
        self.process.wait()
        for number in (signal.SIGTERM, signal.SIGKILL):
            if pid := self._runner_pid():
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, number)
            deadline = time.time() + RUNNER_GRACE_SECONDS
            while self._runner_pid() and time.time() < deadline:
                time.sleep(0.05)
        _started.discard(self)

    def _is_up(self) -> bool:
        if self.process.poll() is not None:
            tail = " ".join(self.log.read_text(errors="replace")[-600:].split())
            raise Failed(f"node {self.data.name} exited with {self.process.returncode}: {tail}")
        return self._written_at() != self._written_before

    def _written_at(self) -> int:
        file = self.data / "node.json"
        return file.stat().st_mtime_ns if file.exists() else 0

    def _runner_pid(self) -> int | None:
        """The files may name a runner that has ended, so the command line of the process must name this folder."""
        for file in ("node.json", "runner/runner.json"):
            with contextlib.suppress(OSError, KeyError, TypeError, ValueError):
                content = json.loads((self.data / file).read_text())
                pid: int = content["pids"]["runner"] if "pids" in content else content["pid"]
                if bytes(self.data / "runner") in Path(f"/proc/{pid}/cmdline").read_bytes():
                    return pid
        return None
