#!/usr/bin/env python3
"""MUPDATE takes the longest names and access lists that Cyrus has."""

import base64
import os

import murder
from mupdate_client import Record, refused

test = murder.Tests()

BE1 = "be1.example.org!default"
ACL = "john\tlrs\t"
LIMIT = "above a limit"


def name_of(length, start="user.john."):
    return start.ljust(length, "x")


def acl_of(length):
    """A list of exactly this many bytes."""
    entries = "".join("u%06d\tl\t" % n for n in range(length // 10 - 1))
    return entries + "x" * (length - len(entries) - 3) + "\tl\t"


def chinese(count):
    """Three bytes a character in UTF-8, fewer in modified UTF-7."""
    coded = base64.b64encode(("\u6587" * count).encode("utf-16-be"), b"+,")
    return "user.john.&%s-" % coded.decode().rstrip("=")


WIDE = [Record("MAILBOX", name, BE1, acl) for name, acl in (
    (name_of(491), ACL), (name_of(510), acl_of(126 * 1024)),
    (name_of(510, "news"), ACL), (chinese(165), ACL), (chinese(170), ACL),
    (chinese(186), ACL), ("user.john.list", acl_of(8193)),
    ("user.john.staff", acl_of(70000)))]


def load(node, text):
    path = os.path.join(node.folder, "list")
    with open(path, "w", encoding="ascii") as out:
        out.write(text)
    return node.try_ctl("mupdate", "import", path)[1]


@test
def long_names_and_large_lists_are_kept_and_told():
    with murder.Node() as node, murder.Node() as other:
        node.cyrus_user("cyrus")
        with node.mupdate("cyrus") as client, node.mupdate("cyrus") as slave:
            assert slave.update() == []
            for record in WIDE:
                client.reserve(record.name, BE1)
                client.activate(*record[1:])
                assert client.find(record.name) == record
                assert slave.changes()[-1] == record
            for name in (name_of(511), chinese(190)):
                assert refused(client.reserve, name, BE1) == LIMIT
            assert refused(client.activate, "user.x", BE1,
                           acl_of(126 * 1024 + 1)) == LIMIT
        node.kill()
        node.start()
        node.ctl("verify")
        for words in ((), ("--text",)):
            whole = node.ctl_text("mupdate", "export", *words)
            answer = load(other, whole)
            assert (answer["names"], answer["refused"]) == (len(WIDE), 0)
        assert answer["changed"] == 0, answer
        assert other.ctl_text("mupdate", "export", "--text") == whole
        with node.mupdate("cyrus") as client:
            assert sorted(client.list()) == sorted(WIDE)
            for record in WIDE:
                client.delete(record.name)
            assert client.list() == []


test.run()
