"""Lets an executor outlive the lease of its group, as when its machine was suspended."""

from __future__ import annotations

import threading
from collections.abc import Callable, Collection

from ._dispatcher import Dispatcher
from ._future import Call


class Succession:
    """The dispatchers of one executor. The last one gets the new calls, while earlier ones conclude their own."""

    def __init__(self, start: Callable[[], Dispatcher]) -> None:
        """`start` creates a group and its dispatcher."""
        self._start = start
        # A signal handler may shut the executor down during a submission.
        self._lock = threading.RLock()
        self.dispatchers = [start()]

    @property
    def current(self) -> Dispatcher:
        return self.dispatchers[-1]

    def add(self, name: str, data: bytes) -> Call:
        self.current.check_lease()
        with self._lock:
            expired = self.current
            if expired.needs_successor:
                self.dispatchers = [*(one for one in self.dispatchers if not one.is_finished), self._start()]
                expired.close()
            return self.current.add(name, data)

    def cancel(self, calls: Collection[Call] | None = None) -> None:
        for dispatcher in self.dispatchers:
            dispatcher.cancel(calls)

    def close(self) -> None:
        with self._lock:
            self.current.close()

    def terminate(self) -> None:
        self.close()
        for dispatcher in self.dispatchers:
            dispatcher.terminate()
