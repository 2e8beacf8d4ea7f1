"""The way back is open while the level is held, and closed afterwards."""

import re

import level_10
import murder
from contents import (assert_restores, assert_shows, backed_up, fill, old_site,
                      one_node, view, work)
from polling import until
from rig import (NEW, assert_no_damage, assert_replicas_agree, await_level,
                 from_each_release, from_the_last_release, restart,
                 start_in_vain, switch, use)
from samples import Samples


def assert_versions(node, nodes):
    wanted = [each.status()["version"] for each in nodes]

    def versions_known():
        members = node.status()["members"]
        return [member.get("version") for member in members] == wanted

    until(versions_known, "the versions %s" % wanted, 120)


@from_the_last_release
def a_held_cluster_goes_back_and_later_finishes(old):
    with old_site(old) as nodes:
        fill(nodes[0], old)
        switch(nodes, nodes[2], NEW)
        assert nodes[2].ctl("upgrade", "hold")["feature_level"] == old.level
        assert_versions(nodes[2], nodes)
        for turn, build in enumerate((NEW, old.build, NEW), 1):
            before = view(nodes[0], old)
            for node, end in zip(nodes, (murder.Node.stop, murder.Node.kill,
                                         murder.Node.stop), strict=True):
                switch(nodes, node, build, end)
                if node is nodes[0] and build != NEW:
                    assert_versions(nodes[2], nodes)
            assert_shows(nodes, old, before)
            work(nodes[1], old, 100 * turn)
            nodes[0].sweep()
            assert_replicas_agree(nodes)
            assert nodes.status()["feature_level"] == old.level
        before = view(nodes[0], old)
        assert nodes[1].ctl("upgrade", "finish")["feature_level"] > old.level
        assert_shows(nodes, old, before)
        assert_replicas_agree(nodes)


@from_the_last_release
def a_single_node_is_held_through_its_old_daemon(old):
    with one_node(old) as node:
        backup = node.folder + "/backup"
        fill(node, old)
        use(node, old.build, ctl=NEW)
        assert node.ctl("upgrade", "hold")["feature_level"] == old.level
        assert node.try_ctl("user", "list", "--on-hold")[0] == 3, "ignored"
        for turn, end in enumerate((murder.Node.kill, murder.Node.stop), 1):
            for build in (NEW, old.build):
                before = view(node, old)
                restart(node, build, end)
                assert_shows([node], old, before)
                assert_no_damage([node])
                if build == NEW:
                    work(node, old, 100 * turn)
                    node.ctl("backup", backup)
                assert node.status()["feature_level"] == old.level
        # The new release has written this backup.
        assert_restores(old.build, backup, old, backed_up(node, old))
        restart(node, NEW)
        assert node.ctl("upgrade", "finish")["feature_level"] > old.level
        level_10.assert_kept_mail_returns(node)


@from_each_release
def a_late_downgrade_is_refused_and_loses_nothing(old):
    node = murder.Node()
    use(node, old.build)
    with node:
        samples = Samples(node)
        samples.write(node)
        node.stop()
        use(node, NEW)
        node.start()
        await_level([node], lambda level: level > old.level)
        for end in (murder.Node.stop, murder.Node.kill):
            samples.write(node)
            end(node)
            refused = start_in_vain(node, old)
            # From level 10 it may open the files, and stop with status 0.
            assert refused.returncode >= (old.level < 10), refused
            assert re.search("unknown version|level", refused.stderr), refused
            node.start()
            samples.assert_whole([node])
            node.verify()
