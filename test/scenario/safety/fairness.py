#!/usr/bin/env python3
"""One user's mail and commands cost other users neither memory nor time.

A mail node and a frontend run with 1,024 descriptors and 1 GB of memory. The
tests print how long a second user waits. They assert by the order of events
and by CPU time and memory used, so a loaded machine does not fail them.
"""

import contextlib
import os
import select
import socket
import time

import cluster
import murder
from imap_client import Imap
from murder import message, ok
from polling import throughout, until

test = murder.Tests()

MIB = 1024 * 1024
NODE_MEMORY = 1024 * MIB
COMMAND_MEMORY = 32 * MIB
LARGE_STRUCTURES = 4  # of one user at a time
PATIENCE_S = 120

# Sanitizers map terabytes, and keep more than twice what a program allocates.
SANITIZED = "san" in murder.preload().replace(murder.SHIM, "")
OVERHEAD = 3 if SANITIZED else 1


class Limited(cluster.Cluster):
    """A mail node and a frontend."""

    def __init__(self):
        super().__init__(
            2, settings="threads = { workers = 2; sessions = 1; };",
            env=murder.asan_options("quarantine_size_mb=4"))

    def new_node(self):
        node = super().new_node()
        limits = ["--nofile=1024"]
        if not SANITIZED:
            limits.append("--data=%d" % NODE_MEMORY)
        node.program = ["prlimit", *limits, *node.program]
        return node

    def join(self, node):
        token = self[0].ctl("token", "create", "--roles", "master,frontend",
                            node.name)["token"]
        node.start(init=False)
        node.ctl("join", token)
        node.await_port(node.imap_port)

    def unsettled(self):
        return None


def connect(node, mailbox=None):
    return Imap(node.imap_port, "john", mailbox=mailbox, seconds=PATIENCE_S)


def finish(client):
    """The untagged responses of a begun command, which must succeed."""
    assert client.finish().startswith("OK"), client.status
    return client.untagged


def has_answer(client):
    return bool(select.select([client.sock], [], [], 0)[0])


def memory(node, field):
    with open("/proc/%d/status" % node.process.pid) as status:
        for line in status:
            if line.startswith(field + ":"):
                return int(line.split()[1]) * 1024
    raise AssertionError("no " + field)


def cpu_s(node):
    with open("/proc/%d/stat" % node.process.pid) as stat:
        fields = stat.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def await_cpu(node, seconds):
    """Until the node has worked for so long."""
    goal = cpu_s(node) + seconds
    until(lambda: cpu_s(node) >= goal, "the node does not work", PATIENCE_S,
          interval=0.02)


def await_rest(node, budget_s):
    """The node comes to rest before it has used `budget_s` of CPU time."""
    start = cpu_s(node)
    while True:
        before = cpu_s(node)
        for _ in throughout(0.5, 0.1):
            assert cpu_s(node) - start < budget_s, "the work goes on"
        if cpu_s(node) - before < 0.04:
            return


def peak_growth(client, command):
    """Runs the command; returns by how much each node's heap grew at most."""
    before = [memory(node, "RssAnon") for node in NODES]
    peaks = list(before)
    client.begin(command, "tag")
    last = b"\n"
    while b"\ntag " not in last:
        if select.select([client.sock], [], [], 0.005)[0]:
            data = client.sock.recv(MIB)
            assert data, last
            last = last[-200:] + data
        peaks = [max(peak, memory(node, "RssAnon"))
                 for peak, node in zip(peaks, NODES, strict=True)]
    assert b"\ntag OK" in last, last[-200:]
    return [peak - was for peak, was in zip(peaks, before, strict=True)]


