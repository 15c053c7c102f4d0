"""Turns calls into jobs, and final jobs into results."""

from __future__ import annotations

import base64
import dis
import functools
import io
import itertools
import json
import os
import pickle
import re
import sys
import zipfile
from collections.abc import Iterator, Mapping
from contextlib import suppress
from importlib import resources
from pathlib import Path, PurePosixPath
from types import CodeType, FunctionType
from typing import Any

from ._client import Client
from ._errors import ApiError, JobError, QuorateError, RemoteError
from ._files import SMALL_BLOB_BYTES, store
from ._future import Call
from ._modules import local_modules
from ._task import CALL_FOLDER, MODULE_FOLDER, RESULT_FILE, RUNTIME_FILE, Pickler, Result, dumps
from ._transport import json_bytes
from ._trees import Blob, blob_of, with_files, with_folder
from .types import JobSpec

# Larger calls are uploaded, because every member keeps the spec of each job.
INLINE_CALL_BYTES = 4096
# This is the cluster's limit `specBytes`, less room for the field `group`.
SPEC_BYTES = 256 * 1024 - 128
STDERR_LINES = 20

# Pickled code runs only on the same implementation and minor version.
VERSION = "{} {}.{}".format(sys.implementation.name, *sys.version_info)
PROBE = 'import sys; print(sys.implementation.name + " %d.%d" % sys.version_info[:2])'
# The first line of standard input is the runtime if the inputs lack it, and the second the call if it is small.
# The third has the options of `_task.main`. Base85 leaves more room for a call than Base64.
BOOT = f"""import base64, os, runpy, sys
path, data = os.path.abspath("{RUNTIME_FILE}"), base64.b85decode(sys.stdin.readline().strip())
if data:
  with open(path + ".new", "wb") as file: file.write(data)
  os.replace(path + ".new", path)
runpy.run_path(path, run_name="__main__")"""
SCRIPT = f"""for python; do
  version=$("$python" -ISc '{PROBE}' 2>/dev/null </dev/null)
  [ "$version" = '{VERSION}' ] && exec "$python" -uc '{BOOT}'
  found="$found $python (${{version:-not found}})"
done
echo "the call needs {VERSION}, but the runner has:$found; set python= or an image with that version" >&2
exit 1"""


@functools.cache
def runtime() -> bytes:
    """Returns an archive of this package and cloudpickle. Equal sources give equal bytes, so it is uploaded once.

    If the token may not upload, the archive is sent in each spec, so its size limits the size of a call.
    """
    files = {"__main__.py": (resources.files("quorate") / "_task.py").read_bytes()}
    for package in ("quorate", "cloudpickle"):
        sources = (file for file in resources.files(package).iterdir() if file.name.endswith(".py"))
        files.update((f"{package}/{file.name}", file.read_bytes()) for file in sources)
    # The descriptions of the API's fields are most of the generated module, and Python discards them anyway.
    files["quorate/types.py"] = re.sub(rb'(?m)^    """.*"""\r?\n', b"", files["quorate/types.py"])
    return _extended(b"", files)


def _runtime_with_modules() -> bytes:
    # A call that creates an executor passes on the modules that it has received.
    own = Path(__file__).parents[1]
    if own.name == RUNTIME_FILE:
        return own.read_bytes()
    files = {f"{MODULE_FOLDER}/{path}": source for path, source in local_modules().items()}
    # Python finds a package without `__init__.py` only if its folder has an entry.
    folders = {f"{folder}/": b"" for path in files for folder in PurePosixPath(path).parents if folder.name}
    return _extended(runtime(), {**files, **folders})


def _extended(start: bytes, files: Mapping[str, bytes]) -> bytes:
    data = io.BytesIO(start)
    with zipfile.ZipFile(data, "a") as archive:
        for name in sorted(files):
            archive.writestr(zipfile.ZipInfo(name), files[name], zipfile.ZIP_DEFLATED)
    return data.getvalue()


class _CallPickler(Pickler):
    def __init__(self, file: io.BytesIO) -> None:
        super().__init__(file)
        self.functions: list[FunctionType] = []
        """The functions that were sent with their code and global variables."""

    def reducer_override(self, value: Any) -> Any:
        reduced = super().reducer_override(value)
        if reduced is not NotImplemented and isinstance(value, FunctionType):
            self.functions.append(value)
        return reduced


def pickle_call(function: object, args: object, kwargs: object) -> bytes:
    data = io.BytesIO()
    pickler = _CallPickler(data)
    try:
        pickler.dump((function, args, kwargs))
    except Exception as error:
        for user in reversed(pickler.functions):
            _check_globals(user, error)
        raise
    return data.getvalue()


def _check_globals(function: FunctionType, failure: Exception) -> None:
    """Raises an error that names the variable which has caused the failure, if this function uses it."""
    for name in _globals_in(function.__code__):
        try:
            value = function.__globals__.get(name)
            if not isinstance(value, FunctionType):
                dumps(value)
        except Exception as error:
            if str(error) == str(failure):
                raise pickle.PicklingError(
                    f"{function.__qualname__} uses the global variable {name} ({error}); "
                    "create it in the function, or in a module that the runners can import"
                ) from failure


def _globals_in(code: CodeType) -> Iterator[str]:
    yield from (step.argval for step in dis.get_instructions(code) if step.opname.endswith("_GLOBAL"))
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _globals_in(constant)


def _blobs_of(call: bytes, inputs: bytes) -> list[Blob]:
    """Returns the tree of a call, with the root last. Calls that begin with the same data share those pieces."""
    pieces = [blob_of(call[start : start + SMALL_BLOB_BYTES]) for start in range(0, len(call), SMALL_BLOB_BYTES)]
    folder = with_files(b"", {str(number): piece for number, piece in enumerate(pieces)})
    return [*pieces, folder, with_folder(inputs, CALL_FOLDER, folder)]


