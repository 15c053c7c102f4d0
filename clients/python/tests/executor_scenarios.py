"""A program that uses an executor, and prints what it has observed: executor_scenarios.py KIND.

test_cluster_differential.py copies it into an empty folder, and compares the output for different kinds of executors.
"""

from __future__ import annotations

import dataclasses
import enum
import gc
import importlib
import itertools
import json
import multiprocessing
import os
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable
from concurrent.futures import (
    FIRST_EXCEPTION,
    BrokenExecutor,
    Executor,
    Future,
    ProcessPoolExecutor,
    as_completed,
    wait,
)
from pathlib import Path
from typing import Any

import quorate

HERE = Path(__file__).resolve().parent
RATE = 3


def create() -> Executor:
    """Returns an executor that runs one call at a time."""
    if sys.argv[1] == "standard":
        return ProcessPoolExecutor(1, multiprocessing.get_context("fork"))
    quorate._reuse.FEW_CALLS = 0
    options: dict[str, Any] = {} if sys.argv[1] == "default" else {"reuse": sys.argv[1] == "reuse"}
    return quorate.Executor(1, spec={"resources": {"cpu": 0.1}}, **options)


def outcome(action: Callable[..., object], *args: object, **kwargs: object) -> str:
    try:
        return repr(action(*args, **kwargs))
    except (BrokenExecutor, quorate.JobError):
        return "no result"
    except BaseException as error:
        return f"raises {type(error).__name__}{error.args}"


class Color(enum.Enum):
    RED = 1


@dataclasses.dataclass
class Item:
    amount: int

    def price(self) -> int:
        return self.amount * RATE


class OwnError(Exception):
    detail = "none"


def same(*args: object, **kwargs: object) -> object:
    return args, kwargs


def fail(error: BaseException) -> None:
    raise error


def values(executor: Executor) -> Iterable[object]:
    for value in [None, float("nan"), 2**100, "\udc80é", b"\n", {1: {2}}, Color.RED, Item(1), range(3), len]:
        yield outcome(executor.submit(same, value).result)
    yield executor.submit(same, fn=1, self=2).result()
    shared = [1]
    first, second = executor.submit(tuple, [shared, shared]).result()
    yield first is second
    yield executor.submit(list.append, shared, 2).result(), shared
    yield len(executor.submit(bytes, 5_000_000).result())


def classes(executor: Executor) -> Iterable[object]:
    item = executor.submit(Item, 2).result()
    yield type(item) is Item, item.price()
    yield executor.submit(Color, 1).result() is Color.RED
    yield executor.submit(required_fields).result(), required_fields()


def required_fields() -> list[str]:
    return [field.name for field in dataclasses.fields(Item) if field.default is dataclasses.MISSING]


def exceptions(executor: Executor) -> Iterable[object]:
    own = OwnError("text", 1)
    own.detail = "kept"
    for error in [own, FileNotFoundError(2, "gone"), SystemExit(3), KeyboardInterrupt(), StopIteration(1)]:
        raised = executor.submit(fail, error).exception()
        assert raised is not None
        yield type(raised) is type(error), raised.args, vars(raised), "in fail" in str(raised.__cause__)
    yield type(executor.submit(threading.Lock).exception()).__name__
    yield outcome(executor.submit(same, 1).result)


def maps(executor: Executor) -> Iterable[object]:
    yield list(executor.map(pow, range(5), itertools.repeat(2), chunksize=2))
    yield list(executor.map(abs, []))
    yield outcome(executor.map, abs, [1], chunksize=0).partition("(")[0]
    results = executor.map(divmod, [1, 1, 1], [1, 0, 1])
    yield [outcome(next, results) for _ in range(3)]
    read: list[int] = []
    executor.map(same, (read.append(number) for number in range(3)))  # type: ignore[func-returns-value]
    yield read


def write_later(path: Path) -> None:
    threading.Timer(0.1, path.write_text, ["thread"]).start()
    threading.Thread(target=time.sleep, args=[600], daemon=True).start()


def start_children(path: Path) -> str:
    multiprocessing.get_context("fork").Process(target=path.write_text, args=["child"]).start()
    return subprocess.getoutput("echo waited")


def threads_and_children(executor: Executor) -> Iterable[object]:
    yield executor.submit(write_later, HERE / "thread").result()
    yield executor.submit(start_children, HERE / "child").result()
    executor.shutdown()
    yield (HERE / "thread").read_text(), (HERE / "child").read_text()


