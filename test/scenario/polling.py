"""Waiting for a condition, with a time limit."""

import time
from collections.abc import Callable
from typing import Any

from starvation import time_limit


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
