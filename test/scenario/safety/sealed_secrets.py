#!/usr/bin/env python3
"""Second factors, backends' passwords and the keys of push are sealed."""

import base64
import contextlib
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import cluster
import murder
from account_client import SETTINGS, Page
from accounts.two_factor import new_node, serving, sign_in
from authenticator import Authenticator, enrol
from backup_site import fails, key_option
from certificate_site import await_trouble, troubles
from cloning import Copies
from jmap import jmap_push
from ldap_cases import LOGIN, WRONG, login
from murder import PASSWORD
from polling import until

test = murder.Tests()

TUNE = {"MURDER_TUNE": "certificate_lack_ms=500,sealing_wait_ms=60000"}
PROXY_PASSWORD = (PASSWORD % "master").encode()


def forms(app: Authenticator) -> list[bytes]:
    raw = base64.b32decode(app.secret)
    return [raw, raw.hex().encode(), app.secret.encode(), PROXY_PASSWORD]


def copies(secrets: list[bytes], *paths: str) -> list[str]:
    """The files that have one of them. Packs are decompressed."""
    def content(file: Path) -> bytes:
        if file.suffix != ".pack":
            return file.read_bytes()
        return subprocess.run(["zstd", "-dc", file], capture_output=True,
                              check=True).stdout

    files = [file for path in map(Path, paths)
             for file in (path, *path.rglob("*")) if file.is_file()]
    assert files
    return [str(file) for file in files
            if any(map(content(file).__contains__, secrets))]


def key_file(node: Any) -> Path:
    return Path(node.data, "secrets.key")


@contextlib.contextmanager
def old_server() -> Iterator[Any]:
    with murder.Node(login=LOGIN) as old:
        old.user("away")
        old.user("master")
        old.ctl("user", "set", "master", "--proxy")
        yield old


def fill(node: Any, old: Any) -> Authenticator:
    """jane has a second factor, and away needs the backend's proxy user."""
    node.ctl("backend", "add", "old", "--tls", "none", "--user", "master",
             "--imap", f"127.0.0.1:{old.imap_port}",
             "--lmtp", f"127.0.0.1:{old.lmtp_port}",
             stdin=PASSWORD % "master")
    node.user("jane")
    node.user("web")
    node.ctl("user", "set", "web", "--proxy")
    node.ctl("user", "set", "away", "--backend", "old")
    return enrol(Page(node, "jane"))


def through_proxy(node: Any) -> str:
    return str(login(node, "away*web", PASSWORD % "web"))


def delivery(node: Any) -> int:
    with node.lmtp() as lmtp:
        lmtp.expect(250, "MAIL FROM:<a@b.test>")
        return int(lmtp.command("RCPT TO:<away>")[0])


def assert_works(node: Any, app: Authenticator) -> None:
    sign_in(node, "jane", app.code())
    assert login(node, "jane") == WRONG
    assert through_proxy(node) == "OK" and delivery(node) == 250


def assert_closed(node: Any, app: Authenticator, status: int) -> str:
    """Returns what the page says to a right code."""
    assert login(node, "jane") == WRONG
    assert "UNAVAILABLE" in through_proxy(node) and delivery(node) == 451
    return str(sign_in(node, "jane", app.code_of(app.step + 1), status))


def mend(node: Any) -> None:
    problem = await_trouble(node, "secrets_lost")["problem"]
    assert "1 user (jane)" in problem and "backend (old)" in problem, problem
    node.ctl("two-factor", "reset", "jane")
    node.ctl("backend", "set", "old", "--user", "master",
             stdin=PASSWORD % "master")
    assert login(node, "jane") == "OK"
    assert_works(node, enrol(Page(node, "jane")))
    until(lambda: not troubles(node, "secrets_lost"), node.diagnosis)


@contextlib.contextmanager
def pair(settings: str = "") -> Iterator[Any]:
    nodes = cluster.Cluster(2, SETTINGS + "mail_groups = 1;" + settings,
                            login=LOGIN, env=TUNE)
    for node in nodes:
        serving(node)
    with nodes:
        nodes.join(serving(nodes.new_node()), "--roles", "witness")
        nodes.settle()
        yield nodes


