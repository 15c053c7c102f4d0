import subprocess
import sys
from pathlib import Path

import pytest


@pytest.mark.parametrize(
    ("start", "is_plain"),
    [
        ("pass", True),
        ("import threading; threading.Thread(target=threading.Event().wait, daemon=True).start()", False),
        ("import sys; sys.modules['numpy.random'] = sys", False),
    ],
)
def test_only_an_interpreter_that_has_started_plainly_is_forked(start: str, is_plain: bool) -> None:
    program = f"{start}\nfrom quorate._forked_calls import has_started_plainly\nprint(has_started_plainly())"
    output = subprocess.check_output([sys.executable, "-c", program], cwd=Path(__file__).parent.parent, text=True)
    assert output == f"{is_plain}\n"
