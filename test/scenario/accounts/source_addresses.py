#!/usr/bin/env python3
"""An address reaches the same user before and after an account is created."""

from pathlib import Path

import mupdate_client
import murder
import source_site
from delivery.forwarding import Backend
from mta_client import Socketmap
from source_site import configure, deliver, section, session

test = murder.Tests()


def list_users(node, *names):
    path = Path(node.folder, "users")
    path.write_text("".join(f"{name}:one\n" for name in names))
    configure(node, section("passwd_file", path=str(path), scheme="PLAIN"))
    return path


def ask(node, table, address):
    return Socketmap(node.map_port).ask(table, address)


def through_postfix(node, address):
    """The replies to the deliveries that Postfix makes with the maps."""
    status, _, members = ask(node, "aliases", address).partition(" ")
    assert status in ("OK", "NOTFOUND"), status
    return [deliver(node, one) for one in
            (members.split(", ") if status == "OK" else [address])]


@test
def a_closer_name_in_the_source_wins():
    with source_site.new_node() as node:
        node.user("boss@a.test")
        for alias in ("sales", "info@a.test"):
            node.ctl("alias", "add", alias, "boss@a.test")
        node.ctl("alias", "add", "@old.test", "@a.test")
        users = ("sales@a.test", "info+de@a.test", "boss+own@a.test")
        path = list_users(node, *users, "info@a.test")
        for user in users:
            assert ask(node, "recipients", user) == "OK " + user
            assert ask(node, "senders", user) == "OK " + user
            assert through_postfix(node, user) == [250]
            assert session(node, user, "one").count() == 1, user

        others = ("sales@b.test", "sales", "info@a.test", "info+fr@a.test",
                  "boss+news@a.test", "info+fr@old.test")
        for address in others:
            assert deliver(node, address) == 250
            if "@" in address:
                assert ask(node, "recipients", address) == "OK boss@a.test"
        assert ask(node, "aliases", "info@a.test") == "OK boss@a.test"
        assert session(node, "boss@a.test").count() == len(others)

        path.unlink()
        assert ask(node, "recipients", "sales@b.test") == "OK boss@a.test"
        assert deliver(node, "sales@b.test") == 451
        assert deliver(node, "sales") == deliver(node, "info@a.test") == 250


@test
def the_map_of_aliases_agrees_with_lmtp():
    with source_site.new_node() as node:
        node.user("boss@a.test")
        node.user("root")
        node.ctl("user", "add", "team@a.test", "--external")
        for alias, member in (("info@a.test", "boss@a.test"),
                              ("abuse@a.test", "root"),
                              ("help@a.test", "team@a.test"),
                              ("@old.test", "@a.test")):
            node.ctl("alias", "add", alias, member)
        list_users(node, "info@old.test", "root@a.test")
        for address, user in (("info@old.test", "info@old.test"),
                              ("abuse@a.test", "root"),
                              ("help@a.test", "team@a.test")):
            assert through_postfix(node, address) == [250], address
            assert node.ctl("user", "show", user)["messages"] == 1, user


@test
def both_forms_of_a_domain_find_a_new_user():
    with source_site.new_node() as node:
        node.user("jo")
        list_users(node, "jo@xn--bcher-kva.test", "al@bücher.test")
        for address, user in (("jo@bücher.test", "jo@xn--bcher-kva.test"),
                              ("al+x@xn--bcher-kva.test", "al@bücher.test")):
            assert ask(node, "recipients", address) == "OK " + user
        assert deliver(node, "al+x@xn--bcher-kva.test") == 250
        assert node.ctl("user", "show", "al@bücher.test")["messages"] == 1


@test
def a_backends_user_keeps_the_mail_in_an_alias_domain():
    with source_site.new_node() as node:
        for name in ("sam@a.test", "tom@a.test", "uma@a.test", "be"):
            node.user(name)
        node.ctl("alias", "add", "@old.test", "@a.test")
        node.ctl("mupdate", "allow", "be", "*")
        backend = Backend(node, "a", "--default")
        with mupdate_client.Client(node.mupdate_port) as master:
            master.plain("be", murder.PASSWORD % "be")
            master.activate("old.test!user.tom", "a!default", "")
        assert deliver(node, "Tom@old.test") == 250
        list_users(node, "sam@old.test")
        for name in ("sam", "uma"):
            assert deliver(node, name + "@old.test") == 250
        assert backend.ended == ["Tom@old.test", "sam@old.test"], backend.ended
        assert session(node, "uma@a.test").count() == 1


test.run()
