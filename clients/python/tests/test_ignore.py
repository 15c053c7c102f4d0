"""What an upload leaves out. git is the reference."""

from __future__ import annotations

import os
import random
import subprocess
from pathlib import Path

import pytest
from conftest import FakeNode, response

from quorate import Client
from quorate._ignore import IgnoreRules
from quorate._trees import Blob, scan

NAMES = ["a", "b", "ab", "a.b", ".a", "A1", "a b", "-", "]"]
PARTS = [*NAMES, "/", "/", "*", "**", "?", "[ab]", "[!a]", "[^a]", "[a-c]", "[]]", "[b-a]", "[[:upper:]]", "\\a", " "]
GIT = ["git", "-c", "core.excludesFile="]


def create(folder: Path, *paths: str) -> None:
    for path in paths:
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(path)


def uploaded(folder: Path, patterns: list[str]) -> set[str]:
    blobs: list[Blob] = []
    scan(folder, IgnoreRules(patterns), blobs)
    return {blob.source.relative_to(folder).as_posix() for blob in blobs if isinstance(blob.source, Path)}


def random_pattern(chance: random.Random) -> str:
    body = "".join(chance.choices(PARTS, k=chance.randint(1, 4)))
    return body if body == "*" else chance.choice(["", "", "", "!"]) + body


def test_leaves_out_what_git_ignores(tmp_path: Path) -> None:
    work = tmp_path / "work"
    folders = ["", "a/", "a/a/", "a/a/a/", "a/ab/", "ab/", "ab/a/"]
    create(work, *(folder + name for folder in folders for name in NAMES if f"{folder}{name}/" not in folders))
    git = [*GIT, "--git-dir", str(tmp_path / "git"), "--work-tree", str(work)]
    subprocess.run([*git, "init", "--quiet"], check=True)
    chance = random.Random(int(os.environ.get("SEED", 1)))
    chosen = [["a/**"], ["**/a/b"], ["a/**/b"], ["/*", "!/a", "/a/*", "!/a/b"], ["*", "!*/", "!*.b"], ["a\\ b "], ["["]]
    for patterns in [*chosen, *([random_pattern(chance) for _ in range(4)] for _ in range(200))]:
        (tmp_path / "patterns").write_text("\n".join(patterns))
        listed = subprocess.check_output([*git, "ls-files", "-zo", "-X", tmp_path / "patterns"], cwd=work, text=True)
        assert uploaded(work, patterns) == set(listed.split("\0")[:-1]), patterns


@pytest.mark.parametrize(
    ("pattern", "name"),
    [("#*#", "#draft#"), ("!draft", "!draft"), ("a\\b", "a\\b"), ("end ", "end "), ("[x", "[x"), ("?", "é")],
)
def test_a_pattern_of_names_keeps_its_meaning(tmp_path: Path, pattern: str, name: str) -> None:
    create(tmp_path, name, f"sub/{name}", "other")
    assert uploaded(tmp_path, [pattern]) == {"other"}


@pytest.mark.parametrize(
    "patterns",
    [["./.env", "./keys/"], ["/.env\r\n", "keys/\r\n"], ["\ufeff/.env\r\n\r\n# keys\r\nkeys/  \r\n"]],
    ids=["paths of a shell", "lines of a file", "text of a file"],
)
def test_accepts_patterns_as_people_have_them(tmp_path: Path, patterns: list[str]) -> None:
    create(tmp_path, ".env", "keys/a", "sub/.env")
    assert uploaded(tmp_path, patterns) == {"sub/.env"}


def test_a_pattern_for_names_with_an_exclamation_mark_takes_nothing_back(tmp_path: Path) -> None:
    create(tmp_path, ".env", "!old/file", "kept")
    assert uploaded(tmp_path, [".env", "!*"]) == {"kept"}


def test_warns_about_an_env_file_that_git_ignores(
    tmp_path: Path, node: FakeNode, caplog: pytest.LogCaptureFixture
) -> None:
    create(tmp_path, ".env", ".env.example", "sub/.env.local", "omitted/.env")
    node.responses = [response({"missing": []})] * 2
    Client(node.url).files.upload(tmp_path)
    assert caplog.messages == []

    (tmp_path / ".gitignore").write_text(".env*\n!.env.example\n")
    subprocess.run([*GIT, "init", "--quiet", tmp_path], check=True)
    Client(node.url).files.upload(tmp_path, ignore=[".git/", "omitted/"])
    named = [message.partition(" is uploaded although git ignores it")[0] for message in caplog.messages]
    assert named == [str(tmp_path / ".env"), str(tmp_path / "sub/.env.local")]
