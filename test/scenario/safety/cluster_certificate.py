#!/usr/bin/env python3
"""murderctl certificate: one certificate for all nodes but the witness."""

import base64
import hashlib
import shutil
from pathlib import Path

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

import cluster
import murder
import perimeter
from certificate_site import (NAME, PEM, Issued, await_served, await_trouble,
                              key_files, served, states, troubles, write)
from clusters import witness
from polling import exit_status, until

test = murder.Tests()

FEW = "mail_groups = 1;"
TUNE = "certificate_lack_ms=500"


def install(node, issued):
    return node.ctl("certificate", "install", *issued.files(node))


def refusal(node, *paths):
    done = node.run_ctl("certificate", "install", *paths)
    assert done.returncode == 1, done
    return done.stderr


def copies_of_key(issued, *paths):
    """The files that have it: raw, as PEM, or as murderctl sends it."""
    forms = (issued.key.private_numbers().private_value.to_bytes(32, "big"),
             issued.key_pem.splitlines()[2],
             base64.b64encode(issued.key_pem)[120:180])
    files = [file for path in map(Path, paths)
             for file in (path, *path.rglob("*")) if file.is_file()]
    assert files
    return [file.name for file in files
            if any(map(file.read_bytes().__contains__, forms))]


@test
def all_servers_switch_and_the_witness_gets_no_key():
    first, second = Issued(), Issued()
    with witness.pair() as nodes:
        a, b, w = nodes.nodes
        client = b.imap("john", tls=True)
        result = install(a, first)
        assert result["changed"] and result["certificate"]["names"] == [NAME]
        assert states(result) == {"n1": "serving", "n2": "serving",
                                  "n3": "witness"}
        assert served(a) == served(b) == first.der != served(w)
        murder.ok(client.select("INBOX"))
        assert not install(b, first)["changed"]
        shown = w.ctl("certificate", "show")["certificate"]
        assert shown["sha256"] == hashlib.sha256(first.der).hexdigest()
        assert "witness must not get the key" in refusal(w, *second.files(w))

        backup = Path(a.folder, "backup")
        a.ctl("backup", str(backup))
        dump = write(a, "dump", a.ctl_text("log", "dump").encode())
        assert "SETTING_PUT" in Path(dump).read_text()
        assert copies_of_key(first, w.data, w.log, a.log, b.log, backup,
                             dump) == []
        assert copies_of_key(first, a.data, b.data) == ["current.pem"] * 2
        stored = Path(b.data, "certificate/current.pem")
        assert stored.stat().st_mode & 0o77 == 0

        b.stop()
        assert states(install(a, second))["n2"] == "unreachable"
        b.start()
        await_served(b, second.der)
        assert copies_of_key(first, a.data, b.data) == []


@test
def a_node_without_it_is_ready_only_when_it_has_arrived():
    issued = Issued()
    nodes = cluster.Cluster(3, FEW)
    port = perimeter.listen(nodes[2], "monitor")
    with nodes:
        install(nodes[0], issued)
        nodes[2].stop()
        shutil.rmtree(Path(nodes[2].data, "certificate"))
        nodes[2].start({"MURDER_TUNE": "certificate_lack_ms=300000"})
        until(lambda: perimeter.get(port, "/health/ready")[0] == 200,
              nodes[2].diagnosis, interval=0.001)
        assert served(nodes[2]) == issued.der


@test
def the_key_follows_the_roles_and_reaches_new_nodes():
    issued = Issued()
    with witness.pair(tune=TUNE) as nodes:
        a, b, w = nodes.nodes
        install(a, issued)
        w.stop()
        w.start({"MURDER_TUNE": TUNE + ",witness_wants_certificate=1"})
        assert await_trouble(a, "certificate_missing")["name"] == "n3"
        assert key_files(w) == []

        a.ctl("node", "set-roles", "n3", witness.FULL)
        await_served(w, issued.der)
        a.ctl("node", "set-roles", "n2", "witness")
        until(lambda: served(b) != issued.der, b.diagnosis)
        assert key_files(b) == []

        frontend = nodes.add_frontend()
        await_served(frontend, issued.der)
        frontend.ctl("key", "rotate")
        renewed = Issued()
        install(a, renewed)
        assert served(frontend) == renewed.der
        assert install(frontend, issued)["changed"]
        assert served(a) == issued.der
        for node in (frontend, b):
            done = node.run_ctl("certificate", "remove")
            assert done.returncode == 1 and "use a master" in done.stderr, done


@test
def a_node_that_lacks_it_is_named_and_keeps_the_old_one():
    old, new = Issued(), Issued()
    with cluster.Cluster(3, FEW, env={"MURDER_TUNE": TUNE}) as nodes:
        a, b, c = nodes.nodes
        install(a, old)
        a.stop()
        a.start({"MURDER_CRASH_AT": "certificate_recorded:1"})
        nodes.settle()
        done = a.run_ctl("certificate", "install", *new.files(a))
        assert done.returncode == 3, done
        exit_status(a.process)
        a.process = None
        trouble = await_trouble(b, "certificate_missing")
        assert "no node that has it" in trouble["problem"], trouble
        assert states(b.ctl("certificate", "show")) == {
            "n1": "unreachable", "n2": "missing", "n3": "missing"}
        assert served(b) == served(c) == old.der
        a.start()
        for node in nodes.nodes:
            await_served(node, new.der)
        until(lambda: not troubles(b, "certificate_missing"), b.diagnosis)

        c.stop()
        Path(c.data, "certificate/current.pem").write_bytes(b"damaged")
        c.start()
        await_served(c, new.der)

        c.stop()
        assert states(a.ctl("certificate", "remove")) == {
            "n1": "self_signed", "n2": "self_signed", "n3": "unreachable"}
        assert key_files(a) == key_files(b) == [] and served(b) != new.der
        c.start()
        until(lambda: served(c) != new.der, c.diagnosis)
        assert key_files(c) == []
        assert not a.ctl("certificate", "remove")["changed"]

        install(a, new)
        for node in nodes.nodes:
            node.stop()
        c.start()
        assert served(c) == new.der, "it needs no majority"


