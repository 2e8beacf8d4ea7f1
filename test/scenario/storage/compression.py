#!/usr/bin/env python3
"""Bodies are stored compressed."""

import pathlib

import murder
from murder import message, ok

test = murder.Tests()

MESSAGES = [message(i, size)
            for i, size in enumerate([1100, 5000, 40000, 300000] * 3)]
TOTAL = sum(map(len, MESSAGES))


def segments(node):
    return list(pathlib.Path(node.data).glob("bodies/**/*.seg"))


def fill(node):
    node.user("john")
    imap = node.imap("john")
    for text in MESSAGES:
        ok(imap.append("INBOX", None, None, text))
    imap.logout()


def expect_mail(node):
    imap = node.imap("john")
    ok(imap.select("INBOX"))
    data = ok(imap.fetch("1:*", "(BODY.PEEK[])"))
    assert [item[1] for item in data[::2]] == MESSAGES
    data = ok(imap.fetch("4", "(BODY.PEEK[]<131000.200>)"))
    assert data[0][1] == MESSAGES[3][131000:131200]
    assert ok(imap.search(None, "BODY", '"of message 7"')) == [b"8"]
    imap.logout()
    node.verify()


@test
def new_mail_is_compressed_and_a_sweep_returns_all_space():
    with murder.Node() as node:
        fill(node)
        expect_mail(node)
        bodies = node.ctl("status")["bodies"]
        assert bodies["raw_bytes"] == TOTAL, bodies
        assert bodies["octets"] < TOTAL / 10, bodies
        assert "compressed from" in node.ctl_text("status")
        imap = node.imap("john")
        ok(imap.select("INBOX"))
        ok(imap.store("1:*", "+FLAGS.SILENT", r"(\Deleted)"))
        ok(imap.expunge())
        imap.logout()
        assert node.sweep()["bodies"] == len(MESSAGES)
        assert segments(node) == []


if __name__ == "__main__":
    test.run()
