#!/usr/bin/env python3
"""`murderctl status` reports what makes a node refuse work, with the remedy.

The disk is made full by a store.space_min above its size. What needs a disk
that really fills up is in full.py.
"""

import contextlib
import hashlib
import os
import pathlib
import pty
import resource
import socket
import subprocess

import backup_site
import cluster
import murder
from login_client import Client
from murder import message, ok
from polling import until

test = murder.Tests()

ROOMY = 'store = { wal_segment = "1M"; }; mail_groups = 1;'


def await_trouble(node, kind):
    def reported():
        status = node.ctl("status")
        found = [one for one in status["troubles"] if one["kind"] == kind]
        return status["health"]["state"] == "trouble" and found

    return until(reported, node.status, 20)[0]


def await_well(node):
    until(lambda: node.ctl("status")["health"]["state"] == "well", node.status)


def log_in(stack, node, user):
    client = Client(node, "imap")
    stack.callback(client.close)
    assert client.login(user, murder.PASSWORD % user, "PLAIN").startswith("OK")
    return client


def restart_with(node, old, new):
    node.stop()
    with open(node.config) as file:
        text = file.read()
    assert old in text
    with open(node.config, "w") as file:
        file.write(text.replace(old, new))
    node.start()


def make_full(node):
    restart_with(node, "store = {", 'store = { space_min = "16T";')


@test
def a_port_in_use_is_trouble():
    with murder.Node(init=False, settings=ROOMY) as node:
        with socket.create_server(("127.0.0.1", node.lmtp_port)):
            assert node.try_ctl("init")[0] == 1
        trouble = await_trouble(node, "listeners")
        assert str(node.lmtp_port) in trouble["problem"], trouble
        page = node.ctl_text("status")
        assert page.startswith("trouble: n1: no listener is open"), page
        assert "remedy: free the address" in page, page
        node.stop()
        node.start()
        assert node.ctl("status")["troubles"] == []


@test
def a_full_disk_is_trouble_and_mail_can_still_be_deleted():
    with murder.Node(settings=ROOMY) as node:
        node.user("john")
        imap = node.imap("john")
        for number in range(4):
            ok(imap.append("INBOX", None, None, message(number, 200000)))
        ok(imap.create("Old"))
        ok(imap.setacl("Old", "anyone", "lr"))
        imap.logout()
        make_full(node)
        trouble = await_trouble(node, "disk_full")
        assert node.data in trouble["problem"], trouble
        assert "mailbox purge" in trouble["remedy"], trouble

        imap = node.imap("john")
        ok(imap.select("INBOX"))
        assert imap.append("INBOX", None, None, message(9))[0] == "NO"
        assert imap.copy("1", "Old")[0] == "NO"
        assert imap.create("New")[0] == "NO"
        assert imap.setacl("Old", "jane", "lr")[0] == "NO"
        ok(imap.deleteacl("Old", "anyone"))
        ok(imap.create("Trash"))
        ok(imap.uid("MOVE", "1:3", "Trash"))
        ok(imap.rename("Old", "Trash/Old"))
        assert ok(imap.select("Trash")) == [b"3"]
        ok(imap.store("1:*", "+FLAGS.SILENT", r"(\Deleted)"))
        ok(imap.expunge())
        imap.logout()
        node.await_log("sweep: 3 bodies dropped")
        assert node.ctl("status")["bodies"]["segment_octets"] < 300000

        node.ctl("user", "passwd", "john", stdin="another-password\n")
        node.imap().login("john", "another-password")
        node.verify()


@test
def other_nodes_show_a_trouble_with_its_non_ascii_names():
    with cluster.Cluster(2, ROOMY) as nodes:
        full = nodes[1]
        link = os.path.join(full.folder, "données")
        os.symlink(full.data, link)
        restart_with(full, '"%s"' % full.data, '"%s"' % link)
        make_full(full)
        problem = await_trouble(nodes[0], "disk_full")["problem"]
        assert "this node stores no new mail (" + link in problem, problem


