#!/usr/bin/env python3
"""deploy/compose/compose.yaml under podman-compose; the tests share a site."""

import functools
import http.client
import json
import re
import smtplib
import socket
import time
from collections.abc import Callable

import containers
import murder
from compose_site import (
    ANY_CERTIFICATE,
    CLIENT,
    CLIENT_S,
    DOMAIN,
    POSTMASTER,
    Site,
    address,
    certificate,
    container,
    execute,
    inspect,
    log,
    smtp,
)
from containers import HOST, podman
from polling import until

containers.enter("murder", "haproxy", "postfix")
NODES = ("n1", "n2", "n3")
SERVICES = (*NODES, "haproxy", "postfix")
tests = murder.Tests()
site = Site("compose.yaml", *NODES)


@functools.cache
def start() -> None:
    site.add_setting("postfix.env", "POSTFIX_smtpd_banner=$myhostname is 'up'")
    began = time.monotonic()
    site.up()
    site.await_health(60)
    print(f"# three healthy nodes after {time.monotonic() - began:.0f} s")
    site.await_setup()
    # With only a postmaster, the site defers mail for all other addresses.
    execute("n1", "murderctl", "user", "add", "--if-missing", "kim@" + DOMAIN,
            stdin="letmein\n")


def test(function: Callable[[], None]) -> None:
    @tests
    @functools.wraps(function)
    def case() -> None:
        with site.showing_logs():
            start()
            function()


def gateway() -> str:
    return inspect("n1",
                   "{{range .NetworkSettings.Networks}}{{.Gateway}}{{end}}")


def await_log(pattern: str) -> None:
    until(lambda: re.search(pattern, "".join(map(log, NODES))), pattern,
          interval=1)


def web(port: int, path: str, body: object = None, source: str = CLIENT,
        **fields: str) -> tuple[int, bytes]:
    client = http.client.HTTPSConnection(
        HOST, port, timeout=CLIENT_S, source_address=(source, 0),
        context=ANY_CERTIFICATE)
    client.request("GET" if body is None else "POST", path,
                   None if body is None else json.dumps(body),
                   {name.replace("_", "-"): text
                    for name, text in fields.items()})
    reply = client.getresponse()
    return reply.status, reply.read()


@test
def three_healthy_nodes_take_mail_and_serve_it() -> None:
    for node in NODES:
        podman("healthcheck", "run", container(node))
    site.carries_mail()
    assert execute("postfix", "postconf", "-xh", "smtpd_banner") == (
        "mail.example.org is 'up'\n")
    assert f"[{CLIENT}]" in site.read(), "Received lacks the client's address"
    await_log(rf"event=login .* proto=imap ip={HOST} ")


@test
def the_administrator_logs_in_with_a_generated_password() -> None:
    code, page = web(8444, "/admin")
    assert code == 200 and b"<html" in page, (code, page)
    assert web(443, "/account")[0] == 200
    for password, wanted in ((site.password("admin"), 200), ("admin", 403)):
        code, body = web(8444, "/api/v1/login",
                         {"user": "admin", "password": password},
                         Content_Type="application/json")
        assert code == wanted, (code, body)
    await_log(rf"event=login .* ip={CLIENT} .*user=admin")
    assert all(site.password("admin") not in log(node) for node in NODES)


@test
def a_client_with_the_gateways_address_cannot_choose_another() -> None:
    web(8444, "/api/v1/login", {"user": "forger", "password": "wrong"},
        gateway(), Content_Type="application/json",
        X_Forwarded_For="198.51.100.9")
    await_log("event=login_failed .*user=forger")
    assert all("198.51.100.9" not in log(node) for node in NODES)


@test
def it_is_no_open_relay() -> None:
    site.carries_mail()
    for source in (CLIENT, gateway()):
        for port in (25, 587):
            with smtp(port, source) as client:
                client.starttls(context=ANY_CERTIFICATE)
                client.ehlo()
                client.mail("john@example.net")
                code, text = client.rcpt("jane@example.net")
                assert code >= 400 and b"ccess denied" in text, (port, text)
    with smtp() as client:
        client.ehlo()
        client.mail("john@example.net")
        assert client.rcpt("nobody@" + DOMAIN)[0] == 550
    # The machine itself can reach ports that are not published.
    with smtplib.SMTP(address("postfix"), 2025, "host", CLIENT_S) as client:
        client.ehlo()
        client.mail(POSTMASTER)
        assert client.rcpt("jane@example.net")[0] == 554
    published = set(re.findall(r":(\d+)$", "".join(
        podman("port", container(service)) for service in SERVICES), re.M))
    assert published == {"25", "80", "143", "443", "465", "587", "993", "4190",
                         "8444"}, published


