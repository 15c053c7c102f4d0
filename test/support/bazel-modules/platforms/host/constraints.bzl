"""The tests do not depend on the processor."""

HOST_CONSTRAINTS = ["@platforms//os:linux"]
