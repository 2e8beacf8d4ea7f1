#!/usr/bin/env python3
"""Logins over IMAP and MUPDATE: passwords, guessing, users that change under
their connections, a node without a majority, and what the log says."""

import contextlib
import hashlib
import http.client
import itertools
import os
import re
import select
import subprocess
import tempfile
import time

import cluster
import dav_client
import jmap_client
import line_clients
import murder
import perimeter
from login_client import WAYS, Client, await_events, events
from mta_client import Auth
from murder import PASSWORD
from polling import until, within
from starvation import read_stat

test = murder.Tests()

FILTER = os.path.join(murder.ROOT, "etc/fail2ban/filter.d/murder.conf")
LOGIN = 'plain_without_tls = true; delay = "10ms";'
JANE = PASSWORD % "jane"


class WithFrontend(cluster.Cluster):
    """The third node votes in the directory and has no mail."""

    def join(self, node):
        roles = "master,frontend" + ("" if node is self[2] else ",backend")
        token = self[0].ctl("token", "create", "--roles", roles, node.name)
        node.start(init=False)
        node.ctl("join", token["token"])
        node.await_port(node.imap_port)

    def unsettled(self):
        for group in self.status()["cluster_groups"]:
            ready = [replica for replica in group["replicas"]
                     if replica["is"] == replica["wanted"] and replica["open"]
                     and (group["group"] or replica["is"] == "voter")]
            if not group["leader"] or len(ready) < (2 if group["group"] else 3):
                return "group %d: %r" % (group["group"], group)
        return None


def add(node, name, password=None):
    """A user of both protocols."""
    node.ctl("user", "add", name, stdin=(password or PASSWORD % name) + "\n")
    node.ctl("mupdate", "allow", name, name + ".example.org")


def attempt(node, user, password, way=WAYS[0], source="127.0.0.1"):
    client = Client(node, way[0], source)
    try:
        return client.login(user, password, way[1])
    finally:
        client.close()


def logged_in(node, user, password, protocol="imap"):
    client = Client(node, protocol)
    assert client.login(user, password, "PLAIN").startswith("OK")
    return client


def banned(lines):
    """The addresses that fail2ban finds in these lines."""
    with tempfile.NamedTemporaryFile() as log:
        log.writelines(lines)
        log.flush()
        return subprocess.run(["fail2ban-regex", "--out", "ip", log.name,
                               FILTER], capture_output=True, text=True,
                              check=True).stdout.split()


def lines_of(node):
    with open(node.log, "rb") as log:
        return log.readlines()


@test
def a_password_logs_in_or_is_refused_with_its_reason():
    with murder.Node() as node:
        password = "\u20b9100 \U0001f600"
        add(node, "jane", password)
        assert " AUTH=LOGIN" in Client(node).greeting
        for way in WAYS:
            assert attempt(node, "jane", password, way).startswith("OK"), way
        for line, reason in ((b"gr\xfcn", b"not UTF-8"), (b"a\0b", b"NUL"),
                             (b"a\rb", b"control character"),
                             (b"x" * 1025, b"1024 bytes")):
            done = subprocess.run(
                [os.path.join(murder.BUILD, "murderctl"), "--data", node.data,
                 "user", "passwd", "jane"], input=line + b"\n",
                capture_output=True, check=False)
            assert done.returncode == 1 and reason in done.stderr, done


