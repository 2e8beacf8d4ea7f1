"""Witnesses and the placement of replicas across an upgrade."""

import os
import pathlib

import cluster
import level_20
import murder
from contents import assert_shows, configure, fill, view, work
from polling import until
from rig import (NEW, assert_no_damage, assert_replicas_agree, await_level,
                 from_releases, restart, switch, three_nodes, use)
from samples import Samples


@from_releases(lambda level: level == 10)
def an_upgraded_cluster_moves_replicas_only_on_request(old):
    nodes = cluster.Cluster(4, settings="mail_groups = 1;")
    for node in nodes:
        use(node, old.build)
    with nodes:
        first = nodes[0]
        for name, zone in (("n3", "b"), ("n4", "c")):
            first.ctl("node", "set", name, "--zone", zone)
        for node in nodes:
            node.stop()
            use(node, NEW)
            node.start(env={"MURDER_TUNE": "placement_quiet_ms=0"})
            nodes.settle()
            if node is first:
                assert first.ctl("rebalance")["users_only"]
                assert first.try_ctl("placement", "on")[0] != 0
        until(lambda: first.status()["placement"]["state"] == "held",
              first.diagnosis)
        assert "run `murderctl rebalance`" in first.ctl_text("status")
        assert not any("placement: group" in node.log_text() for node in nodes)
        first.ctl("rebalance")
        until(lambda: "any one zone" in first.ctl_text("status"),
              first.diagnosis)
        assert not first.status()["placement"]["automatic"]

        def retired():
            return [path for node in nodes
                    for path in pathlib.Path(node.data).glob("quarantine/g*")]

        for path in until(retired, first.diagnosis):
            assert "moved" not in os.listdir(path), "it would be deleted"


@from_releases(lambda level: level >= 10)
def a_node_becomes_a_witness_after_the_upgrade(old):
    with three_nodes(old.build) as nodes:
        samples = Samples(nodes[0])
        samples.write(nodes[0])
        nodes.settle()
        for node in nodes:
            switch(nodes, node, NEW)
        await_level(nodes, lambda level: level > old.level)
        nodes[0].ctl("node", "set-roles", "n3", "witness")
        until(lambda: nodes[2].status()["bodies"]["bodies"] == 0,
              nodes[2].diagnosis, 2 * cluster.SETTLE_S, interval=0.5)
        samples.assert_whole(nodes[:2])


def await_leading(node):
    """Until it leads every group, so has each entry that was committed."""
    def leads():
        status = node.status()
        groups = status.get("cluster_groups")
        return groups and all(row["leader"] == status["node"] for row in groups)

    until(leads, node.diagnosis, 2 * cluster.SETTLE_S, interval=0.2)


def await_well(nodes):
    until(lambda: nodes.status()["health"], nodes[0].diagnosis,
          2 * cluster.SETTLE_S, interval=0.2,
          accept=lambda health: (health["state"], health["may_fail"])
          == ("well", 1))


@from_releases(lambda level: level >= level_20.LEVEL)
def a_pair_with_a_witness_is_upgraded_and_goes_back(old):
    nodes = cluster.Cluster(2, settings="mail_groups = 1;")
    for node in nodes:
        use(configure(node, old), old.build)
    with nodes:
        first, second = servers = list(nodes)
        witness = nodes.new_node()
        use(witness, old.build)
        nodes.join(witness, "--roles", "witness")
        await_well(nodes)
        fill(first, old)
        samples = Samples(first)
        first.ctl("upgrade", "hold")
        for turn, build in enumerate((NEW, old.build, NEW), 1):
            before = view(first, old)
            # The witness changes its release while it has the only other copy
            # of some mail, and is then the only source of that mail.
            second.stop()
            samples.write(first)
            restart(witness, build, murder.Node.kill)
            await_leading(first)  # there was no majority
            samples.write(first)
            first.stop()
            use(second, build)
            second.start()
            await_leading(second)
            samples.assert_whole([second])
            use(first, build)
            first.start()
            await_well(nodes)
            assert_shows(servers, old, before)
            work(second, old, 100 * turn)
            assert nodes.status()["feature_level"] == old.level
        before = view(first, old)
        assert first.ctl("upgrade", "finish")["feature_level"] > old.level
        assert_shows(servers, old, before)
        samples.assert_whole(servers)
        until(lambda: witness.status()["bodies"]["bodies"] == 0,
              witness.diagnosis, 2 * cluster.SETTLE_S, interval=0.5)
        assert_replicas_agree(nodes)
        assert_no_damage(servers)
