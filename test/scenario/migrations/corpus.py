#!/usr/bin/env python3
"""A corpus: all of it imports, and every message comes back as it was.

The messages come from mail_corpus.py.
"""

import collections
import hashlib
import os
import re

import mail_corpus
import murder
from murder import ok

test = murder.Tests()


def stored(octets):
    """What a message becomes: each LF not after CR is CRLF."""
    return re.sub(rb"(?<!\r)\n", b"\r\n", octets)


def digests(folder):
    found = collections.Counter()
    for path, _, names in os.walk(folder):
        for name in names:
            with open(os.path.join(path, name), "rb") as file:
                octets = file.read()
            if octets:
                found[hashlib.sha256(stored(octets)).digest()] += 1
    return found


def with_nul(imap, part):
    """BODY[] sends 0x80 for NUL; only BINARY[] may have it."""
    head, body = part
    assert b"\0" not in body, head
    if b"\x80" not in body:
        return body
    exact = ok(imap.fetch(head.split()[0].decode(), "(BINARY.PEEK[])"))[0][1]
    assert exact.replace(b"\0", b"\x80") == body, head
    return exact


@test
def every_message_comes_back_as_it_was():
    with murder.Node() as node:
        node.user("john")
        folder = os.path.join(node.folder, "corpus")
        os.mkdir(folder)
        mail = mail_corpus.prepare(folder)
        wanted = digests(mail)
        status, answer = node.try_ctl("import", "--format", "message",
                                      "user.john", mail)
        assert status == 0, answer
        assert answer["messages"] == sum(wanted.values()), answer
        assert answer["empty"] >= 0
        imap = node.imap("john")
        count = int(ok(imap.select("INBOX", readonly=True))[0])
        found = collections.Counter()
        for first in range(1, count + 1, 200):
            data = ok(imap.fetch("%d:%d" % (first, min(first + 199, count)),
                                 "(BODY.PEEK[])"))
            for part in data:
                if isinstance(part, tuple):
                    found[hashlib.sha256(with_nul(imap, part)).digest()] += 1
        assert found == wanted, (len(found), len(wanted))
        imap.logout()
        node.verify()


test.run()
