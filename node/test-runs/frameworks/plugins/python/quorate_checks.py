"""The checks of a whole pytest run: the coverage threshold, unused snapshots of syrupy, and the limit of warnings.

A batch turns them off and leaves its data as parts. The last step gives all parts to the plugins, which then decide.
"""

from __future__ import annotations

import glob
import itertools
import json
import os
import sys
from collections import Counter
from contextlib import suppress
from functools import reduce
from importlib import import_module
from pathlib import Path
from typing import Any, Callable, Iterator

import pytest
from quorate_cases import HookWrapper, id_of
from quorate_step import IN, OUT, PROJECT, create, note

XDIST_VARIABLES = ("PYTEST_XDIST_WORKER", "PYTEST_XDIST_WORKER_COUNT")


def number_run() -> int:
    """A script may start pytest several times, and each run has its own checks."""
    return next(number for number in itertools.count() if create("run-%d" % number))


def portable(path: str) -> str:
    """Both forms of a path: each worker has its own copy of the project, but they may share installed packages."""
    return json.dumps([path, os.path.relpath(path, PROJECT) if os.path.isabs(path) else None])


def local(name: str) -> str:
    path, relative = json.loads(name)
    here = relative and os.path.normpath(os.path.join(PROJECT, relative))
    return here if here and (here.startswith(PROJECT) or os.path.exists(here)) else path


def coverage_of(config: pytest.Config) -> Any:
    plugin = config.pluginmanager.get_plugin("_cov")
    return plugin if plugin is not None and plugin.cov_controller is not None else None


def take_warning_limit(config: pytest.Config) -> int | None:
    reporter = config.pluginmanager.get_plugin("terminalreporter")
    limit = getattr(reporter, "_get_max_warnings", lambda: None)()
    if limit is not None:
        reporter._get_max_warnings = lambda: None
    return limit


def edit_snapshot_report(config: pytest.Config, edit: Callable[[Any], None]) -> None:
    """Calls `edit` with the report of syrupy, before syrupy looks for unused snapshots in it."""
    session = getattr(config, "_syrupy", None)
    if session is None:
        return
    module: Any = sys.modules["syrupy.session"]
    finish, create_report = session.finish, module.SnapshotReport

    def edited_report(**fields: object) -> Any:
        report = create_report(**fields)
        edit(report)
        return report

    def finish_whole_run() -> int:
        variables = {name: os.environ.pop(name) for name in XDIST_VARIABLES if name in os.environ}
        module.SnapshotReport = edited_report
        try:
            session.status = finish()
            return session.status
        finally:
            module.SnapshotReport = create_report
            os.environ.update(variables)

    session.finish = finish_whole_run


def keep_discovered(report: Any, is_kept: Callable[[str], bool]) -> None:
    discovered, report.discovered = report.discovered, type(report.discovered)()
    for collection in discovered:
        if is_kept(collection.location):
            report.discovered.add(collection)


def hide_unused_snapshots(config: pytest.Config) -> None:
    edit_snapshot_report(config, lambda report: keep_discovered(report, lambda location: False))


class Parts:
    def __init__(self, batch: Any, mode: str | None) -> None:
        self.batch, self.mode, self.run = batch, mode, number_run()
        self.warnings: Counter[str] = Counter()

    def write(self, check: str, data: object) -> None:
        with open(os.path.join(OUT, "final-%d-%s.json" % (self.run, check)), "w") as file:
            json.dump(data, file)

    @pytest.hookimpl(trylast=True)
    def pytest_sessionstart(self, session: pytest.Session) -> None:
        self.config = session.config
        self.has_warning_limit = take_warning_limit(self.config) is not None
        edit_snapshot_report(self.config, self.edit_snapshots)
        plugin = coverage_of(self.config)
        self.has_threshold = plugin is not None and bool(plugin.options.cov_fail_under)
        if self.has_threshold:
            plugin.options.cov_fail_under = 0

    def pytest_warning_recorded(self, when: str, nodeid: str) -> None:
        if when == "runtest":
            self.warnings[nodeid.replace(PROJECT, "")] += 1

    def pytest_sessionfinish(self) -> None:
        if self.has_warning_limit:
            self.write("warnings", self.warnings)
        if self.has_threshold:
            data = coverage_of(self.config).cov_controller.cov.get_data()
            read = data.arcs if data.has_arcs() else data.lines
            files = {portable(file): [read(file) or [], data.file_tracer(file)] for file in data.measured_files()}
            self.write("coverage", dict(has_arcs=data.has_arcs(), files=files))

    def edit_snapshots(self, report: Any) -> None:
        # Older versions look for unused snapshots only without xdist.
        is_checked = self.mode is None or hasattr(self.config._syrupy, "add_worker_report")
        if is_checked and self.config.option.update_snapshots:
            return self.restrict_to_own_files(report)
        if is_checked:
            self.record_snapshots(report)
        keep_discovered(report, lambda location: False)

    def record_snapshots(self, report: Any) -> None:
        def names(collections: Any) -> dict[str, list[str]]:
            return {portable(one.location): [snapshot.name for snapshot in one] for one in collections}

        outcomes = {test.replace(PROJECT, ""): one.value for test, one in report.selected_items.items() if one.value}
        self.write("outcomes", outcomes)
        classes = {portable(at): type(one) for at, one in self.config._syrupy._extensions.items()}
        kinds = {at: [one.__module__, one.__qualname__] for at, one in classes.items()}
        if list(report.discovered):
            self.write("snapshots", dict(discovered=names(report.discovered), used=names(report.used), kinds=kinds))

    def restrict_to_own_files(self, report: Any) -> None:
        """An update may remove only the snapshots of test files that have run here completely."""
        files = {item.path for item in self.batch.owners} - {item.path for item in self.batch.left_out}
        stems = {file.stem for file in files}
        keep_discovered(report, lambda at: at in report.used and bool(stems & {Path(at).stem, Path(at).parent.name}))
        report.collected_items = {item for item in report.collected_items if item.path in files}
        report._collected_items_by_nodeid = own = {item.nodeid: item for item in report.collected_items}
        report.selected_items = {test: one for test, one in report.selected_items.items() if test in own}


