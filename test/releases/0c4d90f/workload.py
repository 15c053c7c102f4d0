"""Jobs, groups, queues, schedules, secrets, tokens, blobs, actions and builds: the data that version 0.1.0 has.

The data of 0c4d90f itself is older than the recording steps below, and contains more kinds of jobs.
"""

from __future__ import annotations

import hashlib
import json
import os
from datetime import datetime
from urllib.parse import quote

from harness import bazel
from harness.api import FINAL_STATES, digest_of
from harness.report import Json, wait_until, without
from harness.workload import AWAY, Cluster, Reads, Workload

SECRET_VALUE = "a value that is long enough"
NDJSON = "application/x-ndjson"


class Jobs(Workload):
    def node_flags(self) -> list[str]:
        return ["--cpu", "4", "--memory", "4GiB"]

    def populate(self) -> None:
        api = self.cluster.api()
        self.notes |= {"away": [], "paused": None, "known": {}}
        self.notes["blobs"] = [api.put_blob(data) for data in (b"", b"small", b"a file of its own\n" * 20_000)]
        action = bazel.execute(self.cluster.nodes[0], "echo built > out.txt", "out.txt")
        self.notes["actions"] = {action: bazel.action_result(self.cluster.nodes[0], action)}
        bazel.publish_build(self.cluster.nodes[0])
        self.populate_jobs(self.notes["known"])
        self.populate_schedules(self.notes["known"])
        if api.token:
            reader, revoked = (api.call("POST", "/v1/tokens", {"name": n, "scopes": ["jobs:read"]}) for n in "ab")
            api.call("DELETE", f"/v1/tokens/{revoked['id']}")
            self.notes |= {"reader": reader["token"], "revoked": revoked["token"]}

    def populate_jobs(self, known: Json) -> None:
        api = self.cluster.api()
        api.call("POST", "/v1/secrets", {"name": "NPM_TOKEN", "value": SECRET_VALUE})
        text = hashlib.sha256(SECRET_VALUE.encode()).hexdigest() + "\nout of a\n"
        left = api.run({"command": ["sh", "-c", "mkdir dist; echo out of a > dist/a.txt"], "outputs": ["dist"]})
        failed = api.run({"command": ["sh", "-c", "echo no >&2; exit 3"], "retry": {"max": 1, "on": ["failed"]}})
        api.run({"command": ["sleep", "600"], "timeout": "200ms"})
        known |= {"secret": "NPM_TOKEN", "newText": text, "left": left["id"]}
        known |= {"retry": failed["id"], "retryAttempts": len(failed["attempts"])}

        spec = {"command": ["echo", "grüße"], "name": "Prüfung 試験 🚀", "project": "web", "labels": {"team": "größe"}}
        group = {"name": "open", "labels": {"kind": "open"}, "maxRunning": 1}
        job = api.wait(api.submit(spec, "key-job")["id"])["id"]
        known["group"] = api.call("POST", "/v1/groups", group, {"idempotency-key": "key-group"})["id"]
        known["keys"] = [["/v1/jobs", "key-job", spec, job], ["/v1/groups", "key-group", group, known["group"]]]
        lines = [{"ref": "first", "command": ["echo", "first"]}, {"command": ["true"], "dependsOn": [{"ref": "first"}]}]
        known["batch"] = {"key": "key-batch", "body": "\n".join(map(json.dumps, lines))}
        known["batch"]["ids"] = [api.wait(line["id"])["id"] for line in self.submit_batch(known["batch"])]

    def populate_schedules(self, known: Json) -> None:
        api = self.cluster.api()
        api.call("POST", "/v1/schedules", {"name": "leap-day", "cron": "0 0 29 2 *", "spec": {"command": ["true"]}})
        job = api.wait(self.trigger("leap-day", "key-trigger"))["id"]
        known |= {"schedule": "leap-day", "trigger": ["leap-day", "key-trigger", job]}

    def leave_unfinished(self) -> None:
        api, queue = self.cluster.api(), {}
        if len(self.cluster.nodes) == 1:
            script = "echo before the stop; until [ -e go ]; do sleep 0.1; done; echo while no node ran"
            job = api.submit({"command": ["sh", "-c", script], "queue": AWAY, "project": AWAY, "retry": "never"})["id"]
            api.wait_for_start(job)
            self.notes["away"].append([job, "before the stop\nwhile no node ran\n"])
        else:
            api.call("PUT", "/v1/queues/later", {"paused": True, "weight": 2})
            self.notes["paused"] = queue["queue"] = "later"
        self.notes["drained"] = self.cluster.nodes[-1].meta()["nodeId"]
        api.call("POST", f"/v1/runners/{self.notes['drained']}/drain")
        first = api.submit({"command": ["echo", "queued"], **queue})["id"]
        second = api.submit({"command": ["echo", "waiting"], "dependsOn": [{"job": first}]})["id"]
        self.notes["goesOn"] = [[first, "queued\n"], [second, "waiting\n"]]

    def after_stop(self) -> None:
        if len(self.cluster.nodes) > 1:
            self.notes["sample"] = [path for path, value in self.notes["bytes"].items() if "sha256" in value][::2]
            return
        attempt = self.cluster.nodes[0].data / f"runner/attempts/{self.notes['away'][0][0]}-1"
        (attempt / "work/go").touch()
        wait_until("the runner to store the outcome", lambda: list(attempt.glob("outcome*")))

    def read_state(self) -> Reads:
        api = self.cluster.api()
        reads = self.read_jobs()
        for path, key in (("groups", "id"), ("queues", "name"), ("schedules", "name"), ("invocations", "id")):
            # What a queue uses depends on the jobs that were running.
            ignored = ("used", "share") if path == "queues" else ()
            items = [one for one in api.all(f"/v1/{path}") if one[key] != AWAY]
            reads[f"/v1/{path}"] = without(items, *ignored)
            for one in items:
                reads[f"/v1/{path}/{quote(one[key])}"] = without(api.get(f"/v1/{path}/{quote(one[key])}"), *ignored)
        # The API does not specify the order of tokens.
        reads["/v1/tokens"] = sorted(api.all("/v1/tokens"), key=lambda token: token["id"])
        reads["/v1/secrets"] = api.all("/v1/secrets")
        stats = api.get("/v1/stats")
        reads["/v1/stats"] = {
            "totals": {"submitted": stats["totals"]["submitted"]},
            "oldestQueued": stats["oldestQueued"],
        }
        return reads

    def read_jobs(self) -> Reads:
        """Reads each job, and the list of jobs with each filter that matches one."""
        api = self.cluster.api()

        def listed(path: str) -> list[Json]:
            return [job for job in api.all(path) if job["queue"] != AWAY]

        jobs = listed("/v1/jobs?limit=1000")
        reads, filters = {"/v1/jobs": [job["id"] for job in jobs]}, set()
        for job in jobs:
            path = f"/v1/jobs/{job['id']}"
            reads[path] = api.get(path)
            if job["state"] not in FINAL_STATES:
                reads[f"{path}/explain"] = _stable_part(api.get(f"{path}/explain"))
            filters |= {(name, job[name]) for name in ("state", "queue", "project", "group", "parent")}
            filters |= {("name", job["spec"].get("name")), ("schedule", (job["schedule"] or {}).get("name"))}
            filters |= {("label", f"{name}={value}") for name, value in job["spec"].get("labels", {}).items()}
        for path in (f"/v1/jobs?{name}={quote(value)}" for name, value in filters if value):
            reads[path] = [job["id"] for job in listed(path)]
        return reads

    def read_content(self, state: Reads) -> Reads:
        api, reads = self.cluster.api(), {}
        paths = [f"/v1/blobs/sha256/{sha256}" for sha256 in self.notes["blobs"]]
        paths += [f"/v1/invocations/{build['id']}/events" for build in state["/v1/invocations"]]
        for job in (f"/v1/jobs/{one}" for one in state["/v1/jobs"]):
            # The log of a lost attempt exists only on its own machine, which deletes it after a week.
            for attempt in (one["attempt"] for one in state[job]["attempts"] if one["state"] != "lost"):
                paths += [f"{job}/logs?stream={stream}&attempt={attempt}" for stream in ("stdout", "stderr")]
            if any(attempt["outputs"] for attempt in state[job]["attempts"]):
                outputs = reads[f"{job}/outputs"] = api.get(f"{job}/outputs")
                paths += [f"{job}/outputs/{quote(one['path'])}" for one in outputs["items"] if one["kind"] == "file"]
        return reads | {path: api.digest(path) for path in paths}

    def finish_running(self) -> None:
        api = self.cluster.api()
        for job, text in self.notes["away"]:
            actual = [*api.outcome(job), len(api.wait(job)["attempts"])]
            self.expect("a job that ended while no node ran", ["succeeded", text, 1], actual)

    def resume(self) -> None:
        for action, result in self.notes["actions"].items():
            self.expect(f"the action {action}", result, bazel.action_result(self.cluster.nodes[-1], action))
        if len(self.cluster.nodes) > 1:
            self.check_other_nodes()
        self.cluster.api(2).call("POST", f"/v1/runners/{self.notes['drained']}/undrain")
        self.run_queued_jobs()
        self.repeat_requests(self.notes["known"])
        self.do_new_work(self.notes["known"])

    def check_other_nodes(self) -> None:
        for api in (self.cluster.api(1), self.cluster.api(2)):
            jobs = [job["id"] for job in api.all("/v1/jobs?limit=1000&consistency=stale") if job["queue"] != AWAY]
            self.expect("the jobs of another node", self.notes["reads"]["/v1/jobs"], jobs)
            for path in self.notes["sample"]:
                self.expect(f"{path} at another node", self.notes["bytes"][path], api.digest(path))
        reader, revoked = api.using(self.notes["reader"]), api.using(self.notes["revoked"])
        self.expect("a token that may read", 200, reader.request("GET", "/v1/jobs").status)
        self.expect("a token that may not write", 403, reader.request("POST", "/v1/jobs", {"command": ["true"]}).status)
        self.expect("a revoked token", 401, revoked.request("GET", "/v1/jobs").status)

    def run_queued_jobs(self) -> None:
        if self.notes["paused"]:
            self.cluster.api(1).call("PUT", f"/v1/queues/{quote(self.notes['paused'])}", {"paused": False})
        for job, text in self.notes["goesOn"]:
            self.expect(f"the queued job {job}", ["succeeded", text], self.cluster.api(2).outcome(job))

    def repeat_requests(self, known: Json) -> None:
        api = self.cluster.api(1)
        for path, key, body, created in known["keys"]:
            again = api.request("POST", path, body, {"idempotency-key": key})
            self.expect(f"the key {key} of {path}", [200, {"id": created}], [again.status, again.json()])
        other = api.request("POST", "/v1/jobs", {"command": ["other"]}, {"idempotency-key": known["keys"][0][1]})
        self.expect("another body under a key", [409, {"code": "idempotencyConflict"}], [other.status, other.json()])
        batch = known["batch"]
        self.expect("a batch under its key", [{"id": job} for job in batch["ids"]], self.submit_batch(batch))
        schedule, key, job = known["trigger"]
        self.expect("a trigger under its key", job, self.trigger(schedule, key))

    def do_new_work(self, known: Json) -> None:
        api = self.cluster.api(1)
        job = api.submit(
            {
                "command": [
                    "sh",
                    "-c",
                    f'printf %s "${known["secret"]}" | sha256sum | cut -c1-64; cat before/dist/a.txt',
                ],
                "secrets": [known["secret"]],
                "inputs": {"outputsOf": [{"job": known["left"], "at": "before"}]},
                "dependsOn": [{"job": known["left"]}],
            }
        )
        submitted = datetime.fromisoformat(job["submittedAt"].replace("Z", "+00:00")).timestamp()
        self.expect("the clock was set back", True, abs(submitted - self.notes["stoppedAt"] / 1000) < 3600)
        self.expect("a job with an old secret and output", ["succeeded", known["newText"]], api.outcome(job["id"]))

        api.call("POST", f"/v1/jobs/{known['retry']}/retry")
        retried = api.wait(known["retry"])
        self.expect("a retry", ["failed", known["retryAttempts"] + 1], [retried["state"], len(retried["attempts"])])
        self.expect("a triggered schedule", "succeeded", api.wait(self.trigger(known["schedule"], "new"))["state"])

        group = f"/v1/groups/{known['group']}"
        api.wait(api.call("POST", f"{group}/jobs", {"command": ["true"]})["id"])
        api.call("POST", f"{group}/cancel")
        self.expect("a group that was open", "finished", api.get(f"{group}/wait?timeout=30s")["state"])
        data = os.urandom(300_000)
        self.expect("a new blob", digest_of(data), api.digest(f"/v1/blobs/sha256/{api.put_blob(data)}"))

    def adapt_to_restore(self, state: Reads) -> None:
        for secret in state["/v1/secrets"]:
            secret["state"] = "lost"
            del secret["changedAt"]
        self.forget_runners(state)

    def adapt_to_complete_restore(self, state: Reads) -> None:
        # No record refers to these blobs.
        for sha256 in self.notes["blobs"]:
            del self.notes["bytes"][f"/v1/blobs/sha256/{sha256}"]
        self.forget_runners(state)

    def forget_runners(self, state: Reads) -> None:
        for path, explanation in state.items():
            if path.endswith("/explain"):
                # They describe the runners, which are not the same after a restore.
                explanation.pop("reasons", None)

    def resume_restored(self) -> None:
        self.run_queued_jobs()
        self.expect("a job after a restore", "succeeded", self.cluster.api().run({"command": ["true"]})["state"])

    def submit_batch(self, batch: Json) -> list[Json]:
        headers = {"content-type": NDJSON, "idempotency-key": batch["key"]}
        response = self.cluster.api(1).request("POST", "/v1/jobs/batch", batch["body"].encode(), headers)
        return [json.loads(line) for line in response.body.splitlines()]

    def trigger(self, schedule: str, key: str) -> str:
        path = f"/v1/schedules/{schedule}/trigger"
        return self.cluster.api(1).call("POST", path, None, {"idempotency-key": key})["job"]


def _stable_part(explanation: Json) -> Json:
    stable = {key: explanation[key] for key in ("state", "why", "missing", "until", "reason") if key in explanation}
    if "reasons" in explanation:
        stable["reasons"] = [{"kind": one["kind"]} for one in explanation["reasons"]]
    return stable


def workloads(cluster: Cluster) -> list[Workload]:
    return [Jobs(cluster)]
