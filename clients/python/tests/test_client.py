from __future__ import annotations

import base64
import hashlib
import itertools
import json
import os
import pickle
from pathlib import Path
from typing import Any

import pytest
from conftest import FakeNode, response

from quorate import (
    ApiError,
    Client,
    JobError,
    OutcomeUnknownError,
    ProtocolError,
    QuorateError,
    Timeouts,
    UnreachableError,
)
from quorate.types import BatchJobSpec

LOST = b""
NO_WAITING = Timeouts(unreachable=0, busy=0, reconnect=0)
PATIENT = Timeouts(unreachable=600, busy=600, reconnect=600)


def problem(status: int, code: str) -> dict[str, Any]:
    return {"status": status, "code": code, "detail": f"about {code}"}


NO_QUORUM = response({**problem(503, "noLeader"), "limit": {"name": "quorumLossMs", "value": 5000}}, 503)


def stream(*events: tuple[str, str, object], rest: str = "") -> bytes:
    text = "".join(f"id: {id}\nevent: {name}\ndata: {json.dumps(data)}\n\n" for id, name, data in events)
    return response((text + rest).encode(), kind="text/event-stream")


def log(id: str, data: bytes) -> tuple[str, str, object]:
    return id, "log", {"stream": "stdout", "base64": base64.b64encode(data).decode()}


def lines(*values: object) -> bytes:
    return response("".join(f"{json.dumps(value)}\n" for value in values).encode())


def test_stays_with_the_address_that_responds(node: FakeNode, dead_url: str) -> None:
    node.responses = [response({"id": "a"})]
    client = Client([dead_url, node.url], timeouts=NO_WAITING)
    assert client.jobs.retry("a")["id"] == "a"
    assert client.url == node.url


def test_cancels_by_label(node: FakeNode) -> None:
    node.responses = [response({"cancelled": 2})]
    assert Client(node.url).jobs.cancel_all(labels={"tool": "mine"}, project="a") == 2
    assert node.received[0].path == "/v1/jobs/cancel"
    assert json.loads(node.received[0].body) == {"labels": {"tool": "mine"}, "project": "a", "mode": "any"}


def test_refuses_an_empty_list_of_states(dead_url: str) -> None:
    with pytest.raises(ValueError, match="at least one state"):
        Client(dead_url).jobs.all(state=[])


def test_names_the_reason_for_each_address(dead_url: str) -> None:
    with pytest.raises(UnreachableError, match=rf"{dead_url} \(Connection refused\)"):
        Client(dead_url, timeouts=NO_WAITING).jobs.get("a")


def test_repeats_a_submission_with_one_key(node: FakeNode) -> None:
    node.responses = [LOST, response(problem(503, "noLeader"), 503), response({"id": "a"})[:-2], response({"id": "a"})]
    assert Client(node.url, timeouts=PATIENT).jobs.submit({"command": ["true"]})["id"] == "a"
    assert len(node.received) == 4
    assert len({(request.headers["idempotency-key"], request.body) for request in node.received}) == 1


@pytest.mark.parametrize(("answer", "error"), [(LOST, OutcomeUnknownError), (response(b"", 503), ApiError)])
def test_never_repeats_a_request_without_a_key(node: FakeNode, answer: bytes, error: type[Exception]) -> None:
    node.responses = [answer, response({})]
    with pytest.raises(error):
        Client(node.url, timeouts=PATIENT).jobs.retry("a")


def test_repeats_any_request_that_a_member_without_a_quorum_has_refused(node: FakeNode) -> None:
    node.responses = [NO_QUORUM, response({"id": "a"})]
    assert Client([node.url, node.url], timeouts=NO_WAITING).jobs.retry("a")["id"] == "a"


def test_waits_for_a_quorum_while_a_member_responds(node: FakeNode, dead_url: str) -> None:
    jobs = Client([node.url, dead_url], timeouts=NO_WAITING).jobs
    node.responses = [NO_QUORUM, NO_QUORUM, response({"state": "succeeded"}), NO_QUORUM, NO_QUORUM, LOST]
    assert jobs.wait("a")["state"] == "succeeded"
    with pytest.raises(TimeoutError, match="quorum"):
        jobs.wait("a", timeout=0)
    with pytest.raises(UnreachableError):
        jobs.wait("a")


def test_only_an_open_stream_waits_for_a_quorum(node: FakeNode) -> None:
    client = Client(node.url, timeouts=NO_WAITING)
    node.responses = [NO_QUORUM, stream(), NO_QUORUM, NO_QUORUM, stream(("1", "gap", {"resumed": "1"}))]
    with pytest.raises(ApiError):
        next(client.events())
    assert next(client.events()).kind == "gap"


