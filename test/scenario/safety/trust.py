#!/usr/bin/env python3
"""What the peers of a witness, a frontend or a backend refuse."""

import contextlib
import json
import os
import socket
import tempfile
from pathlib import Path

import cluster
import layouts
import murder
from clusters import witness
from dav_client import configure
from login_client import Client
from murder import ok
from mupdate_client import refused
from polling import until
from users_site import Session, add_administrator, counts, deliver

test = murder.Tests()

WAIT_S = 120
REFUSAL = "its roles do not allow it"
OF_MASTERS = """token create n9; api-token create t; user set john --admin;
    user set john --proxy; user set root --no-admin; user passwd root;
    app-password add root phone; user rename root toor; user remove root --yes;
    domain grant a.test john; domain remove a.test --yes; mupdate allow john;
    node set-roles {} master,backend; node set n1 --weight 7;
    domain rename a.test b.test; node enforce-roles off"""


def prepare(master):
    master.user("john")
    add_administrator(master, "root")
    master.ctl("domain", "add", "a.test")
    assert deliver(master, 1, "john") == [250]


def missing(node):
    return sum(replica.get("missing_bodies", 0)
               for group in node.status().get("cluster_groups", [])
               for replica in group["replicas"])


def check_refused(node, commands):
    for command in commands.split(";"):
        done = node.run_ctl(*command.split(), stdin="a new password\n")
        assert done.returncode and "use a master" in done.stderr, done


@test
def a_witness_only_votes():
    with cluster.Cluster(2, "mail_groups = 1;") as nodes:
        nodes.join(nodes.new_node(), "--roles", "witness")
        nodes.settle()
        a, b, w = nodes.nodes
        prepare(a)
        w.ctl("key", "rotate", "--yes")
        assert REFUSAL not in a.log_text() + b.log_text()
        check_refused(w, OF_MASTERS.format("n3") + """; user add eve;
            user passwd john; mailbox acl user.john anyone lr; placement off""")

        backup = os.path.join(w.folder, "backup")
        for words in (("backup", backup),
                      ("message", "search", "--user", "john", "ALL"),
                      ("message", "fetch", "--user", "john", "ALL"),
                      ("session", "kick", "john"),
                      ("session", "list",)):
            done = w.run_ctl(*words)
            assert done.returncode and "use a master" in done.stderr, done
        assert "again" not in w.run_ctl("backup", backup).stderr
        Session(w, "john*root", murder.PASSWORD % "root").no("SELECT INBOX")
        assert deliver(w, 2, "john", "nobody") == [451, 451]

        a.ctl("node", "enforce-roles", "off")
        until(lambda: w.run_ctl("backup", backup).returncode == 0, w.diagnosis)


@test
def a_leading_witness_is_refused_and_hands_over():
    with witness.pair() as nodes:
        a, b, w = nodes.nodes
        b.stop()
        witness.await_leading(a)
        a.user("jane")
        a.kill()
        start = len(w.log_text())
        b.try_start(init=False)

        def has_led():
            assert w.run_ctl("token", "create", "n9").returncode
            return "group 0: transferring leadership" in w.log_text()[start:]

        until(has_led, w.diagnosis, WAIT_S, interval=0)
        witness.await_leading(b)
        check_refused(w, "token create n9")
        assert "n9" not in b.ctl_text("token", "list")


@test
def a_witness_gets_the_bodies_of_a_copy_while_a_server_is_away():
    with witness.pair() as nodes:
        a, b, w = nodes.nodes
        assert a.user("jane") != a.ctl("user", "show", "john")["group"]
        a.ctl("mailbox", "acl", "user.jane", "john", "lri")
        front = nodes.add_frontend()
        mail = witness.add_mail(a, [])
        w.sweep()
        witness.await_stored(w, 0)
        a.kill()
        witness.await_leading(b)
        for node, numbers in (b, "1:3"), (front, "4:6"):
            with node.imap("john") as imap:
                ok(imap.select())
                ok(imap.copy(numbers, '"Other Users/jane"'))
        witness.await_stored(w, len(mail))


@test
def a_new_witness_forgets_the_bodies_that_it_lacked():
    """The slow import_rate keeps it from fetching them before."""
    with cluster.Cluster(3, "mail_groups = 1;", inline=False,
                         env={"MURDER_TUNE": witness.TUNE}) as nodes:
        a, _, w = nodes.nodes
        a.user("john")
        w.stop()
        mail = [witness.noise(number, 300000) for number in range(40)]
        until(lambda: witness.deliver(a, mail[0]) == 250)
        assert all(witness.deliver(a, text) == 250 for text in mail[1:])
        configure(w, "store = {", 'store = { import_rate = "64K";')
        w.start()
        until(lambda: missing(w), w.diagnosis)
        a.ctl("node", "set-roles", "n3", "witness")
        until(lambda: not missing(w), w.diagnosis)
        witness.await_well(nodes)
        configure(w, 'import_rate = "64K";', "")
        w.ctl("reload")
        a.ctl("node", "set-roles", "n3", witness.FULL)
        witness.await_stored(w, len(mail))
        witness.check_mail(w, mail)


