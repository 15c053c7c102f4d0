"""Programs that use the routes and commands that version 0.2.0 added. client.mjs and test.mjs use its libraries."""

from __future__ import annotations

import json
from dataclasses import replace

from harness.api import Api
from harness.command_line import CommandLine
from harness.gitlab import CONNECTION_TOKEN, GitlabRunner, GitlabServer
from harness.identity import create_provider, decode_token
from harness.nodes import ANY_PORTS, Node
from harness.registry import push_image
from harness.report import Json, expect, section, wait_until
from harness.session import Cli, Http, Session

NODE_FLAGS = ["--bootstrap", "--kill-jobs", "--cpu", "8", "--memory", "16GiB", "--isolation", "process"]
NODE_FLAGS += ["--resource", "license=2", "--device", "android,abi=x86_64,env.SERIAL=emulator-5554"]
NEVER = "2090-01-01T00:00:00Z"
# Containers are not available everywhere, so jobs with these fields are not started.
NEW_FIELDS = {
    "image": "team-a/app:1",
    "services": [{"image": "team-a/app:1", "alias": "database"}],
    "network": "none",
    "limits": {"memory": "256MiB", "cpu": 2, "processes": 100},
    "caches": [{"key": "k", "path": "cache", "fallback": ["k"], "mode": "read", "on": "finished", "ttl": "1d"}],
    "commandLine": True,
}
PROJECT_FILES = {
    ".gitlab-ci.yml": """
build: { script: [echo $GREETING > built], artifacts: { paths: [built] } }
deploy: { needs: [build], when: manual, script: [grep -x hello built, test $TARGET = moon] }
""",
    "tests/passes.sh": "true",
    "tests/fails.sh": "false",
    "junit.xml": '<testsuite name="unit"><testcase classname="parser" name="slow" time="3"/></testsuite>',
}


def http_jobs(http: Http) -> None:
    group = http.api.call("POST", "/v1/groups", {})["id"]
    for fields in (NEW_FIELDS, {"isolation": "sandbox"}):
        spec = {"command": ["true"], "notBefore": NEVER, **fields}
        key = {"idempotency-key": next(iter(fields))}
        job = http("POST", "/v1/jobs", 201, query={"keyScope": "group"}, body={**spec, "group": group}, headers=key)
        expect("the spec of a job", spec, job["spec"])
        http("POST", "/v1/groups/{id}/jobs", 201, params={"id": group}, body=spec)
        expect("a line of a batch", True, "id" in http.api.call("POST", "/v1/jobs/batch", [spec]))
        http.session.note_inputs("POST", "/v1/jobs/batch", *(f"body.{name}" for name in fields))
    settings = {"memory": "reserve", "isolation": ["process"]}
    expect("a queue", settings, http("PUT", "/v1/queues/{name}", params={"name": "isolated"}, body=settings))


def http_projects(http: Http) -> None:
    name = {"name": "http"}
    settings = {"weight": 2, "limits": {"running": 4, "cpu": 8, "queued": 100, "storage": 1 << 30, "requests": 1000}}
    http("PUT", "/v1/projects/{name}", params=name, body=settings)
    expect("a project", settings, http("GET", "/v1/projects/{name}", params=name, query={"consistency": "stale"}))
    page = http("GET", "/v1/projects", query={"cursor": "htt", "limit": 1, "consistency": "linearizable"})
    expect("a page of projects", [name], page["items"])
    expect("a deleted project", 1, http("DELETE", "/v1/projects/{name}", params=name)["weight"])


def http_names(http: Http) -> None:
    blob, part = (f"sha256:{http.api.put_blob(data)}" for data in (b"named", b"part"))
    space = {"space": "notes", "project": "names"}
    name = {**space, "name": "v1", "digest": blob, "content": "blob", "parts": [part], "attributes": {"a": "b"}}
    http("POST", "/v1/names", 201, body={**name, "ttl": "1d"})
    found = http("GET", "/v1/names/find", query={**space, "name": "v2", "fallback": "v", "consistency": "stale"})
    expect("a name by its prefix", name, found)
    http("POST", "/v1/names", 201, body={**name, "name": "v2"})
    query = {**space, "prefix": "v", "limit": 1, "consistency": "linearizable"}
    second = http("GET", "/v1/names", query={**query, "cursor": http("GET", "/v1/names", query=query)["nextCursor"]})
    expect("the second page of names", [{"name": "v2"}], second["items"])
    http("DELETE", "/v1/names", 204, query={**space, "name": "v1"})
    for path in push_image(http.api, "team-a/app", "1"):
        expect(f"GET {path}", 200, http.api.request("GET", path).status)


