#!/usr/bin/env python3
"""murderctl upgrade hold and finish, and the versions in status.

The old release is this build at a lower level. test/upgrade has the real one.
"""

import re
import signal
import subprocess
import sys

import backup_site
import cluster
import murder
from polling import until
from terminal import is_guarded

test = murder.Tests()
OLD_LEVEL = 26
OLD = {"MURDER_TUNE": "feature_level=%d" % OLD_LEVEL}
NEW = {"MURDER_TUNE": ""}


def state(answer):
    return answer["feature_level"], answer["upgrade_held"]


def version_of(node):
    version = node.ctl_text("--version").split()[1]
    return version, int(version.split(".")[1])


def restart(node, env):
    node.kill()
    node.start(env=env)


def assert_finish_refused(node, reason):
    status, answer = node.try_ctl("upgrade", "finish")
    assert status == 1 and reason in answer["text"], answer
    assert state(node.status()) == (OLD_LEVEL, True)


@test
def the_hold_outlasts_restarts_and_joins():
    with cluster.Cluster(2, "mail_groups = 1;", env=OLD) as nodes:
        version, level = version_of(nodes[0])
        restart(nodes[1], NEW)
        nodes.settle()
        assert state(nodes[1].ctl("upgrade", "hold")) == (OLD_LEVEL, True)
        assert_finish_refused(nodes[1], "n1 runs an older release")
        restart(nodes[0], NEW)
        nodes.options["env"] = NEW
        nodes.join(nodes.new_node())
        nodes.settle()

        def versions_known():
            found = [(member.get("version"), member.get("feature_level"))
                     for member in nodes[2].status()["members"]]
            return found == [(version, level)] * 3

        until(versions_known, "all versions", 120)
        page = nodes[2].ctl_text("status")
        assert len(re.findall(r"^\d .* %s$" % version, page, re.M)) == 3, page
        assert "feature level is held at %d" % OLD_LEVEL in page, page

        leader = until(lambda: nodes.leader(0), "a leader", 120)
        leader.kill()
        other = nodes.living()[0]

        def one_unreachable():
            return not all(
                member["reachable"] for member in other.status()["members"])

        until(one_unreachable, "its silence", 120)
        assert_finish_refused(other, leader.name + " is unreachable")
        leader.start(env=NEW)
        nodes.settle()
        for _ in range(2):
            assert state(other.ctl("upgrade", "finish")) == (level, False)
        assert "is held" not in other.ctl_text("status")


@test
def a_single_node_goes_back_and_its_backup_holds_nothing():
    with murder.Node(env=OLD) as node, backup_site.directory() as path:
        backup = str(path)
        _, level = version_of(node)
        node.ctl("upgrade", "hold")
        for name, env in (("ann", NEW), ("bob", OLD), ("eve", NEW)):
            restart(node, env)
            node.user(name)
            assert state(node.status()) == (OLD_LEVEL, True)
        node.ctl("backup", backup)
        is_guarded(node, "from %d to %d" % (OLD_LEVEL, level), "upgrade",
                   "finish")
        assert state(node.status()) == (OLD_LEVEL, True)
        assert state(node.ctl("upgrade", "finish")) == (level, False)
        with murder.Node() as other:
            other.ctl("restore", backup)
            assert state(other.status()) == (level, False)


@test
def the_check_fails_if_the_daemon_does_not_tell_the_level():
    with murder.Node() as node:
        node.process.send_signal(signal.SIGSTOP)
        done = subprocess.run(
            [*node.program, "--config", node.config, "--check"],
            capture_output=True, text=True, check=False)
        node.process.send_signal(signal.SIGCONT)
        assert done.returncode == 1 and "does not answer" in done.stderr, done


if not murder.has_faults():
    print("needs a build with faults")
    sys.exit(77)
test.run()
