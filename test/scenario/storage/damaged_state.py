#!/usr/bin/env python3
"""Damaged tables are parked or made anew, damaged bodies refused."""

import collections
import hashlib
import os
import pathlib
import re
import shutil
import socket
import struct
import threading

import cluster
import murder
from damage import await_whole, change, expect_mail, filled, find
from murder import message, ok
from polling import pace, until

test = murder.Tests()

# Each commit is flushed, so that rows can be damaged in the file.
os.environ["MURDER_TUNE"] = "store_buffer=1"


def damage_pages(folder):
    """All but the two meta pages lost."""
    path = os.path.join(folder, "data.mdb")
    change(path, 8192, bytes(os.path.getsize(path) - 8192))


def damage_row(folder):
    path, at = find(folder, b"keyword7")
    change(path, at, b"KEYWORD7")


def expect_damage(node, number):
    """status says how often, and where last."""
    for group in node.ctl("status")["groups"]:
        if group["group"] == number:
            assert group["damaged"] > 0, group
            assert "table" in group["damaged_last"], group
            assert group["damaged_last"] in node.ctl_text("status")


def root_page(path, table):
    """Of table 0, the freed pages, or 1, the names of the tables."""
    with open(path, "rb") as file:
        metas = [file.read(4096), file.read(4096)]
    # struct MDB_meta behind a head of 16 octets: mm_dbs[].md_root, mm_txnid
    _, root = max((struct.unpack_from("<Q", meta, 144)[0],
                   struct.unpack_from("<Q", meta, 80 + 48 * table)[0])
                  for meta in metas)
    return root * 4096


def damage_root(folder):
    """LMDB does not tell of it but ends: a branch that has one child only."""
    path = os.path.join(folder, "data.mdb")
    # mp_flags: P_BRANCH; mp_lower: behind one pointer
    change(path, root_page(path, 1) + 10, struct.pack("<HH", 1, 18))


