"""Every way in which a test waits. test/tidy refuses time.sleep elsewhere.

    until         for an event: the first choice
    until_asleep  for input to be taken in, if nothing reports that
    has_room      for a reader to take more, or to stop reading
    throughout    while something must not happen, if no later event proves it
    within        around work that must not wait for a timer
    outlast       for the clock: an expiry, or the next second
    pace          between steps of a load, or before a fault
"""

import contextlib
import select
import time
from collections.abc import Callable, Iterator
from typing import Any

from starvation import all_asleep, time_limit

STOPPED_S = 1  # longer than the kernel delays a window update


def until(look: Callable[[], Any], what: object = "", seconds: float = 60, *,
          accept: Callable[[Any], object] = bool,
          interval: float = 0.05) -> Any:
    """Calls `look` until `accept` holds for its result, and returns that.

    After `seconds` it raises an AssertionError with `what` and the last result.
    If `what` is a function, it is called then to describe the failure. Time in
    which the test and its daemons only wait for a CPU does not count.
    """
    if accept(result := look()):
        return result
    with time_limit(seconds) as is_over:
        while not is_over():
            time.sleep(interval)
            if accept(result := look()):
                return result
    raise AssertionError("timed out after %g s, last result %r: %s" % (
        seconds, result, what() if callable(what) else what))


def exit_status(process: Any, seconds: float = 60) -> int:
    """Waits for the end of a subprocess.Popen."""
    return int(until(process.poll, "%s does not end" % process.args[0], seconds,
                     accept=lambda status: status is not None, interval=0.01))


def until_asleep() -> None:
    """Until the test's other threads and its daemons can do nothing more
    without new input or a timer."""
    until(all_asleep, "the daemons never rest", interval=0.01)


def has_room(file: Any) -> bool:
    """Whether a socket or pipe takes more. False: its reader has stopped."""
    if select.select([], [file], [], STOPPED_S)[1]:
        return True
    until_asleep()
    return bool(select.select([], [file], [], 0)[1])


def throughout(seconds: float, interval: float = 0.2) -> Iterator[None]:
    """Yields until `seconds` have passed, and once after that. Waits for a CPU
    or the disk do not count, so the daemons' timers get their turns."""
    with time_limit(seconds, disk_is_idle=False) as is_over:
        while not is_over():
            yield
            time.sleep(interval)
    yield


@contextlib.contextmanager
def within(seconds: float, what: object = "") -> Iterator[None]:
    """Fails if the test and its daemons spend `seconds` of CPU time and sleep
    on the block. Waits for a CPU or the disk do not count."""
    with time_limit(seconds, disk_is_idle=False) as is_over:
        yield
        assert not is_over(), "worked or slept for %g s: %s" % (seconds, what)


def outlast(seconds: float) -> None:
    """Lets the clock pass a period that has already begun."""
    time.sleep(seconds)


def pace(seconds: float) -> None:
    """A pause that shapes the load. No event may be assumed after it."""
    time.sleep(seconds)
