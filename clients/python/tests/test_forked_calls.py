import subprocess
import sys
from pathlib import Path

import pytest

JOB_MAIN = Path(__file__).parent.parent / "quorate" / "_job_main.py"
DEBIAN = "try:\n    import apport_python_hook\nexcept ImportError:\n    pass"


@pytest.mark.parametrize(
    ("file", "code", "is_plain"),
    [
        ("start.pth", "import os", True),
        ("start.pth", "import threading; threading.Thread(target=threading.Event().wait, daemon=True).start()", False),
        ("start.pth", "import random; random.seed(0)", False),
        ("start.pth", "import atexit; atexit.register(id, 0)", False),
        ("start.pth", "import sys; sys.settrace(lambda *_: None)", False),
        ("sitecustomize.py", DEBIAN, True),
        ("sitecustomize.py", "import faulthandler; faulthandler.dump_traceback_later(600)", False),
    ],
)
def test_only_an_interpreter_that_has_started_plainly_is_forked(
    tmp_path: Path, file: str, code: str, is_plain: bool
) -> None:
    (tmp_path / file).write_text(code + "\n")
    program = f"""
import site
site.addsitedir({str(tmp_path)!r})
site.execsitecustomize()
job = {{"__name__": "job"}}
exec(open({str(JOB_MAIN)!r}).read(), job)
print(job["has_started_plainly"]())
"""
    output = subprocess.check_output([sys.executable, "-S", "-c", program], cwd=tmp_path, text=True)
    assert output == f"{is_plain}\n"
