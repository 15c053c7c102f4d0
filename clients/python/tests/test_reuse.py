"""Which calls share a job, and what happens to them when that job or its connection ends."""

from __future__ import annotations

import pickle
import queue
import sys
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any, cast

import pytest
from test_dispatcher import RUNTIME, FakeCluster

from quorate import _dispatcher, _reuse
from quorate._future import Call
from quorate._reuse import Reuse, allows_reuse
from quorate._runtime import Runtime
from quorate._task import Result
from quorate._warm import run_calls


class WarmCluster(FakeCluster):
    """Holds one job at a time, and also stands for the channel to it. A call's data is its name."""

    def __init__(self) -> None:
        self.room: int | None = 1
        self.values: queue.Queue[bytes | None] = queue.Queue()
        self.sent: queue.Queue[bytes] = queue.Queue()
        super().__init__(Reuse(None))
        self.answers.release(100)

    def capacity(self, _client: object) -> int | None:
        return self.room

    def add(self, name: str, data: bytes = b"", runtime: Runtime = RUNTIME) -> Call:
        return super().add(name, data or name.encode(), runtime)

    def return_value(self, value: object) -> None:
        self.values.put(b"".join(Result(0, None, pickle.dumps(value)).encode()))

    def run(self, names: str) -> list[Call]:
        """Adds a call for each letter, and returns them once the job of the first runs and the others wait for it."""
        calls = [self.add(name) for name in names]
        assert self.batches.get(timeout=60) == [names[0]]
        self.report("job", names[0], "running")
        return calls

    def send_second_call(self) -> Call:
        first, second = self.run("ab")
        self.return_value("first")
        assert self.sent.get(timeout=60) == b"b"
        assert first.result(60) == "first"
        return second

    def submitted(self, count: int) -> list[str]:
        names: list[str] = []
        while len(names) < count:
            names += self.batches.get(timeout=60)
        return names


class FakeChannel:
    def __init__(self, cluster: WarmCluster, _job: str) -> None:
        self._values = cluster.values
        self.send = cluster.sent.put

    def receive(self) -> bytes:
        if (value := self._values.get()) is None:
            raise ConnectionError
        return value

    def end_job(self) -> None:
        self.send(b"")

    def close(self) -> None:
        pass


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Iterator[WarmCluster]:
    monkeypatch.setattr(_reuse, "FEW_CALLS", 0)
    monkeypatch.setattr(_reuse, "STALL_SECONDS", 600)
    monkeypatch.setattr(_dispatcher, "IDLE_SECONDS", 600)
    monkeypatch.setattr(_dispatcher, "EXPLAIN_SECONDS", 0.01)
    monkeypatch.setattr(_dispatcher, "Channel", FakeChannel)
    warm = WarmCluster()
    yield warm
    warm.values.put(None)
    warm.dispatcher.terminate()


def test_a_job_runs_further_calls_and_ends_with_the_executor(cluster: WarmCluster) -> None:
    second = cluster.send_second_call()
    assert second.job == "a"
    assert not second.cancel()
    cluster.dispatcher.close()
    cluster.return_value("second")
    assert second.result(60) == "second"
    assert cluster.sent.get(timeout=60) == b""
    assert cluster.batches.empty()


def test_a_cancelled_call_is_not_sent(cluster: WarmCluster) -> None:
    _, second, third, _ = cluster.run("abcd")
    assert second.cancel()
    cluster.dispatcher.cancel([third])
    cluster.return_value(None)
    assert cluster.sent.get(timeout=60) == b"d"


def test_reads_the_stored_result_after_a_lost_connection(cluster: WarmCluster) -> None:
    second = cluster.send_second_call()
    cluster.values.put(None)
    cluster.results["a"] = Result(1, None, pickle.dumps("stored"))
    cluster.report("job", "a", "succeeded")
    assert second.result(60) == "stored"


@pytest.mark.parametrize("number", [0, None], ids=["ended before the call", "lost its machine"])
def test_submits_a_call_that_its_job_has_not_finished(cluster: WarmCluster, number: int | None) -> None:
    second = cluster.send_second_call()
    cluster.results["a"] = Result(number, None, pickle.dumps("of another call"))
    cluster.report("job", "a", "succeeded")
    assert cluster.submitted(1) == ["b"]
    cluster.finish(second)
    assert second.result(60) == "b"


def test_a_further_attempt_does_not_repeat_the_first_call(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("QUORATE_ATTEMPT", "2")
    with pytest.raises(SystemExit) as ended:
        run_calls(cast(Any, SimpleNamespace(finish=sys.exit)), b"call", "job", may_fork=True)
    assert ended.value.args == tuple(Result(None))


def test_a_job_with_older_code_gets_no_call(cluster: WarmCluster) -> None:
    cluster.run("a")
    cluster.add("b", runtime=Runtime(b"newer"))
    cluster.return_value(None)
    assert cluster.sent.get(timeout=60) == b""
    assert cluster.submitted(1) == ["b"]


def test_a_job_that_has_ended_gets_no_call(cluster: WarmCluster) -> None:
    (first,) = cluster.run("a")
    cluster.return_value(None)
    first.result(60)
    cluster.report("job", "a", "cancelled")
    cluster.add("b")
    assert cluster.submitted(1) == ["b"]


def test_submits_all_calls_if_a_job_could_not_be_reached(cluster: WarmCluster) -> None:
    cluster.run("abc")
    cluster.results["a"] = Result(0, None, pickle.dumps(None), is_abandoned=True)
    cluster.report("job", "a", "succeeded")
    assert cluster.submitted(2) == ["b", "c"]


def test_submits_all_calls_if_the_capacity_is_unknown(cluster: WarmCluster) -> None:
    cluster.room = None
    for name in "abc":
        cluster.add(name)
    assert cluster.submitted(3) == ["a", "b", "c"]


def test_submits_all_calls_if_none_ends(cluster: WarmCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster.run("abc")
    monkeypatch.setattr(_reuse, "STALL_SECONDS", 0)
    assert cluster.submitted(2) == ["b", "c"]


def test_a_large_call_neither_overtakes_nor_is_overtaken(cluster: WarmCluster) -> None:
    cluster.run("ab")
    cluster.add("large", bytes(_reuse.CALL_BYTES + 1))
    cluster.add("c")
    cluster.return_value(None)
    assert cluster.submitted(2) == ["b", "large"]
    assert cluster.sent.get(timeout=60) == b""


def test_fields_that_apply_to_a_whole_job_prevent_reuse() -> None:
    assert allows_reuse({"resources": {"cpu": 2}, "retry": "never", "inputs": {"rootDigest": ""}}, "job")
    assert not allows_reuse({"timeout": "1m"}, "job")
    assert not allows_reuse({"retry": {"max": 1}}, "job")
    assert not allows_reuse({"inputs": {"writable": True}}, "job")
    assert not allows_reuse({"limits": {"processes": 4}}, "job")
    assert allows_reuse({"limits": {"processes": 4}}, "interpreter")
