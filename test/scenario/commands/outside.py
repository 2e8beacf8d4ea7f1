#!/usr/bin/env python3
"""Status reports outside services that fail while no client uses them."""

import json
import socket
import tempfile
from pathlib import Path

import cluster
import murder
import odd_server
from accounts import pam
from polling import until
from sieve_site import Relay
from commands.troubles import await_trouble, await_well

test = murder.Tests()

TUNE = {"MURDER_TUNE": "probe_ms=100"}
FEW = "mail_groups = 1;"


@test
def a_relay_is_reported_at_every_node():
    relay = Relay(running=False)
    with cluster.Cluster(1, FEW + relay.setting, env=TUNE) as nodes:
        frontend = nodes.add_frontend()
        trouble = await_trouble(frontend, "smtp_relay")
        assert str(relay.port) in trouble["problem"], trouble
        relay.start()
        await_well(frontend)
        relay.replies["MAIL", ""] = "530 log in first"
        assert "530" in await_trouble(frontend, "smtp_relay")["problem"]
        assert not relay.received


@test
def each_address_and_the_proxy_user_of_a_backend_are_tried():
    with odd_server.Server() as old, murder.Node(settings=FEW) as other, \
            murder.Node(settings=FEW, env=TUNE) as node:
        old.register(node)
        node.ctl("user", "set", "jane", "--backend", "old")
        for option, bad, good, text in (
                ("--lmtp", murder.free_port(), "", "LMTP of old"),
                ("--imap", other.imap_port,
                 f"127.0.0.1:{old.server_address[1]}", "IMAP of old for jane")):
            node.ctl("backend", "set", "old", option, f"127.0.0.1:{bad}")
            assert text in await_trouble(node, "backend")["problem"]
            node.ctl("backend", "set", "old", option, good)
            await_well(node)


def master_settings(port, password_file):
    return (f'master = {{ address = "127.0.0.1:{port}"; user = "murder"; '
            f'password_file = "{password_file}"; interval = "0s"; }};')


@test
def a_master_that_refuses_the_login_or_is_down():
    with murder.Node(settings=FEW) as master:
        password = Path(master.folder, "password")
        password.write_text(murder.PASSWORD % "murder")
        settings = FEW + master_settings(master.mupdate_port, password)
        with murder.Node(settings=settings, env=TUNE) as node:
            await_trouble(node, "mupdate_master")
            master.cyrus_user("murder")
            await_well(node)
            master.stop()
            await_trouble(node, "mupdate_master")


@test
def a_node_stops_while_its_probes_wait():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        port = silent.getsockname()[1]
        address = f"127.0.0.1:{port}"
        node = murder.Node(settings=f'{FEW} smtp.relay = "{address}";',
                           env=TUNE)
        with open(node.config, "a") as config:
            config.write(master_settings(port, node.config))
        with node:
            node.ctl("backend", "add", "old", "--imap", address,
                     "--lmtp", address)
            silent.settimeout(murder.START_S)
            waiting = [silent.accept()[0] for _ in range(4)]
            node.stop()
            for connection in waiting:
                connection.close()


@test
def ldap_and_oauth_keys():
    key = json.dumps({"kty": "RSA", "e": "AQAB", "n": "x" * 344})
    ldap = (f'ldap = {{ servers = ["ldap://127.0.0.1:{murder.free_port()}"]; '
            'base = "dc=example"; };')
    with tempfile.TemporaryDirectory() as folder:
        keys = Path(folder, "keys")
        keys.write_text(key)
        oauth = (f'oauth = {{ keys_file = "{keys}"; issuer = "i"; '
                 'audience = ["a"]; };')
        with murder.Node(settings=FEW + ldap + oauth, env=TUNE) as node:
            assert "connecting" in await_trouble(node, "ldap")["problem"]
            keys.write_text("<html>")
            assert str(keys) in await_trouble(node, "oauth_keys")["problem"]
            keys.write_text(key)
            config = Path(node.config)
            config.write_text(config.read_text().replace(ldap, ""))
            node.ctl("reload")
            await_well(node)


@test
def a_pam_service_that_is_missing_or_fails():
    good = "auth required pam_deny.so\n"
    with pam.site(good, TUNE["MURDER_TUNE"]) as (folder, node), node:
        (folder / "mail").unlink()
        await_trouble(node, "pam")
        (folder / "mail").write_text("auth required pam_absent.so\n")
        assert pam.login(node, "jane") == pam.LATER
        until(lambda: "last login" in str(node.status()["troubles"]), "PAM",
              120)
        (folder / "mail").write_text(good)
        assert pam.login(node, "jane") == pam.WRONG
        await_well(node)


if __name__ == "__main__":
    if not murder.has_faults():
        print("built without --enable-faults")
        raise SystemExit(77)
    test.run()
