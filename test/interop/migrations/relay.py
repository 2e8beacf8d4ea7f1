#!/usr/bin/env python3
"""Users who live on Dovecot, served through a node: logins, the relay, and
what a client sees when Dovecot or the node fails."""

import re
import signal
import socket

import dovecot_server
import interop
from interop import murder
from login_client import Client, await_events, events
from murder import PASSWORD, message, ok
from relay_site import connect, site
from polling import until

test = murder.Tests()

JANE = PASSWORD % "jane"
SCRAM = "SCRAM-SHA-256"
FAILED = "NO [AUTHENTICATIONFAILED]"
DOWN = "NO [UNAVAILABLE]"


def login(node, user, password, mechanism=None, source="127.0.0.1"):
    client = Client(node, source=source)
    try:
        return client.login(user, password, mechanism)
    finally:
        client.close()


def large(mib):
    return message(0) + (b"x" * 62 + b"\r\n") * (mib << 14)


def resident_kib(node):
    with open("/proc/%d/status" % node.process.pid) as status:
        return int(re.search(r"RssAnon:\s+(\d+)", status.read())[1])


@test
def an_unknown_user_is_served_by_the_default_backend():
    with site("jane", "john", proxy=False) as (node, old):
        node.user("john")
        for mechanism in (None, "PLAIN", "LOGIN"):
            assert login(node, "jane", JANE, mechanism).startswith("OK")
            assert login(node, "jane", "wrong", mechanism).startswith(FAILED)
        assert login(node, "nobody", "wrong").startswith(FAILED)
        assert login(node, "jane", "").startswith(FAILED)
        assert login(node, "jane*master", dovecot_server.MASTER_PASSWORD
                     ).startswith(FAILED)
        assert [line["reason"] for line in events(
            node, event="login_failed", user="jane")] == [
                "credentials", "repeated", "repeated", "credentials"]
        assert len(events(node, event="login", user="jane",
                          backend="old")) == 3

        jane = connect(node.imap_port, "jane", source="127.0.0.9")
        assert " SORT " in jane.status, jane.status
        assert "AUTH=" not in jane.ok("CAPABILITY")[0]
        jane.append("INBOX", message(1))
        connect(node.imap_port, "john").append("INBOX", message(2))
        assert interop.messages(old, "jane", "INBOX") == [(set(), message(1))]
        assert ok(old.imap("john").select()) == [b"0"]
        assert "rip=127.0.0.9," in old.log()
        jane.logout()
        assert jane.rest() == ""
        await_events(node, 1, event="logout", ip="127.0.0.9", reason="logout",
                     commands="4")
        assert [user["name"] for user in node.ctl("user", "list")["users"]
                ] == ["john"]


@test
def literals_and_pipelines_pass_unchanged():
    with site("jane", tls="implicit") as (node, old):
        tricky = message(1) + b"t1 OK done\r\n* BYE {5}\r\nx LOGOUT\r\n"
        big = large(20)
        jane = connect(node.imap_port)
        jane.send(b"a LOGIN jane %s\r\nb APPEND INBOX {%d}\r\n"
                  % (JANE.encode(), len(tricky)))
        jane.until(r"\+ ")
        jane.send(tricky + b"\r\nc APPEND Absent {9}\r\n")
        assert jane.until("c ")[-1].startswith("c NO [TRYCREATE]")
        jane.append("INBOX", big)
        jane.ok("SELECT {5+}\r\nINBOX")
        jane.send("".join("p%d FETCH 1 BODY.PEEK[]\r\n" % i
                          for i in range(600)))
        found = jane.until("p599 ")
        assert sum(tricky.decode() in text for text in found) == 600
        assert sum(text.split()[1] == "OK" for text in found) == 600
        assert big.decode() in jane.ok("FETCH 2 BODY.PEEK[]")[0]

        for text in ("COMPRESS ZSTD", "UNAUTHENTICATE", "STARTTLS",
                     "LOGIN {4+}\r\njohn {1}", "AUTHENTICATE PLAIN", ""):
            assert jane.command(text).split()[0] == "BAD", text
        jane.send("\r\n")
        assert jane.response().startswith("* BAD")

        jane.idle()
        ok(old.imap("jane").append("INBOX", None, None, message(3)))
        jane.until(r"\* 3 EXISTS")
        jane.send("DONE\r\nz LOGOUT\r\n")
        jane.sock.shutdown(socket.SHUT_WR)
        assert re.search(r"i OK .*\* BYE .*z OK ", jane.rest(), re.S)


