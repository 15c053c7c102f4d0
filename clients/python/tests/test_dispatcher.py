"""Orders of events and failures that a real cluster does not produce on demand."""

from __future__ import annotations

import pickle
import queue
import sys
import threading
import weakref
from collections.abc import Callable, Iterator
from concurrent.futures import BrokenExecutor, CancelledError, ThreadPoolExecutor, wait
from typing import Any, cast

import pytest

from quorate import ApiError, Event, UnreachableError, _dispatcher
from quorate._dispatcher import Dispatcher, LeaseKind
from quorate._executor import _join
from quorate._future import Call
from quorate._reuse import Reuse
from quorate._runtime import Runtime
from quorate._succession import Succession
from quorate._task import Result

RUNTIME = Runtime(b"")


class FakeCluster:
    """Stands for the client and the packer. The job of a call has its name as id and as result."""

    def __init__(self, reuse: Reuse | None = None, lease: LeaseKind = "default") -> None:
        self.jobs = self.groups = self.files = self._transport = self
        self.feed: queue.Queue[Event | Exception] = queue.Queue()
        self.batches: queue.Queue[list[str]] = queue.Queue()
        self.answers = threading.Semaphore(0)
        self.cancelled: queue.Queue[str] = queue.Queue()
        self.on_cancel: Callable[[str], None] = lambda _: None
        self.job: dict[str, object] = {}
        self.starts_once = False
        self.listed: list[dict[str, str]] = []
        self.results: dict[str, Result] = {}
        self.read_jobs: list[str] = []
        self.explanations: queue.Queue[dict[str, object]] = queue.Queue()
        fake = cast(Any, self)
        groups = Succession(self.create_group(), self.create_group)
        self.dispatcher = Dispatcher(fake, fake, groups, reuse or Reuse.never(), lease)

    def create_group(self) -> Any:
        return {"id": "group", "index": 1}

    def add(self, name: str, data: bytes = b"", runtime: Runtime = RUNTIME) -> Call:
        return self.dispatcher.add(name, data, runtime)

    def start(self, name: str) -> Call:
        """Adds a call, and returns it while its batch still waits for `answers`."""
        call = self.add(name)
        assert self.batches.get(timeout=60) == [name]
        return call

    def report(self, kind: str, subject: str, state: str) -> None:
        self.feed.put(Event("1", kind, subject, {"state": state}))
        self.feed.join()

    def pack(self, _client: object, calls: list[Call]) -> list[dict[str, str]]:
        return [{"name": call.name} for call in calls]

    def submit_all(self, specs: list[dict[str, str]]) -> list[dict[str, str]]:
        self.batches.put([spec["name"] for spec in specs])
        self.answers.acquire()
        return [{"id": spec["name"]} for spec in specs]

    def events(self, **_: object) -> Iterator[Event]:
        while isinstance(event := self.feed.get(), Event):
            try:
                yield event
            finally:
                self.feed.task_done()
        raise event

    def read(self, job: str, _path: str) -> bytes:
        self.read_jobs.append(job)
        return b"".join(self.results.get(job, Result(0, None, pickle.dumps(job))).encode())

    def finish(self, call: Call) -> None:
        self.answers.release()
        self.report("job", call.name, "succeeded")

    def all(self, **_: object) -> list[dict[str, str]]:
        return self.listed

    def get(self, id: str) -> dict[str, object]:
        return {"state": "open"} if id == "group" else self.job

    def explain(self, _id: str) -> dict[str, object]:
        if self.explanations.empty():
            return {"state": "running"}
        self.explanations.task_done()
        return self.explanations.get()

    def cancel(self, id: str, mode: str = "any") -> None:
        assert mode == "queued" or id == "group"
        self.on_cancel(id)
        self.cancelled.put(id)
        if id == "group":
            self.close(id)

    def refuse_to_cancel(self, code: str) -> None:
        def refuse(_id: str) -> None:
            raise ApiError({"type": "", "title": "", "status": 409, "code": code, "detail": ""})

        self.on_cancel = refuse

    def close(self, id: str) -> None:
        self.feed.put(Event("1", "group", id, {"state": "finished"}))


@pytest.fixture
def cluster() -> FakeCluster:
    return FakeCluster()