def http_tokens(http: Http) -> None:
    grant = {"projects": ["audited"], "scopes": ["jobs:read", "jobs:write"], "queues": ["default"], "priority": 50}
    token = http("POST", "/v1/tokens", 201, body={"name": "audited", "grants": [grant]})
    team = Http(http.session, http.api.using(token["token"]))
    for project, allowed in (("audited", True), ("other", False)):
        answer = team("GET", "/v1/tokens/can-i", query={"scope": "jobs:write", "project": project})
        expect(f"can-i in {project}", allowed, answer["allowed"])
    job = team.api.submit({"command": ["true"], "project": "audited", "notBefore": NEVER})["id"]
    team("DELETE", "/v1/tokens/self", 204)
    other = http.api.call("POST", "/v1/tokens", {"name": "other", "scopes": ["jobs:read"]})
    http("DELETE", "/v1/tokens/{id}", 204, params=other, query={"created": "revoke"})

    filters = {"principal": "audited", "action": "submitJob", "kind": "job", "object": job, "project": "audited"}
    filters["outcome"] = "allowed"
    entry = {"principal": "token:audited", "token": token["id"], "objects": [job], "refused": None}
    period = {"since": "2020-01-01T00:00:00Z", "until": NEVER, "consistency": "linearizable"}
    expect("the audit log", [entry], http("GET", "/v1/audit", query={**filters, **period})["items"])
    http("GET", "/v1/audit", query={"limit": 1, "cursor": http("GET", "/v1/audit", query={"limit": 1})["nextCursor"]})
    # client.mjs follows the stream with these filters.
    http.session.note_inputs("GET", "/v1/audit/stream", *filters, "last-event-id")


def http_identities(http: Http) -> None:
    provider, [identity] = create_provider("people", ["ada"])
    name, anonymous = {"name": "http"}, Http(http.session, http.api.using(None))
    provider |= {"login": {"clientId": "quorate"}}
    http("PUT", "/v1/identity-providers/{name}", 201, params=name, body=provider)
    http("PUT", "/v1/identity-providers/{name}", 400, params=name, body={**provider, "ca": "not a certificate"})
    expect("identity providers", [name], http("GET", "/v1/identity-providers", query={"consistency": "stale"})["items"])
    anonymous("GET", "/v1/login")
    token = anonymous("POST", "/v1/tokens/exchange", body={"token": identity})["token"]
    expect("the token of an identity", [], http.api.using(token).all("/v1/jobs"))
    http("DELETE", "/v1/identity-providers/{name}", 204, params=name)

    issuer = "https://jobs.example"
    http("PUT", "/v1/cluster/settings", body={"issuerUrl": issuer, "upgradeAfter": "1h"})
    expect("the issuer", issuer, anonymous("GET", "/.well-known/openid-configuration")["issuer"])
    [key] = anonymous("GET", "/.well-known/jwks.json")["keys"]
    job = http.api.submit({"command": ["sh", "-c", "echo $QUORATE_TOKEN > token; sleep 3600"]})["id"]
    http.api.wait_for_start(job)
    cli = Cli(http.session, CommandLine(http.api, http.session.folder))
    own = wait_until("the token of a job", lambda: cli("exec", job, "--no-tty", "--", "sh", "-c", "cat token || true"))
    http.session.note_inputs("GET", "/v1/jobs/{id}/exec")
    signed = Http(http.session, http.api.using(own.strip()))("POST", "/v1/identity-tokens", body={"audience": "vault"})
    printed = cli("identity-token", "--audience", "vault", env={"QUORATE_TOKEN": own.strip()})
    for one in (signed["token"], printed):
        expect("the identity of a job", [{"kid": key["kid"]}, {"aud": "vault", "job_id": job}], decode_token(one))
    http.api.call("POST", f"/v1/jobs/{job}/cancel")


