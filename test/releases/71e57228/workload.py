"""The data that version 0.2.0 added: projects, content, pipelines, tests, and access for teams and other systems."""

from __future__ import annotations

import contextlib
from datetime import datetime, timezone
from functools import cached_property, partial

from harness.command_line import CommandLine
from harness.gitlab import CONNECTION_TOKEN, GitlabRunner, GitlabServer
from harness.identity import create_provider, decode_token
from harness.registry import push_image
from harness.report import Json, wait_until, without
from harness.workload import AWAY, Cluster, Reads, Workload

TEAM = "team-a"
CACHE = {"key": "dependencies", "path": "cache"}
PROJECT_FILES = {
    ".gitlab-ci.yml": """
build:
  script: [mkdir -p out, echo "built $CI_COMMIT_BRANCH" > out/file]
  artifacts: { paths: [out] }
  cache: { key: build, paths: [out] }
deploy:
  needs: [build]
  when: manual
  script: [grep -x 'built main' out/file]
""",
    "folder/file": "stored by hand\n",
    "junit.xml": """<testsuite name="unit">
  <testcase classname="parser" name="slow" time="3"/>
  <testcase classname="parser" name="broken" time="1"><failure message="no"/></testcase>
</testsuite>""",
}


class Content(Workload):
    """Projects, the new fields of jobs and queues, devices, caches, names and images."""

    def node_flags(self) -> list[str]:
        return ["--device", "android,abi=x86_64,env.SERIAL=emulator-5554", "--resource", "license=2"]

    def populate(self) -> None:
        api = self.cluster.api()
        limits = {"running": 8, "cpu": 8, "memory": "8GiB", "queued": 1000, "storage": "1GiB", "logs": "1GiB"}
        api.call("PUT", f"/v1/projects/{TEAM}", {"weight": 2, "limits": {**limits, "requests": 1000}})
        api.call("PUT", "/v1/queues/ci", {"memory": "reserve", "isolation": ["process", "image"]})
        api.call("PUT", "/v1/cluster/settings", {"upgradeAfter": "never"})
        script = "mkdir -p cache; echo cached > cache/file; echo kept > output"
        api.run({"command": ["sh", "-c", script], "project": TEAM, "caches": [CACHE], "outputs": ["output"]})
        self.use_device()
        self.notes["image"] = push_image(api, f"{TEAM}/app", "1")
        name = {"space": "notes", "project": TEAM, "name": "größe", "content": "blob", "attributes": {"by": "hand"}}
        api.call("POST", "/v1/names", {**name, "digest": f"sha256:{api.put_blob(b'named')}", "ttl": "90d"})
        api.submit(
            {
                "command": ["never", "started"],
                "notBefore": "2090-01-01T00:00:00Z",
                "project": TEAM,
                "queue": "ci",
                "image": {"name": f"{TEAM}/app:1", "entrypoint": [""], "user": "1000"},
                "services": [{"image": f"{TEAM}/app:1", "alias": "database", "env": {"A": "1"}}],
                "network": "none",
                "limits": {"memory": "256MiB", "cpu": 2, "processes": 100},
                "inputs": {"folders": ["empty"], "writable": True},
                "commandLine": True,
            }
        )

    def read_state(self) -> Reads:
        api = self.cluster.api()
        # Logs count once they are archived, which takes its time.
        projects = [{**one, "stored": {"files": one["stored"]["files"]}} for one in api.all("/v1/projects")]
        reads = {"/v1/projects": without([one for one in projects if one["name"] != AWAY], "used", "share")}
        for path in (f"/v1/names?space={space}&project={TEAM}" for space in ("cache", "notes")):
            reads[path] = without(api.all(path), "usedAt", "expiresAt")
        return reads

    def read_content(self, state: Reads) -> Reads:
        return {path: self.cluster.api().digest(path) for path in self.notes["image"]}

    def resume(self) -> None:
        api = self.cluster.api(1)
        job = api.submit({"command": ["cat", "cache/file"], "project": TEAM, "caches": [CACHE]})
        self.expect("the cache of a job", ["succeeded", "cached\n"], api.outcome(job["id"]))
        self.expect("a job with a device", ["succeeded", "emulator-5554\n"], self.use_device())
        tags = push_image(api, f"{TEAM}/app", "2")[0]
        self.expect("the tags of an image", ["1", "2"], api.get(tags)["tags"])

    def adapt_to_restore(self, state: Reads) -> None:
        # The backup has no content, so none is listed or charged.
        for project in state["/v1/projects"]:
            project["stored"]["files"] = 0
        for space in ("cache", "notes"):
            state[f"/v1/names?space={space}&project={TEAM}"] = []

    def use_device(self) -> list[str]:
        api = self.cluster.api()
        spec = {"command": ["printenv", "SERIAL"], "resources": {"custom": {"android": 1, "license": 2}}}
        return api.outcome(api.submit({**spec, "infeasible": "refuse"})["id"])