def _threads_for(spec: JobSpec) -> int:
    try:
        return max(1, int(spec["resources"]["cpu"]))
    except (LookupError, TypeError, ValueError, OverflowError):
        # One processor is the default, and the cluster reports an invalid spec.
        return 1


class Packer:
    """Turns the calls of one executor into specs of jobs, and uploads the files that these need."""

    def __init__(self, client: Client, spec: JobSpec, python: str | None) -> None:
        pythons = [python] if python else [sys.executable, "python{}.{}".format(*sys.version_info), "python3"]
        self._spec: JobSpec = {"retention": "1d", **spec, "command": ["sh", "-c", SCRIPT, "sh", *pythons]}
        self._threads = _threads_for(spec)
        self._inline_runtimes = [b""]
        """The runtimes that standard input may begin with. A call gets the first that leaves room for it."""
        self._folder: bytes | None = None
        """The root of the inputs, or None if the token may not upload."""
        self._shared: list[Blob] = []
        inherited = self._inherit(client)
        root = self._spec.get("inputs", {}).get("rootDigest")
        sources = _runtime_with_modules()
        try:
            archive = blob_of(sources)
            folder = with_files(client.files.get(root) if root else b"", {RUNTIME_FILE: archive})
            store(client._transport, [archive, folder])
        except ApiError as error:
            if error.code != "forbidden":
                raise
            # The inputs of a job that an executor started have the runtime, unless it came by standard input too.
            if not inherited:
                self._inline_runtimes = [base64.b85encode(one) for one in (sources, runtime()) if len(one) < SPEC_BYTES]
        else:
            assert isinstance(folder.source, bytes)
            self._folder = folder.source
            self._shared = [archive, folder]
            self._spec["inputs"] = {**self._spec.get("inputs", {}), "rootDigest": folder.name}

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
        return RUNTIME_FILE in __file__ and parent.get("stdin", "").startswith("\n")

    def capacity(self, client: Client) -> int | None:
        """Returns how many of these jobs the runners and pools hold at once, or None if the cluster names no number."""
        try:
            answer = client.call("POST", "/v1/capacity", self._spec)
        except QuorateError:
            return None
        return sum(platform["jobs"] for platform in answer["platforms"]) or None

    def pack(self, client: Client, calls: list[Call]) -> list[JobSpec | QuorateError]:
        """Returns a spec for each call, after it has uploaded the large ones."""
        trees: dict[int, list[Blob]] = {}
        specs: list[JobSpec | QuorateError] = []
        for call in calls:
            spec: JobSpec = {"name": call.name, **self._spec}
            data = call.data
            if len(data) > INLINE_CALL_BYTES and self._folder is not None:
                tree = trees[len(specs)] = _blobs_of(data, self._folder)
                spec["inputs"] = {**spec["inputs"], "rootDigest": tree[-1].name}
                data = b""
            options = json.dumps({"threads": self._threads, "is_warm": call.warm is not None})
            for inline in self._inline_runtimes if len(data) < SPEC_BYTES else ():
                spec["stdin"] = f"{inline.decode()}\n{base64.b85encode(data).decode()}\n{options}\n"
                if self._folder is not None or len(json_bytes(spec)) <= SPEC_BYTES:
                    specs.append(spec)
                    break
            else:
                remedy = 'it needs the scopes blobs:read and blobs:write, or in a job "access": "project"'
                specs.append(QuorateError(f"a call of {len(data)} bytes is too large for this token: {remedy}"))
        try:
            # The cluster may have evicted the runtime while no job needed it.
            store(client._transport, itertools.chain(self._shared, *trees.values()))
        except ApiError as error:
            for position in trees:
                specs[position] = error
        return specs


def read_result(client: Client, id: str, state: str) -> Result | None:
    """Returns what a final job has stored, if anything."""
    if state not in ("succeeded", "failed"):
        return None
    try:
        line, _, data = client.files.read(id, RESULT_FILE).partition(b"\n")
    except ApiError as error:
        if error.code != "notFound":
            raise
        return None
    return Result(**json.loads(line), data=data) if line else None


def load_result(client: Client, id: str, state: str, result: Result | None) -> tuple[Any, BaseException | None]:
    """Returns the value or the exception of a call. The result is unpickled, so `id` must be a job of this executor."""
    if result is not None and result.failure is not None:
        return None, _load_exception(f"in job {id}\n{result.failure.rstrip()}", result.data)
    if result is not None and state == "succeeded":
        return pickle.loads(result.data), None
    return None, _job_error(client, id)


def _load_exception(text: str, data: bytes) -> BaseException:
    with suppress(Exception):
        error = pickle.loads(data)
        # `Future.result` returns None instead of raising an exception that is false.
        if isinstance(error, BaseException) and error:
            error.__cause__ = RemoteError(text)
            return error
    return RemoteError(f"the exception cannot be transferred; it was raised {text}")


def _job_error(client: Client, id: str) -> JobError:
    job = client.jobs.get(id)
    ending = job["signal"] or (None if job["exitCode"] is None else f"exit code {job['exitCode']}")
    details = ", ".join(detail for detail in (job["state"], ending, job["reason"]) if detail)
    stderr = b""
    with suppress(QuorateError):
        stderr = b"".join(chunk.data for chunk in client.jobs.logs(id, stream="stderr", tail=STDERR_LINES))
    return JobError(f"job {id} ended without a result ({details})\n{stderr.decode(errors='replace')}".rstrip(), job)
