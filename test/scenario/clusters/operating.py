#!/usr/bin/env python3
"""What an administrator says of nodes, and what becomes of it."""

import os
import subprocess
import time

import cluster
import murder
from murder import message, ok
from polling import until, within

test = murder.Tests()


def member(nodes, name):
    """None: there is none of this name."""
    return {m["name"]: m for m in nodes.status()["members"]}.get(name)


def masters(nodes):
    """Names of those who vote in the directory."""
    status = nodes.status()
    names = {m["node"]: m["name"] for m in status["members"]}
    return {names.get(replica["node"])
            for replica in status["cluster_groups"][0]["replicas"]
            if replica["is"] == "voter"}


def mail_of(nodes, name):
    """Groups of which the node has a replica."""
    number = member(nodes, name)["node"]
    return {group["group"] for group in nodes.status()["cluster_groups"][1:]
            if number in [r["node"] for r in group["replicas"]]}


def pages(node, count):
    """The first ones of `status --watch`."""
    with subprocess.Popen(
            [os.path.join(murder.BUILD, "murderctl"), "--socket",
             os.path.join(node.data, "admin.sock"), "status", "--watch"],
            stdout=subprocess.PIPE, text=True) as watch:
        try:
            found = []
            while len(found) < count:
                line = watch.stdout.readline()
                assert line, found
                if line.startswith("NODE "):
                    found.append(line)
                yield line
        finally:
            watch.kill()


@test
def nodes_are_what_they_are_told_to_be():
    with cluster.Cluster(1, "mail_groups = 1;") as nodes:
        first = nodes[0]
        for words in (("--roles", "frontend,backend", "--zone", "a",
                       "--weight", "3", "--life", "2h"),
                      ("--roles", "frontend")):
            node = nodes.new_node()
            before = time.time()
            token = first.ctl("token", "create", node.name, *words)
            hours = 2 if "--life" in words else 1
            created = token["expires"] - hours * 3600
            assert before - 2 <= created <= time.time() + 2, token
            open_ones = {t["name"]: t for t in first.ctl("token", "list")[
                "tokens"]}
            assert open_ones[node.name]["node"] == 0, open_ones
            assert open_ones[node.name]["roles"] == words[1].split(",")
            node.start(init=False)
            node.ctl("join", token["token"])
        n2 = member(nodes, "n2")
        assert (n2["roles"], n2["zone"], n2["weight"]) == (
            ["frontend", "backend"], "a", 3), n2
        assert "n2" in first.ctl_text("token", "list")
        assert [t["node"] for t in first.ctl("token", "list")["tokens"]
                if t["name"] == "n3"] == [3]

        # votes in the directory
        assert masters(nodes) == {"n1"}
        status, answer = first.try_ctl("node", "demote", "n1")
        assert status == 1 and "last active master" in answer["text"], answer
        first.ctl("node", "promote", "n2")
        first.ctl("node", "promote", "n3")
        until(lambda: masters(nodes),
              accept=lambda found: found == {"n1", "n2", "n3"})
        first.ctl("node", "demote", "n1")
        until(lambda: len(masters(nodes) - {"n1"}),
              accept=lambda found: found == 1)
        nodes[1].ctl("node", "promote", "n1")
        for words, why in ((("--roles", "cook"), "roles must be"),
                           (("--zone", "a b"), "a zone is one word"),
                           (("--weight", "x"), "--weight needs"),
                           ((), "nothing to set")):
            status, answer = first.try_ctl("node", "set", "n2", *words)
            assert status == 1 and why in answer["text"], answer

        # mail
        assert mail_of(nodes, "n3") == set()
        first.ctl("node", "set-roles", "n3", "master,frontend,backend")
        nodes.settle()
        assert mail_of(nodes, "n3") == {1, 2, 3}
        first.ctl("node", "set", "n3", "--zone", "b", "--weight", "7")
        n3 = member(nodes, "n3")
        assert (n3["roles"], n3["zone"], n3["weight"]) == (
            ["master", "frontend", "backend"], "b", 7), n3
        first.ctl("node", "set", "n3", "--zone", "")
        n3 = member(nodes, "n3")
        assert (n3["zone"], n3["weight"]) == ("", 7), n3


@test
def a_join_that_cannot_be_written_down_is_tried_again():
    with cluster.Cluster(1) as nodes:
        node = nodes.new_node()
        token = nodes[0].ctl("token", "create", node.name)["token"]
        node.start(init=False)
        in_the_way = os.path.join(node.data, "welcome")
        os.mkdir(in_the_way)
        status, answer = node.try_ctl("join", token)
        assert status == 1, answer
        os.rmdir(in_the_way)
        node.ctl("join", token)
        node.await_port(node.imap_port)
        nodes.settle()


@test
def a_join_that_fails_halfway_says_how_it_goes_on():
    with cluster.Cluster(1) as nodes:
        node = nodes.new_node()
        token = nodes[0].ctl("token", "create", node.name)["token"]
        node.start(init=False)
        in_the_way = os.path.join(node.data, "wal")
        os.mknod(in_the_way)
        for _ in range(2):
            status, answer = node.try_ctl("join", token)
            assert status == 1, answer
            assert "restart murderd" in answer["text"], answer
        for request in ("log.dump", "verify", "user.list", "sweep"):
            with murder.Admin(node) as admin:
                assert "not finished joining" in str(admin.ask(request))
        node.try_ctl("status")
        node.ctl("routes")
        node.ctl("reload")
        os.unlink(in_the_way)
        node.stop()
        node.start(init=False)
        node.await_port(node.imap_port)
        nodes.settle()


@test
def a_burnt_node_is_replaced():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        nodes.user("john")
        imap = nodes[0].imap("john")
        for i in range(5):
            ok(imap.append("INBOX", None, None, message(i)))
        nodes.settle()
        had = mail_of(nodes, "n2")
        nodes[1].kill()
        new = nodes.new_node()
        nodes.join(new)
        with within(5, "--no-wait"):
            nodes[0].ctl("node", "replace", "n2", "n4", "--no-wait")
        until(lambda: member(nodes, "n2"), accept=lambda found: found is None)
        nodes.settle()
        assert mail_of(nodes, "n4") >= had
        assert "any one node may fail" in "".join(pages(nodes[0], 2))
        session = new.imap("john")
        assert ok(session.select("INBOX")) == [b"5"]
        session.logout()
        new.verify()
        # one that lives is only told to go
        nodes[0].ctl("node", "drain", "n4", "--no-wait")
        assert member(nodes, "n4")["state"] == "draining"


test.run()
