"""The program of an executor's job, which runs as `__main__.py` of an archive with this package and cloudpickle.

It imports nothing else of the package, because most calls do not need it. The formats are described in
docs/internals/formats.md#calls-of-the-python-executor.
"""

from __future__ import annotations

import base64
import functools
import io
import json
import marshal
import os
import pickle
import select
import struct
import sys
import time
import traceback
import typing
import weakref
from contextlib import suppress
from types import CodeType
from typing import Any, NamedTuple

import cloudpickle

RUNTIME_FILE = ".quorate-runtime.zip"
MODULE_FOLDER = "modules"
CALL_FOLDER = ".quorate-call"
RESULT_FILE = "quorate-result"
PIPE_FOLDER = "quorate-calls"

LENGTH = struct.Struct(">Q")
PIPE_BYTES = 64 * 1024
# A warm job ends after this time, so that the scheduler can give its processors to another queue or project.
WARM_SECONDS = 10.0
SILENT_SECONDS = 3.0

# OpenBLAS, MKL, NumExpr and PyTorch follow the variable of OpenMP, and `joblib.cpu_count` that of loky.
THREAD_VARIABLES = ("OMP_NUM_THREADS", "VECLIB_MAXIMUM_THREADS", "LOKY_MAX_CPU_COUNT")

CACHED = type(functools.cache(len))
NAMED_TYPES = [getattr(typing, name, None) for name in ("NewType", "ParamSpec", "TypeVarTuple")]


class Pickler(cloudpickle.Pickler):  # type: ignore[misc]
    """Also sends by value what cloudpickle refuses, or would look up in a main script that the other side lacks."""

    def reducer_override(self, value: Any) -> Any:
        kind = type(value)
        # Some versions of cloudpickle drop the name of the source file from code, but a traceback needs it.
        if kind is CodeType:
            return marshal.loads, (marshal.dumps(value),)
        if kind is CACHED and not is_importable(value):
            # The wrapper of a class has copies of its attributes, which it will get again.
            copied = vars(value.__wrapped__) if isinstance(value.__wrapped__, type) else ()
            state = without(value, "cache_parameters", *copied)
            return cached, (value.__wrapped__, value.cache_parameters()), state
        if kind is functools.cached_property:
            return kind, (value.func,), without(value, "lock")
        # `singledispatch` keeps its cache in such a dictionary, once it has been called.
        if kind is weakref.WeakKeyDictionary:
            return kind, (), None, None, iter(list(value.items()))
        if kind in NAMED_TYPES and not is_importable(value):
            return kind, (value.__name__, value.__supertype__) if kind is typing.NewType else (value.__name__,)
        return super().reducer_override(value)


def is_importable(value: Any) -> bool:
    module = getattr(value, "__module__", "")
    if any(f"{module}.".startswith(f"{sent}.") for sent in ["__main__", *cloudpickle.list_registry_pickle_by_value()]):
        return False
    found = sys.modules.get(module)
    for name in getattr(value, "__qualname__", getattr(value, "__name__", "")).split("."):
        found = getattr(found, name, None)
    return found is value


def cached(function: Any, parameters: dict[str, Any]) -> Any:
    return functools.lru_cache(**parameters)(function)


def without(value: object, *attributes: str) -> dict[str, Any]:
    return {name: item for name, item in vars(value).items() if name not in attributes}


def dumps(value: object) -> bytes:
    data = io.BytesIO()
    Pickler(data).dump(value)
    return data.getvalue()


def advice_on_loading(error: BaseException) -> str:
    if isinstance(error, ImportError):
        return (
            "Install the modules that it needs on the runners, or put them into the `inputs` of the executor's spec. "
            "Those beside your script are sent, unless their names suggest secrets or the token cannot upload them."
        )
    if isinstance(error, AttributeError) and "__main__" in str(error):
        return "That object is pickled by its name in your main script. Move it to a module that runners can import."
    return "Check that pickle can load its objects, and that the runners have your versions of their modules."


def run_call(call: bytes) -> tuple[str | None, bytes]:
    """Returns None and the pickled value of a call, or a traceback and the pickled exception."""
    note = None
    try:
        function, args, kwargs = pickle.loads(call)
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


def read_piece(number: int) -> bytes:
    with open(os.path.join(CALL_FOLDER, str(number)), "rb") as piece:
        return piece.read()


