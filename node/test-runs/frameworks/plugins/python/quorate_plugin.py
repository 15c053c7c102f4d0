"""The plugin for pytest 7 or newer. It sets the options, and registers the class for the kind of step."""

from __future__ import annotations

import gc
import os
import sys
from argparse import Namespace
from typing import Any

import pytest
from quorate_batch import Batch
from quorate_cases import HookWrapper, Observer
from quorate_checks import Conclusion, Parts
from quorate_listing import Listing, xdist_mode
from quorate_step import IN, LCOV, REQUEST, export_coverage_run

STEP = REQUEST["step"]
COLLECTION_THRESHOLD = 500_000
WORKER = "gw%d" % (int(os.environ.get("QUORATE_TEST_WORKER", "1")) - 1)
WORKERS = os.environ.get("QUORATE_TEST_WORKERS", "1")
# Other code takes `workerinput` as the sign that a controller does the rest, so only these fixtures see it.
WORKER_FIXTURES = ("worker_id", "testrun_uid", "django_db_modify_db_settings_xdist_suffix")

# A pytest that a test or xdist starts must not load this plugin.
os.environ["PYTEST_PLUGINS"] = ",".join(one for one in os.environ["PYTEST_PLUGINS"].split(",") if one != __name__)
if STEP != "observe":
    os.environ.update(
        PYTEST_XDIST_WORKER=WORKER, PYTEST_XDIST_WORKER_COUNT=WORKERS, PYTEST_XDIST_TESTRUNUID=REQUEST["run"]
    )
if STEP == "batch":
    export_coverage_run()


def override(options: Namespace) -> None:
    values: dict[str, Any] = dict(numprocesses=0, dist="no", distload=False, tx=[], looponfail=False, usepdb=False)
    values.update(maxfail=0, stepwise=False, stepwise_skip=False, continue_on_collection_errors=True)
    values.update(xmlpath=None, htmlpath=None, report_log=None, json_report=False)
    if STEP == "list":
        values.update(collectonly=True, verbose=-2, no_cov=True)
    else:
        values.update(no_cov_on_fail=False, cov_report={"lcov": LCOV} if STEP == "batch" else {"term": None})
    if getattr(options, "basetemp", None):
        values.update(basetemp=os.path.join(IN, "temp"))
    if getattr(options, "randomly_seed", None) == "default":
        values.update(randomly_seed=REQUEST["seed"])
    if str(getattr(options, "random_order_seed", None)).startswith("default:"):
        values.update(random_order_seed="default:%d" % REQUEST["seed"])
    vars(options).update({name: value for name, value in values.items() if hasattr(options, name)})


@pytest.hookimpl(hookwrapper=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> HookWrapper:
    if STEP != "observe":
        # pytest-cov starts here, with an earlier copy of the options.
        override(early_config.known_args_namespace)
        os.environ["COVERAGE_FILE"] = os.path.join(IN, ".coverage")
        for name in sys.modules.keys() & {"xdist", "xdist.plugin"}:
            sys.modules[name].get_xdist_worker_id = lambda request_or_session: WORKER
    yield


@pytest.hookimpl(hookwrapper=True)
def pytest_cmdline_main(config: pytest.Config) -> HookWrapper:
    register = config.pluginmanager.register
    if STEP == "observe":
        register(Observer(config))
        yield
        return
    mode = xdist_mode(config.option)
    override(config.option)
    register(Worker(config, mode))
    step = Listing(mode) if STEP == "list" else Batch(config) if STEP == "batch" else Conclusion()
    register(step)
    if STEP == "batch":
        register(Parts(step, mode))
    outcome = yield
    if outcome.excinfo is None and not isinstance(step, Batch):
        outcome.force_result(step.finish(outcome.get_result()))


def remember_ignored_paths(config: Any) -> None:
    """pytest resolves the whole `collect_ignore` again for each file, which can take a fifth of the collection."""
    resolve, known = getattr(config, "_getconftest_pathlist", None), {}

    def resolve_once(name: str, path: object, **options: object) -> object:
        lists = [getattr(conftest, name, ()) for conftest in config.pluginmanager._conftest_plugins]
        key = (name, path, *(tuple(paths) for paths in lists if paths))
        if key not in known:
            known[key] = resolve(name, path, **options)
        return known[key]

    if resolve is not None:
        config._getconftest_pathlist = resolve_once


class Worker:
    """Gives this process the identity of a worker of xdist, while it keeps the duties of a whole run."""

    def __init__(self, config: pytest.Config, mode: str | None) -> None:
        self.config = config
        inline_snapshot = sys.modules.get("inline_snapshot.pytest_plugin")
        if inline_snapshot:
            # It would turn itself off because of the variables.
            inline_snapshot.xdist_running = lambda config: mode is not None

    def pytest_configure(self) -> None:
        # A conftest.py may have turned xdist on.
        if getattr(self.config.option, "tx", None):
            self.config.option.tx = []

    @pytest.hookimpl(trylast=True)
    def pytest_sessionstart(self) -> None:
        cache = getattr(self.config, "cache", None)
        if cache is not None:
            # Every batch must select by the results of the same earlier run, as for --lf.
            store = cache.set
            cache.set = lambda key, value: None if key.startswith("cache/") else store(key, value)
        # Workers of xdist share files in the parent of their temporary folder, which must not outlive the run.
        factory = getattr(self.config, "_tmp_path_factory", None)
        if factory is not None and STEP == "batch":
            factory._basetemp = factory.mktemp(WORKER, numbered=False)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_fixture_setup(self, fixturedef: Any) -> HookWrapper:
        is_shown = fixturedef.argname in WORKER_FIXTURES
        if is_shown:
            self.config.workerinput = dict(workerid=WORKER, workercount=int(WORKERS), testrunuid=REQUEST["run"])
        yield
        if is_shown:
            vars(self.config).pop("workerinput", None)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_collection(self) -> HookWrapper:
        remember_ignored_paths(self.config)
        # Collecting creates many objects and little garbage. Looking for garbage would take a quarter of its time.
        thresholds = gc.get_threshold()
        gc.set_threshold(COLLECTION_THRESHOLD)
        yield
        if gc.get_threshold()[0] == COLLECTION_THRESHOLD:
            gc.set_threshold(*thresholds)
