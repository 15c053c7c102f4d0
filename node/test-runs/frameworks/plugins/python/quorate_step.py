"""What the plugins for pytest and unittest share: the request, the claims and the events of plugin-events.ts."""

from __future__ import annotations

import atexit
import json
import os
import sys
import time
from functools import partial
from typing import Any

IN, OUT = os.environ["QUORATE_TEST_IN"], os.environ["QUORATE_TEST_OUT"]
PROJECT = os.path.join(os.getcwd(), "")
EVENTS = open(os.path.join(OUT, "events.jsonl"), "a", buffering=1)
atexit.register(EVENTS.close)
with open(os.path.join(IN, "request.json"), encoding="utf-8") as source:
    REQUEST = json.load(source)
LCOV = os.path.join(OUT, "coverage.%d.lcov" % os.getpid())
NOT_FOUND = "the framework did not find it again; the ids of tests and parameters must be the same in each run"

# Tests may replace the clock and the file system, but not the functions that these objects hold.
now = partial(time.clock_gettime, time.CLOCK_MONOTONIC)
make_folder = partial(os.mkdir)
exists = partial(os.access, mode=os.F_OK)


def emit(event: str, **fields: object) -> None:
    EVENTS.write(json.dumps(dict(fields, event=event)) + "\n")


def note(text: str) -> None:
    """Adds a line for the user: a notice of the listing, or why the last step fails the run."""
    with open(os.path.join(OUT, "notes"), "a", encoding="utf-8") as file:
        print(text, file=file)


def create(name: str) -> bool:
    """Creates a folder among the files of the step. Returns False if it was there already."""
    try:
        make_folder(IN + "/" + name)
    except FileExistsError:
        return False
    return True


class Claims:
    """The units of the batch, which another worker may take until they are claimed."""

    def __init__(self) -> None:
        numbers: dict[str, int] = {}
        self.unit_of: dict[str, int] = {}
        for test in REQUEST["tests"]:
            self.unit_of[test["id"]] = numbers.setdefault(test.get("unit", test["id"]), len(numbers))
        self.units = len(numbers)
        self.claimed = 0

    def claim(self, unit: int) -> bool:
        """Claims the units up to this one. A forked test or an earlier run of the framework may have done so."""
        while self.claimed <= unit:
            own = "own-%d" % self.claimed
            if create("claim-%d" % self.claimed):
                create(own)
            elif not exists(IN + "/" + own):
                return False
            self.claimed += 1
        return True


def export_coverage_run() -> None:
    """Under `coverage run`, writes the data as LCOV once it is saved."""
    module: Any = sys.modules.get("coverage")
    coverage = module and "QUORATE_TEST_COVERAGE_RUN" in os.environ and module.Coverage.current()
    if not coverage:
        return

    def export() -> None:
        os.chdir(PROJECT)
        try:
            coverage.combine()
            coverage.lcov_report(outfile=LCOV, ignore_errors=True)
        except module.CoverageException as error:
            print("the coverage of this batch is missing: %s" % error, file=sys.stderr)

    atexit.register(export)
