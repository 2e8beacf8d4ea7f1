#!/usr/bin/env python3
"""Damaged LMDB pages and lost files give no crash and no wrong answer."""

import hashlib
import imaplib
import os
import pathlib
import random
import re
import shutil

import backup_site
import cluster
import murder
from damage import (await_well, await_whole, change, contents, expect_mail,
                    health, troubles)
from murder import message, noise, ok
from polling import until

test = murder.Tests()

PAGE = 4096
COUNT = 60


def zeroes(_):
    return bytes(PAGE)


def garbage_leaf(at):
    """Random bytes that LMDB takes for a leaf with 8 rows."""
    page = random.Random(at).randbytes(PAGE)
    return page[:10] + b"\2\0\x20\0" + page[14:]


def data_file(node, folder):
    return pathlib.Path(node.data, folder, "data.mdb")


def damage(node, folder, text, content=zeroes):
    path = data_file(node, folder)
    data = path.read_bytes()
    pages = [at for at in range(0, len(data), PAGE)
             if text in data[at:at + PAGE]]
    assert pages, text
    for at in pages:
        change(path, at, content(at))


def fill(node):
    """Returns the directory of john's group."""
    group = node.user("john")
    imap = node.imap("john")
    for i in range(COUNT):
        ok(imap.append("INBOX", "(k%d)" % (i % 3), None, message(i, 3000)))
        ok(imap.create("folder-%02d-%s" % (i, "x" * 100)))
    imap.logout()
    return "g%d" % group


def subject(number):
    return message(number).split(b"Subject: ")[1].split(b"\r\n")[0]


COMMANDS = [
    ("list",), ("status", "INBOX", "(MESSAGES UNSEEN UIDNEXT)"),
    ("getacl", "INBOX"), ("select", "INBOX", True),
    ("fetch", "1:*", "(UID FLAGS)"), ("fetch", "1:*", "(ENVELOPE)"),
    ("fetch", "31", "(BODY.PEEK[])"), ("search", None, "KEYWORD", "k1"),
    ("search", None, "LARGER", "10"), ("search", None, "BODY", "e"),
    ("sort", "(SUBJECT)", "UTF-8", "ALL"),
]


def answers(node):
    """The result of each command that ends with OK."""
    found = {}
    try:
        with node.imap("john") as imap:
            for command in COMMANDS:
                kind, data = getattr(imap, command[0])(*command[1:])
                imap.untagged_responses.clear()
                if kind == "OK":
                    found[command] = data
                else:
                    assert b"NONEXISTENT" not in data[0], (command, data)
    except imaplib.IMAP4.error as error:
        assert "AUTHENTICATIONFAILED" not in str(error), error
    return found


@test
def a_single_node_reports_a_damaged_page_until_it_is_repaired():
    with murder.Node(settings="mail_groups = 1;") as node:
        folder = fill(node)
        good = answers(node)
        node.stop()
        intact = data_file(node, folder).read_bytes()
        damage(node, folder, subject(30))
        node.start()
        assert answers(node).items() < good.items()
        assert "state_damaged" in troubles(node)
        node.stop()
        node.start()
        until(lambda: "state_damaged" in troubles(node), node.diagnosis)
        node.stop()
        data_file(node, folder).write_bytes(intact)
        node.start()
        await_well(node)
        assert answers(node) == good


def rebuilt_groups(node):
    return set(re.findall(r"group (\d+): .*rebuilding it from another replica",
                          pathlib.Path(node.log).read_text()))


@test
def damaged_pages_on_two_nodes_are_rebuilt_from_the_third():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        folder = fill(nodes[0])
        good = answers(nodes[0])
        nodes.settle()
        for node, content in ((nodes[0], zeroes), (nodes[1], garbage_leaf)):
            node.stop()
            damage(node, folder, subject(30), content)
            damage(node, "directory", b"folder-30", content)
            node.start()
            nodes.settle()
        assert answers(nodes[0]).items() <= good.items()
        # The second may have met its damage while it served the first.
        both = {"0", folder.removeprefix("g")}
        assert (nodes[1].try_ctl("verify")[0] == 1
                or rebuilt_groups(nodes[1]) == both)
        for node in nodes:
            await_whole(node)
            await_well(node)
            assert answers(node) == good


def stop_all(nodes):
    nodes.settle()
    for node in nodes:
        node.stop()


