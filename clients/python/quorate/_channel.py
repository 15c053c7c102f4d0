"""The connection to a warm job: a command in that job, which relays two named pipes over a WebSocket (RFC 6455)."""

from __future__ import annotations

import base64
import os
import struct
from contextlib import suppress
from http import HTTPStatus

from ._errors import ProtocolError
from ._pipes import LENGTH, PIPE_FOLDER
from ._transport import Request, Transport, json_bytes, parse_object, segment

# The pipes appear when the first call has ended, which may take long.
RELAY = f"""pipes=$TMPDIR/{PIPE_FOLDER}-$QUORATE_JOB_ID-$QUORATE_ATTEMPT
pause=0.02 polls=0
until [ -p "$pipes/results" ]; do sleep $pause || exit; [ $((polls += 1)) -lt 100 ] || pause=0.5; done
cat "$pipes/results" &
exec cat >"$pipes/calls"
"""
STDIN, STDOUT = b"\0", b"\1"
# A node accepts messages of at most 256 KiB.
INPUT_BYTES = 128 * 1024
MESSAGE_BYTES = 16 * 1024 * 1024

TEXT, BINARY, CLOSE, PING, PONG = 1, 2, 8, 9, 10
FINAL = MASKED = 0x80
TWO_BYTE_LENGTH, EIGHT_BYTE_LENGTH = 126, 127


class Channel:
    """The connection to one warm job. All methods raise ConnectionError once the job or the relay has ended."""

    def __init__(self, transport: Transport, job: str) -> None:
        headers = {
            "connection": "Upgrade",
            "upgrade": "websocket",
            "sec-websocket-version": "13",
            "sec-websocket-key": base64.b64encode(os.urandom(16)).decode(),
            "sec-websocket-protocol": "quorate.exec.v1",
        }
        request = Request("GET", f"/v1/jobs/{segment(job)}/exec", headers=headers, repeatable=False)
        self._connection, self._response = transport.open(request)
        self._output = bytearray()
        try:
            if self._response.status != HTTPStatus.SWITCHING_PROTOCOLS or self._connection.sock is None:
                raise ProtocolError("the response is not a WebSocket")
            self._send_frame(TEXT, json_bytes({"type": "start", "command": ["sh", "-c", RELAY]}))
        except BaseException:
            self.close()
            raise

    def send(self, call: bytes) -> None:
        data = LENGTH.pack(len(call)) + call
        for start in range(0, len(data), INPUT_BYTES):
            self._send_frame(BINARY, STDIN + data[start : start + INPUT_BYTES])

    def receive(self) -> bytes:
        """Returns the next encoded result."""
        (length,) = LENGTH.unpack(self._read_output(LENGTH.size))
        return self._read_output(length)

    def end_job(self) -> None:
        """Asks the job to end, and waits for that.

        Closing the connection at once would end the relay before it has passed the request on.
        """
        self.send(b"")
        with suppress(ConnectionError):
            self.receive()

    def close(self) -> None:
        self._response.close()
        self._connection.close()

    def _read_output(self, length: int) -> bytes:
        while len(self._output) < length:
            kind, message = self._read_message()
            if kind == BINARY and message.startswith(STDOUT):
                self._output += message[1:]
            elif kind == TEXT and parse_object(message)["type"] in ("exit", "error"):
                raise ConnectionError(f"the relay has ended: {message.decode()}")
        data = bytes(self._output[:length])
        del self._output[:length]
        return data

    def _read_message(self) -> tuple[int, bytes]:
        """Returns the kind and data of a message. A proxy may split it into frames; only the first has the kind."""
        kind, message = 0, b""
        while True:
            flags, length = self._read(2)
            if length >= TWO_BYTE_LENGTH:
                length = int.from_bytes(self._read(2 if length == TWO_BYTE_LENGTH else 8), "big")
            if len(message) + length > MESSAGE_BYTES:
                raise ProtocolError(f"a message is larger than {MESSAGE_BYTES} bytes")
            opcode = flags & 0x0F
            payload = self._read(length)
            if opcode == CLOSE:
                raise ConnectionError("the node has closed the WebSocket")
            if opcode == PING:
                self._send_frame(PONG, payload)
            elif opcode != PONG:
                kind = kind or opcode
                message += payload
                if flags & FINAL:
                    return kind, message

    def _read(self, length: int) -> bytes:
        # The buffer of the response may already hold the first frames.
        data = self._response.fp.read(length)
        if len(data) < length:
            raise ConnectionError("the WebSocket ended early")
        return data

    def _send_frame(self, opcode: int, payload: bytes) -> None:
        length = len(payload)
        if length < TWO_BYTE_LENGTH:
            head = struct.pack(">BB", FINAL | opcode, MASKED | length)
        elif length < 2**16:
            head = struct.pack(">BBH", FINAL | opcode, MASKED | TWO_BYTE_LENGTH, length)
        else:
            head = struct.pack(">BBQ", FINAL | opcode, MASKED | EIGHT_BYTE_LENGTH, length)
        key = os.urandom(4)
        mask = (key * (length // 4 + 1))[:length]
        masked = int.from_bytes(payload, "big") ^ int.from_bytes(mask, "big")
        self._connection.sock.sendall(head + key + masked.to_bytes(length, "big"))
