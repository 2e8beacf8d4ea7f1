#!/usr/bin/env python3
"""Mail that is not in memory, and gathering it (docs/design/cold.md)."""

import hashlib
import itertools
import os
import re
import shutil
from pathlib import Path

import ledger
import murder
from connection import encode
from imap_client import Imap, literal
from murder import noise
from polling import exit_status, until, until_asleep

test = murder.Tests()

FOLDERS = ["INBOX"] + ["f%d" % n for n in range(1, 12)]
WAVES = 40
SIZE = 3000
KIB = 1024
CRASHED = 86
INDEXED = "ref_index_from=1,ref_index_ms=50,upkeep_ms=50,"
# Each expunge starts a partial sweep.
PARTIAL = INDEXED + "sweep_backlog=1,gather_min=1,body_list_buffer=4000,"
GATHERED = r"gathered (\d+) bodies by mailbox, \d+ bytes \((\d+) rows read"


def fill(node, waves=WAVES):
    """Each folder gets one message of each wave."""
    node.user("john")
    mail = {folder: [] for folder in FOLDERS}
    with Imap(node.imap_port, "john") as imap:
        for folder in FOLDERS[1:]:
            imap.ok("CREATE " + folder)
    deliver(node, mail, waves)
    return mail


def deliver(node, mail, waves, folders=FOLDERS):
    with Imap(node.imap_port, "john") as imap:
        for _ in range(waves):
            for folder in folders:
                text = noise(len(mail[folder]) * 100 + FOLDERS.index(folder),
                             SIZE)
                imap.append(folder, text)
                mail[folder].append(text)


def download(imap, folder):
    imap.ok("EXAMINE " + folder)
    return [imap.body(uid) for uid in range(1, imap.count(folder) + 1)]


def expect_mail(node, mail):
    with Imap(node.imap_port, "john") as imap:
        for folder, messages in mail.items():
            assert download(imap, folder) == messages, folder
    node.verify()


def segments(node):
    return {path: path.read_bytes()
            for path in Path(node.data, "bodies").rglob("*.seg")}


def places(node, messages):
    """The file and offset of each message's hash, which its record has."""
    files = segments(node)
    found = [[(path, data.find(digest)) for path, data in files.items()
              if digest in data]
             for digest in (hashlib.sha256(text).digest() for text in messages)]
    assert all(len(copies) == 1 for copies in found), found
    return [copies[0] for copies in found]


def runs(node, messages):
    found = places(node, messages)
    return 1 + sum(a[0] != b[0] or not 0 < b[1] - a[1] < 2 * SIZE
                   for a, b in itertools.pairwise(found))


def go_cold(node):
    """False: its file system has no disk."""
    def evict():
        for path in filter(Path.is_file, Path(node.data).rglob("*")):
            with open(path, "rb") as file:
                os.fdatasync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    node.stop()
    evict()
    node.start()
    with Imap(node.imap_port, "john", mailbox="f1"):
        until_asleep()
    evict()
    if not disk_bytes(node):
        print("ok cold # SKIP the temporary directory is in memory")
    return disk_bytes(node) > 0


def disk_bytes(node, thread=""):
    """What the threads with such a name have made the kernel read."""
    return sum(int(re.search(r"read_bytes: (\d+)",
                             (task / "io").read_text())[1])
               for task in Path("/proc/%d/task" % node.process.pid).iterdir()
               if (task / "comm").read_text().startswith(thread))


def major_faults(node):
    """Each is a read that had none beside it."""
    return sum(int((task / "stat").read_text().rpartition(")")[2].split()[9])
               for task in Path("/proc/%d/task" % node.process.pid).iterdir())


