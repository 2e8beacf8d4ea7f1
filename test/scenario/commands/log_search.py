#!/usr/bin/env python3
"""murderctl log search, and its routes."""

import json
import shutil
import time
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

import cluster
import jmap_client
import murder
import perimeter
from api_client import Api, log_in, new_token, with_api
from imap_client import Imap
from jmap_site import User
from polling import until
from sieve_site import Relay, send

test = murder.Tests()

JANE, JOHN, BOB = "jane@a.test", "john@a.test", "bob@b.test"
SCRIPT = """require "fileinto";
if header :is "Subject" "bill" { fileinto "Bills"; }
if header :is "Subject" "spam" { discard; }
"""


def letter(subject: str) -> bytes:
    return (f"Subject: {subject}\r\nMessage-ID: <{subject}@example.net>\r\n"
            "\r\nHello.\r\n").encode()


def deliver(node: murder.Node, subject: str, to: str = JANE) -> None:
    assert send(node, letter(subject), to, sender="eve@example.net") == ["250"]


def search(node: murder.Node, *words: str) -> list[Any]:
    """The oldest first."""
    return list(reversed(node.ctl("log", "search", *words)["events"]))


def values(rows: list[Any], key: str) -> list[Any]:
    return [row.get(key) or row["fields"].get(key) for row in rows]


def shortfall(node: murder.Node, *words: str) -> str:
    done = node.run_ctl("log", "search", *words)
    assert done.returncode == 1, done
    return str(done.stderr)


def reconfigure(node: murder.Node, old: str, new: str) -> None:
    config = Path(node.config)
    config.write_text(config.read_text().replace(old, new))
    node.ctl("reload")


@test
def a_lost_message_is_followed_across_nodes() -> None:
    with cluster.Cluster(3, 'log_level = "error";') as nodes:
        for user in JANE, JOHN:
            nodes.user(user)
        with Imap(nodes[1].imap_port, JANE) as imap:
            imap.ok("CREATE Bills")
            imap.ok("CREATE Old")
            imap.ok(f"SETACL Old {JOHN} lrswite")
            script = Path(nodes[0].folder, "script")
            script.write_text(SCRIPT)
            nodes[0].ctl("sieve", "put", JANE, "main", str(script),
                         "--activate")
            deliver(nodes[0], "bill")
            deliver(nodes[2], "spam")
            deliver(nodes[2], "other", "John+x@a.test")
            imap.ok("SELECT Bills")
            imap.ok("UID MOVE 1 Old")
        with Imap(nodes[2].imap_port, JOHN) as imap:
            imap.ok("SELECT " + imap.text("LIST \"\" *Old").split('"/" ')[1])
            imap.ok("STORE 1 +FLAGS (\\Deleted)")
            imap.ok("EXPUNGE")

        [filed] = search(nodes[1], "--message-id", "bill@example.net")
        assert (filed["node"], filed["user"]) == ("n1", JANE), filed
        assert filed["fields"].items() >= {
            "mailbox": "Bills", "uid": "1", "script": "main",
            "line": "2"}.items(), filed
        [lost] = search(nodes[1], "--message-id", "<spam@example.net>")
        assert values([lost], "action") + values([lost], "line") == [
            "discard", "3"], lost
        where = ("--user", JANE, "--folder")
        assert values(search(nodes[0], *where, "Bills", "--uid", "1"),
                      "event") == ["delivery", "move"]
        rows = search(nodes[0], *where, "Old", "--uid", "1")
        assert values(rows, "node") == ["n2", "n3"], rows
        assert values(rows, "user") == [JANE, JOHN], rows
        assert not search(nodes[0], *where, "Old", "--uid", "2")
        assert len(search(nodes[0], "--address", "EVE@example.net")) == 3
        assert len(search(nodes[0], "--address", JOHN)) == 1
        assert not search(nodes[0], "--address", "john+y@a.test")
        assert values(search(nodes[0], "--user", JOHN, "--event",
                             "login,expunge"), "event") == ["login", "expunge"]
        assert "user.add" in values(search(nodes[2], "--user", JOHN), "command")
        assert search(nodes[0], "--event", "delivery", "--since", "1h")
        assert not search(nodes[0], "--until", "1h")
        assert search(nodes[0], "--event", "delivery",
                      "--limit", "1")[0]["user"] == JOHN
        text = nodes[0].ctl_text("log", "search", "--event", "expunge")
        assert f" n3 expunge user={JOHN} owner={JANE} mailbox=Old " in text
        assert "no event" in shortfall(nodes[0], "--event", "logout")
        assert "needs a folder" in shortfall(nodes[0], "--uid", "1")

        nodes[0].stop()
        nodes[2].kill()
        done = nodes[1].run_ctl("log", "search", "--event", "move")
        assert done.returncode == 1 and " n2 move " in done.stdout, done
        assert "node n1 does not" in done.stderr and "node n3" in done.stderr
        for node in nodes[0], nodes[2]:
            node.start(init=False)
        nodes.settle()
        words = ("log", "search", "--event", "delivery,sieve,expunge")
        until(lambda: not nodes[1].try_ctl(*words)[1]["missing"])
        status, result = nodes[1].try_ctl(*words)
        [gap, *rows] = result["events"]
        assert status == 1 and len(rows) == 4, result
        assert "history_gap" not in values(rows, "event"), rows
        assert (gap["node"], gap["fields"]["reason"]) == ("n3", "crash"), gap


