"""The rows of bench/cost that are measured in turns, round after round."""

import collections
import contextlib
import json
import os
import shlex
import tempfile
import time

import cost_mail
import cost_meters
import cost_sites
import sides
from cost_run import Run
from cost_sites import Murder, Site

WARMUP_S = 0.3
STORED = 100  # messages in a mailbox; imap_load's STORE cycles through as many
FETCHED, FETCHED_SIZE = 1000, 10_000
FRONT_CONNS = 8
WRITES_CONNS = 16
FOLDERS = 10_000
IDLE_CONNS, IDLE_CONNS_PEER = 5000, 500

Rounds = collections.defaultdict[str, list[float]]


def timed(run: Run) -> list[str]:
    return ["--seconds", str(run.args.seconds), "--warmup", str(WARMUP_S)]


def rates(run: Run, mode: str, filled: bool) -> None:
    """The rows MODE/NODES/CONNECTIONS. One node and three share a peer."""
    shapes = [tuple(map(int, name.split("/")[1:])) for name in run.rows
              if name.startswith(mode + "/")]
    users = max(conns for _, conns in shapes)
    with contextlib.ExitStack() as stack:
        ours = {count: run.murder(stack, count, users)
                for count in sorted({count for count, _ in shapes})}
        peers = run.dovecot(stack)
        stores: list[Site] = [*ours.values(), *peers]
        for site in stores if filled else []:
            run.drive(site, "append", users, "--count", str(STORED))
        for conns in sorted({conns for _, conns in shapes}):
            sites: dict[str, Site] = {
                "%s/%d/%d" % (mode, count, conns): site
                for count, site in ours.items() if (count, conns) in shapes}
            if peers:
                sites[mode] = peers[0]
            values: Rounds = collections.defaultdict(list)
            for turn in range(run.args.rounds):
                for name, site in sites.items():
                    values[name].append(run.turn(
                        name, site, mode, conns, *timed(run),
                        turn=turn)["ops_per_s"])
            for name in sites:
                run.report(name, values[name], values[mode])


def append(run: Run) -> None:
    """APPEND"""
    rates(run, "append", filled=False)


def lmtp(run: Run) -> None:
    """LMTP"""
    rates(run, "lmtp", filled=False)


def store(run: Run) -> None:
    """STORE"""
    rates(run, "store", filled=True)


def select(run: Run) -> None:
    """SELECT"""
    rates(run, "select", filled=True)


def written_kib(run: Run, site: Site, mode: str, turn: int) -> float:
    """Per operation and replica, until nothing is left to write."""
    site.resume()
    os.sync()
    before = cost_meters.device_bytes()
    ops = run.turn("writes/" + mode, site, mode, WRITES_CONNS, "--warmup", "0",
                   "--seconds", str(2 * run.args.seconds), turn=turn)["all_ops"]
    site.flush()
    os.sync()
    return (cost_meters.device_bytes() - before) / 1024 / ops / site.replicas


def writes(run: Run) -> None:
    """device writes"""
    with contextlib.ExitStack() as stack:
        sites: list[Site] = [run.murder(stack, 3, WRITES_CONNS),
                             *run.dovecot(stack)]
        for site in sites:
            run.drive(site, "append", WRITES_CONNS, "--count", str(STORED))
            site.flush()
        for mode in ("store", "append"):
            if run.wants("writes/" + mode):
                run.report("writes/" + mode, *zip(*(
                    [written_kib(run, site, mode, turn) for site in sites]
                    for turn in range(run.args.rounds)), strict=True))


def fetch_turn(run: Run, site: Site, turn: int) -> tuple[float, float]:
    """MB/s, and the seconds of CPU that the proxy alone spends on a GB."""
    before = cost_meters.cpu_s(site.entry_pids())
    result = run.turn("front/fetch", site, "fetch", FRONT_CONNS, "--tls",
                      "--set", "1:%d" % run.scaled(FETCHED), "--warmup", "0",
                      "--seconds", str(run.args.seconds), turn=turn)
    spent = cost_meters.cpu_s(site.entry_pids()) - before
    return result["mb_per_s"], spent / (result["bytes"] / 1e9)


