"""Decides whether a session of pytest can be divided, and which of its tests stay together."""

from __future__ import annotations

import sys
from argparse import Namespace
from collections import Counter
from inspect import getattr_static
from pathlib import Path
from typing import Iterator

import pytest
from quorate_cases import group_of, id_of, names_of
from quorate_hooks import session_hooks
from quorate_step import IS_FOLLOWED, REQUEST, SPLIT, STOPS_BY_RUNNING_WHOLE, STOPS_EARLY, Fields, function_of

# The markers of pytest-dependency, pytest-depends, pytest-order and pytest-ordering.
RELATIONS = ("dependency", "depends", "order", "run")
RELATED = "<related>"
GROUP = "xdist_group"
JUDGING_HOOK = "%s may judge the whole session; --split file divides it"
# The flags with which known plugins need the whole session, by the names of their options.
SESSION_OPTIONS = {
    "lf": "--last-failed",
    "stepwise": "--stepwise",
    "update_snapshots": "--snapshot-update",
    "testmon": "--testmon",
    "max_warnings": "--max-warnings",
    "session_timeout": "--session-timeout",
}


def is_set(config: pytest.Config, name: str) -> bool:
    try:
        configured = config.getini(name)
    except ValueError:
        configured = None
    return any(str(value) not in ("None", "False", "") for value in (config.getoption(name, None), configured))


def reasons_to_run_whole(config: pytest.Config, mode: str | None) -> Iterator[str]:
    if config.option.collectonly:
        yield "--collect-only runs no test"
    if mode == "each":
        yield "xdist runs every test in each of its processes"
    if {"trim", "review"} & set((config.getoption("inline_snapshot", None) or "").split(",")):
        yield "inline-snapshot needs the whole session"
    if config.option.maxfail and STOPS_BY_RUNNING_WHOLE:
        yield STOPS_EARLY


def reasons_for_one_process(session: pytest.Session, mode: str | None, is_serial: bool) -> Iterator[str]:
    config = session.config
    if is_serial and not REQUEST["hasConsent"]:
        yield "-n limits its tests to one process; --workers N divides it"
    yield from ("%s needs the whole session" % flag for name, flag in SESSION_OPTIONS.items() if is_set(config, name))
    # Only in a script does the last step add the data of the batches to that of earlier sessions.
    if is_set(config, "cov_append") and not IS_FOLLOWED:
        yield "--cov-append needs the whole session"
    paths = {item.path for item in session.items}
    # A test may also request the fixture while it runs.
    has_snapshots = ("snapshot" in getattr(item, "fixturenames", ()) for item in session.items)
    has_folders = ((folder / "__snapshots__").exists() for folder in {path.parent for path in paths})
    if config.getoption("warn_unused_snapshots", None) is False and (any(has_snapshots) or any(has_folders)):
        yield "syrupy fails a session with unused snapshots; --snapshot-warn-unused allows dividing it"
    if mode is None and reads_worker_name(session):
        yield "its tests ask for the name of a worker of xdist; -n divides it"
    if SPLIT != "file":
        yield from (JUDGING_HOOK % hook for hook in session_hooks(config))


def reads_worker_name(session: pytest.Session) -> bool:
    """Returns whether the tests ask for the name of their worker of xdist.

    Without -n, workers have no names, so such tests would share the databases and ports that they name after them.
    """
    files = {str(getattr_static(module, "__file__", "")) for module in list(sys.modules.values())}
    own = (Path(file) for file in files if file.startswith(str(session.config.rootpath)) and "-packages/" not in file)
    has_fixture = any("worker_id" in getattr(item, "fixturenames", ()) for item in session.items)
    return has_fixture or any(b"xdist_worker" in path.read_bytes().lower() for path in own if path.is_file())


def xdist_mode(options: Namespace) -> str | None:
    """Returns how xdist would distribute the tests, or None if it is off."""
    given = vars(options)
    processes = given.get("numprocesses")
    mode = "load" if given.get("distload") else given.get("dist", "no")
    if processes == 0 or not (processes or (given.get("tx") and mode != "no")):
        return None
    if 1 in (processes, given.get("maxprocesses")):
        return "loadfile"
    return "load" if mode == "no" else mode