class CommandLineData(Workload):
    """What only the command line can read: folders under a key, pipelines and the history of tests."""

    @cached_property
    def project(self) -> CommandLine:
        return self.cluster.command_line().in_repository(f"app-{self.cluster.name}", PROJECT_FILES)

    def populate(self) -> None:
        self.project.run("cache", "put", "by-hand", "folder", "--ttl", "90d")
        self.notes["pipeline"] = self.project.json("pipeline", "run", "--no-images")[-1]["pipeline"]["id"]
        self.project.run("tests", "import", "junit.xml", "--suite", "app")

    def read_content(self, state: Reads) -> Reads:
        commands = [
            f"pipeline status {self.notes['pipeline']}",
            "tests slowest --suite app",
            "tests history broken --suite app",
        ]
        # The reason why a pipeline has a job is only wording.
        return {f"quorate {one}": without(self.project.json(*one.split()), "reason") for one in commands}

    def resume(self) -> None:
        restored = self.project.folder.with_name("restored-cache")
        self.project.run("cache", "get", "by-hand", "--output", restored)
        self.expect("a folder under a key", PROJECT_FILES["folder/file"], (restored / "file").read_text())
        _, deploy = self.project.json("pipeline", "play", "deploy", self.notes["pipeline"])[-1]["pipeline"]["jobs"]
        self.expect("a manual job with an old artifact", "succeeded", self.cluster.api().wait(deploy["id"])["state"])


