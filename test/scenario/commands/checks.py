#!/usr/bin/env python3
"""monitor.checks: what another program reports about a node's machine."""

import os
import time
from pathlib import Path

import murder
import scrape
from certificate_site import await_trouble, troubles
from polling import until
from scrape import QUEUE, publish, watched

test = murder.Tests()

FEW = "mail_groups = 1;"


def results(node):
    return {(one["name"], one["check"]): one["state"]
            for one in node.status()["checks"]}


def await_well(node):
    until(node.status, node.diagnosis,
          accept=lambda status: status["health"]["state"] == "well")


@test
def every_node_shows_the_checks_and_a_failed_one_is_no_spare():
    nodes = scrape.monitored_cluster(3, settings=FEW)
    for node in nodes.nodes:
        publish(watched(node), QUEUE + "filter OK answers\n")
    first, second, third = nodes.nodes
    with nodes:
        until(lambda: len(results(first)) == 6, first.diagnosis)
        assert first.status()["checks"][2] == {
            "node": 2, "name": "n2", "check": "queue", "state": "ok",
            "text": "2 messages", "values": {"messages": 2, "load": -0.1}}
        assert "n3    queue   ok     2 messages\n" in first.ctl_text("status")
        scrape.await_sample(
            first, 'murder_check_value{check="queue",key="load"}', -0.1)

        publish(second, "queue WARNING old (very)\nfilter CRITICAL no "
                "answer (refused) \x1b[31m\u202e|\r\n")
        trouble = await_trouble(first, "check_failed")
        text = "check filter: no answer (refused) ?[31m???"
        assert (trouble["name"], trouble["problem"]) == ("n2", text)
        assert trouble["severity"] == "critical" and trouble["holds_upgrade"]
        assert await_trouble(first, "check_warning")["severity"] == "warning"
        for node, code in ((first, 1), (second, 2)):
            done = node.run_ctl("status", "--check")
            assert done.returncode == code and text in done.stdout, done
            assert "check queue: old (very)" in done.stdout, done
        scrape.await_sample(second, 'murder_check_state{check="filter"}', 2)
        scrape.await_sample(second, 'murder_check_state{check="queue"}', 1)
        assert scrape.samples(first)['murder_check_state{check="filter"}'] == 0
        assert scrape.body(second, "/health/ready") == "ready\n"

        publish(third, "mta CRITICAL\n")
        until(lambda: len(troubles(first, "check_failed")) == 2)
        assert first.run_ctl("node", "may-stop", "n1").returncode == 1
        publish(second, QUEUE)
        publish(third, QUEUE)
        await_well(first)
        assert first.run_ctl("node", "may-stop", "n1").returncode == 0

        third.kill()
        until(lambda: ("n3", "queue") not in results(first), first.diagnosis)


@test
def a_file_that_tells_nothing_is_critical():
    node = murder.Node(settings=FEW, env={"MURDER_TUNE": "checks_grace_ms=1"})
    plain = Path(node.config).read_text()
    path = watched(node).checks

    def await_fault(text):
        until(lambda: troubles(node, "checks_unknown"), accept=lambda found:
              found and f"{path} {text}" in found[0]["problem"])
        assert results(node) == {}
        assert node.run_ctl("status", "--check").returncode == 2

    with node:
        await_fault("cannot be read")
        os.mkfifo(path)
        await_fault("is not a regular file")
        for text, fault in (
                ("\n", "is empty"),
                (QUEUE + "a FINE", "is malformed: line 2 needs OK"),
                ("<a> OK", "is malformed: line 1 needs a name"),
                ("a OK | b=1x", "is malformed: line 1 needs key=number"),
                (QUEUE * 2, "is malformed: line 2 repeats"),
                ("".join(f"c{i} OK\n" for i in range(33)),
                 "is malformed: line 33 exceeds"),
                ("a OK ".ljust(8193, "x"), "is larger than 8192")):
            publish(node, text)
            await_fault(fault)
        publish(node, "a OK ".ljust(8192, "x"))
        await_well(node)
        os.utime(path, (0, time.time() - 62))
        await_fault("was not written in the last 60 s")
        Path(node.config).write_text(plain)
        node.ctl("reload")
        await_well(node)


@test
def a_missing_file_has_a_grace_only_at_the_start():
    with watched(murder.Node(settings=FEW, env={
            "MURDER_TUNE": "checks_grace_ms=3600000"})) as node:
        until(lambda: [job for job in node.ctl("job", "list")["jobs"]
                       if job["name"] == "checks" and "last_run_ms" in job])
        await_well(node)
        publish(node, QUEUE)
        until(lambda: results(node), node.diagnosis)
        node.checks.unlink()
        await_trouble(node, "checks_unknown")


test.run()
