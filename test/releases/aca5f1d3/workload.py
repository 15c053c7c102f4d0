"""The data that version 0.3.0 added: pipelines and test runs in the cluster, packs, machines, keys and backups."""

from __future__ import annotations

import contextlib
import hashlib
import json

from harness.nodes import Node
from harness.report import Json, wait_until, without
from harness.workload import Cluster, Reads, Workload

PIPELINE_FILES = {
    ".gitlab-ci.yml": """
check:
  stage: build
  script: [echo checked > result]
  artifacts: { paths: [result], reports: { junit: report.xml } }
publish:
  stage: test
  when: manual
  allow_failure: false
  script: [grep -x checked result, 'test "$ZONE/$OF_PROJECT/$OF_RUN" = east/project-secret/secret-of-run']
downstream:
  stage: deploy
  trigger: { include: downstream.yml, strategy: depend }
""",
    "downstream.yml": "last: { script: ['true'] }",
    "fails.yml": "broken: { script: ['false'] }",
    "private.yml": "OF_RUN: { value: secret-of-run, masked: true }",
    "report.xml": '<testsuite name="api"><testcase name="login"><failure message="denied"/></testcase></testsuite>',
    "tests/passes.sh": "true",
    "tests/fails.sh": "echo expected 2; false",
}
# Together they are large enough for a pack.
SMALL_FILES = {f"files/{n}": f"line of file {n:03}\n" * 250 for n in range(80)}
# The program of a pool. It only stores the request for a machine, whose worker the check starts later.
ENGINE = """
import json, pathlib, sys
folder, verb, request = pathlib.Path(sys.argv[1]), sys.argv[2], json.load(sys.stdin)
if verb == "list":
    names = [file.name for file in folder.glob(request["cluster"] + "/*")]
    print(json.dumps({"machines": [{"id": name, "name": name, "state": "running"} for name in names]}))
    sys.exit()
file = folder / request["cluster"] / request["name"]
file.parent.mkdir(parents=True, exist_ok=True)
file.write_text(json.dumps(request)) if verb == "start" else file.unlink(missing_ok=True)
print("{}")
"""


class Pipelines(Workload):
    """Pipelines that the cluster advances, their settings, and test runs."""

    PROJECT = "shop"

    def populate(self) -> None:
        api, project = self.cluster.api(), ["--project", self.PROJECT]
        repository = self.cluster.command_line().in_repository(f"shop-{self.cluster.name}", PIPELINE_FILES)
        variables = [
            {"key": "ZONE", "value": "east"},
            {"key": "OF_PROJECT", "value": "project-secret", "private": True},
        ]
        api.call("PATCH", "/v1/pipeline-settings", {"project": self.PROJECT, "setVariables": variables})
        self.notes["pipelines"] = {}
        for status, flags in (("manual", ["--variables-file", "private.yml"]), ("failed", ["--file", "fails.yml"])):
            pipeline = repository.run("pipeline", "run", "--no-images", "--detach", *project, *flags).strip()
            self.notes["pipelines"][status] = pipeline
            self.wait_for(pipeline, status)
        repository.run("test", *project, "--workers", 1, "--list", "ls tests/*.sh", "--", "sh", "{test}", code=1)
        wait_until("two test runs", lambda: len(api.all(f"/v1/test-runs?project={self.PROJECT}&state=failed")) == 2)

    def read_state(self) -> Reads:
        api, settings = self.cluster.api(), f"/v1/pipeline-settings?project={self.PROJECT}"
        paths = [f"/v1/{kind}/{one['id']}" for kind in ("pipelines", "test-runs") for one in api.all(f"/v1/{kind}")]
        return {path: api.get(path) for path in [*paths, settings]}

    def read_content(self, state: Reads) -> Reads:
        api, reads = self.cluster.api(), {}
        for path, value in state.items():
            if path.startswith("/v1/pipelines/"):
                reads[f"{path}/jobs"] = api.get(f"{path}/jobs")
            elif path.startswith("/v1/test-runs/"):
                reads[f"{path}/cases"] = api.get(f"{path}/cases")
                reads |= {f"{path}/files/{name}": api.digest(f"{path}/files/{name}") for name in value["reports"]}
        return reads

    def resume(self) -> None:
        api, pipelines = self.cluster.api(1), self.notes["pipelines"]
        api.call("POST", f"/v1/pipelines/{pipelines['manual']}/play", {"job": "publish"})
        self.expect("a pipeline that waited", "success", self.wait_for(pipelines["manual"], "success", "failed"))
        [job] = api.call("POST", f"/v1/pipelines/{pipelines['failed']}/retry", {})["jobs"]
        self.expect("the retry of a pipeline", {"name": "broken"}, job)
        self.wait_for(pipelines["failed"], "failed")

    def adapt_to_restore(self, state: Reads) -> None:
        # The backup has no plans, results or secrets. A pipeline without its plan is cancelled.
        manual = self.notes["pipelines"]["manual"]
        for path, value in state.items():
            if path.startswith(("/v1/pipelines/", "/v1/test-runs/")):
                state[path] = without(value, "index", "problem", "bytes", "reports")
        state[f"/v1/pipelines/{manual}"] = {"status": "canceled"}
        group = state[f"/v1/groups/{manual}"] = {"id": manual, "state": "finished"}
        state["/v1/groups"] = [group if one["id"] == manual else one for one in state["/v1/groups"]]
        state[f"/v1/pipeline-settings?project={self.PROJECT}"]["variables"][0]["state"] = "lost"

    def use_restored_content(self) -> None:
        self.resume()

    def wait_for(self, pipeline: str, *statuses: str) -> str:
        def reached() -> str | None:
            status = self.cluster.api().get(f"/v1/pipelines/{pipeline}")["status"]
            return status if status in statuses else None

        return wait_until(f"the status {' or '.join(statuses)} of a pipeline", reached)


