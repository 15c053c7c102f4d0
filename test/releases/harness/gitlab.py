"""Both sides of the protocol between a GitLab server and its runners, reduced to jobs with a log."""

from __future__ import annotations

import contextlib
import json
import threading
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from .api import Api
from .report import Failed, Json, wait_until

# What the nodes send to the server.
CONNECTION_TOKEN = "glrt-token-of-the-connection"


class GitlabRunner:
    """A hosted runner, which gets jobs from a node as gitlab-runner does."""

    CONSTRAINT = "executor == gitlab-runner"

    def __init__(self, api: Api, token: str) -> None:
        self.api, self.token = api.using(None), token

    def request_job(self) -> Json:
        """Returns the ID and the token of the next job."""
        body = {"token": self.token, "system_id": "s_fleet", "info": {"features": {"raw_variables": True}}}
        job = wait_until("a job for the hosted runner", lambda: self.api.call("POST", "/api/v4/jobs/request", body))
        return {"id": job["id"], "token": job["token"]}

    def send_log(self, job: Json, log: str, offset: int = 0) -> None:
        """Sends the log from `offset` on. A node that was restarted may ask for more of it."""
        headers = {"job-token": job["token"], "content-range": f"{offset}-{len(log) - 1}"}
        response = self.api.request("PATCH", f"/api/v4/jobs/{job['id']}/trace", log[offset:].encode(), headers)
        if response.status == 416:
            self.send_log(job, log, int(response.headers["range"].partition("-")[2]))
        elif response.status != 202:
            raise Failed(f"the log of a hosted job was refused with {response.status}")

    def succeed(self, job: Json) -> None:
        body = {"token": job["token"], "state": "success"}
        wait_until("the report", lambda: self.api.request("PUT", f"/api/v4/jobs/{job['id']}", body).status == 200)


class GitlabServer:
    """Gives jobs to the nodes, and collects their logs and final states by ID."""

    def __init__(self) -> None:
        self.url = ""
        self.pending: list[tuple[Json, Callable[[], object]]] = []
        self.logs: dict[int, bytes] = {}
        self.states: dict[int, str] = {}

    def add_job(self, number: int, script: str, on_request: Callable[[], object] = lambda: None) -> None:
        """`on_request` is called when a node has asked for the job, and before it receives it."""
        step = {"name": "script", "script": [script], "when": "on_success", "allow_failure": False}
        job = {"id": number, "token": f"job-token-{number}", "job_info": {"name": "ci"}, "steps": [step]}
        self.pending.append((job, on_request))

    def outcome(self, number: int) -> tuple[str, str]:
        """Waits for the end of a job, and returns its state and its log."""
        state = wait_until(f"the end of GitLab job {number}", lambda: self.states.get(number))
        return state, self.logs.get(number, b"").decode()

    @contextlib.contextmanager
    def listening(self, host: str, port: int) -> Iterator[None]:
        respond = self._respond

        class Handler(BaseHTTPRequestHandler):
            def handle_request(self) -> None:
                status, headers, body = respond(self, self.rfile.read(int(self.headers.get("content-length", 0))))
                self.send_response(status)
                for name, value in {"content-length": str(len(body)), **headers}.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body)

            do_POST = do_PUT = do_PATCH = handle_request

            def log_message(self, *_: object) -> None:
                pass

        with ThreadingHTTPServer((host, port), Handler) as server:
            self.url = f"http://{host}:{server.server_port}"
            threading.Thread(target=server.serve_forever, daemon=True).start()
            try:
                yield
            finally:
                server.shutdown()

    def _respond(self, request: BaseHTTPRequestHandler, body: bytes) -> tuple[int, dict[str, str], bytes]:
        _, subject, *_ = request.path.partition("?")[0].removeprefix("/api/v4/").split("/")
        fields = {} if request.command == "PATCH" else json.loads(body)
        token = fields.get("token") or request.headers["job-token"]
        if token != (f"job-token-{subject}" if subject.isdigit() else CONNECTION_TOKEN):
            return 403, {}, b""
        if subject == "request":
            with contextlib.suppress(IndexError):
                job, on_request = self.pending.pop(0)
                on_request()
                return 201, {"content-type": "application/json"}, json.dumps(job).encode()
            return 204, {}, b""
        if not subject.isdigit():
            return 200, {"content-type": "application/json"}, b"{}"
        if request.command == "PATCH":
            log = self.logs[int(subject)] = self.logs.get(int(subject), b"") + body
            return 202, {"range": f"0-{len(log)}"}, b""
        if fields["state"] != "running":
            self.states[int(subject)] = fields["state"]
        return 200, {}, b""
