#!/usr/bin/env python3
"""RENAME and undelete take folders to trees in other mail groups."""

import concurrent.futures
import itertools
import re
import threading

import backup_site
import jmap_client
import murder
from imap_client import Imap, literal
from jmap_site import User
from murder import message
from polling import pace, until

test = murder.Tests()
ALL = "lrswipkxtea"
THERE = '"Other Users/jane/Inbox box/Work"'
THERE_SUB = THERE[:-1] + '/Sub"'
SMALL_BATCHES = {"MURDER_TUNE": "user_move_batch=3"}
CRASH_POINTS = ("taken:1", "opened:1", "reset:1", "rows:1", "rows:3",
                "frozen:1", "copied:1", "switched:1", "left:1", "arrived:1",
                "cleaned:1")
PATIENCE_S = 120


def site(settings="", groups=2, **options):
    return murder.Node(settings=f'{settings} mail_groups = {groups}; '
                       'store = { wal_segment = "1M"; keep_expunged = "1d"; };',
                       **options)


def fill(node):
    """john has Work and Work/Sub, and may use a folder of jane's."""
    assert [node.user(name) for name in ("john", "jane")] == [1, 2]
    with Imap(node.imap_port, "jane") as jane:
        jane.ok('CREATE "Inbox box"')
        jane.ok('SETACL "Inbox box" john ' + ALL)
    with Imap(node.imap_port, "john") as john:
        for folder in "Work", "Work/Sub":
            john.ok("CREATE " + folder)
            john.ok(f"SETACL {folder} jane lr")
            for number in range(6):
                john.append(folder, message(number, 100000 * (number == 3)),
                            r"\Seen $work" if number % 2 else "")
        john.ok('SETMETADATA Work (/shared/comment "ours")')
        john.ok("SELECT Work")
        john.ok(r"STORE 2 +FLAGS (\Deleted)")
        john.ok("EXPUNGE")
        john.ok("SELECT Work/Sub")


def content(node, folder):
    with Imap(node.imap_port, "john") as john:
        john.ok("ENABLE IMAP4rev2")
        found = []
        for name in folder, folder[:-1] + '/Sub"':
            status = john.text(f"STATUS {name} (UIDVALIDITY UIDNEXT MESSAGES "
                               "HIGHESTMODSEQ UNSEEN SIZE MAILBOXID)")
            john.ok("EXAMINE " + name)
            found += [status[status.index("(MESSAGES"):],
                      john.text("GETMETADATA %s /shared/comment" % name).count(
                          "ours"),
                      *john.ok("UID FETCH 1:* (FLAGS MODSEQ INTERNALDATE "
                               "EMAILID BODY.PEEK[])")]
        return found


def used(node, user):
    """Messages that count for the user's quota."""
    with Imap(node.imap_port, user) as imap:
        return int(re.search(r"MESSAGE (\d+)",
                             imap.text("GETQUOTAROOT INBOX"))[1])


def limit(node, user, messages):
    node.ctl("user", "set", user, "--quota-messages", str(messages))


def await_moves(node):
    until(lambda: not node.status()["user_moves"], node.diagnosis, PATIENCE_S)


@test
def a_tree_moves_there_and_back_with_all_it_has():
    with site(env=SMALL_BATCHES) as node:
        fill(node)
        for user in "john", "jane":
            limit(node, user, 100)
        before = content(node, '"Work"')
        john = Imap(node.imap_port, "john")
        watcher = Imap(node.imap_port, "john", mailbox="Work")
        john.ok("RENAME Work " + THERE)
        assert (used(node, "john"), used(node, "jane")) == (0, 11)
        assert content(node, THERE) == before
        assert not john.ok('LIST "" Work*')
        assert watcher.body(4) == message(3, 100000)
        node.sweep()
        assert node.verify()["messages"] == 11 + 1
        assert node.ctl("mailbox", "rename", "user.jane.Inbox box.Work",
                        "user.john.Work")["renamed"] == 2
        assert (used(node, "john"), used(node, "jane")) == (11, 0)
        node.stop()
        node.start()
        assert content(node, '"Work"') == before
        node.ctl("message", "unexpunge", "--user", "john")
        assert Imap(node.imap_port, "john").count("Work") == 6
        node.verify()


