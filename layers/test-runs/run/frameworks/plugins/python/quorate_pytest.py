"""The plugin for pytest. It registers the classes for the kind of step, and takes the place of xdist."""

from __future__ import annotations

import gc
import os
import shutil
import sys
import tempfile
from argparse import ArgumentTypeError, Namespace
from typing import Any

import pytest
from quorate_batch import Selector
from quorate_cases import OUTPUT_FOLDER, HookWrapper, Observer
from quorate_coverage import Conclusion, CoveragePart
from quorate_coverage_data import export_coverage_run
from quorate_hooks import INNER_HOOKS, session_hooks
from quorate_listing import JUDGING_HOOK, asks_for_one_process, xdist_mode
from quorate_remarks import Remarks
from quorate_step import (
    IN,
    IS_FOLLOWED,
    IS_IN_PLACE,
    IS_LAST_STEP,
    IS_ONE_UNIT,
    LCOV,
    LEAVES_STOP_TO_FRAMEWORK,
    NEEDS_LIST,
    PROJECT,
    REQUEST,
    RETURNS_COVERAGE,
    STEP,
    WORKER,
    emit,
    hide_plugins,
    limit_failures,
    note,
)

TESTED_VERSIONS = ("7.", "8.", "9.")
COLLECTION_THRESHOLD = 500_000
WORKERS = os.environ.get("QUORATE_TEST_WORKERS", "1")
# Other code takes `workerinput` as the sign that a controller does the rest, so only these fixtures see it.
WORKER_FIXTURES = ("testrun_uid", "django_db_modify_db_settings_xdist_suffix")

hide_plugins()
if STEP == "list" and not pytest.__version__.startswith(TESTED_VERSIONS):
    note("pytest %s is not tested" % pytest.__version__)
    sys.exit()


def report_of_batch() -> dict[str, str]:
    """Returns the report that pytest-cov writes for a batch. Old versions of that plugin do not know LCOV."""
    plugin: Any = sys.modules.get("pytest_cov.plugin")
    try:
        if plugin is not None:
            plugin.validate_report("lcov")
    except ArgumentTypeError:
        return {"xml": LCOV + ".xml"}
    return {"lcov": LCOV}


def may_be_read_later(folder: str) -> bool:
    """Returns whether a script's later steps may read a folder that no other worker shares."""
    return IS_IN_PLACE or bool(IS_FOLLOWED and os.path.abspath(folder).startswith(PROJECT))


def fix_seeds(options: Namespace) -> None:
    """Gives all processes one order, because a retry in another would hide a failure that shuffling has found."""
    if getattr(options, "randomly_seed", None) == "default":
        options.randomly_seed = REQUEST["seed"]
    if str(getattr(options, "random_order_seed", None)).startswith("default:"):
        options.random_order_seed = "default:%d" % REQUEST["seed"]


def override_observed(options: Namespace) -> None:
    """Changes only what a session in its place in a script needs for its retries and to return its coverage."""
    if "seed" in REQUEST:
        fix_seeds(options)
    if RETURNS_COVERAGE and hasattr(options, "cov_report"):
        # Without a report of the user's, pytest-cov prints one.
        options.cov_report = {**report_of_batch(), **(options.cov_report or {"term": None})}


def override(options: Namespace) -> None:
    """Changes the user's options of pytest and its plugins to what this step needs."""
    values: dict[str, Any] = dict(numprocesses=0, dist="no", distload=False, tx=[], looponfail=False, usepdb=False)
    if not (IS_LAST_STEP and IS_FOLLOWED):
        values.update(no_cov_on_fail=False, cov_report={"term": None} if IS_LAST_STEP else report_of_batch())
    if IS_LAST_STEP:
        # A session without tests must not replace the reports of those that have run.
        values.update(xmlpath=None, htmlpath=None, json_report=False, report_log=None)
    if xdist_mode(options) or not LEAVES_STOP_TO_FRAMEWORK:
        # The run stops after the retries of a failure, and a unit must not be cut in two.
        values.update(maxfail=0)
    # Tests that see these variables may skip themselves, and plugins leave their checks to the controller of xdist.
    if xdist_mode(options) and not IS_ONE_UNIT:
        for name in sys.modules.keys() & {"xdist", "xdist.plugin"}:
            sys.modules[name].get_xdist_worker_id = lambda request_or_session: WORKER
        os.environ.update(
            PYTEST_XDIST_WORKER=WORKER, PYTEST_XDIST_WORKER_COUNT=WORKERS, PYTEST_XDIST_TESTRUNUID=REQUEST["run"]
        )
    fix_seeds(options)
    vars(options).update({name: value for name, value in values.items() if hasattr(options, name)})