def frontend(run: Run) -> None:
    """a frontend without a replica"""
    with contextlib.ExitStack() as stack:
        backend = run.murder(stack, 3, FRONT_CONNS)
        front = cost_sites.add_frontend(backend)
        peers = run.dovecot(stack)
        sites: list[Site] = [front, *(
            stack.enter_context(cost_sites.nginx(peer)) for peer in peers)]
        stores: list[Site] = [backend, *peers]
        for site in stores:
            run.drive(site, "append", FRONT_CONNS, "--size", str(FETCHED_SIZE),
                      "--count", str(run.scaled(FETCHED)))
        turns = range(run.args.rounds)
        if run.wants("front/fetch", "front/cpu"):
            # Dovecot fills its cache at the first FETCH, Murder at the second.
            for site in sites:
                run.drive(site, "fetch", FRONT_CONNS, "--tls", "--set", "1:*",
                          "--count", "2")
            by_site = list(zip(*([fetch_turn(run, site, turn) for site in sites]
                                 for turn in turns), strict=True))
            for i, name in enumerate(("front/fetch", "front/cpu")):
                run.report(name, *([pair[i] for pair in pairs]
                                   for pairs in by_site))
        if run.wants("front/select"):
            run.report("front/select", *zip(*(
                [run.turn("front/select", site, "select", FRONT_CONNS, "--tls",
                          *timed(run), turn=turn)["ops_per_s"]
                 for site in sites] for turn in turns), strict=True))


def list_ms(run: Run, name: str, site: Murder, folders: int) -> float:
    """The CPU of all nodes for one LIST-STATUS."""
    command = b'LIST "" "f*" RETURN (STATUS (MESSAGES UNSEEN UIDNEXT))'
    with cost_mail.Client(site.ports("imap")[0], "user1") as client:
        client.do(command)
        with run.observed(name, site) as done:
            before = cost_meters.exact_cpu_s(site.pids())
            end = time.monotonic() + run.args.seconds / 2
            while not done or time.monotonic() < end:
                found = sum(line.startswith(b"* STATUS")
                            for line in client.do(command))
                if found != folders:
                    raise RuntimeError("LIST-STATUS reported %d of %d folders"
                                       % (found, folders))
                done.append(1)
            spent = cost_meters.exact_cpu_s(site.pids()) - before
    return spent * 1000 / len(done)


def list_status(run: Run) -> None:
    """LIST-STATUS"""
    # One mail node: among three, read indexes would hide the frontend's cost.
    with contextlib.ExitStack() as stack:
        backend = run.murder(stack, 1, 1)
        front = cost_sites.add_frontend(backend)
        folders = run.scaled(FOLDERS)
        cost_mail.in_waves(backend.ports("imap")[0], ["user1"] * 32,
                           (b"CREATE f%d" % i for i in range(folders)))
        run.report("front/list", *zip(*(
            [list_ms(run, "front/list", front, folders),
             list_ms(run, "front/list-direct", backend, folders)]
            for _ in range(run.args.rounds)), strict=True))


def idle_kib(run: Run, site: Site, conns: int,
             hibernates: bool = False) -> float:
    run.drive(site, "select", min(conns, sides.USERS), "--count", "1")
    before = run.tools.tree(site.pids())["pss_kib"]
    with tempfile.NamedTemporaryFile("r") as file:
        measure = shlex.join([run.tools.proctree, *map(str, site.pids())])
        if hibernates:  # a hibernated session has no imap process
            wait = ("while pgrep -P %d -x imap >/dev/null; do sleep 1; done"
                    % site.pids()[0])
            measure = "timeout 120 sh -c '%s' && %s" % (wait, measure)
        run.drive(site, "idle", conns, "--tls", "--ramp", "16", "--seconds",
                  "0", "--on-up", "%s > %s" % (measure, shlex.quote(file.name)))
        return (json.load(file)["pss_kib"] - before) / conns


def memory(run: Run) -> None:
    """idle connections"""
    ours, theirs, hibernated = [], [], []
    for _ in range(run.args.rounds):
        # New servers each time: a process keeps memory that it has once used.
        with contextlib.ExitStack() as stack:
            ours.append(idle_kib(run, run.murder(stack, 1, sides.USERS),
                                 run.scaled(IDLE_CONNS)))
        with contextlib.ExitStack() as stack:
            theirs += [idle_kib(run, peer, run.scaled(IDLE_CONNS_PEER))
                       for peer in run.dovecot(stack)]
        with contextlib.ExitStack() as stack:
            hibernated += [
                idle_kib(run, peer, run.scaled(IDLE_CONNS_PEER), True)
                for peer in run.dovecot(stack, "imap_hibernate_timeout = 1s")]
    run.report("memory", ours, theirs)
    run.report("memory/hibernated", ours, hibernated)
