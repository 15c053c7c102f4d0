"""Turns what unittest reports to any runner into cases."""

from __future__ import annotations

import os
import sys
import traceback
import unittest
from contextlib import contextmanager
from functools import partial
from typing import Any, Callable, Iterator

from quorate_step import OBSERVED, PROJECT, Fields, emit, now


def is_placeholder(test: Any) -> bool:
    """Returns whether the loader has created the test for a module that failed or skipped itself on import."""
    return type(test).__module__ == "unittest.loader"


def name_of(test: Any) -> str:
    return (test.id() if hasattr(test, "id") else type(test).__qualname__).replace(PROJECT, "")


def module_of(test: Any) -> str:
    if is_placeholder(test):
        return test._testMethodName
    doctest = getattr(test, "_dt_test", None)
    return type(test).__module__ if doctest is None else doctest.globs.get("__name__", doctest.name)


def names_of(test: Any) -> dict[str, str]:
    suite, _, name = name_of(test).rpartition(".")
    return dict(suite=suite, name=name)


def location_of(test: Any) -> Fields:
    doctest = getattr(test, "_dt_test", None)
    path = getattr(sys.modules.get(module_of(test)), "__file__", None) if doctest is None else doctest.filename
    location: Fields = dict(file=os.path.relpath(path, PROJECT)) if path else {}
    if doctest is None:
        location.update(selector=[module_of(test) if is_placeholder(test) else name_of(test)])
    return location


def call_both(own: Callable[..., None], theirs: Callable[..., None], *args: Any, **named: Any) -> None:
    theirs(*args, **named)
    own(*args, **named)


class Observer(unittest.TestResult):
    """Makes one case of a test and its subtests, as in the number of tests that unittest has run."""

    def __init__(self) -> None:
        super().__init__()
        self.current: Any = None
        self.outcome: Fields = {}
        self.since = now()

    def __getstate__(self) -> None:
        """Leaves the state out of pickles.

        Django's --parallel pickles failed subtests, which refer to this object and so to the standard streams.
        """

    @contextmanager
    def watching(self, result: unittest.TestResult) -> Iterator[None]:
        """Passes each call of the runner's own result on to this observer too, for the duration of the block."""
        self.result = result
        names = [name for name in vars(Observer) if name.startswith(("add", "start", "stop"))]
        methods = {name: getattr(result, name) for name in names if hasattr(result, name)}
        vars(result).update({name: partial(call_both, getattr(self, name), one) for name, one in methods.items()})
        try:
            yield
        finally:
            vars(result).update(methods)

    def case_of(self, test: Any, outcome: Fields) -> Fields:
        ms = 1000 * (now() - self.since)
        self.since = now()
        case = dict(names_of(test), **location_of(test), **outcome, ms=ms)
        return dict(case, outside=True) if is_placeholder(test) and "output" in case else case

    def report(self, test: Any, outcome: Fields) -> None:
        emit("end", test=OBSERVED, ms=0, cases=[self.case_of(test, outcome)])

    def report_fixture(self, name: str, outcome: Fields) -> None:
        """Reports a fixture as a case. Its `name` has a form such as `setUpClass (module.Class)`."""
        case = dict(outcome, suite="", name=name, ms=0, **({"outside": True} if "output" in outcome else {}))
        emit("end", test=OBSERVED, ms=0, cases=[case])

    def note(self, test: Any, **outcome: str) -> None:
        if self.current is None and isinstance(test, unittest.TestCase):
            # Django does not start a test whose database it cannot prepare, nor Python 3.12.1 one that is skipped.
            self.report(test, outcome)
        elif self.current is None:
            self.report_fixture(str(test), outcome)
        elif "output" in self.outcome:
            self.outcome["output"] += "\n" + outcome.get("output", "")
        else:
            self.outcome = outcome

    def addError(self, test: Any, err: Any) -> None:
        super().addError(test, err)
        output = self.errors[-1][1]
        if is_placeholder(test):
            reason = output.strip().rpartition("\n")[2]
        elif hasattr(test, "_dt_test"):
            reason = " ".join(output.rpartition("Failed example:")[2].split())
        else:
            reason = traceback.format_exception_only(err[0], err[1])[-1]
        if getattr(self.result, "buffer", False):
            output += "".join(stream.getvalue() for stream in (sys.stdout, sys.stderr) if hasattr(stream, "getvalue"))
        self.note(test, status="failed", message=reason, output="%s\n%s" % (test, output))

    addFailure = addError

    def startTest(self, test: Any) -> None:
        if self.current is None:
            self.current = test
            self.outcome = dict(status="passed")

    def stopTest(self, test: Any) -> None:
        if test is self.current and sys.exc_info()[0] is not KeyboardInterrupt:
            self.current = None
            self.report(test, self.outcome)

    def addSubTest(self, test: Any, subtest: Any, err: Any) -> None:
        if err is not None:
            self.addError(subtest, err)

    def addUnexpectedSuccess(self, test: Any) -> None:
        self.note(test, status="failed", message="unexpected success", output="it is marked as an expected failure")

    def addExpectedFailure(self, test: Any, err: Any) -> None:
        self.note(test, status="skipped", message="expected failure")

    def addSkip(self, test: Any, reason: str) -> None:
        if self.current is None or self.current is test:
            self.note(test, status="skipped", message=str(reason))