@test
def a_client_without_move_can_delete_on_a_full_disk():
    with murder.Node(settings=ROOMY) as node:
        node.user("john")
        imap = node.imap("john")
        ok(imap.append("INBOX", None, None, message(0)))
        ok(imap.select("INBOX"))
        for _ in range(10):  # 1024 messages: more than one command copies
            ok(imap.uid("COPY", "1:*", "INBOX"))
        ok(imap.xatom("CREATE", "Bin", r"(USE (\Trash))"))
        imap.logout()
        make_full(node)
        await_trouble(node, "disk_full")

        imap = node.imap("john")
        ok(imap.create('"Deleted Items"'))
        assert ok(imap.select("INBOX")) == [b"1024"]
        ok(imap.copy("1", '"Deleted Items"'))
        ok(imap.copy("1:*", "Bin"))
        assert imap.copy("1:*", "INBOX")[0] == "NO"
        assert ok(imap.select("Bin")) == [b"1024"]
        assert imap.copy("1", "Bin")[0] == "NO"
        imap.logout()
        node.verify()


@test
def a_stalled_disk_and_the_slots_that_it_fills_are_trouble():
    slots = 1024
    _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    node = murder.Node(settings=ROOMY, shim=True)
    stall = os.path.join(node.folder, "stall")
    node.env["MURDER_SHIM_STALL"] = stall
    with node, contextlib.ExitStack() as stack:
        node.user("john")
        imap = node.imap("john")
        ok(imap.append("INBOX", None, None, message(0)))
        imap.logout()
        clients = [log_in(stack, node, "john") for _ in range(slots)]
        for client in clients:
            assert client.command("SELECT INBOX").startswith("OK")
        with open(stall, "w"):
            try:
                for client in clients:
                    client.send_line(r"s STORE 1 +FLAGS.SILENT (\Flagged)")
                assert "group 1" in await_trouble(node, "slots")["problem"]
                trouble = await_trouble(node, "disk_stalled")
                assert node.data + "/wal" in trouble["problem"], trouble
            finally:
                os.unlink(stall)
        await_well(node)
        node.verify()


@contextlib.contextmanager
def stalled_leader():
    """The directory's leader, which can read but cannot commit."""
    nodes = cluster.Cluster(3, settings=ROOMY, shim=True)
    for node in nodes.nodes:
        node.env["MURDER_SHIM_STALL"] = os.path.join(node.folder, "stall")
    with nodes, contextlib.ExitStack() as stack:
        leader = until(lambda: nodes.leader(0), "the directory has no leader")
        for node in nodes.nodes:
            if node is not leader:
                open(node.env["MURDER_SHIM_STALL"], "w").close()
                stack.callback(os.unlink, node.env["MURDER_SHIM_STALL"])
        yield leader


@test
def a_command_that_waits_says_so_and_its_outcome_stays_unknown():
    with stalled_leader() as leader, contextlib.ExitStack() as stack:
        terminal, stderr = pty.openpty()
        stack.callback(os.close, terminal)
        child = subprocess.Popen(
            [os.path.join(murder.BUILD, "murderctl"), "--config", leader.config,
             "mailbox", "create", "shared"], stderr=stderr)
        os.close(stderr)
        shown = b""
        while b"waiting for murderd" not in shown:
            shown += os.read(terminal, 4096)
        leader.stop()
        assert child.wait(60) == 3
        while b"is unknown" not in shown:
            shown += os.read(terminal, 4096)
        [line] = [line for line in leader.log_text().splitlines()
                  if "command=mailbox.create" in line]
        assert "outcome=unknown" in line, line


def stop_during_import(text, *words):
    """Returns the exit status and the output of murderctl."""
    def last_index():
        return leader.status()["groups"][0]["last_index"]

    with stalled_leader() as leader:
        path = pathlib.Path(leader.folder, "input")
        path.write_bytes(text)
        before = last_index()
        child = backup_site.start(leader, *words, path)
        until(lambda: last_index() > before, "nothing was proposed")
        leader.stop()
        output = child.communicate(timeout=60)
        return child.returncode, output


