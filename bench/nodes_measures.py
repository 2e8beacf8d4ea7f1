"""What bench/nodes measures: a function each, in the order of ALL."""

import concurrent.futures
import contextlib
import functools
import glob
import json
import os
import socket
import subprocess
import sys
import tempfile
import time

import nodes_flag
import peers
import sides
from sides import BUILD, USERS, conns

os.environ["MURDER_BUILD"] = BUILD
sys.path.insert(0, os.path.join(sides.ROOT, "test/scenario"))
import cluster  # noqa: E402
import murder  # noqa: E402

PROGRAMS = ("murderd", "murderctl", "test/slow/log_node",
            "test/shim/faultshim.so")
LOG_NODE = os.path.join(BUILD, "test/slow/log_node")
LOGIN = "plain_without_tls = true;"
# Segments as a user's node has them, and imports as fast as they go.
WHOLE = 'store = { wal_segment = "16M"; import_rate = "0"; }; threads = { };'
MIB = 1 << 20
START_S = 30
OFFERED, LOG_S = 20000, 4  # commands a second; seconds
CALM_GROUPS, SYNC_MS, WATCH_S = 100, 10, 5
IDLE_S = 5
REST_S = 10  # until the work of a new cluster has ended


class Place:
    """Where it is measured: three nodes with users, if they are asked for."""

    def __init__(self, args, report, tools):
        self.rounds = args.rounds
        self.kills = args.kills
        self.seconds = ["--seconds", str(args.seconds)]
        self.tools = tools
        self.row = functools.partial(report.row, part=sides.INTERNALS)
        self.stack = contextlib.ExitStack()
        self.made = None
        self.groups = {}  # mail group -> a user whose mail it has

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.stack.close()

    def nodes(self):
        if self.made is None:
            self.made = self.stack.enter_context(new_cluster(3))
            for i in range(1, USERS + 1):
                self.groups[add_user(self.made, "user%d" % i)] = "user%d" % i
        return self.made

    def load(self, port, mode, *words):
        return self.tools.load(port, mode, *words, *self.seconds)

    def disk_ms(self):
        """One block made durable, by somebody who is alone."""
        limit = self.tools.disk_limit(1, 1, "own")
        return 1000 / limit["appends_per_s"]


def new_cluster(count, settings="", **options):
    return cluster.Cluster(count, settings=WHOLE + settings, login=LOGIN,
                           **options)


def add_user(nodes, name):
    return nodes[0].ctl("user", "add", name, stdin="pass\n")["group"]


# ---- logs without mail: test/slow/log_node.c ----

class Logs:
    """Three processes that are one cluster of so many groups."""

    def __init__(self, groups, *load, slow=False):
        self.folder = tempfile.TemporaryDirectory()
        sides.run(LOG_NODE, self.folder.name)
        port = str(murder.free_port())
        self.processes = []
        for number in "123":
            env = dict(os.environ)
            if slow:
                env.update(LD_PRELOAD=murder.SHIM,
                           MURDER_SHIM_SYNC="%dms" % SYNC_MS,
                           MURDER_SHIM_DIR="%s/n%s/wal" % (self.folder.name,
                                                           number))
            with open(self.path(number), "w", encoding="utf-8") as out:
                self.processes.append(subprocess.Popen(
                    [LOG_NODE, self.folder.name, number, port, str(groups),
                     *map(str, load)], stdin=subprocess.DEVNULL, stdout=out,
                    stderr=subprocess.DEVNULL, env=env))

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        for process in self.processes:
            process.kill()
            process.wait()
        self.folder.cleanup()

    def path(self, number):
        return os.path.join(self.folder.name, "out%s" % number)

    def lines(self, number):
        """What a node has said, as words."""
        with open(self.path(number), encoding="utf-8") as file:
            return [line.split() for line in file if line.endswith("\n")]

    def leaders(self):
        """Group -> (term, node) of those that lead."""
        found = {}
        for number in "123":
            for word, *rest in self.lines(number):
                if word == "led":
                    group, term = map(int, rest)
                    found[group] = max(found.get(group, (0, "")),
                                       (term, number))
        return found

    def await_leaders(self, groups):
        end = time.monotonic() + START_S
        while len(self.leaders()) < groups:
            assert time.monotonic() < end, "not all groups have a leader"
            time.sleep(0.1)

    def result(self):
        """Of the load: the first line of JSON."""
        end = time.monotonic() + START_S
        while time.monotonic() < end:
            for number in "123":
                for words in self.lines(number):
                    if words[0].startswith("{"):
                        return json.loads(" ".join(words))
            time.sleep(0.1)
        raise AssertionError("the load does not end")


