"""The rows of bench/cost with their goals, and its table and chart."""

import dataclasses
import math
import statistics
from collections.abc import Iterator, Sequence


@dataclasses.dataclass(frozen=True)
class Row:
    """A goal is either the lowest ratio to the peer or the highest value."""

    title: str
    unit: str
    ratio: float = 0
    most: float = 0
    peer: str = "Dovecot"

    def is_rate(self) -> bool:
        return self.unit.endswith("/s")

    def goal(self) -> str:
        if self.ratio:
            return ">= %g" % self.ratio
        return "<= %g %s" % (self.most, self.unit) if self.most else ""


def counted(number: int, noun: str) -> str:
    return "%d %s%s" % (number, noun, "s" * (number != 1))


def by_connections(mode: str, nodes: int, *goals: float) -> dict[str, Row]:
    return {"%s/%d/%d" % (mode, nodes, conns): Row(
        "%s 4 KiB, %s, %s" % (mode.upper(), counted(nodes, "node"),
                              counted(conns, "connection")), "1/s", goal)
            for conns, goal in zip((1, 16, 64), goals, strict=True)}


ROWS = {
    **by_connections("append", 3, 1, 1.5, 3),
    **by_connections("append", 1, 1.5, 3, 6),
    **by_connections("lmtp", 3, 4, 5, 8),
    "store/1/8": Row("STORE, 1 node, 8 connections", "1/s", 1),
    "store/3/8": Row("STORE, 3 nodes, 8 connections", "1/s", 0.5),
    "select/3/8": Row("SELECT, 3 nodes, 8 connections", "1/s", 1.2),
    "front/fetch": Row("frontend: FETCH", "MB/s", 1.5, peer="NGINX"),
    "front/cpu": Row("frontend: its CPU for FETCH", "s/GB", 1, peer="NGINX"),
    "front/select": Row("frontend: SELECT", "1/s", 0.8, peer="NGINX"),
    "front/list": Row("frontend: CPU of LIST-STATUS, 10,000 folders", "ms",
                      0.5, peer="mail node"),
    "writes/append": Row("device writes per replica: APPEND 4 KiB", "KiB",
                         most=20),
    "writes/store": Row("device writes per replica: STORE", "KiB", most=6),
    "disk/full": Row("disk for 550 MB of real mail", "MB", most=400),
    "disk/swept": Row("the same after `murderctl sweep`", "MB"),
    "disk/empty": Row("disk after all of it is expunged", "MB", most=50),
    "disk/small": Row("bodies of 250 MB of 1.1 KB messages", "MB", most=250),
    "memory": Row("memory of an idle TLS connection", "KiB", most=12),
    "search/time": Row("SEARCH BODY, rare word, 200,000 messages", "ms",
                       most=50),
    "search/disk": Row("search index of the 1.1 KB messages", "MB"),
}


def below(prefix: str) -> list[str]:
    """The row of this name, or the rows below it."""
    return [name for name in ROWS if (name + "/").startswith(prefix + "/")]


def number(value: float) -> str:
    """Three significant digits, or all digits of a larger number."""
    return "{:,.0f}".format(value) if value >= 100 else "%.3g" % value


def cell(values: Sequence[float]) -> str:
    text = number(statistics.median(values))
    if min(values) < max(values):
        text += " (%s to %s)" % (number(min(values)), number(max(values)))
    return text


@dataclasses.dataclass
class Result:
    """The value of each round, for Murder and for the peer if it ran."""

    name: str
    ours: Sequence[float]
    theirs: Sequence[float]

    @property
    def row(self) -> Row:
        return ROWS[self.name]

    def ratio(self) -> float | None:
        """Above 1 if Murder is better."""
        if not self.theirs:
            return None
        ours, theirs = map(statistics.median, (self.ours, self.theirs))
        over, under = (ours, theirs) if self.row.is_rate() else (theirs, ours)
        return over / under if under else None

    def reached(self) -> float | None:
        """As a multiple of the goal: 1 or more meets it."""
        ratio, ours = self.ratio(), statistics.median(self.ours)
        if self.row.most:
            return self.row.most / ours if ours > 0 else None
        return ratio / self.row.ratio if self.row.ratio and ratio else None

    def cells(self) -> list[str]:
        ratio, reached = self.ratio(), self.reached()
        return [self.row.unit, cell(self.ours),
                "%s %s" % (self.row.peer, cell(self.theirs))
                if self.theirs else "",
                "" if ratio is None else "%.2f" % ratio, self.row.goal(),
                "" if reached is None else "yes" if reached >= 1 else "no"]

    def line(self) -> str:
        return "%-14s %-5s %-26s %-34s %6s  %-10s %s" % (self.name,
                                                         *self.cells())

    def as_json(self) -> dict[str, object]:
        reached = self.reached()
        return {"title": self.row.title, "unit": self.row.unit,
                "murder": statistics.median(self.ours), "rounds": self.ours,
                "peer": self.row.peer, "peer_rounds": self.theirs,
                "ratio": self.ratio(), "goal": self.row.goal(),
                "met": None if reached is None else reached >= 1}


def in_order(results: Sequence[Result]) -> list[Result]:
    return sorted(results, key=lambda result: list(ROWS).index(result.name))


GOAL_COLUMNS = 16  # of a bar that just meets its goal; the longest has twice


def chart(results: Sequence[Result]) -> Iterator[str]:
    width = max(len(row.title) for row in ROWS.values())
    yield "%*s  %-*sgoal%*s" % (width, "", GOAL_COLUMNS - 1, "0",
                                GOAL_COLUMNS - 2, "2x")
    for result in in_order(results):
        reached = result.reached()
        if reached is None:
            continue
        bar = ("█" * math.floor(min(reached, 2) * GOAL_COLUMNS)).ljust(
            2 * GOAL_COLUMNS)
        yield "%-*s  %s|%s %5.2f" % (width, result.row.title,
                                     bar[:GOAL_COLUMNS], bar[GOAL_COLUMNS:],
                                     math.floor(reached * 100) / 100)


def page(results: Sequence[Result]) -> Iterator[str]:
    yield "| what | unit | Murder | compared with | ratio | goal | met |"
    yield "|---|---|---:|---:|---:|---|---|"
    for result in in_order(results):
        yield "| %s |" % " | ".join([result.row.title, *result.cells()])
    yield from ("", "Each result as a multiple of its goal. A bar that reaches "
                "the line meets the goal.", "", "```text")
    yield from chart(results)
    yield "```"
