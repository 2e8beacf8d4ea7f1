#!/usr/bin/env python3
"""murderctl config show, and retired settings."""

import subprocess
from pathlib import Path

import murder
import perimeter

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


RETIRED = ("user_import.strict", "migrate.require_search", "ldap.unique_names",
           "ldap.check_identity", "sources.recheck_all", "quota.account_bounds",
           "acl.private_implicit_folders", "dav.hide_private_events")


def check(node, **variables):
    done = subprocess.run([*node.program, "--config", node.config, "--check"],
                          env=node.env | variables, capture_output=True,
                          text=True, check=False)
    return done.returncode, done.stderr


@test
def retired_settings_load_and_false_draws_a_warning():
    def write(value):
        Path(node.config).write_text(
            base + "".join(f"{key} = {value};" for key in RETIRED))

    with murder.Node() as node:
        base = Path(node.config).read_text() + (
            'local_settings = [ "user_import", "ldap.unique_names" ];')
        write("true")
        assert node.ctl("reload")["applied"] == ["local_settings"]
        assert check(node) == (0, "") and "retired" not in node.log_text()
        status, text = check(node, MURDER_CONF_USER_IMPORT_STRICT="false")
        assert status == 0 and "user_import.strict: " in text, text
        assert "its variable" in text, text

        write("false")
        reloaded = node.ctl("reload")
        assert not reloaded["applied"] and not reloaded["problems"], reloaded
        node.stop()
        node.start()
        status, text = check(node)
        assert status == 0, text
        for key in RETIRED:
            assert f"{node.config}: warning: {key}: " in text, text
            assert node.log_text().count(f"{node.config}: {key}: ") == 2
            assert f"\n{key} =" not in node.ctl_text("config", "show")

        write(7)
        assert check(node)[0] == 1


test.run()
