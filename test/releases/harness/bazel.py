"""The calls with which Bazel runs actions and reports builds. An action is named `HASH/SIZE`."""

from __future__ import annotations

import time
import uuid

from .grpc import pack, unpack
from .nodes import Node
from .report import Failed, Json, wait_until

REMOTE_EXECUTION = "/build.bazel.remote.execution.v2."


def digest_message(action: str) -> bytes:
    sha256, size = action.split("/")
    return pack((1, sha256), (2, int(size)))


def execute(node: Node, script: str, output: str) -> str:
    """Runs a shell script that writes the file `output`, and returns the action."""

    def upload(data: bytes) -> str:
        return f"{node.api().put_blob(data)}/{len(data)}"

    path = pack((1, "PATH"), (2, "/bin:/usr/bin"))
    command = upload(pack((1, "sh"), (1, "-c"), (1, script), (7, output), (2, path)))
    action = upload(pack((1, digest_message(command)), (2, digest_message(upload(b"")))))
    operations = node.grpc(REMOTE_EXECUTION + "Execution/Execute", pack((6, digest_message(action))))
    if not operations or unpack(operations[-1]).get(3) != [1]:
        raise Failed("the operation of an action is not done")
    return action


def action_result(node: Node, action: str) -> Json:
    """Returns the exit code and the files of a cached result, or None."""
    found = node.grpc(REMOTE_EXECUTION + "ActionCache/GetActionResult", pack((2, digest_message(action))))
    if not found:
        return None
    result = unpack(found[0])
    files = []
    for file in map(unpack, result.get(2, [])):
        digest = unpack(file[2][0])
        files.append([file[1][0].decode(), digest[1][0].decode(), digest.get(2, [0])[0]])
    return {"exitCode": result.get(4, [0])[0], "files": files}


def publish_build(node: Node) -> str:
    """Sends the events of a build as Bazel does with --bes_backend, and returns its ID once the node lists it."""
    build, now = str(uuid.uuid4()), int(time.time() * 1000)
    started = pack((1, pack((3, b""))), (5, pack((1, build), (2, now), (3, "8.0.0"), (5, "build"))))
    finished = pack((1, pack((6, b""))), (14, pack((2, now + 5), (3, pack((1, "SUCCESS"))))))
    kind = "type.googleapis.com/build_event_stream.BuildEvent"
    events = [pack((60, pack((1, kind), (2, event)))) for event in (started, finished)] + [pack((59, pack((1, 1))))]
    stream = pack((1, "b"), (3, 3), (6, build))
    requests = [pack((4, pack((1, stream), (2, n), (3, event))), (6, "default")) for n, event in enumerate(events, 1)]
    acknowledged = node.grpc("/google.devtools.build.v1.PublishBuildEvent/PublishBuildToolEventStream", *requests)
    if len(acknowledged) != len(events):
        raise Failed(f"{len(acknowledged)} of {len(events)} build events were acknowledged")
    wait_until("the build", lambda: any(one["id"] == build for one in node.api().all("/v1/invocations")))
    return build
