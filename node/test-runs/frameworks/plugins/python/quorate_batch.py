"""Lets pytest collect as usual, and then run only the tests of one batch."""

from __future__ import annotations

import traceback
from typing import Any

import pytest
from quorate_cases import HookWrapper, attachments_of, cases_of, group_of, id_of, names_of, outside_case
from quorate_listing import listed_collector, listed_items, reasons_to_run_whole, test_of
from quorate_step import STEP, Fields, Selection, emit, function_of, note, now, select


def failed_teardowns(error: BaseException) -> list[str | None]:
    """For each error of a group, the shared fixture whose teardown has raised it, or None."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    fixtures = [frame.f_locals.get("self") for frame in frames if frame.f_code.co_name == "finish"]
    shared = [one.argname for one in fixtures if type(one).__name__ == "FixtureDef" and one.scope != "function"]
    if shared:
        return shared[-1:]
    if type(error).__name__ in ("ExceptionGroup", "BaseExceptionGroup"):
        return [name for one in error.exceptions for name in failed_teardowns(one)]
    return [None]


class Selector:
    def __init__(self, mode: str | None) -> None:
        self.mode = mode
        self.collected: dict[pytest.Item, int] = {}
        self.skipped: list[pytest.CollectReport] = []
        self.has_only_listed = False

    def pytest_itemcollected(self, item: pytest.Item) -> None:
        self.collected[item] = len(self.collected)

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if report.skipped:
            self.skipped.append(report)
        elif report.failed:
            note("pytest cannot collect %s" % (report.nodeid or "the tests"))

    def found(self, session: pytest.Session) -> list[Fields]:
        # Ids that differ between processes are paired by their position in a file, which no plugin may shuffle.
        files = {file: at for at, file in enumerate(dict.fromkeys(map(group_of, session.items)))}
        items = sorted(session.items, key=lambda item: (files[group_of(item)], self.collected.get(item, 0)))
        tests = listed_items(session.config, items, self.mode)
        skipped = {test_of(id_of(report)): listed_collector(id_of(report)) for report in self.skipped}
        # For pytest, a suite whose files all skip themselves is empty.
        return list({**skipped, **tests}.values()) if tests else []

    @pytest.hookimpl(hookwrapper=True, tryfirst=True)
    def pytest_runtestloop(self, session: pytest.Session) -> HookWrapper:
        reason = next(reasons_to_run_whole(session, self.mode), None) if STEP == "list" else None
        if reason:
            note(reason)
        selection = None if reason or session.testsfailed else select(self.found(session))
        if selection is None:
            self.has_only_listed, session.items = bool(session.items) and not session.testsfailed, []
            yield
            return
        skipped = [report for report in self.skipped if test_of(id_of(report)) in selection.unit_of]
        selection.remaining.update(test_of(id_of(report)) for report in skipped)
        session.config.pluginmanager.register(Batch(session, selection))
        if (yield).excinfo is None:
            for report in skipped:
                test = test_of(id_of(report))
                if selection.claim(selection.unit_of[test]):
                    selection.add(test, [outside_case(session.config, report)], 0)


class Batch:
    def __init__(self, session: pytest.Session, selection: Selection) -> None:
        self.session, self.selection = session, selection
        tests = {item: test_of(id_of(item)) for item in session.items}
        self.tests = {item: test for item, test in tests.items() if test in selection.unit_of}
        self.reports: list[pytest.TestReport] = []
        self.blamed: list[pytest.TestReport] = []
        self.output_folder: object = None
        items = [item for item in session.items if item in self.tests]
        selection.remaining.update(self.tests[item] for item in items)
        if session.config.pluginmanager.has_plugin("django"):
            # pytest-django runs the tests that flush the database after those of all other files.
            session.items = [item for item in items if selection.claim(self.unit_of(item))]
        else:
            session.items = sorted(items, key=self.unit_of)
        self.may_start(session.items[0] if session.items else None)

    def unit_of(self, item: pytest.Item) -> int:
        return self.selection.unit_of[self.tests[item]]

    def may_start(self, item: pytest.Item | None) -> bool:
        """Claims its unit. If another worker has taken that, the loop of pytest ends before the item."""
        if item not in self.tests or self.selection.claim(self.unit_of(item)):
            return True
        if item in self.session.items:
            del self.session.items[self.session.items.index(item) :]
        return False

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_teardown(self, nextitem: pytest.Item | None) -> None:
        """This is the last moment at which a test can become the last one, which tears down the shared fixtures."""
        if not self.may_start(nextitem):
            self.session._setupstate.teardown_exact(None)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item, call: pytest.CallInfo[None]) -> HookWrapper:
        report = (yield).get_result()
        if call.when == "setup":
            self.output_folder = (getattr(item, "funcargs", None) or {}).get("output_path")
        # pytest blames the test that happens to run then. Alone it would pass, and the failure would count as flaky.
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
        if (yield).excinfo:
            return
        # An id that has changed since the listing would select nothing in the next process.
        selected = item.nodeid if test in self.selection.listed else function_of(item.nodeid)
        cases, attachments = cases_of(item.config, self.reports, selected), attachments_of(item, self.output_folder)
        if cases and attachments:
            cases[0].update(attachments=attachments)
        # For a quick test, the hooks and reports around its phases take longer than these.
        self.selection.add(test, cases, 1000 * (now() - start))
        # The teardown may have failed, or a plugin may have run it in another process.
        self.may_start(nextitem)