def end_listing_for_hooks(config: pytest.Config) -> None:
    """Ends a listing before its session has had any effect, if a hook makes the command run whole."""
    if STEP == "list" and not NEEDS_LIST:
        for hook in session_hooks(config, INNER_HOOKS):
            note(JUDGING_HOOK % hook)
            sys.exit()


@pytest.hookimpl(hookwrapper=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> HookWrapper:
    # pytest-cov starts here, with an earlier copy of the options.
    if STEP == "observe":
        override_observed(early_config.known_args_namespace)
    else:
        override(early_config.known_args_namespace)
        is_merged_later = getattr(early_config.known_args_namespace, "cov_source", None) and not IS_LAST_STEP
        if is_merged_later or not IS_FOLLOWED:
            os.environ["COVERAGE_FILE"] = os.path.join(IN, ".coverage")
    yield


@pytest.hookimpl(hookwrapper=True)
def pytest_cmdline_main(config: pytest.Config) -> HookWrapper:
    register = config.pluginmanager.register
    if STEP == "observe":
        override_observed(config.option)
        export_coverage_run()
        register(Observer(config))
        yield
        return
    end_listing_for_hooks(config)
    mode = xdist_mode(config.option)
    selector = Selector(mode, asks_for_one_process(config.option))
    limit_failures(config.option.maxfail)
    override(config.option)
    register(Worker(config, mode))
    for plugin in [Conclusion()] if IS_LAST_STEP else [CoveragePart(), Remarks(), selector]:
        register(plugin)
    outcome = yield
    # If the session has only listed, the exit code that plugins give it for running nothing must not count.
    if selector.has_only_listed and outcome.excinfo is None:
        outcome.force_result(pytest.ExitCode.OK)
    elif selector.failures and (outcome.excinfo or outcome.get_result()):
        emit("error", text="pytest fails the session for another reason than its failed tests")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> HookWrapper:
    report = (yield).get_result()
    folder = (getattr(item, "funcargs", None) or {}).get("output_path")
    if isinstance(folder, str):
        setattr(report, OUTPUT_FOLDER, folder)


class Worker:
    """Gives this process the identity of a worker of xdist, while it keeps the duties of a whole run."""

    def __init__(self, config: pytest.Config, mode: str | None) -> None:
        self.config = config
        self.mode = mode
        basetemp = config.option.basetemp
        if basetemp and not IS_LAST_STEP and may_be_read_later(basetemp):
            if mode:
                # pytest does not empty the parent of its folder, but the controller of xdist would have.
                shutil.rmtree(basetemp, ignore_errors=True)
                os.makedirs(basetemp, exist_ok=True)
                config.option.basetemp = os.path.join(basetemp, "popen-" + WORKER)
        elif basetemp or mode or ("xdist" in sys.modules and not IS_IN_PLACE):
            # Workers of xdist share files in the parent of their temporary folder, which must not outlive the run.
            parent = tempfile.mkdtemp(prefix="pytest-")
            config.option.basetemp = os.path.join(parent, WORKER)
            config.add_cleanup(lambda: shutil.rmtree(parent, ignore_errors=True))

    def pytest_configure(self) -> None:
        # A conftest.py may have turned xdist on.
        if getattr(self.config.option, "tx", None):
            self.config.option.tx = []

    @pytest.hookimpl(tryfirst=True)
    def pytest_sessionfinish(self) -> None:
        # syrupy would report or remove the snapshots of the tests that this process has not run.
        if hasattr(self.config.option, "warn_unused_snapshots") and (REQUEST["excluded"] or STEP != "batch"):
            vars(self.config.option).update(warn_unused_snapshots=True, update_snapshots=False)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_fixture_setup(self, fixturedef: Any) -> HookWrapper:
        # In a script, pytest-django must use the database that the other steps know, unless xdist would not either.
        names = (*WORKER_FIXTURES, "worker_id") if self.mode else () if IS_IN_PLACE else WORKER_FIXTURES
        is_shown = fixturedef.argname in names
        if is_shown:
            self.config.workerinput = dict(workerid=WORKER, workercount=int(WORKERS), testrunuid=REQUEST["run"])
        yield
        if is_shown:
            vars(self.config).pop("workerinput", None)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_collection(self) -> HookWrapper:
        # Collecting creates many objects and little garbage. Looking for garbage would take a quarter of its time.
        thresholds = gc.get_threshold()
        gc.set_threshold(COLLECTION_THRESHOLD)
        yield
        if gc.get_threshold()[0] == COLLECTION_THRESHOLD:
            gc.set_threshold(*thresholds)