@test
def a_frontend_manages_only_ordinary_users():
    with cluster.Cluster(1, "mail_groups = 1;") as nodes:
        master, front = nodes[0], nodes.add_frontend()
        prepare(master)
        master.ctl("node", "enforce-roles", "on")
        assert master.status()["roles_strict"]
        check_refused(front, OF_MASTERS.format("n2"))
        assert REFUSAL in master.log_text()
        add = f"backend add old --imap 127.0.0.1:{master.imap_port} --tls none"
        check_refused(front, add + "; upgrade hold")
        master.ctl(*add.split())
        check_refused(front, "user set root --backend old --yes")
        for name in "amy", "boss":
            front.user(name)
        master.ctl("user", "set", "boss", "--admin")
        front.ctl("user", "passwd", "amy", stdin="a new password\n")
        front.ctl("user", "remove", "amy", "--yes")
        master.ctl("user", "remove", "boss", "--yes")
        front.ctl("mailbox", "undelete", "user.amy", "--with-credentials")
        check_refused(front, "mailbox undelete user.boss --with-credentials")
        front.ctl("node", "drain")
        front.ctl("node", "undrain")
        assert counts(front, "john") == [1]
        nodes.leave(front)


def acts_for_john(node, name):
    return Client(node).login("john*" + name, "chosen").startswith("OK")


@test
def a_frontend_migrates_no_password_to_an_administrator():
    with cluster.Cluster(1, "mail_groups = 1;") as nodes, murder.Node() as old:
        master, front = nodes[0], nodes.add_frontend()
        master.user("john")
        for name, node in ("old", old), ("home", master):
            master.ctl("backend", "add", name, "--tls", "none",
                       "--imap", f"127.0.0.1:{node.imap_port}")
        for name in "root", "boss", "chief":
            master.ctl("user", "add", name, "--external", "--no-mailbox")
            master.ctl("user", "set", name, "--admin")
        master.ctl("user", "set", "chief", "--backend", "home")
        passwords = Path(front.folder, "passwords")
        passwords.touch(0o600)
        rows = Path(front.folder, "rows")
        for name in "root", "BOSS", "chief", "amy":
            old.ctl("user", "add", name, stdin="chosen\n")
            passwords.write_text(f"user,password\n{name},chosen\n")
            rows.write_text(f"user.{name}\t1 old!default {name}\tlr\t\n")
            front.run_ctl("mupdate", "import", str(rows))
            front.run_ctl("migrate", "user", name, "--from", "old", "--yes",
                          "--passwords", str(passwords))
            assert not acts_for_john(master, name), name
        Session(master, "amy", "chosen")
        rows.write_text("user.root\t1 old!default root\tlr\t\n")
        check_refused(front, f"mupdate import {rows}")
        master.ctl("mupdate", "import", str(rows))


@contextlib.contextmanager
def beside_a_backend(**options):
    """The account cyrus writes for `old`, where passwords are "chosen"."""
    with murder.Node(**options) as node, murder.Node() as old:
        node.ctl("backend", "add", "old", "--tls", "none",
                 "--imap", f"127.0.0.1:{old.imap_port}")
        for name in "root", "amy":
            old.ctl("user", "add", name, stdin="chosen\n")
        add_login(node, "cyrus")
        node.ctl("mupdate", "allow", "cyrus", "old", "--authoritative")
        with node.mupdate("cyrus") as cyrus:
            yield node, cyrus


def add_login(node, name):
    node.ctl("user", "add", name, "--no-mailbox",
             stdin=murder.PASSWORD % name + "\n")


def admits(node, name, password="chosen"):
    return Client(node).login(name, password).startswith("OK")