@test
def an_import_that_may_still_be_committed_exits_with_3():
    results = [
        stop_during_import(b"From a@b Wed Mar  4 12:00:00 2020\n" + message(1),
                           "import", "news"),
        stop_during_import(b"john:{PLAIN}a-long-password\n", "user", "import"),
        stop_during_import(b"user.far\t0 be9.example.org!default far\tlr\t\n",
                           "mupdate", "import")]
    assert [status for status, _ in results] == [3, 3, 3], results


@test
def a_damaged_body_index_refuses_uploads_until_it_is_rebuilt():
    append_with_a_damaged_body_index(False, "NO")
    append_with_a_damaged_body_index(True, "OK")  # it is safe in the log


def append_with_a_damaged_body_index(inline, answer):
    text = message(0)
    key = hashlib.sha256(text).digest()
    with murder.Node(settings=ROOMY, inline=inline) as node:
        node.user("john")
        imap = node.imap("john")
        ok(imap.append("INBOX", None, None, text))
        imap.logout()
        node.stop()
        node.start()
        path = os.path.join(node.data, "bodies", "index", "data.mdb")
        with open(path, "r+b", buffering=0) as file:
            index = file.read()
            at = index.index(key)
            while at >= 0:  # the first byte of each row with this key
                file.seek(at + len(key))
                file.write(bytes([index[at + len(key)] ^ 0xff]))
                at = index.find(key, at + 1)
        imap = node.imap("john")
        assert imap.append("INBOX", None, None, text)[0] == answer
        imap.logout()
        node.await_log("the body index is rebuilt")
        await_well(node)
        imap = node.imap("john")
        ok(imap.select("INBOX"))
        last = "2" if inline else "1"
        assert ok(imap.fetch(last, "BODY.PEEK[]"))[0][1] == text
        imap.logout()


@test
def a_node_at_its_connection_limit_is_trouble():
    with murder.Node(settings=ROOMY + "limits.connections = 2;") as node:
        node.user("john")
        with contextlib.ExitStack() as stack:
            log_in(stack, node, "john")
            assert node.ctl("status")["troubles"] == []
            log_in(stack, node, "john")
            trouble = await_trouble(node, "connections")
            assert "limits.connections is 2" in trouble["problem"], trouble
        await_well(node)


@test
def a_node_without_descriptors_is_trouble():
    with cluster.Cluster(2, settings=ROOMY) as nodes:
        pid = nodes[1].process.pid
        limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (3, limits[1]))
        try:
            trouble = await_trouble(nodes[0], "descriptors")
        finally:
            resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
        assert trouble["name"] == "n2" and "LimitNOFILE" in trouble["remedy"]
        await_well(nodes[0])


@test
def a_full_map_is_trouble():
    settings = ROOMY.replace("{", '{ map_size = "16M"; fill_limit = 10;')
    with murder.Node(settings=settings) as node:
        node.user("john")
        imap = node.imap("john")
        ok(imap.append("INBOX", None, None, message(0)))
        ok(imap.create("Trash"))
        for _ in range(100):
            ok(imap.select("INBOX"))
            if imap.uid("COPY", "1:1000", "INBOX")[0] == "NO":
                break
        assert imap.copy("1", "Trash")[0] == "NO"
        imap.logout()
        trouble = await_trouble(node, "map_full")
        assert "group 1" in trouble["problem"], trouble
        assert "store.map_size" in trouble["remedy"], trouble
        assert len(node.ctl("status")["troubles"]) == 1


@test
def the_trouble_of_another_node_is_shown():
    with cluster.Cluster(2, settings=ROOMY) as nodes:
        assert nodes[0].ctl("status")["troubles"] == []
        make_full(nodes[1])
        assert await_trouble(nodes[0], "disk_full")["name"] == "n2"
        assert nodes[0].ctl_text("status").startswith("trouble: n2: the disk")
        restart_with(nodes[1], 'space_min = "16T";', "")
        await_well(nodes[0])


if __name__ == "__main__":
    test.run()