@test
def a_client_that_does_not_read_holds_the_backend_back():
    env = murder.asan_options("quarantine_size_mb=1")
    with site("jane", tls="none", env=env) as (node, old):
        big = large(8)
        ok(old.imap("jane").append("INBOX", None, None, big))
        slow, fast = (connect(node.imap_port, "jane") for _ in range(2))
        slow.ok("EXAMINE INBOX")
        fast.ok("EXAMINE INBOX")
        fast.ok("FETCH 1 BODY[]")
        before = resident_kib(node)
        slow.send("s FETCH 1 BODY[]\r\n" * 12)
        for _ in range(12):
            fast.ok("FETCH 1 BODY[]")
        assert resident_kib(node) - before < 32 << 10
        found = [text for _ in range(12) for text in slow.until("s OK")]
        assert sum(big.decode() in text for text in found) == 12


@test
def an_assigned_user_logs_in_through_the_proxy_user():
    with site("jane", "john", default=False) as (node, old):
        node.ctl("user", "add", "--no-mailbox", "jane", stdin="set-here\n")
        node.ctl("user", "set", "jane", "--backend", "old")
        assert login(node, "john", PASSWORD % "john").startswith(FAILED)
        for mechanism in (None, SCRAM):
            assert login(node, "JANE", "set-here", mechanism).startswith("OK")
        assert login(node, "jane", "wrong", SCRAM).startswith(FAILED)
        assert login(node, "jane", JANE).startswith("OK")
        assert len(events(node, event="login", user="jane",
                          backend="old")) == 3

        node.ctl("user", "add", "--no-mailbox", "root", stdin="secret\n")
        assert login(node, "jane*root", "secret").startswith("NO")
        node.ctl("user", "set", "root", "--admin")
        assert login(node, "jane*root", "secret").startswith("OK")
        await_events(node, 1, event="login", by="root", backend="old")

        # Dovecot does not know this one: that is no wrong password.
        node.ctl("user", "add", "--no-mailbox", "lost", stdin="set-here\n")
        node.ctl("user", "set", "lost", "--backend", "old")
        assert login(node, "lost", "set-here").startswith(DOWN)
        await_events(node, 1, reason="proxy_user", user="lost")

        jane = connect(node.imap_port, "jane")
        jane.ok("SELECT INBOX")
        jane.idle()
        node.ctl("user", "remove", "jane")
        assert jane.rest().endswith("* BYE the user was removed\r\n")


@test
def scram_is_offered_only_without_backends_or_on_request():
    with site("jane") as (node, old):
        greeting = connect(node.imap_port).greeting
        assert "AUTH=PLAIN" in greeting and "SCRAM" not in greeting, greeting
        client = Client(node)
        assert client.login("jane", JANE, SCRAM).startswith(FAILED)
        assert client.login("jane", JANE, "PLAIN").startswith("OK")
        client.close()
        node.ctl("backend", "remove", "old")
        assert "AUTH=" + SCRAM in connect(node.imap_port).greeting
    with site("jane", login="scram_with_backends = true;") as (node, old):
        assert "AUTH=" + SCRAM in connect(node.imap_port).greeting


