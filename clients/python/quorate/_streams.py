"""Server-sent events, read over as many connections as needed."""

from __future__ import annotations

from collections.abc import Generator, Iterator, Mapping
from contextlib import closing
from http.client import HTTPResponse
from typing import Any, NamedTuple

from ._errors import ApiError, ProtocolError, UnreachableError
from ._transport import NETWORK_ERRORS, Request, Transport, parse_object, pause, reason_of

EVENT_BYTES = 16 * 1024 * 1024
# How many connections in a row may break without an event.
CONNECTION_TRIES = 20


class Event(NamedTuple):
    """A change in the cluster. With the kind `gap`, changes were lost: read the current state again."""

    id: str
    """The id of the event. Pass it as `after` to continue with the next event."""
    kind: str
    subject: str
    """The id or name of what changed."""
    data: dict[str, Any] | None
    """The new state of the subject, or None if the subject no longer exists."""


class Message(NamedTuple):
    name: str
    id: str
    data: bytes


def follow(
    transport: Transport, path: str, query: Mapping[str, object], after: str = "", accept: str = "text/event-stream"
) -> Generator[Message, None, None]:
    """Yields each message once, and reconnects whenever the stream ends."""
    failures = 0
    while True:
        headers = {"accept": accept, **({"last-event-id": after} if after else {})}
        # Only a log can be read without following it.
        until = transport.follows_until if query.get("follow", True) else None
        request = Request("GET", path, query, headers, patient=True, awaits_quorum_until=until)
        connection, response = transport.open(request)
        url = transport.url
        reason = "the stream ended early"
        try:
            with closing(connection), response:
                for message in _messages(response):
                    if message.name == "error":
                        raise ApiError(parse_object(message.data))
                    after = message.id or after
                    failures = 0
                    yield message
        except (ApiError, *NETWORK_ERRORS) as error:
            if isinstance(error, ApiError) and not error.retryable:
                raise
            reason = reason_of(error)
        failures += 1
        if failures > CONNECTION_TRIES:
            raise UnreachableError({url: reason})
        transport.leave()
        pause(failures)


def _messages(response: HTTPResponse) -> Iterator[Message]:
    """Yields the messages of one response. An unfinished message at the end is dropped."""
    if response.headers.get_content_type() != "text/event-stream":
        raise ProtocolError("the response is not a stream of events; check the address")
    fields: dict[bytes, list[bytes]] = {}
    room = EVENT_BYTES
    while (line := response.readline(room)).endswith(b"\n"):
        room -= len(line)
        name, _, value = line.rstrip(b"\r\n").partition(b":")
        if line.rstrip(b"\r\n"):
            fields.setdefault(name, []).append(value.removeprefix(b" "))
            continue
        if b"data" in fields:
            event, id = (fields.get(key, [b""])[-1].decode(errors="replace") for key in (b"event", b"id"))
            yield Message(event, id, b"\n".join(fields[b"data"]))
        fields = {}
        room = EVENT_BYTES
    if len(line) >= room:
        raise ProtocolError(f"an event is larger than {EVENT_BYTES} bytes")


def follow_events(transport: Transport, query: Mapping[str, object], after: str) -> Generator[Event, None, None]:
    with closing(follow(transport, "/v1/events", query, after)) as messages:
        for message in messages:
            if message.name == "gap":
                yield Event(parse_object(message.data)["resumed"], "gap", "", None)
            elif message.name == "event":
                event = parse_object(message.data)
                yield Event(event["id"], event["kind"], event["subject"], event[event["kind"]])
