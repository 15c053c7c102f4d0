"""A program that uses the Python client of version 0.3.0. It prints what harness/library-program.mjs describes."""

import json
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, sys.argv[1])

import quorate


def expect(what: str, expected: object, actual: object) -> None:
    print(json.dumps({"what": what, "expected": expected, "actual": actual}))


def use_jobs_and_files(client: quorate.Client, folder: Path) -> None:
    (folder / "words").write_text("b\na\n")
    inputs = {"rootDigest": client.files.upload(folder, ignore=[".git"])}
    spec = {"command": ["sh", "-c", "sort words | tee sorted; exit 3"], "inputs": inputs, "outputs": ["sorted"]}
    job, stdout, stderr = client.jobs.run(spec)
    expect("jobs.run", [3, "a\nb\n", ""], [job["exitCode"], stdout, stderr])
    expect("jobs.logs", stdout, b"".join(chunk.data for chunk in client.jobs.logs(job["id"], follow=True)).decode())
    expect("files.outputs", [{"path": "sorted"}], list(client.files.outputs(job["id"])))
    expect("files.read", stdout, client.files.read(job["id"], "sorted").decode())
    client.files.download(job["id"], folder / "results")
    expect("files.download", stdout, (folder / "results/sorted").read_text())
    expect("files.get", "a blob", client.files.get(client.files.put(b"a blob")).decode())
    client.jobs.retry(job["id"])
    expect("jobs.wait", 2, len(client.jobs.wait(job["id"], timeout=300)["attempts"]))
    client.jobs.delete(job["id"])
    try:
        expect("jobs.get", None, client.jobs.get(job["id"]))
    except quorate.ApiError as error:
        expect("ApiError", [404, "notFound"], [error.status, error.code])


def use_groups(client: quorate.Client) -> None:
    group = client.groups.create({"name": "python"})
    later = {"command": ["true"], "group": group["id"], "notBefore": "2090-01-01T00:00:00Z"}
    job = client.jobs.submit(later, idempotency_key=group["id"])
    client.jobs.submit_all([later])
    client.groups.close(group["id"])
    expect("jobs.cancel", "cancelled", client.jobs.cancel(job["id"])["state"])
    event = next(client.events(group=group["id"], kinds=["job"], states=["cancelled"], after=group["index"]))
    expect("events", job["id"], event.data["id"])
    client.groups.cancel(group["id"])
    expect("groups.wait", 2, client.groups.wait(group["id"])["counts"]["cancelled"])
    expect(
        "groups.get", client.call("GET", f"/v1/groups/{group['id']}")["name"], client.groups.get(group["id"])["name"]
    )
    expect("groups.all", True, group["id"] in [one["id"] for one in client.groups.all()])
    expect("jobs.all", 2, len(list(client.jobs.all(group=group["id"]))))


def use_executor(client: quorate.Client) -> None:
    with quorate.Executor(max_workers=2, spec={"timeout": "10m"}, client=client) as executor:
        failure = executor.submit(int, "no number")
        expect(
            "Executor.map", [1, 10_000], list(executor.map(lambda data: len(data), [b"x", b"x" * 10_000], chunksize=2))
        )
        expect("Executor.submit", "ValueError", type(failure.exception()).__name__)


print(json.dumps(quorate.__all__))
use_jobs_and_files(quorate.Client(), Path(tempfile.mkdtemp(dir=".")))
use_groups(quorate.Client())
use_executor(quorate.Client())
