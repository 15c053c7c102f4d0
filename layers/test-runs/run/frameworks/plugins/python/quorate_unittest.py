"""Lets unittest load as usual, and then run only the tests of one batch. Django's plugin uses the same parts."""

from __future__ import annotations

import copy
import os
import re
import sys
import unittest
from functools import partial
from typing import Any, Callable, Iterator

from quorate_coverage_data import conclude_coverage_run, export_coverage_run
from quorate_results import Observer, module_of, name_of, names_of
from quorate_step import (
    IS_LAST_STEP,
    LEAVES_STOP_TO_FRAMEWORK,
    SPLIT,
    STEP,
    STOPS_BY_RUNNING_WHOLE,
    STOPS_EARLY,
    Fields,
    Selection,
    emit,
    hide_plugins,
    limit_failures,
    note,
    select,
)

SET_UP = re.compile(r"setUp(?:Class|Module) \((.*)\)")
parse_arguments = unittest.TestProgram.parseArgs
run_suite = unittest.TestSuite.run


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


def id_of(test: Any) -> str:
    return module_of(test) if SPLIT == "file" else name_of(test)


def select_from(suite: Any) -> Selection | None:
    """Returns the selection of this process, or ends the process if it has no batch.

    Returns None if there are no tests, so that the framework decides whether that fails.
    """
    tests = {}
    for test in leaves_of(suite):
        module = module_of(test)
        listed = dict(suite=module, name=None) if SPLIT == "file" else names_of(test)
        tests[id_of(test)] = dict(listed, id=id_of(test), group=module, **({} if SPLIT else dict(unit=module)))
        if type(test).__name__ == "_FailedTest":
            tests[id_of(test)].update(isBroken=True)
    selection = select(list(tests.values()))
    if selection is not None:
        export_coverage_run()
    elif tests:
        sys.exit()
    return selection


class BatchObserver(Observer):
    def __init__(self, selection: Selection) -> None:
        super().__init__()
        self.selection = selection
        # The ids of the current part's tests, by their identity: equal tests may occur twice.
        self.ids: dict[int, str] = {}
        self.reported: set[int] = set()
        # How setUpClass or setUpModule has ended if it did not pass, by the name of the class or module.
        self.set_ups: dict[str, Fields] = {}

    def begin_part(self, tests: list[Any]) -> None:
        self.ids = {id(test): id_of(test) for test in tests}
        self.reported = set()
        self.selection.remaining.update(map(id_of, tests))
        emit("start", test=id_of(tests[0]))

    def end_part(self, tests: list[Any]) -> None:
        """Gives a result to the tests of a part that have not run.

        Each test fails if its set-up has, so that retries and quarantines apply to it. A skip counts only once.
        """
        for test in [test for test in tests if id(test) not in self.reported]:
            names = (unittest.util.strclass(type(test)), type(test).__module__)
            name = next((name for name in names if name in self.set_ups), None)
            if name is not None:
                self.report(test, self.set_ups[name] if "output" in self.set_ups[name] else self.set_ups.pop(name))
            else:
                self.selection.add(self.ids[id(test)], [], 0)

    def startTest(self, test: Any) -> None:
        super().startTest(test)
        if id(test) in self.ids:
            emit("start", test=self.ids[id(test)], name=names_of(test)["name"])

    def report(self, test: Any, outcome: Fields) -> None:
        # A test or a suite may run others in its place, as those of testscenarios do.
        case = self.case_of(test, outcome)
        key = self.ids.get(id(test)) or next(iter(self.ids.values()))
        self.selection.remaining[key] += id(test) not in self.ids
        self.reported.add(id(test))
        self.selection.add(key, [case], case["ms"])

    def report_fixture(self, name: str, outcome: Fields) -> None:
        set_up = SET_UP.fullmatch(name)
        if set_up and "output" not in self.set_ups.get(set_up.group(1), {}):
            self.set_ups[set_up.group(1)] = outcome
        elif not set_up and "output" in outcome:
            emit("error", text="%s failed: %s\n%s" % (name, outcome["message"], outcome["output"]))


class Batch(unittest.TestSuite):
    """A suite that claims each of its parts, by the number of a unit, just before it runs."""

    _cleanup = False

    def __init__(self, parts: dict[int, Any], selection: Selection) -> None:
        super().__init__()
        self.parts = parts
        self.selection = selection
        self.observer = BatchObserver(selection)

    def __iter__(self) -> Iterator[Any]:
        for number in filter(self.selection.claim, sorted(self.parts)):
            tests = list(leaves_of(self.parts[number]))
            self.observer.begin_part(tests)
            yield self.parts.pop(number)
            if not self.observer.result.shouldStop:
                self.observer.end_part(tests)

    def run(self, result: Any, debug: bool = False) -> Any:
        with self.observer.watching(result):
            return super().run(result, debug)


def run_selected(program: Any) -> None:
    if program.failfast and STOPS_BY_RUNNING_WHOLE:
        return note(STOPS_EARLY)
    limit_failures(program.failfast)
    selection = select_from(program.test)
    if selection is not None:
        program.test = Batch(partition(program.test, lambda test: selection.unit_of.get(id_of(test))), selection)
        program.failfast = program.failfast and LEAVES_STOP_TO_FRAMEWORK
        # Python 3.12 has an exit code for a run that starts no test, which says nothing about a part of the suite.
        program.exit = False
    type(program).runTests(program)
    sys.exit(not program.result.wasSuccessful())


def start_program(program: Any, arguments: list[str]) -> None:
    # Tests may use unittest.main themselves.
    unittest.TestProgram.parseArgs = parse_arguments
    hide_plugins()
    if IS_LAST_STEP:
        conclude_coverage_run()
        sys.exit()
    program.runTests = partial(run_selected, program)
    parse_arguments(program, arguments)


def run_observed(suite: Any, result: Any, debug: bool = False) -> Any:
    # The variable is absent within a suite or a session of pytest that is being observed.
    if "QUORATE_TEST_PYTHON" not in os.environ:
        return run_suite(suite, result, debug)
    variables = hide_plugins()
    export_coverage_run()
    try:
        with Observer().watching(result):
            return run_suite(suite, result, debug)
    finally:
        os.environ.update(variables)


def attach() -> None:
    if STEP == "observe":
        unittest.TestSuite.run = run_observed
    else:
        unittest.TestProgram.parseArgs = start_program
