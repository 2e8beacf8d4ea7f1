#!/usr/bin/env python3
"""The worst day: most nodes are gone for ever, and one that is left goes on."""

import os
import shutil

import cluster
import murder
from clusters import new_replica
from murder import message, ok
from polling import until
from terminal import at_terminal

test = murder.Tests()


def count(imap):
    return int(ok(imap.select("INBOX"))[0])


def texts(imap):
    ok(imap.select("INBOX"))
    data = ok(imap.fetch("1:*", "(BODY.PEEK[])"))
    return [part[1] for part in data if isinstance(part, tuple)]


def burn(node):
    """Its disk is gone, too."""
    node.kill()
    shutil.rmtree(node.data)
    os.mkdir(node.data)


def look(node):
    """What `murderctl recover` shows; nobody has agreed to anything."""
    return node.try_ctl("recover")[1]


def await_look(node, wanted):
    """Nodes that have died are believed for some seconds."""
    return until(lambda: look(node), seconds=30, accept=wanted, interval=0.2)


def recover(node):
    await_look(node, lambda found: found["possible"])
    node.ctl("recover", "--yes")


def voters(nodes):
    """Of the directory, and who has a copy without a vote."""
    replicas = nodes.status()["cluster_groups"][0]["replicas"]
    numbers = [replica["node"] for replica in replicas
               if replica["is"] == "voter"]
    of = [node for node in nodes if node.ctl("status")["node"] in numbers]
    return of, [node for node in nodes if node not in of]


def await_end(node):
    """The process ends by itself."""
    node.process.wait(30)
    node.process = None


@test
def one_of_three_goes_on_and_new_nodes_join():
    with cluster.Cluster(3) as nodes:
        nodes.user("john")
        imap = nodes[0].imap("john")
        for i in range(20):
            ok(imap.append("INBOX", None, None, message(i)))
        nodes.settle()
        burn(nodes[0])
        burn(nodes[1])
        left = nodes[2]
        found = await_look(left, lambda found: found["possible"])
        assert [lost["name"] for lost in found["lost"]] == ["n1", "n2"], found
        text = left.run_ctl("recover", stdin="no\n")
        assert text.returncode == 1 and "n1, n2" in text.stdout, text
        assert "n1, n2" in left.ctl_text("recover", "--dry-run", "--yes")
        assert look(left)["possible"]
        recover(left)

        imap = left.imap("john")
        assert count(imap) == 20
        assert texts(imap) == [message(i) for i in range(20)]
        ok(imap.append("INBOX", None, None, message(20)))
        for _ in range(2):
            node = nodes.new_node()
            nodes.join(node)
        nodes.settle(120)
        for node in nodes.living():
            imap = node.imap("john")
            assert texts(imap) == [message(i) for i in range(21)]
            imap.logout()
            node.verify()


@test
def a_recovery_right_after_the_loss_is_complete():
    with cluster.Cluster(3) as nodes:
        nodes.user("john")
        nodes.settle()
        left = nodes[2]
        await_look(left, lambda found: "no group needs" in found["why"])
        nodes[0].stop()
        nodes[1].kill()
        alive = {replica["name"] for group in look(left)["groups"]
                 for replica in group["replicas"] if replica["alive"]}
        assert alive == {"n3"}, alive
        recover(left)
        left.user("jane")
        ok(left.imap("john").append("INBOX", None, None, message(1)))


@test
def a_group_without_a_survivor_is_named_and_stops_no_backup():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        nodes[0].ctl("group", "set", "all", "--replicas", "1")

        def one_replica_each():
            return all(len(group["replicas"]) == 1
                       for group in nodes.status()["cluster_groups"][1:])

        until(one_replica_each, nodes[0].diagnosis)
        nodes.settle()
        left = nodes.leader(nodes[0].user("ann"))
        # Kept mail: an empty group would be dissolved.
        assert nodes.leader(left.user("bob")) is not left
        left.ctl("user", "remove", "bob", "--yes")
        for node in nodes:
            if node is not left:
                node.kill()
        assert await_look(left, lambda found: found["possible"])["remote"]
        done = left.run_ctl("recover", "--yes")
        assert done.returncode == 1 and "no reachable node" in done.stderr, done
        left.ctl("backup", os.path.join(left.folder, "backup"))


@test
def a_lost_node_that_comes_back_is_refused():
    with cluster.Cluster(3) as nodes:
        nodes.user("john")
        ok(nodes[0].imap("john").append("INBOX", None, None, message(1)))
        nodes.settle()
        nodes[0].kill()
        nodes[2].kill()
        recover(nodes[1])
        for node in (nodes[0], nodes[2]):
            node.try_start()
            node.await_log("was removed from its cluster: stopping")
            await_end(node)
        imap = nodes[1].imap("john")
        assert count(imap) == 1