@test
def rights_and_quota_refuse_as_in_one_group():
    with site() as node:
        fill(node)
        john = Imap(node.imap_port, "john")
        limit(node, "jane", 10)
        john.no("RENAME Work " + THERE, "[OVERQUOTA]")
        limit(node, "jane", 11)
        john.no('RENAME Work "Other Users/jane/Work"', "[NOPERM]")
        john.ok("CREATE " + THERE_SUB)
        john.no("RENAME Work " + THERE, "[ALREADYEXISTS]")
        assert john.count("Work") == 5 and not node.status()["user_moves"]


@test
def a_rename_opens_no_mail_that_its_user_cannot_read():
    with site() as node:
        fill(node)
        john, jane = (Imap(node.imap_port, name) for name in ("john", "jane"))
        take = 'RENAME "Other Users/john/Work" Taken'
        for top, below in ("lx", "lrx"), ("lrx", "lx"):
            john.ok("SETACL Work jane " + top)
            john.ok("SETACL Work/Sub jane " + below)
            jane.no(take, "the right r")
        john.ok("SETACL Work/Sub jane lrx")
        jane.ok(take)
        node.ctl("mailbox", "create", "ballots")
        node.ctl("mailbox", "acl", "ballots", "anyone", "lipkx")
        jane.no('RENAME "Shared Folders/ballots" Ballots', "the right r")


@test
def a_rename_that_cannot_work_says_why():
    for groups in 1, 2:
        with site(groups=groups) as node:
            for user in "john", "jane":
                node.user(user)
            for name in "team", "user.jane.Team":
                node.ctl("mailbox", "create", name)
                node.ctl("mailbox", "acl", name, "john", ALL)
            john = Imap(node.imap_port, "john")
            for there in "Shared Folders/team", "Other Users/jane/Team":
                assert "MOVE" in john.no(f'RENAME INBOX "{there}/Old"',
                                         "[CANNOT]")
            john.no('RENAME "Shared Folders/team" "Shared Folders/team/Sub"',
                    "below itself")
            for names, words in ((("user.john", "team.Old"), "MOVE"),
                                 (("team", "user.bob"), "user add")):
                done = node.run_ctl("mailbox", "rename", *names)
                assert done.returncode and words in done.stderr, done


@test
def the_new_owner_can_use_a_folder_while_it_is_in_her_tree():
    for groups in 1, 2:
        with site(groups=groups) as node:
            for user in "john", "jane":
                node.user(user)
            john, jane = (Imap(node.imap_port, one) for one in ("john", "jane"))
            jane.ok('CREATE "Inbox box"')
            jane.ok('SETACL "Inbox box" john ' + ALL)
            john.ok("CREATE Work/Sub")
            john.append("Work/Sub", message(1))
            john.ok("RENAME Work " + THERE)
            assert len(jane.ok('LIST "" *Work*')) == 2
            jane.ok('SELECT "Inbox box/Work/Sub"')
            assert jane.body(1) == message(1)
            jane.ok("UNSELECT")
            john.ok(f"RENAME {THERE} Work")
            assert not jane.ok('LIST "" *Work*')
            jane.no('EXAMINE "Other Users/john/Work/Sub"')
            john.ok("RENAME Work " + THERE)
            jane.ok('DELETE "Inbox box/Work/Sub"')
            node.verify()


def readers(sessions, word):
    """The users who see or can open a folder with this word in its name."""
    found = set()
    for user, imap in sessions.items():
        if imap.ok(f'LIST "" *{word}'):
            found.add(user)
        for owner in sessions:
            if imap.command(f'STATUS "Other Users/{owner}/{word}" (MESSAGES)'
                            ).startswith("OK"):
                found.add(user)
    return found


