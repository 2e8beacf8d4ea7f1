#!/usr/bin/env python3
"""The cluster follows the users that a control panel renames and deletes."""

import contextlib
import json
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import cluster
import murder
import source_site
from accounts.pam import LATER, WRONG, login
from api_client import Api, new_token, with_api
from commands.troubles import await_trouble, await_well
from ldap_server import Directory
from panel_site import (Panel, check_stop, check_story, salted, send, share,
                        subjects)
from polling import outlast, until
from source_site import accounts, configure, deliver, section, session
from users_site import refused

test = murder.Tests()

RETIRE = 'sources.retire_after = "1s";\n'
IDENTITY = section("sql", identity_query=(
    "SELECT created AS account_id FROM mailbox WHERE username = '%u'"))


def database(node):
    return source_site.Sqlite(Path(node.folder, "accounts.db"))


@contextlib.contextmanager
def site(*names, lists=True, settings="", pause_ms=3_600_000):
    """Each of the users has a message with that name as its subject."""
    node = source_site.new_node()
    node.env["MURDER_TUNE"] += f",reconcile_pause_ms={pause_ms}"
    with node:
        panel = Panel(database(node), lists=lists)
        configure(node, panel.settings + settings)
        for name in names:
            assert send(node, panel.add(name), name) == 250
        yield node, panel


def listing_only_active(panel):
    """As the query of PostfixAdmin's manual does."""
    return panel.settings.replace('mailbox"', 'mailbox WHERE active = 1"')


def reconcile(node, *options):
    return node.ctl("source", "reconcile", *options)


def states(node):
    return {user["name"]: user["source_state"] for user in
            node.ctl("user", "list", "--gone", "--held")["users"]}


def sees_shares(node, user):
    return "Other Users" in session(node, user, "secret").text('LIST "" *')


@test
def a_rename_is_followed_by_whatever_comes_first():
    with site("ann", "bob", "cay", "dan") as (node, panel):
        reconcile(node)
        for old in "ann", "bob", "cay", "dan":
            panel.rename(old, old + "2")
        assert send(node, "ann2", "after") == 250
        assert subjects(node, "bob2") == ["bob"]
        assert node.ctl("user", "show", "cay2")["former_name"] == "cay"
        assert reconcile(node)["renamed"] == 1
        assert accounts(node) == {"ann2", "bob2", "cay2", "dan2"}
        assert subjects(node, "ann2") == ["ann", "after"]
        assert send(node, "ann", "old") == 550
        node.ctl("user", "rename", "ann", "ann2", "--keep-address")
        assert send(node, "ann", "kept") == 250
        assert subjects(node, "ann2")[-1] == "kept"
        node.ctl("verify")


@test
def renamed_users_who_arrive_together_get_their_own_mail():
    names = [f"user{n}" for n in range(8)]
    with site(*names) as (node, panel), ThreadPoolExecutor(8) as pool:
        reconcile(node)
        for old in names:
            panel.rename(old, "new" + old)
        assert list(pool.map(lambda old: send(node, "new" + old, "after"),
                             names)) == [250] * len(names)
        for old in names:
            assert subjects(node, "new" + old) == [old, "after"]


@test
def a_uuid_needs_no_listing():
    with site("other", lists=False) as (node, panel):
        assert send(node, panel.add("ann", uuid.uuid4()), "ann") == 250
        panel.rename("ann", "bob")
        panel.set("bob", f"password = '{salted('secret')}'")
        panel.add("ann", uuid.uuid4())
        assert subjects(node, "bob") == ["ann"]
        assert subjects(node, "ann") == []
        refused(node, "sql.iterate_query", "source", "users")


@test
def an_account_that_is_set_aside_stays_aside():
    with site("other") as (node, panel):
        assert send(node, panel.add("ann", uuid.uuid4()), "old") == 250
        share(node, "ann", "other")
        node.ctl("user", "rename", "ann", "archive")
        reconcile(node)
        assert subjects(node, "ann") == [] and sees_shares(node, "other")


