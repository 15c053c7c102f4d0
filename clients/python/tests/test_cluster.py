"""These tests need a cluster: test/e2e/clients/python.test.ts starts one and runs them."""

from __future__ import annotations

import os
import pickle
import re
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import TimeoutError as FutureTimeoutError
from pathlib import Path
from typing import Any, cast

import cloudpickle
import pytest

from quorate import ApiError, Client, Executor, JobError, QuorateError, RemoteError, _reuse
from quorate.types import JobSpec

SMALL: JobSpec = {"resources": {"cpu": 0.1}}
PAGE = (Path(__file__).parents[3] / "docs/reference/python.md").read_text()

# The runners cannot import this module.
cloudpickle.register_pickle_by_value(sys.modules[__name__])


@pytest.fixture(scope="module")
def client() -> Client:
    assert "QUORATE_URL" in os.environ, __doc__
    return Client()


@pytest.fixture(scope="module")
def executor(client: Client) -> Iterator[Executor]:
    with Executor(spec=SMALL, client=client) as shared:
        yield shared


def until_running(client: Client, group: str) -> str:
    events = client.events(group=group, kinds=["job"], after=client.groups.get(group)["index"])
    return next((job["id"] for job in client.jobs.all(group=group, state="running")), None) or next(
        event.subject for event in events if event.data and event.data["state"] == "running"
    )


def test_the_manual_shows_the_real_output(client: Client, tmp_path: Path) -> None:
    examples = re.findall(r"^```python\n(.*?)^```\n\n```text\n(.*?)^```$", PAGE, re.DOTALL | re.MULTILINE)
    assert len(examples) == PAGE.count("```python") > 0
    for code, output in examples:
        assert subprocess.check_output([sys.executable, "-c", code], cwd=tmp_path, text=True) == output


def test_a_folder_returns_as_it_was_uploaded(client: Client, tmp_path: Path) -> None:
    source = tmp_path / "in"
    (source / "sub/empty").mkdir(parents=True)
    files = {"é 50%?#": b"text", "sub/large": os.urandom(300_000), "nothing": b"", "run": b"#!", "skipped.o": b"o"}
    for name, content in files.items():
        (source / name).write_bytes(content)
        (source / name).chmod(0o755 if name == "run" else 0o644)
    (source / "link").symlink_to("sub/large")
    (source / "nothing").chmod(0o600)
    root = client.files.upload(source, ignore=["*.o"])
    spec: JobSpec = {"command": ["true"], "inputs": {"rootDigest": root, "writable": True}, "outputs": ["*"]}
    job = client.jobs.wait(client.jobs.submit(spec)["id"])
    # The node has encoded the same tree.
    outputs = job["attempts"][0]["outputs"]
    assert outputs is not None
    assert outputs["rootDigest"] == root
    client.files.download(job["id"], tmp_path / "out")
    assert (tmp_path / "out/link").read_bytes() == files["sub/large"]
    assert (tmp_path / "out/é 50%?#").read_bytes() == b"text"
    assert os.access(tmp_path / "out/run", os.X_OK)
    assert client.files.get(client.files.put(source / "sub/large")) == files["sub/large"]


def test_does_not_download_an_empty_folder_instead_of_missing_outputs(client: Client, tmp_path: Path) -> None:
    running = client.jobs.submit({"command": ["sleep", "600"], "outputs": ["a"]})["id"]
    with pytest.raises(QuorateError, match="has not ended"):
        client.files.download(running, tmp_path / "out")
    client.jobs.cancel(running)
    clash = client.jobs.submit({"command": ["sh", "-c", 'touch a "$QUORATE_OUTPUTS/a"'], "outputs": ["a"]})["id"]
    client.jobs.wait(clash)
    with pytest.raises(ApiError, match=r"could not be kept.*\(gone\)"):
        client.files.download(clash, tmp_path / "out")
    assert not (tmp_path / "out").exists()


def test_a_key_creates_one_job_and_a_wait_can_time_out(client: Client, dead_url: str) -> None:
    other = Client([dead_url, client.url], os.environ["QUORATE_TOKEN"])
    spec: JobSpec = {"command": ["true"], "constraints": ["os == none"]}
    key = os.urandom(8).hex()
    job = client.jobs.submit(spec, idempotency_key=key)["id"]
    assert other.jobs.submit(spec, idempotency_key=key)["id"] == job
    with pytest.raises(TimeoutError, match="still queued"):
        client.jobs.wait(job, timeout=0)
    assert client.jobs.cancel(job)["state"] == "cancelled"
    assert client.jobs.run(spec, idempotency_key=key)[1:] == ("", "")
    client.jobs.delete(job)