class Result(NamedTuple):
    """How the latest call of a job has ended."""

    number: int | None
    """The position of the call in its job, or None if this attempt has run no call."""
    failure: str | None = None
    data: bytes = b""
    is_abandoned: bool = False
    """Whether the job has waited in vain for its client to connect."""

    def encode(self) -> list[bytes]:
        head = {"number": self.number, "failure": self.failure, "is_abandoned": self.is_abandoned}
        return [json.dumps(head).encode(), b"\n", self.data]


class Pipes:
    """The pipes to the client. Both are open for reading and writing, so a lost client shows only as a TimeoutError."""

    def __init__(self) -> None:
        name = "-".join([PIPE_FOLDER, os.environ["QUORATE_JOB_ID"], os.environ["QUORATE_ATTEMPT"]])
        folder = os.path.join(os.environ["TMPDIR"], name)
        os.mkdir(folder, 0o700)
        # The relay starts when the second pipe exists.
        self._calls = self._create(os.path.join(folder, "calls"))
        self._results = self._create(os.path.join(folder, "results"))

    @staticmethod
    def _create(path: str) -> int:
        os.mkfifo(path)
        return os.open(path, os.O_RDWR | os.O_NONBLOCK)

    def exchange(self, value: bytes) -> bytes:
        """Sends a pickled value, and returns the next call, which is empty if the client has no more."""
        unsent = memoryview(LENGTH.pack(len(value)) + value)
        while unsent:
            if not select.select([], [self._results], [], SILENT_SECONDS)[1]:
                raise TimeoutError
            unsent = unsent[os.write(self._results, unsent[:PIPE_BYTES]) :]
        return self._read(*LENGTH.unpack(self._read(LENGTH.size)))

    def _read(self, length: int) -> bytes:
        data = bytearray()
        while len(data) < length:
            if not select.select([self._calls], [], [], SILENT_SECONDS)[0]:
                raise TimeoutError
            data += os.read(self._calls, length - len(data))
        return bytes(data)


def surroundings(work: str, outputs: str) -> object:
    """Returns the state that a call must leave unchanged for another to follow, or a new object if it is unknown."""
    try:
        return os.getpid(), os.getcwd(), set(os.listdir(work)) - {"__pycache__"}, os.listdir(outputs)
    except OSError:
        return object()


def run_calls(call: bytes, outputs: str) -> Result | None:
    """Runs the call of a warm job and those that follow.

    Returns the last result, or None if the client has confirmed it.
    """
    # The client may have the result of this call already. It submits again whichever call the lost attempt was running.
    if os.environ["QUORATE_ATTEMPT"] != "1":
        return Result(None)
    try:
        pipes = Pipes()
    except (OSError, KeyError):
        return Result(0, *run_call(call), is_abandoned=True)
    work = os.getcwd()
    initial = surroundings(work, outputs)
    ends = time.monotonic() + WARM_SECONDS
    number = 0
    while call:
        failure, data = run_call(call)
        if failure is not None or time.monotonic() >= ends or surroundings(work, outputs) != initial:
            return Result(number, failure, data)
        try:
            call = pipes.exchange(data)
        except OSError:
            return Result(number, None, data, is_abandoned=number == 0)
        number += 1
    return None


def main() -> None:
    inline = base64.b85decode(sys.stdin.readline().strip())
    call = inline or b"".join(map(read_piece, range(len(os.listdir(CALL_FOLDER)))))
    options = json.loads(sys.stdin.readline())
    for name in THREAD_VARIABLES:
        os.environ.setdefault(name, str(options["threads"]))
    # The function may change the working directory and the environment, or fork.
    sys.path.insert(1, os.getcwd())
    # An installed package comes first, because it also has its data and its compiled parts.
    sys.path.append(os.path.join(os.path.abspath(RUNTIME_FILE), MODULE_FOLDER))
    outputs = os.environ["QUORATE_OUTPUTS"]
    pid = os.getpid()
    result = run_calls(call, outputs) if options["is_warm"] else Result(0, *run_call(call))
    if result is None:
        return
    if os.getpid() == pid:
        with open(os.path.join(outputs, RESULT_FILE), "wb") as file:
            file.writelines(result.encode())
    sys.exit(result.failure)


if __name__ == "__main__":
    main()
