from __future__ import annotations

import atexit
import concurrent.futures
import copy
import dataclasses
import functools
import itertools
import os
import pickle
import re
import sys
import time
import weakref
from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import contextmanager
from enum import Enum
from typing import Any, TypeVar

from ._client import Client
from ._dispatcher import Dispatcher
from ._future import Call
from ._generators import CopiedGenerators
from ._lease import Default, create_with_lease
from ._packing import Packer
from ._pickling import pickle_call
from ._reuse import Reuse, allows_reuse
from ._runtime import Runtime, Runtimes
from ._succession import Succession
from ._task import Sharing
from .types import Group, GroupSpec, JobSpec

T = TypeVar("T")

RESERVED_FIELDS = ("command", "stdin", "workdir", "baseEnv", "group")
NAME_CHARACTERS = 100
# This capacity is assumed if the cluster has no suitable runner yet, or the token may not ask for the capacity.
ASSUMED_CAPACITY = 64

# Weak references are enough, because a dispatcher's threads keep it alive.
_dispatchers: weakref.WeakSet[Dispatcher] = weakref.WeakSet()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_dispatchers.clear)


class DefaultReuse(Enum):
    """Stands for the argument `reuse` if the caller has left it out."""

    FORK = "fork"


class Executor(concurrent.futures.Executor):
    """Runs calls as the jobs of a group. If the group's lease expires, later calls run in a new group.

    `max_workers` limits how many calls run at a time. `spec` has further fields of the jobs, such as `resources`,
    `image` or `timeout`. `python` is the interpreter on the runners, which must have the same minor version as this
    one.

    By default, no call sees what another has done, although short calls may share a job. With `reuse=True`, they also
    share its interpreter. With `reuse=False`, each call has its own job.
    """

    def __init__(
        self,
        max_workers: int | None = None,
        *,
        spec: JobSpec | None = None,
        python: str | None = None,
        lease: str | Default | None = Default.LEASE,
        client: Client | None = None,
        reuse: bool | DefaultReuse = DefaultReuse.FORK,
    ) -> None:
        if max_workers is not None and max_workers <= 0:
            raise ValueError("max_workers must be greater than 0")
        spec = copy.deepcopy(spec or {})
        for name in RESERVED_FIELDS:
            if name in spec:
                raise ValueError(f"the spec of an executor must not have the field {name}")
        client = client or Client()
        self._runtimes = Runtimes()
        self._generators = CopiedGenerators()
        sharing: Sharing = "job" if reuse is DefaultReuse.FORK else "interpreter"
        packer = Packer(client, spec, python, self._runtimes.current(), sharing)
        request: GroupSpec = {"name": spec.get("name", "python")}
        if "project" in spec:
            request["project"] = spec["project"]
        if max_workers is not None:
            request["maxRunning"] = max_workers
        self._pid = os.getpid()
        self._count_workers: Callable[[], int] = lambda: max_workers or packer.capacity(client) or ASSUMED_CAPACITY
        # Without a lease, the calls are meant to outlive this program, so none may wait here.
        may_reuse = reuse and lease is not None and allows_reuse(spec, sharing)
        self.group: str
        """The id of the group that has the executor's latest jobs."""
        # The threads of the dispatcher must not keep the executor alive, because it shuts down when it is collected.
        this = weakref.ref(self)

        def create_group(creator: Client) -> Group:
            group = create_with_lease(creator.groups.create, request, lease)
            if (executor := this()) is not None:
                executor.group = group["id"]
            return group

        first_group = create_group(client)
        patient = _patient(client)
        self._dispatcher = Dispatcher(
            patient,
            packer,
            Succession(first_group, lambda: create_group(patient)),
            Reuse(max_workers) if may_reuse else Reuse.never(),
            "default" if lease is Default.LEASE else "chosen",
        )
        _dispatchers.add(self._dispatcher)
        weakref.finalize(self, self._dispatcher.close)

    @property
    def _max_workers(self) -> int:
        """Dask reads this attribute of the standard executors, and submits that many calls at a time."""
        return self._count_workers()

    def submit(self, fn: Callable[..., T], /, *args: Any, **kwargs: Any) -> concurrent.futures.Future[T]:
        """Schedules `fn(*args, **kwargs)` on the cluster, and returns its future.

        Blocks while many bytes of earlier calls are unsent. Raises PicklingError if the call cannot be serialized.
        """
        return self._submit(fn, args, kwargs, self._runtimes.current())

    def _submit(self, fn: object, args: object, kwargs: object, runtime: Runtime) -> Call:
        if self._pid != os.getpid():
            raise RuntimeError("an executor does not work in a forked process; create another one there")
        name = _name_of(fn)
        self._dispatcher.wait_for_room()
        try:
            data = pickle_call(fn, args, kwargs, self._generators.observer(name))
        except Exception as error:
            raise pickle.PicklingError(f"cannot serialize {name}, its arguments or what it uses: {error}") from error
        return self._dispatcher.add(name, data, runtime)

    def map(
        self,
        fn: Callable[..., T],
        *iterables: Iterable[Any],
        timeout: float | None = None,
        chunksize: int = 1,
        buffersize: int | None = None,
    ) -> Iterator[T]:
        """Yields the results in the order of the items. A timeout or an exception cancels the calls that wait.

        Each call handles `chunksize` items. At most `buffersize` calls are ahead of the results that were read.
        """
        if chunksize < 1 or (buffersize is not None and buffersize < 1):
            raise ValueError("chunksize and buffersize must be at least 1")
        ends = None if timeout is None else time.monotonic() + timeout
        items = zip(*iterables)
        chunks = iter(lambda: list(itertools.islice(items, chunksize)), [])

        def run_chunk(chunk: list[tuple[Any, ...]]) -> list[T]:
            return [fn(*args) for args in chunk]

        run_chunk.__name__ = _name_of(fn)
        # Looking for changed code takes a system call for each file that is not imported, so a map does it again
        # only if its iterables have imported more modules.
        runtime = functools.lru_cache(maxsize=1)(lambda _module_count: self._runtimes.current())
        calls = (self._submit(run_chunk, [chunk], {}, runtime(len(sys.modules))) for chunk in chunks)

        ahead: deque[Call] = deque()

        def results() -> Iterator[T]:
            with _cancelling(self._dispatcher, ahead):
                while ahead:
                    values = deque(ahead[0].result(None if ends is None else ends - time.monotonic()))
                    ahead.popleft()
                    ahead.extend(itertools.islice(calls, 1))
                    # A value that was yielded is no longer referenced here.
                    while values:
                        yield values.popleft()

        with _cancelling(self._dispatcher, ahead):
            ahead.extend(itertools.islice(calls, buffersize))
        return results()

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """Refuses further calls. `cancel_futures` cancels those that have not started, and `wait` awaits the rest."""
        self._dispatcher.close()
        if cancel_futures:
            self._dispatcher.cancel()
        if wait:
            _join([self._dispatcher])

    def terminate(self) -> None:
        """Shuts down without waiting, and also stops running jobs. Their futures raise CancelledError."""
        self._dispatcher.terminate()

    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        if isinstance(error, KeyboardInterrupt):
            self.terminate()
        self.shutdown()