def test_calls_use_only_the_shipped_packages(executor: Executor) -> None:
    assert ".quorate-runtime.zip" in executor.submit(lambda: cloudpickle.__file__).result()


def test_maps_in_chunks_and_with_large_values(executor: Executor) -> None:
    data = os.urandom(1_000_000)
    large = executor.submit(lambda value: value * 2, data)
    assert list(executor.map(pow, range(5), [2] * 9, chunksize=3, buffersize=1)) == [0, 1, 4, 9, 16]
    assert large.result() == data * 2


def test_explains_each_call_that_has_no_result(executor: Executor) -> None:
    class Odd(Exception):
        def __init__(self, one: int, two: int) -> None:
            super().__init__(f"odd {one + two}")

    def fail() -> None:
        raise Odd(1, 2)

    def crash() -> None:
        print("last words", file=sys.stderr)
        os._exit(0)

    class Unloadable:
        def __reduce__(self) -> Any:
            return __import__, ("missing_module",)

    odd, crashed, lock = (executor.submit(function) for function in (fail, crash, lambda: threading.Lock()))
    unloadable = executor.submit(id, Unloadable())
    with pytest.raises(RemoteError, match=r"(?s)in fail.*Odd: odd 3"):
        odd.result()
    with pytest.raises(JobError, match=r"(?s)without a result.*last words"):
        crashed.result()
    assert "value that cannot be serialized" in str(getattr(lock.exception(), "__cause__", ""))
    assert isinstance(unloadable.exception(), ModuleNotFoundError)
    assert "Install the modules" in str(getattr(unloadable.exception(), "__cause__", ""))
    with pytest.raises(pickle.PicklingError, match=r"cannot serialize id.*lock"):
        executor.submit(id, threading.Lock())


def test_names_both_versions_of_python(client: Client, tmp_path: Path) -> None:
    (tmp_path / "old").write_text("#!/bin/sh\necho cpython 3.6\n")
    (tmp_path / "old").chmod(0o755)
    with Executor(spec={"inputs": {"rootDigest": client.files.upload(tmp_path)}}, python="./old") as executor:
        future = executor.submit(int)
    with pytest.raises(JobError, match=r"needs cpython 3\.\d+, but the runner has: ./old \(cpython 3.6\)"):
        future.result()


def test_reports_an_invalid_spec(client: Client) -> None:
    with pytest.raises(ValueError, match="command"):
        Executor(spec={"command": ["true"]})
    with Executor(spec={"timeout": "soon"}) as executor, pytest.raises(ApiError, match="timeout"):
        executor.submit(int).result()


def test_a_timeout_cancels_only_waiting_jobs_and_terminate_all(client: Client) -> None:
    with Executor(1, spec=SMALL) as executor:
        running = executor.submit(time.sleep, 600)
        job = until_running(client, executor.group)
        results = executor.map(abs, [1], timeout=0)
        with pytest.raises(FutureTimeoutError):
            next(results)
        assert (running.cancel(), executor.submit(int).cancel()) == (False, True)
        assert client.jobs.get(job)["state"] == "running"
        executor.terminate()
    assert client.groups.wait(executor.group, 60)["counts"]["succeeded"] == 0
    assert client.jobs.get(job)["state"] == "cancelled"
    with pytest.raises(RuntimeError, match="shutdown"):
        executor.submit(int)


def test_an_interrupt_cancels_the_jobs_of_a_program(client: Client) -> None:
    code = """
import quorate, signal, time
signal.signal(signal.SIGINT, signal.default_int_handler)
executor = quorate.Executor(1)
futures = [executor.submit(time.sleep, 600) for _ in range(3)]
print(executor.group, flush=True)
futures[0].result()"""
    with subprocess.Popen([sys.executable, "-c", code], stdout=subprocess.PIPE, stderr=subprocess.PIPE) as program:
        assert program.stdout is not None
        group = program.stdout.readline().decode().strip()
        until_running(client, group)
        program.send_signal(signal.SIGINT)
        program.communicate()
    assert {state for state, count in client.groups.wait(group, 60)["counts"].items() if count} == {"cancelled"}


