"""A cluster below the floor waits, and its old programs are kept apart."""

import hashlib
import pathlib
import subprocess

import cluster
import murder
import perimeter
from polling import throughout, until
from rig import (FLOOR, LAST, NEW, assert_no_damage, assert_replicas_agree,
                 assert_waits, await_service, from_below_the_floor,
                 from_releases, start_new, switch, three_nodes)
from samples import Samples

ADVICE = "Stop murderd on all nodes"


def files_of(node):
    """The name and the content of everything in its data directory, but a
    socket that a killed daemon has left."""
    return {path: path.is_file() and hashlib.sha256(path.read_bytes()).digest()
            for path in pathlib.Path(node.data).rglob("*")
            if not path.is_socket()}


def refusal(node, *options):
    done = subprocess.run([NEW + "/murderd", "--config", node.config, *options],
                          capture_output=True, text=True, timeout=120,
                          check=False)
    assert done.returncode == 1, done
    return done.stdout + done.stderr


def assert_refuses_to_start(node):
    before = files_of(node)
    for options in (["--check"], []):
        assert ADVICE in refusal(node, *options)
        changed = files_of(node).items() ^ before.items()
        assert not changed, (options, changed)


@from_below_the_floor
def old_and_new_programs_do_not_mix(old):
    with three_nodes(old.build) as nodes:
        first, second, late = nodes
        samples = Samples(first)
        # One new program beside two old ones.
        assert ADVICE in refusal(first, "--check")
        for end in (murder.Node.stop, murder.Node.kill):
            samples.write(first)
            end(first)
            assert_refuses_to_start(first)
            samples.write(second)
            first.start()
            nodes.settle()
        samples.assert_whole([first])
        # One old program beside two new ones.
        for node in nodes:
            node.stop()
        start_new([first, second])
        assert_waits(first, "murderctl node remove " + late.name)
        late.start(init=False)
        for _ in throughout(5):
            for node in (first, second):
                members = node.status()["members"]
                assert "heard_ms" not in members[2], members
            assert not any(group["leader"] for group in late.status()["groups"])
        assert_waits(second)
        late.stop()
        start_new([late])
        await_service(nodes)
        samples.assert_whole(nodes)
        assert_no_damage(nodes)
        assert_replicas_agree(nodes)


def finish(node, level):
    assert_waits(node, "murderctl upgrade finish")
    assert node.status()["feature_level"] == level
    until(lambda: all("heard_ms" in member
                      for member in node.status()["members"]),
          node.diagnosis, cluster.SETTLE_S)
    assert node.ctl("upgrade", "finish")["feature_level"] >= FLOOR


@from_releases(lambda level: level == 10)
def a_held_cluster_waits_until_the_upgrade_is_finished(old):
    assert LAST.make_programs()
    with three_nodes(old.build, ctl=LAST.build) as nodes:
        samples = Samples(nodes[0])
        samples.write(nodes[0])
        nodes[0].ctl("upgrade", "hold")
        for node in nodes:
            node.kill()
        port = perimeter.listen(nodes[0], "monitor")
        start_new(nodes)
        for node in nodes:
            assert_waits(node, "murderctl upgrade finish")
        perimeter.await_readiness(port, "starting: the node waits for the end")
        finish(nodes[1], old.level)
        perimeter.await_readiness(port, "ready")
        await_service(nodes)
        samples.assert_whole(nodes)
        assert_replicas_agree(nodes)


@from_releases(lambda level: level == 20)
def a_new_node_waits_beside_the_last_release_while_that_is_held(old):
    assert LAST.make_programs()
    with three_nodes(old.build) as nodes:
        samples = Samples(nodes[0])
        nodes[0].ctl("upgrade", "hold")
        for node in nodes:
            switch(nodes, node, LAST.build)
        samples.write(nodes[0])
        assert "murderctl upgrade finish" in refusal(nodes[0], "--check")
        nodes[0].stop()
        start_new(nodes[:1])
        samples.write(nodes[1])
        finish(nodes[0], old.level)
        assert nodes[0].await_port(nodes[0].imap_port)
        nodes.settle()
        samples.write(nodes[0])
        samples.assert_whole(nodes)
        assert_replicas_agree(nodes)


@from_releases(lambda level: level == 20)
def status_leads_through_a_hold_and_a_lost_member(old):
    with three_nodes(old.build) as nodes:
        lost, *left = nodes
        samples = Samples(lost)
        lost.ctl("upgrade", "hold")
        samples.write(lost)
        nodes.settle()
        for node in nodes:
            node.kill()
        start_new(left)
        assert_waits(left[0], "murderctl node remove " + lost.name)
        left[0].ctl("node", "remove", lost.name)
        finish(left[0], old.level)
        await_service(nodes)
        samples.assert_whole(left)
        assert_replicas_agree(nodes)


def lose_the_only_replica(nodes):
    """Stops all nodes. Returns the one that alone has group 3, and the rest."""
    nodes[0].ctl("group", "set", "3", "--replicas", "1")
    until(lambda: len(nodes.status()["cluster_groups"][3]["replicas"]) == 1,
          nodes[0].diagnosis, cluster.SETTLE_S)
    nodes.settle()
    lost = nodes.leader(3)
    for node in nodes:
        node.kill()
    return lost, [node for node in nodes if node is not lost]


def removal_of(lost, node):
    """The first reply that is not about an election."""
    return until(lambda: node.run_ctl("node", "remove", lost.name).stderr,
                 node.diagnosis, cluster.SETTLE_S,
                 accept=lambda text: "only" in text)


def assert_dissolves(nodes, lost):
    node = nodes.living()[0]
    assert "is removed, but" in removal_of(lost, node)
    await_service(nodes)
    assert {node.user(name) for name in "abcd"} == {1, 2}
    assert_replicas_agree(nodes)


@from_releases(lambda level: level == 20)
def a_vacant_group_goes_with_its_lost_member(old):
    with three_nodes(old.build) as nodes:
        lost, left = lose_the_only_replica(nodes)
        start_new(left)
        assert_waits(left[0], "murderctl upgrade finish")
        assert_dissolves(nodes, lost)


@from_releases(lambda level: level == 20)
def the_wait_ends_without_a_member_that_has_the_only_replica(old):
    with three_nodes(old.build) as nodes:
        homes = {nodes[0].user(name): name for name in ("ann", "bob", "eve")}
        with nodes[0].imap(homes[3]) as imap:
            murder.ok(imap.append("INBOX", None, None, murder.message(1)))
        absent, left = lose_the_only_replica(nodes)
        start_new(left)
        assert "only %s has the mail" % absent.name in removal_of(absent,
                                                                  left[0])
        assert_waits(left[0], "murderctl upgrade finish")
        assert left[0].ctl("upgrade", "finish")["feature_level"] == FLOOR
        for node in left:
            assert node.await_port(node.imap_port)
            with node.imap(homes[1]) as imap:
                murder.ok(imap.append("INBOX", None, None, murder.message(2)))
        start_new([absent])
        await_service(nodes)
        with left[0].imap(homes[3]) as imap:
            assert imap.select("INBOX") == ("OK", [b"1"])
        absent.verify()
