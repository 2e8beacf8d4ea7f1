#!/usr/bin/env python3
"""A node whose disk is slow, hung or full gives its work to the others.

A hung disk never answers, so a read that ends was served by another replica.
"""

import concurrent.futures
import glob
import os

import dav_client
import murder
import scrape
import sick_site
from murder import HUNG, noise, ok
from polling import throughout, until
from sick_site import USERS, is_ready, selected

test = murder.Tests()


def leads(node):
    return any(group["leader"] for group in node.status()["groups"])


@test
def reads_under_way_leave_a_hung_disk_and_the_node_returns():
    with sick_site.running() as site:
        sick, front = site[2], site[3]
        site.put_events(site[0])
        site.check_fetch(sick, "ann")
        sick.sick.disk(read_ms=HUNG, below="bodies/")
        pool = concurrent.futures.ThreadPoolExecutor(64)
        reads = [pool.submit(check, node, user) for node in (sick, front)
                 for user in USERS for check in site.checks()]
        for read in reads:
            read.result()
        site.await_evicted(sick)
        scrape.await_sample(sick, "murder_disk_sick", 1)
        until(lambda: site.status()["health"]["may_fail"] == 0,
              "no node to spare")
        until(lambda: not leads(sick), "it to lead nothing")
        sick.sick.disk()
        until(lambda: is_ready(sick), "readiness")
        until(lambda: leads(sick), "it to lead again")
        site.deliver(sick, 1000)
        site.check_all(sick)


@test
def sessions_go_on_while_syncs_hang():
    with sick_site.running() as site:
        sick, front = site[2], site[3]
        sessions = [node.imap(user) for node in (sick, front) for user in USERS]
        for imap in sessions:
            ok(imap.select("INBOX"))
            imap.send(b"i IDLE\r\n")
            assert imap.readline().startswith(b"+")
        sick.sick.disk(sync_ms=HUNG)
        site.await_evicted(sick)
        site.deliver(front, 1000)
        for imap in sessions:
            while b"2 EXISTS" not in (line := imap.readline()):
                assert line
            imap.send(b"DONE\r\n")
            while not (line := imap.readline()).startswith(b"i OK"):
                assert line
            ok(imap.store("2", "+FLAGS", "\\Flagged"))
            assert b"\\Flagged" in ok(imap.fetch("2", "FLAGS"))[-1]
        for _ in range(3):  # their uploads take all of its workers
            site.deliver(site[0], 200_000)
        for user in USERS:
            for node in site.nodes:
                site.check_fetch(node, user)
                site.check_search(node, user)


@test
def a_slow_node_still_votes_when_another_dies():
    with sick_site.running() as site:
        site.put_events(site[0])
        site[2].sick.disk(sync_ms=400)
        site.await_evicted(site[2])
        site[1].kill()
        until(lambda: all(site.leader(group) is site[0] for group in range(4)),
              "new leaders")
        site.deliver(site[0], 1000)
        site.check_all(site[0], site[2], site[3])


@test
def a_disk_whose_probe_fails_is_reported_and_avoided():
    with sick_site.running() as site:
        sick = site[2]
        sick.sick.disk(sync_ms=murder.FAILS, below="wal/probe")
        until(lambda: sick.status()["disk"]["sick"], "the verdict")

        def reported():
            return not is_ready(sick) and site.troubles_of(sick) == {
                "disk_errors"}

        until(reported, "the trouble")
        sick.sick.disk()
        until(lambda: is_ready(sick), "readiness")


@test
def equally_slow_nodes_all_stay():
    with sick_site.running() as site:
        for node in site.nodes[:3]:
            node.sick.disk(sync_ms=250)
        for _ in throughout(10, 1):
            assert not any(node.status()["disk"]["sick"] for node in site.nodes)
        assert site[0].status()["disk"]["latency_ms"] >= 250


@test
def a_node_short_of_space_serves_mail_that_it_cannot_store():
    with sick_site.running() as site:
        full = site[2]
        full.stop()
        dav_client.configure(full, "store = {", 'store = { space_min = "16T";')
        full.start()
        until(lambda: "disk_full" in site.troubles_of(full), "the trouble")
        site.deliver(site[0], 100_000)
        site.deliver(site[0], 1000)
        site.put_events(site[0])
        site.check_all(full, site[3])
        full.ctl("backup", os.path.join(full.folder, "backup"))


@test
def a_lost_body_fails_the_commands_that_need_it():
    with murder.Node() as node:
        node.user("ann")
        ok(node.imap("ann").append("INBOX", None, None, noise(1, 100_000)))
        node.stop()
        for path in glob.glob(node.data + "/bodies/**/*.seg", recursive=True):
            os.remove(path)
        node.start()
        imap = selected(node, "ann")
        assert imap.search(None, "BODY", "line")[0] == "NO"
        assert imap.search(None, "NOT", "TEXT", "absent")[0] == "NO"
        assert imap.sort("(DATE)", "UTF-8", "BODY", "line")[0] == "NO"
        assert imap.thread("REFERENCES", "UTF-8", "BODY", "line")[0] == "NO"
        assert ok(imap.thread("REFERENCES", "UTF-8", "ALL")) == [b"(1)"]
        assert node.imap("ann").xatom(
            "ESEARCH", "IN (personal) BODY line")[0] == "NO"
        assert ok(imap.search(None, "SUBJECT", "message")) == [b"1"]


test.run()
