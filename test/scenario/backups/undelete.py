#!/usr/bin/env python3
"""Deleted mailboxes: listed, undeleted, purged, and gone after their time."""

import cluster
import murder
from murder import ok
from polling import until

test = murder.Tests()


def fill(node, folder, numbers, size=0):
    imap = node.imap("john")
    if folder != "INBOX":
        ok(imap.create(folder))
    for number in numbers:
        flags = r"(\Seen work)" if number % 2 else r"(\Flagged)"
        ok(imap.append(folder, flags, 1700000000 + number,
                       murder.noise(number, size)))
    return imap


def content(node, folder):
    imap = node.imap("john")
    ok(imap.select(folder, readonly=True))
    data = ok(imap.fetch("1:*", "(FLAGS INTERNALDATE BODY.PEEK[])"))
    imap.logout()
    return data


def deleted(node, *words):
    return node.ctl("mailbox", "deleted", *words)["mailboxes"]


def refusal(node, *words):
    status, answer = node.try_ctl("mailbox", *words)
    assert status == 1, answer
    return answer["text"]


@test
def a_folder_comes_back_with_its_mail_and_rights():
    with murder.Node() as node:
        for user in ("john", "jane", "jim"):
            node.user(user)
        imap = fill(node, "Lists/Debian", range(3))
        for _ in range(9):  # more messages than one command moves
            ok(imap.select("Lists/Debian"))
            ok(imap.copy("1:*", "Lists/Debian"))
        ok(imap.select("INBOX"))
        ok(imap.setacl("Lists/Debian", "jane", "lr"))
        ok(imap.setacl("Lists/Debian", "jim", "lr"))
        ok(imap.setacl("Lists", "anyone", "lr"))
        before = content(node, "Lists/Debian")
        ok(imap.delete("Lists/Debian"))
        node.ctl("user", "remove", "jim")
        node.user("jim")

        [row] = deleted(node, "--user", "john")
        assert (row["folder"], row["messages"]) == ("Lists/Debian", 1536), row
        assert row["expires_ms"] - row["deleted_ms"] == 7 * 86400000, row
        assert "user.john.Lists.Debian" in node.ctl_text("mailbox", "deleted")

        node.ctl("mailbox", "undelete", "--user", "john", "Lists/Debian")
        assert content(node, "Lists/Debian") == before
        acl = node.ctl("mailbox", "acl", "user.john.Lists.Debian")["acl"]
        assert sorted(acl) == ["jane", "john"], acl
        assert deleted(node, "user.john") == []
        assert "is kept" in refusal(node, "undelete", "user.john.Lists.Debian")
        node.verify()


@test
def a_tree_comes_back_with_its_latest_folders():
    with murder.Node() as node:
        node.user("john")
        ok(fill(node, "Work/A", [9]).delete("Work/A"))
        names = "Work/A/1", "Work/A", "Work/B", "Work", "Workshop"
        for number, name in reversed(list(enumerate(names))):
            imap = node.imap("john")
            imap.create(name)
            ok(imap.append(name, None, None, murder.noise(number, 0)))
        before = [content(node, name) for name in names]
        for name in names:
            ok(imap.delete(name))
        undelete = "mailbox", "undelete", "--subfolders", "--user", "john"
        assert len(node.ctl(*undelete, "Work", "Old")["undeleted"]) == 4
        assert [content(node, name.replace("Work", "Old"))
                for name in names[:4]] == before[:4]
        assert sorted(row["folder"] for row in deleted(
            node, "--user", "john")) == ["Work/A", "Workshop"]

        for name in "Old/A/1", "Old/B":
            ok(imap.delete(name))
        ok(imap.create("Old/B"))
        status, answer = node.try_ctl(*undelete, "Old")
        assert status == 1 and answer["undeleted"] == ["user.john.Old.A.1"]
        assert "Old.B: the name is in use" in answer["not_restored"][0]
        node.verify()


@test
def one_name_may_be_deleted_twice_and_taken_again():
    with murder.Node() as node:
        node.user("john")
        versions = []
        for number in (1, 2):
            imap = fill(node, "A", [number])
            versions.append(content(node, "A"))
            ok(imap.delete("A"))
        ok(imap.create("A"))
        assert "give a new name" in refusal(node, "undelete", "user.john.A")
        first = str(deleted(node)[0]["id"])
        node.ctl("mailbox", "undelete", "--id", first, "user.john.A",
                 "user.john.B")
        node.ctl("mailbox", "undelete", "--user", "john", "A", "C")
        assert [content(node, "B"), content(node, "C")] == versions
        node.verify()


@test
def a_removed_user_comes_back_with_all_folders():
    with murder.Node() as node:
        node.user("john")
        fill(node, "INBOX", range(2)).logout()
        fill(node, "Sent", range(2, 4)).logout()
        before = [content(node, "INBOX"), content(node, "Sent")]
        node.ctl("user", "remove", "john")
        assert "user does not exist" in refusal(node, "undelete",
                                                "user.john.Sent")
        answer = node.ctl("mailbox", "undelete", "user.john")
        assert answer["undeleted"] == ["user.john", "user.john.Sent"], answer
        assert answer["user_added"] == "john"
        node.ctl("user", "passwd", "john", stdin=murder.PASSWORD % "john")
        node.ctl("user", "set", "john", "--wake")
        assert [content(node, "INBOX"), content(node, "Sent")] == before
        node.verify()


@test
def a_purge_frees_the_space_on_every_node():
    with cluster.Cluster(2, settings="mail_groups = 1;") as nodes:
        nodes.user("john")
        imap = fill(nodes[0], "Big", range(3), 200000)
        ok(imap.create("Kept"))
        ok(imap.delete("Big"))
        ok(imap.delete("Kept"))
        nodes.settle()
        assert "--all" in refusal(nodes[1], "purge")
        answer = nodes[1].ctl("mailbox", "purge", "--user", "john", "Big")
        assert answer["octets"] > 590000, answer
        nodes[0].await_log("sweep: 3 bodies dropped")
        assert [row["name"] for row in deleted(nodes[0])] == ["user.john.Kept"]
        assert "is kept" in refusal(nodes[0], "undelete", "user.john.Big")
        nodes[0].ctl("mailbox", "purge", "--all")
        assert deleted(nodes[1]) == []
        nodes[0].verify()


@test
def the_retention_is_a_setting():
    settings = 'store = { wal_segment = "1M"; keep_deleted = "0s"; };'
    with murder.Node(settings=settings) as node:
        node.user("john")
        ok(fill(node, "A", [1]).delete("A"))
        assert deleted(node) == []
        until(lambda: not node.verify()["messages"], "the message stays", 20)


if __name__ == "__main__":
    test.run()