def test_continues_an_upload_at_the_next_address(node: FakeNode) -> None:
    data = b"x" * 300_000
    name = f"sha256:{hashlib.sha256(data).hexdigest()}"
    unavailable = response(problem(503, "blobUnavailable"), 503)
    node.responses = [unavailable, response({"missing": [name]}), unavailable, response({})]
    assert Client([f"{node.url}/a", f"{node.url}/b"], timeouts=NO_WAITING).files.put(data) == name
    assert [request.path[:2] for request in node.received] == ["/a", "/b", "/b", "/a"]
    assert node.received[-1].body == data


def test_reports_a_refusal_that_can_be_pickled(node: FakeNode) -> None:
    node.responses = [response({**problem(400, "invalidRequest"), "field": "timeout"}, 400)]
    with pytest.raises(ApiError) as raised:
        Client(node.url, timeouts=PATIENT).jobs.get("a/b")
    error = pickle.loads(pickle.dumps(raised.value))
    assert (str(error), error.problem["field"]) == ("about invalidRequest (invalidRequest)", "timeout")
    assert node.received[0].path == "/v1/jobs/a%2Fb"


def test_refuses_what_another_server_sends(node: FakeNode) -> None:
    node.responses = [response(b"<html>"), response(b"<html>"), response(b"", 302)]
    client = Client(node.url)
    with pytest.raises(ProtocolError):
        client.jobs.get("a")
    with pytest.raises(ProtocolError):
        next(client.events())
    with pytest.raises(ApiError, match="badAnswer"):
        client.jobs.get("a")


