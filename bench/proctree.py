#!/usr/bin/env python3
"""Prints the CPU time and memory of processes and their descendants as JSON.

    bench/proctree.py PID...

cpu_s is user and system time, including that of reaped children. pss_kib and
rss_kib are sums over /proc/PID/smaps_rollup. They leave out socket buffers and
other kernel memory; mem_used_kib, slab_kib and sock_pages show those, for the
whole machine.
"""

import argparse
import collections
import contextlib
import json
import os
import re
from pathlib import Path
from typing import NamedTuple


class Process(NamedTuple):
    pid: int
    parent: int
    name: str
    ticks: int
    reaped_ticks: int  # the part of `ticks` that exited children used


def read_process(pid: int) -> Process:
    stat = Path("/proc/%d/stat" % pid).read_text(errors="replace")
    name, _, rest = stat.partition("(")[2].rpartition(")")
    fields = rest.split()
    return Process(pid, int(fields[1]), name, sum(map(int, fields[11:15])),
                   sum(map(int, fields[13:15])))


def read_kib(path: str) -> dict[str, int]:
    return {name: int(value) for name, value in re.findall(
        r"^(\w+):\s+(\d+) kB", Path(path).read_text(), re.M)}


def tree(roots: list[int]) -> list[Process]:
    everything = []
    for entry in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError, IndexError):  # it has just exited
            everything.append(read_process(int(entry)))
    found: list[Process] = []
    level = [process for process in everything if process.pid in roots]
    while level:
        found += level
        parents = {process.pid for process in level}
        level = [process for process in everything
                 if process.parent in parents and process.pid not in roots]
    return found


def measure(roots: list[int]) -> dict[str, object]:
    processes = tree(roots)
    pss: collections.Counter[str] = collections.Counter()
    rss = 0
    for process in processes:
        with contextlib.suppress(OSError):
            memory = read_kib("/proc/%d/smaps_rollup" % process.pid)
            pss[process.name] += memory.get("Pss", 0)
            rss += memory.get("Rss", 0)
    machine = read_kib("/proc/meminfo")
    pages = re.findall(r"^TCP:.* mem (\d+)",
                       Path("/proc/net/sockstat").read_text(), re.M)
    return {
        "procs": len(processes),
        "cpu_s": sum(p.ticks for p in processes) / os.sysconf("SC_CLK_TCK"),
        "names": collections.Counter(p.name for p in processes),
        "pss_kib": sum(pss.values()), "rss_kib": rss, "pss_by_name": pss,
        "mem_used_kib": machine["MemTotal"] - machine["MemAvailable"],
        "slab_kib": machine["Slab"], "sock_pages": sum(map(int, pages))}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("pids", nargs="+", type=int, metavar="PID")
    print(json.dumps(measure(parser.parse_args().pids)))
