#!/usr/bin/env python3
"""JMAP push subscriptions, with an HTTPS receiver on the loopback address."""

import base64
import calendar
import contextlib
import http.server
import json
import os
import ssl
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import backup_site
import cluster
import jmap_client
import murder
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from murder import ok
from oauth_server import make_certificate
from polling import until

test = murder.Tests()
TUNED = {"MURDER_TUNE":
         "push_gap_ms=50,push_unopened_ms=100,push_timeout_ms=600000"}


class Keys:
    """A client's side of RFC 8291."""

    def __init__(self):
        self.private = ec.generate_private_key(ec.SECP256R1())
        self.public = self.private.public_key().public_bytes(
            serialization.Encoding.X962,
            serialization.PublicFormat.UncompressedPoint)
        self.auth = os.urandom(16)

    def json(self):
        return {name: base64.urlsafe_b64encode(value).decode().rstrip("=")
                for name, value in (("p256dh", self.public),
                                    ("auth", self.auth))}

    def decrypt(self, body):
        salt, sender, record = body[:16], body[21:86], body[86:]
        shared = self.private.exchange(
            ec.ECDH(), ec.EllipticCurvePublicKey.from_encoded_point(
                ec.SECP256R1(), sender))
        secret = HKDF(hashes.SHA256(), 32, self.auth,
                      b"WebPush: info\0" + self.public + sender).derive(shared)
        key, nonce = (
            HKDF(hashes.SHA256(), size, salt,
                 b"Content-Encoding: %s\0" % name).derive(secret)
            for size, name in ((16, b"aes128gcm"), (12, b"nonce")))
        return AESGCM(key).decrypt(nonce, record, None).removesuffix(b"\2")


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        receiver, name = self.server, self.path.removeprefix("/secret/")
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if name in receiver.keys:
            assert self.headers["Content-Encoding"] == "aes128gcm"
            body = receiver.keys[name].decrypt(body)
        assert self.headers["Content-Type"] == "application/json"
        assert int(self.headers["TTL"]) > 0
        receiver.authorizations.append(self.headers["Authorization"])
        status = receiver.statuses.get(name, 201)
        receiver.requests.append((name, status, json.loads(body)))
        if status == "hang":
            receiver.closing.wait()
            return
        self.send_response(status)
        self.send_header("Location", receiver.url("elsewhere"))
        self.send_header("Content-Length", "0")
        with contextlib.suppress(OSError):  # the node may have stopped
            self.end_headers()

    def log_message(self, *words):
        pass


class Receiver(http.server.ThreadingHTTPServer):
    def __init__(self, certificate):
        super().__init__(("127.0.0.1", murder.free_port()), Handler)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate)
        self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.host = f"127.0.0.1:{self.server_port}"
        self.settings = (f'jmap = {{ push_hosts = [ "{self.host}" ]; '
                         f'push_ca_file = "{certificate}"; }};')
        self.keys, self.statuses, self.requests = {}, {}, []
        self.authorizations = []
        self.closing = threading.Event()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def url(self, name):
        return f"https://{self.host}/secret/{name}"

    def got(self, name, status=201):
        return [body for to, reply, body in self.requests
                if (to, reply) == (name, status)]

    def states(self, name, account):
        """The newest state of each type."""
        return {kind: state for body in self.got(name) for kind, state
                in body.get("changed", {}).get(account, {}).items()}

    def await_state(self, name, client, kind="Email", account=None):
        account = account or client.account
        until(lambda: self.states(name, account).get(kind) == client.call(
            kind + "/get", accountId=account, ids=[])["state"],
            lambda: self.requests, interval=0.2)


@contextlib.contextmanager
def receiving():
    with tempfile.TemporaryDirectory() as folder, \
            Receiver(make_certificate(Path(folder, "push"))) as receiver:
        try:
            yield receiver
        finally:
            receiver.closing.set()
            receiver.shutdown()


@contextlib.contextmanager
def one_node(settings=""):
    with receiving() as receiver, jmap_client.enable(murder.Node(
            settings=receiver.settings + settings, env=TUNED)) as node:
        node.user("john")
        yield receiver, node


def login(node, user="john", password=None):
    return jmap_client.Client(node.jmap_port, user,
                              password or murder.PASSWORD % user)


def change(client, **args):
    return client.call("PushSubscription/set", accountId=None, **args)


def listed(client, **args):
    return client.call("PushSubscription/get", accountId=None, **args)["list"]


def create(client, url, **more):
    """The new object, or the SetError."""
    result = change(client, create={
        "a": {"deviceClientId": "phone", "url": url, **more}})
    return (result["created"] or result["notCreated"])["a"]


