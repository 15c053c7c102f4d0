"""Programs that use the routes and commands that version 0.3.0 added. The other programs here use its libraries."""

from __future__ import annotations

import hashlib
import json
from dataclasses import replace
from functools import partial

from harness import bazel
from harness.command_line import CommandLine
from harness.nodes import ANY_PORTS, Node
from harness.report import TIMEOUT, Json, expect, section, wait_until
from harness.session import Cli, Http, Session

NODE_FLAGS = ["--bootstrap", "--kill-jobs", "--cpu", "8", "--memory", "16GiB", "--isolation", "process"]
NODE_FLAGS += ["--engines", json.dumps({"local": {"kind": "local", "endWithMember": True}}), "--no-print-tokens"]
LIBRARIES = ["client", "files", "python"]
NEVER = "2090-01-01T00:00:00Z"
STALE = {"consistency": "stale"}
PROJECT_FILES = {
    ".gitlab-ci.yml": """
build: { stage: build, script: [test $ZONE = east] }
deploy: { stage: deploy, when: manual, allow_failure: false, script: ['test "$TARGET" = moon'] }
""",
    "tests/passes.sh": "true",
    "tests/fails.sh": "echo expected 2; false",
}
COUNTS = {"passed": 1, "failed": 0, "flaky": 0, "quarantined": 0, "skipped": 0, "notRun": 0}


def listed(http: Http, path: str, params: Json = None, **query: Json) -> list[Json]:
    """Returns the items of a list with these filters, in pages of one."""
    query |= {"limit": 1}
    http.session.note_inputs("GET", path, "cursor")
    page = http("GET", path, params=params, query=query)
    items = page["items"]
    while page.get("nextCursor"):
        page = http("GET", path, params=params, query={**query, "cursor": page["nextCursor"]})
        items += page["items"]
    return items


def http_jobs(http: Http) -> None:
    api = http.api
    group = api.call("POST", "/v1/groups", {})["id"]
    waiter = api.submit({"command": ["sleep", "3600"]})["id"]
    api.wait_for_start(waiter)
    fields = {"access": "project", "avoidRunners": ["absent"], "cancelGracePeriod": "20s", "awaitedBy": waiter}
    spec = {"command": ["seq", "100"], "name": "counts", "labels": {"kind": "new"}, **fields}
    job = api.wait(http("POST", "/v1/jobs", 201, body={**spec, "group": group})["id"])
    expect("the spec of a job", {"access": "project", "cancelGracePeriod": "20s"}, job["spec"])
    later = {**spec, "notBefore": NEVER}
    http("POST", "/v1/groups/{id}/jobs", 201, params={"id": group}, body=later)
    expect("a line of a batch", True, "id" in api.call("POST", "/v1/jobs/batch", [later]))
    http.session.note_inputs("POST", "/v1/jobs/batch", *(f"body.{name}" for name in fields))

    filters = {"awaitedBy": waiter, "runner": job["attempts"][0]["runner"], "search": "count", "state": "succeeded"}
    expect("jobs by their new filters", [{"id": job["id"]}], listed(http, "/v1/jobs", **filters))
    filters |= {"group": group, "label": "kind=new", "name": "counts", "project": "default", "queue": "default"}
    expect("the times of jobs", [{"id": job["id"]}], listed(http, "/v1/job-times", **filters, **STALE))
    expect("the times of no job", [], listed(http, "/v1/job-times", parent=job["id"], schedule="absent"))
    api.call("POST", f"/v1/jobs/{waiter}/cancel")

    def log(part: str, **query: Json) -> Json:
        return http("GET", f"/v1/jobs/{{id}}/logs/{part}", params=job, query={"attempt": 1, **query})

    expect("lines of a log", [{"line": 7, "text": "7"}], log("lines", limit=1, **{"from": 7})["items"])
    expect("the outline of a log", {"lineCount": 100, "sections": []}, log("outline"))
    expect("a search", [47, 37], log("search", text="7", direction="backward", limit=2, **{"from": 50})["lines"])
    http("DELETE", "/v1/jobs/{id}", 204, params=job)
    http("GET", "/v1/jobs/{id}", 404, params=job)

    capacity = http("POST", "/v1/capacity", body={"command": ["true"], "resources": {"cpu": 4}})
    expect("the capacity", [{"os": "linux", "jobs": 2}], capacity["platforms"])
    # Its body is the spec of a job, whose fields the programs of all releases submit.
    document = http.session.documents[0]
    http.session.note_inputs(
        "POST", "/v1/capacity", *(name for _, path, name in document.inputs() if path == "/v1/jobs")
    )
    http("GET", "/v1/load", query=STALE)
    http("GET", "/v1/load/history", query={"period": "day", "project": "default"})
    http("GET", "/v1/load/history", query={"pool": "absent"})
    expect(
        "the load of the member",
        True,
        filters["runner"] in [one["id"] for one in listed(http, "/v1/load/runners", **STALE)],
    )