@test
def the_log_has_a_line_for_each_event_and_no_secret():
    with murder.Node(cluster=True) as node:
        add(node, "jane")
        token = node.ctl("token", "create", "n2")["token"]
        node.ctl("user", "list")
        node.try_ctl("user", "remove", "nobody")
        client = Client(node, source="127.0.0.2")
        assert client.login("jane", "wrong-secret").startswith("NO")
        assert client.login("jane", JANE, "SCRAM-SHA-256").startswith("OK")
        assert client.command("DELETE INBOX").startswith("NO")
        client.command("LOGOUT")
        client.rest(30)
        logout, = await_events(node, 1, event="logout", proto="imap")
        lines = events(node, conn=logout["conn"], ip="127.0.0.2", user="jane")
        assert [line["event"] for line in lines] == [
            "login_failed", "login", "refused", "logout"], lines
        assert lines[1]["mech"] == "SCRAM-SHA-256", lines
        assert lines[2]["command"] == "DELETE", lines
        assert (logout["reason"], logout["commands"]) == ("logout", "4"), logout
        assert int(logout["bytes_out"]) > int(logout["bytes_in"]) > 0, logout

        logged_in(node, "jane", JANE, "mupdate").close()
        other, = await_events(node, 1, event="logout", proto="mupdate")
        assert other["conn"] != logout["conn"]
        assert other["reason"] == "connection closed", other

        changes = [(line["command"], line["name"], line["result"])
                   for line in events(node, event="admin", uid=str(os.getuid()),
                                      caller="unix:%d" % os.getuid())
                   if line["command"] != "init"]
        assert changes == [
            ("user.add", "jane", "ok"), ("mupdate.allow", "jane", "ok"),
            ("token.create", "n2", "ok"),
            ("user.remove", "nobody", "NOTFOUND")], changes
        for secret in (JANE, "wrong-secret", token):
            assert secret.encode() not in b"".join(lines_of(node))


@test
def fail2ban_finds_the_guesser_and_no_forged_address():
    forged = ("event=login_failed conn=1-1-1 proto=imap ip=192.0.2.1 port=1 "
              "reason=credentials")
    names = ["jane", forged, 'x" ' + forged, "x\udcff", "",
             "x\r\n2026-11-24T18:00:00.000Z WARN " + forged,
             "x\u2028murderd: 1Z WARN " + forged]
    with murder.Node() as node:
        add(node, "jane")
        for name in names:
            assert attempt(node, name, "x", source="127.0.0.2").startswith("NO")
        for number, way in enumerate(WAYS):
            assert attempt(node, "jane", f"x{number}", way,
                           "127.0.0.3").startswith("NO")
        client = logged_in(node, "jane", JANE)
        assert client.command('SELECT "%s"' % forged).startswith("NO")
        lines = lines_of(node)
    guessers = ["127.0.0.2"] * len(names) + ["127.0.0.3"] * len(WAYS)
    syslog = [b"Nov 24 18:00:00 mail murderd[7]: " + line for line in lines]
    ipv6 = [line.replace(b"127.0.0.3", b"2001:db8::3") for line in lines
            if b"127.0.0.3" in line]
    assert banned(lines) == guessers
    assert banned(syslog) == guessers
    assert banned(ipv6) == ["2001:db8::3"] * len(WAYS)


@test
def fail2ban_finds_a_guesser_without_a_majority():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        add(nodes[0], "jane")
        nodes.settle()
        for node in nodes[1], nodes[2]:
            node.kill()
        assert "UNAVAILABLE" in attempt(nodes[0], "jane", "x",
                                        source="127.0.0.2")
        assert banned(lines_of(nodes[0])) == ["127.0.0.2"]


def guess_by_lines(node, ports, passwords):
    """A wrong password in each protocol but HTTP, from 127.0.0.1."""
    wrong = (line_clients.plain("jane", password) for password in passwords)
    for protocol in "imap", "mupdate":
        assert attempt(node, "jane", next(passwords),
                       (protocol, "PLAIN")).startswith("NO")
    assert line_clients.Pop3(ports["pop3"]).command(
        "AUTH PLAIN " + next(wrong)).startswith("-ERR")
    sieve = line_clients.Sieve(ports["sieve"])
    sieve.send('AUTHENTICATE "PLAIN" "%s"' % next(wrong))
    assert sieve.line().startswith(b"NO")
    with node.lmtp() as lmtp:
        lmtp.expect(535, "AUTH PLAIN " + next(wrong))


