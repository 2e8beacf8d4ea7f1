"""Roles, witnesses and the placement of replicas across an upgrade."""

import contextlib
import os
import pathlib
import subprocess

import cluster
import dav_client
import murder
from contents import assert_shows, configure, fill, view, work
from login_client import Client
from polling import throughout, until
from releases import RELEASES
from rig import (NEW, assert_no_damage, assert_replicas_agree, await_level,
                 from_releases, restart, text_file, three_nodes, use)
from samples import Samples
from users_site import deliver

FLOOR = 26  # older clusters cannot run beside this release
WAITS = "the upgrade waits before it makes the roles strict"


def upgrade(nodes):
    """Node by node if the old release allows that."""
    if nodes[0].status().get("feature_level", 0) >= FLOOR:
        for node in nodes:
            node.stop()
            use(node, NEW)
            node.start(init=False)
        return
    for node in nodes:
        node.stop()
        use(node, NEW)
    for node in nodes:
        node.start(init=False)


@contextlib.contextmanager
def old_cluster(old, *roles):
    """n1 with all roles and the user john, and a node for each of `roles`."""
    nodes = cluster.Cluster(1, settings="mail_groups = 1;")
    use(nodes[0], old.build)
    with nodes:
        nodes.user("john")
        for words in roles:
            node = nodes.new_node()
            use(node, old.build)
            nodes.join(node, "--roles", words)
        yield nodes


def admits(node, name="john", password=None):
    client = Client(node)
    reply = client.login(name, password or murder.PASSWORD % name)
    client.close()
    return reply.startswith("OK")


def assert_takes_mail(node):
    """It defers mail until the restarted groups have a leader."""
    node.await_port(node.lmtp_port)
    assert until(lambda: deliver(node, 1, "john"), node.diagnosis, interval=0.5,
                 accept=lambda codes: codes != [451]) == [250]


def roles_of(node):
    return {member["name"]: ",".join(sorted(member["roles"]))
            for member in node.status()["members"]}


def state_of(node):
    status = node.status()
    return ("strict" if status.get("roles_strict")
            else "on" if status.get("roles_enforced") else "off")


def await_strict(nodes):
    for node in nodes:
        until(lambda node=node: state_of(node) == "strict", node.diagnosis,
              cluster.SETTLE_S, interval=0.2)
        assert WAITS not in node.run_ctl("status").stdout


def await_reason(node, text):
    page = until(lambda: node.run_ctl("status").stdout, node.diagnosis,
                 cluster.SETTLE_S, accept=lambda page: text in page,
                 interval=0.2)
    assert WAITS in page and state_of(node) != "strict", page


def assert_stays(node, state):
    """For several rounds of the converter."""
    until(lambda: "members" in node.status(), node.diagnosis)
    for _ in throughout(4):
        assert state_of(node) == state


def warnings_of(node):
    """What `murderd --check` of this release says about roles."""
    done = subprocess.run(
        [os.path.join(NEW, "murderd"), "--config", node.config, "--check"],
        capture_output=True, text=True, timeout=120, check=False)
    # It fails while other nodes run a release below the floor.
    assert not done.returncode or ": upgrade: " in done.stderr, done
    return "".join(line for line in done.stderr.splitlines()
                   if "warning: roles: " in line)


def is_tested(level):
    return level in (4, 10, 20, 26)


@from_releases(is_tested)
def users_log_in_where_they_did_and_roles_become_strict(old):
    with old_cluster(old, "backend", "frontend", "master") as nodes:
        first, backend, front, master = nodes.nodes
        master.stop()
        for key, port in ("imap", master.imap_port), ("imaps",
                                                      master.imaps_port):
            dav_client.configure(master, f'{key} = [ "127.0.0.1:{port}" ];', "")
        master.start(init=False)
        assert admits(backend) == (old.level == 4)
        front.stop()  # for a checkpoint
        front.start()
        assert ("to a master" in warnings_of(front)) == (old.level < 22)
        assert not warnings_of(master)
        roles = roles_of(first)
        if old.level == 4:
            roles["n2"] = "backend,frontend"
        upgrade(nodes)
        await_strict(nodes)
        assert roles_of(first) == roles
        for node in nodes:
            assert_takes_mail(node)
        assert admits(first) and admits(front)
        assert admits(backend) == (old.level == 4)
        assert "use a master" in front.run_ctl("token", "create", "n9").stderr
        master.ctl("token", "create", "n9")
        restart(front, NEW)
        assert not warnings_of(front)

        first.ctl("node", "enforce-roles", "off")
        for node in nodes:
            node.kill()
            node.start(init=False)
        until(lambda: first.try_ctl("user", "list")[0] == 0, first.diagnosis)
        assert_stays(first, "off")
        assert roles_of(first) == roles


