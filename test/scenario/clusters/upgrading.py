#!/usr/bin/env python3
"""Another release, one node after the other, while mail comes in.

The earlier release is this one: it only says that it cannot all of it.
"""

import sys

import cluster
import murder
from murder import message, ok
from polling import until

test = murder.Tests()

EARLIER = {"MURDER_TUNE": "feature_level=26"}
LATER = {"MURDER_TUNE": "feature_level=27"}


def await_level(nodes, level):
    until(lambda: nodes.status()["feature_level"] == level,
          lambda: nodes.status()["feature_level"], 30)


@test
def the_cluster_can_more_when_all_nodes_can():
    with cluster.Cluster(3, env=EARLIER) as nodes:
        nodes.user("john")
        sent = 0
        for node in nodes:
            assert nodes.status()["feature_level"] == 26
            node.stop()
            imap = nodes.living()[0].imap("john")
            for _ in range(10):
                ok(imap.append("INBOX", None, None, message(sent)))
                sent += 1
            imap.logout()
            node.start(env=LATER)
            nodes.settle()
        await_level(nodes, 27)
        for node in nodes:
            imap = node.imap("john")
            assert ok(imap.select("INBOX")) == [b"%d" % sent]
            imap.logout()

        # there is no way back: the old one would not know what it is told
        old = nodes[1]
        old.stop()
        old.try_start(env=EARLIER)
        old.await_log("this release is too old")
        assert old.process.wait(30) == 1
        old.process = None
        old.start(env=LATER)
        nodes.settle()


if not murder.has_faults():
    print("needs a build with faults")
    sys.exit(77)
if __name__ == "__main__":
    test.run()