def damage_free_list(folder):
    """Who looks for a free page reads far behind the end of the file."""
    path = os.path.join(folder, "data.mdb")
    page = root_page(path, 0)
    with open(path, "rb") as file:
        file.seek(page)
        octets = file.read(4096)
    flags, lower = struct.unpack_from("<HH", octets, 10)
    assert flags == 2 and lower > 16, (flags, lower)
    for at in struct.unpack_from("<%dH" % ((lower - 16) // 2), octets, 16):
        # behind the node's head and its key: how many numbers follow
        change(path, page + at + 16, struct.pack("<Q", 1 << 22))


@test
def a_group_with_a_damaged_root_or_free_list_is_parked():
    for damage in (damage_root, damage_free_list):
        with murder.Node() as node:
            groups = filled(node)
            node.stop()
            folder = os.path.join(node.data, "g%d" % groups["john"])
            shutil.copytree(folder, node.folder + "/good")
            damage(folder)
            node.start(init=False)
            node.await_port(node.imap_port)
            status = {group["group"]: group
                      for group in node.ctl("status")["groups"]}
            why = status[groups["john"]]["parked_why"]
            assert "damaged" in why, status
            assert not status[groups["jane"]]["parked"], status
            expect_mail(node, "jane")
            node.imap("john").logout()
            node.stop()
            # with its files as they were, it serves again
            shutil.rmtree(folder)
            os.rename(node.folder + "/good", folder)
            node.start()
            expect_mail(node, "john")
            node.verify()


@test
def an_index_of_bodies_with_a_damaged_root_is_rebuilt():
    with murder.Node() as node:
        filled(node)
        node.stop()
        folder = os.path.join(node.data, "bodies", "index")
        damage_root(folder)
        node.start()
        for user in ("john", "jane"):
            expect_mail(node, user)
        node.verify()


@test
def an_index_of_bodies_with_a_damaged_free_list_is_rebuilt():
    with murder.Node() as node:
        filled(node)
        node.stop()
        folder = os.path.join(node.data, "bodies", "index")
        # LMDB reads only free pages that are two transactions old.
        for number in (1000, 1001):
            shutil.copytree(folder, node.folder + "/older", dirs_exist_ok=True)
            node.start()
            ok(node.imap("jane").append("INBOX", None, None, message(number)))
            node.stop()
        # As after a crash in a flush: a segment has more than the index.
        shutil.rmtree(folder)
        os.rename(node.folder + "/older", folder)
        damage_free_list(folder)
        node.start()
        expect_mail(node, "john")
        node.verify()


@test
def a_group_that_is_damaged_is_refused_and_others_serve():
    for damage in (damage_pages, damage_row):
        with murder.Node() as node:
            groups = filled(node, 20)
            node.stop()
            damage(os.path.join(node.data, "g%d" % groups["john"]))
            node.start(init=False)
            node.await_port(node.imap_port)
            expect_mail(node, "jane", 20)
            imap = node.imap("john")
            # what has not to do with a damaged row may still be served
            answers = [imap.select("INBOX")]
            if damage is damage_pages:
                answers.append(imap.append("INBOX", None, None, message(1)))
            for kind, data in answers:
                assert kind == "NO" and b"[UNAVAILABLE]" in data[0], answers
            status = {group["group"]: group
                      for group in node.ctl("status")["groups"]}
            assert not status[groups["jane"]]["parked"], status
            if damage is damage_pages:
                assert status[groups["john"]]["parked_why"], status
            else:
                expect_damage(node, groups["john"])
            assert status[groups["jane"]]["damaged"] == 0, status
            code, answer = node.try_ctl("verify")
            assert code == 1 and answer["findings"] > 0, answer
            if damage is damage_pages:
                code, answer = node.try_ctl("sweep")
                assert code == 1 and "parked" in answer["text"], answer
            expect_mail(node, "jane", 20)
            imap.logout()


@test
def a_group_that_is_gone_is_not_made_anew():
    with murder.Node() as node:
        groups = filled(node)
        node.stop()
        folder = os.path.join(node.data, "g%d" % groups["john"])
        os.rename(folder, node.folder + "/away")
        node.start(init=False)
        node.await_port(node.imap_port)
        expect_mail(node, "jane")
        imap = node.imap("john")
        kind, data = imap.select("INBOX")
        if kind == "OK":
            # made anew from a log that goes back to its beginning
            assert data == [b"10"], data
        else:
            assert b"[UNAVAILABLE]" in data[0], data
        imap.logout()
        node.stop()
        shutil.rmtree(folder, ignore_errors=True)
        os.rename(node.folder + "/away", folder)
        node.start()
        expect_mail(node, "john")


def damage_list(node, rights):
    """The access list that gives jane these rights, in old pages, too."""
    path = os.path.join(node.data, "directory", "data.mdb")
    row = b"jane\t%s\t" % rights
    with open(path, "rb") as file:
        octets = file.read()
    at = octets.find(row)
    assert at >= 0, rights
    while at >= 0:
        change(path, at, b"JANE")
        at = octets.find(row, at + 1)


@test
def a_damaged_directory_is_made_anew_while_its_node_serves():
    with cluster.Cluster(3, "mail_groups = 1;") as nodes:
        for user in ("john", "jane"):
            nodes.user(user)
        leader = nodes.leader(0)
        others = [node for node in nodes.nodes if node is not leader]
        john = others[0].imap("john")
        ok(john.create("Project"))
        ok(john.setacl("Project", "jane", "lrs"))
        nodes.settle()
        # who follows, then who leads
        for node, before, after in ((others[1], b"lrs", b"lr"),
                                    (leader, b"lr", b"lrsw")):
            session = node.imap("john")
            ok(session.select("INBOX"))
            damage_list(node, before)
            ok(john.setacl("Project", "jane", after.decode()))
            node.await_log("rebuilding it from another replica")
            await_whole(node)
            ok(session.append("INBOX", None, None, message(1)))
            assert b"jane %s" % after in ok(session.getacl("Project"))[0]
            session.logout()
            nodes.settle()
            node.kill()
            node.start()
            node.verify()
            nodes.settle()
        john.logout()


class Way:
    """What others say to a node and hear from it passes here."""

    def __init__(self, node, one_end=False):
        """Before the node starts: the others will dial this port.

        With `one_end`, a cut is noticed only by the receiver.
        """
        self.one_end = one_end
        self.left_open = []
        self.port = node.cluster_port
        self.connections = []
        self.passed = collections.Counter()  # by the socket that sent them
        self.cut_at = None
        self.listener = socket.create_server(("127.0.0.1", 0))
        with open(node.config) as file:
            text = file.read()
        address = 'cluster_address = "127.0.0.1:%d"'
        with open(node.config, "w") as out:
            out.write(text.replace(
                address % self.port,
                address % self.listener.getsockname()[1]))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            near = self.listener.accept()[0]
            try:
                far = socket.create_connection(("127.0.0.1", self.port))
            except OSError:
                near.close()
                continue
            self.connections.append((near, far))
            for pair in ((near, far), (far, near)):
                threading.Thread(target=self.carry, args=pair,
                                 daemon=True).start()

    def net_bytes(self):
        """For each connection, what one direction has carried beyond the other.
        The probes of a blamed link are large, but go both ways."""
        return [abs(self.passed[near] - self.passed[far])
                for near, far in self.connections]

    def carry(self, source, sink):
        carried = 0
        try:
            while octets := source.recv(65536):
                self.passed[source] += len(octets)
                # Only the copy's connection carries that much.
                if self.cut_at is not None and carried >= self.cut_at:
                    self.cut_at = None
                    if self.one_end:
                        self.left_open.append(source)
                    break
                sink.sendall(octets)
                # Below store.import_rate, so what has passed was also stored.
                if self.cut_at is not None:
                    carried += len(octets)
                    pace(len(octets) / 450000)
        except OSError:
            pass
        for end in {source, sink}.difference(self.left_open):
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass


def break_a_copy(one_end):
    """The octets that pass are those of one copy, not of two."""
    slow = 'mail_groups = 1; store = { import_rate = "512K"; };'
    nodes = cluster.Cluster(3, slow)
    ways = [Way(node, one_end) for node in nodes.nodes]
    with nodes:
        nodes.user("john")
        nodes.user("jane")
        with open(os.path.join(nodes[0].folder, "list"), "w") as out:
            for i in range(30000):
                out.write("user.u%05d\t0 be1!default u%05d\t%s\t\n" % (
                    i, i, "lrswipkxtecda"))
        nodes[0].ctl("mupdate", "import", out.name)
        leader = nodes.leader(0)
        near, taker = [node for node in nodes.nodes if node is not leader]
        john = near.imap("john")
        ok(john.setacl("INBOX", "jane", "lrs"))
        nodes.settle()
        damage_list(taker, b"lrs")
        for way in ways:
            way.passed.clear()
            way.cut_at = 2 << 20
        ok(john.setacl("INBOX", "jane", "lr"))
        taker.await_log("resumes the snapshot transfer at")
        told = []

        def is_whole():
            told.extend(replica["import_permille"]
                        for group in nodes.status()["cluster_groups"]
                        for replica in group["replicas"]
                        if replica.get("import_permille"))
            return taker.try_ctl("verify")[0] == 0

        until(is_whole, "it does not end", interval=0.1)
        # On a detour around the broken link, a third carries the rest again.
        carried = sorted(net for way in ways for net in way.net_bytes())
        passed = sum(carried[-2:])
        with open(taker.log, errors="replace") as log:
            at, size = re.search(r"transfer at (\d+) of (\d+) bytes",
                                 log.read()).groups()
        assert int(at) > 1 << 20, at
        assert abs(passed - int(size)) < int(at) / 4, (at, size, carried)
        assert told == sorted(told), told
        john.logout()


@test
def a_copy_goes_on_where_its_link_broke():
    break_a_copy(one_end=False)


@test
def a_copy_goes_on_before_its_source_has_noticed_the_break():
    break_a_copy(one_end=True)


@test
def a_damaged_body_is_refused_and_told():
    with murder.Node() as node:
        filled(node)
        node.stop()
        # The compressed body follows its hash. The index has the hash too.
        digest = hashlib.sha256(message(4, 3000)).digest()
        (path, stored), = [
            (path, path.read_bytes())
            for path in pathlib.Path(node.data).glob("bodies/**/*.seg")
            if digest in path.read_bytes()]
        at = stored.index(digest) + len(digest) + 20
        change(path, at, b"LINE")
        node.start()
        imap = node.imap("john")
        ok(imap.select("INBOX"))
        for i in range(10):
            kind, data = imap.fetch(str(i + 1), "(BODY.PEEK[])")
            if i == 4:
                assert kind == "NO" and b"[CORRUPTION]" in data[0], data
                assert b"LINE" not in str(imap.untagged_responses).encode()
                imap.untagged_responses.clear()
            else:
                assert ok((kind, data))[0][1] == message(i, 3000)
        bodies = node.ctl("status")["bodies"]
        assert bodies["damaged"] == 1, bodies
        assert bodies["damaged_last"].startswith("segment "), bodies
        assert bodies["damaged_last"] in node.ctl_text("status")
        code, answer = node.try_ctl("verify")
        assert code == 1 and answer["findings"] >= 1, answer
        imap.logout()
        # mended, as from a backup: the index, which has forgotten it, is
        # a cache that may be removed
        node.stop()
        change(path, at, stored[at:at + 4])
        shutil.rmtree(os.path.join(node.data, "bodies", "index"))
        node.start()
        expect_mail(node, "john")
        node.verify()


test.run()
