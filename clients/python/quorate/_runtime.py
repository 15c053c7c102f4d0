"""The archive that each job of an executor runs: this package, cloudpickle and the modules beside the main script."""

from __future__ import annotations

import base64
import functools
import io
import re
import threading
import zipfile
import zlib
from collections.abc import Mapping
from importlib import resources
from pathlib import Path, PurePosixPath

from ._modules import LocalModules
from ._task import MODULE_FOLDER, RUNTIME_FILE
from ._trees import Blob, blob_of

STRING_OR_COMMENT = re.compile(
    rb"""(?P<indent>^ *)?(?P<quote>"{3}|'{3}|"|')(?:\\.|[^\\])*?(?P=quote)|(?P<comment>#[^\n]*)""",
    re.MULTILINE | re.DOTALL,
)


class Runtime:
    """One version of the archive. Equal sources give equal bytes, so it is uploaded once."""

    def __init__(self, archive: bytes, subset: Runtime | None = None) -> None:
        self._archive = archive
        self.subset = subset
        """The executor's first runtime if this one only adds modules to it. It may fit where this one does not."""

    @functools.cached_property
    def blob(self) -> Blob:
        return blob_of(self._archive)

    @functools.cached_property
    def inline(self) -> str:
        """The archive as a line of standard input, for a token that may not upload. Its size limits that of a call."""
        return base64.b85encode(zlib.compress(self._archive, zlib.Z_BEST_COMPRESSION)).decode()


class Runtimes:
    """Follows the code of a program, which may import and reload modules while it has an executor."""

    def __init__(self) -> None:
        own = Path(__file__).parents[1]
        # A call that creates an executor passes on the modules that it has received.
        self._modules = None if own.name == RUNTIME_FILE else LocalModules()
        self._current = Runtime(own.read_bytes()) if self._modules is None else bare_runtime()
        # A signal handler may submit a call during a submission.
        self._lock = threading.RLock()
        self._sources: Mapping[str, bytes] = {}
        self._first: tuple[Runtime, Mapping[str, bytes]] | None = None

    def current(self) -> Runtime:
        """Returns the same object for as long as the code stays the same."""
        with self._lock:
            sources = self._sources if self._modules is None else self._modules.sources()
            if sources is not self._sources and sources != self._sources:
                self._current = Runtime(_with_modules(sources), self._subset_of(sources))
            self._sources = sources
            self._first = self._first or (self._current, sources)
            return self._current

    def _subset_of(self, sources: Mapping[str, bytes]) -> Runtime | None:
        if self._first is None:
            return None
        runtime, first_sources = self._first
        return runtime if first_sources.items() <= sources.items() else None


@functools.cache
def bare_runtime() -> Runtime:
    """Returns the runtime without any module of the program."""
    return Runtime(_packages())


@functools.cache
def _packages() -> bytes:
    files = {"__main__.py": (resources.files("quorate") / "_job_main.py").read_bytes()}
    for package in ("quorate", "cloudpickle"):
        sources = (file for file in resources.files(package).iterdir() if file.name.endswith(".py"))
        files.update((f"{package}/{file.name}", _shortened(package, file.read_bytes())) for file in sources)
    # These files are not compressed one by one, because `Runtime.inline` gains more by compressing them together.
    return _extended(b"", files, zipfile.ZIP_STORED)


def _shortened(package: str, source: bytes) -> bytes:
    """Removes the comments, and empties the docstrings of this package. The numbers of the lines stay the same."""

    def shorten(match: re.Match[bytes]) -> bytes:
        if package == "quorate" and match["quote"] == b'"""' and match["indent"] is not None:
            return match["indent"] + match["quote"] + b"\n" * match[0].count(b"\n") + match["quote"]
        return b"" if match["comment"] else match[0]

    return STRING_OR_COMMENT.sub(shorten, source)


def _with_modules(sources: Mapping[str, bytes]) -> bytes:
    files = {f"{MODULE_FOLDER}/{path}": source for path, source in sources.items()}
    # Python finds a package without `__init__.py` only if its folder has an entry.
    folders = {f"{folder}/": b"" for path in files for folder in PurePosixPath(path).parents if folder.name}
    return _extended(_packages(), {**files, **folders}, zipfile.ZIP_DEFLATED)


def _extended(start: bytes, files: Mapping[str, bytes], compression: int) -> bytes:
    data = io.BytesIO(start)
    with zipfile.ZipFile(data, "a") as archive:
        for name in sorted(files):
            archive.writestr(zipfile.ZipInfo(name), files[name], compression)
    return data.getvalue()
