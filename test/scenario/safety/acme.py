#!/usr/bin/env python3
"""When tls.acme orders, and when it must not. interop/pebble has a real
authority, but none with renewal information."""

import base64
import contextlib
import datetime
import email.utils
import http.server
import itertools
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
from certificate_site import (NAME, PEM, Issued, acme_settings, await_trouble,
                              key_files, served, troubles)
from cloning import Copies
from cryptography import x509
from cryptography.hazmat.primitives import hashes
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


def decoded(text):
    return base64.urlsafe_b64decode(text + "==")


def in_days(days):
    return (datetime.datetime.now(datetime.timezone.utc)
            + datetime.timedelta(days))


class Issuer(Refusal):
    """Validates all names but `gone`. `faults` has the next errors of a path.
    Its certificates have the example's identifier of RFC 9773, and then the
    next serial numbers."""

    KEY_ID = decoded("aYhba4dGQEHhs3uEe6CuLN4ByNQ")

    def do_GET(self):
        _, path, *rest = self.path.split("/")
        sent = self.rfile.read(int(self.headers["Content-Length"] or 0))
        payload = decoded(json.loads(sent)["payload"]) if sent else b""
        self.payload = json.loads(payload or "{}")
        self.base = self.server.url.removesuffix("directory")
        self.server.seen.append((path, rest, self.payload, time.monotonic()))
        if self.server.faults.get(path):
            status, kind, wait = self.server.faults[path].pop(0)
            body = {"type": "urn:ietf:params:acme:error:" + kind}
        else:
            status, body = 200, getattr(self, path)(*rest)
            wait = 1 if path == "advice" else None
        body = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.send_response(status)
        for field in {"Retry-After": wait, "Replay-Nonce": "nonce",
                      "Location": self.base + "state",
                      "Content-Length": len(body)}.items():
            if field[1]:
                self.send_header(field[0], str(field[1]))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET

    def directory(self):
        return {"newNonce": self.base + "state",
                "newOrder": self.base + "order",
                "newAccount": self.base + "state",
                "renewalInfo": self.base + "advice"}

    def state(self):
        return {"status": "ready", "finalize": self.base + "issue"}

    def order(self):
        return {"authorizations": [f"{self.base}name/{one['value']}"
                                   for one in self.payload["identifiers"]]}

    def name(self, name):
        return {"status": "invalid" if name in self.server.gone else "valid",
                "identifier": {"value": name}}

    def issue(self):
        request = x509.load_der_x509_csr(decoded(self.payload["csr"]))
        root, issued = self.server.root, self.server.issued
        issued.append(
            x509.CertificateBuilder().subject_name(x509.Name([]))
            .issuer_name(root.subject).public_key(request.public_key())
            .serial_number(0x87654321 + len(issued))
            .not_valid_before(in_days(-1))
            .not_valid_after(in_days(89))
            .add_extension(request.extensions[0].value, True)
            .add_extension(x509.AuthorityKeyIdentifier(self.KEY_ID, None, None),
                           False).sign(root.key, hashes.SHA256()))
        return {"status": "valid", "certificate": self.base + "chain"}

    def chain(self):
        return self.server.issued[-1].public_bytes(PEM) + self.server.root.pem

    def advice(self, cert_id):
        start, end = self.server.windows.get(cert_id, self.server.window)
        return {"suggestedWindow": {"start": start.isoformat(),
                                    "end": end.isoformat()}}


@contextlib.contextmanager
def issuer():
    with busy_authority(handler=Issuer) as server:
        server.root = Issued("root", is_ca=True)
        server.seen, server.issued, server.gone = [], [], set()
        server.faults, server.windows = {}, {}
        server.window = in_days(40), in_days(42)
        yield server


def asked(authority, path):
    return [one for one in list(authority.seen) if one[0] == path]


def shown(node):
    return node.ctl("certificate", "show")


