"""Just enough of Protobuf, HTTP/2 and gRPC to call a node without TLS."""

from __future__ import annotations

import io
import socket
import struct
from typing import Any

from .report import TIMEOUT, Failed

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
INITIAL_WINDOW_SIZE, WINDOW_BYTES = 4, 1 << 24


def pack(*fields: tuple[int, int | str | bytes]) -> bytes:
    """Encodes a Protobuf message from pairs of a field number and a value."""
    message = b""
    for number, value in fields:
        if isinstance(value, int):
            message += _varint(number << 3) + _varint(value)
        else:
            data = value.encode() if isinstance(value, str) else value
            message += _varint(number << 3 | 2) + _varint(len(data)) + data
    return message


def unpack(message: bytes) -> dict[int, list[Any]]:
    """Decodes a Protobuf message into lists of values by field number; each value is an int or bytes."""
    fields: dict[int, list[Any]] = {}
    source = io.BytesIO(message)
    while source.tell() < len(message):
        number, kind = divmod(_read_varint(source), 8)
        value = _read_varint(source) if kind == 0 else source.read({1: 8, 5: 4}.get(kind) or _read_varint(source))
        fields.setdefault(number, []).append(value)
    return fields


def call(address: str, token: str | None, method: str, *requests: bytes) -> list[bytes]:
    """Returns the messages of the response, none if the call was rejected."""
    headers = {":method": "POST", ":scheme": "http", ":path": method, ":authority": address}
    headers |= {"content-type": "application/grpc", "te": "trailers"}
    headers |= {"authorization": f"Bearer {token}"} if token else {}
    head = b"".join(b"\0" + _literal(name) + _literal(value) for name, value in headers.items())
    body = b"".join(struct.pack(">BI", 0, len(request)) + request for request in requests)
    host, port = address.rsplit(":", 1)
    with socket.create_connection((host, int(port)), timeout=TIMEOUT) as connection:
        connection.sendall(
            PREFACE
            + _frame(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, WINDOW_BYTES))
            + _frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", WINDOW_BYTES))
            + _frame(HEADERS, END_HEADERS, 1, head)
            + _frame(DATA, END_STREAM, 1, body)
        )
        response = io.BytesIO(_read_response(connection, method))
    messages = []
    while prefix := response.read(5):
        messages.append(response.read(int.from_bytes(prefix[1:], "big")))
    return messages


def _read_response(connection: socket.socket, method: str) -> bytes:
    data = b""
    with connection.makefile("rb") as source:
        while len(header := source.read(9)) == 9:
            payload = source.read(int.from_bytes(header[:3], "big"))
            kind, flags, stream = struct.unpack(">BBI", header[3:])
            if kind in (RST_STREAM, GOAWAY):
                break
            if kind in (SETTINGS, PING) and not flags & ACK:
                connection.sendall(_frame(kind, ACK, 0, payload if kind == PING else b""))
            elif stream == 1 and kind in (DATA, HEADERS):
                data += payload if kind == DATA else b""
                if flags & END_STREAM:
                    return data
    raise Failed(f"gRPC {method}: the call was aborted")


def _frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def _literal(text: str) -> bytes:
    """Encodes a string of HPACK without Huffman coding."""
    data = text.encode()
    return (bytes([len(data)]) if len(data) < 127 else b"\x7f" + _varint(len(data) - 127)) + data


def _varint(value: int) -> bytes:
    return bytes([value]) if value < 128 else bytes([value % 128 + 128]) + _varint(value // 128)


def _read_varint(source: io.BytesIO) -> int:
    byte = source.read(1)[0]
    return byte if byte < 128 else byte - 128 + 128 * _read_varint(source)
