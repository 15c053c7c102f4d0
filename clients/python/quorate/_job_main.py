"""The program of an executor's job, which runs as `__main__.py` of an archive with this package and cloudpickle."""

from __future__ import annotations

import atexit
import base64
import json
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from importlib.machinery import PathFinder
from types import ModuleType

SHIPPED = ("quorate", "cloudpickle")
# OpenBLAS, MKL, NumExpr and PyTorch follow the variable of OpenMP, and `joblib.cpu_count` that of loky.
THREAD_VARIABLES = ("OMP_NUM_THREADS", "VECLIB_MAXIMUM_THREADS", "LOKY_MAX_CPU_COUNT")


@contextmanager
def without_package_init() -> Iterator[None]:
    """Lets a block import single modules of the package. Its `__init__.py` loads a client that few calls need."""
    package = ModuleType("quorate")
    package.__path__ = [os.path.join(os.path.dirname(__file__), "quorate")]
    sys.modules["quorate"] = package
    yield
    del sys.modules["quorate"]


@contextmanager
def without_work_folder() -> Iterator[None]:
    """Lets a block import the standard library, whatever the inputs contain. A call then gets its own `signal.py`."""
    work, path, earlier = os.getcwd(), sys.path.copy(), set(sys.modules)
    sys.path[:] = [entry for entry in path if os.path.abspath(entry) != work]
    yield
    sys.path[:] = path
    added = sys.modules.keys() - earlier
    for name in added.difference(SHIPPED):
        # Built-in modules precede the work folder, and all others precede a folder without `__init__.py`.
        is_file = "." not in name and getattr(getattr(sys.modules[name], "__spec__", None), "has_location", False)
        if is_file and getattr(PathFinder.find_spec(name, [work]), "has_location", False):
            for hidden in (other for other in added if other.partition(".")[0] == name):
                del sys.modules[hidden]


def has_started_plainly() -> bool:
    """Returns whether a fork is like a new interpreter. It must be called before this program loads other modules.

    Code that runs at the start may leave threads, which a fork lacks, or handlers and random generators, which all
    forks would share. A module that customizes the site counts as such code, except for that of Debian and Ubuntu.
    """
    customizations = [sys.modules[name] for name in ("sitecustomize", "usercustomize") if name in sys.modules]
    names = {name for module in customizations for name in vars(module) if not name.startswith("__")}
    return (
        names <= {"apport_python_hook"}
        and len(sys._current_frames()) == 1
        and getattr(atexit, "_ncallbacks", lambda: None)() == 0
        and "random" not in sys.modules
        and sys.gettrace() is None
        and sys.getprofile() is None
    )


def read_pieces(folder: str) -> Iterator[bytes]:
    for number in range(len(os.listdir(folder))):
        with open(os.path.join(folder, str(number)), "rb") as piece:
            yield piece.read()


def main() -> None:
    may_fork = has_started_plainly()
    inline = base64.b85decode(sys.stdin.readline().strip())
    options = json.loads(sys.stdin.readline())
    with without_work_folder(), without_package_init():
        from quorate._task import CALL_FOLDER, MODULE_FOLDER, Task, flush_streams

        if options["sharing"] != "nothing":
            from quorate._warm import run_calls

    # This handler runs after the threads of a call have ended, and after the handlers that the call registers.
    atexit.register(flush_streams)
    call = inline or b"".join(read_pieces(CALL_FOLDER))
    for name in THREAD_VARIABLES:
        os.environ.setdefault(name, str(options["threads"]))
    task = Task()
    sys.path.insert(1, task.work)
    # An installed package comes first, because it also has its data and its compiled parts.
    sys.path.append(os.path.join(task.runtime, MODULE_FOLDER))
    if options["sharing"] == "nothing":
        task.finish(task.run(call, 0))
    run_calls(task, call, options["sharing"], may_fork=may_fork)


if __name__ == "__main__":
    main()
