#!/usr/bin/env python3
"""The discrete topology, behind the example firewall."""

import glob
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

import layouts
import murder
from murder import message, ok
from polling import outlast
from topology_suite import (JANE, add_users, contents, run_all, run_short,
                            run_suite, voters)

LINKS_S = 3  # NODE_LINKS_MS: a node waits this long for links that are due

test = murder.Tests()


@test
def discrete_serves_mail():
    run_short(layouts.DISCRETE)


@test
def discrete():
    run_all(layouts.DISCRETE)


@test
def backends_without_a_common_group():
    """Each mailbox is on one backend, and the two cannot connect."""
    layout = layouts.Layout("discrete", layouts.DISCRETE.roles, "1")
    with layouts.Site(layout, "mail_groups = 2;", backends_meet=False) as site:
        run_suite(site)
        # Whichever node forwards between them, another one takes over.
        with site.frontends[0].imap("john") as imap:
            for victim in (site.frontends[1], site.named("m2")):
                victim.kill()
                for source, target in (("News", JANE), (JANE, "News")):
                    ok(imap.select(source))
                    ok(imap.uid("MOVE", "*", target))
            assert contents(imap, "News") == [message(2)]


def read_during_key_rotations(read):
    """A new key cuts the node's links, and no other node has the mailbox."""
    layout = layouts.Layout("discrete", layouts.DISCRETE.roles, "1")
    with layouts.Site(layout, "mail_groups = 2;") as site:
        add_users(site)
        front = site.frontends[0]
        with front.imap("john") as imap, ThreadPoolExecutor(1) as pool:
            ok(imap.append("INBOX", None, None, message(1)))
            ok(imap.select("INBOX"))
            for node in (front, *voters(site)):
                outlast(LINKS_S)
                rotation = pool.submit(node.ctl, "key", "rotate")
                while not rotation.done():
                    read(imap)
                rotation.result()
                read(imap)


@test
def a_new_key_refuses_no_reader():
    def select(imap):
        assert ok(imap.select("INBOX")) == [b"1"]

    read_during_key_rotations(select)


@test
def a_new_key_refuses_no_query():
    """Thread ids come by a query, as the data of DAV, JMAP and POP3 do."""
    def fetch_thread(imap):
        assert ok(imap.fetch("1", "(THREADID)")) == [b"1 (THREADID NIL)"]

    read_during_key_rotations(fetch_thread)


def the_example_configurations_are_valid():
    """--check needs their addresses, which only the private network has."""
    paths = glob.glob(os.path.join(murder.ROOT, "etc/topologies/*.conf"))
    assert len(paths) == 4, paths
    for path in paths:
        subprocess.run([os.path.join(murder.BUILD, "murderd"), "--config", path,
                        "--check"], check=True)


layouts.isolate()
if layouts.is_isolated():
    test(the_example_configurations_are_valid)
else:
    print("ok firewall # SKIP it needs root and nft for a network of its own")
test.run()
