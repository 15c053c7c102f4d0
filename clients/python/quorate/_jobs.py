from __future__ import annotations

import base64
import itertools
import time
from collections.abc import Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, closing, suppress
from http.client import HTTPResponse
from typing import Any, Literal, NamedTuple, cast

from . import _streams
from ._calls import call, key_or_random, label_filter, pages, poll, read_json
from ._errors import RETRYABLE_STATUSES, ApiError, ProtocolError, QuorateError
from ._lease import keep_lease
from ._transport import Request, Transport, json_bytes, parse_object, pause, segment
from .types import BatchJobSpec, BatchLine, Group, GroupSpec, Job, JobSpec

FINAL_STATES = ("succeeded", "failed", "timedOut", "cancelled", "lost", "expired")
BATCH_JOBS = 500
# How long a node may take to cancel a long queue.
CANCEL_ALL_SECONDS = 600
MAX_OUTPUT_BYTES = 16 * 1024 * 1024


class LogChunk(NamedTuple):
    """A piece of what an attempt of a job has printed."""

    stream: Literal["stdout", "stderr"]
    data: bytes
    attempt: int
    truncated: bool
    """Whether the node has dropped output at this position."""


class FinishedJob(NamedTuple):
    """A final job, with what its last attempt wrote."""

    job: Job
    stdout: str
    stderr: str


