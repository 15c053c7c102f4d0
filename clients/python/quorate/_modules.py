"""Finds the modules beside the main script that a program uses, and follows their changes."""

from __future__ import annotations

import importlib.util
import logging
import os
import re
import struct
import sys
import threading
import weakref
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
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
# This extension applies edits to imported modules without giving them new specs.
AUTORELOAD = "IPython.extensions.autoreload"
BYTECODE_HEADER = struct.Struct("<4xIII")

log = logging.getLogger("quorate")


class TooLargeError(Exception):
    pass


class Stamp(NamedTuple):
    """Changes with each edit of a file."""

    size: int
    modified_ns: int
    changed_ns: int


class Source(NamedTuple):
    """A file of a module, as it was read."""

    path: Path
    module: str
    stamp: Stamp | None
    spec: object
    """The spec that the module had, which a reload replaces, or None if the module was not imported."""
    content: bytes
    imports: set[str]

    @property
    def has_new_spec(self) -> bool:
        return _spec_of(self.module) is not self.spec

    @property
    def was_edited(self) -> bool:
        return _stamp_of(self.path) != self.stamp


class LocalModules:
    """The modules beside the main script that the program has imported, or that it has a statement to import.

    Such a statement counts in the script and in each of these modules. An edit alone changes nothing, so that a series
    of calls does not mix two versions: a file is read again only when the program has loaded code. An instance is not
    thread-safe.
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
        self._cell_began: threading.Event | None = None

    def sources(self) -> Mapping[str, bytes]:
        """Returns the sources by their relative paths. The result is the same object if nothing has changed."""
        imported = list(sys.modules.copy())
        outdated = self._outdated()
        if self._folder is not None and (outdated or imported != self._imported):
            for source in outdated:
                del self._files[source.path]
            self._files = {source.path: source for source in self._search(self._folder, imported)}
            self._sources = {
                path.relative_to(self._folder).as_posix(): one.content for path, one in self._files.items()
            }
            self._imported = imported
        return self._sources

    def _outdated(self) -> list[Source]:
        """Returns the sources that have to be read again."""
        for source in self._files.values():
            version = _loaded_version(source.module) if source.spec is None else None
            if version is not None and version == _version_of(source.stamp):
                # The program has imported the very version that was read, although the file may have changed since.
                self._files[source.path] = source._replace(spec=_spec_of(source.module))
        loaded = [source for source in self._files.values() if source.has_new_spec]
        others = (source for source in self._files.values() if not source.has_new_spec)
        if self._has_autoreloaded():
            return [*loaded, *(source for source in others if source.was_edited)]
        # The program cannot reload a module that only its calls import, so any reload counts for that module too.
        edited = [source for source in others if source.spec is None and source.was_edited]
        if any(source.spec is not None for source in loaded):
            return [*loaded, *edited]
        for source in edited:
            self._warn(f"{source.path} has changed, but calls run its earlier code until you create a new executor")
        return loaded

    def _has_autoreloaded(self) -> bool:
        """Returns whether IPython may have applied edits since the last check, as it does before each cell."""
        shell = sys.modules["IPython"].get_ipython() if AUTORELOAD in sys.modules else None
        if shell is None:
            return False
        if self._cell_began is None:
            began = self._cell_began = threading.Event()
            began.set()

            def on_cell(*_: object) -> None:
                began.set()

            shell.events.register("pre_run_cell", on_cell)
            weakref.finalize(self, shell.events.unregister, "pre_run_cell", on_cell)
        has_begun = self._cell_began.is_set()
        if has_begun:
            self._cell_began.clear()
        return has_begun

    def _warn(self, message: str) -> None:
        if message not in self._reported:
            self._reported.add(message)
            log.warning("%s", message)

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
        # A file that was read is kept, even if it has been edited or removed since.
        sources = {path: one for path, one in self._files.items() if one.module.partition(".")[0] == name}
        kept = list(sources.values())
        room -= sum(len(source.content) for source in kept)
        try:
            for path in _files_of(folder, name):
                if path not in sources:
                    room -= path.stat().st_size
                    if room < 0:
                        raise TooLargeError(f"the modules have more than {MODULE_BYTES} bytes")
                    sources[path] = self._read_source(folder, path)
        except (OSError, TooLargeError) as error:
            self._warn(f"the module {name} is not sent with the calls{' in its new state' if kept else ''}: {error}")
            return kept
        return list(sources.values())

    def _read_source(self, folder: Path, path: Path) -> Source:
        module = ".".join(path.relative_to(folder).with_suffix("").parts).removesuffix(".__init__")
        # The stamp comes first, so that a change during the read is noticed later.
        stamp = _stamp_of(path)
        content = path.read_bytes()
        if _loaded_version(module) not in (None, _version_of(stamp)) and AUTORELOAD not in sys.modules:
            self._warn(
                f"{path} has changed since it was imported, so calls run other code than this program; reload it"
            )
        return Source(path, module, stamp, _spec_of(module), content, _imported_by(content))


def _spec_of(module: str) -> object:
    try:
        # An ordinary lookup would run a module of `importlib.util.LazyLoader`.
        return object.__getattribute__(sys.modules.get(module), "__spec__")
    except AttributeError:
        return None


def _stamp_of(path: Path) -> Stamp | None:
    try:
        status = os.stat(path)
    except OSError:
        return None
    return Stamp(status.st_size, status.st_mtime_ns, status.st_ctime_ns)


def _version_of(stamp: Stamp | None) -> tuple[int, int] | None:
    """Returns the time in seconds and the size, by which Python identifies a version of a source."""
    return None if stamp is None else (stamp.modified_ns // 1_000_000_000, stamp.size)


def _loaded_version(module: str) -> tuple[int, int] | None:
    """Returns the version that the import has noted in the header of the bytecode (PEP 552), or None if it has not."""
    if sys.dont_write_bytecode:
        return None
    try:
        with open(getattr(_spec_of(module), "cached", None) or "", "rb") as bytecode:
            flags, seconds, size = BYTECODE_HEADER.unpack(bytecode.read(BYTECODE_HEADER.size))
    except (OSError, struct.error):
        return None
    return None if flags else (seconds, size)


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
