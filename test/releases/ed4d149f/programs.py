"""Programs that use the routes and commands that version 0.4.0 added. The other programs here use its libraries."""

from __future__ import annotations

import hashlib
import json
import os
from dataclasses import replace
from functools import partial

from harness import bazel
from harness.command_line import CommandLine
from harness.gitlab import CONNECTION_TOKEN, GitlabServer
from harness.identity import create_provider
from harness.nodes import ANY_PORTS, Node
from harness.report import TIMEOUT, Json, expect, section, wait_until
from harness.session import Cli, Http, Session

NODE_FLAGS = ["--bootstrap", "--kill-jobs", "--cpu", "8", "--memory", "16GiB", "--isolation", "process"]
NODE_FLAGS += ["--engine", "local", "--no-print-tokens"]
LIBRARIES = ["client", "files", "python"]
NEVER = "2090-01-01T00:00:00Z"
PROJECT_FILES = {
    ".gitlab-ci.yml": """
build: { stage: build, script: ['true'] }
deploy: { stage: deploy, when: manual, manual_confirmation: Deploy now?, script: ['true'] }
""",
    "tests/passes.sh": "true",
}
PART_BYTES = 100_000
PARTS_MAX = 20


def http_upload_in_parts(http: Http) -> None:
    data = os.urandom(2 * PART_BYTES + 1)
    blob = {"hash": hashlib.sha256(data).hexdigest()}

    def send(part: bytes, **position: Json) -> Json:
        return http("POST", "/v1/blobs/sha256/{hash}/parts", params=blob, query={"size": len(data), **position}, body=part)

    answer = send(b"")
    expect("the beginning of an upload", {"offset": 0, "stored": False}, answer)
    for _ in range(PARTS_MAX):
        offset = answer["offset"]
        answer = send(data[offset : offset + PART_BYTES], upload=answer["upload"], offset=offset)
        if answer["stored"]:
            break
    expect("a blob from parts", {"sha256": blob["hash"]}, http.api.digest(f"/v1/blobs/sha256/{blob['hash']}"))


def http_conditional_changes(http: Http) -> None:
    name = {"name": "versioned"}
    pool = {"driver": {"kind": "local"}, "machine": {"cpu": 1, "memory": "1024MiB"}, "max": 0}
    schedule = {**name, "cron": "0 0 29 2 *", "spec": {"command": ["true"]}}
    http.api.call("POST", "/v1/schedules", schedule)
    http("PUT", "/v1/pools/{name}", 201, params=name, query={"ifIndex": 0}, body=pool)
    expect("a pool as it was written", pool, http("GET", "/v1/pools/{name}", params=name)["written"])
    for path in ("/v1/queues/{name}", "/v1/projects/{name}"):
        http("PUT", path, params=name, query={"ifIndex": 0}, body={"weight": 2})

    changes = {
        "/v1/pools/{name}": [{**pool, "cost": 3}, {**pool, "cost": 4}],
        "/v1/queues/{name}": [{"weight": 3}, {"weight": 4}],
        "/v1/projects/{name}": [{"weight": 3}, {"weight": 4}],
        "/v1/schedules/{name}": [{"cron": "0 3 29 2 *"}, {"cron": "0 4 29 2 *"}],
    }

    def try_change(path: str, change: Json) -> Json:
        """Returns the condition if it held. The index of a new schedule can change without an edit."""
        condition = {"ifIndex": http("GET", path, params=name)["index"]}
        answer = http("PUT", path, (200, 409), params=name, query=condition, body=change)
        return None if answer.get("code") == "conflict" else condition

    for path, (first, second) in changes.items():
        condition = wait_until(f"a change of {path}", partial(try_change, path, first))
        stale = http("PUT", path, 409, params=name, query=condition, body=second)
        expect(f"a stale change of {path}", "conflict", stale["code"])


