"""Lets an executor outlive the lease of its group, as when its machine was suspended."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator

from .types import Group


class Succession:
    """The groups of one executor, of which one is in use at a time."""

    def __init__(self, first: Group, create: Callable[[], Group]) -> None:
        self._create = create
        self._changed = threading.Condition()
        self.current = first
        self._expired: str | None = None
        self._followed: str | None = None
        self._has_ended = False

    @property
    def has_expired(self) -> bool:
        """Whether the current group is known to accept no more jobs."""
        return self._expired == self.current["id"]

    @property
    def may_advance(self) -> bool:
        """Whether all jobs of the expired group have ended, so that no call would run beside its earlier job."""
        return self.has_expired and self._followed == self.current["id"]

    def on_expired(self, group: Group) -> None:
        with self._changed:
            if group is self.current:
                self._expired = group["id"]

    def on_followed(self, group: Group) -> None:
        """Notes that the group has finished, and that all its events have been handled."""
        self._followed = group["id"]

    def advance(self) -> None:
        """Continues in a new group."""
        group = self._create()
        with self._changed:
            self.current = group
            self._changed.notify_all()

    def end(self) -> None:
        with self._changed:
            self._has_ended = True
            self._changed.notify_all()

    def each(self) -> Iterator[Group]:
        """Yields the current group, and then waits for each further one until `end` is called."""
        group: Group | None = self.current
        while group is not None:
            yield group
            group = self._next_after(group)

    def _next_after(self, group: Group) -> Group | None:
        with self._changed:
            self._changed.wait_for(lambda: self.current is not group or self._has_ended)
            return None if self.current is group else self.current