@test
def a_backend_takes_over_no_administrator_by_mupdate():
    with beside_a_backend() as (node, cyrus):
        node.ctl("user", "add", "root", "--no-mailbox", "--external")
        node.ctl("user", "set", "root", "--admin")
        node.ctl("user", "add", "be2", "--no-mailbox", "--external")
        node.ctl("mupdate", "allow", "be2", "*")
        for name in "user.root", "user.be2":
            refused(cyrus.activate, name, "old!default", "")
            refused(cyrus.reserve, name, "old!default")
        assert "mupdate import" in node.log_text()
        cyrus.activate("user.ROOT", "old!default", "")
        assert not admits(node, "root") and not admits(node, "ROOT")

        # A backend keeps the INBOX of a user who is appointed later.
        node.ctl("user", "add", "amy", "--no-mailbox", "--external")
        cyrus.activate("user.amy", "old!default", "")
        appointed = node.ctl("user", "set", "amy", "--admin")
        assert "foreign backend" in appointed["warning"]
        assert admits(node, "amy")
        cyrus.deactivate("user.amy", "old!default")
        node.cyrus_user("all")
        with node.mupdate("all") as transfer:
            transfer.activate("user.amy", "other!default", "")
        refused(cyrus.activate, "user.amy", "old!default", "")
        refused(cyrus.deactivate, "user.amy", "old!default")


@test
def nor_through_the_list_of_an_old_master():
    with beside_a_backend() as (node, _), murder.Node() as master:
        node.ctl("user", "add", "root", "--no-mailbox", "--external")
        node.ctl("user", "set", "root", "--admin")
        master.cyrus_user("m")
        with master.mupdate("m") as writer:
            for name in "user.root", "user.amy":
                writer.activate(name, "old!default", "")
        done = node.run_ctl("migrate", "from-mupdate",
                            f"127.0.0.1:{master.mupdate_port}", "m",
                            stdin=murder.PASSWORD % "m" + "\n")
        assert "refused" in done.stderr and "user.root" in done.stderr, done
        assert admits(node, "amy") and not admits(node, "root")


@test
def nor_by_registering_the_name_first():
    with tempfile.NamedTemporaryFile("w") as users:
        print("amy:{PLAIN}listed", file=users, flush=True)
        source = f'passwd_file.path = "{users.name}";'
        with beside_a_backend(settings=source) as (node, cyrus):
            for name in "user.root", "user.amy":
                cyrus.activate(name, "old!default", "")
            add_login(node, "root")
            node.ctl("user", "add", "amy", "--no-mailbox", "--external")
            for name in "root", "amy":
                node.ctl("user", "set", name, "--admin")
                assert not admits(node, name), name
            node.ctl("node", "enforce-roles", "off")
            assert admits(node, "root") and admits(node, "amy")


@test
def an_administrator_on_a_backend_logs_in_by_the_password_here():
    with tempfile.NamedTemporaryFile("w") as users:
        print("amy:{PLAIN}chosen", file=users, flush=True)
        source = f'passwd_file.path = "{users.name}";'
        with beside_a_backend(settings=source) as (node, cyrus):
            for name in "user.root", "user.amy":
                cyrus.activate(name, "old!default", "")
            node.ctl("user", "add", "root", "--no-mailbox", stdin="chosen\n")
            node.ctl("user", "add", "amy", "--no-mailbox", "--external")
            for name in "root", "amy":
                node.ctl("user", "set", name, "--admin")
                Session(node, name, "chosen").ok("SELECT INBOX")


def restore_learned_keys(node, name):
    """What `murderctl restore` sends when it resumes."""
    record = {"kind": "user", "name": name, "admin": True, "scram": {
        "learned": True, "iterations": 4096, "salt": "s" * 16,
        "stored_key": "k" * 32, "server_key": "k" * 32}}
    with socket.socket(socket.AF_UNIX) as sock:
        sock.connect(os.path.join(node.data, "admin.sock"))
        sock.sendall(json.dumps({"v": 1, "cmd": "restore.records", "args": {
            "records": [record], "overwrite": True}}).encode() + b"\n")
        return json.loads(sock.makefile().readline())


@test
def a_frontend_restores_no_password_of_an_administrator():
    with cluster.Cluster(1, "mail_groups = 1;") as nodes:
        nodes[0].ctl("user", "add", "root", "--external")
        nodes[0].ctl("user", "set", "root", "--admin")
        answer = restore_learned_keys(nodes.add_frontend(), "root")
        assert "use a master" in str(answer), answer
        assert restore_learned_keys(nodes[0], "root")["ok"]


@test
def a_backend_recovers_its_groups_and_becomes_no_master():
    roles = {"m1": "master,frontend", "b1": "backend", "b2": "backend"}
    with layouts.Site(layouts.Layout("small", roles)) as site:
        master, lost, left = site.nodes
        group = master.user("john")
        if site.leader(group) is left:
            lost, left = left, lost
        lost.kill()
        check_refused(left, f"node replace {lost.name} {left.name} --yes")
        until(lambda: left.run_ctl("recover", "--yes").returncode == 0,
              left.diagnosis, WAIT_S, interval=1)
        site.settle()
        assert deliver(master, 1, "john") == [250]
        check_refused(left, "token create n9")


test.run()
