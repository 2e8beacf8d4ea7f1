#!/usr/bin/env python3
"""Roles that change while a cluster runs, and what `status` says of links."""

import cluster
import layouts
import murder
from layouts import ALL
from login_client import Client, events
from murder import PASSWORD, message, ok
from polling import until

test = murder.Tests()

THREE = layouts.Layout("unified", {"n1": ALL, "n2": ALL, "n3": ALL})
IMPATIENT = {"MURDER_TUNE": "link_patience_ms=2000"}


def log_in(node, name, actor=None):
    client = Client(node)
    return client, client.login(name + "*" + actor if actor else name,
                                PASSWORD % (actor or name))


def is_admitted(node, name):
    client, reply = log_in(node, name)
    client.close()
    assert reply.startswith("OK") or reply == (
        "NO [UNAVAILABLE] this server is not a frontend"), reply
    return reply.startswith("OK")


def bodies(node):
    return node.status()["bodies"]["bodies"]


@test
def roles_change_while_clients_work():
    with layouts.Site(THREE) as site:
        first, node = site[0], site[2]
        site.user("john")
        site.user("root")
        first.ctl("user", "set", "root", "--admin")
        ok(node.imap("john").append("INBOX", None, None, message(1)))
        until(lambda: bodies(node) == 1, "the body", 120)
        john, for_john, root = (log_in(node, *names)[0] for names in (
            ["john"], ["john", "root"], ["root"]))
        assert for_john.command("SELECT INBOX").startswith("OK")

        first.ctl("node", "set-roles", "n3", "master, backend")
        assert "BYE" in john.rest(60)
        assert not is_admitted(node, "john") and is_admitted(node, "root")
        assert events(node, event="login_failed", reason="not_frontend")

        first.ctl("node", "set-roles", "n3", "master")
        until(lambda: len(node.status()["groups"]) == 1, "the replicas to go",
              120)
        until(lambda: bodies(node) == 0, "the bodies to go", 120)
        assert root.command("NOOP").startswith("OK")
        text = message(2).decode()
        assert for_john.command("APPEND INBOX {%d+}\r\n%s" % (
            len(text), text)).startswith("OK")
        assert for_john.command("FETCH 1:2 BODY[]").startswith("OK")
        assert bodies(node) == 0

        first.ctl("node", "set-roles", "n3", ALL)
        assert is_admitted(node, "john")
        until(lambda: bodies(node) == 2, "the bodies to return", 120)


@test
def an_operator_turns_the_roles_off_and_on():
    with murder.Node() as node:
        node.user("john")
        node.ctl("node", "set-roles", "n1", "master,backend")
        node.ctl("node", "enforce-roles", "off")
        john, reply = log_in(node, "john")
        assert reply.startswith("OK") and not node.status()["roles_enforced"]

        assert node.try_ctl("node", "enforce-roles", "yes")[0] == 1
        node.ctl("node", "enforce-roles", "on")
        assert "this server is not a frontend" in john.rest(60)
        assert not is_admitted(node, "john")
        assert "no node has the role frontend" in node.ctl_text("status")
        node.user("root")
        node.ctl("user", "set", "root", "--admin")
        assert is_admitted(node, "root")
        phone = Client(node)
        assert "not a frontend" in phone.login("root", node.ctl(
            "app-password", "add", "root", "phone")["password"])
        phone.close()
        node.ctl("node", "enforce-roles", "off")
        assert is_admitted(node, "john")


def links_troubles(node):
    return {trouble["name"]: trouble["problem"]
            for trouble in node.status()["troubles"]
            if trouble["kind"] == "links"}


@test
def status_names_two_nodes_that_cannot_reach_each_other():
    nodes = cluster.Cluster(3, "mail_groups = 1;", env=IMPATIENT)
    nodes.settle = lambda: None  # it cannot
    for node in nodes[1:]:
        with open(node.config, encoding="utf-8") as file:
            text = file.read()
        with open(node.config, "w", encoding="utf-8") as out:
            out.write(text.replace(
                'address = "127.0.0.1:%d' % node.cluster_port,
                'address = "127.0.0.1:%d' % murder.free_port()))
    with nodes:
        until(lambda: links_troubles(nodes[0]).keys() == {"n2", "n3"},
              "both reports", 120)
        page = nodes[0].ctl_text("status")
        assert "n2: no link to n3, which other nodes reach (127.0.0.1:" in page
        assert page.startswith("trouble") and "cluster_address" in page, page


@test
def commands_say_what_to_do_in_a_cluster_of_three():
    with layouts.Site(THREE) as site:
        first = site[0]
        for name in ("n1", "N2"):
            status, answer = first.try_ctl("token", "create", name)
            assert status == 1 and "already a member" in answer["text"], answer
        text = first.ctl_text("node", "drain", "n3")
        assert "n3 keeps its vote until another node can" in text, text
        first.ctl("node", "undrain", "n3")
        site[2].kill()
        until(lambda: "murderctl node replace n3 NEW"
              in first.ctl_text("status"), "a remedy", 120)
        assert "remove n3" in first.ctl_text("token", "create", "n3")


SMALL = layouts.Layout("discrete", {
    "m1": "master", "m2": "master", "m3": "master", "b1": "backend",
    "f1": "frontend"})


@test
def a_token_from_a_frontend_works_behind_the_firewall():
    with layouts.Site(SMALL) as site:
        node = site.add("f2", "frontend")
        for state in "off", "on":
            site[0].ctl("node", "enforce-roles", state)
        site.settle()
        site.join(node, site.named("f1"))
        site.settle()
        linked = {link["node"] for link in node.status()["links"] if link["up"]}
        assert not site.filtered or linked == {1, 2, 3, 4}, linked


@test
def a_frontend_that_was_away_finds_a_new_leader():
    """The new master may not dial it, and it has never heard of that one."""
    with layouts.Site(SMALL, env=IMPATIENT) as site:
        front, new = site.named("f1"), site.add("m4", "master")
        if site.filtered:
            layouts.nft("add element inet murder masters { 192.0.2.14 }")
        front.stop()
        site.join(new)
        site[0].ctl("leave", "m3")
        site.await_end(site.named("m3"))
        while (leader := until(lambda: site.leader(0), "a leader",
                               120)) is not new:
            leader.stop()
            until(lambda: site.leader(0), "another leader", 120)
            leader.start()
        site.user("john")
        front.start()
        site.settle(layouts.WAIT_S)
        assert is_admitted(front, "john")


layouts.isolate()
test.run()
