"""The data that version 0.5.0 added: a bucket, leases, the build cache, replaced images and new fields of jobs.

Only log.zst has the renewed tokens of GitLab runners. No file has the overlays of kept inputs, which need a sandbox.
"""

from __future__ import annotations

import contextlib
from pathlib import Path

from harness import bucket
from harness.archives import pack_files
from harness.gitlab import CONNECTION_TOKEN, GitlabServer
from harness.registry import OCI, push_image
from harness.report import Json, wait_until, without
from harness.workload import Cluster, Reads, Workload

NEVER = "2090-01-01T00:00:00Z"
IMAGE = "QUORATE_REGISTRY.invalid/rolling/app:latest"
TURBOREPO_HEADERS = {"x-artifact-duration": "250", "x-artifact-tag": "signed"}
PIPELINE_FILES = {
    ".gitlab-ci.yml": """
release:
  when: manual
  allow_failure: false
  script: ['test "$APPROVED" = yes', 'test "$CI_PROJECT_DIR" -ef .', git diff --exit-code HEAD]
"""
}


class Leases(Workload):
    """A lease that is held and one that has expired, each with a job. The oldest workload reads the groups."""

    def populate(self) -> None:
        api = self.cluster.api()
        self.notes["leases"] = {}
        for state, lease in (("held", "1d"), ("expired", "5s")):
            group = api.call("POST", "/v1/groups", {"name": state, "lease": lease})["id"]
            api.submit({"command": ["true"], "group": group, "notBefore": NEVER})
            self.notes["leases"][state] = group
        expired = f"/v1/groups/{self.notes['leases']['expired']}"
        wait_until("the expiry of a lease", lambda: api.get(expired)["state"] == "finished")

    def resume(self) -> None:
        api, groups = self.cluster.api(1), self.notes["leases"]
        renewed = api.call("POST", f"/v1/groups/{groups['held']}/renew")
        self.expect("a renewed lease", {"state": "open", "lease": {"state": "held"}}, renewed)
        refusal = api.request("POST", f"/v1/groups/{groups['expired']}/renew").json()
        self.expect("the renewal of an expired lease", {"code": "leaseExpired"}, refusal)

    def resume_restored(self) -> None:
        self.resume()


class BuildCache(Workload):
    """An entry of Gradle, of Nx, which cannot be replaced, and of Turborepo, which has headers."""

    GRADLE, NX, TURBOREPO = (f"/cache/acme~web/{key}" for key in ("1f", "v1/cache/2e", "v8/artifacts/3d"))

    def populate(self) -> None:
        api = self.cluster.api()
        api.call("PUT", self.GRADLE, b"classes\n")
        api.call("PUT", self.NX, b"a bundle\n" * 40_000)
        api.call("PUT", self.TURBOREPO, b"a package\n", TURBOREPO_HEADERS)

    def read_content(self, state: Reads) -> Reads:
        return {path: self.cluster.api().digest(path) for path in (self.GRADLE, self.NX, self.TURBOREPO)}

    def resume(self) -> None:
        api = self.cluster.api(2)
        self.expect("the headers of Turborepo", TURBOREPO_HEADERS, api.request("GET", self.TURBOREPO).headers)
        self.expect("a second entry of Nx", 409, api.request("PUT", self.NX, b"another").status)

    def adapt_to_complete_restore(self, state: Reads) -> None:
        for path in (self.GRADLE, self.NX, self.TURBOREPO):
            self.notes["bytes"][path] = {"status": 404}


class ReplacedImage(Workload):
    """An image that has lost its only tag, in a project whose unused images expire."""

    TAG = "/v2/rolling/app/manifests/latest"

    def populate(self) -> None:
        api = self.cluster.api()
        api.call("PUT", "/v1/projects/rolling", {"imageTtl": "90d"})
        push_image(api, "rolling/app", "latest")
        self.notes["replacedImage"] = f"/v2/rolling/app/manifests/sha256:{api.digest(self.TAG)['sha256']}"
        successor = {**api.get(self.TAG), "annotations": {"version": "2"}}
        api.call("PUT", self.TAG, successor, {"content-type": OCI + "manifest.v1+json"})

    def read_content(self, state: Reads) -> Reads:
        api, names = self.cluster.api(), "/v1/names?space=image&project=rolling"
        manifests = {path: api.digest(path) for path in (self.TAG, self.notes["replacedImage"])}
        return {**manifests, names: without(api.all(names), "usedAt", "expiresAt")}


class JobFields(Workload):
    """Inputs from an archive, a cache with times and a device that its label selects. One job needs an image."""

    def node_flags(self) -> list[str]:
        return [flag for speed in ("slow", "fast") for flag in ("--device", f"probe,speed={speed},env.PROBE={speed}")]

    def populate(self) -> None:
        api = self.cluster.api()
        tree = api.call("POST", "/v1/trees", pack_files({"sources/app/main": "from an archive\n", "other": ""}))
        self.notes["subtree"] = {"rootDigest": tree["rootDigest"], "subtree": {"path": "sources", "at": "moved"}}
        self.run("mkdir timed; cp moved/app/main timed; chmod 640 timed/main; touch -d @1600000000 timed/main")
        spec: Json = {"command": ["true"], "notBefore": NEVER, "buildsFolder": True}
        spec |= {"image": IMAGE, "services": [{"image": IMAGE, "optional": True}], "project": "rolling"}
        api.submit({**spec, "helper": {"before": ["echo", "before"], "after": ["echo", "after"]}})

    def resume(self) -> None:
        outcome = self.run("cat moved/app/main; stat -c '%a %Y' timed/main; printenv PROBE")
        self.expect("a job with the new fields", ["succeeded", "from an archive\n640 1600000000\nfast\n"], outcome)

    def use_restored_content(self) -> None:
        self.resume()

    def run(self, script: str) -> list[str]:
        api = self.cluster.api()
        spec: Json = {"command": ["sh", "-c", f"{script}; touch result"], "inputs": self.notes["subtree"]}
        spec |= {"caches": [{"key": "timed", "path": "timed", "keepTimes": True}]}
        spec |= {"resources": {"custom": {"probe": 1}}, "constraints": ["speed == fast"]}
        return api.outcome(api.submit({**spec, "outputs": ["result"], "outputsRetention": "5d"})["id"])