def subscribe(receiver, client, name, **more):
    made = create(client, receiver.url(name), **more)["id"]
    [push] = until(lambda: receiver.got(name), "the verification")
    assert (push["@type"], push["pushSubscriptionId"]) == (
        "PushVerification", made), push
    assert made in change(client, update={
        made: {"verificationCode": push["verificationCode"]}})["updated"]
    return made


def append(node, user="john", folder="INBOX"):
    imap = node.imap(user)
    ok(imap.append(folder, None, None, murder.message(time.time_ns())))
    imap.logout()


def utc(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def vapid_key(node):
    return login(node).session["capabilities"][
        "urn:ietf:params:jmap:webpush-vapid"]["applicationServerKey"]


@test
def messages_are_signed_with_the_key_of_the_session():
    with one_node() as (receiver, node), ThreadPoolExecutor(4) as pool:
        [key] = set(pool.map(vapid_key, [node] * 4))
        node.stop()
        node.start()
        subscribe(receiver, login(node), "signed")
        token, shown = receiver.authorizations[0].removeprefix(
            "vapid t=").split(", k=")
        assert shown == key == vapid_key(node)
        head, claims, signature, point = (
            base64.urlsafe_b64decode(text + "==")
            for text in (*token.split("."), key))
        ec.EllipticCurvePublicKey.from_encoded_point(
            ec.SECP256R1(), point).verify(
                utils.encode_dss_signature(int.from_bytes(signature[:32]),
                                           int.from_bytes(signature[32:])),
                token.rpartition(".")[0].encode(), ec.ECDSA(hashes.SHA256()))
        claims = json.loads(claims)
        assert json.loads(head) == {"typ": "JWT", "alg": "ES256"}
        assert claims["aud"] == "https://" + receiver.host, claims
        assert claims["exp"] < time.time() + 86400, claims
        assert claims["sub"].startswith("mailto:postmaster@"), claims


@test
def changes_are_pushed_after_the_verification():
    with one_node() as (receiver, node):
        john = login(node)
        keys = receiver.keys["sealed"] = Keys()
        unverified = create(john, receiver.url("unverified"),
                            expires="2999-01-01T00:00:00Z")
        assert calendar.timegm(time.strptime(
            unverified["expires"], "%Y-%m-%dT%H:%M:%SZ")
        ) <= time.time() + 7 * 86400 + 60
        for patch in ({"verificationCode": "0" * 32}, {"url": "https://a/"},
                      {"types": [1]}, {"expires": "soon"}):
            [error] = change(
                john, update={unverified["id"]: patch})["notUpdated"].values()
            assert error["properties"] == list(patch), error
        subscribe(receiver, john, "all")
        subscribe(receiver, john, "sealed", keys=keys.json(), types=["Email"])
        subscribe(receiver, john, "quiet", types=["VacationResponse"])
        assert {tuple(sorted(row)) for row in listed(john)} == {
            ("deviceClientId", "expires", "id", "types", "verificationCode")}
        assert set(change(john)) == {"created", "updated", "destroyed",
                                     "notCreated", "notUpdated", "notDestroyed"}
        assert john.request([["PushSubscription/get", {"properties": ["url"]},
                              "0"]])["methodResponses"][0][1][
                                  "type"] == "forbidden"

        append(node)
        for kind in ("Email", "Mailbox", "Thread"):
            receiver.await_state("all", john, kind)
        assert "EmailDelivery" in receiver.states("all", john.account)
        ok(node.imap("john").create("New"))
        receiver.await_state("all", john, "Mailbox")
        append(node, folder="New")
        receiver.await_state("sealed", john)
        assert list(receiver.states("sealed", john.account)) == ["Email"]

        john.call("VacationResponse/set",
                  update={"singleton": {"subject": "x"}})
        receiver.await_state("quiet", john, "VacationResponse")
        assert len(receiver.got("quiet")) == 2, receiver.requests

        node.user("jane")
        assert listed(login(node, "jane")) == []
        ok(node.imap("jane").setacl("INBOX", "john", "lr"))
        del john.session
        [shared] = set(john.session["accounts"]) - {john.account}
        john.call("Mailbox/get", accountId=shared)
        append(node)
        receiver.await_state("all", john)
        append(node, "jane")
        receiver.await_state("all", john, account=shared)

        node.stop()
        node.start()
        append(node)
        receiver.await_state("sealed", login(node))
        assert len(receiver.got("unverified")) == 1, receiver.requests


@test
def nothing_is_pushed_while_outbound_connections_are_off():
    with one_node() as (receiver, node):
        john = login(node)
        subscribe(receiver, john, "phone")
        node.ctl("outbound", "disable")
        until(lambda: not node.status()["outbound"])
        create(john, receiver.url("new"))
        append(node)
        node.stop()
        node.start()
        john = login(node)
        state = john.call("Email/get", ids=[])["state"]
        assert receiver.states("phone", john.account).get("Email") != state
        assert not receiver.got("new")
        node.ctl("outbound", "enable")
        until(lambda: node.status()["outbound"])
        append(node)
        receiver.await_state("phone", john)


@test
def other_hosts_and_too_many_subscriptions_are_refused():
    with one_node() as (receiver, node), receiving() as other:
        john = login(node)
        for url in (other.url("a"), f"http://{receiver.host}/", None,
                    f"https://{receiver.host}@{other.host}/",
                    f"https://{receiver.host}\\@{other.host}/",
                    f"https://127.0.0.1.:{receiver.server_port}/"):
            assert create(john, url)["properties"] == ["url"], url
        url = receiver.url("many")
        for more in ({"keys": {**Keys().json(), "p256dh": "B" + "A" * 86}},
                     {"keys": {**Keys().json(), "auth": "AAAA"}},
                     {"verificationCode": "x"}, {"login": "x"}):
            assert create(john, url, **more)["properties"] == list(more), more
        assert create(john, url, types=["x" * 5000])["type"] == "tooLarge"
        ids = [create(john, url)["id"] for _ in range(16)]
        assert create(john, url)["type"] == "overQuota"
        assert change(john, destroy=ids)["destroyed"] == ids

        def create_and_destroy():
            made = create(john, url)
            change(john, destroy=[made.get("id", "none")])
            return made.get("type")

        assert until(create_and_destroy, interval=0) == "rateLimit"

        node.user("jane")
        jane = login(node, "jane")
        subscribe(receiver, jane, "jane")
        config = Path(node.config)
        config.write_text(config.read_text().replace(receiver.host, other.host))
        node.ctl("reload")
        append(node, "jane")
        node.await_log("its host is not in jmap.push_hosts")
        config.write_text(config.read_text().replace(f'"{other.host}"', ""))
        node.ctl("reload")
        assert "turned off" in create(jane, other.url("a"))["description"]
        assert len(receiver.got("jane")) == 1 and not other.requests


@test
def a_bad_receiver_is_tried_again_and_delays_no_other():
    with one_node() as (receiver, node):
        john = login(node)
        statuses = {"slow": "hang", "busy": 429, "moved": 307, "gone": 410}
        ids = {name: subscribe(receiver, john, name)
               for name in (*statuses, "good")}
        receiver.statuses.update(statuses)
        for _ in range(2):
            append(node)
            receiver.await_state("good", john)
        until(lambda: len(receiver.got("busy", 429)) > 1
              and len(receiver.got("moved", 307)) > 1
              and receiver.got("slow", "hang"), "the retries")
        del receiver.statuses["busy"]
        receiver.await_state("busy", john)
        until(lambda: not listed(john, ids=[ids["gone"]]), "the removal")
        assert len(receiver.got("gone", 410)) == 1
        assert len(receiver.got("slow", "hang")) == 1
        assert not receiver.got("elsewhere")
        assert "HTTP status 429" in node.log_text()
        assert "/secret/" not in node.log_text()


@test
def a_subscription_ends_with_its_credentials():
    with one_node() as (receiver, node), \
            tempfile.TemporaryDirectory() as folder:
        john = login(node)
        phone = login(node, password=node.ctl_text(
            "app-password", "add", "john", "phone").strip())
        of_phone = subscribe(receiver, phone, "revoked")
        expired = subscribe(receiver, john, "expired")
        destroyed = subscribe(receiver, john, "destroyed")
        assert [row["id"] for row in listed(phone)] == [of_phone]
        assert of_phone in change(john, destroy=[of_phone])["notDestroyed"]
        backup_site.run(node, "backup", folder + "/backup")
        node.ctl("app-password", "remove", "john", "phone")
        change(john, update={expired: {"expires": utc(time.time() - 60)}},
               destroy=[destroyed])
        backup_site.run(node, "restore", folder + "/backup", "--user", "john")
        assert listed(john) == []

        dead = ["revoked", "expired", "destroyed"]
        counts = {name: len(receiver.got(name)) for name in dead}
        for name, end, undo in (("disabled", ["--disable"], ["--enable"]),
                                ("no-imap", ["--protocols=-imap"],
                                 ["--protocols=+imap"]),
                                ("password", None, None), ("last", None, None)):
            john = login(node)
            made = subscribe(receiver, john, name)
            append(node)
            receiver.await_state(name, john)
            assert counts == {name: len(receiver.got(name)) for name in counts}
            if end:
                node.ctl("user", "set", "john", *end)
            else:
                node.ctl("user", "passwd", "john",
                         stdin=murder.PASSWORD % "john")
            node.await_log(f"event=push_ended subscription={made}")
            if undo:
                node.ctl("user", "set", "john", *undo)
            assert listed(login(node)) == []
            counts[name] = len(receiver.got(name))


@test
def a_subscription_follows_a_rename_and_ends_with_its_user():
    with one_node() as (receiver, node):
        password = murder.PASSWORD % "john"
        made = subscribe(receiver, login(node), "a")
        node.ctl("user", "rename", "john", "jack")
        jack = login(node, "jack", password)
        assert [row["id"] for row in listed(jack)] == [made]
        for _ in range(2):
            with node.lmtp() as lmtp:
                lmtp.deliver("a@example.org", ["jack"],
                             murder.message(time.time_ns()))
            receiver.await_state("a", jack)
            node.stop()
            node.start()
            jack = login(node, "jack", password)

        node.ctl("user", "remove", "jack")
        node.user("jack")
        jack = login(node, "jack")
        assert listed(jack) == []
        subscribe(receiver, jack, "b")
        append(node, "jack")
        receiver.await_state("b", jack)
        assert not receiver.states("a", jack.account)


@test
def pushes_follow_a_move_and_a_failover():
    with receiving() as receiver:
        nodes = cluster.Cluster(3, receiver.settings + "mail_groups = 2;",
                                env=TUNED)
        for node in nodes.nodes:
            jmap_client.enable(node)
        with nodes:
            group = nodes[0].user("john")
            john = login(nodes[0])
            subscribe(receiver, john, "a", types=["Email"])
            create(john, receiver.url("unverified"))
            until(lambda: receiver.got("unverified"), "the verification")
            nodes[0].ctl("user", "move", "john", str(3 - group))
            append(nodes[0])
            receiver.await_state("a", john)
            until(lambda: nodes.leader(3 - group), "a leader").kill()
            node = nodes.living()[0]
            until(lambda: nodes.leader(0) and nodes.leader(3 - group),
                  "new leaders")
            append(node)
            receiver.await_state("a", login(node))
            assert len(receiver.got("unverified")) == 1, receiver.requests


@test
def a_shared_account_on_another_node_is_followed():
    with receiving() as receiver:
        nodes = cluster.Cluster(1, receiver.settings + "mail_groups = 1;",
                                env=TUNED)
        first = jmap_client.enable(nodes[0])
        with nodes:
            first.user("john")
            first.ctl("group", "set", "all", "--replicas", "1")
            nodes.join(nodes.new_node(), "--zone", "b")

            def placed():
                return {group["group"]: [r["node"] for r in group["replicas"]]
                        for group in first.status()["cluster_groups"]}

            until(lambda: 2 in placed(), "a second group")
            first.ctl("node", "set", first.name, "--zone", "a")
            first.ctl("group", "set", "1", "--zones", "a")
            first.ctl("group", "set", "2", "--zones", "b")
            until(lambda: (placed()[1], placed()[2]) == ([1], [2]), placed)
            nodes.settle()
            if first.user("jane") != 2:
                first.ctl("user", "move", "jane", "2")
            ok(first.imap("jane").setacl("INBOX", "john", "lr"))
            john = login(first)
            [shared] = set(john.session["accounts"]) - {john.account}
            john.call("Mailbox/get", accountId=shared)
            subscribe(receiver, john, "a")
            for _ in range(3):
                append(nodes[1], "jane")
                receiver.await_state("a", john, account=shared)


@test
def a_large_shared_account_needs_no_index_to_be_followed():
    if not murder.has_faults():
        return
    tune = TUNED["MURDER_TUNE"] + ",jmap_early=1"
    with receiving() as receiver, jmap_client.enable(murder.Node(
            settings=receiver.settings, env={"MURDER_TUNE": tune})) as node:
        for name in "john", "jane":
            node.user(name)
        append(node, "jane")
        ok(node.imap("jane").setacl("INBOX", "john", "lr"))
        john = login(node)
        [shared] = set(john.session["accounts"]) - {john.account}
        subscribe(receiver, john, "a")
        for _ in range(2):
            append(node, "jane")
            state = john.call("Mailbox/get", accountId=shared)["state"]
            until(lambda state=state: any(
                push.get("changed", {}).get(shared) == {"Mailbox": state}
                for push in receiver.got("a")), "the push")


if __name__ == "__main__":
    test.run()
