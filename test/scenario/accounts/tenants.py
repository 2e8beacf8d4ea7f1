#!/usr/bin/env python3
"""What is listed for one domain is complete, and has nothing of another."""

import functools

import dav_client
import murder
from dav_client import Client, element, prop
from imap_client import Imap
from jmap_site import run_all, same
from polling import until

test = murder.Tests()
SETTINGS = 'default_domain = "home.test"; acl.share_across_domains = true;'
OF_B = ["a.z@b.test", "a@b.test", "boss@b.test", "m@B.Test", "z@b.test"]
OPEN = ["bare", "h@home.test", "o@open.test"]


def principals(user):
    found = Client(NODE, user).request(
        "REPORT", "/dav/principals/", element(
            "D:principal-property-search",
            "<D:property-search>" + prop("D:displayname")
            + "<D:match></D:match></D:property-search>"
            + prop("D:displayname")),
        Depth="0").responses()
    return sorted(href.split("/")[-2] for href in found)


@functools.cache
def add_default_domain():
    NODE.ctl("domain", "add", "home.test")


def listed(*options):
    users = NODE.ctl("user", "list", *options)["users"]
    return [user["name"] for user in users]


@test
def a_list_of_users_has_every_spelling_in_order():
    same(listed("--domain", "B.test"), OF_B)
    same(listed("--domain", "b.tes"), [])
    NODE.user("new@a.test")
    NODE.ctl("user", "rename", "new@a.test", "new@b.test")
    same(listed("--domain", "b.test"), sorted([*OF_B, "new@b.test"]))
    same(listed("--domain", "a.test"), ["a@a.test"])
    NODE.ctl("user", "remove", "new@b.test", "--yes")
    same(listed("--domain", "b.test"), OF_B)


@test
def attendees_are_found_within_the_border():
    same(principals("a@b.test"),
         sorted([*OF_B, "one@b.test", "two@b.test", "joint@c.test"]))
    same(principals("a@a.test"), ["a@a.test", "one@a.test"])
    same(principals("bare"), sorted([*OPEN, "all", "one@open.test"]))
    add_default_domain()
    for user in "bare", "h@home.test":
        same(principals(user), ["all", "bare", "h@home.test"])
    same(principals("o@open.test"), ["o@open.test", "one@open.test"])


@test
def an_administrator_lists_its_domains_its_own_folders_and_shares():
    def names():
        with Imap(NODE.imap_port, "boss@b.test") as imap:
            return {line.split()[-1].strip('"').removeprefix("user/")
                    for line in imap.text('LIST "" user/*').splitlines()
                    if line.startswith("* LIST")}

    def inboxes():
        return {name for name in names() if "/" not in name}

    NODE.ctl("domain", "grant", "b.test", "boss@b.test")
    same(inboxes(), {"a", "a.z", "boss", "m@B.Test", "z"})
    before = names()
    with Imap(NODE.imap_port, "a@c.test") as imap:
        imap.ok("CREATE Plan")
        imap.ok("SETACL Plan boss@b.test lr")
    same(names() - before, {"a/Plan@c.test"})
    before = inboxes()
    add_default_domain()
    NODE.ctl("domain", "grant", "home.test", "boss@b.test")
    same({name.split("@")[0] for name in inboxes() - before}, {"bare", "h"})
    NODE.ctl("domain", "revoke", "b.test", "boss@b.test")
    same({name.split("@")[0] for name in inboxes()}, {"bare", "boss", "h"})
    with Imap(NODE.imap_port, "boss@b.test") as imap:
        imap.ok("CREATE Own")
    assert "boss/Own" in names()


@test
def the_index_follows_an_upgrade_a_rename_and_an_erasure():
    def of(domain):
        users = node.ctl("user", "list", "--domain", domain)["users"]
        return [user["name"] for user in users]

    if not murder.has_faults():
        return
    with murder.Node(env={"MURDER_TUNE": "feature_level=26"}) as node:
        node.ctl("domain", "add", "old.test")
        for name in "ann@old.test", "bob@old.test", "cat@other.test":
            node.user(name)
        same(of("old.test"), ["ann@old.test", "bob@old.test"])
        node.stop()
        del node.env["MURDER_TUNE"]
        node.start()
        until(lambda: node.try_ctl("domain", "rename", "old.test",
                                   "new.test")[0] == 0, node.log_text)
        same(of("old.test"), [])
        same(of("new.test"), ["ann@new.test", "bob@new.test"])
        node.ctl("user", "erase", "bob@new.test")
        same(of("new.test"), ["ann@new.test"])
        node.verify()  # it reports an entry without a user


with dav_client.listening(murder.Node(settings=SETTINGS)) as NODE:
    for added in "a.test", "b.test", "c.test":
        NODE.ctl("domain", "add", added)
    for name in (*OF_B, *OPEN, "a@a.test", "a@c.test"):
        NODE.user(name)
    for group, *members in (("all", "bare"), ("one@a.test", "a@a.test"),
                            ("one@b.test", *OF_B), ("two@b.test", "z@b.test"),
                            ("joint@c.test", "a@b.test", "a@c.test"),
                            ("one@c.test", "a@c.test"),
                            ("one@open.test", "o@open.test")):
        NODE.ctl("acl-group", "add", group, *members)
    status = run_all(test)
    NODE.verify()
raise SystemExit(status)