@test
def a_doubtful_rename_waits_for_the_administrator():
    with site("ann", "bob", "other", lists=False) as (node, panel):
        panel.rename("ann", "ann2")
        assert send(node, "ann2", "after") == 451
        assert login(node, "ann2", "secret") == LATER
        assert "ann2" in await_trouble(node, "account_held")["problem"]
        assert "renamed to ann2" in node.ctl_text("user", "list", "--held")
        assert reconcile(node)["held"] == 1
        node.ctl("user", "rename", "ann", "ann2")
        assert subjects(node, "ann2") == ["ann"]
        panel.rename("bob", "stranger")
        assert send(node, "stranger", "new") == 451
        node.ctl("user", "add", "stranger", "--external")
        assert subjects(node, "stranger") == []
        assert states(node) == {"bob": "gone"}
        await_well(node)


@test
def users_of_one_second_never_get_each_others_mail():
    for stored in None, salted("secret"):
        with site("other") as (node, panel):
            for name in "ann", "bob":
                panel.add(name, 1000, stored=stored)
            assert send(node, "ann", "private") == 250
            reconcile(node)
            panel.delete("ann")
            reconcile(node)
            if stored:
                assert send(node, "bob", "hello") == 451
                node.ctl("user", "add", "bob", "--external")
            assert subjects(node, "bob") == []


@test
def a_later_twin_does_not_inherit_an_inactive_account():
    for is_listed_first in True, False:
        with site("other") as (node, panel):
            first = salted("secret")
            assert send(node, panel.add("ann", 1, stored=first), "ann") == 250
            reconcile(node)
            panel.add("bob", 1, stored=first)
            if is_listed_first:
                reconcile(node)
                panel.delete("ann")
            else:
                panel.set("ann", "active = 0")
            assert login(node, "bob", "secret") == LATER
            reconcile(node)
            assert "ann" in accounts(node)


@test
def a_twin_who_comes_long_after_a_deletion_inherits_nothing():
    for is_name_reused in False, True:
        with site("other") as (node, panel):
            first = salted("secret")
            assert send(node, panel.add("ann", 1, stored=first), "ann") == 250
            reconcile(node)
            panel.delete("ann")
            if is_name_reused:
                panel.add("ann")
            reconcile(node)
            panel.add("bob", 1, stored=first)
            assert login(node, "bob", "secret") == LATER
            assert reconcile(node)["renamed"] == 0


@test
def the_identity_query_tells_an_inactive_twin_from_a_rename():
    with site("other", settings=IDENTITY) as (node, panel):
        first = salted("secret")
        for name, created in ("ann", 1), ("cay", 2):
            panel.add(name, created, stored=first)
            assert send(node, name, name) == 250
        panel.set(panel.add("bob", 1, stored=first), "active = 0")
        reconcile(node)
        panel.delete("ann")
        panel.set("bob", "active = 1")
        assert login(node, "bob", "secret") == LATER

        configure(node, listing_only_active(panel) + IDENTITY)
        panel.set("cay", "active = 0")
        assert subjects(node, panel.add("dan", 2, stored=first)) == []


@test
def without_it_an_inactive_user_may_be_a_twin():
    for earlier_passes, is_active in (0, 1), (2, 1), (2, 0):
        with site("other") as (node, panel):
            first = salted("secret")
            assert send(node, panel.add("ann", 1, stored=first), "ann") == 250
            for _ in range(earlier_passes):
                reconcile(node)
            panel.set("ann", f"active = {is_active}")
            panel.set(panel.add("bob", 1, stored=first), "active = 0")
            for _ in range(2):
                reconcile(node)
            panel.delete("ann")
            panel.set("bob", "active = 1")
            assert login(node, "bob", "secret") == LATER
            assert reconcile(node)["renamed"] == 0


@test
def one_pass_follows_a_chain_of_renames():
    with site("ann", "bob", "cay", "other") as (node, panel):
        reconcile(node)
        for old, new in ("cay", "dan"), ("bob", "cay"), ("ann", "bob"):
            panel.rename(old, new)
        assert reconcile(node)["renamed"] == 3 and not states(node)
        assert [subjects(node, name) for name in ("bob", "cay", "dan")] == [
            ["ann"], ["bob"], ["cay"]]


