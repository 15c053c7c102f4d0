from __future__ import annotations

import threading
from collections.abc import Callable
from concurrent.futures import Future
from dataclasses import dataclass
from typing import Any

from ._runtime import Runtime


@dataclass(eq=False)
class WarmJob:
    """A job that waits for further calls after the one in its spec."""

    runtime: Runtime
    id: str | None = None
    number: int = 0
    """The position of the job's latest call, from 0."""
    has_thread: bool = False
    is_idle: bool = False


class Call(Future[Any]):
    """The future of one call. `withdraw` returns whether it has kept that call from starting."""

    def __init__(self, name: str, data: bytes, runtime: Runtime, withdraw: Callable[[Call], bool]) -> None:
        super().__init__()
        self.name = name
        self.data = data
        self.runtime = runtime
        """The program's code at the time of the submission."""
        self.uploaded: str | None = None
        """The `rootDigest` of inputs that contain the call, which then need not keep its `data`."""
        self.job: str | None = None
        self.warm: WarmJob | None = None
        self.is_unwanted = False
        """Whether the cluster was asked to cancel the call's job."""
        self._withdraw = withdraw
        self._leaving = threading.Lock()
        self._has_left_queue = False

    def cancel(self) -> bool:
        """Cancels the call. Returns False if its job has a runner already, which only the cluster knows."""
        if self.running() or self.done() or not self._withdraw(self):
            return self.cancelled()
        return self.set_cancelled()

    def set_cancelled(self) -> bool:
        """Marks the future as cancelled without asking the cluster."""
        return super().cancel()

    def leave_queue(self) -> None:
        """Marks the future as running, or wakes its waiters if it is cancelled. `Future` allows that only once."""
        with self._leaving:
            if not self._has_left_queue:
                self._has_left_queue = True
                self.set_running_or_notify_cancel()
