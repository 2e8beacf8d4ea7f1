#!/usr/bin/env python3
"""Users of a Cyrus murder who have no record or password in the cluster."""

import cyrus_front
import stock
from interop import murder
from login_client import events

test = murder.Tests()
site = cyrus_front.Site(
    login='plain_without_tls = true; delay = "10ms"; learn = true;'
          'confirm_learned = "try";')


def login(name, password):
    client = cyrus_front.Client(site.node.imap_port)
    client.ok("LOGIN %s %s" % (name, password))
    return client


@test
def the_backend_checks_the_password_and_the_session_is_local():
    site.first.admin("CREATE", "user.u1")
    other = site.share(site.user("local"), None, "u1")
    cyrus_front.Client(site.node.imap_port).fails("AUTHENTICATIONFAILED",
                                                  "LOGIN u1 wrong")
    client = login("U1", stock.PASSWORD)
    assert events(site.node, event="learned", user="u1")
    client.add("INBOX", 1)
    assert murder.ok(site.first.imap("u1").select()) == [b"1"]
    client.ok("SELECT " + other)

    # The learned password is enough for the mailboxes elsewhere.
    site.first.kill()
    login("u1", stock.PASSWORD).ok("SELECT " + other)
    cyrus_front.Client(site.node.imap_port).fails("UNAVAILABLE",
                                                  "LOGIN u1 wrong")
    site.first.revive()


@test
def an_administrator_logs_in_for_a_user_without_a_record():
    site.second.admin("CREATE", "user.u2")
    site.node.ctl("user", "set", site.user("root"), "--admin")
    client = login('"u2*root"', murder.PASSWORD % "root")
    client.add("INBOX", 1)
    assert not events(site.node, event="learned", user="u2")
    assert login("u2", stock.PASSWORD).numbers("INBOX") == [1]


site.run(test)
