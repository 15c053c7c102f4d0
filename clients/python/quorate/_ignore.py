"""Patterns of files that an upload leaves out, in the format of gitignore(5)."""

from __future__ import annotations

import fnmatch
import re
import string
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

CHARACTER_CLASSES = {
    "alnum": "a-zA-Z0-9",
    "alpha": "a-zA-Z",
    "blank": r" \t",
    "cntrl": r"\x00-\x1f\x7f",
    "digit": "0-9",
    "graph": "!-~",
    "lower": "a-z",
    "print": " -~",
    "punct": re.escape(string.punctuation),
    "space": r" \t\n\r",
    "upper": "A-Z",
    "xdigit": "0-9a-fA-F",
}
SET_CHARACTER = r"(?:\\.|[^\\\]])"
SET_MEMBER = re.compile(rf"\[:(?P<name>\w*):\]|(?P<first>\\.|[^\\])(?:-(?P<last>{SET_CHARACTER}))?", re.DOTALL)
TOKEN = re.compile(
    rf"""(?P<folders> (?<![^/]) \*\*+/ )
       | (?P<contents> (?<![^/]) \*\*+\Z )
       | (?P<stars> \*+ )
       | (?P<any> \? )
       | \[ (?P<negation> [!^] | (?![!^]) ) (?P<members> (?:\] | (?!\])) (?:\[:\w*:\] | {SET_CHARACTER})* ) \]
       | (?P<literal> \\. | [^\\\[] )
       | (?P<invalid> . )""",
    re.VERBOSE | re.DOTALL,
)
WILDCARDS = {"folders": "(?:.*/)?", "contents": ".+", "stars": "[^/]*", "any": "[^/]"}
NOTHING = "(?!)"


class Rule(NamedTuple):
    names: re.Pattern[str]
    paths: re.Pattern[str]
    is_negated: bool
    needs_folder: bool


class IgnoreRules:
    """A pattern also excludes the names that it matches as a pattern of `fnmatch`, as it did in version 0.5.0.

    That keeps the meaning of `#*#` and `!draft`, which git reads as a comment and a negation. `!*` has only that
    meaning, because git's would upload everything that earlier patterns leave out.
    """

    def __init__(self, patterns: Iterable[str]) -> None:
        lines = (line for pattern in patterns for line in re.split(r"\r?\n", pattern.removeprefix("\ufeff")))
        self._rules = [_rule_of(line) for line in lines if line]

    def excludes(self, relative_path: str, file: Path) -> bool:
        """The last pattern that matches decides. The caller must not ask about the contents of an excluded folder."""
        for rule in reversed(self._rules):
            if rule.names.match(file.name):
                return True
            if rule.paths.fullmatch(relative_path) and (not rule.needs_folder or _is_folder(file)):
                return not rule.is_negated
        return False


def _is_folder(file: Path) -> bool:
    return file.is_dir() and not file.is_symlink()


def _rule_of(text: str) -> Rule:
    # Spaces at the end count only after a backslash.
    pattern = re.sub(r"(\\.)| +\Z", lambda match: match[1] or "", text.removeprefix("!"))
    needs_folder = pattern.endswith("/")
    pattern = pattern.removesuffix("/")
    start = "" if "/" in pattern else WILDCARDS["folders"]
    # In git, `./name` matches nothing. It can only mean `/name`, and ignoring it would upload that file.
    pattern = re.sub(r"\A\.?/", "", pattern)
    paths = (
        NOTHING if text.startswith("#") or text == "!*" else start + "".join(map(_translate, TOKEN.finditer(pattern)))
    )
    return Rule(_names_of(text), re.compile(paths, re.DOTALL), text.startswith("!"), needs_folder)


def _names_of(text: str) -> re.Pattern[str]:
    # `fnmatch` does not know that ^ negates a set, and in Python 3.9 it fails on a range that ends before it begins.
    if "[^" not in text:
        with suppress(re.error):
            return re.compile(fnmatch.translate(text))
    return re.compile(NOTHING)


def _translate(token: re.Match[str]) -> str:
    if token.lastgroup == "literal":
        return re.escape(token[0][-1])
    if token.lastgroup == "members":
        return _translate_set(token["negation"], token["members"])
    return WILDCARDS.get(token.lastgroup or "", NOTHING)


def _translate_set(negation: str, members: str) -> str:
    parts = []
    for member in SET_MEMBER.finditer(members):
        if member["name"] is None:
            first = member["first"][-1]
            # A range that ends before it begins has only its first character.
            last = max(first, (member["last"] or first)[-1])
            parts.append(f"{re.escape(first)}-{re.escape(last)}")
        elif member["name"] in CHARACTER_CLASSES:
            parts.append(CHARACTER_CLASSES[member["name"]])
        else:
            return NOTHING
    return f"(?!/)[{'^' if negation else ''}{''.join(parts)}]"
