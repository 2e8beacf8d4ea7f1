#!/usr/bin/env python3
"""A backup costs by what has changed, and a restore by what is restored."""

import collections
import contextlib
import itertools
import json
import pathlib
import random
import subprocess
import threading

import backup_site as site
import damage
import murder
from backup_site import JANES, append, expunge, fails, relay, run
from murder import ok
from polling import until

test = murder.Tests()
needs_faults = test if murder.has_faults() else (lambda function: function)

NO_TREE_CHANGED = {"MURDER_CRASH_AT": "backup_tree_changed:1"}
TWO_PASSES = {"MURDER_TUNE": "backup_passes=2"}
LARGE = {"MURDER_TUNE": "backup_lookup=1,backup_heap=0,pack_bytes=1"}


@contextlib.contextmanager
def filled(**options):
    with site.directory() as path, \
            murder.Node(settings="mail_groups = 2;", **options) as node:
        site.fill(node)
        until(lambda: all(node.ctl("user", "show", user)["last_login"]
                          for user in ("jane", "john")), node.diagnosis)
        yield node, path


def root(node, path, **env):
    """Takes a backup, and returns the hash of all that the snapshot has."""
    name = run(node, "backup", path, **env)["snapshot"]
    return json.loads((path / f"snapshots/{name}.json").read_text())["root"]


def fresh_root(node):
    """The same, with nothing to build on and nothing read ahead."""
    with site.directory() as path:
        return root(node, path, MURDER_TUNE="backup_ahead=0")


def assert_restores(node, path, users=("jane", "john")):
    with murder.Node() as new:
        run(new, "restore", path)
        assert site.everything(new, users) == site.everything(node, users)


@needs_faults
def only_changed_trees_are_read():
    with filled() as (node, path):
        jane, john = node.imap("jane"), node.imap("john")
        ok(jane.select("INBOX"))
        ok(john.select(f'"{JANES}"'))

        def annotate(client, folder, entry):
            ok(client.xatom("SETMETADATA", f'"{folder}"', f'({entry} "x")'))

        last = root(node, path)
        for number, change in enumerate((
                lambda: ok(john.uid("STORE", "1", "+FLAGS", r"(\Seen)")),
                lambda: ok(john.uid("FETCH", "2", "BODY[]")),
                lambda: ok(jane.uid("STORE", "2", "-FLAGS", r"(\Seen)")),
                lambda: ok(jane.uid("STORE", "2", "+FLAGS", "(Later)")),
                lambda: annotate(jane, "Work", "/shared/comment"),
                lambda: annotate(john, JANES, "/private/comment"),
                lambda: annotate(john, "", "/private/comment"),
                lambda: ok(jane.setacl("Work", "john", "lr")),
                lambda: ok(jane.unsubscribe("Empty")),
                lambda: ok(jane.rename("Empty", r'"a \"}] \\"')),
                lambda: node.ctl("mailbox", "create", 'é "x'),
                lambda: node.ctl("sieve", "put", "jane", "a", "-",
                                 stdin="keep;"),
                lambda: node.ctl("sieve", "put", "jane", "a", "-",
                                 stdin="stop;"),
                lambda: node.ctl("alias", "add", "info", "john"),
                lambda: append(jane, "Sent", 50),
                lambda: expunge(jane, "v1.2", "1"),
                lambda: run(node, "restore", path, "--user", "jane", "--at",
                            min(path.glob("snapshots/*")).stem),
                lambda: node.ctl("user", "move", "jane", "2"))):
            assert root(node, path, **NO_TREE_CHANGED) == last, number
            change()
            before, last = last, root(node, path)
            assert before != last == fresh_root(node), number
        assert run(node, "backup", "verify", path)["ok"]


@needs_faults
def damaged_documents_of_unchanged_users_are_stored_again():
    """Each blob has a pack: the root, records, trees, pages and rows."""
    with filled() as (node, path):
        run(node, "backup", path, **LARGE)
        unpacked = {pack: subprocess.check_output(["zstd", "-dc", pack])
                    for pack in sorted(path.glob("packs/*"))}
        inventory = path / "inventory.json"
        for older, word in itertools.product((False, True), (
                b'"trees"', b'"setting"', b'"mailboxes"', b'"uids"', b'[[1,"')):
            damage.change(next(pack for pack, text in unpacked.items()
                        if word in text), 20, b"rotten")
            if older:  # an earlier release has written the inventory
                inventory.write_text(
                    inventory.read_text().replace("documents", "other"))
            run(node, "backup", path, **LARGE)
            assert run(node, "backup", "verify", path)["ok"], word
        assert set(json.loads(inventory.read_text())["documents"]) == {
            pack.name for pack, text in unpacked.items() if text[0] in b"{["}
        assert_restores(node, path)


