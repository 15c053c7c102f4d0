from __future__ import annotations

import hashlib
import os
import re
import struct
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from http.client import HTTPResponse
from pathlib import Path, PurePath
from urllib.parse import quote

from ._calls import call, pages, read_json
from ._env_files import warn_about_env_files
from ._errors import ProtocolError, QuorateError
from ._ignore import IgnoreRules
from ._transport import Request, Transport, segment
from ._trees import CHUNK_BYTES, Blob, blob_of, chunks_of, scan
from .types import Attempt, Job, OutputEntry

SMALL_BLOB_BYTES = 256 * 1024
BATCH_BYTES = 2 * 1024 * 1024
BATCH_BLOBS = 2048
# How long a node may take to store the copies of an upload.
STORE_SECONDS = 600
BYTES = {"content-type": "application/octet-stream"}


class Files:
    """Transfers folders, blobs and the output files of jobs. Use it as `client.files`."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport

    def upload(self, folder: str | os.PathLike[str], *, ignore: Sequence[str] = ()) -> str:
        """Uploads a folder, and returns its `rootDigest`.

        Only the blobs that the cluster lacks are sent. `ignore` has patterns of what to leave out, as the lines of a
        `.gitignore` in that folder would.
        """
        blobs: list[Blob] = []
        root = scan(Path(folder), IgnoreRules([ignore] if isinstance(ignore, str) else ignore), blobs)
        warn_about_env_files(blob.source for blob in blobs if isinstance(blob.source, Path))
        store(self._transport, blobs)
        return root.name

    def put(self, content: bytes | Path) -> str:
        """Stores bytes or a file as a blob, and returns its name: `sha256:HASH`."""
        blob = blob_of(content)
        store(self._transport, [blob])
        return blob.name

    def get(self, name: str) -> bytes:
        """Returns the verified content of a blob."""
        if not re.fullmatch(r"sha256:[0-9a-f]{64}", name):
            raise ValueError(f"{name!r} is not the name of a blob, such as sha256:HASH")
        if name == blob_of(b"").name:
            return b""
        data = self._transport.send(Request("GET", f"/v1/blobs/{name.replace(':', '/')}"), HTTPResponse.read)
        if blob_of(data).name != name:
            raise ProtocolError(f"the content of {name} does not match its hash")
        return data

    def outputs(self, job: str, *, attempt: int | None = None) -> Iterator[OutputEntry]:
        """Yields the output files of a job, each folder before its contents."""
        return pages(self._transport, f"/v1/jobs/{segment(job)}/outputs", {"attempt": attempt})

    def read(self, job: str, path: str, *, attempt: int | None = None) -> bytes:
        """Returns the content of one output file."""
        return self._transport.send(_output_request(job, path, attempt), HTTPResponse.read)

    def download(self, job: str, folder: str | os.PathLike[str], *, attempt: int | None = None) -> None:
        """Creates a new folder with the output files of a job, completely or not at all.

        Raises QuorateError if the job has not ended, or if its outputs were not kept.
        """
        target = Path(folder)
        if os.path.lexists(target):
            raise FileExistsError(f"{target} exists already")
        ended = _ended_attempt(call(self._transport, "GET", f"/v1/jobs/{segment(job)}"), attempt)
        # The attempt is named, because another one may start during the download.
        attempt = attempt if ended is None else ended["attempt"]
        items = list(self.outputs(job, attempt=attempt))
        # Members of 0.3.0 and earlier answer with an empty list instead of `gone`.
        if ended is not None and ended["outputs"] is None and _may_have_lost_outputs(ended):
            why = ended["reason"] or ended["state"]
            raise QuorateError(f"attempt {attempt} of job {job} has no stored outputs: {why}")
        with tempfile.TemporaryDirectory(prefix=".quorate-", dir=target.parent) as temporary:
            root = Path(temporary, "outputs")
            root.mkdir()
            folders = {root}
            for item in items:
                path = root / item["path"]
                # This also keeps files from being written through a symbolic link.
                if path.parent not in folders or ".." in PurePath(item["path"]).parts or os.path.lexists(path):
                    raise ProtocolError(f"the output {item['path']!r} has an invalid path")
                if item["kind"] == "directory":
                    path.mkdir()
                    folders.add(path)
                elif item["kind"] == "symlink":
                    path.symlink_to(item["target"])
                else:
                    self._transport.send(_output_request(job, item["path"], attempt), partial(_save, item, path))
            root.rename(target)


def _ended_attempt(job: Job, wanted: int | None) -> Attempt | None:
    """Returns the wanted or the last attempt, or None if there was no such attempt."""
    attempts = [one for one in job["attempts"] if wanted in (None, one["attempt"])]
    has_ended = job["finalAt"] is not None if wanted is None else all(one["endedAt"] for one in attempts)
    if not has_ended:
        raise QuorateError(f"job {job['id']} has not ended")
    return attempts[-1] if attempts else None


def _may_have_lost_outputs(attempt: Attempt) -> bool:
    """Returns whether an attempt may have lost its outputs, by the rule with which a node answers `gone`."""
    if attempt["state"] in ("lost", "preempted") or "its outputs could not be kept" in (attempt["reason"] or ""):
        return True
    is_stopped = attempt["state"] in ("cancelled", "timedOut") and attempt["startedAt"] is not None
    return is_stopped and attempt["exitCode"] is None and attempt["signal"] is None


def _output_request(job: str, path: str, attempt: int | None) -> Request:
    if not path:
        raise ValueError("the path of an output file must not be empty")
    headers = {"accept": "application/octet-stream"}
    return Request("GET", f"/v1/jobs/{segment(job)}/outputs/{quote(path)}", {"attempt": attempt}, headers)


def _save(item: OutputEntry, path: Path, response: HTTPResponse) -> None:
    mode = int(item.get("mode", "777" if item.get("executable") else "666"), 8) & 0o777
    digest = hashlib.sha256()
    broken: OSError | None = None
    try:
        path.unlink(missing_ok=True)
        with open(path, "xb", opener=partial(os.open, mode=mode)) as file:
            while chunk := _read_or_error(response):
                if isinstance(chunk, OSError):
                    broken = chunk
                    break
                digest.update(chunk)
                file.write(chunk)
    except OSError as error:
        raise QuorateError(f"cannot write {item['path']}: {error.strerror}") from error
    if broken or response.length:
        raise broken or ConnectionError("the response ended early")
    if digest.hexdigest() != item["hash"].removeprefix("sha256:"):
        raise ProtocolError(f"the content of {item['path']} does not match its hash")


def _read_or_error(response: HTTPResponse) -> bytes | OSError:
    """Returns the next chunk, or the error of the network instead of raising it.

    The caller must distinguish that error from those of the disk, because only the former may repeat the request.
    """
    try:
        return response.read(CHUNK_BYTES)
    except OSError as error:
        return error


def store(transport: Transport, blobs: Iterable[Blob]) -> None:
    """Sends the blobs that the cluster lacks, in their order."""
    unique = list({blob.hash: blob for blob in blobs if blob.size > 0}.values())
    for start in range(0, len(unique), BATCH_BLOBS):
        part = unique[start : start + BATCH_BLOBS]
        names = {"names": [blob.name for blob in part]}
        missing = set(call(transport, "POST", "/v1/blobs/missing", names, repeatable=True)["missing"])
        batch: list[Blob] = []
        size = 0
        for blob in (blob for blob in part if blob.name in missing):
            if blob.size > SMALL_BLOB_BYTES or size + 4 + blob.size > BATCH_BYTES:
                _put_small(transport, batch)
                batch, size = [], 0
            if blob.size > SMALL_BLOB_BYTES:
                path = f"/v1/blobs/sha256/{blob.hash}"
                headers = {**BYTES, "content-length": str(blob.size)}
                request = Request("PUT", path, {}, headers, partial(_unchanged, blob), waits=STORE_SECONDS)
                transport.send(request, read_json)
            else:
                batch.append(blob)
                size += 4 + blob.size
        _put_small(transport, batch)


def _put_small(transport: Transport, blobs: Sequence[Blob]) -> None:
    if not blobs:
        return
    body = b"".join(struct.pack(">I", blob.size) + b"".join(_unchanged(blob)) for blob in blobs)
    request = Request("POST", "/v1/blobs", {}, BYTES, lambda: body, waits=STORE_SECONDS)
    for blob, name in zip(blobs, [*transport.send(request, read_json)["names"], None]):
        if name != blob.name:
            raise _changed(blob)


def _unchanged(blob: Blob) -> Iterator[bytes]:
    """Yields a blob's content and checks its size, on which the request's framing depends. The node hashes it."""
    size = 0
    for chunk in chunks_of(blob.source):
        size += len(chunk)
        if size > blob.size:
            break
        yield chunk
    if size != blob.size:
        raise _changed(blob)


def _changed(blob: Blob) -> QuorateError:
    return QuorateError(f"{blob.source if isinstance(blob.source, Path) else blob.name} changed during the upload")
