#!/usr/bin/env python3
"""A backup brings a lost cluster back. backup_cases.py has the rest."""

import account
import backup_site as site
import murder
from mupdate_client import refused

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


@test
def a_backend_gets_back_its_grant_and_no_more():
    with site.directory() as path, murder.Node() as old, murder.Node() as new:
        old.cyrus_user("all")
        old.user("one")
        old.ctl("mupdate", "allow", "one", "be1")
        site.run(old, "backup", path)
        site.run(new, "restore", path)
        assert new.ctl("mupdate", "list") == old.ctl("mupdate", "list")
        with new.mupdate("one") as one:
            one.reserve("user.a", "be1!default")
            assert refused(one.reserve, "user.b", "be2!default")


test.run()
