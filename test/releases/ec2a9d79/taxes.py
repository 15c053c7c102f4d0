"""A module beside client.py. The executor sends it, because it is not installed where the calls run."""


def with_tax(cents: int) -> int:
    return cents * 5 // 4
