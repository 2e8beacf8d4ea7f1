#!/usr/bin/env python3
"""Logins through real PAM modules, from a configuration of the test's own."""

import contextlib
import os
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path

import dav_client
import murder
from account_client import Page
from authenticator import enrol
from ldap_server import Directory
from login_client import Client, events
from murder import PASSWORD, message

test = murder.Tests()

WRONG = "NO [AUTHENTICATIONFAILED]"
LATER = "NO [UNAVAILABLE]"
HELD = "NO [CONTACTADMIN]"
UNIX = "auth required pam_unix.so\naccount required pam_unix.so\n"
# In a mount namespace, where the system's users are those of the test.
ENTER = ('mount --bind "$0/passwd" /etc/passwd && '
         'mount --bind "$0/shadow" /etc/shadow && exec "$@"')


@contextlib.contextmanager
def site(stack: str, tune: str = "") -> Iterator[tuple[Path, murder.Node]]:
    """The node is not started yet. {0} in the stack is the folder."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "mail").write_text(stack.format(folder))
        yield Path(folder), murder.Node(
            settings='sources.recheck = "200ms"; account.page = true; '
            'pam = { service = "mail"; config_dir = "%s"; };' % folder,
            env={"MURDER_TUNE": tune} if tune else None)


def script(path: Path, text: str) -> None:
    path.write_text("#!/bin/sh\nPATH=/usr/bin:/bin\n" + text + "\n")
    path.chmod(0o755)


def login(node: murder.Node, user: str, password: str | None = None) -> str:
    reply: str = Client(node).login(
        user, PASSWORD % user if password is None else password)
    return "OK" if reply.startswith("OK") else " ".join(reply.split()[:2])


def deliver(node: murder.Node, address: str) -> int:
    with node.lmtp() as lmtp:
        code: int = lmtp.deliver("a@b.test", [address], message(1))[address][0]
    return code


def write_users(folder: Path, **users: tuple[int, str]) -> None:
    """Each user has a UID and the day on which the account expires."""
    passwd = shadow = ""
    for name, (uid, expiry) in users.items():
        hashed = subprocess.run(
            ["openssl", "passwd", "-6", PASSWORD % name], check=True,
            capture_output=True, text=True).stdout.strip()
        passwd += "%s:x:%d:%d::/:/bin/false\n" % (name, uid, uid)
        shadow += "%s:%s:20000:0:99999:7::%s:\n" % (name, hashed, expiry)
    (folder / "passwd").write_text(passwd)
    (folder / "shadow").write_text(shadow)


def session(node: murder.Node, user: str) -> Client:
    client = Client(node)
    assert client.login(user, PASSWORD % user).startswith("OK")
    return client


def check_account_page(folder: Path, node: murder.Node) -> None:
    """The service for mail clients also accepts other passwords."""
    stack = (folder / "mail").read_text()
    (folder / "page").write_text(stack)
    (folder / "mail").write_text("auth sufficient pam_permit.so\n" + stack)
    Page(node).call("sign-in", 403, user="jane", password="phone")
    with open(node.config, "a") as config:
        config.write('account.pam_service = "page";\n')
    node.ctl("reload")
    assert login(node, "jane", "phone") == "OK"
    Page(node).call("sign-in", 403, user="jane", password="phone")
    Page(node, "jane").call("overview")
    (folder / "mail").write_text(stack)


def has_namespaces() -> bool:
    if os.getuid() != 0 or subprocess.run(
            ["unshare", "--mount", "true"], check=False).returncode:
        print("ok system_users # SKIP only root makes namespaces")
        return False
    return True


def publish(node: murder.Node, user: str) -> Callable[[], int]:
    """Returns a function that fetches the link of the user's calendar."""
    owner = dav_client.Client(node, user)
    owner.get(owner.calendar).expect(200)
    link = node.ctl("calendar", "publish", user, "Default")["path"]
    return lambda: dav_client.Client(node, None).get(link).status


def add_actors(node: murder.Node) -> None:
    for name, right in ("web", "--proxy"), ("desk", "--admin"):
        node.user(name)
        node.ctl("user", "set", name, right)


def login_by(node: murder.Node, actor: str, user: str) -> str:
    return login(node, f"{user}*{actor}", PASSWORD % actor)


