#!/usr/bin/env python3
"""Draws docs/performance.svg from the tables of docs/performance.md."""

import math
import re
import sys
from collections.abc import Iterator
from pathlib import Path

PAGE = Path(__file__).resolve().parent.parent / "docs/performance.md"
# For each heading, the label of each bar and its row in the page.
BARS = {
    "Three nodes, sharing one machine": {
        "LMTP delivery, 64 connections": "LMTP 4 KiB, 3 nodes, 64 connections",
        "LMTP delivery, 1 connection": "LMTP 4 KiB, 3 nodes, 1 connection",
        "APPEND, 64 connections": "APPEND 4 KiB, 3 nodes, 64 connections",
        "APPEND, 1 connection": "APPEND 4 KiB, 3 nodes, 1 connection",
        "SELECT": "SELECT, 3 nodes, 8 connections",
        "STORE (flag changes)": "STORE, 3 nodes, 8 connections"},
    "One node": {
        "APPEND, 64 connections": "APPEND 4 KiB, 1 node, 64 connections",
        "APPEND, 1 connection": "APPEND 4 KiB, 1 node, 1 connection",
        "SEARCH without an index": "search body of 10,000 messages",
        "TLS logins": "tls logins, 8 connections",
        "STORE (flag changes)": "STORE, 1 node, 8 connections",
        "FETCH 10 kB, cached": "fetch 10 kB messages, 8 connections",
        "FETCH 50 KiB, decompressed": "fetch 50 KiB messages, 8 connections"},
}
WIDTH, LEFT, RIGHT, TOP, LINE = 780, 290, 730, 60, 24
FASTER, SLOWER = "#2b6cb0", "#c05621"


def ratio(page: str, row: str) -> float:
    found = re.search(r"^\| %s \|.*\| Dovecot .*\| \**([\d.]+)\** \|$"
                      % re.escape(row), page, re.MULTILINE)
    if not found:
        sys.exit("cannot draw the chart: %s has no row %r" % (PAGE, row))
    return float(found[1])


def text(x: float, y: int, words: str, anchor: str = "start",
         weight: str = "normal") -> str:
    return (f'<text x="{x:.0f}" y="{y}" text-anchor="{anchor}" '
            f'font-weight="{weight}">{words}</text>')


def elements(ratios: dict[str, float]) -> Iterator[str]:
    """The scale is logarithmic: half and double have bars of one length."""
    low = math.floor(math.log2(min(1, *ratios.values())))
    high = math.ceil(math.log2(max(2, *ratios.values())))
    bottom = TOP + LINE * (len(ratios) + len(BARS)) + 12

    def x(value: float) -> int:
        return round(LEFT + (RIGHT - LEFT) * (math.log2(value) - low)
                     / (high - low))

    yield (f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" '
           f'height="{bottom + 32}" font-family="sans-serif" font-size="13">')
    yield '<rect width="100%" height="100%" fill="white"/>'
    yield text(16, 26, "Murder's speed as a multiple of one Dovecot 2.3 "
               "(logarithmic scale)", weight="bold")
    yield text(x(1) - 8, TOP - 6, "Dovecot is faster", "end")
    yield text(x(1) + 8, TOP - 6, "Murder is faster")
    for tick in (2.0 ** power for power in range(low, high + 1)):
        colour = "#333" if tick == 1 else "#e4e4e4"
        yield f'<path d="M{x(tick)} {TOP}V{bottom}" stroke="{colour}"/>'
        yield text(x(tick), bottom + 18, "%g" % tick, "middle")
    y = TOP
    for heading, bars in BARS.items():
        y += LINE
        yield text(16, y, heading, weight="bold")
        for label, row in bars.items():
            y += LINE
            value = ratios[row]
            yield text(28, y, label)
            yield (f'<path d="M{x(1)} {y - 5}H{x(value)}" stroke-width="16" '
                   f'stroke="{SLOWER if value < 1 else FASTER}"/>')
            yield (text(x(value) - 6, y, "%.2f" % value, "end") if value < 1
                   else text(x(value) + 6, y, "%.1f" % value))
    yield "</svg>"


def draw() -> None:
    page = PAGE.read_text(encoding="utf-8")
    ratios = {row: ratio(page, row)
              for bars in BARS.values() for row in bars.values()}
    PAGE.with_suffix(".svg").write_text("\n".join(elements(ratios)) + "\n")


if __name__ == "__main__":
    draw()