@test
def a_sweep_gathers_each_mailbox_once():
    with murder.Node() as node:
        mail = fill(node)
        with Imap(node.imap_port, "john", mailbox="f1") as imap:
            imap.ok("CREATE copies")
            imap.ok("COPY 1:* copies")
        mail["copies"] = mail["f1"]
        node.sweep()
        assert [runs(node, each) for each in mail.values()] == [1] * len(mail)
        files = segments(node)
        stored = sum(len(data.rstrip(b"\0")) for data in files.values())
        assert stored < len(FOLDERS) * WAVES * SIZE * 1.1, stored
        node.sweep()
        assert segments(node) == files
        expect_mail(node, mail)
        node.stop()
        shutil.rmtree(Path(node.data, "bodies/index"))
        node.start()
        expect_mail(node, mail)


@test
def a_node_short_of_space_says_that_it_does_not_gather():
    with murder.Node() as node:
        mail = fill(node)
        node.stop()
        config = Path(node.config)
        roomy = config.read_text(encoding="utf-8")
        short = roomy.replace("store = {", 'store = { space_min = "16T";')
        config.write_text(short, encoding="utf-8")
        node.start()
        node.sweep()
        warning = "cannot gather bodies by mailbox: no space left"
        node.await_log(warning)
        node.sweep()
        assert node.log_text().count(warning) == 1
        assert runs(node, mail["f3"]) > 1
        node.stop()
        config.write_text(roomy, encoding="utf-8")
        node.start()
        node.sweep()
        assert runs(node, mail["f3"]) == 1


@test
def uploaded_bodies_are_gathered_too():
    with murder.Node(inline=False) as node:
        mail = fill(node)
        node.sweep()
        assert runs(node, mail["f3"]) == 1
        node.kill()
        node.start()
        expect_mail(node, mail)


@test
def a_crash_while_gathering_loses_nothing():
    if not murder.has_faults():
        return
    with murder.Node() as node:
        mail = fill(node)
        # The second removal is that of the old segment.
        for point in ("sync:1", "commit:1", "checkpoint:1", "remove:2"):
            node.stop()
            node.start({"MURDER_CRASH_AT": "compact_before_" + point})
            node.try_ctl("sweep")
            assert exit_status(node.process) == CRASHED, point
            node.start()
            expect_mail(node, mail)
        node.sweep()
        assert runs(node, mail["INBOX"]) == 1
        expect_mail(node, mail)


def gatherings(node):
    """The bodies that each has copied, and the rows that it has read."""
    return [tuple(map(int, found))
            for found in re.findall(GATHERED, node.log_text())]


def await_index(node):
    node.await_log("the reference index is complete")
    node.sweep()


def sweep_partially(node):
    """Returns the figures of its gathering."""
    before = len(gatherings(node))
    with Imap(node.imap_port, "john") as imap:
        imap.ok("CREATE trigger%d" % before)
        imap.append("trigger%d" % before, murder.message(before))
        imap.ok("SELECT trigger%d" % before)
        imap.ok(r"STORE 1 +FLAGS (\Deleted)")
        imap.ok("EXPUNGE")
    until(lambda: len(gatherings(node)) > before, node.diagnosis)
    return gatherings(node)[before]


@test
def partial_sweeps_gather_the_new_mail_and_later_join_its_runs():
    if not murder.has_faults():
        return
    busy = FOLDERS[2:10]
    with murder.Node(env={"MURDER_TUNE": PARTIAL + "gather_week=5"}) as node:
        mail = fill(node, 20)
        await_index(node)
        old = segments(node)
        with Imap(node.imap_port, "john", mailbox="f1") as imap:
            imap.ok("CREATE copies")
            imap.ok("COPY 1,8,15 copies")
        mail["copies"] = mail["f1"][::7]
        for day in range(1, 5):
            deliver(node, mail, 5, busy)
            bodies, rows = sweep_partially(node)
            assert bodies == 5 * len(busy) and rows <= bodies + 4, rows
            assert runs(node, mail["f2"]) == 1 + day
        deliver(node, mail, 5, busy)
        bodies, rows = sweep_partially(node)
        assert bodies >= 5 * len(busy) and rows <= 25 * len(busy) + 8, rows
        assert [runs(node, mail[folder]) for folder in busy] == [2] * len(busy)
        assert old.items() <= segments(node).items()
        assert "(full, " not in node.log_text()
        expect_mail(node, mail)