@test
def system_users_log_in_and_get_mail() -> None:
    if not has_namespaces():
        return
    with site(UNIX) as (folder, node):
        write_users(folder, root=(0, ""), daemon=(1, ""), jane=(1000, ""),
                    john=(1001, ""), left=(1002, "1"), nobody=(65534, ""))
        node.program = ["unshare", "--mount", "sh", "-c", ENTER, str(folder),
                        *node.program]
        with dav_client.listening(node):
            assert login(node, "jane", "wrong") == WRONG
            assert login(node, "jane", "") == WRONG
            assert login(node, "jane") == "OK"
            assert login(node, "Jane", PASSWORD % "jane") == "OK"
            for name in ("root", "daemon", "nobody", "left", "unknown"):
                assert login(node, name) == WRONG, name
            assert deliver(node, "John+x@example.org") == 250
            for name in ("daemon", "unknown"):
                assert deliver(node, name + "@example.org") == 550
            assert [user["name"] for user in node.ctl("user", "list")["users"]
                    ] == ["jane", "john"]
            check_account_page(folder, node)
            phone = node.ctl("app-password", "add", "jane", "phone")["password"]
            assert login(node, "jane", phone) == "OK"
            shadow = (folder / "shadow").read_text()
            for old, new in (("jane:", "jane:!"), (":7:::", ":7::1:")):
                (folder / "shadow").write_text(shadow)
                client = session(node, "jane")
                (folder / "shadow").write_text(shadow.replace(old, new))
                assert client.response().startswith("* BYE")
                assert login(node, "jane", phone) == WRONG
            node.await_log("the password is locked")
            (folder / "shadow").write_text(shadow)
            assert login(node, "jane", phone) == "OK"
            write_users(folder, root=(0, ""), jane=(1000, ""))  # a namesake
            assert login(node, "jane", phone) == WRONG
            write_users(folder, root=(0, ""))
            assert login(node, "jane") == WRONG


@test
def two_factor_login_bars_the_password_of_a_system_user() -> None:
    if not has_namespaces():
        return
    with site(UNIX) as (folder, node):
        write_users(folder, root=(0, ""), jane=(1000, ""))
        node.program = ["unshare", "--mount", "sh", "-c", ENTER, str(folder),
                        *node.program]
        with open(node.config, "a") as config:
            config.write('account.pam_service = "mail";\n')
        with dav_client.listening(node):
            password, client = PASSWORD % "jane", session(node, "jane")
            page = Page(node, "jane")
            app = enrol(page)
            assert client.response().startswith("* BYE")
            phone = page.call("app-password-add", label="phone",
                              protocols="imap", password=password)["password"]
            assert login(node, "jane", phone) == "OK"
            for name in "jane", "Jane", "jane@example.org":
                assert login(node, name, password) == WRONG, name
            Page(node).call("sign-in", 428, user="Jane", password=password)
            Page(node).call("sign-in", 403, user="jane", password="wrong",
                            code=app.recovery[0])
            Page(node).call("sign-in", user="jane", password=password,
                            code=app.recovery[0])


@test
def a_locked_system_user_has_no_link_proxy_or_alias() -> None:
    if not has_namespaces():
        return
    with site(UNIX) as (folder, node):
        write_users(folder, root=(0, ""), jane=(1000, ""), left=(1001, "1"),
                    kim=(1002, ""))
        node.program = ["unshare", "--mount", "sh", "-c", ENTER, str(folder),
                        *node.program]
        with dav_client.listening(node):
            add_actors(node)
            fetch = publish(node, "jane")
            shadow = (folder / "shadow").read_text()
            for old, new in (("jane:", "jane:!"), (":7:::", ":7::1:")):
                client = Client(node)
                assert client.login("jane*web", PASSWORD % "web")[:2] == "OK"
                (folder / "shadow").write_text(shadow.replace(old, new))
                assert (fetch(), login_by(node, "web", "jane")) == (404, HELD)
                assert client.response().startswith("* BYE")
                assert login_by(node, "desk", "jane") == "OK"
                (folder / "shadow").write_text(shadow)
                assert fetch() == 200
            (folder / "shadow").write_text(shadow.replace("kim:", "kim:!"))
            for name in "left", "kim":  # have no account yet
                assert login_by(node, "web", name) != "OK"
            assert "is a user" in node.run_ctl(
                "alias", "add", "left", "jane").stderr
            node.ctl("alias", "add", "root", "jane")
            write_users(folder, root=(0, ""))
            assert (fetch(), login_by(node, "web", "jane")) == (404, HELD)