@test
def who_has_less_leaves_it_to_who_has_more():
    with cluster.Cluster(4) as nodes:
        nodes.user("john")
        nodes.settle()
        (left, *lost), (old,) = voters(nodes)
        old.stop()
        nodes.user("jane")  # the fourth node has not heard of her
        for node in lost:
            node.kill()
        # who leads yet would tell it of her
        await_look(left, lambda found: found["groups"][0]["state"] == "lost")
        old.try_start()
        found = await_look(old, lambda found: "newer replica" in found["why"])
        assert not found["possible"] and left.name in found["why"], found
        assert old.try_ctl("recover", "--yes")[0] == 1
        recover(left)
        for node in nodes.living():
            # groups that were on the lost ones and on one of the two
            if look(node)["possible"]:
                recover(node)
        nodes.settle(120)
        for number, node in enumerate(nodes.living()):
            imap = node.imap("jane")
            assert count(imap) == number
            ok(imap.append("INBOX", None, None, message(1)))
            imap.logout()


# Its log goes on, but it takes no body.
FULL = """store = { wal_segment = "1M"; space_min = "16T"; };"""
ROOM = """store = { wal_segment = "1M"; };"""


@test
def a_text_that_nobody_has_is_given_up():
    with cluster.Cluster(2, inline=False) as nodes:
        group = nodes[0].user("john")
        nodes.settings = FULL
        left = nodes.new_node()
        nodes.join(left)
        nodes.settle()
        rows = nodes.status()["cluster_groups"]
        assert len(rows[group]["replicas"]) == 3, rows[group]
        # where nothing fits the others take it
        ok(left.imap("john").append("INBOX", None, None, message(1)))
        burn(nodes[0])
        burn(nodes[1])
        recover(left)
        left.stop()
        with open(left.config, encoding="utf-8") as file:
            text = file.read()
        with open(left.config, "w", encoding="utf-8") as file:
            file.write(text.replace(FULL, ROOM))
        left.start()

        status, found = left.try_ctl("recover", "bodies")
        assert status == 1
        assert found["lost"] == 1 and found["declared"] == 0, found
        assert left.try_ctl("recover", "bodies", "-ny")[1]["declared"] == 0
        assert "1 message bod" in at_terminal(left, "n\n", "recover",
                                              "bodies")[1]
        found = left.ctl("recover", "bodies", "--yes")
        assert found["declared"] == 1, found
        assert left.ctl("recover", "bodies")["missing"] == 0
        nodes.settings = ROOM
        for _ in range(2):
            nodes.join(nodes.new_node())
        nodes.settle(120)
        imap = left.imap("john")
        assert count(imap) == 1
        assert imap.fetch("1", "(BODY.PEEK[])")[0] == "NO"
        ok(imap.append("INBOX", None, None, message(2)))
        imap.logout()


def short_logs(settings=""):
    return cluster.Cluster(3, "mail_groups = 1;" + settings,
                           env={"MURDER_TUNE": new_replica.CUT_SOON})


def fall_behind(nodes, number, size=300):
    """The second node misses so much that it must catch up by an import."""
    mail = [murder.noise(i, size) for i in range(number)]
    nodes.user("john")
    nodes.settle()
    nodes[1].stop()
    for i in range(20):
        nodes[0].user("user%d" % i)
    with nodes[0].imap("john") as imap:
        for text in mail:
            ok(imap.append("INBOX", None, None, text))
    return mail


@test
def a_node_without_its_directory_lets_a_peer_catch_up():
    with short_logs() as nodes:
        mail = fall_behind(nodes, 20)
        nodes[2].kill()
        nodes[0].stop()
        shutil.rmtree(nodes[0].data + "/directory")
        nodes[0].start(init=False)
        status, found = nodes[0].try_ctl("recover", "bodies")[:2]
        assert (status, found["unchecked_groups"]) == (1, 1), found
        nodes[1].start(init=False)
        until(lambda: all(group["state"] == "serves" and sum(
            "last_index" in replica for replica in group["replicas"]) == 2
            for group in look(nodes[1])["groups"]), nodes[0].diagnosis, 60,
            interval=0.5)
        with nodes[1].imap("john") as imap:
            assert texts(imap) == mail


def recover_in_catch_up(restart):
    with short_logs('store = { import_rate = "256K"; };') as nodes:
        def applied():
            return sum(group["applied_index"]
                       for group in left.status()["groups"])

        left = nodes[1]
        mail = fall_behind(nodes, 400, 12000)
        left.start()
        until(lambda: applied() > 150, left.diagnosis, 60)
        burn(nodes[0])
        burn(nodes[2])
        if restart:
            left.stop()
            left.start()
        recover(left)
        left.kill()
        left.start()
        with left.imap("john") as imap:
            found = texts(imap)
            assert 0 < len(found) < len(mail) and found == mail[:len(found)]
            ok(imap.append("INBOX", None, None, message(1)))
        left.verify()
        nodes.join(nodes.new_node())
        with nodes[3].imap("john") as imap:
            assert texts(imap) == found + [message(1)]


@test
def a_survivor_that_is_catching_up_keeps_what_it_has():
    recover_in_catch_up(restart=False)


@test
def a_survivor_that_was_stopped_in_its_catch_up_is_recovered():
    recover_in_catch_up(restart=True)


test.run()
