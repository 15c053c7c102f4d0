from __future__ import annotations

import json
import socket
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, NamedTuple

import pytest


class Received(NamedTuple):
    path: str
    headers: dict[str, str]
    body: bytes


class FakeNode:
    """Sends the next of its `responses` as raw bytes and closes the connection. Empty bytes are a lost response."""

    def __init__(self) -> None:
        self.responses: list[bytes] = []
        self.received: list[Received] = []
        node = self

        class Handler(BaseHTTPRequestHandler):
            def respond(self) -> None:
                body = self.rfile.read(int(self.headers.get("content-length", 0)))
                node.received.append(Received(self.path, dict(self.headers), body))
                self.wfile.write(node.responses.pop(0))

            do_GET = do_POST = do_PUT = respond

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=[0.005], daemon=True).start()


def response(body: Any, status: int = 200, kind: str = "application/json") -> bytes:
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    head = f"HTTP/1.1 {status} Reason\r\nconnection: close\r\ncontent-type: {kind}\r\ncontent-length: {len(data)}"
    return f"{head}\r\n\r\n".encode() + data


@pytest.fixture
def node() -> Iterator[FakeNode]:
    fake = FakeNode()
    yield fake
    fake.server.shutdown()
    fake.server.server_close()


@pytest.fixture
def dead_url() -> Iterator[str]:
    """Yields the URL of a port that is reserved and refuses connections."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{reserved.getsockname()[1]}"
