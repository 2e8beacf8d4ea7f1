#!/usr/bin/env python3
"""A Murder that is a backend beside one of Cyrus, under Cyrus's own master."""

import sys

import stock
from interop import murder
from murder import ok

test = murder.Tests()

BE2 = "be2.murder.test!default"


def reconcile(*words, status=0):
    """What is told of names, and the numbers."""
    got, answer = here.try_ctl("reconcile", *words, "mu." + stock.DOMAIN,
                               "murder", stdin=stock.PASSWORD + "\n")
    assert got == status, (got, answer)
    return sorted(answer.pop("told", [])), answer


def place(name):
    record = master.find("user." + name)
    return record and record.location


@test
def the_master_learns_what_is_here():
    for name in ("u1", "u2", "u3"):
        here.user(name)
    here.ctl("mailbox", "create", "user.u1.\u6587\u4ef6")
    told, answer = reconcile()
    assert answer["activated"] == 4 and len(told) == 4, told
    assert place("u1.&ZYdO9g-").startswith("here!g"), place("u1")
    assert reconcile()[0] == []
    here.ctl("mailbox", "delete", "user.u1.\u6587\u4ef6")
    told, answer = reconcile()
    assert answer["deleted"] == 1 and not place("u1.&ZYdO9g-"), told


@test
def the_other_backend_is_asked():
    """It has u4 and u5; the master believes that u3 is there, too."""
    admin = there.imap("cyrus")
    for name in ("u4", "u5"):
        ok(admin.create("user." + name))
        assert place(name) == BE2
    here.user("u4")
    master.activate("user.u3", BE2, "u3\tlrs\t")
    told, answer = reconcile("--yes", "--dry-run")
    assert told == [
        "user.u3: activate, the server that the master lists does not have "
        "it (%s)"
        % BE2,
        "user.u4: quarantine the local copy, another server has it (%s)" % BE2,
    ], told
    assert reconcile("--yes")[0] == told
    assert place("u3").startswith("here!g") and place("u4") == BE2
    assert here.imap("u3").select("INBOX")[0] == "OK"
    assert here.imap("u4").select("INBOX")[0] == "NO"
    assert reconcile()[0] == []


@test
def cyrus_keeps_what_is_here():
    """Its own ctl_mboxlist believes the master, and lets ours alone."""
    before = master.list()
    there.tool("ctl_mboxlist", "-m")
    assert master.list() == before
    assert there.imap("u5").select("INBOX")[0] == "OK"


if __name__ == "__main__":
    missing = stock.missing()
    if missing:
        print("ok all # SKIP " + missing)
        sys.exit()
    stock.alone()
    with stock.Cyrus("mu"), \
            stock.Cyrus("be2", "mu." + stock.DOMAIN) as there, \
            murder.Node(name="here") as here, \
            stock.mupdate("mu." + stock.DOMAIN) as master:
        status = 0
        try:
            test.run()
        except SystemExit as end:
            status = end.code
        if status:
            sys.stderr.write(stock.log_tail())
    sys.exit(status)
