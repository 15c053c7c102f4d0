"""Runs the tests of one batch with pytest."""

from __future__ import annotations

import sys
import traceback
from collections import Counter, defaultdict
from functools import partial
from typing import Any

import pytest
from _pytest.fixtures import FixtureDef
from quorate_cases import HookWrapper, attachments_of, case_of, collector_case, group_of, id_of, names_of
from quorate_step import NOT_FOUND, REQUEST, Claims, emit, now


def failed_teardowns(error: BaseException) -> list[str | None]:
    """For each error of a group, the shared fixture whose teardown has raised it, or None."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    fixtures = [frame.f_locals["self"] for frame in frames if frame.f_code is FixtureDef.finish.__code__]
    shared = [fixture.argname for fixture in fixtures if fixture.scope != "function"]
    if shared:
        return shared[-1:]
    if type(error).__name__ in ("ExceptionGroup", "BaseExceptionGroup"):
        return [name for one in error.exceptions for name in failed_teardowns(one)]
    return [None]


def import_only(module: pytest.Module) -> list[pytest.Item]:
    getattr(module, "obj")
    return []


class Batch:
    def __init__(self, config: pytest.Config) -> None:
        self.config = config
        self.claims = Claims()
        self.tests = {test["id"]: test["group"] for test in REQUEST["tests"]}
        self.group_sizes = Counter(self.tests.values())
        # pytest stops if an argument names a test that is not collected.
        self.may_prune = not any("::" in str(argument) for argument in config.args)
        self.other_files: set[str] = set()
        self.owners: dict[pytest.Item, str] = {}
        # The items that the command selects and that have not run here.
        self.left_out: set[pytest.Item] = set()
        self.collect_seconds: dict[str, float] = defaultdict(float)
        self.seconds: dict[str, float] = defaultdict(float)
        self.remaining: Counter[str] = Counter()
        self.cases: dict[str, list[dict[str, Any]]] = defaultdict(list)
        self.reports: list[pytest.TestReport] = []
        self.output_folder: object = None
        self.reported_failures = 0
        self.is_between_tests = False

    def test_of(self, node: pytest.Item | pytest.Collector) -> str | None:
        return next((test for test in map(id_of, reversed(node.listchain())) if test in self.tests), None)

    def end(self, test: str) -> None:
        group = self.tests[test]
        seconds = self.seconds[test] + self.collect_seconds[group] / self.group_sizes[group]
        emit("end", test=test, ms=1000 * seconds, cases=self.cases.pop(test))

    def pytest_sessionstart(self, session: pytest.Session) -> None:
        self.session = session
        # Rewriting assertions takes longer than importing, and only improves messages, unless `-O` removes them.
        hook: Any = self.config.pluginmanager.rewrite_hook
        if hasattr(hook, "_should_rewrite") and not sys.flags.optimize:
            should_rewrite = hook._should_rewrite
            hook._should_rewrite = lambda name, path, *rest: (
                path not in self.other_files and should_rewrite(name, path, *rest)
            )

    def pytest_collectstart(self, collector: pytest.Collector) -> None:
        """The files of other batches are imported, because that may change these tests, but they get no items."""
        if not isinstance(collector, pytest.Module) or isinstance(collector, pytest.Package) or not self.may_prune:
            return
        if id_of(collector) not in self.group_sizes and self.test_of(collector) is None:
            self.other_files.add(str(collector.path))
            collector.collect = partial(import_only, collector)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_make_collect_report(self, collector: pytest.Collector) -> HookWrapper:
        start = now()
        report = (yield).get_result()
        self.collect_seconds[group_of(collector)] += now() - start
        if report.passed:
            return
        node_id, owner = id_of(collector), self.test_of(collector)
        inside = [test for test in self.tests if test.startswith((node_id + "::", node_id + "/"))]
        for test in inside:
            self.cases[test].append(case_of(self.config, test, [report]))
        if owner is not None:
            self.cases[owner].append(collector_case(self.config, report))
        elif not inside:
            # Another batch reports it.
            report.outcome = "passed"
        self.reported_failures += report.failed

    @pytest.hookimpl(hookwrapper=True, tryfirst=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> HookWrapper:
        collected = list(items)
        yield
        self.left_out = set(items)
        # The listing has selected and ordered the tests. Plugins may decide otherwise when they see only some files.
        listed = [item for item in collected if item not in self.left_out and id_of(item) in self.tests]
        owners = {item: self.test_of(item) for item in items + listed}
        self.owners = {item: test for item, test in owners.items() if test is not None}
        places = {test: 0 if test == self.tests[test] else at for at, test in enumerate(self.tests)}
        items[:] = sorted(self.owners, key=lambda item: (self.unit_of(item), places[self.owners[item]]))

    def unit_of(self, item: pytest.Item) -> int:
        return self.claims.unit_of[self.owners[item]]

    def may_start(self, item: pytest.Item) -> bool:
        """Claims its unit. If another worker has taken that, the loop of pytest ends before the item."""
        if item not in self.owners or self.claims.claim(self.unit_of(item)):
            return True
        if item in self.session.items:
            del self.session.items[self.session.items.index(item) :]
        return False

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtestloop(self, session: pytest.Session) -> HookWrapper:
        self.remaining.update(self.owners.get(item) for item in session.items)
        without_items = [test for test in self.tests if test not in self.remaining]
        self.claim_in_teardown(session._setupstate)
        self.is_between_tests = True
        if session.items:
            self.may_start(session.items[0])
        if (yield).excinfo is None:
            self.claims.claim(self.claims.units - 1)
        for test in without_items:
            if self.claims.unit_of[test] >= self.claims.claimed:
                continue
            if test in self.cases:
                self.end(test)
            else:
                emit("problem", text=NOT_FOUND)
        # The events report these failures. So the exit status shows whether anything else has failed.
        session.testsfailed = max(session.testsfailed - self.reported_failures, 0)
        session.testscollected = max(session.testscollected, 1)
        if self.is_between_tests:
            emit("finished")

    def claim_in_teardown(self, state: Any) -> None:
        """That is the last moment at which a test can become the last one, which tears down the shared fixtures."""
        tear_down = state.teardown_exact

        def teardown_exact(nextitem: pytest.Item | None) -> None:
            __tracebackhide__ = True
            try:
                tear_down(nextitem)
            finally:
                if nextitem is not None and not self.may_start(nextitem):
                    tear_down(None)

        state.teardown_exact = teardown_exact

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item, call: pytest.CallInfo[None]) -> HookWrapper:
        report = (yield).get_result()
        if call.when == "setup":
            self.output_folder = (getattr(item, "funcargs", None) or {}).get("output_path")
        # pytest blames the test that happens to run then. Alone it would pass, and the failure would count as flaky.
        fixtures = failed_teardowns(call.excinfo.value) if call.excinfo else []
        if not any(fixtures):
            return
        name = next(filter(None, fixtures))
        emit("error", text="the teardown of the fixture %s failed\n%s" % (name, report.longreprtext))
        if call.when == "teardown" and all(fixtures):
            report.outcome = "passed"

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_logreport(self, report: pytest.TestReport) -> HookWrapper:
        failures = self.session.testsfailed
        yield
        if not self.is_between_tests:
            self.reports.append(report)
            self.reported_failures += report.failed and self.session.testsfailed > failures

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item, nextitem: pytest.Item | None) -> HookWrapper:
        test = self.owners.get(item)
        if test is None:
            yield
            return
        self.reports, self.is_between_tests = [], False
        emit("start", test=test, name=names_of(id_of(item))["name"])
        start = now()
        if (yield).excinfo:
            return
        self.is_between_tests = True
        self.left_out.discard(item)
        case = case_of(self.config, id_of(item), self.reports)
        attachments = attachments_of(item, self.output_folder)
        self.cases[test].append(dict(case, attachments=attachments) if attachments else case)
        # For a quick test, the hooks and reports around its phases take longer than these.
        self.seconds[test] += now() - start
        self.remaining[test] -= 1
        if self.remaining[test] == 0:
            self.end(test)
        # A plugin may have run the teardown in another process.
        if nextitem is not None:
            self.may_start(nextitem)
