"""Runs the work of joblib, and thus of scikit-learn, on a cluster. Only this module needs joblib."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

from joblib.parallel import ParallelBackendBase

from ._executor import Executor

__all__ = ["Backend"]

# With `n_jobs=1`, joblib runs the calls in this process.
LEAST_JOBS = 2


class Backend(ParallelBackendBase):  # type: ignore[misc]
    """A backend for `joblib.parallel_config(backend=Backend(executor))`. It does not shut the executor down."""

    default_n_jobs = -1
    supports_retrieve_callback = True

    def __init__(self, executor: Executor) -> None:
        super().__init__(nesting_level=0)
        self._executor = executor

    def effective_n_jobs(self, n_jobs: int | None) -> int:
        if n_jobs == 0:
            raise ValueError("n_jobs must not be 0")
        if n_jobs is not None and n_jobs > 0:
            return n_jobs
        return max(LEAST_JOBS, self._executor._max_workers + 1 + (n_jobs or -1))

    def submit(self, func: Callable[[], Any], callback: Callable[[Future[Any]], None]) -> Future[Any]:
        try:
            future = self._executor.submit(func)
        except Exception as error:
            # Most calls are submitted by callbacks, where an exception would leave joblib waiting.
            future = Future()
            future.set_exception(error)
        future.add_done_callback(callback)
        return future

    # Before version 1.5, joblib calls `submit` by this name.
    apply_async = submit

    def retrieve_result_callback(self, out: Future[Any]) -> Any:
        return out.result()
