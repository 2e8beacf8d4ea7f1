"""The results of bench/scale, its goals and its tables."""

import dataclasses
from collections.abc import Iterator

from sides import number

MIB = 1 << 20
GOALS = {"heap_mib": 1024, "delivery_s": 2}
GROWTH_MAX = 15  # of a time, for ten times the work; a higher one is marked
COLUMNS = {"wall_s": "Seconds", "cpu_s": "CPU seconds", "heap_mib": "Heap, MiB",
           "delivery_s": "Longest delivery, s"}


@dataclasses.dataclass
class Result:
    values: dict[str, float] = dataclasses.field(default_factory=dict)
    disk: dict[str, int] = dataclasses.field(default_factory=dict)
    error: str = ""

    def missed(self) -> list[str]:
        return [key for key, goal in GOALS.items()
                if self.values.get(key, 0) >= goal]

    def cell(self, key: str) -> str:
        if self.error or key not in self.values:
            return "**failed**" if self.error else "-"
        return bold(number(self.values[key]), key in self.missed())

    def line(self) -> str:
        words = [f"{key}={number(self.values[key])}"
                 for key in COLUMNS if key in self.values]
        words += [f"disk_mib={number(sum(self.disk.values()) / MIB)}"]
        words += [f"MISSED: {key} < {GOALS[key]}" for key in self.missed()]
        return " ".join(words) + (self.error and " FAILED: " + self.error)


Results = dict[str, Result]  # of one site, by step


def bold(text: str, wanted: bool) -> str:
    return f"**{text}**" if wanted else text


def row(*cells: str) -> str:
    return f"| {' | '.join(cells)} |"


def comparison(small: Result, large: Result, key: str) -> str:
    text = f"{small.cell(key)} / {large.cell(key)}"
    if small.error or large.error or not small.values.get(key):
        return text
    ratio = large.values[key] / small.values[key]
    marked = ratio > GROWTH_MAX and key not in GOALS
    return f"{text} ({bold(f'{ratio:.1f}×', marked)})"


def tables(small: Results, large: Results) -> Iterator[str]:
    steps = [name for name in small if name in large]
    yield row("Step", *COLUMNS.values())
    yield "|---|" + "---:|" * len(COLUMNS)
    for name in steps:
        yield row(name, *(comparison(small[name], large[name], key)
                          for key in COLUMNS))
    kinds = list(small["fill"].disk)
    yield ""
    yield row("MiB on disk after", *kinds)
    yield "|---|" + "---:|" * len(kinds)
    for name in steps:
        if name in ("fill", "sweep", "verify", "replica"):
            yield row(name, *(" / ".join(number(site[name].disk[kind] / MIB)
                                         for site in (small, large))
                              for kind in kinds))
