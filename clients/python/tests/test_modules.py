from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

import quorate
from quorate._modules import _imported_by

FILES = {
    "imported.py": "def later():\n    from lazy import value",
    "lazy.py": "",
    "unused.py": "",
    "credentials.py": "",
    "package/__init__.py": "",
    "package/inner/part.py": "",
    "package/local_settings.py": "",
    "package/secrets/production.py": "",
    "package/.env": "",
    "package/key.pem": "",
    "package/.git/hook.py": "",
    "namespace/part.py": "",
    "data/generate.py": "",
    "settings.py": "",
    "large.py": "#" * 2000,
    "sys.py": "",
    ".env": "",
    ".git/config": "",
}
SCRIPT = f"""
import sys
sys.path.append({str(Path(quorate.__file__).parents[1])!r})
import imported, credentials, large, namespace.part  # but not unused
from quorate import _modules
_modules.MODULE_BYTES = 1000
print(*sorted(_modules.LocalModules().sources()))
import package
def never(): from torch.utils import data
def nor(): from django.conf import settings
"""
IMPORTED = ["imported.py", "lazy.py", "namespace/part.py"]


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [(["main.py"], [*IMPORTED, "package/__init__.py", "package/inner/part.py"]), (["-c", SCRIPT], IMPORTED)],
    ids=["script", "interactive"],
)
def test_sends_only_the_sources_that_a_program_imports(
    tmp_path: Path, arguments: list[str], expected: list[str]
) -> None:
    for name, text in {**FILES, "main.py": SCRIPT}.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    done = subprocess.run([sys.executable, *arguments], cwd=tmp_path, capture_output=True, text=True, check=True)
    assert done.stdout.split() == expected
    assert "the module large is not sent" in done.stderr


CHANGES = f"""
import importlib, os, pathlib, sys
sys.path.append({str(Path(quorate.__file__).parents[1])!r})
from quorate._runtime import Runtimes

def write(name, text):
    pathlib.Path(name).write_text(text)
    importlib.invalidate_caches()

def step(name):
    global last
    print(name, "same" if runtimes.current() is last else "new")
    last = runtimes.current()

write("first.py", "def later():\\n    import lazy")
write("lazy.py", "")
import first
runtimes = Runtimes()
last = runtimes.current()
import decimal
step("other import")
write("first.py", "def later():\\n    import lazy  # edited")
step("edit")
importlib.reload(first)
step("reload")
importlib.reload(first)
step("reload without edit")
write("lazy.py", "# edited")
step("edit of what only calls import")
importlib.reload(first)
step("reload of another module")
import lazy
step("import of that module")
write("second.py", "")
import second
step("late import")
os.remove("second.py")
import fractions
step("removal")
"""


@pytest.mark.parametrize("writes_bytecode", [True, False])
def test_follows_the_code_that_the_program_would_run(tmp_path: Path, writes_bytecode: bool) -> None:
    code = CHANGES.replace("def write(", f"sys.dont_write_bytecode = {not writes_bytecode}\ndef write(")
    assert subprocess.check_output([sys.executable, "-Bc", code], cwd=tmp_path, text=True).splitlines() == [
        "other import same",
        "edit same",
        "reload new",
        "reload without edit same",
        "edit of what only calls import same",
        "reload of another module same",
        "import of that module new",
        "late import new",
        "removal same",
    ]


def test_neither_runs_a_lazy_module_nor_drops_a_package_that_has_grown(tmp_path: Path) -> None:
    (tmp_path / "package").mkdir()
    (tmp_path / "package/__init__.py").touch()
    (tmp_path / "package/lazy.py").write_text("raise ImportError")
    code = f"""
import importlib.util, pathlib, sys
sys.path.append({str(Path(quorate.__file__).parents[1])!r})
from quorate import _modules
spec = importlib.util.find_spec("package.lazy")
spec.loader = importlib.util.LazyLoader(spec.loader)
sys.modules[spec.name] = importlib.util.module_from_spec(spec)
spec.loader.exec_module(sys.modules[spec.name])
modules = _modules.LocalModules()
modules.sources()
_modules.PACKAGE_ENTRIES = 1
import fractions
print(*sorted(modules.sources()))"""
    output = subprocess.check_output([sys.executable, "-Bc", code], cwd=tmp_path, text=True)
    assert output.split() == ["package/__init__.py", "package/lazy.py"]


def test_warns_about_a_module_that_was_edited_before_it_was_read(tmp_path: Path) -> None:
    for name in ("edited.py", "kept.py"):
        (tmp_path / name).write_text("VALUE = 1")
    code = f"""
import pathlib, sys
sys.path.append({str(Path(quorate.__file__).parents[1])!r})
from quorate._runtime import Runtimes
sys.dont_write_bytecode = False
import edited, kept
pathlib.Path("edited.py").write_text("VALUE = 22")
Runtimes().current()"""
    done = subprocess.run([sys.executable, "-Bc", code], cwd=tmp_path, capture_output=True, text=True, check=True)
    assert [line.partition(" has changed")[0] for line in done.stderr.splitlines()] == [str(tmp_path / "edited.py")]


def test_finds_the_modules_in_each_form_of_import() -> None:
    source = """\ufeffimport a, b.part as alias, c  # import comment
try: from d.part import name
except ImportError: import e; import f
importlib.import_module("g.part"), __import__('h')
print("we import words from text")
"""
    assert _imported_by(source.encode()) == set("abcdefgh")


@pytest.mark.parametrize(
    ("source", "warning"),
    [
        ("import os\nNAMES = os.listdir(os.path.dirname(__file__))", "rules.py may list files beside itself"),
        ("import sys\nRATE = sys.argv[1]", "rules.py reads the command line"),
        ("from local_settings import *", "rules.py imports local_settings, which is not sent"),
        ("import secrets, sys\nif __name__ == '__main__':\n    print(sys.argv, __file__)", ""),
    ],
)
def test_warns_of_a_module_that_behaves_differently_in_calls(tmp_path: Path, source: str, warning: str) -> None:
    (tmp_path / "rules.py").write_text(source)
    (tmp_path / "local_settings.py").touch()
    (tmp_path / "main.py").write_text(
        f"import sys, rules\nsys.path.append({str(Path(quorate.__file__).parents[1])!r})\n"
        "from quorate import _modules\n_modules.LocalModules().sources()"
    )
    command = [sys.executable, str(tmp_path / "main.py"), "5"]
    said = subprocess.run(command, capture_output=True, text=True, check=True).stderr
    assert warning in said
    assert len(said.splitlines()) == bool(warning)
