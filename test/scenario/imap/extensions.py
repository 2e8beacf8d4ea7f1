#!/usr/bin/env python3
"""METADATA, REPLACE, CATENATE, SAVEDATE, COMPRESS and UNAUTHENTICATE on real
nodes. The scenes of test/unit/imap have their syntax."""

import email.utils
import os
import re
import time
import zlib

import backup_site
import cluster
import murder
from connection import encode
from login_client import await_events
from murder import message
from polling import until
from imap_client import CompressingImap, literal

test = murder.Tests()
CAPABILITIES = {"CATENATE", "COMPRESS=DEFLATE", "LIST-METADATA",
                "LIST-MYRIGHTS", "METADATA", "REPLACE", "SAVEDATE",
                "UNAUTHENTICATE", "XLIST"}
JANES = '"Other Users/jane"'


def connect(node, user):
    return CompressingImap(node.imap_port, user)


def entries(client, mailbox):
    return encode(
        client.text("GETMETADATA (DEPTH infinity) %s (/private /shared)"
                    % mailbox))


def uids(client):
    found = re.search(r"\* SEARCH(.*)", client.text("UID SEARCH ALL"))
    return [int(uid) for uid in found[1].split()]


def multipart(parts):
    return (b"Content-Type: multipart/mixed; boundary=b\r\n\r\n" +
            b"".join(b"--b\r\n\r\n%s\r\n" % part for part in parts) +
            b"--b--\r\n")


@test
def metadata_has_rights_and_limits():
    with murder.Node() as node:
        for user in ("jane", "john", "admin"):
            node.user(user)
        node.ctl("user", "set", "admin", "--admin")
        jane, john = connect(node, "jane"), connect(node, "john")
        assert CAPABILITIES <= jane.capabilities()
        assert "NONEXISTENT" in john.no("GETMETADATA %s /shared/a" % JANES)
        jane.ok("SETACL INBOX john lr")
        jane.ok(b'SETMETADATA INBOX (/private/a "hers" /shared/a ~%s)'
                % literal(b"\0\xff"))
        assert entries(john, JANES).endswith(b"(/shared/a ~{2}\r\n\0\xff)")
        assert "right w" in john.no(
            'SETMETADATA %s (/private/a "1" /shared/a NIL)' % JANES)
        assert "USEATTR" in john.no(
            r'SETMETADATA %s (/private/specialuse "\\Junk")' % JANES)

        many = " ".join('/private/n%d "1"' % n for n in range(128))
        john.ok("SETMETADATA %s (%s)" % (JANES, many))
        assert john.no('SETMETADATA %s (/private/a "1")' % JANES).startswith(
            "[METADATA TOOMANY]")
        jane.ok('SETMETADATA INBOX (/private/b "2")')
        assert "400 bytes" in jane.no(
            'SETMETADATA INBOX (/private/%s "1")' % ("x" * 400))
        assert "128 KiB" in jane.no("SETMETADATA INBOX (%s)" % " ".join(
            '/private/v%d "%s"' % (n, "x" * 32768) for n in range(5)))
        jane.ok(r"CREATE Out (USE (\Archive))")
        assert "USEATTR" in jane.no(
            r'SETMETADATA INBOX (/private/c "3" '
            r'/private/specialuse "\\Archive")')
        assert b"/private/c" not in entries(jane, "INBOX")

        assert "administrator" in jane.no('SETMETADATA "" (/shared/motd "x")')
        connect(node, "admin").ok('SETMETADATA "" (/shared/motd "hello")')
        node.ctl("metadata", "set", "/Shared/Admin", "mailto:it@example.org")
        assert entries(jane, '""') == (
            b'* METADATA "" (/shared/admin "mailto:it@example.org" '
            b'/shared/motd "hello")')
        assert "URI" in node.run_ctl("metadata", "set", "/shared/admin",
                                     "call me").stderr
        node.ctl("metadata", "remove", "/shared/motd")
        assert node.ctl_text("metadata", "list").split() == [
            "/shared/admin", '"mailto:it@example.org"']
        node.verify()


