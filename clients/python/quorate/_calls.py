"""The patterns of requests that jobs, groups and files share."""

from __future__ import annotations

import math
import time
import uuid
from collections.abc import Callable, Iterable, Iterator, Mapping
from http.client import HTTPResponse
from typing import Any

from ._errors import ApiError, is_quorum_loss
from ._transport import Request, Transport, json_bytes, parse_object

# Some proxies end requests that are silent for a minute.
POLL_SECONDS = 30.0


def read_json(response: HTTPResponse) -> Any:
    return None if response.status == 204 else parse_object(response.read())


def call(
    transport: Transport,
    method: str,
    path: str,
    body: object = None,
    *,
    query: Mapping[str, object] | None = None,
    key: str | None = None,
    repeatable: bool | None = None,
) -> Any:
    """Sends a request and returns its JSON. By default, it is repeatable if it has a key or is a GET or PUT."""
    headers = {} if key is None else {"idempotency-key": key}
    if repeatable is None:
        repeatable = key is not None or method in ("GET", "PUT")
    data = b"" if body is None else json_bytes(body)
    if data:
        headers["content-type"] = "application/json"
    request = Request(method, path, query or {}, headers, (lambda: data) if data else None, repeatable)
    return transport.send(request, read_json)


def key_or_random(key: str | None) -> str:
    return uuid.uuid4().hex if key is None else key


def pages(transport: Transport, path: str, query: Mapping[str, object]) -> Iterator[Any]:
    cursor = query.get("cursor")
    while True:
        page = call(transport, "GET", path, query={**query, "cursor": cursor})
        yield from page["items"]
        cursor = page["nextCursor"]
        if cursor is None:
            return


def poll(transport: Transport, path: str, is_over: Callable[[Any], bool], timeout: float | None) -> Any:
    """Repeats a long poll until `is_over` accepts its result, or raises TimeoutError."""
    ends = math.inf if timeout is None else time.monotonic() + timeout

    def seconds() -> float:
        return min(POLL_SECONDS, max(0, ends - time.monotonic()))

    def query() -> dict[str, str]:
        return {"timeout": f"{math.ceil(seconds() * 1000)}ms"}

    while True:
        request = Request("GET", path, query, patient=True, waits=seconds(), awaits_quorum_until=ends)
        try:
            value = transport.send(request, read_json)
        except ApiError as error:
            if not is_quorum_loss(error):
                raise
            raise TimeoutError(f"no reachable member has a quorum after {timeout} s") from error
        if is_over(value):
            return value
        if time.monotonic() >= ends:
            raise TimeoutError(f"{value['id']} is still {value['state']} after {timeout} s")


def repeated(*given: str | Iterable[str] | None) -> list[str]:
    """Joins the values of a parameter that may be repeated."""
    return [value for part in given if part is not None for value in ([part] if isinstance(part, str) else part)]


def label_filter(labels: Mapping[str, str] | None, label: str | Iterable[str] | None = None) -> list[str]:
    """Returns all labels in the form of the HTTP API, NAME=VALUE, which `label` has already."""
    return repeated(label, [f"{name}={value}" for name, value in (labels or {}).items()])
