#!/usr/bin/env python3
"""The columns, orders and filters of lists, and subscribing for users."""

import time

import cluster
import dav_client
import murder
from api_client import Api, new_token, with_api
from login_client import Client, await_events
from murder import PASSWORD
from polling import until
from users_site import Session, add_administrator, add_users, deliver, refused

test = murder.Tests()

ANN, BOB, CAY = "ann@a.test", "bob@a.test", "cay@a.test"
DAN = "dan@b.test"
NEWS = "a.test!news"


def names(items):
    return [item["name"] for item in items]


def listed(node, *words):
    return names(node.ctl(*words)["users"])


def fill(node):
    """Cay has most mail, and Bob has logged in."""
    add_users(node, ANN, BOB, CAY, DAN)
    for domain in "a.test", "b.test":
        node.ctl("domain", "add", domain)
    for number, users in enumerate(((ANN, CAY, DAN), (CAY, DAN), (CAY,))):
        assert set(deliver(node, number, *users)) == {250}
    node.ctl("mailbox", "create", "--user", ANN, "Work")
    Session(node, BOB).close()
    until(lambda: node.ctl("user", "show", BOB)["last_login"])


@test
def users_are_sorted_and_filtered():
    with with_api(murder.Node()) as node:
        before = int(time.time()) - 60
        fill(node)
        api = Api(node, new_token(node, "root"))
        for noun, path, column, wanted in (
                ("user", "/users", "name", [ANN, BOB, CAY, DAN]),
                ("user", "/users", "last-login", [ANN, CAY, DAN, BOB]),
                ("user", "/users", "size", [BOB, ANN, DAN, CAY]),
                ("user", "/users", "mailboxes", [BOB, CAY, DAN, ANN]),
                ("quota", "/quotas", "messages", [BOB, ANN, DAN, CAY])):
            words = noun, "list", "--sort", column
            assert listed(node, *words) == wanted, column
            assert names(api.items(path, sort=column, limit=1)) == wanted
            wanted.reverse()
            assert names(api.items(path, sort=column, reverse="true",
                                   limit=3)) == wanted, column
            lines = node.ctl_text(*words, "--reverse").splitlines()[1:]
            assert [line.split()[0] for line in lines] == wanted, lines
        wrong = node.run_ctl("user", "list", "--sort", "age")
        assert wrong.returncode == 2 and "last-login size" in str(wrong.stderr)
        assert api.send("GET", "/users?sort=age")[0] == 422

        assert "size" not in node.ctl_text("user", "list")
        assert "size" in node.ctl_text("user", "list", "--sizes")
        size = node.ctl("user", "show", ANN)["bytes"]
        assert listed(node, "user", "list", "--larger", str(size)) == [CAY, DAN]
        refused(node, "takes a size", "user", "list", "--larger", "much")
        assert listed(node, "user", "list", "--unused-since", "1d", "--domain",
                      "a.test", "--sort", "size", "--reverse") == [CAY, ANN]
        own = Api(node, new_token(node, "a", "--domain", "a.test"))
        assert names(own.items("/users", sort="size", limit=1,
                               unused_since_ms=before * 1000)) == [ANN, CAY]
        for user in ANN, DAN:
            node.ctl("user", "set", user, "--full-name", "A. Ødegård")
        assert names(own.items("/users", search="øDEG")) == [ANN]

        page = api.ok("GET", "/users?sort=size&limit=2")
        add_users(node, "abe@a.test")
        assert names(api.items("/users", sort="size", limit=2,
                               after=page["next"])) == [DAN, CAY]


@test
def full_users_include_those_of_a_full_domain():
    def full():
        return {user["name"]: user["full"]
                for user in node.ctl("quota", "list", "--full")["users"]}

    with murder.Node() as node:
        fill(node)
        assert full() == {}
        size = node.ctl("user", "show", ANN)["bytes"]
        node.ctl("user", "set", ANN, "--quota", f"{size + 1}B")
        assert full() == {ANN: "user"}
        node.ctl("quota", "domain", "b.test", "--messages", "1")
        until(full, accept=lambda now: now == {ANN: "user", DAN: "domain"})
        text = node.ctl_text("quota", "list", "--full")
        assert "almost full" in text and "domain full" in text, text


@test
def only_sizes_need_the_mail_groups():
    with cluster.Cluster(1, "mail_groups = 1;") as nodes:
        fill(nodes[0])
        frontend = nodes.add_frontend()
        assert listed(frontend, "user", "list", "--sort", "size") == [
            BOB, ANN, DAN, CAY]
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        node = nodes[0]
        fill(node)
        for other in nodes[1], nodes[2]:
            node.ctl("node", "set-roles", other.name, "frontend,backend")
        until(lambda: [replica["node"] for replica
                       in node.status()["cluster_groups"][0]["replicas"]
                       if replica["is"] == "voter"] == [1])
        node.user("committed")
        nodes[1].kill()
        nodes[2].kill()
        assert BOB in listed(node, "user", "list")
        status, answer = node.try_ctl("user", "list", "--larger", "1G")
        assert status == 1 and BOB in names(answer["users"]), answer
        assert all(user["bytes"] is None for user in answer["users"])


