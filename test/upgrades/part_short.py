"""The upgrades that CI runs: from the last release, and from the first."""

import level_20
import murder
from backup_site import key_option
from contents import (assert_restores, assert_shows, backed_up, fill, old_site,
                      view, work)
from crashed_site import crashed_site
from rig import (NEW, assert_replicas_agree, from_releases,
                 from_the_last_release, start_new, switch)


@from_the_last_release
def a_cluster_is_upgraded_goes_back_and_finishes(old):
    with old_site(old) as nodes:
        backup = nodes[0].folder + "/backup"
        key = key_option(nodes[0])
        fill(nodes[0], old)
        nodes[0].ctl("backup", backup, *key)
        assert_restores(NEW, backup, old, backed_up(nodes[0], old), *key)
        nodes[0].ctl("upgrade", "hold")
        switch(nodes, nodes[0], NEW, murder.Node.kill)
        switch(nodes, nodes[1], NEW)
        work(nodes[0], old, 100)
        assert_replicas_agree(nodes)
        before = view(nodes[2], old)
        switch(nodes, nodes[2], NEW)
        switch(nodes, nodes[0], old.build)
        assert_shows(nodes[:1], old, before)
        switch(nodes, nodes[0], NEW)
        assert nodes[1].ctl("upgrade", "finish")["feature_level"] > old.level
        assert_shows(nodes[2:], old, before)
        level_20.work(nodes[2], 200)
        level_20.view_ids(nodes[0])
        assert_replicas_agree(nodes)


@from_releases(lambda level: level == 4)
def a_crashed_cluster_is_upgraded_at_once(old):
    with crashed_site(old) as site:
        start_new(site.nodes)
        site.assert_whole()
