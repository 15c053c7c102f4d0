"""Turns the reports of pytest into cases."""

from __future__ import annotations

import os
import re
from collections import defaultdict
from typing import Any, Generator, Sequence

import pytest
from quorate_step import OBSERVED, PROJECT, Fields, emit, function_of

HookWrapper = Generator[None, Any, None]
# The attribute of a report that names the folder in which pytest-playwright saves the files of the test.
OUTPUT_FOLDER = "quorate_output_folder"


def id_of(node: Any) -> str:
    # Parameters may contain the path of the project, which differs between workers.
    return node.nodeid.replace(PROJECT, "")


def group_of(node: pytest.Item | pytest.Collector) -> str:
    return id_of(node.getparent(pytest.File) or node)


def names_of(node_id: str) -> dict[str, str]:
    """Returns the names that the test has in the JUnit XML of pytest."""
    function, bracket, parameters = node_id.partition("[")
    path, *inner = function.split("::")
    *suite, name = [re.sub(r"\.py$", "", path).replace("/", "."), *inner]
    return dict(suite=".".join(suite), name=name + bracket + parameters)


def reason_of(report: Any) -> str:
    crash = getattr(report.longrepr, "reprcrash", None)
    if crash:
        return crash.message
    text = report.longreprtext
    errors = re.findall(r"^(?:E +|UNEXPECTED EXCEPTION: )(\w.*)", text, re.M)
    doctest = re.search(r"^Expected(?::| nothing)\n.*?(?=\n\n|\Z)", text, re.M | re.S)
    if doctest:
        return " ".join(doctest.group().split())
    return errors[-1] if errors else text.strip().rpartition("\n")[2]


def case_of(config: pytest.Config, reports: Sequence[Any], selected: str) -> Fields:
    ms = 1000 * sum({one.when: getattr(one, "duration", 0) for one in reports}.values())
    path, separator, rest = (function_of(selected) if PROJECT in selected else selected).partition("::")
    root = str(getattr(config, "rootpath", None) or config.rootdir)
    file = path if root == PROJECT[:-1] else os.path.relpath(os.path.join(root, path), PROJECT)
    selector = [file + separator + rest]
    if getattr(config.option, "randomly_seed", None) is not None:
        selector.append("--randomly-seed=%s" % config.option.randomly_seed)
    case = dict(names_of(id_of(reports[0])), status="passed", ms=ms, file=file, selector=selector)
    failed = [one for one in reports if one.failed]
    skipped = [one for one in reports if one.skipped]
    if failed:
        output = [one.longreprtext for one in failed] + ["--- %s ---\n%s" % one for one in reports[-1].sections]
        case.update(status="failed", message=reason_of(failed[0]), output="\n".join(output))
    elif skipped:
        reason = skipped[0].longrepr
        message = reason[2] if isinstance(reason, tuple) else getattr(skipped[0], "wasxfail", "")
        case.update(status="skipped", message=message.replace("Skipped: ", "", 1))
    elif not any(one.when == "call" for one in reports):
        case.update(status="skipped", message="pytest did not call it")
    return case


def cases_of(config: pytest.Config, reports: Sequence[Any], selected: str) -> list[Fields]:
    """Returns the case of a test, and one for each subtest that pytest counts among its failed or skipped tests."""
    own = [one for one in reports if not hasattr(one, "context")]
    cases = [case_of(config, own, selected)] if own else []
    attachments = attachments_of(own)
    if attachments:
        cases[0].update(attachments=attachments)
    for subtest in (one for one in reports if hasattr(one, "context") and not one.passed):
        if subtest.failed or config.hook.pytest_report_teststatus(report=subtest, config=config)[0]:
            case = outside_case(config, subtest)
            cases.append(dict(case, name=case["name"] + subtest.head_line[len(subtest.location[2]) :]))
    return cases


def outside_case(config: pytest.Config, report: Any) -> Fields:
    """Returns the case for a collector or subtest that did not pass. A failure is marked as `outside`."""
    return dict(case_of(config, [report], report.nodeid), **({"outside": True} if report.failed else {}))


def attachments_of(reports: Sequence[Any]) -> list[dict[str, str]]:
    """Returns the files of the project that a test has recorded as properties or that are in Playwright's folder."""
    values = [value for report in reports[-1:] for _, value in getattr(report, "user_properties", ())]
    paths = [os.fspath(value) for value in values if isinstance(value, (str, os.PathLike))]
    for output_folder in filter(None, (getattr(report, OUTPUT_FOLDER, None) for report in reports)):
        paths += [os.path.join(folder, name) for folder, _, names in os.walk(output_folder) for name in sorted(names)]
    files = [os.path.abspath(path) for path in dict.fromkeys(paths) if os.path.isfile(path)]
    return [dict(name=os.path.basename(file), path=file[len(PROJECT) :]) for file in files if file.startswith(PROJECT)]


class Observer:
    """Reports the cases of a pytest run without selecting or reordering tests. Also works with xdist."""

    def __init__(self, config: pytest.Config) -> None:
        self.config = config
        self.reports: dict[str, list[pytest.TestReport]] = defaultdict(list)

    def add(self, cases: list[Fields]) -> None:
        emit("end", test=OBSERVED, ms=0, cases=cases)

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if not report.passed:
            self.add([outside_case(self.config, report)])

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self.reports[report.nodeid].append(report)
        if report.when not in ("setup", "call") and all(one.outcome != "rerun" for one in self.reports[report.nodeid]):
            self.add(cases_of(self.config, self.reports.pop(report.nodeid), report.nodeid))

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        # Forget the reports of the previous try when pytest-rerunfailures starts a test again.
        self.reports.pop(nodeid, None)