@test
def a_user_is_found_after_a_rename_and_a_removal() -> None:
    with murder.Node(settings='default_domain = "a.test";') as node:
        node.user("jane")
        deliver(node, "first")
        node.ctl("user", "rename", "jane", "janet")
        deliver(node, "second", "janet@a.test")
        words = ("--event", "delivery", "--user")
        assert len(search(node, *words, "Janet@a.test")) == 2
        assert "user.rename" in values(search(node, "--user", "janet"),
                                       "command")
        node.ctl("user", "remove", "janet", "--yes")
        assert values(search(node, *words, "janet"), "message_id") == [
            "<second@example.net>"]


@test
def a_socket_and_murderctl_leave_usable_lines() -> None:
    node = murder.Node()
    path = node.folder + "/lmtp"
    perimeter.listen(node, "lmtp", address="unix:" + path)
    with node:
        node.user(JANE)
        with perimeter.Connection(path) as lmtp:
            lmtp.send(f"LHLO x\r\nMAIL FROM:<>\r\nRCPT TO:<{JANE}>\r\nDATA\r\n"
                      "Subject: x\r\n\r\nx\r\n.\r\nQUIT\r\n")
            lmtp.rest(60)
        [row] = search(node, "--folder", "INBOX", "--uid", "1")
        assert "peer_uid" in row["fields"], row
        node.ctl("mailbox", "create", "a.test!team")
        node.ctl("mailbox", "delete", "a.test!team", "--yes")
        node.ctl("mailbox", "create", "--user", JANE, "Own")
        assert values(search(node, "--folder", "a.test!team"),
                      "command")[:2] == ["mailbox.create", "mailbox.delete"]
        assert values(search(node, "--user", JANE, "--folder", "Own"),
                      "command") == ["mailbox.create"]
        node.ctl("message", "search", "--user", JANE, "SUBJECT", "tumour")
        assert "tumour" not in json.dumps(search(node))


@test
def mail_that_was_sent_or_refused_is_found() -> None:
    with jmap_client.enable(murder.Node(settings=Relay().setting)) as node:
        jane = User(node, JANE)
        text = f"From: {JANE}\r\nTo: x@example.net\r\n".encode() + letter("s")
        jane.create("EmailSubmission",
                    identityId=jane.call("Identity/get")["list"][0]["id"],
                    emailId=jane.put(text, jane.mailbox("inbox")))
        assert values(search(node, "--message-id", "s@example.net"),
                      "event") == ["submission"]
        [sent] = until(lambda: search(node, "--address", "x@example.net"))
        assert (sent["user"], sent["fields"]["result"]) == (JANE, "sent"), sent
        assert send(node, letter("r"), JOHN) != ["250"]
        assert values(search(node, "--address", JOHN), "event") == ["refused"]


