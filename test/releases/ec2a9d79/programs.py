"""Programs that use the routes and commands that version 0.5.0 added. The other programs here use its libraries."""

from __future__ import annotations

import json
import socket
import subprocess
import sys
from dataclasses import replace
from functools import partial

from harness import bazel, bucket
from harness.archives import list_files, pack_files
from harness.command_line import CommandLine
from harness.gitlab import CONNECTION_TOKEN, GitlabServer
from harness.nodes import ANY_PORTS, Node
from harness.report import TIMEOUT, Json, expect, section, wait_until
from harness.session import Cli, Http, Session

NODE_FLAGS = ["--bootstrap", "--kill-jobs", "--cpu", "8", "--memory", "16GiB", "--isolation", "process"]
NODE_FLAGS += ["--no-print-tokens"]
LIBRARIES = ["client", "python"]
LONG_AGO, NEVER = "2020-01-01T00:00:00Z", "2090-01-01T00:00:00Z"
PROJECT_FILES = {
    ".gitlab-ci.yml": """
compile: { stage: build, script: ['false'] }
inspect:
  stage: test
  variables: { DEPTH: full }
  script: ['test "$CI_PROJECT_DIR" -ef "$CI_BUILDS_DIR/$CI_PROJECT_PATH"', 'test "$QUORATE_CACHE_URL"']
""",
    "tests/passes.sh": "true",
    "later.yml": "command: ['true']\nlabels: { written: yaml }\nnotBefore: 2090-01-31 09:00 +0100\n",
}
# Prints its port, and answers each connection with the bytes that it has received, in reverse order.
MIRROR = """
import socket
server = socket.create_server(("127.0.0.1", 0))
print(server.getsockname()[1], flush=True)
while True:
    with server.accept()[0] as connection, connection.makefile("rb") as received:
        connection.sendall(received.read()[::-1])
"""


def ids_of(http: Http, path: str, **query: Json) -> list[str]:
    return [item["id"] for item in http("GET", path, query=query)["items"]]


def http_archives(http: Http) -> None:
    archive = pack_files({"sources/words": "pear\napple\n", "other": ""})
    tree = http("POST", "/v1/trees", query={"project": "archives"}, body=archive)
    inputs = {"rootDigest": tree["rootDigest"], "subtree": {"path": "sources", "at": "moved"}}
    spec = {"command": ["sh", "-c", "mkdir out; sort moved/words | tee out/sorted"], "project": "archives"}
    job = http("POST", "/v1/jobs", 201, body={**spec, "inputs": inputs, "outputs": ["out"]})
    expect("a job with a part of an archive", ["succeeded", "apple\npear\n"], http.api.outcome(job["id"]))
    outputs = http("GET", "/v1/jobs/{id}/outputs", params=job, query={"format": "tar", "folder": "out"}, raw=True)
    expect("the archive of one folder", ["sorted"], list_files(outputs))


def http_job_fields(http: Http) -> None:
    fields: Json = {"buildsFolder": True, "helper": {"before": ["true"], "after": ["true"]}, "outputsRetention": "1d"}
    spec = {"command": ["true"], "image": "QUORATE_REGISTRY.invalid/default/app:1", "notBefore": NEVER, **fields}
    expect("the new fields of a job", fields, http("POST", "/v1/jobs", 201, body=spec)["spec"])
    group = http.api.call("POST", "/v1/groups", {})
    http("POST", "/v1/groups/{id}/jobs", 201, params=group, body=spec)
    refusal = http("POST", "/v1/capacity", 422, body=spec)
    expect("the capacity for a job with an image", {"code": "infeasible", "field": "image"}, refusal)
    expect("a line of a batch", True, "id" in http.api.call("POST", "/v1/jobs/batch", [spec]))
    http.session.note_inputs("POST", "/v1/jobs/batch", *(f"body.{name}" for name in fields))


def http_finding_jobs(http: Http) -> None:
    labels = {"purpose": "finding"}
    job = http.api.submit({"command": ["true"], "project": "finding", "labels": labels, "notBefore": NEVER})["id"]
    for path in ("/v1/jobs", "/v1/job-times"):
        filters = {"shortId": job[-8:], "state": ["waiting", "failed"], "since": LONG_AGO}
        expect(f"{path} by its new filters", [job], ids_of(http, path, **filters, until=NEVER))
        expect(f"{path} until an earlier time", [], ids_of(http, path, shortId=job[-8:], until=LONG_AGO))
    http("POST", "/v1/jobs/cancel", body={"labels": labels, "project": "finding", "mode": "queued"})
    expect("a job that was cancelled by its label", "cancelled", http.api.wait(job)["state"])