def guess_everywhere(node, ports, passwords):
    """Returns the address of each attempt, and then of a wrong API token."""
    def basic():
        return dav_client.basic("jane", next(passwords))

    guess_by_lines(node, ports, passwords)
    guessers = ["127.0.0.1"] * 5 + ["192.0.2.7", "192.0.2.1"]
    assert Auth(ports["auth"]).plain("jane", next(passwords)).startswith("FAIL")
    perimeter.get(ports["monitor"], "/nginx/auth",
                  perimeter.nginx_fields("jane", next(passwords)))
    for name, path, authorization, body in (
            ("dav", "/dav/", basic(), None),
            ("jmap", jmap_client.SESSION_PATH, basic(), None),
            ("monitor", "/", basic(), None),
            ("dav", "/account/sign-in", "",
             '{"user": "jane", "password": "%s"}' % next(passwords)),
            ("api", "/api/v1/status", "Bearer x", None)):
        guessers.append("203.0.113.%d" % len(guessers))
        with contextlib.closing(http.client.HTTPConnection(
                "127.0.0.1", ports[name], timeout=60)) as client:
            client.request("POST" if body else "GET", path, body, {
                "Authorization": authorization,
                "Content-Type": "application/json",
                "X-Forwarded-For": f"192.0.2.9, {guessers[-1]}, 10.0.0.5",
                "X-Forwarded-Proto": "https"})
            assert client.getresponse().status in (401, 403), path
    return guessers


@test
def fail2ban_finds_a_guesser_in_each_protocol_and_no_repeat():
    node = murder.Node(
        login=LOGIN + " failures_per_user = 0;",
        settings='account.page = true; proxy.trusted_networks = '
        '[ "127.0.0.1", "10.0.0.5" ];')
    perimeter.with_secret(node)
    ports = {name: perimeter.listen(node, name) for name in (
        "pop3", "sieve", "auth", "monitor", "dav", "jmap", "api")}
    with node:
        add(node, "jane")
        guessers = guess_everywhere(node, ports,
                                    map("x{}".format, itertools.count()))
        guess_everywhere(node, ports, itertools.repeat("x0"))
        found = banned(lines_of(node))
        assert found == guessers + guessers[-1:], found


def reasons(node, user, passwords, source="127.0.0.2"):
    """What the log says of these failed logins."""
    before = len(events(node, event="login_failed"))
    for password in passwords:
        assert attempt(node, user, password, source=source).startswith("NO")
    return [line["reason"]
            for line in events(node, event="login_failed")[before:]]


@test
def devices_with_old_passwords_lock_no_user_out_at_any_node():
    with cluster.Cluster(2, "mail_groups = 1;", login=LOGIN) as nodes:
        first, second = nodes.nodes
        add(first, "jane")
        revoked = first.ctl("app-password", "add", "jane", "phone")["password"]
        first.ctl("app-password", "remove", "jane", "phone")
        old = ["old", "older", revoked]
        for user in "jane", "nobody":
            assert reasons(first, user, old + old * 8) == (
                ["credentials"] * 3 + ["repeated"] * 24), user
            assert reasons(first, user.upper(), old) == ["repeated"] * 3, user

        def is_shared():
            """Notes arrive in order. A miss would count, so each is new."""
            names.append(f"user{len(names)}")
            reasons(first, names[-1], ["x"], "127.0.0.3")
            return reasons(second, names[-2], ["x"],
                           "127.0.0.3") == ["repeated"]

        names = ["user"]
        until(is_shared)
        assert reasons(second, "jane", old, "127.0.0.4") == ["repeated"] * 3
        for node in nodes.nodes:
            assert attempt(node, "jane", JANE,
                           source="127.0.0.2").startswith("OK")
        first.ctl("user", "passwd", "jane", stdin="old\n")
        for node in nodes.nodes:
            assert attempt(node, "jane", "old").startswith("OK")


def answered(clients):
    return select.select([client.sock for client in clients], [], [], 0)[0]


