#!/usr/bin/env python3
"""Commands and mail that are outside the standards, but have one meaning."""

import murder
from imap_client import Imap, literal

test = murder.Tests()

# Search key, text, and the only message that has it.
ODD_MAIL = [
    ("BODY", "5 €", b"Content-Type: text/plain; charset=latin1\r\n\r\n5 \x80"),
    ("SUBJECT", "ab cd", b"Subject: ab\r\n\tcd\r\n\r\nx"),
    ("TEXT", "ef gh", b"X-Note: ef \r\n    gh\r\n\r\nx"),
    ("SUBJECT", "nam", b"Subject: =?windows-1258?q?=F0nam?=\r\n\r\nx"),
    ("SUBJECT", "müller", b"Subject: M\xfcller\r\n\r\nx"),
    ("BODY", "hidden",
     b"Content-Type: multipart/mixed; boundary*=us-ascii''%61b\r\n\r\n"
     b"--ab\r\nContent-Transfer-Encoding: base64\r\n\r\naGlkZGVu\r\n--ab--"),
]


def store_odd_mail(node):
    wire = Imap(node.imap_port, "john")
    for *_, data in ODD_MAIL:
        wire.append("INBOX", data + b"\r\n")
    wire.logout()


def assert_odd_mail_is_found(node):
    wire = Imap(node.imap_port, "john")
    wire.ok("SELECT INBOX")
    for number, (key, text, _) in enumerate(ODD_MAIL, 1):
        found = wire.ok("SEARCH CHARSET UTF-8 %s %s" % (key, literal(text)))
        assert found[0].split()[2:] == ["%d" % number], (text, found)
    assert wire.body(len(ODD_MAIL), "1") == b"aGlkZGVu"
    wire.logout()


@test
def odd_mail_is_read_as_mail_programs_read_it():
    with murder.Node(settings="search = { index = true; };") as node:
        node.user("john")
        store_odd_mail(node)
        assert_odd_mail_is_found(node)
        # A smaller mailbox is not indexed.
        Imap(node.imap_port,
             "john").ok(b"APPEND INBOX"
                        + (b" " + literal(b"To: a\r\n\r\n")) * 128)
        assert node.ctl("index", "update")["messages"] == 128 + len(ODD_MAIL)
        assert_odd_mail_is_found(node)


@test
def a_metadata_pattern_shows_only_what_a_name_would():
    with murder.Node() as node:
        for user in "jane", "john":
            node.user(user)
            wire = Imap(node.imap_port, user)
            wire.ok(f'SETMETADATA INBOX (/shared/comment "of {user}")')
        for rights in "p", "l", "lr":
            node.ctl("mailbox", "acl", "user.jane", "john", rights)
            found = wire.text("GETMETADATA * /shared/comment")
            assert "of john" in found
            assert ("of jane" in found) == (rights == "lr"), (rights, found)


@test
def qresync_takes_zero_and_a_star():
    with murder.Node() as node:
        node.user("john")
        store_odd_mail(node)
        wire = Imap(node.imap_port, "john")
        wire.ok("ENABLE QRESYNC")
        validity = wire.text("SELECT INBOX").split("VALIDITY ")[1].split("]")[0]
        wire.ok(r"STORE 2 +FLAGS \Deleted")
        wire.ok("EXPUNGE")
        found = wire.text("SELECT INBOX (QRESYNC (%s 0 1:* (1:2 5)))"
                          % validity)
        assert "* VANISHED (EARLIER) 2" in wire.untagged, found
        assert found.count(" FETCH ") == len(ODD_MAIL) - 1


if __name__ == "__main__":
    test.run()