def http_names_in_projects(http: Http, node: Node) -> None:
    name = {"name": "nightly"}
    for project in ("one", "two"):
        http.api.call(
            "POST", "/v1/schedules", {**name, "cron": "0 0 29 2 *", "spec": {"command": ["true"], "project": project}}
        )
    one = {"params": name, "query": {"project": "one"}}
    http("PUT", "/v1/schedules/{name}", body={"cron": "0 1 29 2 *"}, **one)
    expect("a schedule of a project", "0 1 29 2 *", http("GET", "/v1/schedules/{name}", **one)["cron"])
    expect("its job", "one", http.api.wait(http("POST", "/v1/schedules/{name}/trigger", **one)["job"])["project"])
    http("DELETE", "/v1/schedules/{name}", 204, **one)
    expect("the schedule of the other", [{"cron": "0 0 29 2 *"}], listed(http, "/v1/schedules", project="two"))

    build, project = {"id": bazel.publish_build(node)}, {"project": "default"}
    wait_until("the end of a build", lambda: listed(http, "/v1/invocations", state="succeeded", **build, **project))
    expect("the builds of a job", [], listed(http, "/v1/invocations", job=build["id"]))
    http("GET", "/v1/invocations/{id}", params=build, query=project)
    http("GET", "/v1/invocations/{id}/events", params=build, query=project, raw=True)
    filters = {"kind": "test", "state": "failed", "search": "//", **project, **STALE}
    expect("the results of a build", [], listed(http, "/v1/invocations/{id}/results", build, **filters))


def http_tokens(http: Http) -> None:
    token = http.api.call(
        "POST", "/v1/tokens", {"name": "team", "grants": [{"projects": ["team"], "scopes": ["jobs:read"]}]}
    )
    uses = http("GET", "/v1/tokens/{id}/uses", params=token, query={"created": "revoke"})
    expect("the uses of a token", {"schedules": [], "pipelines": []}, uses)
    new = http("POST", "/v1/tokens/{id}/rotate", 201, params=token, body={"grace": "1h", "ttl": "1d"})
    for one in (token, new):
        caller = Http(http.session, http.api.using(one["token"]))("GET", "/v1/tokens/self")
        expect("a token and its successor", {"id": one["id"], "defaultProject": "team"}, caller)

    key, origin = f"qkey_{'0' * 64}", {"origin": http.api.url}
    anonymous, browser = (Http(http.session, http.api.using(one)) for one in (None, key))
    login = {"key": key, "token": new["token"]}
    anonymous("POST", "/v1/session", body=login, headers=origin)
    cookie = {"cookie": anonymous.api.request("POST", "/v1/session", login, origin).headers["set-cookie"].split(";")[0]}
    expect("a session", {"caller": {"id": new["id"]}}, browser("GET", "/v1/session", headers=cookie)["session"])
    browser("DELETE", "/v1/session", 204, headers={**cookie, **origin})
    # A successful login needs the server of a provider.
    anonymous("POST", "/v1/session/sso", 404, body={"key": key, "provider": "absent"}, headers=origin)
    anonymous("POST", "/v1/session/sso/finish", 403, body={"key": key, "query": "code=1"}, headers=origin)

    pool = http("POST", "/v1/tokens", 201, body={"name": "pool", "workers": {"pool": "own", "uses": 1}})
    secret = hashlib.sha256(f"qw_{'0' * 64}".encode()).hexdigest()
    worker = {"id": f"w-{secret[:20]}", "hash": secret, "name": "own", "addresses": ["127.0.0.1"]}
    admitted = Http(http.session, http.api.using(pool["token"]))("POST", "/v1/workers", body=worker)
    expect("the credential of a worker", {"id": worker["id"], "pool": "own"}, admitted)


