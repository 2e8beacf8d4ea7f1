#!/usr/bin/env python3
"""No good copy of a message is given up for copies that have not been read."""

import cluster
import murder
from clusters import witness
from damage import (MAIL, ONE_GROUP, await_repair, corrupt, fill, mail_of,
                    with_mail)
from polling import until

test = murder.Tests()

ENV = {"MURDER_TUNE": witness.TUNE}


def holders(node, group):
    return {f"n{replica['node']}"
            for replica in node.status()["cluster_groups"][group]["replicas"]}


@test
def a_new_witness_keeps_the_only_good_copy():
    with cluster.Cluster(3, ONE_GROUP, env=ENV) as murders:
        first, second, third = with_mail(murders)
        corrupt(first)
        corrupt(second)
        first.ctl("node", "set-roles", "n3", "witness")
        witness.await_stored(third, 0)
        first.verify()
        second.verify()
        assert mail_of(first) == MAIL


@test
def a_new_witness_waits_through_restarts():
    with cluster.Cluster(3, ONE_GROUP, env=ENV, sick=True) as murders:
        first, second, third = with_mail(murders)
        corrupt(first)
        corrupt(second)
        for node in first, second:
            node.sick.disk(read_ms=murder.HUNG, below="bodies/0")
        third.stop()
        first.ctl("node", "set-roles", "n3", "witness")
        for end in third.kill, third.stop, second.kill:
            for node in murders.nodes:
                if not node.process:
                    node.start()
            witness.await_status(third, "until the other nodes have read")
            witness.await_status(third, "n1 is reading its message bodies")
            third.sweep()
            assert witness.stored(third) == len(MAIL)
            end()
        for node in first, second:
            node.sick.disk()
        second.start()
        witness.await_stored(third, 0)
        first.verify()
        second.verify()


@test
def a_restarted_witness_has_nothing_read():
    with witness.pair(sick=True) as nodes:
        a, _, w = nodes.nodes
        witness.add_mail(a, [])
        witness.await_stored(w, 0)
        w.stop()
        a.sick.disk(read_ms=murder.HUNG, below="bodies/0")
        w.start()
        witness.await_well(nodes)
        assert witness.deliver(a, murder.noise(99, 30000)) == 250
        w.sweep()
        witness.await_stored(w, 0)
        a.sick.disk()


@test
def three_remaining_replicas_read_before_two_go():
    with cluster.Cluster(5, ONE_GROUP, env=ENV) as murders:
        first = murders[0]
        group = first.user("ann")
        first.ctl("placement", "off")
        first.ctl("group", "set", str(group), "--replicas", "5")
        fill(first, MAIL)
        murders.settle()
        await_repair(murders.nodes)
        for node in murders.nodes[:3]:
            corrupt(node)
        for name in "n4", "n5":
            first.ctl("node", "set-roles", name, "master,frontend")
        until(lambda: holders(first, group) == {"n1", "n2", "n3"},
              first.diagnosis, witness.WAIT_S)
        await_repair(murders.nodes[:3])
        assert mail_of(first) == MAIL


@test
def a_user_does_not_move_away_from_the_only_good_copy():
    with cluster.Cluster(4, ONE_GROUP, env=ENV) as murders:
        first = murders[0]
        source = first.user("ann")
        target = source % 4 + 1
        first.ctl("placement", "off")
        first.ctl("group", "set", str(source), "--replicas", "all")
        fill(first, MAIL)
        murders.settle()
        await_repair(murders.nodes)
        staying = [node for node in murders.nodes
                   if node.name in holders(first, target)]
        for node in staying:
            corrupt(node)
        first.ctl("user", "move", "ann", str(target))
        for node in set(murders.nodes) - set(staying):
            node.sweep()
        await_repair(staying)
        assert mail_of(first) == MAIL


@test
def a_message_that_arrives_again_replaces_a_damaged_copy():
    with murder.Node(settings=ONE_GROUP) as node:
        node.user("ann")
        fill(node, MAIL[:3])
        node.stop()
        corrupt(node)
        node.start(init=False)
        fill(node, MAIL[:3])
        node.stop()
        node.start(init=False)
        assert mail_of(node) == MAIL[:3] * 2
        node.verify()


if __name__ == "__main__":
    test.run()
