"""Runs one call in a job, and stores its result.

The formats are described in docs/internals/formats.md#calls-of-the-python-executor.
"""

from __future__ import annotations

import json
import os
import pickle
import sys
import traceback
import zipimport
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import Literal, NamedTuple, NoReturn

from ._pickling import dumps

RUNTIME_FILE = ".quorate-runtime.zip"
MODULE_FOLDER = "modules"
CALL_FOLDER = ".quorate-call"
RESULT_FILE = "quorate-result"

# What a call shares with other calls.
Sharing = Literal["nothing", "job", "interpreter"]


class Result(NamedTuple):
    """How the latest call of a job has ended."""

    number: int | None
    """The position of the call in its job, or None if this attempt has run no call."""
    failure: str | None = None
    """The traceback, or None if the call has returned a value."""
    data: bytes = b""
    """The pickled value or exception."""
    is_abandoned: bool = False
    """Whether the job was meant to run further calls, but cannot receive them or keep them apart."""
    replaced_modules: Sequence[str] = ()
    """The sent modules for which the call has imported different files of the runner."""

    def encode(self) -> list[bytes]:
        head = {name: value for name, value in self._asdict().items() if name != "data"}
        return [json.dumps(head).encode(), b"\n", self.data]

    @classmethod
    def decode(cls, encoded: bytes) -> Result:
        head, _, data = encoded.partition(b"\n")
        return cls(**json.loads(head), data=data)


class Task:
    """The places of a job. They are read before any call, which may change the folder and the environment."""

    def __init__(self) -> None:
        self.work = os.getcwd()
        self.outputs = os.environ["QUORATE_OUTPUTS"]
        self.result_path = os.path.join(self.outputs, RESULT_FILE)
        self.runtime = os.path.join(self.work, RUNTIME_FILE)
        self._archive = zipimport.zipimporter(self.runtime)

    def run(self, call: bytes, number: int) -> Result:
        pid = os.getpid()
        earlier_modules = len(sys.modules)
        failure, data = run_call(call)
        # If the call has forked and both processes return, only the original one has a result.
        if os.getpid() != pid:
            sys.exit(failure)
        imported = list(sys.modules)[earlier_modules:] if len(sys.modules) > earlier_modules else []
        return Result(number, failure, data, replaced_modules=self._replaced(imported))

    def store(self, result: Result) -> None:
        with open(self.result_path, "wb") as file:
            # The call may have set a umask under which nobody could read the file.
            os.fchmod(file.fileno(), 0o644)
            file.writelines(result.encode())

    def finish(self, result: Result) -> NoReturn:
        """Stores the result, and exits as a script does, after its threads and `atexit` handlers."""
        self.store(result)
        sys.exit(result.failure)

    def _replaced(self, modules: Iterable[str]) -> list[str]:
        return sorted(name for name in modules if isinstance(name, str) and self._is_replaced(name))

    def _is_replaced(self, module: str) -> bool:
        stem = os.path.join(MODULE_FOLDER, *module.split("."))
        for path in (f"{stem}.py", f"{stem}/__init__.py"):
            # Most modules were not sent, and one that was imported from the archive has no file to open.
            with suppress(OSError):
                sent = self._archive.get_data(path)
                with open(getattr(sys.modules.get(module), "__file__", None) or "", "rb") as imported:
                    return imported.read().splitlines() != sent.splitlines()
        return False


def flush_streams() -> None:
    """Removes a standard stream that a call has left and that cannot be flushed. Python would exit with 120 for it."""
    for name in ("stdout", "stderr"):
        try:
            getattr(sys, name).flush()
        except Exception:
            setattr(sys, name, None)


def run_call(data: bytes) -> tuple[str | None, bytes]:
    """Returns None and the pickled value of a call, or a traceback and the pickled exception."""
    note = None
    try:
        function, args, kwargs = pickle.loads(data)
        note = ""
        value = function(*args, **kwargs)
        note = "The function returned a value that cannot be serialized.\n"
        return None, dumps(value)
    except BaseException as error:
        if note is None:
            note = f"{sys.executable} could not load the call. {advice_on_loading(error)}\n"
        frames = error.__traceback__.tb_next if error.__traceback__ else None
        text = "".join(traceback.format_exception(type(error), error, frames)) + note
        with suppress(Exception):
            return text, dumps(error)
        return text, b""


def advice_on_loading(error: BaseException) -> str:
    if isinstance(error, ImportError):
        return (
            "Install the modules that it needs on the runners, or put them into the `inputs` of the executor's spec. "
            "Those beside your script are sent, unless their names suggest secrets or the token cannot upload them."
        )
    if isinstance(error, AttributeError) and "__main__" in str(error):
        return "That object is pickled by its name in your main script. Move it to a module that runners can import."
    return "Check that pickle can load its objects, and that the runners have your versions of their modules."