def asks_for_one_process(options: Namespace) -> bool:
    """Returns whether the options of xdist ask for one test at a time."""
    return vars(options).get("numprocesses") in (0, 1) or vars(options).get("maxprocesses") == 1


def imports_dependency(module: object) -> bool:
    """Returns whether a module can call `depends` of pytest-dependency, whose arguments are known only at run time."""
    plugin = sys.modules.get("pytest_dependency")
    values = getattr(module, "__dict__", {}).values() if plugin and module is not plugin else ()
    return any(value is plugin or value is plugin.depends for value in values)


def test_of(node_id: str) -> str:
    return node_id.partition("::")[0] if SPLIT == "file" else node_id


def listed_collector(node_id: str) -> Fields:
    suite = ".".join(filter(None, names_of(test_of(node_id)).values()))
    return dict(id=test_of(node_id), suite=suite, name=None, group=node_id.partition("::")[0])


def listed_items(config: pytest.Config, items: list[pytest.Item], xdist: str | None) -> dict[str, Fields]:
    mode = mode_of(config, xdist)
    marks = {item: list(item.iter_markers()) for item in items}
    whole, related = relate(config, marks)
    groups = {item: xdist_groups(item) for item in items} if xdist == "loadgroup" else {}
    if any(len(own) > 1 or mode == "loadfile" or group_of(item) in whole for item, own in groups.items() if own):
        # Such a test connects its group with other tests.
        related |= {group_of(item) for item, own in groups.items() if own}
    tests = {}
    positions = Counter()
    for item, own in marks.items():
        test = test_of(id_of(item))
        file = group_of(item)
        if SPLIT == "file":
            tests[test] = listed_collector(test)
        else:
            tests[test] = dict(names_of(test), id=test, group=file, tags=sorted({mark.name for mark in own}))
        function = function_of(test)
        positions[function] += 1
        if file in related:
            unit = RELATED
        elif file in whole or mode == "loadfile":
            unit = file
        elif groups.get(item):
            unit = "@%s" % groups[item].pop()
        elif mode == "loadscope":
            unit = function.rpartition("::")[0] or file
        else:
            # The position of a parameter is the same in every process, even if its id is not.
            unit = test if test == function else "%s[#%d]" % (function, positions[function])
        if unit != test:
            tests[test]["unit"] = unit
    return tests


def xdist_groups(item: pytest.Item) -> set[str]:
    return {str(one.args[0] if one.args else one.kwargs.get("name", "default")) for one in item.iter_markers(GROUP)}


def mode_of(config: pytest.Config, xdist: str | None) -> str:
    # Two workers must not update the same file.
    if SPLIT == "file" or REQUEST["updates"]:
        return "loadfile"
    if SPLIT == "test":
        return "load"
    schedulers = config.hook.pytest_xdist_make_scheduler.get_hookimpls() if xdist else []
    return xdist if xdist in ("load", "worksteal", "loadscope", "loadgroup") and not schedulers else "loadfile"


def relate(config: pytest.Config, marks: dict[pytest.Item, list[pytest.Mark]]) -> tuple[set[str], set[str]]:
    """Returns the files whose tests refer to each other, and those that may be connected with other files."""
    modules = {group_of(item): getattr(item, "module", None) for item in marks}
    relations = [(group_of(item), mark) for item, own in marks.items() for mark in own if mark.name in RELATIONS]
    marked = {file for file, _ in relations}
    is_everywhere = any(map(imports_dependency, config.pluginmanager.get_plugins()))
    callers = {file for file, module in modules.items() if is_everywhere or imports_dependency(module)}
    if callers and config.getini("automark_dependency") in (True, "true", "True", "yes", "1"):
        return marked, set(modules)
    arguments = " ".join(str(mark.kwargs) for _, mark in relations if may_cross_files(config, mark))
    named = {file for file in modules if file.rpartition("/")[2] in arguments}
    return marked, (marked | named | callers if arguments or callers else set())


def may_cross_files(config: pytest.Config, mark: pytest.Mark) -> bool:
    scope = config.getoption("order_scope", None) if mark.name == "order" else None
    return (mark.kwargs.get("scope", "module") if mark.name == "dependency" else scope) not in ("module", "class")
