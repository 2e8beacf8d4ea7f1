#!/usr/bin/env python3
"""A stolen account: `user lock`, `user unlock` and the queue of one user."""

import os
import signal
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import murder
from account_client import SETTINGS, Page
from api_client import Api, log_in, new_token
from dav_user import User as DavUser
from jmap_site import User, refused as jmap_refused
from line_clients import Pop3, Sieve
from login_client import Client, await_events
from murder import PASSWORD, ok
from polling import outlast, until
from sending_site import (JANE, JOHN, one_node, rcpt, recipients, smtp_login,
                          submit, three_nodes, waiting)
from sieve_site import Relay, drain, letter, numbers, put, queue, send
from users_site import add_administrator, add_users, refused

test = murder.Tests()

REDIRECT = 'redirect "thief@example.net";'
KINDS = ("forwards", "vacation", "shares", "delegates", "links", "send_as",
         "app_passwords")


def deliver(node: murder.Node, number: int, to: str = JANE) -> None:
    assert send(node, letter(number), to) == ["250"]


def logs_in(node: murder.Node, user: str, password: str, to: str = "") -> bool:
    client = Client(node)
    client.authenticate("PLAIN", f"{to}\0{user}\0{password}")
    return str(client.finish()).startswith("OK")


def leave_everything(node: Any) -> None:
    put(node, JANE, 'redirect :copy "thief@example.net";', "inner", False)
    put(node, JANE, 'include "inner"; if false { redirect "${1}"; }')
    node.ctl("vacation", "set", JANE, "Pay here.")
    node.ctl("app-password", "add", JANE, "stolen")
    node.ctl("send-as", "add", JANE, JOHN)
    node.ctl("calendar", "create", JANE, "Work")
    node.ctl("calendar", "share", JANE, "Work", JOHN, "read")
    node.ctl("calendar", "publish", JANE, "Work")
    node.ctl("calendar", "delegate", JANE, JOHN, "write")
    with node.imap(JANE) as imap:
        ok(imap.setacl("INBOX", JOHN, "lr"))
        ok(imap.setacl("INBOX", "-anyone", "p"))


@test
def the_three_commands_end_a_theft() -> None:
    relay = Relay(running=False)
    with one_node(relay) as node:
        add_users(node, JANE, JOHN)
        leave_everything(node)
        submit(node, JANE, 3)
        submit(node, JOHN, 1, "john")
        assert "thief@example.net" in node.ctl_text("user", "show", JANE)
        text = node.ctl_text("user", "lock", JANE)
        for line in ("thief@example.net", "(any address)", "stolen",
                     f"INBOX with {JOHN}", f"calendar Work with {JOHN}",
                     f"delegates:     {JOHN}", "3 messages wait"):
            assert line in text, (line, text)
        assert "locked" in node.ctl_text("user", "list")
        assert rcpt(node, JANE).startswith("421 ")
        relay.start()
        node.ctl("queue", "flush")
        until(lambda: relay.received and waiting(node) == 3)
        assert "waits: the user is locked" in node.ctl_text(
            "queue", "list", "--user", JANE)

        node.ctl("user", "passwd", JANE, stdin=PASSWORD % JANE)
        refused(node, "cannot revoke", "user", "unlock", JANE, "--revoke", "x")
        preview = node.ctl("user", "unlock", JANE, "--revoke", "all",
                           "--dry-run")
        assert preview["final"] and "queue (3)" in preview["actions"][0]
        left = node.ctl("user", "unlock", JANE, "--revoke", "all")
        assert left["revoked"] == {
            "forwards": 2, "vacation": 1, "shares": 2, "delegates": 1,
            "links": 1, "send-as": 1, "app-passwords": 1, "queue": 3}, left
        assert not any(left[kind] for kind in KINDS) and not queue(node)
        assert recipients(relay) == ["john0"]
        with node.imap(JANE) as imap:
            assert b"-anyone" in ok(imap.getacl("INBOX"))[0]
        assert len(node.ctl("sieve", "list", JANE)["scripts"]) == 2
        node.verify()


@test
def invitations_that_wait_for_room_in_the_queue_are_revoked() -> None:
    relay = Relay(running=False)
    with one_node(relay, tune=",duty_mail_max=1") as node:
        add_users(node, JANE)
        dav = DavUser(node, JANE)
        dav.invite("one", "a@example.net")
        until(lambda: queue(node))
        dav.invite("two", "b@example.net")
        node.ctl("user", "lock", JANE)
        node.ctl("user", "unlock", JANE, "--revoke", "queue")
        relay.start()
        DavUser(node, JANE).sees("two", "b@example.net", "SCHEDULE-STATUS=5.")
        assert not queue(node) and not relay.received
        node.verify()