def privileges(http: Http, q: Cli) -> None:
    flags = ["--name", "trusted", "--project", "trusted", "--role", "submitter", "--privileged", "--json"]
    token = q("token", "create", *flags, shape="CreatedToken")
    expect("a privileged grant", [{"privileged": True}], token["grants"])
    image = "QUORATE_REGISTRY.invalid/trusted/app:1"
    spec = {"command": ["true"], "project": "trusted", "image": image, "notBefore": NEVER}
    spec |= {"services": [{"image": image, "privileged": True}]}
    job = Http(http.session, http.api.using(token["token"]))("POST", "/v1/jobs", 201, body=spec)
    expect("a privileged service", [{"privileged": True}], job["spec"]["services"])
    q("token", "delete", "trusted")
    expect("a token that was deleted by its name", 401, http.api.using(token["token"]).request("GET", "/v1/jobs").status)

    provider, _ = create_provider("trusted", [])
    provider["rules"][0]["grants"] = [{"projects": ["trusted"], "role": "submitter", "privileged": True}]
    stored = http("PUT", "/v1/identity-providers/{name}", (200, 201), params={"name": "trusted"}, body=provider)
    expect("a privileged rule", [{"grants": [{"privileged": True}]}], stored["rules"])
    q("identity-provider", "delete", "trusted")

    server = GitlabServer()
    with server.listening("127.0.0.1", 0):
        body = {"url": server.url, "token": CONNECTION_TOKEN, "privileged": True}
        connection = http("PUT", "/v1/gitlab-connections/{name}", (200, 201), params={"name": "trusted"}, body=body)
        expect("a privileged connection", True, connection["privileged"])
        q("gitlab", "delete", "trusted")


def job_commands(http: Http, q: Cli) -> None:
    """Commands accept the name of a job, or the end of its id."""
    job = q("job", "submit", "--name", "named", "--output", "result", "--", "sh", "-c", "echo done | tee result").strip()
    expect("job wait", "succeeded", q("job", "wait", job[-8:], "--json", shape="Job")["state"])
    expect("job show", job, q("job", "show", "named", "--json", shape="Job")["id"])
    expect("job list", job, q("job", "list", "--name", "named", "--json", shape="Job")["id"])
    expect("job logs", "done\n", q("job", "logs", "named"))
    expect("job get", "done\n", q("job", "get", "named", "result"))
    expect("job run", "seven\n", q("job", "run", "--", "sh", "-c", "echo seven; exit 7", code=7))

    spec = {"command": ["true"], "constraints": ["zone == nowhere"], "infeasible": "wait"}
    stuck = q("job", "batch", "-", stdin=json.dumps(spec).encode()).strip()
    explanation = q("job", "explain", stuck, "--json", shape="Explanation")
    expect("the obstacles of a job", True, "constraint" in [one["kind"] for one in explanation["obstacles"]])
    q("job", "cancel", stuck)
    q("job", "delete", stuck)
    http("GET", "/v1/jobs/{id}", 404, params={"id": stuck})


def other_commands(http: Http, q: Cli, node: Node) -> None:
    api = http.api
    q("queue", "set", "verbs", "--weight", 2)
    q("queue", "pause", "verbs")
    expect("queue show", {"weight": 2, "paused": True}, q("queue", "show", "verbs", "--json", shape="Queue"))
    q("queue", "delete", "verbs")
    group = api.call("POST", "/v1/groups", {"name": "checks"})["id"]
    expect("group show", group, q("group", "show", "checks", "--json", shape="Group")["id"])
    expect("blob show", 4, q("blob", "show", api.put_blob(b"blob"), "--json", shape=["size"])["size"])
    api.call("POST", "/v1/secrets", {"name": "UNUSED", "value": "a value that is long enough"})
    q("secret", "delete", "UNUSED")
    q("cache", "put", "tests", "tests")
    q("cache", "delete", "tests")
    expect("the caches after cache delete", [], api.all("/v1/names?space=cache&project=default"))
    build = bazel.publish_build(node)
    wait_until("a build", lambda: api.all("/v1/invocations"))
    expect("build list", build, q("build", "list", "--json", shape=["id"])["id"])
    q("cluster", "show", "--json", shape="Cluster")