@test
def a_backlog_is_gathered_without_another_walk():
    if not murder.has_faults():
        return
    tune = PARTIAL + "gather_max=600000,gather_week=99"
    batch = 12 * len(FOLDERS)  # bodies: one segment
    with murder.Node(env={"MURDER_TUNE": tune}) as node:
        mail = fill(node, 0)
        for _ in range(3):
            deliver(node, mail, 12)
            node.stop()
            node.start()
        await_index(node)
        assert gatherings(node) == [(batch, 3 * batch)]
        with Imap(node.imap_port, "john", mailbox="f11") as imap:
            imap.ok("CREATE moved")
            imap.ok("MOVE 1:* moved")  # also starts a sweep
        mail["moved"] = mail.pop("f11")
        until(lambda: len(gatherings(node)) == 2, node.diagnosis)
        sweep_partially(node)
        for bodies, rows in gatherings(node)[1:]:
            assert bodies == batch and rows <= 36 + 1, gatherings(node)
        assert [runs(node, each) for each in mail.values()] == [3] * len(mail)
        assert "(full, " not in node.log_text()
        expect_mail(node, mail)


@test
def a_power_cut_while_gathering_loses_nothing():
    """Each gathering has several rounds, and meets what the last has left."""
    if not murder.has_faults():
        return
    points = ("compact_before_sync:2", "compact_before_commit:2",
              "compact_before_checkpoint:2", "gather_copied:2",
              "gather_reclaimed:1")
    tune = "body_segment=262144,gather_min=1"
    with murder.Node(env={"MURDER_TUNE": tune}, shim=True) as node:
        mail = fill(node, 0)
        for point, mode in zip(points * 2, itertools.cycle(("lose", "tear"))):
            deliver(node, mail, 10)
            node.stop()
            node.start({"MURDER_CRASH_AT": point})
            node.try_ctl("sweep")
            assert exit_status(node.process) == CRASHED, point
            node.power_cut(mode, ledger.seed())
            if mode == "tear" and point.startswith("gather"):
                shutil.rmtree(Path(node.data, "bodies/index"))
            node.start()
            assert node.verify()["bodies"] == sum(map(len, mail.values()))
        node.sweep()
        expect_mail(node, mail)
        stored = sum(len(data.rstrip(b"\0"))
                     for data in segments(node).values())
        assert stored < 2 * sum(map(len, mail.values())) * SIZE, stored


@test
def mail_is_expunged_and_moved_while_it_is_gathered():
    if not murder.has_faults():
        return
    tune = INDEXED + ("sweep_first_ms=50,sweep_ms=300,gather_min=1,"
                      "gather_near=0,gather_week=3,body_segment=262144")
    for mode in "lose", "tear":
        load = ledger.Load(appenders=4, deliverers=2, tidiers=2, watchers=1)
        with murder.Node(env={"MURDER_TUNE": tune}, shim=True) as node:
            load.add_users(node)
            load.start(node)
            until(lambda: len(gatherings(node)) >= 3, node.diagnosis)
            node.kill()
            load.join()
            node.power_cut(mode, ledger.seed())
            node.start()
            load.judge(node)
            node.verify()


@test
def damage_in_a_run_hurts_only_its_own_message():
    with murder.Node() as node:
        messages = fill(node)["INBOX"]
        node.sweep()
        node.stop()
        path, hash_at = places(node, messages)[5]
        with open(path, "r+b") as file:
            file.seek(hash_at - 14)  # both lengths: a hint that looks right
            file.write(b"\x01\0\0\x01\0\0")
        node.start()
        with Imap(node.imap_port, "john", mailbox="INBOX") as imap:
            for uid, text in enumerate(messages, 1):
                if uid == 6:
                    imap.no("UID FETCH 6 BODY.PEEK[]<100.100>")
                else:
                    assert imap.body(uid) == text, uid


