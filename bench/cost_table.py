"""The rows of bench/cost, and their results."""

import dataclasses
import os
import statistics
from collections.abc import Sequence

import sides


@dataclasses.dataclass(frozen=True)
class Row:
    """`part` names the row's table in docs/performance.md."""

    part: str
    title: str
    unit: str
    peer: str = "Dovecot"

    def is_cost(self) -> bool:
        return not self.unit.endswith("/s")


def counted(number: int, noun: str) -> str:
    return "%d %s%s" % (number, noun, "s" * (number != 1))


def rates(title: str, *connections: int) -> dict[str, Row]:
    return {"%s/%d/%d" % (title.split()[0].lower(), nodes, conns): Row(
        "rates", "%s, %s, %s" % (title, counted(nodes, "node"),
                                 counted(conns, "connection")), "1/s")
            for conns in connections for nodes in (1, 3)}


CORPUS = "real" if os.environ.get("MURDER_CORPUS") else "generated"
ROWS = {
    **rates("APPEND 4 KiB", 1, 16, 64),
    **rates("LMTP 4 KiB", 1, 16, 64),
    **rates("STORE", 8),
    "select/3/8": Row("rates", "SELECT, 3 nodes, 8 connections", "1/s"),
    "front/fetch": Row("frontend", "FETCH", "MB/s", "NGINX"),
    "front/cpu": Row("frontend", "its CPU for FETCH", "s/GB", "NGINX"),
    "front/select": Row("frontend", "SELECT", "1/s", "NGINX"),
    "front/list": Row("frontend", "CPU of LIST-STATUS, 10,000 folders", "ms",
                      "mail node"),
    "writes/append": Row("disk", "device writes per replica: APPEND 4 KiB",
                         "KiB"),
    "writes/store": Row("disk", "device writes per replica: STORE", "KiB"),
    "disk/full": Row("disk", f"disk for 550 MB of {CORPUS} mail", "MB"),
    "disk/swept": Row("disk", "the same after `murderctl sweep`", "MB"),
    "disk/empty": Row("disk", "disk after all of it is expunged", "MB"),
    "disk/small": Row("disk", "bodies of 250 MB of 1.1 KB messages", "MB"),
    "memory": Row("memory", "memory of an idle TLS connection", "KiB"),
    "memory/hibernated": Row("memory", "the same, with Dovecot's hibernation",
                             "KiB"),
    "search/time": Row("search", "SEARCH BODY, rare word, 200,000 messages",
                       "ms", "Dovecot without an index"),
    "search/disk": Row("search", "search index of the 1.1 KB messages", "MB"),
}


def below(prefix: str) -> list[str]:
    """The row of this name, or the rows below it."""
    return [name for name in ROWS if (name + "/").startswith(prefix + "/")]


def as_json(row: Row, ours: Sequence[float],
            theirs: Sequence[float]) -> dict[str, object]:
    return {"title": row.title, "unit": row.unit,
            "murder": statistics.median(ours), "rounds": ours,
            "peer": row.peer, "peer_rounds": theirs,
            "ratio": sides.ratio(ours, theirs, row.is_cost()),
            "goal": "", "met": None}  # no row has one; scripts read the keys
