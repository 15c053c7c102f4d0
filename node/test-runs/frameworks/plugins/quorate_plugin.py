"""Lists or selects the tests of pytest 7 or newer, and writes the events of ../common/plugin-events.ts."""

from __future__ import annotations

import gc
import inspect
import json
import os
import time
import traceback
from argparse import Namespace
from collections import Counter, defaultdict
from typing import Any, Generator, Sequence

import pytest
from _pytest.fixtures import FixtureDef
from _pytest.junitxml import bin_xml_escape, mangle_test_address

HookWrapper = Generator[None, Any, None]

IN, OUT = os.environ["QUORATE_TEST_IN"], os.environ["QUORATE_TEST_OUT"]
PROJECT = os.path.join(os.getcwd(), "")
EVENTS = open(os.path.join(OUT, "events.jsonl"), "a", buffering=1)
with open(os.path.join(IN, "request.json"), encoding="utf-8") as source:
    REQUEST = json.load(source)
IS_LISTING = REQUEST["tests"] is None
OBSERVED = REQUEST.get("observed")
COLLECTION_THRESHOLD = 500_000

# A pytest that a test starts must not load this plugin.
os.environ["PYTEST_PLUGINS"] = os.environ["PYTEST_PLUGINS"].rpartition(",")[0]


def now() -> float:
    # Fixtures that freeze the time replace perf_counter and monotonic, but not this clock.
    return time.clock_gettime(time.CLOCK_MONOTONIC)


def emit(event: str, **fields: object) -> None:
    EVENTS.write(json.dumps(dict(fields, event=event)) + "\n")


def id_of(node: pytest.Item | pytest.Collector) -> str:
    # Parameters may contain the path of the project, which differs between workers.
    return node.nodeid.replace(PROJECT, "")


def group_of(node: pytest.Item | pytest.Collector) -> str:
    return id_of(node.getparent(pytest.File) or node)


def names_of(node_id: str) -> dict[str, str]:
    *suite, name = mangle_test_address(node_id)
    return dict(suite=".".join(suite), name=bin_xml_escape(name))


def case_of(node_id: str, reports: Sequence[pytest.TestReport | pytest.CollectReport]) -> dict[str, Any]:
    ms = 1000 * sum({one.when: getattr(one, "duration", 0) for one in reports}.values())
    case = dict(names_of(node_id), status="passed", ms=ms, file=node_id.partition("::")[0])
    failed = [one for one in reports if one.failed]
    skipped = [one for one in reports if one.skipped and not hasattr(one, "context")]
    if failed:
        crash = getattr(failed[0].longrepr, "reprcrash", None)
        message = crash.message if crash else failed[0].longreprtext.rpartition("\n")[2]
        output = [one.longreprtext for one in failed] + ["--- %s ---\n%s" % one for one in reports[-1].sections]
        case.update(status="failed", message=message, output="\n".join(output))
    elif skipped:
        reason = skipped[0].longrepr
        message = reason[2] if isinstance(reason, tuple) else getattr(skipped[0], "wasxfail", "")
        case.update(status="skipped", message=message.replace("Skipped: ", "", 1))
    elif not any(one.when == "call" for one in reports):
        case.update(status="skipped", message="pytest did not call it")
    return case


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


def override(options: Namespace) -> None:
    values = dict(numprocesses=0, dist="no", distload=False, tx=[], looponfail=False, usepdb=False)
    values.update(maxfail=0, stepwise=False, continue_on_collection_errors=True)
    values.update(xmlpath=None, htmlpath=None, report_log=None, json_report=False)
    values.update(cov_fail_under=0, cov_report={"lcov": os.path.join(OUT, "coverage.lcov")})
    values.update(dict(collectonly=True, verbose=-2, no_cov=True) if IS_LISTING else dict(lf=False))
    if options.basetemp:
        values.update(basetemp=os.path.join(IN, "temp"))
    vars(options).update({name: value for name, value in values.items() if hasattr(options, name)})