def _name_of(fn: object) -> str:
    return re.sub(r"[^ -~]", "?", str(getattr(fn, "__name__", type(fn).__name__)))[:NAME_CHARACTERS] or "call"


@contextmanager
def _cancelling(dispatcher: Dispatcher, calls: Collection[Call]) -> Iterator[None]:
    """Cancels the calls if the block fails."""
    try:
        yield
    except BaseException:
        dispatcher.cancel(calls)
        raise


def _patient(client: Client) -> Client:
    """Returns a copy of the client that waits longer for unreachable nodes.

    Long work must survive the restart of a node, while the first requests must fail quickly if the address is wrong.
    """
    transport = client._transport
    timeouts = transport.timeouts
    patient = dataclasses.replace(timeouts, unreachable=max(timeouts.unreachable, timeouts.reconnect))
    return Client(sorted(transport.urls, key=client.url.__ne__), transport.token, tls=transport.tls, timeouts=patient)


def _join(dispatchers: list[Dispatcher]) -> None:
    """Waits for the dispatchers. An interrupt terminates all of them, and a second interrupt ends the wait."""
    try:
        for dispatcher in dispatchers:
            dispatcher.join()
    except KeyboardInterrupt:
        for dispatcher in dispatchers:
            dispatcher.terminate()
        for dispatcher in dispatchers:
            dispatcher.join()
        raise


@atexit.register
def _finish_calls() -> None:
    """Delays the exit of the program until its calls are done, as the executors of the standard library do."""
    is_interrupted = isinstance(getattr(sys, "last_value", None), KeyboardInterrupt)
    dispatchers = list(_dispatchers)
    for dispatcher in dispatchers:
        dispatcher.close()
        if is_interrupted:
            dispatcher.terminate()
    _join(dispatchers)
