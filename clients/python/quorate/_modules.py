"""Finds the modules beside the main script that a program uses, and follows their changes."""

from __future__ import annotations

import importlib.util
import logging
import os
import re
import struct
import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from types import CodeType, FunctionType
from typing import NamedTuple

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
BYTECODE_HEADER = struct.Struct("<4xIII")

log = logging.getLogger("quorate")


class TooLargeError(Exception):
    pass


class Version(NamedTuple):
    """The state of a module and its file at the time at which the file was read."""

    stamp: object
    """What `stat` has shown of the file."""
    spec: object
    """The spec of the imported module, which a reload replaces, or None if the module was not imported."""
    code: list[CodeType]
    """The code of the functions and methods of the imported module."""


class Source(NamedTuple):
    """A file of a module, as it was read."""

    path: Path
    module: str
    version: Version
    content: bytes
    imports: set[str]


class LocalModules:
    """The modules beside the main script that the program has imported, or that it has a statement to import.

    Such a statement counts in the script and in each of these modules. An instance is not thread-safe.
    """

    def __init__(self) -> None:
        script = _main_script()
        self._folder: Path | None = None
        self._script_imports: set[str] = set()
        # A program whose folder was removed or cannot be read has no modules to send.
        with suppress(OSError):
            self._script_imports = _imported_by(script.read_bytes()) if script else set()
            self._folder = script.parent if script else Path.cwd()
        self._imported: list[str] = []
        self._files: dict[Path, Source] = {}
        self._sources: Mapping[str, bytes] = {}
        self._reported: set[str] = set()

    def sources(self) -> Mapping[str, bytes]:
        """Returns the sources by their relative paths. The result is the same object if nothing has changed."""
        imported = list(sys.modules.copy())
        if self._folder is not None and (imported != self._imported or not all(map(_is_current, self._files.values()))):
            self._files = {source.path: source for source in self._search(self._folder, imported)}
            self._sources = {
                path.relative_to(self._folder).as_posix(): one.content for path, one in self._files.items()
            }
            self._imported = imported
        return self._sources

    def _search(self, folder: Path, imported: list[str]) -> Iterator[Source]:
        try:
            unseen = {name.removesuffix(".py") for name in os.listdir(folder)}.difference(SHIPPED, ["__main__"])
        except OSError:
            unseen = set()
        unseen.update(source.module.partition(".")[0] for source in self._files.values())
        wanted = self._script_imports.union(imported)
        room = MODULE_BYTES
        while names := sorted(unseen & wanted):
            unseen.difference_update(names)
            for name in (name for name in names if name.isidentifier() and _may_send(name)):
                for source in self._read_module(folder, name, room):
                    room -= len(source.content)
                    wanted |= source.imports
                    yield source

    def _read_module(self, folder: Path, name: str, room: int) -> list[Source]:
        # A file that the program has imported is kept, even if it has been edited or removed since.
        kept = {path: one for path, one in self._files.items() if one.module.partition(".")[0] == name}
        sources = {path: one for path, one in kept.items() if _is_current(one)}
        room -= sum(len(source.content) for source in sources.values())
        try:
            for path in _files_of(folder, name):
                if path not in sources:
                    room -= path.stat().st_size
                    if room < 0:
                        raise TooLargeError(f"the modules have more than {MODULE_BYTES} bytes")
                    sources[path] = _read_source(folder, path)
        except (OSError, TooLargeError) as error:
            if name not in self._reported:
                self._reported.add(name)
                log.warning("the module %s is not sent with the calls: %s", name, error)
            return []
        return list(sources.values())


def _read_source(folder: Path, path: Path) -> Source:
    name = ".".join(path.relative_to(folder).with_suffix("").parts).removesuffix(".__init__")
    module = sys.modules.get(name)
    # The version comes first, so that a change during the read is noticed later.
    version = Version(_stamp_of(path), getattr(module, "__spec__", None), _code_of(module))
    content = path.read_bytes()
    if _was_edited_after_import(module, path):
        log.warning("%s has changed since it was imported, so calls run other code than this program; reload it", path)
    return Source(path, name, version, content, _imported_by(content))


def _is_current(source: Source) -> bool:
    """Returns whether the program would run the code that was read. An imported module outlasts edits of its file."""
    module = sys.modules.get(source.module)
    if getattr(module, "__spec__", None) is not source.version.spec:
        return False
    if _stamp_of(source.path) == source.version.stamp:
        return True
    # IPython's autoreload applies an edit by replacing the code of functions, without a reload.
    return source.version.spec is not None and _code_of(module) == source.version.code


def _stamp_of(path: Path) -> object:
    try:
        status = os.stat(path)
    except OSError:
        return None
    return status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns


def _code_of(module: object) -> list[CodeType]:
    """Returns the code that the functions and classes of a module have now. It runs none of the module's own code."""
    code = []
    seen = set()
    unseen = list(getattr(module, "__dict__", {}).values())
    while unseen:
        value = unseen.pop()
        kind = type(value)
        if id(value) in seen:
            continue
        seen.add(id(value))
        if kind is FunctionType:
            code.append(value.__code__)
            unseen.append(getattr(value, "__wrapped__", None))
        elif kind in (staticmethod, classmethod):
            unseen.append(value.__func__)
        elif kind is property:
            unseen.extend([value.fget, value.fset])
        elif issubclass(kind, type) and vars(value).get("__module__") == getattr(module, "__name__", None):
            unseen.extend(vars(value).values())
    return code


def _was_edited_after_import(module: object, path: Path) -> bool:
    """Compares a file with the time and size that the import has noted in the header of its bytecode (PEP 552)."""
    try:
        with open(getattr(getattr(module, "__spec__", None), "cached", None) or "", "rb") as bytecode:
            flags, seconds, size = BYTECODE_HEADER.unpack(bytecode.read(BYTECODE_HEADER.size))
        status = path.stat()
    except (OSError, struct.error):
        return False
    return not flags and not sys.dont_write_bytecode and (seconds, size) != (int(status.st_mtime), status.st_size)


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
