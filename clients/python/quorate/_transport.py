"""Sends requests to the node that responded last, and to the next one while that fails."""

from __future__ import annotations

import itertools
import json
import math
import os
import random
import re
import ssl
import threading
import time
import weakref
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from typing import Any, TypeVar, cast
from urllib.parse import quote, urlencode, urlsplit

from ._errors import ApiError, OutcomeUnknownError, ProtocolError, UnreachableError, is_quorum_loss
from .types import Problem

T = TypeVar("T")

NETWORK_ERRORS = (OSError, HTTPException)
TRACEPARENT = re.compile(r"[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}")
FIRST_PAUSE_SECONDS = 0.05
LAST_PAUSE_SECONDS = 1.0
PROBLEM_BYTES = 64 * 1024
IDLE_CONNECTIONS = 8
# This is shorter than the time after which nodes and proxies close an unused connection.
IDLE_SECONDS = 4.0


@dataclass(frozen=True)
class Timeouts:
    """How long a client waits, in seconds."""

    connect: float = 10
    answer: float = 40
    """How long to wait for the next bytes of a response. A node may need 30 s to report that it found no leader."""
    unreachable: float = 2
    """How long a request is repeated while no node responds, after each was tried once."""
    busy: float = 15
    """How long a request is repeated while nodes respond that they cannot serve it now."""
    reconnect: float = 60
    """The time that replaces `unreachable` for waits, streams, batches and executors."""


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    query: Mapping[str, object] | Callable[[], Mapping[str, object]] = field(default_factory=dict)
    headers: Mapping[str, str] = field(default_factory=dict)
    body: Callable[[], bytes | Iterable[bytes]] | None = None
    """A function that returns the body. It is called for each try."""
    repeatable: bool = True
    """Whether the request is safe to repeat. If not, it is sent again only if it has certainly had no effect."""
    patient: bool = False
    """Whether the request is repeated for `Timeouts.reconnect`."""
    waits: float = 0
    """How long the node may take in addition to `Timeouts.answer`."""
    awaits_quorum_until: float | None = None
    """The monotonic time until which the request is repeated while a member responds that it has no quorum."""


