"""Nodes that run the programs of one release or another, and checks of them."""

import contextlib
import functools
import os
import re
import socket
import subprocess
import tempfile

import cluster
import murder
from polling import until
from releases import RELEASES

NEW = murder.BUILD
LAST = RELEASES[-1]
FLOOR = 26  # no node serves while its cluster is below this level
DAMAGE = re.compile(r"damaged|corrupt|parked|rebuil|later release", re.I)
# Old releases know these commands only, or also, by the second name.
FORMER = {
    **{("node", verb): (verb,) for verb in (
        "drain", "undrain", "replace", "remove", "promote", "demote",
        "enforce-roles")},
    **{("message", verb): (verb,) for verb in (
        "search", "fetch", "move", "expunge", "unexpunge", "expire")},
    ("session", "list"): ("sessions",), ("session", "kick"): ("kick",),
    ("mailbox", "release"): ("mailbox", "restore")}
CASES = []  # (part, release, function)


def from_releases(wanted):
    """A test for each release with a wanted level."""
    def add(function):
        for old in RELEASES:
            case = functools.partial(function, old)
            case.__name__ = "%s_from_level_%d" % (function.__name__, old.level)
            if wanted(old.level):
                part = function.__module__.removeprefix("part_")
                CASES.append((part, old, case))
    return add


from_each_release = from_releases(lambda level: True)
from_below_the_floor = from_releases(lambda level: level < FLOOR)
from_the_last_release = from_releases(lambda level: level == LAST.level)


def use(node, daemon, ctl=None):
    """From now on the node runs the programs of these build folders."""
    def run_ctl(*words, stdin=""):
        build, at = ctl or daemon, int(words[0] == "--json")
        if former := FORMER.get(words[at:at + 2]):
            build = daemon  # the request has another name too
            if daemon != NEW:
                words = (*words[:at], *former, *words[at + 2:])
        return subprocess.run(
            [os.path.join(build, "murderctl"), "--socket",
             os.path.join(node.data, "admin.sock"), *words],
            input=stdin, capture_output=True, text=True, timeout=120)

    node.program = [os.path.join(daemon, "murderd")]
    node.run_ctl = run_ctl


def three_nodes(daemon, ctl=None, settings=""):
    nodes = cluster.Cluster(3, settings="mail_groups = 1;" + settings)
    for node in nodes:
        use(node, daemon, ctl)
    return nodes


def restart(node, build, end=murder.Node.stop):
    end(node)
    use(node, build)
    node.start()


def switch(nodes, node, build, end=murder.Node.stop):
    restart(node, build, end)
    nodes.settle()


def start_new(nodes, env=None):
    """Starts this release on stopped nodes, which need not serve yet."""
    for node in nodes:
        use(node, NEW)
        node.start(env, init=False)


def await_service(nodes):
    """Until the cluster and its groups have the level of this release."""
    for node in nodes.living():
        until(node.status, node.diagnosis, cluster.SETTLE_S, interval=0.2,
              accept=lambda status: status.get("feature_level", 0) > LAST.level)
        assert node.await_port(node.imap_port), node.log_text()
        assert not node.status().get("awaits_upgrade"), node.name
    nodes.settle()


def upgrade_all(nodes, end=murder.Node.stop, env=None):
    """The upgrade that works from every release: all nodes at once."""
    for node in nodes:
        end(node)
    start_new(nodes, env)
    await_service(nodes)


def assert_waits(node, command=""):
    """It serves no client, and its status names the command that helps."""
    until(lambda: node.run_ctl("status").stdout, node.diagnosis,
          cluster.SETTLE_S, accept=lambda page: command in page, interval=0.2)
    status = node.status()
    assert status["awaits_upgrade"] is True, status
    assert status["health"]["state"] != "well", status["health"]
    for port in (node.imap_port, node.imaps_port, node.lmtp_port,
                 node.mupdate_port):
        with socket.socket() as client:
            assert client.connect_ex(("127.0.0.1", port)), port
    failed, answer = node.try_ctl("user", "add", "early", stdin="secret\n")
    assert failed == 1 and "upgrade" in answer["text"], answer


def start_in_vain(node, old):
    """The ended process of a release that must refuse the node's data."""
    return subprocess.run(
        [os.path.join(old.build, "murderd"), "--config", node.config],
        capture_output=True, text=True, timeout=120, check=False)


@contextlib.contextmanager
def text_file(text):
    with tempfile.NamedTemporaryFile("w") as file:
        file.write(text)
        file.flush()
        yield file.name


def await_level(nodes, reached):
    def all_reached():
        return all(reached(node.ctl("status").get("feature_level", 0))
                   for node in nodes)

    until(all_reached, lambda: nodes.status()["feature_level"],
          cluster.SETTLE_S, interval=0.2)


def assert_replicas_agree(nodes):
    """Every release has made the same rows of the same log: by a new scrub."""
    def replicas():
        return [(group["group"], replica)
                for group in nodes.status()["cluster_groups"]
                for replica in group["replicas"]]

    before = {group: replica.get("scrub_index", 0)
              for group, replica in replicas()}
    nodes.living()[0].ctl("scrub")

    def all_good():
        return all(replica.get("state") == "good"
                   and replica["scrub_index"] > before[group]
                   for group, replica in replicas())

    until(all_good, replicas, cluster.SETTLE_S, interval=0.2)
    for node in nodes:
        with open(node.log, errors="replace") as log:
            assert "parked" not in log.read(), node.name


def assert_no_damage(nodes):
    """A node would hide an unreadable body by fetching it from a peer."""
    for node in nodes:
        with open(node.log, errors="replace") as log:
            lines = list(filter(DAMAGE.search, log))
        assert not lines, (node.name, lines)
        assert node.status()["bodies"]["damaged"] == 0, node.name
        node.verify()
