"""Python runs this at its start. It attaches our plugins when a framework is imported, so no command has to change.

`QUORATE_TEST_PYTHON` names the frameworks. This file must also compile in Python 2, so its types are comments.
"""

import os
import sys
import time

FOLDER = os.path.dirname(__file__)
# coverage.py does not measure files with such names, and pytest leaves them out of tracebacks.
HIDDEN = "<quorate>/%s.py"
FRAMEWORKS = {
    # pytest imports this plugin when a session starts, just before it reads PYTEST_PLUGINS.
    "_pytest.setupplan": "pytest",
    "unittest": "unittest",
    "django.core.management.commands.test": "django",
    "tox.plugin": "tox",
}


def note_new_environment():  # type: () -> None
    """Leaves a mark for new-environment.ts. A launcher whose environment is empty starts the framework outside of it."""
    # tox and nox are meant to create their environments, and do so for the user too.
    if "TOX_ENV_NAME" in os.environ or "NOX_CURRENT_SESSION" in os.environ:
        return
    step_began = os.path.getmtime(os.path.join(FOLDER, "sitecustomize.py"))
    for prefix in (sys.prefix, os.environ.get("VIRTUAL_ENV", sys.prefix)):
        settings = os.path.join(prefix, "pyvenv.cfg")
        if os.path.exists(settings) and step_began < os.path.getmtime(settings) <= time.time():
            with open(os.path.join(os.environ["QUORATE_TEST_OUT"], "new-environment"), "wb") as mark:
                if not os.path.samefile(prefix, sys.prefix):
                    mark.write(os.fsencode(sys.executable))


def attach(framework):  # type: (str) -> None
    note_new_environment()
    if framework == "pytest":
        os.environ["PYTEST_PLUGINS"] = (os.environ.get("PYTEST_PLUGINS", "") + ",quorate_pytest").lstrip(",")
    elif framework == "tox":
        # tox finds its plugins through the metadata of packages.
        sys.path.append(FOLDER)
    else:
        __import__("quorate_" + framework).attach()


class Importer:
    """Notices frameworks, and loads our modules. They are not on `sys.path`, so pytest does not rewrite them."""

    def find_spec(self, name, path=None, target=None):  # type: (str, list[str] | None, object) -> ModuleSpec | None
        if name.startswith("quorate_") and os.path.exists(os.path.join(FOLDER, name + ".py")):
            return ModuleSpec(name, self)
        is_wanted = name in FRAMEWORKS and FRAMEWORKS[name] in os.environ.get("QUORATE_TEST_PYTHON", "")
        spec = PathFinder.find_spec(name, path) if is_wanted else None
        if spec is None or not os.path.isfile(spec.origin or ""):
            return None

        def execute_and_attach(module):  # type: (types.ModuleType) -> None
            del spec.loader.exec_module
            spec.loader.exec_module(module)
            attach(FRAMEWORKS[name])

        spec.loader.exec_module = execute_and_attach
        return spec

    def create_module(self, spec):  # type: (ModuleSpec) -> None
        return None

    def exec_module(self, module):  # type: (types.ModuleType) -> None
        with open(os.path.join(FOLDER, module.__name__ + ".py"), "rb") as file:
            exec(compile(file.read(), HIDDEN % module.__name__, "exec"), vars(module))


__file__ = HIDDEN % __name__
sys.path[:] = [path for path in sys.path if path != FOLDER]
if sys.version_info >= (3, 7) and os.path.abspath(os.environ.get("QUORATE_TEST_IN", "/")) == FOLDER:
    from importlib.machinery import ModuleSpec, PathFinder

    sys.meta_path.insert(0, Importer())
    if "QUORATE_TEST_STARTS" in os.environ:
        import quorate_start

        if quorate_start.is_framework():
            note_new_environment()
            quorate_start.ask()
# The project or the system may have a module with this name too. Python ignores the error if neither has.
__import__(sys.modules.pop(__name__).__name__)
