"""Turns calls into jobs, and final jobs into results."""

from __future__ import annotations

import base64
import itertools
import json
import os
import pickle
import sys
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from ._client import Client
from ._errors import ApiError, JobError, QuorateError, RemoteError
from ._files import SMALL_BLOB_BYTES, store
from ._future import Call
from ._loaded_code import LOADED_CODE
from ._runtime import Runtime, bare_runtime
from ._task import CALL_FOLDER, RESULT_FILE, RUNTIME_FILE, Result, Sharing
from ._transport import json_bytes
from ._trees import Blob, blob_of, with_files, with_folder
from .types import Job, JobSpec

# Larger calls are uploaded, because every member keeps the spec of each job.
INLINE_CALL_BYTES = 4096
# This is the cluster's limit `specBytes`, less room for the field `group`.
SPEC_BYTES = 256 * 1024 - 128
# A larger archive does not fit into a spec even if it is compressed.
INLINE_RUNTIME_BYTES = 1024 * 1024
STDERR_LINES = 20

# Pickled code runs only on the same implementation and minor version.
VERSION = "{} {}.{}".format(sys.implementation.name, *sys.version_info)
PROBE = 'import sys; print(sys.implementation.name + " %d.%d" % sys.version_info[:2])'
# The first line of standard input is the runtime if the inputs lack it, and the second the call if it is small.
# The third has the options of `_job_main.main`. Base85 leaves more room for a call than Base64.
BOOT = f"""import base64, os, runpy, sys, zlib
path, data = os.path.abspath("{RUNTIME_FILE}"), base64.b85decode(sys.stdin.readline().strip())
if data:
  with open(path + ".new", "wb") as file: file.write(zlib.decompress(data))
  os.replace(path + ".new", path)
runpy.run_path(path, run_name="__main__")"""
SCRIPT = f"""for python; do
  version=$("$python" -ISc '{PROBE}' 2>/dev/null </dev/null)
  [ "$version" = '{VERSION}' ] && exec "$python" -uc '{BOOT}'
  found="$found $python (${{version:-not found}})"
done
echo "the call needs {VERSION}, but the runner has:$found; set python= or an image with that version" >&2
exit 1"""


def _blobs_of_runtime(runtime: Runtime, inputs: bytes) -> list[Blob]:
    """Returns the archive, and then the root of the inputs with that archive."""
    return [runtime.blob, with_files(inputs, {RUNTIME_FILE: runtime.blob})]


def _blobs_of_call(call: bytes, inputs: Blob) -> list[Blob]:
    """Returns the tree of a call, with the root last. Calls that begin with the same data share those pieces."""
    pieces = [blob_of(call[start : start + SMALL_BLOB_BYTES]) for start in range(0, len(call), SMALL_BLOB_BYTES)]
    folder = with_files(b"", {str(number): piece for number, piece in enumerate(pieces)})
    assert isinstance(inputs.source, bytes)
    return [*pieces, folder, with_folder(inputs.source, CALL_FOLDER, folder)]


def _threads_for(spec: JobSpec) -> int:
    try:
        return max(1, int(spec["resources"]["cpu"]))
    except (LookupError, TypeError, ValueError, OverflowError):
        # One processor is the default, and the cluster reports an invalid spec.
        return 1