@test
def each_word_revokes_only_its_own() -> None:
    with one_node(Relay()) as node:
        add_users(node, JANE, JOHN)
        leave_everything(node)
        node.ctl("user", "set", JANE, "--no-login")
        stays = {kind for kind in KINDS if node.ctl("user", "lock", JANE)[kind]}
        assert len(stays) == len(KINDS)
        for kind in KINDS:
            left = node.ctl("user", "unlock", JANE, "--revoke",
                            kind.replace("_", "-"))
            stays.discard(kind)
            assert {one for one in KINDS if left[one]} == stays, (kind, left)
        assert node.ctl("user", "show", JANE)["no_login"]


@test
def every_login_ends_and_no_session_revives() -> None:
    with one_node(Relay(), SETTINGS) as node:
        add_users(node, JANE, "front")
        add_administrator(node, "root")
        node.ctl("user", "set", "front", "--proxy")
        app = node.ctl("app-password", "add", JANE, "phone")["password"]
        ways = [(JANE, PASSWORD % JANE, ""), (JANE, app, ""),
                ("front", PASSWORD % "front", JANE)]
        assert all(logs_in(node, *way) for way in ways)
        lines = [Pop3(node.pop3_port, JANE), Sieve(node.sieve_port, JANE)]
        imap, page = node.imap(JANE), Page(node, JANE)
        jmap, dav = User(node, JANE, is_new=False), DavUser(node, JANE)
        jmap.call("Mailbox/get")
        page.call("overview")

        node.ctl("user", "lock", JANE)
        for file in (imap.file, *(one.file for one in lines)):
            file.read()  # until the node closes the connection
        with jmap_refused(401):
            User(node, JANE, is_new=False).call("Mailbox/get")
        assert dav.invite("one", JOHN).status in (401, 403)
        assert not any(logs_in(node, *way) for way in ways)
        assert not smtp_login(node, JANE)
        assert logs_in(node, "root", PASSWORD % "root", JANE)
        assert "is locked" in node.run_ctl("user", "test", JANE).stdout

        node.ctl("user", "unlock", JANE)
        assert all(logs_in(node, *way) for way in ways)
        page.connect(node)
        page.call("overview", 401)


@test
def mail_arrives_and_waits_beyond_its_lifetime() -> None:
    relay = Relay()
    with one_node(relay, 'smtp.queue_lifetime = "20s";') as node:
        node.user(JANE)
        put(node, JANE, REDIRECT)
        node.ctl("user", "lock", JANE)
        deliver(node, 1)
        until(lambda: waiting(node) == 1)
        outlast(21)
        node.ctl("user", "rename", JANE, JOHN)
        node.ctl("user", "move", JOHN, "2")
        node.stop()
        node.start()
        assert node.ctl("queue", "list", "--user", JOHN)["total"] == 1
        assert not relay.received
        assert node.ctl("user", "unlock", JOHN)["forwards"]
        drain(node)
        assert recipients(relay) == ["thief"]
        node.ctl("user", "rename", JOHN, JANE)
        assert numbers(node, user=JANE) == [1]


@test
def a_lock_stops_a_message_that_the_relay_is_taking() -> None:
    relay = Relay()
    relay.hangs = {"RCPT": threading.Event()}
    with one_node(relay) as node:
        node.user(JANE)
        submit(node, JANE, 1)
        until(lambda: relay.hanging)
        node.ctl("user", "lock", JANE)
        relay.hangs["RCPT"].set()
        until(lambda: waiting(node) == 1 and relay.closed)
        assert not relay.received


@test
def the_queue_of_a_disabled_user_is_held() -> None:
    for tune in "", ",feature_level=26":
        relay = Relay(running=False)
        with one_node(relay, tune=tune) as node:
            add_users(node, JANE, JOHN)
            submit(node, JANE, 2)
            submit(node, JOHN, 1, "john")
            node.ctl("user", "set", JANE, "--disable")
            relay.start()
            node.ctl("queue", "flush")
            until(lambda: [one["error"] for one in queue(node)] == 2 * [
                "the user is disabled"])
            assert recipients(relay) == ["john0"]
            node.ctl("user", "set", JANE, "--enable")
            until(lambda: node.ctl("queue", "flush")["total"] == 0)
            assert recipients(relay) == ["john0", "r0", "r1"]


