#!/usr/bin/env python3
"""Many logins that one address sends at once."""

import contextlib
import itertools
import select
import threading

import cluster
import ldap_server
import murder
from dav_client import configure
from login_client import Client, await_events, events
from murder import PASSWORD
from polling import until

test = murder.Tests()
ACTIVE_MAX = 16  # LOGIN_LANE_ACTIVE_MAX
BURST = 120
STRANGER = "127.0.0.66"


class HeldSession(ldap_server.Session):
    """Notes each user's bind, and holds all but bob's while it is shut."""

    def bind(self, fields):
        if fields[1][1]:
            self.server.binds.append(fields[1][1].decode())
            if b"bob" not in fields[1][1]:
                self.server.is_open.wait(60)
            if next(self.server.failures, False):
                return ldap_server.UNAVAILABLE
        return super().bind(fields)


@contextlib.contextmanager
def site():
    with ldap_server.Directory() as ldap, murder.Node(
            settings=ldap.preset(),
            login='plain_without_tls = true; delay = "0s"; '
                  "failures_per_user = 3;") as node:
        ldap.RequestHandlerClass = HeldSession
        ldap.binds, ldap.is_open = [], threading.Event()
        ldap.failures = iter(())
        ldap.person("jane")
        node.user("local")
        yield node, ldap


def burst(node, user, password):
    clients = [Client(node, source=STRANGER) for _ in range(BURST)]
    for number, client in enumerate(clients):
        client.offer(user, password.format(number))
    return clients


def expect_local_login(node):
    assert Client(node, source=STRANGER).login(
        "local", PASSWORD % "local").startswith("OK")


@test
def few_guesses_reach_the_source_and_others_log_in():
    with site() as (node, ldap):
        name = ldap.person("bob")
        guessers = burst(node, "jane", "wrong{}")
        until(lambda: len(ldap.binds) >= 7)  # EXTERNAL_LDAP_CONNECTIONS - 1
        bob = Client(node)
        bob.offer("bob", PASSWORD % "bob")
        until(lambda: name in ldap.binds)
        assert len(ldap.binds) == 8
        expect_local_login(node)
        assert not select.select([one.sock for one in guessers], [], [], 0)[0]
        assert bob.verdict().startswith("OK")
        ldap.failures = iter([True])  # one is no outage
        ldap.is_open.set()
        await_events(node, BURST - 2 * ACTIVE_MAX, reason="throttled")
        assert len(ldap.binds) <= 2 * ACTIVE_MAX, len(ldap.binds)


@test
def repeats_spare_the_source_and_lock_no_user_out():
    with site() as (node, ldap):
        ldap.is_open.set()
        phones = burst(node, "jane", "old")
        await_events(node, BURST // 2, event="refused", reason="repeated")
        assert len(ldap.binds) <= 2 * ACTIVE_MAX, len(ldap.binds)
        assert Client(node, source=STRANGER).login(
            "jane", PASSWORD % "jane").startswith("OK")
        assert len(events(node, reason="credentials")) == 1
        assert not events(node, reason="throttled")
        for phone in phones:
            phone.close()

        for _ in range(2):
            assert Client(node).login("ann", PASSWORD % "ann").startswith("NO")
        ldap.person("ann")
        assert Client(node).login("ann", PASSWORD % "ann").startswith("OK")


@test
def right_passwords_all_log_in_also_after_an_outage():
    with site() as (node, ldap):
        ldap.bind_code = ldap_server.UNAVAILABLE
        clients = burst(node, "jane", PASSWORD % "jane")
        ldap.is_open.set()
        assert all("UNAVAILABLE" in one.verdict() for one in clients)
        ldap.bind_code = 0
        for user in "jane", "local":
            clients = burst(node, user, PASSWORD % user)
            for one in clients[::2]:
                one.sock.close()
            assert all(one.verdict().startswith("OK") for one in clients[1::2])


@test
def a_node_stops_while_logins_wait():
    with site() as (node, ldap):
        clients = burst(node, "jane", PASSWORD % "jane")
        expect_local_login(node)
        node.process.terminate()
        assert not clients[-1].verdict().startswith("OK")
        ldap.is_open.set()
        assert murder.exit_status(node.process) == 0
        node.process = None


@test
def failures_and_known_addresses_count_at_other_nodes():
    nodes = cluster.Cluster(
        2, settings="mail_groups = 1;",
        login='plain_without_tls = true; delay = "0s"; failures_per_user = 0; '
              "failures_per_address = 0;")
    # The first node judges every guess; the second sees only right passwords.
    configure(nodes[1], "per_address = 0", "per_address = 1")
    names = map("user{}".format, itertools.count())

    def is_throttled():
        """A user who has got in is known there, so each look takes another."""
        nodes.user(name := next(names))
        with Client(nodes[1], source=STRANGER) as client:
            client.offer(name, PASSWORD % name)
            return until(lambda: events(nodes[1], user=name, ip=STRANGER)
                         )[0].get("reason") == "throttled"

    with nodes:
        nodes.user("local")
        expect_local_login(nodes[0])
        for guesser in burst(nodes[0], "nobody", "wrong{}"):
            assert guesser.verdict().startswith("NO")
        until(is_throttled, nodes[1].diagnosis)
        expect_local_login(nodes[1])
        nodes[1].imap("user0").logout()


test.run()
