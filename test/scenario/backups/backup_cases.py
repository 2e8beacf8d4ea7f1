#!/usr/bin/env python3
"""Backup and restore: changes meanwhile, interruptions, damage, mistakes."""

import base64
import concurrent.futures
import hashlib
import json
import os
import pathlib
import random
import re
import shutil
import struct
import subprocess
import threading
import time

import account
import backup_site as site
import cluster
import murder
from backup_site import append, expunge, fails, run
from murder import message, ok
from polling import until

test = murder.Tests()
needs_faults = test if murder.has_faults() else (lambda function: function)
SMALL_PACKS = {"MURDER_TUNE": "pack_bytes=1"}


def noise(number, size):
    """A message that cannot be compressed much."""
    text = random.Random(number).randbytes(size // 2).hex(" ", 32)
    return message(number) + text.replace(" ", "\r\n").encode() + b"\r\n"


def append_all(client, folder, texts):
    client.send(b"a APPEND " + folder.encode() + b"".join(
        b" {%d+}\r\n%s" % (len(text), text) for text in texts) + b"\r\n")
    while not (line := client.readline()).startswith(b"a "):
        pass
    assert line.startswith(b"a OK"), line


def texts(client, folder):
    return sorted(one.text for one in
                  account.folder(client, folder).messages.values())


def packs(path):
    """Largest first."""
    return sorted((path / "packs").glob("*.pack"),
                  key=lambda pack: -pack.stat().st_size)


def restored(path, *options, users=("jane", "john")):
    with murder.Node() as node:
        run(node, "restore", path, *options)
        node.verify()
        return site.everything(node, users)


# ---- what is kept ----

def administration(node):
    users = node.ctl("user", "list")["users"]
    return ([{key: value for key, value in user.items()
              if key not in ("id", "group")} for user in users],
            [node.ctl_text(*words.split()) for words in (
                "backend list", "mupdate list", "alias list", "acl-group list",
                "domain list", "quota list", "quota default",
                "mailbox acl user.jane.Work")],
            [line.split("uniqueid")[0]
             for line in node.ctl_text("mupdate", "export").splitlines()
             if "far" in line])


@test
def accounts_and_settings_come_back():
    digest = hashlib.sha1((murder.PASSWORD % "old" + "salt").encode()).digest()
    salted = "{SSHA}" + base64.b64encode(digest + b"salt").decode()
    with site.directory() as path, murder.Node() as old, murder.Node() as new:
        site.fill(old)
        old.user("ann@example.org")
        old.ctl("user", "add", "old", "--hash", stdin=salted + "\n")
        old.cyrus_user("cyrus")
        old.mupdate("cyrus").activate("user.far", "be1!default", "far\tlr\t")
        old.ctl("backend", "add", "be", "--imap", "127.0.0.1:1", "--user",
                "proxy", stdin="secret\n")
        for words in ("user set away --backend be", "user set john --admin",
                      "user set jane --quota 5G", "user set john --quota none",
                      "quota default 1G", "domain add example.org",
                      "alias add info jane john", "acl-group add staff john",
                      "domain grant example.org ann@example.org",
                      "user set ann@example.org --disable",
                      "mailbox acl user.jane.Work group:staff lr",
                      "mailbox quarantine user.jane.Work.2026"):
            old.ctl(*words.split())
        run(old, "backup", path, *site.key_option(old))
        run(new, "restore", path, *site.key_option(old))
        assert administration(new) == administration(old)
        assert site.everything(new) == site.everything(old)
        new.imap("old").logout()
        new.ctl("mailbox", "release", "user.jane.Work.2026")
        assert texts(new.imap("jane"), "Work/2026") == [message(11)]
        new.verify()


@test
def large_mailboxes_and_messages_are_backed_up_by_their_changes():
    with site.directory() as path, murder.Node() as node:
        site.fill(node)
        jane, john = node.imap("jane"), node.imap("john")
        for first in range(100, 4600, 500):
            append_all(jane, "INBOX", [noise(number, 1000) for number in
                                       range(first, first + 500)])
        append_all(jane, "Sent", [message(99, 9 << 20)])
        ok(john.select('"%s"' % site.JANES))
        ok(john.uid("STORE", "2000:*", "+FLAGS.SILENT", r"(\Seen)"))

        def logins_recorded():
            return all(node.ctl("user", "show", user)["last_login"]
                       for user in ("jane", "john"))

        until(logins_recorded, node.diagnosis)
        full = run(node, "backup", path)["written"]
        assert run(node, "backup", path)["written"] == 0
        expunge(jane, "INBOX", ",".join(map(str, range(50, 4500, 300))))
        ok(jane.uid("STORE", "77,1777,4400", "+FLAGS", "(Later)"))
        append_all(jane, "INBOX", [noise(-n, 1000) for n in range(1, 28)])
        assert run(node, "backup", path)["written"] < full * 0.02
        expunge(jane, "INBOX", "1100:1900")
        for number in range(11):  # short lists of rows are joined
            append(jane, "INBOX", 5000 + number)
            run(node, "backup", path)
        run(node, "backup", "prune", path, "--keep", "1", "--compact")
        assert restored(path) == site.everything(node)


def read_pack(pack):
    """{hash: bytes}, by docs/design/backup.md alone."""
    data = pack.read_bytes()
    assert hashlib.sha256(data).hexdigest() == pack.stem
    content = subprocess.run(["zstd", "-dc"], input=data, capture_output=True,
                             check=True).stdout
    _, count, length, _, magic = struct.unpack("<IIQQ8s", data[-32:])
    assert (length, magic) == (len(content), b"MurderP1")
    return {name.hex(): content[offset:offset + size] for name, offset, size
            in struct.iter_unpack("<32sQQ", data[-32 - 48 * count:-32])}


@test
def the_format_is_as_documented():
    with site.directory() as path, murder.Node() as node:
        site.fill(node)
        name = run(node, "backup", path)["snapshot"]
        assert (path / "format").read_text() == "Murder backup, format 1\n"
        assert not any(one.stat().st_mode & 0o077
                       for one in (path, *path.rglob("*")))
        blobs = read_pack(packs(path)[0]) | read_pack(packs(path)[1])
        summary = json.loads((path / f"snapshots/{name}.json").read_text())
    assert all(hashlib.sha256(blob).hexdigest() == key
               for key, blob in blobs.items())
    trees = json.loads(blobs[summary["root"]])["trees"]
    inbox = json.loads(blobs[trees["user.jane"]["blob"]])["mailboxes"][0]
    assert (inbox["name"], inbox["folder"]) == ("user.jane", "INBOX")
    assert json.loads(blobs[inbox["mail"]["pages"][0]]) == {
        "uids": "1:4,6:7",
        "flags": [["\\Answered", "3,7"], ["\\Flagged", "3,7"],
                  ["\\Deleted", "7"], ["\\Draft", "4"], ["$Label1", "3,7"]],
        "seen": [[trees["user.jane"]["id"], "2,6"],
                 [trees["user.john"]["id"], "3:4"]]}
    uid, body, *rest = json.loads(blobs[inbox["mail"]["rows"][0]["blob"]])[0]
    assert (uid, blobs[body]) == (1, message(0))
    assert rest == [len(message(0)), 1795523400, 330]


# ---- into a live cluster ----

@test
def a_user_and_a_mailbox_are_restored_into_a_live_cluster():
    with site.directory() as path, murder.Node() as node:
        site.fill(node)
        before = site.everything(node)
        first = run(node, "backup", path)["snapshot"]
        jane = node.imap("jane")
        ok(jane.unsubscribe("Caf&AOk-"))
        ok(jane.delete("Caf&AOk-"))
        ok(jane.delete("v1.2"))
        run(node, "backup", path)
        assert "--at" in fails(node, "restore", path, "--user", "jane",
                               "--mailbox", "Café")
        run(node, "restore", path, "--user", "Jane", "--mailbox", "Café",
            "--at", first)
        assert "v1.2" not in site.mail(jane)
        run(node, "restore", path, "--user", "jane", "--at", first)
        assert site.everything(node) == before

        node.ctl("mailbox", "delete", "shared.news")
        run(node, "restore", path, "--mailbox", "shared.news",
            "--with-credentials")
        assert site.everything(node) == before

        node.ctl("user", "remove", "jane")
        assert "does not exist" in fails(node, "restore", path, "--user",
                                         "jane", "--mailbox", "inbox")
        result = run(node, "restore", path, "--user", "jane", "--at", first,
                     "--with-credentials")
        after = site.everything(node)
        # Invariant 8: two folders had their name and UIDVALIDITY twice before.
        assert result["new_uidvalidity"] == 2, result
        for folder in ("Caf&AOk-", "v1.2"):
            old, new = (one["jane"]["mail"].pop(folder)
                        for one in (before, after))
            assert new[0] != old[0] and new[1] == old[1]
        assert after == before
        node.verify()


@test
def a_mailbox_in_use_gets_only_what_it_lacks():
    with site.directory() as path, murder.Node() as node:
        site.fill(node)
        jane, john = node.imap("jane"), node.imap("john")
        append(jane, "INBOX", 0)  # twice the same
        run(node, "backup", path)
        before = account.folder(john, site.JANES).messages
        expunge(jane, "INBOX", "1,3")
        append(jane, "INBOX", 50)
        ok(jane.uid("STORE", "2", "FLAGS", "(Newer)"))
        node.ctl("user", "passwd", "jane", stdin="changed\n")
        result = run(node, "restore", path, "--user", "jane")
        assert (result["messages"], result["new_uids"]) == (2, 2), result
        after = account.folder(john, site.JANES).messages
        assert sorted(after) == [2, 4, 6, 7, 9, 10, 11, 12]
        assert (after[11], after[12]) == (before[3], before[9])
        assert after[2].flags == {"Newer"}
        node.imap().login("jane", "changed")
        assert run(node, "restore", path, "--merge")["messages"] == 0
        assert "has users" in fails(node, "restore", path)
        node.verify()


@test
def a_refused_user_does_not_keep_the_others_away():
    with site.directory() as path, murder.Node() as old, murder.Node() as new:
        site.fill(old)
        run(old, "backup", path)
        new.user("Jane")
        text = fails(new, "restore", path, "--merge")
        result, errors = text.split("\n", 1)
        assert json.loads(result).get("refused"), text
        assert re.search('cannot restore the user "jane": already', errors)
        assert len(texts(new.imap("john"), site.NEWS)) == 2
        new.ctl("user", "remove", "Jane")
        run(new, "restore", path, "--merge")
        assert site.everything(new) == site.everything(old)


@test
def a_renamed_user_gets_the_mail_and_not_the_heir_of_the_name():
    with site.directory() as path, murder.Node() as node:
        site.fill(node)
        run(node, "backup", path)
        node.ctl("user", "rename", "jane", "j.doe")
        node.ctl("user", "passwd", "j.doe",
                 stdin=murder.PASSWORD % "j.doe" + "\n")
        before = site.everything(node, ("j.doe", "john"))
        assert run(node, "restore", path, "--merge")["users"] == 0
        node.user("jane")
        doe = node.imap("j.doe")
        for folder in ("v1.2", "Work/2026"):
            ok(doe.unsubscribe(folder))
            ok(doe.delete(folder))
        assert run(node, "restore", path, "--user", "jane", "--mailbox",
                   "v1.2")["mailboxes"] == 1
        assert run(node, "restore", path, "--user", "jane")["mailboxes"] == 1
        assert site.everything(node, ("j.doe", "john")) == before
        assert set(site.mail(node.imap("jane"), "Shared")) == {"INBOX"}
        assert not texts(node.imap("jane"), "INBOX")
        node.verify()


# ---- changes during a backup ----

@needs_faults
def a_message_that_keeps_ahead_of_the_backup_is_caught():
    for mailboxes in (0, 32):
        keep_ahead(MURDER_TUNE=f"backup_ahead={mailboxes}")


def keep_ahead(**env):
    """jane's INBOX is read first, then her Zoo, then john's INBOX."""
    with site.directory() as path, \
            murder.Node(settings="mail_groups = 2;") as node:
        assert node.user("jane") != node.user("john")
        jane, john = node.imap("jane"), node.imap("john")
        ok(jane.create("Zoo"))
        for folder in ("INBOX", "Zoo"):
            ok(jane.setacl(folder, "john", "lrswite"))
        append(john, "INBOX", 1)
        append(jane, "Zoo", 2)
        with site.paused(node, "backup_mailbox_read:1", "backup", path,
                         **env) as job:
            for client, source, target in ((john, "INBOX", site.JANES),
                                           (jane, "Zoo", "INBOX")):
                ok(client.select(source))
                ok(client.uid("MOVE", "1", '"%s"' % target))
            ok(jane.delete("Zoo"))
            assert "another backup" in fails(node, "backup", path)
            assert "is using" in fails(node, "backup", "prune", path,
                                       "--keep", "1")
            node.ctl("user", "move", "john", "1")
        assert site.finish(job)["settled"]
        kept = restored(path)["jane"]["mail"]["INBOX"][1]
        assert sorted(one.text for one in kept.values()) == [
            message(1), message(2)]


@needs_faults
def without_cuts_only_a_move_between_passes_leaves_a_doubt():
    """jane's INBOX is read first. A message then passes through it."""
    with site.directory() as path, \
            murder.Node(settings="mail_groups = 2;") as node:
        site.fill(node)
        jane, john = node.imap("jane"), node.imap("john")
        append(john, "INBOX", 1)
        for uid, move in enumerate((None, (jane, "Work", "INBOX"),
                                    (john, "INBOX", site.JANES)), 9):
            with site.paused(
                    node, "backup_mailbox_read:1", "backup", path,
                    MURDER_TUNE="backup_passes=2,backup_cuts=0") as job:
                if move:
                    client, source, target = move
                    ok(client.select(source))
                    ok(client.uid("MOVE", "1", '"%s"' % target))
                else:
                    append(jane, "INBOX", 2)
                expunge(jane, "INBOX", str(uid))
            summary = json.loads(job.communicate()[0])
            assert summary["settled"] == (job.returncode == 0) == (not move)


@needs_faults
def a_snapshot_that_may_be_incomplete_does_not_count():
    """With one pass, nothing confirms that no message was missed."""
    def age_is_known():
        return "last_backup_ms" in node.ctl("status")

    with site.directory() as path, murder.Node() as node:
        site.fill(node)
        hasty = {"MURDER_TUNE": "backup_passes=1"}
        assert "may be incomplete" in fails(node, "backup", path, **hasty)
        assert not age_is_known()
        complete = run(node, "backup", path)["snapshot"]
        assert age_is_known()
        for _ in range(2):
            fails(node, "backup", path, **hasty)
        assert run(node, "backup", "prune", path, "--keep", "1")["kept"] == 2
        first, last = node.ctl_text("backup", "list", str(path)).splitlines()
        assert complete in first and "may be incomplete" in last
        run(node, "backup", "verify", path)
        assert restored(path, "--at", complete) == site.everything(node)
        assert "is restored, but" in fails(node, "restore", path, "--user",
                                           "jane")


@needs_faults
def a_user_may_move_or_be_renamed_during_a_backup():
    with site.directory() as path, \
            murder.Node(settings="mail_groups = 3;") as node:
        site.fill(node)
        with site.paused(node, "backup_mailbox_read:1", "backup", path,
                         MURDER_TUNE="backup_ahead=1") as job:
            node.ctl("user", "move", "jane", "3")
            node.ctl("user", "rename", "john", "adam")
            node.ctl("user", "passwd", "adam", stdin=murder.PASSWORD % "adam")
        site.finish(job)
        users = ("jane", "adam")
        assert restored(path, users=users) == site.everything(node, users)


@test
def reused_uids_are_noticed():
    """The node is started again from an older copy of its disk."""
    with site.directory() as path, murder.Node() as node:
        node.user("jane")
        node.stop()
        shutil.copytree(node.data, path.parent / "copy")
        for number in (1, 2):
            node.start(init=False)
            node.await_port(node.imap_port)
            append(node.imap("jane"), "INBOX", number)
            run(node, "backup", path)
            node.stop()
            node.roll_back(path.parent / "copy")
        inbox = restored(path, users=["jane"])["jane"]["mail"]["INBOX"][1]
        assert inbox[1].text == message(2)


def churn(node, user, stop, acknowledged):
    """Appends, and moves each message on, also to the other user."""
    client = node.imap(user)
    places = ["INBOX", "Work", '"Other Users/%s"' % (
        "john" if user == "jane" else "jane")]
    ok(client.select("Zoo"))
    number = 1000 if user == "jane" else 100000
    while not stop.is_set():
        number += 1
        answer = ok(client.append("Zoo", None, None, message(number)))[0]
        acknowledged.append(message(number))
        ok(client.noop())
        uid = re.search(rb"APPENDUID \d+ (\d+)", answer)[1].decode()
        ok(client.uid("MOVE", uid, places[number % 3]))


@test
def a_busy_cluster_is_backed_up_at_a_frontend_and_restored_into_another():
    with site.directory() as path:
        with cluster.Cluster(3, settings="mail_groups = 1;") as nodes:
            front = nodes.add_frontend()
            nodes.settle()
            site.fill(nodes[0])
            ok(nodes[0].imap("john").setacl("INBOX", "jane", "lri"))
            for user, folder in ("jane", "Zoo"), ("john", "Zoo"), \
                    ("john", "Work"):
                ok(nodes[0].imap(user).create(folder))
            append_all(nodes[0].imap("jane"), "Sent", [noise(9, 5 << 20)])
            before = site.everything(nodes[0])
            stop, acknowledged = threading.Event(), []
            with concurrent.futures.ThreadPoolExecutor() as pool:
                jobs = [pool.submit(churn, nodes[n], user, stop, acknowledged)
                        for n, user in enumerate(before)]
                try:
                    for count in (10, 30):
                        until(lambda count=count: len(acknowledged) >= count
                              or any(job.done() for job in jobs), "no writes")
                        wanted = set(acknowledged)
                        run(front, "backup", path)
                finally:
                    stop.set()
                for job in jobs:
                    job.result()
            nodes[2].kill()
            run(front, "export", "--user", "jane", path.parent / "export")
        with cluster.Cluster(3) as nodes:
            front = nodes.add_frontend()
            nodes.settle()
            run(front, "restore", path)
            after = site.everything(nodes[2])
            for node in nodes:
                node.verify()
    found = set()
    for user in before:
        for name, (uidvalidity, messages) in before[user]["mail"].items():
            assert after[user]["mail"][name][0] == uidvalidity
            assert all(after[user]["mail"][name][1][uid] == one
                       for uid, one in messages.items())
        found |= {one.text for _, messages in after[user]["mail"].values()
                  for one in messages.values()}
    assert wanted <= found


# ---- interruptions ----

@needs_faults
def an_interrupted_backup_is_continued():
    with site.directory() as path, murder.Node() as node:
        site.fill(node)
        append_all(node.imap("jane"), "INBOX", [noise(7, 800000)])
        fails(node, "backup", path, status=site.CRASHED,
              MURDER_CRASH_AT="backup_pack_sealed:2", **SMALL_PACKS)
        for words in (("restore", path, "--merge"), ("backup", "verify", path)):
            assert "no backup into it has finished" in fails(node, *words)
        assert run(node, "backup", path)["written"] < 100000
        assert not list(path.rglob("*.partial"))
        assert restored(path) == site.everything(node)


@test
def a_failed_write_is_reported_and_leaves_nothing_behind():
    with site.directory() as path, murder.Node() as node:
        site.fill(node)
        run(node, "backup", path)
        append_all(node.imap("jane"), "INBOX", [noise(7, 2000000)])
        for words in (("backup", path),
                      ("export", "--user", "jane", path.parent / "a"),
                      ("export", "--user", "jane", "--format", "mbox",
                       path.parent / "b")):
            done = subprocess.run(
                ["prlimit", "--fsize=700000",
                 os.path.join(murder.BUILD, "murderctl"), "--data", node.data,
                 *words],
                capture_output=True, text=True, restore_signals=False)
            assert done.returncode == 1 and "too large" in done.stderr, done
        assert not list(path.rglob("*.partial"))
        assert len(run(node, "backup", "verify", path)["intact"]) == 1


@needs_faults
def an_interrupted_restore_is_continued_and_defers_new_mail():
    with site.directory() as path, murder.Node() as old, murder.Node() as new:
        site.fill(old)
        run(old, "backup", path)
        before = site.everything(old)
        assert "another cluster" in fails(new, "backup", path)
        with site.paused(new, "restore_message_sent:5", "restore", path) as job:
            assert "another restore" in fails(new, "restore", path)
            with new.lmtp() as lmtp:
                answer = lmtp.deliver("a@example.org", ["jane"], message(60))
            assert answer["jane"][0] == 451, answer
            new.kill()
        assert job.wait() == 3 and "run it again" in job.communicate()[1]
        new.start(init=False).await_port(new.imap_port)
        assert "has not finished" in fails(new, "backup", path)
        fails(new, "restore", path, status=site.CRASHED,
              MURDER_CRASH_AT="restore_message_sent:9")
        run(new, "restore", path)
        assert site.everything(new) == before
        new.verify()


# ---- prune ----

@needs_faults
def prune_frees_what_only_old_snapshots_need():
    with site.directory() as path, murder.Node() as node:
        site.fill(node)
        jane = node.imap("jane")
        append_all(jane, "Sent", [noise(1, 400000), noise(2, 400000)])
        run(node, "backup", path)
        expunge(jane, "Sent", "1")
        kept = run(node, "backup", path)["snapshot"]
        assert not run(node, "backup", "prune", path, "--keep-within",
                       "1d")["dropped"]
        files = packs(path)
        size = files[0].stat().st_size
        assert run(node, "backup", "prune", path, "--keep", "1",
                   "--dry-run")["freed"] > size / 5
        assert packs(path) == files
        for point in ("backup_pack_sealed:1", "prune_inventory_written:1"):
            fails(node, "backup", "prune", path, "--keep", "1",
                  status=site.CRASHED, MURDER_CRASH_AT=point)
            assert run(node, "backup", "verify", path)["ok"]
        run(node, "backup", "prune", path, "--keep", "1")
        assert run(node, "backup", "verify", path)["intact"] == [kept]
        assert sum(one.stat().st_size for one in packs(path)) < size * 0.6
        assert restored(path) == site.everything(node)


# ---- damage and mistakes ----

def flip(path, share):
    content = bytearray(path.read_bytes())
    content[int(len(content) * share)] ^= 0x10
    path.write_bytes(content)


@test
def damage_is_named_before_anything_is_changed():
    damages = {
        "a body": lambda path: flip(packs(path)[0], 0.5),
        "a document": lambda path: flip(packs(path)[-1], 0.2),
        "an index": lambda path: flip(packs(path)[0], 0.9999),
        "a short pack": lambda path: os.truncate(packs(path)[0], 1000),
        "no pack": lambda path: packs(path)[0].unlink(),
        "a snapshot": lambda path: flip(max(path.glob("snapshots/*")), 0.2),
        "no snapshot": lambda path: max(path.glob("snapshots/*")).unlink(),
    }
    with site.directory() as good, murder.Node() as old, murder.Node() as new:
        site.fill(old)
        append_all(old.imap("jane"), "Sent", [noise(1, 900000)])
        run(old, "backup", good)
        for name, damage in damages.items():
            path = shutil.copytree(good, good.parent / name)
            shutil.rmtree(path / "spare")
            damage(path)
            assert re.search("is (damaged|missing)|missing or damaged",
                             fails(new, "backup", "verify", path)), name
            assert "nothing was changed" in fails(new, "restore", path), name
            assert new.ctl("user", "list")["users"] == []
        assert "user.jane.Sent is damaged" in fails(
            new, "restore", good.parent / "a body", "--skip-damaged")
        jane = new.imap("jane")
        assert not texts(jane, "Sent") and texts(jane, "Work")

        path = good.parent / "no pack"
        assert "nothing was deleted" in fails(old, "backup", "prune", path,
                                              "--keep", "1")
        run(old, "backup", path)  # stores the bodies again
        assert len(run(old, "backup", "verify", path)["intact"]) == 2


@test
def a_copy_that_was_made_during_a_backup_is_not_built_on():
    with site.directory() as path, murder.Node() as node:
        node.user("jane")
        run(node, "backup", path)
        inventory = (path / "inventory.json").read_bytes()
        append_all(node.imap("jane"), "INBOX", [noise(1, 90000)])
        run(node, "backup", path)
        (path / "inventory.json").write_bytes(inventory)
        packs(path)[0].unlink()
        run(node, "backup", path)
        assert run(node, "backup", "verify", path)["ok"]


@test
def of_two_copies_of_a_body_the_intact_one_is_kept():
    with site.directory() as path, murder.Node() as node:
        node.user("jane")
        jane = node.imap("jane")
        append_all(jane, "INBOX", [noise(1, 90000), noise(2, 90000)])
        run(node, "backup", path)
        mirror = shutil.copytree(path, path.parent / "mirror")
        expunge(jane, "INBOX", "2")
        run(node, "backup", path)
        run(node, "backup", "prune", path, "--keep", "1")
        # like rsync without --delete
        shutil.copytree(path, mirror, dirs_exist_ok=True)
        for number in (0, 1):
            copy = shutil.copytree(mirror, path.parent / str(number))
            flip(packs(copy)[number], 0.2)
            run(node, "backup", "prune", copy, "--keep", "1")
            assert run(node, "backup", "verify", copy)["ok"]


@test
def an_export_names_what_it_leaves_out():
    with site.directory() as path, murder.Node() as node:
        node.user("jane")
        for folder in ("a/b", "a.mbox", "Bad"):
            ok(node.imap("jane").create(folder))
        assert run(node, "export", "--user", "jane", "--format", "mbox",
                   path)["mailboxes"] == 5
        node.ctl("mailbox", "quarantine", "user.jane.Bad")
        assert "user.jane.Bad was left out" in fails(
            node, "export", "--user", "jane", path.parent / "second")


@test
def an_export_has_the_scripts_and_names_the_rest():
    with site.directory() as path, murder.Node() as node:
        node.user("jane")
        jane = node.imap("jane")
        node.ctl("sieve", "put", "jane", "old", "-", stdin="discard;")
        node.ctl("sieve", "put", "jane", "main", "-", "--activate",
                 stdin="keep;")
        node.ctl("sieve", "attach", "jane", "before", "-", stdin="stop;")
        node.ctl("calendar", "create", "jane", "Work")
        node.ctl("app-password", "add", "jane", "phone")
        ok(jane.create("sieve"))
        ok(jane.setacl("sieve", "anyone", "lr"))
        for kind in "maildir", "mbox":
            done = run(node, "export", "--user", "jane", "--format", kind,
                       path.parent / kind)
            rest = "; ".join(done["not_exported"])
            for words in ('script "before"', "calendars", '"phone"',
                          'of others in "sieve"'):
                assert words in rest, rest
            assert done["scripts"] == 2 and "INBOX" not in rest, done
            node.user(kind)
            run(node, "import", "--user", kind, path.parent / kind)
            assert account.folders(node.imap(kind), ("Other",)).keys() == (
                account.folders(jane).keys())
            run(node, "sieve", "import", kind, path.parent / kind)
            assert node.ctl("sieve", "list", kind)["scripts"] == node.ctl(
                "sieve", "list", "jane")["scripts"]
        keywords = "(%s)" % " ".join(f"k{n}" for n in range(27))
        ok(jane.append("INBOX", keywords, None, murder.message(1)))
        assert "more than 26 keywords" in fails(
            node, "export", "--user", "jane", path)


@test
def an_unreadable_message_is_reported_and_the_rest_is_saved():
    with site.directory() as path, murder.Node() as node:
        site.fill(node)
        append_all(node.imap("jane"), "Sent", [noise(1, 900000)])
        node.stop()
        flip(max(pathlib.Path(node.data).glob("bodies/**/*.seg"),
                 key=lambda one: one.stat().st_size), 0.5)
        node.start(init=False).await_port(node.imap_port)
        for _ in range(2):
            text = fails(node, "backup", path)
            assert "user.jane.Sent: no node could read" in text
            assert json.loads(text.splitlines()[0])["messages"] == 13
        assert "Sent: no node could read" in fails(
            node, "export", "--user", "jane", path.parent / "export")


@test
def mistakes_are_explained():
    with site.directory() as path, murder.Node() as node:
        node.user("jane")
        run(node, "backup", path)
        for words, status, text in (
                (("backup", path.parent), 1, "neither empty nor a backup"),
                (("backup", path / "a/b"), 1, "No such file"),
                (("backup", path / "format"), 1, "Not a directory"),
                (("backup", "verify", path.parent), 1, "not a backup"),
                (("backup", "prune", path), 2, "say what to keep"),
                (("backup", "prune", path, "--keep", "0"), 2, "at least 1"),
                (("backup", "prune", path, "--keep-within", "6m"), 2, "months"),
                (("restore", path, "--at", "2026-02-30"), 2, "give a time"),
                (("restore", path, "--at", "2d"), 1, "has no snapshot"),
                (("restore", path, "--at", "2001-01-01 10:00+0100"), 1,
                 "has no snapshot"),
                (("backup", path, "--dry-run"), 2, "nothing was done"),
                (("restore", path, "--dry-run"), 1, "the cluster has users"),
                (("restore", path, "--user", "jim"), 1, 'no user "jim"'),
                (("restore", path, "--mailbox", "INBOX"), 1, "add --user"),
                (("export", "--user", "jim", path), 1, "no user"),
                (("export", "--user", "jane", path), 1, "not an empty"),
                (("export", "--user", "jane", "-f", "tar", path), 2, "mbox")):
            assert text in fails(node, *words, status=status), words
        run(node, "restore", path, "--user", "jane", "--at",
            time.strftime("%Y-%m-%d"))
        (path / "format").write_text("Murder backup, format 3\n")
        max(path.glob("snapshots/*")).write_text('{"root": "", "format": 3}')
        assert "use a newer one" in fails(node, "backup", path)


test.run()
