"""Renews the lease of a group, whose jobs the cluster cancels when the renewals stop."""

from __future__ import annotations

import os
import threading
import weakref
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from enum import Enum
from http.client import HTTPConnection, HTTPResponse

from ._calls import call
from ._errors import ApiError, QuorateError
from ._transport import Request, Timeouts, Transport, segment
from .types import Group, GroupSpec

# After a renewal at a node that hangs, there is still time for two more.
RENEWALS_PER_LEASE = 4
RETRY_SECONDS = 1.0
# The cluster removes an expired group after a while.
EXPIRY_CODES = ("leaseExpired", "unknownGroup")
# Every version of the cluster stores this reason for the jobs that an expiry has cancelled.
EXPIRY_REASON = "cancelled by the expiry of the group's lease"


class Default(Enum):
    """Stands for an argument that the caller has left out."""

    # The lease is long, because its expiry interrupts the calls of a program whose machine is only suspended.
    LEASE = "5m"


def create_with_lease(create: Callable[[GroupSpec], Group], spec: GroupSpec, lease: str | Default | None) -> Group:
    """Creates a group with a lease.

    If the cluster is too old for leases, the default lease is left out, while a chosen lease raises ApiError.
    """
    if lease is None:
        return create(spec)
    if lease is not Default.LEASE:
        return create({**spec, "lease": lease})
    try:
        return create({**spec, "lease": lease.value})
    except ApiError as error:
        if error.code not in ("unknownField", "needsUpgrade"):
            raise
    return create(spec)


class KeepAlive:
    """A connection for whose lifetime a node renews a lease.

    The kernel keeps it open while the program is stopped or an extension holds the GIL, and closes it when the program
    dies. Nothing reads from it, so it is replaced at each ordinary renewal in case it has broken.
    """

    def __init__(self) -> None:
        self._open: tuple[HTTPConnection, HTTPResponse] | None = None
        _keep_alives.add(self)

    def reconnect(self, transport: Transport, group: Group) -> None:
        # The ordinary renewals still hold the lease if this fails, as it does at a node of 0.5.0.
        with suppress(QuorateError):
            opened = transport.open(Request("POST", f"/v1/groups/{segment(group['id'])}/keep-alive"))
            self.close()
            self._open = opened

    def close(self) -> None:
        opened, self._open = self._open, None
        for part in opened or ():
            part.close()


def _close_keep_alives() -> None:
    for keep_alive in list(_keep_alives):
        keep_alive.close()


# A forked process that outlives the program must not keep its jobs running.
_keep_alives: weakref.WeakSet[KeepAlive] = weakref.WeakSet()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_close_keep_alives)


def renew_until(transport: Transport, group: Group, stop: threading.Event, keep_alive: KeepAlive | None = None) -> None:
    """Renews the lease until `stop` is set or the group has no lease to renew. A refusal raises ApiError."""
    if "lease" not in group:
        return
    interval = group["lease"]["durationMs"] / 1000 / RENEWALS_PER_LEASE
    timeouts = Timeouts(connect=interval, answer=interval, unreachable=0, busy=0)
    hasty = Transport(sorted(transport.urls, key=transport.url.__ne__), transport.token, transport.tls, timeouts)
    # The first renewal is immediate, because the group may be from an earlier start of the program.
    pause = 0.0
    while not stop.wait(pause):
        try:
            renewed = call(hasty, "POST", f"/v1/groups/{segment(group['id'])}/renew", repeatable=True)
        except QuorateError as error:
            if _is_refusal(error):
                raise
            # Only the cluster knows whether the lease is over, because its own outages do not count.
            pause = RETRY_SECONDS
        else:
            if renewed["lease"]["state"] != "held":
                return
            if keep_alive is not None:
                keep_alive.reconnect(hasty, group)
            pause = interval


@contextmanager
def keep_lease(transport: Transport, group: Group) -> Iterator[None]:
    stop = threading.Event()
    refusals: list[ApiError] = []

    def renew() -> None:
        try:
            renew_until(transport, group, stop)
        except ApiError as error:
            refusals.append(error)

    threading.Thread(target=renew, name="quorate-lease", daemon=True).start()
    try:
        yield
    finally:
        stop.set()
    if refusals:
        raise refusals[0]


def _is_refusal(error: QuorateError) -> bool:
    """Returns whether a node has refused the request for good. The code `badAnswer` comes from a proxy."""
    return isinstance(error, ApiError) and error.status < 500 and not error.retryable and error.code != "badAnswer"