def test_a_program_ends_when_its_calls_are_done(client: Client) -> None:
    code = "import quorate; quorate.Executor().submit(abs, -1).add_done_callback(lambda call: print(call.result()))"
    assert subprocess.check_output([sys.executable, "-c", code], stderr=subprocess.STDOUT) == b"1\n"


def test_nested_calls_get_the_files_of_their_parent(client: Client, tmp_path: Path) -> None:
    (tmp_path / "shipped.py").write_text("ANSWER = 42")

    def outer() -> tuple[int, str]:
        with Executor(spec=SMALL) as inner:
            too_large = inner.submit(len, bytes(300_000)).exception()
            assert isinstance(too_large, QuorateError)
            return inner.submit(lambda: int(__import__("shipped").ANSWER)).result(), str(too_large)

    with Executor(spec={**SMALL, "inputs": {"rootDigest": client.files.upload(tmp_path)}}) as executor:
        answer, message = executor.submit(outer).result()
    assert answer == 42
    assert '"access": "project"' in message


def test_a_call_gets_selected_files_and_is_reused(client: Client, tmp_path: Path) -> None:
    for name in ("wanted", "other"):
        (tmp_path / name).write_text(name)
    inputs: Any = {"rootDigest": client.files.upload(tmp_path), "only": ["wanted"]}

    def look(_: bytes) -> tuple[bool, bool, bytes]:
        return os.path.exists("wanted"), os.path.exists("other"), os.urandom(8)

    with Executor(spec={**SMALL, "inputs": inputs, "reuse": {"system": "test"}}) as executor:
        first = executor.submit(look, bytes(10_000)).result()
        assert first[:2] == (True, False)
        assert executor.submit(look, bytes(10_000)).result() == first
        assert executor.submit(look, b"small").result()[:2] == (True, False)


def token_without_uploads(client: Client) -> str:
    request = {
        "name": os.urandom(8).hex(),
        "grants": [{"projects": ["team"], "scopes": ["jobs:read", "jobs:write"], "isolation": ["process"]}],
    }
    return str(client.call("POST", "/v1/tokens", request)["token"])


@pytest.mark.parametrize("can_upload", [True, False])
def test_sends_the_modules_beside_the_script(client: Client, tmp_path: Path, can_upload: bool) -> None:
    (tmp_path / "tools").mkdir()
    (tmp_path / "tools/numbers.py").write_text("def answer(): import lazy; return lazy.ANSWER")
    (tmp_path / "lazy.py").write_text("ANSWER = 42")
    (tmp_path / "main.py").write_text("""
import quorate
from tools.numbers import answer
print(quorate.Executor().submit(lambda: quorate.Executor().submit(answer).result()).result())""")
    env = os.environ if can_upload else {**os.environ, "QUORATE_TOKEN": token_without_uploads(client)}
    assert subprocess.check_output([sys.executable, tmp_path / "main.py"], env=env) == b"42\n"


def test_works_with_a_token_that_cannot_upload(client: Client) -> None:
    team = Client(client.url, token_without_uploads(client))
    with Executor(spec=SMALL, client=team) as executor:
        assert executor.submit(lambda: Executor(spec=SMALL).submit(abs, -3).result()).result() == 3
        # The documented size of a call must fit beside the runtime.
        assert executor.submit(len, bytes(133 * 1024)).result() == 133 * 1024


def test_the_jobs_of_a_killed_program_are_cancelled(client: Client) -> None:
    program = """
import quorate, time
executor = quorate.Executor(spec={"resources": {"cpu": 0.1}}, lease="5s")
print(executor.group, flush=True)
executor.submit(time.sleep, 600).result()
"""
    with subprocess.Popen([sys.executable, "-c", program], stdout=subprocess.PIPE, text=True) as owner:
        try:
            assert owner.stdout is not None
            group = owner.stdout.readline().strip()
            until_running(client, group)
        finally:
            owner.kill()
    finished = client.groups.wait(group)
    assert finished["lease"]["state"] == "expired"
    assert finished["counts"]["cancelled"] == 1


