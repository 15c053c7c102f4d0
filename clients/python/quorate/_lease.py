"""Renews the lease of a group, whose jobs the cluster cancels when the renewals stop."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from enum import Enum

from ._calls import call
from ._errors import ApiError, QuorateError
from ._transport import Timeouts, Transport, segment
from .types import Group, GroupSpec

# After a renewal at a node that hangs, there is still time for two more.
RENEWALS_PER_LEASE = 4
RETRY_SECONDS = 1.0


class Default(Enum):
    """Stands for an argument that the caller has left out."""

    # The lease is long, because a program cannot renew it while suspended or while an extension holds the GIL.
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


def renew_until(
    transport: Transport, group: Group, stop: threading.Event, on_renewed: Callable[[float], None] = lambda _: None
) -> None:
    """Renews the lease until `stop` is set or the group has no lease to renew. A refusal raises ApiError.

    `on_renewed` gets the time of the wall clock at which a successful renewal was sent.
    """
    if "lease" not in group:
        return
    interval = group["lease"]["durationMs"] / 1000 / RENEWALS_PER_LEASE
    timeouts = Timeouts(connect=interval, answer=interval, unreachable=0, busy=0)
    hasty = Transport(sorted(transport.urls, key=transport.url.__ne__), transport.token, transport.tls, timeouts)
    # The first renewal is immediate, because the group may be from an earlier start of the program.
    pause = 0.0
    while not stop.wait(pause):
        sent_at = time.time()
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
            on_renewed(sent_at)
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
