#!/usr/bin/env python3
"""tls.acme against pebble, the test authority of Let's Encrypt.

Pebble, its name server and the nodes run in a network namespace that has only
the loopback interface.
"""

import contextlib
import http.client
import http.server
import json
import os
import shlex
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import types
from pathlib import Path

import stock
from interop import murder

import cluster
import perimeter
from certificate_site import (NAME, Issued, acme_settings, await_served,
                              await_trouble, key_files, served, states,
                              troubles)
from polling import until

test = murder.Tests()

ACME, MANAGEMENT, DNS, DNS_MANAGEMENT = 4000, 4001, 4053, 4054
FEW = "mail_groups = 1;"


def enter_namespace():
    if stock.INSIDE in os.environ:
        stock.raise_loopback()
        assert [name for _, name in socket.if_nameindex()] == ["lo"]
        return
    if not shutil.which("pebble") or subprocess.run(
            [*stock.UNSHARE, "true"], capture_output=True,
            check=False).returncode != 0:
        print("ok all # SKIP needs pebble, and root for a private network")
        sys.exit(0)
    os.execvpe("unshare", [*stock.UNSHARE, sys.executable, *sys.argv],
               {**os.environ, stock.INSIDE: "1"})


def get(port, path, method="GET", host=NAME):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port,
                                                       30)) as link:
        link.request(method, path, headers={"Host": host})
        response = link.getresponse()
        return response.status, response.read()


def listens(port):
    with socket.socket() as sock:
        return sock.connect_ex(("127.0.0.1", port)) == 0


class Balancer(http.server.BaseHTTPRequestHandler):
    """Port 80 of all names: once `is_open`, it asks the port `target`."""

    def do_GET(self):
        self.server.was_asked.set()
        self.server.is_open.wait()
        host = self.headers["Host"]
        status, body = ((404, b"") if host.split(":")[0] in self.server.gone
                        else get(self.server.target, self.path, host=host))
        self.server.answers.append((self.path, status))
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def running(port, log, *words, **env):
    with subprocess.Popen(words, stdout=log, stderr=log,
                          env={**os.environ, **env}) as process:
        try:
            until(lambda: listens(port), Path(log.name).read_text)
            yield
        finally:
            process.kill()


@contextlib.contextmanager
def authority(lifetime_s, refused_nonces=20):
    """It refuses that percentage of nonces, and validates each order anew."""
    with (tempfile.TemporaryDirectory() as folder,
          open(folder + "/log", "wb") as log,
          http.server.ThreadingHTTPServer(("127.0.0.1", 80),
                                          Balancer) as front):
        front.was_asked, front.is_open = threading.Event(), threading.Event()
        front.is_open.set()
        front.answers, front.gone = [], set()
        own = Issued("localhost")
        chain, key = own.files(types.SimpleNamespace(folder=folder))
        Path(folder, "pebble.json").write_text(json.dumps({"pebble": {
            "listenAddress": f"127.0.0.1:{ACME}",
            "managementListenAddress": f"127.0.0.1:{MANAGEMENT}",
            "certificate": chain, "privateKey": key, "httpPort": 80,
            "tlsPort": 443, "certificateValidityPeriod": lifetime_s}}))
        front.url, front.ca = f"https://localhost:{ACME}/dir", chain
        front.log = Path(log.name).read_text
        threading.Thread(target=front.serve_forever, daemon=True).start()
        try:
            with (running(DNS_MANAGEMENT, log, "pebble-challtestsrv",
                          "-dns01", f"127.0.0.1:{DNS}",
                          "-management", f"127.0.0.1:{DNS_MANAGEMENT}",
                          "-http01", "", "-https01", "", "-tlsalpn01", "",
                          "-defaultIPv4", "127.0.0.1", "-defaultIPv6", ""),
                  running(ACME, log, "pebble", "-strict",
                          "-config", folder + "/pebble.json",
                          "-dnsserver", f"127.0.0.1:{DNS}",
                          PEBBLE_VA_NOSLEEP="1", PEBBLE_AUTHZREUSE="0",
                          PEBBLE_WFE_NONCEREJECT=str(refused_nonces))):
                yield front
        finally:
            front.is_open.set()
            front.shutdown()


