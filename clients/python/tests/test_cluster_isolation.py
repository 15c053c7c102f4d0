"""By default, a call sees nothing of another. These tests need a cluster, as those in test_cluster.py do."""

from __future__ import annotations

import contextlib
import ctypes
import decimal
import gc
import os
import resource
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, cast

import cloudpickle
import pytest

from quorate import Client, Executor, _reuse
from quorate.types import JobSpec

SMALL: JobSpec = {"resources": {"cpu": 0.1}}
# On a stalled machine, a job may end before its client has connected.
TRIES = 5

# The runners cannot import this module.
cloudpickle.register_pickle_by_value(sys.modules[__name__])


@pytest.fixture(autouse=True)
def warm_from_the_start(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_reuse, "FEW_CALLS", 0)
    monkeypatch.setattr(_reuse, "PAUSE_SECONDS", 0)


def in_one_job(executor: Executor, first: Callable[[], object], second: Callable[[], object]) -> tuple[Any, Any]:
    """Returns the values of two calls that have shared a job."""
    for _ in range(TRIES):
        futures = [executor.submit(first), executor.submit(second)]
        values = (futures[0].result(), futures[1].result())
        if cast(Any, futures[0]).job == cast(Any, futures[1]).job:
            return values
    raise AssertionError("the calls share no job")


def change_the_process() -> None:
    decimal.getcontext().prec = 2
    os.environ["LEFT"] = "1"
    os.umask(0o777)
    os.chdir("/")
    signal.signal(signal.SIGUSR1, signal.SIG_IGN)
    threading.Thread(target=time.sleep, args=[600], daemon=True).start()


def describe_the_process() -> object:
    settings = (os.getenv("LEFT"), os.umask(0), os.getcwd() == "/", signal.getsignal(signal.SIGUSR1))
    blocked = signal.pthread_sigmask(signal.SIG_BLOCK, [])
    return str(decimal.Decimal(1000) / 3), settings, blocked, threading.active_count()


@pytest.mark.parametrize("isolation", ["process", "sandbox"])
def test_calls_in_one_job_share_no_state_of_their_process(isolation: Any) -> None:
    with Executor(1, spec={**SMALL, "isolation": isolation}) as executor:
        untouched = executor.submit(describe_the_process).result()
        assert in_one_job(executor, change_the_process, describe_the_process)[1] == untouched


def test_calls_in_one_job_get_different_random_numbers() -> None:
    with Executor(1, spec=SMALL) as executor:
        first, second = in_one_job(executor, *[lambda: __import__("random").random()] * 2)
    assert first != second


def test_calls_share_their_interpreter_on_request() -> None:
    with Executor(1, spec=SMALL, reuse=True) as executor:
        assert in_one_job(executor, lambda: os.environ.update(LEFT="1"), lambda: os.getenv("LEFT"))[1] == "1"


def leave_file(path: str) -> bool:
    file = Path(os.path.expandvars(path))
    was_left = file.exists() and file.read_text() == "left"
    file.parent.mkdir(exist_ok=True)
    file.write_text("left")
    return was_left


@pytest.mark.parametrize(
    ("isolation", "paths"),
    [
        ("process", ["sub/new", "$TMPDIR/new", "$QUORATE_OUTPUTS/new", "sub/__pycache__/new.pyc"]),
        ("sandbox", ["$TMPDIR/new", "/dev/shm/new"]),
    ],
)
def test_a_call_sees_no_file_of_another(tmp_path: Path, isolation: Any, paths: list[str]) -> None:
    (tmp_path / "sub").mkdir()
    spec: JobSpec = {**SMALL, "isolation": isolation, "inputs": {"rootDigest": Client().files.upload(tmp_path)}}
    with Executor(1, spec=spec) as executor:
        assert not any(executor.map(leave_file, sorted(paths * 2)))


def test_a_call_gets_blocking_streams() -> None:
    with Executor(1, spec=SMALL) as executor:
        executor.submit(os.set_blocking, 1, False)
        assert executor.submit(os.get_blocking, 1).result()


@pytest.mark.parametrize("reuse", [{}, {"reuse": False}, {"reuse": True}], ids=str)
def test_a_call_may_leave_a_stream_that_cannot_be_flushed(reuse: Any) -> None:
    def replace_stdout() -> str:
        sys.stdout = cast(Any, type("Log", (), {"write": len})())
        return "returned"

    with Executor(1, spec=SMALL, **reuse) as executor:
        futures = [executor.submit(replace_stdout) for _ in range(2)]
    assert [future.result() for future in futures] == ["returned"] * 2
    assert {Client().jobs.get(cast(Any, future).job)["state"] for future in futures} == {"succeeded"}


