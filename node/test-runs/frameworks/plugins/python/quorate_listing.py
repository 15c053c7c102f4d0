"""Decides whether a session of pytest can be divided, and which of its tests stay together."""

from __future__ import annotations

import sys
from argparse import Namespace
from typing import Iterable, Iterator

import pytest
from quorate_cases import group_of, id_of, names_of
from quorate_step import REQUEST, SPLIT, STOPS_EARLY, Fields, function_of

# The markers of pytest-dependency, pytest-depends, pytest-order and pytest-ordering.
RELATIONS = ("dependency", "depends", "order", "run")
ORDERED, DEPENDENT = "<ordered>", "<dependent>"
KNOWN_PLUGINS = ("_pytest", "syrupy", "xdist", "pytest_rerunfailures", "pytest_cov", "inline_snapshot")
# Their flags, by the names of the options.
WHOLE_OPTIONS = {
    "collectonly": "--collect-only",
    "lf": "--last-failed",
    "stepwise": "--stepwise",
    "testmon": "--testmon",
    "cov_append": "--cov-append",
    "max_warnings": "--max-warnings",
    "session_timeout": "--session-timeout",
}


def is_set(config: pytest.Config, name: str) -> bool:
    try:
        configured = config.getini(name)
    except ValueError:
        configured = None
    return any(str(value) not in ("None", "False", "") for value in (config.getoption(name, None), configured))


def reasons_to_run_whole(session: pytest.Session, mode: str | None) -> Iterator[str]:
    config, options = session.config, vars(session.config.option)
    yield from ("%s needs the whole session" % flag for name, flag in WHOLE_OPTIONS.items() if is_set(config, name))
    if mode == "each":
        yield "xdist runs every test in each of its processes"
    if {"trim", "review"} & set((options.get("inline_snapshot") or "").split(",")):
        yield "inline-snapshot needs the whole session"
    if options.get("update_snapshots"):
        yield "syrupy removes the snapshots that a session has not used"
    # A test may also request the fixture while it runs.
    has_snapshots = ("snapshot" in getattr(item, "fixturenames", ()) for item in session.items)
    has_folders = ((folder / "__snapshots__").exists() for folder in {item.path.parent for item in session.items})
    if options.get("warn_unused_snapshots") is False and (any(has_snapshots) or any(has_folders)):
        yield "syrupy fails a session with unused snapshots; --snapshot-warn-unused allows dividing it"
    if config.option.maxfail:
        yield STOPS_EARLY
    if not SPLIT:
        yield from ("%s may judge the whole session; --split file divides it" % one for one in session_hooks(config))


def session_hooks(config: pytest.Config) -> Iterator[str]:
    """The hooks that may fail a run because of all its tests together."""
    for name in ("pytest_runtestloop", "pytest_sessionfinish", "pytest_terminal_summary", "pytest_unconfigure"):
        for hook in getattr(config.hook, name).get_hookimpls():
            module, code = getattr(hook.function, "__module__", None) or "", getattr(hook.function, "__code__", None)
            if code is None or module.startswith("quorate_") or module.partition(".")[0] in KNOWN_PLUGINS:
                continue
            is_own = module.endswith("conftest") and name != "pytest_unconfigure"
            if is_own or {"exitstatus", "exit", "testsfailed", "SystemExit"} & set(code.co_names):
                yield "%s of %s" % (name, module)


def xdist_mode(options: Namespace) -> str | None:
    """How xdist would distribute the tests. None: it is off."""
    given = vars(options)
    processes, mode = given.get("numprocesses"), "load" if given.get("distload") else given.get("dist", "no")
    if processes == 0 or not (processes or (given.get("tx") and mode != "no")):
        return None
    if 1 in (processes, given.get("maxprocesses")):
        return "loadfile"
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


def test_of(node_id: str) -> str:
    return node_id.partition("::")[0] if SPLIT == "file" else node_id


def listed_collector(node_id: str) -> Fields:
    suite = ".".join(filter(None, names_of(test_of(node_id)).values()))
    return dict(id=test_of(node_id), suite=suite, name=None, group=node_id.partition("::")[0])


def listed_items(config: pytest.Config, items: list[pytest.Item], xdist: str | None) -> dict[str, Fields]:
    mode = mode_of(config, xdist)
    marks = {item: list(item.iter_markers()) for item in items}
    units, whole = relate(config, marks)
    tests, keys = {}, {}
    for item, own in marks.items():
        test, file = test_of(id_of(item)), group_of(item)
        if SPLIT == "file":
            tests[test] = listed_collector(test)
        else:
            tests[test] = dict(names_of(test), id=test, group=file, tags=sorted({mark.name for mark in own}))
        keys[test] = file if file in whole or mode == "loadfile" else test
        if mode == "loadscope" and file not in whole:
            keys[test] = function_of(test).rpartition("::")[0] or file
        if xdist == "loadgroup":
            groups = [mark for mark in own if mark.name == "xdist_group"]
            names = [mark.args[0] if mark.args else mark.kwargs.get("name", "default") for mark in groups]
            units.join([keys[test], *("@%s" % name for name in names)])
    joined = set(units.parents.values())
    for test, key in keys.items():
        if units.find(key) != test or test in joined:
            tests[test]["unit"] = units.find(key)
    return tests


def mode_of(config: pytest.Config, xdist: str | None) -> str:
    # Two workers must not update the same file.
    if SPLIT == "file" or REQUEST["updates"]:
        return "loadfile"
    if SPLIT == "test":
        return "load"
    schedulers = config.hook.pytest_xdist_make_scheduler.get_hookimpls() if xdist else []
    return xdist if xdist in ("load", "worksteal", "loadscope", "loadgroup") and not schedulers else "loadfile"


def relate(config: pytest.Config, marks: dict[pytest.Item, list[pytest.Mark]]) -> tuple[Units, set[str]]:
    """Joins the files whose tests refer to each other. Also returns the files that must stay whole."""
    units = Units()
    modules = {group_of(item): getattr(item, "module", None) for item in marks}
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