@test
def passwords_are_learned_and_follow_a_change():
    settings = "learn = true; scram_with_backends = true;"
    with site("jane", login=settings) as (node, old):
        assert login(node, "jane", "wrong").startswith(FAILED)
        assert node.ctl("user", "list")["users"] == []
        first = connect(node.imap_port, "jane")
        assert login(node, "jane", JANE).startswith("OK")
        assert len(events(node, event="learned", user="jane")) == 1
        assert login(node, "jane", JANE, SCRAM).startswith("OK")

        old.user("jane", password="changed")
        assert login(node, "jane", JANE).startswith(FAILED)
        assert login(node, "jane", "changed").startswith("OK")
        assert login(node, "jane", JANE, SCRAM).startswith(FAILED)
        assert login(node, "jane", "changed", SCRAM).startswith("OK")
        first.append("INBOX", message(1))
        assert ok(old.imap("jane", "changed").select()) == [b"1"]

        node.ctl("user", "set", "jane", "--local")
        old.kill()
        assert login(node, "jane", "changed").startswith("OK")
        with open(node.log) as log:
            assert JANE not in log.read()
        node.verify()


@test
def failed_logins_and_connections_are_limited():
    with site("jane", login="failures_per_user = 2;", settings="""
              limits = { connections_per_user = 2; };""") as (node, old):
        held = [connect(node.imap_port, "jane"), connect(node.imap_port)]
        held[1].ok("LOGIN JANE " + JANE)
        assert login(node, "Jane", JANE).startswith(DOWN)
        await_events(node, 1, reason="limits.connections_per_user")

        guessers = [Client(node, source="127.0.0.7") for _ in range(12)]
        for number, client in enumerate(guessers):
            client.offer(("jane", "JANE", "Jane")[number % 3], f"wrong{number}")
        await_events(node, 1, reason="throttled", user="jane")


@test
def a_backend_that_is_down_is_no_wrong_password():
    env = {"MURDER_TUNE": "dial_ms=3000"}
    with site("jane", login="failures_per_user = 1;", env=env) as (node, old):
        if murder.has_faults():
            old.signal(signal.SIGSTOP)
            assert login(node, "jane", JANE).startswith(DOWN)
        old.kill()
        for password in (JANE, "wrong", JANE):
            assert login(node, "jane", password).startswith(DOWN)
        assert not events(node, event="login_failed")
        await_events(node, 3, reason="backend_unavailable", backend="old")
        old.start()
        until(lambda: login(node, "jane", JANE).startswith("OK"), "a login")


@test
def a_loop_ends_the_login():
    with murder.Node() as one, murder.Node() as two:
        for node, other in ((one, two), (two, one)):
            node.ctl("backend", "add", "other", "--tls", "none", "--default",
                     "--imap", "127.0.0.1:%d" % other.imap_port)
        assert login(one, "jane", JANE).startswith(DOWN)
        assert not events(one, event="login_failed")
        client = Client(one)
        client.command('ID ("x-proxy-ttl" "1")')
        assert client.login("jane", JANE).startswith(DOWN)
        await_events(one, 1, reason="proxy_loop", user="jane")


@test
def waiting_logins_of_a_user_and_idle_sessions_are_limited():
    if not murder.has_faults():
        return
    with site("jane", env={"MURDER_TUNE": "login_dials=1"},
              settings='idle_timeout = "1s"; threads = { sessions = 1; };'
              ) as (node, old):
        idle = connect(node.imap_port, "jane")
        assert idle.rest() == "* BYE idle for too long\r\n"
        old.signal(signal.SIGSTOP)
        clients = [Client(node), Client(node)]
        for client in clients:
            client.offer("jane", JANE)
        await_events(node, 1, reason="proxy_loop", user="jane")
        old.signal(signal.SIGCONT)
        assert sorted(one.verdict()[:2] for one in clients) == ["NO", "OK"]


