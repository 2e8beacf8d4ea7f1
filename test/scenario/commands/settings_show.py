#!/usr/bin/env python3
"""murderctl config show, and the defaults of upgraded clusters."""

from pathlib import Path

import murder
import perimeter
from polling import until

test = murder.Tests()


def shown(node, name):
    [setting] = node.ctl("config", "show", name)["settings"]
    return setting


def in_force(node, name):
    setting = shown(node, name)
    return setting["value"], setting["source"]


@test
def each_value_has_its_source_and_scope():
    with murder.Node(settings='message_max = "2048 KiB";') as node:
        assert shown(node, "message_max") == {
            "name": "message_max", "value": "2M", "source": "file",
            "scope": "cluster", "weaker": False}
        assert node.ctl_text("config", "show", "idle_timeout") == (
            'idle_timeout = "30m"  # default; local\n')
        assert in_force(node, "dav.scheduling") == (True, "default")
        assert len(node.ctl("config", "show", "expire")["settings"]) == 8
        assert len(node.ctl_text("config", "show").splitlines()) > 250
        assert "no setting" in node.run_ctl("config", "show", "expir").stderr
        assert node.status()["weaker_defaults"] == []


@test
def changes_that_wait_are_shown():
    with murder.Node() as node:
        perimeter.configure(node, 'threads.poll = false; idle_notify = "1m";')
        assert shown(node, "idle_notify")["pending"] == {
            "value": "1m", "needs": "reload"}
        node.ctl("reload")
        assert "pending" not in shown(node, "idle_notify")
        assert node.ctl_text("config", "show", "threads.poll") == (
            "threads.poll = true  # default; local; after a restart: false\n")
        perimeter.configure(node, "idle_timeuot = 1;")
        broken = node.run_ctl("config", "show", "idle_notify")
        assert '"1m"' in broken.stdout and "idle_timeuot" in broken.stderr


@test
def no_secret_is_shown():
    with murder.Node() as node:
        secret = Path(node.folder, "secret")
        secret.write_text("hunter2-hunter2-hunter2\n")
        perimeter.configure(node, f"""
            events.endpoints = ( {{ name = "a"; secret_file = "{secret}";
                url = "http://127.0.0.1:1/hooks/hunter2"; }} );
            http_lookup.user_url = "http://127.0.0.1:1/u?n=%u&key=hunter2";
            http_lookup.password_url = "http://127.0.0.1:1/p?hunter2";
            sql.driver = "sqlite"; sql.database = "{node.folder}/none";
            sql.password_query =
              "SELECT AES_DECRYPT(p, 'hunter2') AS password WHERE u = '%u'";
            """)
        for _ in "pending", "in force":
            text = node.ctl_text("config", "show")
            assert "hunter2" not in text + str(node.ctl("config", "show"))
            assert "/u?n=%u&key=***" in text, text
            node.ctl("reload")


@test
def an_upgraded_cluster_keeps_its_defaults_and_says_so():
    if not murder.has_faults():
        return
    with murder.Node(env={"MURDER_TUNE": "feature_level=10"}) as node:
        node.stop()
        node.start(env={"MURDER_TUNE": ""}, init=False)
        until(lambda: node.status()["feature_level"] > 20 and
              node.status()["health"]["state"] == "well", "the upgrade")
        assert node.ctl_text("config", "show", "dav.scheduling") == (
            "dav.scheduling = false  # created at level 10 or below; "
            "cluster-wide\n")
        assert in_force(node, "limits.memory") == ("unlimited", "created_level")
        assert "acl.inherit_from_inbox, " in node.ctl_text("status")
        assert "defaults" not in node.run_ctl("status", "--check").stdout

        perimeter.configure(node, """
            limits.memory = "1G"; acl.inherit_from_inbox = false;
            quota.account_bounds = false;
            acl.share_across_domains = false;
            user_import.strict = true; migrate.require_search = false;""")
        config = Path(node.config)
        config.write_text(config.read_text().replace(
            "store = {", 'store = { keep_removed = "0s";'))
        assert "user_import.strict" in node.ctl("reload")["applied"]
        assert in_force(node, "user_import.strict") == (True, "file")
        assert in_force(node, "acl.private_implicit_folders")[0] is True
        assert node.status()["weaker_defaults"] == ["confine"]


test.run()
