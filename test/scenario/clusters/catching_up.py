#!/usr/bin/env python3
"""A replica that was away fetches the bodies of the commands that it missed."""

import cluster
import murder
from imap_client import Imap, literal
from murder import message, noise

test = murder.Tests()


@test
def the_new_body_of_a_replace_reaches_every_replica():
    text = noise(1, 100000)
    with cluster.Cluster(3, settings="mail_groups = 1;") as nodes:
        nodes.user("jane")
        jane = Imap(nodes[0].imap_port, "jane")
        jane.append("INBOX", message(0))
        jane.ok("SELECT INBOX")
        nodes[2].stop()
        jane.ok(b"UID REPLACE 1 INBOX " + literal(text))
        nodes[2].start(init=False)
        nodes.settle()
        nodes[2].verify()
        nodes[0].kill()
        nodes[1].kill()
        alone = Imap(nodes[2].imap_port, "jane", mailbox="INBOX")
        assert alone.body(2) == text


test.run()