class Conclusion:
    """Runs no test, and fails only if one of the checks does."""

    def __init__(self) -> None:
        self.run = number_run()
        self.snapshots, self.warnings = self.read("snapshots"), self.read("warnings")
        self.has_failed: bool | None = None

    def read(self, check: str) -> list[Any]:
        paths = glob.glob(os.path.join(glob.escape(IN), "*-final-%d-%s.json" % (self.run, check)))
        return [json.loads(Path(path).read_text()) for path in sorted(paths)]

    @pytest.hookimpl(trylast=True)
    def pytest_sessionstart(self, session: pytest.Session) -> None:
        self.config = session.config
        vars(self.config.option).update(verbose=-1, include_snapshot_details=True)
        self.warning_limit = take_warning_limit(self.config)
        edit_snapshot_report(self.config, self.restore_snapshots)

    @pytest.hookimpl(tryfirst=True)
    def pytest_collection(self) -> bool | None:
        return None if self.snapshots or self.warnings else True

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtestloop(self, session: pytest.Session) -> HookWrapper:
        self.restore_coverage()
        if self.snapshots:
            outcomes = {test: outcome for part in self.read("outcomes") for test, outcome in part.items()}
            for item in session.items:
                self.config._syrupy.ran_item(item.nodeid, outcomes.get(id_of(item), "skipped"))
        session.items, session.testsfailed = [], 0
        if (yield).excinfo is None:
            self.has_failed = session.testsfailed > 0

    def restore_coverage(self) -> None:
        plugin, parts = coverage_of(self.config), self.read("coverage")
        if plugin is None:
            return
        if not parts:
            plugin.options.cov_fail_under = 0
        coverage = plugin.cov_controller.cov
        coverage._warn_no_data = coverage._warn_unimported_source = False
        data = coverage.get_data()
        for part in parts:
            files = {local(name): value for name, value in part["files"].items()}
            if part["has_arcs"]:
                data.add_arcs({file: [tuple(arc) for arc in arcs] for file, (arcs, _) in files.items()})
            elif files:
                data.add_lines({file: lines for file, (lines, _) in files.items()})
            for file, (_, tracer) in files.items():
                data.touch_file(file, tracer or "")

    def restore_snapshots(self, report: Any) -> None:
        from syrupy.data import Snapshot, SnapshotCollection, SnapshotCollections

        report.discovered = SnapshotCollections()
        for part in self.snapshots:
            for key in ("discovered", "used"):
                for location, names in part[key].items():
                    collection = SnapshotCollection(location=local(location))
                    for name in names:
                        collection.add(Snapshot(name=name))
                    getattr(report, key).update(collection)
            for location, (module, name) in part["kinds"].items():
                # A class that a function defines cannot be found. Its files are then matched by the usual names.
                with suppress(AttributeError, ImportError):
                    kind = reduce(getattr, name.split("."), import_module(module))
                    self.config._syrupy._extensions[local(location)] = kind()

    def failures(self) -> Iterator[str]:
        plugin, syrupy = coverage_of(self.config), getattr(self.config, "_syrupy", None)
        if self.has_failed and plugin is not None:
            total, threshold = plugin.cov_total, plugin.options.cov_fail_under
            yield "the coverage of %.2f%% is below the threshold of %g%%" % (total, threshold)
        if getattr(syrupy, "status", 0):
            yield "unused snapshots: %d" % syrupy.report.num_unused
        if self.warning_limit is not None:
            of_tests = {test: count for part in self.warnings for test, count in part.items()}
            stats = self.config.pluginmanager.get_plugin("terminalreporter").stats
            count = sum(of_tests.values()) + len(stats.get("warnings", []))
            if count > self.warning_limit:
                yield "%d warnings are more than the limit of %d" % (count, self.warning_limit)

    def finish(self, status: int) -> int:
        if self.has_failed is None:
            return status or pytest.ExitCode.INTERNAL_ERROR
        failures = list(self.failures())
        if failures:
            note("; ".join(failures))
        return pytest.ExitCode.TESTS_FAILED if failures else pytest.ExitCode.OK
