#!/usr/bin/env python3
"""Murder as the master of a Cyrus Murder: MUPDATE (RFC 3656) on its port."""

import os
import socket
import ssl
import subprocess
import tempfile

import murder
from mupdate_client import Client, Closed, refused
from murder import PASSWORD
from polling import pace
from starvation import time_limit

test = murder.Tests()

CYRUS = ("cyrus", PASSWORD % "cyrus")
BE1 = "be1.example.org!default"


@test
def a_client_proves_who_he_is():
    with murder.Node() as node:
        node.cyrus_user("cyrus")
        for tls in (False, True):
            for way in (Client.plain, Client.scram):
                with node.mupdate() as client:
                    assert refused(client.noop) == "Please login first"
                    if tls:
                        client.starttls()
                        assert b"* STARTTLS\r\n" not in client.banner
                    refused(way, client, "cyrus", "wrong")
                    way(client, *CYRUS)
                    client.noop()
                    client.logout()


@test
def who_only_logs_in_leaves_the_name_to_others():
    with murder.Node() as node:
        node.cyrus_user("cyrus")
        node.user("john")
        node.ctl("mailbox", "acl", "user.john", "cyrus", "lr")
        with node.mupdate("cyrus") as client, node.imap("cyrus") as imap, \
                node.lmtp() as lmtp:
            assert [record.name for record in client.list()] == ["user.john"]
            # he sees what others share with him
            answer = imap.select("INBOX")
            assert answer[0] == "NO" and b"NONEXISTENT" in answer[1][0], answer
            assert imap.select('"Other Users/john"', readonly=True)[0] == "OK"
            answers = lmtp.deliver("a@b", ["cyrus"], murder.message(1))
            assert answers["cyrus"][0] == 550, answers
            # a server may have a mailbox of this name, or this cluster
            client.activate("user.cyrus", BE1, "cyrus\tlrs\t")
            assert imap.select("INBOX")[0] == "NO"
            client.delete("user.cyrus")
            node.ctl("mailbox", "create", "user.cyrus")
            assert imap.select("INBOX")[0] == "OK"
            # one that has gone for good is free, too
            node.ctl("mailbox", "delete", "user.john")
            client.activate("user.john", BE1, "john\tlrs\t")
        node.verify()


@test
def passwords_in_the_clear_are_refused():
    with murder.Node(login="") as node:
        node.cyrus_user("cyrus")
        with node.mupdate() as client:
            assert client.banner[0] == b'* AUTH "SCRAM-SHA-256"\r\n'
            refused(client.plain, *CYRUS)
            client.starttls()
            client.plain(*CYRUS)