class Access(Workload):
    """Grants, identities, the audit log, hosted runners and GitLab servers. They need a cluster with tokens."""

    HOSTED_LOG = ("before the stop\n", "after the start\n")

    def start_servers(self, stack: contextlib.ExitStack) -> None:
        self.gitlab = GitlabServer()
        stack.enter_context(self.gitlab.listening(self.cluster.host(9), 17850))

    def populate(self) -> None:
        api, notes = self.cluster.api(), self.notes
        grant = {"projects": [TEAM], "scopes": ["jobs:read", "jobs:write"], "queues": ["ci"], "priority": 60}
        grant["isolation"] = ["process"]
        notes["team"] = api.call("POST", "/v1/tokens", {"name": "team", "grants": [grant]})["token"]
        self.use_grants(notes["team"])
        provider, notes["identities"] = create_provider(TEAM, ["exchanged", "unused"])
        api.call("PUT", "/v1/identity-providers/ci", provider)
        notes["exchanged"] = self.exchange(notes["identities"][0])
        api.call("PUT", "/v1/cluster/settings", {"issuerUrl": "https://jobs.example"})
        runners = {"protocol": "gitlab", "labels": {"linux": "yes"}, "maxJobs": 2, "waitMs": 0}
        notes["fleet"] = api.call("POST", "/v1/tokens", {"name": "fleet", "runners": runners})["token"]
        self.run_hosted_job()
        job = {"project": AWAY, "queue": AWAY, "isolation": "process", "retry": {"max": 1, "on": ["failed"]}}
        api.call("PUT", "/v1/gitlab-connections/main", {"url": self.gitlab.url, "token": CONNECTION_TOKEN, "job": job})
        # The cluster stores where the log of the second attempt begins.
        self.gitlab.add_job(1, "false")
        self.gitlab.outcome(1)
        api.call("PUT", "/v1/gitlab-connections/refused", {"url": self.gitlab.url, "token": "glrt-revoked-token"})
        wait_until("a problem", lambda: any(one["problem"] for one in api.all("/v1/gitlab-connections")))

    def leave_unfinished(self) -> None:
        api = self.cluster.api()
        self.notes["hosted"] = self.start_hosted_job(queue=AWAY, project=AWAY)
        self.runner().send_log(self.notes["hosted"], self.HOSTED_LOG[0])
        # Since 0.4.0, a node asks for no job while the queue is paused.
        pause = partial(api.call, "PUT", f"/v1/queues/{AWAY}", {"paused": True})
        self.gitlab.add_job(2, "echo received $((6 * 7))", on_request=pause)
        wait_until("the job of the GitLab server", lambda: api.all(f"/v1/jobs?queue={AWAY}&state=queued"))
        self.notes["auditUntil"] = datetime.now(timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")

    def read_state(self) -> Reads:
        api = self.cluster.api()
        connections = without(api.all("/v1/gitlab-connections"), "state", "problem")
        hosted = [
            {key: one[key] for key in ("id", "labels", "hosted")} for one in api.all("/v1/runners") if "hosted" in one
        ]
        return {
            "/v1/audit": api.all(f"/v1/audit?limit=1000&until={self.notes['auditUntil']}"),
            "/v1/identity-providers": api.all("/v1/identity-providers"),
            "/v1/gitlab-connections": connections,
            "hosted runners": hosted,
        }

    def read_content(self, state: Reads) -> Reads:
        return {"/.well-known/jwks.json": self.cluster.api().get("/.well-known/jwks.json")}

    def finish_running(self) -> None:
        job, (before, after) = self.notes["hosted"], self.HOSTED_LOG
        self.runner().send_log(job, before + after, len(before))
        self.runner().succeed(job)
        self.expect("the job of a hosted runner", ["succeeded", before + after], self.cluster.api().outcome(job["job"]))

    def resume(self) -> None:
        self.check_tokens()
        self.expect(
            "an identity token that was exchanged", self.notes["exchanged"], self.exchange(self.notes["identities"][0])
        )
        self.expect("a new job of a hosted runner", ["succeeded", "hosted\n"], self.run_hosted_job())
        self.check_job_identity()
        self.cluster.api().call("PUT", f"/v1/queues/{AWAY}", {"paused": False})
        self.gitlab.add_job(3, "echo received $((6 * 7))")
        for number in (2, 3):
            state, log = self.gitlab.outcome(number)
            self.expect(f"GitLab job {number}", ["success", True], [state, "received 42" in log])

    def adapt_to_restore(self, state: Reads) -> None:
        del state["hosted runners"]
        # The jobs of a connection end, because its token cannot be decrypted any more.
        state["/v1/gitlab-connections"] = without(state["/v1/gitlab-connections"], "jobs")

    def adapt_to_complete_restore(self, state: Reads) -> None:
        self.adapt_to_restore(state)

    def resume_restored(self) -> None:
        self.check_tokens()

    def check_tokens(self) -> None:
        self.expect("a token with a grant", [201, 403, 403, 403], self.use_grants(self.notes["team"]))
        for token in (self.notes["exchanged"], self.exchange(self.notes["identities"][1])):
            self.expect("the token of an identity", [201, 201, 201, 403], self.use_grants(token))
        self.cluster.command_line().run("audit", "verify")

    def use_grants(self, token: str) -> list[int]:
        """Returns the status of a job within all limits, and those with another queue, priority and project."""
        api, statuses = self.cluster.api(1), []
        changes: list[Json] = [{}, {"queue": "default"}, {"priority": 61}, {"project": "other"}]
        for change in changes:
            spec = {"command": ["true"], "project": TEAM, "queue": "ci", "notBefore": "2090-01-01T00:00:00Z", **change}
            statuses.append(api.using(token).request("POST", "/v1/jobs", spec).status)
        return statuses

    def check_job_identity(self) -> None:
        api = self.cluster.api()
        command = ["sh", "-c", "quorate identity-token --audience vault > token"]
        job = api.run({"command": command, "commandLine": True, "outputs": ["token"]})["id"]
        token = api.request("GET", f"/v1/jobs/{job}/outputs/token").body.decode()
        key = self.notes["bytes"]["/.well-known/jwks.json"]["keys"][0]["kid"]
        expected = [{"kid": key}, {"iss": "https://jobs.example", "job_id": job}]
        self.expect("the identity of a job", expected, decode_token(token))

    def exchange(self, identity: str) -> str:
        return self.cluster.api(2).using(None).call("POST", "/v1/tokens/exchange", {"token": identity})["token"]

    def runner(self) -> GitlabRunner:
        return GitlabRunner(self.cluster.api(), self.notes["fleet"])

    def start_hosted_job(self, **fields: str) -> Json:
        job = self.cluster.api().submit({"command": ["true"], "constraints": [GitlabRunner.CONSTRAINT], **fields})
        return {"job": job["id"], **self.runner().request_job()}

    def run_hosted_job(self) -> list[str]:
        job = self.start_hosted_job()
        self.runner().send_log(job, "hosted\n")
        self.runner().succeed(job)
        return self.cluster.api().outcome(job["job"])


def workloads(cluster: Cluster) -> list[Workload]:
    return [Content(cluster), CommandLineData(cluster), *([Access(cluster)] if cluster.name == "three" else [])]
