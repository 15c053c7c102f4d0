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
from importlib.machinery import ModuleSpec
from pathlib import Path
from typing import NamedTuple

from ._loaded_code import LOADED_CODE, MODULE_BYTES, Version, spec_of

# How many files and folders are examined in one package.
PACKAGE_ENTRIES = 20_000
SHIPPED = ("quorate", "cloudpickle")
LIKELY_SECRET = re.compile(r"(?:^|_)(?:secrets?|credentials?|passwords?|api_?keys?|local_settings)(?:$|_)", re.I)
# Each line is matched up to its comment.
IMPORT_LINE = re.compile(rb"^[^#\n]*import[^#\n]*", re.MULTILINE)
FROM_STATEMENT = re.compile(r"(?:^|[:;])[ \t]*from[ \t]+([\w.]+)[ \t]+import\b", re.MULTILINE)
IMPORT_STATEMENT = re.compile(r"(?:^|[:;])[ \t]*import[ \t]+([\w., \t]+)", re.MULTILINE)
IMPORT_CALL = re.compile(r"""(?:import_module|__import__)\([ \t]*["']([\w.]+)""")
OWN_PLACE = re.compile(rb"__file__|__path__")
LISTING = re.compile(rb"glob\(|listdir\(|scandir\(|iterdir\(|walk\(")
READS_ARGUMENTS = re.compile(rb"^[^\s#].*(?:sys\.argv|parse_(?:known_)?args\()", re.MULTILINE)
BYTECODE_HEADER = struct.Struct("<4xIII")
EDIT_WARNING = "{} has changed, but calls run its earlier code until this program imports or reloads it"
LISTING_WARNING = (
    "{} may list files beside itself, but calls import it from an archive and find none there; "
    "use `pkgutil.iter_modules`, or put the package into the `inputs` of the executor's spec"
)
ARGUMENTS_WARNING = "{} reads the command line when it is imported, but calls import it without your arguments"
WITHHELD_WARNING = "{} imports {}, which is not sent with the calls because its name suggests secrets"

log = logging.getLogger("quorate")


class TooLargeError(Exception):
    pass


class Source(NamedTuple):
    """A file that is sent with the calls."""

    version: Version
    loaded: Version | None
    """The version that the program had when this one was chosen, or None if it had not imported the module."""
    imports: set[str]

    @property
    def is_outdated(self) -> bool:
        """Whether the program has executed the module since."""
        module, path = self.version.module, self.version.path
        current = LOADED_CODE.version_of(module, path)
        if spec_of(module) is None or (current is not None and current.is_for_result):
            return False
        return self.loaded is None or current is not self.loaded


