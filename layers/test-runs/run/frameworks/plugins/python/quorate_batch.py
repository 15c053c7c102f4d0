"""Lets pytest collect as usual, and then run only the tests of one batch."""

from __future__ import annotations

import traceback
from typing import Any

import pytest
from quorate_cases import HookWrapper, cases_of, group_of, id_of, names_of, outside_case
from quorate_coverage_data import export_coverage_run
from quorate_hooks import spare_hooks
from quorate_listing import listed_collector, listed_items, reasons_for_one_process, reasons_to_run_whole, test_of
from quorate_step import (
    IS_ONE_UNIT,
    IS_ONLY_WORKER,
    NEEDS_LIST,
    STEP,
    Fields,
    Selection,
    emit,
    function_of,
    note,
    now,
    select,
)


def failed_teardowns(error: BaseException) -> list[str | None]:
    """Returns the shared fixture whose teardown has raised the error, or None, for each error of a group."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    fixtures = [frame.f_locals.get("self") for frame in frames if frame.f_code.co_name == "finish"]
    shared = [one.argname for one in fixtures if type(one).__name__ == "FixtureDef" and one.scope != "function"]
    if shared:
        return shared[-1:]
    if type(error).__name__ in ("ExceptionGroup", "BaseExceptionGroup"):
        return [name for one in error.exceptions for name in failed_teardowns(one)]
    return [None]


class Selector:
    """Lists the collected tests, and starts a batch with those that this process is given."""

    def __init__(self, mode: str | None, is_serial: bool) -> None:
        self.mode = mode
        self.is_serial = is_serial
        self.collected: dict[pytest.Item, int] = {}
        # The files that skip themselves or cannot be imported. Each counts as a test.
        self.uncollected: list[pytest.CollectReport] = []
        # The number of failures in a session that is one unit. They are left out of its exit code, where they would
        # hide a failed check.
        self.failures = 0
        self.has_only_listed = False

    def pytest_itemcollected(self, item: pytest.Item) -> None:
        self.collected[item] = len(self.collected)

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if not report.passed:
            self.uncollected.append(report)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if IS_ONE_UNIT and report.failed and not hasattr(report, "wasxfail"):
            self.failures += 1

    def found(self, session: pytest.Session) -> list[Fields]:
        # Ids that differ between processes are paired by their position in a file, which no plugin may shuffle.
        files = {file: at for at, file in enumerate(dict.fromkeys(map(group_of, session.items)))}
        items = sorted(session.items, key=lambda item: (files[group_of(item)], self.collected.get(item, 0)))
        tests = listed_items(session.config, items, self.mode)
        others = {test_of(id_of(report)): listed_collector(id_of(report)) for report in self.uncollected}
        for report in self.uncollected:
            if report.failed:
                others[test_of(id_of(report))].update(isBroken=True)
        # For pytest, a suite whose files all skip themselves is empty.
        return list({**others, **tests}.values()) if tests else []

    def select(self, session: pytest.Session) -> Selection | None:
        broken = [report.nodeid for report in self.uncollected if report.failed]
        if broken and not (NEEDS_LIST and session.items and all(broken)):
            return note("pytest cannot collect %s" % (broken[0] or "the tests"))
        session.testsfailed -= len(broken)
        found = self.found(session)
        as_one_unit = [dict(test, unit="<session>") for test in found]
        if STEP == "list":
            for reason in reasons_to_run_whole(session.config, self.mode):
                return note(reason)
            for reason in reasons_for_one_process(session, self.mode, self.is_serial):
                if NEEDS_LIST:
                    emit("list", tests=as_one_unit)
                return note(reason)
        return select(as_one_unit if IS_ONE_UNIT else found)

    @pytest.hookimpl(hookwrapper=True, tryfirst=True)
    def pytest_runtestloop(self, session: pytest.Session) -> HookWrapper:
        selection = self.select(session)
        if selection is None:
            self.has_only_listed = bool(session.items) and not session.testsfailed
            if self.has_only_listed:
                spare_hooks(session)
            session.items = []
            # A hook must not take this session for one that has passed, so it ends like one without tests.
            session.testscollected = 0
            yield
            return
        export_coverage_run()
        uncollected = [report for report in self.uncollected if test_of(id_of(report)) in selection.unit_of]
        selection.remaining.update(test_of(id_of(report)) for report in uncollected)
        session.config.pluginmanager.register(Batch(session, selection))
        if (yield).excinfo is None:
            session.testsfailed -= min(self.failures, session.testsfailed)
            for report in uncollected:
                test = test_of(id_of(report))
                if selection.claim(selection.unit_of[test]):
                    selection.add(test, [outside_case(session.config, report)], 0)


class Batch:
    """Runs the selected tests, claims their units, and reports their cases."""

    def __init__(self, session: pytest.Session, selection: Selection) -> None:
        self.session = session
        self.selection = selection
        self.collected = session.items
        tests = {item: test_of(id_of(item)) for item in session.items}
        self.tests = {item: test for item, test in tests.items() if test in selection.unit_of}
        self.reports: list[pytest.TestReport] = []
        self.blamed: list[pytest.TestReport] = []
        items = [item for item in session.items if item in self.tests]
        selection.remaining.update(self.tests[item] for item in items)
        if IS_ONLY_WORKER or session.config.pluginmanager.has_plugin("django"):
            # A single worker keeps pytest's order. pytest-django needs it too, to run tests that flush the database last.
            session.items = [item for item in items if selection.claim(self.unit_of(item))]
        else:
            session.items = sorted(items, key=self.unit_of)
        self.items = session.items
        self.may_start(session.items[0] if session.items else None)

    def unit_of(self, item: pytest.Item) -> int:
        return self.selection.unit_of[self.tests[item]]

    def may_start(self, item: pytest.Item | None) -> bool:
        """Claims the item's unit. If another worker has taken that, the loop of pytest ends before the item."""
        if item not in self.tests or self.selection.claim(self.unit_of(item)):
            return True
        if item in self.items:
            del self.items[self.items.index(item) :]
        return False

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_teardown(self, nextitem: pytest.Item | None) -> None:
        """Claims the next item, at the last moment at which this test can still tear down the shared fixtures."""
        if not self.may_start(nextitem):
            self.session._setupstate.teardown_exact(None)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item, call: pytest.CallInfo[None]) -> HookWrapper:
        report = (yield).get_result()
        # pytest blames a shared fixture's failed teardown on the test that happens to run then. Alone that test would
        # pass, and the failure would count as flaky.
        fixtures = failed_teardowns(call.excinfo.value) if call.excinfo and report.failed else []
        if not any(fixtures):
            return
        name = next(filter(None, fixtures))
        emit("error", text="the teardown of the fixture %s failed\n%s" % (name, report.longreprtext))
        if call.when == "teardown" and all(fixtures):
            self.blamed.append(report)

    def pytest_runtest_logreport(self, report: Any) -> None:
        if report not in self.blamed:
            self.reports.append(report)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item, nextitem: pytest.Item | None) -> HookWrapper:
        test = self.tests.get(item)
        if test is None:
            yield
            return
        self.reports = []
        emit("start", test=test, name=names_of(id_of(item))["name"])
        start = now()
        # As under xdist, tests and fixtures see the whole collection. Only the loop of pytest sees the batch.
        self.session.items = self.collected
        outcome = yield
        self.session.items = self.items
        if outcome.excinfo:
            return
        # An id that has changed since the listing would select nothing in the next process.
        selected = item.nodeid if test in self.selection.listed else function_of(item.nodeid)
        cases = cases_of(item.config, self.reports, selected)
        # The whole time is measured, because the hooks and reports of a quick test take longer than its phases.
        self.selection.add(test, cases, 1000 * (now() - start))
        # The teardown may have failed, or a plugin may have run it in another process.
        self.may_start(nextitem)
