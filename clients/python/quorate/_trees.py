"""Folders as the message `Directory` of Bazel's Remote Execution API 2.0: docs/internals/formats.md#trees."""

from __future__ import annotations

import hashlib
import os
import stat
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import NamedTuple

from ._errors import ProtocolError, QuorateError
from ._ignore import IgnoreRules

FILE, DIRECTORY, SYMLINK = 1, 2, 3
CHUNK_BYTES = 1024 * 1024


class Blob(NamedTuple):
    hash: str
    size: int
    source: bytes | Path

    @property
    def name(self) -> str:
        return f"sha256:{self.hash}"


class Entry(NamedTuple):
    """An entry of a folder. Entries sort in the order that a folder needs."""

    kind: int
    name: bytes
    rest: bytes


def chunks_of(source: bytes | Path) -> Iterator[bytes]:
    """Yields the content. Raises QuorateError instead of OSError, which would count as a failure of the network."""
    if isinstance(source, bytes):
        yield source
        return
    try:
        with source.open("rb") as file:
            while chunk := file.read(CHUNK_BYTES):
                yield chunk
    except OSError as error:
        raise QuorateError(f"cannot read {source}: {error.strerror}") from error


def blob_of(source: bytes | Path) -> Blob:
    digest = hashlib.sha256()
    size = 0
    for chunk in chunks_of(source):
        digest.update(chunk)
        size += len(chunk)
    return Blob(digest.hexdigest(), size, source)


def scan(folder: Path, ignore: IgnoreRules, blobs: list[Blob], prefix: str = "") -> Blob:
    """Appends the blobs of a tree to `blobs`, each folder after its contents, and returns its root.

    `prefix` is the path from the uploaded folder to this one, with a slash at its end.
    """
    entries = []
    for path in folder.iterdir():
        if ignore.excludes(prefix + path.name, path):
            continue
        try:
            name = path.name.encode()
        except UnicodeEncodeError:
            raise QuorateError(f"cannot upload {str(path)!r}: its name is not UTF-8") from None
        mode = path.lstat().st_mode
        if stat.S_ISLNK(mode):
            entries.append(Entry(SYMLINK, name, _field(2, os.readlink(path).encode())))
        elif stat.S_ISDIR(mode):
            entries.append(Entry(DIRECTORY, name, _digest(scan(path, ignore, blobs, f"{prefix}{path.name}/"))))
        elif stat.S_ISREG(mode):
            blobs.append(blob_of(path))
            entries.append(_file(name, blobs[-1], mode & 0o777))
        else:
            raise QuorateError(f"cannot upload {path}: it is not a file, a folder or a symbolic link")
    blobs.append(_folder(entries))
    return blobs[-1]


def with_files(folder: bytes, files: Mapping[str, Blob]) -> Blob:
    """Returns the folder with further files, which replace entries of the same name."""
    return _with(folder, [_file(name.encode(), blob, 0o644) for name, blob in files.items()])


def with_folder(folder: bytes, name: str, child: Blob) -> Blob:
    """Returns the folder with a further folder, which replaces an entry of the same name."""
    return _with(folder, [Entry(DIRECTORY, name.encode(), _digest(child))])


def _with(folder: bytes, added: list[Entry]) -> Blob:
    names = {entry.name for entry in added}
    return _folder([*added, *(entry for entry in _entries(folder) if entry.name not in names)])


def _file(name: bytes, blob: Blob, mode: int) -> Entry:
    executable = _number(4, 1 if mode & 0o100 else 0)
    properties = b"" if mode in (0o644, 0o755) else _field(6, _field(3, _number(1, mode)))
    return Entry(FILE, name, _digest(blob) + executable + properties)


def _folder(entries: Iterable[Entry]) -> Blob:
    return blob_of(b"".join(_field(kind, _field(1, name) + rest) for kind, name, rest in sorted(entries)))


def _digest(blob: Blob) -> bytes:
    return _field(2, _field(1, blob.hash.encode()) + _number(2, blob.size))


def _field(number: int, value: bytes) -> bytes:
    return bytes([number << 3 | 2]) + _varint(len(value)) + value


def _number(number: int, value: int) -> bytes:
    return bytes([number << 3]) + _varint(value) if value else b""


def _varint(value: int) -> bytes:
    return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + _varint(value >> 7)


def _entries(folder: bytes) -> Iterator[Entry]:
    at = 0
    while at < len(folder):
        kind, node, at = _read_field(folder, at)
        if kind in (FILE, DIRECTORY, SYMLINK):
            _, name, end = _read_field(node, 0)
            yield Entry(kind, name, node[end:])


def _read_field(data: bytes, at: int) -> tuple[int, bytes, int]:
    """Returns the number, the value and the end of a length-delimited field."""
    length = 0
    for position, byte in enumerate(data[at + 1 : at + 6]):
        length |= (byte & 0x7F) << 7 * position
        start = at + 2 + position
        if byte < 0x80 and data[at] & 7 == 2 and start + length <= len(data):
            return data[at] >> 3, data[start : start + length], start + length
    raise ProtocolError("the blob that rootDigest names is not a folder")
