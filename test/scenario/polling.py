"""Waiting for a condition, with a time limit."""

import time
from collections.abc import Callable
from typing import Any


def until(look: Callable[[], Any], what: object = "", seconds: float = 60, *,
          accept: Callable[[Any], object] = bool,
          interval: float = 0.05) -> Any:
    """Calls `look` until `accept` holds for its result, and returns that.

    After `seconds` it raises an AssertionError with `what` and the last result.
    If `what` is a function, it is called then to describe the failure.
    """
    end = time.monotonic() + seconds
    while not accept(result := look()):
        if time.monotonic() >= end:
            raise AssertionError("timed out after %g s, last result %r: %s" % (
                seconds, result, what() if callable(what) else what))
        time.sleep(interval)
    return result
