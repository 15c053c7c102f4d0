"""A client of the HTTP API."""

from __future__ import annotations

import hashlib
import json
import time
import urllib.error
import urllib.parse
import urllib.request
from dataclasses import dataclass, replace
from typing import NamedTuple

from .report import TIMEOUT, Failed, Json, wait_until

FINAL_STATES = {"succeeded", "failed", "timedOut", "cancelled", "lost", "expired"}
Headers = dict[str, str]


class Response(NamedTuple):
    status: int
    # With names in lower case.
    headers: Headers
    body: bytes

    def json(self) -> Json:
        return json.loads(self.body) if self.body else None


def digest_of(data: bytes) -> Json:
    return {"size": len(data), "sha256": hashlib.sha256(data).hexdigest()}


@dataclass(frozen=True)
class Api:
    url: str
    token: str | None = None

    def using(self, token: str | None) -> Api:
        return replace(self, token=token)

    def request(self, method: str, path: str, body: Json = None, headers: Headers | None = None) -> Response:
        """Sends bytes as they are and any other body as JSON. Retries after a 503, as every client should."""
        deadline = time.time() + TIMEOUT
        while True:
            response = self.request_once(method, path, body, headers)
            if response.status != 503 or time.time() > deadline:
                return response
            time.sleep(0.5)

    def request_once(self, method: str, path: str, body: Json = None, headers: Headers | None = None) -> Response:
        sent = {"authorization": f"Bearer {self.token}"} if self.token else {}
        if isinstance(body, bytes):
            sent["content-type"] = "application/octet-stream"
        elif body is not None:
            sent["content-type"], body = "application/json", json.dumps(body).encode()
        request = urllib.request.Request(self.url + path, body, {**sent, **(headers or {})}, method=method)
        try:
            answer = urllib.request.urlopen(request, timeout=TIMEOUT)
        except urllib.error.HTTPError as error:
            answer = error
        with answer:
            return Response(answer.status, {k.lower(): v for k, v in answer.headers.items()}, answer.read())

    def call(self, method: str, path: str, body: Json = None, headers: Headers | None = None) -> Json:
        """Returns the JSON of a request that must succeed."""
        response = self.request(method, path, body, headers)
        if response.status >= 300:
            raise Failed(f"{method} {path} returned {response.status} {response.body[:300]!r}")
        return response.json()

    def get(self, path: str) -> Json:
        return self.call("GET", path)

    def all(self, path: str) -> list[Json]:
        """Returns the items of all pages."""
        page = self.get(path)
        items = page["items"]
        while cursor := page.get("nextCursor"):
            page = self.get(f"{path}{'&' if '?' in path else '?'}cursor={urllib.parse.quote(cursor)}")
            items += page["items"]
        return items

    def digest(self, path: str) -> Json:
        """Returns the size and hash of a download, or its status if it fails."""
        response = self.request("GET", path)
        return digest_of(response.body) if response.status == 200 else {"status": response.status}

    def events(self, path: str, headers: Headers, count: int) -> list[dict[str, str]]:
        """Reads server-sent events, until there are `count` or the stream ends."""
        request = urllib.request.Request(self.url + path, headers={"authorization": f"Bearer {self.token}", **headers})
        events: list[dict[str, str]] = []
        event: dict[str, str] = {}
        with urllib.request.urlopen(request, timeout=TIMEOUT) as stream:
            for line in stream:
                name, _, value = line.decode().rstrip("\n").partition(": ")
                if name:
                    event[name] = value
                elif not value and event:
                    events.append(event)
                    if len(events) == count or event.get("event") == "end":
                        break
                    event = {}
        return events

    def submit(self, spec: Json, key: str | None = None) -> Json:
        return self.call("POST", "/v1/jobs", spec, {"idempotency-key": key} if key else None)

    def wait(self, job: str) -> Json:
        """Returns the job once it is final."""

        def final() -> Json:
            found = self.get(f"/v1/jobs/{job}/wait?timeout=5s")
            return found if found["state"] in FINAL_STATES else None

        return wait_until(f"the end of job {job}", final)

    def wait_for_start(self, job: str) -> None:
        wait_until(f"the start of job {job}", lambda: self.get(f"/v1/jobs/{job}")["state"] == "running")

    def run(self, spec: Json) -> Json:
        return self.wait(self.submit(spec)["id"])

    def log(self, job: str) -> str:
        response = self.request("GET", f"/v1/jobs/{job}/logs?stream=stdout")
        return response.body.decode(errors="replace") if response.status == 200 else str(response.status)

    def outcome(self, job: str) -> list[str]:
        """Waits for a job, and returns its state and its standard output."""
        return [self.wait(job)["state"], self.log(job)]

    def put_blob(self, data: bytes) -> str:
        """Returns the hash."""
        sha256 = hashlib.sha256(data).hexdigest()
        self.call("PUT", f"/v1/blobs/sha256/{sha256}", data)
        return sha256
