"""Programs that use every route, parameter, command and flag of version 0.1.0. client.mjs uses its client.

They work with a cluster of three nodes: one is configured by a file with every setting, one by environment variables,
one by flags.
"""
from __future__ import annotations

import contextlib
import hashlib
import json
import random
import signal
import socket
import ssl
import struct
import subprocess
import sys
import threading
from pathlib import Path

from harness import bazel
from harness.api import Api
from harness.command_line import CommandLine
from harness.grpc import pack, unpack
from harness.nodes import ANY_PORTS, Node
from harness.releases import PROGRAM
from harness.report import TIMEOUT, expect, expect_none, section, wait_until
from harness.session import Cli, Http, Session

CERTIFICATE = """-----BEGIN CERTIFICATE-----
MIIBmjCCAUGgAwIBAgIUBMSpy7smfBWsQejQtmOfvg9iRdEwCgYIKoZIzj0EAwIw
FDESMBAGA1UEAwwJbG9jYWxob3N0MCAXDTI2MTIxODAwNTY0OFoYDzIxMjYxMTI0
MDA1NjQ4WjAUMRIwEAYDVQQDDAlsb2NhbGhvc3QwWTATBgcqhkjOPQIBBggqhkjO
PQMBBwNCAASu6uuzGMGn7SExhAdT0Ssh9odBWRovnfrqT22Ym0I2AAxh8ziWm31+
hNUQtp2lzHUV2cgCAc417Y1lEnnmn20+o28wbTAdBgNVHQ4EFgQU6u97unXIxvew
fCEQ/QFS33ID6pEwHwYDVR0jBBgwFoAU6u97unXIxvewfCEQ/QFS33ID6pEwDwYD
VR0TAQH/BAUwAwEB/zAaBgNVHREEEzARgglsb2NhbGhvc3SHBH8AAAEwCgYIKoZI
zj0EAwIDRwAwRAIgS5ylqCB04k59Vqs7KmUYv3KYcvkSp1Bn8+RL+OmnVLECIB40
MiCqVzcYgUc1LvuUPqMv1PEDAdoXmba8wrgz+TwS
-----END CERTIFICATE-----
"""
THROW_AWAY_KEY = """-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgl2C6HVfB/awoYWAv
fZAb4SBg6wKLHPrrqr28R8B6QTKhRANCAASu6uuzGMGn7SExhAdT0Ssh9odBWRov
nfrqT22Ym0I2AAxh8ziWm31+hNUQtp2lzHUV2cgCAc417Y1lEnnmn20+
-----END PRIVATE KEY-----
"""


# --- The nodes --------------------------------------------------------------------------------------------------------

def free_port() -> int:
    """Returns a port below the ephemeral range, where no outgoing connection takes it before the node listens on it."""
    while True:
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", random.randrange(12_000, 32_000)))
            return probe.getsockname()[1]


TIMING = {"tick": "10ms", "heartbeat": "100ms", "election": "3s", "runnerLease": "30s", "runnerLostAfter": "45s"}


