"""Finds the modules beside the main script that a program uses, and follows their changes."""

from __future__ import annotations

import importlib.util
import logging
import os
import re
import sys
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

log = logging.getLogger("quorate")


class TooLargeError(Exception):
    pass


class Version(NamedTuple):
    """Changes whenever the program would run other code of a module.

    An imported module keeps its code until it is reloaded, which gives it a new spec. Any other module would be
    imported from its file as that is now.
    """

    spec: object
    """The spec of the imported module. Keeping it ensures that no later spec gets the same id."""
    key: object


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
    module = ".".join(path.relative_to(folder).with_suffix("").parts).removesuffix(".__init__")
    # The version comes first, so that a change during the read is noticed later.
    version = _version_of(module, path)
    content = path.read_bytes()
    return Source(path, module, version, content, _imported_by(content))


def _is_current(source: Source) -> bool:
    return _version_of(source.module, source.path).key == source.version.key


def _version_of(module: str, path: Path) -> Version:
    spec = getattr(sys.modules.get(module), "__spec__", None)
    if spec is not None:
        return Version(spec, id(spec))
    try:
        status = os.stat(path)
    except OSError:
        return Version(None, None)
    return Version(None, (status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns))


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