@test
def cold_bodies_are_read_alone_or_all_at_once():
    with murder.Node() as node:
        fill(node)
        if not go_cold(node):
            return
        with Imap(node.imap_port, "john", mailbox="f2") as imap:
            before = disk_bytes(node)
            imap.body(20)
            assert disk_bytes(node) - before <= 64 * KIB
            # Requests ahead come from the readers, single ones from workers.
            for folder, command in (("f4", "FETCH 1:* BODY.PEEK[]"),
                                    ("f8", "SEARCH BODY nothing")):
                imap.ok("EXAMINE " + folder)
                before = disk_bytes(node, "reader")
                imap.ok(command)
                ahead = disk_bytes(node, "reader") - before
                assert WAVES * SIZE / 2 < ahead < WAVES * 16 * KIB, ahead


@test
def a_large_body_is_read_ahead_only_in_order():
    with murder.Node() as node:
        fill(node, 1)
        text = noise(7, 3000 * KIB)
        with Imap(node.imap_port, "john") as imap:
            imap.append("INBOX", text)
        if not go_cold(node):
            return
        with Imap(node.imap_port, "john", mailbox="INBOX") as imap:
            before = disk_bytes(node)
            imap.ok("UID FETCH 2 BODY.PEEK[]<0.100>")
            assert disk_bytes(node) - before <= 192 * KIB
            before = disk_bytes(node, "reader")
            assert imap.body(2) == text
            assert disk_bytes(node, "reader") - before > len(text) * 0.8


@test
def a_cold_fetch_in_wide_reads_gives_the_same_bytes():
    with murder.Node() as node:
        fill(node, 1)
        texts = [noise(n, (n % 9 + 1) * 12 * KIB) for n in range(60)]
        with Imap(node.imap_port, "john") as imap:
            imap.ok("CREATE wide")
            for text in reversed(texts):
                imap.append("f2", text)
            imap.ok("SELECT f2")
            for uid in range(len(texts) + 1, 1, -1):
                imap.ok("UID COPY %d wide" % uid)
        if not go_cold(node):
            return
        with Imap(node.imap_port, "john", mailbox="wide") as imap:
            answers = imap.pipeline(["FETCH %s BODY.PEEK[]" % some for some
                                     in ("1:20", "21", "22:30", "31:*")])
        responses = [encode(each) for _, some in answers for each in some]
        for text, response in zip(texts, responses, strict=True):
            assert text in response


def long_subject(number):
    return b"Subject: %s\r\n\r\n" % b" ".join(
        hashlib.sha256(b"%d %d" % (number, k)).hexdigest().encode()
        for k in range(12))


@test
def scans_of_cold_tables_request_their_pages():
    """Each row has most of a kilobyte, so the mailbox has 500 leaves."""
    with murder.Node() as node:
        fill(node, 1)
        with Imap(node.imap_port, "john") as imap:
            for first in range(0, 2000, 500):
                imap.ok(b"APPEND INBOX" + b"".join(
                    b" " + literal(long_subject(first + n))
                    for n in range(500)))
        for scan in (lambda imap: imap.ok("FETCH 1:* ENVELOPE"),
                     lambda imap: imap.ok("SORT (SUBJECT) UTF-8 ALL"),
                     lambda imap: node.sweep()):
            if not go_cold(node):
                return
            with Imap(node.imap_port, "john", mailbox="INBOX") as imap:
                size, faults = disk_bytes(node), major_faults(node)
                scan(imap)
                pages = (disk_bytes(node) - size) // 4096
                faults = major_faults(node) - faults
                assert pages > 300 and faults < pages / 5, (pages, faults)


test.run()