def test_a_job_may_end_before_its_batch_is_answered_and_other_jobs_are_not_read(cluster: FakeCluster) -> None:
    call = cluster.start("own")
    cluster.report("job", "foreign", "succeeded")
    cluster.report("job", "own", "succeeded")
    cluster.answers.release()
    assert call.result(60) == "own"
    assert cluster.read_jobs == ["own"]


def test_warns_once_why_calls_cannot_start(monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture) -> None:
    monkeypatch.setattr(_dispatcher, "EXPLAIN_SECONDS", 0.001)
    cluster = FakeCluster()
    busy = {"state": "queued", "runners": 1, "able": 1, "fitting": 0, "reasons": [{"kind": "attempts", "runners": 1}]}
    blocked = {**busy, "able": 0, "reasons": [{"kind": "constraint", "constraint": "os == plan9", "runners": 1}]}
    growing = {**blocked, "pools": [{"name": "ci", "outlook": "open"}]}
    for explanation in (busy, growing, blocked, blocked, busy):
        cluster.explanations.put(explanation)
    cluster.start("a")
    cluster.answers.release()
    cluster.explanations.join()
    cluster.dispatcher.terminate()
    assert caplog.messages == [
        'job a cannot start: no ready runner matches "os == plan9"; to see what to change: quorate explain a'
    ]


def test_reads_the_jobs_after_a_gap(cluster: FakeCluster) -> None:
    call = cluster.start("a")
    cluster.answers.release()
    cluster.listed = [{"id": "a", "state": "succeeded"}]
    cluster.report("gap", "", "")
    assert call.result(60) == "a"


def test_cancelling_a_call_waits_for_its_submission(cluster: FakeCluster) -> None:
    call = cluster.start("a")
    with ThreadPoolExecutor() as threads:
        cancelled = threads.submit(call.cancel)
        cluster.answers.release()
    assert cancelled.result()
    assert cluster.cancelled.get_nowait() == "a"
    assert wait([call], 0).done == {call}


@pytest.mark.parametrize("state", ["assigned", "running"])
def test_a_running_call_cannot_be_cancelled(cluster: FakeCluster, state: str) -> None:
    call = cluster.start("a")
    cluster.report("job", "a", state)
    cluster.answers.release()
    cluster.start("next")
    assert call.running()
    assert not call.cancel()
    cluster.finish(call)
    assert call.result(60) == "a"
    assert cluster.cancelled.empty()


@pytest.mark.parametrize(
    ("code", "job", "is_cancelled"),
    [
        ("wrongState", {}, False),
        ("forbidden", {}, False),
        ("alreadyFinal", {"state": "succeeded", "attempts": [1]}, False),
        ("alreadyFinal", {"state": "cancelled", "attempts": [1]}, False),
        ("alreadyFinal", {"state": "cancelled", "attempts": []}, True),
    ],
)
def test_the_cluster_decides_whether_a_call_is_cancelled(
    cluster: FakeCluster, code: str, job: dict[str, object], is_cancelled: bool
) -> None:
    call = cluster.start("a")
    cluster.answers.release()
    cluster.refuse_to_cancel(code)
    cluster.job = job
    assert (call.cancel(), call.cancelled()) == (is_cancelled, is_cancelled)


def test_the_event_of_a_cancellation_may_precede_its_response(cluster: FakeCluster) -> None:
    call = cluster.start("a")
    cluster.answers.release()

    def report_first(job: str) -> None:
        cluster.report("job", job, "cancelled")
        wait([call], 60)

    cluster.on_cancel = report_first
    assert call.cancel()


def test_cancelling_all_calls_lets_the_running_ones_finish(cluster: FakeCluster) -> None:
    running = cluster.start("running")
    cluster.answers.release()
    queued = cluster.start("queued")
    unsent = cluster.add("unsent")
    cluster.report("job", "running", "running")
    cluster.dispatcher.close()
    cluster.dispatcher.cancel()
    cluster.finish(running)
    cluster.dispatcher.join()
    assert (running.result(), queued.cancelled(), unsent.cancelled()) == ("running", True, True)
    assert (list(cluster.cancelled.queue), list(cluster.batches.queue)) == (["queued"], [])


