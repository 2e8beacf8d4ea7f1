#!/usr/bin/env python3
"""Encrypted backups, and `restore` with --dry-run and --to."""

import hashlib
import json
import shutil

import account
import backup_site as site
import murder
from backup_site import fails, run
from murder import ok

test = murder.Tests()

FEW = "mail_groups = 1;"


def key_option(path, digits="1f"):
    file = path.with_name("key" + digits)
    file.write_text(digits * 32 + "\n")
    return "--key-file", file


def files_of(path):
    return {file: file.read_bytes() for file in path.rglob("*")
            if file.is_file()}


def needs_its_key(node, path):
    before = files_of(path)
    for words in (("backup",), ("backup", "verify"), ("restore",),
                  ("backup", "prune", "--keep", "1")):
        assert "is encrypted" in fails(node, *words, path)
    for digits, text in (("2e", "another key"), ("xy", "is not a key")):
        assert text in fails(node, "backup", path, *key_option(path, digits))
    assert files_of(path) == before


def notices_changes(node, path, key):
    """Bodies can always be stored again. Documents change on their own, as when
    the node records the last logins."""
    inventory = json.loads((path / "inventory.json").read_text())
    bodies, = set(inventory["packs"]) - set(inventory["documents"])
    pack = path / "packs" / bodies
    pack.write_bytes(b"xxxx" + pack.read_bytes()[4:])
    assert "is damaged" in fails(node, "backup", "verify", path, *key)
    run(node, "backup", path, *key)
    assert run(node, "backup", "verify", path, *key)["ok"]
    first, *_, last = sorted(path.glob("snapshots/*"))
    shutil.copy(last, first)
    assert run(node, "backup", "list", path, *key)["snapshots"][0]["damaged"]


@test
def an_encrypted_backup_hides_the_mail_and_brings_it_back():
    with site.directory() as path:
        key, plain = key_option(path), path.with_name("plain")
        with murder.Node(settings=FEW) as old:
            site.fill(old)
            run(old, "backup", plain)
            assert "not encrypted" in fails(old, "backup", plain, *key)
            run(old, "backup", path, *key)
            for sign in (hashlib.sha256(murder.message(0)).digest(), b'"root"',
                         b"\x28\xb5\x2f\xfd"):  # starts a Zstandard frame
                assert sign in b"".join(files_of(plain).values()), sign
                assert sign not in b"".join(files_of(path).values()), sign
            needs_its_key(old, path)
            notices_changes(old, path, key)
            site.expunge(old.imap("jane"), "INBOX", "2")
            run(old, "backup", path, *key)
            assert run(old, "backup", "prune", path, "--keep", 1, "--compact",
                       *key)["freed"]
            run(old, "repair", "--from", path, *key)
            before = site.everything(old)
        with murder.Node(settings=FEW) as new:
            plan = run(new, "restore", path, "--dry-run", *key)
            assert new.ctl("user", "list")["users"] == []
            assert run(new, "restore", path, *key).items() < plan.items()
            assert site.everything(new) == before


@test
def a_tree_is_restored_whose_top_is_no_mailbox():
    with site.directory() as path, murder.Node(settings=FEW) as node:
        node.user("jane")
        jane = node.imap("jane")
        for number, name in enumerate(("v1.2/a", "v1.2/b/c", "v1.23")):
            ok(jane.create(name))
            site.append(jane, name, number)
        ok(jane.delete("v1.2"))
        run(node, "backup", path)
        tree = "restore", path, "--subfolders", "--mailbox"
        for absent in "v1", "user":
            assert "no mailbox" in fails(node, *tree, absent, "--user", "jane")
        ok(jane.delete("v1.23"))
        for top in ("v1.2", "--user", "jane"), ("user.jane.v1^2",):
            ok(jane.delete("v1.2/b/c"))
            assert run(node, *tree, *top)["messages"] == 1
        assert run(node, *tree, "v1.2", "--user", "jane", "--to", "Copy"
                   )["messages"] == 2
        assert ok(jane.select("Copy/b/c")) == [b"1"]


@test
def a_restore_is_previewed_and_goes_to_another_folder():
    with site.directory() as path, murder.Node(settings=FEW) as node:
        site.fill(node)
        run(node, "backup", path)
        jane, restore = node.imap("jane"), ("restore", path, "--user", "jane")
        site.expunge(jane, "INBOX", "1:2")
        ok(jane.delete("v1.2"))
        before = site.everything(node)
        text = node.ctl_text(*map(str, restore), "--dry-run")
        assert "would add 2 messages to user.jane\n" in text, text
        assert "would create user.jane.v1^2 with 1 message\n" in text, text
        plan = run(node, *restore, "--to", "Old.1", "--dry-run")
        assert "restore.records" not in node.log_text()
        for bad in ("Other Users/john/x", site.NEWS, "a\tb", "", "INBOX"):
            assert "nothing was changed" in fails(node, *restore, "--to", bad)
        assert site.everything(node) == before

        assert run(node, *restore, "--to", "Old.1").items() < plan.items()
        assert run(node, *restore, "--to", "Old.1")["messages"] == 0
        after = site.everything(node)
        mail = after["jane"]["mail"]
        assert after["john"] == before["john"]
        assert all(mail[name] == was
                   for name, was in before["jane"]["mail"].items())
        assert len(mail["Old.1/INBOX"][1]) == 6
        assert mail["Old.1/Work/2026"][1] == mail["Work/2026"][1]
        assert "Old.1/v1.2" in after["jane"]["subscribed"]

        tree = (*restore, "--mailbox", "Work", "--subfolders")
        ok(jane.delete("Work/2026"))
        assert run(node, *tree[:-1])["messages"] == 0
        run(node, *tree)
        run(node, *tree, "--to", "Copy")
        now = site.everything(node)["jane"]["mail"]
        for name in "Copy/2026", "Work/2026":
            assert now[name][1] == mail["Work/2026"][1]
        assert "Copy/v1.2" not in now

        acl = account.acl(jane, "Sent")
        assert run(node, *restore, "--mailbox", "INBOX", "--to", "Sent"
                   )["messages"] == 6
        assert account.acl(jane, "Sent") == acl
        node.ctl("user", "rename", "john", "john@example.org")
        node.ctl("user", "remove", "jane", "--yes")
        assert "does not exist" in fails(node, *restore, "--to", "Old")
        assert run(node, *restore, "--dry-run")["users"] == 1
        assert run(node, *restore, "--into", "john@example.org", "--to", "Jane"
                   )["messages"] == 11
        assert len(node.ctl("user", "list")["users"]) == 1
        node.verify()


test.run()