@test
def mail_is_salvaged_when_every_replica_has_a_damaged_page():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes, murder.Node() as new:
        folder = fill(nodes[0])
        good = answers(nodes[0])
        stop_all(nodes)
        for node, number in zip(nodes, (10, 30, 50), strict=True):
            damage(node, folder, subject(number))
            node.start()
        nodes.settle()
        for node in nodes:
            assert answers(node).items() <= good.items()
            assert node.try_ctl("verify")[0] == 1
        for node in nodes:
            until(lambda n=node: "state_damaged" in troubles(n), node.diagnosis)
        for node in nodes:
            node.stop()
        new.user("john")
        for node in nodes:
            out = node.folder + "/salvaged"
            new.try_ctl("salvage", node.data, out)
            new.ctl("import", "--user", "john", out + "/users/john")
        assert [one[0] for one in contents(new, "john")["INBOX"]] == sorted(
            message(number, 3000) for number in range(COUNT))


@test
def replicas_that_find_damage_together_go_on_serving():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        folder = fill(nodes[0])
        stop_all(nodes)
        for node, number in zip(nodes, (10, 20, 40), strict=True):
            damage(node, folder, subject(number))
            node.start()
        nodes.settle()
        for job in [backup_site.start(node, "verify") for node in nodes]:
            job.communicate()
        for node in nodes:
            until(lambda n=node: "state_damaged" in troubles(n), node.diagnosis)
            # The check that writes this file also starts a rebuild.
            until(data_file(node, folder).with_name("damaged").exists,
                  node.diagnosis)

        def all_have_leaders():
            return all(
                group["leader"] for group in nodes.status()["cluster_groups"])

        def field(node, name):
            return node.status()["groups"][1][name]

        def damaged_reads():
            return sum(field(node, "damaged") for node in nodes)

        def scrub_meets_damage():
            nodes[0].ctl("scrub")  # joins a round that is under way
            return damaged_reads() > before

        until(all_have_leaders, nodes[0].diagnosis)
        before = damaged_reads()
        until(scrub_meets_damage, nodes[0].diagnosis, interval=0.5)
        index = max(field(node, "last_index") for node in nodes)
        for node in nodes:
            until(lambda n=node: field(n, "applied_index") >= index,
                  node.diagnosis)
        for node in nodes:
            until(lambda n=node: COMMANDS[6] in answers(n), node.diagnosis)
            assert "parked" not in troubles(node)
        ok(nodes[0].imap("john").append("INBOX", None, None, message(COUNT)))


@test
def a_damaged_directory_remembers_that_it_was_reverted():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        nodes.settle()
        node = nodes[2]
        node.stop()
        path = data_file(node, "directory")
        change(path, 0, bytes(path.stat().st_size))
        flag = path.with_name("reverted")
        flag.touch()
        node.start()
        # Only a replica that has abstained removes it, once it has caught up.
        until(lambda: not flag.exists(), node.diagnosis)
        await_well(node)


@test
def the_last_replica_that_opens_is_recovered():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        folder = fill(nodes[0])
        stop_all(nodes)
        for node in nodes.nodes[1:]:
            path = data_file(node, folder)
            change(path, 0, bytes(path.stat().st_size))
        for node in nodes:
            node.start()
        first = nodes[0]
        until(lambda: "parked" in troubles(first), first.diagnosis)
        assert health(first)["state"] == "stopped"
        assert health(first)["may_fail"] == 0
        assert len(contents(first, "john")["INBOX"]) == COUNT
        for node in nodes.nodes[1:]:
            node.stop()

        def all_lost():
            return all(group["state"] == "lost"
                       for group in first.try_ctl("recover")[1]["groups"])

        until(all_lost, first.diagnosis)
        until(lambda: first.try_ctl("recover", "--yes")[0] == 0,
              first.diagnosis)
        await_well(first)
        with first.imap("john") as imap:
            ok(imap.append("INBOX", None, None, message(COUNT, 3000)))
        expect_mail(first, "john", COUNT + 1)