@test
def a_rename_takes_no_aliases_mail():
    with site("boss", "other") as (node, panel):
        assert send(node, panel.add("ann", uuid.uuid4()), "ann") == 250
        node.ctl("alias", "add", "hr", "boss")
        panel.rename("ann", "hr")
        assert reconcile(node)["held"] == 1
        assert send(node, "hr", "for-hr") == 250
        assert subjects(node, "boss") == ["boss", "for-hr"]


@test
def a_cached_id_binds_no_new_account():
    with site("other") as (node, panel):
        configure(node, panel.settings, cache="1h")
        assert send(node, panel.add("ann", uuid.uuid4()), "first") == 250
        panel.rename("ann", "bob")
        assert subjects(node, "bob") == ["first"]
        panel.add("ann", uuid.uuid4())
        assert send(node, "ann", "second") == 451
        assert subjects(node, "ann") == []


@test
def a_restore_and_an_undelete_keep_the_standing():
    with site("other") as (node, panel), source_site.new_node() as new:
        for name in "ann", "cay":
            assert send(node, panel.add(name, uuid.uuid4()), name) == 250
        share(node, "cay", "other")
        panel.delete("cay")
        reconcile(node)
        node.ctl("backup", node.folder + "/backup")
        node.ctl("user", "remove", "ann")
        node.ctl("mailbox", "undelete", "user.ann", "--with-credentials")
        panel.rename("ann", "bob")
        configure(new, panel.settings)
        new.ctl("restore", node.folder + "/backup")
        for each in node, new:
            assert subjects(each, "bob") == ["ann"]
            assert not sees_shares(each, "other")
            each.ctl("verify")


@test
def another_cluster_restores_no_mail_to_a_namesake():
    with site("ann", "bob") as (node, panel), source_site.new_node() as new:
        backup = node.folder + "/backup"
        node.ctl("backup", backup)
        panel.delete("ann")
        panel.add("ann")
        configure(new, panel.settings)
        assert subjects(new, "ann") == subjects(new, "bob") == []
        assert "--into" in new.run_ctl("restore", backup, "--user",
                                       "ann").stderr
        new.ctl("restore", backup, "--user", "bob", "--with-credentials")
        assert (subjects(new, "ann"), subjects(new, "bob")) == ([], ["bob"])


@test
def an_account_that_needs_no_source_is_not_gone():
    with site("ann", "bob", "cay", "dan", pause_ms=500) as (node, panel):
        for name in "ann", "bob", "cay":
            panel.delete(name)
        until(lambda: len(states(node)) == 3)
        node.ctl("user", "passwd", "ann", stdin="secret\n")
        node.ctl("user", "set", "bob", "--no-login")
        until(lambda: states(node) == {"cay": "gone"})
        configure(node, "")
        until(lambda: not states(node))


@test
def swapped_names_and_a_reused_name_are_held():
    with site("ann", "bob", "cay", "other") as (node, panel):
        reconcile(node)
        panel.delete("cay")
        panel.add("cay")
        assert send(node, "cay", "new") == 451
        assert "cay" in await_trouble(node, "account_held")["problem"]
        panel.rename(panel.rename("ann", "swap"), "swap2")
        panel.rename("bob", "ann")
        panel.rename("swap2", "bob")
        reconcile(node)
        assert states(node) == {"ann": "renamed", "bob": "renamed",
                                "cay": "replaced"}
        assert node.status()["accounts"] == {"gone": 0, "held": 3}
        for old, new in ("ann", "swap"), ("bob", "ann"), ("swap", "bob"):
            node.ctl("user", "rename", old, new)
        node.ctl("user", "rename", "cay", "cay.old")
        assert [subjects(node, name) for name in ("ann", "bob", "cay")] == [
            ["bob"], ["ann"], []]
        await_well(node)


@test
def a_gone_users_shares_disappear_and_return():
    with site("ann", "bob", pause_ms=200) as (node, panel):
        share(node, "ann", "bob")
        reader = session(node, "bob", "secret")
        reader.ok('SELECT "Other Users/ann"')
        panel.set("ann", "active = 0")
        until(lambda: states(node) == {"ann": "gone"})
        assert not sees_shares(node, "bob")
        with contextlib.suppress(EOFError, OSError):
            assert "shared" not in str(reader.command("FETCH 1:* BODY.PEEK[]"))
        assert "shares are hidden" in node.ctl_text("user", "show", "ann")
        assert "user list --gone" in node.ctl_text("status")
        await_well(node)
        panel.set("ann", "active = 1")
        until(lambda: sees_shares(node, "bob"))
        configure(node, panel.settings + "sources.follow = false;\n")
        panel.delete("ann")
        until(lambda: states(node) == {"ann": "gone"})
        assert sees_shares(node, "bob")