def pools(http: Http, q: Cli) -> None:
    pool = {"driver": {"kind": "local"}, "machine": {"cpu": 1, "memory": 1 << 30}, "projects": ["pooled"], "cost": 2}
    pool |= {
        "min": 0,
        "max": 2,
        "maxStarting": 1,
        "spare": 0,
        "spareFactor": 0,
        "jobsPerMachine": 5,
        "url": [http.api.url],
    }
    pool |= {"idleTime": "1h", "lifetime": "2h", "startTimeout": "20m"}
    pool |= {"periods": [{"days": ["mon"], "from": "08:00", "to": "18:00", "timeZone": "UTC", "spare": 0}]}
    name = {"name": "small"}
    for method, path, status in (("POST", "/v1/pools/{name}/check", 200), ("PUT", "/v1/pools/{name}", 201)):
        http(method, path, 400, params=name, body={**pool, "ca": "not a certificate"})
        http(method, path, status, params=name, body=pool)
    expect("a pool", pool, http("GET", "/v1/pools/{name}", params=name, query=STALE)["settings"])
    expect("a paused pool", "paused", http("POST", "/v1/pools/{name}/pause", params=name)["state"])
    expect("a resumed pool", "active", http("POST", "/v1/pools/{name}/resume", params=name)["state"])
    job = http.api.run({"command": ["true"], "project": "pooled", "constraints": ["pool == small"]})
    runner = job["attempts"][-1]["runner"]
    expect("the machines of a pool", [{"worker": runner}], listed(http, "/v1/pools/{name}/machines", name, **STALE))
    expect("the runners of a pool", [{"id": runner}], listed(http, "/v1/runners", pool="small", id=runner))
    expect("the list of pools", True, "small" in [one["name"] for one in listed(http, "/v1/pools", **STALE)])
    shown = q("pool", "show", "small", "--json", shape=["settings", "machines"])
    q("pool", "set", "small", "-", "--dry-run", stdin=json.dumps(shown["settings"]).encode())
    http("DELETE", "/v1/pools/{name}", 204, params=name, query={"force": "false"})
    wait_until("the end of a pool", lambda: http.api.request("GET", "/v1/pools/small").status == 404)


def use_worker(q: Cli, pool: str) -> None:
    """The worker and the commands are those of `q`."""
    api, program = q.command_line.api, q.command_line.program
    token = q("token", "create", "--worker", "--pool", pool, "--project", pool).strip()
    flags = ["--cpu", "2", "--isolation", "process", "--name", pool, "--label", "zone=east", "--max-age", "1h"]
    q.session.note_flags("worker", *flags)
    flags += ["--url", api.url, "--token", token]
    worker = Node(q.session.folder / f"worker-{pool}", "worker", flags, program=program).start()
    api.call("POST", "/v1/secrets", {"name": "KEY", "project": pool, "value": "a secret of the project"})
    spec = {
        "project": pool,
        "constraints": [f"pool == {pool}", "zone == east"],
        "caches": [{"key": "k", "path": "cache"}],
    }
    script = "mkdir -p cache; echo cached > cache/file; echo output > result; echo $KEY"
    first = api.run({**spec, "command": ["sh", "-c", script], "secrets": ["KEY"], "outputs": ["result"]})
    expect(f"a secret in the log of {pool}", ["succeeded", False], [first["state"], "secret" in api.log(first["id"])])

    script = "trap 'echo cleaned up; exit' TERM; cat cache/file first/result; sleep 3600 & wait"
    spec |= {"inputs": {"outputsOf": [{"job": first["id"], "at": "first"}]}, "dependsOn": [{"job": first["id"]}]}
    job = api.submit({**spec, "command": ["sh", "-c", script], "cancelGracePeriod": "1m"})["id"]
    wait_until("the log of a running job", lambda: "output" in api.log(job) or api.get(f"/v1/jobs/{job}")["finalAt"])
    expect(f"exec in {pool}", "output\n", q("exec", job, "--no-tty", "--", "cat", "first/result"))
    api.call("POST", f"/v1/jobs/{job}/cancel")
    expect(f"a cancelled job of {pool}", ["cancelled", "cached\noutput\ncleaned up\n"], api.outcome(job))
    api.call("POST", f"/v1/runners/{first['attempts'][-1]['runner']}/drain")
    expect(f"the exit code of the drained worker of {pool}", 0, worker.process.wait(TIMEOUT))


