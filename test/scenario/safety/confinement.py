#!/usr/bin/env python3
"""murderd confines itself, and what its settings name keeps working."""

import contextlib
import errno
import os
import re
import resource
import sqlite3
from pathlib import Path

import cluster
import murder
from commands.troubles import await_well
from murder import message, ok
from perimeter import configure
from polling import until

test = murder.Tests()
NO_LANDLOCK = "Landlock of Linux 5.19"


def new_node(**options):
    node = murder.Node(**options)
    node.env.pop("TMPDIR", None)  # it would make the node's folder writable
    return node


def refused_by_landlock(node):
    if NO_LANDLOCK in node.log_text():
        return ()
    if node.folder.startswith(("/var/tmp/", "/dev/shm/")):
        return ("link",)
    return ("write", "create", "link")


def refusals(node):
    """Restarts the node with the shim, and returns what it could not do."""
    node.stop()
    node.start({"MURDER_CONFINE_DIR": node.folder, "LD_PRELOAD": murder.preload(
        [murder.BUILD + "/test/shim/confineshim.so"])}, init=False)
    node.stop()
    tried = dict(re.findall(r"tried (\w+): (\d+)", node.log_text()))
    assert "spawn" in tried
    return {what: int(code) for what, code in tried.items() if code != "0"}


def proc(node, name):
    return Path(f"/proc/{node.process.pid}/{name}").read_text()


def add_sqlite(node):
    path = Path(node.folder, "accounts/db")
    path.parent.mkdir()
    with contextlib.closing(sqlite3.connect(path)) as db:
        db.executescript(f"""PRAGMA journal_mode = WAL; CREATE TABLE users AS
            SELECT 'john' AS name,
            '{{PLAIN}}{murder.PASSWORD % "john"}' AS password""")
    configure(node, f"""sql = {{ driver = "sqlite";
        database = "{path}"; password_query =
        "SELECT password FROM users WHERE name = '%u'"; }};""")


def add_pam(node):
    """Its module must write outside the data directory."""
    Path(node.folder, "mail").write_text(
        f"auth required pam_exec.so /bin/touch {node.folder}/seen\n"
        "account required pam_permit.so\n")
    configure(node, f'pam.service = "mail"; pam.config_dir = "{node.folder}";')


@test
def it_writes_only_its_data_and_dumps_no_core():
    with new_node(init=False) as node:
        assert resource.prlimit(node.process.pid, resource.RLIMIT_CORE)[1] <= 1
        assert int(proc(node, "coredump_filter"), 16) == 0
        files = refused_by_landlock(node)
        assert refusals(node) == dict(dict.fromkeys(files, errno.EACCES),
                                      unshare=errno.EPERM)


@test
def options_turn_that_off():
    node = new_node(init=False, settings="confine = false;")
    node.program += ["--core-dumps"]
    with node:
        assert proc(node, "coredump_filter") == Path(
            "/proc/self/coredump_filter").read_text()
        assert set(refusals(node)) <= {"unshare"}  # a container may refuse it


@test
def status_notes_every_member_that_is_root_or_unconfined():
    def notes():
        return {note["kind"]: note["nodes"]
                for note in first.ctl("status")["notes"]}

    with cluster.Cluster(1, "mail_groups = 1;") as nodes:
        first, second = nodes[0], nodes.new_node()
        with open(second.config, "a", encoding="utf-8") as config:
            config.write("confine = false;\n")
        nodes.join(second)
        wanted = {"unconfined": ["n2"]}
        if os.geteuid() == 0:
            wanted["root"] = ["n1", "n2"]
        if NO_LANDLOCK in first.log_text():
            wanted["no_landlock"] = ["n1"]
        until(lambda: notes() == wanted, notes)
        await_well(first)
        assert "note: murderd is not confined on n2" in first.ctl_text("status")


@test
def a_node_with_pam_is_confined_and_its_modules_are_not():
    own = re.search(r"NoNewPrivs:.*", Path("/proc/self/status").read_text())
    node = new_node()
    add_pam(node)
    Path(node.folder, "mail").write_text(
        f"auth required pam_exec.so /bin/cp /proc/self/status {node.folder}\n"
        "account required pam_permit.so\n")
    with node:
        node.imap("jane").logout()
        assert own[0] in Path(node.folder, "status").read_text()
        assert set(refusals(node)) == {"unshare", *refused_by_landlock(node)}


@test
def linked_directories_sockets_and_sqlite_work():
    node = new_node()
    folder = Path(node.folder)
    for name in "data", "fast", "run":
        (folder / name).mkdir()
    (folder / "data/wal").symlink_to(folder / "fast")
    config = Path(node.config)
    config.write_text(config.read_text().replace(
        "lmtp = [", f'lmtp = [ "unix:{folder}/run/lmtp",'))
    with node:
        add_sqlite(node)
        done = node.run_ctl("reload")
        assert ("takes a restart" in done.stdout + done.stderr
                or NO_LANDLOCK in node.log_text()), done
        node.kill()  # the socket's file stays
        node.start()
        with node.imap("john") as imap:
            ok(imap.append("INBOX", None, None, message(1)))
        node.stop()
        assert not (folder / "run/lmtp").exists()


@test
def a_confined_node_asks_for_a_restart_to_turn_pam_on():
    with new_node() as node:
        node.stop()
        node.start()
        add_pam(node)
        done = node.run_ctl("reload")
        assert ("PAM on takes a restart" in done.stdout + done.stderr
                or NO_LANDLOCK in node.log_text()), done
        node.stop()
        node.start()
        node.imap("jane").logout()


@test
def a_node_that_is_not_confined_reloads_anything():
    with new_node() as node:
        settings = Path(node.config).read_text()
        node.stop()
        Path(node.config).write_text(settings + "confine = false;\n")
        node.start()
        for add, user in (add_sqlite, "john"), (add_pam, "jane"):
            add(node)
            node.ctl("reload")
            node.imap(user).logout()
        Path(node.config).write_text(settings)
        assert "confine" in node.ctl("reload")["needs_restart"]
        assert set(refusals(node)) == {"unshare", *refused_by_landlock(node)}


if __name__ == "__main__":
    test.run()