def test_sends_the_token_of_the_environment_only_to_its_addresses(
    node: FakeNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("QUORATE_URL", f'"{node.url}, {node.url}"\r')
    monkeypatch.setenv("QUORATE_TOKEN", "secret\r")
    node.responses = [response({}), response({})]
    Client().jobs.get("a")
    Client(node.url).jobs.get("a")
    assert [request.headers.get("authorization") for request in node.received] == ["Bearer secret", None]


@pytest.mark.parametrize(
    ("url", "token"), [("ftp://secret", None), ("http://a:secret@b", None), ("b?secret", None), ("b", "secret\nx")]
)
def test_refuses_bad_settings_without_showing_them(url: str, token: str | None) -> None:
    with pytest.raises(ValueError, match=r"address|token") as raised:
        Client(url, token)
    assert "secret" not in str(raised.value)


def test_continues_the_trace_of_the_environment(node: FakeNode, monkeypatch: pytest.MonkeyPatch) -> None:
    valid = f"00-{'a' * 32}-{'b' * 16}-01"
    for value in (valid, "not\nvalid"):
        monkeypatch.setenv("TRACEPARENT", value)
        node.responses = [response({})]
        Client(node.url).jobs.submit({"command": ["true"]})
    assert [request.headers.get("traceparent") for request in node.received] == [valid, None]


def test_warns_of_a_token_without_encryption() -> None:
    Client("localhost:1,[::1]:1", "token")
    with pytest.warns(UserWarning, match="unencrypted"):
        Client("jobs.example:1", "token")


def test_has_the_version_of_the_project() -> None:
    package = Path(__file__).parents[1]
    version = json.loads((package / "../../package.json").read_text())["version"]
    assert f'version = "{version}"' in (package / "pyproject.toml").read_text()


def test_repeats_a_batch_until_each_line_is_answered(node: FakeNode) -> None:
    refused = {"error": problem(400, "invalidRequest")}
    busy = {"error": problem(503, "overloaded")}
    node.responses = [lines({"id": "a"}), lines({"id": "a"}, busy, refused), lines({"id": "a"}, {"id": "b"}, refused)]
    results: object = Client(node.url, timeouts=PATIENT).jobs.submit_all([{"command": ["true"]} for _ in range(3)])
    assert results == [{"id": "a"}, {"id": "b"}, refused]
    assert len({(request.path, request.headers["idempotency-key"]) for request in node.received}) == 1


def test_keeps_refs_valid_across_the_requests_of_a_batch(node: FakeNode) -> None:
    specs: list[BatchJobSpec] = [{"command": ["true"], "ref": f"r{number}"} for number in range(500)]
    specs.append({"command": [], "dependsOn": [{"ref": "r7"}], "inputs": {"outputsOf": [{"ref": "r7", "at": "x"}]}})
    node.responses = [lines(*({"id": f"j{number}"} for number in range(500))), lines({"id": "last"})]
    Client(node.url).jobs.submit_all(specs)
    last = json.loads(node.received[1].body)
    assert node.received[1].path == "/v1/jobs/batch?from=501"
    assert (last["dependsOn"], last["inputs"]) == ([{"job": "j7"}], {"outputsOf": [{"job": "j7", "at": "x"}]})


def test_resumes_events_after_the_last_complete_one(node: FakeNode) -> None:
    change = {"id": "7.0", "kind": "job", "subject": "a", "job": None}
    node.responses = [
        stream(("5.0", "alive", {}), rest="id: 6.0\nevent: event\ndata: {}\n"),
        stream(("6.9", "gap", {"resumed": "6.9"}), ("", "error", problem(503, "stopping"))),
        stream(("7.0", "event", change), ("", "error", problem(401, "tokenExpired"))),
    ]
    events = Client(node.url).events(after=4)
    assert [event[:2] for event in itertools.islice(events, 2)] == [("6.9", "gap"), ("7.0", "job")]
    with pytest.raises(ApiError, match="tokenExpired"):
        next(events)
    assert [request.headers["last-event-id"] for request in node.received] == ["4", "5.0", "6.9"]


def test_follows_a_log_across_connections_and_a_lost_attempt(node: FakeNode) -> None:
    running = response({"state": "running", "attempts": [{}]})
    final = response({"state": "succeeded", "attempts": [{}, {}]})
    lost = response(problem(404, "logUnavailable"), 404)
    node.responses = [running, stream(log("1", b"a")), lost, running, stream(log("1", b"b"), ("1", "end", {})), final]
    chunks = Client(node.url).jobs.logs("a", follow=True)
    assert [(chunk.attempt, chunk.data) for chunk in chunks] == [(1, b"a"), (2, b"b")]
    assert node.received[2].headers["last-event-id"] == "1"


def test_reports_that_the_last_log_is_lost(node: FakeNode) -> None:
    final = response({"state": "lost", "attempts": [{}]})
    node.responses = [final, response(problem(404, "logUnavailable"), 404), final]
    with pytest.raises(ApiError, match="logUnavailable"):
        list(Client(node.url).jobs.logs("a", follow=True))


ENDED = response({"finalAt": "2026-01-01T00:00:00.000Z", "attempts": []})


def output(path: str) -> dict[str, object]:
    return {"path": path, "kind": "file", "hash": hashlib.sha256(b"content").hexdigest()}


def test_downloads_a_file_again_after_a_broken_connection(node: FakeNode, tmp_path: Path) -> None:
    listing = response({"items": [output("a")], "nextCursor": None})
    node.responses = [ENDED, listing, response(b"content")[:-2], response(b"content")]
    Client(node.url, timeouts=PATIENT).files.download("a", tmp_path / "out")
    assert (tmp_path / "out/a").read_bytes() == b"content"


@pytest.mark.parametrize("case", ["altered", "parent", "absolute", "link"])
def test_leaves_nothing_of_a_bad_download(node: FakeNode, tmp_path: Path, case: str) -> None:
    items = {
        "altered": [output("a"), output("b")],
        "parent": [output("../../a")],
        "absolute": [output(f"{tmp_path}/a")],
        "link": [{"path": "link", "kind": "symlink", "target": str(tmp_path)}, output("link/a")],
    }[case]
    listing = response({"items": items, "nextCursor": None})
    node.responses = [ENDED, listing, response(b"content"), response(b"altered")]
    with pytest.raises(ProtocolError):
        Client(node.url).files.download("a", tmp_path / "out")
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize(
    ("end", "is_lost"),
    [
        ({"state": "failed", "reason": "its outputs could not be kept: full"}, True),
        ({"state": "lost"}, True),
        ({"state": "timedOut"}, True),
        ({"state": "timedOut", "signal": "SIGTERM"}, False),
        ({"state": "failed", "exitCode": 1}, False),
    ],
)
def test_does_not_trust_the_empty_list_of_an_old_member(
    node: FakeNode, tmp_path: Path, end: dict[str, object], is_lost: bool
) -> None:
    at = "2026-01-01T00:00:00.000Z"
    attempt = {**dict.fromkeys(["outputs", "reason", "exitCode", "signal"]), "attempt": 1, "startedAt": at, **end}
    node.responses = [response({"finalAt": at, "attempts": [attempt]}), response({"items": [], "nextCursor": None})]
    if is_lost:
        with pytest.raises(QuorateError, match="has no stored outputs"):
            Client(node.url).files.download("a", tmp_path / "out")
    else:
        Client(node.url).files.download("a", tmp_path / "out")
    assert (tmp_path / "out").exists() != is_lost


def test_refuses_to_upload_a_pipe(node: FakeNode, tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "pipe")
    with pytest.raises(QuorateError, match="pipe: it is not a file"):
        Client(node.url).files.upload(tmp_path)


def test_the_representation_of_a_job_error_omits_the_call() -> None:
    job: Any = {"spec": {"stdin": "pickled arguments"}}
    assert repr(JobError("it was killed", job)) == "JobError('it was killed')"
