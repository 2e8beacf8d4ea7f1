"""All data is the same after an upgrade, at once or node by node under load."""

from contents import assert_goes_on, assert_shows, fill, old_site, view, work
from load import Load
from murder import ok
from rig import (LAST, NEW, assert_replicas_agree, await_level,
                 from_each_release, from_releases, from_the_last_release,
                 three_nodes, upgrade_all, use)


@from_each_release
def the_data_is_the_same_after_a_clean_stop(old):
    with old_site(old) as nodes:
        fill(nodes[0], old)
        work(nodes[1], old, 100)
        before = view(nodes[2], old)
        assert len(before["john", "INBOX"][1]) > 4, before["john", "INBOX"]
        upgrade_all(nodes)
        assert_shows(nodes, old, before)
        assert_goes_on(nodes, old)


def roll(nodes, old, load, build):
    """Gives each node in turn the programs in `build`."""
    level = nodes.status()["feature_level"]
    for i, node in enumerate(nodes):
        load.await_progress()
        before = view(node, old)
        assert nodes.status()["feature_level"] == level
        node.stop()
        load.await_progress()
        use(node, build)
        node.start()
        load.await_progress()
        assert_shows([node], old, before)
        if i < 2 and build == NEW:
            work(node, old, 100 + 20 * i)
            work(nodes[2], old, 110 + 20 * i)
            assert_replicas_agree(nodes)
    await_level(nodes, lambda reached: reached > level)
    load.await_progress()


def roll_under_load(old, *builds):
    with old_site(old) as nodes:
        fill(nodes[0], old)
        Load.add_users(nodes[0])
        with Load(nodes) as load:
            for build in builds:
                roll(nodes, old, load, build)
        load.ledger.deliver_again(nodes[0])
        for node in nodes:
            load.ledger.judge(node)
        assert_replicas_agree(nodes)
        print("#", load.ledger.numbers())


@from_the_last_release
def a_rolling_upgrade_under_load_loses_nothing(old):
    roll_under_load(old, NEW)


@from_releases(lambda level: level == 20)
def an_older_cluster_rolls_through_the_last_release(old):
    assert LAST.make_programs()
    roll_under_load(old, LAST.build, NEW)


@from_releases(lambda level: level == 10)
def a_rename_finds_old_deleted_folders_and_subscriptions(old):
    """The upgrade has to index them."""
    with three_nodes(old.build) as nodes:
        nodes[0].user("u0")
        with nodes[0].imap("u0") as imap:
            ok(imap.create("Old"))
            ok(imap.subscribe("Old"))
            ok(imap.delete("Old"))
        nodes[0].ctl("user", "rename", "u0", "u1")
        upgrade_all(nodes)
        nodes[0].ctl("user", "rename", "u1", "u0")
        nodes[0].ctl("mailbox", "undelete", "user.u0.Old")
        with nodes[1].imap("u0") as imap:
            assert b"Old" in imap.lsub('""', "Old")[1][0]
        assert_replicas_agree(nodes)
        nodes[1].verify()
