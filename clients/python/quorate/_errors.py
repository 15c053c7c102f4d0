from __future__ import annotations

from .types import Job, Problem

RETRYABLE_STATUSES = (429, 502, 503, 504)


class QuorateError(Exception):
    """The base of the errors of this package."""

    def __repr__(self) -> str:
        # The arguments of a JobError include the pickled call, which does not belong in a log.
        return f"{type(self).__name__}({str(self)!r})"


class ApiError(QuorateError):
    """A node refused the request. `code` is stable; `problem` has the invalid `field` or the exceeded `limit`."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem)
        self.problem = problem
        self.code = problem["code"]
        self.status = problem["status"]

    def __str__(self) -> str:
        return f"{self.problem['detail']} ({self.code})"

    @property
    def retryable(self) -> bool:
        """Whether the same request may succeed later, or at another node."""
        return self.status in RETRYABLE_STATUSES


def is_quorum_loss(error: ApiError) -> bool:
    """Whether a member has refused a request because it has no quorum. The request has had no effect."""
    return "limit" in error.problem and error.problem["limit"]["name"] == "quorumLossMs"


class UnreachableError(QuorateError):
    """No address responded. `failed` has the reason for each."""

    def __init__(self, failed: dict[str, str]) -> None:
        super().__init__(failed)
        self.failed = failed

    def __str__(self) -> str:
        return "no node is reachable: " + ", ".join(f"{url} ({reason})" for url, reason in self.failed.items())


class OutcomeUnknownError(QuorateError):
    """The connection was lost during a request that cannot be repeated safely. It may have taken effect."""


class ProtocolError(QuorateError):
    """The response does not come from a Quorate node."""


class JobError(QuorateError):
    """The job of a call ended without a result, for example because it was killed or timed out."""

    def __init__(self, message: str, job: Job) -> None:
        super().__init__(message, job)
        self.job = job

    def __str__(self) -> str:
        return str(self.args[0])


class RemoteError(QuorateError):
    """The traceback of an exception that a call raised in a job.

    This error is the `__cause__` of that exception, or replaces the exception if it cannot be loaded.
    """