@test
def a_rename_is_followed_once_that_is_turned_on():
    with site("other", settings="sources.follow = false;\n") as (node, panel):
        assert send(node, panel.add("ann", uuid.uuid4()), "old") == 250
        panel.rename("ann", "bob")
        assert reconcile(node)["gone"] == 1
        configure(node, panel.settings)
        assert reconcile(node)["renamed"] == 1


@test
def only_deleted_users_are_retired():
    spared = "inactive", "team", "archived", "renamed", "other"
    with site("gone", *spared, settings=RETIRE) as (node, panel):
        node.ctl("user", "add", "future", "--external")
        node.ctl("user", "set", "team", "--no-login")
        node.ctl("user", "rename", "archived", "archived.old")
        for name in "gone", "team", "archived":
            panel.delete(name)
        panel.set("inactive", "active = 0")
        panel.rename("renamed", "unsure")
        assert reconcile(node)["retired"] == 0
        until(lambda: reconcile(node)["retired"] == 1)
        outlast(2)
        assert reconcile(node)["retired"] == 0
        assert accounts(node) == {"inactive", "team", "archived.old", "future",
                                  "renamed", "other"}
        node.ctl("mailbox", "undelete", "user.gone")
        assert reconcile(node)["retired"] == 0
        node.ctl("verify")


@test
def retiring_waits_while_the_user_may_have_another_name():
    with site("other", "leaver", settings=RETIRE) as (node, panel):
        panel.add("unused", 1000)
        assert send(node, panel.add("twin", 1000), "twin") == 250
        reconcile(node)
        panel.set("twin", f"username = 'b', password = '{salted('secret')}'")
        panel.set("leaver", "username = 'left', active = 0")
        until(lambda: "user left" in node.run_ctl("source", "reconcile").stderr)
        node.ctl("user", "rename", "leaver", "left")
        assert reconcile(node)["retired"] == 0
        assert accounts(node) == {"other", "left", "twin"}


@test
def inactive_users_who_vanish_get_the_whole_period():
    users = [f"u{number}" for number in range(9)]
    with site(*users, settings=RETIRE) as (node, panel):
        panel.run("UPDATE mailbox SET active = 0 WHERE username < 'u6';")
        reconcile(node, "--accept")
        outlast(2)
        panel.run("DELETE FROM mailbox WHERE active = 0;")
        refused(node, "--accept", "source", "reconcile")
        assert reconcile(node, "--accept")["retired"] == 0
        until(lambda: reconcile(node) and accounts(node) == set(users[6:]))


@test
def a_listing_of_active_users_retires_no_inactive_one():
    with site("inactive", "deleted", "other") as (node, panel):
        source_site.write(node, listing_only_active(panel) + RETIRE)
        refused(node, "sql.identity_query", "reload")
        configure(node, listing_only_active(panel) + RETIRE + IDENTITY)
        panel.set("inactive", "active = 0")
        reconcile(node)
        panel.delete("deleted")
        until(lambda: reconcile(node) and "deleted" not in accounts(node))
        assert accounts(node) == {"inactive", "other"}


@test
def an_inactive_user_without_an_account_stops_no_retirement():
    with site("deleted", "other", settings=RETIRE + IDENTITY) as (node, panel):
        assert send(node, panel.add("ann", uuid.uuid4()), "ann") == 250
        panel.set("ann", "username = 'left', active = 0")
        panel.set(panel.add("unused"), "active = 0")
        panel.delete("deleted")
        until(lambda: reconcile(node, "--accept")["retired"] == 1)
        assert accounts(node) == {"left", "other"}


