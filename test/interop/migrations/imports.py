#!/usr/bin/env python3
"""A spool of Cyrus imports as Cyrus shows it over IMAP."""

import imaplib
import sys

import stock
from servers.dovecot import numbers
from interop import murder
from murder import message, ok

test = murder.Tests()

FOLDERS = ("INBOX", "v1.2", "Lists/Debian", "Entw&APw-rfe", "a b", "INBOX/sub")
FLAGS = (r"(\Seen $Junk)", r"(\Answered \Flagged Work)", r"(\Draft)", None)


def names(lines):
    return {line.split(b' "/" ')[1].strip(b'"').decode()
            for line in lines if line}


def fill(imap):
    for name in FOLDERS:
        if name != "INBOX":
            ok(imap.create('"%s"' % name))
        for i, flags in enumerate(FLAGS):
            ok(imap.append('"%s"' % name, flags,
                           '"0%d-Mar-2020 12:00:00 +0100"' % (9 - i),
                           message(i % 3) + b"\r\nFrom me\r\n>From you\r\n"))
    ok(imap.subscribe("v1.2"))
    ok(imap.select("INBOX"))
    ok(imap.store("2", "+FLAGS", r"(\Deleted)"))
    ok(imap.expunge())
    ok(imap.store("1", "+FLAGS", r"(\Deleted)"))


def shown(imap):
    """({folder: [(flags, date, text)]}, subscriptions)"""
    folders = {}
    for name in names(ok(imap.list())):
        if imap.select('"%s"' % name, readonly=True)[0] != "OK":
            continue
        rows = ok(imap.uid("FETCH", "1:*", "(FLAGS INTERNALDATE BODY.PEEK[])"))
        folders[name] = [(set(imaplib.ParseFlags(row[0])) - {b"\\Recent"},
                          imaplib.Internaldate2tuple(row[0]), row[1])
                         for row in rows if isinstance(row, tuple)]
    return folders, names(ok(imap.lsub()))


class Standalone(stock.Cyrus):
    """A server outside any murder, with the namespace that Murder has."""

    def __init__(self, name, settings):
        self.settings = settings
        super().__init__(name)

    def configure(self, master):
        text = stock.CONFIG.format(home=self.home, top=stock.HOME,
                                   name=self.name, short="be")
        self.write("imapd.conf", text.replace(": no\n", ": yes\n")
                   + "defaultpartition: default\n"
                   + "partition-default: %s/spool\n" % self.home
                   + self.settings)

    def services(self, kind):
        return super().services(kind).replace("push cmd", "#push cmd")


def compare(name, settings):
    with Standalone(name, settings) as cyrus, murder.Node() as node:
        for user in ("u1", "u2"):
            ok(cyrus.imap("cyrus").create("user/" + user))
        ok(cyrus.imap("u2").append("INBOX", None, None, message(99)))
        imap = cyrus.imap("u1")
        fill(imap)
        ok(imap.create("gone"))
        ok(imap.append("gone", None, None, message(98)))
        ok(imap.delete("gone"))
        ok(imap.rename('"a b"', "renamed"))
        wanted = shown(imap)
        imap.logout()
        node.user("u1")
        for count in (len(FOLDERS) * len(FLAGS) - 1, 0):
            answer = node.ctl("import", "--user", "u1", cyrus.home + "/spool",
                              cyrus.home + "/conf")
            assert answer["messages"] == count, answer
            got = shown(node.imap("u1"))
            assert got == wanted, (got, wanted)
        for _ in range(2):
            got = numbers(node.imap("u1"), wanted[0])
            theirs = numbers(cyrus.imap("u1"), wanted[0])
            assert got == theirs, (got, theirs)
            ok(cyrus.imap("u1").append("INBOX", None, None, message(97)))
            node.ctl("import", "--user", "u1", cyrus.home + "/spool")


@test
def a_spool_with_directories_by_id():
    compare("be1", "")


@test
def a_spool_with_directories_by_name():
    compare("be2", "mailbox_legacy_dirs: yes\nhashimapspool: yes\n")


if __name__ == "__main__":
    if stock.missing():
        print("ok all # SKIP " + stock.missing())
        sys.exit()
    stock.alone()
    test.run()
