#!/usr/bin/env python3
"""Who may see the status page and /metrics; when certificates expire."""

import calendar
import os
import signal
import subprocess
import time

import murder
import perimeter
import scrape
from perimeter import await_event, connect, listen, v1, v2
from scrape import basic

test = murder.Tests()

GUARDED = ("/", "/status.json", "/metrics")
STRICT = 'delay = "10ms";'  # no passwords in clear
FOREIGN = {"Host": "mail.example.org"}


def request(path, fields, version="1.1"):
    fields = {"Host": "localhost", **fields}
    return ("GET %s HTTP/%s\r\n%s\r\n" % (path, version, "".join(
        "%s: %s\r\n" % field for field in fields.items()))).encode()


def status(port, path, fields=None, version="1.1", **connection):
    with connect(port, **connection) as client:
        client.sock.sendall(request(path, fields or {}, version))
        code = int(client.line().split()[1])
        assert ("WWW-Authenticate" in client.lines_to("\r\n")) == (code == 401)
        return code


def statuses(port, fields=None, **options):
    """The one status of all guarded paths."""
    (code,) = {status(port, path, fields, **options) for path in GUARDED}
    return code


def add_users(node):
    for name, options in ("root", ["--admin"]), ("relay", ["--proxy"]):
        node.user(name)
        node.ctl("user", "set", name, *options)
    node.user("john")


@test
def only_a_direct_client_on_this_machine_needs_no_login():
    node = scrape.monitored(murder.Node(login=STRICT))
    proxied = listen(node, "monitor", "proxy_protocol")
    path = os.path.join(node.folder, "http")
    listen(node, "monitor", address="unix:" + path)
    perimeter.configure(node, 'proxy.trusted_networks = "127.0.0.1";')
    port = node.monitor_port
    with node:
        for host in "localhost:1", "LOCALHOST", "127.0.0.2:80", "[::1]:8080":
            assert statuses(port, {"Host": host}) == 200, host
        assert statuses(path) == 200
        for host in ("mail.example.org", "localhost.example.org", "",
                     "127.0.0.1.example.org", "localhost:1@example.org",
                     "[::1]x", "192.0.2.1"):
            assert statuses(port, {"Host": host}) == 403, host
        for name in "Forwarded", "X-Forwarded-For", "x-real-ip", "Via":
            assert statuses(port, {name: "127.0.0.1"}) == 403, name
        assert statuses(port, version="1.0") == 403
        for header in v1("192.0.2.1"), v1("127.0.0.1"), perimeter.LOCAL:
            assert statuses(proxied, header=header) == 403, header
        assert status(port, "/health/live", FOREIGN) == 200


@test
def others_log_in_as_an_administrator_over_tls():
    node = scrape.monitored(murder.Node(login=STRICT))
    https = listen(node, "monitor", "tls")
    proxied = listen(node, "monitor", "proxy_protocol")
    perimeter.configure(node, 'proxy.trusted_networks = "127.0.0.1";')
    root = {**FOREIGN, **basic("root")}
    secure = v2("192.0.2.1", tlvs=perimeter.TLS_TLV)
    with node:
        add_users(node)
        node.ctl("domain", "add", "example.com")
        node.user("boss@example.com")
        node.ctl("domain", "grant", "example.com", "boss@example.com")
        assert statuses(node.monitor_port, root) == 403
        assert statuses(https, FOREIGN, tls=True) == 401
        assert statuses(https, root, tls=True) == 200
        assert statuses(proxied, root, header=v2("192.0.2.1")) == 403
        assert statuses(proxied, root, header=secure) == 200
        for fields in (basic("john"), basic("relay"), basic("root", "wrong"),
                       basic("nobody"), basic("boss@example.com"),
                       basic("root*relay", murder.PASSWORD % "relay"),
                       {"Authorization": "Basic !"},
                       {"Authorization": "Bearer cm9vdDp4"}):
            assert status(proxied, "/", fields, header=secure) == 401, fields
        await_event(node, r"event=login_failed \S+ proto=http ip=192.0.2.1 "
                    r"\S+ reason=not_admin user=john")
        node.ctl("user", "set", "root", "--no-admin")
        assert [status(https, path, root, tls=True)
                for path in GUARDED] == [401, 403, 401]
        assert murder.PASSWORD % "root" not in perimeter.log_of(node)


