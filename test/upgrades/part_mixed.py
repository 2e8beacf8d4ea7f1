"""Nodes of this release and the last one work together."""

import batches
import cluster
import murder
from clusters import new_replica
from commands.admin_anywhere import import_mbox
from murder import message, ok
from polling import until
from rig import (NEW, assert_no_damage, assert_replicas_agree,
                 from_the_last_release, switch, three_nodes, use)
from samples import Samples


@from_the_last_release
def a_node_can_go_back_until_the_level_rises(old):
    with three_nodes(old.build) as nodes:
        samples = Samples(nodes[0])
        samples.write(nodes[0])
        for end in (murder.Node.stop, murder.Node.kill):
            stays = nodes.leader(samples.group)
            upgraded = [node for node in nodes if node is not stays]
            for node in upgraded:
                switch(nodes, node, NEW)
            samples.write(upgraded[0])  # the old release leads
            stays.stop()
            samples.write(upgraded[1])  # the new one leads
            stays.start()
            samples.write(stays)
            samples.assert_whole(nodes)
            samples.expunge_most(upgraded[0])
            nodes.settle()
            for node in upgraded:
                node.sweep()
            samples.write(upgraded[1])  # not yet in a checkpoint
            nodes.settle()
            assert nodes.status()["feature_level"] == old.level
            for node in upgraded:
                switch(nodes, node, old.build, end)
            samples.assert_whole(nodes)
            assert_no_damage(nodes)
        assert_replicas_agree(nodes)


def await_redial(front):
    """The outage of its only mail node lasts until it has both links again,
    and has heard from the leaders."""
    until(lambda: all(front.log_text().count(kind + " link is up") >= 2
                      for kind in ("log", "bulk")), front.log_text)
    with front.imap("probe") as imap:
        until(lambda: imap.append("INBOX", None, None, message(0))[0] == "OK",
              front.log_text)


@from_the_last_release
def a_frontend_and_a_mail_node_may_differ(old):
    for backend, frontend in ((old.build, NEW), (NEW, old.build)):
        nodes = cluster.Cluster(1, settings="mail_groups = 1;")
        use(nodes[0], old.build)
        with nodes:
            samples = Samples(nodes[0])
            nodes[0].user("probe")
            front = nodes.new_node()
            use(front, frontend)
            token = nodes[0].ctl("token", "create", front.name, "--roles",
                                 "frontend")["token"]
            front.start(init=False)
            front.ctl("join", token)
            front.await_port(front.imap_port)
            nodes[0].stop()
            use(nodes[0], backend)
            nodes[0].start()
            await_redial(front)
            for node in nodes:
                samples.write(node)
            samples.expunge_most(front)
            samples.assert_whole(nodes)
            listings = []
            for node in nodes:
                with node.imap(samples.USER) as imap:
                    ok(imap.list('""', "* RETURN (STATUS (MESSAGES UIDNEXT))"))
                    listings.append(imap.response("STATUS")[1])
            assert listings[0] == listings[1] != [None], listings
            batches.compare(front, samples.USER, 3)
            assert nodes.status()["feature_level"] == old.level


@from_the_last_release
def a_new_frontend_imports_into_old_replicas(old):
    nodes = cluster.Cluster(1, settings="mail_groups = 1;")
    back = nodes[0]
    use(back, old.build)
    with nodes:
        front = nodes.add_frontend()
        back.user("john")
        assert import_mbox(front, 1100, "--user", "john") == (0, 1100)
        assert import_mbox(front, 1102, "--user", "john") == (1100, 2)


@from_the_last_release
def a_new_replica_gets_many_bodies(old):
    nodes = cluster.Cluster(1, settings="mail_groups = 1;")
    use(nodes[0], old.build)
    with nodes:
        new_replica.fill(nodes[0], map(message, range(600)))
        nodes.join(nodes.new_node())
        nodes.settle()
        nodes[1].verify()