class Jobs:
    """Submits, reads and cancels jobs. Use it as `client.jobs`."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport

    def submit(
        self, spec: JobSpec, *, idempotency_key: str | None = None, key_scope: Literal["token", "group"] | None = None
    ) -> Job:
        """Submits a job, and returns it when a majority has stored it. Submissions with the same key create one job."""
        # A generated key would be of no use to the other clients of a group.
        key = idempotency_key if key_scope == "group" else key_or_random(idempotency_key)
        return cast(Job, call(self._transport, "POST", "/v1/jobs", spec, query={"keyScope": key_scope}, key=key))

    def submit_all(
        self, specs: Iterable[JobSpec | BatchJobSpec], *, idempotency_key: str | None = None
    ) -> list[BatchLine]:
        """Submits many jobs, and returns the `id` or the `error` of each job, in order.

        After an exception, repeat the call with the same `idempotency_key`.
        """
        key = key_or_random(idempotency_key)
        jobs: list[Mapping[str, Any]] = list(specs)
        refs = [job["ref"] for job in jobs if "ref" in job]
        if len(set(refs)) < len(refs):
            raise ValueError("each ref must be unique in its batch")
        ids: dict[str, str] = {}
        results: list[Any] = []
        for start in range(0, len(jobs), BATCH_JOBS):
            part = jobs[start : start + BATCH_JOBS]
            lines = self._submit_lines([json_bytes(_resolve_refs(job, ids)) for job in part], key, start + 1)
            ids.update((job["ref"], line["id"]) for job, line in zip(part, lines) if "ref" in job and "id" in line)
            results += lines
        return results

    def _submit_lines(self, lines: Sequence[bytes], key: str, first: int) -> list[Any]:
        """Submits one batch. A line is accepted once under its key and number, so the whole batch may be repeated."""

        def read(response: HTTPResponse) -> list[Any]:
            results = [parse_object(line) for line in response.read().split(b"\n")[:-1]]
            if len(results) < len(lines):
                raise ConnectionError("the response ended early")
            if len(results) > len(lines) or not all("id" in line or "error" in line for line in results):
                raise ProtocolError("the response to a batch does not match its jobs")
            return results

        ndjson = "application/x-ndjson"
        headers = {"content-type": ndjson, "accept": ndjson, "idempotency-key": key}
        body = b"\n".join([*lines, b""])
        request = Request("POST", "/v1/jobs/batch", {"from": first}, headers, lambda: body, patient=True)
        ends = time.monotonic() + self._transport.timeouts.reconnect
        tries = itertools.count(1)
        while True:
            results = self._transport.send(request, read)
            is_busy = any("error" in line and line["error"]["status"] in RETRYABLE_STATUSES for line in results)
            if not is_busy or time.monotonic() >= ends:
                return results
            self._transport.leave()
            pause(next(tries))

    def run(
        self, spec: JobSpec, *, idempotency_key: str | None = None, max_output_bytes: int = MAX_OUTPUT_BYTES
    ) -> FinishedJob:
        """Submits a job, waits for it, and returns it with its output.

        A failed job raises no exception. Any exception during the wait, including Ctrl-C, cancels the job.
        """
        id = self.submit(spec, idempotency_key=idempotency_key)["id"]
        try:
            output = {"stdout": bytearray(), "stderr": bytearray()}
            attempt = 0
            for chunk in self.logs(id, follow=True):
                if chunk.attempt != attempt:
                    attempt = chunk.attempt
                    output = {"stdout": bytearray(), "stderr": bytearray()}
                output[chunk.stream] += chunk.data
                if len(output[chunk.stream]) > max_output_bytes:
                    raise QuorateError(f"job {id} wrote more than {max_output_bytes} bytes: raise max_output_bytes")
            job = self.wait(id)
        except BaseException:
            with suppress(QuorateError):
                self.cancel(id)
            raise
        if len(job["attempts"]) != attempt:
            return FinishedJob(job, "", "")
        return FinishedJob(job, output["stdout"].decode(errors="replace"), output["stderr"].decode(errors="replace"))

    def get(self, id: str) -> Job:
        return cast(Job, call(self._transport, "GET", f"/v1/jobs/{segment(id)}"))

    def explain(self, id: str) -> dict[str, Any]:
        """Returns why the job is in its state."""
        return cast("dict[str, Any]", call(self._transport, "GET", f"/v1/jobs/{segment(id)}/explain"))

    def all(self, *, labels: Mapping[str, str] | None = None, **filters: str | Sequence[str]) -> Iterator[Job]:
        """Yields jobs, newest first. The filters are those of `GET /v1/jobs`, such as `group` and `since`.

        `state` can be a list, of which one must match.
        """
        # A query cannot express an empty list, and without the filter all jobs would match.
        if filters.get("state") in ([], (), set()):
            raise ValueError("state must name at least one state")
        return pages(self._transport, "/v1/jobs", {**filters, "label": label_filter(labels, filters.get("label"))})

    def wait(self, id: str, timeout: float | None = None) -> Job:
        """Returns the job when it is final. Raises TimeoutError after `timeout` seconds."""
        path = f"/v1/jobs/{segment(id)}/wait"
        return cast(Job, poll(self._transport, path, lambda job: job["state"] in FINAL_STATES, timeout))

    def cancel(self, id: str, *, mode: Literal["any", "queued"] = "any") -> Job:
        """Cancels a job. A running job is final some time later. Raises ApiError `alreadyFinal` if the job has ended.

        With the mode `queued`, it raises `wrongState` instead of cancelling a job that has a runner.
        """
        path = f"/v1/jobs/{segment(id)}/cancel"
        return cast(Job, call(self._transport, "POST", path, query={"mode": mode}, repeatable=True))

    def cancel_all(
        self, *, labels: Mapping[str, str], project: str | None = None, mode: Literal["any", "queued"] = "any"
    ) -> int:
        """Cancels the unfinished jobs that have all these labels, at least one. Returns their number."""
        body = json_bytes({"labels": dict(labels), "mode": mode, **({} if project is None else {"project": project})})
        headers = {"content-type": "application/json"}
        request = Request("POST", "/v1/jobs/cancel", {}, headers, lambda: body, waits=CANCEL_ALL_SECONDS)
        return cast(int, self._transport.send(request, read_json)["cancelled"])

    def retry(self, id: str) -> Job:
        """Gives a job that ended without success another attempt."""
        return cast(Job, call(self._transport, "POST", f"/v1/jobs/{segment(id)}/retry"))

    def delete(self, id: str) -> None:
        """Deletes a final job with its outputs and logs."""
        call(self._transport, "DELETE", f"/v1/jobs/{segment(id)}")

    def logs(
        self,
        id: str,
        *,
        follow: bool = False,
        stream: Literal["stdout", "stderr", "both"] = "both",
        tail: int | None = None,
        attempt: int | None = None,
    ) -> Generator[LogChunk, None, None]:
        """Yields each byte of the output once. `follow` continues until the job is final, also through retries."""

        def get_job() -> Job:
            until = self._transport.follows_until if follow else None
            request = Request("GET", f"/v1/jobs/{segment(id)}", patient=True, awaits_quorum_until=until)
            return cast(Job, self._transport.send(request, lambda response: parse_object(response.read())))

        first = max(1, len(get_job()["attempts"])) if attempt is None else attempt
        follows_retries = follow and attempt is None
        lost: dict[int, ApiError] = {}
        for number in itertools.count(first):
            query = {"stream": stream, "follow": follow, "tail": tail if number == first else None}
            try:
                yield from self._read_attempt(id, number, query)
            except ApiError as error:
                if error.code == "logUnavailable" and follows_retries:
                    lost[number] = error
                # With `notFound`, the job has not had this attempt. `get_job` shows whether it exists itself.
                elif error.code != "notFound" or attempt is not None or len(get_job()["attempts"]) >= number:
                    raise
            if not follows_retries:
                return
            job = get_job()
            if job["state"] in FINAL_STATES and len(job["attempts"]) <= number:
                if len(job["attempts"]) in lost:
                    raise lost[len(job["attempts"])]
                return

    def _read_attempt(self, id: str, attempt: int, query: Mapping[str, object]) -> Iterator[LogChunk]:
        path = f"/v1/jobs/{segment(id)}/logs"
        accept = "text/event-stream; encoding=base64"
        with closing(_streams.follow(self._transport, path, {**query, "attempt": attempt}, accept=accept)) as messages:
            for message in messages:
                if message.name == "end":
                    return
                if message.name in ("log", "truncated"):
                    event = parse_object(message.data)
                    data = base64.b64decode(event["base64"]) if message.name == "log" else b""
                    yield LogChunk(event["stream"], data, attempt, message.name == "truncated")


def _resolve_refs(spec: Mapping[str, Any], ids: Mapping[str, str]) -> Mapping[str, Any]:
    """Replaces the refs of earlier requests with their ids, because a node knows only the refs of one request."""

    def resolve(link: Mapping[str, Any]) -> Mapping[str, Any]:
        if link.get("ref") not in ids or "job" in link:
            return link
        return {"job": ids[link["ref"]], **{name: value for name, value in link.items() if name != "ref"}}

    resolved = dict(spec)
    if "dependsOn" in spec:
        resolved["dependsOn"] = [resolve(link) for link in spec["dependsOn"]]
    if "outputsOf" in spec.get("inputs", {}):
        resolved["inputs"] = {**spec["inputs"], "outputsOf": [resolve(link) for link in spec["inputs"]["outputsOf"]]}
    return resolved


class Groups:
    """Creates, reads and ends groups of jobs. Use it as `client.groups`."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport

    def create(self, spec: GroupSpec | None = None, *, idempotency_key: str | None = None) -> Group:
        """Creates a group. To add a job to it, set the job's field `group` to the id of the group."""
        return cast(Group, call(self._transport, "POST", "/v1/groups", spec or {}, key=key_or_random(idempotency_key)))

    def get(self, id: str) -> Group:
        return cast(Group, call(self._transport, "GET", f"/v1/groups/{segment(id)}"))

    def all(self, **filters: str) -> Iterator[Group]:
        """Yields groups, newest first. The filters are those of `GET /v1/groups`, such as `search`."""
        return pages(self._transport, "/v1/groups", filters)

    def close(self, id: str) -> Group:
        """Closes the group, so that it accepts no more jobs."""
        return cast(Group, call(self._transport, "POST", f"/v1/groups/{segment(id)}/close", repeatable=True))

    def cancel(self, id: str) -> Group:
        """Closes the group and cancels its jobs."""
        return cast(Group, call(self._transport, "POST", f"/v1/groups/{segment(id)}/cancel", repeatable=True))

    def renew(self, id: str) -> Group:
        """Renews the lease of the group. Raises ApiError `leaseExpired` if the lease has expired."""
        return cast(Group, call(self._transport, "POST", f"/v1/groups/{segment(id)}/renew", repeatable=True))

    def keep_lease(self, group: Group) -> AbstractContextManager[None]:
        """Renews the lease in a thread during a `with` block. A refused renewal raises ApiError when the block ends."""
        return keep_lease(self._transport, group)

    def wait(self, id: str, timeout: float | None = None) -> Group:
        """Returns the group when it is closed and its jobs are final. Raises TimeoutError after `timeout` seconds."""
        path = f"/v1/groups/{segment(id)}/wait"
        return cast(Group, poll(self._transport, path, lambda group: group["state"] == "finished", timeout))
