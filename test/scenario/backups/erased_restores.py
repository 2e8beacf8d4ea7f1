#!/usr/bin/env python3
"""No restore brings an erased user back."""

import contextlib
import pathlib
from collections.abc import Iterator
from typing import Any

import murder
from backup_site import append, directory, fails, run
from buckets.offsite_site import QUICK, Site, await_snapshot
from murder import ok
from polling import until

test = murder.Tests()


def users(node: Any) -> list[str]:
    return [one["name"] for one in node.ctl("user", "list")["users"]]


def erased(node: Any) -> list[str]:
    return [one["name"] for one in node.ctl("user", "erasures")["erasures"]]


def restore(node: Any, path: pathlib.Path, *words: str) -> str:
    """What it prints beside its result. It must be complete."""
    status, answer = node.try_ctl("restore", str(path), *words)
    assert status == 0, answer
    return str(answer["stderr"])


@contextlib.contextmanager
def backed_up() -> Iterator[tuple[Any, pathlib.Path, str]]:
    """Jane and John read each other's INBOX. Gives the first snapshot."""
    with murder.Node() as node, directory() as path:
        for user in "jane", "john":
            node.user(user)
        for number, (user, other) in enumerate((("jane", "john"),
                                                ("john", "jane"))):
            with node.imap(user) as imap:
                append(imap, "INBOX", number)
                ok(imap.setacl("INBOX", other, "lr"))
        yield node, path, run(node, "backup", path)["snapshot"]


def erase(node: Any, path: pathlib.Path) -> str:
    """Returns the snapshot that records it."""
    status, report = node.try_ctl("user", "erase", "jane")
    assert status == 1, report
    assert [one["kind"] for one in report["left"]] == ["backup"], report
    snapshot = run(node, "backup", path)["snapshot"]
    report = node.ctl("user", "erase", "jane")
    assert "snapshots" in [one["kind"] for one in report["outside"]], report
    return str(snapshot)


def assert_only_john(node: Any) -> None:
    assert users(node) == ["john"] and erased(node) == ["jane"]
    with node.imap("john") as imap:
        assert ok(imap.select("INBOX")) == [b"1"]
        assert b"jane" not in ok(imap.getacl("INBOX"))[0]
    node.verify()


@test
def an_older_snapshot_is_restored_without_the_user() -> None:
    with backed_up() as (node, path, first):
        erase(node, path)
        for words in ((), ("--mailbox", "INBOX"), ("--into", "john"),
                      ("--into", "john", "--to", "Old"), ("--dry-run",)):
            assert "jane: erased on" in fails(
                node, "restore", path, "--at", first, "--user", "jane", *words)
        assert "erased on" in fails(node, "restore", path, "--at", first,
                                    "--mailbox", "user.jane")
        node.ctl("user", "remove", "john")
        node.ctl("mailbox", "purge", "user.john", "--yes")
        assert "left out jane" in restore(node, path, "--at", first, "--merge",
                                          "--with-credentials")
        assert_only_john(node)
        with murder.Node() as new:
            assert "left out jane" in restore(new, path, "--at", first, "-n")
            assert erased(new) == []
            assert "left out jane" in restore(new, path, "--at", first)
            assert_only_john(new)


@test
def the_cluster_needs_no_snapshot_to_know() -> None:
    with backed_up() as (node, path, _):
        node.try_ctl("user", "erase", "jane")
        assert "erased on" in fails(node, "restore", path, "--user", "jane")
        assert users(node) == ["john"]


@test
def successors_pass_it_on_and_a_later_namesake_returns() -> None:
    with (backed_up() as (node, path, first), murder.Node() as second,
          murder.Node() as third, directory() as later):
        erase(node, path)
        restore(second, path, "--at", first)
        second.user("jane")
        with second.imap("jane") as imap:
            append(imap, "INBOX", 7)
            append(imap, "INBOX", 8)
        run(second, "backup", later)
        restore(third, later)
        assert users(third) == ["jane", "john"] and erased(third) == ["jane"]
        restore(third, path, "--at", first, "--merge", "--erasures-from", first)
        assert third.ctl("user", "show", "jane")["messages"] == 2


