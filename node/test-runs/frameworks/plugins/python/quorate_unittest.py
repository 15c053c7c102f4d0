"""Runs `python -m unittest` with the same arguments, to list its tests or to run those of a batch."""

from __future__ import annotations

import copy
import os
import re
import runpy
import sys
import traceback
import unittest
from collections import Counter, defaultdict
from typing import Any, Callable, Iterator

from quorate_step import NOT_FOUND, PROJECT, REQUEST, Claims, emit, export_coverage_run, now

SET_UP = re.compile(r"setUp(?:Class|Module) \((.*)\)")
run_tests = unittest.TestProgram.runTests


def leaves_of(test: Any) -> Iterator[Any]:
    if isinstance(test, unittest.BaseTestSuite):
        for child in test:
            yield from leaves_of(child)
    else:
        yield test


def partition(test: Any, key_of: Callable[[Any], int | None]) -> dict[int, Any]:
    """Divides a suite by a key of its tests. The parts keep their nested suites, which may have their own `run`."""
    if not isinstance(test, unittest.BaseTestSuite):
        key = key_of(test)
        return {} if key is None else {key: test}
    parts: dict[int, Any] = {}
    for child in test:
        for key, part in partition(child, key_of).items():
            if key not in parts:
                parts[key] = copy.copy(test)
                parts[key]._tests = []
            parts[key]._tests.append(part)
    return parts


def is_placeholder(test: Any) -> bool:
    """The loader creates such a test for a module that fails or skips itself while it is imported."""
    return type(test).__module__ == "unittest.loader"


def name_of(test: Any) -> str:
    return (test.id() if hasattr(test, "id") else type(test).__qualname__).replace(PROJECT, "")


def module_of(test: Any) -> str:
    if is_placeholder(test):
        return test._testMethodName
    doctest = getattr(test, "_dt_test", None)
    return type(test).__module__ if doctest is None else doctest.globs.get("__name__", doctest.name)


def id_of(test: Any) -> str:
    return module_of(test) if REQUEST["split"] == "file" else name_of(test)


def names_of(test: Any) -> dict[str, str]:
    suite, _, name = name_of(test).rpartition(".")
    return dict(suite=suite, name=name)


def place_of(test: Any) -> dict[str, Any]:
    doctest = getattr(test, "_dt_test", None)
    path = getattr(sys.modules.get(module_of(test)), "__file__", None) if doctest is None else doctest.filename
    place: dict[str, Any] = dict(file=os.path.relpath(path, PROJECT)) if path else {}
    if doctest is None:
        place.update(selector=[module_of(test) if is_placeholder(test) else name_of(test)])
    return place


def list_tests(program: Any) -> None:
    tests = {}
    for test in leaves_of(program.test):
        module = module_of(test)
        listed = dict(suite=module, name=None) if REQUEST["split"] == "file" else names_of(test)
        unit = {} if REQUEST["split"] else dict(unit=module)
        tests[id_of(test)] = dict(listed, id=id_of(test), group=module, **unit)
    emit("list", tests=list(tests.values()))
    if not tests:
        # The exit code of an empty run depends on the version.
        run_tests(program)


class Batch(unittest.TestSuite):
    """A suite that claims each of its units just before it runs."""

    _cleanup = False

    def __init__(self, suite: Any) -> None:
        super().__init__()
        self.claims = Claims()
        self.units = partition(suite, lambda test: self.claims.unit_of.get(id_of(test)))
        self.places = {name_of(test): place_of(test) for unit in self.units.values() for test in leaves_of(unit)}
        self.remaining = Counter(id_of(test) for unit in self.units.values() for test in leaves_of(unit))
        self.cases: dict[str, list[dict[str, Any]]] = defaultdict(list)
        # The tests of the current unit that have no case yet, by their identity: equal tests may occur twice.
        self.waiting: dict[int, Any] = {}
        # How setUpClass or setUpModule has ended if it did not pass, by the name of the class or module.
        self.set_ups: dict[str, dict[str, str]] = {}
        self.since = now()

    def __iter__(self) -> Iterator[Any]:
        for number in range(self.claims.units):
            if not self.claims.claim(number):
                return
            unit = self.units.pop(number, None)
            if unit is None:
                continue
            self.waiting = {id(test): test for test in leaves_of(unit)}
            emit("start", test=id_of(next(leaves_of(unit))))
            yield unit
            for test in list(self.waiting.values()):
                kind = type(test)
                set_up = self.set_ups.get(unittest.util.strclass(kind)) or self.set_ups.get(kind.__module__)
                self.add(test, set_up or dict(status="skipped", message="unittest did not run it"))

    def add(self, test: Any, outcome: dict[str, str]) -> None:
        ms, self.since = 1000 * (now() - self.since), now()
        key = id_of(test)
        self.waiting.pop(id(test), None)
        case = dict(names_of(test), **self.places[name_of(test)], **outcome, ms=ms)
        self.cases[key].append(dict(case, outside=True) if is_placeholder(test) and "output" in case else case)
        self.remaining[key] -= 1
        if self.remaining[key] <= 0:
            cases = self.cases.pop(key)
            emit("end", test=key, ms=sum(one["ms"] for one in cases), cases=cases)