@test
def guessing_is_throttled_and_locks_no_user_out():
    with murder.Node(settings='limits = { trusted_networks = '
                     '[ "127.0.1.0/24" ]; };') as node:
        add(node, "jane")
        add(node, "john")
        began = time.monotonic()
        guessers = []
        for i in range(70):
            protocol, mechanism = WAYS[i % len(WAYS)]
            guessers.append(Client(node, protocol, "127.0.0.2"))
            guessers[-1].offer("jane", "guess%d" % i, mechanism)
        await_events(node, 40, event="refused", reason="throttled")

        # Now a right guess looks like a wrong one, with every mechanism.
        lucky = [Client(node, way[0], "127.0.0.2") for way in WAYS]
        for client, way in zip(lucky, WAYS, strict=True):
            client.offer("jane", JANE, way[1])
        assert attempt(node, "jane", JANE, source="127.0.0.3").startswith("OK")
        assert attempt(node, "john", PASSWORD % "john",
                       source="127.0.0.2").startswith("OK")
        count = len(answered(guessers + lucky))
        assert count <= 10 + (time.monotonic() - began) / 5, count
        assert len(banned(lines_of(node))) >= 50

        for number in range(15):
            attempt(node, "john", f"x{number}", source="127.0.1.1")
        webmail = Client(node, source="127.0.1.1")
        with within(4, "a turn would take 5 s"):
            assert webmail.login("john", PASSWORD % "john").startswith("OK")


@test
def a_connection_is_closed_after_four_failures():
    with murder.Node() as node:
        for protocol in ("imap", "mupdate"):
            client = Client(node, protocol)
            for mechanism in ("PLAIN", "LOGIN", "SCRAM-SHA-256", "PLAIN"):
                assert client.login("x", "y", mechanism).startswith("NO")
            assert "too many failed logins" in client.rest(30)


@test
def a_user_that_is_added_again_is_another_user():
    with murder.Node(settings="threads = { sessions = 1; };") as node:
        add(node, "jane")
        assert attempt(node, "jane", JANE).startswith("OK")  # remembered now
        halfway = [Client(node, protocol) for protocol in ("imap", "mupdate")]
        proofs = [client.scram_proof("jane", JANE) for client in halfway]
        node.ctl("user", "remove", "jane")
        add(node, "jane", "new")
        for client, proof in zip(halfway, proofs, strict=True):
            client.send_line(proof)
            assert client.verdict().startswith("NO")
        assert attempt(node, "jane", JANE).startswith("NO")
        assert attempt(node, "jane", "new").startswith("OK")


@test
def a_password_is_hashed_once_for_all_session_loops():
    rounds = 500000
    digest = hashlib.pbkdf2_hmac("sha1", JANE.encode(), b"salt", rounds).hex()
    with tempfile.NamedTemporaryFile("w") as users:
        print(f"jane:{{PBKDF2}}$1$salt${rounds}${digest}", file=users,
              flush=True)
        with murder.Node(settings="threads.sessions = 4; "
                         f'passwd_file.path = "{users.name}";') as node:
            clients, costs = [], []
            for _ in range(4):  # each goes to the loop with the fewest
                before = read_stat(str(node.process.pid)).cpu_s
                clients.append(logged_in(node, "jane", JANE))
                costs.append(read_stat(str(node.process.pid)).cpu_s - before)
            assert sum(costs[1:]) < costs[0], costs
            assert attempt(node, "jane", "wrong").startswith("NO")


def connections(nodes, user, password):
    """At each node: one in IDLE, one without a mailbox, one that UPDATEs."""
    clients = []
    for node in nodes.nodes:
        idle = logged_in(node, user, password)
        assert idle.command("SELECT INBOX").startswith("OK")
        idle.begin("IDLE")
        update = logged_in(node, user, password, "mupdate")
        reply = update.command("UPDATE")
        while reply.startswith("MAILBOX"):
            reply = update.finish()
        assert reply.startswith("OK"), reply
        clients += [idle, logged_in(node, user, password), update]
    return clients


def all_end(clients, why, seconds):
    with within(seconds, why):
        for client in clients:
            rest = client.rest(120)
            assert "BYE" in rest and re.search(why, rest), rest


