"""Undelete and restore cope with what old releases deleted and backed up."""

import contextlib

import backup_site
import murder
from backups import object_ids, undelete, undo
from backups.undo import ANN, BOB
from line_clients import listening, uidls
from rig import NEW, await_level, from_releases, restart, use
from users_site import add_users

# The last release without records for undoing, and without "index" in backups.
from_level_10 = from_releases(lambda level: level == 10)
# The last release whose ids begin at the same number in every cluster.
from_level_20 = from_releases(lambda level: level == 20)


def old_node(old, **options):
    node = murder.Node(**options)
    use(node, old.build)
    return node


def upgrade(node, old):
    restart(node, NEW)
    await_level([node], lambda level: level > old.level)


@contextlib.contextmanager
def started(old, *users):
    """A node of the release with these users, and a path for a backup."""
    node = listening(old_node(old, settings="mail_groups = 1;"))
    with backup_site.directory() as path, node:
        add_users(node, *users)
        yield node, path


@from_releases(lambda level: level == 4)
def a_removed_user_is_undeleted(old):
    with old_node(old) as node:
        node.user("john")
        undelete.fill(node, "INBOX", [1]).logout()
        undelete.fill(node, "Sent", [2]).logout()
        before = [undelete.content(node, name) for name in ("INBOX", "Sent")]
        node.ctl("user", "remove", "john")
        upgrade(node, old)
        assert undelete.deleted(node)[0]["mailboxes"] == 2
        status, done = node.try_ctl("mailbox", "undelete", "user.john")
        assert status == 1 and "password" in done["not_restored"][0], done
        node.ctl("user", "passwd", "john", stdin=murder.PASSWORD % "john")
        node.ctl("user", "set", "john", "--wake")
        folders = [row["folder"] for row in node.ctl(
            "mailbox", "list", "--user", "john")["mailboxes"]]
        assert [undelete.content(node, name) for name in folders] == before
        node.verify()


@from_level_10
def deleted_mail_stays_with_its_owner(old):
    with started(old, "ann", "bob") as (node, _):
        undo.remove_ann(node)
        upgrade(node, old)
        undo.borrow_the_name(node)
        assert undo.deleted(node) == ["user.ann", "user.ann.Hers"]


@from_level_10
def a_restore_reports_what_others_have_taken(old):
    with started(old, ANN, BOB) as (node, path):
        undo.take_names(node, path)
        upgrade(node, old)
        undo.check_taken_names(node, path, "restore")


@from_level_10
def a_restore_admits_no_namesake(old):
    with started(old, "ann") as (node, path), undo.started() as (new, _):
        undo.share_pay(node, path)
        upgrade(node, old)
        undo.check_restored_acl(node, path)
        new.ctl("restore", str(path))
        undo.check_restored_acl(new, path)


def belongings(node):
    """Those that both releases show alike."""
    _, sieve, *others, _ = undo.belongings(node)
    return [sieve["scripts"], *others]


@from_level_10
def an_interrupted_restore_of_an_account_is_continued(old):
    if not murder.has_faults():
        return
    with started(old, ANN, BOB) as (node, path):
        undo.furnish(node)
        node.ctl("backup", str(path))
        before = belongings(node)
        node.ctl("user", "remove", ANN)
        upgrade(node, old)
        undo.check_interrupted_restore(node, path)
        assert belongings(node) == before


@from_level_10
def a_restored_uidl_stays_with_its_message(old):
    with started(old, "ann") as (node, path):
        carried = undo.import_uidls(node, path)
        node.ctl("user", "remove", "ann")
        assert node.ctl("restore", str(path), "--user", "ann")[
            "new_uidvalidity"]
        upgrade(node, old)
        assert uidls(node.pop3_port, "ann") == carried
        undo.check_a_new_inbox(node)


@from_level_20
def a_restore_gives_no_id_to_another_folder(old):
    with old_node(old) as node:
        object_ids.check_restores(*object_ids.backed_up(node))


@from_level_20
def an_upgrade_keeps_the_ids_and_leaves_their_range(old):
    with old_node(old) as node, old_node(old) as other:
        _, before = object_ids.backed_up(node)
        _, taken = object_ids.backed_up(other)
        object_ids.create(other, ["One", "Two"])
        taken |= object_ids.ids(other, ["One", "Two"])
        upgrade(node, old)
        assert object_ids.ids(node, ["INBOX", *object_ids.FOLDERS]) == before
        object_ids.create(node, ["Later"])
        assert not object_ids.ids(node, ["Later"]) & taken


@from_level_20
def murderctl_makes_no_backup_through_a_daemon_that_is_too_old(old):
    with started(old, "ann") as (node, path):
        assert "too old" in backup_site.fails(node, "backup", path)
        assert not path.exists()
        node.ctl("backup", str(path))
        assert "too old" in backup_site.fails(node, "restore", path, "--merge")


@from_releases(lambda level: level == 26)
def either_murderctl_backs_up_and_restores_through_the_other_daemon(old):
    for daemon, ctl in ((NEW, old.build), (old.build, NEW)):
        node, drill = murder.Node(), murder.Node()
        use(node, daemon, ctl)
        use(drill, daemon, ctl)
        with backup_site.directory() as path, node, drill:
            key = backup_site.key_option(node)
            node.user("john")
            undelete.fill(node, "INBOX", [1]).logout()
            node.ctl("backup", str(path), *key)
            assert "documents" in (path / "inventory.json").read_text()
            drill.ctl("restore", str(path), "--drill", *key)
            assert (undelete.content(drill, "INBOX")
                    == undelete.content(node, "INBOX"))