@test
def an_erasure_covers_the_snapshots_of_ancestors() -> None:
    with (backed_up() as (_, path, _), murder.Node() as second,
          murder.Node() as third, directory() as later):
        restore(second, path)
        run(second, "backup", later)
        restore(third, later)
        assert "backup" in str(third.try_ctl("user", "erase", "jane")[1])
        for archive in later, path:
            assert "erased on" in fails(third, "restore", archive,
                                        "--user", "jane")
        assert_only_john(third)


@test
def a_site_that_still_has_the_user_is_told() -> None:
    with backed_up() as (node, path, first), murder.Node() as other:
        restore(other, path)
        erase(node, path)
        assert "has an account here" in fails(other, "restore", path, "--merge",
                                              "--at", first)
        assert users(other) == ["jane", "john"] and erased(other) == []


@test
def a_strangers_erasure_spares_a_namesake_in_the_own_backup() -> None:
    with (backed_up() as (node, path, _), murder.Node() as other,
          murder.Node() as new, directory() as own):
        other.user("jane")
        with other.imap("jane") as imap:
            append(imap, "INBOX", 7)
        first = run(other, "backup", own)["snapshot"]
        erase(node, path)
        restore(other, path, "--user", "john")
        restore(other, own, "--user", "jane")
        run(other, "backup", own)
        assert "left out" not in restore(new, own, "--at", first)
        assert new.ctl("user", "show", "jane")["messages"] == 1


@test
def a_namesake_in_a_strangers_backup_is_reported_and_can_return() -> None:
    with backed_up() as (_, path, first), murder.Node() as node:
        node.user("jane")
        node.ctl("user", "erase", "jane")
        override = ("--at", first, "--erasures-from", first)
        for words in ("--merge",), ("--user", "jane"), ("--merge", *override):
            assert " ".join(override) in fails(node, "restore", path,
                                               "--with-credentials", *words)
            assert users(node) == ["john"]
        restore(node, path, "--user", "jane", "--with-credentials", *override)
        assert node.ctl("user", "show", "jane")["messages"] == 1


@test
def an_unreadable_newest_snapshot_refuses_until_another_is_named() -> None:
    with backed_up() as (node, path, first), murder.Node() as new:
        second = erase(node, path)
        newest = run(node, "backup", path)["snapshot"]
        (file,) = path.glob(f"snapshots/{newest}*")
        file.unlink()
        file.write_bytes(b"damaged")
        assert "--erasures-from" in fails(new, "restore", path, "--at", first)
        assert users(new) == []
        restore(new, path, "--at", first, "--erasures-from", second)
        assert_only_john(new)


@test
def a_damaged_list_refuses_until_another_is_named() -> None:
    with backed_up() as (node, path, first), murder.Node() as new:
        second = erase(node, path)
        before = set(path.rglob("*"))
        node.user("kim")
        run(node, "backup", path)
        for file in set(path.rglob("*")) - before:
            if file.is_file() and file.parent.name != "snapshots":
                file.unlink()
        assert "--erasures-from" in fails(new, "restore", path, "--at", first)
        assert users(new) == []
        assert "missing" in fails(new, "restore", path, "--at", first,
                                  "--erasures-from", "none")
        assert "warning" in restore(new, path, "--at", first,
                                    "--erasures-from", second)
        assert_only_john(new)


@test
def the_off_site_backup_records_it_and_is_compacted_once() -> None:
    def outside() -> list[str]:
        return [one["kind"]
                for one in node.ctl("user", "erase", "jane")["outside"]]

    with Site(tune=QUICK + "offsite_prune_ms=500") as site, site.node() as node:
        node.user("jane")
        await_snapshot(node)
        node.try_ctl("user", "erase", "jane")
        until(lambda: node.try_ctl("user", "erase", "jane")[0] == 0,
              node.diagnosis)
        assert "offsite" in outside()
        node.stop()
        node.start({"MURDER_TUNE":
                    QUICK + "offsite_prune_ms=500,offsite_erased_ms=1"})
        until(lambda: "offsite" not in outside(), node.diagnosis)
        node.ctl("backup", "verify", *site.words())


test.run()