def log(place):
    """one group's log, without sessions and bodies"""
    runs, syncs = [], []
    for _ in range(place.rounds):
        with Logs(1, OFFERED, LOG_S) as logs:
            runs.append(logs.result())
        syncs.append(place.disk_ms())
    place.row("log: commands, 200 bytes", "1/s",
              [run["answered_per_s"] for run in runs], "offered",
              [run["offered_per_s"] for run in runs])
    for key in ("p50", "p99"):
        place.row("log: latency, %s" % key, "ms",
                  [run[key + "_us"] / 1000 for run in runs], "fdatasync",
                  syncs, less=True)


def calm(place):
    """100 groups on slow disks lose a node: who leads elsewhere goes on"""
    changed, leaderless = [], []
    for _ in range(place.rounds):
        with Logs(CALM_GROUPS, slow=True) as logs:
            logs.await_leaders(CALM_GROUPS)
            time.sleep(2)
            before = logs.leaders()
            victim = max("123", key=[node for _, node in
                                     before.values()].count)
            logs.processes[int(victim) - 1].kill()
            time.sleep(WATCH_S)
            after = logs.leaders()
        changed.append(sum(after[group] != leader for group, leader
                           in before.items() if leader[1] != victim))
        leaderless.append(sum(leader[1] == victim
                              for leader in after.values()))
    place.row("%d groups, one node killed: other leaders changed" %
              CALM_GROUPS, "", changed)
    place.row("the same: groups without a leader %d s later" % WATCH_S, "",
              leaderless)


def idle(place):
    """what groups cost in which nothing happens, a node"""
    for count in (64, 256):
        with Logs(count) as logs:
            logs.await_leaders(count)
            time.sleep(2)
            pids = [process.pid for process in logs.processes]
            before = place.tools.tree(pids)
            time.sleep(IDLE_S)
            after = place.tools.tree(pids)
            frames = [int(rest[0]) for number in "123"
                      for word, *rest in logs.lines(number)[-IDLE_S:]
                      if word == "frames"]
        name = "%d idle groups: " % count
        place.row(name + "CPU", "%", [100 * (after["cpu_s"] - before["cpu_s"])
                                      / IDLE_S / 3])
        place.row(name + "memory", "MiB", [after["pss_kib"] / 1024 / 3])
        place.row(name + "frames received", "1/s",
                  [sum(frames) / len(frames)])


def thread_totals(pids: list[int]) -> tuple[float, int]:
    """CPU seconds and wake-ups. Clock ticks are too coarse for an idle node."""
    nanoseconds = sleeps = 0
    for pid in pids:
        for thread in glob.glob("/proc/%d/task/*" % pid):
            with open(thread + "/schedstat", encoding="ascii") as file:
                nanoseconds += int(file.read().split()[0])
            with open(thread + "/status", encoding="utf-8") as file:
                sleeps += sum(int(line.split()[1]) for line in file
                              if line.startswith("voluntary_ctxt_switches"))
    return nanoseconds / 1e9, sleeps


def resting(place: Place) -> None:
    """whole clusters without clients, all nodes together"""
    for count in (3, 9):
        with new_cluster(count) as nodes:
            add_user(nodes, "user1")
            nodes.settle()
            time.sleep(REST_S)
            pids = [node.process.pid for node in nodes.nodes]
            totals = [thread_totals(pids)]
            for _ in range(place.rounds):
                time.sleep(IDLE_S)
                totals.append(thread_totals(pids))
        rounds = list(zip(totals, totals[1:]))
        name = "idle cluster of %d nodes: " % count
        place.row(name + "CPU", "% of a core",
                  [100 * (b[0] - a[0]) / IDLE_S for a, b in rounds],
                  part="idle")
        place.row(name + "wake-ups", "1/s",
                  [(b[1] - a[1]) / IDLE_S for a, b in rounds], part="idle")


