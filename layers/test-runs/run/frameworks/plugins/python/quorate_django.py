"""Lets Django's command `test` run only the tests of one batch, with databases of its own."""

from __future__ import annotations

import atexit
import os
import shutil
import sys
from typing import Any, Iterator

import django
from django.conf import settings
from django.core.management.commands.test import Command
from django.db import connections
from django.test.runner import DiscoverRunner
from django.test.utils import get_runner
from quorate_coverage_data import conclude_coverage_run
from quorate_step import (
    IN,
    IS_IN_PLACE,
    IS_LAST_STEP,
    LEAVES_STOP_TO_FRAMEWORK,
    REQUEST,
    STOPS_BY_RUNNING_WHOLE,
    STOPS_EARLY,
    WORKER,
    create,
    exists,
    hide_plugins,
    limit_failures,
    note,
)
from quorate_unittest import Batch, id_of, partition, select_from

# A runner that replaces one of these may run other tests, use other databases, or judge the run as a whole.
RUNNER_PARTS = ("run_tests", "run_suite", "suite_result", "test_runner", "get_resultclass", "setup_databases")
execute = Command.execute


def reasons_to_run_whole(command: Command, runner: type, options: dict[str, Any]) -> Iterator[str]:
    if not (3, 2) <= django.VERSION < (7,):
        yield "Django %s is not tested" % django.get_version()
    if type(command) is not Command:
        yield "%s replaces the command `test`" % type(command).__module__
    for name in RUNNER_PARTS:
        if getattr(runner, name, None) is not getattr(DiscoverRunner, name):
            yield "the runner %s has its own %s" % (runner.__name__, name)
    for connection in connections.all():
        # The vendor is unknown if the project has no database.
        if connection.vendor not in ("sqlite", "postgresql", "mysql", "unknown"):
            yield "workers cannot have their own databases in %s" % connection.display_name
    if options.get("failfast") and STOPS_BY_RUNNING_WHOLE:
        yield STOPS_EARLY


def rename_databases() -> None:
    # Other steps of a script may fill or read the database.
    if IS_IN_PLACE:
        return
    # Two aliases may share their settings, so all names are read first.
    for test, name in [(one.settings_dict["TEST"], shared_name(one)) for one in connections.all()]:
        if name:
            test["NAME"] = "%s_%s" % (name, WORKER)


def shared_name(connection: Any) -> str | None:
    """Returns the name of the connection's test database, or None if that exists only in this process."""
    name = connection.settings_dict["TEST"]["NAME"]
    if connection.vendor == "sqlite":
        return None if not name or connection.creation.is_in_memory_db(name) else name
    return name or "test_%s" % connection.settings_dict["NAME"]


def ancestors() -> Iterator[int]:
    """Yields the ids of the processes above this one. Without /proc, only the parent is known."""
    pid = os.getppid()
    while pid > 0:
        yield pid
        try:
            with open("/proc/%d/stat" % pid, "rb") as stat:
                pid = int(stat.read().rpartition(b")")[2].split()[1])
        except OSError:
            return


def execute_selected(command: Command, *labels: str, **options: Any) -> Any:
    Command.execute = execute
    hide_plugins()
    # The settings load before the plugins are hidden, so a test can start Django with a copy of our variables.
    if any(exists(IN + "/running-%d" % pid) for pid in ancestors()):
        return execute(command, *labels, **options)
    mark = "running-%d" % os.getpid()
    create(mark)
    atexit.register(shutil.rmtree, IN + "/" + mark, ignore_errors=True)
    if IS_LAST_STEP:
        conclude_coverage_run()
        sys.exit()
    runner = get_runner(settings, options["testrunner"])
    for reason in reasons_to_run_whole(command, runner, options):
        note(reason)
        sys.exit()
    limit_failures(options.get("failfast"))

    class Runner(runner):
        def build_suite(self, *args: Any, **named: Any) -> Any:
            self.parallel = 0
            # Django would prompt before replacing a database that a stopped batch has left. In its place in a script,
            # the database has the user's name, and is not ours to replace.
            self.interactive = self.interactive and IS_IN_PLACE
            self.failfast = bool(options.get("failfast") and LEAVES_STOP_TO_FRAMEWORK)
            suite = super().build_suite(*args, **named)
            self.selection = select_from(suite)
            rename_databases()
            # Return the whole suite, not the selection, so that Django sets up every test database. Otherwise a plain
            # TestCase could query the real database.
            return suite

        def run_suite(self, suite: Any, **named: Any) -> Any:
            if self.selection is not None:
                # A single part keeps Django's order, in which the tests that flush the database come last.
                parts = partition(suite, lambda test: 0 if id_of(test) in self.selection.unit_of else None)
                suite = Batch(parts, self.selection)
            return super().run_suite(suite, **named)

    # Django imports the runner by its name.
    globals().update(Runner=Runner)
    if options.get("shuffle", False) is None:
        options.update(shuffle=REQUEST["seed"])
    return execute(command, *labels, **dict(options, testrunner=__name__ + ".Runner"))


def attach() -> None:
    Command.execute = execute_selected
