#!/usr/bin/env python3
"""The records of foreign backends and of users: murderctl backend, user set."""

import os

import murder
from murder import message, ok

test = murder.Tests()

SECRET = "proxy-Secret-77"
IMAP = ("--imap", "127.0.0.1:%d" % murder.free_port())  # nobody listens


def refused(node, wanted, *words, stdin=""):
    done = node.run_ctl(*words, stdin=stdin)
    assert done.returncode == 1 and wanted in done.stderr, (words, done)


def backends(node):
    return {row["name"]: row for row in node.ctl("backend", "list")["backends"]}


def users(node):
    return {row["name"]: row for row in node.ctl("user", "list")["users"]}


@test
def a_backend_is_stored_and_its_password_is_never_shown():
    with murder.Node() as node:
        ca = os.path.join(node.data, "tls", "cert.pem")
        node.ctl("backend", "add", "Old", *IMAP, "--lmtp", "[::1]:24", "--ca",
                 ca, "--user", "master", "--default", stdin=SECRET + "\n")
        node.ctl("backend", "add", "b", "--imap", "localhost:993")
        node.ctl("backend", "set", "old", "--tls", "none")
        node.kill()
        node.start()
        assert backends(node)["Old"] == {
            "name": "Old", "imap": IMAP[1], "lmtp": "[::1]:24", "tls": "none",
            "lmtp_tls": "none", "ca": True, "user": "master", "default": True,
            "pop3": "", "sieve": "", "users": 0}
        assert backends(node)["b"]["tls"] == "implicit"
        shown = "".join(node.ctl_text(*words) for words in (
            ("backend", "list"), ("--json", "backend", "list"),
            ("log", "dump"), ("--json", "status")))
        with open(node.log, encoding="utf-8") as log:
            shown += log.read()
        assert "BACKEND_PUT" in shown and "backend.add" in shown
        assert SECRET not in shown
        node.ctl("backend", "set", "old", "--user", "", "--ca", "", "--lmtp",
                 "", "--no-default")
        old = backends(node)["Old"]
        assert not any(old[key] for key in ("user", "ca", "lmtp", "default"))
        node.verify()


@test
def mistakes_are_explained():
    with murder.Node() as node:
        damaged = os.path.join(node.folder, "damaged.pem")
        with open(damaged, "w", encoding="ascii") as out:
            out.write("-----BEGIN CERTIFICATE-----\nAAAA\n"
                      "-----END CERTIFICATE-----\n")
        node.ctl("backend", "add", "old", *IMAP, "--default")
        for wanted, *words in (
                ("already exists", "OLD", *IMAP),
                ("--imap needs HOST:PORT", "x"),
                ("--imap needs HOST:PORT", "x", "--imap", "localhost"),
                ("--lmtp needs", "x", *IMAP, "--lmtp", "*:24"),
                ("cannot be the name", "a b", *IMAP),
                ("none, starttls or implicit", "x", *IMAP, "--tls", "yes"),
                ("No such file", "x", *IMAP, "--ca", damaged + "x"),
                ("no certificate", "x", *IMAP, "--ca", node.config),
                ("damaged", "x", *IMAP, "--ca", damaged),
                ("no password", "x", *IMAP, "--user", "master"),
                ("old --no-default", "x", *IMAP, "--default")):
            refused(node, wanted, "backend", "add", *words)
        refused(node, "does not exist", "backend", "remove", "x")
        refused(node, "does not exist", "backend", "set", "x", *IMAP)
        refused(node, '"x" does not', "user", "set", "jane", "--backend", "x")
        refused(node, '"jane" does not', "user", "set", "jane", "--proxy")
        refused(node, "nothing to change", "user", "set", "jane")
        assert list(backends(node)) == ["old"] and not users(node)


@test
def users_are_assigned_and_no_mail_is_hidden_silently():
    with murder.Node() as node:
        node.ctl("backend", "add", "old", *IMAP)
        node.ctl("user", "set", "remote", "--backend", "OLD")
        assert users(node)["remote"]["backend"] == "old"
        assert users(node)["remote"]["mailboxes"] == 0
        node.user("jane")
        with node.imap("jane") as imap:
            ok(imap.append("INBOX", None, None, message(1)))
        refused(node, "has 1 message", "user", "set", "Jane", "--backend",
                "old")
        assert node.ctl("user", "set", "Jane", "--backend", "old", "--yes",
                        "--proxy")["warning"]
        refused(node, 'in use by 2 users, such as "jane"', "backend", "remove",
                "old")
        node.ctl("user", "set", "jane", "--local", "--admin")
        jane = users(node)["jane"]
        assert jane["proxy"] and jane["admin"] and "backend" not in jane
        with node.imap("jane") as imap:
            assert ok(imap.select()) == [b"1"]
        node.ctl("user", "set", "remote", "--local")
        assert users(node)["remote"]["mailboxes"] == 1
        node.ctl("user", "set", "remote", "--backend", "old")
        node.verify()
        node.ctl("user", "remove", "remote")
        node.ctl("user", "remove", "jane")
        node.user("jane")
        assert "admin" not in users(node)["jane"]
        refused(node, "may have mail", "backend", "remove", "old")
        assert "could not be checked" in node.ctl(
            "backend", "remove", "old", "--accept-unchecked")["warning"]
        node.verify()


@test
def a_backend_with_mailboxes_in_mupdate_is_in_use():
    with murder.Node() as node:
        node.ctl("backend", "add", "be1", *IMAP)
        node.ctl("mupdate", "import", "--server", "be1", "-",
                 stdin="user.u1\t0 default u1\tlrswi\t\n")
        refused(node, "lists 1 mailbox there", "backend", "remove", "be1")
        node.ctl("backend", "remove", "be1", "--yes")


@test
def scripts_and_deleted_folders_do_not_keep_a_backend_in_use():
    with murder.Node() as node:
        node.ctl("backend", "add", "be1", *IMAP)
        node.ctl("mupdate", "import", "--server", "be1", "-", stdin="".join(
            name + "\t0 default u1\tlrswi\t\n"
            for name in ("user.u1.#sieve", "DELETED.user.u1.Old.65B7B6BC",
                         "example.org!DELETED.news.65B7B6BC")))
        refused(node, "lists 1 mailbox there", "backend", "remove", "be1")
        node.ctl("backend", "set", "be1", "--sieve", IMAP[1])
        answer = node.ctl("backend", "remove", "be1")
        assert "2 below DELETED" in answer["warning"], answer


if __name__ == "__main__":
    test.run()
