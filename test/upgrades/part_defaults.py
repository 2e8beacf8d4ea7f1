"""Every cluster gets the safe defaults, and an upgrade opens nothing."""

import os
import pathlib
import re
import subprocess

import ldap_cases
import murder
from ldap_server import BASE, Directory
from migrations.old_servers import LEARN, logs_in
from perimeter import configure
from polling import throughout, until
from releases import RELEASES
from rig import (NEW, await_level, from_releases, restart, switch, three_nodes,
                 use)
from sieve_site import Relay

[PREVIOUS] = [release for release in RELEASES if release.level == 26]
# The level from which a new cluster had today's value.
CLOSED = {"dav.scheduling": 17, "dav.users_addressbook": 17,
          "sources.follow": 23, "admin_page": 25}
CHANGED = {
    "limits.memory": 11, "acl.inherit_from_inbox": 12,
    "login.confirm_learned": 12, "ldap.group_stale_max": 12,
    "store.keep_removed": 21, "local_addresses": 21, "confine": 22,
    "sieve.restrict_from": 22, "acl.share_across_domains": 22,
    "login.stale_max": 27}
RETIRED_FROM = {
    "acl.private_implicit_folders": 12, "user_import.strict": 12,
    "migrate.require_search": 12, "ldap.unique_names": 12,
    "ldap.check_identity": 16, "sources.recheck_all": 16,
    "dav.hide_private_events": 17, "quota.account_bounds": 22}
RETIRED = RETIRED_FROM.keys()
TROUBLE_S = 30  # until a release reports a difference

from_births = from_releases(lambda level: level in (4, 10, 20))


def since(table, old):
    return {key for key, level in table.items() if level > old.level}


def node_of(old, **options):
    node = murder.Node(settings="mail_groups = 1;", **options)
    use(node, old.build)
    return node


def switch_all(nodes, build):
    for node in nodes:
        node.stop()
    for node in nodes:
        use(node, build)
        node.start(init=False)
    for node in nodes:
        node.await_port(node.imap_port)


def defaults(node):
    """The values that are not from the file, nor paths or addresses."""
    return {one["name"]: one["value"]
            for one in node.ctl("config", "show")["settings"]
            if one["source"] != "file" and node.folder not in str(one["value"])}


def assert_like_new(node, old):
    with murder.Node() as new:
        wanted = defaults(new) | dict.fromkeys(since(CLOSED, old), False)

    def others():
        return {key: value for key, value in defaults(node).items()
                if wanted.get(key, value) != value}

    assert CHANGED.keys() | CLOSED.keys() <= defaults(node).keys()
    until(lambda: not others(), others)


def check(node):
    """The exit status and the output of the new `murderd --check`."""
    done = subprocess.run(
        [os.path.join(NEW, "murderd"), "--config", node.config, "--check"],
        capture_output=True, text=True, timeout=120, check=False)
    return done.returncode, done.stderr


def changes(node):
    status, text = check(node)
    assert status == 0, text
    return set(re.findall(r"warning: (\S+): the upgrade changes it", text))


def files(node):
    return {path: (path.stat().st_mtime_ns, path.stat().st_size)
            for path in pathlib.Path(node.data).rglob("*")}


def plain_ldap(ldap):
    """Without a preset, which has always refused namesakes."""
    return ldap.preset(preset=None, filter="(samaccountname=%u)",
                       name_attribute="sAMAccountName")


@from_births
def an_old_cluster_gets_the_values_of_a_new_one(old):
    with three_nodes(old.build) as nodes:
        switch_all(nodes, NEW)
        await_level(nodes, lambda level: level > PREVIOUS.level)
        for node in nodes:
            assert_like_new(node, old)
        assert nodes.status()["placement"]["automatic"] == (old.level >= 15)
        assert nodes.status()["weaker_defaults"] == []

        configure(nodes[0], "admin_page = true;")
        assert "admin_page" in nodes[0].ctl("reload")["applied"]
        assert nodes[0].ctl_text("config", "show", "admin_page").startswith(
            "admin_page = true  # file")


@from_releases(lambda level: level in (10, 20))  # level 4 makes no backups
def a_restored_site_gets_the_values_of_a_new_one(old):
    with node_of(old) as node, murder.Node() as target:
        node.user("john")
        node.ctl("backup", node.folder + "/backup")
        target.ctl("restore", node.folder + "/backup")
        assert_like_new(target, old)
        assert target.status()["placement"]["automatic"] == (old.level >= 15)
        assert check(target) == (0, "")


@from_releases(lambda level: level == 4)
def a_later_backup_keeps_the_age_of_the_site(old):
    with node_of(old) as node, murder.Node() as target:
        node.user("john")
        restart(node, PREVIOUS.build)
        await_level([node], lambda level: level == PREVIOUS.level)
        node.ctl("backup", node.folder + "/backup")
        target.ctl("restore", node.folder + "/backup")
        assert_like_new(target, old)


@from_releases(lambda level: level in (4, 10, 20, 26))
def the_check_names_each_change_and_writes_nothing(old):
    wanted = since(CHANGED | RETIRED_FROM, old)
    with node_of(old) as node:
        restart(node, old.build)  # takes a checkpoint
        assert changes(node) == wanted
        node.stop()
        before = files(node)
        assert changes(node) == wanted
        assert files(node) == before

        use(node, PREVIOUS.build)
        node.start()
        await_level([node], lambda level: level == PREVIOUS.level)
        assert changes(node) == wanted
        configure(node, "confine = false; quota.account_bounds = false;")
        assert changes(node) == wanted - {"confine"} | {"quota.account_bounds"}

        restart(node, NEW)
        until(lambda: not changes(node), lambda: check(node))