class ResetManualJob(Workload):
    """A manual job that has failed, and that waits to be played again after a retry of its pipeline."""

    def populate(self) -> None:
        repository = self.cluster.command_line().in_repository(f"reset-{self.cluster.name}", PIPELINE_FILES)
        repository.run("pipeline", "run", "--no-images", "--project", "reset", "--play", "release", code=1)
        [pipeline] = self.cluster.api().all("/v1/pipelines?project=reset")
        self.notes["resetPipeline"] = f"/v1/pipelines/{pipeline['id']}"
        self.cluster.api().call("POST", f"{self.notes['resetPipeline']}/retry", {})
        self.wait_for("manual")

    def resume(self) -> None:
        play = {"job": "release", "variables": {"APPROVED": "yes"}}
        self.cluster.api(1).call("POST", f"{self.notes['resetPipeline']}/play", play)
        self.expect("a manual job that was reset", "success", self.wait_for("success", "failed"))

    def adapt_to_restore(self, state: Reads) -> None:
        # The backup has no plan, so the pipeline is cancelled.
        path = self.notes["resetPipeline"]
        group = {"id": path.rpartition("/")[2], "state": "finished"}
        state[path], state[f"/v1/groups/{group['id']}"] = {"status": "canceled"}, group
        state["/v1/groups"] = [group if one["id"] == group["id"] else one for one in state["/v1/groups"]]

    def use_restored_content(self) -> None:
        self.resume()

    def wait_for(self, *statuses: str) -> str:
        def reached() -> str | None:
            status = self.cluster.api().get(self.notes["resetPipeline"])["status"]
            return status if status in statuses else None

        return wait_until(f"the status {' or '.join(statuses)} of a pipeline", reached)


class DefaultImage(Workload):
    """A connection to a GitLab server without jobs. The workload of 0.2.0 reads it."""

    def start_servers(self, stack: contextlib.ExitStack) -> None:
        self.gitlab = GitlabServer()
        stack.enter_context(self.gitlab.listening(self.cluster.host(10), 17850))

    def populate(self) -> None:
        connection = {"url": self.gitlab.url, "token": CONNECTION_TOKEN, "defaultImage": IMAGE}
        self.cluster.api().call("PUT", "/v1/gitlab-connections/with-image", connection)


class ObjectStorage(Workload):
    """A bucket with all content of the cluster. Two blobs are only there: one in a pack, and one as its own object."""

    BLOBS = (b"in a pack\n" * 50_000, b"an object of its own\n" * 100_000)

    def start_servers(self, stack: contextlib.ExitStack) -> None:
        self.server = bucket.BucketServer(self.cluster.folder / "bucket")
        stack.enter_context(self.server.listening(self.cluster.host(11), 17850))
        self.recorded = self.objects_with_content()

    def populate(self) -> None:
        api = self.cluster.api()
        settings = {"address": bucket.ADDRESS, "credentials": self.server.credentials, "space": "2GiB"}
        api.call("PUT", "/v1/storage/bucket", settings)
        self.notes["files"] = [*self.notes.get("files", []), "bucket"]
        self.notes["onlyInBucket"] = [api.put_blob(data) for data in self.BLOBS]
        for sha256 in self.notes["onlyInBucket"]:
            name = {"space": "notes", "project": "bucket", "name": sha256, "content": "blob"}
            api.call("POST", "/v1/names", {**name, "digest": f"sha256:{sha256}"})
        bucket.wait_for_uploads(api)

    def after_stop(self) -> None:
        for sha256 in self.notes["onlyInBucket"]:
            copies = list(self.cluster.folder.glob(f"n?/blobs/sha256/*/{sha256}"))
            assert copies, "the blob has no file of its own"
            for copy in copies:
                copy.unlink()

    def read_content(self, state: Reads) -> Reads:
        api = self.cluster.api()
        blobs = {path: api.digest(path) for path in (f"/v1/blobs/sha256/{one}" for one in self.notes["onlyInBucket"])}
        details = api.get("/v1/storage").get("bucket", {}).get("details")
        return {**blobs, "the bucket": without(details, "blobs")}

    def resume(self) -> None:
        # The other workloads have stored new content by now.
        wait_until("an upload with the stored key", lambda: self.objects_with_content() - self.recorded)

    def objects_with_content(self) -> set[Path]:
        return set(self.server.folder.glob("*content*"))

    def adapt_to_complete_restore(self, state: Reads) -> None:
        # A restored cluster never uses the bucket of the original.
        self.notes["bytes"]["the bucket"] = None


def workloads(cluster: Cluster) -> list[Workload]:
    common = [Leases(cluster), BuildCache(cluster), ReplacedImage(cluster), JobFields(cluster), ResetManualJob(cluster)]
    return [*common, DefaultImage(cluster), ObjectStorage(cluster)] if cluster.name == "three" else common
