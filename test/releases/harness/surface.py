"""Reads the commands and metrics of a program, in the form in which `surface/` stores them."""

from __future__ import annotations

import re
import subprocess

from .api import Api
from .report import TIMEOUT, Json


def _help_text(program: str, command: str) -> str:
    return subprocess.run([program, *command.split(), "--help"], capture_output=True, text=True, timeout=TIMEOUT).stdout


def _parse_help(text: str) -> Json:
    flags = re.findall(r"^  (?:(-\w), )?(--[\w-]+)(?: (<[^>]+>|\[[^]]+]))?", text, re.M)
    return {
        "usage": text.partition("\n")[0],
        "flags": {long: f"{short} {value}".strip() for short, long, value in flags},
    }


def read_command(program: str, command: str) -> Json:
    """Returns the usage line of a command, and the short form and the argument of each flag."""
    return _parse_help(_help_text(program, command))


def read_commands(program: str, command: str = "") -> dict[str, Json]:
    """Reads a command and all commands below it."""
    text = _help_text(program, command)
    commands = {command: _parse_help(text)}
    listed = text.partition("\nCommands:")[2].partition("\n\n")[0] if command else text
    only_named = [name for row in re.findall(r"^  [A-Z][a-z]+: +(.+)", listed, re.M) for name in row.split(", ")]
    for name in re.findall(r"^  ([a-z][a-z-]*)(?: |$)", listed, re.M) + only_named:
        if name != "help":
            commands |= read_commands(program, f"{command} {name}".strip())
    return commands


def read_metrics(api: Api) -> dict[str, tuple[str, list[str] | None]]:
    """Returns the type and the labels of each metric. The labels are None while it has no labelled sample."""
    text = api.request("GET", "/metrics").body.decode()
    metrics = {}
    for name, kind in sorted(re.findall(r"^# TYPE (\S+) (\S+)", text, re.M)):
        samples = re.findall(rf"^{name}(?:_bucket|_count|_sum)?\{{([^}}]*)\}}", text, re.M)
        labels = {label for sample in samples for label in re.findall(r"(\w+)=", sample)} - {"le", "quantile"}
        metrics[name] = (kind, sorted(labels) if samples else None)
    return metrics