@test
def metadata_follows_its_mailbox_and_is_backed_up():
    def everything(node):
        jane, john = connect(node, "jane"), connect(node, "john")
        return [entries(jane, "B"), entries(john, '"Other Users/jane/B"'),
                entries(jane, '""')]

    with murder.Node(settings="mail_groups = 2;") as node, \
            murder.Node() as other, backup_site.directory() as backup:
        group = node.user("jane")
        node.user("john")
        jane = connect(node, "jane")
        jane.ok("CREATE A")
        jane.ok("SETACL A john lr")
        jane.ok(b'SETMETADATA A (/private/a "1" /shared/a ~%s /shared/e "")'
                % literal(b"\0\xff" * 16000))
        jane.ok('SETMETADATA "" (/private/a "2")')
        node.ctl("metadata", "set", "/shared/comment", "3")
        connect(node, "john").ok(
            'SETMETADATA "Other Users/jane/A" (/private/a "4")')
        jane.ok("RENAME A B")
        before = everything(node)
        assert all(b"/private/a" in one and b"/shared/" in one
                   for one in before), before

        node.ctl("user", "move", "jane", str(3 - group))
        jane.ok("DELETE B")
        node.ctl("mailbox", "undelete", "user.jane.B")
        assert everything(node) == before

        backup_site.run(node, "backup", backup)
        backup_site.run(other, "restore", backup)
        assert everything(other) == before
        jane.ok("DELETE B")
        jane.ok("CREATE B")
        assert entries(jane, "B") == b""
        backup_site.run(node, "restore", backup, "--user", "jane",
                        "--with-credentials")
        assert everything(node) == before
        node.verify()
        other.verify()


@test
def replace_counts_only_the_growth_and_needs_its_message():
    with murder.Node() as node:
        node.user("jane")
        jane, second = connect(node, "jane"), connect(node, "jane")
        jane.append("INBOX", b"x" * 3000, r"\Seen old")
        node.ctl("user", "set", "jane", "--quota", "4K")
        jane.ok("ENABLE QRESYNC")
        for client in (jane, second):
            client.ok("SELECT INBOX")
        said = jane.text("REPLACE 1 INBOX (new) " + literal("y" * 4000))
        said += jane.status
        assert "* VANISHED 1" in said and "HIGHESTMODSEQ" in said, said
        assert "FLAGS (new)" in jane.text("FETCH 1 FLAGS")
        assert "OVERQUOTA" in jane.no(
            b"UID REPLACE 2 INBOX " + literal(b"z" * 4200))
        assert "expunged" in second.no(b"REPLACE 1 INBOX " + literal(b"late"))
        assert uids(jane) == [2] and jane.body(2) == b"y" * 4000
        node.ctl("user", "set", "jane", "--quota", "1K")
        jane.ok("CREATE Out")
        jane.ok(b"UID REPLACE 2 Out " + literal(b"z" * 3000))
        assert uids(jane) == []
        assert "(STORAGE 3 1)" in jane.text("GETQUOTA INBOX")
        jane.ok("EXAMINE Out")
        assert "read-only" in jane.no(b"REPLACE 1 Out " + literal(b"no"))
        node.verify()


@test
def a_frontend_without_replicas_works_across_groups():
    class Nodes(cluster.Cluster):
        def join(self, node):
            token = self[0].ctl("token", "create", "--roles", "frontend",
                                node.name)["token"]
            node.start(init=False)
            node.ctl("join", token)
            node.await_port(node.imap_port)

        def unsettled(self):
            return None

    with Nodes(2, settings="mail_groups = 2;") as nodes:
        assert nodes[0].user("jane") != nodes[0].user("john")
        until(lambda: nodes[1].try_ctl("user", "show", "john")[0] == 0,
              "the frontend lacks the directory")
        assert [one["group"] for one in nodes[1].ctl("status")["groups"]] == [0]
        jane, john = connect(nodes[1], "jane"), connect(nodes[1], "john")
        large = os.urandom(400000).hex().encode()
        # The second has a structure that is too large for its row.
        jane.append("INBOX", multipart([b"one", large]))
        jane.append("INBOX", multipart(b"part %d" % n for n in range(1, 4000)))
        url = 'URL "/Other%%20Users/jane/;UID=%d/;SECTION=%d"'
        text = ("APPEND INBOX CATENATE (TEXT {2+}\r\n\r\n %s %s)"
                % (url % (1, 2), url % (2, 3999)))
        assert john.no(text).endswith("no such mailbox")
        jane.ok("SETACL INBOX john lrite")
        john.ok(text)
        john.ok("SELECT INBOX")
        assert john.body(1) == b"\r\n" + large + b"part 3999"
        assert "TOOBIG" in john.no(
            "APPEND INBOX CATENATE (URL ;UID=1 TEXT {67000000}")

        john.ok(b'UID REPLACE 1 %s " 1-Jan-2001 00:00:00 +0000" %s'
                % (JANES.encode(), literal(message(1))))
        assert uids(john) == []
        jane.ok("SELECT INBOX")
        assert uids(jane) == [1, 2, 3] and jane.body(3) == message(1)

        jane.ok("SETMETADATA INBOX (/shared/a \"1\")")
        assert '(/shared/a "1")' in john.text(
            'LIST "" %s RETURN (METADATA (/shared/a))' % JANES)

        def saved(uid):
            text = re.search(r'SAVEDATE "(.*?)"',
                             jane.text("UID FETCH %d SAVEDATE" % uid))[1]
            return email.utils.parsedate_to_datetime(text.replace(
                "-", " ", 2)).timestamp()

        first = saved(3)
        assert abs(first - time.time()) < 600
        until(lambda: time.time() >= first + 1, "the clock stands still")
        jane.ok("UID COPY 3 INBOX")
        jane.ok("UID MOVE 3 INBOX")
        assert first < saved(4) <= saved(5)
        assert "* SEARCH 4 5" in jane.ok(
            "UID SEARCH SAVEDSINCE 2-Jan-2001 BEFORE 2-Jan-2001")
        nodes[0].verify()