def root_of(pebble):
    with contextlib.closing(http.client.HTTPSConnection(
            "localhost", MANAGEMENT,
            context=ssl.create_default_context(cafile=pebble.ca))) as link:
        link.request("GET", "/roots/0")
        return link.getresponse().read()


def issued_count(pebble):
    return pebble.log().count("Issued certificate serial")


def await_new(node, old):
    return until(lambda: served(node), node.diagnosis, 120,
                 accept=lambda der: der != old)


def show(node):
    return node.ctl("certificate", "show")


def reload_with(node, plain, settings):
    Path(node.config).write_text(plain + settings)
    node.ctl("reload")


@test
def a_node_gets_a_certificate_and_keeps_it():
    with authority(90 * 86400) as pebble:
        node = murder.Node(settings=FEW)
        port = pebble.target = perimeter.listen(node, "acme")
        plain = Path(node.config).read_text()
        with node:
            own = served(node)
            reload_with(node, plain, acme_settings(pebble))
            first = await_new(node, own)
            assert served(node, root_of(pebble)) == first
            shown = until(lambda: show(node), accept=lambda result:
                          result["acme"]["state"] == "waiting")
            left_ms = (shown["certificate"]["expires_ms"]
                       - shown["acme"]["next_order_ms"])
            assert round(left_ms / 86400e3) == 30, shown
            assert shown["certificate"]["source"] == "acme"
            assert node.status()["troubles"] == []
            path = pebble.answers[0][0]
            assert [get(port, *request)[0] for request in (
                [path], ["/account"], [path, "DELETE"])] == [404, 404, 405]

            node.stop()
            node.start()
            assert served(node) == first
            assert node.ctl("certificate", "renew")["changed"]
            assert served(node, root_of(pebble)) != first
            assert issued_count(pebble) == 2
            assert "There are now 2 accounts" not in pebble.log()


@test
def a_cluster_renews_while_the_ordering_node_is_killed():
    with authority(24) as pebble:
        nodes = cluster.Cluster(3, FEW,
                                env={"MURDER_TUNE": "acme_retry_ms=4000"})
        ports = {node.name: perimeter.listen(node, "acme")
                 for node in nodes.nodes}
        with nodes:
            nodes.user("john")
            own = {node.name: served(node) for node in nodes.nodes}
            clients = {node.name: node.imap("john", tls=True)
                       for node in nodes.nodes}
            leader = nodes.leader(0)
            other = next(node for node in nodes.nodes if node is not leader)
            pebble.target = ports[other.name]
            for node in nodes.nodes:
                perimeter.configure(node, acme_settings(
                    pebble, NAME, "mail.example.test", "WWW.example.test"))
                node.ctl("reload")
            for node in nodes.nodes:
                await_new(node, own[node.name])
            assert 200 in [status for _, status in pebble.answers]

            # The renewal begins by itself, and waits at port 80.
            pebble.is_open.clear()
            pebble.was_asked.clear()
            until(pebble.was_asked.is_set, leader.diagnosis, 120)
            first, shown = served(other), show(other)["acme"]
            ordering = next(node for node in nodes.nodes
                            if node.name == shown["node"])
            ordering.kill()
            survivors = nodes.living()
            pebble.target = ports[survivors[0].name]
            pebble.answers.clear()
            pebble.is_open.set()
            for node in survivors:
                await_new(node, first)
                murder.ok(clients[node.name].select("INBOX"))
            assert 200 in [status for _, status in pebble.answers]
            assert show(survivors[0])["acme"]["node"] != ordering.name

            ordering.start()
            await_new(ordering, first)
            until(lambda: set(states(show(ordering)).values()) == {"serving"},
                  ordering.diagnosis)


