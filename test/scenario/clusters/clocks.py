#!/usr/bin/env python3
"""One wrong clock destroys nothing. More cases are in clock_cases.py."""

import os
import time

import cluster
import murder
from murder import ok
from polling import until
from commands.troubles import await_trouble, await_well
from backups.undelete import deleted, fill
from backups.unexpunge import expunge, keep, kept

test = murder.Tests()

SETTINGS = keep("1d") + "mail_groups = 1;"
DAY_S = 86400


def jump(node, days):
    node.sick.clock(days * DAY_S)


def boot(node, days):
    node.stop()
    jump(node, days)
    node.start({"MURDER_TUNE": "expiry_round_ms=100"})


def discard(node, folder):
    """Leaves a deleted folder and an expunged message."""
    ok(fill(node, folder, [1]).delete(folder))
    expunge(fill(node, "INBOX", [2]), "INBOX")


def populate(node):
    until(lambda: os.path.exists(node.data + "/clock"), "the file clock", 120)
    node.user("john")
    discard(node, "A")


def is_today(time_ms):
    return abs(time_ms / 1000 - time.time()) < DAY_S


@test
def a_wrong_clock_among_three_is_outvoted():
    with cluster.Cluster(3, SETTINGS, sick=True) as nodes:
        populate(nodes[0])
        boot(nodes[2], 365)
        trouble = await_trouble(nodes[0], "clock_skew")
        assert trouble["name"] == "n3", trouble
        assert "365 days ahead" in trouble["problem"], trouble
        discard(nodes[2], "B")
        jump(nodes[2], -365)
        until(lambda: nodes[2].status()["clock"]["skew_ms"] < 0, "the jump",
              120)
        discard(nodes[2], "C")
        rows = deleted(nodes[2])
        assert [is_today(row["deleted_ms"]) for row in rows] == [True] * 3
        assert kept(nodes[0]) == 3
        nodes[2].ctl("mailbox", "undelete", "user.john.A")
        jump(nodes[2], 0)
        await_well(nodes[0])


@test
def a_single_node_holds_a_jump_until_it_is_accepted():
    with murder.Node(settings=SETTINGS, sick=True) as node:
        populate(node)
        discard(node, "B")
        for _ in range(2):
            boot(node, 365)
            assert "clock accept" in await_trouble(node, "clock_jump")["remedy"]
        node.ctl("mailbox", "undelete", "user.john.B")
        discard(node, "C")
        assert (len(deleted(node)), kept(node)) == (2, 3)
        node.ctl("clock", "accept")
        boot(node, 365)
        assert node.status()["troubles"] == []
        until(lambda: node.verify()["messages"] == 3, "the purge", 120)
        assert (len(deleted(node)), kept(node)) == (1, 1)


@test
def a_jump_is_noticed_without_the_file():
    with murder.Node(settings=SETTINGS, sick=True) as node:
        populate(node)
        node.stop()
        os.truncate(node.data + "/clock", 0)
        jump(node, 365)
        for _ in range(2):
            node.start()
            await_trouble(node, "clock_jump")
            assert (len(deleted(node)), kept(node)) == (1, 1)
            node.stop()


if __name__ == "__main__":
    test.run()