@test
def users_send_with_their_password_and_their_own_address() -> None:
    site.carries_mail()
    with smtp(587) as client:
        client.starttls(context=ANY_CERTIFICATE)
        client.ehlo()
        assert client.esmtp_features["auth"].split() == ["PLAIN", "LOGIN"]
        assert client.docmd("AUTH", "PLAIN AGFkbWluAHdyb25n")[0] == 535
        client.login(POSTMASTER, site.password("postmaster"))
        client.sendmail(POSTMASTER, POSTMASTER, site.new_message())
        client.mail(POSTMASTER)
        assert client.rcpt("jane@example.net")[0] == 250
        client.rset()
        client.mail("boss@" + DOMAIN)
        assert client.rcpt("jane@example.net")[0] == 553
    site.await_all_mail()
    await_log(rf"event=login .* proto=smtp ip={CLIENT} ")


@test
def the_nodes_send_through_postfix() -> None:
    execute("n2", "murderctl", "sieve", "put", POSTMASTER, "away", "/dev/stdin",
            stdin='redirect "jane@example.net"; keep;')
    execute("n2", "murderctl", "sieve", "activate", POSTMASTER, "away")
    site.carries_mail()
    until(lambda: execute("postfix", "postqueue", "-j") + log("postfix"),
          accept=lambda text: "to=<jane@example.net>" in text, interval=1)
    assert "postfix/nodes" in log("postfix")
    execute("n2", "murderctl", "sieve", "deactivate", POSTMASTER)


@test
def postfix_and_the_nodes_share_the_clusters_certificate() -> None:
    first = certificate(993)
    until(lambda: certificate(465), accept=first.__eq__, interval=1)
    pem = containers.run(
        "openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc",
        "-days", "90", "-subj", "/CN=mail." + DOMAIN, "-keyout", "-")
    execute("n2", "sh", "-c", "cat >/tmp/new.pem && murderctl certificate "
            "install /tmp/new.pem /tmp/new.pem && rm /tmp/new.pem", stdin=pem)
    until(lambda: execute("postfix", "cat", "/var/lib/murder-tls/current.pem"),
          accept=lambda text: first not in text, interval=1)
    execute("postfix", "postfix", "reload")  # or else within minutes
    for port in (465, 993, 443):
        until(functools.partial(certificate, port), accept=pem.__contains__,
              interval=1)
    with socket.create_connection((HOST, 80), CLIENT_S) as client:
        client.sendall(b"GET /.well-known/acme-challenge/x HTTP/1.1\r\n"
                       b"Host: mail.example.org\r\n\r\n")
        assert client.recv(12) == b"HTTP/1.1 404"


@test
def mail_flows_after_any_container_is_killed() -> None:
    for service in SERVICES:
        podman("kill", container(service))
        if service in NODES:
            site.carries_mail()
        survivor = "n2" if service == "n1" else "n1"
        podman("healthcheck", "run", container(survivor))
        podman("start", container(service))
        site.await_health()
        site.carries_mail()


@test
def a_node_without_its_volume_gets_the_mail_again() -> None:
    site.carries_mail()
    podman("rm", "--force", "--time=0", container("n1"))
    podman("volume", "rm", "murder-n1")
    site.carries_mail()
    site.up("n1")
    site.await_health()
    podman("kill", container("n2"))
    site.carries_mail()
    podman("start", container("n2"))
    site.await_health()
    assert "setup:" not in log("n1")


@test
def containers_get_new_addresses_while_the_others_run() -> None:
    for service in SERVICES:
        old = address(service)
        podman("stop", container(service))
        assert inspect(service, "{{.State.ExitCode}}") in (
            ("0", "143") if service == "haproxy" else ("0",)), service
        site.up("--force-recreate", service)
        assert address(service) != old
        site.await_health()
        site.carries_mail()


@test
def the_manuals_upgrade_recreates_all_and_keeps_the_mail() -> None:
    manual = (containers.ROOT / "docs/deploy/containers.md").read_text()
    steps = manual.partition("\npodman-compose build\n")[2].partition("```")[0]
    site.carries_mail()
    old = {inspect(service, "{{.Id}}") for service in SERVICES}
    containers.run("sh", "-ec", steps, cwd=site.folder)
    assert not old & {inspect(service, "{{.Id}}") for service in SERVICES}
    site.await_health()
    site.carries_mail()


@test
def the_site_moves_to_another_subnet() -> None:
    site.carries_mail()
    site.compose("down")
    podman("network", "rm", "compose_default")
    podman("network", "create", "--subnet", "172.29.0.0/24", "compose_default")
    site.up()
    assert address("n1").startswith("172.29.")
    site.await_health()
    site.carries_mail()


tests.run()