@test
def a_flood_hides_nothing_and_long_results_say_so() -> None:
    users = [f"u{number}@a.test" for number in range(60)]
    with murder.Node() as node:
        node.user(JANE)
        node.ctl("user", "import", "-",
                 stdin="".join(user + ":\n" for user in users))
        with Imap(node.imap_port, JANE) as imap:
            for number in range(20):
                imap.pipeline(["SELECT nothing"] * 200)
                assert set(send(node, letter(f"m{number}"), *users)) == {"250"}
        rows = node.try_ctl("log", "search", "--event", "refused")[1]["events"]
        assert 100 <= len(rows) <= 200, len(rows)  # the hour may have turned
        [*_, last] = (row for row in rows if "more" in row["fields"])
        assert "repeats" in shortfall(node, "--user", JANE)
        assert search(node, "--user", users[0])
        assert search(node, "--user", JANE, "--event", "login")
        assert search(node, "--message-id", "m1@example.net")
        status, result = node.try_ctl(
            "log", "search", "--event", "refused", "--since",
            time.strftime("%F %T", time.localtime(last["time_ms"] // 1000 + 1)))
        assert status == 1 or last["time_ms"] % 3600000 >= 3599000, result
        assert not search(node, "--address", "last@example.net")
        for sender in 201 * ["eve@example.net"] + ["last@example.net"]:
            assert send(node, letter("r"), JOHN, sender=sender) != ["250"]
        assert "repeats" in shortfall(node, "--address", "last@example.net")
        assert "newest 1000" in shortfall(node, "--event", "delivery")
        rows = search(node, "--event", "delivery", "--limit", "5000")
        assert len({(row["user"], row["fields"]["uid"])
                    for row in rows}) == len(rows) == 1200
        assert values(rows, "time_ms") == sorted(values(rows, "time_ms"))
        newest = search(node, "--event", "delivery", "--limit", "70")
        assert newest == rows[-70:]


@test
def the_history_expires_and_can_be_turned_off() -> None:
    with murder.Node(settings='log_history = "30d";') as node:
        folder = Path(node.data, "history")
        node.user(JANE)
        assert search(node, "--user", JANE)
        assert search(node, "--since", "30d")
        for option in "--since", "--until":
            assert "has not kept" in shortfall(node, option, "31d")
        shutil.rmtree(folder)
        deliver(node, "first")
        status, result = node.try_ctl("log", "search", "--event", "delivery")
        assert status == 1 and result["events"], result
        reconfigure(node, '"30d"', '"1s"')
        until(lambda: (done := node.try_ctl(
            "log", "search", "--event", "delivery"))[0] == 0
              and not done[1]["events"])
        until(lambda: node.run_ctl("log", "search") and not any(
            path.name.startswith("00000001") for path in folder.iterdir()))
        assert "has not kept" in shortfall(node, "--since", "5m")
        reconfigure(node, '"1s"', '"0s"')
        assert "keeps no history" in shortfall(node)
        assert not list(folder.iterdir())
        reconfigure(node, '"0s";', '"1d"; log_mail_changes = false;')
        deliver(node, "second")
        status, result = node.try_ctl("log", "search", "--event", "delivery")
        assert status == 1 and len(result["events"]) == 1, result
        assert "has not kept" in shortfall(node, "--event", "delivery")
        assert "log_mail_changes" in shortfall(node, "--event", "move")


@test
def a_history_that_was_deleted_is_missed() -> None:
    with murder.Node() as node:
        folder = Path(node.data, "history")
        for name in "a", "b", "c":  # an erasure ends a segment
            count = len(list(folder.glob("*.seg")))
            node.user(name)
            node.ctl("user", "erase", name, "--yes")
            until(lambda: len(list(folder.glob("*.seg"))), accept=count.__lt__)
        node.stop()
        shutil.copytree(folder, node.folder + "/whole")
        for pattern in "00000001.*", "00000002.*", "*.open", "*", "none":
            shutil.rmtree(folder)
            shutil.copytree(node.folder + "/whole", folder)
            for path in folder.glob(pattern):
                path.unlink()
            node.start()
            done = node.run_ctl("log", "search", "--address", JANE)
            assert done.returncode == (pattern != "none"), (pattern, done)
            node.stop()
        node.start()


@test
def the_history_of_a_removed_node_is_missed() -> None:
    with cluster.Cluster(1) as nodes:
        frontend = nodes.add_frontend()
        nodes.user(JANE)
        deliver(frontend, "first")
        assert search(nodes[0], "--event", "delivery")
        frontend.kill()
        nodes[0].ctl("node", "remove", frontend.name)
        until(lambda: "gaps" in shortfall(nodes[0], "--event", "delivery"))
        later = nodes.add_frontend()
        _, result = later.try_ctl("log", "search", "--event", "delivery")
        assert [(row["node"], row["fields"]["reason"])
                for row in result["events"]] == [("n1", "node_removed")], result


@test
def dropped_refusals_of_strangers_are_missed_in_their_domain() -> None:
    login = 'plain_without_tls = true; delay = "0s"; failures_per_address = 0;'
    with with_api(murder.Node(login=login)) as node:
        tokens = []
        for user in JANE, BOB:
            domain = user.split("@")[1]
            node.ctl("domain", "add", domain)
            node.user(user)
            tokens.append(Api(node, new_token(node, domain[0], "--domain",
                                              domain, "--allow", "helpdesk")))
        for number in range(202):  # the hour may turn
            with Imap(node.imap_port) as imap:
                imap.login(f"n{number}@a.test", "wrong")
        assert [token.ok("GET", "/log?limit=1000").get("complete", True)
                for token in tokens] == [False, True]
        assert search(node, "--user", JANE)
        assert "repeats" in shortfall(node, "--event", "login_failed,refused")


@test
def the_history_has_no_text_of_mail_and_no_password() -> None:
    scripts = ('fileinto "${1}";', 'redirect "${1}";', 'error "${1}";',
               'error "\\"${1}${1}${1}${1}${1}${1}${1}${1}${1}";',
               'notify "mailto:${1}";')
    with murder.Node() as node:
        node.user(JANE)
        path = Path(node.folder, "script")
        for number, script in enumerate(scripts):
            path.write_text(
                'require ["fileinto", "variables", "ihave", "enotify"];'
                f'if header :matches "Subject" "*" {{ {script} }}')
            node.ctl("sieve", "put", JANE, "main", str(path), "--activate")
            text = b'Subject: tumour "tumour" <tumour> tumour %d\r\n\r\n'
            assert send(node, text % number, JANE) == ["250"]
        rows = search(node, "--event", "sieve_error")
        assert len(rows) == len(scripts), rows
        assert "the folder '...' " in values(rows, "reason")[0], rows
        for name in "tumour", "p@tumour", "tumour@a.test", JANE:
            with Imap(node.imap_port) as imap:
                imap.login(name, "wrong")
        assert values(search(node, "--event", "login_failed"), "user") == [
            "(unknown)", "(unknown)", "(unknown)@a.test", JANE]
        assert "tumour" not in json.dumps(search(node))
        assert "(unknown)" in shortfall(node, "--user", "nobody")


@test
def a_node_of_an_older_release_is_named() -> None:
    with cluster.Cluster(2, env={"MURDER_TUNE": "feature_level=26"}) as nodes:
        status, result = nodes[0].try_ctl("log", "search")
        assert status == 1 and result["events"], result
        assert result["missing"] == [{"node": "n2", "reason": "older version"}]


def seen(api: Api, path: str = "/log", **query: object) -> list[Any]:
    result = api.ok("GET", path + "?" + urlencode({"limit": 1000, **query}))
    assert result.get("complete", True) and not result["truncated"], result
    return list(reversed(result["items"]))


@test
def a_domain_finds_only_its_own() -> None:
    ann, chief = "ann@a.test", "chief@a.test"
    with with_api(murder.Node(settings="admin_page = true;")) as node:
        for domain in "a.test", "b.test":
            node.ctl("domain", "add", domain)
        for user in JANE, BOB, ann, chief:
            node.user(user)
        node.ctl("user", "set", chief, "--admin")
        node.ctl("domain", "grant", "a.test", ann)
        for user in JANE, BOB, chief:
            deliver(node, user.split("@")[0], user)
        with Imap(node.imap_port, JANE + "*" + chief,
                  murder.PASSWORD % chief, source="127.0.0.9") as imap:
            imap.ok("CREATE Gone")
            imap.ok("DELETE Gone")
        node.ctl("user", "rename", JANE, "janet@a.test")
        api = log_in(node, ann)
        api.ok("PUT", "/users/janet@a.test/password", {"password": "x" * 12})
        token = Api(node, new_token(node, "t", "--domain", "a.test",
                                    "--allow", "helpdesk"))
        for caller in api, token:
            rows = seen(caller)
            for word in "chief", "bob", "b.test", "127.0.0.9", "n1", "unix":
                assert word not in json.dumps(rows), (word, rows)
            assert {"delivery", "login", "mailbox_delete",
                    "admin"} <= set(values(rows, "event")), rows
            for query in ({"address": chief}, {"address": BOB},
                          {"message_id": "chief@example.net"}):
                assert not seen(caller, **query), query
            for user in chief, BOB:
                assert caller.send("GET", f"/users/{user}/log")[0] == 403
            assert len(seen(caller, "/users/janet@a.test/log",
                            event="delivery")) == 1
        assert "admin:" + ann in values(seen(api, event="admin"), "caller")
        assert "admin:" + ann not in values(seen(token), "caller")
        assert api.ok("GET", "/log?limit=1")["truncated"]
        whole = json.dumps(seen(log_in(node, chief)))
        assert BOB in whole and "127.0.0.9" in whole and "log.search" in whole

        node.ctl("user", "set", chief, "--no-admin")
        assert not seen(api, address=chief)
        assert not seen(api, f"/users/{chief}/log", event="login,delivery")

        node.ctl("domain", "rename", "a.test", "c.test", "--yes")
        for path in "/log", "/users/janet@c.test/log":
            assert values(seen(token, path, event="delivery"), "user") == [JANE]


@test
def a_mistake_does_not_look_like_no_events() -> None:
    with murder.Node() as node:
        for user in JANE, "joe":
            node.user(user)
        deliver(node, "one")
        for _ in range(2):  # the first search is no event of that user
            assert "has no account" in shortfall(node, "--user", "jnae@a.test")
        for address in "example.net", "@example.net":
            assert "is no address" in shortfall(node, "--address", address)
        for address in "joe", "nobody@example.net":
            assert not search(node, "--address", address)
        assert not search(node, "--user", JANE, "--event", "login")
        node.ctl("user", "remove", JANE)
        assert search(node, "--user", JANE)


@test
def a_domain_finds_its_commands_that_name_nobody() -> None:
    with with_api(murder.Node(settings="admin_page = true;")) as node:
        for user in JANE, BOB:
            node.user(user)
            node.ctl("domain", "add", user.split("@")[1])
            node.ctl("domain", "grant", user.split("@")[1], user)
        api = log_in(node, JANE)
        seen(api)
        last = seen(api, event="admin")[-1]["fields"]
        assert (last["caller"], last["command"]) == (
            "admin:" + JANE, "log.search"), last
        assert "a.test" not in json.dumps(seen(log_in(node, BOB)))


@test
def a_domain_finds_no_folder_or_helper_from_outside() -> None:
    chief = "chief@a.test"
    with with_api(murder.Node()) as node:
        node.user(JANE)
        node.ctl("user", "add", chief, "--no-mailbox",
                 stdin=murder.PASSWORD % chief + "\n")
        node.ctl("user", "set", chief, "--admin")
        node.ctl("mailbox", "acl", "--user", JANE, "INBOX", chief, "lrswite")
        with Imap(node.imap_port, chief) as imap:
            for domain, name in ("a.test", "ours"), ("b.test", "theirs"):
                node.ctl("domain", "add", domain)
                node.ctl("mailbox", "create", f"{domain}!{name}")
                node.ctl("mailbox", "acl", f"{domain}!{name}", chief, "lri")
                deliver(node, domain[0])
                imap.ok("SELECT user/" + JANE)
                imap.ok(f"MOVE 1 {name}@{domain}")
        for name in f"{JANE}*{chief}", f"{chief}*{JANE}":
            with Imap(node.imap_port) as imap:
                imap.login(name, "wrong")
        rows = seen(Api(node, new_token(node, "t", "--domain", "a.test",
                                        "--allow", "helpdesk")))
        assert values(rows, "event").count("move") == 2, rows
        assert "a.test!ours" in values(rows, "to"), rows
        for word in "theirs", "chief":
            assert word not in json.dumps(rows), (word, rows)


test.run()