def test_only_a_call_imports_an_input_with_the_name_of_a_standard_module(tmp_path: Path) -> None:
    (tmp_path / "signal.py").write_text("ORIGIN = 'inputs'")
    (tmp_path / "pickle.py").write_text("raise ImportError")
    with Executor(1, spec={**SMALL, "inputs": {"rootDigest": Client().files.upload(tmp_path)}}) as executor:
        assert in_one_job(executor, int, lambda: __import__("signal").ORIGIN) == (0, "inputs")


def test_a_call_meets_no_process_of_another() -> None:
    def start_daemon() -> int:
        return int(subprocess.check_output("sleep 600 >/dev/null 2>&1 & echo $!", shell=True))

    def is_running(pid: int) -> bool:
        with contextlib.suppress(OSError):
            return Path(f"/proc/{pid}/cmdline").read_bytes().startswith(b"sleep")
        return False

    with Executor(1, spec=SMALL) as executor:
        assert not executor.submit(is_running, executor.submit(start_daemon).result()).result()


def test_calls_that_read_the_id_of_their_job_get_different_ones() -> None:
    readers = [lambda: os.environ["QUORATE_JOB_ID"], lambda: subprocess.getoutput("echo $QUORATE_JOB_ID")]
    with Executor(1, spec=SMALL) as executor:
        futures = [executor.submit(reader) for reader in readers for _ in range(2)]
    assert len({future.result() for future in futures}) == len(futures)


def test_a_call_ends_as_a_script_does(tmp_path: Path) -> None:
    def leave_open_file() -> None:
        cast(Any, sys).left = open(tmp_path / "python", "w")  # noqa: SIM115
        cast(Any, sys).left.write("flushed")

    def leave_open_stream() -> None:
        library = ctypes.CDLL(None)
        library.fopen.restype = ctypes.c_void_p
        library.fputs(b"flushed", ctypes.c_void_p(library.fopen(bytes(tmp_path / "c"), b"w")))

    def leave_work() -> None:
        threading.Timer(0.1, (tmp_path / "thread").write_text, ["flushed"]).start()
        __import__("atexit").register((tmp_path / "atexit").write_text, "flushed")

    with Executor(1, spec=SMALL) as executor:
        for work in (leave_open_file, leave_open_stream, leave_work):
            executor.submit(work).result()
    assert {file.name: file.read_text() for file in tmp_path.iterdir()} == dict.fromkeys(
        ["python", "c", "thread", "atexit"], "flushed"
    )


def test_a_call_keeps_its_grace_period(tmp_path: Path) -> None:
    def work() -> None:
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
        (tmp_path / "started").touch()
        signal.sigwait([signal.SIGTERM])
        time.sleep(0.2)
        os._exit(7)

    client = Client()
    with Executor(1, spec={**SMALL, "cancelGracePeriod": "1m"}) as executor:
        future = executor.submit(work)
        while not (tmp_path / "started").exists() or not future.running():
            time.sleep(0.01)
        executor.terminate()
    assert client.jobs.wait(cast(Any, future).job)["exitCode"] == 7


def list_temporary_files() -> list[str]:
    return os.listdir(os.environ["TMPDIR"])


def test_a_call_finds_nothing_among_its_temporary_files() -> None:
    with Executor(1, spec=SMALL) as executor:
        assert in_one_job(executor, list_temporary_files, list_temporary_files) == ([], [])


def keep_many_files_open() -> int:
    resource.setrlimit(resource.RLIMIT_NOFILE, (2048, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    return len([os.dup(0) for _ in range(1100)])


def test_a_shared_interpreter_can_keep_many_files_open() -> None:
    with Executor(1, spec=SMALL, reuse=True) as executor:
        assert in_one_job(executor, keep_many_files_open, int) == (1100, 0)


def write_and_freeze(path: Path) -> None:
    log = cast(Any, sys).log = path.open("a")
    log.write("record")
    gc.freeze()


def test_a_call_that_freezes_its_objects_loses_no_write(tmp_path: Path) -> None:
    with Executor(1, spec={**SMALL, "isolation": "process"}) as executor:
        executor.submit(write_and_freeze, tmp_path / "log").result()
    assert (tmp_path / "log").read_text() == "record"


def knows_its_thread() -> bool:
    return threading.current_thread().native_id == threading.get_native_id()


def test_a_call_knows_the_id_of_its_thread() -> None:
    with Executor(1, spec=SMALL) as executor:
        assert in_one_job(executor, knows_its_thread, knows_its_thread) == (True, True)
