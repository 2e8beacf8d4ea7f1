#!/usr/bin/env python3
"""The status page in Chromium.

$MURDER_SCREENSHOTS names a folder for pictures of what the tests see.
"""

import os

import browser
import perimeter
import scrape
from interop import murder
from murder import PASSWORD, message
from polling import until

test = murder.Tests()

MARKUP = "<img src=x onerror=alert(1)>&amp;"
SHOWN = """
const text = (root, selector) => root.querySelector(selector).textContent;
const cells = (row, selector) => [...row.querySelectorAll(selector)]
    .map(cell => Number(cell.dataset.group));
return {
    verdict: (text(document, "h1") + "; " + text(document, "#verdict p"))
        .toLowerCase(),
    nodes: text(document, "#fact-nodes"),
    groups: text(document, "#fact-groups"),
    connections: text(document, "#chart-connections b"),
    rows: [...document.querySelectorAll("#grid tbody tr")].map(row => ({
        name: text(row, ".dot"),
        leader: cells(row, ".leader"),
        down: cells(row, ".down"),
        replicas: cells(row, ".cell:not(.none)"),
        leads: text(row, ".leads"),
        lag: text(row, ".lag"),
    })),
};"""


def expected_row(member, groups):
    own = {group["group"]: replica for group in groups
           for replica in group["replicas"]
           if replica["node"] == member["node"]}
    led = [group["group"] for group in groups
           if group["leader"] == member["node"]]
    lags = [replica["lag"] for replica in own.values()
            if member["reachable"] and "lag" in replica]
    return {"name": member["name"], "leader": led, "replicas": list(own),
            "down": [] if member["reachable"] else list(own),
            "leads": str(len(set(led) - {0})),
            "lag": str(max(lags, default="–"))}


def expected(status):
    members, groups = status["members"], status["cluster_groups"]
    return {
        "verdict": status["health"]["verdict"].lower(),
        "nodes": "%d of %d" % (sum(one["reachable"] for one in members),
                               len(members)),
        "groups": "%d of %d" % (sum(one["leader"] > 0 for one in groups),
                                len(groups)),
        "connections": str(status["network"]["clients"]),
        "rows": [expected_row(member, groups) for member in members],
    }


def await_status(page, node, headline):
    """Until the page equals `murderctl status --json`."""
    page.await_text("h1", headline)
    until(lambda: (page.run(SHOWN), expected(node.ctl("status"))),
          seconds=browser.WAIT_S, accept=lambda both: both[0] == both[1],
          interval=0.2)


def look(page, name):
    """On a desktop and a phone, in both colour schemes."""
    backgrounds = set()
    for width, dark in (1280, False), (1280, True), (360, False), (360, True):
        page.emulate(width, 1500 if width < 600 else 800, dark, width < 600)
        assert page.run("return document.documentElement.scrollWidth") <= width
        assert page.run("return [...document.querySelectorAll('.card')].every("
                        "card => card.scrollWidth <= card.clientWidth)")
        backgrounds.add(page.run(
            "return getComputedStyle(document.body).backgroundColor"))
        if folder := os.environ.get("MURDER_SCREENSHOTS"):
            page.screenshot(os.path.join(folder, "%s-%d-%s.png" % (
                name, width, "dark" if dark else "light")))
    assert len(backgrounds) == 2, backgrounds
    page.emulate()


def assert_load_is_drawn(page, node):
    def is_drawn(chart):
        return page.texts("#chart-%s b" % chart)[0] not in ("0", "–")

    def works():
        client.noop()
        lmtp.deliver("a@b", ["john"], message(1))
        return all(map(is_drawn, ("commands", "latency", "deliveries")))

    with node.imap("john") as client, node.lmtp() as lmtp:
        page.wait_for("the charts to show the load", works)
    assert page.run("return document.querySelector('#chart-commands .curve')"
                    ".getBBox().height") > 0


@test
def the_page_follows_a_cluster_through_failures():
    with scrape.monitored_cluster(3) as murders, browser.Browser() as page:
        n1, n2, n3 = murders.nodes
        murders.user("john")
        page.open(n1.url)
        page.await_text("#live", "Live")
        assert_load_is_drawn(page, n1)
        with n1.imap("john"):
            await_status(page, n1, "All is well")
        look(page, "well")

        n3.kill()
        await_status(page, n1, "All is served, but n3 is unreachable")
        page.await_text("#events li", "n3 is unreachable")
        page.await_text("#events li", " now leads ")
        look(page, "down")
        n2.kill()
        await_status(page, n1, "Not all is served")
        page.await_text("#events li.critical", "Not all mail is served")
        assert not page.errors()
        assert page.run("return performance.getEntriesByType('resource').every("
                        "one => one.name.startsWith(location.origin))")

        n1.stop()
        page.await_text("#offline", "This node does not answer")
        page.find("main.stale")
        look(page, "offline")
        n1.start()
        page.await_text("#live", "Live")
        await_status(page, n1, "Not all is served")


@test
def the_page_names_the_zone_that_must_not_fail():
    with scrape.monitored_cluster(3) as murders, browser.Browser() as page:
        for node, zone in zip(murders, "aab", strict=True):
            node.ctl("node", "set", node.name, "--zone", zone)
        murders[0].ctl("placement", "pause")
        page.open(murders[0].url)
        page.await_text("#verdict", "Any one node may fail, but not zone a")
        page.await_text("#problems", "It has at least half of the voters")
        page.await_text("#problems", "paused")
        look(page, "zones")
        assert not page.errors()


@test
def text_stays_text_from_before_init():
    node = scrape.monitored(murder.Node(init=False))
    with open(node.config, encoding="utf-8") as file:
        config = file.read().replace(node.data, node.data + MARKUP)
    with open(node.config, "w", encoding="utf-8") as out:
        out.write(config)
    node.data += MARKUP
    with node, browser.Browser() as page:
        page.open(node.url)
        page.await_text("h1", "This node is not in a cluster yet")
        look(page, "new")
        node.ctl("init", "n1")
        page.await_text("h1", "All is well")
        assert not page.errors()
        node.stop()
        perimeter.configure(node, 'store.space_min = "16T";')
        node.start()
        page.await_text("h1", "n1: the disk is full")
        page.await_text("#problems", MARKUP)
        page.await_text("#grid th em", "disk full")
        look(page, "full")
        assert not page.texts("img")


@test
def an_administrator_logs_in_over_https():
    node = murder.Node(settings="monitor.always_login = true;",
                       login='delay = "10ms";')
    port = perimeter.listen(node, "monitor", "tls")
    with node, browser.Browser() as page:
        node.user("root")
        node.ctl("user", "set", "root", "--admin")
        page.open("https://root:%s@localhost:%d/" % (PASSWORD % "root", port))
        await_status(page, node, "All is well")
        assert not page.errors()
        page.await_text("#fact-backup", "Never")
        node.ctl("backup", os.path.join(node.folder, "backup"))
        page.await_text("#fact-backup", " ago")
        node.ctl("user", "set", "root", "--no-admin")
        page.await_text("#offline", "Reload the page to log in")


test.run()
