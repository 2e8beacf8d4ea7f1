#!/usr/bin/env python3
"""NOTIFY across groups and nodes, and where it is not offered."""

import layouts
import murder
from notify_client import Client, deliver, same
from polling import until

test = murder.Tests()

MESSAGES = "(MessageNew MessageExpunge)"
JANES = '"Other Users/jane"'
WATCH = ("NOTIFY SET (selected (MessageNew (UID) MessageExpunge)) "
         "(personal (MessageNew MessageExpunge MailboxName)) "
         "(mailboxes %s %s)" % (JANES, MESSAGES))
LAYOUT = layouts.Layout("replicated", {
    "b1": "master,backend", "b2": "master,backend", "b3": "master,backend",
    "f1": "frontend", "f2": "frontend"})


def status(name, count):
    return "* STATUS %s (MESSAGES %d UIDNEXT %d)" % (name, count, count + 1)


def add_users(node):
    """john and jane, in different groups."""
    assert {node.user(name) for name in ("john", "jane")} == {1, 2}
    with Client(node, "jane") as jane:
        jane.ok("SETACL INBOX john lr")


@test
def a_frontend_outlives_each_replica():
    with layouts.Site(LAYOUT, "mail_groups = 2;") as site:
        front, other = site.named("f1"), site.named("f2")
        add_users(other)
        john = Client(front, "john")
        john.ok(WATCH)
        john.ok("SELECT INBOX")
        for count, victim in enumerate([None, *site.having("backend")], 1):
            if victim:
                victim.kill()
                until(lambda: all(site.leader(group) for group in range(3)),
                      "new leaders", 120)
            deliver(other, "jane", count)
            john.expect(status(JANES, count))
            deliver(other, "john", count)
            john.expect("* %d EXISTS" % count, "* 0 RECENT",
                        "* %d FETCH (UID %d)" % (count, count))
            with Client(other, "john") as second:
                second.ok("CREATE box%d" % count)
            john.expect('* LIST (\\HasNoChildren) "/" box%d' % count)
            if victim:
                victim.start()
                site.settle()
        john.quiet()


@test
def a_group_that_is_down_is_reported_when_it_returns():
    layout = layouts.Layout("discrete", {
        "m1": "master", "b1": "backend", "f1": "frontend"}, "1")
    with layouts.Site(layout, "mail_groups = 2;") as site:
        front, back = site.named("f1"), site.named("b1")
        add_users(front)
        john = Client(front, "john")
        back.kill()
        same(john.ok("NOTIFY SET STATUS (mailboxes %s %s)" % (JANES, MESSAGES)),
             "* NO [UNAVAILABLE] some mailboxes cannot be read now; their "
             "STATUS will follow")
        back.start()
        john.expect("* STATUS %s (MESSAGES 0 UIDNEXT 1 UIDVALIDITY #)" % JANES)
        site.settle()
        deliver(front, "jane", 1)
        john.expect(status(JANES, 1))

        group = 3 - next(user["group"] for user in
                         front.ctl("user", "list")["users"]
                         if user["name"] == "jane")
        site.named("m1").ctl("user", "move", "jane", str(group))
        until(lambda: not site.status()["user_moves"], "the move", 120)
        deliver(front, "jane", 2)
        john.expect(status(JANES, 2))
        john.quiet()


test.run()
