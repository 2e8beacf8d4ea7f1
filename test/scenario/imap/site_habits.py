#!/usr/bin/env python3
"""Settings with which a node behaves like the server that it replaces."""

import json
import re
import shlex
from pathlib import Path

import murder
import sieve_site
from connection import Connection
from login_client import Client
from search_site import reload_with
from users_site import Session, add_users, deliver

test = murder.Tests()
NEAR, FAR = "127.0.0.2", "127.0.0.3"


@test
def a_detail_goes_where_the_setting_says() -> None:
    with sieve_site.new_node('lmtp.detail = "inbox";') as node:
        add_users(node, "jane")
        jane = Session(node, "jane")
        for command in ("CREATE Open", "CREATE Shut", "SETACL Open anyone p"):
            jane.ok(command)
        deliver(node, 1, "jane+Open@example.org")
        assert (jane.count(), jane.count("Open")) == (1, 0)
        reload_with(node, '"inbox"', '"acl"')
        deliver(node, 2, "jane+Open@example.org", "jane+Shut@example.org")
        assert (jane.count(), jane.count("Open")) == (2, 1)
        sieve_site.put(node, "jane",
                       'if envelope :detail "to" "Shut" { fileinto "Shut"; }')
        deliver(node, 3, "jane+Shut@example.org")
        assert (jane.count(), jane.count("Shut")) == (2, 1)


@test
def shared_folders_have_the_names_of_dovecot() -> None:
    with sieve_site.new_node(
            'default_domain = "example.org"; namespace = { others = "Shared"; '
            'altnamespace = false; always_prefixes = true; '
            'owner = "domain/user"; others_inbox = true; };') as node:
        add_users(node, "jane", "bob")
        jane, bob = Session(node, "jane"), Session(node, "bob")
        jane.ok("CREATE INBOX/Team")
        for name in ("INBOX", "INBOX/Team"):
            jane.ok(f"SETACL {name} bob lrsikx")
        top = "Shared/example.org/jane"
        both = [f"{top}/INBOX", f"{top}/Team"]
        assert '"Shared/"' in bob.text("NAMESPACE")
        for name in both:
            bob.ok(f"SUBSCRIBE {name}")
        for pattern, names in (
                ("%", ["INBOX", "Shared"]),
                ("Shared/%", ["Shared/example.org"]),
                ("Shared/ex%/%", [top]), (f"{top}/%", both), (f"{top}/*", both),
                (f"{top}/IN*", both[:1]), (both[0], both[:1])):
            assert bob.names(pattern) == names, (pattern, bob.untagged)
        assert bob.names(f"{top}/%", "LSUB") == both
        bob.ok(f"CREATE {top}/Team/a")
        bob.ok(f"RENAME {top}/Team/a {top}/Team/b")
        assert "INBOX/Team/b" in jane.names()
        bob.no("CREATE Stray", "INBOX/")
        sieve_site.put(node, "bob", f'fileinto "{both[0]}";')
        deliver(node, 1, "bob@example.org")
        assert jane.count() == bob.count(both[0]) == 1


def talk(port: int, source: str, *lines: str) -> str:
    """All that the server sends; the last line must end the session."""
    with Connection(port, source=source) as client:
        client.send_line("\r\n".join(lines))
        return client.rest().replace("\r\n", "\n")


@test
def logins_follow_the_network_and_the_list_of_their_protocol() -> None:
    node = sieve_site.new_node(login=(
        f'plain_networks = "{NEAR}"; mechanisms = ["plain", "LOGIN"];'
        'sieve_mechanisms = "PLAIN"; pop3_mechanisms = "SCRAM-SHA-256";'))
    pop3, config = murder.free_port(), Path(node.config)
    config.write_text(config.read_text().replace(
        "listen = {", f'listen = {{ pop3 = "127.0.0.1:{pop3}";'))
    login = f"LOGIN jane {murder.PASSWORD % 'jane'}"
    with node:
        add_users(node, "jane")
        assert "PRIVACYREQUIRED" in Client(node, source=FAR).command(login)
        near = Client(node, source=NEAR)
        assert re.findall(r"AUTH=([\w-]+)", near.greeting) == ["PLAIN", "LOGIN"]
        assert near.command("AUTHENTICATE SCRAM-SHA-256").startswith("NO")
        assert near.command(login).startswith("OK")
        for port, offer, lines in (
                (node.sieve_port, '"SASL" "PLAIN"', ["LOGOUT"]),
                (pop3, "SASL SCRAM-SHA-256\n", ["CAPA", "QUIT"]),
                (node.mupdate_port, '"PLAIN"', ["a LOGOUT"]),
                (node.lmtp_port, "AUTH PLAIN", ["LHLO a", "QUIT"])):
            assert offer in talk(port, NEAR, *lines), offer
            assert offer not in talk(port, FAR, *lines), offer
        assert talk(pop3, NEAR, "USER jane", "AUTH PLAIN",
                    "QUIT").count("-ERR") == 2
        reload_with(node, "pop3_mechanisms", "imap_mechanisms")
        near = Client(node, source=NEAR)
        assert "LOGINDISABLED" in near.greeting
        assert near.command(login).startswith("NO")
        config.write_text(config.read_text().replace('"plain"', '"NTLM"'))
        assert "mechanisms needs a list" in node.run_ctl("reload").stderr


@test
def the_commands_that_import_config_prints_work() -> None:
    with murder.Node() as node:
        users = Path(node.folder, "o'users")
        users.write_text(f"jane:{murder.PASSWORD % 'jane'}::::::\n")
        for text in (
                "admins: boss kim@example.net group:wheel\n"
                "proxyservers: boss front\nautocreate_quota: 1024\n",
                f"passdb {{\ndriver = passwd-file\nargs = scheme=PLAIN {users}"
                "\n}\nplugin {\nquota_rule = *:bytes=2gb:messages=50\n}\n"):
            done = node.run_ctl("--json", "import-config", "-", stdin=text)
            for step in json.loads(done.stdout)["steps"]:
                if "murderctl" in step:
                    node.ctl(*shlex.split(step.split(": murderctl ")[1]),
                             stdin="a password\n")
        assert node.ctl("user", "show", "boss")["admin"]
        assert not node.ctl("user", "show", "kim@example.net")["admin"]
        quota = Session(node, "jane").text("GETQUOTAROOT INBOX")
        assert "STORAGE 0 2097152" in quota and "MESSAGE 0 50" in quota, quota


@test
def import_config_loses_no_limit_on_logins_in_silence() -> None:
    with murder.Node() as node:
        for limit in ("default_fields = allow_nets=10.0.0.0/8",
                      "fields {\nallow_nets = 10.0.0.0/8\n}",
                      "result_success = continue-fail"):
            done = node.run_ctl("import-config", "-", stdin=(
                "login_trusted_networks = [fd00::]/8\n"
                f"passdb {{\ndriver = sql\n{limit}\n}}\n"))
            assert "logins that Dovecot refuses" in done.stderr, done
            assert "fd00::" in done.stdout and "fd00::" not in done.stderr


@test
def only_the_master_passdb_of_the_manual_is_no_change() -> None:
    page = Path(murder.ROOT, "docs/backends.md").read_text(encoding="utf-8")
    with murder.Node() as node:
        for version in ("2.3", "2.4"):
            text = page.split(f"{version}:\n\n```text\n")[1].split("```")[0]
            for name, changes in (("murder", False), ("helpdesk", True)):
                done = node.run_ctl("import-config", "-",
                                    stdin=text.replace("murder", name))
                assert done.returncode == 0, done
                assert ("something changes" in done.stderr) == changes, done


test.run()
