#!/usr/bin/env python3
"""LMTP delivers to aliases, and ACL groups give rights."""

import murder
from users_site import Session, add_users, counts, deliver, refused

test = murder.Tests()


@test
def an_alias_delivers_once_to_each_of_its_users():
    with murder.Node() as node:
        add_users(node, "jane", "bob@example.org", "info")
        Session(node, "jane").ok("CREATE Sales")
        node.ctl("alias", "add", "Info@Example.org", "JANE", "bob@example.org")
        node.ctl("alias", "add", "postmaster", "jane")
        node.ctl("alias", "add", "@example.org", "bob@example.org")
        assert node.ctl("alias", "list", "INFO@example.org")["aliases"] == [
            {"name": "info@example.org", "users": ["bob@example.org", "jane"]}]
        users = ("jane", "bob@example.org", "info")

        assert deliver(node, 1, "INFO@example.org", "nobody@example.net",
                       "jane@example.org") == [250, 550, 250]
        assert counts(node, *users) == [1, 1, 0]
        assert deliver(node, 2, "info+Sales@example.org") == [250]
        assert Session(node, "jane").count("Sales") == 1
        assert deliver(node, 3, "Postmaster", "info@example.net",
                       "unknown@example.org") == [250] * 3
        assert counts(node, *users) == [2, 3, 1]

        node.ctl("user", "set", "jane", "--disable")
        assert deliver(node, 4, "info@example.org", "postmaster@example.org",
                       "jane@example.org") == [250, 550, 550]
        node.ctl("user", "remove", "bob@example.org")
        assert [alias["name"] for alias in node.ctl("alias", "list")["aliases"]
                ] == ["postmaster", "info@example.org"]

        refused(node, "is a user", "alias", "add", "INFO", "jane")
        refused(node, '"x@example.org" does not exist', "alias", "add", "a",
                "jane", "x@example.org")
        refused(node, "write @DOMAIN", "alias", "add", "*@example.org", "jane")
        refused(node, "is not in alias", "alias", "remove", "postmaster",
                "info")
        refused(node, "does not exist", "alias", "remove", "a")
        assert "an alias has the same name" in node.ctl(
            "user", "add", "Postmaster", stdin="secret")["warning"]
        node.verify()


@test
def a_group_gives_and_denies_rights_at_once():
    with murder.Node() as node:
        add_users(node, "jane", "bob")
        jane, bob = Session(node, "jane"), Session(node, "bob")
        shared = "Other Users/jane/Plans"
        jane.ok("CREATE Plans")
        jane.ok("SETACL Plans group:Staff lrsi")
        jane.ok("SETACL Plans -group:temps i")
        assert bob.names() == ["INBOX"]

        node.ctl("acl-group", "add", "group:STAFF", "bob")
        assert bob.names() == ["INBOX", shared]
        assert bob.rights(shared) == "lrsi"
        assert "warning" not in node.ctl("mailbox", "acl", "user.bob",
                                         "group:staff", "p")
        node.ctl("acl-group", "add", "temps", "bob")
        assert bob.rights(shared) == "lrs"
        mailbox = node.ctl("explain", "bob", shared)["mailbox"]
        assert mailbox["rights"] == "lrs"
        assert [(entry["applies"], entry["reason"])
                for entry in mailbox["acl"]] == [
            (False, "other_user"), (True, "group"), (True, "group")]

        bob.ok('SELECT "%s"' % shared)
        bob.begin("IDLE")
        assert bob.response().startswith("+")
        node.ctl("acl-group", "remove", "staff")
        assert bob.finish().startswith("BYE")
        assert Session(node, "bob").names() == ["INBOX"]
        assert "there is no such group" in node.ctl_text(
            "explain", "bob", "user.jane.Plans")


test.run()