@test
def anyone_means_no_more_users_in_the_new_tree():
    domains = "", "@a.example", "@b.example", "@c.example"
    owners = {"": None, "user.own.": "own"}
    for domain in domains[1:]:
        owners[domain[1:] + "!"] = None
        owners[domain[1:] + "!user.own."] = "own" + domain
    for groups, settings in ((2, ""), (1, 'default_domain = "d.example";'),
                             (1, "namespace.shared_by_domain = false;")):
        with site(settings, groups) as node:
            node.ctl("domain", "add", "c.example")
            users = [name + one for one in domains for name in ("own", "any")]
            for user in users:
                node.user(user)
            sessions = {user: Imap(node.imap_port, user) for user in users}
            wider, kept = [], set()
            for number, (old, new) in enumerate(
                    itertools.permutations(owners, 2)):
                word = f"F{number}x"
                node.ctl("mailbox", "create", old + word)
                node.ctl("mailbox", "acl", old + word, "anyone", "lr")
                before = readers(sessions, word)
                node.ctl("mailbox", "rename", old + word, new + word)
                after = readers(sessions, word)
                if more := after - before - {owners[new]}:
                    wider.append((old, new, more))
                if after - set(owners.values()):
                    kept.add((old, new))
                assert not owners[new] or sessions[owners[new]].count(word) == 0
            assert not wider, (settings, wider)
            assert ("a.example!user.own.", "b.example!user.own.") in kept
            assert settings or kept >= {("", "user.own."), ("user.own.", ""),
                                        ("c.example!", "c.example!user.own.")}
            assert "no longer shared with anyone" in node.log_text()


@test
def anyone_means_no_more_users_under_a_new_user_name():
    with site("", 1) as node:
        node.ctl("domain", "add", "c.example")
        for user in "own@c.example", "any@a.example":
            node.user(user)
        sessions = {"any": Imap(node.imap_port, "any@a.example")}
        for word, rights in ("Kept", "lrp"), ("Gone", "lr"):
            node.ctl("mailbox", "create", "c.example!user.own." + word)
            node.ctl("mailbox", "acl", "c.example!user.own." + word, "anyone",
                     rights)
        with Imap(node.imap_port, "own@c.example") as own:
            own.ok("DELETE Gone")
        done = node.ctl("user", "rename", "own@c.example", "own@b.example")
        assert "anyone" in done["warning"], done
        node.ctl("mailbox", "undelete", "b.example!user.own.Gone")
        assert not readers(sessions, "Kept") | readers(sessions, "Gone")
        with Imap(node.imap_port, "own@b.example",
                  murder.PASSWORD % "own@c.example") as own:
            assert " anyone p" in own.text("GETACL Kept")
            own.ok("SETACL Kept anyone lr")
        done = node.ctl("user", "rename", "own@b.example", "own@d.example")
        assert readers(sessions, "Kept") and "anyone" not in done["warning"]


@test
def mail_that_arrives_during_a_rename_is_kept():
    with site() as node:
        fill(node)
        stored, over = [], threading.Event()

        def append():
            with Imap(node.imap_port, "john") as imap:
                while not over.is_set():
                    for name in "Work", THERE:
                        status = imap.command(
                            f"APPEND {name} ".encode() + literal(message(9)))
                        if status.startswith("OK"):
                            stored.append(status)
                        else:
                            assert "[TRYCREATE]" in status, status
                    pace(0.01)
                stored.append(None)

        appender = threading.Thread(target=append)
        appender.start()
        john = Imap(node.imap_port, "john")
        try:
            for _ in range(3):
                john.ok("RENAME Work " + THERE)
                john.ok(f"RENAME {THERE} Work")
        finally:
            over.set()
            appender.join()
        assert stored.pop() is None and len(set(stored)) == len(stored) > 0
        assert john.count("Work") == 5 + len(stored)
        node.verify()