def exit_code(executor: Executor) -> Iterable[object]:
    yield outcome(executor.submit(os._exit, 0).result)


def exit_by_signal(executor: Executor) -> Iterable[object]:
    yield outcome(executor.submit(exec, "import os; os.kill(os.getpid(), 9)").result)


def block(gate: Path) -> str:
    gate.with_suffix(".started").touch()
    while not gate.exists():
        time.sleep(0.01)
    return "opened"


def start_blocked(executor: Executor, gate: Path) -> list[Future[Any]]:
    """Returns a running call and five that wait. The standard executor commits itself to the first two of these."""
    futures: list[Future[Any]] = [executor.submit(block, gate), *(executor.submit(abs, number) for number in range(5))]
    while not gate.with_suffix(".started").exists() or not futures[0].running():
        time.sleep(0.01)
    return futures


def cancelling(executor: Executor) -> Iterable[object]:
    running, *_, cancelled, last = start_blocked(executor, HERE / "cancelling")
    called: list[bool] = []
    cancelled.add_done_callback(lambda future: called.append(future.cancelled()))
    yield running.cancel(), cancelled.cancel(), cancelled.cancel(), cancelled.running(), called
    yield outcome(cancelled.result), outcome(running.result, 0), outcome(next, executor.map(abs, [1], timeout=0))
    (HERE / "cancelling").touch()
    yield running.result(), last.result(), last.cancel()


def waiting(executor: Executor) -> Iterable[object]:
    failed: Future[object] = executor.submit(int, "x")
    blocked: Future[object] = executor.submit(block, HERE / "waiting")
    yield wait([failed, blocked], return_when=FIRST_EXCEPTION).done == {failed}
    (HERE / "waiting").touch()
    yield list(as_completed([failed, blocked])) == [failed, blocked]


def shutdown_with_cancelling(executor: Executor) -> Iterable[object]:
    running, *_, last = start_blocked(executor, HERE / "shutdown")
    last.add_done_callback(lambda _: (HERE / "shutdown").touch())
    executor.shutdown(cancel_futures=True)
    yield running.result(0), last.cancelled()
    yield outcome(executor.submit, abs, 1), outcome(executor.shutdown)


def shutdown_without_waiting(executor: Executor) -> Iterable[object]:
    futures = start_blocked(executor, HERE / "no-wait")
    executor.shutdown(wait=False)
    yield futures[0].done()
    (HERE / "no-wait").touch()
    yield [future.result() for future in futures]


def collected_executor(_: Executor) -> Iterable[object]:
    results = create().map(abs, [-1, -2])
    gc.collect()
    yield list(results)


def changing_code(executor: Executor) -> Iterable[object]:
    def write(value: str) -> None:
        (HERE / "pricing.py").write_text(f"def rate(): return {value!r}")
        importlib.invalidate_caches()

    def rate() -> object:
        # The standard executor keeps the code with which its workers have started, so it needs new ones.
        current = create() if isinstance(executor, ProcessPoolExecutor) else executor
        return current.submit(pricing.rate).result()

    write("imported late")
    pricing = importlib.import_module("pricing")
    yield rate()
    write("edited")
    yield rate()
    importlib.reload(pricing)
    yield rate()


def call(function: Callable[[], object]) -> object:
    return function()


def imports_during_map(executor: Executor) -> Iterable[object]:
    names = ["plugin_a", "plugin_b"]
    for name in names:
        (HERE / f"{name}.py").write_text("def run(): return __name__")
    importlib.invalidate_caches()
    yield list(executor.map(call, (importlib.import_module(name).run for name in names)))


SCENARIOS = [
    *(values, classes, exceptions, maps, threads_and_children, exit_code, exit_by_signal, cancelling, waiting),
    *(shutdown_with_cancelling, shutdown_without_waiting, collected_executor, changing_code, imports_during_map),
]


def main() -> None:
    for scenario in SCENARIOS:
        with create() as executor:
            print(json.dumps([scenario.__name__, *map(repr, scenario(executor))]), flush=True)
    # The program does not exit before this call is done.
    create().submit(abs, -1).add_done_callback(lambda future: print(json.dumps(["exit", future.result()])))


if __name__ == "__main__":
    main()