@test
def sessions_name_their_client():
    def clients(*options):
        return [row.get("client") for row
                in node.ctl("session", "list", *options)["sessions"]]

    with dav_client.listening(with_api(murder.Node(
            settings='proxy.id_networks = "127.0.0.1";'))) as node:
        add_users(node, ANN)
        early = Client(node)
        early.ok('ID ("name" "Thunderbird" "version" "128")')
        assert early.login(ANN, PASSWORD % ANN).startswith("OK")
        late, silent = Session(node, ANN), Session(node, ANN)
        late.ok('ID ("name" {103+}\r\nA\x1b\n' + "é" * 50
                + ' "x-originating-ip" "192.0.2.9")')
        cut = r"A\x1b\x0a" + "é" * 27
        dav = dav_client.Client(node, ANN)
        dav.request("PROPFIND", dav.principal, Depth="0",
                    User_Agent="DAVx5/4").expect(207)
        wanted = [None, cut, "DAVx5/4", "Thunderbird 128"]
        assert clients("--sort", "client") == wanted, clients()
        assert clients("--client", "thunder") == ["Thunderbird 128"]
        assert clients("--protocol", "imap", "--sort", "client",
                       "--reverse") == ["Thunderbird 128", cut, None]
        rows = Api(node, new_token(node, "root")).items(
            "/sessions", sort="age", limit=1)
        assert [row["id"] for row in rows] == [row["id"] for row in node.ctl(
            "session", "list", "--sort", "age")["sessions"]]
        assert len(rows) == 4 and {row["ip"] for row in rows} == {"127.0.0.1"}
        await_events(node, 1, event="login", client="Thunderbird 128")
        early.close()
        await_events(node, 1, event="logout", client="Thunderbird 128")
        silent.ok("NOOP")


def subscribed(node, user):
    return Session(node, user).names("Shared Folders/*", "LSUB")


@test
def a_folder_outside_the_domain_is_named_and_not_subscribed():
    with murder.Node() as node:
        node.ctl("domain", "add", "a.test")
        node.user(ANN)
        stray = "news@a.test"
        assert "!news" in node.ctl("mailbox", "create", stray)["warning"]
        node.ctl("mailbox", "acl", stray, ANN, "lr")
        assert node.ctl("mailbox", "shares", ANN)["mailboxes"] == []
        refused(node, "may list it", "mailbox", "subscribe", stray, "--all")


@test
def folders_are_subscribed_for_those_who_may_list_them():
    news = "Shared Folders/news"
    with with_api(murder.Node()) as node:
        fill(node)
        node.ctl("mailbox", "create", NEWS)
        node.ctl("mailbox", "acl", NEWS, "anyone", "lr")
        node.ctl("mailbox", "acl", NEWS, "--", "-" + CAY, "l")
        node.ctl("mailbox", "create", NEWS + ".local")
        node.ctl("acl-group", "add", "staff@a.test", BOB, CAY)
        subscribe = "mailbox", "subscribe", NEWS
        assert node.ctl(*subscribe, "--group", "staff@a.test")["changed"] == 1
        assert [subscribed(node, user) for user in (ANN, BOB, CAY)] == [
            [], [news], []]
        status, answer = node.try_ctl(*subscribe, ANN, CAY)
        assert (status, answer["changed"]) == (1, 1), answer
        assert [one["user"] for one in answer["failures"]] == [CAY]
        assert node.ctl(*subscribe, "--all", "--subfolders")["changed"] == 2
        assert node.ctl(*subscribe, "--all", "--subfolders")["changed"] == 0
        assert subscribed(node, ANN) == [news, news + "/local"]
        refused(node, "no user is selected", *subscribe)
        refused(node, "does not exist", *subscribe, "--group", "nobody")
        refused(node, "does not exist", "mailbox", "subscribe", "gone", "--all")

        node.ctl("mailbox", "acl", "--user", ANN, "Work", DAN, "lr")
        node.ctl("mailbox", "acl", "--user", ANN, "Work", BOB, "lr")
        add_administrator(node, "boss@a.test", "a.test")
        own = Api(node, new_token(node, "a", "--domain", "a.test"))
        work = {"mailbox": "a.test!user.ann.Work"}
        assert own.ok("POST", "/subscriptions",
                      work | {"all": True})["changed"] == 2  # Ann and Bob
        assert own.send("POST", "/subscriptions",
                        work | {"users": [DAN]})[0] == 403
        assert [(one["folder"], one["subscribed"]) for one in own.items(
            f"/users/{BOB}/shared-folders", limit=2)] == [
                (news, True), (news + "/local", True),
                ("Other Users/ann/Work", True)]
        shares = node.ctl("mailbox", "shares", DAN)["mailboxes"]
        assert [one["subscribed"] for one in shares] == [False]

        node.ctl("mailbox", "delete", NEWS + ".local")
        assert node.ctl("mailbox", "unsubscribe", NEWS, "--all",
                        "--subfolders")["changed"] == 4
        assert subscribed(node, ANN) == []
        node.verify()


test.run()