def gitlab(http: Http, q: Cli) -> None:
    terms = {"protocol": "gitlab", "labels": {"linux": "yes"}, "maxJobs": 1, "waitMs": 0}
    http("POST", "/v1/tokens", 201, body={"name": "fleet", "runners": terms})
    flags = ["--gitlab-runner", "--tag", "linux", "--max-jobs", 1, "--wait", "0s"]
    runner = GitlabRunner(http.api, q("token", "create", *flags).strip())
    job = http.api.submit({"command": ["true"], "constraints": [GitlabRunner.CONSTRAINT, "linux == yes"]})["id"]
    received = runner.request_job()
    runner.send_log(received, "hosted\n")
    runner.succeed(received)
    expect("the job of a hosted runner", ["succeeded", "hosted\n"], http.api.outcome(job))
    http("GET", "/v1/runners")

    server, name = GitlabServer(), {"name": "main"}
    with server.listening("127.0.0.1", 0):
        server.add_job(1, "true")
        connection = {"url": server.url, "token": CONNECTION_TOKEN, "maxJobs": 1, "job": {"isolation": "process"}}
        http("PUT", "/v1/gitlab-connections/{name}", 201, params=name, body=connection)
        http("PUT", "/v1/gitlab-connections/{name}", 400, params=name, body={**connection, "ca": "not a certificate"})
        expect("the job of a GitLab server", "success", server.outcome(1)[0])
        expect("connections", [name], http("GET", "/v1/gitlab-connections", query={"consistency": "stale"})["items"])
        q("gitlab", "list", "--json", shape="GitlabConnection")
        http("DELETE", "/v1/gitlab-connections/{name}", 204, params=name)


def cli_jobs(q: Cli) -> None:
    flags = ["--isolation", "process", "--resource", "android=1", "--resource", "license=1", "--cache", "cli:cache"]
    flags += ["--max-memory", "1GiB", "--max-cpu", "1", "--max-processes", "100", "--project", "cli"]
    q("run", *flags, "--", "sh", "-c", "mkdir -p cache; echo $SERIAL > cache/serial")
    cache = ["--project", "cli"]
    q("cache", "get", "newer", "--fallback", "cl", "--output", "restored", *cache)
    expect("the device and the cache of a job", "emulator-5554\n", (q.folder / "restored/serial").read_text())
    q("cache", "put", "by-hand", "restored", "--ttl", "1d", *cache)
    expect("cache list", "by-hand", q("cache", "list", "by", "--json", *cache, shape="ContentName")["name"])
    q("cache", "remove", "by-hand", *cache)


def cli_access(q: Cli) -> None:
    limits = ["--max-queued", 9, "--max-running", 2, "--max-cpu", 4, "--max-memory", "1GiB", "--max-storage", "1GiB"]
    q("project", "set", "team", "--weight", 3, *limits, "--max-logs", "1GiB", "--max-requests", 1000)
    expect(
        "project show", {"weight": 3, "limits": {"queued": 9}}, q("project", "show", "team", "--json", shape="Project")
    )
    flags = [
        "--project",
        "team",
        "--role",
        "submitter",
        "--queue",
        "ci",
        "--max-priority",
        60,
        "--isolation",
        "process",
    ]
    token = q("token", "create", *flags, "--secret", "CI_*", "--pool", "fast", "--json", shape="CreatedToken")
    for project, code in (("team", 0), ("other", 1)):
        q("auth", "can-i", "jobs:write", "--project", project, code=code, env={"QUORATE_TOKEN": token["token"]})
    q("token", "revoke", token["id"], "--with-created")
    filters = ["--action", "createToken", "--object", token["id"], "--outcome", "allowed", "--since", "1h"]
    expect("audit list", [token["id"]], q("audit", "list", *filters, "--json", shape="AuditEntry")["objects"][:1])
    q("audit", "verify")


