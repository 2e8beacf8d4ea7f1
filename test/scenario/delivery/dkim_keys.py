#!/usr/bin/env python3
"""The DKIM keys of domains, and what a signer needs besides."""

import base64
import socketserver
import threading
from pathlib import Path
from typing import Any

import cluster
import murder
import perimeter
from backup_site import key_option
from certificate_site import await_trouble, troubles
from dkim_site import SITE, ask, new_node, openssl, signer, with_maps
from mta_client import Socketmap
from polling import until
from safety.sealed_secrets import copies, key_file
from sieve_site import Relay, Session, deliver, drain, put, with_managesieve

test = murder.Tests()

DEFAULT = 'default_domain = "a.test";'
NOTFOUND = "NOTFOUND "


def edits(node: Any, domain: str) -> int:
    return sum('"dkim"' in line and f'"{domain}"' in line
               for line in node.ctl_text("log", "dump").splitlines())


def forms(key: bytes) -> list[bytes]:
    """Of its end, which the public key lacks."""
    return [key[-60:], key[-60:].hex().encode(), base64.b64encode(key)[-80:-8]]


@test
def a_site_that_never_signs_has_no_keys_until_it_asks() -> None:
    node = new_node(DEFAULT)
    port = perimeter.listen(node, "socketmap")
    with node:
        node.user("jane")
        node.ctl("domain", "add", "b.test")
        node.ctl("domain", "add", "bücher.test")
        assert ask(node, "dkim", "foreign.test") == NOTFOUND
        assert Socketmap(port).ask("dkim", "a.test").startswith("PERM the map")
        for key in ("x@b.test", "X+y@A.test", '"a b"@b.test'):
            assert ask(node, "own", key) == "OK " + key
        for key in ("x@foreign.test", "@b.test", "b.test", "x@sub.b.test"):
            assert ask(node, "own", key) == NOTFOUND
        assert not key_file(node).exists()

        _, key = first = signer(node, "a.test")
        assert b"(2048 bit" in openssl("pkey", "-inform", "der", "-text",
                                       given=key)
        assert b":rsaEncryption" in openssl("asn1parse", "-inform", "der",
                                            given=key)  # so it is PKCS #8
        assert signer(node, "A.Test.") == first
        until(lambda: edits(node, "b.test"), node.diagnosis)
        assert signer(node, "Bücher.test") == signer(
            node, "xn--bcher-kva.test") != first
        node.verify()


@test
def keys_follow_the_domains() -> None:
    with new_node(SITE + DEFAULT + 'lmtp.domains = [ "b.test" ];') as node:
        node.ctl("domain", "add", "c.test")
        node.ctl("domain", "add", "gone.test")
        node.user("jane@c.test")
        node.user("john@d.test")
        until(lambda: all(edits(node, name + ".test") for name
                          in ("a", "b", "c", "d", "gone")), node.diagnosis)
        kept, gone = signer(node, "c.test"), signer(node, "gone.test")
        node.ctl("domain", "rename", "c.test", "e.test", "--yes")
        until(lambda: edits(node, "e.test"), node.diagnosis)
        renamed, before = signer(node, "e.test"), edits(node, "gone.test")
        node.ctl("domain", "remove", "e.test")  # its user stays
        node.ctl("domain", "remove", "gone.test")
        assert ask(node, "dkim", "gone.test") == NOTFOUND
        until(lambda: edits(node, "gone.test") > before, node.diagnosis)
        node.ctl("domain", "add", "gone.test")
        assert signer(node, "gone.test") != gone
        assert signer(node, "c.test") == kept != renamed
        assert signer(node, "e.test") == renamed


