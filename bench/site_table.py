"""The results of bench/site: a column for each side."""

import collections
from collections.abc import Iterator

import sides
from site_day import MIX, WRITING
from site_sides import TITLES

# For each table in docs/performance.md, the title and the unit of its rows.
TABLES = {
    "day": {
        "cpu/mix": ("CPU per operation", "ms"),
        "writes/mix": ("Device writes per operation", "KiB"),
        "p50/mix": ("Latency, median", "ms"),
        "p99/mix": ("Latency, p99", "ms"),
        "cpu/busy": ("With sweep and backup: CPU per operation", "ms"),
        "writes/busy": ("With sweep and backup: device writes", "KiB"),
        "p99/busy": ("With sweep and backup: p99", "ms"),
        "maintenance": ("Duration of sweep and backup", "s"),
        "cpu/attachments": ("CPU to FETCH attachments, without TLS", "s/GB"),
        "memory": ("Memory (PSS)", "MB"),
        "disk": ("Disk", "MB"),
        "disk/bodies": ("Disk, message bodies only", "MB")},
    "operations": {
        **{"cpu/" + kind: ("CPU: " + kind, "ms") for kind in MIX},
        **{"writes/" + kind: ("Device writes: " + kind, "KiB")
           for kind in (*WRITING, "phone", "list")}},
}


class Results:
    """Has the interface that sides.record needs."""

    rows = TABLES

    def __init__(self, names: list[str]) -> None:
        self.names = names
        self.complete = False
        self.values: dict[str, dict[str, list[float]]] = (
            collections.defaultdict(lambda: {name: [] for name in names}))

    def add(self, row: str, side: str, value: float) -> None:
        self.values[row][side].append(value)

    def lines(self, part: str) -> Iterator[str]:
        yield "| Measure | Unit | %s |" % " | ".join(TITLES[name]
                                                     for name in self.names)
        yield "|---|---|" + "---:|" * len(self.names)
        for row, head in TABLES[part].items():
            if row in self.values:
                yield "| %s |" % " | ".join(
                    [*head, *map(sides.cell, self.values[row].values())])
