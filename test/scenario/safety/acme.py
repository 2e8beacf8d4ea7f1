#!/usr/bin/env python3
"""When tls.acme must not order. interop/pebble has orders that succeed."""

import contextlib
import email.utils
import http.server
import json
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import types
from pathlib import Path

import cluster
import murder
import perimeter
from certificate_site import (Issued, acme_settings, await_trouble, key_files,
                              served, troubles)
from cloning import Copies
from polling import throughout, until

test = murder.Tests()

FEW = "mail_groups = 1;"
EAGER = "acme_retry_ms=100,acme_start_ms=0"


class Refusal(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests += 1
        body = json.dumps({"type": "urn:ietf:params:acme:error:rateLimited",
                           "detail": "too many\n\x1b[31m"}).encode()
        self.send_response(429)
        if self.server.retry_after:
            self.send_header("Retry-After", self.server.retry_after)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def busy_authority(retry_after=None):
    with (tempfile.TemporaryDirectory() as folder,
          http.server.HTTPServer(("127.0.0.1", 0), Refusal) as server):
        server.ca, key = Issued("localhost").files(
            types.SimpleNamespace(folder=folder))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(server.ca, key)
        server.socket = context.wrap_socket(server.socket, server_side=True)
        server.url = f"https://localhost:{server.server_port}/directory"
        server.requests, server.retry_after = 0, retry_after
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def stays_at(authority, requests):
    for _ in throughout(1.5):
        assert authority.requests == requests


def refusal(node):
    done = node.run_ctl("certificate", "renew")
    assert done.returncode == 1, done
    return done.stderr


@test
def retry_after_outlasts_restarts_and_failovers():
    with (busy_authority("14400") as authority,
          cluster.Cluster(3, FEW + acme_settings(authority),
                          env={"MURDER_TUNE": EAGER}) as nodes):
        until(lambda: await_trouble(nodes[1], "acme")["problem"],
              accept=lambda problem:
              "too many??[31m; next attempt in 4 hours" in problem)
        requests = authority.requests
        assert "next order in 4 hours" in refusal(nodes[2])
        leader = nodes.leader(0)
        leader.kill()
        survivor = nodes.living()[0]
        until(lambda: [one for one in troubles(survivor, "acme")
                       if one["name"] != leader.name], survivor.diagnosis)
        leader.start()
        stays_at(authority, requests)


@test
def our_own_back_off_outlasts_a_restart_and_dates_count():
    with (busy_authority() as authority,
          murder.Node(settings=FEW + acme_settings(authority)) as node):
        assert "in 5 minutes" in await_trouble(node, "acme")["problem"]
        node.kill()
        node.start()
        stays_at(authority, 1)
        authority.retry_after = email.utils.formatdate(time.time() + 3 * 86400,
                                                       usegmt=True)
        assert "the order has failed" in refusal(node)
        assert "next order in 3 days" in refusal(node)
        assert authority.requests == 2


@test
def a_silent_authority_does_not_hold_up_a_stop():
    with (busy_authority() as authority,
          socket.create_server(("127.0.0.1", 0)) as silent):
        silent.settimeout(60)
        authority.url = f"https://127.0.0.1:{silent.getsockname()[1]}/"
        with (murder.Node(settings=FEW + acme_settings(authority)) as node,
              silent.accept()[0]):
            assert "n1 is ordering" in node.ctl_text("certificate", "show")
            node.stop()
            node.start()
            assert "n1 has begun an order" in refusal(node)


@test
def a_staging_copy_keeps_no_key_and_orders_nothing():
    with (busy_authority() as authority, murder.Node(settings=FEW) as node,
          contextlib.ExitStack() as stack):
        issued = Issued()
        node.ctl("certificate", "install", *issued.files(node))
        Path(node.data, "certificate/account.pem").write_bytes(issued.key_pem)
        copy, = stack.enter_context(Copies(
            node, settings=FEW + acme_settings(authority), tune=EAGER))
        copy.ctl("copy", "detach", copy.data)
        copy.start(init=False)
        until(lambda: "detaching" not in copy.status(), copy.diagnosis)
        until(lambda: served(copy) != issued.der, copy.diagnosis)
        assert key_files(copy) == []
        copy.ctl("outbound", "enable")
        assert "test copy" in refusal(copy)
        stays_at(authority, 0)
        assert not troubles(copy, "acme")

        assert "tls.acme is not set" in refusal(node)
        node.ctl("outbound", "disable")
        perimeter.configure(node, acme_settings(authority))
        node.ctl("reload")
        stays_at(authority, 0)
        node.ctl("outbound", "enable")
        until(lambda: authority.requests, node.diagnosis)


@test
def an_order_that_no_node_begins_is_a_trouble():
    with (busy_authority() as authority,
          cluster.Cluster(1, FEW,
                          env={"MURDER_TUNE": "acme_overdue_ms=500"}) as nodes):
        nodes.settings += acme_settings(authority)
        nodes.add_frontend()
        trouble = await_trouble(nodes[0], "acme")
        assert trouble["name"] == "n2" and "no node" in trouble["problem"]
        assert authority.requests == 0


@test
def a_leader_whose_settings_are_outvoted_orders_nothing():
    tune = {"MURDER_TUNE": "acme_overdue_ms=500"}
    with (busy_authority() as authority,
          cluster.Cluster(3, FEW, env=tune) as nodes):
        leader = nodes.leader(0)
        perimeter.configure(leader, acme_settings(authority))
        leader.ctl("reload")
        assert "no node orders" in await_trouble(leader, "acme")["problem"]
        assert authority.requests == 0


@test
def the_settings_are_explicit_and_checked():
    url = 'directory = "https://localhost:1/"; '
    name, terms = 'names = "a.test"; ', "agree_to_terms = true; "
    with tempfile.TemporaryDirectory() as folder:
        config = Path(folder, "murderd.conf")
        for text, fault in (
                (url + name, "needs tls.acme.agree_to_terms = true"),
                (name + terms, "also needs tls.acme.directory"),
                (url + terms, "also needs tls.acme.names"),
                (url.replace("https", "http") + name + terms, "needs a URL"),
                (url + terms + 'names = "*.a.test";', "wildcard"),
                (url + terms + 'names = "192.0.2.1";', "host names"),
                (url + terms + 'names = "ä.test";', "in ASCII"),
                (url + terms + 'names = ["a.test", "A.test"];', "2: it is"),
                (url + name + terms + 'email = "admin";', "one address")):
            config.write_text(f'data = "{folder}";\ntls.acme = {{ {text} }};')
            done = subprocess.run(
                [Path(murder.BUILD, "murderd"), "--check", "--config", config],
                capture_output=True, text=True, check=False)
            assert done.returncode != 0 and fault in done.stderr, (text, done)
            assert "murderd.conf:2" in done.stderr, done


test.run()