@test
def the_account_stack_decides_on_links_and_proxies_of_its_own_users() -> None:
    with site("auth required pam_permit.so\naccount required pam_listfile.so "
              "item=user sense=deny onerr=succeed file={0}/left\n") as (
                  folder, node), dav_client.listening(node):
        def results() -> tuple[int, str]:
            return fetch(), login_by(node, "web", "a@b.test")

        add_actors(node)
        fetch = publish(node, "a@b.test")
        assert results() == (200, "OK")
        assert login_by(node, "web", "typo@b.test") != "OK"
        (folder / "left").write_text("a@b.test\n")
        assert results() == (404, HELD)
        (folder / "left").unlink()
        stack = (folder / "mail").read_text()
        (folder / "mail").write_text("account required pam_missing.so\n")
        assert results() == (503, LATER)

        # This stack would also accept a user whom another source has dropped.
        (folder / "mail").write_text(stack)
        (folder / "users").write_text("other:one\n")
        settings = Path(node.config).read_text()
        with Directory() as ldap:
            for other in f'passwd_file.path = "{folder}/users";', ldap.preset():
                Path(node.config).write_text(settings + other + "\n")
                node.ctl("reload")
                assert results() == (404, HELD)


@test
def modules_get_the_password_and_the_address() -> None:
    with site("auth [success=done default=ignore] pam_exec.so expose_authtok "
              "quiet {0}/check\nauth requisite pam_deny.so\n"
              "account required pam_permit.so\n") as (folder, node), node:
        script(folder / "check", '[ "$PAM_RHOST $(tr -d \\\\0)" = '
               '"127.0.0.1 pass-$PAM_USER-word" ]')
        assert login(node, "virtual@example.org") == "OK"
        assert login(node, "virtual@example.org", "wrong") == WRONG
        for name in ("root", "anyone", "a/b"):
            assert login(node, name) == WRONG


@test
def the_account_stack_ends_sessions_of_users_that_only_it_knows() -> None:
    with site("auth required pam_permit.so\naccount required pam_listfile.so "
              "item=user sense=deny onerr=succeed file={0}/left\n") as (
                  folder, node), node:
        staying, leaving = session(node, "a@b.test"), session(node, "c@b.test")
        (folder / "left").write_text("c@b.test\n")
        assert leaving.response().startswith("* BYE")
        staying.ok("NOOP")


@test
def a_failing_stack_is_a_temporary_failure() -> None:
    with site("auth required pam_debug.so auth=authinfo_unavail\n") as (
            folder, node), node:
        assert login(node, "jane") == LATER
        (folder / "mail").write_text("auth required pam_missing.so\n")
        assert login(node, "jane") == LATER
        assert len(events(node, reason="source_unavailable")) == 2


@test
def a_module_that_dies_fails_one_login() -> None:
    with site("auth required pam_exec.so {0}/check\n"
              "account required pam_permit.so\n") as (folder, node), node:
        script(folder / "check", '[ $PAM_USER = jane ] || kill -KILL $PPID')
        assert [login(node, name) for name in ("john", "jane")] == [LATER, "OK"]


@test
def a_reloaded_service_outlasts_a_later_edit_of_the_file() -> None:
    with site("auth required pam_deny.so\n") as (folder, node), node:
        (folder / "new").write_text("auth required pam_permit.so\n"
                                    "account required pam_permit.so\n")
        config = Path(node.config)
        settings = config.read_text()
        config.write_text(settings.replace('"mail"', '"new"'))
        node.ctl("reload")
        config.write_text(settings)
        assert login(node, "jane") == "OK"


@test
def a_hung_module_delays_only_its_users() -> None:
    if not murder.has_faults():
        return
    with site("auth required pam_exec.so {0}/wait\n"
              "account required pam_permit.so\n",
              tune="pam_ms=500") as (folder, node), node:
        script(folder / "wait",
               "while [ -e %s/wait ]; do sleep 0.1; done" % folder)
        node.user("local")
        assert [login(node, name) for name in ("jane", "john", "local")] == [
            LATER, LATER, "OK"]
        (folder / "wait").unlink()


@test
def addresses_take_turns_at_the_only_thread() -> None:
    with site("auth required pam_exec.so {0}/wait\n"
              "account required pam_permit.so\n") as (folder, node), node:
        script(folder / "wait", f"echo $PAM_USER >>{folder}/order\n"
               f"until [ -e {folder}/go ]; do sleep 0.1; done")
        node.user("local")
        clients = []
        for user, host, count in ("jane", 66, 12), ("john", 1, 1):
            for _ in range(count):
                clients.append(Client(node, source=f"127.0.0.{host}"))
                clients[-1].offer(user, "secret")
            assert login(node, "local") == "OK"
        (folder / "go").touch()
        for client in clients:
            client.verdict()
        assert "john" in (folder / "order").read_text().split()[:6]


if __name__ == "__main__":
    test.run()