@test
def compression_works_with_tls_and_idle_and_bounds_its_input():
    with murder.Node() as node:
        node.user("jane")
        jane = CompressingImap(node.imaps_port, "jane", tls=True)
        jane.compress()
        assert "COMPRESSIONACTIVE" in jane.no("COMPRESS DEFLATE")
        text = b"Subject: x\r\n\r\n" + b"the same line\r\n" * 400000
        jane.append("INBOX", text)
        jane.ok("SELECT INBOX")
        assert jane.body(1) == text and jane.received < len(text) / 20
        jane.idle()
        connect(node, "jane").append("INBOX", message(2))
        jane.until(r"\* 2 EXISTS")
        jane.send(b"DONE\r\n")
        jane.until("i OK")
        assert jane.command("NOOP " + "x" * (32 << 20)) == "BAD Line too long"
        jane.ok("NOOP")
        jane.sock.sendall(b"\xff" * 64)
        try:
            raise AssertionError(jane.response())
        except (EOFError, ConnectionError):
            pass


@test
def compression_counts_to_the_memory_of_its_user():
    with murder.Node() as node:
        node.user("jane")
        node.user("john")
        clients = [connect(node, "jane") for _ in range(128 * 1024 // 192)]
        for client in clients:
            client.compress()
        last = connect(node, "jane")
        assert last.no("COMPRESS DEFLATE").startswith("[LIMIT]")
        connect(node, "john").compress()
        clients[0].unauthenticate()
        last.compress()
        last.ok("NOOP")


@test
def unauthenticate_drops_the_user_and_compression():
    def users():
        return [row["user"] for row in node.ctl("session", "list")["sessions"]]

    with murder.Node(settings="limits = { connections_per_user = 1; };",
                     env={"MURDER_TUNE": "channels=1"}) as node:
        node.user("jane")
        node.user("john")
        client = connect(node, "jane")
        client.append("INBOX", message(1), r"\Seen")
        client.ok("SETACL INBOX john lr")
        for options in ({}, {"split": True}, {"flush": zlib.Z_FINISH},
                        {"flush": zlib.Z_FULL_FLUSH}):
            client.compress()
            client.ok("SELECT INBOX")
            client.unauthenticate(b"l LOGIN john %s\r\n" % (
                murder.PASSWORD % "john").encode(), **options)
            assert client.until("l ")[-1].startswith("l OK")
            assert users() == ["john"]
            assert "(UNSEEN 1)" in client.text("STATUS %s (UNSEEN)" % JANES)
            client.unauthenticate()
            assert users() == []
            assert client.login("jane").startswith("OK")
        client.unauthenticate()
        await_events(node, 9, event="logout", reason="unauthenticate")
        second = connect(node, "jane")
        node.ctl("user", "remove", "jane")
        assert second.response().startswith("* BYE")
        client.ok("STARTTLS")
        client.start_tls()
        assert client.login("john").startswith("OK")

        # Commands behind it in the compressed stream end the connection.
        client.compress()
        client.send(b"u UNAUTHENTICATE\r\nx STARTTLS\r\n")
        until(lambda: not users(), "the session stays")
        node.verify()


test.run()