@test
def no_disk_has_them_in_clear_and_no_witness_has_the_key() -> None:
    with (old_server() as old, jmap_push.receiving() as receiver,
          pair(receiver.settings) as nodes):
        a, b, w = nodes.nodes
        assert not key_file(a).exists()
        app = fill(a, old)
        assert_works(b, app)
        a.user("john")
        jmap_push.subscribe(receiver, jmap_push.login(b), "phone")
        public = base64.urlsafe_b64decode(jmap_push.vapid_key(a) + "=")
        key = key_file(a).read_bytes()
        assert key == key_file(b).read_bytes()
        assert key_file(b).stat().st_mode & 0o77 == 0
        a.ctl("user", "remove", "jane")
        dump = Path(a.folder, "dump")
        dump.write_text(a.ctl_text("log", "dump"), encoding="utf-8")
        assert "SECRETS_EDIT" in dump.read_text(encoding="utf-8")
        w.ctl("user", "list")
        w.stop()
        assert not copies([*forms(app), public, b"/secret/phone"], a.data,
                          w.data, a.log, b.log, str(dump))
        assert not copies([key], w.data, str(dump))

        w.start({"MURDER_TUNE": TUNE["MURDER_TUNE"]
                 + ",witness_wants_certificate=1"})
        assert await_trouble(a, "secrets_key")["name"] == "n3"
        assert not key_file(w).exists()
        a.ctl("node", "set-roles", "n3", "master,frontend,backend")
        until(key_file(w).exists, w.diagnosis)
        a.ctl("node", "set-roles", "n2", "witness")
        until(lambda: not key_file(b).exists(), b.diagnosis)
        a.verify()


@test
def a_node_without_the_key_defers_until_its_holders_are_removed() -> None:
    with old_server() as old, pair() as nodes:
        a, b, _ = nodes.nodes
        app = fill(a, old)
        b.stop()
        key_file(b).write_bytes(bytes(32))
        b.start()
        until(lambda: key_file(b).read_bytes() == key_file(a).read_bytes(),
              b.diagnosis)
        a.stop()
        b.stop()
        key_file(b).unlink()
        b.start()
        assert await_trouble(b, "secrets_key")["name"] == "n2"
        assert_closed(b, app, 503)
        assert "lacks the key" in fails(b, "backup", b.folder + "/backup",
                                        *key_option(b),
                                        MURDER_TUNE="patience_ms=200")
        assert not troubles(b, "secrets_lost")

        b.ctl("node", "remove", "n1", "--yes")
        assert "has lost the secret" in assert_closed(b, app, 403)
        sign_in(b, "jane", app.recovery[0])
        mend(b)


@test
def only_a_backup_with_a_key_has_them() -> None:
    with old_server() as old, new_node() as node:
        app = fill(node, old)
        plain, closed = node.folder + "/plain", node.folder + "/closed"
        key = key_option(node)
        done = node.run_ctl("backup", plain)
        assert done.returncode == 0 and "leaves out the secrets" in done.stderr
        assert node.ctl("backup", plain)["without_secrets"]
        assert not copies([*forms(app), key_file(node).read_bytes()], plain)
        assert "without_secrets" not in node.ctl("backup", closed, *key)

        with new_node() as new:
            new.ctl("restore", closed, "--with-credentials", *key)
            assert_works(new, app)
            assert not copies(forms(app), new.data)
        with new_node() as new:
            done = new.run_ctl("restore", plain, "--with-credentials")
            assert done.returncode == 1, done
            assert "`murderctl two-factor reset jane`" in done.stderr
            assert "`murderctl backend set old --user master`" in done.stderr
            assert_closed(new, app, 403)
            await_trouble(new, "secrets_lost")
            new.run_ctl("restore", closed, "--merge", *key)
            sign_in(new, "jane", app.code_of(app.step), 403)
            new.ctl("restore", closed, "--merge", "--with-credentials", *key)
            assert_works(new, Authenticator(app.secret))
            new.verify()


@test
def a_single_node_that_has_lost_the_file_opens_nothing() -> None:
    with (old_server() as old, jmap_push.receiving() as receiver,
          new_node(receiver.settings, env=jmap_push.TUNED) as node):
        app = fill(node, old)
        node.user("john")
        jmap_push.subscribe(receiver, jmap_push.login(node), "before")
        identity, key = jmap_push.vapid_key(node), key_file(node).read_bytes()

        def lose() -> None:
            node.stop()
            key_file(node).unlink()
            node.start()
            await_trouble(node, "secrets_lost")

        lose()
        assert_closed(node, app, 403)
        key_file(node).write_bytes(key)
        until(lambda: not troubles(node, "secrets_lost"), node.diagnosis)
        assert_works(node, app)
        lose()
        mend(node)
        assert jmap_push.vapid_key(node) != identity
        assert not jmap_push.listed(jmap_push.login(node))
        jmap_push.subscribe(receiver, jmap_push.login(node), "after")


@test
def a_detached_copy_of_one_server_keeps_the_key() -> None:
    with old_server() as old, pair() as nodes, contextlib.ExitStack() as stack:
        fill(nodes[0], old)
        copy, = stack.enter_context(Copies(nodes[1]))
        copy.ctl("copy", "detach", copy.data)
        copy.start(init=False)
        until(lambda: "detaching" not in copy.status(), copy.diagnosis)
        copy.ctl("outbound", "enable")
        assert through_proxy(copy) == "OK"
        copy.ctl("backend", "set", "old", "--user", "master", stdin="another")
        assert key_file(copy).read_bytes() == key_file(nodes[0]).read_bytes()


if __name__ == "__main__":
    test.run()
