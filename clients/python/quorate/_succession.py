"""Lets an executor outlive the lease of its group, as when its machine was suspended."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from .types import Group


@dataclass(eq=False)
class Term:
    """The time in which an executor uses one group."""

    group: Group
    has_expired: bool = False
    """Whether the group is known to accept no more jobs."""
    has_finished: bool = False
    """Whether all jobs of the group have ended, and their events have been handled."""
    over: threading.Event = field(default_factory=threading.Event)
    """Is set when the executor has ended, or continues in `next`."""
    next: Term | None = None


class Succession:
    """The groups of one executor, of which one is in use at a time."""

    def __init__(self, first: Group, create: Callable[[], Group]) -> None:
        self.current = Term(first)
        self._create = create

    def advance(self) -> None:
        """Continues in a new group."""
        previous = self.current
        self.current = previous.next = Term(self._create())
        previous.over.set()

    def each(self) -> Iterator[Term]:
        """Yields the current term, and then each further one when it begins."""
        term: Term | None = self.current
        while term is not None:
            yield term
            term.over.wait()
            term = term.next
