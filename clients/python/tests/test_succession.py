"""An executor whose program was suspended for longer than its lease."""

from __future__ import annotations

import queue
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from test_dispatcher import FakeCluster

from quorate import ApiError, JobError, _dispatcher
from quorate._dispatcher import LeaseKind
from quorate._future import Call
from quorate._lease import EXPIRY_REASON, KeepAlive


def refusal(code: str) -> ApiError:
    return ApiError({"type": "", "title": "", "status": 404 if code == "notFound" else 409, "code": code, "detail": ""})


class LeasedCluster(FakeCluster):
    def __init__(self, lease: LeaseKind) -> None:
        self.created = 0
        self.code: str | None = None
        """The error code with which the current group refuses renewals and submissions."""
        self.keep_alives: queue.Queue[KeepAlive | None] = queue.Queue()
        super().__init__(lease=lease)
        self.answers.release(100)

    def create_group(self) -> Any:
        self.created += 1
        self.code = None
        return {"id": "group" if self.created == 1 else f"group {self.created}", "index": 1, "lease": {}}

    def renew(self, _id: str) -> None:
        if self.code is not None:
            raise refusal(self.code)

    def submit_all(self, specs: list[dict[str, str]]) -> list[Any]:
        if self.code is None:
            return super().submit_all(specs)
        return [{"error": refusal(self.code).problem} for _ in specs]

    def get(self, id: str) -> dict[str, object]:
        if not self.job:
            raise refusal("notFound")
        return self.job

    def logs(self, *_: object, **__: object) -> list[object]:
        return []

    def cancel(self, id: str, mode: str = "any") -> None:
        self.close(id)

    def expire(self, *calls: Call, attempts: int = 1, reason: str = EXPIRY_REASON) -> None:
        """Cancels the jobs of the calls, which finishes the group."""
        self.code = "leaseExpired"
        view = {"state": "cancelled", "reason": reason, "signal": None, "exitCode": None}
        self.job = {"id": "job", **view, "attempts": [{}] * attempts}
        for call in calls:
            self.report("job", call.name, "cancelled")
        self.close("group")

    def submitted(self, count: int) -> list[str]:
        names: list[str] = []
        while len(names) < count:
            names += self.batches.get(timeout=60)
        return names


Start = Callable[[LeaseKind], LeasedCluster]


@pytest.fixture
def start(monkeypatch: pytest.MonkeyPatch) -> Iterator[Start]:
    clusters: list[LeasedCluster] = []

    def start(lease: LeaseKind) -> LeasedCluster:
        clusters.append(LeasedCluster(lease))
        return clusters[-1]

    monkeypatch.setattr(_dispatcher, "renew_until", lambda cluster, _, __, wanted: cluster.keep_alives.put(wanted))
    yield start
    for cluster in clusters:
        cluster.dispatcher.terminate()


def test_only_the_default_lease_is_kept_by_a_connection(start: Start) -> None:
    assert isinstance(start("default").keep_alives.get(timeout=60), KeepAlive)
    assert start("chosen").keep_alives.get(timeout=60) is None


def test_cancelled_calls_run_again_in_their_order(start: Start) -> None:
    cluster = start("default")
    calls = [cluster.start(name) for name in "abc"]
    cluster.report("job", "a", "running")
    cluster.dispatcher.close()
    cluster.expire(*reversed(calls))
    assert cluster.submitted(3) == ["a", "b", "c"]
    for call in calls:
        cluster.finish(call)
    assert [call.result(60) for call in calls] == ["a", "b", "c"]
    assert cluster.created == 2
    cluster.dispatcher.join()


def test_no_call_runs_again_before_the_old_group_has_finished(start: Start) -> None:
    cluster = start("default")
    early = cluster.start("early")
    stopping = cluster.start("stopping")
    cluster.code = "leaseExpired"
    cluster.add("late")
    cluster.finish(early)
    assert early.result(60) == "early"
    assert cluster.created == 1
    cluster.expire(stopping)
    assert cluster.submitted(2) == ["stopping", "late"]


@pytest.mark.parametrize("lease", ["default", "chosen"])
@pytest.mark.parametrize("code", ["leaseExpired", "unknownGroup"])
def test_a_call_after_the_expiry_runs_in_a_new_group(start: Start, lease: LeaseKind, code: str) -> None:
    cluster = start(lease)
    cluster.expire()
    cluster.code = code
    call = cluster.start("a")
    cluster.finish(call)
    assert call.result(60) == "a"
    assert cluster.created == 2


@pytest.mark.parametrize(
    ("lease", "starts_once", "reason"),
    [("chosen", False, EXPIRY_REASON), ("default", True, EXPIRY_REASON), ("default", False, "cancelled by admin")],
    ids=["chosen lease", "at most once", "cancelled on purpose"],
)
def test_a_call_fails_if_it_may_not_run_again(start: Start, lease: LeaseKind, starts_once: bool, reason: str) -> None:
    cluster = start(lease)
    cluster.starts_once = starts_once
    call = cluster.start("a")
    cluster.expire(call, reason=reason)
    with pytest.raises(JobError, match=reason):
        call.result(60)
    assert cluster.created == 1


def test_a_call_that_starts_at_most_once_is_submitted_again_if_it_had_no_attempt(start: Start) -> None:
    cluster = start("default")
    cluster.starts_once = True
    cluster.expire(cluster.start("a"), attempts=0)
    assert cluster.submitted(1) == ["a"]


def test_a_call_that_starts_at_most_once_is_not_repeated_after_its_key_has_expired(
    start: Start, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_dispatcher, "IDEMPOTENCY_SECONDS", -1)
    cluster = start("default")
    cluster.starts_once = True
    cluster.expire()
    with pytest.raises(ApiError, match="leaseExpired"):
        cluster.add("a").result(60)


@pytest.mark.parametrize("has_expired", [True, False])
def test_a_call_whose_job_was_purged_runs_again_only_after_an_expiry(start: Start, has_expired: bool) -> None:
    cluster = start("default")
    call = cluster.start("a")
    cluster.code = "leaseExpired" if has_expired else None
    cluster.report("job", "a", "cancelled")
    if has_expired:
        cluster.close("group")
        assert cluster.submitted(1) == ["a"]
    else:
        assert isinstance(call.exception(60), ApiError)


def test_a_group_whose_lease_is_held_is_not_replaced(start: Start, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = start("default")
    cluster.code = "unknownGroup"
    monkeypatch.setattr(cluster, "renew", lambda _: None)
    with pytest.raises(ApiError, match="unknownGroup"):
        cluster.add("a").result(60)


def test_an_executor_without_open_calls_ends_without_a_new_group(start: Start) -> None:
    cluster = start("chosen")
    call = cluster.start("a")
    cluster.dispatcher.close()
    cluster.expire(call)
    cluster.dispatcher.join()
    assert cluster.created == 1