@pytest.hookimpl(hookwrapper=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> HookWrapper:
    # pytest-cov starts here, with an earlier copy of the options.
    if OBSERVED is None:
        override(early_config.known_args_namespace)
        os.environ["COVERAGE_FILE"] = os.path.join(IN, ".coverage")
    yield


@pytest.hookimpl(hookwrapper=True)
def pytest_cmdline_main(config: pytest.Config) -> HookWrapper:
    if OBSERVED is None:
        is_divided = getattr(config.option, "numprocesses", None) and getattr(config.option, "dist") in ("no", "load")
        override(config.option)
        config.pluginmanager.register(Listing(is_divided) if IS_LISTING else Batch(config))
    else:
        config.pluginmanager.register(Observer())
    yield


@pytest.hookimpl(hookwrapper=True)
def pytest_collection() -> HookWrapper:
    # Collecting creates many objects and little garbage. Looking for garbage would take a quarter of its time.
    thresholds = gc.get_threshold()
    gc.set_threshold(COLLECTION_THRESHOLD)
    yield
    if gc.get_threshold()[0] == COLLECTION_THRESHOLD:
        gc.set_threshold(*thresholds)


class Observer:
    def __init__(self) -> None:
        self.reports: dict[str, list[pytest.TestReport]] = defaultdict(list)

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if not report.passed:
            emit("end", test=OBSERVED, ms=0, cases=[case_of(id_of(report), [report])])

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self.reports[report.nodeid].append(report)
        if report.when not in ("setup", "call"):
            case = case_of(id_of(report), self.reports.pop(report.nodeid))
            emit("end", test=OBSERVED, ms=case["ms"], cases=[case])


class Listing:
    def __init__(self, is_divided: bool) -> None:
        self.is_divided = is_divided or REQUEST["split"] == "test"
        self.tests: dict[str, dict[str, Any]] = {}

    def add_collector(self, node_id: str) -> None:
        group = node_id.partition("::")[0]
        test = group if REQUEST["split"] == "file" else node_id
        self.tests[test] = dict(id=test, suite=".".join(mangle_test_address(test)), name=None, group=group)

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if not report.passed:
            self.add_collector(id_of(report))

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        for item in session.items:
            if REQUEST["split"] == "file":
                self.add_collector(group_of(item))
            else:
                test, tags = id_of(item), sorted({mark.name for mark in item.iter_markers()})
                self.tests[test] = dict(names_of(test), id=test, group=group_of(item), tags=tags)
                if not self.is_divided:
                    self.tests[test]["unit"] = group_of(item)
        emit("list", tests=list(self.tests.values()))

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if session.exitstatus in (pytest.ExitCode.TESTS_FAILED, pytest.ExitCode.NO_TESTS_COLLECTED):
            session.exitstatus = pytest.ExitCode.OK


class Batch:
    def __init__(self, config: pytest.Config) -> None:
        self.tests = {test["id"]: test["group"] for test in REQUEST["tests"]}
        self.group_sizes = Counter(self.tests.values())
        self.functions = {test.partition("[")[0] for test in self.tests}
        # pytest stops if an argument names a test that is not collected.
        self.may_prune = not any("::" in str(argument) for argument in config.args)
        self.collect_seconds: dict[str, float] = defaultdict(float)
        self.seconds: dict[str, float] = defaultdict(float)
        self.remaining: Counter[str] = Counter()
        self.cases: dict[str, list[dict[str, Any]]] = defaultdict(list)
        self.reports: list[pytest.TestReport] = []

    def test_of(self, node: pytest.Item | pytest.Collector) -> str | None:
        return next((test for test in map(id_of, reversed(node.listchain())) if test in self.tests), None)

    def end(self, test: str) -> None:
        group = self.tests[test]
        seconds = self.seconds[test] + self.collect_seconds[group] / self.group_sizes[group]
        emit("end", test=test, ms=1000 * seconds, cases=self.cases.pop(test))

    def pytest_collectstart(self, collector: pytest.Collector) -> None:
        is_file = isinstance(collector, pytest.File) and not isinstance(collector, pytest.Package)
        if self.may_prune and is_file and id_of(collector) not in self.group_sizes and self.test_of(collector) is None:
            collector.collect = list

    @pytest.hookimpl(tryfirst=True)
    def pytest_pycollect_makeitem(
        self, collector: pytest.Module | pytest.Class, name: str, obj: object
    ) -> list[pytest.Item] | None:
        # Expanding the parameters of other tests can take longer than the batch.
        if self.may_prune and collector.funcnamefilter(name) and inspect.isfunction(obj):
            function = (id_of(collector) + "::" + name).partition("[")[0]
            if function not in self.functions and self.test_of(collector) is None:
                return []
        return None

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
            self.cases[test].append(case_of(test, [report]))
        if owner is not None:
            self.cases[owner].append(dict(case_of(node_id, [report]), **({"outside": True} if report.failed else {})))
        elif not inside:
            # Another batch reports it.
            report.outcome = "passed"

    @pytest.hookimpl(hookwrapper=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> HookWrapper:
        yield
        items[:] = [item for item in items if self.test_of(item) is not None]

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        self.remaining.update(map(self.test_of, session.items))
        for test in self.tests.keys() - self.remaining.keys():
            if test in self.cases:
                self.end(test)
            else:
                emit("problem", text="pytest did not find it again; the ids of parameters must be the same in each run")

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self, call: pytest.CallInfo[None]) -> HookWrapper:
        # pytest blames the test that happens to run then. Alone it would pass, and the failure would count as flaky.
        report = (yield).get_result()
        fixtures = failed_teardowns(call.excinfo.value) if call.excinfo else []
        if not any(fixtures):
            return
        name = next(filter(None, fixtures))
        emit("error", text="the teardown of the fixture %s failed\n%s" % (name, report.longreprtext))
        if call.when == "teardown" and all(fixtures):
            report.outcome = "passed"

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self.reports.append(report)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> HookWrapper:
        test, self.reports = self.test_of(item), []
        emit("start", test=test, name=names_of(id_of(item))["name"])
        start = now()
        if (yield).excinfo:
            return
        case = case_of(id_of(item), self.reports)
        self.cases[test].append(case)
        # For a quick test, the hooks and reports around its phases take longer than these.
        self.seconds[test] += now() - start
        self.remaining[test] -= 1
        if self.remaining[test] == 0:
            self.end(test)

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED:
            session.exitstatus = pytest.ExitCode.OK