@test
def a_message_that_bounces_during_a_removal_is_removed() -> None:
    if not murder.has_faults():
        return
    relay = Relay()
    relay.hangs = {"RCPT": threading.Event()}
    relay.replies = {("RCPT", "r0@example.net"): "550 5.1.1 gone",
                     ("RCPT", JANE): "451 4.3.0 later"}
    with three_nodes(relay, MURDER_CRASH_AT="queue_listed:1:stop") as nodes, \
            ThreadPoolExecutor() as pool:
        group = nodes[0].user(JANE)
        submit(nodes[0], JANE, 1)
        until(lambda: relay.hanging)
        leader = until(lambda: nodes.leader(group))
        asked = next(node for node in nodes.nodes if node is not leader)
        removal = pool.submit(asked.ctl, "queue", "remove", "--user", JANE)
        os.waitpid(asked.process.pid, os.WUNTRACED)
        try:
            relay.hangs["RCPT"].set()
            await_events(leader, 1, event="outgoing", kind="bounce")
        finally:
            asked.process.send_signal(signal.SIGCONT)
        removal.result()
        assert not queue(leader)


@test
def a_removal_releases_nothing() -> None:
    relay = Relay(running=False)
    leaver = "leaver@example.org"
    with one_node(relay) as node:
        add_users(node, JANE, JOHN, leaver)
        for name in JANE, JOHN, leaver:
            submit(node, name, 2, name[:2])
        node.ctl("user", "lock", JANE)
        node.ctl("user", "remove", JANE)
        node.ctl("user", "remove", leaver)
        relay.start()
        node.ctl("queue", "flush")
        until(lambda: len(queue(node)) == waiting(node) == 2)
        assert recipients(relay) == ["jo0", "jo1", "le0", "le1"]
        assert node.ctl("queue", "list", "--user", JANE)["total"] == 2
        refused(node, "does not exist", "queue", "list", "--user", "nobody")

        node.user(JANE)  # another person
        assert node.ctl("queue", "remove", "--user", JANE)["removed"] == 0
        node.ctl("mailbox", "purge", "example.org!user.jane")
        drain(node)
        assert len(relay.received) == 4 and numbers(node, user=JANE) == []


@test
def removing_a_users_queue_destroys_no_received_mail() -> None:
    relay = Relay(running=False)
    with one_node(relay) as node:
        add_users(node, JANE, JOHN)
        put(node, JANE, REDIRECT)
        deliver(node, 1)
        for _ in range(6):  # more than a page, and than a command
            submit(node, JANE, 150)
            submit(node, JOHN, 30)
        [only] = [one for one in queue(node) if one.get("only_copy")]
        assert "only copy" in node.ctl("queue", "remove", only["id"],
                                       "--dry-run")["note"]
        refused(node, "not both", "queue", "remove", only["id"], "--user", JANE)
        refused(node, "or --user", "queue", "remove")
        done = node.ctl("queue", "remove", "--user", JANE)
        assert (done["removed"], done["returned"]) == (901, 1), done
        await_events(node, 1, event="outgoing", stored="INBOX")
        until(lambda: len(queue(node)) == 180)
        assert {one["user"] for one in queue(node)} == {JOHN}
        assert numbers(node, user=JANE) == [1]
        node.verify()


@test
def a_body_counts_once_for_all_of_its_recipients() -> None:
    with one_node(Relay(running=False)) as node:
        node.user(JANE)
        submit(node, JANE, 200, padding=6_000_000)
        submit(node, JANE, 1)
        assert sum(one["bytes"] for one in queue(node)) > 1 << 30
        assert node.ctl("queue", "remove", "--user", JANE)["removed"] == 201
        node.verify()


@test
def the_queue_is_listed_by_age_and_one_message_is_sent() -> None:
    relay = Relay()
    relay.replies = {("RCPT", f"r{n}@example.net"): "451 4.3.0 later"
                     for n in range(12)}
    with one_node(relay) as node:
        node.user(JANE)
        api = Api(node, new_token(node, "ops", "--allow", "operations"))
        submit(node, JANE, 12)
        until(lambda: all(one["attempts"] for one in queue(node)))
        items = api.items("/queue", limit=5)
        assert [one["to"] for one in items] == [
            f"r{n}@example.net" for n in range(12)]
        assert "subject:  Offer" in node.ctl_text("queue", "show",
                                                  items[0]["id"])
        assert api.send("GET", "/queue/subjects?id=" + items[0]["id"])[0] == 403
        relay.replies = {}
        api.ok("POST", f"/queue/messages/{items[3]['id']}/flush")
        until(lambda: len(queue(node)) == 11)
        assert recipients(relay) == ["r3"]


