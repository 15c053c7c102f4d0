"""Lets a session of xdist run as it would alone, in its place in a script. It is listed and retried as one test."""

from __future__ import annotations

import sys

import pytest
from quorate_cases import HookWrapper, Observer
from quorate_step import Fields, emit, now, select

TEST = "pytest with xdist"


class XdistSession(Observer):
    def __init__(self, config: pytest.Config) -> None:
        """Waits for the batch. A process that only lists ends here, before the session has had any effect."""
        super().__init__(config)
        selection = select([dict(id=TEST, suite=TEST, name=None, group=TEST)])
        if selection is None or not selection.claim(0):
            sys.exit()
        self.cases: list[Fields] = []
        self.began = now()
        emit("start", test=TEST)

    def add(self, cases: list[Fields]) -> None:
        self.cases += cases

    @pytest.hookimpl(hookwrapper=True)
    def pytest_sessionfinish(self) -> HookWrapper:
        yield
        emit("end", test=TEST, ms=1000 * (now() - self.began), cases=self.cases)