# ---- mail ----

def writes(place):
    """mail that a majority has on disk, beside Dovecot's one copy"""
    node = place.nodes()[0]
    dovecot = peers.dovecot()
    ports = {"append": (node.imap_port, dovecot.ports["imap"]),
             "lmtp": (node.lmtp_port, dovecot.ports["lmtp"])}
    try:
        for mode, (ours, theirs) in ports.items():
            for number in (1, 16, 64):
                pairs = [[place.load(port, mode, *conns(number))["ops_per_s"]
                          for port in (ours, theirs)]
                         for _ in range(place.rounds)]
                place.row("%s 4 KiB, %d connections" % (mode, number), "1/s",
                          [pair[0] for pair in pairs], "Dovecot",
                          [pair[1] for pair in pairs])
    finally:
        dovecot.stop()


READERS = 6  # connections: one, two and three nodes have the same number each


def read_rate(place, nodes, mode, words, key):
    """All nodes at once, each with its share of the readers."""
    share = ["--conns", str(READERS // len(nodes)), "--users", "1",
             "--first-user", "40"]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        runs = [pool.submit(place.load, node.imap_port, mode, *share, *words)
                for node in nodes]
        return sum(run.result()[key] for run in runs)


def reads(place):
    """a mailbox read at one node, and at more of them"""
    nodes = place.nodes().nodes
    place.tools.load(nodes[0].imap_port, "append", "--conns", "4", "--users",
                     "1", "--first-user", "40", "--count", "50", "--size",
                     "10000")
    for mode, words, key in (("fetch", ["--set", "1:200"], "msgs_per_s"),
                             ("select", [], "ops_per_s")):
        alone = []
        for count in (1, 2, 3):
            values = [read_rate(place, nodes[:count], mode, words, key)
                      for _ in range(place.rounds)]
            alone = alone or values
            place.row("%s at %d of 3 nodes" % (mode, count), "1/s", values,
                      "at one", alone)


# A disk has slow seconds: by short turns they fall to both sides alike.
TURNS, TURN_S = 4, 0.5  # of each side in a round; seconds


def latency_ms(place, node, mode, user):
    """The median of a sole connection in one turn."""
    run = place.tools.load(node.imap_port, mode, "--users", "1", "--first-user",
                           user[len("user"):], "--seconds", str(TURN_S))
    return run["p50_us"] / 1000


def followers(place):
    """a session's writes where its group leads, and where it follows"""
    nodes = place.nodes()
    group, user = next(iter(place.groups.items()))
    leader = nodes.leader(group)
    follower = next(node for node in nodes.nodes if node is not leader)
    at_leader = {}
    for mode in ("append", "store"):
        at_leader[mode], at_follower = zip(*(
            [latency_ms(place, node, mode, user) for node in (leader, follower)]
            for _ in range(place.rounds * TURNS)))
        place.row("%s through a follower, p50" % mode, "ms", at_follower,
                  "leader", at_leader[mode], less=True)
    place.row("append 4 KiB at the leader, p50", "ms", at_leader["append"],
              "STORE", at_leader["store"], less=True)


def flag(place: Place) -> None:
    """a flag change, beside a program that only does its TLS and syncs"""
    nodes = place.nodes().nodes
    ports = [murder.free_port() for _ in nodes]
    with (nodes_flag.bare_nodes(ports) as bare_pids,
          nodes_flag.clients_of(ports) as bare,
          nodes_flag.clients_of([node.imaps_port for node in nodes]) as ours):
        for number, client in enumerate(ours, 1):
            client.select("user%d" % number)
        turns = ((ours, [node.process.pid for node in nodes]),
                 (bare, bare_pids))
        costs: list[list[list[float]]] = [[], []]
        for _ in range(place.rounds):
            for side, (clients, pids) in zip(costs, turns):
                before = thread_totals(pids)
                nodes_flag.load(clients)
                side.append([(b - a) / nodes_flag.CHANGES for a, b
                             in zip(before, thread_totals(pids))])
    for at, name, unit, factor in ((0, "CPU", "ms", 1000),
                                   (1, "wake-ups", "", 1)):
        one, other = ([cost[at] * factor for cost in side] for side in costs)
        place.row("a flag change on three nodes: " + name, unit, one,
                  "bare program", other, less=True)


# ---- failures ----

KILLS_S = 240  # then those that were must do


class Writer:
    """A client that can be in the middle of a write."""

    def __init__(self, node, user):
        self.sock = socket.create_connection(("127.0.0.1", node.imap_port), 60)
        self.file = self.sock.makefile("rb")
        self.file.readline()
        self.do("LOGIN %s pass" % user)
        self.do("SELECT INBOX")

    def begin(self, command):
        self.sock.sendall(b"a %s\r\n" % command.encode())

    def end(self):
        while True:
            line = self.file.readline()
            if line.startswith(b"a "):
                assert line.startswith(b"a OK"), line
                return
            assert line, "the connection was closed"

    def do(self, command):
        self.begin(command)
        self.end()

    def close(self):
        self.file.close()
        self.sock.close()


def outage_s(nodes, group, user):
    """From the leader's death until a write begun before and one after it."""
    leader = nodes.leader(group)
    others = [node for node in nodes.nodes if node is not leader]
    writer = Writer(others[group % 2], user)
    writer.do(r"STORE 1 FLAGS (\Seen)")
    writer.begin(r"STORE 1 FLAGS (\Flagged)")
    leader.process.kill()
    began = time.monotonic()
    writer.end()
    writer.do(r"STORE 1 FLAGS (\Seen)")
    lasted = time.monotonic() - began
    writer.close()
    leader.kill()
    leader.start(init=False)
    return lasted


def kills(place):
    """kill -9 of a group's leader, and how long nobody can write"""
    nodes = place.nodes()
    groups = sorted(place.groups.items())
    values = []
    for _, user in groups:
        place.tools.load(nodes[0].imap_port, "append", "--count", "1",
                         "--users", "1", "--first-user", user[len("user"):])
    end = time.monotonic() + KILLS_S
    while len(values) < place.kills and time.monotonic() < end:
        values.append(outage_s(nodes, *groups[len(values) % len(groups)]))
        nodes.settle()
    name = "write outage after a leader kill, %s of %d"
    place.row(name % ("median", len(values)), "s", values, part="recovery")
    place.row(name % ("longest", len(values)), "s", [max(values)],
              part="recovery")


# ---- size ----

IMPORT_S = 120


def write_speed(mib):
    """MiB/s of a file that is written and synced."""
    block = os.urandom(MIB)
    with tempfile.TemporaryFile() as file:
        began = time.monotonic()
        for _ in range(mib):
            file.write(block)
        file.flush()
        os.fdatasync(file.fileno())
        return mib / (time.monotonic() - began)


def stored(node, key):
    return node.ctl("status").get("bodies", {key: 0})[key]


def import_speed(nodes):
    """MiB/s from a new node's first body to its last."""
    wanted = stored(nodes[0], "bodies")  # their octets shrink when written
    node = nodes.new_node()
    nodes.join(node)
    while stored(node, "bodies") == 0:
        time.sleep(0.05)
    began = time.monotonic()
    while stored(node, "bodies") < wanted:
        assert time.monotonic() - began < IMPORT_S, "the import does not end"
        time.sleep(0.05)
    seconds = time.monotonic() - began
    return stored(node, "octets") / MIB / seconds


def imports(place):
    """new nodes get a replica of a group with 1 GiB of mail"""
    for size, mib in ((65536, 1024), (4096, 64)):
        with new_cluster(1, "mail_groups = 1;") as nodes:
            add_user(nodes, "user1")
            place.tools.load(nodes[0].imap_port, "append", "--conns", "16",
                             "--users", "1", "--size", str(size), "--count",
                             str(mib * MIB // size // 16))
            place.row("catch-up of %d MiB, messages of %d KiB" % (
                mib, size // 1024), "MiB/s",
                      [import_speed(nodes) for _ in range(2)],
                      "written and synced", [write_speed(mib)], part="recovery")


ALL = {function.__name__: function for function in (
    log, flag, writes, reads, followers, kills, calm, idle, resting, imports)}
