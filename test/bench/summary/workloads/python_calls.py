"""Prints how many seconds an executor needs for short calls: python_calls.py {default,reuse,dask} COUNT"""

import os
import sys
import time
from collections.abc import Callable
from concurrent.futures import Executor


def increment(number: int) -> int:
    return number + 1


def measure(create: Callable[[], Executor], count: int) -> float:
    began = time.perf_counter()
    with create() as executor:
        assert list(executor.map(increment, range(count))) == list(range(1, count + 1))
        return time.perf_counter() - began


def main(kind: str, count: int) -> float:
    if kind == "dask":
        import distributed

        workers = {"n_workers": os.cpu_count(), "threads_per_worker": 1}
        with distributed.Client(**workers, host="127.0.0.1", dashboard_address=None) as client:
            return measure(lambda: client.get_executor(pure=False), count)

    import quorate

    return measure(lambda: quorate.Executor(reuse=True) if kind == "reuse" else quorate.Executor(), count)


if __name__ == "__main__":
    print(main(sys.argv[1], int(sys.argv[2])))
