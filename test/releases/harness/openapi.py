"""Validates responses against the OpenAPI document of a release, and compares two documents."""

from __future__ import annotations

import json
from typing import Literal

from .releases import Release
from .report import Json

# The method, the path, and a parameter, `body.FIELD`, or "" for the route itself.
Input = tuple[str, str, str]
Direction = Literal["request", "response"]

JSON_TYPES = {"object": dict, "array": list, "string": str, "boolean": bool, "null": type(None)}
CHECKED_ITEMS = 20
REFERENCES_MAX = 9
# Ends the comparison of schemas that contain themselves.
PATH_LENGTH_MAX = 160


class Document:
    def __init__(self, content: Json) -> None:
        self.content = content

    @staticmethod
    def of(release: Release) -> Document:
        content = release.read_json("surface/openapi.json")
        # The named schemas in the document of 0c4d90f only refer to themselves. This file has their definitions.
        if (release.folder / "surface/schemas.json").exists():
            content["components"]["schemas"].update(release.read_json("surface/schemas.json"))
        return Document(content)

    def operation(self, method: str, path: str) -> Json:
        return self.content["paths"].get(path, {}).get(method.lower())

    def operations(self) -> list[tuple[str, str]]:
        return [(method, path) for path, methods in self.content["paths"].items() for method in methods]

    def resolve(self, schema: Json) -> Json:
        for _ in range(REFERENCES_MAX):
            if "$ref" not in schema:
                return schema
            path, schema = schema["$ref"].split("/")[1:], self.content
            for part in path:
                schema = schema[part]
        return {}

    def validate_response(self, method: str, path: str, status: int, value: Json) -> list[str]:
        content = self.operation(method, path)["responses"].get(str(status), {}).get("content", {})
        return self.validate(next((body.get("schema", {}) for body in content.values()), {}), value, "response")

    def validate_named(self, name: str, value: Json) -> list[str]:
        return self.validate({"$ref": f"#/components/schemas/{name}"}, value, name)

    def validate(self, schema: Json, value: Json, at: str) -> list[str]:
        """Each declared field must have the declared type; additional fields are accepted."""
        schema = self.resolve(schema)
        if alternatives := _alternatives(schema):
            return min((self.validate(one, value, at) for one in alternatives), key=len)
        allowed = [schema["const"]] if "const" in schema else schema.get("enum")
        if allowed is not None and value not in allowed:
            return [f"{at} is {value!r}, not one of {allowed}"]
        types = [schema["type"]] if isinstance(schema.get("type"), str) else schema.get("type")
        if types and not any(_has_type(value, name) for name in types):
            return [f"{at} is not of type {'/'.join(types)}: {json.dumps(value)[:60]}"]
        errors = []
        if isinstance(value, dict):
            errors += [f"{at}.{name} is missing" for name in schema.get("required", []) if name not in value]
            for name, part in value.items():
                inner = schema.get("properties", {}).get(name) or schema.get("additionalProperties")
                errors += self.validate(inner, part, f"{at}.{name}") if isinstance(inner, dict) else []
        elif isinstance(value, list) and isinstance(schema.get("items"), dict):
            for n, item in enumerate(value[:CHECKED_ITEMS]):
                errors += self.validate(schema["items"], item, f"{at}[{n}]")
        return errors

    def inputs(self) -> set[Input]:
        """Returns all routes with their parameters and the top-level fields of their bodies."""
        found = set()
        for method, path in self.operations():
            operation = self.operation(method, path)
            names = [name for place, name in _parameters(operation) if place != "path"]
            for body in _request_bodies(operation).values():
                names += [f"body.{name}" for name in self._fields(body.get("schema", {}))]
            found |= {(method, path, name) for name in ["", *names]}
        return found

    def _fields(self, schema: Json) -> list[str]:
        schema = self.resolve(schema)
        return [*schema.get("properties", {}), *(name for one in _alternatives(schema) for name in self._fields(one))]


def breaking_changes(old: Document, new: Document) -> list[str]:
    """Lists what a program that was written against `old` can no longer rely on."""

    def compare_schemas(before: Json, now: Json, at: str, direction: Direction) -> list[str]:
        a, b = old.resolve(before), new.resolve(now)
        if b == {} or len(at) > PATH_LENGTH_MAX:
            return []
        changes = []
        for name, part in a.get("properties", {}).items():
            if name in b.get("properties", {}):
                changes += compare_schemas(part, b["properties"][name], f"{at}.{name}", direction)
            else:
                changes.append(f"{at}.{name} was removed")
        was_required, is_required = set(a.get("required", [])), set(b.get("required", []))
        if direction == "response":
            changes += [f"{at}.{name} became optional" for name in was_required - is_required]
        else:
            changes += [f"{at}.{name} became required" for name in is_required - was_required]
            changes += [f"{at} refuses {one!r}" for one in a.get("enum", []) if one not in b.get("enum", [one])]
        if isinstance(a.get("items"), dict) and isinstance(b.get("items"), dict):
            changes += compare_schemas(a["items"], b["items"], f"{at}[]", direction)
        return changes

    def compare_bodies(before: Json, now: Json, at: str, direction: Direction) -> list[str]:
        changes = [f"{at} {kind} was removed" for kind in before if kind not in now]
        for kind in before.keys() & now.keys():
            changes += compare_schemas(before[kind].get("schema", {}), now[kind].get("schema", {}), at, direction)
        return changes

    changes = []
    for method, path in old.operations():
        at, before, now = f"{method.upper()} {path}", old.operation(method, path), new.operation(method, path)
        if now is None:
            changes.append(f"{at} was removed")
            continue
        had, has = _parameters(before), _parameters(now)
        changes += [f"{at}: the parameter {key[1]} was removed" for key in had if key not in has]
        changes += [f"{at}: the new parameter {key[1]} is required" for key in has if has[key] and key not in had]
        changes += compare_bodies(_request_bodies(before), _request_bodies(now), f"{at} body", "request")
        for status, response in before["responses"].items():
            content = now["responses"].get(status, {}).get("content", {})
            changes += compare_bodies(response.get("content", {}), content, f"{at} {status}", "response")
    return changes


def _parameters(operation: Json) -> dict[tuple[str, str], bool]:
    """Maps the place and the name of each parameter to whether it is required."""
    return {(one["in"], one["name"].lower()): one.get("required", False) for one in operation.get("parameters", [])}


def _request_bodies(operation: Json) -> Json:
    return operation.get("requestBody", {}).get("content", {})


def _alternatives(schema: Json) -> list[Json]:
    return [*schema.get("anyOf", []), *schema.get("oneOf", [])]


def _has_type(value: Json, name: str) -> bool:
    if name in JSON_TYPES:
        return isinstance(value, JSON_TYPES[name])
    return type(value) in (int, float) and (name == "number" or float(value).is_integer())
