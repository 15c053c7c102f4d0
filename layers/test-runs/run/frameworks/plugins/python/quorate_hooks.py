"""Finds the hooks that may judge a session, and must therefore see all of its tests."""

from __future__ import annotations

import inspect
import re
from typing import Any, Iterator

import pytest

LAST_HOOKS = ("sessionfinish", "terminal_summary", "unconfigure")
INNER_HOOKS = ("runtestloop", *LAST_HOOKS)
SESSION_HOOKS = ("cmdline_main", *INNER_HOOKS)
# The session hooks of these plugins only report or clean up, or their checks are handled elsewhere. No observation can
# replace this list: a hook that limits a sum over all tests does nothing in the listing, and nothing in any batch.
KNOWN_PLUGINS = re.compile(
    r"(_pytest|quorate_\w+|xdist|syrupy|inline_snapshot|_hypothesis_pytestplugin|flaky|pyfakefs|xprocess|allure_pytest"
    r"|pytest_(asyncio|benchmark|cov|django|html|jsonreport|mock|playwright|pretty|recording|rerunfailures|retry"
    r"|metadata|randomly|subtests|sugar|timeout))\b"
)


def session_hooks(config: pytest.Config, names: tuple[str, ...] = SESSION_HOOKS) -> Iterator[str]:
    """Yields names such as `pytest_sessionfinish of conftest`."""
    for name, module, _ in unknown_hooks(config, names):
        yield "pytest_%s of %s" % (name, module)


def spare_hooks(session: pytest.Session) -> None:
    """Keeps the hooks from taking a session that has only listed its tests for one that has passed."""
    manager = session.config.pluginmanager
    plugins = {hook.plugin_name: hook.plugin for _, _, hook in unknown_hooks(session.config, LAST_HOOKS)}
    for plugin in plugins.values():
        # A plugin that has started something must get to end it.
        if hasattr(plugin, "pytest_sessionstart") or hasattr(plugin, "pytest_configure"):
            session.testsfailed = 1
        else:
            manager.unregister(plugin)


def unknown_hooks(config: pytest.Config, names: tuple[str, ...]) -> Iterator[tuple[str, str, Any]]:
    for name in names:
        for hook in getattr(config.hook, "pytest_" + name).get_hookimpls():
            module = getattr(hook.function, "__module__", None) or hook.plugin_name
            is_known = KNOWN_PLUGINS.match(module) and not module.endswith("conftest")
            if not (is_known or (name == "cmdline_main" and has_returned(hook))):
                yield name, module, hook


def has_returned(hook: Any) -> bool:
    """Returns whether a `pytest_cmdline_main` is no longer on the stack.

    Such a hook has left the session to pytest, and sees no test.
    """
    if hook.hookwrapper or getattr(hook, "wrapper", False):
        return False
    code, frame = getattr(hook.function, "__code__", None), inspect.currentframe()
    while frame is not None and frame.f_code is not code:
        frame = frame.f_back
    return code is not None and frame is None