def http_leases(http: Http) -> None:
    group = http("POST", "/v1/groups", 201, body={"name": "with a lease", "lease": "1h"})
    expect("a renewed lease", "held", http("POST", "/v1/groups/{id}/renew", params=group)["lease"]["state"])
    expect("groups by a search", [group["id"]], ids_of(http, "/v1/groups", search="with a lease"))


def http_builds(http: Http, node: Node) -> None:
    """The routes of the build cache are not in the OpenAPI document."""
    build = bazel.publish_build(node)
    expect("builds by a search", [build], ids_of(http, "/v1/invocations", search=build))

    def send(method: str, key: str, body: bytes | None = None, headers: Json = None) -> Json:
        return http.api.request(method, f"/cache/acme~web/{key}", body, headers)

    statuses = [send("GET", "0a").status, send("PUT", "0a", b"classes").status, send("HEAD", "0a").status]
    expect("a miss, an upload and a hit of Gradle", [404, 200, 200], statuses)
    expect("an entry of Gradle", "classes", send("GET", "0a").body.decode())
    expect("two uploads of Nx", [200, 409], [send("PUT", "v1/cache/1b", b"bundle").status for _ in range(2)])
    expect("the status for Turborepo", {"status": "enabled"}, send("GET", "v8/artifacts/status").json())
    expect("the events of Turborepo", 200, send("POST", "v8/artifacts/events", b"[]").status)
    send("PUT", "v8/artifacts/2c?slug=web", b"package", {"x-artifact-tag": "signed"})
    expect("the headers of Turborepo", {"x-artifact-tag": "signed"}, send("GET", "v8/artifacts/2c").headers)
    expect("a folder for sccache", 207, send("PROPFIND", "3/").status)


def settings(http: Http, q: Cli) -> None:
    project = http("PUT", "/v1/projects/{name}", params={"name": "images"}, body={"imageTtl": "30d"})
    changed = q("project", "set", "images", "--image-ttl", "60d", "--json", shape="Project")
    expect("project set --image-ttl", True, changed["imageExpiry"] != project["imageExpiry"])
    server = GitlabServer()
    with server.listening("127.0.0.1", 0):
        body = {"url": server.url, "token": CONNECTION_TOKEN, "defaultImage": "alpine:3"}
        connection = http("PUT", "/v1/gitlab-connections/{name}", (200, 201), params={"name": "ci"}, body=body)
        expect("a connection with a default image", "alpine:3", connection["defaultImage"])
        q("gitlab", "delete", "ci")


def job_commands(q: Cli, project: str) -> None:
    job = q("job", "submit", "--project", project, "--file", "later.yml").strip()
    period = ["--since", "2020-01-31 09:00 +0100", "--until", NEVER]
    expect("job list in a period", job, q("job", "list", "--project", project, *period, "--json", shape="Job")["id"])
    q("job", "cancel", "--label", "written=yaml", "--project", project)
    expect("job cancel --label", "cancelled", q.command_line.api.wait(job)["state"])


def start_mirror(q: Cli, **fields: Json) -> tuple[str, str]:
    """Returns the job and its port."""
    api = q.command_line.api
    job = api.submit({"command": [sys.executable, "-c", MIRROR], "resources": {"cpu": 0.1}, **fields})["id"]
    api.wait_for_start(job)
    return job, wait_until("the port of a job", lambda: api.log(job).strip())


def forward_port(q: Cli, **fields: Json) -> None:
    job, port = start_mirror(q, **fields)
    command = [q.command_line.program, "port-forward", "--json", job, port]
    with subprocess.Popen(command, env=q.command_line.env, stdout=subprocess.PIPE) as forward:
        try:
            assert forward.stdout is not None
            address = json.loads(forward.stdout.readline())
            with socket.create_connection((address["host"], address["localPort"]), TIMEOUT) as connection:
                connection.sendall(b"drawer")
                connection.shutdown(socket.SHUT_WR)
                expect("the answer through port-forward", "reward", connection.makefile().read())
        finally:
            q.command_line.api.call("POST", f"/v1/jobs/{job}/cancel")
        expect("the exit code of port-forward after its job", 0, forward.wait(TIMEOUT))


def use_worker(q: Cli, pool: str) -> None:
    """The worker and the commands are those of `q`."""
    api = q.command_line.api
    token = q("token", "create", "--worker", "--pool", pool, "--project", pool).strip()
    flags = ["--cpu", "2", "--isolation", "process", "--url", api.url, "--token", token]
    worker = Node(q.session.folder / f"worker-{pool}", "worker", flags, program=q.command_line.program).start()
    forward_port(q, project=pool, constraints=[f"pool == {pool}"])
    worker.kill()


