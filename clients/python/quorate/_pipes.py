"""The job's end of the connection in `_channel.py`."""

from __future__ import annotations

import os
import selectors
import struct

PIPE_FOLDER = "quorate-calls"
LENGTH = struct.Struct(">Q")
PIPE_BYTES = 64 * 1024
# A larger result is stored instead, because its copies on the way would count against the job's memory.
RESULT_BYTES = 4 * 1024 * 1024
SILENT_SECONDS = 3.0
NOT_OPEN = -1


class Pipes:
    """The pipes to the client. Both are open for reading and writing, so a lost client shows only as a TimeoutError.

    They have names only during the first exchange, so that no call finds them among its temporary files.
    """

    def __init__(self) -> None:
        name = "-".join([PIPE_FOLDER, os.environ["QUORATE_JOB_ID"], os.environ["QUORATE_ATTEMPT"]])
        self._folder = os.path.join(os.environ["TMPDIR"], name)
        self._calls = self._results = NOT_OPEN

    def exchange(self, result: bytes) -> bytes:
        """Sends an encoded result, and returns the next call, which is empty if the client has no more."""
        if self._results != NOT_OPEN:
            return self._exchange(result)
        os.mkdir(self._folder, 0o700)
        try:
            # The relay starts when the second pipe exists.
            self._calls = self._create("calls")
            self._results = self._create("results")
            return self._exchange(result)
        finally:
            for name in os.listdir(self._folder):
                os.unlink(os.path.join(self._folder, name))
            os.rmdir(self._folder)

    def close(self) -> None:
        if self._results != NOT_OPEN:
            os.close(self._calls)
            os.close(self._results)

    def _create(self, name: str) -> int:
        path = os.path.join(self._folder, name)
        os.mkfifo(path)
        return os.open(path, os.O_RDWR | os.O_NONBLOCK)

    def _exchange(self, result: bytes) -> bytes:
        unsent = memoryview(LENGTH.pack(len(result)) + result)
        while unsent:
            _wait_for(self._results, selectors.EVENT_WRITE)
            unsent = unsent[os.write(self._results, unsent[:PIPE_BYTES]) :]
        return self._read(*LENGTH.unpack(self._read(LENGTH.size)))

    def _read(self, length: int) -> bytes:
        data = bytearray()
        while len(data) < length:
            _wait_for(self._calls, selectors.EVENT_READ)
            data += os.read(self._calls, length - len(data))
        return bytes(data)


def _wait_for(descriptor: int, event: int) -> None:
    """Waits until a pipe is ready. `select.select` would refuse it if a call has left a thousand files open."""
    with selectors.DefaultSelector() as selector:
        selector.register(descriptor, event)
        if not selector.select(SILENT_SECONDS):
            raise TimeoutError
