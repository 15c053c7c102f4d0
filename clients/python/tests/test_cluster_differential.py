"""Compares the executor with `ProcessPoolExecutor`. This needs a cluster, as the tests in test_cluster.py do."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from executor_scenarios import SCENARIOS


def observe(kind: str, folder: Path) -> list[object]:
    program = shutil.copy(Path(__file__).with_name("executor_scenarios.py"), folder)
    output = subprocess.check_output([sys.executable, "-B", program, kind], text=True)
    return [json.loads(line) for line in output.splitlines()]


@pytest.fixture(scope="module")
def expected(tmp_path_factory: pytest.TempPathFactory) -> list[object]:
    observations = observe("standard", tmp_path_factory.mktemp("standard"))
    assert len(observations) == len(SCENARIOS) + 1
    return observations


@pytest.mark.parametrize("kind", ["default", "reuse", "jobs"])
def test_a_program_observes_the_same(kind: str, expected: list[object], tmp_path: Path) -> None:
    assert observe(kind, tmp_path) == expected
