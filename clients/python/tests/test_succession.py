"""An executor whose program was suspended for longer than its lease."""

from __future__ import annotations

import queue
import time
from collections.abc import Callable, Iterator
from types import SimpleNamespace
from typing import Any, cast

import pytest
from test_dispatcher import FakeCluster

from quorate import ApiError, Executor, _dispatcher, _executor
from quorate._dispatcher import Dispatcher
from quorate._succession import Succession

LEASE_SECONDS = 3600


def refusal(code: str) -> ApiError:
    return ApiError({"type": "", "title": "", "status": 409, "code": code, "detail": ""})


class LeasedGroup(FakeCluster):
    def __init__(self) -> None:
        self.renewals = 0
        self.code: str | None = None
        """The error code with which the cluster refuses renewals and submissions, or None if it accepts them."""
        self.late_renewal: queue.Queue[ApiError] = queue.Queue()
        self.on_renewed: queue.Queue[Callable[[float], None]] = queue.Queue()
        super().__init__(lease={"durationMs": LEASE_SECONDS * 1000})

    def renew(self, _id: str) -> None:
        self.renewals += 1
        if self.code is not None:
            raise refusal(self.code)

    def submit_all(self, specs: list[dict[str, str]]) -> list[Any]:
        if self.code is None:
            return super().submit_all(specs)
        return [{"error": refusal(self.code).problem} for _ in specs]

    def suspend(self, code: str | None) -> None:
        self.code = code
        self.dispatcher._lease_checked_at -= LEASE_SECONDS


class Program:
    def __init__(self) -> None:
        self.groups: list[LeasedGroup] = []
        self.succession = Succession(self.start)

    def start(self) -> Dispatcher:
        self.groups.append(LeasedGroup())
        return self.groups[-1].dispatcher

    def run(self, name: str) -> object:
        call = self.succession.add(name, b"")
        assert self.groups[-1].batches.get(timeout=60) == [name]
        self.groups[-1].finish(call)
        return call.result(60)


@pytest.fixture
def program(monkeypatch: pytest.MonkeyPatch) -> Iterator[Program]:
    def renew_until(group: LeasedGroup, _view: object, _stop: object, on_renewed: Callable[[float], None]) -> None:
        group.on_renewed.put(on_renewed)
        raise group.late_renewal.get()

    monkeypatch.setattr(_dispatcher, "renew_until", renew_until)
    made = Program()
    yield made
    made.succession.terminate()


@pytest.mark.parametrize("code", ["leaseExpired", "unknownGroup"])
def test_the_first_call_after_the_expiry_runs_in_a_new_group(program: Program, code: str) -> None:
    program.groups[0].suspend(code)
    assert program.run("a") == "a"
    assert len(program.groups) == 2
    assert program.groups[0].dispatcher._finished.wait(60)


def test_a_lease_that_is_still_held_is_checked_once(program: Program) -> None:
    program.groups[0].suspend(None)
    assert [program.run(name) for name in "ab"] == ["a", "b"]
    assert [group.renewals for group in program.groups] == [1]


def test_a_call_sends_no_renewal_while_the_thread_renews(program: Program) -> None:
    [group] = program.groups
    group.suspend(None)
    group.on_renewed.get(timeout=60)(time.time())
    assert program.run("a") == "a"
    assert group.renewals == 0


def test_a_job_that_ended_before_the_expiry_keeps_its_result(program: Program) -> None:
    [first] = program.groups
    call = program.succession.add("early", b"")
    assert first.batches.get(timeout=60) == ["early"]
    first.late_renewal.put(refusal("leaseExpired"))
    while not (first.dispatcher.needs_successor or call.done()):
        time.sleep(0.001)
    assert not call.done()
    assert program.run("late") == "late"
    first.finish(call)
    assert call.result(60) == "early"


def test_a_refused_call_names_the_lease_and_the_next_one_runs(program: Program) -> None:
    program.groups[0].code = "leaseExpired"
    with pytest.raises(ApiError, match="leaseExpired"):
        program.succession.add("lost", b"").result(60)
    assert program.run("next") == "next"


def test_an_executor_that_was_shut_down_opens_no_group(program: Program) -> None:
    program.groups[0].suspend("leaseExpired")
    program.groups[0].dispatcher.check_lease()
    program.succession.close()
    with pytest.raises(RuntimeError, match="after shutdown"):
        program.succession.add("late", b"")
    assert len(program.groups) == 1


def test_an_executor_continues_in_the_new_group(program: Program, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_executor, "Packer", lambda *_: None)
    monkeypatch.setattr(_executor, "_patient", lambda client: client)
    monkeypatch.setattr(_executor, "Dispatcher", lambda *_: program.start())
    client = SimpleNamespace(groups=SimpleNamespace(create=lambda spec: spec))
    with Executor(client=cast(Any, client)) as executor:
        assert executor.group == "group"
        executor.group = "assigned by the program"
        program.groups[-1].suspend("leaseExpired")
        results = executor.map(abs, [-1])
        assert executor.group == "group"
        assert program.groups[-1].batches.get(timeout=60) == ["abs"]
        program.groups[-1].answers.release()
        program.groups[-1].report("job", "abs", "succeeded")
        assert "".join(cast(Any, results)) == "abs"
    assert [group.dispatcher.is_finished for group in program.groups[1:]] == [True, True]
