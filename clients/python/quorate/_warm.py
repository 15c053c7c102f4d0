"""A warm job, which runs the call in its spec and then those that its client sends."""

from __future__ import annotations

import os
import time

from ._forked_calls import ForkedCalls
from ._leftovers import UnknownStateError
from ._pipes import RESULT_BYTES, Pipes
from ._task import Result, Sharing, Task

# A warm job ends after this time, so that the scheduler can give its processors to another queue or project.
WARM_SECONDS = 10.0


def run_calls(task: Task, call: bytes, sharing: Sharing, *, may_fork: bool) -> None:
    """Returns if the client has confirmed all results, and otherwise stores the last result and exits."""
    # The client may have the result of this call already. It submits again whichever call the lost attempt was running.
    if os.environ["QUORATE_ATTEMPT"] != "1":
        task.finish(Result(None))
    calls = _prepare(task, sharing) if may_fork or sharing == "interpreter" else None
    if calls is None:
        task.finish(task.run(call, 0)._replace(is_abandoned=True))
    ends = time.monotonic() + WARM_SECONDS
    number = 0
    while call:
        result = calls.run(call, number)
        is_last = result.failure is not None or len(result.data) > RESULT_BYTES or time.monotonic() >= ends
        if is_last or not calls.allows_another():
            task.finish(result)
        try:
            call = calls.pipes.exchange(b"".join(result.encode()))
        except OSError:
            task.finish(result._replace(is_abandoned=number == 0))
        number += 1


def _prepare(task: Task, sharing: Sharing) -> ForkedCalls | InterpreterCalls | None:
    """Returns None if this job cannot run several calls."""
    try:
        return InterpreterCalls(task, Pipes()) if sharing == "interpreter" else ForkedCalls(task, Pipes())
    except (OSError, KeyError, UnknownStateError):
        return None


class InterpreterCalls:
    """Runs all calls in this process, where each sees the modules, threads and files of earlier ones."""

    def __init__(self, task: Task, pipes: Pipes) -> None:
        self.pipes = pipes
        self._task = task
        self._initial = self._surroundings()

    def run(self, call: bytes, number: int) -> Result:
        return self._task.run(call, number)

    def allows_another(self) -> bool:
        try:
            return self._surroundings() == self._initial
        except OSError:
            return False

    def _surroundings(self) -> object:
        return os.getcwd(), set(os.listdir(self._task.work)) - {"__pycache__"}, os.listdir(self._task.outputs)
