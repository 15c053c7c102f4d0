"""The job's end of the connection in `_channel.py`."""

from __future__ import annotations

import os
import select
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
            if not select.select([], [self._results], [], SILENT_SECONDS)[1]:
                raise TimeoutError
            unsent = unsent[os.write(self._results, unsent[:PIPE_BYTES]) :]
        return self._read(*LENGTH.unpack(self._read(LENGTH.size)))

    def _read(self, length: int) -> bytes:
        data = bytearray()
        while len(data) < length:
            if not select.select([self._calls], [], [], SILENT_SECONDS)[0]:
                raise TimeoutError
            data += os.read(self._calls, length - len(data))
        return bytes(data)
