#!/usr/bin/env python3
"""The policy service judges a login, and a user's recipients are limited."""

from concurrent.futures import ThreadPoolExecutor

import murder
from api_client import log_in
from dav_user import User as DavUser
from login_client import events
from polling import until
from sending_site import (JANE, JOHN, one_node, rcpt, recipients, smtp_login,
                          submit, three_nodes, waiting)
from sieve_site import Relay, drain, letter, put, send
from users_site import add_administrator, add_users, refused

test = murder.Tests()

THIEF = "2001:db8::66"


def warning(node: murder.Node) -> str:
    return "".join(one["problem"] for one in node.status()["troubles"]
                   if one["kind"] == "sending_limit")


@test
def all_ways_of_sending_share_one_limit() -> None:
    relay = Relay()
    with one_node(relay, tune=",sending_limit=4") as node:
        add_users(node, JANE, JOHN)
        put(node, JANE, 'redirect :copy "forward@example.net";')
        for number in range(5):
            assert send(node, letter(number), JANE) == ["250"]
        until(lambda: len(relay.received) == 4 and waiting(node) == 1)

        assert rcpt(node, JANE.upper()) == "DUNNO"
        assert rcpt(node, JANE, protocol_state="END-OF-MESSAGE") == "DUNNO"
        DavUser(node, JANE).invite("one", "guest@example.net")
        until(lambda: relay.to("guest@example.net"))
        submit(node, JANE, 3)
        until(lambda: len(relay.received) == 7 and waiting(node) == 2)
        assert rcpt(node, JANE).startswith("450 4.7.1 The sending limit of 4 ")
        assert rcpt(node, JANE, protocol_state="END-OF-MESSAGE",
                    recipient="") == "DUNNO"
        assert rcpt(node, JOHN) == rcpt(node, "") == "DUNNO"
        assert JANE in warning(node) and JOHN not in warning(node)
        assert len(events(node, event="sending_limit", user=JANE)) == 2
        assert "to 4 recipients this hour, and 4 by rules" in node.ctl_text(
            "user", "show", JANE)

        node.ctl("user", "set", JANE, "--send-limit", "none")
        drain(node)
        assert recipients(relay) == 5 * ["forward"] + [
            "guest", "r0", "r1", "r2"]
        assert not warning(node)
        node.verify()


@test
def a_session_must_log_in_again_after_a_change() -> None:
    with one_node(Relay()) as node:
        node.user(JANE)
        node.ctl("app-password", "add", JANE, "phone")
        assert node.ctl("user", "show", JANE)["last_login"] is None
        for changes in ([["user", "passwd", JANE]],
                        [["user", "lock", JANE], ["user", "unlock", JANE]],
                        [["app-password", "remove", JANE, "phone"]]):
            assert smtp_login(node, JANE, address=THIEF)
            assert rcpt(node, JANE, "2001:db8:0::66") == "DUNNO"
            for change in changes:
                node.ctl(*change, stdin=murder.PASSWORD % JANE)
            assert not smtp_login(node, JANE, "wrong", THIEF)
            assert smtp_login(node, JANE) and rcpt(node, JANE) == "DUNNO"
            assert rcpt(node, JANE, THIEF).startswith("421 "), changes
        until(lambda: node.ctl("user", "show", JANE)["last_login"])
        for off, on in (("--no-login", "--login"), ("--disable", "--enable"),
                        ("--protocols=-smtp", "--protocols=all")):
            node.ctl("user", "set", JANE, off)
            assert rcpt(node, JANE, recipient="").startswith("421 "), off
            node.ctl("user", "set", JANE, on)
            assert rcpt(node, JANE) == "DUNNO"
        node.verify()


