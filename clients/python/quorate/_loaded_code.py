"""Records which version of each local module this process has executed.

The file of a module may be edited at any time, so it is read at the moment at which the process loads it:

- Each import and each reload asks the finders for a new spec. The first finder notes the file with that spec, so a
  module has loaded whichever version belongs to its `__spec__`. That also holds if a failed reload was undone.
- Since version 9, the autoreload of IPython can replace single definitions without an import. It does so between two
  events that precede each cell, where the program itself does not run. A module has loaded its edited file if its
  definitions differ between these events. A plain `%autoreload` acts inside a cell, where only the replaced code of a
  function shows it.

Nothing here takes a lock, because a finder runs while its thread holds the lock of the import system.
"""

from __future__ import annotations

import os
import sys
import threading
import weakref
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from importlib.machinery import ModuleSpec, SourceFileLoader
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any, NamedTuple

MODULE_BYTES = 16 * 1024 * 1024


class Stamp(NamedTuple):
    """Changes with each edit of a file."""

    size: int
    modified_ns: int
    changed_ns: int

    @classmethod
    def of(cls, path: Path) -> Stamp:
        status = os.stat(path)
        return cls(status.st_size, status.st_mtime_ns, status.st_ctime_ns)


class Version(NamedTuple):
    """The file of a module, as it was read."""

    module: str
    path: Path
    stamp: Stamp
    content: bytes
    is_assumed: bool = False
    """Whether the module was loaded before the file was read, so that it may have had another content."""
    is_for_result: bool = False
    """Whether the executor has imported the module to unpickle a result, so that the program has not asked for it."""

    @classmethod
    def read(cls, module: str, path: Path) -> Version:
        # The stamp comes first, so that a change during the read is noticed later.
        stamp = Stamp.of(path)
        if stamp.size > MODULE_BYTES:
            raise OSError(f"{path} has more than {MODULE_BYTES} bytes")
        return cls(module, path, stamp, path.read_bytes())

    @property
    def was_edited(self) -> bool:
        try:
            return Stamp.of(self.path) != self.stamp and self.path.read_bytes() != self.content
        except OSError:
            return False


class LoadedCode:
    """The record of a process. It stays in `sys.meta_path`, because a removal can break the import of another thread."""

    def __init__(self) -> None:
        self._folders: frozenset[Path] = frozenset()
        self._versions: dict[int, dict[Path, Version]] = {}
        """The versions by the id of their spec, which is not hashable, and by their path."""
        self._finding: set[str] = set()
        self._shell: Any = None
        self._edits: dict[str, tuple[Version, list[object]]] = {}
        """The edited files before a cell of IPython, with the definitions that their modules had then."""
        self._unapplied: dict[str, tuple[Version, list[tuple[FunctionType, CodeType]]]] = {}
        """The edits that the cell has begun without, with the code that the functions of their modules had then."""
        self._thread = threading.local()

    def watch(self, folder: Path) -> None:
        """Records the modules that are loaded from a folder from now on."""
        self._folders |= {folder}
        if self not in sys.meta_path:
            sys.meta_path.insert(0, self)
        get_shell = getattr(sys.modules.get("IPython"), "get_ipython", None)
        shell = get_shell and get_shell()
        if shell is not None and shell is not self._shell:
            self._shell = shell
            shell.events.register("pre_execute", self._before_autoreload)
            shell.events.register("pre_run_cell", self._after_autoreload)
            shell.events.register("post_run_cell", self.notice_replaced_code)

    @contextmanager
    def loading_result(self) -> Iterator[None]:
        """Marks the modules that this thread imports meanwhile."""
        self._thread.is_loading_result = True
        try:
            yield
        finally:
            self._thread.is_loading_result = False

    def notice_replaced_code(self, *_: object) -> None:
        """Records the edits that `%autoreload` has applied during the present cell."""
        for module, (edit, functions) in self._unapplied.copy().items():
            spec = spec_of(module)
            is_replaced = any(function.__code__ is not code for function, code in functions)
            if spec is not None and is_replaced and not edit.was_edited:
                self._unapplied.pop(module, None)
                self.note(spec, edit)

    def version_of(self, module: str, path: Path) -> Version | None:
        """Returns None if the module is not loaded, or if nothing is known about its version."""
        return self._versions.get(id(spec_of(module)), {}).get(path)

    def note(self, spec: ModuleSpec, version: Version) -> None:
        if id(spec) not in self._versions:
            weakref.finalize(spec, self._versions.pop, id(spec), None)
        self._versions.setdefault(id(spec), {})[version.path] = version

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        """Returns the answer of the other finders for a local module, and leaves all other modules to them."""
        files = [file for folder in self._folders for file in _files_for(name, folder)]
        # Another finder may also ask the others.
        if not files or name in self._finding:
            return None
        self._finding.add(name)
        try:
            finders = (finder for finder in sys.meta_path if finder is not self and hasattr(finder, "find_spec"))
            spec = next(filter(None, (finder.find_spec(name, path, target) for finder in finders)), None)
        finally:
            self._finding.discard(name)
        # If IPython reloads the whole module, the spec shows whether it has succeeded.
        self._edits.pop(name, None)
        self._unapplied.pop(name, None)
        if spec is None or spec.origin is None:
            return spec
        for file in files:
            with suppress(OSError):
                if file.samefile(spec.origin):
                    is_for_result = getattr(self._thread, "is_loading_result", False)
                    version = Version.read(name, file)._replace(is_for_result=is_for_result)
                    is_loaded = target is None or _loader_provides(spec, version.content)
                    self.note(spec, version if is_loaded else self.version_of(name, file) or version)
        return spec

    def _before_autoreload(self) -> None:
        self._edits = {}
        versions = [version for by_path in self._versions.copy().values() for version in by_path.copy().values()]
        for version in versions:
            if version is self.version_of(version.module, version.path) and version.was_edited:
                with suppress(OSError):
                    edit = Version.read(version.module, version.path)
                    self._edits[version.module] = (edit, _definitions_of(version.module))
        # Callbacks run in the order of their registration, and the extension may have been loaded since.
        self._shell.events.unregister("pre_run_cell", self._after_autoreload)
        self._shell.events.register("pre_run_cell", self._after_autoreload)

    def _after_autoreload(self, *_: object) -> None:
        edits, self._edits = self._edits, {}
        self._unapplied = {}
        for module, (edit, earlier) in edits.items():
            spec = spec_of(module)
            is_replaced = list(map(id, _definitions_of(module))) != list(map(id, earlier))
            if spec is not None and is_replaced and not edit.was_edited:
                self.note(spec, edit)
            elif not is_replaced:
                functions = [(value, value.__code__) for value in earlier if type(value) is FunctionType]
                self._unapplied[module] = (edit, functions)