def pipelines(http: Http, q: Cli, project: str) -> None:
    """The job of the first stage would fail."""
    q("pipeline", "run", "--no-images", "--project", project, "--job", "inspect", "--alone")
    [pipeline] = http.api.all(f"/v1/pipelines?project={project}")
    expect("pipelines by a search", [pipeline["id"]], ids_of(http, "/v1/pipelines", search=pipeline["id"][-8:]))
    [job] = http("GET", "/v1/pipelines/{id}/jobs", params=pipeline)["items"]
    definition = http("GET", "/v1/pipelines/{id}/jobs/{job}", params={"id": pipeline["id"], "job": job["job"]})
    variables = [one for one in definition["variables"] if one["key"] == "DEPTH"]
    expect(f"a variable of a job in {project}", [{"value": "full", "source": "configuration"}], variables)
    sources = http.api.get(f"/v1/jobs/{job['job']}")["spec"]["inputs"]["rootDigest"]
    again = {"project": project, "record": pipeline["record"], "sources": [sources]}
    expect(f"a pipeline with sources in {project}", 2, http("POST", "/v1/pipelines", 201, body=again)["number"])


def test_runs(http: Http, q: Cli, project: str) -> None:
    q("test", "--project", project, "--max-skipped", 0, "--list", "ls tests/*.sh", "--workers", 1, "--", "sh", "{test}")
    [run] = http.api.all(f"/v1/test-runs?project={project}")
    expect("test runs by a search", [run["id"]], ids_of(http, "/v1/test-runs", search=run["id"][-8:]))


def storage(http: Http, q: Cli, server: bucket.BucketServer) -> None:
    body = {"address": bucket.ADDRESS, "credentials": server.credentials, "space": "1GiB"}
    expect("a new bucket", {"spaceBytes": 1 << 30, "state": "active"}, http("PUT", "/v1/storage/bucket", body=body))
    names = {"AWS_ACCESS_KEY_ID": "accessKeyId", "AWS_SECRET_ACCESS_KEY": "secretAccessKey"}
    names |= {"AWS_REGION": "region", "AWS_ENDPOINT_URL": "endpoint"}
    env = {name: server.credentials[field] for name, field in names.items()}
    changed = q("storage", "set", bucket.ADDRESS, "--space", "2GiB", "--json", shape="Bucket", env=env)
    expect("storage set", {"spaceBytes": 2 << 30, "hasCredentials": True}, changed)
    expect("the bucket in the usage", changed, http("GET", "/v1/storage")["bucket"]["details"])
    http("GET", "/v1/storage", query={"project": "archives", "consistency": "stale"})
    q("storage", "show", "--project", "archives", "--json", shape="Storage")
    http("GET", "/v1/storage/warnings", query={"consistency": "stale"})


def run(session: Session) -> None:
    node = Node(session.folder / "node", "up", [*ANY_PORTS, *NODE_FLAGS]).start().ready()
    node.token = (node.data / "admin.token").read_text().strip()
    api = node.api()
    command_line = CommandLine(api, session.folder / "work").in_repository("work", PROJECT_FILES)
    http, q = Http(session, api), Cli(session, command_line)
    # Workers and command lines are upgraded later than the members.
    program = session.release.unpack_program(session.folder / "release")
    released = Cli(session, replace(command_line.in_repository("old", PROJECT_FILES), program=program))
    session.compare_document(api)
    session.run_concurrently(
        {
            "pipelines": lambda: pipelines(http, q, "current"),
            "pipelines of the release": lambda: pipelines(http, released, "released"),
            "test runs": lambda: test_runs(http, q, "current-tests"),
            "test runs of the release": lambda: test_runs(http, released, "released-tests"),
            "a worker of the release": lambda: use_worker(released, "released-worker"),
            "job commands": lambda: job_commands(q, "commands"),
            "port-forward": lambda: forward_port(q),
            "settings": lambda: settings(http, q),
            "http archives": lambda: http_archives(http),
            "http job fields": lambda: http_job_fields(http),
            "http finding jobs": lambda: http_finding_jobs(http),
            "http leases": lambda: http_leases(http),
            "http builds": lambda: http_builds(http, node),
        }
    )
    # client.mjs connects to this job, and reads the pipeline of the project "current".
    job, port = start_mirror(q)
    with_mirror = replace(command_line, variables={"MIRROR_JOB": job, "MIRROR_PORT": port})
    session.run_concurrently({name: partial(session.run_library_program, name, with_mirror) for name in LIBRARIES})
    server = bucket.BucketServer(session.folder / "bucket")
    with section("storage"), server.listening("127.0.0.1", 0):
        storage(http, q, server)
    session.compare_metrics(api)