@test
def a_node_that_cannot_store_it_fails_the_command():
    tune = TUNE + ",certificate_switch_ms=1500"
    with cluster.Cluster(2, FEW, env={"MURDER_TUNE": tune}) as nodes:
        a, b = nodes.nodes
        issued, obstacle = Issued(), Path(b.data, "certificate")
        obstacle.touch()
        assert "cannot write " + str(obstacle) in refusal(b, *issued.files(b))
        assert a.ctl("certificate", "show")["certificate"] is None
        done = a.run_ctl("certificate", "install", *issued.files(a))
        assert done.returncode == 1 and "n2 LACKS IT" in done.stdout, done
        trouble = await_trouble(a, "certificate_missing")
        assert trouble["name"] == "n2" and str(obstacle) in trouble["problem"]
        assert b.log_text().count("the cluster's certificate: cannot") <= 2
        obstacle.unlink()
        await_served(b, issued.der)


@test
def files_work_as_people_save_them_or_are_refused_by_name():
    root = Issued("root.test", is_ca=True)
    middle = Issued("middle.test", root, is_ca=True)
    leaf = Issued(issuer=middle, key=rsa.generate_private_key(65537, 2048))
    chain, key = leaf.pem + middle.pem, leaf.key_pem
    traditional, locked = (
        leaf.key.private_bytes(
            PEM, serialization.PrivateFormat.TraditionalOpenSSL, encryption)
        for encryption in (serialization.NoEncryption(),
                           serialization.BestAvailableEncryption(b"secret")))
    with murder.Node(settings=FEW) as node:
        def files(first, second):
            return write(node, "a.pem", first), write(node, "b.pem", second)

        old, early = Issued(days=(-9, -2)), Issued(days=(2, 9))
        weak = Issued(key=rsa.generate_private_key(65537, 1024))
        for first, second, text in (
                (chain, root.key_pem, "b.pem: the key belongs to no "),
                (key, chain, "a.pem: the file has no certificate in PEM"),
                (leaf.der, key, "a.pem: the file has no certificate in PEM"),
                (b"", key, "a.pem: the file has no certificate in PEM"),
                (chain[:-200], key, "a.pem: certificate 2 is damaged"),
                (chain, chain, "b.pem: the file has no private key"),
                (chain, key[:300] + key[400:], "b.pem: the key is damaged"),
                (chain, locked, "b.pem: the key has a passphrase"),
                (chain, b"x" * 300000, "b.pem: File too large"),
                (weak.pem, weak.key_pem, "a.pem: TLS cannot use"),
                (old.pem, old.key_pem, "a.pem: the certificate expired"),
                (early.pem, early.key_pem, "a.pem: the certificate becomes")):
            said = refusal(node, *files(first, second))
            assert text in said, (text, said)
        assert "absent.pem: No such file" in refusal(node, "absent.pem", "b")
        assert key_files(node) == []

        done = node.run_ctl("certificate", "install", *files(leaf.pem, key))
        assert done.returncode == 0 and "no intermediate" in done.stderr, done
        assert node.ctl("certificate", "install", *files(chain, key))["changed"]
        assert served(node, root.pem) == leaf.der
        for first, second in (
                (middle.pem + leaf.pem + leaf.pem, traditional),
                (key + chain, key + chain),
                (leaf.pem.strip() + middle.pem.strip(), key.strip()),
                (b"Bag Attributes\n  name: \xc3\xa4\n" + chain, key),
                *((change(chain), change(key)) for change in (
                    lambda pem: b"\xef\xbb\xbf" + pem.replace(b"\n", b"\r\n"),
                    lambda pem: pem.replace(b"\n", b" \n\n    "),
                    lambda pem: pem.decode().encode("utf-16")))):
            result = node.ctl("certificate", "install", *files(first, second))
            assert not result["changed"], first


@test
def a_nodes_own_files_come_first():
    node = murder.Node(settings=FEW)
    own, shared = Issued(), Issued(days=(-80, 10))
    plain = Path(node.config).read_text()
    perimeter.configure(node, 'tls.certificate = "%s"; tls.key = "%s";' % (
        write(node, "own.pem", own.pem), write(node, "own.key", own.key_pem)))
    with node:
        assert states(install(node, shared)) == {"n1": "own_files"}
        assert served(node) == own.der
        Path(node.config).write_text(plain)
        node.ctl("reload")
        assert served(node) == shared.der

        trouble = await_trouble(node, "certificate_expiring")
        assert "expires in 10 days" in trouble["problem"], trouble
        assert node.run_ctl("status", "--check").returncode == 1
        short = Issued(days=(-1, 5))
        install(node, short)
        until(lambda: not troubles(node, "certificate_expiring"),
              node.diagnosis)

        assert node.ctl("certificate", "remove", "--dry-run")["final"]
        assert served(node) == short.der
        node.ctl("certificate", "remove")
        assert served(node) not in (own.der, shared.der, short.der)


test.run()
