"""The program of an executor's job, which runs as `__main__.py` of an archive with this package and cloudpickle.

It imports nothing else of the package, because most calls do not need it. The result is a line of JSON followed by a
pickle: `null` and the value, or the traceback and the exception.
"""

from __future__ import annotations

import base64
import functools
import io
import json
import marshal
import os
import pickle
import sys
import traceback
import typing
import weakref
from contextlib import suppress
from types import CodeType
from typing import Any

import cloudpickle

RUNTIME_FILE = ".quorate-runtime.zip"
MODULE_FOLDER = "modules"
CALL_FOLDER = ".quorate-call"
RESULT_FILE = "quorate-result"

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
        # `singledispatch` keeps its cache in one, once it has been called.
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


def main() -> None:
    call = base64.b64decode(sys.stdin.readline()) or b"".join(map(read_piece, range(len(os.listdir(CALL_FOLDER)))))
    options = json.loads(sys.stdin.readline())
    for name in THREAD_VARIABLES:
        os.environ.setdefault(name, str(options["threads"]))
    # The function may change the working directory and the environment, or fork.
    sys.path.insert(1, os.getcwd())
    # An installed package comes first, because it also has its data and its compiled parts.
    sys.path.append(os.path.join(os.path.abspath(RUNTIME_FILE), MODULE_FOLDER))
    path, pid = os.path.join(os.environ["QUORATE_OUTPUTS"], RESULT_FILE), os.getpid()
    failure, data = run_call(call)
    if os.getpid() == pid:
        with open(path, "wb") as result:
            result.writelines([json.dumps(failure).encode(), b"\n", data])
    sys.exit(failure)


if __name__ == "__main__":
    main()
