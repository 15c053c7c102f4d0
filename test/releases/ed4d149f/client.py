"""A program that uses what version 0.4.0 added to the Python client. harness/library-program.mjs has its output."""

import functools
import json
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, sys.argv[1])

import quorate


def expect(what: str, expected: object, actual: object) -> None:
    print(json.dumps({"what": what, "expected": expected, "actual": actual}))


@functools.cache
def square(number: int) -> int:
    return number * number


def use_waiting_job(client: quorate.Client, folder: Path) -> None:
    job = client.jobs.submit({"command": ["true"], "outputs": ["out"], "notBefore": "2090-01-01T00:00:00Z"})
    expect("jobs.explain", {"state": job["state"]}, client.jobs.explain(job["id"]))
    try:
        client.files.download(job["id"], folder / "early")
        outcome = "downloaded"
    except quorate.QuorateError:
        outcome = "refused"
    expect("files.download before the end of the job", "refused", outcome)


def use_executor(client: quorate.Client) -> None:
    with quorate.Executor(client=client) as executor:
        expect("a cached function of the main script", 49, executor.submit(square, 7).result())


print(json.dumps(quorate.__all__))
use_waiting_job(quorate.Client(), Path(tempfile.mkdtemp(dir=".")))
use_executor(quorate.Client())