@from_releases(lambda level: level == 10)
def the_lines_that_the_check_suggests_keep_the_old_values(old):
    with node_of(old) as node:
        lines = re.findall(r"set (.* = .*) on each node", check(node)[1])
        assert len(lines) == len(CHANGED), lines
        configure(node, ";".join(lines) + ";")
        assert changes(node) <= RETIRED
        restart(node, NEW)
        assert node.ctl_text("config", "show", "store.keep_removed").startswith(
            'store.keep_removed = "0s"  # file')


@from_releases(lambda level: level == 10)
def the_check_fails_for_ldap_entries_with_one_name(old):
    with Directory() as ldap, node_of(old) as node:
        configure(node, plain_ldap(ldap))
        ldap.person("jane")
        john = ldap.person("john")
        assert "ldap.unique_names" in changes(node)
        ldap.entries[f"cn=twin,{BASE}"] = ldap.entries[john] | {
            "samaccountname": ["John"]}
        status, text = check(node)
        assert status == 1 and "would fail for john:" in text.lower(), text

        ldap.kill()
        status, text = check(node)
        assert status == 0 and "cannot check whether" in text, text


@from_releases(lambda level: level == 10)
def the_check_fails_if_a_learned_password_cannot_be_confirmed(old):
    with murder.Node() as backend, node_of(old, login=LEARN) as node:
        restart(node, PREVIOUS.build)
        await_level([node], lambda level: level == PREVIOUS.level)
        for user in "jane", "master":
            backend.user(user)
        backend.ctl("user", "set", "master", "--proxy")
        node.ctl("backend", "add", "old", "--imap",
                 f"127.0.0.1:{backend.imap_port}", "--tls", "none", "--default",
                 "--user", "master", stdin=murder.PASSWORD % "master")
        node.imap("jane").logout()
        node.ctl("migrate", "user", "jane")
        restart(node, PREVIOUS.build)  # takes a checkpoint
        assert "login.confirm_learned" in changes(node)

        backend.stop()
        assert logs_in(node, "jane")
        status, text = check(node)
        assert status == 1 and "would fail for jane:" in text, text
        restart(node, NEW)
        assert not logs_in(node, "jane")


@from_releases(lambda level: level == 20)
def addresses_are_compared_only_once_all_nodes_have_the_same(old):
    def use_ldap(node, ldap):
        config = pathlib.Path(node.config)
        config.write_text(texts[node.name] + plain_ldap(ldap))

    def local_addresses():
        return [defaults(node)["local_addresses"] for node in nodes]

    with (Directory() as east, Directory() as west,
          three_nodes(old.build) as nodes):
        texts = {node.name: pathlib.Path(node.config).read_text()
                 for node in nodes}
        for ldap in east, west:
            ldap.entries[ldap.person("jane")]["objectguid"] = ["jane"]
        for node, ldap in zip(nodes, (east, east, west), strict=True):
            use_ldap(node, ldap)
        switch_all(nodes, NEW)
        for node in nodes:
            node.ctl("reload")  # waits for the node's report
        for node in nodes:
            assert ldap_cases.login(node, "jane") == "OK", node.name
            with node.lmtp() as lmtp:
                to = "nobody@example.org"
                assert lmtp.deliver("sam@example.net", [to],
                                    murder.message(1))[to][0] == 550
        assert local_addresses() == [True] * 3

        use_ldap(nodes[2], east)
        nodes[2].ctl("reload")
        until(lambda: local_addresses() == [False] * 3, local_addresses)
        for node in nodes:
            node.ctl("reload")
        use_ldap(nodes[2], west)
        restart(nodes[2], NEW)
        nodes[2].ctl("reload")
        assert local_addresses() == [False] * 3


def assert_all_serve(nodes, ldap, stage):
    """What a node refuses while its settings differ from the majority's."""
    def reply(node, to):
        with node.lmtp() as lmtp:
            return lmtp.deliver("sam@example.net", [to],
                                murder.message(1))[to][0]

    for node in nodes:
        name = f"{node.name}-{stage}"
        ldap.entries[ldap.person(name)]["objectguid"] = [name]
        assert ldap_cases.login(node, name) == "OK", name
        for user in name, "jane":
            assert reply(node, user + "+detail@example.org") == 250, name
        assert ldap_cases.login(node, "jane") == "OK", name
        assert reply(node, "nobody@example.org") == 550, name


def assert_no_difference(nodes):
    for node in nodes:
        for trouble in node.status()["troubles"]:
            assert trouble["kind"] != "settings_differ", trouble
            assert not trouble["holds_upgrade"], trouble


@from_births
def no_node_is_outvoted_in_a_rolling_upgrade(old):
    relay = Relay()
    with Directory() as ldap, three_nodes(old.build) as nodes:
        ldap.entries[ldap.person("jane")]["objectguid"] = ["jane"]
        for node in nodes:
            configure(node, plain_ldap(ldap) + relay.setting)
        switch_all(nodes, PREVIOUS.build)
        await_level(nodes, lambda level: level == PREVIOUS.level)
        nodes.settle()
        assert_all_serve(nodes, ldap, "before")

        for number, node in enumerate(nodes[:2]):
            node.env["MURDER_TUNE"] = "settings_differ_ms=0"
            switch(nodes, node, NEW)
            assert_all_serve(nodes, ldap, number)
            assert_no_difference(nodes)
        assert defaults(nodes[0])["acl.share_across_domains"] is False
        if old.level == 4:  # it has the most old defaults
            for _ in throughout(TROUBLE_S + 2, 1):
                assert_no_difference(nodes)

        switch(nodes, nodes[2], NEW)
        await_level(nodes, lambda level: level > PREVIOUS.level)
        for node in nodes:
            assert_like_new(node, old)
            node.ctl("reload")  # waits for the node's report
        assert_all_serve(nodes, ldap, "after")