@test
def a_crash_at_any_step_leaves_the_tree_in_one_place():
    if not murder.has_faults():
        return
    with site(env=SMALL_BATCHES) as node:
        fill(node)
        before = content(node, '"Work"')
        here, there = '"Work"', THERE
        for point in CRASH_POINTS:
            node.stop()
            node.start({"MURDER_CRASH_AT": "user_move_" + point})
            with Imap(node.imap_port, "john") as john:
                john.begin(f"RENAME {here} {there}")
                assert node.process.wait(PATIENCE_S) != 0
            node.process = None
            node.start()
            with Imap(node.imap_port, "john") as john:
                until(lambda name=there: john.ok('LIST "" ' + name),
                      node.diagnosis, PATIENCE_S)
            await_moves(node)
            here, there = there, here
            assert content(node, here) == before, point
            with Imap(node.imap_port, "john") as john:
                assert len(john.ok('LIST "" *Work*')) == 2, point
            assert node.verify()["messages"] == 11 + 1, point


@test
def a_right_that_is_lost_during_the_copy_rolls_it_back():
    if not murder.has_faults():
        return
    with site(env={"MURDER_TUNE": "user_move_batch=2"}) as node:
        fill(node)
        node.ctl("acl-group", "add", "staff", "john")
        john = Imap(node.imap_port, "john", mailbox="Work")
        for _ in range(9):
            john.ok("COPY 1:* Work")
        with Imap(node.imap_port, "jane") as jane:
            jane.ok('SETACL "Inbox box" group:staff ' + ALL)
            jane.ok('SETACL "Inbox box" john l')
        john.begin("RENAME Work " + THERE)
        until(lambda: node.status()["user_moves"], node.diagnosis, PATIENCE_S,
              interval=0.005)
        node.ctl("acl-group", "remove", "staff", "john")
        assert john.finish().startswith("NO [NOPERM]"), john.status
        await_moves(node)
        assert john.count("Work") == 5 * 2**9
        node.verify()


@test
def jmap_and_backups_follow_the_folders():
    with jmap_client.enable(site()) as node, backup_site.directory() as path:
        fill(node)
        before = content(node, '"Work"')
        john, jane = (User(node, name, False) for name in ("john", "jane"))
        emails = sorted(john.query())
        states = john.state("Email"), jane.state("Email")
        backup_site.run(node, "backup", path)
        Imap(node.imap_port, "john").ok("RENAME Work " + THERE)
        assert sorted(john.call("Email/changes", sinceState=states[0])[
            "destroyed"]) == emails
        assert sorted(jane.call("Email/changes", sinceState=states[1])[
            "created"]) == emails
        assert len(jane.query({"text": "message"})) == 6
        backup_site.run(node, "backup", path)
        with site() as new:
            backup_site.run(new, "restore", path)
            with Imap(new.imap_port, "john") as imap:
                assert not imap.ok('LIST "" Work*')
                assert imap.count(THERE[1:-1]) == 5
                imap.ok("EXAMINE " + THERE_SUB)
                assert imap.body(4) == message(3, 100000)
        assert content(node, THERE) == before


@test
def a_backup_during_renames_has_the_folders_once():
    with site() as node:
        fill(node)
        over = threading.Event()

        def rename():
            with Imap(node.imap_port, "john") as john:
                while not over.is_set():
                    john.ok("RENAME Work " + THERE)
                    pace(0.2)
                    john.ok(f"RENAME {THERE} Work")
                    pace(0.2)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            renaming = pool.submit(rename)
            try:
                for _ in range(10):
                    with backup_site.directory() as path:
                        taken = backup_site.run(node, "backup", path)
                    assert taken["messages"] == 11, taken
            finally:
                over.set()
            renaming.result()


@test
def a_deleted_folder_returns_in_another_group():
    with site() as node:
        fill(node)
        with Imap(node.imap_port, "john") as john:
            john.ok("DELETE Work/Sub")
        node.ctl("mailbox", "undelete", "user.john.Work.Sub", "user.jane.Found")
        with Imap(node.imap_port, "jane", mailbox="Found") as jane:
            assert jane.count("Found") == 6
            assert jane.body(4) == message(3, 100000)
        node.verify()


test.run()
