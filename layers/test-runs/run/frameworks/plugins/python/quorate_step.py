"""The code that the plugins share: the request, the selection, the claims and the events of plugin-events.ts."""

from __future__ import annotations

import atexit
import json
import os
import time
from collections import Counter, defaultdict
from functools import partial
from typing import Any, Dict

Fields = Dict[str, Any]

IN = os.environ["QUORATE_TEST_IN"]
OUT = os.environ["QUORATE_TEST_OUT"]
PROJECT = os.path.join(os.getcwd(), "")
EVENTS = open(os.path.join(OUT, "events.jsonl"), "ab", buffering=0)
atexit.register(EVENTS.close)
with open(os.path.join(IN, "request.json"), "rb") as source:
    REQUEST = json.load(source)
STEP = REQUEST["step"]
# The test to which the cases of a command that runs whole belong.
OBSERVED = os.environ.get(REQUEST.get("variable", ""), REQUEST.get("observed"))
SPLIT = REQUEST.get("split")
# Filters and quarantines refer to single tests, so they do not work for a command that runs whole.
NEEDS_LIST = REQUEST.get("needsList") or SPLIT
# The listing has found that all tests need one process, so they are one unit.
IS_ONE_UNIT = REQUEST.get("isOneUnit")
# Later steps of a script may read the coverage, so the last step writes it where the command would have.
IS_FOLLOWED = REQUEST.get("isFollowed")
# An observed framework has one more report, which returns its coverage.
RETURNS_COVERAGE = REQUEST.get("returnsCoverage")
IS_IN_PLACE = "QUORATE_TEST_IN_PLACE" in os.environ
IS_LAST_STEP = STEP in ("conclude", "report")
WORKER = "gw%d" % (int(os.environ.get("QUORATE_TEST_WORKER", "1")) - 1)
LCOV = os.path.join(OUT, "coverage.%d.lcov" % os.getpid())
STOPS_EARLY = "it stops after a failure; --split file divides it"
IS_ONLY_WORKER = IS_IN_PLACE or os.environ.get("QUORATE_TEST_WORKERS", "1") == "1"
# A single worker gets all tests in one batch, so only the framework itself can stop early.
LEAVES_STOP_TO_FRAMEWORK = IS_ONLY_WORKER and not NEEDS_LIST
# In a script, the batch stops instead, because a framework that runs whole is retried with all steps of its script.
STOPS_BY_RUNNING_WHOLE = LEAVES_STOP_TO_FRAMEWORK and not IS_IN_PLACE

# Tests may replace the clock and the file system, but not the functions that these objects hold.
now = partial(time.clock_gettime, time.CLOCK_MONOTONIC)
make_folder = partial(os.mkdir)
exists = partial(os.access, mode=os.F_OK)


def emit(event: str, **fields: object) -> None:
    EVENTS.write(json.dumps(dict(fields, event=event)).encode() + b"\n")


def limit_failures(failures: int | None) -> None:
    """Reports after how many failures the command stops, if it does."""
    if STEP == "list" and failures and failures > 0:
        emit("limit", failures=int(failures))


def note(text: str) -> None:
    """Adds a line for the user: why the command is not divided, or why the last step fails the run."""
    with open(os.path.join(OUT, "notes"), "a", encoding="utf-8") as file:
        print(text, file=file)


def hide_plugins() -> dict[str, str]:
    """Keeps our plugins out of any framework that a test or xdist starts. Returns the previous variables."""
    names = ["QUORATE_TEST_PYTHON", "PYTHONPATH", "PYTEST_PLUGINS"]
    # A test may check that a program's output does not depend on the seed. This interpreter has read it already.
    if os.environ.get("PYTHONHASHSEED") == str(REQUEST.get("seed")):
        names.append("PYTHONHASHSEED")
    previous = {name: os.environ.pop(name) for name in names if name in os.environ}
    for name, separator, own in (("PYTHONPATH", os.pathsep, IN), ("PYTEST_PLUGINS", ",", "quorate_pytest")):
        others = [one for one in previous.get(name, own).split(separator) if one != own]
        if others:
            os.environ[name] = separator.join(others)
    return previous


def create(name: str) -> bool:
    """Creates a folder among the files of the step. Returns False if it was there already."""
    try:
        make_folder(IN + "/" + name)
    except FileExistsError:
        return False
    return True


def select(found: list[Fields]) -> Selection | None:
    """Returns which of these tests to run, if any. A process that lists them waits here for the answer."""
    request = REQUEST
    answer = os.path.join(IN, "selection")
    if STEP == "list":
        emit("list", tests=found)
        if not found or not exists(answer):
            return None
        with open(answer, "rb") as fifo:
            request = json.load(fifo)
    if not request["tests"]:
        return None
    return Selection(found, request)


def function_of(test: str) -> str:
    return test.partition("[")[0]


class Selection:
    """The units of a batch, as this process has found them. Another worker may take them until they are claimed."""

    def __init__(self, found: list[Fields], request: Fields) -> None:
        self.listed = {test["id"]: test.get("unit", test["id"]) for test in request["tests"]}
        numbers = {unit: number for number, unit in enumerate(dict.fromkeys(self.listed.values()))}
        # Parameters with the time or a random value have other ids here than in the list.
        excluded = set(request["excluded"])
        functions = set(map(function_of, excluded)) - set(map(function_of, self.listed))
        allowed = [test for test in found if test["id"] not in excluded and function_of(test["id"]) not in functions]
        units = {test["id"]: self.listed.get(test["id"], test.get("unit", test["id"])) for test in allowed}
        self.unit_of = {test: numbers[unit] for test, unit in units.items() if unit in numbers}
        selected = {test: units[test] for test in self.unit_of}
        # A listed test that is gone, with no other in its place, must be left without a result.
        stable = set(selected.values()) - {unit for test, unit in selected.items() if test not in self.listed}
        selected.update({test: unit for test, unit in self.listed.items() if unit in stable})
        emit("selected", tests=[dict(id=test, unit=unit) for test, unit in selected.items()])
        self.claimed = 0
        # The number of calls of `add` that each test still needs. It can exceed 1, because a test may be a file, or
        # occur twice.
        self.remaining: Counter[str] = Counter()
        self.results: dict[str, Fields] = defaultdict(lambda: dict(ms=0, cases=[]))

    def claim(self, unit: int) -> bool:
        """Claims the units up to this one, and returns False if another worker has taken one of them.

        A forked test or an earlier run of the framework in this step may have claimed them already.
        """
        while self.claimed <= unit:
            own = "own-%d" % self.claimed
            if create("claim-%d" % self.claimed):
                create(own)
            elif not exists(IN + "/" + own):
                return False
            self.claimed += 1
        return True

    def add(self, test: str, cases: list[Fields], ms: float) -> None:
        self.results[test]["ms"] += ms
        self.results[test]["cases"] += cases
        self.remaining[test] -= 1
        if self.remaining[test] <= 0:
            emit("end", test=test, **self.results.pop(test))