class Cluster:
    """Three nodes, each configured in a different way."""

    def __init__(self, session: Session) -> None:
        base = session.folder

        def write(name: str, text: str) -> str:
            (base / name).write_text(text)
            return str(base / name)

        certificate, key = write("cert.pem", CERTIFICATE), write("key.pem", THROW_AWAY_KEY)
        self.ports = [free_port() for _ in range(3)]
        common = {"http": "127.0.0.1:0", "grpc": "127.0.0.1:0", "memory": "4GiB", "bulk": "127.0.0.1:0", "blobSpace": "1GiB",
                  "blobCopies": 2, "logLevel": "info", "killJobs": True, **TIMING}
        data = base / "a"
        config = {**common, "data": str(data), "p2p": f"127.0.0.1:{self.ports[0]}", "bootstrap": True, "runner": True, "cpu": 4,
                  "labels": {"zone": "a", "pool": "spot"}, "advertise": [f"127.0.0.1:{self.ports[0]}"],
                  "allowHosts": ["jobs.example"], "allowOrigins": ["https://page.example"], "allowFetch": ["*.example.com"],
                  "grpcTlsCert": certificate, "grpcTlsKey": key}
        data.mkdir(mode=0o700)
        file = write("config.json", json.dumps(config))
        self.a = Node(data, "up", ["--config", file, "--json"])
        self.a.start().ready()
        self.token = (data / "admin.token").read_text().strip()
        join = (data / "join.token").read_text().strip()
        join_file = write("join", join)
        names = {"http": "HTTP", "grpc": "GRPC", "memory": "MEMORY", "bulk": "BULK", "blobSpace": "BLOB_SPACE", "blobCopies": "BLOB_COPIES",
                 "logLevel": "LOG_LEVEL", "killJobs": "KILL_JOBS", "tick": "TICK", "heartbeat": "HEARTBEAT", "election": "ELECTION",
                 "runnerLease": "RUNNER_LEASE", "runnerLostAfter": "RUNNER_LOST_AFTER"}
        env = {"QUORATE_" + names[name]: str(value).lower() if value is True else str(value) for name, value in common.items()}
        env.update(QUORATE_P2P=f"127.0.0.1:{self.ports[1]}", QUORATE_JOIN=f"@{join_file}", QUORATE_NO_RUNNER="false", QUORATE_CPU="2",
                   QUORATE_LABEL="zone=b,pool=fast", QUORATE_ADVERTISE=f"127.0.0.1:{self.ports[1]}", QUORATE_ALLOW_HOST="jobs.example,other.example",
                   QUORATE_ALLOW_ORIGIN="https://page.example", QUORATE_ALLOW_FETCH="*.example.com", QUORATE_DATA=str(base / "b"),
                   QUORATE_GRPC_TLS_CERT="", QUORATE_GRPC_TLS_KEY="", QUORATE_BOOTSTRAP="", QUORATE_CONFIG="")
        self.b = Node(base / "b", "up", [], env)
        flags = ["--http", "127.0.0.1:0", "--grpc", "127.0.0.1:0", "--memory", "4GiB", "--bulk", "127.0.0.1:0", "--blob-space", "1GiB",
                 "--blob-copies", "2", "--log-level", "info", "--kill-jobs", "--tick", "10ms", "--heartbeat", "100ms", "--election", "3s",
                 "--runner-lease", "30s", "--runner-lost-after", "45s", "--p2p", f"127.0.0.1:{self.ports[2]}", "--join", join, "--cpu", "2",
                 "--label", "zone=c", "--label", "pool=fast", "--advertise", f"127.0.0.1:{self.ports[2]}", "--allow-host", "jobs.example",
                 "--allow-origin", "https://page.example", "--allow-fetch", "*.example.com"]
        session.note_flags("up", "--config", "--data", *flags)
        self.c = Node(base / "c", "up", flags)
        self.nodes = [self.a, self.b, self.c]
        for node in (self.b, self.c):
            node.start()
        for node in (self.b, self.c):
            node.ready()
        for node in self.nodes:
            node.token = self.token
        api = self.a.api()
        wait_until("three voters", lambda: sum(one["role"] == "voter" for one in api.get("/v1/cluster")["members"]) == 3)

    def check_settings(self) -> None:
        """Checks that the settings took effect, whichever way they were given."""
        line = [one for one in self.a.log.read_text().splitlines() if one.startswith("{") and '"dataDir"' in one]
        result = json.loads(line[0]) if line else {}
        expect_none("up --json", [name for name in ("nodeId", "clusterId", "http", "p2p", "dataDir") if name not in result])
        runners = {one["id"]: one for one in self.a.api().get("/v1/runners")["items"]}
        for node, cpu, labels in ((self.a, 4, {"zone": "a", "pool": "spot"}), (self.b, 2, {"zone": "b", "pool": "fast"}), (self.c, 2, {"zone": "c", "pool": "fast"})):
            one = runners[node.meta()["nodeId"]]
            expect("settings: cpu, memory, labels", [cpu, 4 << 30, {**labels, "os": "linux"}], [one["total"]["cpu"], one["total"]["memory"], one["labels"]])
            status, headers, _ = node.api().request("GET", "/v1/jobs", headers={"host": "jobs.example", "origin": "https://page.example"})
            expect("settings: allowHosts, allowOrigins", [200, "https://page.example"], [status, headers.get("access-control-allow-origin")])
            expect("settings: another host is refused", 403, node.api().request("GET", "/v1/jobs", headers={"host": "evil.example"}).status)
        host, port = self.a.meta()["grpc"].rsplit(":", 1)
        context = ssl.create_default_context(cadata=CERTIFICATE)
        context.set_alpn_protocols(["h2"])
        with socket.create_connection((host, int(port)), 10) as link, context.wrap_socket(link, server_hostname="localhost") as safe:
            expect("settings: grpcTlsCert", "h2", safe.selected_alpn_protocol())
        expect_none("node.json", [name for name in ("nodeId", "http", "p2p", "grpc", "pids") if name not in self.a.meta()])


# --- The HTTP API -----------------------------------------------------------------------------------------------------

SPEC = {"command": ["sh", "-c", "cat; echo $CI $PWD >&2; mkdir -p dist; echo out > dist/a.txt"], "name": "unit tests", "project": "default", "queue": "default",
        "labels": {"team": "core"}, "env": {"CI": "1"}, "baseEnv": "usual", "secrets": ["NPM_TOKEN"], "workdir": "sub/dir", "stdin": "text",
        "resources": {"cpu": 0.5, "memory": "64MiB", "gpu": 0, "disk": "2MiB", "custom": {}}, "constraints": ["os == linux", "arch in (amd64, arm64)", "pool != none"],
        "priority": 50, "timeout": "10m", "idleTimeout": "5m", "queueTimeout": "1h", "retention": "7d", "notBefore": "2026-12-01T00:00:00Z",
        "outputs": ["sub/dir/dist", "reports/*.xml"], "resourceGroup": "deploy-prod", "detach": True, "infeasible": "wait",
        "retry": {"max": 2, "on": ["failed", "timedOut"], "exitCodes": [75], "backoff": {"initial": "1s", "factor": 2, "max": "1m"}, "lostMax": 3}}