class Result(unittest.TextTestResult):
    """Makes one case of a test and its subtests."""

    batch: Batch
    current: Any = None

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        self.reasons: list[str] = []
        self.outputs: list[str] = []
        self.skip: str | None = None

    def startTest(self, test: Any) -> None:
        if self.current is None and hasattr(test, "id") and name_of(test) in self.batch.places:
            self.current, self.reasons, self.outputs, self.skip = test, [], [], None
            emit("start", test=id_of(test), name=names_of(test)["name"])
        super().startTest(test)

    def stopTest(self, test: Any) -> None:
        super().stopTest(test)
        if test is not self.current or sys.exc_info()[0] is KeyboardInterrupt:
            return
        self.current = None
        if self.reasons:
            self.batch.add(test, dict(status="failed", message=self.reasons[0], output="\n".join(self.outputs)))
        elif self.skip is not None:
            self.batch.add(test, dict(status="skipped", message=self.skip))
        else:
            self.batch.add(test, dict(status="passed"))

    def note_failure(self, test: Any, reason: str, output: str) -> None:
        set_up = SET_UP.fullmatch(str(test))
        if self.current is not None:
            self.reasons.append(reason)
            self.outputs.append("%s\n%s" % (test, output))
        elif set_up:
            failure = dict(status="failed", message="%s: %s" % (test, reason), output=output)
            if self.batch.set_ups.setdefault(set_up.group(1), failure)["status"] != "failed":
                self.batch.set_ups[set_up.group(1)] = failure
        else:
            emit("error", text="%s failed: %s\n%s" % (test, reason, output))

    def note_error(self, test: Any, error: Any, output: str) -> None:
        if is_placeholder(test):
            reason = output.strip().rpartition("\n")[2]
        elif hasattr(test, "_dt_test"):
            reason = " ".join(output.rpartition("Failed example:")[2].split())
        else:
            reason = traceback.format_exception_only(error[0], error[1])[-1]
        self.note_failure(test, reason, output)

    def addError(self, test: Any, error: Any) -> None:
        super().addError(test, error)
        self.note_error(test, error, self.errors[-1][1])

    def addFailure(self, test: Any, error: Any) -> None:
        super().addFailure(test, error)
        self.note_error(test, error, self.failures[-1][1])

    def addSubTest(self, test: Any, subtest: Any, error: Any) -> None:
        super().addSubTest(test, subtest, error)
        if error is not None:
            added = self.failures if issubclass(error[0], test.failureException) else self.errors
            self.note_error(subtest, error, added[-1][1])

    def addUnexpectedSuccess(self, test: Any) -> None:
        super().addUnexpectedSuccess(test)
        self.note_failure(test, "unexpected success", "it is marked as an expected failure, but it has passed")

    def addExpectedFailure(self, test: Any, error: Any) -> None:
        super().addExpectedFailure(test, error)
        self.skip = "expected failure"

    def addSkip(self, test: Any, reason: str) -> None:
        super().addSkip(test, reason)
        set_up = SET_UP.fullmatch(str(test))
        if test is self.current:
            self.skip = str(reason)
        elif set_up:
            self.batch.set_ups[set_up.group(1)] = dict(status="skipped", message=str(reason))
        elif id(test) in self.batch.waiting:
            # Python 3.12.1 does not start a test that a decorator skips.
            self.batch.add(test, dict(status="skipped", message=str(reason)))


def run_batch(program: Any) -> None:
    export_coverage_run()
    program.test = Result.batch = Batch(program.test)
    if Result.batch.claims.unit_of.keys() - Result.batch.remaining.keys():
        emit("problem", text=NOT_FOUND)
    program.testRunner = type("TextTestRunner", (unittest.TextTestRunner,), dict(resultclass=Result))
    program.failfast = program.exit = False
    run_tests(program)
    emit("finished")


def run_step(program: Any) -> None:
    # Tests may use unittest.main themselves.
    unittest.TestProgram.runTests = run_tests
    (list_tests if REQUEST["step"] == "list" else run_batch)(program)


unittest.TestProgram.runTests = run_step
runpy.run_module("unittest", run_name="__main__", alter_sys=True)
