"""The clusters in `data.tar.gz`, and the steps in which a release contributes to them."""

from __future__ import annotations

import contextlib
import fcntl
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from .api import Api
from .command_line import CommandLine
from .nodes import ANY_PORTS, Node
from .releases import Release
from .report import Json, expect, wait_until

# The data folders of each cluster. `one` is a node of `quorate dev`; `three` requires tokens.
DATA_FOLDERS = {"one": ["one"], "three": ["n0", "n1", "n2"]}
# The queue and the project of jobs that continue while the nodes are stopped. Reads leave them out.
AWAY = "away"

Reads = dict[str, Json]


class Cluster:
    def __init__(self, release: Release, name: str, folder: Path, program: str, notes: Json) -> None:
        self.release, self.name, self.folder, self.program = release, name, folder, program
        # The part of expected.json for this cluster.
        self.notes = notes
        self.env = _clock_at(notes["stoppedAt"]) if "stoppedAt" in notes else {}
        self.nodes: list[Node] = []
        modules = [one.load("workload") for one in [*release.earlier(), release]]
        self.workloads: list[Workload] = [workload for module in modules for workload in module.workloads(self)]

    def host(self, number: int) -> str:
        """Returns an address on loopback that no other release uses. Members store each other's addresses."""
        return f"127.87.{len(self.release.earlier())}.{number}"

    def add_node(self, folder: str, *flags: str) -> Node:
        command = "dev" if self.name == "one" else "up"
        flags += tuple(flag for workload in self.workloads for flag in workload.node_flags())
        self.nodes.append(Node(self.folder / folder, command, flags, self.env, self.notes.get("token"), self.program))
        return self.nodes[-1]

    def start(self) -> None:
        """Starts nodes on the existing data folders, and waits until their runners have registered again."""
        self.nodes = []
        for folder in DATA_FOLDERS[self.name]:
            self.add_node(folder, *(ANY_PORTS if self.name == "one" else []))
        # The last node is drained. If it started long after the others, they would lose its runner, and so its drain.
        *others, last = self.nodes
        last.start().up()
        for node in others:
            node.start()
        for node in self.nodes:
            node.ready()
        wait_until("the runners", lambda: all(one["state"] != "lost" for one in self.runners_of_members()))

    def stop(self) -> None:
        """Stops the nodes gracefully, and then their runner processes."""
        for node in self.nodes:
            node.stop()
            node.kill()

    def api(self, n: int = 0) -> Api:
        """Returns the API of the nth node, or of the only one."""
        return self.nodes[n % len(self.nodes)].api()

    def runners_of_members(self) -> list[Json]:
        return [one for one in self.api().all("/v1/runners") if "hosted" not in one and "worker" not in one]

    def command_line(self) -> CommandLine:
        (self.folder / "work").mkdir(exist_ok=True)
        return CommandLine(self.api(), self.folder / "work", self.program, self.env)

    def read_state(self) -> Reads:
        return {what: value for workload in self.workloads for what, value in workload.read_state().items()}

    def read_content(self, state: Reads) -> Reads:
        return {what: value for workload in self.workloads for what, value in workload.read_content(state).items()}

    @contextlib.contextmanager
    def surroundings(self) -> Iterator[None]:
        """Reserves the fixed addresses of the cluster of three, and provides the servers that its nodes call."""
        with contextlib.ExitStack() as stack:
            if self.name == "three":
                lock = stack.enter_context(Path(tempfile.gettempdir(), f"quorate-{self.release.name}.lock").open("a"))
                fcntl.flock(lock, fcntl.LOCK_EX)
            for workload in self.workloads:
                workload.start_servers(stack)
            try:
                yield
            finally:
                for node in self.nodes:
                    node.kill()


class Workload:
    """Uses features that one release added. A release is recorded with its own workloads and all earlier ones."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.notes = cluster, cluster.notes

    def expect(self, what: str, expected: Json, actual: Json) -> None:
        expect(f"{self.cluster.name}: {what}", expected, actual)

    def start_servers(self, stack: contextlib.ExitStack) -> None:
        """Starts the servers that the nodes call."""

    def node_flags(self) -> list[str]:
        """Returns flags for every start of a node."""
        return []

    def populate(self) -> None:
        """Recording: creates data, and adds to `notes` what the other steps need to know of it.

        `notes["files"]` names further files and folders in `cluster.folder` for data.tar.gz.
        """

    def leave_unfinished(self) -> None:
        """Recording: starts the work that the stop of the nodes interrupts."""

    def before_stop(self) -> None:
        """Recording: acts after the expected state was read."""

    def after_stop(self) -> None:
        """Recording: acts while the nodes are stopped and their runner processes still run."""

    def read_state(self) -> Reads:
        """Reads what a backup contains, without the values that differ between two starts."""
        return {}

    def read_content(self, state: Reads) -> Reads:
        """Reads what only the data folders contain."""
        return {}

    def finish_running(self) -> None:
        """Checking: completes the jobs that were running, before their leases expire."""

    def resume(self) -> None:
        """Checking: continues the unfinished work, and does new work that depends on the old data."""

    def adapt_to_restore(self, state: Reads) -> None:
        """Checking: changes the expected state where a restored cluster differs on purpose."""

    def resume_restored(self) -> None:
        """Checking: continues the unfinished work in a restored cluster."""

    def adapt_to_complete_restore(self, state: Reads) -> None:
        """Checking: as `adapt_to_restore`, for a backup with content and secrets."""

    def use_restored_content(self) -> None:
        """Checking: does work that needs the content and the secrets of a complete backup."""


def _clock_at(stopped_at: int) -> dict[str, str]:
    """Records expire after a day or a week, so the clock continues from the moment when the nodes were stopped."""
    shift = stopped_at + 2000 - int(time.time() * 1000)
    module = Path(__file__).with_name("shift-clock.mjs").as_uri()
    return {"CLOCK_SHIFT_MS": str(shift), "NODE_OPTIONS": f"--import={module}"}
