#!/usr/bin/env python3
"""Tables above their fill limit: only what frees space is taken."""

import os

import dav_client
import jmap_client
import murder
from dav_user import DOMAIN, User, meeting
from login_client import events
from murder import message, ok
from polling import until

test = murder.Tests()

SETTINGS = """
store = { map_size = "16M"; fill_limit = 10; wal_segment = "1M"; };
mail_groups = 1;
"""


def fill(imap, count):
    """Copies INBOX until that is refused; the refusal."""
    for _ in range(200):
        kind, data = imap.copy("1:%d" % count, "Copies")
        if kind != "OK":
            return data[0]
    raise AssertionError("never full")


@test
def above_the_limit_mail_can_be_read_and_removed():
    count = 400
    with murder.Node(settings=SETTINGS) as node:
        node.user("john")
        folder = os.path.join(node.folder, "mail")
        os.mkdir(folder)
        for i in range(count):
            with open(os.path.join(folder, "%04d" % i), "wb") as out:
                out.write(message(i))
        node.ctl("import", "user.john", folder)
        imap = node.imap("john")
        ok(imap.create("Copies"))
        ok(imap.select("INBOX"))
        refusal = fill(imap, count)
        assert b"[UNAVAILABLE]" in refusal, refusal
        kind, data = imap.append("INBOX", None, None, message(1))
        assert kind == "NO" and b"[UNAVAILABLE]" in data[0], data
        with node.lmtp() as lmtp:
            answer = lmtp.deliver("x@example.org", ["john"],
                                  message(2))["john"]
            assert 400 <= answer[0] < 500, answer
        data = ok(imap.fetch("7", "(BODY.PEEK[])"))
        assert data[0][1] == message(6)
        # making room works, after a start too
        imap.logout()
        node.stop()
        node.start()
        imap = node.imap("john")
        ok(imap.select("Copies"))
        ok(imap.store("1:*", "+FLAGS.SILENT", r"(\Deleted)"))
        ok(imap.expunge())
        ok(imap.append("INBOX", None, None, message(count)))
        assert ok(imap.select("INBOX")) == [b"%d" % (count + 1)]
        imap.logout()
        node.verify()


@test
def a_meeting_is_deleted_without_its_record():
    with dav_client.listening(murder.Node(
            settings=SETTINGS + DOMAIN + "dav.mail_invitations = true;")
            ) as node:
        node.user("john")
        text = meeting("a", "out@example.net", "john").replace(
            b"VERSION", b"METHOD:REQUEST\r\nVERSION")
        with node.lmtp() as lmtp:
            lmtp.deliver("out@example.net", ["john"], (
                b"From: out@example.net\r\n"
                b"Content-Type: text/calendar; method=REQUEST\r\n\r\n" + text))
        imap = node.imap("john")
        ok(imap.create("Copies"))
        for _ in range(9):
            ok(imap.select("INBOX"))
            ok(imap.copy("1:*", "INBOX"))
        fill(imap, 256)
        john = User(node, "john")
        john.delete(john.path("a")).expect(204)
        until(lambda: events(node, event="meeting_record_incomplete", uid="a"))


@test
def a_full_group_builds_no_jmap_index():
    with jmap_client.enable(murder.Node(settings=SETTINGS)) as node:
        node.user("john")
        node.user("mary")
        folder = os.path.join(node.folder, "mail")
        os.mkdir(folder)
        for i in range(200):
            with open(os.path.join(folder, "%04d" % i), "wb") as out:
                out.write(message(i))
        node.ctl("import", "user.john", folder)
        imap = node.imap("john")
        ok(imap.setacl("INBOX", "mary", "lrs"))
        john, mary = (jmap_client.Client(node.jmap_port, user,
                                         murder.PASSWORD % user)
                      for user in ("john", "mary"))
        ids = john.call("Email/query")["ids"]
        ok(imap.create("Copies"))
        ok(imap.select("INBOX"))
        fill(imap, 200)
        try:
            mary.call("Email/query", accountId=john.account)
            raise AssertionError("an index was built")
        except jmap_client.JmapError as error:
            assert "no space left" in str(error), error
        # The index that exists goes on, so its user can make room.
        for start in range(0, len(ids), 10):  # EMAILS_BOUNDED_COPIES_MAX
            some = ids[start:start + 10]
            assert john.call("Email/set", destroy=some)["destroyed"] == some
        imap.logout()
        assert mary.call("Email/query", accountId=john.account)["ids"] == []


def fill_until_reported(node, user, through=None):
    imap = (through or node).imap(user)
    ok(imap.append("INBOX", None, None, message(1)))
    ok(imap.create("Copies"))
    ok(imap.select("INBOX"))
    for _ in range(7):
        ok(imap.copy("1:*", "INBOX"))
        ok(imap.noop())
    while not (troubles := node.status()["troubles"]):
        ok(imap.copy("1:*", "Copies"))
    assert [one["kind"] for one in troubles] == ["map_filling"], troubles
    imap.logout()


def enlarge_map(node):
    node.stop()
    with open(node.config) as config:
        text = config.read()
    with open(node.config, "w") as config:
        config.write(text.replace('"16M"', '"64M"'))
    node.start()


@test
def a_group_near_its_limit_takes_no_new_users():
    settings = SETTINGS.replace("groups = 1", "groups = 2").replace(
        "fill_limit = 10;", 'fill_limit = 30;')
    with murder.Node(settings=settings) as node:
        near = node.user("john")
        other = 3 - near
        fill_until_reported(node, "john")
        node.await_log(f"group {near} is closed to new users")
        assert f"group {near} nears its size limit" in node.ctl_text("status")
        assert node.run_ctl("status", "--check").returncode == 1
        assert {node.user(f"new{n}") for n in range(4)} == {other}
        assert node.ctl("rebalance", "--dry-run")["moves"] == []

        node.ctl("group", "set", str(other), "--weight", "0")
        assert node.user("nowhere-else") == near
        node.ctl("group", "set", str(other), "--weight", "1")

        enlarge_map(node)
        node.await_log(f"group {near} is open to new users again")
        until(lambda: not node.status()["troubles"])
        assert node.user("later") == near


if __name__ == "__main__":
    test.run()
