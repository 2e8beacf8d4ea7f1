#!/usr/bin/env python3
"""Mail that Dovecot wrote imports as Dovecot shows it over IMAP.

The package dovecot-imapd conflicts with cyrus-imapd, so it is downloaded and
unpacked for this run. Its imap program runs on a pipe, already logged in.
"""

import glob
import imaplib
import itertools
import os
import re
import shlex
import subprocess
import sys
import tempfile

import interop
from interop import murder
from murder import message, ok

test = murder.Tests()

PACKAGES = ("dovecot-core", "dovecot-imapd")
NOBODY = 65534  # Dovecot does not touch mail as root
ZONE = "CET-1CEST,M3.5.0,M10.5.0/3"  # an mbox has its dates in local time
FOLDERS = ("INBOX", "Sent", "Lists/Debian", "Entw&APw-rfe", "a b", "R&-D")
FLAGS = (r"(\Seen $Junk)", r"(\Answered \Flagged Work)", r"(\Draft)", None,
         r"(\Deleted $Forwarded)")
TEXTS = (message(0), message(0),
         message(1) + b"\r\nFrom me\r\n>From you\r\n\r\n\r\n",
         message(2) + b"\r\nFrom a@b  Wed Mar  4 12:00:00 2020\r\n"
         + message(3),
         message(4, 70000) + b"caf\xe9\r\n")
MAGIC = {"gz": b"\x1f\x8b", "bz2": b"BZh", "zstd": b"\x28\xb5\x2f\xfd",
         "lz4": b"Dovecot-LZ4"}
SERIALS = itertools.count()


def unpack(top):
    """Unpacks Dovecot 2.3 in top; returns why it cannot, or None."""
    try:
        interop.run(os.path.join(murder.ROOT, "tools/unpack"), top, *PACKAGES)
    except (AssertionError, OSError, subprocess.TimeoutExpired):
        return "apt-get cannot download Dovecot"
    if not glob.glob(top + "/dovecot-core_*2.3.*.deb"):
        return "the settings are those of Dovecot 2.3"
    return None


class Dovecot:
    """One user's home directory and the IMAP sessions on it."""

    def __init__(self, location):
        self.home = tempfile.mkdtemp(dir=TOP)
        self.location = location
        if os.getuid() == 0:
            os.chown(self.home, NOBODY, NOBODY)

    def imap(self, *more):
        lib = TOP + "/usr/lib/dovecot"
        settings = ("mail_location=" + self.location, "mail_plugins=zlib",
                    "mail_plugin_dir=%s/modules" % lib, "mail_fsync=never",
                    "base_dir=" + self.home + "/run", "namespace=inbox",
                    "namespace/inbox/inbox=yes", "namespace/inbox/separator=/",
                    "stats_writer_socket_path=", *more)
        words = ["env", "-i", "USER=jane", "HOME=" + self.home, "TZ=" + ZONE,
                 "LD_LIBRARY_PATH=" + lib, lib + "/imap", "-O"]
        if os.getuid() == 0:
            words[:0] = ["setpriv", "--reuid=%d" % NOBODY,
                         "--regid=%d" % NOBODY, "--clear-groups"]
        for setting in settings:
            words += ["-o", setting]
        return imaplib.IMAP4_stream("exec " + shlex.join(words))


def fill(imap, folders):
    for name in folders:
        if name != "INBOX":
            ok(imap.create('"%s"' % name))
        ok(imap.append('"%s"' % name, None, None, message(99)))
        for i, text in enumerate(TEXTS):
            date = '"0%d-%s-2020 12:00:00 +0100"' % (9 - i,
                                                     ("Jan", "Jul")[i % 2])
            ok(imap.append('"%s"' % name, FLAGS[i], date, text))
        ok(imap.select('"%s"' % name))
        ok(imap.store("1", "+FLAGS", r"(\Deleted)"))
        ok(imap.uid("EXPUNGE", "1"))
        ok(imap.store("1", "-FLAGS", "($Junk)"))
        ok(imap.store("4", "+FLAGS", r"(\Seen later)"))
    ok(imap.create("Empty"))
    ok(imap.create("gone"))
    ok(imap.append("gone", None, None, message(98)))
    ok(imap.delete("gone"))
    ok(imap.rename('"a b"', '"c d"'))
    for name in ("Lists/Debian", "Entw&APw-rfe", "Empty"):
        ok(imap.subscribe(name))
    imap.logout()


def names(lines):
    return {line.split(b' "/" ')[1].strip(b'"').decode()
            for line in lines if line and b"\\Noselect" not in line}