@test
def two_nodes_that_write_to_damaged_pages_are_rebuilt():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        folder = fill(nodes[0])
        for node in nodes.nodes[1:]:
            nodes.settle()
            node.stop()
            node.env["MURDER_TUNE"] = "store_buffer=1"
            await_well(node.start())
        for node in nodes.nodes[1:]:
            path = data_file(node, folder)
            data = path.read_bytes()
            # The end of a page's free space, which no read looks at.
            damage(node, folder, subject(COUNT - 1),
                   lambda at, data=data: data[at:at + 15] + b"\x72")
        with nodes[0].imap("john") as imap:
            ok(imap.append("INBOX", None, None, message(COUNT, 3000)))
        # The second may find it earlier, while it sends a copy to the first.

        def damage_logged():
            return any("a page that is to be written"
                       in pathlib.Path(node.log).read_text()
                       for node in nodes)

        until(damage_logged, nodes[0].diagnosis)
        for node in nodes.nodes[1:]:
            node.await_log("rebuilding it from another replica")
            await_whole(node)
            await_well(node)
            expect_mail(node, "john", COUNT + 1)


@test
def a_file_that_is_truncated_while_it_is_mapped_is_rebuilt():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        folder = fill(nodes[0])
        nodes.settle()
        node = nodes[2]
        node.stop()
        node.start()
        nodes.settle()
        os.truncate(data_file(node, folder), 4 * PAGE)
        await_whole(node)
        await_well(node)
        expect_mail(node, "john", COUNT)


@test
def the_body_index_is_rebuilt_while_mail_arrives():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        fill(nodes[0])
        nodes.user("jane")
        nodes.settle()
        node = nodes[2]
        node.stop()
        await_well(node.start())
        log = pathlib.Path(node.log)
        sent = []
        with nodes[0].imap("jane") as imap:
            def rebuilt_after_more_mail():
                for size in (1000, 30000, 200000):
                    sent.append(noise(len(sent), size))
                    ok(imap.append("INBOX", None, None, sent[-1]))
                return "the body index is rebuilt" in log.read_text()

            assert not rebuilt_after_more_mail()
            damage(node, "bodies/index",
                   hashlib.sha256(message(30, 3000)).digest())
            assert node.try_ctl("verify")[0] == 1
            until(rebuilt_after_more_mail, node.diagnosis)
        nodes.settle()
        await_whole(node)
        await_well(node)
        node.sweep()
        node.kill()
        await_well(node.start())
        nodes.settle()
        assert node.verify()["messages"] == COUNT + len(sent)
        expect_mail(node, "john", COUNT)


@test
def admin_commands_do_not_take_damage_for_absence():
    with murder.Node(settings="mail_groups = 1;") as node:
        fill(node)
        node.stop()
        damage(node, "directory", b"folder-30")
        node.start()
        name = "user.john.folder-30-" + "x" * 100
        for words in (("mailbox", "acl", name), ("mailbox", "list"),
                      ("mailbox", "quarantine", name),
                      ("backup", node.folder + "/backup"),
                      ("export", "--user", "john", node.folder + "/export")):
            status, answer = node.try_ctl(*words)
            assert status == 1 and answer.get("error") != "NOTFOUND", answer


def lose(nodes, node, names, end):
    end(node)
    for name in names:
        path = os.path.join(node.data, name)
        (shutil.rmtree if os.path.isdir(path) else os.remove)(path)
    node.start()
    answers(node)
    until(lambda: node.try_ctl("verify")[1].get("messages") == COUNT,
          node.diagnosis)
    nodes.settle()
    await_well(node)
    expect_mail(node, "john", COUNT)
    node.user("%s-%d" % (node.name, node.status()["starts"]))


@test
def a_lost_log_is_replaced():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        fill(nodes[0])
        follower = next(n for n in nodes if n is not nodes.leader(0))
        lose(nodes, follower, ["wal"], murder.Node.stop)


@test
def lost_tables_are_not_served_as_empty_without_a_majority():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        node = nodes[0]
        folder = fill(node)
        good = answers(node)
        for other in nodes.nodes[1:]:
            other.stop()
        for name in (folder, "directory"):
            node.stop()
            shutil.rmtree(os.path.join(node.data, name))
            node.start()
            assert answers(node).items() < good.items()


@test
def any_lost_file_is_replaced():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        folder = fill(nodes[0])
        losses = [[top + name] for top in (folder, "directory")
                  for name in ("", "/data.mdb", "/checkpoint")]
        losses += [["wal"], ["wal", "log_end", "directory", folder]]
        for number, names in enumerate(losses):
            for end in (murder.Node.stop, murder.Node.kill):
                print("#", names, end.__name__, flush=True)
                lose(nodes, nodes[number % 3], names, end)


if __name__ == "__main__":
    test.run()