def make_ca(folder):
    """A CA, and a certificate of it for "cyrus"; their paths."""
    def openssl(*words):
        subprocess.run(["openssl", *words], cwd=folder, check=True,
                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    request = ("req", "-newkey", "rsa:2048", "-nodes")
    openssl(*request, "-x509", "-subj", "/CN=ca", "-keyout", "ca.key",
            "-out", "ca.pem")
    openssl(*request, "-subj", "/CN=cyrus", "-keyout", "cyrus.key",
            "-out", "cyrus.csr")
    openssl("x509", "-req", "-in", "cyrus.csr", "-CA", "ca.pem", "-CAkey",
            "ca.key", "-CAcreateserial", "-out", "cyrus.pem")
    return [os.path.join(folder, name)
            for name in ("ca.pem", "cyrus.pem", "cyrus.key")]


@test
def a_certificate_is_as_good_as_a_password():
    with tempfile.TemporaryDirectory() as folder:
        authority, cert, key = make_ca(folder)
        with murder.Node(settings='tls = { client_ca = "%s"; };' %
                         authority) as node:
            node.cyrus_user("cyrus")
            with node.mupdate() as client:
                client.starttls()
                assert b"EXTERNAL" not in b"".join(client.banner)
                refused(client.command, "AUTHENTICATE", "EXTERNAL", "=")
            with node.mupdate() as client:
                known = ssl._create_unverified_context()
                known.load_cert_chain(cert, key)
                client.starttls(known)
                assert client.banner[0].startswith(b'* AUTH "EXTERNAL"')
                client.command("AUTHENTICATE", "EXTERNAL", "=")
                client.reserve("user.certain", BE1)


@test
def commands_before_tls_are_forgotten():
    with murder.Node() as node:
        with node.mupdate() as client:
            client.say(b"1 STARTTLS\r\n2 NOOP\r\n")
            try:
                while True:
                    assert not client.line().startswith(b"2 ")
            except Closed:
                pass


@test
def a_talk_may_be_compressed():
    with murder.Node() as node:
        node.cyrus_user("cyrus")
        for tls in (False, True):
            with node.mupdate() as client:
                if tls:
                    client.starttls()
                client.plain(*CYRUS)
                client.compress()
                assert refused(client.compress) == "DEFLATE is active already"
                client.say(b"a NOOP\r\n" * 10000 + b"b NOOP\r\n")
                for _ in range(10000):
                    assert client.line() == b'a OK "Noop done"\r\n'
                client.end("b")
                client.logout()


@test
def a_node_that_stops_says_so():
    with murder.Node() as node:
        node.cyrus_user("cyrus")
        with node.mupdate("cyrus") as client:
            node.stop()
            assert client.line() == b'* BYE "server is stopping"\r\n'
        node.start()


@test
def a_stream_has_every_name_of_a_large_command():
    with murder.Node(settings="mail_groups = 2;") as node:
        node.cyrus_user("cyrus")
        node.user("john")
        with node.mupdate("cyrus") as stream, node.mupdate("cyrus") as other:
            known = {record.name: record for record in stream.update()}

            def agrees():
                for record in stream.changes():
                    known[record.name] = record
                    if record.kind == "DELETE":
                        del known[record.name]
                return set(known.values()) == set(other.list())

            # More names than one read takes, so reads end inside a row.
            imap = node.imap("john")
            for number in range(110):
                murder.ok(imap.create(f"top/{number}" + "/x" * 19))
            assert agrees() and len(known) > 2000
            murder.ok(imap.rename("top", "other"))
            assert agrees()
            for words in (("rename", "john", "jack"), ("move", "jack", "1"),
                          ("move", "jack", "2"), ("remove", "jack")):
                node.ctl("user", *words)
                assert agrees(), words
            assert not known
        node.verify()


def memory(node):
    """Octets of RAM that murderd has."""
    with open("/proc/%d/statm" % node.process.pid, encoding="ascii") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")


@test
def who_does_not_read_his_stream_is_cut():
    if not murder.has_faults():
        return  # it takes five minutes
    # a sanitizer keeps what was freed
    options = murder.asan_options("quarantine_size_mb=1")
    # The limit also holds for the last LIST, which a busy machine can pause.
    with murder.Node(env={"MURDER_TUNE": "stall_ms=5000", **options}) as node:
        node.cyrus_user("cyrus")
        acl = "".join("somebody-%d\tlrswipkxtecda\t" % i for i in range(300))
        clients = [node.mupdate("cyrus") for _ in range(8)]
        tags = [[client.begin("ACTIVATE", "user.n%d-%d" % (i, n), BE1, acl)
                 for i in range(250)] for n, client in enumerate(clients)]
        for client, its in zip(clients, tags):
            for tag in its:
                client.end(tag)
        before = most = memory(node)
        deaf = [node.mupdate("cyrus") for _ in range(20)]
        for one in deaf:
            one.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            one.begin("UPDATE")
        with time_limit(30) as is_over:
            while node.status()["network"]["connections"] > len(clients):
                assert not is_over(), "the streams stay open"
                most = max(most, memory(node))
                pace(0.02)
        # each would be sent 16 MB
        assert most - before < len(deaf) * 4 << 20, (before, most)
        assert len(clients[0].list()) == 2000


test.run()
