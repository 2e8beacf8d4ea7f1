#!/usr/bin/env python3
"""No client can stop a node, or keep others out, by what it holds open.

The daemons run under `ulimit -n 1024` and with 1 GB of memory. While one
client floods them, another user logs in, fetches and gets mail.
"""

import contextlib
import itertools
import os
import resource

import cluster
import murder
from connection import Connection
from murder import message, ok
from polling import pace
from starvation import time_limit

test = murder.Tests()

FILES = 1024
MEMORY_KIB = 1024 * 1024
FLOOD = 1100  # connections: more than descriptors, and than proposal slots
LARGE = 200 * 1024  # such a message has a file of its own while it arrives
SANITIZED = "san.so" in murder.preload()
PROMPT_S = 4 if SANITIZED else 1  # waiting for a slot would take 5 s
NUMBERS = itertools.count(1)


def confine(node, files=FILES):
    """A sanitizer reserves terabytes: then only check_memory sets a bound."""
    script = "ulimit -n %d" % files
    if not SANITIZED:
        script += " && ulimit -d %d" % MEMORY_KIB
    # AddressSanitizer would keep 256 MiB of freed memory resident.
    node.env.update(murder.asan_options("quarantine_size_mb=16"))
    node.program = ["sh", "-c", script + ' && exec "$@"', "sh", *node.program]
    return node