@test
def a_failed_validation_is_a_trouble_until_an_order_succeeds():
    with authority(90 * 86400) as pebble:
        node, stranger = murder.Node(settings=FEW), murder.Node(settings=FEW)
        port = perimeter.listen(node, "dav")
        pebble.target = perimeter.listen(stranger, "acme")
        plain = Path(node.config).read_text()
        with node, stranger:
            manual = Issued()
            node.ctl("certificate", "install", *manual.files(node))
            reload_with(node, plain, acme_settings(pebble))
            problem = await_trouble(node, "acme")["problem"]
            assert f"cannot validate {NAME}" in problem and "404" in problem
            assert "failure  cannot" in node.ctl_text("certificate", "show")
            assert node.run_ctl("status", "--check").returncode == 1
            assert "404" in node.run_ctl("certificate", "renew").stderr
            await_served(node, manual.der)

            pebble.target = port
            Path(node.data, "certificate/account.pem").write_text("damaged")
            node.ctl("certificate", "renew")
            assert served(node, root_of(pebble)) != manual.der
            until(lambda: not troubles(node, "acme"), node.diagnosis)

            reload_with(node, plain, acme_settings(
                pebble, NAME, "new.example.test").replace("admin@", "new@"))
            assert len(node.ctl("certificate", "renew")["certificate"]
                       ["names"]) == 2
            assert "POST /my-account/" in pebble.log()
            assert "will order a new" in node.ctl("certificate",
                                                  "remove")["warning"]
            assert not any("current" in name for name in key_files(node))


@test
def a_name_that_leads_elsewhere_does_not_block_the_others():
    gone, late = "gone.example.test", "late.example.test"
    with authority(90 * 86400) as pebble:
        node = murder.Node(env={"MURDER_TUNE": "acme_start_ms=0"},
                           settings=FEW + acme_settings(pebble, gone, NAME,
                                                        late))
        pebble.target = perimeter.listen(node, "acme")
        pebble.gone = {gone, late}
        with node:
            problem = await_trouble(node, "acme")["problem"]
            assert problem.startswith(f"the certificate lacks {gone}, {late} (")
            assert "404" in problem and "next attempt in" in problem, problem
            assert show(node)["certificate"]["names"] == [NAME]
            served(node, root_of(pebble))

            pebble.gone = {gone}
            code, result = node.try_ctl("certificate", "renew")
            assert code == 1 and gone in str(result), result
            assert set(show(node)["certificate"]["names"]) == {NAME, late}

            pebble.gone = {late}
            assert "stays" in node.run_ctl("certificate", "renew").stderr
            assert issued_count(pebble) == 2
            pebble.gone = set()
            assert len(node.ctl("certificate", "renew")["certificate"]
                       ["names"]) == 3
            until(lambda: not troubles(node, "acme"), node.diagnosis)


@test
def certbot_and_lego_install_what_they_get():
    with (authority(90 * 86400, refused_nonces=0) as pebble,
          murder.Node(settings=FEW) as node,
          tempfile.TemporaryDirectory() as folder):
        pebble.target = 8080
        ctl = shlex.join([f"{murder.BUILD}/murderctl", "--socket",
                          f"{node.data}/admin.sock"]) + " certificate install "
        script = Path(folder, "hook")
        script.write_text(
            f'#!/bin/sh\n{ctl}"$LEGO_CERT_PATH" "$LEGO_CERT_KEY_PATH"\n')
        script.chmod(0o755)
        for words in (
                ["certbot", "certonly", "--standalone", "-d", NAME,
                 "--server", pebble.url, "--http-01-port", "8080", "-n",
                 "--agree-tos", "--register-unsafely-without-email",
                 "--config-dir", folder, "--work-dir", folder,
                 "--logs-dir", folder, "--deploy-hook",
                 ctl + '"$RENEWED_LINEAGE/fullchain.pem" '
                 '"$RENEWED_LINEAGE/privkey.pem"'],
                ["lego", "--server", pebble.url, "--path", folder, "-a",
                 "-m", "admin@example.test", "-d", NAME, "--http",
                 "--http.port", ":8080", "run", "--run-hook", str(script)]):
            before = served(node)
            subprocess.run(words, check=True, stdout=sys.stderr, env={
                **os.environ, "REQUESTS_CA_BUNDLE": pebble.ca,
                "LEGO_CA_CERTIFICATES": pebble.ca})
            assert served(node, root_of(pebble)) != before


enter_namespace()
test.run()
