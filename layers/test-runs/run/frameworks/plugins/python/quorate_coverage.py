"""Handles the threshold and the reports of pytest-cov. Batches only save their data, and the last step merges it."""

from __future__ import annotations

import itertools
from typing import Any

import pytest
from quorate_cases import HookWrapper
from quorate_coverage_data import conclude_coverage_run, restore, save
from quorate_step import IS_FOLLOWED, STEP, create, note

# A script may start pytest several times, and each run has its own threshold.
PART = "final-%d.json" % next(number for number in itertools.count() if create("run-%d" % number))


def coverage_of(config: pytest.Config) -> Any:
    plugin = config.pluginmanager.get_plugin("_cov")
    return plugin if plugin is not None and plugin.cov_controller is not None else None


class CoveragePart:
    """Turns off the threshold in a batch, and saves the batch's data for the last step."""

    @pytest.hookimpl(hookwrapper=True, tryfirst=True)
    def pytest_runtestloop(self, session: pytest.Session) -> HookWrapper:
        plugin = coverage_of(session.config)
        has_threshold = plugin is not None and bool(plugin.options.cov_fail_under)
        if has_threshold:
            plugin.options.cov_fail_under = 0
        yield
        if has_threshold or (plugin is not None and IS_FOLLOWED):
            save(plugin.cov_controller.cov, PART)


class Conclusion:
    """Gives pytest-cov the data of all batches. The session runs no test, so only the threshold can fail it."""

    @pytest.hookimpl(trylast=True)
    def pytest_configure(self, config: pytest.Config) -> None:
        # The project's hooks for a session may clean up what the tests have left for the later steps of a script.
        for plugin in config.pluginmanager.get_plugins() if IS_FOLLOWED else []:
            if str(getattr(plugin, "__file__", "")).endswith("conftest.py"):
                config.pluginmanager.unregister(plugin)

    @pytest.hookimpl(tryfirst=True)
    def pytest_collection(self, session: pytest.Session) -> bool:
        session.items, session.testscollected = [], 1
        return True

    @pytest.hookimpl(hookwrapper=True, tryfirst=True)
    def pytest_runtestloop(self, session: pytest.Session) -> HookWrapper:
        plugin = coverage_of(session.config)
        if plugin is None:
            conclude_coverage_run()
        else:
            restore(plugin.cov_controller.cov, PART)
            if STEP == "report":
                plugin.options.cov_fail_under = 0
        yield
        if plugin is not None and session.testsfailed:
            total, threshold = plugin.cov_total, plugin.options.cov_fail_under
            note("the coverage of %.2f%% is below the threshold of %g%%" % (total, threshold))