def pipelines(http: Http, q: Cli, project: str) -> None:
    """The command line plans the pipeline, and the cluster runs the plan."""
    q("pipeline", "run", "--no-images", "--project", project)
    [first] = http("GET", "/v1/pipelines", query={"project": project, "number": 1})["items"]
    expect(f"the first pipeline of {project}", {"title": "first", "status": "success"}, first)
    jobs = http("GET", "/v1/pipelines/{id}/jobs", params=first)["items"]
    expect("a job that asks for confirmation", [{"name": "build"}, {"confirmation": "Deploy now?"}], jobs)
    q("pipeline", "play", "deploy", f"{project}#1", "--yes")
    shown = q("pipeline", "show", f"{project}#1", "--json", shape=["pipeline"])["pipeline"]
    expect("pipeline show", {"id": first["id"], "jobs": [{"name": "build"}, {"name": "deploy"}]}, shown)
    second = http("POST", "/v1/pipelines", 201, body={"project": project, "record": first["record"], "title": "Again"})
    expect(f"the second pipeline of {project}", {"number": 2, "title": "Again"}, second)


def test_runs(http: Http, q: Cli, project: str) -> None:
    q("test", "--project", project, "--list", "ls tests/*.sh", "--workers", 1, "--", "sh", "{test}")
    run = q("tests", "list", "--project", project, "--json", shape="TestRun")
    found = http("GET", "/v1/test-runs", query={"group": run["group"]})["items"]
    expect("the test run of a group", [{"id": run["id"], "state": "passed"}], found)


def use_worker(q: Cli, pool: str) -> None:
    """The worker and the commands are those of `q`."""
    api, program = q.command_line.api, q.command_line.program
    token = q("token", "create", "--worker", "--pool", pool, "--project", pool).strip()
    flags = ["--cpu", "2", "--isolation", "process", "--url", api.url, "--token", token]
    worker = Node(q.session.folder / f"worker-{pool}", "worker", flags, program=program).start()
    spec = {"project": pool, "constraints": [f"pool == {pool}"]}
    spec |= {"caches": [{"key": "kept", "path": "cache", "mode": "resident"}]}
    first = api.run({**spec, "command": ["sh", "-c", "mkdir -p cache; echo cached > cache/file"]})
    job = api.submit({**spec, "command": ["sh", "-c", "cat cache/file; exec sleep 3600"]})["id"]
    wait_until("the log of a running job", lambda: "cached" in api.log(job) or api.get(f"/v1/jobs/{job}")["finalAt"])
    expect(f"job exec in {pool}", "cached\n", q("job", "exec", job, "--no-tty", "--", "cat", "cache/file"))
    api.call("POST", f"/v1/jobs/{job}/cancel")
    expect(f"a job with a resident cache in {pool}", ["cancelled", "cached\n"], api.outcome(job))
    q("runner", "drain", first["attempts"][-1]["runner"][-8:])
    expect(f"the exit code of the drained worker of {pool}", 0, worker.process.wait(TIMEOUT))


def backups(http: Http, q: Cli) -> None:
    target, cluster = q.session.folder / "backups", http.api.get("/v1/cluster")["clusterId"]
    for _ in range(2):
        q("backup", "create", "--full", target, "--passphrase-file", "-", stdin=b"a long passphrase")
    q("backup", "prune", target, "--keep", 1, "--cluster", cluster)
    expect("the backups after backup prune", 1, len(q("backup", "list", target, "--json").splitlines()))
    q("backup", "verify", target, "--cluster", cluster, "--passphrase-file", "-", stdin=b"a long passphrase")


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
            "job commands": lambda: job_commands(http, q),
            "other commands": lambda: other_commands(http, q, node),
            "pipelines": lambda: pipelines(http, q, "current"),
            "pipelines of the release": lambda: pipelines(http, released, "released"),
            "test runs": lambda: test_runs(http, q, "current"),
            "test runs of the release": lambda: test_runs(http, released, "released"),
            "a worker of the release": lambda: use_worker(released, "released-worker"),
            "privileges": lambda: privileges(http, q),
            "http upload in parts": lambda: http_upload_in_parts(http),
            "http conditional changes": lambda: http_conditional_changes(http),
        }
    )
    # client.mjs reads the pipeline of the project "current".
    session.run_concurrently({name: partial(session.run_library_program, name, command_line) for name in LIBRARIES})
    with section("backups"):
        backups(http, q)
    session.compare_metrics(api)