class Files(Workload):
    """A pack of small blobs, the new fields of jobs, and the lines of a log."""

    def populate(self) -> None:
        api = self.cluster.api()
        folder = self.cluster.command_line().in_repository(f"small-{self.cluster.name}", SMALL_FILES)
        flags = ["--input", "files", "--access", "project", "--cancel-grace-period", "20s"]
        job = api.wait(folder.run("submit", *flags, "--", "sh", "-c", "cat * | uniq").strip())
        assert list(self.cluster.nodes[0].data.glob("blobs/packs/*")), "the files were not stored in a pack"
        self.notes["packed"] = {"job": job["id"], "inputs": job["spec"]["inputs"], "log": api.log(job["id"])}
        api.run({"command": ["true"], "avoidRunners": [job["attempts"][0]["runner"]]})
        api.call("DELETE", f"/v1/jobs/{api.run({'command': ['echo', 'deleted']})['id']}")

    def read_content(self, state: Reads) -> Reads:
        api, log = self.cluster.api(), f"/v1/jobs/{self.notes['packed']['job']}/logs"
        hashes = [hashlib.sha256(text.encode()).hexdigest() for text in list(SMALL_FILES.values())[::20]]
        reads = {path: api.digest(path) for path in (f"/v1/blobs/sha256/{one}" for one in hashes)}
        return reads | {path: api.get(path) for path in (f"{log}/outline", f"{log}/lines?from=40&limit=2")}

    def resume(self) -> None:
        api, packed = self.cluster.api(2), self.notes["packed"]
        job = api.submit({"command": ["sh", "-c", "cat * | uniq"], "inputs": packed["inputs"]})
        self.expect("a job with inputs from a pack", ["succeeded", packed["log"]], api.outcome(job["id"]))

    def use_restored_content(self) -> None:
        self.resume()


