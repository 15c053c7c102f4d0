"""Warns if calls would draw the same random numbers.

A call gets a copy of each generator that its code names, with its state. Such a generator also hides behind the names
of `from random import random`, and in objects such as the distributions of SciPy. A program that has seeded it relies
on the copy, and nothing shows whether it has, so the copy stays.
"""

from __future__ import annotations

import logging
import pickle
import random
from collections.abc import Callable
from contextlib import suppress

# How many states are remembered.
STATES_MAX = 1024
WARNING = (
    "several calls of %s get a copy of one random generator in the same state, so they draw the same numbers from it; "
    "pass each call its own generator, or use `random.random()` and `numpy.random.rand()` by these full names"
)

log = logging.getLogger("quorate")


class CopiedGenerators:
    """The states of the generators that an executor has sent. It warns only once."""

    def __init__(self) -> None:
        self._calls_by_state: dict[int, object] = {}
        self._has_warned = False

    def observer(self, name: str) -> Callable[[object], None]:
        """Returns a function that is shown the objects of one call."""
        call = object()

        def observe(value: object) -> None:
            if not self._has_warned and _is_generator(value) and self._is_repeated(value, call):
                self._has_warned = True
                log.warning(WARNING, name)

        return observe

    def _is_repeated(self, generator: object, call: object) -> bool:
        if len(self._calls_by_state) >= STATES_MAX:
            self._calls_by_state.clear()
        # The generator may be of a class that only cloudpickle can serialize, or have no state.
        with suppress(Exception):
            state = generator.getstate() if isinstance(generator, random.Random) else pickle.dumps(generator)
            return self._calls_by_state.setdefault(hash(state), call) is not call
        return False


def _is_generator(value: object) -> bool:
    kind = type(value)
    is_of_numpy = kind.__name__ in ("Generator", "RandomState") and kind.__module__.startswith("numpy.random")
    return is_of_numpy or issubclass(kind, random.Random)