@test
def all_servers_have_one_key_and_no_disk_has_it_in_clear() -> None:
    nodes = cluster.Cluster(2, SITE + "mail_groups = 1;",
                            env={"MURDER_TUNE": "sealing_wait_ms=500"})
    for node in nodes:
        with_maps(node)
    with nodes:
        nodes.join(nodes.new_node(), "--roles", "witness")
        nodes.settle()
        a, b, w = nodes.nodes
        b.stop()
        until(lambda: a.try_ctl("domain", "add", "a.test", "--if-missing")[0]
              == 0, a.diagnosis)
        assert ask(a, "dkim", "a.test").startswith("TEMP ")
        b.start()
        until(lambda: all(ask(node, "dkim", "a.test").startswith("OK ")
                          for node in (a, b)), a.diagnosis)
        _, key = signer(a, "a.test")
        assert signer(b, "a.test")[1] == key
        dump = Path(a.folder, "dump")
        dump.write_text(a.ctl_text("log", "dump"), encoding="utf-8")
        a.verify()
        for node in nodes:
            node.stop()
        assert not key_file(w).exists()
        assert not copies(forms(key), a.data, b.data, w.data, a.log, b.log,
                          str(dump))


@test
def level_26_has_domains_and_gets_their_keys_later() -> None:
    with new_node(env={"MURDER_TUNE": "feature_level=26"}) as node:
        node.ctl("domain", "add", "a.test")
        assert "level 27" in ask(node, "dkim", "a.test")
        node.stop()
        node.start({"MURDER_TUNE": ""})
        until(lambda: edits(node, "a.test"), node.diagnosis)


@test
def an_encrypted_backup_has_the_keys_and_a_loss_is_reported() -> None:
    with new_node(SITE + DEFAULT) as node:
        node.user("jane")
        node.ctl("domain", "add", "unused.test")
        until(lambda: edits(node, "unused.test"), node.diagnosis)
        plain, closed = node.folder + "/plain", node.folder + "/closed"
        assert "without_secrets" not in node.ctl("backup", plain)
        published, key = signer(node, "a.test"), key_option(node)
        assert node.ctl("backup", plain)["without_secrets"]
        assert not copies(forms(published[1]), plain)
        node.ctl("backup", closed, *key)
        unused = signer(node, "unused.test")

        with new_node(SITE + DEFAULT) as new:
            until(lambda: edits(new, "a.test"), new.diagnosis)
            new.try_ctl("dns", "a.test")
            new.ctl("restore", closed, *key)
            assert signer(new, "a.test") == published
            assert signer(new, "unused.test") == unused
            assert not copies(forms(published[1]), new.data, new.log)
        with new_node(SITE + DEFAULT) as new:
            new.ctl("restore", plain)
            problem = await_trouble(new, "secrets_lost")["problem"]
            assert "DKIM key is lost for 1 domain (a.test)" in problem, problem
            assert signer(new, "a.test")[0] != published[0]
            new.ctl("restore", closed, "--merge", "--with-credentials", *key)
            assert signer(new, "a.test") == published
            until(lambda: not troubles(new, "secrets_lost"), new.diagnosis)


@test
def a_saved_secrets_key_can_be_put_back() -> None:
    with new_node(SITE + DEFAULT) as node:
        node.user("jane")
        published, saved = signer(node, "a.test"), key_file(node).read_bytes()
        node.stop()
        key_file(node).unlink()
        node.start()
        await_trouble(node, "secrets_lost")
        assert "put secrets.key back" in ask(node, "dkim", "a.test")
        key_file(node).write_bytes(saved)
        until(lambda: not troubles(node, "secrets_lost"), node.diagnosis)
        assert signer(node, "a.test") == published


@test
def a_relay_on_a_unix_socket_is_probed_and_gets_mail() -> None:
    relay, node = Relay(running=False), with_managesieve(murder.Node())
    path = node.folder + "/relay"
    perimeter.configure(node, f'smtp.relay = "unix:{path}"; confine = true;')
    with node, socketserver.ThreadingUnixStreamServer(path + ".new", (
            lambda sock, peer, _: Session(sock, peer, relay))) as server:
        node.user("jane")
        put(node, "jane", 'redirect "kim@example.net";')
        deliver(node, 1)
        assert path in await_trouble(node, "smtp_relay")["problem"]
        threading.Thread(target=server.serve_forever, daemon=True).start()
        Path(path + ".new").rename(path)
        node.ctl("reload")
        drain(node)
        until(lambda: not troubles(node, "smtp_relay"), node.diagnosis)
        server.shutdown()
    assert len(relay.to("kim@example.net")) == 1


if __name__ == "__main__":
    test.run()