def http_jobs(http: Http) -> None:
    http("POST", "/v1/secrets", (200, 201), body={"name": "NPM_TOKEN", "project": "default", "value": "a value of eight bytes or more"})
    first = http("POST", "/v1/jobs", 201, body={"command": ["sh", "-c", "mkdir d; echo left > d/f; echo left"], "outputs": ["d"]})
    group = http("POST", "/v1/groups", 201, body={"name": "g", "project": "default", "labels": {"a": "b"}, "maxRunning": 5, "failFast": False}, headers={"idempotency-key": "http-group"})
    parent = http("POST", "/v1/jobs", 201, body={"command": ["sleep", "3600"], "resources": {"cpu": 0}})
    spec = {**SPEC, "inputs": {"outputsOf": [{"job": first["id"], "at": "deps"}]}, "dependsOn": [{"job": first["id"], "on": "succeeded"}], "group": group["id"], "parent": parent["id"]}
    job = http("POST", "/v1/jobs", 201, body=spec, headers={"idempotency-key": "http-1"})
    expect("the same key again", job["id"], http("POST", "/v1/jobs", 200, body=spec, headers={"idempotency-key": "http-1"})["id"])
    expect("another body under the key", "idempotencyConflict", http("POST", "/v1/jobs", 409, body={"command": ["x"]}, headers={"idempotency-key": "http-1"})["code"])
    id = {"id": job["id"]}
    for _ in range(30):
        result = http("GET", "/v1/jobs/{id}/wait", params=id, query={"timeout": "10s"})
        if result["finalAt"]:
            break
    expect("a job with every field", ["succeeded", 0, None], [result["state"], result["exitCode"], result["reason"]])
    expect("its spec comes back as it was", spec, result["spec"])
    http("GET", "/v1/jobs/{id}", params=id, query={"consistency": "stale"})
    http("GET", "/v1/jobs/{id}/explain", params=id, query={"consistency": "linearizable"})
    expect("its stdout", b"text", http("GET", "/v1/jobs/{id}/logs", params=id, query={"stream": "stdout", "attempt": 1, "follow": "true"}, raw=True))
    expect("its stderr", True, http("GET", "/v1/jobs/{id}/logs", params=id, query={"stream": "stderr", "tail": 1}, raw=True).startswith(b"1 "))
    http.session.note_inputs("GET", "/v1/jobs/{id}/logs", "accept", "last-event-id")
    events = http.api.events(f"/v1/jobs/{job['id']}/logs", {"accept": "text/event-stream"}, 9)
    expect("a log as events", [["log", "log", "end"], ["stdout", "text"]], [[one["event"] for one in events], [json.loads(one["data"]).get(k) for one in events if "stdout" in one["data"] for k in ("stream", "data")]])
    again = http.api.events(f"/v1/jobs/{job['id']}/logs", {"accept": "text/event-stream; encoding=base64", "last-event-id": events[-2]["id"]}, 9)
    expect("a log continues after its last event", ["end"], [one["event"] for one in again])
    left = http("GET", "/v1/jobs/{id}/outputs", params=id, query={"attempt": 1, "limit": 10, "cursor": 0, "consistency": "linearizable", "format": "json"})
    expect("its outputs", [{"path": "sub", "kind": "directory"}], left["items"][:1])
    one = http("GET", "/v1/jobs/{id}/outputs", params=id, query={"path": "sub/dir/dist/a.txt"})
    expect("one file of it", [{"path": "sub/dir/dist/a.txt", "kind": "file", "size": 4, "hash": hashlib.sha256(b"out\n").hexdigest(), "executable": False}], one["items"])
    expect("as an archive", True, b"sub/dir/dist/a.txt" in http("GET", "/v1/jobs/{id}/outputs", params=id, query={"format": "tar"}, raw=True))
    path = {**id, "path": "sub/dir/dist/a.txt"}
    expect("a file's bytes", b"out\n", http("GET", "/v1/jobs/{id}/outputs/{path}", params=path, query={"attempt": 1, "consistency": "stale"}, raw=True))
    expect("a range of them", b"ut", http("GET", "/v1/jobs/{id}/outputs/{path}", 206, params=path, headers={"range": "bytes=1-2"}, raw=True))
    expect("a job without every field", "succeeded", http.api.wait(http("POST", "/v1/jobs", 201, body={"command": ["true"]})["id"])["state"])
    schedule = {"command": ["true"], "labels": {"team": "core"}}
    http("POST", "/v1/schedules", 201, body={"name": "listed", "cron": "0 0 1 1 *", "spec": schedule})
    fired = http("POST", "/v1/schedules/{name}/trigger", params={"name": "listed"}, headers={"idempotency-key": "http-trigger"})
    expect("a list with every filter", [job["id"]], [one["id"] for one in http("GET", "/v1/jobs", query={"state": "succeeded", "queue": "default", "project": "default", "name": "unit tests", "label": ["team=core"], "group": group["id"], "parent": parent["id"], "limit": 5, "consistency": "linearizable"})["items"]])
    expect("a list by schedule", [fired["job"]], [one["id"] for one in http("GET", "/v1/jobs", query={"schedule": "listed"})["items"]])
    page = http("GET", "/v1/jobs", query={"limit": 1})
    expect("the next page", 1, len(http("GET", "/v1/jobs", query={"limit": 1, "cursor": page["nextCursor"]})["items"]))
    http("POST", "/v1/jobs/{id}/cancel", params={"id": parent["id"]}, query={"mode": "any"})
    expect("a job that is cancelled", "cancelled", http.api.wait(parent["id"])["state"])
    http("POST", "/v1/jobs/{id}/retry", params={"id": parent["id"]})
    http("POST", "/v1/jobs/{id}/cancel", params={"id": parent["id"]})
    events = http.api.get("/v1/jobs/" + job["id"])
    result = http.api.events(f"/v1/events?kind=job&state=succeeded&job={job['id']}&project=default&queue=default&group={group['id']}&parent={parent['id']}&label=team%3Dcore&after=1", {}, 2)
    http.session.note_inputs("GET", "/v1/events", "kind", "state", "job", "project", "queue", "group", "parent", "label", "after", "last-event-id")
    result = [json.loads(one["data"]) for one in result if one["event"] == "event"]
    # The start of a job that ends within milliseconds is not reported on its own.
    before = "assigned" if result and result[0]["job"]["before"] == "assigned" else "running"
    expect("events", [{"kind": "job", "subject": job["id"], "job": {"id": job["id"], "state": "succeeded", "before": before}}], result)
    http.api.events("/v1/events", {"last-event-id": str(events["index"])}, 1)
    codes = {"unknownField": {"comand": ["x"], "command": ["x"]}, "invalidRequest": {"command": []}, "unknownDependency": {"command": ["x"], "dependsOn": [{"job": group["id"]}]},
             "unknownSecret": {"command": ["x"], "secrets": ["NOT_THERE"]}, "infeasible": {"command": ["x"], "infeasible": "refuse", "resources": {"cpu": 9999}}, "wrongProject": {"command": ["x"], "group": group["id"], "project": "other"}}
    for code, body in codes.items():
        expect(f"the refusal {code}", code, http("POST", "/v1/jobs", range(400, 500), body=body)["code"])
    http("GET", "/v1/jobs/{id}", 404, params={"id": group["id"]})