class Packer:
    """Turns the calls of one executor into specs of jobs, and uploads the files that these need."""

    def __init__(self, client: Client, spec: JobSpec, python: str | None, runtime: Runtime, sharing: Sharing) -> None:
        """`runtime` is uploaded at once, which shows whether the token may upload. `sharing` applies to warm jobs."""
        pythons = [python] if python else [sys.executable, "python{}.{}".format(*sys.version_info), "python3"]
        self._spec: JobSpec = {"retention": "1d", **spec, "command": ["sh", "-c", SCRIPT, "sh", *pythons]}
        self._threads = _threads_for(spec)
        self._sharing = sharing
        self._inherits_runtime = self._inherit(client)
        self._inputs: bytes | None = None
        """The root folder of the spec's inputs, or None if the token may not upload."""
        root = self._spec.get("inputs", {}).get("rootDigest")
        try:
            inputs = client.files.get(root) if root else b""
            blobs = _blobs_of_runtime(runtime, inputs)
            store(client._transport, blobs)
        except ApiError as error:
            if error.code != "forbidden":
                raise
        else:
            self._inputs = inputs
            self._spec["inputs"] = {**self._spec.get("inputs", {}), "rootDigest": blobs[-1].name}
        has_runtime = self._inputs is not None or self._inherits_runtime
        if has_runtime and (only := spec.get("inputs", {}).get("only")):
            # These are alternatives of one pattern, because each pattern must select something.
            self._spec["inputs"] = {**self._spec["inputs"], "only": [*only, f"{{{RUNTIME_FILE},{CALL_FOLDER}}}"]}

    def _inherit(self, client: Client) -> bool:
        """Gives child jobs the files and image of their parent. Returns whether these files contain the runtime."""
        job = os.environ.get("QUORATE_JOB_ID")
        token = client._transport.token or ""
        if not job or not token.startswith("qjob_") or token != os.environ.get("QUORATE_TOKEN"):
            return False
        parent = client.jobs.get(job)["spec"]
        if "image" in parent:
            self._spec.setdefault("image", parent["image"])
        root = parent.get("inputs", {}).get("rootDigest")
        inputs = self._spec.get("inputs", {})
        if root is None or "rootDigest" in inputs:
            return False
        self._spec["inputs"] = {**inputs, "rootDigest": root}
        # The inputs of a job that an executor started have the runtime, unless it came by standard input.
        return RUNTIME_FILE in __file__ and parent.get("stdin", "").startswith("\n")

    def capacity(self, client: Client) -> int | None:
        """Returns how many of these jobs the runners and pools hold at once, or None if the cluster names no number."""
        try:
            answer = client.call("POST", "/v1/capacity", self._spec)
        except QuorateError:
            return None
        return sum(platform["jobs"] for platform in answer["platforms"]) or None

    @property
    def starts_once(self) -> bool:
        """Whether the spec forbids a second start of a call that was interrupted."""
        retry = self._spec.get("retry")
        return retry == "never" or (isinstance(retry, dict) and retry.get("lostMax") == 0)

    def pack(self, client: Client, calls: list[Call]) -> list[JobSpec | QuorateError]:
        """Returns a spec for each call, after it has uploaded the runtimes and the large calls."""
        if self._inputs is None:
            return [self._inline_spec(call) for call in calls]
        runtimes = {one: _blobs_of_runtime(one, self._inputs) for one in dict.fromkeys(call.runtime for call in calls)}
        large = (call for call in calls if len(call.data) > INLINE_CALL_BYTES)
        trees = {call: _blobs_of_call(call.data, runtimes[call.runtime][-1]) for call in large}
        refusal = None
        try:
            # The cluster may have evicted a runtime while no job needed it.
            store(client._transport, itertools.chain(*runtimes.values(), *trees.values()))
        except ApiError as error:
            refusal = error
        else:
            for call, tree in trees.items():
                call.uploaded = tree[-1].name
        return [
            refusal if refusal and call in trees else self._spec_with_inputs(call, runtimes[call.runtime][-1].name)
            for call in calls
        ]

    def _spec_with_inputs(self, call: Call, runtime_root: str) -> JobSpec:
        spec = self._spec_with_stdin(call, "", b"" if call.uploaded else call.data)
        spec["inputs"] = {**spec["inputs"], "rootDigest": call.uploaded or runtime_root}
        return spec

    def _inline_spec(self, call: Call) -> JobSpec | QuorateError:
        for runtime in self._inline_runtimes(call) if len(call.data) < SPEC_BYTES else ():
            spec = self._spec_with_stdin(call, runtime, call.data)
            if len(json_bytes(spec)) <= SPEC_BYTES:
                return spec
        remedy = 'it needs the scopes blobs:read and blobs:write, or in a job "access": "project"'
        return QuorateError(f"a call of {len(call.data)} bytes is too large for this token: {remedy}")

    def _inline_runtimes(self, call: Call) -> Iterator[str]:
        """Yields what standard input may begin with. A call gets the first that leaves room for it."""
        if self._inherits_runtime:
            yield ""
            return
        for runtime in (call.runtime, call.runtime.subset, bare_runtime()):
            if runtime is not None and runtime.blob.size < INLINE_RUNTIME_BYTES:
                yield runtime.inline

    def _spec_with_stdin(self, call: Call, runtime: str, data: bytes) -> JobSpec:
        options = json.dumps({"threads": self._threads, "sharing": "nothing" if call.warm is None else self._sharing})
        return {"name": call.name, **self._spec, "stdin": f"{runtime}\n{base64.b85encode(data).decode()}\n{options}\n"}


def read_result(client: Client, id: str, state: str) -> Result | None:
    """Returns what a final job has stored, if anything."""
    if state not in ("succeeded", "failed"):
        return None
    try:
        encoded = client.files.read(id, RESULT_FILE)
    except ApiError as error:
        if error.code != "notFound":
            raise
        return None
    return Result.decode(encoded) if encoded else None


def load_result(id: str, result: Result) -> tuple[Any, BaseException | None]:
    """Returns the value or the exception of a call. The result is unpickled, so `id` must be a job of this executor."""
    if result.failure is None:
        return _unpickle(result), None
    text = f"in job {id}\n{result.failure.rstrip()}"
    with suppress(Exception):
        error = _unpickle(result)
        # `Future.result` returns None instead of raising an exception that is false.
        if isinstance(error, BaseException) and error:
            error.__cause__ = RemoteError(text)
            return None, error
    return None, RemoteError(f"the exception cannot be transferred; it was raised {text}")


def _unpickle(result: Result) -> Any:
    with LOADED_CODE.loading_result():
        return pickle.loads(result.data)


def job_error(client: Client, job: Job) -> JobError:
    """Returns the error for a job that has ended without a result."""
    id = job["id"]
    ending = job["signal"] or (None if job["exitCode"] is None else f"exit code {job['exitCode']}")
    details = ", ".join(detail for detail in (job["state"], ending, job["reason"]) if detail)
    stderr = b""
    with suppress(QuorateError):
        stderr = b"".join(chunk.data for chunk in client.jobs.logs(id, stream="stderr", tail=STDERR_LINES))
    return JobError(f"job {id} ended without a result ({details})\n{stderr.decode(errors='replace')}".rstrip(), job)
