"""Runs planned operations: as fast as possible, or at a fixed rate."""

import collections
import random
import time
from collections.abc import Iterable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor

from site_day import Operation
from site_sides import Side

BULK_THREADS, PACED_THREADS = 12, 256
BULK_AHEAD = 64  # operations that are planned and not finished
PROGRESS_S = 20


def in_bulk(sides: Sequence[Side], operations: Iterable[Operation]) -> None:
    """The operations must not depend on each other."""
    pending: collections.deque[Future[None]] = collections.deque()
    shown = time.monotonic()
    with ThreadPoolExecutor(BULK_THREADS) as pool:
        for operation in operations:
            pending.extend(pool.submit(side.run, operation) for side in sides)
            while len(pending) > BULK_AHEAD:
                pending.popleft().result()
            if time.monotonic() > shown + PROGRESS_S:
                shown = time.monotonic()
                print("   at user " + operation.user, flush=True)
        for future in pending:
            future.result()


def paced(side: Side, operations: Sequence[Operation],
          rate: float) -> list[float]:
    """Starts the operations at Poisson times, whether or not others have ended.

    Returns the milliseconds from when each was due until its end. That includes
    any wait for the user's previous operation.
    """
    def run(operation: Operation, due: float,
            previous: Future[float] | None) -> float:
        if previous:
            previous.result()
        side.run(operation)
        return (time.monotonic() - due) * 1000

    chance = random.Random(1)
    latest: dict[str, Future[float]] = {}
    futures = []
    with ThreadPoolExecutor(PACED_THREADS) as pool:
        due = time.monotonic()
        for operation in operations:
            due += chance.expovariate(rate)
            time.sleep(max(0, due - time.monotonic()))
            futures.append(pool.submit(run, operation, due,
                                       latest.get(operation.user)))
            latest[operation.user] = futures[-1]
    return [future.result() for future in futures]
