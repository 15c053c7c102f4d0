"""The data that version 0.4.0 added: protected refs, resident caches, short logs, privileges and versions of settings.

Only log.zst has the permits of removed runners, which last a few seconds, and the options of backups to S3.
"""

from __future__ import annotations

import shutil
import subprocess
import time

from harness.registry import push_image
from harness.report import Json, wait_until, without
from harness.workload import Cluster, Reads, Workload

PIPELINE_FILES = {
    ".gitlab-ci.yml": """
default:
  cache: { key: build, paths: [cached] }
build:
  stage: build
  script:
    - mkdir cached built
    - echo "$CI_COMMIT_REF_NAME" | tee cached/file built/file
    - chmod 750 cached/file built/file
    - touch -d @1500000000 cached/file built/file
    - python3 rights.py
  artifacts: { paths: [built] }
inspect:
  stage: deploy
  when: manual
  manual_confirmation: Inspect the files?
  script:
    - echo "files $(cat cached/file built/file | xargs) $(stat -c '%a %Y' cached/file built/file | xargs)"
    - python3 rights.py
""",
    "folder/file": "for protected refs\n",
    # Prints whether the job may push the tag of its ref, replace that of main, and read a protected cache.
    "rights.py": """
import json, os, urllib.error, urllib.request

def request(method, path, body=None):
    headers = {"authorization": "Bearer " + os.environ["QUORATE_TOKEN"]}
    headers["content-type"] = "application/vnd.oci.image.manifest.v1+json"
    try:
        return urllib.request.urlopen(urllib.request.Request(os.environ["QUORATE_URL"] + path, body, headers, method=method))
    except urllib.error.HTTPError as error:
        return error

manifest = json.load(request("GET", "/v2/refs/app/manifests/base"))
changed = json.dumps({**manifest, "annotations": {"job": os.environ["QUORATE_JOB_ID"]}}).encode()
answers = [request("PUT", "/v2/refs/app/manifests/" + tag, changed) for tag in (os.environ["CI_COMMIT_REF_NAME"], "main")]
answers.append(request("GET", "/v1/names/find?space=cache&project=refs&name=tools%20(protected)"))
print("rights", *(answer.status < 300 for answer in answers))
""",
}


class ProtectedRefs(Workload):
    """Numbered pipelines of a protected and an unprotected ref, with their images, caches and artifacts."""

    PROJECT = "refs"
    REFS = ("main", "topic")

    def populate(self) -> None:
        api, project = self.cluster.api(), ["--project", self.PROJECT]
        repository = self.cluster.command_line().in_repository(f"refs-{self.cluster.name}", PIPELINE_FILES)
        subprocess.run(["git", "branch", "topic"], cwd=repository.folder, env=repository.env, check=True)
        push_image(api, f"{self.PROJECT}/app", "base")
        repository.run("cache", "put", "tools (protected)", "folder", *project)
        for ref in self.REFS:
            repository.run("pipeline", "run", "--no-images", "--ref", ref, *project)

    def read_content(self, state: Reads) -> Reads:
        api = self.cluster.api()
        paths = [f"/v1/names?space={space}&project={self.PROJECT}" for space in ("cache", "image")]
        reads = {path: without(api.all(path), "usedAt", "expiresAt") for path in paths}
        return reads | {path: api.digest(path) for path in (f"/v2/refs/app/manifests/{ref}" for ref in self.REFS)}

    def resume(self) -> None:
        api = self.cluster.api(1)
        for number, ref in enumerate(self.REFS, start=1):
            [pipeline] = api.all(f"/v1/pipelines?project={self.PROJECT}&number={number}")
            self.expect(f"pipeline {number}", {"ref": ref, "title": "first"}, pipeline)
            log = self.play(pipeline["id"], "inspect").splitlines()
            files = [line for line in log if line.startswith("files ")]
            self.expect(f"the cache and artifact of {ref}", [f"files {ref} {ref} 750 1500000000 750 1500000000"], files)
            rights = [line for line in log if line.startswith("rights ")]
            self.expect(f"the rights of {ref}", [f"rights True {ref == 'main'} {ref == 'main'}"], rights)
        created = api.call("POST", "/v1/pipelines", {"project": self.PROJECT, "record": pipeline["record"]})
        self.expect("the number of a new pipeline", len(self.REFS) + 1, created["number"])
        api.call("POST", f"/v1/pipelines/{created['id']}/cancel")

    def use_restored_content(self) -> None:
        self.resume()

    def play(self, pipeline: str, name: str) -> str:
        """Returns the log of the job."""
        api = self.cluster.api(1)

        def submitted() -> str | None:
            jobs = api.all(f"/v1/pipelines/{pipeline}/jobs")
            return next((job["job"] for job in jobs if job["name"] == name), None)

        api.call("POST", f"/v1/pipelines/{pipeline}/play", {"job": name})
        state, log = api.outcome(wait_until("a manual job", submitted))
        self.expect(f"the manual job {name}", "succeeded", state)
        return log


