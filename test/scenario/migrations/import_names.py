#!/usr/bin/env python3
"""murderctl import keeps folder names, and takes linked folders once."""

import os
import pathlib
import tarfile
import tempfile

import account
import murder
from murder import message, ok

test = murder.Tests()

NAMES = ("shop.example", "shop.example/a.b", ".hidden", "~home", "a\\\\2eb",
         "x.mbox", "y.MBOX", "z.mbx", "t.sbd/u", "k.directory", "R&-D",
         "&AOQ-", "INBOX/Sub", "INBOX.x", "a^b", "Maildir/m", "cur/c", "new/n",
         "17", "m.eml", "subscriptions", "dovecot-uidlist/d", "stage.",
         "maildirfolder", "p.gz", "Data/Messages", "mbox", "maildir", "i.msf",
         "cyrus.header", "cyrus.index", "User Settings/s", "sync./s",
         "j/directory")
EMPTY = ("Empty", "dovecot", "e.lock", "e.eml", "Void/Empty", "dovecot-virtual")


def contents(node, user):
    return {name: [one.text for one in folder.messages.values()]
            for name, folder in account.folders(node.imap(user)).items()}


@test
def our_own_export_comes_back_with_the_same_names():
    with murder.Node() as node, tempfile.TemporaryDirectory() as top:
        node.user("jane")
        jane = node.imap("jane")
        for number, name in enumerate(NAMES + EMPTY):
            ok(jane.create('"%s"' % name))
            if number % 2 == 0:
                ok(jane.subscribe('"%s"' % name))
            if name in NAMES:
                ok(jane.append('"%s"' % name, None, None, message(number)))
        before = contents(node, "jane")
        subscribed = set(account.listed(ok(jane.lsub())))
        for kind in ("maildir", "mbox"):
            path = os.path.join(top, "out-" + kind)
            node.user(kind)
            node.ctl("export", "--user", "jane", "--format", kind, path)
            node.ctl("import", "--user", kind, path)
            after = contents(node, kind)
            assert after == before, (kind, set(after) ^ set(before))
            found = set(account.listed(ok(node.imap(kind).lsub())))
            assert found == subscribed, (kind, found ^ subscribed)


@test
def a_linked_folder_is_imported_once():
    with murder.Node() as node, tempfile.TemporaryDirectory() as top:
        home = pathlib.Path(top, "home")
        for folder in ("", ".Sent", ".Found", ".Copy", "../far"):
            (home / folder / "cur").mkdir(parents=True)
        for number, folder in enumerate(("", ".Sent", "../far")):
            (home / folder / "cur/1.a:2,S").write_bytes(message(number))
        (home / ".A name").symlink_to(".Sent")
        (home / ".Found/cur/1.a:2,S").symlink_to("../../cur/1.a:2,S")
        os.link(home / "cur/1.a:2,S", home / ".Copy/cur/1.a:2,S")
        with tarfile.open(top + "/home.tar", "w") as archive:
            archive.add(home, "home")
        for name in (".Far", ".Far too"):
            (home / name).symlink_to("../far")
        wanted = {"INBOX": [message(0)], "Sent": [message(1)],
                  "Copy": [message(0)]}
        for user, path, more in (("jane", home, {"Far": [message(2)]}),
                                 ("john", top + "/home.tar", {})):
            node.user(user)
            done = node.run_ctl("import", "--user", user, str(path))
            assert done.returncode == 0 and "A name" in done.stderr, done
            assert contents(node, user) == wanted | more


if __name__ == "__main__":
    test.run()
