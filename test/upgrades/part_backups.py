"""Backups of an old release are restored and continued."""

import level_10
import level_20
from backup_site import key_option
from contents import assert_restores, backed_up, fill, one_node, work
from rig import NEW, await_level, from_releases, restart


def restore_and_continue(old, is_encrypted):
    with one_node(old) as node:
        backup = node.folder + "/backup"
        key = key_option(node) if is_encrypted else ()
        fill(node, old)
        node.ctl("backup", backup, *key)
        assert_restores(NEW, backup, old, backed_up(node, old), *key)
        restart(node, NEW)
        await_level([node], lambda level: level > old.level)
        work(node, old, 100)
        node.ctl("backup", backup, *key)
        node.ctl("backup", backup, *key)  # builds on the stamps of the last one
        node.ctl("backup", "prune", backup, "--keep", "1", *key)
        assert_restores(NEW, backup, old, backed_up(node, old), *key)
        assert node.try_ctl("backup", "verify", backup)[0] == is_encrypted


@from_releases(lambda level: level >= level_10.LEVEL)
def an_old_backup_is_restored_and_continued(old):
    restore_and_continue(old, False)


@from_releases(lambda level: level >= level_20.LEVEL)
def an_encrypted_backup_is_restored_and_continued(old):
    restore_and_continue(old, True)
