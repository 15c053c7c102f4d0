from __future__ import annotations

import ast
import io
import json
import pickle
import random
import sys
import types
import zipfile
from importlib import resources
from typing import Any

import pytest
from conftest import FakeNode, response

from quorate import ApiError, Client, RemoteError
from quorate._future import Call
from quorate._packing import Packer, load_result
from quorate._pickling import pickle_call
from quorate._runtime import Runtime, bare_runtime
from quorate._task import Result, run_call

NONE_MISSING = response({"missing": []})
LARGE = random.Random(1).randbytes(1_000_000)


class Errors(Exception):
    def __len__(self) -> int:
        return 0


@pytest.fixture
def packer(node: FakeNode) -> Packer:
    node.responses = [NONE_MISSING]
    return Packer(Client(node.url), {}, None, bare_runtime(), "job")


def call_of(data: bytes, runtime: Runtime | None = None) -> Call:
    return Call("call", data, runtime or bare_runtime(), lambda _: False)


def blobs_of(node: FakeNode, packer: Packer, call: bytes) -> set[str]:
    node.responses = [NONE_MISSING]
    packer.pack(Client(node.url), [call_of(call)])
    return set(json.loads(node.received[-1].body)["names"])


def test_calls_share_the_data_that_they_begin_with(node: FakeNode, packer: Packer) -> None:
    first, second = (blobs_of(node, packer, pickle_call(max, (LARGE, number), {})) for number in (1, 2))
    # The runtime with its folder and three pieces are shared. The last piece and two folders are not.
    assert (len(first & second), len(second - first)) == (5, 3)


def test_checks_that_the_cluster_still_has_the_runtime(node: FakeNode, packer: Packer) -> None:
    assert blobs_of(node, packer, b"small") == set(json.loads(node.received[0].body)["names"])
    assert len(node.received) == 2


def test_each_call_gets_the_code_of_its_submission(node: FakeNode, packer: Packer) -> None:
    node.responses = [NONE_MISSING]
    specs: Any = packer.pack(Client(node.url), [call_of(b"early"), call_of(b"late", Runtime(b"newer"))])
    early, late = (spec["inputs"]["rootDigest"] for spec in specs)
    assert early != late
    assert {early, late} < set(json.loads(node.received[-1].body)["names"])


def test_a_token_that_cannot_upload_keeps_the_modules_that_fitted(node: FakeNode) -> None:
    node.responses = [response({"code": "forbidden", "detail": "no"}, 403)]
    first = Runtime(b"first modules")
    packer = Packer(Client(node.url), {}, None, first, "job")
    specs: Any = packer.pack(Client(node.url), [call_of(b"call", Runtime(LARGE, first))])
    assert specs[0]["stdin"].splitlines()[0] == first.inline


def test_a_call_that_was_uploaded_is_packed_again_without_its_data(node: FakeNode, packer: Packer) -> None:
    node.responses = [NONE_MISSING, NONE_MISSING]
    call = call_of(LARGE)
    first = packer.pack(Client(node.url), [call])
    call.data = b""
    assert packer.pack(Client(node.url), [call]) == first


def code_of(source: bytes) -> str:
    tree = ast.parse(source)
    for node in ast.walk(tree):
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
            node.value.value = "docstring"
    return ast.dump(tree)


def test_the_runtime_has_the_same_code_as_the_packages() -> None:
    source = bare_runtime().blob.source
    assert isinstance(source, bytes)
    with zipfile.ZipFile(io.BytesIO(source)) as archive:
        for name in set(archive.namelist()) - {"__main__.py"}:
            package, file = name.split("/")
            original = (resources.files(package) / file).read_bytes()
            assert code_of(archive.read(name)) == code_of(original), name


def test_a_refused_upload_fails_only_the_large_calls(node: FakeNode, packer: Packer) -> None:
    node.responses = [response({"code": "storageFull", "detail": "full"}, 507)]
    specs = packer.pack(Client(node.url), [call_of(b"small"), call_of(LARGE)])
    assert [type(spec) for spec in specs] == [dict, ApiError]


@pytest.mark.parametrize(("cpu", "threads"), [(0, 1), (2.5, 2), (8, 8)])
def test_a_call_gets_a_thread_for_each_whole_processor(node: FakeNode, cpu: float, threads: int) -> None:
    node.responses = [NONE_MISSING, NONE_MISSING]
    client = Client(node.url)
    (spec,) = Packer(client, {"resources": {"cpu": cpu}}, None, bare_runtime(), "job").pack(client, [call_of(b"")])
    assert isinstance(spec, dict)
    assert json.loads(spec["stdin"].splitlines()[2])["threads"] == threads


def test_a_traceback_names_the_source_file() -> None:
    names: dict[str, Any] = {}
    exec(compile("def fail():\n    return (lambda: 1 / 0)()", "script.py", "exec"), names)
    failure, _ = run_call(pickle_call(names["fail"], (), {}))
    assert str(failure).count('File "script.py", line 2') == 2


def test_an_exception_that_is_false_is_no_success() -> None:
    result = Result(0, "Errors", pickle.dumps(Errors()))
    assert isinstance(load_result("a", result)[1], RemoteError)


SCRIPT = """
import functools, threading, typing

@functools.cache
def fibonacci(n): return n if n < 2 else fibonacci(n - 1) + fibonacci(n - 2)

@functools.singledispatch
def kind(value): return "any"
kind.register(int, lambda value: "int")
kind(1)

class Square:
    @functools.cached_property
    def area(self): return self.side() ** 2
    @functools.lru_cache(maxsize=7, typed=True)
    def side(self): return 3

class Named:
    def __reduce__(self): return "named"

Id, named, state = typing.NewType("Id", int), Named(), {"lock": threading.Lock()}
parse = functools.cache(int)
def locked(): return [state for _ in "a"]
"""


def call_in_script(expression: str) -> tuple[str | None, bytes]:
    main = types.ModuleType("__main__")
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(sys.modules, "__main__", main)
        exec(f"{SCRIPT}\ndef work(): return {expression}", vars(main))
        call = pickle_call(main.work, (), {})
    return run_call(call)


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ("fibonacci(20), fibonacci.cache_info().misses", (6765, 21)),
        ("kind(1), kind('')", ("int", "any")),
        ("Square().area, Square.side.cache_parameters()", (9, {"maxsize": 7, "typed": True})),
        ("Id(1), parse('2')", (1, 2)),
    ],
)
def test_sends_what_the_main_script_has_wrapped(expression: str, expected: object) -> None:
    failure, data = call_in_script(expression)
    assert (failure, pickle.loads(data)) == (None, expected)


def test_returns_an_object_with_cached_methods() -> None:
    assert pickle.loads(call_in_script("Square()")[1]).area == 9


def test_sends_only_the_name_of_a_cached_function_in_a_module() -> None:
    assert pickle.loads(pickle_call(bare_runtime, (), {}))[0] is bare_runtime


def test_names_what_cannot_be_sent() -> None:
    with pytest.raises(pickle.PicklingError, match=r"locked uses the global variable state .*lock"):
        call_in_script("locked()")
    assert "by its name in your main script" in str(call_in_script("named")[0])
