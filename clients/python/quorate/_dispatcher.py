"""The threads of an executor: they submit and cancel jobs, follow their events, explain waits and fetch results.

A warm job has a further thread, which sends it calls and receives their values. That connection only saves time: a job
that ends for any reason stores its last result as every job does, and the call is concluded from that.

If the lease of the group expires, nothing is submitted until all jobs of that group are concluded. The calls that are
still open then continue in a new group, in their original order.
"""

from __future__ import annotations

import logging
import queue
import threading
import time
from collections import OrderedDict, deque
from collections.abc import Callable, Iterable
from concurrent.futures import BrokenExecutor, CancelledError, InvalidStateError
from contextlib import closing, suppress
from functools import partial
from http import HTTPStatus
from typing import Any, Literal, cast

from ._channel import Channel
from ._client import Client
from ._errors import ApiError, QuorateError
from ._future import Call, WarmJob
from ._jobs import BATCH_JOBS, FINAL_STATES
from ._lease import EXPIRY_CODES, EXPIRY_REASON, KeepAlive, renew_until
from ._packing import Packer, job_error, load_result, read_result
from ._reuse import Reuse
from ._runtime import Runtime
from ._succession import Succession, Term
from ._task import Result
from ._transport import NETWORK_ERRORS
from ._waits import why_blocked
from .types import Group, Job, JobSpec

FETCHERS = 4
EXPLAIN_SECONDS = 5.0
# The thread that follows events ends with the group, which a job that is being stopped can delay.
THREAD_END_SECONDS = 1.0
# How long a warm job keeps its processors for a further call. The job itself waits for `_pipes.SILENT_SECONDS`.
IDLE_SECONDS = 0.5
STARTED_STATES = ("assigned", "running")
# Each pickled call has a copy of its function and arguments, and a program can make them faster than they are sent.
UNSENT_BYTES = 64 * 1024 * 1024
# The cluster recognises a repeated batch for a day. This time leaves a margin.
IDEMPOTENCY_SECONDS = 23 * 60 * 60
REPLACED_MODULES_WARNING = (
    "job %s has run other code than your program has for %s, because a module that is installed on the runner or "
    "among the job's inputs takes precedence over one that was sent"
)

# Whether the program has asked for its lease. Otherwise it does not expect to lose calls, so they run again.
LeaseKind = Literal["chosen", "default"]

log = logging.getLogger("quorate")


class Cancellation(CancelledError):
    """The outcome of a call that is no longer wanted. The future is cancelled, or raises this if it is running."""


