"""Collects the failed expectations of this process, so that one run shows all of them."""

from __future__ import annotations

import contextlib
import json
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from typing import Any, TypeVar

Json = Any
Value = TypeVar("Value")

# The limit of every wait, in seconds. It is generous, so that no result depends on the speed of the machine.
TIMEOUT = 300
SHOWN_FAILURES = 40

_began = time.time()
_lock = threading.Lock()
_failures: list[str] = []
_expectations = 0


class Failed(Exception):
    """A check cannot continue."""


def differences(expected: Json, actual: Json, at: str = "") -> list[str]:
    """Lists missing and different values. `actual` may have additional fields, but no additional list items."""
    if isinstance(expected, dict) and isinstance(actual, dict):
        found = []
        for key, value in expected.items():
            path = f"{at}.{key}" if at else key
            found += differences(value, actual[key], path) if key in actual else [f"{path} is missing"]
        return found
    if isinstance(expected, list) and isinstance(actual, list) and len(expected) == len(actual):
        return [one for n, (a, b) in enumerate(zip(expected, actual)) for one in differences(a, b, f"{at}[{n}]")]
    if expected == actual and isinstance(expected, bool) == isinstance(actual, bool):
        return []
    before, now = (json.dumps(value, ensure_ascii=False, default=repr)[:90] for value in (expected, actual))
    return [f"{at}{': ' if at else ''}{before} became {now}"]


def without(value: Json, *names: str) -> Json:
    """Removes the fields with these names, at any depth."""
    if isinstance(value, dict):
        return {key: without(part, *names) for key, part in value.items() if key not in names}
    return [without(part, *names) for part in value] if isinstance(value, list) else value


def expect(what: str, expected: Json, actual: Json) -> None:
    expect_none(what, differences(expected, actual))


def expect_none(what: str, errors: list[str]) -> None:
    global _expectations
    with _lock:
        _expectations += 1
        _failures.extend(f"{what}: {error}" for error in errors)


def has_failed() -> bool:
    return bool(_failures)


@contextlib.contextmanager
def section(name: str) -> Iterator[None]:
    """Records an exception as a failure, and lets the other sections continue."""
    try:
        yield
    except Exception as error:
        frames = traceback.extract_tb(error.__traceback__)
        callers = [f" in {one.name}" for one in frames if one.filename.endswith(("/workload.py", "/programs.py"))]
        expect_none(name, [f"ended early{''.join(callers[-1:])}: {type(error).__name__}: {error}"])


def wait_until(what: str, probe: Callable[[], Value | None]) -> Value:
    """Returns the first result of `probe` that is not false or empty."""
    deadline = time.time() + TIMEOUT
    while time.time() < deadline:
        if result := probe():
            return result
        time.sleep(0.1)
    raise Failed(f"waited {TIMEOUT} s for {what}")


def summarize(subject: str, verbose: bool) -> int:
    """Prints the result and returns the exit code."""
    failures = list(dict.fromkeys(_failures))
    print(f"{subject}: {len(failures)} failures, {_expectations} expectations in {time.time() - _began:.0f} s")
    for failure in failures if verbose else failures[:SHOWN_FAILURES]:
        print(f"  {failure}" if verbose else "  " + failure.replace("\n", " ")[:280])
    return 1 if failures else 0