class ShortLogs(Workload):
    """A log that stays in its record, and one that moves from there to a blob. The oldest workload reads both."""

    def populate(self) -> None:
        api = self.cluster.api()
        self.notes["shortLog"] = api.run({"command": ["seq", "3"]})["id"]
        api.run({"command": ["seq", "600"]})

    def resume_restored(self) -> None:
        self.expect("a log in its record", "1\n2\n3\n", self.cluster.api().log(self.notes["shortLog"]))


class ResidentCache(Workload):
    """Each job counts up in a file. The folder does not grow, so the cluster stores only the first number."""

    USES = 3
    # A node discards the folder if its disk is nearly full, or if the machine seems to have booted after the last use.
    FREE_BYTES_NEEDED = 4 << 30
    UPTIME_NEEDED_SECONDS = 300

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        has_room = shutil.disk_usage(cluster.folder).free > self.FREE_BYTES_NEEDED
        self.must_be_kept = has_room and time.monotonic() > self.UPTIME_NEEDED_SECONDS

    def populate(self) -> None:
        counts = [self.count() for _ in range(self.USES)]
        assert counts[-1] == self.USES, "this machine does not keep resident caches"

    def resume(self) -> None:
        count, from_machine, from_cluster = self.count(), self.USES + 1, 2
        if self.must_be_kept or count != from_cluster:
            self.expect("the number in a resident cache", from_machine, count)

    def count(self) -> int:
        api = self.cluster.api()
        script = "mkdir -p kept; last=$(cat kept/count || echo 0); echo $((last + 1)) | tee kept/count"
        cache = {"key": "counter", "path": "kept", "mode": "resident"}
        return int(api.log(api.run({"command": ["sh", "-c", script], "project": "resident", "caches": [cache]})["id"]))


class Privileges(Workload):
    """A token, a job and a pool with privileged services. The job names an image that is only in the cluster."""

    IMAGE = "QUORATE_REGISTRY.invalid/refs/app:base"

    def node_flags(self) -> list[str]:
        return ["--engine", "local"]

    def populate(self) -> None:
        api = self.cluster.api()
        for name, extra in (("privileged", {"privileged": True}), ("unprivileged", {})):
            grant = {"projects": [ProtectedRefs.PROJECT], "scopes": ["jobs:read", "jobs:write"], **extra}
            self.notes[name] = api.call("POST", "/v1/tokens", {"name": name, "grants": [grant]})["token"]
        self.resume()
        machine = {"cpu": 1, "memory": "1024MiB", "isolation": ["sandbox", "image"], "privileged": True}
        pool = {"driver": {"kind": "local"}, "machine": machine, "max": 0, "idleTime": "120s"}
        api.call("PUT", "/v1/pools/privileged", pool)

    def read_state(self) -> Reads:
        pool = self.cluster.api().get("/v1/pools/privileged")
        return {"/v1/pools/privileged": {key: pool[key] for key in ("settings", "written")}}

    def resume(self) -> None:
        spec: Json = {"command": ["true"], "project": ProtectedRefs.PROJECT, "notBefore": "2090-01-01T00:00:00Z"}
        spec |= {"image": self.IMAGE, "services": [{"image": self.IMAGE, "privileged": True}]}
        callers = [self.cluster.api(1).using(self.notes[name]) for name in ("privileged", "unprivileged")]
        statuses = [api.request("POST", "/v1/jobs", spec).status for api in callers]
        self.expect("a privileged service with and without the grant", [201, 403], statuses)

    def resume_restored(self) -> None:
        self.resume()


class ConditionalChanges(Workload):
    """An index that was read before the stop allows one change afterwards."""

    PATHS = ("/v1/queues/versioned", "/v1/projects/versioned")

    def populate(self) -> None:
        api = self.cluster.api()
        for path in self.PATHS:
            api.call("PUT", f"{path}?ifIndex=0", {"weight": 2})
        self.notes["indexes"] = {path: api.get(path)["index"] for path in self.PATHS}

    def resume(self) -> None:
        api = self.cluster.api(2)
        for path, index in self.notes["indexes"].items():
            statuses = [api.request("PUT", f"{path}?ifIndex={index}", {"weight": weight}).status for weight in (3, 4)]
            self.expect(f"two changes of {path} with one index", [200, 409], statuses)


def workloads(cluster: Cluster) -> list[Workload]:
    common = [ProtectedRefs(cluster), ShortLogs(cluster), ConditionalChanges(cluster)]
    return [*common, Privileges(cluster) if cluster.name == "three" else ResidentCache(cluster)]
