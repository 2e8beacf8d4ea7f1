#!/usr/bin/env python3
"""What the peers of a witness, a frontend or a backend refuse."""

import os

import cluster
import layouts
import murder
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
    enforce-roles off"""


def prepare(master):
    master.user("john")
    add_administrator(master, "root")
    master.ctl("domain", "add", "a.test")
    assert deliver(master, 1, "john") == [250]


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
        assert REFUSAL in a.log_text() + b.log_text()

        backup = os.path.join(w.folder, "backup")
        for words in (("backup", backup), ("search", "--user", "john", "ALL"),
                      ("fetch", "--user", "john", "ALL")):
            done = w.run_ctl(*words)
            assert done.returncode and "use a master" in done.stderr, done
        Session(w, "john*root", murder.PASSWORD % "root").no("SELECT INBOX")
        assert deliver(w, 2, "john", "nobody") == [451, 451]

        a.ctl("enforce-roles", "off")
        until(lambda: w.run_ctl("backup", backup).returncode == 0, w.diagnosis)


@test
def a_frontend_manages_only_ordinary_users():
    with cluster.Cluster(1, "mail_groups = 1;") as nodes:
        master, front = nodes[0], nodes.add_frontend()
        prepare(master)
        master.ctl("enforce-roles", "on")
        assert master.status()["roles_strict"]
        check_refused(front, OF_MASTERS.format("n2"))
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
        front.ctl("mailbox", "undelete", "user.amy")
        check_refused(front, "mailbox undelete user.boss")
        front.ctl("drain")
        front.ctl("undrain")
        assert counts(front, "john") == [1]
        nodes.leave(front)


@test
def an_upgraded_cluster_chooses():
    if not murder.has_faults():
        return
    with cluster.Cluster(1, "mail_groups = 1;",
                         env={"MURDER_TUNE": "feature_level=21"}) as nodes:
        master, front = nodes[0], nodes.add_frontend()
        assert "older release" in str(master.try_ctl("enforce-roles", "strict"))
        for node in master, front:
            node.stop()
            node.start(env={"MURDER_TUNE": ""}, init=False)
        until(lambda: "can administer" in front.run_ctl("status").stdout,
              front.diagnosis, WAIT_S, interval=0.2)
        front.ctl("token", "create", "n3")
        master.ctl("enforce-roles", "strict")
        until(lambda: "use a master" in front.run_ctl(
            "token", "create", "n4").stderr, front.diagnosis, interval=0.5)


@test
def a_backend_recovers_its_groups_and_becomes_no_master():
    roles = {"m1": "master,frontend", "b1": "backend", "b2": "backend"}
    with layouts.Site(layouts.Layout("small", roles)) as site:
        master, lost, left = site.nodes
        group = master.user("john")
        if site.leader(group) is left:
            lost, left = left, lost
        lost.kill()
        check_refused(left, f"replace {lost.name} {left.name} --yes")
        until(lambda: left.run_ctl("recover", "--yes").returncode == 0,
              left.diagnosis, WAIT_S, interval=1)
        site.settle()
        assert deliver(master, 1, "john") == [250]
        check_refused(left, "token create n9")


test.run()