def http_batch(http: Http) -> None:
    lines = [{**SPEC, "secrets": [], "name": "b1", "ref": "fetch", "resourceGroup": "b"}, {"ref": "left", "command": ["true"], "dependsOn": [{"ref": "fetch"}], "inputs": {"outputsOf": []}},
             {"command": ["true"], "dependsOn": [{"ref": "left", "on": "finished"}]}, {"command": ["true"], "dependsOn": [{"ref": "nowhere"}]}]
    text = "\n".join(map(json.dumps, lines)).encode()
    http.session.note_inputs("POST", "/v1/jobs/batch", *(f"body.{name}" for name in [*SPEC, "ref", "dependsOn", "inputs", "group", "parent"]))
    headers = {"idempotency-key": "http-batch"}
    ids = []
    for kind, body in (("application/x-ndjson", text), ("application/ndjson", text), ("application/jsonl", text), ("application/json", json.dumps(lines).encode())):
        result = http("POST", "/v1/jobs/batch", query={"from": 1}, body=body, headers={**headers, "content-type": kind}, raw=True)
        result = [json.loads(one) for one in result.decode().splitlines()]
        expect(f"a batch as {kind}", ["id", "id", "id", "unknownRef"], ["id" if "id" in one else one["error"]["code"] for one in result])
        ids.append([one.get("id") for one in result])
    expect("a batch sent again under its key", [ids[0]] * 4, ids)
    expect("its last job", "succeeded", http.api.wait(ids[0][2])["state"])


def http_groups(http: Http) -> None:
    group = http("POST", "/v1/groups", 201, body={})
    id = {"id": group["id"]}
    job = http("POST", "/v1/groups/{id}/jobs", 201, params=id, body={name: value for name, value in SPEC.items() if name != "secrets"}, headers={"idempotency-key": "http-in-group"})
    http.session.note_inputs("POST", "/v1/groups/{id}/jobs", *(f"body.{name}" for name in ("secrets", "inputs", "dependsOn", "group", "parent")))
    http("GET", "/v1/groups/{id}", params=id, query={"consistency": "stale"})
    page = http("GET", "/v1/groups", query={"limit": 1, "consistency": "linearizable"})
    http("GET", "/v1/groups", query={"cursor": page["nextCursor"] or group["id"]})
    http.api.wait(job["id"])
    expect("a group that is closed", True, http("POST", "/v1/groups/{id}/close", params=id)["state"] in ("closed", "finished"))
    result = http("GET", "/v1/groups/{id}/wait", params=id, query={"timeout": "20s"})
    expect("a group that is finished", ["finished", 1], [result["state"], result["counts"]["succeeded"]])
    expect("a closed group", "groupClosed", http("POST", "/v1/groups/{id}/jobs", 409, params=id, body={"command": ["true"]})["code"])
    http("POST", "/v1/groups/{id}/cancel", params={"id": http("POST", "/v1/groups", 201, body={})["id"]})


def http_plans(http: Http) -> None:
    """Uses queues, schedules and secrets."""
    name = {"name": "http-queue"}
    body = {"weight": 3, "paused": False, "strategy": "pack", "preemption": "requeue", "limits": {"running": 100, "cpu": 64, "memory": "256GiB"}, "projectLimits": {"running": 10}}
    result = http("PUT", "/v1/queues/{name}", params=name, body=body)
    expect("a queue that is set", {**body, "limits": {"running": 100, "cpu": 64, "memory": 256 << 30}}, result)
    http("GET", "/v1/queues/{name}", params=name, query={"consistency": "stale"})
    http("GET", "/v1/queues", query={"limit": 10, "cursor": "a", "consistency": "linearizable"})
    expect("a queue that was reset", 1, http("DELETE", "/v1/queues/{name}", params=name)["weight"])
    name = {"name": "http-nightly"}
    body = {"name": "http-nightly", "cron": "0 2 * * *", "timeZone": "Europe/Stockholm", "spec": {"command": ["true"]}, "overlap": "skip", "catchUp": "1h", "paused": True}
    http("POST", "/v1/schedules", 201, body=body)
    expect("the same schedule again", body, http("POST", "/v1/schedules", 200, body=body))
    http("GET", "/v1/schedules", query={"limit": 1, "cursor": "a", "consistency": "stale"})
    http("PUT", "/v1/schedules/{name}", params=name, body={"cron": "@daily", "timeZone": "UTC", "spec": {"command": ["true"]}, "overlap": "allowAll", "catchUp": "2h", "paused": False})
    result = http("GET", "/v1/schedules/{name}", params=name, query={"consistency": "linearizable"})
    expect("a schedule that was changed", ["@daily", "UTC", "allowAll", "2h", False, "active"], [result[one] for one in ("cron", "timeZone", "overlap", "catchUp", "paused", "state")])
    expect("a firing by hand", "fired", http("POST", "/v1/schedules/{name}/trigger", params=name)["outcome"])
    http("DELETE", "/v1/schedules/{name}", 204, params=name)
    for code, change in {"invalidCron": {"cron": "nonsense"}, "unknownTimeZone": {"timeZone": "Mars/Base"}, "cronNeverFires": {"cron": "0 0 31 2 *"}}.items():
        expect(f"the refusal {code}", code, http("POST", "/v1/schedules", 400, body={**body, **change, "name": "bad"})["code"])
    http("POST", "/v1/secrets", 201, body={"name": "OTHER", "project": "web", "value": "a value that is long enough"})
    expect("secrets", [{"name": "OTHER", "project": "web", "state": "set"}], http("GET", "/v1/secrets", query={"project": "web", "consistency": "linearizable"})["items"])
    http("DELETE", "/v1/secrets/{name}", 204, params={"name": "OTHER"}, query={"project": "web"})


