#!/usr/bin/env python3
"""Cyrus's cyradm manages the mailboxes, rights and quotas of other users."""

import re

import interop
from interop import murder
from users_site import Session, add_administrator, add_users, deliver

test = murder.Tests()


def cyradm(node, user, *commands):
    """What it prints, errors included, with one space between words."""
    shown = interop.run(
        "sh", "-c", 'cyradm "$@" 2>&1', "sh", "--user", user, "--password",
        murder.PASSWORD % user, "--auth", "PLAIN", "--tlskey", "", "--cafile",
        interop.certificate(node), "--port", str(node.imap_port), "127.0.0.1",
        input="".join(command + "\n" for command in commands).encode())
    return " ".join(re.sub(r"\S+> ", "", shown.decode()).split())


def listed(shown):
    """{name: whether it has children} of what lm has printed in columns."""
    assert re.fullmatch(r"(\S+ \(\\Has\w+\) ?)+", shown), shown
    return {name: not no for name, no in re.findall(
        r"(\S+) \(\\Has(No)?Children\)", shown)}


@test
def an_administrator_works_on_other_users():
    with murder.Node(login='delay = "10ms";') as node:
        add_users(node, "jane", "bob@example.org")
        add_administrator(node, "cyrus")
        deliver(node, 1, "jane")

        def run(*commands):
            return cyradm(node, "cyrus", *commands)

        assert run("cm user/jane/Lists", "cm user/kim", "cm news",
                   "renm user/jane/Lists user/jane/Old",
                   "renm user/kim user/lee",
                   "sam user/jane/Old bob@example.org read",
                   "sq user/jane STORAGE 2048") == ""
        assert listed(run("lm")) == {
            "news": False, "user/bob@example.org": False, "user/jane": True,
            "user/jane/Old": False, "user/lee": False}
        assert "already exists" in run("cm user/jane")
        assert "bob@example.org lrs" in run("lam user/jane/Old")
        assert "STORAGE 1/2048" in run("lq user/jane")
        assert "STORAGE 1/2048" in run("lqr user/jane/Old")
        assert node.ctl("user", "show", "jane")["limit_bytes"] == 2048 * 1024
        assert run("dam user/jane/Old bob@example.org", "dm user/jane/Old",
                   "dm user/lee", "dm news") == ""
        assert listed(run("lm user/%")) == {"user/bob@example.org": False,
                                            "user/jane": False}
        node.verify()


@test
def an_administrator_with_an_inbox_does_too():
    with murder.Node() as node:
        add_users(node, "jane", "boss")
        node.ctl("user", "set", "boss", "--admin")
        assert listed(cyradm(node, "boss", "cm user/jane/Sent",
                             "sq user/jane STORAGE 10", "lm user/j*")) == {
            "user/jane": True, "user/jane/Sent": False}
        assert "STORAGE 0/10" in cyradm(node, "boss", "lq user/jane")
        assert "user/jane STORAGE 0/10" in cyradm(node, "boss",
                                                  "lqr user/jane/Sent")


@test
def the_administrator_of_a_domain_works_on_its_users():
    with murder.Node() as node:
        add_users(node, "ann@a.org", "eve@b.org")
        node.ctl("domain", "add", "a.org")
        add_administrator(node, "boss@a.org", "a.org")
        assert listed(cyradm(node, "boss@a.org", "cm user/ann/Sent",
                             "sq user/ann STORAGE 10", "lm")) == {
            "user/ann": True, "user/ann/Sent": False}
        assert Session(node, "ann@a.org").names() == ["INBOX", "Sent"]
        assert "setquota:" in cyradm(node, "boss@a.org",
                                     "sq user/eve@b.org STORAGE 10")
        assert [node.ctl("user", "show", user)["limit_bytes"]
                for user in ("ann@a.org", "eve@b.org")] == [10240, None]


test.run()
