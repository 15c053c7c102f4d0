"""Runs the command line against a cluster."""

from __future__ import annotations

import json
import os
import subprocess
from dataclasses import dataclass, field, replace
from pathlib import Path

from .api import Api
from .releases import PROGRAM
from .report import TIMEOUT, Failed, Json

GIT_IDENTITY = {
    "GIT_CONFIG_GLOBAL": os.devnull,
    **{f"GIT_{role}_NAME": "Ada" for role in ("AUTHOR", "COMMITTER")},
    **{f"GIT_{role}_EMAIL": "ada@example.org" for role in ("AUTHOR", "COMMITTER")},
    **{f"GIT_{role}_DATE": "2026-01-01T00:00:00Z" for role in ("AUTHOR", "COMMITTER")},
}


@dataclass(frozen=True)
class CommandLine:
    api: Api
    # The working folder. Logins and caches are kept beside it.
    folder: Path
    program: str = PROGRAM
    variables: dict[str, str] = field(default_factory=dict)

    @property
    def env(self) -> dict[str, str]:
        """Leaves out the variables of a CI job, from which commands would take the branch and the repository."""
        home = f"{self.folder}.home"
        return {
            **{name: value for name, value in os.environ.items() if not name.startswith(("CI", "GIT", "QUORATE_"))},
            **{name: home for name in ("XDG_CACHE_HOME", "XDG_CONFIG_HOME", "XDG_STATE_HOME")},
            "QUORATE_URL": self.api.url,
            "QUORATE_TOKEN": self.api.token or "",
            "NO_COLOR": "1",
            **GIT_IDENTITY,
            **self.variables,
        }

    def run(self, *args: object, code: int = 0, stdin: bytes = b"", env: dict[str, str] | None = None) -> str:
        """Returns the standard output of a command that must exit with `code`."""
        words = [str(one) for one in args]
        done = subprocess.run(
            [self.program, *words],
            input=stdin,
            capture_output=True,
            cwd=self.folder,
            env={**self.env, **(env or {})},
            timeout=TIMEOUT,
        )
        if done.returncode != code:
            error = done.stderr.decode(errors="replace")[-300:]
            raise Failed(f"quorate {' '.join(words)[:110]} exited with {done.returncode}, not {code}: {error}")
        return done.stdout.decode(errors="replace")

    def json(self, *args: object) -> list[Json]:
        """Returns the lines that a command prints with --json."""
        return [json.loads(line) for line in self.run(*args, "--json").splitlines()]

    def in_repository(self, name: str, files: dict[str, str]) -> CommandLine:
        """Creates a git repository beside the working folder. Equal files lead to the same commit."""
        folder = self.folder.with_name(name)
        for path, text in files.items():
            (folder / path).parent.mkdir(parents=True, exist_ok=True)
            (folder / path).write_text(text)
        script = "git init -q -b main && git add -A && git commit -q --allow-empty -m first"
        subprocess.run(["sh", "-c", script], cwd=folder, env=self.env, check=True)
        return replace(self, folder=folder)
