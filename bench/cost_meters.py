"""What the kernel counts for bench/cost: CPU, writes and allocated blocks."""

import collections
import contextlib
import os
import re
import resource
import time
from pathlib import Path

import proctree
import sides

SECTOR = 512  # the unit of st_blocks and of a block device's statistics


def device_bytes() -> int:
    """Written by anything to the device that holds the servers' files."""
    device = os.stat(sides.ROOT).st_dev
    path = Path("/sys/dev/block/%d:%d/stat" % (os.major(device),
                                               os.minor(device)))
    if not path.exists():
        raise RuntimeError("cannot count device writes: %s is not directly on "
                           "a block device; use ext4 or XFS" % sides.ROOT)
    return int(path.read_text().split()[6]) * SECTOR


def cpu_s(pids: list[int]) -> float:
    """Of these processes and their descendants, in steps of a clock tick."""
    ticks = sum(process.ticks for process in proctree.tree(pids))
    return ticks / os.sysconf("SC_CLK_TCK")


def exact_cpu_s(pids: list[int]) -> float:
    """Without descendants. The clock is that of clock_getcpuclockid(3)."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def total_cpu_s(pids: list[int]) -> float:
    """Of these processes, their living and exited descendants, and the exited
    children of this program. A process's time stays in the sum when it exits.
    """
    while True:
        family = {p.pid: p.reaped_ticks for p in proctree.tree(pids)}
        with contextlib.suppress(OSError, IndexError):  # one has just exited
            living = exact_cpu_s(list(family))
            if all(proctree.read_process(pid).reaped_ticks == ticks
                   for pid, ticks in family.items()):
                break
    own = resource.getrusage(resource.RUSAGE_CHILDREN)
    return (living + sum(family.values()) / os.sysconf("SC_CLK_TCK")
            + own.ru_utime + own.ru_stime)


def allocated(folder: Path) -> collections.Counter[str]:
    """Bytes in allocated blocks, for each entry of the folder."""
    found: collections.Counter[str] = collections.Counter()
    for path, folders, files in os.walk(folder):
        for name in folders + files:
            entry = Path(path, name)
            with contextlib.suppress(FileNotFoundError):  # just deleted
                found[entry.relative_to(folder).parts[0]] += (
                    entry.lstat().st_blocks * SECTOR)
    return found


class Usage:
    """The counters of some processes at one moment."""

    def __init__(self, pids: list[int]) -> None:
        self.cpu_s = cpu_s(pids)
        self.dirtied = 0
        self.thread_ns: collections.Counter[str] = collections.Counter()
        self.switches: collections.Counter[str] = collections.Counter()
        for process in proctree.tree(pids):
            with contextlib.suppress(OSError):  # it has just exited
                self.add(Path("/proc/%d" % process.pid))

    def add(self, process: Path) -> None:
        io = dict(line.split(": ")
                  for line in (process / "io").read_text().splitlines())
        self.dirtied += int(io["write_bytes"])
        for task in (process / "task").iterdir():
            name = re.sub(r"-?\d*\n", "", (task / "comm").read_text())
            ns, _, switches = (task / "schedstat").read_text().split()
            self.thread_ns[name] += int(ns)
            self.switches[name] += int(switches)

    def since(self, before: "Usage", ops: int, threads: bool) -> str:
        """Per operation. Only threads that still run can be counted."""
        text = "CPU %.0f us, dirtied %.1f KiB" % (
            (self.cpu_s - before.cpu_s) * 1e6 / ops,
            (self.dirtied - before.dirtied) / 1024 / ops)
        if not threads:
            return text
        switches = self.switches - before.switches
        spent = (self.thread_ns - before.thread_ns).most_common()
        return "%s, %.1f switches\n      us/switches: %s" % (
            text, switches.total() / ops, ", ".join(
                "%s %.0f/%.1f" % (name, ns / 1000 / ops, switches[name] / ops)
                for name, ns in spent if ns / ops >= 500))
