"""Finds what a call has left in its job, where a later call could see it. In case of doubt, something counts as left."""

from __future__ import annotations

import os
import re
import resource
import signal
import stat
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from ._task import Task

# Examining this many files and folders after each call takes a fraction of the time in which a new job starts.
STATE_ENTRIES = 2000
ISOLATED_OUTPUTS = "/quorate/outputs"
KERNEL_FILE_SYSTEMS = (b"proc", b"sysfs", b"devpts", b"cgroup", b"cgroup2")
# The lists of the System V objects of an isolated job, which outlive their processes.
IPC_LISTS = ("/proc/sysvipc/shm", "/proc/sysvipc/msg", "/proc/sysvipc/sem")
# A call may use the id as a unique name, and the token to submit children, which end with the job.
IDENTITY_VARIABLES = ("QUORATE_JOB_ID", "QUORATE_TOKEN")


class UnknownStateError(Exception):
    """The job has too much writable state to examine it."""


class PrivateState:
    """Everything outside a process that would be new in another job. A plain process shares the rest with its machine.

    Creating an instance raises OSError or UnknownStateError if the state cannot be examined.
    """

    def __init__(self, task: Task) -> None:
        self._is_isolated = task.outputs == ISOLATED_OUTPUTS
        self._mounts = _mounts() if self._is_isolated else {}
        if self._mounts.get("/"):
            raise UnknownStateError("the root of an image is writable")
        writable = [path for path, is_writable in self._mounts.items() if is_writable]
        self._roots = writable if self._is_isolated else [task.work, task.outputs, os.environ["TMPDIR"]]
        self._initial = self._read()

    def is_unchanged(self) -> bool:
        try:
            return self._read() == self._initial
        except (OSError, UnknownStateError):
            return False

    def _read(self) -> dict[str, object]:
        state = {**_ipc_objects(), "closed connections": _closed_connections()} if self._is_isolated else {}
        # All processes of the job share this mode of the standard streams.
        state["blocking"] = [os.get_blocking(descriptor) for descriptor in (0, 1, 2)]
        unseen = list(self._roots)
        while unseen:
            path = unseen.pop()
            status = os.lstat(path)
            is_folder = stat.S_ISDIR(status.st_mode)
            if is_folder:
                unseen.extend(child for child in _children(path) if child not in self._mounts)
            # The times of a folder change with a temporary file, and those of a pipe or a device with each use.
            has_content = stat.S_ISREG(status.st_mode) or stat.S_ISLNK(status.st_mode)
            times = (status.st_size, status.st_mtime_ns, status.st_ctime_ns)
            version = times if has_content else _extended_attributes(path)
            if not (is_folder and path.endswith("/__pycache__")):
                state[path] = (status.st_mode, status.st_ino, status.st_uid, status.st_gid, version)
            if len(state) + len(unseen) > STATE_ENTRIES:
                raise UnknownStateError(f"the job has more than {STATE_ENTRIES} files and folders")
        return state


def _children(folder: str) -> Iterator[str]:
    """Yields the paths in a folder, except the bytecode that Python has cached for the sources beside it."""
    parent, base = os.path.split(folder)
    for name in os.listdir(folder):
        is_bytecode = base == "__pycache__" and name.endswith(".pyc")
        if not (is_bytecode and os.path.exists(os.path.join(parent, name.partition(".")[0] + ".py"))):
            yield os.path.join(folder, name)


def _extended_attributes(path: str) -> list[str]:
    # Not every system and file system has them.
    with suppress(OSError, AttributeError):
        return os.listxattr(path)
    return []


def _mounts() -> dict[str, bool]:
    """Returns for each mount point whether files can be stored there. See proc_pid_mountinfo(5) for the format."""
    mounts = {}
    for line in _content("/proc/self/mountinfo").splitlines():
        fields = line.split(b" ")
        path = re.sub(rb"\\([0-7]{3})", lambda escape: bytes([int(escape[1], 8)]), fields[4])
        file_system = fields[fields.index(b"-") + 1]
        mounts[os.fsdecode(path)] = b"rw" in fields[5].split(b",") and file_system not in KERNEL_FILE_SYSTEMS
    return mounts


def _ipc_objects() -> dict[str, object]:
    return {path: _content(path) for path in IPC_LISTS if os.path.exists(path)}


def _closed_connections() -> list[bytes]:
    """Returns the number of TCP connections in the state TIME_WAIT, which keep servers from using their ports."""
    return re.findall(rb" tw (\d+)", _content("/proc/self/net/sockstat"))


def _content(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def has_started_processes() -> bool:
    """Returns whether this process has ever had a child. That child could read the job's identity, or start a daemon."""
    try:
        os.waitpid(-1, os.WNOHANG)
    except ChildProcessError:
        # The kernel counts the page faults of children that have ended, unless their parent ignores them.
        has_page_faults = resource.getrusage(resource.RUSAGE_CHILDREN).ru_minflt > 0
        return has_page_faults or signal.getsignal(signal.SIGCHLD) == signal.SIG_IGN
    return True


class IdentityWatch:
    """Notes when one of the `IDENTITY_VARIABLES` is read, so that at most one call of a job reads them."""

    def __init__(self) -> None:
        self.was_read = False
        watch = self

        class WatchedEnvironment(type(os.environ)):  # type: ignore[misc]
            def __getitem__(self, name: str | bytes) -> Any:
                value = super().__getitem__(name)
                watch.was_read |= os.fsdecode(name) in IDENTITY_VARIABLES
                return value

        os.environ.__class__ = WatchedEnvironment
        os.environb.__class__ = WatchedEnvironment
