"""Holds a process of Python that a script starts as a framework. See ../../../scripts/hooks.ts."""

from __future__ import annotations

import os
import re
import signal
import sys

FRAMEWORK = re.compile(r"(py\.?test(-3)?|unittest|manage\.py|django(-admin(\.py)?)?|tox|nox)$")
COVERAGE = re.compile(r"(python3-)?coverage[-\d.]*$")
# The exit code of ask.sh if this process should run the tests itself.
RUN = 200


def own_arguments() -> list[str]:
    """Returns the arguments of the interpreter. Before Python 3.10, only Linux shows them."""
    if hasattr(sys, "orig_argv"):
        return sys.orig_argv[1:]
    try:
        with open("/proc/self/cmdline", "rb") as file:
            return [os.fsdecode(word) for word in file.read().split(b"\0")[1:-1]]
    except OSError:
        return []


def from_main(arguments: list[str]) -> list[str]:
    """Returns the name of the script or module that Python runs, followed by its arguments."""
    rest = list(arguments)
    while rest and rest[0].startswith("-"):
        option = rest.pop(0)
        if re.match(r"-[a-zA-Z]*[WX]$", option):
            rest = rest[1:]
        elif re.match(r"-[bBdOPqsuv]*c", option):
            return []
        elif re.match(r"-[bBdOPqsuv]*m.", option):
            return [option.split("m", 1)[1], *rest]
    return [os.path.basename(rest[0]), *rest[1:]] if rest else []


def is_framework() -> bool:
    main, *rest = from_main(own_arguments()) or [""]
    names = [os.path.basename(word) for word in rest] if COVERAGE.match(main) and rest[:1] == ["run"] else [main]
    return any(FRAMEWORK.match(name) for name in names)


def ask() -> None:
    """Ends this process with the verdict of the divided tests, or returns if it should run them itself."""
    script = os.path.join(os.environ["QUORATE_TEST_IN"], "ask.sh")
    own_handler = signal.getsignal(signal.SIGTERM)
    if os.path.exists(os.path.join(os.environ["QUORATE_TEST_IN"], "assistant")):
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
    # A shell continues after Ctrl-C unless this process dies of the signal.
    interrupt_handler = signal.getsignal(signal.SIGINT)
    if interrupt_handler is signal.default_int_handler:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
    code = os.spawnv(os.P_WAIT, "/bin/sh", ["sh", script, "python", sys.executable, *own_arguments()])
    if code != RUN:
        os._exit(1 if code < 0 else code)
    signal.signal(signal.SIGTERM, own_handler)
    signal.signal(signal.SIGINT, interrupt_handler)
    # A framework that the tests start is a part of them, so the hooks are removed.
    shims = os.path.join(os.environ.pop("QUORATE_TEST_STARTS"), "bin")
    if "PATH" in os.environ:
        os.environ["PATH"] = os.environ["PATH"].replace(shims + ":", "")