def shown(imap):
    """({folder: [(flags, date, text)]}, subscriptions)"""
    folders = {}
    for name in names(ok(imap.list())):
        ok(imap.select('"%s"' % name, readonly=True))
        rows = ok(imap.uid("FETCH", "1:*", "(FLAGS INTERNALDATE BODY.PEEK[])"))
        folders[name] = [(set(imaplib.ParseFlags(row[0])) - {b"\\Recent"},
                          imaplib.Internaldate2tuple(row[0]), row[1])
                         for row in rows if isinstance(row, tuple)]
    subscribed = names(ok(imap.lsub()))
    imap.logout()
    return folders, subscribed


def numbers(imap, folders):
    """{folder: [UIDVALIDITY, UIDNEXT, UIDs]}"""
    found = {}
    for name in folders:
        ok(imap.select('"%s"' % name, readonly=True))
        found[name] = [imap.response("UIDVALIDITY")[1],
                       imap.response("UIDNEXT")[1],
                       ok(imap.uid("SEARCH", "ALL"))[0].split()]
    imap.logout()
    return found


def brief(value):
    return re.sub(r"(line of message \d+\\r\\n){2,}", "...", repr(value))


def compare_uids(dovecot, user, folders):
    """Also after more mail, of which Dovecot has not listed the last."""
    top = dovecot.home + "/Maildir"
    assert numbers(NODE.imap(user), folders) == numbers(dovecot.imap(), folders)
    imap = dovecot.imap()
    for n in 6, 7:
        ok(imap.append("INBOX", None, None, message(n)))
    ok(imap.select("INBOX"))
    ok(imap.store(str(len(folders["INBOX"]) + 1), "+FLAGS", r"(\Deleted)"))
    ok(imap.expunge())
    imap.logout()
    with open(top + "/new/1583323200.mta", "wb") as file:
        file.write(message(8))
    assert NODE.ctl("import", "--user", user, top)["messages"] == 2
    wanted = numbers(dovecot.imap(), ["INBOX"])["INBOX"]
    got = numbers(NODE.imap(user), ["INBOX"])["INBOX"]
    assert got[:2] == wanted[:2], (got, wanted)
    assert got[2][-2:] == wanted[2][-2:], (got, wanted)


def compare(dovecot, path):
    folders, subscribed = shown(dovecot.imap())
    total = sum(map(len, folders.values()))
    assert total >= len(FOLDERS) * len(TEXTS), total
    # A parent that is \Noselect in Dovecot is an empty mailbox in Murder.
    folders["Lists"] = []
    user = "u%d" % next(SERIALS)
    NODE.user(user)
    for counts in ((total, 0), (0, total)):
        answer = NODE.ctl("import", "--user", user,
                          os.path.join(dovecot.home, path))
        assert (answer["messages"], answer["present"]) == counts, answer
        got, got_subscribed = shown(NODE.imap(user))
        assert set(got) == set(folders), (set(got), set(folders))
        for name, wanted in folders.items():
            assert got[name] == wanted, brief((name, got[name], wanted))
        assert got_subscribed == subscribed, (got_subscribed, subscribed)
    if path == "Maildir":
        del folders["Lists"]
        compare_uids(dovecot, user, folders)


@test
def a_maildir():
    dovecot = Dovecot("maildir:~/Maildir")
    fill(dovecot.imap(), FOLDERS + ("INBOX/sub",))
    compare(dovecot, "Maildir")


@test
def a_maildir_with_folders_as_directories():
    dovecot = Dovecot("maildir:~/Maildir:LAYOUT=fs")
    fill(dovecot.imap(), FOLDERS + ("v1.2",))
    compare(dovecot, "Maildir")


@test
def a_compressed_maildir():
    dovecot = Dovecot("maildir:~/Maildir")
    fill(dovecot.imap("plugin/zlib_save=gz"), FOLDERS)
    for kind, magic in MAGIC.items():
        imap = dovecot.imap("plugin/zlib_save=" + kind)
        ok(imap.create(kind))
        ok(imap.append(kind, r"(\Seen)", None, message(5, 200000)))
        imap.logout()
        path, = glob.glob("%s/Maildir/.%s/cur/*" % (dovecot.home, kind))
        with open(path, "rb") as file:
            assert file.read().startswith(magic), path
    compare(dovecot, "Maildir")


@test
def a_directory_of_mbox_files():
    dovecot = Dovecot("mbox:~/mail")
    fill(dovecot.imap(), FOLDERS + ("v1.2",))
    compare(dovecot, "mail")


if __name__ == "__main__":
    os.environ["TZ"] = ZONE  # murderctl runs in the zone of the old server
    with tempfile.TemporaryDirectory(prefix="dovecot.") as TOP:
        os.chmod(TOP, 0o755)
        reason = unpack(TOP)
        if reason:
            print("ok all # SKIP " + reason)
            sys.exit()
        with murder.Node() as NODE:
            try:
                test.run()
            except SystemExit as end:
                if end.code:
                    raise