def http_blobs(http: Http) -> None:
    data = b"bytes of a blob" * 1000
    name = {"hash": hashlib.sha256(data).hexdigest()}
    http("PUT", "/v1/blobs/sha256/{hash}", 201, params=name, body=data)
    expect("the same blob again", {"hash": name["hash"], "size": len(data)}, http("PUT", "/v1/blobs/sha256/{hash}", 200, params=name, body=data))
    expect("a blob", data[:99], http("GET", "/v1/blobs/sha256/{hash}", params=name, raw=True)[:99])
    expect("a range of it", data[5:10], http("GET", "/v1/blobs/sha256/{hash}", 206, params=name, headers={"range": "bytes=5-9"}, raw=True))
    http("HEAD", "/v1/blobs/sha256/{hash}", params=name, raw=True)
    parts = [b"one", b"two" * 500]
    names = ["sha256:" + hashlib.sha256(one).hexdigest() for one in parts]
    expect("blobs at once", names, http("POST", "/v1/blobs", body=b"".join(struct.pack(">I", len(one)) + one for one in parts))["names"])
    nowhere = "sha256:" + "0" * 64
    expect("what is missing", [nowhere], http("POST", "/v1/blobs/missing", body={"names": [*names, nowhere]})["missing"])
    expect("a wrong hash", "hashMismatch", http("PUT", "/v1/blobs/sha256/{hash}", 422, params={"hash": "0" * 64}, body=data)["code"])


def http_rest(http: Http, cluster: Cluster) -> None:
    http("GET", "/v1/stats", query={"consistency": "linearizable"})
    runner = {"id": cluster.c.meta()["nodeId"]}
    http("GET", "/v1/runners", query={"consistency": "stale"})
    expect("a drained runner", "draining", http("POST", "/v1/runners/{id}/drain", params=runner)["state"])
    expect("an undrained runner", "ready", http("POST", "/v1/runners/{id}/undrain", params=runner)["state"])
    token = http("POST", "/v1/tokens", 201, body={"name": "reader", "scopes": ["jobs:read", "metrics:read"], "ttl": "1h"})
    expect("a token's scopes", [200, 403, 401], [http.api.using(token["token"]).request("GET", "/v1/jobs").status, http.api.using(token["token"]).request("POST", "/v1/jobs", {"command": ["x"]}).status, http.api.using("qt_wrong").request("GET", "/v1/jobs").status])
    expect("tokens", True, token["id"] in [one["id"] for one in http("GET", "/v1/tokens")["items"]])
    http("DELETE", "/v1/tokens/{id}", 204, params={"id": token["id"]})
    http("POST", "/v1/tokens/join", 201, body={"uses": 2, "ttl": "1h"})
    http("GET", "/v1/cluster", query={"consistency": "stale"})
    backup = http("GET", "/v1/cluster/backup", raw=True)
    expect("a backup", b"QRBK", backup[:4])
    http("PUT", "/v1/cluster/settings", body={"voters": 3, "replaceDeadAfter": "10m"})
    expect("an invitation", 1, http("POST", "/v1/cluster/members", 201, body={"ttl": "1h"})["uses"])
    other = cluster.c.meta()["nodeId"]
    for role in ("learner", "automatic", "voter"):
        result = http("POST", "/v1/cluster/members", 200, body={"id": other, "role": role, "force": False})
    http.session.note_inputs("POST", "/v1/cluster/members", *(f"body.{name}" for name in ("id", "role", "force", "ttl")))
    expect("a member's role", "voter", [one["role"] for one in result["members"] if one["id"] == other][0])
    leader = http("GET", "/v1/cluster")["leader"]
    to = next(one.meta()["nodeId"] for one in cluster.nodes if one.meta()["nodeId"] != leader)
    expect("leadership that was handed over", to, http("POST", "/v1/cluster/transfer", body={"to": to})["leader"])
    http("GET", "/healthz", raw=True)
    http("GET", "/readyz")
    http("GET", "/openapi.json", raw=True)
    http("GET", "/v1/invocations", query={"limit": 5, "consistency": "stale"})
    http("GET", "/metrics", raw=True)
    http.session.compare_metrics(http.api)


def http_build(http: Http, node: Node) -> str:
    build = bazel.publish_build(node)
    http("GET", "/v1/invocations", query={"limit": 5})
    result = http("GET", "/v1/invocations/{id}", params={"id": build}, query={"consistency": "linearizable"})
    expect("a build", ["build", "bazel 8.0.0"], [result["command"], result["tool"]])
    http("GET", "/v1/invocations/{id}/events", params={"id": build}, query={"consistency": "stale"}, raw=True)
    http("GET", "/v1/invocations", query={"cursor": build})
    return build


def run_grpc(node: Node) -> None:
    """Uses the Remote Execution API as a small client does."""
    capabilities = unpack(node.grpc(bazel.REMOTE_EXECUTION + "Capabilities/GetCapabilities", b"")[0])
    expect("capabilities", [True, True], [1 in capabilities, 2 in capabilities])
    action = bazel.execute(node, "echo made > out.txt", "out.txt")
    [[path, sha256, size]] = bazel.action_result(node, action)["files"]
    expect("the file of an action", "out.txt", path)
    read = node.grpc("/google.bytestream.ByteStream/Read", pack((1, f"blobs/{sha256}/{size}")))
    expect("its content by ByteStream", b"made\n", unpack(read[0])[10][0])
    missing = node.grpc(bazel.REMOTE_EXECUTION + "ContentAddressableStorage/FindMissingBlobs", pack((2, bazel.digest_message(action))))
    expect("FindMissingBlobs", [b""], missing)
    expect("health", [1], unpack(node.grpc("/grpc.health.v1.Health/Check", b"")[0]).get(1))


READ_ITSELF = """import os, urllib.request
read = lambda name: os.environ["QUORATE_" + name]
request = urllib.request.Request(f"{read('URL')}/v1/jobs/{read('JOB_ID')}", headers={"authorization": "Bearer " + read("TOKEN")})
print(urllib.request.urlopen(request).read(6).decode())
"""