def test_dask_and_joblib_see_the_whole_cluster(client: Client) -> None:
    code = """
import dask.base, joblib, pickle, quorate, quorate.joblib, threading
for limit in (None, 1000):
    executor = quorate.Executor(limit, spec={"resources": {"cpu": 0.25}})
    with joblib.parallel_config(backend=quorate.joblib.Backend(executor)):
        print(dask.base.get_scheduler(scheduler=executor).args[1], joblib.effective_n_jobs(-1))
try:
    parallel = joblib.Parallel(2, backend=quorate.joblib.Backend(executor), pre_dispatch=1)
    parallel(joblib.delayed(id)(value) for value in [1, threading.Lock()])
except pickle.PicklingError:
    print("refused")"""
    platforms = client.call("POST", "/v1/capacity", {"command": ["true"], "resources": {"cpu": 0.25}})["platforms"]
    jobs = sum(platform["jobs"] for platform in platforms)
    assert subprocess.check_output([sys.executable, "-c", code], text=True) == f"{jobs} {jobs}\n1000 1000\nrefused\n"


def test_a_call_knows_its_share_of_the_processors(executor: Executor) -> None:
    assert executor.submit(lambda: __import__("joblib").cpu_count()).result() == 1
    with Executor(spec={**SMALL, "env": {"OMP_NUM_THREADS": "3"}}) as other:
        assert [one.submit(os.getenv, "OMP_NUM_THREADS").result() for one in (executor, other)] == ["1", "3"]


@pytest.fixture(params=[{}, {"reuse": True}], ids=["default", "reuse"])
def serial(monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest) -> Iterator[Executor]:
    monkeypatch.setattr(_reuse, "FEW_CALLS", 0)
    monkeypatch.setattr(_reuse, "PAUSE_SECONDS", 0)
    with Executor(1, spec=SMALL, **request.param) as executor:
        yield executor


def test_calls_share_a_job_and_its_log(client: Client, serial: Executor) -> None:
    def work(number: int, data: bytes) -> bytes:
        print(f"call {number}")
        return data * 5

    # These sizes need each of the three encodings of the length of a frame.
    values = [os.urandom(size) for size in [0, 1000, 200_000] * 4]
    # On a stalled machine, a job may end before its client has connected.
    for _ in range(5):
        futures = [serial.submit(work, number, data) for number, data in enumerate(values)]
        assert [future.result() for future in futures] == [data * 5 for data in values]
        jobs = [cast(Any, future).job for future in futures]
        if len(set(jobs)) < len(jobs):
            break
    assert len(set(jobs)) < len(jobs)
    assert b"call 11\n" in b"".join(chunk.data for chunk in client.jobs.logs(jobs[-1], follow=True))
    assert client.jobs.get(jobs[-1])["state"] == "succeeded"


def test_a_call_that_fails_or_leaves_files_affects_no_other(client: Client, serial: Executor) -> None:
    def save() -> str:
        Path(os.environ["QUORATE_OUTPUTS"], "saved").write_text("text")
        return os.environ["QUORATE_JOB_ID"]

    before = serial.submit(abs, -1)
    crashed = serial.submit(lambda: os.kill(os.getpid(), signal.SIGKILL))
    folders = [serial.submit(os.mkdir, "folder") for _ in range(2)]
    serial.submit(int)
    raised = serial.submit(int, "no number")
    saved = serial.submit(save)
    after = serial.submit(abs, -2)
    assert client.files.read(saved.result(), "saved") == b"text"
    assert [future.result() for future in (before, *folders, after)] == [1, None, None, 2]
    assert isinstance(raised.exception(), ValueError)
    with pytest.raises(JobError, match="SIGKILL"):
        crashed.result()


def test_warns_if_a_call_has_run_another_version_of_a_module(client: Client, tmp_path: Path) -> None:
    for folder, text in [("inputs", "old"), ("program", "new")]:
        (tmp_path / folder).mkdir()
        (tmp_path / folder / "changed.py").write_text(f"VERSION = {text!r}")
        (tmp_path / folder / "equal.py").write_text("VERSION = 'equal'")
    code = f"""
import changed, equal, quorate
with quorate.Executor(spec={{"inputs": {{"rootDigest": {client.files.upload(tmp_path / "inputs")!r}}}}}) as executor:
    print(*executor.map(lambda _: changed.VERSION + equal.VERSION, range(2)))"""
    done = subprocess.run([sys.executable, "-c", code], cwd=tmp_path / "program", capture_output=True, text=True)
    assert done.stdout == "oldequal oldequal\n"
    assert re.findall("other code than your program has for (.*), because", done.stderr) == ["changed"]
