"""The measured phases of bench/site. In each, the sides take turns."""

import argparse
import dataclasses
import math
import os
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import cast

import cost_meters
import cost_run
import proctree
import site_load
from site_day import MIX, WRITING, Day, Operation
from site_sides import Murder, Side
from site_table import Results

# Operations, as shares of those in the mix.
ALONE, ATTACHMENTS = 0.1, 0.3
SETTLE_S = 0.1  # for work that follows the last answer


@dataclasses.dataclass
class Cost:
    cpu_s: float = 0
    written: float = 0

    def plus(self, other: "Cost", times: float = 1) -> "Cost":
        return Cost(self.cpu_s + other.cpu_s * times,
                    self.written + other.written * times)


def meter(side: Side) -> Cost:
    time.sleep(SETTLE_S)
    cpu_s = cost_meters.total_cpu_s(side.site.pids())
    os.sync()
    return Cost(cpu_s, cost_meters.device_bytes())


def percentile(values: list[float], percent: int) -> float:
    return sorted(values)[math.ceil(len(values) * percent / 100) - 1]


def begin_turn(side: Side, connecting: list[Operation]) -> None:
    side.site.resume()
    if side.connected:
        side.renew_idlers()
    else:
        site_load.in_bulk([side], connecting)
        side.connected = True


def end_turn(side: Side) -> Cost:
    """Returns the cost of stopping Murder, which writes what it has buffered.

    A stopped node also cannot disturb the next side's turn.
    """
    side.close_lmtp()
    if not isinstance(side, Murder):
        return Cost()
    side.disconnect()
    before = meter(side)
    side.site.flush()
    return meter(side).plus(before, -1)


class Phases:
    def __init__(self, args: argparse.Namespace, day: Day,
                 results: Results) -> None:
        self.args = args
        self.day = day
        self.results = results

    def count(self, share: float = 1) -> int:
        return math.ceil(self.args.rate * self.args.seconds * share)

    def maintain(self, side: Side) -> None:
        began = time.monotonic()
        side.collect()
        side.backup()
        self.results.add("maintenance", side.name, time.monotonic() - began)

    def load(self, name: str, side: Side, plan: list[Operation]) -> Cost:
        with (cost_run.profiled(self.args.perf, side.name + "/" + name,
                                side.site), ThreadPoolExecutor(1) as pool):
            before = meter(side)
            job = pool.submit(self.maintain, side) if name == "busy" else None
            latencies = site_load.paced(side, plan, self.args.rate)
            if job:
                job.result()
            side.check_idlers()
            cost = meter(side).plus(before, -1)
        for percent in (50, 99):
            self.results.add("p%d/%s" % (percent, name), side.name,
                             percentile(latencies, percent))
        return cost

    def report(self, name: str, side: Side, cost: Cost, count: int) -> None:
        self.results.add("cpu/" + name, side.name, cost.cpu_s * 1000 / count)
        self.results.add("writes/" + name, side.name,
                         cost.written / 1024 / count)

    def mix(self, name: str, sides: Sequence[Side]) -> None:
        connecting = self.day.connecting()
        plan = self.day.mix(self.count())
        for side in sides:
            begin_turn(side, connecting)
            cost = self.load(name, side, plan)
            if name == "mix":
                kib = cast(int, proctree.measure(side.site.pids())["pss_kib"])
                self.results.add("memory", side.name, kib * 1024 / 1e6)
            stop = end_turn(side)
            self.report(name, side, cost.plus(stop), len(plan))
            self.report(name + "/stop", side, stop, len(plan))

    def alone(self, sides: Sequence[Side]) -> None:
        """Attachments are first, while Murder's cache of bodies is empty."""
        connecting = self.day.connecting()
        reads, size = self.day.attachments(self.count(ATTACHMENTS))
        count = self.count(ALONE)
        plans = {kind: self.day.alone(kind, count) for kind in MIX}
        for side in sides:
            begin_turn(side, connecting)
            self.results.add("cpu/attachments", side.name, self.load(
                "attachments", side, reads).cpu_s * 1e9 / size)
            costs = {kind: self.load(kind, side, plan)
                     for kind, plan in plans.items()}
            stop = end_turn(side)
            self.report("alone/stop", side, stop, count * len(WRITING))
            for kind, cost in costs.items():
                share = 1 / len(WRITING) if kind in WRITING else 0
                self.report(kind, side, cost.plus(stop, share), count)
