"""Lists the tests of pytest, and decides which of them stay together."""

from __future__ import annotations

import gc
import sys
from argparse import Namespace
from typing import Any, Iterable, Iterator

import pytest
from _pytest.junitxml import mangle_test_address
from quorate_cases import group_of, id_of, names_of
from quorate_checks import hide_unused_snapshots
from quorate_step import REQUEST, emit, note

# The markers of pytest-dependency, pytest-depends, pytest-order and pytest-ordering.
RELATIONS = ("dependency", "depends", "order", "run")
KNOWN_PLUGINS = ("_pytest", "syrupy", "xdist", "pytest_rerunfailures")
ORDERED, DEPENDENT = "<ordered>", "<dependent>"


def xdist_mode(options: Namespace) -> str | None:
    """How xdist would distribute the tests. None: it is off. `each`: every process runs them all, in order."""
    given = vars(options)
    processes, mode = given.get("numprocesses"), "load" if given.get("distload") else given.get("dist", "no")
    if processes == 0 or not (processes or (given.get("tx") and mode != "no")):
        return None
    if 1 in (processes, given.get("maxprocesses")):
        return "each"
    return "load" if mode == "no" else mode


def strings_in(values: Iterable[object]) -> Iterator[str]:
    for value in values:
        if isinstance(value, str):
            yield value
        elif isinstance(value, (list, tuple, set)):
            yield from strings_in(value)


def imports_dependency(module: object) -> bool:
    """Whether it can call `depends` of pytest-dependency, whose arguments are known only while the test runs."""
    plugin = sys.modules.get("pytest_dependency")
    values = getattr(module, "__dict__", {}).values() if plugin and module is not plugin else ()
    return any(value is plugin or value is plugin.depends for value in values)


def note_own_checks(config: pytest.Config) -> None:
    for hook in config.hook.pytest_sessionfinish.get_hookimpls() + config.hook.pytest_terminal_summary.get_hookimpls():
        code = getattr(hook.function, "__code__", None)
        if code and {"exitstatus", "exit"} & set(code.co_names):
            if hook.function.__module__.partition(".")[0] not in KNOWN_PLUGINS:
                place = "%s of %s" % (code.co_name, hook.function.__module__)
                note("%s may set the exit status; it sees one batch at a time, and cannot excuse a failure" % place)


class Units:
    """Sets of names that must stay together. The least name stands for its set."""

    def __init__(self) -> None:
        self.parents: dict[str, str] = {}

    def find(self, name: str) -> str:
        while name in self.parents:
            name = self.parents[name]
        return name

    def join(self, names: Iterable[str]) -> None:
        first, *others = sorted({self.find(name) for name in names})
        self.parents.update(dict.fromkeys(others, first))


