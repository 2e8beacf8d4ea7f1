#!/usr/bin/env python3
"""Clients that do not wait for answers, or that leave in the middle."""

import socket
import threading

import murder
from imap_client import Imap
from murder import message, ok
from polling import until_asleep

test = murder.Tests()


def connect(node, tls):
    port = node.imaps_port if tls else node.imap_port
    client = Imap(port, "john", tls=tls, seconds=30)
    assert not client.untagged, client.untagged
    return client


def append(tag, octets):
    return b"%d APPEND INBOX {%d+}\r\n%b\r\n" % (tag, len(octets), octets)


def pipelined(node, tls):
    client = connect(node, tls)
    expected = []
    for size in (0, 5000, 20000, 200000):
        texts = [message(i, size) for i in range(8)]
        client.send(b"".join(append(i, text) for i, text in enumerate(texts)))
        for i in range(len(texts)):
            line = client.line()
            assert line.startswith("%d OK [APPENDUID" % i), (size, line)
        expected += texts
    client.close()
    imap = node.imap("john")
    ok(imap.select("INBOX"))
    data = ok(imap.fetch("1:*", "(BODY[])"))
    assert [item[1] for item in data[::2]] == expected
    imap.logout()


@test
def appends_are_taken_in_order():
    for tls in (False, True):
        with murder.Node() as node:
            node.user("john")
            pipelined(node, tls)


@test
def all_kinds_of_commands_are_answered_in_order():
    with murder.Node() as node:
        node.user("john")
        client = connect(node, True)
        client.send(
            append(0, message(0)) + b"1 SELECT INBOX\r\n"
            b"2 STORE 1 +FLAGS (\\Seen)\r\n"
            b"3 SEARCH SEEN\r\n4 FETCH 1 (FLAGS BODY[TEXT])\r\n"
            b"5 COPY 1 INBOX\r\n" + append(6, message(6))
            + b"7 UID EXPUNGE 1\r\n8 NOOP\r\n9 LOGOUT\r\n")
        answers = client.rest().split("\r\n")
        tagged = [line[:4] for line in answers if line[:1].isdigit()]
        assert tagged == ["%d OK" % i for i in range(10)], answers
        assert "* SEARCH 1" in answers, answers
        client.close()


@test
def a_client_may_leave_within_an_append():
    """Whatever was on its way then is dropped, and nothing else."""
    with murder.Node() as node:
        node.user("john")
        text = message(1, 300000)
        for sent in (0, 1, 1000, 100000, len(text) - 1, len(text)):
            client = connect(node, False)
            client.send(b"1 APPEND INBOX {%d+}\r\n" % len(text) + text[:sent])
            until_asleep()  # the node has read it
            client.close()
        imap = node.imap("john")
        assert ok(imap.select("INBOX")) == [b"0"]
        ok(imap.append("INBOX", None, None, text))
        ok(imap.noop())
        assert ok(imap.search(None, "ALL")) == [b"1"]
        imap.logout()
        node.verify()


@test
def short_commands_with_long_answers_all_get_them():
    """More answers to one piece of input than the session holds at once."""
    with murder.Node() as node:
        for port, command, end, lines in (
                (node.imap_port, b"1 CAPABILITY\r\n", b"2 LOGOUT\r\n", 2),
                (node.lmtp_port, b"NOOP\r\n", b"QUIT\r\n", 1)):
            sock = socket.create_connection(("127.0.0.1", port), 30)
            writer = threading.Thread(target=sock.sendall,
                                      args=(command * 20000 + end,))
            writer.start()
            with sock.makefile("rb") as file:
                count = sum(1 for _ in file)
            writer.join()
            sock.close()
            assert count == 20000 * lines + 1 + lines, count


test.run()
