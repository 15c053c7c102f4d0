"""Runs the calls of a warm job so that none can see what another has done.

The job's own process loads no code or data of a call. It forks a copy for each one, which runs the call and exits as a
job with a single call does. The job accepts another call only if that copy has left nothing behind. Otherwise the job
ends, and the runner cleans up as after any job.
"""

from __future__ import annotations

import atexit
import gc
import logging
import mmap
import os
import signal
import sys
import threading
from importlib.machinery import ExtensionFileLoader
from typing import NoReturn

from ._leftovers import IdentityWatch, PrivateState, has_started_processes
from ._pipes import RESULT_BYTES, Pipes
from ._task import Result, Task, flush_streams

# Any signal may be sent to all processes of the job. The call handles it, and its parent must not die first.
JOB_SIGNALS = frozenset(signal.Signals) - {signal.SIGCHLD}
# These modules let a call use compiled code without an import.
FOREIGN_FUNCTIONS = ("_ctypes", "_cffi_backend")


class ForkedCalls:
    def __init__(self, task: Task, pipes: Pipes) -> None:
        self.pipes = pipes
        self._task = task
        self._state = PrivateState(task)
        self._identity = IdentityWatch()
        self._is_clean = mmap.mmap(-1, 1)
        """A byte that is shared with each copy, which sets it if it has used neither children nor the job's identity."""
        # The garbage collector of a copy then sees only the objects of its call.
        gc.freeze()

    def run(self, call: bytes, number: int) -> Result:
        """Returns the result, or ends the job in the way in which the copy has ended."""
        self._is_clean[0] = False
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, JOB_SIGNALS)
        try:
            pid = os.fork()
        except OSError:
            # The job has reached its limit on processes or memory, so it runs this call as its last one.
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
            self._task.finish(self._task.run(call, number)._replace(is_abandoned=True))
        if pid == 0:
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
            self._run_in_copy(call, number)
        exit_code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
        if exit_code != 0 or not self._is_clean[0] or signal.sigpending():
            _exit_with(exit_code)
        if os.path.getsize(self._task.result_path) > RESULT_BYTES:
            _exit_with(0)
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
        with open(self._task.result_path, "rb") as file:
            result = Result.decode(file.read())
        os.unlink(self._task.result_path)
        return result

    def allows_another(self) -> bool:
        return self._state.is_unchanged()

    def _run_in_copy(self, call: bytes, number: int) -> NoReturn:
        self.pipes.close()
        # Python before 3.14 leaves the id of the parent's thread here.
        getattr(threading.main_thread(), "_set_native_id", lambda: None)()
        pid = os.getpid()
        has_succeeded = False
        earlier_modules = [*sys.modules]

        # This handler runs after the threads of the call have ended, and after the handlers that the call registers.
        @atexit.register
        def report() -> None:
            if has_succeeded and os.getpid() == pid and not self._identity.was_read and not has_started_processes():
                self._is_clean[0] = True
                _exit_unless_finalization_matters(earlier_modules)

        result = self._task.run(call, number)
        self._task.store(result)
        has_succeeded = result.failure is None
        sys.exit(result.failure)


def _exit_unless_finalization_matters(earlier_modules: list[str]) -> None:
    """Skips the teardown of the interpreter, which takes four times as long as all other work for a short call.

    The teardown matters if the call has left an object with a finalizer, such as an open file, or has loaded compiled
    code, which may have buffers and exit handlers of its own.
    """
    created = gc.get_objects()
    # This list is as old as the call, so it is missing if `gc.freeze` has hidden any of the call's objects.
    if not any(item is earlier_modules for item in created):
        return
    imported = sys.modules.keys() - earlier_modules
    if not (imported.isdisjoint(sys.builtin_module_names) and sys.modules.keys().isdisjoint(FOREIGN_FUNCTIONS)):
        return
    if sys.stdout is not sys.__stdout__ or sys.stderr is not sys.__stderr__:
        return
    if any(kind is ExtensionFileLoader or hasattr(kind, "__del__") for kind in set(map(type, created))):
        return
    # `logging` has registered this handler before the fork, so it has not run yet.
    logging.shutdown()
    flush_streams()
    os._exit(0)


def _exit_with(exit_code: int) -> NoReturn:
    """Exits with the code, or by the signal for which a negative code stands."""
    if exit_code < 0:
        if -exit_code != signal.SIGKILL:
            signal.signal(-exit_code, signal.SIG_DFL)
            signal.pthread_sigmask(signal.SIG_UNBLOCK, [-exit_code])
        signal.raise_signal(-exit_code)
    os._exit(exit_code)
