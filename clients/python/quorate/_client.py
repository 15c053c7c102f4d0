from __future__ import annotations

import os
import re
import ssl
import warnings
from collections.abc import Generator, Mapping, Sequence
from typing import Any
from urllib.parse import urlsplit

from ._calls import call, label_filter, repeated
from ._files import Files
from ._jobs import Groups, Jobs
from ._streams import Event, follow_events
from ._transport import Timeouts, Transport, base_url

DEFAULT_URL = "http://127.0.0.1:8750"
THIS_MACHINE = re.compile(r"127(\.\d+){3}|(.*\.)?localhost|::1?|0\.0\.0\.0")


class Client:
    """Calls the HTTP API of a cluster. Threads can share a client.

    Without `urls`, the client reads QUORATE_URL and QUORATE_TOKEN. With `urls`, it never uses QUORATE_TOKEN.
    """

    def __init__(
        self,
        urls: str | Sequence[str] | None = None,
        token: str | None = None,
        *,
        tls: ssl.SSLContext | None = None,
        timeouts: Timeouts | None = None,
    ) -> None:
        if urls is None:
            urls = _variable("QUORATE_URL") or DEFAULT_URL
            token = _variable("QUORATE_TOKEN") if token is None else token
        addresses = _addresses(urls)
        if not addresses:
            raise ValueError("a client needs the address of a node")
        if token:
            if not re.fullmatch(r"[!-~]+", token):
                raise ValueError("the token contains a space, a line break or another invalid character")
            _warn_if_unencrypted(addresses)
        if tls is None and any(url.startswith("https:") for url in addresses):
            tls = ssl.create_default_context()
        self._transport = Transport(addresses, token or None, tls, timeouts or Timeouts())
        self.jobs = Jobs(self._transport)
        self.groups = Groups(self._transport)
        self.files = Files(self._transport)

    @property
    def url(self) -> str:
        """The address of the node that responded last."""
        return self._transport.url

    def events(
        self,
        *,
        after: str | int | None = None,
        kinds: Sequence[str] = (),
        states: Sequence[str] = (),
        labels: Mapping[str, str] | None = None,
        **filters: str | Sequence[str],
    ) -> Generator[Event, None, None]:
        """Yields each change once. The filters are those of `GET /v1/events`, such as `job` and `group`.

        `after` is the id of an event or the `index` of a job or group. Without it, events start with the first read.
        """
        query = {
            **filters,
            "kind": repeated(kinds, filters.get("kind")),
            "state": repeated(states, filters.get("state")),
            "label": label_filter(labels, filters.get("label")),
        }
        return follow_events(self._transport, query, "" if after is None else str(after))

    def call(
        self,
        method: str,
        path: str,
        body: object = None,
        *,
        query: Mapping[str, object] | None = None,
        idempotency_key: str | None = None,
    ) -> Any:
        """Calls any endpoint that returns JSON or nothing.

        Without an `idempotency_key`, only GET and PUT are repeated after a lost response.
        """
        if not re.fullmatch(r"/[!-~]*", path):
            raise ValueError(f"{path!r} is not a path that starts with / and is percent-encoded")
        return call(self._transport, method.upper(), path, body, query=query, key=idempotency_key)


def _variable(name: str) -> str:
    """Returns an environment variable without the carriage return or quotes that an environment file may leave."""
    return re.sub(r"""^(["'])(.*)\1$""", r"\2", os.environ.get(name, "").rstrip("\r\n"))


def _addresses(urls: str | Sequence[str]) -> list[str]:
    return [base_url(url.strip()) for url in (urls.split(",") if isinstance(urls, str) else urls) if url.strip()]


def _warn_if_unencrypted(urls: Sequence[str]) -> None:
    # In a job, QUORATE_URL is the address of the node that started the job, which is on the same machine.
    own = _addresses(_variable("QUORATE_URL")) if "QUORATE_JOB_ID" in os.environ else []
    for url in urls:
        if url.startswith("http:") and url not in own and not THIS_MACHINE.fullmatch(urlsplit(url).hostname or ""):
            warnings.warn(f"the token is sent to {url} unencrypted, so others can read it: use https://", stacklevel=3)
            return
