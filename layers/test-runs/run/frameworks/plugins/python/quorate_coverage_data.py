"""Carries the data of coverage.py from the batches to the last step, and serves the command `coverage run`."""

from __future__ import annotations

import atexit
import glob
import json
import os
import sys
from collections import defaultdict
from pathlib import Path
from typing import Any

from quorate_step import IN, IS_FOLLOWED, LCOV, OUT, PROJECT, RETURNS_COVERAGE

RUN_PART = "final-run.json"


def portable(path: str) -> str:
    """Encodes a path both as it is and relative to the project.

    Each worker has its own copy of the project, but workers may share installed packages.
    """
    return json.dumps([path, os.path.relpath(path, PROJECT) if os.path.isabs(path) else None])


def local(name: str) -> str:
    """Decodes the result of `portable` into a path on this worker."""
    path, relative = json.loads(name)
    here = relative and os.path.normpath(os.path.join(PROJECT, relative))
    return here if here and (here.startswith(PROJECT) or os.path.exists(here)) else path


def measurements_of(data: Any) -> dict[str, dict[str, Any]]:
    """Returns the lines or arcs of each file, by their context. Only later steps of a script can ask for a context."""
    read = data.arcs if data.has_arcs() else data.lines
    contexts = (IS_FOLLOWED and data.measured_contexts()) or {""}
    if len(contexts) == 1:
        return {context: {portable(file): read(file) or [] for file in data.measured_files()} for context in contexts}
    measurements: dict[str, dict[str, Any]] = defaultdict(dict)
    for file in data.measured_files():
        for context in set().union(*data.contexts_by_lineno(file).values()):
            data.set_query_context(context)
            measurements[context][portable(file)] = read(file)
        data.set_query_contexts(None)
    return measurements


def save(coverage: Any, name: str) -> None:
    data = coverage.get_data()
    # A report may have narrowed the queries to some contexts.
    if IS_FOLLOWED:
        data.set_query_contexts(None)
    tracers = {portable(file): data.file_tracer(file) for file in data.measured_files()}
    part = dict(has_arcs=data.has_arcs(), measurements=measurements_of(data), tracers=tracers)
    Path(OUT, name).write_bytes(json.dumps(part).encode())


def restore(coverage: Any, name: str) -> None:
    """Adds what the batches have saved under this name, as if this process had measured it."""
    coverage.set_option("run:disable_warnings", ["no-data-collected", "module-not-imported", "module-not-measured"])
    data = coverage.get_data()
    for path in glob.glob(os.path.join(glob.escape(IN), "*-" + name)):
        part = json.loads(Path(path).read_bytes())
        for context, files in part["measurements"].items():
            data.set_context(context)
            if part["has_arcs"]:
                data.add_arcs({local(file): [tuple(arc) for arc in arcs] for file, arcs in files.items()})
            elif files:
                data.add_lines({local(file): lines for file, lines in files.items()})
        for file, tracer in part["tracers"].items():
            data.touch_file(local(file), tracer or "")
    data.set_context(coverage.get_option("run:context"))


def coverage_run() -> Any:
    """Returns the measurement of `coverage run`, if that command has started this process."""
    module: Any = sys.modules.get("coverage")
    return module and "QUORATE_TEST_COVERAGE_RUN" in os.environ and module.Coverage.current()


def export_coverage_run() -> None:
    """Makes a batch under `coverage run` export its data when the process exits, after coverage.py has saved it."""
    coverage = coverage_run()
    if not coverage:
        return
    module: Any = sys.modules["coverage"]

    def export() -> None:
        os.chdir(PROJECT)
        try:
            # Combining would remove the files of `--parallel-mode`, which later steps combine themselves.
            if not RETURNS_COVERAGE:
                coverage.combine()
            if IS_FOLLOWED:
                save(coverage, RUN_PART)
            coverage.lcov_report(outfile=LCOV, ignore_errors=True)
        except module.CoverageException as error:
            print("the coverage of this batch is missing: %s" % error, file=sys.stderr)

    atexit.register(export)


def conclude_coverage_run() -> None:
    """Gives `coverage run` the data of the batches in the last step. It then saves that where the user expects it."""
    coverage = coverage_run()
    if coverage:
        # The way in which this process ends is not a path that the tests have taken.
        coverage.stop()
        restore(coverage, RUN_PART)
