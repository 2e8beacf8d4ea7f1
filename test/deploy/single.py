#!/usr/bin/env python3
"""deploy/compose/single.yaml under podman-compose."""

import contextlib
import json
import os
import subprocess
from collections.abc import Iterator

import containers
import murder
from compose_site import Site, certificate, container, execute, log
from containers import HOST, podman
from polling import until

containers.enter("murder", "haproxy", "postfix")
test = murder.Tests()


@contextlib.contextmanager
def single_site() -> Iterator[Site]:
    site = Site("single.yaml", "n1")
    try:
        with site.showing_logs():
            site.up()
            site.await_health(60)
            site.await_setup()
            site.carries_mail()
            yield site
    finally:
        site.remove()


@test
def it_survives_a_kill_and_grows_to_three_nodes() -> None:
    with single_site() as site:
        podman("kill", container("n1"))
        podman("start", container("n1"))
        site.carries_mail()
        site.compose("down")
        site.file, site.nodes = "compose.yaml", ("n1", "n2", "n3")
        site.up()
        site.await_health()
        podman("kill", container("n1"))
        site.carries_mail()


@test
def a_lost_volume_bounces_no_mail_and_is_restored_from_the_backup() -> None:
    with single_site() as site:
        execute("n1", "murderctl", "backup", "/var/backups/murder")
        podman("rm", "--force", "--time=0", container("n1"))
        podman("volume", "rm", "murder-n1")
        site.up("n1")
        until(lambda: log("n1"), accept=lambda text: "bootstrap.create" in text,
              interval=1)
        assert not site.try_to_send("Subject: early\r\n\r\n")
        site.compose("down")
        site.add_setting("nodes.env", "MURDER_CONF_BOOTSTRAP_CREATE=true")
        site.up("n1")
        until(lambda: execute("n1", "murder-health", check=False), interval=1,
              accept=lambda state: state in ("well\n", "trouble\n"))
        execute("n1", "murderctl", "restore", "/var/backups/murder")
        site.up()
        site.carries_mail()


@contextlib.contextmanager
def authority() -> Iterator[str]:
    """pebble, for which all names are this machine. Yields its certificate."""
    folder = containers.folder()
    own = containers.run(
        "openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc", "-subj",
        "/CN=pebble", "-addext", f"subjectAltName=IP:{HOST}", "-keyout",
        folder / "key.pem")
    (folder / "chain.pem").write_text(own)
    (folder / "pebble.json").write_text(json.dumps({"pebble": {
        "listenAddress": f"{HOST}:4000", "certificate": "chain.pem",
        "privateKey": "key.pem", "httpPort": 80, "tlsPort": 443}}))
    commands = (
        ["pebble-challtestsrv", "-dns01", "127.0.0.1:4053", "-management",
         "127.0.0.1:4054", "-http01", "", "-https01", "", "-tlsalpn01", "",
         "-defaultIPv4", HOST, "-defaultIPv6", ""],
        ["pebble", "-config", "pebble.json", "-dnsserver", "127.0.0.1:4053"])
    with contextlib.ExitStack() as stack:
        for words in commands:
            process = stack.enter_context(subprocess.Popen(
                words, cwd=folder, stdout=subprocess.DEVNULL,
                env=dict(os.environ, PEBBLE_VA_NOSLEEP="1")))
            stack.callback(process.kill)
        yield own


def issuer(port: int) -> str:
    return containers.run("openssl", "x509", "-noout", "-issuer",
                          stdin=certificate(port), check=False)


@test
def acme_gives_the_node_and_postfix_a_certificate() -> None:
    with authority() as own, single_site() as site:
        execute("n1", "tee", "/var/lib/murder-setup/ca.pem", stdin=own)
        for line in (f"DIRECTORY=https://{HOST}:4000/dir",
                     "NAMES=mail.example.org", "AGREE_TO_TERMS=true",
                     "CA=/var/lib/murder-setup/ca.pem"):
            site.add_setting("nodes.env", "MURDER_CONF_TLS_ACME_" + line)
        site.up("--force-recreate", "n1")
        site.carries_mail()
        # The first order may have come before HAProxy had found the node.
        until(lambda: log("n1"), interval=1, accept=lambda text:
              "has failed" in text or "stored the cluster's cert" in text)
        execute("n1", "murderctl", "certificate", "renew")
        until(lambda: "Pebble" in issuer(993), "IMAP's certificate", 120,
              interval=1)

        def postfix_has_it() -> bool:
            execute("postfix", "postfix", "reload")
            return "Pebble" in issuer(465)

        until(postfix_has_it, interval=2)


test.run()