class Listing:
    def __init__(self, mode: str | None) -> None:
        self.mode = mode
        self.tests: dict[str, dict[str, Any]] = {}

    def add_collector(self, node_id: str) -> dict[str, Any]:
        group = node_id.partition("::")[0]
        test = group if REQUEST["split"] == "file" else node_id
        self.tests[test] = dict(id=test, suite=".".join(mangle_test_address(test)), name=None, group=group)
        return self.tests[test]

    @pytest.hookimpl(trylast=True)
    def pytest_sessionstart(self, session: pytest.Session) -> None:
        hide_unused_snapshots(session.config)

    @pytest.hookimpl(tryfirst=True)
    def pytest_unconfigure(self, config: pytest.Config) -> None:
        note_own_checks(config)
        if getattr(config.option, "update_snapshots", False) and not REQUEST["updates"]:
            note("updated snapshots reach the working copy only if --snapshot-update is in the command itself")
        # All workers wait for the end of this process, which would search all items for garbage several times.
        if hasattr(gc, "freeze"):
            gc.freeze()

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if not report.passed:
            self.add_collector(id_of(report))

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        mode = self.mode_of(session.config)
        marks = {item: list(item.iter_markers()) for item in session.items}
        units, whole = self.relate(session.config, marks)
        keys = {}
        for item, own in marks.items():
            test, file = id_of(item), group_of(item)
            if REQUEST["split"] == "file":
                test = self.add_collector(file)["id"]
            else:
                self.tests[test] = dict(names_of(test), id=test, group=file, tags=sorted({mark.name for mark in own}))
            keys[test] = file if file in whole or mode == "loadfile" else test
            if mode == "loadscope" and file not in whole:
                keys[test] = test.partition("[")[0].rpartition("::")[0] or file
            if self.mode == "loadgroup":
                groups = [mark for mark in own if mark.name == "xdist_group"]
                names = [mark.args[0] if mark.args else mark.kwargs.get("name", "default") for mark in groups]
                units.join([keys[test], *("@%s" % name for name in names)])
        joined = set(units.parents.values())
        for test, key in keys.items():
            if units.find(key) != test or test in joined:
                self.tests[test]["unit"] = units.find(key)

    def mode_of(self, config: pytest.Config) -> str:
        # Two workers must not update the same file.
        if REQUEST["split"] == "file" or REQUEST["updates"] or getattr(config.option, "update_snapshots", False):
            return "loadfile"
        if REQUEST["split"] == "test":
            return "load"
        schedulers = config.hook.pytest_xdist_make_scheduler.get_hookimpls() if self.mode else []
        is_known = self.mode in ("load", "worksteal", "loadscope", "loadgroup") and not schedulers
        return self.mode if is_known else "loadfile"

    def relate(self, config: pytest.Config, marks: dict[pytest.Item, list[pytest.Mark]]) -> tuple[Units, set[str]]:
        """Joins the files whose tests refer to each other. Also returns the files that must stay whole."""
        units = Units()
        modules = {group_of(item): getattr(item.getparent(pytest.Module), "_obj", None) for item in marks}
        related = [(group_of(item), mark) for item, own in marks.items() for mark in own if mark.name in RELATIONS]
        providers: dict[object, set[str]] = {}
        for file, mark in related:
            if "name" in mark.kwargs:
                providers.setdefault(mark.kwargs["name"], set()).add(file)
        whole = {file for file, _ in related}
        for file, mark in related:
            if mark.name == "dependency" and mark.kwargs.get("scope", "module") in ("module", "class"):
                continue
            lists = [mark.kwargs.get(key) for key in ("depends", "on", "before", "after")]
            files = {file}
            for name in strings_in(lists):
                path = "/" + name.partition("::")[0]
                files |= providers.get(name, set()) | {other for other in modules if ("/" + other).endswith(path)}
            whole |= files
            has_index = mark.name in ("order", "run") and (mark.args or mark.kwargs.keys() & {"index", "order"})
            is_global = has_index and getattr(config.option, "order_scope", None) not in ("module", "class")
            units.join(files | {ORDERED} if is_global else files)
        is_everywhere = any(map(imports_dependency, config.pluginmanager.get_plugins()))
        callers = {file for file, module in modules.items() if is_everywhere or imports_dependency(module)}
        if callers:
            is_automatic = config.getini("automark_dependency") in (True, "true", "True", "yes", "1")
            callers |= set(modules) if is_automatic else {file for file, mark in related if mark.name == "dependency"}
            units.join(callers | {DEPENDENT})
        return units, whole | callers

    def finish(self, status: int) -> int:
        """Errors of collection are tests, and checks of the whole run say nothing about a run without tests."""
        is_empty = status == pytest.ExitCode.NO_TESTS_COLLECTED
        if status in (pytest.ExitCode.INTERRUPTED, pytest.ExitCode.INTERNAL_ERROR, pytest.ExitCode.USAGE_ERROR):
            return status
        emit("list", tests=[] if is_empty else list(self.tests.values()))
        return status if is_empty or not self.tests else pytest.ExitCode.OK
