"""Finds the modules beside the main script that a program uses."""

from __future__ import annotations

import importlib.util
import logging
import os
import re
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

MODULE_BYTES = 16 * 1024 * 1024
# How many files and folders are examined in one package.
PACKAGE_ENTRIES = 20_000
SHIPPED = ("quorate", "cloudpickle")
LIKELY_SECRET = re.compile(r"(?:^|_)(?:secrets?|credentials?|passwords?|api_?keys?|local_settings)(?:$|_)", re.I)
# Each line is matched up to its comment.
IMPORT_LINE = re.compile(rb"^[^#\n]*import[^#\n]*", re.MULTILINE)
FROM_STATEMENT = re.compile(r"(?:^|[:;])[ \t]*from[ \t]+([\w.]+)[ \t]+import\b", re.MULTILINE)
IMPORT_STATEMENT = re.compile(r"(?:^|[:;])[ \t]*import[ \t]+([\w., \t]+)", re.MULTILINE)
IMPORT_CALL = re.compile(r"""(?:import_module|__import__)\([ \t]*["']([\w.]+)""")

log = logging.getLogger("quorate")


class TooLargeError(Exception):
    pass


def local_modules() -> dict[str, bytes]:
    """Returns the sources of the local modules by their relative paths.

    A module counts if it is imported already, or if the script or another such module has a statement that imports it.
    """
    sources: dict[str, bytes] = {}
    script = _main_script()
    wanted = set(sys.modules.copy())
    try:
        folder = script.parent if script else Path.cwd()
        unseen = {name.removesuffix(".py") for name in os.listdir(folder)}.difference(SHIPPED, ["__main__"])
        wanted |= _imported_by(script.read_bytes()) if script else set()
    except OSError:
        return sources
    while names := sorted(unseen & wanted):
        unseen.difference_update(names)
        for name in (name for name in names if name.isidentifier() and _may_send(name)):
            try:
                found = _read_module(folder, name, MODULE_BYTES - sum(map(len, sources.values())))
            except (OSError, TooLargeError) as error:
                log.warning("the module %s is not sent with the calls: %s", name, error)
            else:
                sources.update(found)
                wanted.update(*map(_imported_by, found.values()))
    return sources


def _main_script() -> Path | None:
    """Returns None for a notebook, `python -c` and `python -m`, which import from the working directory."""
    main = sys.modules.get("__main__")
    path = getattr(main, "__file__", None)
    return Path(path).resolve() if path and getattr(main, "__spec__", None) is None and os.path.isfile(path) else None


def _imported_by(source: bytes) -> set[str]:
    """Returns the top-level modules that a source imports. Patterns are used, because parsing can take seconds."""
    text = b"\n".join(IMPORT_LINE.findall(source)).decode("utf-8-sig", errors="replace")
    listed = (name for names in IMPORT_STATEMENT.findall(text) for name in re.findall(r"(?:^|,)\s*(\w+)", names))
    return {name.partition(".")[0] for name in (*listed, *FROM_STATEMENT.findall(text), *IMPORT_CALL.findall(text))}


def _may_send(name: str) -> bool:
    return not name.startswith(".") and name != "__pycache__" and not LIKELY_SECRET.search(name.removesuffix(".py"))


def _read_module(folder: Path, name: str, room: int) -> dict[str, bytes]:
    sources = {}
    for path in _files_of(folder, name):
        room -= path.stat().st_size
        if room < 0:
            raise TooLargeError(f"the modules have more than {MODULE_BYTES} bytes")
        sources[path.relative_to(folder).as_posix()] = path.read_bytes()
    return sources


def _files_of(folder: Path, name: str) -> Iterator[Path]:
    """Yields the files of a module, or nothing if this program would import the module from another place."""
    spec = None
    with suppress(ImportError, ValueError):
        spec = importlib.util.find_spec(name)
    # A folder without `__init__.py` may hold data, unless it was imported.
    if spec is None or (spec.origin is None and name not in sys.modules):
        return
    places = set(map(os.path.realpath, spec.submodule_search_locations or [spec.origin or ""]))
    if os.path.realpath(folder / f"{name}.py") in places:
        yield folder / f"{name}.py"
    elif os.path.realpath(folder / name) in places:
        yield from _package_files(folder / name)


def _package_files(package: Path) -> Iterator[Path]:
    entries = 0
    for parent, folders, files in os.walk(package):
        entries += len(folders) + len(files)
        if entries > PACKAGE_ENTRIES:
            raise TooLargeError(f"its folder has more than {PACKAGE_ENTRIES} entries")
        folders[:] = [name for name in folders if name.isidentifier() and _may_send(name)]
        paths = (Path(parent, name) for name in files if name.endswith(".py") and _may_send(name))
        yield from filter(Path.is_file, paths)