@test
def passwd_and_remove_end_connections_on_every_node():
    with WithFrontend(3) as nodes:
        add(nodes[0], "jane")
        nodes.user("john")
        john = logged_in(nodes[2], "john", PASSWORD % "john")
        clients = connections(nodes, "jane", JANE)
        nodes[1].ctl("user", "passwd", "jane", stdin="new\n")
        all_end(clients, "the password was changed", 2)
        clients = connections(nodes, "jane", "new")
        nodes[2].ctl("user", "remove", "jane")
        # A session in IDLE may hear of its INBOX first.
        all_end(clients, r"the user was removed|idling\s+.*NONEXISTENT", 2)
        assert john.command("SELECT INBOX").startswith("OK")


@test
def deny_ends_mupdate_connections_on_every_node():
    with WithFrontend(3) as nodes:
        add(nodes[0], "jane")
        imap = logged_in(nodes[0], "jane", JANE)
        clients = [logged_in(node, "jane", JANE, "mupdate")
                   for node in nodes.nodes]
        nodes[1].ctl("mupdate", "deny", "jane")
        all_end(clients, "the MUPDATE grant was revoked", 30)
        assert imap.command("SELECT INBOX").startswith("OK")


@test
def without_a_majority_logins_end_after_stale_max():
    with WithFrontend(3, login=LOGIN + 'stale_max = "6s";') as nodes:
        add(nodes[0], "jane")
        clients = [logged_in(nodes[2], "jane", JANE, protocol)
                   for protocol in ("imap", "mupdate")]
        nodes[0].kill()
        nodes[1].kill()
        assert attempt(nodes[2], "jane", JANE).startswith("OK")
        all_end(clients, "no majority", 6 + 2)
        for way in WAYS[:4]:
            assert "[UNAVAILABLE]" in attempt(nodes[2], "jane", JANE, way)
        nodes[0].start()
        until(lambda: attempt(nodes[2], "jane", JANE).startswith("OK"),
              nodes[2].diagnosis, 30)


@test
def without_a_majority_only_plain_users_log_in():
    nodes = cluster.Cluster(2, "mail_groups = 1;", login=LOGIN)
    node = nodes[1]
    auth = perimeter.listen(node, "auth")
    with nodes:
        for name in "jane", "root", "proxy":
            nodes.user(name)
        nodes[0].ctl("user", "set", "root", "--admin")
        nodes[0].ctl("user", "set", "proxy", "--proxy")
        # Only a replica that has the last change can accept this.
        assert attempt(node, "jane*proxy", PASSWORD % "proxy").startswith("OK")
        nodes[0].kill()
        for name in "root", "proxy", "jane*proxy", "jane*root":
            for way in WAYS[:4]:
                assert "[UNAVAILABLE]" in attempt(
                    node, name, PASSWORD % name.split("*")[-1], way), name
        for password in JANE, "wrong":
            assert Auth(auth).plain("jane", password) == ""
        with node.lmtp() as lmtp:
            lmtp.expect(454, "AUTH PLAIN " + line_clients.plain(
                "proxy", PASSWORD % "proxy"))
        assert attempt(node, "jane", JANE).startswith("OK")
        assert not events(node, event="login_failed")


@test
def the_time_without_a_majority_runs_on_across_a_restart():
    with cluster.Cluster(2, "mail_groups = 1;", login=LOGIN) as nodes:
        node = nodes[1]

        def restart(**options):
            node.stop()
            node.start(init=False, **options)
            node.await_port(node.imap_port)
            return attempt(node, "jane", JANE)

        nodes.user("jane")
        assert attempt(node, "jane", JANE).startswith("OK")
        until(lambda: os.path.exists(node.data + "/last_majority"))
        nodes[0].kill()
        assert restart().startswith("OK")
        if murder.has_faults():
            assert "[UNAVAILABLE]" in restart(
                env={"MURDER_TUNE": "other_boot=1"})
            until(lambda: "logins_refused" in [
                one["kind"] for one in node.status()["troubles"]])
        # The first read index of each start has taken longer than this to fail.
        dav_client.configure(node, "login = { ", 'login = { stale_max = "2s"; ')
        assert "[UNAVAILABLE]" in restart(env={})
        dav_client.configure(node, '"2s"', '"0s"')
        node.ctl("reload")
        assert attempt(node, "jane", JANE).startswith("OK")


if __name__ == "__main__":
    test.run()