def check_memory(node):
    with open("/proc/%d/status" % node.process.pid, encoding="ascii") as file:
        fields = dict(line.split(":", 1) for line in file)
    peak_kib = int(fields["VmHWM"].split()[0])
    print("# %s: at most %d MiB resident" % (node.name, peak_kib // 1024))
    assert peak_kib < MEMORY_KIB, peak_kib


def open_files(node):
    return len(os.listdir("/proc/%d/fd" % node.process.pid))


def deliver(node, *users):
    text = message(next(NUMBERS), LARGE)
    with node.lmtp() as lmtp:
        answers = lmtp.deliver("mta@example.org", users, text)
    assert [answers[user][0] for user in users] == [250] * len(users), answers
    return text


def check_service(node, what, user="jane"):
    """Every round must succeed, and each step be prompt in one of them."""
    prompt = set()

    @contextlib.contextmanager
    def step(name):
        with time_limit(PROMPT_S, disk_is_idle=False) as is_over:
            yield
            if not is_over():
                prompt.add(name)

    for _ in range(3):
        with step("delivery"):
            text = deliver(node, user)
        with step("login"):
            imap = node.imap(user, tls=True)
        with step("FETCH"):
            ok(imap.select())
            assert ok(imap.fetch("*", "BODY.PEEK[]"))[0][1].endswith(text)
        imap.logout()
    assert prompt == {"delivery", "login", "FETCH"}, (what, prompt)


def connect(stack, where, source="127.0.0.1", tls=False):
    return stack.enter_context(
        Connection(where, source=source, tls=tls, seconds=30))


def say(client, text):
    """The next line after this one is sent."""
    client.send_line(text)
    return client.line()


def try_login(client, user):
    """The answer, or the BYE that came instead of a greeting."""
    greeting = client.line()
    if not greeting.startswith("* OK"):
        return greeting
    return say(client, "a LOGIN %s %s" % (user, murder.PASSWORD % user))


def begin_append(client, text, sent):
    answer = say(client, "b APPEND INBOX {%d}" % len(text))
    if answer.startswith("+"):
        client.send(text[:sent])
    return answer


def begin_data(client, user):
    client.send("LHLO x\r\nMAIL FROM:<>\r\nRCPT TO:<%s>\r\n"
                "DATA\r\nSubject: paused\r\n" % user)
    while not (line := client.line()).startswith("354"):
        assert line.startswith("2"), line


def pause_appends(stack, node, user, text, sent):
    """As many as the node takes of FLOOD; the others must be told why not."""
    paused = []
    for _ in range(FLOOD):
        client = connect(stack, node.imap_port)
        answer = try_login(client, user)
        if not answer.startswith("a OK"):
            assert "[UNAVAILABLE]" in answer, answer
            break
        answer = begin_append(client, text, sent)
        if answer.startswith("+"):
            paused.append(client)
        else:
            assert answer.startswith("b NO [LIMIT]"), answer
    return paused


@test
def silent_connections_on_any_port_keep_no_one_out():
    with confine(murder.Node(cluster=True)) as node:
        node.user("jane")
        node.cyrus_user("backend")
        early = node.imap("jane")
        for name, port, last_words in (
                ("imap", node.imap_port, "* BYE [UNAVAILABLE] too many"),
                ("imaps", node.imaps_port, ""),
                ("lmtp", node.lmtp_port, "421 4.3.2 too many"),
                ("mupdate", node.mupdate_port, '* BYE "too many'),
                ("cluster", node.cluster_port, ""),
                ("admin", os.path.join(node.data, "admin.sock"), "")):
            with contextlib.ExitStack() as stack:
                silent = [connect(stack, port) for _ in range(FLOOD)]
                check_service(node, "%d silent on %s" % (FLOOD, name))
                node.mupdate("backend").close()
                node.ctl("status")
                assert last_words in silent[0].rest()
        ok(early.noop())
        node.await_log("reason=limits.connections ")
        check_memory(node)
        with open(node.log, errors="replace") as log:
            assert "Too many open files" not in log.read()


@test
def a_full_node_refuses_clients_and_still_takes_mail():
    with confine(murder.Node()) as node, contextlib.ExitStack() as stack:
        counts = []
        answer = ""
        while answer != "* BYE [UNAVAILABLE] too many connections\r\n":
            user = "user%d" % len(counts)
            node.user(user)
            counts.append(0)
            while True:
                last = connect(stack, node.imap_port)
                answer = try_login(last, user)
                if not answer.startswith("a OK"):
                    break
                counts[-1] += 1
            assert "[UNAVAILABLE]" in answer, answer
            last.rest()
        print("# connections of each user:", counts)
        assert sum(counts) > FILES // 2
        assert counts[0] <= sum(counts) // 2, "one user gets half at most"
        assert connect(stack, node.imaps_port,
                       tls=True).rest().startswith("* BYE [UNAVAILABLE]")
        deliver(node, "user0")
        troubles = node.ctl("status")["troubles"]
        assert [trouble["kind"] for trouble in troubles] == ["descriptors"]
        check_memory(node)


@test
def limits_per_address_and_user_spare_trusted_networks():
    settings = """limits = { connections_per_address = 3;
        connections_per_user = 2; trusted_networks = [ "127.0.1.0/24" ]; };"""
    with confine(murder.Node(settings=settings)) as node, \
            contextlib.ExitStack() as stack:
        def login(source, user):
            client = connect(stack, node.imap_port, source)
            answer = try_login(client, user)
            return "OK" if answer.startswith("a OK") else (
                answer + client.rest())

        node.user("john")
        node.user("jane")
        assert login("127.0.0.2", "john") == "OK"
        assert login("127.0.0.2", "john") == "OK"
        for _ in range(20):  # a remembered password is judged at once
            tagged, bye = login("127.0.0.3", "john").splitlines()
            assert tagged.startswith("a NO [UNAVAILABLE]"), tagged
            assert bye == ("* BYE [UNAVAILABLE] "
                           "too many connections of this user")
        assert login("127.0.0.2", "jane") == "OK"
        assert login("127.0.0.2", "jane") == (
            "* BYE [UNAVAILABLE] too many connections from this address\r\n")
        assert login("127.0.0.3", "jane") == "OK"
        for _ in range(5):
            assert login("127.0.1.1", "john") == "OK"


@test
def paused_uploads_do_not_take_the_slots_of_a_group():
    # With 1,024 descriptors the connections would end before the slots.
    with confine(murder.Node(settings="mail_groups = 1;"), 4 * FILES) as node:
        node.user("john")
        node.user("jane")
        with contextlib.ExitStack() as stack:
            pause_appends(stack, node, "john", message(0), 10)
            check_service(node, "%d paused APPENDs" % FLOOD)
            ok(node.imap("jane").append("INBOX", None, None, message(0)))
            deliver(node, "john", "jane")
        with contextlib.ExitStack() as stack:
            for _ in range(FLOOD):
                begin_data(connect(stack, node.lmtp_port), "john")
            check_service(node, "%d paused deliveries" % FLOOD)
            ok(node.imap("jane").append("INBOX", None, None, message(0)))
            deliver(node, "john", "jane")
        check_memory(node)


@test
def paused_large_appends_through_a_frontend_hurt_no_replica():
    murders = cluster.Cluster(3, settings="mail_groups = 1;")
    for node in murders.nodes:
        confine(node)
    with murders, contextlib.ExitStack() as stack:
        front = confine(murders.new_node())
        token = murders[0].ctl("token", "create", "--roles", "frontend",
                               front.name)["token"]
        for _ in range(100):  # and nodes find each other all the same
            connect(stack, murders[0].cluster_port)
        front.start(init=False)
        front.ctl("join", token)
        front.await_port(front.imap_port)
        for user in ("john", "joe", "jane"):
            front.user(user)
        check_service(front, "an idle cluster")
        text = message(0) + (b"x" * 998 + b"\r\n") * (LARGE // 500)
        paused = [client for user in ("john", "joe") for client in
                  pause_appends(stack, front, user, text, LARGE)]
        assert len(paused) > 300, len(paused)
        for node in (front, murders[1]):
            check_service(node, "%d paused large APPENDs" % len(paused))
        for node in murders.nodes[:3]:
            assert open_files(node) < FILES // 4, open_files(node)
        paused[-1].sock.sendall(text[LARGE:])
        assert say(paused[-1], "").startswith("b OK")
        imap = murders[2].imap("joe")
        ok(imap.select())
        assert ok(imap.fetch("1", "BODY.PEEK[]"))[0][1] == text
        for node in murders.nodes:
            check_memory(node)


@test
def a_recipient_on_a_dead_node_does_not_fail_the_others():
    with cluster.Cluster(1, "mail_groups = 1;") as murders:
        first = murders[0]
        first.ctl("group", "set", "all", "--replicas", "1")
        for _ in range(2):
            murders.join(murders.new_node())
        murders.settle()
        home = {}
        for user in ("user%d" % number for number in range(20)):
            home[murders.leader(first.user(user))] = user
            if first in home and len(home) > 1:
                break
        alive = home.pop(first)
        node, dead = home.popitem()
        deliver(first, dead, alive)
        number = node.ctl("status")["node"]
        node.kill()
        first.await_log("node %d: bulk link failed" % number)
        with first.lmtp() as lmtp:
            answers = lmtp.deliver("mta@example.org", [dead, alive], message(0))
        assert answers[dead][0] // 100 == 4, answers
        assert answers[alive][0] == 250, answers


@test
def a_stalled_upload_is_ended_and_a_slow_one_is_not():
    settings = 'limits = { upload_timeout = "2s"; };'
    with confine(murder.Node(settings=settings)) as node, \
            contextlib.ExitStack() as stack:
        node.user("john")
        text = message(0)
        stalled, between, slow = [
            connect(stack, node.imap_port) for _ in range(3)
        ]
        for client in (stalled, between, slow):
            assert try_login(client, "john").startswith("a OK")
        lmtp = connect(stack, node.lmtp_port)
        begin_data(lmtp, "john")
        begin_append(stalled, text, 10)
        begin_append(between, text, len(text))  # of a MULTIAPPEND, perhaps
        begin_append(slow, text, 0)
        for byte in text[:60]:
            pace(0.05)
            slow.sock.sendall(bytes([byte]))
        slow.sock.sendall(text[60:])
        assert say(slow, "").startswith("b OK")
        assert stalled.rest().startswith("* BYE [UNAVAILABLE]")
        assert between.rest().startswith("* BYE [UNAVAILABLE]")
        assert lmtp.rest().startswith("421 ")
        assert "MESSAGES 1" in say(slow, "c STATUS INBOX (MESSAGES)")


@test
def a_node_without_any_free_descriptor_refuses_and_goes_on():
    settings = 'store = { wal_segment = "64K"; };'
    with confine(murder.Node(settings=settings)) as node, \
            contextlib.ExitStack() as stack:
        node.user("jane")
        deliver(node, "jane")
        imap = node.imap("jane")
        ok(imap.select())
        writer = connect(stack, node.imap_port)
        try_login(writer, "jane")
        resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (3, FILES))
        assert imap.append("INBOX", None, None, message(0, LARGE))[0] == "NO"
        assert imap.fetch("1", "BODY.PEEK[]")[0] == "NO"
        # These fill files of the log.
        writer.sock.sendall(b"s SELECT INBOX\r\n" + (
            b"t STORE 1 +FLAGS.SILENT \\Seen\r\n"
            b"t STORE 1 -FLAGS.SILENT \\Seen\r\n") * 30 + b"z LOGOUT\r\n")
        node.await_log("waiting for a free descriptor")
        resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE,
                         (FILES, FILES))
        assert writer.rest().count("\nt OK") == 60
        check_service(node, "after a shortage")
        node.verify()


@test
def the_soft_limit_of_open_files_is_raised():
    node = murder.Node()
    node.program = ["sh", "-c", 'ulimit -Sn 256 && exec "$@"', "sh",
                    *node.program]
    with node:
        soft, hard = resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE)
        assert soft == hard


hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
test.run()
