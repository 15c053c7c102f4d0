"""A program that uses what version 0.5.0 added to the Python client. harness/library-program.mjs has its output."""

import json
import os
import sys

sys.path.insert(0, sys.argv[1])

import taxes

import quorate

# More than the calls that get a job each before the executor reuses its jobs.
MANY_CALLS = 14


def expect(what: str, expected: object, actual: object) -> None:
    print(json.dumps({"what": what, "expected": expected, "actual": actual}))


def use_labels_and_leases(client: quorate.Client) -> None:
    labels = {"python": os.environ["RUN"]}
    group = client.groups.create({"lease": "1h"})
    with client.groups.keep_lease(group):
        job = client.jobs.submit(
            {"command": ["true"], "labels": labels, "group": group["id"], "notBefore": "2090-01-01T00:00:00Z"}
        )
        found = client.jobs.all(labels=labels, state=["waiting", "failed"])
        expect("jobs.all with several states", [job["id"]], [one["id"] for one in found])
        expect("jobs.cancel_all", 1, client.jobs.cancel_all(labels=labels))
    expect("groups.renew", {"lease": {"state": "held"}}, client.groups.renew(group["id"]))


def use_executor(client: quorate.Client) -> None:
    with quorate.Executor(2, client=client, reuse=True, lease="1h") as executor:
        prices = list(executor.map(taxes.with_tax, range(MANY_CALLS)))
        expect("a module beside the script", [taxes.with_tax(price) for price in range(MANY_CALLS)], prices)
    with quorate.Executor(client=client, reuse=False, lease=None) as executor:
        expect("the threads of a call", "1", executor.submit(os.getenv, "OMP_NUM_THREADS").result())


print(json.dumps(quorate.__all__))
use_labels_and_leases(quorate.Client())
use_executor(quorate.Client())