class Machines(Workload):
    """A worker that is restarted, and a machine of a pool that has not joined yet. Each serves its own project."""

    def start_servers(self, stack: contextlib.ExitStack) -> None:
        self.stack = stack

    def node_flags(self) -> list[str]:
        command = ["python3", "-c", ENGINE, str(self.cluster.folder / "engine")]
        return ["--engines", json.dumps({"stored": {"kind": "command", "command": command}})]

    def populate(self) -> None:
        api = self.cluster.api()
        terms = {"pool": "static", "projects": ["static"], "uses": 5}
        self.notes["workers"] = api.call("POST", "/v1/tokens", {"name": "static", "workers": terms})["token"]
        worker = self.start_worker("worker", "--token", self.notes["workers"], "--name", "first", "--keep-jobs")
        self.notes["worker"] = self.run_in("static", "mkdir -p cache; echo on a worker > cache/file")
        worker.stop()
        worker.kill()
        # The explanations of waiting jobs would otherwise change during a check.
        wait_until("the loss of the worker", lambda: api.all("/v1/runners?pool=static")[0]["state"] == "lost")

        pool = {"driver": {"kind": "command", "engine": "stored", "parameters": {"size": "s"}}, "max": 1}
        pool |= {"machine": {"cpu": 1, "memory": "1GiB"}, "startTimeout": "1d"}
        api.call("PUT", "/v1/pools/managed", {**pool, "projects": ["managed"], "min": 1})
        wait_until("a machine", lambda: api.get("/v1/pools/managed")["machines"].get("starting"))
        self.notes["files"] = [*self.notes.get("files", []), "worker", "engine"]

    def read_state(self) -> Reads:
        api = self.cluster.api()
        workers = [{key: one[key] for key in ("id", "labels", "worker")} for one in api.all("/v1/runners?pool=static")]
        return {
            "workers": workers,
            "/v1/pools/managed": without(api.get("/v1/pools/managed"), "manager", "machineHours", "projectHours"),
            "/v1/pools/managed/machines": api.all("/v1/pools/managed/machines"),
        }

    def resume(self) -> None:
        worker = self.start_worker("worker", "--name", "first")
        self.expect("a restarted worker", self.notes["worker"], self.run_in("static", "grep worker cache/file"))
        worker.kill()
        [file] = self.cluster.folder.glob("engine/*/*")
        request = json.loads(file.read_text())
        worker = self.start_worker("machine", *request["workerArguments"], "--token", request["token"])
        runner = self.run_in("managed", "true")
        machines = self.cluster.api().all("/v1/pools/managed/machines")
        self.expect("a machine that joins late", [{"name": request["name"], "worker": runner}], machines)
        worker.kill()

    def adapt_to_complete_restore(self, state: Reads) -> None:
        state["/v1/tokens"] = without(state["/v1/tokens"], "present")
        state["workers"] = state["/v1/pools/managed/machines"] = []
        state["/v1/pools/managed"] = {"state": "paused", "settings": state["/v1/pools/managed"]["settings"]}

    def use_restored_content(self) -> None:
        self.start_worker("new-worker", "--token", self.notes["workers"])
        self.run_in("static", "grep worker cache/file")

    def start_worker(self, folder: str, *flags: str) -> Node:
        cluster = self.cluster
        flags = ("--url", cluster.api().url, "--cpu", "1", "--isolation", "process", *flags)
        worker = Node(cluster.folder / folder, "worker", flags, cluster.env, program=cluster.program).start()
        self.stack.callback(worker.kill)
        return worker

    def run_in(self, pool: str, script: str) -> str:
        """Returns the runner."""
        spec: Json = {"command": ["sh", "-c", script], "project": pool, "constraints": [f"pool == {pool}"]}
        job = self.cluster.api().run({**spec, "caches": [{"key": "kept", "path": "cache"}]})
        self.expect(f"a job in the pool {pool}", "succeeded", job["state"])
        return job["attempts"][-1]["runner"]


class KeysAndBackups(Workload):
    """A replaced token, a replaced cluster key, and two complete backups, of which the schedule makes the first."""

    def populate(self) -> None:
        api, folder = self.cluster.api(), self.cluster.folder
        token = api.call("POST", "/v1/tokens", {"name": "replaced", "scopes": ["jobs:read"]})
        self.notes["rotated"] = [token["token"], api.call("POST", f"/v1/tokens/{token['id']}/rotate", {})["token"]]
        self.notes["keyId"] = api.call("POST", "/v1/cluster/rotate-key")["keyId"]
        (folder / "passphrase").write_text("protects the secrets of these backups")
        self.notes["files"] = [*self.notes.get("files", []), "backups", "passphrase"]
        self.notes["completeBackup"] = ["backups", "--passphrase-file", "passphrase"]
        self.back_up("schedule", "set", "--cron", "0 0 29 2 *", "--keep", "3")

    def before_stop(self) -> None:
        self.back_up("--full")

    def read_state(self) -> Reads:
        return {"/v1/cluster/backup-schedule": self.cluster.api().get("/v1/cluster/backup-schedule")}

    def resume(self) -> None:
        self.resume_restored()
        rotated = self.cluster.api(1).call("POST", "/v1/cluster/rotate-key")
        self.expect("another rotation", [True, 3], [rotated["keyId"] != self.notes["keyId"], len(rotated["members"])])
        self.back_up("--full")

    def adapt_to_complete_restore(self, state: Reads) -> None:
        schedule = state["/v1/cluster/backup-schedule"]
        state["/v1/cluster/backup-schedule"] = {"state": "paused", **{key: schedule[key] for key in ("cron", "keep")}}

    def resume_restored(self) -> None:
        statuses = [self.cluster.api().using(one).request("GET", "/v1/jobs").status for one in self.notes["rotated"]]
        self.expect("a replaced token and its successor", [401, 200], statuses)

    def back_up(self, *args: str) -> None:
        folder = self.cluster.folder
        self.cluster.command_line().run("backup", *args, folder / "backups", "--passphrase-file", folder / "passphrase")


def workloads(cluster: Cluster) -> list[Workload]:
    with_tokens = [Machines(cluster), KeysAndBackups(cluster)] if cluster.name == "three" else []
    return [Pipelines(cluster), Files(cluster), *with_tokens]