@needs_faults
def groups_are_read_in_parallel_and_failed_reads_are_repeated():
    """The first two requests of each kind must meet, and then both fail."""
    meetings = {what: threading.Barrier(2, timeout=60)
                for what in ("status", "state", "rows", "bodies")}
    tickets = {what: iter((True, True)) for what in meetings}

    def intercept(args):
        what = args.get("what")
        if what not in meetings or not next(tickets[what], False):
            return None
        meetings[what].wait()
        return b'{"ok":false,"error":"UNAVAILABLE","text":"no leader"}\n'

    with filled() as (node, path), relay(node, intercept) as front:
        append(node.imap("john"), "INBOX", 60)
        append(node.imap("jane"), "Sent", 61)
        assert root(front, path) == fresh_root(node)
        assert not any(one.broken for one in meetings.values())
        assert run(node, "backup", "verify", path)["ok"]


@needs_faults
def a_rename_in_the_first_pass_needs_no_further_one():
    reads = collections.Counter()
    with filled() as (node, path), \
            relay(node, lambda args: reads.update([args.get("what")])) as front:
        run(node, "backup", path)
        node.ctl("user", "rename", "jane", "ann")
        with site.paused(front, "backup_mailbox_read:1", "backup", path,
                         **TWO_PASSES) as job:
            for old, new in ("john", "jane"), ("ann", "zoe"):
                node.ctl("user", "rename", old, new)
                node.ctl("user", "passwd", new, stdin=murder.PASSWORD % new)
        assert site.finish(job)["users"] == 2
        assert reads["state"] == reads["rows"] == 0, reads
        assert_restores(node, path, ("jane", "zoe"))


@needs_faults
def a_late_seal_needs_no_further_pass():
    """The group refuses more cuts than are tried without a pause."""
    text = b'{"refused":"changed"}'
    head = b'{"ok":true,"result":{"size":%d}}\n' % len(text)
    refusals = [head + text] * 53

    def intercept(args):
        return args.get("what") == "cut" and refusals and refusals.pop()

    with filled() as (node, path), relay(node, intercept) as front:
        with site.paused(front, "backup_pass_begun:2", "backup", path,
                         **TWO_PASSES) as job:
            ok(node.imap("jane").delete("v1.2"))
        assert site.finish(job)["messages"] == 12 and not refusals


def packs_opened(node, path):
    """By the restore of jane's message in v1.2."""
    expunge(node.imap("jane"), "v1.2", "1:*")
    with site.paused(node, "restore_message_sent:1", "restore", path, "--user",
                     "jane") as job:
        files = {fd.readlink()
                 for fd in pathlib.Path(f"/proc/{job.pid}/fd").iterdir()}
    assert site.finish(job)["messages"] == 1
    return {file.name for file in files if file.suffix == ".pack"}


@needs_faults
def restoring_a_user_opens_only_that_users_packs():
    with filled() as (node, path):
        lookup = path / "lookup"
        run(node, "backup", path, **LARGE)
        outdated = lookup.read_bytes()
        ok(node.imap("john").append("INBOX", None, None,
                                    murder.noise(1, 300000)))
        fails(node, "backup", path, status=site.CRASHED,
              MURDER_CRASH_AT="backup_lookup_written:1", **LARGE)
        run(node, "backup", path, **LARGE)
        assert not list(path.rglob("*.partial"))
        johns = max(path.glob("packs/*"), key=lambda one: one.stat().st_size)
        assert johns.name not in packs_opened(node, path)
        run(node, "backup", "prune", path, "--keep", "1", "--compact", **LARGE)
        assert johns.name not in packs_opened(node, path)
        good = lookup.read_bytes()
        for content in (outdated, b"", good[:100], good[:8] + b"\xff" * 99,
                        good[:16] + random.Random(1).randbytes(len(good))):
            lookup.write_bytes(content)
            assert johns.name in packs_opened(node, path)
        for folder in (path.parent, path / "missing"):
            assert run(node, "backup", "verify", path, TMPDIR=str(folder),
                       **LARGE)["ok"]


test.run()
