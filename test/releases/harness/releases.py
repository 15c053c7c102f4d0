"""The releases, each a folder of test/releases, and the program that is checked against them."""

from __future__ import annotations

import importlib.util
import json
import os
import tarfile
from dataclasses import dataclass
from pathlib import Path
from types import ModuleType

from .report import Json

RELEASES = Path(__file__).resolve().parents[1]
ROOT = RELEASES.parents[1]
NODE = str(ROOT / "node_modules/.bin/node")
BOOT_ID = Path("/proc/sys/kernel/random/boot_id")
# The tests name a bundle of the program, which starts several times as fast as the sources.
PROGRAM = os.environ.get("PROGRAM_UNDER_TEST") or str(ROOT / "scripts/quorate")


@dataclass(frozen=True)
class Release:
    # The commit.
    name: str

    @property
    def folder(self) -> Path:
        return RELEASES / self.name

    def read_json(self, file: str) -> Json:
        return json.loads((self.folder / file).read_text(encoding="utf-8"))

    def load(self, module: str) -> ModuleType:
        spec = importlib.util.spec_from_file_location(f"{module}_{self.name}", self.folder / f"{module}.py")
        assert spec is not None and spec.loader is not None
        loaded = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(loaded)
        return loaded

    def earlier(self) -> list[Release]:
        return all_releases()[: all_releases().index(self)]

    def later(self) -> list[Release]:
        return all_releases()[all_releases().index(self) + 1 :]

    def unpack(self, archive: str, destination: Path) -> None:
        with tarfile.open(self.folder / archive) as files:
            files.extraction_filter = getattr(tarfile, "tar_filter", None)
            files.extractall(destination)

    def unpack_data(self, destination: Path) -> None:
        """Unpacks the data folders as if they were written since this machine booted.

        An unreported success from another boot would count as lost, and the folder of a cache would be discarded.
        """
        self.unpack("data.tar.gz", destination)
        for path in destination.glob("*/runner/attempts/*/outcome"):
            outcome = json.loads(path.read_text())
            if "boot" in outcome:
                outcome["boot"] = BOOT_ID.read_text().strip()
                outcome.pop("checksum", None)
                path.write_text(json.dumps(outcome))
        for path in list(destination.glob("*/caches/*_*")):
            name, _, boot = path.name.rpartition("_")
            path.rename(path.with_name(f"{name}_{BOOT_ID.read_text()[: len(boot)]}"))

    def unpack_program(self, destination: Path) -> str:
        """Returns the command that starts the program of the release."""
        self.unpack("program.tar.gz", destination)
        (destination / "node_modules").symlink_to(ROOT / "node_modules")
        return str(destination / "scripts/quorate")


def all_releases() -> list[Release]:
    """Returns the releases, oldest first."""
    return [Release(one["commit"]) for one in json.loads((RELEASES / "releases.json").read_text())]


def release_named(name: str) -> Release:
    if Release(name) not in all_releases():
        raise ValueError(name)
    return Release(name)