@test
def a_domains_administrator_stays_within_the_domain() -> None:
    boss, other, root = "boss@example.org", "bob@b.test", "root@example.org"
    with one_node(Relay(running=False), "admin_page = true;") as node:
        node.ctl("domain", "add", "example.org")
        add_users(node, JANE, other, root)
        node.ctl("user", "set", root, "--admin")
        add_administrator(node, boss, "example.org")
        for name in JANE, other, root:
            submit(node, name, 1)
        node.ctl("mailbox", "acl", "example.org!user.jane", other, "lr")
        api = log_in(node, boss)
        for name in other, root:
            for method, path in (("POST", "lock"), ("POST", "unlock"),
                                 ("GET", "queue"), ("DELETE", "queue"),
                                 ("POST", "queue/flush")):
                body = {"revoke": ["none"]} if path == "unlock" else None
                status = api.send(method, f"/users/{name}/{path}", body)[0]
                assert status == 403, (name, path, status)
        ids = ",".join(one["id"] for one in queue(node))
        [mine] = api.items(f"/users/{JANE}/queue")
        assert api.ok("GET", "/queue/subjects?id=" + ids)["items"] == [
            {"id": mine["id"], "subject": "Offer"}]
        assert api.ok("POST", f"/users/{JANE}/lock")["shares"] == [
            "INBOX with (outside the domain)"]

        token = Api(node, new_token(node, "plain"))
        path, body = f"/users/{JANE}/unlock", {"revoke": ["all"]}
        assert token.send("POST", path, body)[0] == 403
        assert api.ok("POST", path, body)["queue"] == 0
        assert len(queue(node)) == 2
        api = log_in(node, root)
        assert api.send("POST", f"/users/{root}/lock")[0] == 422
        assert "privileges" in node.ctl("user", "lock", root)["warning"]
        assert api.send("GET", "/users")[0] == 401


@test
def a_lock_holds_on_all_nodes_and_after_a_failover() -> None:
    relay = Relay()
    with three_nodes(relay) as nodes:
        group = nodes[0].user(JANE)
        put(nodes[0], JANE, REDIRECT)
        imap = nodes[2].imap(JANE)
        nodes[1].ctl("user", "lock", JANE)
        imap.file.read()
        assert all(rcpt(node, JANE).startswith("421 ") for node in nodes.nodes)
        deliver(nodes[2], 1)
        until(lambda: waiting(nodes[0]) == 1)
        until(lambda: nodes.leader(group)).kill()
        node = nodes.living()[0]
        until(lambda: node.try_ctl("queue", "list")[0] == 0)
        found = until(lambda: (answer := node.try_ctl("user", "lock", JANE)[1])
                      .get("queue") and answer)
        assert found["missing"] and not found["complete"], found
        assert not relay.received
        until(lambda: node.try_ctl("user", "unlock", JANE)[0] == 0)
        drain(node)
        assert recipients(relay) == ["thief"]


@test
def a_backup_keeps_the_lock_and_the_limit() -> None:
    with tempfile.TemporaryDirectory() as folder:
        with one_node(Relay()) as node:
            node.user(JANE)
            node.ctl("user", "set", JANE, "--send-limit", "7")
            node.ctl("user", "lock", JANE)
            node.ctl("backup", folder + "/backup")
        for tune, state in ("", "locked"), (",feature_level=26", "no_login"):
            with one_node(Relay(), tune=tune) as node:
                node.ctl("restore", folder + "/backup", "--drill")
                user = node.ctl("user", "show", JANE)
                assert user[state], user
                assert user["send_limit"] == (500 if tune else 7), user


@test
def level_26_names_the_way_out() -> None:
    relay = Relay(running=False)
    with one_node(relay, tune=",feature_level=26,sending_limit=1") as node:
        node.user(JANE)
        refused(node, "--no-login", "user", "lock", JANE)
        refused(node, "level 27", "queue", "remove", "--user", JANE)
        refused(node, "level 27", "user", "set", JANE, "--send-limit", "5")
        submit(node, JANE, 2)
        assert node.ctl("queue", "list", "--user", JANE)["total"] == 2
        assert [rcpt(node, JANE) for _ in range(2)] == 2 * ["DUNNO"]
        relay.start()
        node.ctl("queue", "flush")
        drain(node)
        node.ctl("user", "set", JANE, "--no-login")
        assert rcpt(node, JANE).startswith("421 ")


if __name__ == "__main__":
    test.run()
