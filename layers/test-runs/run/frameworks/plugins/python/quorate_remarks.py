"""Passes on what pytest shows besides its results, in the form that remarks.ts reads."""

from __future__ import annotations

import json
import os
from typing import Any, Iterator

import pytest
from quorate_step import OUT, PROJECT, Fields

# pytest hides shorter durations, unless it gets -vv or --durations-min.
SHORTEST_SECONDS = 0.005


class Remarks:
    def pytest_terminal_summary(self, config: pytest.Config, terminalreporter: Any) -> None:
        remarks = [*warnings_of(terminalreporter), *durations_of(config, terminalreporter)]
        if shows_output(config, terminalreporter):
            remarks.append(dict(kind="uncaptured"))
        with open(os.path.join(OUT, "remarks.jsonl"), "a", encoding="utf-8") as file:
            file.writelines(json.dumps(remark) + "\n" for remark in remarks)


def shows_output(config: pytest.Config, reporter: Any) -> bool:
    """Returns whether the user has asked for the output of passed tests, as with -s, -rP or log_cli."""
    has_logging = config.pluginmanager.has_plugin("logging")
    shows_logs = has_logging and (config.getoption("log_cli_level") or config.getini("log_cli"))
    return bool(config.getoption("capture", "no") in ("no", "tee-sys") or reporter.hasopt("P") or shows_logs)


def warnings_of(reporter: Any) -> Iterator[Fields]:
    for warning in reporter.stats.get("warnings", []) if reporter.hasopt("w") else []:
        source = warning.nodeid or "outside of the tests"
        yield dict(kind="warning", source=source.replace(PROJECT, ""), text=warning.message.replace(PROJECT, ""))


def durations_of(config: pytest.Config, reporter: Any) -> Iterator[Fields]:
    """Yields the slowest phases of this batch. Those of the whole run are among those of its batches."""
    count = config.option.durations
    shortest = config.option.durations_min
    if count is None:
        return
    if shortest is None:
        shortest = SHORTEST_SECONDS if config.option.verbose < 2 else 0
    reports = [one for group in reporter.stats.values() for one in group if isinstance(one, pytest.TestReport)]
    for report in sorted(reports, key=lambda one: one.duration, reverse=True)[: count or None]:
        if report.duration >= shortest:
            source = "%-8s %s" % (report.when, report.nodeid.replace(PROJECT, ""))
            yield dict(kind="duration", source=source, ms=1000 * report.duration, count=count)
