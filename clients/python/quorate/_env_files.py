"""Warns about uploads of `.env` files that their owner keeps out of git, and which therefore likely hold secrets."""

from __future__ import annotations

import itertools
import logging
import os
import re
import subprocess
from collections.abc import Iterable
from pathlib import Path

ENV_FILE = re.compile(r"\.env(\..+|rc)?|.+\.env")
# git is started once for each file, because each may be in another repository.
CHECKED_FILES = 100
GIT_SECONDS = 10
# git sets these variables for its hooks, where they would override the repository of each file.
LOCATION_VARIABLES = ("GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE")

log = logging.getLogger("quorate")


def warn_about_env_files(files: Iterable[Path]) -> None:
    candidates = sorted((file for file in files if ENV_FILE.fullmatch(file.name)), key=lambda file: len(file.parts))
    for file in filter(_is_ignored_by_git, itertools.islice(candidates, CHECKED_FILES)):
        log.warning("%s is uploaded although git ignores it; if it holds secrets, add it to `ignore`", file)


def _is_ignored_by_git(file: Path) -> bool:
    # A repository's configuration can name any program as its monitor, which git would start.
    command = ["git", "-c", "core.fsmonitor=", "check-ignore", "--quiet", "--", f"./{file.name}"]
    env = {name: value for name, value in os.environ.items() if name not in LOCATION_VARIABLES}
    try:
        done = subprocess.run(command, cwd=file.parent, env=env, input=b"", capture_output=True, timeout=GIT_SECONDS)
    except (OSError, subprocess.TimeoutExpired):
        # The upload does not need git.
        return False
    return done.returncode == 0