def run_job_environment(api: Api) -> None:
    result = api.wait(api.submit({"command": ["sh", "-c", "env | cut -d= -f1 | sort; \"$0\" -c \"$1\"; echo $QUORATE_ATTEMPT; echo x > $QUORATE_OUTPUTS/kept", sys.executable, READ_ITSELF]})["id"])
    lines = api.log(result["id"]).split()
    wanted = ["QUORATE_JOB_ID", "QUORATE_ATTEMPT", "QUORATE_URL", "QUORATE_TOKEN", "QUORATE_OUTPUTS", "PATH", "HOME", "TMPDIR", "LANG"]
    expect_none("variables of a job", [one for one in wanted if one not in lines])
    expect("its token reads it", ['{"id":', "1"], lines[-2:])
    expect("QUORATE_OUTPUTS", True, any(one["path"].endswith("kept") for one in api.get(f"/v1/jobs/{result['id']}/outputs")["items"]))
    bare = api.wait(api.submit({"command": ["/usr/bin/env"], "baseEnv": "none", "env": {"A": "1"}})["id"])
    expect("baseEnv none", ["A", "PATH"], sorted(one.split("=")[0] for one in api.log(bare["id"]).split()))


# --- The command line -------------------------------------------------------------------------------------------------

def make_input(base: Path) -> Path:
    folder = base / "input"
    (folder / "src").mkdir(parents=True)
    for name, text in {"src/a.c": "a\n", "ignored.o": "o\n", ".gitignore": "*.o\n"}.items():
        (folder / name).write_text(text)
    return folder


def cli_jobs(q: Cli) -> None:
    folder = make_input(q.folder)
    out = q("run", "--", "sh", "-c", "echo out; echo err >&2; exit 3", code=3)
    expect("run: its output", "out\n", out)
    group = q("group", "create", "--name", "cli", "--project", "cli", "--label", "a=b", "--max-running", 4, "--fail-fast").strip()
    q("secret", "set", "CLI_TOKEN", "--project", "cli", stdin=b"a value that is long enough\n")
    before = q("submit", "--project", "cli", "--output", "left", "--", "sh", "-c", "mkdir left; echo l > left/f").strip()
    q("wait", before, "-q", "--timeout", "5m")
    (q.folder / "stdin").write_text("typed")
    flags = ["--name", "all flags", "--project", "cli", "--queue", "cli", "--label", "team=core", "--label", "x=y", "--env", "CI=1", "--env", "PASSED", "--secret", "CLI_TOKEN", "--workdir", "w",
             "--stdin", "stdin", "--cpu", "0.5", "--memory", "64MiB", "--gpu", 0, "--constraint", "os == linux", "--priority", 60, "--timeout", "5m", "--idle-timeout", "4m", "--queue-timeout", "10m",
             "--retention", "1d", "--not-before", "2026-01-31T08:00:00Z", "--retry", 1, "--after", f"{before}:finished", "--group", group, "--resource-group", "cli", "--refuse-infeasible",
             "--input", folder, "--git-ignore", "--outputs-of", f"{before}:deps", "--output", "made/*.txt"]
    script = "cat; echo $CI $PASSED; cd ..; find . -type f | sort; mkdir made; echo m > made/m.txt"
    result = q("run", "--json", *flags, "--", "sh", "-c", script, shape="Job")
    expect("run --json", ["succeeded", "all flags"], [result["state"], result["spec"]["name"]])
    text = q("logs", result["id"], "--stdout")
    expect("a job with every flag", True, text.startswith("typed1 on\n") and "./src/a.c" in text and "./deps/left/f" in text and "ignored" not in text)
    (q.folder / "spec.json").write_text(json.dumps({"command": ["echo", "from a file"], "labels": {"f": "1"}}))
    id = q("submit", *flags, "--idempotency-key", "cli-1", "--", "sh", "-c", script).strip()
    again = q("submit", "--file", "spec.json", "--json", "--idempotency-key", "cli-2", shape="Job")
    expect("submit under one key", again["id"], q("submit", "--file", "-", "--idempotency-key", "cli-2", stdin=json.dumps({"command": ["echo", "from a file"], "labels": {"f": "1"}}).encode()).strip())
    q("run", "--detach", "--", "true")
    q("wait", id, again["id"], "--json", shape="Job")
    q("wait", q("submit", "--", "false").strip(), "--quiet", code=1)
    expect("jobs by every filter", [again["id"]], [one["id"] for one in [q("jobs", "--state", "succeeded", "--queue", "default", "--project", "default", "--label", "f=1", "--limit", 5, "--json", shape="Job")]])
    q("jobs", "--name", "all flags", "--group", group, "--all")
    q("jobs", "--parent", id, "--schedule", "none")
    q("status", id, "--json", shape="Job")
    q("explain", id, "--json", shape="Explanation")
    q("logs", id, "-f", "--stderr", "--tail", 3, "--attempt", 1)
    q("logs", id, "--follow", "--json", shape=["stream", "at", "attempt", "base64"])
    expect("get: the outputs of a job", ["made", "made/m.txt"], [one["path"] for one in q("get", id, "--json", shape=["path", "kind"])])
    expect("get: a file", "m\n", q("get", id, "made/m.txt", "--attempt", 1))
    q("get", id, "-o", "got")
    expect("get -o", "m\n", (q.folder / "got/made/m.txt").read_text())
    q("get", id, "made/m.txt", "--output", "one-file")
    long = q("submit", "--", "sleep", "3600").strip()
    expect("cancel --json", long, q("cancel", long, "--json", shape="Job")["id"])
    q("wait", long, code=1)
    q("cancel", "--queued", q("submit", "--not-before", "2090-01-01T00:00:00Z", "--", "true").strip())
    q("retry", long, "--json", shape="Job")
    q("cancel", long)
    (q.folder / "lines").write_text('{"ref":"a","command":["true"]}\n{"command":["true"],"dependsOn":[{"ref":"a"}]}\n')
    expect("batch", 2, len(q("batch", "lines", "-q", "--idempotency-key", "cli-batch").split()))
    expect("batch --wait --json", 4, len(q("batch", "lines", "--quiet", "--wait", "--json", shape=["id"])))
    q("group", "list", "--limit", 5, "--json", shape="Group")
    q("group", "status", group, "--json", shape="Group")
    q("group", "close", group, "--json", shape="Group")
    q("group", "wait", group, "-q", "--timeout", "5m")
    other = q("group", "create", "--json", shape="Group")["id"]
    q("group", "wait", other, "--close", "--quiet", "--json", shape="Group")
    q("group", "cancel", q("group", "create").strip(), "--json", shape="Group")