def test_terminating_stops_all_jobs_with_one_request(cluster: FakeCluster) -> None:
    running = cluster.start("running")
    cluster.answers.release()
    queued = cluster.start("queued")
    cluster.report("job", "running", "running")
    cluster.dispatcher.terminate()
    cluster.answers.release()
    cluster.dispatcher.join()
    assert isinstance(running.exception(), CancelledError)
    assert queued.cancelled()
    assert list(cluster.cancelled.queue) == ["group"]


def test_refuses_calls_when_the_program_ends(cluster: FakeCluster) -> None:
    cluster.dispatcher.close()
    with pytest.raises(RuntimeError, match="after shutdown"):
        cluster.add("late")


def test_keeps_no_future_that_is_done(cluster: FakeCluster) -> None:
    call = cluster.start("a")
    collected = threading.Event()
    weakref.finalize(call, collected.set)
    cluster.finish(call)
    del call
    assert collected.wait(60)


def test_submits_the_calls_that_arrived_meanwhile_as_one_batch(cluster: FakeCluster) -> None:
    cluster.start("first")
    calls = [cluster.add(name) for name in "abc"]
    calls[1].cancel()
    cluster.answers.release()
    assert cluster.batches.get(timeout=60) == ["a", "c"]


def test_fails_all_calls_and_cancels_the_group_when_the_events_are_lost(cluster: FakeCluster) -> None:
    call = cluster.start("a")
    cluster.answers.release()
    cluster.feed.put(UnreachableError({}))
    assert isinstance(call.exception(60), UnreachableError)
    assert "group" in iter(lambda: cluster.cancelled.get(timeout=60), None)
    with pytest.raises(BrokenExecutor):
        cluster.add("b")


def test_ends_after_the_callbacks(cluster: FakeCluster) -> None:
    call = cluster.start("a")
    ended_early: list[bool] = []
    call.add_done_callback(lambda _: ended_early.append(cluster.dispatcher._finished.wait(0.1)))
    cluster.dispatcher.close()
    cluster.finish(call)
    cluster.dispatcher.join()
    assert ended_early == [False]


def test_no_thread_outlives_the_shutdown(cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_dispatcher, "THREAD_END_SECONDS", 60)
    end_group = cluster.close
    monkeypatch.setattr(cluster, "close", lambda id: threading.Timer(0.05, end_group, [id]).start())
    cluster.dispatcher.close()
    cluster.dispatcher.join()
    assert not any(thread.is_alive() for thread in cluster.dispatcher._threads)


def test_a_callback_can_neither_break_nor_block_the_executor(
    cluster: FakeCluster, caplog: pytest.LogCaptureFixture
) -> None:
    first = cluster.start("a")
    first.add_done_callback(lambda _: cluster.dispatcher.join())
    first.add_done_callback(lambda _: sys.exit("from a callback"))
    cluster.finish(first)
    second = cluster.start("b")
    cluster.finish(second)
    assert second.result(60) == "b"
    cluster.dispatcher.close()
    assert cluster.dispatcher._finished.wait(60)
    assert "pass wait=False" in caplog.text
    assert "SystemExit: from a callback" in caplog.text


def test_has_no_room_while_many_bytes_are_unsent(cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_dispatcher, "UNSENT_BYTES", 4)
    cluster.start("first")
    cluster.add("small", b"123")
    cluster.dispatcher.wait_for_room()
    cluster.add("last", b"4")
    submitter = threading.Thread(target=cluster.dispatcher.wait_for_room, daemon=True)
    submitter.start()
    submitter.join(0.1)
    assert submitter.is_alive()
    cluster.answers.release()
    submitter.join(60)
    assert not submitter.is_alive()


def test_an_interrupt_at_the_end_cancels_the_calls_of_all_executors(monkeypatch: pytest.MonkeyPatch) -> None:
    clusters = [FakeCluster(), FakeCluster()]
    calls = [cluster.start("a") for cluster in clusters]

    def interrupt_once() -> None:
        monkeypatch.undo()
        raise KeyboardInterrupt

    for cluster in clusters:
        cluster.dispatcher.close()
        cluster.answers.release()
    monkeypatch.setattr(clusters[0].dispatcher, "join", interrupt_once)
    with pytest.raises(KeyboardInterrupt):
        _join([cluster.dispatcher for cluster in clusters])
    assert [call.cancelled() for call in calls] == [True, True]
