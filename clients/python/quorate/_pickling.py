"""Serializes calls in the program, and their results in the job."""

from __future__ import annotations

import dis
import functools
import io
import marshal
import pickle
import sys
import typing
import weakref
from collections.abc import Callable, Iterator
from types import CodeType, FunctionType
from typing import Any

import cloudpickle

CACHED = type(functools.cache(len))
NAMED_TYPES = [getattr(typing, name, None) for name in ("NewType", "ParamSpec", "TypeVarTuple")]


class Pickler(cloudpickle.Pickler):  # type: ignore[misc]
    """Also sends by value what cloudpickle refuses, or would look up in a main script that the other side lacks."""

    def reducer_override(self, value: Any) -> Any:
        kind = type(value)
        # Some versions of cloudpickle drop the name of the source file from code, but a traceback needs it.
        if kind is CodeType:
            return marshal.loads, (marshal.dumps(value),)
        if kind is CACHED and not is_importable(value):
            # The wrapper of a class has copies of its attributes, which it will get again.
            copied = vars(value.__wrapped__) if isinstance(value.__wrapped__, type) else ()
            state = without(value, "cache_parameters", *copied)
            return cached, (value.__wrapped__, value.cache_parameters()), state
        if kind is functools.cached_property:
            return kind, (value.func,), without(value, "lock")
        # `singledispatch` keeps its cache in such a dictionary, once it has been called.
        if kind is weakref.WeakKeyDictionary:
            return kind, (), None, None, iter(list(value.items()))
        if kind in NAMED_TYPES and not is_importable(value):
            return kind, (value.__name__, value.__supertype__) if kind is typing.NewType else (value.__name__,)
        # A field without a default is recognized by the identity of this value.
        if kind.__name__ == "_MISSING_TYPE" and kind.__module__ == "dataclasses":
            return getattr, (sys.modules["dataclasses"], "MISSING")
        return super().reducer_override(value)


def is_importable(value: Any) -> bool:
    module = getattr(value, "__module__", "")
    if any(f"{module}.".startswith(f"{sent}.") for sent in ["__main__", *cloudpickle.list_registry_pickle_by_value()]):
        return False
    found = sys.modules.get(module)
    for name in getattr(value, "__qualname__", getattr(value, "__name__", "")).split("."):
        found = getattr(found, name, None)
    return found is value


def cached(function: Any, parameters: dict[str, Any]) -> Any:
    return functools.lru_cache(**parameters)(function)


def without(value: object, *attributes: str) -> dict[str, Any]:
    return {name: item for name, item in vars(value).items() if name not in attributes}


def dumps(value: object) -> bytes:
    data = io.BytesIO()
    Pickler(data).dump(value)
    return data.getvalue()


class _CallPickler(Pickler):
    """Notes the functions that it sends with their code, and shows each other object to an observer."""

    def __init__(self, file: io.BytesIO, observe: Callable[[object], None]) -> None:
        super().__init__(file)
        self.functions: list[FunctionType] = []
        self._observe = observe

    def reducer_override(self, value: Any) -> Any:
        self._observe(value)
        reduced = super().reducer_override(value)
        if reduced is not NotImplemented and isinstance(value, FunctionType):
            self.functions.append(value)
        return reduced


def pickle_call(
    function: object, args: object, kwargs: object, observe: Callable[[object], None] = lambda _: None
) -> bytes:
    data = io.BytesIO()
    pickler = _CallPickler(data, observe)
    try:
        pickler.dump((function, args, kwargs))
    except Exception as error:
        for user in reversed(pickler.functions):
            _check_globals(user, error)
        raise
    return data.getvalue()


def _check_globals(function: FunctionType, failure: Exception) -> None:
    """Raises an error that names the variable which has caused the failure, if this function uses it."""
    for name in _globals_in(function.__code__):
        try:
            value = function.__globals__.get(name)
            if not isinstance(value, FunctionType):
                dumps(value)
        except Exception as error:
            if str(error) == str(failure):
                raise pickle.PicklingError(
                    f"{function.__qualname__} uses the global variable {name} ({error}); "
                    "create it in the function, or in a module that the runners can import"
                ) from failure


def _globals_in(code: CodeType) -> Iterator[str]:
    yield from (step.argval for step in dis.get_instructions(code) if step.opname.endswith("_GLOBAL"))
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _globals_in(constant)
