"""One run of bench/cost: its options, the load driver and the results."""

import argparse
import contextlib
import json
import os
import random
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import cost_meters
import cost_sites
import cost_table
import sides
from cost_sites import Murder, Peer, Site


def balanced(ports: list[int], conns: int, turn: int) -> list[int]:
    """A port for each connection, as a balancer that knows no users picks it.

    The shuffle keeps a user's node independent of its group's leader. A single
    connection goes to another node in each round.
    """
    picked = [ports[(turn + i) % len(ports)] for i in range(min(conns, 64))]
    random.Random(turn).shuffle(picked)
    return picked


@contextlib.contextmanager
def profiled(folder: Path | None, name: str, site: Site) -> Iterator[None]:
    if not folder or isinstance(site, Peer):
        yield
        return
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / (name.replace("/", "-") + ".data")
    # perf starts the command once it records, and ends with it.
    with subprocess.Popen(
            ["perf", "record", "-g", "-q", "-o", path, "-p",
             ",".join(map(str, site.pids())), "--", "sh", "-c",
             "echo; exec cat"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE) as perf:
        if not perf.stdout or not perf.stdout.readline():
            raise RuntimeError("perf record did not start")
        yield
        perf.communicate()


class Run:
    def __init__(self, args: argparse.Namespace) -> None:
        self.args = args
        self.tools = sides.Tools()
        self.tables = sides.Report()
        self.results: dict[str, dict[str, object]] = {}
        self.rows = {name for prefix in args.only.split(",")
                     for name in cost_table.below(prefix)} or {*cost_table.ROWS}

    def wants(self, *prefixes: str) -> bool:
        return any(self.rows.intersection(cost_table.below(prefix))
                   for prefix in prefixes)

    def scaled(self, count: int) -> int:
        return max(1, round(count * self.args.scale))

    def report(self, name: str, ours: Sequence[float],
               theirs: Sequence[float] = ()) -> None:
        if name in self.rows:
            row = cost_table.ROWS[name]
            self.results[name] = cost_table.as_json(row, ours, theirs)
            self.tables.row(row.title, row.unit, ours, row.peer, theirs,
                            row.is_cost(), row.part)

    def murder(self, stack: contextlib.ExitStack, count: int,
               users: int) -> Murder:
        return stack.enter_context(cost_sites.nodes(count, users,
                                                    self.args.set))

    def dovecot(self, stack: contextlib.ExitStack,
                settings: str = "") -> list[Peer]:
        """Empty with --no-peer."""
        if self.args.no_peer:
            return []
        return [stack.enter_context(cost_sites.dovecot(settings))]

    def drive(self, site: Site, mode: str, conns: int, *words: str,
              turn: int = 0) -> dict[str, Any]:
        """The result of imap_load. Connection N logs in as userN."""
        service = ("lmtp" if mode == "lmtp" else
                   "imaps" if "--tls" in words else "imap")
        ports = ",".join(map(str, balanced(site.ports(service), conns, turn)))
        return json.loads(sides.run(
            os.path.join(self.tools.folder, "imap_load"), mode, "--port", ports,
            *sides.conns(conns), "--distinct", *words))

    def turn(self, name: str, site: Site, mode: str, conns: int, *words: str,
             turn: int) -> dict[str, Any]:
        """Like drive(), with what --perf and --detail ask for."""
        if not self.args.no_peer:
            os.sync()  # what the other side left dirty must not slow this one
        with self.observed(name, site) as done:
            result = self.drive(site, mode, conns, *words, turn=turn)
            done.append(result["all_ops"])
        return result

    @contextlib.contextmanager
    def observed(self, name: str, site: Site) -> Iterator[list[int]]:
        """The caller adds the number of its operations to the list."""
        done: list[int] = []
        before = cost_meters.Usage(site.pids()) if self.args.detail else None
        written = cost_meters.device_bytes() if before else 0
        with profiled(self.args.perf, name, site):
            yield done
        if before and sum(done):
            print("   %s, %s, per operation of %d, all nodes: device %.1f KiB, "
                  "%s" % (name, site.name, sum(done),
                          (cost_meters.device_bytes() - written) / 1024
                          / sum(done), cost_meters.Usage(site.pids()).since(
                              before, sum(done), isinstance(site, Murder))),
                  flush=True)
