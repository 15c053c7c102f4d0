"""Calls get the version of a module that their program has executed, whatever its file contains by then."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

import quorate

# `check` compares the value of the module in this program with that of the source that calls would get.
PRELUDE = f"""
import contextlib, importlib, itertools, os, pathlib, sys
sys.path.append({str(Path(quorate.__file__).parents[1])!r})
from quorate._modules import LocalModules
times = itertools.count(1_000_000_000, 10)

def write(name, text, time=None):
    pathlib.Path(name + ".py").write_text(text)
    os.utime(name + ".py", (time or next(times),) * 2)
    importlib.invalidate_caches()

def put(value, time=None):
    write("model", f"def f(): return {{value!r}}", time)

def check(expected, name="model"):
    sent = {{"__name__": name}}
    exec(modules.sources()[name + ".py"], sent)
    values = (sys.modules[name].f(), sent["f"]())
    assert values == (expected, expected), (name, values, expected)
"""
IMPORTED = "put(1); import model; modules = LocalModules(); check(1)"
NOTEBOOK = """
from IPython.core.interactiveshell import InteractiveShell
shell = InteractiveShell.instance(user_ns=globals().copy())
def cell(code): shell.run_cell(code).raise_error()
"""
WARNING = "model.py has changed"


def run(folder: Path, *lines: str) -> str:
    """Returns the warnings of a program."""
    environment = {"IPYTHONDIR": str(folder / ".ipython")}
    command = [sys.executable, "-c", "\n".join([PRELUDE, *lines])]
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stderr


@pytest.mark.parametrize("writes_bytecode", [True, False])
def test_an_edit_after_an_import_or_a_reload_is_not_sent(tmp_path: Path, writes_bytecode: bool) -> None:
    warnings = run(
        tmp_path,
        f"sys.dont_write_bytecode = {not writes_bytecode}",
        "modules = LocalModules(); modules.sources()",
        "put(1); import model; put(2); check(1)",
        "importlib.reload(model); put(3); check(2)",
        "del sys.modules['model']; import model; put(4); check(3)",
    )
    assert warnings.count(WARNING) == 3


def test_a_reload_without_new_code_changes_nothing(tmp_path: Path) -> None:
    run(
        tmp_path,
        IMPORTED,
        "put(2, time=5); importlib.reload(model); write('model', 'def f(:')",
        "with contextlib.suppress(SyntaxError): importlib.reload(model)",
        "check(2)",
        # Python takes its cached bytecode for this file.
        "put(3, time=5); importlib.reload(model); check(2)",
    )


def test_a_module_that_is_loaded_without_the_finders_is_read_again(tmp_path: Path) -> None:
    run(
        tmp_path,
        IMPORTED,
        "put(2); spec = importlib.util.spec_from_file_location('model', 'model.py')",
        "sys.modules['model'] = importlib.util.module_from_spec(spec)",
        "spec.loader.exec_module(sys.modules['model']); check(2)",
    )


def test_warns_only_if_the_content_of_a_file_differs(tmp_path: Path) -> None:
    assert run(tmp_path, IMPORTED, "put(1); check(1); put(2); importlib.reload(model); check(2)") == ""


def test_a_new_executor_takes_the_file_and_warns(tmp_path: Path) -> None:
    program = "put(2); assert b'2' in LocalModules().sources()['model.py']"
    assert WARNING in run(tmp_path, "sys.dont_write_bytecode = True", IMPORTED, program)


def test_follows_what_autoreload_has_applied(tmp_path: Path) -> None:
    warnings = run(
        tmp_path,
        NOTEBOOK,
        IMPORTED,
        "cell('%load_ext autoreload'); put(2); cell('check(1)')",
        "cell('%autoreload 1'); put(3); cell('check(1)')",
        "cell('%autoreload 2\\n%aimport -model'); put(4); cell('check(1)')",
        "cell('%aimport model'); put(5); cell('put(6); check(5)'); cell('check(6)')",
        "write('model', 'added = 1\\nraise ValueError'); cell('check(6)')",
        "put(7); cell('check(7)')",
        "cell('%autoreload 0'); put(8); cell('check(7)')",
    )
    assert WARNING in warnings


def test_follows_each_kind_of_definition_that_autoreload_replaces(tmp_path: Path) -> None:
    sources = {
        "constant": "N = %d\ndef f(): return N",
        "default": "def f(n=%d): return n",
        "decorated": "def d(g): return lambda: g()\n@d\ndef f(): return %d",
        "method": "class C:\n  def n(self): return %d\ndef f(): return C().n()",
        "static": "class C:\n  @staticmethod\n  def n(): return %d\ndef f(): return C.n()",
        "computed": "class C:\n  @property\n  def n(self): return %d\ndef f(): return C().n",
        "nested": "class C:\n  class D:\n    N = %d\ndef f(): return C.D.N",
        "executed": "N = abs(%d)\ndef f(): return N",
    }
    warnings = run(
        tmp_path,
        NOTEBOOK,
        f"sources = {sources!r}",
        "for name in sources: write(name, sources[name] % 1); __import__(name)",
        "cell('%load_ext autoreload\\n%autoreload 2'); modules = LocalModules(); modules.sources()",
        "for name in sources: write(name, sources[name] % 2)",
        "cell('pass')",
        "for name in sources: check(2, name)",
        "LocalModules().sources()",
    )
    assert "has changed" not in warnings


def test_follows_an_autoreload_inside_a_cell(tmp_path: Path) -> None:
    run(
        tmp_path,
        NOTEBOOK,
        IMPORTED,
        "cell('%load_ext autoreload')",
        "put(22); cell('%autoreload'); cell('check(22)')",
        "put(333); cell('%autoreload\\ncheck(333)')",
        "put(4444); cell('%autoreload'); put(55555); cell('check(4444)')",
    )


def test_an_import_for_a_result_does_not_replace_what_was_sent(tmp_path: Path) -> None:
    warnings = run(
        tmp_path,
        "from quorate._packing import load_result; from quorate._task import Result",
        "put(1); write('app', 'def later():\\n import model'); import app",
        "modules = LocalModules(); modules.sources(); put(2)",
        "load_result('job', Result(number=0, failure=None, data=b'cmodel\\nf\\n.'))",
        "assert b'1' in modules.sources()['model.py']",
        "importlib.reload(sys.modules['model']); check(2)",
    )
    assert WARNING in warnings