class LocalModules:
    """The modules beside the main script that the program has imported, or that it has a statement to import.

    Such a statement counts in the script and in each of these modules. The first search takes the files as they are. After
    that, an edit alone changes nothing: a module is replaced only by a version that the program has executed. An
    instance is not thread-safe.
    """

    def __init__(self) -> None:
        script = _main_script()
        self._folder: Path | None = None
        self._script_imports: set[str] = set()
        # A program whose folder was removed or cannot be read has no modules to send.
        with suppress(OSError):
            self._script_imports = _imported_by(script.read_bytes()) if script else set()
            self._folder = script.parent if script else Path.cwd()
            LOADED_CODE.watch(self._folder)
        self._imported: list[str] = []
        self._files: dict[Path, Source] = {}
        self._sources: Mapping[str, bytes] = {}
        self._reported: set[str] = set()

    def sources(self) -> Mapping[str, bytes]:
        """Returns the sources by their relative paths. The result is the same object if nothing has changed."""
        LOADED_CODE.notice_replaced_code()
        imported = list(sys.modules.copy())
        outdated = [path for path, source in self._files.items() if source.is_outdated]
        if self._folder is not None and (outdated or imported != self._imported):
            for path in outdated:
                del self._files[path]
                self._reported.discard(EDIT_WARNING.format(path))
            self._files = {source.version.path: source for source in self._search(self._folder, imported)}
            self._sources = {
                path.relative_to(self._folder).as_posix(): one.version.content for path, one in self._files.items()
            }
            self._imported = imported
        for path, source in self._files.items():
            if source.version.was_edited:
                self._warn(EDIT_WARNING.format(path))
        return self._sources

    def _warn(self, message: str) -> None:
        if message not in self._reported:
            self._reported.add(message)
            log.warning("%s", message)

    def _search(self, folder: Path, imported: list[str]) -> Iterator[Source]:
        try:
            unseen = {name.removesuffix(".py") for name in os.listdir(folder)}.difference(SHIPPED, ["__main__"])
        except OSError:
            unseen = set()
        unseen.update(source.version.module.partition(".")[0] for source in self._files.values())
        wanted = self._script_imports.union(imported)
        room = MODULE_BYTES
        while names := sorted(unseen & wanted):
            unseen.difference_update(names)
            for name in (name for name in names if name.isidentifier() and _may_send(name)):
                for source in self._read_module(folder, name, room):
                    room -= len(source.version.content)
                    wanted |= source.imports
                    yield source

    def _read_module(self, folder: Path, name: str, room: int) -> list[Source]:
        # A file that was read is kept, even if it has been edited or removed since.
        sources = {path: one for path, one in self._files.items() if one.version.module.partition(".")[0] == name}
        kept = list(sources.values())
        room -= sum(len(source.version.content) for source in kept)
        try:
            for path in _files_of(folder, name):
                if path not in sources:
                    sources[path] = self._read_source(folder, path)
                    room -= len(sources[path].version.content)
                    if room < 0:
                        raise TooLargeError(f"the modules have more than {MODULE_BYTES} bytes")
        except (OSError, TooLargeError) as error:
            self._warn(f"the module {name} is not sent with the calls{' in its new state' if kept else ''}: {error}")
            return kept
        return list(sources.values())

    def _read_source(self, folder: Path, path: Path) -> Source:
        module = ".".join(path.relative_to(folder).with_suffix("").parts).removesuffix(".__init__")
        loaded = LOADED_CODE.version_of(module, path)
        if self._imported and loaded is not None and not loaded.is_assumed:
            return Source(loaded, loaded, _imported_by(loaded.content))
        version = Version.read(module, path)
        for difference in _differences_in_calls(folder, path, version.content):
            self._warn(difference)
        spec = spec_of(module)
        if spec is not None:
            if loaded is None:
                loaded = version._replace(is_assumed=True)
                LOADED_CODE.note(spec, loaded)
            if loaded.content != version.content or (loaded.is_assumed and _has_other_bytecode(spec, version)):
                self._warn(f"{path} has changed since it was imported, so calls may run other code than this program")
        return Source(version, loaded, _imported_by(version.content))


def _differences_in_calls(folder: Path, path: Path, source: bytes) -> Iterator[str]:
    """Yields a warning for each sign that a module behaves differently when a call imports it."""
    if OWN_PLACE.search(source) and LISTING.search(source):
        yield LISTING_WARNING.format(path)
    if len(sys.argv) > 1 and READS_ARGUMENTS.search(source):
        yield ARGUMENTS_WARNING.format(path)
    words = set(re.findall(r"\w+", b" ".join(IMPORT_LINE.findall(source)).decode(errors="replace")))
    for name in sorted(filter(LIKELY_SECRET.search, words)):
        if any((place / f"{name}.py").exists() for place in (folder, path.parent)):
            yield WITHHELD_WARNING.format(path, name)


def _has_other_bytecode(spec: ModuleSpec, version: Version) -> bool:
    """Returns whether the header of the cached bytecode (PEP 552) names another version. That is only a hint."""
    if sys.dont_write_bytecode:
        return False
    try:
        with open(spec.cached or "", "rb") as bytecode:
            flags, seconds, size = BYTECODE_HEADER.unpack(bytecode.read(BYTECODE_HEADER.size))
    except (OSError, struct.error):
        return False
    return not flags and (seconds, size) != (version.stamp.modified_ns // 1_000_000_000, version.stamp.size)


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
