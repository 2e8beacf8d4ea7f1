#!/usr/bin/env python3
"""deploy/compose/single.yaml under podman-compose."""

import contextlib
import re
import socket
from collections.abc import Iterator

import containers
import murder
from authority import authority
from compose_site import (
    CLIENT_S,
    DOMAIN,
    Site,
    address,
    certificate,
    container,
    execute,
    log,
)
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
def it_survives_a_kill_and_an_upgrade_and_grows_to_three_nodes() -> None:
    with single_site() as site:
        podman("kill", container("n1"))
        podman("start", container("n1"))
        site.carries_mail()
        site.up("--force-recreate")
        site.carries_mail()
        site.compose("down")
        site.file, site.nodes = "compose.yaml", ("n1", "n2", "n3")
        site.up()
        site.await_health()
        podman("kill", container("n1"))
        site.carries_mail()


def signal_lmtp(name: str) -> None:
    execute("postfix", "sh", "-c", f"kill -{name} "
            "$(grep -sxl lmtp /proc/[0-9]*/comm | cut -d / -f 3)")


def await_postfix(text: str, count: int) -> None:
    until(lambda: log("postfix"), text, 120, interval=1,
          accept=lambda lines: len(re.findall(text, lines)) >= count)


@test
def a_backlog_waits_while_haproxy_or_the_node_is_stopped() -> None:
    with single_site() as site:
        execute("postfix", "postconf", "-F", "lmtp/unix/process_limit=1")
        for service in ("haproxy", "n1"):
            execute("postfix", "postfix", "reload")
            site.carries_mail()
            # The queue manager chooses LMTP for each message, and then waits.
            signal_lmtp("STOP")
            active = log("postfix").count("queue active")
            for _ in range(3):
                site.send()
            await_postfix("queue active", active + 3)
            podman("stop", container(service))
            failed = log("postfix").count("status=deferred")
            signal_lmtp("CONT")
            await_postfix("status=(deferred|bounced)", failed + 1)
            assert not site.try_to_send("Subject: meanwhile\r\n\r\n")
            assert "status=bounced" not in log("postfix")
            podman("start", container(service))
            site.carries_mail()


def reply(service: str, port: int, request: bytes) -> bytes:
    """What a port that is not published gives to a user of the machine."""
    try:
        with socket.create_connection((address(service), port),
                                      CLIENT_S) as client:
            client.sendall(request)
            return client.recv(100)
    except ConnectionError:
        return b""


@test
def the_machine_is_no_proxy_and_no_mta() -> None:
    header = b"PROXY TCP4 198.51.100.9 192.0.2.1 1000 25\r\n"
    lookups = {12340: b"request=smtpd_access_policy\n\n",
               12345: b"VERSION\t1\t0\nCPID\t1\n",
               12346: b"19:domains example.org,"}
    requests = {
        "n1": {1143: header, 2024: header, 4190: header, **lookups},
        "haproxy": {2024: b"", **lookups},
        "postfix": {2525: header, 2587: header, 2465: header + b"QUIT\r\n"}}
    with single_site():
        assert b"HTTP/1.1 200" in reply(
            "n1", 8080, b"GET /health/live HTTP/1.0\r\n\r\n")
        answers = {(service, port): answer
                   for service, ports in requests.items()
                   for port, request in ports.items()
                   if (answer := reply(service, port, request))}
        assert not answers, answers


@test
def a_lost_volume_bounces_no_mail_and_is_restored_from_the_backup() -> None:
    with single_site() as site:
        execute("n1", "murderctl", "backup", "/var/backups/murder")
        podman("rm", "--force", "--time=0", container("n1"))
        podman("volume", "rm", "murder-n1")
        site.up("n1")
        for loses_all in (False, True):
            if loses_all:  # a new machine
                site.compose("down")
                podman("volume", "rm", "murder-n1", "murder-setup",
                       "murder-tls")
                site.up()
                site.passwords.clear()  # its set-up makes new ones
                site.await_setup()
            until(lambda: execute("n1", "murder-health", check=False),
                  interval=1, accept=lambda state: state == "well\n")
            until(lambda: log("postfix"), interval=1,
                  accept=lambda text: "started" in text)
            assert not site.try_to_send("Subject: early\r\n\r\n",
                                        "jane@" + DOMAIN)
        execute("n1", "murderctl", "restore", "/var/backups/murder")
        site.carries_mail()
        assert "status=bounced" not in log("postfix")


def issuer(port: int) -> str:
    return containers.run("openssl", "x509", "-noout", "-issuer",
                          stdin=certificate(port), check=False)


@test
def acme_gives_the_node_and_postfix_a_certificate() -> None:
    with authority(HOST, HOST) as own, single_site() as site:
        execute("n1", "tee", "/var/lib/murder-setup/ca.pem", stdin=own)
        for line in (f"DIRECTORY=https://{HOST}:4000/dir",
                     "NAMES=mail.example.org", "AGREE_TO_TERMS=true",
                     "CA=/var/lib/murder-setup/ca.pem"):
            site.add_setting("nodes.env", "MURDER_CONF_TLS_ACME_" + line)
        site.up("--force-recreate", "n1")
        site.carries_mail()
        until(lambda: "Pebble" in issuer(993), "IMAP's certificate", 120,
              interval=1)

        def postfix_has_it() -> bool:
            execute("postfix", "postfix", "reload")
            return "Pebble" in issuer(465)

        until(postfix_has_it, interval=2)


test.run()
