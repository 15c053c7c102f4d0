"""Recognises jobs that cannot start. It follows `isBlocked` in src/api/wording/wait-cause.ts, with shorter texts."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def why_blocked(explanation: Mapping[str, Any]) -> str | None:
    """Returns why a job cannot start, or None if it may start by itself. The same reason gives the same text."""
    if "deadlock" in explanation:
        return "the jobs that wait for it hold what it needs"
    if explanation["state"] != "queued":
        return None
    reasons = explanation["reasons"]
    for reason in reasons:
        if reason["kind"] == "paused":
            return f"queue {reason['queue']} is paused"
        if reason["kind"] == "limit" and reason["wanted"] > reason["most"]:
            return f"it requests more than the limit of {reason['of']} {reason['name']}"
    pools = [pool for pool in explanation.get("pools", []) if pool["outlook"] != "unsuitable"]
    if explanation["fitting"] > 0 or any(_may_provide(pool) for pool in pools):
        return None
    lack = _lack_of_runners(explanation)
    return f"{lack}, and pool {pools[0]['name']} starts no machines" if lack and pools else lack


def _may_provide(pool: Mapping[str, Any]) -> bool:
    return "problem" not in pool and ("starting" in pool or pool["outlook"] not in ("paused", "unmanaged"))


def _lack_of_runners(queued: Mapping[str, Any]) -> str | None:
    absent = sum(one["runners"] for one in queued["reasons"] if one["kind"] in ("lost", "draining", "executor"))
    ready = queued["runners"] - absent - sum(queued.get("workers", {}).values())
    for reason in (one for one in queued["reasons"] if one["runners"] >= ready):
        if reason["kind"] == "constraint":
            return f'no ready runner matches "{reason["constraint"]}"'
        if reason["kind"] == "resource" and reason["wanted"] > reason["mostTotal"]:
            return f"no ready runner has enough {reason['resource']}"
    return "no ready runner suits it" if ready == 0 or queued["able"] == 0 else None