@test
def only_a_trusted_reverse_proxy_is_believed():
    node = scrape.monitored(murder.Node(login=STRICT))
    perimeter.configure(node, 'proxy.trusted_networks = "127.0.0.1";')
    forwarded = {"X-Forwarded-For": "127.0.0.1, 192.0.2.7",
                 "X-Forwarded-Proto": "https"}
    root = {**forwarded, **basic("root")}
    port = node.monitor_port
    with node:
        add_users(node)
        assert statuses(port, forwarded) == 401
        assert statuses(port, root) == 200
        assert statuses(port, root, source="127.0.0.2") == 403
        assert statuses(port, {**root, "X-Forwarded-Proto": "http"}) == 403
        assert status(port, "/", {**forwarded, **basic("root", "x")}) == 401
        await_event(node, r"proto=http ip=192.0.2.7 .* via=127.0.0.1")


@test
def settings_open_the_metrics_and_close_the_loopback():
    node = scrape.monitored(murder.Node(settings="""monitor = {
        always_login = true; metrics_networks = "127.0.0.2"; };"""))
    port = node.monitor_port
    with node:
        add_users(node)
        assert statuses(port) == 401
        assert statuses(port, basic("root")) == 200
        assert statuses(port, {**FOREIGN, **basic("root")}) == 200  # in clear
        assert [status(port, path, FOREIGN, source="127.0.0.2")
                for path in GUARDED] == [401, 401, 200]
        assert status(port, "/metrics", {"Via": "1.1 proxy"},
                      source="127.0.0.2") == 401


@test
def guesses_are_throttled_as_those_over_imap():
    node = scrape.monitored(murder.Node(
        login='plain_without_tls = true; delay = "10ms";'
        "failures_per_user = 1;"))
    guesses = [request("/", {**FOREIGN, **basic("root", f"wrong{number}")})
               for number in range(12)]
    with node:
        add_users(node)
        clients = [
            connect(node.monitor_port, guess, source="127.0.0.9")
            for guess in guesses
        ]
        await_event(node, "proto=http .* reason=throttled")
        node.stop()  # while they wait
        for client in clients:
            with client:
                assert " 200 " not in client.line()


@test
def clients_that_hang_up_or_pipeline_do_no_harm():
    node = scrape.monitored(murder.Node())
    with node:
        for _ in range(200):
            with connect(node.monitor_port, request("/status.json", {})):
                pass
        both = request("/metrics", {}) + request("/status.json", {})
        last = request("/", {"Connection": "close"})
        with connect(node.monitor_port, both * 20 + last) as client:
            client.may_reset = False
            assert client.rest().count("HTTP/1.1 200 OK\r\n") == 41
        with connect(node.monitor_port, both * 1000):
            node.stop()


def make_certificate(node, days):
    """Returns when it expires."""
    path = os.path.join(node.data, "tls", "%s.pem")
    subprocess.run(["openssl", "req", "-x509", "-key", path % "key", "-subj",
                    "/CN=localhost", "-days", str(days), "-out", path % "cert"],
                   check=True, capture_output=True)
    text = subprocess.check_output(["openssl", "x509", "-noout", "-enddate",
                                    "-in", path % "cert"], text=True)
    return calendar.timegm(time.strptime(text, "notAfter=%b %d %X %Y GMT\n"))


@test
def the_expiry_is_that_of_the_loaded_certificate():
    series = "murder_certificate_expiry_timestamp_seconds"
    with scrape.monitored(murder.Node()) as node:
        expires = make_certificate(node, 3)
        assert node.status()["certificate_expires_ms"] > expires * 1000
        node.process.send_signal(signal.SIGHUP)
        scrape.await_sample(node, series, expires)
        scrape.await_sample(node, 'murder_cluster_state{state="well"}', 1)
        done = node.run_ctl("status", "--check")
        assert done.returncode == 1, done
        assert "; a certificate expires within 3 days |" in done.stdout, done


@test
def only_the_monitor_has_the_option_tls():
    node = murder.Node()
    listen(node, "imap", "tls")
    assert not node.try_start()
    assert "only for listen.monitor" in perimeter.log_of(node)
    node.process = None
    node.__exit__(None, None, None)


test.run()
