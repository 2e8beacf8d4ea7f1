#!/usr/bin/env python3
"""A backup brings a lost cluster back. backup_cases.py has the rest."""

import account
import backup_site as site
import murder

test = murder.Tests()


@test
def a_new_cluster_gets_everything_back():
    with site.directory() as path:
        with murder.Node(settings="mail_groups = 2;") as old:
            site.fill(old)
            first = site.run(old, "backup", path)
            assert (first["users"], first["messages"]) == (2, 13), first
            jane = old.imap("jane")
            site.append(jane, "Sent", 40)
            site.expunge(jane, "INBOX", "1")
            second = site.run(old, "backup", path)
            assert second["written"] < first["written"]
            before = site.everything(old)
            site.append(jane, "INBOX", 41)  # too late
            late = account.folder(jane, "INBOX").uidnext
        with murder.Node(settings="mail_groups = 3;") as new:
            assert site.run(new, "backup", "verify", path)["ok"]
            result = site.run(new, "restore", path)
            assert (result["messages"], result["new_uids"]) == (13, 0), result
            assert site.everything(new) == before
            jane = new.imap("jane")
            assert account.folder(jane, "INBOX").uidnext > late
            new.verify()
            assert site.run(new, "backup", path)["messages"] == 13


test.run()