@from_releases(lambda level: level == 4)
def a_node_with_other_settings_becomes_no_frontend(old):
    """It could outvote the frontends. Meanwhile it is down, and n1 crashes."""
    with old_cluster(old, "backend", "backend") as nodes:
        first, odd, usual = nodes.nodes
        setting = 'stale_max = "7m"; '
        dav_client.configure(odd, "login = { ", "login = { " + setting)
        upgrade(nodes)
        await_reason(first, "n2 would refuse users")
        assert admits(usual) and state_of(first) == "off"
        odd.stop()
        restart(first, NEW, murder.Node.kill)
        await_reason(first, "n2 has not reported its listeners")
        dav_client.configure(odd, setting, "")
        odd.start()
        await_strict(nodes)
        assert all(admits(node) for node in nodes)


@from_releases(lambda level: level == 20)
def a_witness_that_takes_mail_delays_strict_roles(old):
    with old_cluster(old, "master,backend,frontend", "witness") as nodes:
        first, _, witness = nodes.nodes
        await_well(nodes)
        restart(witness, old.build)  # for a checkpoint
        assert "nor makes backups" in warnings_of(witness)
        upgrade(nodes)
        await_reason(witness, "n3 is a witness, so its listener for LMTP")
        assert_takes_mail(witness)
        witness.stop()
        dav_client.configure(
            witness, f'lmtp = [ "127.0.0.1:{witness.lmtp_port}" ];', "")
        witness.start()
        await_strict(nodes)
        assert roles_of(first)["n3"] == "witness"


@from_releases(lambda level: level == 20)
def an_administrator_keeps_the_password_of_a_backend(old):
    with old_cluster(old) as nodes, murder.Node() as backend:
        node = nodes[0]
        backend.ctl("user", "add", "root", stdin="there\n")
        node.ctl("backend", "add", "old", "--tls", "none",
                 "--imap", f"127.0.0.1:{backend.imap_port}")
        with text_file("user.root\t1 old!default root\tlr\t\n") as rows:
            node.ctl("mupdate", "import", rows)
        node.ctl("user", "add", "root", "--no-mailbox", stdin="here\n")
        node.ctl("user", "set", "root", "--admin")
        assert admits(node, "root", "there")
        upgrade(nodes)
        await_reason(node, "root is a privileged user")
        assert admits(node, "root", "there")
        node.ctl("user", "set", "root", "--backend", "old", "--yes")
        await_strict(nodes)
        assert admits(node, "root", "there")


@from_releases(lambda level: level in (20, 26))
def an_earlier_choice_of_weaker_roles_lasts(old):
    for states in [["off"], ["off", "on"]][:1 + (old.level >= 22)]:
        with old_cluster(old) as nodes:
            for state in states:
                nodes[0].ctl("node", "enforce-roles", state)
            upgrade(nodes)
            nodes[0].await_log("the roles stay as")
            assert_stays(nodes[0], states[-1])


@from_releases(lambda level: level == 4)
def a_held_cluster_keeps_its_roles_and_goes_back(old):
    floor = next(one for one in RELEASES if one.level == FLOOR)
    assert floor.make_programs()
    for choice in None, "off":
        with old_cluster(old) as nodes:
            node = nodes[0]
            node.ctl("node", "set", "n1", "--roles", "master,backend")
            restart(node, floor.build)
            await_level(nodes, lambda level: level == FLOOR)
            node.ctl("upgrade", "hold")
            for build in NEW, floor.build, NEW:
                restart(node, build)
                assert_stays(node, "off")
                assert roles_of(node) == {"n1": "backend,master"}
                if choice:
                    node.ctl("node", "enforce-roles", choice)
            node.ctl("upgrade", "finish")
            if choice:
                assert_stays(node, choice)
            else:
                await_strict(nodes)
            assert admits(node)


@from_releases(lambda level: level in (10, 20, 26))
def a_restored_site_is_strict(old):
    with old_cluster(old) as nodes, murder.Node() as new:
        backup = nodes[0].folder + "/backup"
        nodes[0].ctl("node", "enforce-roles", "off")
        nodes[0].ctl("backup", backup)
        new.ctl("restore", backup)
        assert state_of(new) == "strict" and admits(new)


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
            node.env["MURDER_TUNE"] = "placement_quiet_ms=0"
        upgrade(nodes)
        await_level(nodes, lambda level: level > FLOOR)
        nodes.settle()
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
        upgrade(nodes)
        await_level(nodes, lambda level: level > FLOOR)
        nodes.settle()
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


@from_releases(lambda level: level >= FLOOR)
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