def pipelines(http: Http, q: Cli, project: str) -> None:
    """The command line plans the pipeline, and the cluster runs the plan."""

    def wait_for(pipeline: Json, status: str) -> None:
        def settled() -> str | None:
            current = http("GET", "/v1/pipelines/{id}", params=pipeline, query=STALE)["status"]
            return None if current == "running" else current

        expect(f"the status of a pipeline of {project}", status, wait_until("a pipeline", settled))

    q("pipeline", "settings", "--variable", "ZONE=east", "--project", project)
    first = {"id": q("pipeline", "run", "--no-images", "--detach", "--access", "own", "--project", project).strip()}
    wait_for(first, "manual")
    http("POST", "/v1/pipelines/{id}/play", params=first, body={"job": "deploy", "variables": {"TARGET": "moon"}})
    wait_for(first, "success")
    jobs = [{"name": name, "status": "success"} for name in ("build", "deploy")]
    expect("the jobs of a pipeline", jobs, listed(http, "/v1/pipelines/{id}/jobs", first))
    retried = http("POST", "/v1/pipelines/{id}/retry", params=first, body={"jobs": ["build"]})
    expect("a retried job", [{"name": "build"}], retried["jobs"])
    found = q("pipeline", "list", "--project", project, "--ref", "main", "--limit", 1, "--json", shape="Pipeline")

    fields = {"project": project, "ref": "copy", "commit": "abc123", "origin": "def456"}
    body = {**fields, "record": found["record"], "name": "copy", "source": "api", "secrets": {}}
    body["job"] = http.api.run({"command": ["true"], "project": project})["id"]
    copy = http("POST", "/v1/pipelines", 201, body=body, headers={"idempotency-key": project})
    wait_for(copy, "manual")
    expect("pipelines", [{"id": copy["id"]}], listed(http, "/v1/pipelines", status="manual", **fields, **STALE))
    expect("the pipelines of a job that had ended", [], listed(http, "/v1/pipelines", job=body["job"]))
    expect("a cancelled pipeline", "canceled", http("POST", "/v1/pipelines/{id}/cancel", params=copy)["status"])
    http("POST", "/v1/pipelines/{id}/resume", params=copy, body={"reopen": True, "adopt": {}})


def http_pipeline_settings(http: Http) -> None:
    path, project = "/v1/pipeline-settings", {"project": "settings"}
    settings = {**project, "allowIncludes": ["includes.example"], "defaultImage": "team/app:1"}
    variables = [{"key": "A", "value": "1"}, {"key": "B", "value": "a private value", "private": True, "scope": "prod"}]
    http("PATCH", path, body={**settings, "setVariables": variables})
    http("PATCH", path, body={**project, "removeVariables": [{"key": "A"}]})
    expected = {**settings, "variables": [{"key": "B", "value": None, "scope": "prod"}]}
    expect("the settings of pipelines", expected, http("GET", path, query={**project, **STALE}))
    http("DELETE", path, 204, query=project)


def test_runs(http: Http, q: Cli, project: str) -> None:
    """The command line uploads the results, and the cluster reads them."""
    suite = {"project": project, "suite": "app", "branch": "main"}
    flags = [f"--{name}={value}" for name, value in suite.items()]
    q(
        "test",
        *flags,
        "--list",
        "ls tests/*.sh",
        "--root",
        ".",
        "--retries",
        0,
        "--workers",
        1,
        "--",
        "sh",
        "{test}",
        code=1,
    )
    [run] = listed(http, "/v1/test-runs", state="failed", **suite, **STALE)
    expect(
        "a test run", {"passed": 1, "failed": 1}, http("GET", "/v1/test-runs/{id}", params=run, query=STALE)["counts"]
    )
    filters = {"verdict": "failed", "search": "fails", "select": "all", "output": "include", **STALE}
    [case] = listed(http, "/v1/test-runs/{id}/cases", run, **filters)
    name = f"{case['suite']}#{case['name']}"
    expect("a case by its name", [{"verdict": "failed"}], listed(http, "/v1/test-runs/{id}/cases", run, case=name))
    expect(
        "the history of a case",
        [{"run": run["id"]}],
        listed(http, "/v1/test-runs/history", case=name, **suite, **STALE),
    )
    file = {**run, "path": next(one for one in run["reports"] if one.endswith(".xml"))}
    part = http("GET", "/v1/test-runs/{id}/files/{path}", 206, file, STALE, headers={"range": "bytes=0-4"}, raw=True)
    expect("the beginning of a report", "<?xml", part.decode())
    q("tests", "show", run["id"], "--all", "--search", "fails", "--limit", 5, "--json", shape=[])


