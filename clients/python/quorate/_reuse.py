"""Decides which calls wait in the client, so that a job with a warm interpreter can run them after its own."""

from __future__ import annotations

import math
import time
from collections import OrderedDict

from ._files import SMALL_BLOB_BYTES
from ._future import Call, WarmJob
from ._task import Sharing
from .types import JobSpec

# A program with few calls would gain little, so each of them keeps its own job.
FEW_CALLS = 10
# Larger calls get their own jobs, because their uploads share equal pieces.
CALL_BYTES = SMALL_BLOB_BYTES
HELD_BYTES = 64 * 1024 * 1024
# Each warm job has a thread and a connection.
WARM_JOBS = 64
CAPACITY_SECONDS = 5.0
# If no call starts or ends for this long, the calls are long ones, or wait for others that are still held.
STALL_SECONDS = 10.0
PAUSE_SECONDS = 60.0

# These fields mean the same for each call of a job. Others, such as `timeout`, would cover all its calls together.
SHAREABLE_FIELDS = frozenset(
    (
        *("name", "project", "queue", "labels", "priority", "parent", "awaitedBy", "detach"),
        *("resources", "limits", "constraints", "avoidRunners", "infeasible"),
        *("image", "isolation", "network", "env", "secrets", "access", "commandLine", "inputs"),
        *("cancelGracePeriod", "retention", "outputsRetention"),
    )
)


def allows_reuse(spec: JobSpec, sharing: Sharing) -> bool:
    """Returns whether several calls may share a job with this spec."""
    # The job's own processes would count against the limit, and leave a call fewer than it has in a job of its own.
    if sharing == "job" and "processes" in (spec.get("limits") or {}):
        return False
    fields = {name for name, value in spec.items() if (name, value) != ("retry", "never")}
    return fields <= SHAREABLE_FIELDS and not spec.get("inputs", {}).get("writable")


class Reuse:
    """Holds calls in their order until a job is free. It does no I/O, and relies on the lock of its dispatcher."""

    def __init__(self, max_workers: int | None) -> None:
        self._max_workers = max_workers or math.inf
        self._calls = 0
        self._held: OrderedDict[Call, None] = OrderedDict()
        self._held_bytes = 0
        self._jobs: set[WarmJob] = set()
        """The warm jobs that may get further calls."""
        self._capacity = 0
        self._measured_at = -math.inf
        self._progress_at = time.monotonic()
        self._paused_until = -math.inf

    @classmethod
    def never(cls) -> Reuse:
        reuse = cls(None)
        reuse._paused_until = math.inf
        return reuse

    def hold(self, call: Call) -> list[Call]:
        """Adds a call, and returns the calls that need jobs of their own now."""
        self._calls += 1
        self._held[call] = None
        self._held_bytes += len(call.data)
        fits = len(call.data) <= CALL_BYTES and self._held_bytes <= HELD_BYTES
        return [] if fits and self._calls > FEW_CALLS and time.monotonic() >= self._paused_until else self.release()

    def release(self) -> list[Call]:
        """Returns all held calls. The warm jobs get no more calls, because those would overtake them."""
        self._jobs.clear()
        return [self._pop() for _ in range(len(self._held))]

    def pause(self) -> list[Call]:
        """Releases the calls, and holds none for a while."""
        self._paused_until = max(self._paused_until, time.monotonic() + PAUSE_SECONDS)
        return self.release()

    def withdraw(self, call: Call) -> bool:
        if call not in self._held:
            return False
        del self._held[call]
        self._held_bytes -= len(call.data)
        return True

    def needs_capacity(self) -> bool:
        return bool(self._held) and time.monotonic() - self._measured_at >= CAPACITY_SECONDS

    def set_capacity(self, jobs: int) -> None:
        self._capacity = int(min(jobs, self._max_workers))
        self._measured_at = time.monotonic()

    def start_jobs(self, busy: int) -> list[Call]:
        """Returns the calls that get new jobs: as many as fit into the cluster beside the `busy` and the idle jobs."""
        idle = sum(job.is_idle for job in self._jobs)
        calls = [self._pop() for _ in range(min(len(self._held), self._capacity - busy) - idle)]
        for call in calls[: WARM_JOBS - len(self._jobs)]:
            call.warm = WarmJob(call.runtime)
            self._jobs.add(call.warm)
        return calls

    def is_open(self, job: WarmJob) -> bool:
        return job in self._jobs

    def open_ids(self) -> set[str]:
        return {job.id for job in self._jobs if job.id is not None}

    def take(self, job: WarmJob) -> Call | None:
        """Gives the oldest call to an idle job. If that call needs newer code than the job has, the job is closed."""
        if not self._held or job not in self._jobs:
            return None
        if next(iter(self._held)).runtime is not job.runtime:
            self.close(job)
            return None
        call = self._pop()
        call.warm = job
        call.job = job.id
        job.number += 1
        job.is_idle = False
        return call

    def close(self, job: WarmJob) -> None:
        self._jobs.discard(job)

    def on_ended(self, id: str) -> None:
        self._jobs = {job for job in self._jobs if job.id != id}

    def on_progress(self) -> None:
        self._progress_at = time.monotonic()

    def is_stalled(self) -> bool:
        return bool(self._held) and time.monotonic() - self._progress_at >= STALL_SECONDS

    def _pop(self) -> Call:
        call = next(iter(self._held))
        self.withdraw(call)
        return call
