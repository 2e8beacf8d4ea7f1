#!/usr/bin/env python3
"""Starts after clean stops and after kill -9, mixed."""

import pathlib
import random
import re

import cluster
import murder
from murder import message, ok

test = murder.Tests()


@test
def many_restarts():
    with murder.Node() as node:
        node.user("john")
        seed = random.randrange(1 << 32)
        choice = random.Random(seed)
        for i in range(6):
            imap = node.imap("john")
            ok(imap.append("INBOX", None, None, message(i)))
            if choice.random() < 0.5:
                node.kill()
            else:
                imap.logout()
                node.stop()
            node.start()
        imap = node.imap("john")
        assert ok(imap.select("INBOX")) == [b"6"], seed
        imap.logout()
        assert node.ctl("status")["starts"] == 7
        node.verify()


@test
def a_new_leader_does_not_plan_on_tables_of_before_the_crash():
    """Those lack groups and voters, which it would create or demote."""
    with cluster.Cluster(3, shim=True) as nodes:
        for node in nodes.nodes:
            node.kill()
            pathlib.Path(node.log).write_text("")
        for node in nodes.nodes[:2]:  # the first commit takes long
            node.start({"MURDER_SHIM_SYNC": "100ms"}, init=False)
        for node in nodes.living():
            node.await_log("mupdate: accepting connections")
        nodes.user("john")
        for node in nodes.living():
            steps = re.findall(r"planner: (?:GROUP|RAFT|RECORD)_.*",
                               pathlib.Path(node.log).read_text())
            assert not steps, steps
            node.kill()


test.run()