class Dispatcher:
    """Runs calls as the jobs of a group, and settles their futures."""

    def __init__(self, client: Client, packer: Packer, groups: Succession, reuse: Reuse, lease: LeaseKind) -> None:
        self._client = client
        self._packer = packer
        self._groups = groups
        self._reuse = reuse
        self._lease = lease
        self._changed = threading.Condition()
        self._open: dict[Call, None] = {}
        """All calls that are not done, in their order."""
        self._settling = 0
        """How many calls are getting their result, which includes running their callbacks."""
        self._unsent: OrderedDict[Call, None] = OrderedDict()
        self._unsent_bytes = 0
        self._sending: set[Call] = set()
        self._live: dict[str, Call] = {}
        """The call of each job, by the job's id, until the job is final or has sent the value."""
        self._early: dict[str, str] = {}
        """The states of jobs that started or ended before the response to their batch."""
        self._to_cancel: deque[Call] = deque()
        self._ended: queue.SimpleQueue[tuple[Call, str, str] | None] = queue.SimpleQueue()
        self._closing = False
        self._is_terminated = False
        self._replaced_modules: set[str] = set()
        self._broken: BaseException | None = None
        self._finished = threading.Event()
        works = (self._send, self._follow, self._explain, self._renew, *[self._fetch] * FETCHERS)
        self._threads = [self._thread_for(work) for work in works]
        # All threads start now, because Python refuses new ones while it exits.
        for thread in self._threads:
            thread.start()

    def wait_for_room(self) -> None:
        # A callback may run in the thread that makes room.
        if threading.current_thread() not in self._threads:
            with self._changed:
                self._changed.wait_for(lambda: self._unsent_bytes < UNSENT_BYTES or not self._unsent)

    def add(self, name: str, data: bytes, runtime: Runtime) -> Call:
        call = Call(name, data, runtime, self._withdraw)
        call.add_done_callback(lambda done: self._on_done(cast(Call, done)))
        with self._changed:
            if self._broken is not None:
                raise BrokenExecutor(f"the executor has failed: {self._broken}") from self._broken
            if self._closing:
                raise RuntimeError("cannot schedule new futures after shutdown")
            self._open[call] = None
            self._enqueue(self._reuse.hold(call))
        return call

    def _enqueue(self, calls: list[Call]) -> None:
        """Queues calls that will each get a job. The caller must hold the lock."""
        self._unsent.update(dict.fromkeys(calls))
        self._unsent_bytes += sum(len(call.data) for call in calls)
        self._changed.notify_all()

    def close(self) -> None:
        """Refuses further calls. The threads end when all calls are done."""
        with self._changed:
            self._closing = True
            self._changed.notify_all()

    def cancel(self, calls: Iterable[Call] | None = None) -> None:
        """Cancels the given calls, or all calls, in the background. Calls that have started continue."""
        with self._changed:
            self._to_cancel.extend(self._open if calls is None else (call for call in calls if call in self._open))
            self._changed.notify_all()

    def terminate(self) -> None:
        with self._changed:
            self._closing = self._is_terminated = True
            self._reuse.pause()
            self._unsent.clear()
            calls = list(self._open)
            self._changed.notify_all()
        for call in calls:
            self._settle(call, None, Cancellation())

    def join(self) -> None:
        if threading.current_thread() in self._threads:
            raise RuntimeError("a callback cannot wait for its own executor: pass wait=False to shutdown")
        # After an interrupt, `Thread.join` of some versions of Python returns too early.
        self._finished.wait()
        ends = time.monotonic() + THREAD_END_SECONDS
        for thread in self._threads:
            thread.join(max(0, ends - time.monotonic()))

    def _thread_for(self, work: Callable[[], None]) -> threading.Thread:
        def run() -> None:
            try:
                work()
            except BaseException as error:
                self._break(error)

        return threading.Thread(target=run, name="quorate-executor", daemon=True)

    def _break(self, error: BaseException) -> None:
        """Fails all open calls with the error of a thread, and refuses further calls."""
        with self._changed:
            self._broken = self._broken or error
            self._closing = True
            self._reuse.pause()
            self._unsent.clear()
            calls = list(self._open)
            self._changed.notify_all()
        for call in calls:
            self._settle(call, None, error)

    def _settle(self, call: Call, value: Any, error: BaseException | None) -> None:
        """Gives a future its value or its error, which runs its callbacks."""
        with self._changed:
            self._settling += 1
        try:
            if not (isinstance(error, Cancellation) and call.set_cancelled()):
                call.leave_queue()
                with suppress(InvalidStateError):
                    if error is None:
                        call.set_result(value)
                    else:
                        call.set_exception(error)
        except BaseException:
            # `Future` catches only Exception, but `result()` in a callback also raises a call's SystemExit.
            log.exception("a callback of %s failed", call.name)
        with self._changed:
            self._settling -= 1
            self._changed.notify_all()

    def _on_done(self, call: Call) -> None:
        call.leave_queue()
        with self._changed:
            self._open.pop(call, None)
            # The data of a call that is terminated during its submission is still in use.
            if call not in self._sending:
                call.data = b""
            if self._live.get(call.job or "") is call:
                del self._live[call.job or ""]
            if call.warm is not None and not call.warm.is_idle:
                self._reuse.close(call.warm)
            self._reuse.on_progress()
            self._changed.notify_all()

    def _withdraw(self, call: Call) -> bool:
        """Tries to keep a call from starting, and returns whether that has succeeded."""
        with self._changed:
            self._changed.wait_for(lambda: call not in self._sending or self._broken is not None)
            if call.running():
                return False
            if call in self._unsent:
                del self._unsent[call]
                self._unsent_bytes -= len(call.data)
                call.is_unwanted = True
            elif self._reuse.withdraw(call):
                call.is_unwanted = True
            if call.job is None:
                return call.is_unwanted
            call.is_unwanted = True
        try:
            if self._cancel_queued(call.job):
                return True
            call.leave_queue()
        except QuorateError as error:
            log.warning("could not cancel the job %s: %s", call.job, error)
        return False

    def _cancel_queued(self, job: str) -> bool:
        try:
            self._client.jobs.cancel(job, mode="queued")
        except ApiError as error:
            if error.code == "alreadyFinal":
                # The response to an earlier request may have been lost.
                final = self._client.jobs.get(job)
                return final["state"] == "cancelled" and not final["attempts"]
            if error.code != "wrongState":
                raise
            return False
        return True

    def _send(self) -> None:
        try:
            while work := self._next_work():
                work()
                # An idle thread must not keep futures and their results alive.
                del work
        except BaseException as error:
            self._break(error)
        for _ in range(FETCHERS):
            self._ended.put(None)
        term = self._groups.current
        group = term.group["id"]
        end = self._client.groups.cancel if self._is_terminated or self._broken else self._client.groups.close
        try:
            if not term.has_expired:
                end(group)
        except Exception as error:
            log.warning("could not end the group %s: %s", group, error)
        finally:
            self._finished.set()
            term.over.set()

    def _next_work(self) -> Callable[[], None] | None:
        with self._changed:
            while self._open or self._settling or not self._closing:
                if self._to_cancel:
                    return partial(self._cancel, self._to_cancel.popleft())
                if (term := self._groups.current).has_expired:
                    # No call may run beside its earlier job, or overtake a call that is about to be queued again.
                    if self._open and term.has_finished and not any(call.job for call in self._open):
                        return self._advance
                    self._changed.wait()
                    continue
                if not self._unsent:
                    if self._reuse.needs_capacity():
                        return self._measure
                    if starting := self._reuse.start_jobs(len(self._live)):
                        self._enqueue(starting)
                if self._unsent:
                    calls = [self._unsent.popitem(last=False)[0] for _ in range(min(BATCH_JOBS, len(self._unsent)))]
                    self._unsent_bytes -= sum(len(call.data) for call in calls)
                    self._sending = set(calls)
                    self._changed.notify_all()
                    return partial(self._submit, calls)
                self._changed.wait()
        return None

    def _advance(self) -> None:
        self._groups.advance()
        with self._changed:
            self._unsent = OrderedDict.fromkeys(call for call in self._open if call in self._unsent)

    def _measure(self) -> None:
        capacity = self._packer.capacity(self._client)
        with self._changed:
            if capacity is None:
                self._enqueue(self._reuse.pause())
            else:
                self._reuse.set_capacity(capacity)

    def _cancel(self, call: Call) -> None:
        if not call.running() and not call.done() and self._withdraw(call):
            self._settle(call, None, Cancellation())

    def _submit(self, calls: list[Call]) -> None:
        term = self._groups.current
        sent: list[Call] = []
        specs: list[JobSpec] = []
        refused: list[tuple[Call, QuorateError]] = []
        late: list[Call] = []
        for call, spec in zip(calls, self._packer.pack(self._client, calls)):
            if call.uploaded is not None:
                call.data = b""
            if isinstance(spec, QuorateError):
                refused.append((call, spec))
            else:
                sent.append(call)
                specs.append({**spec, "group": term.group["id"]})
        sent_at = time.time()
        lines = self._client.jobs.submit_all(specs)
        # If the machine was suspended during the request, its repetition may be refused although the first try ran.
        may_repeat = not self._packer.starts_once or time.time() - sent_at < IDEMPOTENCY_SECONDS
        for call, line in zip(sent, lines):
            if "error" not in line:
                self._on_submitted(call, line["id"])
            elif line["error"]["code"] in EXPIRY_CODES and self._has_expired(term) and may_repeat:
                late.append(call)
            else:
                refused.append((call, ApiError(line["error"])))
        with self._changed:
            for call in late:
                self._requeue(call)
            self._early.clear()
            self._sending.clear()
            self._changed.notify_all()
        # The refused calls come last: a callback may cancel another call, which waits until `_sending` is cleared.
        for call, error in refused:
            self._settle(call, None, error)

    def _has_expired(self, term: Term) -> bool:
        """Asks the cluster, because a job is also refused with `unknownGroup` if its token cannot see the group."""
        try:
            if "lease" in term.group and not term.has_expired:
                self._client.groups.renew(term.group["id"])
        except ApiError as error:
            if error.code not in EXPIRY_CODES:
                raise
            self._on_expired(term)
        return term.has_expired

    def _on_expired(self, term: Term) -> None:
        with self._changed:
            term.has_expired = True
            self._changed.notify_all()

    def _on_submitted(self, call: Call, job: str) -> None:
        with self._changed:
            call.job = job
            if call.warm is not None:
                call.warm.id = job
            self._live[job] = call
            state = self._early.get(job)
        if state is not None:
            self._on_state(job, state)

    def _on_state(self, job: str, state: str) -> None:
        """Handles a job that has started or ended."""
        with self._changed:
            call = self._live.get(job) if state in STARTED_STATES else self._live.pop(job, None)
            self._reuse.on_progress()
            if state not in STARTED_STATES:
                self._reuse.on_ended(job)
                self._changed.notify_all()
            if call is None:
                self._early[job] = state
                return
            if state == "running" and call.warm is not None and not call.warm.has_thread:
                call.leave_queue()
                self._start_serving(job, call.warm)
        if state != "cancelled":
            call.leave_queue()
        if state not in STARTED_STATES:
            self._ended.put((call, job, state))

    def _start_serving(self, id: str, job: WarmJob) -> None:
        job.has_thread = True
        thread = self._thread_for(partial(self._serve, id, job))
        self._threads = [*(other for other in self._threads if other.is_alive()), thread]
        try:
            thread.start()
        except RuntimeError:
            # Python is exiting, or the process has too many threads.
            self._threads.pop()
            self._enqueue(self._reuse.pause())

    def _serve(self, id: str, job: WarmJob) -> None:
        """Receives the values of a warm job and sends it further calls, until it gets no more."""
        try:
            with closing(Channel(self._client._transport, id)) as channel:
                while self._on_value(id, job, channel.receive()) and (call := self._next_call(id, job)):
                    channel.send(call)
                channel.end_job()
        except (QuorateError, *NETWORK_ERRORS) as error:
            log.debug("the connection to job %s has ended: %s", id, error)
        finally:
            with self._changed:
                self._reuse.close(job)
                self._changed.notify_all()

    def _on_value(self, id: str, job: WarmJob, data: bytes) -> bool:
        """Settles the call of a warm job with its value. Returns False if the job or the call has ended meanwhile."""
        with self._changed:
            call = self._live.pop(id, None)
            if call is None:
                return False
            job.is_idle = True
        self._deliver(call, id, Result.decode(data))
        return True

    def _next_call(self, id: str, job: WarmJob) -> bytes | None:
        ends = time.monotonic() + IDLE_SECONDS
        with self._changed:
            while self._reuse.is_open(job) and (self._open or not self._closing):
                # A call that is about to be cancelled must not start.
                if not self._to_cancel and (call := self._reuse.take(job)):
                    self._live[id] = call
                    call.leave_queue()
                    return call.data
                if not self._reuse.is_open(job) or not self._changed.wait(ends - time.monotonic()):
                    break
            self._reuse.close(job)
            self._changed.notify_all()
        return None

    def _follow(self) -> None:
        for term in self._groups.each():
            try:
                self._follow_group(term.group)
            except ApiError as error:
                if error.code != "unknownGroup" or "lease" not in term.group:
                    raise
                # The program was suspended for so long that the cluster has removed the expired group.
                self._on_expired(term)
                self._catch_up([])
            with self._changed:
                term.has_finished = True
                self._changed.notify_all()

    def _follow_group(self, group: Group) -> None:
        """Handles the events of a group until it has finished."""
        id = group["id"]
        with closing(self._client.events(group=id, kinds=["job", "group"], after=group["index"])) as events:
            for event in events:
                state = (event.data or {}).get("state")
                if event.kind == "job" and state in (*STARTED_STATES, *FINAL_STATES):
                    self._on_state(event.subject, state)
                elif event.kind == "gap" or (event.kind == "group" and state in ("finished", None)):
                    is_finished = event.kind == "group" or self._client.groups.get(id)["state"] == "finished"
                    if self._open:
                        self._catch_up(self._client.jobs.all(group=id))
                    if is_finished:
                        return

    def _catch_up(self, jobs: Iterable[Job]) -> None:
        """Makes up for events that were lost, or that follow the last one of the group. `jobs` is read lazily."""
        with self._changed:
            unseen = self._reuse.open_ids().union(self._live)
        for job in jobs:
            unseen.discard(job["id"])
            if job["state"] in (*STARTED_STATES, *FINAL_STATES):
                self._on_state(job["id"], job["state"])
        for id in unseen:
            self._on_state(id, "purged")

    def _renew(self) -> None:
        for term in self._groups.each():
            try:
                with closing(KeepAlive()) as keep_alive:
                    # A lease that the program has chosen also expires while the program is blocked.
                    wanted = keep_alive if self._lease == "default" else None
                    renew_until(self._client._transport, term.group, term.over, wanted)
            except ApiError as error:
                if error.code not in EXPIRY_CODES:
                    raise
                # The events still conclude every call, so jobs that ended before the expiry keep their results.
                self._on_expired(term)

    def _explain(self) -> None:
        reported: set[str] = set()
        while not self._finished.wait(EXPLAIN_SECONDS):
            with self._changed:
                if self._reuse.is_stalled() and any(call.running() for call in self._live.values()):
                    self._enqueue(self._reuse.release())
                # The capacity may have grown.
                self._changed.notify_all()
                # All jobs request the same resources, so the oldest stands for the others.
                job = next(iter(self._live), None)
            # The other threads report an unreachable cluster.
            with suppress(QuorateError):
                reason = None if job is None else why_blocked(self._client.jobs.explain(job))
                if reason is not None and reason not in reported:
                    reported.add(reason)
                    log.warning("job %s cannot start: %s; to see what to change: quorate explain %s", job, reason, job)

    def _fetch(self) -> None:
        while ended := self._ended.get():
            self._conclude(*ended)
            del ended

    def _conclude(self, call: Call, job: str, state: str) -> None:
        """Settles a call with the result that its final job has stored, or submits the call again."""
        if call.done():
            return
        if state == "cancelled" and call.is_unwanted and not call.running():
            # The event may arrive before the response to the cancellation.
            self._settle(call, None, Cancellation())
            return
        try:
            result = read_result(self._client, job, state)
            if result is not None and result.is_abandoned:
                with self._changed:
                    self._enqueue(self._reuse.pause())
            if result is not None and call.warm is not None and result.number != call.warm.number:
                # The warm job has ended before the call arrived, or has lost its machine.
                self._submit_again(call)
            elif result is not None and (state == "succeeded" or result.failure is not None):
                self._deliver(call, job, result)
            else:
                self._conclude_without_result(call, job, state)
        except BaseException as error:
            self._settle(call, None, error)

    def _conclude_without_result(self, call: Call, id: str, state: str) -> None:
        may_repeat = self._lease == "default" and not self._packer.starts_once
        try:
            job = self._client.jobs.get(id)
        except ApiError as error:
            # The program may have been suspended for longer than the retention of a job that the expiry has cancelled.
            is_purged = error.status == HTTPStatus.NOT_FOUND and state in ("cancelled", "purged")
            if not (is_purged and may_repeat and self._has_expired(self._groups.current)):
                raise
            self._submit_again(call)
            return
        has_expired = job["state"] == "cancelled" and job["reason"] == EXPIRY_REASON
        if has_expired and (may_repeat or (self._lease == "default" and not job["attempts"])):
            self._submit_again(call)
        else:
            self._settle(call, None, job_error(self._client, job))

    def _deliver(self, call: Call, job: str, result: Result) -> None:
        """Settles a call with the value or exception in its result."""
        with self._changed:
            replaced = sorted(set(result.replaced_modules) - self._replaced_modules)
            self._replaced_modules.update(replaced)
        if replaced:
            log.warning(REPLACED_MODULES_WARNING, job, ", ".join(replaced))
        try:
            value, failure = load_result(job, result)
        except BaseException as error:
            value, failure = None, error
        self._settle(call, value, failure)

    def _submit_again(self, call: Call) -> None:
        with self._changed:
            is_withdrawn = call.is_unwanted and not call.running()
            if not is_withdrawn:
                self._requeue(call)
        if is_withdrawn:
            self._settle(call, None, Cancellation())

    def _requeue(self, call: Call) -> None:
        """Queues a call for a job of its own. The caller must hold the lock."""
        if call in self._open and not self._is_terminated and self._broken is None:
            if call.warm is not None:
                self._reuse.close(call.warm)
            call.job = call.warm = None
            self._enqueue([call])