class Transport:
    def __init__(self, urls: Sequence[str], token: str | None, tls: ssl.SSLContext | None, timeouts: Timeouts) -> None:
        self.urls = urls
        self.token = token
        self.tls = tls
        self.timeouts = timeouts
        self.follows_until: float | None = None
        """The `awaits_quorum_until` of a followed stream, which waits only once the cluster has served this client."""
        self._current = 0
        self._lock = threading.Lock()
        self._idle: list[tuple[tuple[int, str], float, HTTPConnection]] = []
        # Executors still send requests while the program exits.
        weakref.finalize(self, _close_all, self._idle).atexit = False

    @property
    def url(self) -> str:
        return self.urls[self._current]

    def send(self, request: Request, read: Callable[[HTTPResponse], T]) -> T:
        """Returns what `read` makes of the first successful response. `read` runs again if the connection breaks."""

        def read_and_release(url: str, connection: HTTPConnection, response: HTTPResponse) -> T:
            value = read(response)
            response.read()
            self._release(url, connection)
            return value

        return self._repeat(request, read_and_release)

    def open(self, request: Request) -> tuple[HTTPConnection, HTTPResponse]:
        """Returns the first successful response unread. The caller closes it and its connection."""
        return self._repeat(request, lambda _url, connection, response: (connection, response))

    def leave(self) -> None:
        """Makes the next request start at another node."""
        self._current = (self._current + 1) % len(self.urls)

    def _repeat(self, request: Request, use: Callable[[str, HTTPConnection, HTTPResponse], T]) -> T:
        """Tries the addresses in turn, until one succeeds, an error forbids another try, or the time is up."""
        patience = self.timeouts.reconnect if request.patient else self.timeouts.unreachable
        ends = time.monotonic() + patience
        failed: dict[str, str] = {}
        busy: ApiError | None = None
        outage: ApiError | None = None
        outage_try = 0
        until = request.awaits_quorum_until
        first = self._current
        tries = itertools.count(1)
        while True:
            number = next(tries)
            position = (first + number - 1) % len(self.urls)
            url = self.urls[position]
            try:
                value = self._try(url, request, use)
            except ApiError as error:
                if not error.retryable or not (request.repeatable or is_quorum_loss(error)):
                    raise
                if until is not None and is_quorum_loss(error):
                    outage = error
                    outage_try = number
                    ends = time.monotonic() + self.timeouts.reconnect
                else:
                    if busy is None:
                        # The timeout `busy` begins now, because an upload may be refused only at its end.
                        ends = max(ends, time.monotonic() + self.timeouts.busy)
                    busy = error
            except NETWORK_ERRORS as error:
                failed[url] = reason_of(error)
                if number == 1 and isinstance(error, (ConnectionResetError, BrokenPipeError)):
                    # The node may have closed the connection because this program was blocked for all that time.
                    ends = time.monotonic() + patience
            else:
                self._current = position
                self.follows_until = math.inf
                return value
            if number < len(self.urls):
                continue
            # A member's response counts until its next turn, however long the other addresses take to fail.
            if until is not None and outage is not None and number - outage_try < len(self.urls):
                if time.monotonic() >= until:
                    raise outage
            elif time.monotonic() >= ends:
                raise busy or UnreachableError(failed)
            if number % len(self.urls) == 0:
                pause(number // len(self.urls))

    def _try(self, url: str, request: Request, use: Callable[[str, HTTPConnection, HTTPResponse], T]) -> T:
        headers = {"accept": "application/json", **request.headers}
        if self.token is not None:
            headers["authorization"] = f"Bearer {self.token}"
        if request.method == "POST" and TRACEPARENT.fullmatch(traceparent := os.environ.get("TRACEPARENT", "")):
            headers["traceparent"] = traceparent
        query = request.query() if callable(request.query) else request.query
        target = urlsplit(url).path + request.path + _query_text(query)
        # The node may have closed an idle connection, which would leave the outcome unknown.
        connection = (self._reuse(url) if request.repeatable else None) or self._connect(url)
        try:
            connection.sock.settimeout(self.timeouts.answer + request.waits)
            response = _exchange(connection, request, target, headers)
            if response.status // 100 != 2 and response.status != HTTPStatus.SWITCHING_PROTOCOLS:
                with response:
                    raise ApiError(_problem_of(response))
            return use(url, connection, response)
        except BaseException as error:
            connection.close()
            if request.repeatable or not isinstance(error, NETWORK_ERRORS):
                raise
            raise OutcomeUnknownError(
                f"lost the connection to {url} before it responded ({reason_of(error)}); "
                "the request may or may not have taken effect"
            ) from error

    def _connect(self, url: str) -> HTTPConnection:
        scheme, address = urlsplit(url)[:2]
        if scheme == "https":
            connection: HTTPConnection = HTTPSConnection(address, timeout=self.timeouts.connect, context=self.tls)
        else:
            connection = HTTPConnection(address, timeout=self.timeouts.connect)
        try:
            connection.connect()
        except BaseException:
            connection.close()
            raise
        return connection

    def _reuse(self, url: str) -> HTTPConnection | None:
        with self._lock:
            while self._idle:
                # A forked process must not share a connection with its parent.
                owner, since, connection = self._idle.pop()
                if owner == (os.getpid(), url) and time.monotonic() - since < IDLE_SECONDS:
                    return connection
                connection.close()
        return None

    def _release(self, url: str, connection: HTTPConnection) -> None:
        with self._lock:
            if connection.sock is None or len(self._idle) >= IDLE_CONNECTIONS:
                connection.close()
            else:
                self._idle.append(((os.getpid(), url), time.monotonic(), connection))


def _close_all(idle: list[tuple[tuple[int, str], float, HTTPConnection]]) -> None:
    for _, _, connection in idle:
        connection.close()


def _exchange(connection: HTTPConnection, request: Request, target: str, headers: dict[str, str]) -> HTTPResponse:
    try:
        connection.request(request.method, target, request.body() if request.body else None, headers)
    except (BrokenPipeError, ConnectionResetError):
        # A node that refuses a large body responds and closes the connection before it has read all of it.
        if connection.sock is None:
            raise
    return connection.getresponse()


def _query_text(query: Mapping[str, object]) -> str:
    given = {name: value for name, value in query.items() if value is not None}
    text = urlencode({name: json.dumps(v) if isinstance(v, bool) else v for name, v in given.items()}, doseq=True)
    return f"?{text}" if text else ""


def _problem_of(response: HTTPResponse) -> Problem:
    """Returns the problem that a response reports, or a substitute, because a proxy may respond with anything."""
    title = response.reason or f"status {response.status}"
    detail = f"{title} (the response has no problem details)"
    problem = {"type": "about:blank", "title": title, "code": "badAnswer", "detail": detail}
    try:
        reported = json.loads(response.read(PROBLEM_BYTES))
    except (ValueError, *NETWORK_ERRORS):
        reported = None
    if isinstance(reported, dict) and isinstance(reported.get("code"), str):
        problem.update(reported)
    return cast(Problem, {**problem, "status": response.status})


def parse_object(text: bytes) -> Any:
    try:
        value = json.loads(text)
    except ValueError:
        value = None
    if not isinstance(value, (dict, list)):
        raise ProtocolError("the response is not the JSON of a Quorate node; check the address")
    return value


def json_bytes(value: object) -> bytes:
    return json.dumps(value, separators=(",", ":"), allow_nan=False).encode()


def segment(name: str) -> str:
    """Returns an id or name, encoded as a segment of a path."""
    if name in ("", ".", ".."):
        raise ValueError(f"{name!r} is not a valid id or name")
    return quote(name, safe="")


def base_url(text: str) -> str:
    """Returns the URL of an address, by default with http://. Errors omit the address, which may have a password."""
    url = urlsplit(text if "://" in text else f"http://{text}")
    if url.scheme not in ("http", "https") or not url.hostname or re.search(r"[@?#\s]", text) or url.port == 0:
        raise ValueError("the address of a node must be an http or https URL with only host, port and path")
    return f"{url.scheme}://{url.netloc}{url.path.rstrip('/')}"


def reason_of(error: BaseException) -> str:
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"{error.verify_message}; set SSL_CERT_FILE to the certificate of a private authority"
    return getattr(error, "strerror", None) or str(error) or type(error).__name__


def pause(failures: int) -> None:
    """Sleeps before the next try. The delay has jitter, so that not all clients return to a restarted node at once."""
    time.sleep(min(LAST_PAUSE_SECONDS, FIRST_PAUSE_SECONDS * 2 ** min(failures - 1, 10)) * random.uniform(0.5, 1))