def cli_events(q: Cli) -> None:
    """Follows events until the command is interrupted."""
    job = q("submit", "--label", "e=1", "--queue", "ev", "--project", "ev", "--", "true").strip()
    q("wait", job, "-q")
    args = ["events", "--json", "--kind", "job", "--state", "succeeded", "--job", job, "--project", "ev", "--queue", "ev", "--label", "e=1", "--after", "1"]
    q.session.note_flags(*args)
    with subprocess.Popen([PROGRAM, *args], cwd=q.folder, env=q.command_line.env, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        timer = threading.Timer(TIMEOUT, process.kill)
        timer.start()
        assert process.stdout is not None
        result = json.loads(process.stdout.readline() or "{}")
        process.send_signal(signal.SIGINT)
        code = process.wait(TIMEOUT)
        timer.cancel()
    expect("events --json", {"kind": "job", "subject": job, "job": {"state": "succeeded"}}, result)
    expect("events, interrupted", 0, code)


def cli_plans(q: Cli) -> None:
    q("queues", "set", "cq", "--weight", 2, "--strategy", "pack", "--preemption", "requeue", "--max-running", 50, "--max-cpu", 8, "--max-memory", "1GiB", "--project-max-running", 9, "--project-max-cpu", 8, "--project-max-memory", "1GiB", "--json", shape="Queue")
    q("queues", "set", "cq", "--max-running", "none")
    q("queues", "list", "--limit", 5, "--json", shape="Queue")
    q("queues")
    expect("queues pause", True, q("queues", "pause", "cq", "--json", shape="Queue")["paused"])
    q("queues", "resume", "cq", "--json", shape="Queue")
    expect("queues show", ["pack", None], [q("queues", "show", "cq", "--json", shape="Queue")[one] if one == "strategy" else None for one in ("strategy", "x")])
    q("queues", "reset", "cq", "--json", shape="Queue")
    before = q("submit", "--", "true").strip()
    flags = ["--job-name", "n", "--project", "default", "--queue", "default", "--label", "s=1", "--env", "A=1", "--secret", "PLAN", "--workdir", "w", "--cpu", 0.1, "--memory", "64MiB", "--gpu", 0, "--constraint", "os == linux",
             "--priority", 40, "--timeout", "1m", "--idle-timeout", "1m", "--queue-timeout", "1m", "--retention", "1d", "--retry", "never", "--resource-group", "plan", "--refuse-infeasible"]
    q("secret", "set", "PLAN", "--json", stdin=b"a value that is long enough", shape="Secret")
    q("schedule", "create", "cs", "--cron", "0 2 * * *", "--time-zone", "Europe/Stockholm", "--overlap", "skip", "--catch-up", "2h", "--paused", *flags, "--json", "--", "true", shape="Schedule")
    q("schedule", "create", "cs2", "--cron", "*/10 * 1 1 * *", "--file", "-", stdin=b'{"command":["true"]}')
    q("schedule", "list", "--limit", 5, "--json", shape="Schedule")
    q("schedule", "set", "cs", "--cron", "@daily", "--time-zone", "UTC", "--overlap", "allowAll", "--catch-up", "1h", "--json", shape="Schedule")
    q("schedule", "set", "cs2", "--file", "-", stdin=b'{"command":["echo","b"]}')
    q("schedule", "resume", "cs", "--json", shape="Schedule")
    q("wait", q("schedule", "trigger", "cs").strip(), "-q")
    q("schedule", "trigger", "cs2", "--json", shape=["outcome", "job", "due", "at"])
    q("schedule", "pause", "cs", "--json", shape="Schedule")
    q("schedule", "show", "cs", "--json", shape="Schedule")
    expect("schedule delete", {"name": "cs", "deleted": True}, q("schedule", "delete", "cs", "--json", shape=["name", "deleted"]))
    q("secret", "list", "--project", "default", "--json", shape="Secret")
    expect("secret remove", {"name": "PLAN", "removed": True}, q("secret", "remove", "PLAN", "--project", "default", "--json", shape=["name", "removed"]))
    q("wait", before, "-q")


def cli_more(q: Cli, runner: str, build: str) -> None:
    q("token", "create", "--name", "n", "--scope", "jobs:write", "--scope", "jobs:read", "--ttl", "1h")
    token = q("token", "create", "--scope", "jobs:read", "--json", shape="CreatedToken")
    q("jobs", "--token", token["token"], "--url", q.command_line.env["QUORATE_URL"], env={"QUORATE_TOKEN": "", "QUORATE_URL": ""})
    expect("a refusal", "forbidden", "forbidden" if q("submit", "--", "true", code=4, env={"QUORATE_TOKEN": token["token"]}) == "" else "")
    q("token", "create", "--join", "--uses", 2, "--ttl", "1h", "--json", shape=["token", "uses", "expiresAt"])
    q("token", "list", "--json", shape="Token")
    expect("token revoke", True, q("token", "revoke", token["id"], "--json", shape=["id", "revoked"])["revoked"])
    name = q("blob", "put", "-", stdin=b"blob of the command line").strip()
    q("blob", "stat", name, "--json", shape=["hash", "size"])
    expect("blob get", "blob of the command line", q("blob", "get", name))
    q("blob", "get", name, "-o", "blob", "--json", shape=["hash", "size", "file"])
    q("blob", "put", "blob", "--json", shape=["hash", "size"])
    q("blob", "get", name, "--output", "blob2")
    q("runners", "--json", shape="Runner")
    q("drain", runner, "--json", shape="Runner")
    q("undrain", runner, "--json", shape="Runner")
    q("top", "--once", "--interval", "1s")
    q("top", "--once", "--json", shape=["at", "stats", "rates", "cluster", "runners", "queues"])
    q("version", "--json", shape=["version", "node", "platform"])
    for shell in ("bash", "zsh", "fish"):
        q("completion", shell)
    q("builds", "--limit", 5, "--json", shape="Invocation")
    q("builds", build, "--json", "--limit", 5, shape=["id", "state", "timeline"])
    for args, code in ((["run"], 2), (["no-such-command"], 2), (["status", "00000000-0000-7000-8000-000000000000"], 4), (["jobs", "--url", q.session.unreachable_url], 3)):
        q(*args, code=code)


def cli_members(q: Cli, cluster: Cluster) -> None:
    """Uses the commands for members and recovery. Runs last, because it removes nodes."""
    b, c = (one.meta()["nodeId"] for one in (cluster.b, cluster.c))
    q("cluster", "status", "--json", shape="Cluster")
    q("cluster", "status", "--stale")
    result = q("cluster", "add", "--ttl", "1h", "--json", shape=["token", "uses", "expiresAt", "command"])
    expect("cluster add", True, "up --join" in result["command"])
    q("cluster", "set", "--voters", 3, "--replace-dead-after", "10m", "--json", shape="Cluster")
    q("cluster", "demote", c, "--force", "--json", shape="Cluster")
    q("cluster", "release", c, "--json", shape="Cluster")
    q("cluster", "add", c, "--json", shape="Cluster")
    leader = q("cluster", "status", "--json")
    leader = json.loads(leader)["leader"]
    q("cluster", "transfer", next(one for one in (b, c) if one != leader), "--json", shape="Cluster")
    q("backup", "a.backup", "--json", shape=["file", "clusterId", "node", "index", "madeAt", "records", "bytes"])
    restored = q.folder / "restored"
    q("restore", "a.backup", "--data", restored, "--json", shape=["dataDir", "nodeId", "clusterId", "from"])
    q("recover", "--data", restored, "--json", code=2)
    q("recover", "--data", restored, "--yes", "--json", shape=["recoveredAs"])
    flags = [*ANY_PORTS, "--no-runner", "--grpc-tls-cert", str(q.folder / "cert.pem"), "--grpc-tls-key", str(q.folder / "key.pem")]
    q.session.note_flags("up", *flags)
    again = Node(restored, "up", flags, token=cluster.token)
    expect("a restored and recovered node", 200, again.start().ready().api().request("GET", "/v1/jobs").status)
    again.stop()
    cluster.c.stop()
    join = json.loads(q("token", "create", "--join", "--json"))["token"]
    result = q("rejoin", "--data", cluster.c.data, "--join", join, "--json", shape=["dataDir", "former", "nodeId", "aside"])
    cluster.c.flags = []
    cluster.c.start().ready()
    expect("a node that joined again", result["nodeId"], cluster.c.meta()["nodeId"])
    q("cluster", "remove", b, "--force", "--json", shape="Cluster")
    expect("a node that was removed ends", 4, cluster.b.process.wait(TIMEOUT))


def cli_dev(q: Cli) -> None:
    """Starts `quorate dev`; its settings are those of `up`."""
    node = Node(q.folder / "dev", "dev", [*ANY_PORTS, "--no-runner", "--json"])
    q.session.note_flags("dev", "--data", "--http", "--p2p", "--grpc", "--no-runner", "--json")
    api = node.start().ready().api()
    expect("dev requires no token", 200, api.request("GET", "/v1/jobs").status)
    expect("dev --no-runner", [], api.get("/v1/runners")["items"])
    node.stop()
    expect("a node that is stopped", 0, node.process.returncode)


# --- All of them ------------------------------------------------------------------------------------------------------

def run(session: Session) -> None:
    cluster = Cluster(session)
    api = cluster.a.api()
    http = Http(session, api)
    urls = [node.api().url for node in (cluster.b, cluster.a, cluster.c)]
    q = Cli(session, CommandLine(Api(",".join(urls[:2]), cluster.token), session.folder, variables={"PASSED": "on"}))
    with section("settings"):
        cluster.check_settings()
    session.compare_document(api)
    build = http_build(http, cluster.b)
    session.run_concurrently({
        "http jobs": lambda: http_jobs(http),
        "http batch": lambda: http_batch(http),
        "http groups": lambda: http_groups(http),
        "http plans": lambda: http_plans(http),
        "http blobs": lambda: http_blobs(http),
        "the environment of a job": lambda: run_job_environment(api),
        "cli jobs": lambda: cli_jobs(q),
        "cli plans": lambda: cli_plans(q),
        "cli more": lambda: cli_more(q, cluster.c.meta()["nodeId"], build),
        "cli events": lambda: cli_events(q),
        "cli dev": lambda: cli_dev(q),
        "client": lambda: session.run_library_program("client", CommandLine(Api(",".join(urls), cluster.token), session.folder)),
        "grpc": lambda: run_grpc(cluster.b),
    })
    with section("http rest"):
        http_rest(http, cluster)
    with section("cli members"):
        cli_members(q, cluster)
    other = next(one["id"] for one in api.get("/v1/cluster")["members"] if one["id"] != cluster.a.meta()["nodeId"])
    http("DELETE", "/v1/cluster/members/{id}", params={"id": other}, query={"force": "true"})