LOADED_CODE = LoadedCode()


def spec_of(module: str) -> ModuleSpec | None:
    spec = _namespace_of(module).get("__spec__")
    return spec if isinstance(spec, ModuleSpec) else None


def _namespace_of(module: str) -> dict[str, object]:
    try:
        # An ordinary lookup would run a module of `importlib.util.LazyLoader`.
        namespace: dict[str, object] = object.__getattribute__(sys.modules.get(module), "__dict__")
    except AttributeError:
        return {}
    return namespace


def _files_for(module: str, folder: Path) -> list[Path]:
    stem = os.path.join(folder, *module.split("."))
    return [Path(file) for file in (f"{stem}.py", os.path.join(stem, "__init__.py")) if os.path.isfile(file)]


def _loader_provides(spec: ModuleSpec, content: bytes) -> bool:
    """Returns whether a reload gets the code of a source. Otherwise the module has its new spec, but its old code.

    That happens after a syntax error, and if the cached bytecode is of a file with the same size and second.
    """
    try:
        code = compile(content, spec.origin or "", "exec", dont_inherit=True)
        # Other loaders may instrument the code.
        return type(spec.loader) is not SourceFileLoader or spec.loader.get_code(spec.name) == code
    except (SyntaxError, ValueError):
        return False


def _definitions_of(module: str) -> list[object]:
    """Returns the values of a module, and the parts of its own classes and functions. It runs none of their code."""
    found = list(_namespace_of(module).copy().values())
    seen: set[int] = set()
    for value in found:
        if id(value) not in seen:
            seen.add(id(value))
            found.extend(_parts_of(value, module))
    return found


def _parts_of(value: Any, module: str) -> Iterator[object]:
    kind = type(value)
    # The wrapper of a decorator may name the module of that decorator.
    if kind is FunctionType and (value.__module__ == module or "<locals>" in value.__qualname__):
        yield from (value.__code__, value.__defaults__, value.__kwdefaults__, value.__closure__)
    elif kind in (staticmethod, classmethod):
        yield value.__func__
    elif kind is property:
        yield from (value.fget, value.fset, value.fdel)
    elif issubclass(kind, type) and vars(value).get("__module__") == module:
        yield from vars(value).copy().values()