@test
def users_who_arrive_inactive_are_not_suddenly_missing():
    users = [f"u{number}" for number in range(7)]
    with site("other") as (node, panel):
        configure(node, "")
        for name in users:
            panel.set(panel.add(name), "active = 0")
            node.ctl("user", "add", name, "--external")
            assert send(node, name, name) == 250
        configure(node, panel.settings + IDENTITY)
        until(lambda: all(node.ctl("user", "show", name)["binding"] == "bound"
                          for name in users))
        assert reconcile(node)["gone"] == len(users)
        panel.set("u0", "active = 1")
        assert subjects(node, "u0") == ["u0"]


@test
def passes_that_keep_failing_are_a_trouble():
    with site("ann", "other", pause_ms=200) as (node, panel):
        configure(node, panel.settings.replace(
            "created AS account_id", "created AS account_id, CASE WHEN "
            "username LIKE 'bad%%' THEN 'anyone' ELSE username END AS user"))
        panel.run("INSERT INTO mailbox (username) VALUES "
                  + ", ".join(f"('bad{number}')" for number in range(20)))
        assert "bad" in await_trouble(node, "accounts_unreconciled")["problem"]
        panel.run("DELETE FROM mailbox WHERE username LIKE 'bad%';")
        await_well(node)


@test
def a_stop_does_not_wait_for_a_listing():
    with source_site.new_node() as node:
        check_stop(node, database(node), (
            "WITH RECURSIVE endless (n) AS (SELECT 1 UNION ALL SELECT n "
            "FROM endless) SELECT MAX(n) AS user FROM endless"))


@test
def a_wrong_source_retires_nobody():
    users = [f"u{number}" for number in range(9)]
    with site(*users, settings=RETIRE) as (node, panel):
        panel.delete("u0")
        reconcile(node)
        outlast(2)
        with panel.down():
            refused(node, "incomplete", "source", "reconcile")
        panel.run("UPDATE mailbox SET active = 0;")
        refused(node, "incomplete", "source", "reconcile")
        panel.run("UPDATE mailbox SET active = 1 WHERE username > 'u6';")
        until(lambda: "--accept" in node.run_ctl("source", "reconcile").stderr)
        await_trouble(node, "accounts_unreconciled")
        panel.run("UPDATE mailbox SET active = 1;")
        for wrong, text in (("SELECT username FROM mailbox LIMIT 0", "most"),
                            ("SELECT created FROM mailbox", "no column"),
                            ("SELECT username FROM lost", "no such table")):
            configure(node, panel.settings.replace(
                json.dumps("SELECT username FROM mailbox"), json.dumps(wrong))
                + RETIRE)
            refused(node, text, "source", "reconcile")
        assert accounts(node) == set(users) and states(node) == {"u0": "gone"}
        configure(node, panel.settings)
        panel.run("DELETE FROM mailbox WHERE username < 'u7';")
        assert reconcile(node, "--accept")["gone"] == 7
        await_well(node)


@test
def commands_know_a_user_before_the_first_login():
    with site("other") as (node, panel):
        for name in "ann", "bob", "cay", "dan":
            panel.add(name)
        assert node.ctl_text("source", "users").split() == [
            "other", "ann", "bob", "cay", "dan"]
        node.ctl("vacation", "off", "ann")
        node.ctl("alias", "add", "all", "bob", "cay")
        refused(node, "does not exist", "user", "remove", "dan")
        refused(node, "does not exist", "user", "show", "nobody")
        with panel.down():
            refused(node, "no answer", "user", "show", "dan")
        assert accounts(node) == {"other", "ann", "bob", "cay"}


@test
def a_domains_token_sets_a_vacation_before_the_first_login():
    with with_api(source_site.new_node()) as node:
        panel = Panel(database(node))
        configure(node, panel.settings + 'smtp.relay = "127.0.0.1:9";\n')
        node.ctl("domain", "add", "a.test")
        api = Api(node, new_token(node, "panel", "--domain", "a.test"))
        away = {"subject": "Away", "text": "Back soon"}
        for user, status in (panel.add("ann@a.test"), 200), (
                panel.add("bob@b.test"), 403), ("nobody@a.test", 404):
            assert api.send("PUT", f"/users/{user}/vacation", away)[0] == status
        assert accounts(node) == {"ann@a.test"}