def cli_login(q: Cli) -> None:
    provider, [identity] = create_provider("pipelines", ["main"])
    q("identity-provider", "set", "cli", "-", stdin=json.dumps(provider).encode())
    without_token = {"QUORATE_TOKEN": ""}
    q("login", "--identity-token-file", "-", stdin=identity.encode(), env=without_token)
    q("auth", "can-i", "jobs:write", "--project", "pipelines", env=without_token)
    q("logout", env=without_token)
    q("identity-provider", "remove", "cli")


def cli_pipelines_and_tests(q: Cli, project: str) -> None:
    def started(output: Json) -> list[Json]:
        return [output["pipeline"]["ends"], [job["name"] for job in output["pipeline"]["jobs"] if "id" in job]]

    q = Cli(q.session, q.command_line.in_repository(project, PROJECT_FILES))
    flags = [
        "--no-images",
        "--variable",
        "GREETING=hello",
        "--project",
        project,
        "--artifacts",
        "../" + project + ".out",
    ]
    expect("pipeline run", ["success", ["build"]], started(q("pipeline", "run", *flags, "--json", shape=["pipeline"])))
    played = q("pipeline", "play", "deploy", "--variable", "TARGET=moon", "--json", shape=["pipeline"])
    expect("pipeline play", ["success", ["build", "deploy"]], started(played))
    expect("the manual job", "succeeded", q.command_line.api.wait(played["pipeline"]["jobs"][1]["id"])["state"])

    suite = ["--suite", "app", "--branch", "main", "--project", project]
    flags = ["--list", "ls tests/*.sh", "--retries", "0", "--workers", "1", "--junit", "report.xml", "--quiet"]
    q("test", *flags, *suite, "--", "sh", "{test}", code=1)
    cases = json.loads((q.folder / ".quorate-test/results.json").read_text())["cases"]
    expect("the verdicts of tests", ["failed", "passed"], sorted(case["verdict"] for case in cases))
    q("tests", "import", "junit.xml", *suite)
    expect(
        "tests slowest", "parser#slow", q("tests", "slowest", "--limit", 1, *suite, "--json", shape=["name"])["name"]
    )


def recover_token(http: Http, q: Cli, node: Node) -> None:
    """Only the command can sign the request."""
    token = q("token", "recover", "--data", node.data, env={"QUORATE_TOKEN": ""}).strip()
    expect("a recovered token", 200, http.api.using(token).request("GET", "/v1/tokens").status)
    http.session.note_inputs("POST", "/v1/tokens/recover", "body.at", "body.hash", "body.id", "body.signature")


def run(session: Session) -> None:
    node = Node(session.folder / "node", "up", [*ANY_PORTS, *NODE_FLAGS]).start().ready()
    session.note_flags("up", *NODE_FLAGS)
    api = Api(node.api().url, (node.data / "admin.token").read_text().strip())
    (session.folder / "work").mkdir()
    command_line = CommandLine(api, session.folder / "work")
    http, q = Http(session, api), Cli(session, command_line)
    # The command line runs pipelines and tests itself, so users run those of the release against newer nodes.
    released = Cli(session, replace(command_line, program=session.release.unpack_program(session.folder / "release")))
    session.compare_document(api)
    session.run_concurrently(
        {
            "pipelines and tests": lambda: cli_pipelines_and_tests(q, "current"),
            "pipelines and tests of the release": lambda: cli_pipelines_and_tests(released, "released"),
            "http jobs": lambda: http_jobs(http),
            "http projects": lambda: http_projects(http),
            "http names": lambda: http_names(http),
            "http tokens": lambda: http_tokens(http),
            "gitlab": lambda: gitlab(http, q),
            "cli jobs": lambda: cli_jobs(q),
            "cli access": lambda: cli_access(q),
            "client": lambda: session.run_library_program("client", command_line),
            "test library": lambda: session.run_library_program("test", command_line),
        }
    )
    # Both providers have the same issuer, so they cannot exist at the same time.
    with section("identities"):
        http_identities(http)
        cli_login(q)
    recover_token(http, q, node)
    expect("the upgrade of a new cluster", None, http("POST", "/v1/cluster/upgrade")["upgrade"])
    session.compare_metrics(api)