@test
def a_dying_backend_gives_no_or_a_clean_cut():
    with site("jane") as (node, old):
        big = large(24)
        ok(old.imap("jane").append("INBOX", None, None, big))
        talks = [connect(node.imap_port, "jane") for _ in range(6)]
        quiet, idler, reader, writer, uploader, fetcher = talks
        for talk in talks:
            talk.ok("SELECT INBOX")
        idler.idle()
        uploader.send("u APPEND INBOX {1000}\r\n")
        uploader.until(r"\+ ")
        fetcher.send("f FETCH 1 BODY.PEEK[]\r\n")
        assert fetcher.line().endswith("{%d}\r\n" % len(big))
        old.signal(signal.SIGSTOP)
        # The relay's own BAD shows that it has sent the command before it.
        for talk, text in ((reader, "r UID SEARCH ALL"),
                           (writer, r"w STORE 1 +FLAGS \Seen")):
            talk.send(text + "\r\n")
            assert talk.command("UNAUTHENTICATE").startswith("BAD")
        old.kill()

        bye = r"\* BYE \[UNAVAILABLE\] [^\r]*\r\n"
        for talk, tag in ((idler, "i"), (reader, "r"), (uploader, "u")):
            rest = talk.rest()
            assert re.search(
                tag + r" NO \[UNAVAILABLE\] [^\r]*\r\n" + bye + "$", rest), rest
        for talk in (quiet, writer):
            assert re.fullmatch(bye, talk.rest())
        cut = fetcher.rest()
        assert len(cut) < len(big) and big.decode().startswith(cut)


@test
def a_silent_backend_and_a_stalled_client_time_out():
    if not murder.has_faults():
        return
    with site("jane", env={"MURDER_TUNE": "silence_ms=4000"},
              settings='limits = { upload_timeout = "2s"; };') as (node, old):
        reader, uploader, quiet = (connect(node.imap_port, "jane")
                                   for _ in range(3))
        uploader.send("u APPEND INBOX {1000+}\r\nabc")
        assert "u NO [UNAVAILABLE] the command was not" in uploader.rest()
        old.signal(signal.SIGSTOP)
        reader.send("r NOOP\r\n")
        assert "r NO [UNAVAILABLE] the mail server does not" in reader.rest()
        old.signal(signal.SIGCONT)
        assert "* 0 EXISTS" in quiet.ok("SELECT INBOX")


@test
def a_stopping_node_passes_the_last_reply_on():
    with site("jane") as (node, old):
        idler, writer = (connect(node.imap_port, "jane") for _ in range(2))
        idler.ok("SELECT INBOX")
        idler.idle()
        old.signal(signal.SIGSTOP)
        writer.send("w CREATE Last\r\n")
        assert writer.command("UNAUTHENTICATE").startswith("BAD")
        node.process.send_signal(signal.SIGTERM)
        assert "* BYE [UNAVAILABLE] server is stopping" in idler.rest()
        old.signal(signal.SIGCONT)
        assert re.fullmatch(r"w OK .*\* BYE .*", writer.rest(), re.S)
        assert node.process.wait(30) == 0
        node.start()
        assert "Last" in " ".join(
            connect(node.imap_port, "jane").ok('LIST "" *'))


@test
def sessions_end_when_the_user_lives_elsewhere():
    with site("jane", "john") as (node, old):
        node.user("john")
        john = connect(node.imap_port, "john")
        jane = connect(node.imap_port, "jane")
        node.ctl("user", "set", "john", "--backend", "old", "--yes")
        assert "* BYE the mailbox has moved" in john.rest()
        # Both servers take UIDVALIDITY from the clock, so it may be the same.
        jane.append("INBOX", murder.message(1))
        jane.ok("SELECT INBOX")
        node.user("jane")  # with another, empty INBOX
        assert "BYE [UNAVAILABLE] the mailbox has moved" in jane.rest()


@test
def relayed_sessions_are_listed_and_kicked():
    with site("jane", "john") as (node, old):
        jane = connect(node.imap_port, "jane")
        john = connect(node.imap_port, "john")
        jane.ok("SELECT INBOX")
        jane.send("i IDLE\r\n")
        assert jane.response().startswith("+")
        [row] = node.ctl("session", "list", "JANE")["sessions"]
        assert (row["user"], row["backend"]) == ("jane", "old")
        assert "relayed to old" in node.ctl_text("session", "list")
        assert node.ctl("session", "kick", "jane")["count"] == 1
        assert "disconnected by an administrator" in jane.rest()
        until(lambda: b"jane" not in old.doveadm("who"), "Dovecot's logout")
        john.ok("NOOP")


REASON = dovecot_server.missing()
if REASON:
    print("ok all # SKIP " + REASON)
else:
    test.run()
