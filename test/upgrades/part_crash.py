"""A crashed cluster is upgraded: as it is, with further kills, and without one
of its members. crashed_site.py describes the crash."""

import pathlib
import re

import cluster
import murder
from crashed_site import crashed_site, groups_of
from polling import until
from rig import (FLOOR, LAST, NEW, assert_waits, from_each_release, start_new,
                 use)


def kill_when(nodes, condition, **env):
    """Starts the nodes, and kills them all as soon as the condition holds."""
    for node in nodes:
        use(node, NEW)
        node.try_start(env, init=False)
    until(lambda: any(map(condition, nodes)), nodes[0].diagnosis,
          cluster.SETTLE_S, interval=0.01)
    for node in nodes:
        node.kill()
        # Three of these kills at one log index would park the replica.
        for name in "applying", "draining":
            for path in pathlib.Path(node.data).rglob(name):
                path.unlink()


def has_ended(node):
    return node.process.poll() is not None


def has_replayed(node):
    group = groups_of(node)[1]
    return group["leader"] and group["applied_index"] == group["last_index"]


def has_risen(node):
    return node.status().get("feature_level", 0) > LAST.level


def has_raised_a_group(node):
    return re.search(r"group [1-9]: raising the feature level completed",
                     node.log_text())


def upgrade_with_kills(site):
    """Two nodes have a majority, but the level rises only with all three."""
    pair = [site.ahead[0], site.lagging]
    kill_when(pair[:1], murder.Node.status)
    if murder.has_faults():
        for point in ("apply_before_commit:1", "apply_after_commit:2",
                      "proposed:1"):
            kill_when(pair, has_ended, MURDER_CRASH_AT=point)
    kill_when(pair, has_replayed)
    # The directory has the new level, and no mail group yet.
    kill_when(site.nodes, has_risen, MURDER_MUTANT="groups_stay_old")
    kill_when(site.nodes, has_raised_a_group)
    start_new(site.nodes)


def upgrade_without_a_member(site):
    """The lagging node has to catch up with the only other one."""
    lost, left = site.ahead
    start_new([left, site.lagging])
    if site.old.level < FLOOR:
        for node in site.nodes.living():
            assert_waits(node, "murderctl node remove " + lost.name)
    else:
        until(lambda: site.nodes.leader(0), left.diagnosis, cluster.SETTLE_S)
    left.ctl("node", "remove", lost.name)


@from_each_release
def nothing_is_lost_after_a_crash(old):
    with crashed_site(old) as site:
        site.save()
        start_new(site.nodes)
        site.assert_whole()
        for upgrade in (upgrade_with_kills, upgrade_without_a_member):
            print("#", upgrade.__name__, flush=True)
            site.rewind()
            upgrade(site)
            site.assert_whole()
