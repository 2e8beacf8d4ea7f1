#!/usr/bin/env python3
"""What clients of our frontend see when a Cyrus backend or a master dies.

In each of these cases a stock Cyrus frontend hangs, drops the connection,
writes into a literal, or gives a wrong answer.
"""

import contextlib
import functools
import signal
import socket
import threading

from cyrus_front import Site, stock, text
from interop import murder
from murder import ok

import cluster  # of the scenarios
from polling import until
from imap_client import literal
from connection import Closed

SILENCE_MS = 15000

tests = murder.Tests()
# XFER fails between backends with different separators.
site = Site(3, alternate=False, env={
    "MURDER_TUNE": "pass_silence_ms=%d,pass_idle_look_ms=200" % SILENCE_MS})


def test(function):
    @functools.wraps(function)
    def with_all_running():
        try:
            function()
        finally:
            for node in site.nodes.nodes:
                if node not in site.nodes.living():
                    node.start()
            site.nodes.settle()
            site.first.revive()
            site.second.revive()
    return tests(with_all_running)


class Tap:
    """Stands between the frontend and a backend, and kills the backend before
    the first piece of data for which `fatal(piece, bytes so far)` holds."""

    def __init__(self, backend, fatal):
        self.backend, self.fatal = backend, fatal
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.count = 0

    def __enter__(self):
        threading.Thread(target=self.accept, daemon=True).start()
        self.point("127.0.0.1:%d" % self.listener.getsockname()[1])

    def __exit__(self, *exception):
        self.point(self.backend.address + ":143")
        self.listener.shutdown(socket.SHUT_RDWR)
        self.backend.revive()

    def point(self, address):
        site.node.ctl("backend", "set", self.backend.name, "--imap", address)

    def accept(self):
        with self.listener, contextlib.suppress(OSError):
            while True:
                near, _ = self.listener.accept()
                try:
                    far = socket.create_connection((self.backend.address, 143))
                except ConnectionError:  # a probe of the capabilities, too late
                    near.close()
                    continue
                for pair in ((near, far), (far, near)):
                    threading.Thread(target=self.pump, args=pair,
                                     daemon=True).start()

    def pump(self, source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                self.count += len(data)
                if self.fatal(data, self.count):
                    self.backend.kill()
                    break
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


def after(count):
    return lambda piece, so_far: so_far > count


def at(word):
    return lambda piece, so_far: word in piece


def mixed(name):
    """A local user's names for a mailbox on each backend."""
    site.user(name)
    return [site.share(site.user(name + letter, backend), backend, name)
            for letter, backend in (("a", site.first), ("b", site.second))]


def is_bye(responses):
    return [line[:19] for line in responses[-1:]] == ["* BYE [UNAVAILABLE]"] \
            and not any(line.startswith("a ") for line in responses)


# ---- the backend of the selected mailbox ----

@test
def death_inside_a_literal_closes_without_a_word():
    site.login(site.user("cut", site.first)).add("INBOX", 1, size=4000000)
    with Tap(site.first, after(1000000)):
        client = site.login("cut")
        client.ok("SELECT INBOX")
        client.begin("FETCH 1 BODY.PEEK[]")
        client.may_reset = False
        try:
            raise AssertionError(client.finish())
        except Closed as cut:
            got = cut.args[0].split("}\r\n", 1)[1]
    assert len(got) > 500000 and text(1, 4000000).startswith(got)


@test
def death_among_small_messages_is_a_no():
    site.login(site.user("small", site.first)).add("INBOX", *range(200),
                                                   size=10000)
    with Tap(site.first, after(1000000)):
        client = site.login("small")
        client.ok("SELECT INBOX")
        client.fails("UNAVAILABLE", "FETCH 1:* BODY.PEEK[]")
        assert len(client.untagged) > 50
        for number, line in enumerate(client.untagged):
            assert line.endswith(text(number, 10000) + ")")
    assert client.numbers() == list(range(200))


@test
def death_during_a_write_is_never_a_no():
    site.login(site.user("unsure", site.first)).add("INBOX", 1)
    for command, answer in ((r"STORE 1 +FLAGS (\Flagged)", b"FETCH (FLAGS"),
                            ("APPEND INBOX " + literal(text(2)), b"APPENDUID"),
                            ("CREATE made", b" OK [MAILBOXID (")):
        with Tap(site.first, at(answer)):
            client = site.login("unsure")
            if command.startswith("STORE"):
                client.ok("SELECT INBOX")
            client.begin(command)
            assert is_bye(client.last_responses())
    assert site.login("unsure").numbers("INBOX") == [1, 2]


@test
def death_during_an_upload_is_a_no():
    site.user("upload", site.first)
    with Tap(site.first, after(500000)):
        client = site.login("upload")
        client.fails("UNAVAILABLE",
                     "APPEND INBOX " + literal(text(1, 30000000)))
    assert client.numbers("INBOX") == []


@test
def idle_outlives_the_backend():
    client = site.login(site.user("idler", site.first))
    client.add("INBOX", 1)
    client.ok("SELECT INBOX")
    assert client.command("IDLE").startswith("+")
    site.login("idler").add("INBOX", 2)
    client.until(r"\* 2 EXISTS")
    site.first.kill()
    site.first.revive()
    site.login("idler").add("INBOX", 3)
    client.until(r"\* 3 EXISTS")
    site.first.kill()
    client.send("DONE\r\n")
    assert client.finish().startswith("NO [UNAVAILABLE]")
    site.first.revive()
    assert client.numbers() == [1, 2, 3]


@test
def only_the_mailboxes_of_a_dead_backend_are_lost_and_only_for_a_while():
    first, second = mixed("quiet")
    client, other, owner = map(site.login, ("quiet", "quiet", "quieta"))
    client.add(first, 1, 2)
    client.ok("SELECT " + first)
    other.ok("SELECT " + second)
    other.ok("STATUS %s (MESSAGES)" % first)
    site.first.kill()
    client.fails("UNAVAILABLE", "FETCH 1 FLAGS")
    other.add(second, 3)
    assert other.numbers() == [3]
    for command in ("STATUS %s (MESSAGES)", "COPY 1 %s", "APPEND %s {5}",
                    "SELECT %s"):
        other.fails("UNAVAILABLE", command % first)
    other.fails("UNAVAILABLE", 'CREATE "Other Users/quieta/x"')
    assert len(other.listed('LIST "" * RETURN (STATUS (MESSAGES))')) == 3
    assert sum(line.startswith("* STATUS") for line in other.untagged) == 2
    assert set(site.login("quieta").listed()) == {"INBOX"}
    owner.fails("UNAVAILABLE", 'LSUB "" *')
    site.first.revive()
    other.ok("SELECT " + first)
    other.ok(r"STORE 2 +FLAGS (\Flagged)")
    other.add(first, 4)
    told = client.data("NOOP")
    assert "3 EXISTS" in told, told
    assert any(line.startswith("2 FETCH") and r"\Flagged" in line
               for line in told), told
    assert client.numbers() == [1, 2, 4]


@test
def sequence_numbers_never_shift_unnoticed():
    client = site.login(site.user("shift", site.first))
    client.add("INBOX", 1, 2)
    client.ok("SELECT INBOX")
    site.first.kill()
    site.first.revive()
    other = site.login("shift")
    other.ok("SELECT INBOX")
    other.ok(r"STORE 1 +FLAGS (\Deleted)")
    other.ok("EXPUNGE")
    other.add("INBOX", 3)
    client.begin("STORE 1 +FLAGS (\\Deleted)")
    assert is_bye(client.last_responses())
    assert other.data("SEARCH DELETED") == ["SEARCH"]


@test
def a_backend_that_hangs_is_given_up():
    if not murder.has_faults():
        return  # the wait cannot be shortened
    client = site.login(site.user("patient", site.first))
    client.add("INBOX", 1)
    client.ok("SELECT INBOX")
    site.first.signal(signal.SIGSTOP)
    try:
        client.fails("UNAVAILABLE", "FETCH 1 FLAGS")
    finally:
        site.first.signal(signal.SIGCONT)
    assert client.numbers() == [1]


# ---- COPY and MOVE between servers ----

@test
def a_move_that_is_cut_off_leaves_everything_at_the_source():
    first, second = mixed("mover")
    numbers = list(range(30))
    for box in ("INBOX", first):
        site.login("mover").add(box, *numbers, size=100000)
    for source, target, victim in ((first, second, site.second),
                                   (first, second, site.first),
                                   (first, "INBOX", site.first),
                                   ("INBOX", second, site.second)):
        with Tap(victim, after(1500000)):
            client = site.login("mover")
            client.ok("SELECT " + source)
            client.fails("UNAVAILABLE", "MOVE 1:* " + target)
        assert client.numbers() == numbers
        assert client.numbers(target) == numbers * (target == "INBOX")
    client.ok("SELECT " + first)
    client.ok("MOVE 1:* " + second)
    assert client.numbers() == [] and client.numbers(second) == numbers


@test
def a_move_that_dies_at_its_end_leaves_both_copies():
    first, second = mixed("twice")
    site.login("twice").add(first, 1)
    for copies, (victim, word) in enumerate(((site.second, b"APPENDUID"),
                                             (site.first, b"UID STORE")), 1):
        with Tap(victim, at(word)):
            client = site.login("twice")
            client.ok("SELECT " + first)
            client.begin("MOVE 1 %s" % second)
            assert is_bye(client.last_responses())
        client = site.login("twice")
        assert client.numbers(first) == [1]
        assert client.numbers(second) == [1] * copies


@test
def xfer_is_followed_at_once():
    client = site.login(site.user("nomad", site.second))
    stays = site.login("nomad")
    client.add("INBOX", 1)
    stays.ok("SELECT INBOX")
    site.second.admin("XFER", "user.nomad", site.first.name)
    assert client.numbers("INBOX") == [1]
    stays.ok(r"STORE 1 +FLAGS (\Flagged)")
    assert "SEARCH 1" in client.data("SEARCH FLAGGED")


# ---- the master ----

@test
def names_change_while_one_master_is_dead():
    client = site.login(site.user("maker", site.first), site.nodes[1])
    other = site.login("maker", site.nodes[2])
    site.nodes[0].kill()
    until(lambda: client.command("CREATE a").startswith("OK"), "no CREATE", 90)
    client.ok("RENAME a b")
    client.ok("SETACL b anybody lr")
    other.ok("SELECT b")
    other.ok("UNSELECT")
    client.ok("DELETE b")
    assert set(other.listed()) == {"INBOX"}


@test
def without_a_majority_mail_works_and_a_no_is_true():
    client = site.login(site.user("u1", site.first))
    client.ok("CREATE a")
    client.ok("SELECT INBOX")
    for node in site.nodes.nodes[1:]:
        node.kill()
    for command in ("SETACL INBOX jane lr", "CREATE b", "DELETE a",
                    "RENAME a b"):
        client.fails("UNAVAILABLE", command)
    assert b"jane" not in ok(site.first.imap("u1").getacl("INBOX"))[0]
    client.add("INBOX", 1)
    client.ok("NOOP")
    assert site.login("u1").numbers("INBOX") == [1]
    assert set(client.listed()) == {"INBOX", "a"}
    client.ok("SELECT a")
    site.nodes[1].start()
    until(lambda: client.command("CREATE b").startswith("OK"), "no CREATE", 90)
    site.login("u1", site.nodes[1]).ok("SELECT b")


@test
def a_node_with_an_empty_database_takes_nothing_away():
    first, _ = mixed("steady")
    client = site.login("steady")
    client.add(first, 1)
    client.ok("SELECT " + first)
    fresh = cluster.Cluster.new_node(site.nodes)
    site.nodes.join(fresh)
    site.nodes.settle()
    assert client.numbers() == [1]
    assert len(site.login("steady", fresh).listed()) == 3
    assert site.login("steady", fresh).numbers(first) == [1]
    assert client.command("CREATE x " + stock.DOMAIN).startswith("BAD ")


site.run(tests)