@contextlib.contextmanager
def busy_authority(retry_after=None, handler=Refusal):
    with (tempfile.TemporaryDirectory() as folder,
          http.server.HTTPServer(("127.0.0.1", 0), handler) as server):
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
def the_authoritys_window_decides_and_the_order_names_what_it_replaces():
    first = "aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE"
    tune = {"MURDER_TUNE": EAGER + ",acme_ask_ms=100,acme_rest_ms=100"}
    with (issuer() as authority,
          cluster.Cluster(3, FEW + acme_settings(authority),
                          env=tune) as nodes):
        start, end = (one.timestamp() * 1000 for one in authority.window)
        chosen = until(lambda: shown(nodes[1])["acme"]["next_order_ms"],
                       accept=lambda ms: start - 1000 <= ms <= end)
        assert asked(authority, "advice")[0][1] == [first]
        assert "replaces" not in asked(authority, "order")[0][2]

        nodes.leader(0).kill()
        node = nodes.living()[0]
        authority.faults["advice"] = [(503, "serverInternal", None)]
        until(lambda: not authority.faults["advice"], node.diagnosis)
        count = len(asked(authority, "advice"))
        until(lambda: len(asked(authority, "advice")) > count + 1)
        assert shown(node)["acme"]["next_order_ms"] == chosen

        authority.faults["order"] = [(409, "alreadyReplaced", None)]
        authority.windows[first] = in_days(-2), in_days(-1)
        until(lambda: asked(authority, "advice")[-1][1] != [first],
              node.diagnosis)
        assert [one[2].get("replaces")
                for one in asked(authority, "order")[-2:]] == [first, None]
        assert len(authority.issued) == 2


@test
def a_short_retry_after_is_waited_for_within_the_order():
    with issuer() as authority:
        authority.faults = {"directory": [(503, "serverInternal", 2)],
                            "order": [(429, "rateLimited", 2)]}
        with murder.Node(settings=FEW + acme_settings(authority),
                         env={"MURDER_TUNE": "acme_start_ms=0"}) as node:
            until(lambda: shown(node)["certificate"], node.diagnosis)
            for path in authority.faults:
                refused, repeated, *_ = asked(authority, path)
                assert repeated[3] - refused[3] > 1.9


@test
def a_missing_name_is_tried_again_without_new_certificates():
    other = "other.example.test"
    with issuer() as authority:
        authority.gone = {other}
        with murder.Node(settings=FEW + acme_settings(authority, other, NAME),
                         env={"MURDER_TUNE": EAGER}) as node:
            until(lambda: node.run_ctl("status", "--check").stdout,
                  accept=lambda line: f"the certificate lacks {other}" in line)
            until(lambda: len(asked(authority, "order")) > 3, node.diagnosis)
            assert len(authority.issued) == 1
            assert shown(node)["certificate"]["names"] == [NAME]
            authority.gone = set()
            node.run_ctl("certificate", "renew")  # if it is down to daily tries
            until(lambda: len(shown(node)["certificate"]["names"]) == 2)
            until(lambda: not troubles(node, "acme"), node.diagnosis)


@test
def the_job_sleeps_through_other_changes_of_the_directory():
    def job(node):
        return next(one for one in node.ctl("job", "list")["jobs"]
                    if one["name"] == "acme")

    with (busy_authority("14400") as authority,
          cluster.Cluster(3, FEW + acme_settings(authority),
                          env={"MURDER_TUNE": EAGER}) as nodes):
        await_trouble(nodes[0], "acme")
        leader = nodes.leader(0)
        for node in nodes.nodes:
            if node is not leader:
                until(lambda node=node: job(node),
                      accept=lambda row: row["state"] == "asleep")
        names = (f"user{i}" for i in itertools.count())

        def keeps_its_timer():
            before = job(leader).get("next_run_ms", 0)
            for _ in throughout(1):
                leader.user(next(names))
            return before and abs(job(leader).get("next_run_ms", 0)
                                  - before) < 200

        until(keeps_its_timer, leader.diagnosis)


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