def http_test_runs(http: Http) -> None:
    job = http.api.submit({"command": ["sleep", "3600"]})["id"]
    http.api.wait_for_start(job)
    fields = {
        "project": "default",
        "suite": "own",
        "branch": "main",
        "command": "make check",
        "framework": "own",
        "job": job,
    }
    run = http("POST", "/v1/test-runs", 201, body={**fields, "key": "first", "attempt": 1})
    progress = {
        "counts": COUNTS,
        "openTests": 2,
        "problem": "slow",
        "group": http.api.call("POST", "/v1/groups", {})["id"],
    }
    path = "/v1/test-runs/{id}/progress"
    expect(
        "a test run in progress",
        {**fields, **progress},
        http("PUT", path, params=run, query={"sequence": 1}, body=progress),
    )
    http(
        "PUT",
        path,
        400,
        params=run,
        query={"sequence": 2},
        body={"counts": COUNTS, "result": "passed", "results": "no digest"},
    )
    expect("the test runs of a job", [{"id": run["id"]}], listed(http, "/v1/test-runs", job=job))
    expect("the test runs of a pipeline", [], listed(http, "/v1/test-runs", pipeline=job))
    http.api.events(f"/v1/events?testRun={run['id']}&after=0", {}, 1)
    http.session.note_inputs("GET", "/v1/events", "testrun")
    expect("a cancelled test run", "interrupted", http("POST", "/v1/test-runs/{id}/cancel", params=run)["state"])
    http.api.call("POST", f"/v1/jobs/{job}/cancel")
    ended = {"key": "second", "suite": "own", "durationMs": 5, "progress": {"counts": COUNTS, "result": "passed"}}
    expect(
        "a test run that has ended",
        {"state": "passed", "durationMs": 5},
        http("POST", "/v1/test-runs", 201, body=ended),
    )


def backups(http: Http, q: Cli) -> None:
    target, path = str(q.folder / "backups"), "/v1/cluster/backup-schedule"
    schedule = {"target": target, "cron": "0 0 29 2 *", "timeZone": "UTC", "keep": 2}
    http("PUT", path, 400, body={**schedule, "credentials": {"accessKeyId": "only", "secretAccessKey": "for S3"}})
    expect("a schedule of backups", schedule, http("PUT", path, body={**schedule, "passphrase": "a long passphrase"}))
    last = wait_until("the first backup", lambda: http("GET", path, query=STALE)["last"])
    expect("the error of the first backup", None, last["error"])
    http("DELETE", path, 204)
    expect("backup list", last["id"], q("backup", "list", target, "--json", shape=["id"])["id"])
    q("backup", "verify", target, "--backup", last["id"], "--passphrase-file", "-", stdin=b"a long passphrase")

    blobs = [{"name": f"sha256:{http.api.put_blob(b'backed up')}"}]
    expect(
        "blobs for a backup",
        True,
        b"backed up" in http("POST", "/v1/cluster/backup/blobs", body={"blobs": blobs}, raw=True),
    )
    http("POST", "/v1/cluster/backup/keys")
    for result in ({"id": last["id"]}, {"error": "the disk is full"}):
        results = http("POST", "/v1/cluster/backup-results", body={"scope": "full", "target": "elsewhere", **result})
        expect("the result of a backup", result, results["lastSuccess" if "id" in result else "lastFailure"])
    expect("a rotation of the key", 1, len(http("POST", "/v1/cluster/rotate-key")["members"]))


def run(session: Session) -> None:
    node = Node(session.folder / "node", "up", [*ANY_PORTS, *NODE_FLAGS]).start().ready()
    session.note_flags("up", *NODE_FLAGS)
    node.token = (node.data / "admin.token").read_text().strip()
    api = node.api()
    command_line = CommandLine(api, session.folder / "work").in_repository("work", PROJECT_FILES)
    http, q = Http(session, api), Cli(session, command_line)
    # Workers and command lines are upgraded later than the members.
    program = session.release.unpack_program(session.folder / "release")
    released = Cli(session, replace(command_line.in_repository("old", PROJECT_FILES), program=program))
    session.compare_document(api)
    # The capacity would include the workers of the other programs.
    with section("http jobs"):
        http_jobs(http)
    session.run_concurrently(
        {
            "test runs": lambda: test_runs(http, q, "current"),
            "test runs of the release": lambda: test_runs(http, released, "released"),
            "pipelines": lambda: pipelines(http, q, "current"),
            "pipelines of the release": lambda: pipelines(http, released, "released"),
            "a worker": lambda: use_worker(q, "current-worker"),
            "a worker of the release": lambda: use_worker(released, "released-worker"),
            "pools": lambda: pools(http, q),
            "http names in projects": lambda: http_names_in_projects(http, node),
            "http tokens": lambda: http_tokens(http),
            "http pipeline settings": lambda: http_pipeline_settings(http),
            "http test runs": lambda: http_test_runs(http),
        }
    )
    # client.mjs reads the pipeline and the test run of the project "current".
    session.run_concurrently({name: partial(session.run_library_program, name, command_line) for name in LIBRARIES})
    with section("backups"):
        backups(http, q)
    session.compare_metrics(api)
