#!/usr/bin/env python3
"""One \\Seen for all users of a folder."""

import re

import layouts
import murder
from cluster import Cluster
from polling import until
from users_site import Session, add_users, deliver

test = murder.Tests()

ENTRY = "/shared/vendor/cmu/cyrus-imapd/sharedseen"
TEAM = '"Other Users/team"'
NEWS = '"Shared Folders/news"'


def seen(node: murder.Node, user: str, folder: str) -> list[int]:
    session = Session(node, user)
    session.ok(f"EXAMINE {folder}")
    numbers = [
        int(n) for n in re.findall(
            r"\d+",
            session.text("SEARCH SEEN").split("SEARCH")[1].split("\n")[0])
    ]
    session.close()
    return numbers


def prepare(node: murder.Node) -> tuple[Session, Session]:
    """Of the team's three messages, it has read the first and ann the last."""
    add_users(node, "team", "ann", "bob")
    for number in range(3):
        deliver(node, number, "team@example.org")
    team, ann = Session(node, "team"), Session(node, "ann")
    team.ok("SETACL INBOX anyone lrswite")
    team.ok("SELECT INBOX")
    team.ok("STORE 1 +FLAGS \\Seen")
    ann.ok(f"SELECT {TEAM} (CONDSTORE)")
    ann.ok("STORE 3 +FLAGS \\Seen")
    return team, ann


@test
def what_one_has_read_is_read_for_all() -> None:
    with murder.Node(settings="mail_groups = 1;") as node:
        team, ann = prepare(node)
        ann.no(f'SETMETADATA {TEAM} ({ENTRY} "true")', "right a")
        team.no(f'SETMETADATA INBOX ({ENTRY} "yes")', "true or false")
        team.ok(f'SETMETADATA INBOX ({ENTRY} "true")')
        assert re.search(r"\* 1 FETCH .*Seen", ann.text("NOOP"))
        ann.ok("FETCH 2 BODY[]")
        assert seen(node, "bob", TEAM) == [1, 2]
        assert "UNSEEN 1" in Session(node,
                                     "bob").text(f"STATUS {TEAM} (UNSEEN)")
        ann.ok("COPY 1:3 INBOX")
        assert seen(node, "ann", "INBOX") == [1, 2]
        ann.ok("SELECT INBOX")
        ann.ok("STORE 1 -FLAGS \\Seen")
        ann.ok(f"MOVE 1:2 {TEAM}")
        ann.ok(f"APPEND {TEAM} (\\Seen) {{1+}}\r\nx")
        assert seen(node, "bob", TEAM) == [1, 2, 5, 6]
        assert node.ctl_text("mailbox", "seen", "user.team") == "shared\n"
        node.ctl("mailbox", "seen", "user.team", "private")
        assert seen(node, "bob", TEAM) == []
        assert seen(node, "team", "INBOX") == [1, 2, 5, 6]
        node.verify()


@test
def every_message_of_a_large_folder_gets_a_new_modseq() -> None:
    with murder.Node() as node:
        team, ann = prepare(node)
        for _ in range(10):
            team.ok("COPY 1:* INBOX")
            team.ok("NOOP")
        modseq = re.findall(r"HIGHESTMODSEQ (\d+)", ann.text(f"SELECT {TEAM}"))
        node.ctl("mailbox", "seen", "user.team", "shared")
        until(lambda: "COUNT 3072" in ann.text(
            f"SEARCH RETURN (COUNT) MODSEQ {int(modseq[0]) + 1}"))
        node.verify()


@test
def it_survives_rename_undelete_and_restore() -> None:
    def check(at: murder.Node) -> None:
        until(lambda: seen(at, "bob", NEWS) == [1, 2])
        until(lambda: seen(at, "bob", TEAM) == [1])
        at.verify()

    with murder.Node(settings="mail_groups = 1;") as node, \
            murder.Node() as other:
        team, ann = prepare(node)
        team.ok(f'SETMETADATA INBOX ({ENTRY} "true")')
        ann.ok("STORE 2 +FLAGS \\Seen")
        team.ok("UNSELECT")
        team.ok("RENAME INBOX Old")
        team.ok("APPEND INBOX (\\Seen) {1+}\r\nx")
        node.ctl("mailbox", "rename", "user.team.Old", "news")
        check(node)
        node.ctl("backup", node.folder + "/backup")
        assert not other.ctl("restore", node.folder + "/backup")["not_restored"]
        check(other)
        node.ctl("mailbox", "delete", "news")
        node.ctl("mailbox", "undelete", "news")
        node.ctl("user", "remove", "team", "--yes")
        node.ctl("mailbox", "undelete", "user.team", "--with-credentials")
        check(node)


@test
def it_works_at_a_frontend_and_moves_with_the_user() -> None:
    with Cluster(1, "mail_groups = 2;") as cluster:
        front = cluster.add_frontend()
        _, ann = prepare(front)
        answer = front.ctl("mailbox", "seen", "user.team", "shared")
        assert answer["seen"] == "shared" and "warning" not in answer, answer
        for number in (2, 3):
            group = front.ctl("user", "show", "team")["group"]
            cluster[0].ctl("user", "move", "team", str(3 - group))
            ann.ok(f"STORE {number} +FLAGS \\Seen")
            ann.ok("COPY 1 INBOX")
        assert seen(front, "bob", TEAM) == [1, 2, 3]
        assert seen(front, "ann", "INBOX") == [1, 2]
        cluster[0].verify()


@test
def it_is_not_acknowledged_without_the_mail_group() -> None:
    layout = layouts.Layout("discrete", {"m1": "master", "b1": "backend",
                                         "f1": "frontend"})
    with layouts.Site(layout, "mail_groups = 1;") as site:
        backend, front = site[1], site[2]
        add_users(front, "team")
        team = Session(front, "team")
        team.ok("STATUS INBOX (MESSAGES)")
        backend.stop()
        # A write that leaves before the frontend notices has no known outcome.
        team.command("STATUS INBOX (MESSAGES)")
        team.no(f'SETMETADATA INBOX ({ENTRY} "true")', "UNAVAILABLE")
        assert front.ctl("mailbox", "seen", "user.team")["seen"] == "private"
        done = front.run_ctl("mailbox", "seen", "user.team", "shared")
        assert done.returncode == 1, done
        backend.start()


test.run()