@test
def a_rename_or_removal_lets_no_locked_session_send() -> None:
    with one_node(Relay()) as node:
        add_users(node, JANE, JOHN)
        for name in JANE, JOHN:
            node.ctl("user", "lock", name)
        node.ctl("user", "rename", JANE, "joan@example.org", "--keep-address")
        node.ctl("user", "remove", JOHN)
        for name in JANE, JOHN:
            assert rcpt(node, name).startswith("421 "), name
        node.user(JOHN)
        assert smtp_login(node, JOHN) and rcpt(node, JOHN) == "DUNNO"


@test
def a_session_ends_with_its_name_and_passes_to_no_other_user() -> None:
    joan, kim = "joan@example.org", "kim@example.org"
    with three_nodes(Relay()) as nodes:
        def is_ended(name: str) -> bool:
            return all(rcpt(node, name, THIEF, sender="").startswith("421 ")
                       for node in nodes.nodes)

        node = nodes[0]
        add_users(node, JANE, JOHN, kim)
        node.ctl("user", "rename", JANE, joan)
        assert is_ended(JANE) and not is_ended(joan)
        node.ctl("user", "rename", JOHN, JANE)
        assert is_ended(JANE) and is_ended(JOHN)
        node.user(JOHN)
        assert is_ended(JOHN)
        assert smtp_login(node, JOHN) and rcpt(node, JOHN) == "DUNNO"
        node.ctl("user", "remove", kim)
        node.ctl("mailbox", "purge", "example.org!user.kim")
        assert is_ended(kim)
        node.verify()


@test
def odd_logins_are_counted_or_refused() -> None:
    with one_node(Relay(), tune=",sending_limit=2") as node:
        for login in "x" * 2000, "a\x01b":
            assert rcpt(node, login).startswith("451 "), login
        assert [rcpt(node, login)[:3] for login in ("kim", "Kim", "KIM")] == [
            "DUN", "DUN", "450"]
        with open(node.folder + "/secret", "w", encoding="ascii") as secret:
            secret.write("secret")
        with open(node.config, "a", encoding="utf-8") as config:
            config.write(f'smtp.user = "relay"; '
                         f'smtp.password_file = "{secret.name}";')
        node.ctl("reload")
        assert [rcpt(node, "relay") for _ in range(3)] == 3 * ["DUNNO"]


@test
def only_the_clusters_administrator_raises_a_limit() -> None:
    boss = "boss@example.org"
    with one_node(Relay(), "admin_page = true;") as node:
        node.ctl("domain", "add", "example.org")
        node.user(JANE)
        add_administrator(node, boss, "example.org")
        api, path = log_in(node, boss), "/users/" + JANE
        api.ok("PATCH", path, {"send_limit": 100})
        for limit in 101, "default", "none":
            assert api.send("PATCH", path, {"send_limit": limit,
                                            "full_name": "Jane"})[0] == 403
        user = api.ok("GET", path)
        assert user["send_limit"] == 100 and not user.get("full_name"), user
        for bad in "0", "x", "99999999999":
            refused(node, "must be a number", "user", "set", JANE,
                    "--send-limit", bad)
        node.ctl("user", "set", JANE, "--send-limit", "default")
        assert api.ok("GET", path)["send_limit"] == 500


@test
def the_limit_is_exact_across_nodes_and_restarts() -> None:
    with three_nodes(Relay(), ",sending_limit=20") as nodes:
        nodes.user(JANE)
        with ThreadPoolExecutor(9) as pool:
            codes = list(pool.map(lambda n: rcpt(nodes[n % 3], JANE)[:3],
                                  range(45)))
        assert sorted(codes) == 25 * ["450"] + 20 * ["DUN"], codes
        nodes[0].kill()
        nodes[1].kill()
        until(lambda: rcpt(nodes[2], JANE).startswith("451 "))
        assert rcpt(nodes[2], "", recipient=JANE) == "DUNNO"
        nodes[0].start()
        nodes[1].start()
        nodes.settle()
        assert rcpt(nodes[0], JANE).startswith("450 ")
        assert JANE in warning(nodes[1])


if __name__ == "__main__":
    test.run()
