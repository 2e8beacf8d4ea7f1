"""Measures the time of a set of processes without their waits for a CPU.

Time limits count CPU time and idle time, so that a loaded machine does not
reach them. A moment is idle if no thread of the set runs or is ready to run.
That is sampled: the sum of the kernel's waiting times would also grow with each
tick of an idle daemon, and hide a hang.
"""

import collections
import contextlib
import os
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

TICKS_PER_S = os.sysconf("SC_CLK_TCK")
SAMPLES_PER_LIMIT = 50
INTERVAL_MIN_S = 0.05

# Under heavy load, one of many ticking threads is nearly always ready. Such
# time counts with this weight, so that a hang still ends.
TICKING_WEIGHT = 0.1


class Process(NamedTuple):
    pid: int
    name: str
    state: str
    parent: int
    group: int
    cpu_s: float  # with that of the children which it has waited for


class Thread(NamedTuple):
    path: str
    name: str
    state: str
    ran_s: float
    waited_s: float  # for a CPU; the kernel adds a wait when it ends


def read_proc(path: str) -> str:
    """Empty if the process has ended, or belongs to another user."""
    try:
        with open("/proc/" + path, "rb", buffering=0) as file:
            return file.read().decode(errors="replace")
    except OSError:
        return ""


def read_stat(path: str) -> Process | None:
    head, _, tail = read_proc(path + "/stat").rpartition(") ")
    if not head:
        return None
    pid, _, name = head.partition(" (")
    fields = tail.split()
    return Process(int(pid), name, fields[0], int(fields[1]), int(fields[2]),
                   sum(map(int, fields[11:15])) / TICKS_PER_S)


def processes() -> list[Process]:
    """All of the machine, zombies included."""
    return [found for name in os.listdir("/proc")
            if name.isdigit() and (found := read_stat(name))]


def family(is_root: Callable[[Process], object]) -> list[Process]:
    """The chosen processes and their descendants."""
    children, todo = collections.defaultdict(list), []
    for process in processes():
        (todo if is_root(process) else children[process.parent]).append(process)
    for process in todo:
        todo += children.pop(process.pid, [])
    return todo


def own_family() -> list[Process]:
    """In a PID namespace, /proc may show another number than getpid()."""
    own = read_stat("self")
    return family(lambda process: own and process.pid == own.pid)


def threads(members: Iterable[Process]) -> Iterator[Thread]:
    """All but the one that asks."""
    own = read_stat("thread-self")
    for process in members:
        try:
            names = os.listdir("/proc/%d/task" % process.pid)
        except OSError:
            continue
        for name in names:
            path = "%d/task/%s" % (process.pid, name)
            stat = read_stat(path)
            if stat and not (own and stat.pid == own.pid):
                times = read_proc(path + "/schedstat").split() or ["0", "0"]
                yield Thread(path, stat.name, stat.state, int(times[0]) / 1e9,
                             int(times[1]) / 1e9)


def is_active(members: list[Process], found: Iterable[Thread]) -> bool:
    """Short-lived processes are seldom seen, but their parents show them."""
    known = {str(process.pid) for process in members}
    return any(thread.state == "R" or not known.issuperset(
        read_proc(thread.path + "/children").split()) for thread in found)


def all_asleep() -> bool:
    """Whether this process's other threads and its descendants all slept at
    one instant. A thread that waits for the disk does not sleep."""
    members = own_family()
    first, second = list(threads(members)), list(threads(members))
    return (first == second and not is_active(members, second)
            and not waits_for_disk(second))


def waits_for_disk(found: Iterable[Thread]) -> bool:
    return any(thread.state == "D" for thread in found)


class Meter:
    """Sums the times of the processes that `find` returns, at each sample."""

    def __init__(self, find: Callable[[], list[Process]], limit_s: float,
                 disk_is_idle: bool = True) -> None:
        self.find = find
        self.disk_is_idle = disk_is_idle
        self.interval_s = max(limit_s / SAMPLES_PER_LIMIT, INTERVAL_MIN_S)
        self.cpu_s = 0.0  # since the processes started
        self.idle_s = 0.0
        self.sampled_at = time.monotonic()
        self.threads: dict[str, Thread] = {}

    def sample(self) -> None:
        members, now = self.find(), time.monotonic()
        # A longer gap means that this thread, or the machine, stood still.
        span_s = min(now - self.sampled_at, 2 * self.interval_s)
        found = {thread.path: thread for thread in threads(members)}
        cpu_s = max(self.cpu_s, sum(each.cpu_s for each in members))
        busy_s = max([cpu_s - self.cpu_s, *(self.busy_s(thread, span_s)
                                            for thread in found.values())])
        is_held_up = is_active(members, found.values()) or (
            not self.disk_is_idle and waits_for_disk(found.values()))
        weight = TICKING_WEIGHT if is_held_up else 1
        self.idle_s += weight * max(span_s - busy_s, 0)
        self.cpu_s = cpu_s
        self.sampled_at, self.threads = now, found

    def busy_s(self, thread: Thread, span_s: float) -> float:
        """How long it ran or waited for a CPU since the last sample."""
        old = self.threads.get(thread.path,
                               thread._replace(ran_s=0, waited_s=0))
        if thread.state == "R" and thread.ran_s == old.ran_s:
            return span_s
        return thread.ran_s + thread.waited_s - old.ran_s - old.waited_s


@contextlib.contextmanager
def time_limit(seconds: float,
               disk_is_idle: bool = True) -> Iterator[Callable[[], bool]]:
    """Gives a function that tells whether the time is over.

    That is never before `seconds`, and later by as long as this process and its
    descendants were starved.
    """
    end = time.monotonic() + seconds
    meter = Meter(own_family, seconds, disk_is_idle)
    ended, used_up = threading.Event(), threading.Event()

    def watch() -> None:
        cpu_before_s = None
        try:
            while not ended.wait(meter.interval_s):
                meter.sample()
                if cpu_before_s is None:
                    cpu_before_s = meter.cpu_s
                if meter.idle_s + meter.cpu_s - cpu_before_s >= seconds:
                    break
        finally:
            used_up.set()

    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield lambda: used_up.is_set() and time.monotonic() >= end
    finally:
        ended.set()
        watcher.join()
