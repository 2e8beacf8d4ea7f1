#!/usr/bin/env python3
"""Stock Cyrus, a frontend and two backends, with three Murders as its master."""

import json
import re
import threading

import masters
import stock
from cyrus_site import (BE1, BE2, FOLLOW_S, Site, listed, places, records,
                        subjects)
from interop import murder
from murder import ok
from polling import until
from starvation import time_limit

test = murder.Tests()
site = Site()

CREATES, KILL_AT, REFUSED_MAX = 200, 60, 5


@test
def names_are_made_renamed_and_deleted():
    user = site.new_user("u1", BE1)
    ok(user.create("INBOX.work"))
    ok(user.create("INBOX.tmp"))
    assert listed(user) == {"INBOX", "INBOX.work", "INBOX.tmp"}
    ok(user.rename("INBOX.work", "INBOX.done"))
    ok(user.delete("INBOX.tmp"))
    ok(user.select("INBOX.done"))
    assert user.select("INBOX.work")[0] == "NO"
    assert listed(user) == {"INBOX", "INBOX.done"}
    assert places("u1") == {"user.u1": ("MAILBOX", "be1"),
                             "user.u1.done": ("MAILBOX", "be1")}
    admin = site.frontend.imap("cyrus")
    assert admin.xatom("CREATE", "user.u1", BE2)[0] == "NO"
    ok(admin.setacl("user.u1", "cyrus", "lrswipkxtecda"))
    ok(admin.delete("user.u1"))
    assert user.select("INBOX")[0] == "NO"
    assert places("u1") == {}


@test
def rights_are_known_to_the_frontend():
    owner, guest = site.new_user("u2", BE2), site.new_user("u3", BE1)
    ok(owner.create("INBOX.shared"))
    assert guest.select("user.u2.shared")[0] == "NO"
    ok(owner.setacl("INBOX.shared", "u3", "lrs"))
    assert "user.u2.shared" in listed(guest)
    ok(guest.select("user.u2.shared"))
    ok(owner.deleteacl("INBOX.shared", "u3"))
    assert "user.u2.shared" not in listed(guest)


@test
def mail_finds_a_user_who_moves():
    user, other = site.new_user("u4", BE1), site.new_user("u5", BE2)
    ok(user.create("INBOX.old"))
    site.deliver(1, "u4", "u5")
    admin = site.first.imap("cyrus")  # XFER is for who has the mailbox
    ok(admin.xatom("XFER", "user.u4", "be2.murder.test"))
    assert places("u4") == {"user.u4": ("MAILBOX", "be2"),
                             "user.u4.old": ("MAILBOX", "be2")}
    site.deliver(2, "u4", "u5")
    assert subjects(site.frontend.imap("u4")) == subjects(other) == [1, 2]
    admin = site.frontend.imap("cyrus")
    ok(admin.rename("user.u4", "user.u4 " + BE1))  # the other way to say it
    assert places("u4") == {"user.u4": ("MAILBOX", "be1"),
                             "user.u4.old": ("MAILBOX", "be1")}
    assert subjects(site.frontend.imap("u4")) == [1, 2]


@test
def ctl_mboxlist_brings_the_master_into_line():
    user = site.new_user("u6", BE1)
    ok(user.create("INBOX.lost"))
    ok(user.create("INBOX.changed"))
    with stock.mupdate(masters.NAME) as master:
        before = records(master, "u6")
        master.delete("user.u6.lost")
        master.activate("user.u6.changed", BE1, "u6\tlr\t")
        master.activate("user.u6.stale", BE1, "u6\tlr\t")
        site.first.tool("ctl_mboxlist", "-m")
        assert records(master, "u6") == before
    # An unknown name makes the frontend wait until its list is current.
    assert user.select("INBOX.unknown")[0] == "NO"
    assert listed(user) == {"INBOX", "INBOX.lost", "INBOX.changed"}
    ok(user.select("INBOX.lost"))


@test
def names_stand_in_the_order_of_cyrus():
    """What stands elsewhere it takes for missing, and deletes it."""
    admin = site.frontend.imap("cyrus")
    for name in ("", ".a", ".a.c", ".a-b", ".Gelesen", ".Gel&APY-scht", "-x",
                 " x", "^x", "0"):
        ok(admin.xatom("CREATE", '"user.u8%s"' % name, BE1))
    names = [name for name, mailbox in json.loads(
        site.first.tool("ctl_mboxlist", "-d")).items()
             if "d" not in mailbox["mbtype"]]  # it remembers deleted ones
    with stock.mupdate(masters.NAME) as master:
        told = [record.name for record in master.list("be1")]
    assert told == names, (told, names)
    assert site.first.tool("ctl_mboxlist", "-m", "-w") == ""
    before = listed(admin)
    site.frontend.__exit__()
    site.frontend.__enter__()
    site.frontend.await_list()
    assert listed(site.frontend.imap("cyrus")) == before


def leader_with_clients():
    """Who serves Cyrus; others that lead are started anew until he does."""
    node = site.master_of_frontend()
    with time_limit(FOLLOW_S) as is_over:
        while (leader := site.nodes.leader(0)) != node:
            assert not is_over(), "it does not lead"
            if leader:
                leader.stop()
                leader.start(init=False)
    return node


@test
def a_mailbox_is_there_or_not_when_the_leader_dies():
    user = site.new_user("u7", BE1)
    leader = leader_with_clients()
    killer = threading.Thread(target=leader.kill)
    made, refused = {"INBOX"}, set()
    for number in range(CREATES):
        if number == KILL_AT:
            killer.start()
        name = "INBOX.m%d" % number
        (made if user.create(name)[0] == "OK" else refused).add(name)
    killer.join()
    assert len(refused) <= REFUSED_MAX, refused
    there = {name.replace("INBOX", "user.u7") for name in made}
    assert set(places("u7")) == there
    stored = site.first.tool("ctl_mboxlist", "-d")
    assert set(re.findall(r'^"(user\.u7(?:\.[^"]*)?)"', stored,
                          re.M)) == there
    until(lambda: listed(user) == made, "the frontend does not follow",
          FOLLOW_S)
    for name in refused:
        ok(user.create(name))
    leader.start(init=False)


if __name__ == "__main__":
    site.run(test)
