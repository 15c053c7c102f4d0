import pickle
import random
from random import shuffle

import pytest

from quorate._generators import CopiedGenerators
from quorate._pickling import pickle_call


def send(*calls: list[object]) -> list[bytes]:
    generators = CopiedGenerators()
    return [pickle_call(len, arguments, {}, generators.observer("draw")) for arguments in calls]


def test_warns_once_if_calls_get_the_same_state(caplog: pytest.LogCaptureFixture) -> None:
    send([shuffle], [shuffle], [shuffle])
    assert len(caplog.messages) == 1
    assert "calls of draw" in caplog.text


def test_does_not_warn_of_different_states_or_of_the_module(caplog: pytest.LogCaptureFixture) -> None:
    send([random, random.Random(1), random.Random(1)], [random, random.Random(2)])
    assert caplog.messages == []


def test_a_call_continues_the_sequence_that_its_program_has_seeded() -> None:
    random.seed(1)
    [data] = send([random.random])
    expected = random.random()
    _, [draw], _ = pickle.loads(data)
    assert draw() == expected