@test
def reading_creates_no_account():
    with with_api(source_site.new_node()) as node:
        panel = Panel(database(node))
        configure(node, panel.settings)
        api = Api(node, new_token(node, "viewer", "--read-only"))
        panel.add("ann")
        for path, status in (("", 200), ("/vacation", 200), ("/scripts", 200),
                             ("/app-passwords", 200), ("/active-script", 404)):
            assert api.send("GET", "/users/ann" + path)[0] == status, path
        assert api.send("GET", "/users/nobody")[0] == 404
        assert node.ctl("user", "show", "ann")["messages"] == 0
        assert "no account yet" in node.ctl_text("user", "show", "ann")
        node.ctl("quota", "list", "ann")
        node.ctl("sieve", "test", "ann", "-", stdin="Subject: a\n\ntext\n")
        assert not accounts(node)


@test
def ldap_and_a_passwd_file_are_followed_too():
    with Directory() as ldap, site() as (node, _):
        path = Path(node.folder, "users")
        path.write_text("".join(
            f"{name}:{salted('secret')}::::::account_id={name}\n"
            for name in ("kim", "lee", "max", "ned")))
        configure(node, ldap.preset() + section("passwd_file", path=str(path)))
        for name in "eve", "fay", "gus":
            ldap.entries[ldap.person(name)]["objectguid"] = [name]
        for name in "eve", "fay", "gus", "kim", "lee", "max", "ned":
            assert deliver(node, name) == 250
        reconcile(node)
        for name in "eve", "fay":
            ldap.remove(name)
        ldap.entries[ldap.person("eva")]["objectguid"] = ["eve"]
        path.write_text(path.read_text().replace("kim:", "kai:")
                        .replace("lee:", "#lee:"))
        assert reconcile(node)["renamed"] == 2
        assert states(node) == {"fay": "gone", "lee": "gone"}
        assert {"eva", "kai"} <= accounts(node)


@test
def another_node_takes_over_the_passes():
    with cluster.Cluster(3, "mail_groups = 1;", env={
            "MURDER_TUNE": "reconcile_pause_ms=200"}) as nodes:
        panel = Panel(database(nodes[0]))
        for node in nodes:
            configure(node, panel.settings)
        for name in "ann", "bob":
            assert send(node, panel.add(name), name) == 250
        nodes[0].stop()
        panel.delete("ann")
        until(lambda: states(nodes[2]) == {"ann": "gone"})


@test
def nothing_stays_with_the_old_name_of_a_moving_user():
    with cluster.Cluster(1, "mail_groups = 2;") as nodes:
        node = nodes[0]
        panel = Panel(database(node))
        configure(node, panel.settings)
        for name in "ann", "boss":
            assert send(node, panel.add(name, uuid.uuid4()), name) == 250
        share(node, "boss", "ann")
        node.ctl("alias", "add", "team", "ann")
        secret = node.ctl("app-password", "add", "ann", "phone")["password"]
        client = session(node, "ann", "secret")
        node.ctl("user", "move", "ann", "--no-wait",
                 str(3 - node.ctl("user", "show", "ann")["group"]))
        panel.rename("ann", "bob")
        panel.add("ann", uuid.uuid4())
        for name, subject in ("bob", "renamed"), ("ann", "new"):
            assert until(lambda name=name, subject=subject: send(
                node, name, subject), accept=lambda code: code != 451) == 250
        assert send(node, "team", "team") == 250
        assert client.response().startswith("* BYE")
        assert subjects(node, "bob", secret) == ["ann", "renamed", "team"]
        assert subjects(node, "ann") == ["new"]
        assert login(node, "ann", secret) == WRONG
        assert sees_shares(node, "bob") and not sees_shares(node, "ann")


@test
def nobody_gets_another_persons_mail():
    with source_site.new_node() as node:
        check_story([node], database(node), seed=2, steps=60)


@test
def nor_in_long_stories_on_three_nodes():
    for seed in range(3, 9):
        with cluster.Cluster(3, "mail_groups = 2;", env={
                "MURDER_TUNE": "reconcile_pause_ms=300,probe_ms=500"},
                login='plain_without_tls = true; delay = "0s"; '
                      "failures_per_user = 0; failures_per_address = 0;"
                ) as nodes:
            check_story(nodes.nodes, database(nodes[0]), seed, steps=200)
            nodes[0].ctl("verify")


test.run()
