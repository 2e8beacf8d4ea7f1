"""The upgrades that CI runs, from the last release."""

import level_20
import murder
from contents import (assert_restores, assert_shows, backed_up, fill, old_site,
                      one_node, view, work)
from jmap_site import User, letter, same
from releases import RELEASES
from rig import NEW, assert_replicas_agree, from_releases, restart, switch


@from_releases(lambda level: level == RELEASES[-1].level)
def a_cluster_is_upgraded_goes_back_and_finishes(old):
    with old_site(old) as nodes:
        backup = nodes[0].folder + "/backup"
        key = level_20.key_option(nodes[0])
        fill(nodes[0], old)
        nodes[0].ctl("backup", backup, *key)
        assert_restores(NEW, backup, old, backed_up(nodes[0], old), *key)
        nodes[0].ctl("upgrade", "hold")
        switch(nodes, nodes[0], NEW, murder.Node.kill)
        switch(nodes, nodes[1], NEW)
        work(nodes[0], old, 100)
        assert_replicas_agree(nodes)
        before = view(nodes[2], old)
        switch(nodes, nodes[2], NEW)
        switch(nodes, nodes[0], old.build)
        assert_shows(nodes[:1], old, before)
        switch(nodes, nodes[0], NEW)
        assert nodes[1].ctl("upgrade", "finish")["feature_level"] > old.level
        assert_shows(nodes[2:], old, before)
        level_20.work(nodes[2], 200)
        level_20.view_ids(nodes[0])
        assert_replicas_agree(nodes)


@from_releases(lambda level: level == level_20.LEVEL)
def replies_in_other_languages_join_their_threads(old):
    with one_node(old) as node:
        with User(node, "john") as john:
            ids = [john.append("INBOX", letter(subject, header), day=day)
                   for day, (subject, header) in enumerate((
                       ("Termin", "Message-ID: <a@x>\n"),
                       ("AW: Termin",
                        "Message-ID: <b@x>\nIn-Reply-To: <a@x>\n"),
                       ("Other", "")), 1)]
            same(john.tree()["Inbox"]["totalThreads"], 3)
        restart(node, NEW)
        with User(node, "john", is_new=False) as john:
            ids.append(john.append("INBOX", letter(
                "AW: Termin", "Message-ID: <c@x>\nIn-Reply-To: <b@x>\n"),
                day=4))
            state = john.state("Email")
            john.append("INBOX", letter("Not indexed yet"))
        node.stop()
        node.start({"MURDER_TUNE": "emails_upkeep_ms=50,emails_sweep_ms=50"})
        node.await_log("mended the threads")
        with User(node, "john", is_new=False) as john:
            same(john.tree()["Inbox"]["totalThreads"], 3)
            thread = john.get("Email", ids[0])["threadId"]
            same(john.get("Thread", thread)["emailIds"], [*ids[:2], ids[3]])
            changes = john.call("Email/changes", sinceState=state)
            assert {ids[1], ids[3]} <= {*changes["created"],
                                        *changes["updated"]}
        node.verify()
