"""A plugin of tox that lets pytest report its cases, although tox filters the variables of commands."""

import os

from tox.plugin import impl


@impl
def tox_before_run_commands(tox_env):
    variables = tox_env.environment_variables
    variables.update({name: value for name, value in os.environ.items() if name.startswith("QUORATE_TEST_")})
    for name, separator, value in (
        ("PYTHONPATH", os.pathsep, os.environ["QUORATE_TEST_IN"]),
        ("PYTEST_PLUGINS", ",", "quorate_plugin"),
    ):
        values = [one for one in variables.get(name, "").split(separator) if one and one != value]
        variables[name] = separator.join([*values, value])