def expect_bounded(mailbox, command, nodes=None):
    for node in nodes or NODES:
        with connect(node, mailbox) as client:
            growth = peak_growth(client, command)
        print("# %.40s at %s: %s MiB more" % (
            command, node.name, " and ".join(str(g // MIB) for g in growth)))
        assert max(growth) < OVERHEAD * COMMAND_MEMORY, growth


def given(mailbox, text, doublings=0):
    imap = NODES[0].imap("john")
    ok(imap.create(mailbox))
    ok(imap.append(mailbox, None, None, text))
    ok(imap.select(mailbox))
    for _ in range(doublings):
        ok(imap.copy("1:*", mailbox))
        ok(imap.noop())
    imap.logout()


def others_are_served(node):
    """Jane logs in, fetches, searches and gets mail; murderctl answers."""
    times = {}

    @contextlib.contextmanager
    def timed(name):
        start = time.monotonic()
        yield
        times[name] = time.monotonic() - start

    # A new user's password is not remembered: a worker must check it.
    name = "jane%d" % next(SERIAL)
    NODES[0].user(name)
    with timed("delivery"), node.lmtp() as lmtp:
        assert lmtp.deliver("a@example.org", [name], message(0))[name][0] == 250
    with timed("login"):
        imap = node.imap(name)
    with timed("fetch"):
        ok(imap.select("INBOX"))
        assert ok(imap.fetch("1", "(BODY.PEEK[])"))[0][1].endswith(message(0))
    with timed("search"):
        assert ok(imap.search(None, "BODY line")) == [b"1"]
    with timed("status"):
        node.ctl("status")
    imap.logout()
    print("# at %s: %s" % (node.name, ", ".join(
        "%s %.3f s" % pair for pair in times.items())))


def many_parts(count):
    return (b"Content-Type: multipart/mixed; boundary=b\r\n\r\n"
            + b"--b\r\n\r\n\r\n" * count)


@test
def structures_do_not_pile_up():
    # Two bodies take turns, so that each row's structure is made again.
    imap = NODES[0].imap("john")
    ok(imap.create("parts"))
    for count in 9000, 9001:
        ok(imap.append("parts", None, None, many_parts(count)))
    ok(imap.select("parts"))
    for _ in range(4):
        ok(imap.copy("1:*", "parts"))
        ok(imap.noop())
    imap.logout()
    expect_bounded("parts", "FETCH 1:* ENVELOPE")


@test
def paused_uploads_do_not_keep_their_parts():
    front = NODES[1]
    text = many_parts(9000) + b"--b--\r\n" + b"epilogue\r\n" * 100
    clients = [connect(front) for _ in range(64)]
    clients[0].ok("CREATE paused")
    before = memory(front, "RssAnon")
    for client in clients:
        client.begin("APPEND paused {%d+}" % len(text))
        client.sock.sendall(text[:-10])
    await_rest(front, PATIENCE_S)
    growth = memory(front, "RssAnon") - before
    print("# %d paused uploads: %d MiB more" % (len(clients), growth // MIB))
    assert growth < OVERHEAD * len(clients) * MIB // 2, growth
    others_are_served(front)
    clients[0].sock.sendall(text[-10:] + b"\r\n")
    finish(clients[0])
    for client in clients:
        client.close()
    imap = front.imap("john")
    ok(imap.select("paused"))
    structure = ok(imap.fetch("1", "BODY"))[0]
    assert structure.lower().count(b'("text" "plain"') == 9000
    imap.logout()


@test
def the_largest_structure_fits():
    part = (b"--b\r\nContent-Type: message/rfc822\r\n\r\nFrom: "
            + b"x" * 1000000 + b"@example.org\r\n\r\n\r\n")
    # A message for each node: a second read would fill the cache of bodies,
    # which has a limit of its own.
    for node in NODES:
        mailbox = "huge-" + node.name
        given(mailbox, many_parts(0) + part * 20 + mailbox.encode())
        expect_bounded(mailbox, "FETCH 1 BODYSTRUCTURE", [node])


def stall(node, mailbox, command, count):
    """Clients that do not read; also by how much the heaps grew at most."""
    clients = [connect(node, mailbox) for _ in range(count)]
    before = [memory(each, "RssAnon") for each in NODES]
    for client in clients:
        client.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        client.begin(command)
    await_cpu(NODES[0], 0.2)
    for each in NODES:
        await_rest(each, PATIENCE_S)
    return clients, max(memory(each, "RssAnon") - was
                        for each, was in zip(NODES, before, strict=True))


@test
def clients_that_do_not_read_hold_few_large_structures():
    part = (b"--b\r\nContent-Type: message/rfc822\r\n\r\nSubject: "
            + b"x" * 1000000 + b"\r\n\r\n\r\n")
    given("unread", many_parts(0) + part * 7, doublings=1)
    for node in NODES:
        clients, growth = stall(node, "unread", "FETCH 1:* BODYSTRUCTURE", 40)
        print("# 40 unread at %s: %d MiB more" % (node.name, growth // MIB))
        assert growth < LARGE_STRUCTURES * COMMAND_MEMORY * 1.5, growth
        waiting = [client for client in clients if not has_answer(client)]
        assert len(waiting) >= len(clients) - LARGE_STRUCTURES, len(waiting)
        others_are_served(node)
        searcher = connect(node, "unread")
        searcher.begin("SEARCH SENTSINCE 1-Jan-2100")
        for client in clients:
            if client is not waiting[0]:
                client.close()
        assert "* SEARCH" in finish(searcher)
        finish(waiting[0])
        waiting[0].close()
        searcher.close()


def expect_searches_take_turns(mailbox, key_count):
    keys = " ".join("NOT BODY %s%d%s" % ("a" * 20, i, "a" * 20)
                    for i in range(key_count))
    clients = [connect(NODES[1], mailbox) for _ in range(60)]
    before = memory(NODES[0], "RssAnon")
    for client in clients:
        client.begin("SEARCH " + keys)
    await_cpu(NODES[0], 2)
    growth = memory(NODES[0], "RssAnon") - before
    print("# 60 searches of %d keys: %d MiB more" % (key_count, growth // MIB))
    for client in clients:
        client.close()
    await_rest(NODES[0], 10)
    assert growth < OVERHEAD * 2 * COMMAND_MEMORY, growth


@test
def searches_take_turns_with_large_structures():
    given("turns", many_parts(9000) + (b"a" * 998 + b"\r\n") * 1000)
    expect_searches_take_turns("turns", 100)


@test
def searches_with_many_keys_take_turns():
    given("keys", b"\r\n" + (b"a" * 998 + b"\r\n") * 1000)
    expect_searches_take_turns("keys", 2000)


@test
def long_commands_of_one_user_are_bounded_in_all():
    given("long", b"\r\n" + (b"a" * 998 + b"\r\n") * 1000, doublings=4)
    command = "UID FETCH %s1:* BODY.PEEK[]" % ("1," * 500000)
    closing = "reason=memory_per_user action=close"
    earlier = NODES[0].log_text().count(closing)
    clients, _ = stall(NODES[0], "long", command, 40)
    NODES[0].await_log(closing)
    others_are_served(NODES[0])
    with connect(NODES[0], "long") as ordinary:
        ordinary.ok("FETCH 1:2 BODY.PEEK[]")
    heads = [client.sock.recv(5) for client in clients]
    closed = NODES[0].log_text().count(closing) - earlier
    print("# %d of %d long commands are ended" % (closed, len(clients)))
    # Each holds over 4 MiB of the user's 128, and may end after its first line.
    assert 0 < len(clients) - closed < 32, closed
    assert set(heads) <= {b"* 1 F", b"* BYE"}, heads
    for client in clients:
        client.close()
    await_rest(NODES[0], PATIENCE_S)
    with connect(NODES[0], "long") as client:
        client.ok(command)


@test
def many_items_do_not_pile_up():
    given("header", b"X: %s\r\n\r\n" % (b"x" * 250000))
    items = ["BODY.PEEK[HEADER.FIELDS.NOT (Y%d)]" % i for i in range(500)]
    expect_bounded("header", "FETCH 1 (%s)" % " ".join(items))


@test
def a_large_store_is_reported_in_slices():
    given("flags", message(1), doublings=14)
    keywords = " ".join("k%03d%s" % (i, "x" * 60) for i in range(100))
    with connect(NODES[0], "flags") as client:
        client.ok("STORE 1:* +FLAGS.SILENT (%s)" % keywords)
    for node, sign in zip(NODES, "+-", strict=True):
        with connect(node, "flags") as client:
            growth = peak_growth(client, r"STORE 1:* %sFLAGS (\Draft)" % sign)
        print("# STORE at %s: %d MiB more" % (node.name, max(growth) // MIB))
        assert max(growth) < OVERHEAD * COMMAND_MEMORY, growth


def start_searches(node):
    """More than there are workers; each takes minutes for its one message."""
    keys = " ".join("NOT BODY %s%d%s" % ("a" * 20, i, "a" * 20)
                    for i in range(2000))
    clients = [connect(node, "large") for _ in range(6)]
    for client in clients:
        client.begin("SEARCH " + keys)
    await_cpu(NODES[0], 0.5)
    return clients


@test
def long_searches_delay_nobody_and_end_with_their_clients():
    given("large", b"\r\n" + (b"a" * 998 + b"\r\n") * 5000)
    for node in NODES:
        clients = start_searches(node)
        others_are_served(node)
        assert not any(has_answer(client) for client in clients)
        clients[0].begin("NOOP")  # unread input does not hide the end
        for client in clients:
            client.close()
        await_rest(NODES[0], 10)


@test
def a_client_that_only_stops_sending_gets_its_answer():
    given("medium", b"\r\n" + (b"a" * 998 + b"\r\n") * 1000)
    keys = " ".join("NOT BODY aaaaaaaa%daaaaaaaa" % i
                    for i in range(10 if SANITIZED else 100))
    with connect(NODES[1], "medium") as client:
        client.begin("SEARCH " + keys)
        client.sock.shutdown(socket.SHUT_WR)
        assert "* SEARCH 1" in finish(client)


@test
def the_nodes_stayed_within_their_memory():
    for node in NODES:
        assert memory(node, "VmHWM") < NODE_MEMORY


if __name__ == "__main__":
    SERIAL = iter(range(100))
    with Limited() as murders:
        NODES = murders.nodes
        murders.user("john")
        try:
            test.run()
        except SystemExit as result:  # the nodes are to stop cleanly
            status = result.code
    raise SystemExit(status)
