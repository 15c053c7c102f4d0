from __future__ import annotations

import json
import threading
from contextlib import closing
from typing import Any, cast

import pytest
from conftest import FakeNode, response

from quorate import ApiError, Client, _lease


def group(state: str) -> Any:
    return {"id": "group", "lease": {"durationMs": 240_000, "state": state}}


def problem(code: str, status: int) -> bytes:
    body = {"type": "about:blank", "title": "Error", "status": status, "code": code, "detail": code}
    return response(body, status, "application/problem+json")


class NoPause:
    def wait(self, _seconds: float) -> bool:
        return False


def renew(node: FakeNode) -> None:
    _lease.renew_until(Client(node.url)._transport, group("held"), cast(threading.Event, NoPause()))


def test_renewals_continue_after_failures_until_the_lease_is_released(node: FakeNode) -> None:
    node.responses = [b"", problem("noLeader", 503), response(group("held")), response(group("released"))]
    renew(node)
    assert [request.path for request in node.received] == ["/v1/groups/group/renew"] * 4


@pytest.mark.parametrize("answer", [response(b""), problem("notFound", 404)], ids=["current node", "node of 0.5.0"])
def test_each_renewal_replaces_the_connection_that_keeps_the_lease(node: FakeNode, answer: bytes) -> None:
    node.responses = [response(group("held")), answer, response(group("held")), answer, response(group("released"))]
    with closing(_lease.KeepAlive()) as keep_alive:
        _lease.renew_until(Client(node.url)._transport, group("held"), cast(threading.Event, NoPause()), keep_alive)
    paths = [request.path.removeprefix("/v1/groups/group/") for request in node.received]
    assert paths == ["renew", "keep-alive", "renew", "keep-alive", "renew"]


def test_a_late_renewal_raises(node: FakeNode) -> None:
    node.responses = [problem("leaseExpired", 409)]
    with pytest.raises(ApiError, match="leaseExpired"):
        renew(node)


@pytest.mark.parametrize("code", ["unknownField", "needsUpgrade"])
def test_an_older_cluster_gets_a_group_without_a_lease(node: FakeNode, code: str) -> None:
    node.responses = [problem(code, 400), response({"id": "group"})]
    _lease.create_with_lease(Client(node.url).groups.create, {"name": "calls"}, _lease.Default.LEASE)
    sent = [json.loads(request.body) for request in node.received]
    assert sent == [{"name": "calls", "lease": "5m"}, {"name": "calls"}]


@pytest.mark.parametrize("code", ["unknownField", "needsUpgrade"])
def test_an_older_cluster_refuses_a_chosen_lease(node: FakeNode, code: str) -> None:
    node.responses = [problem(code, 400), response({"id": "group"})]
    with pytest.raises(ApiError, match=code):
        _lease.create_with_lease(Client(node.url).groups.create, {"name": "calls"}, "5m")
