#!/usr/bin/env python3
"""One node's file destroys and bounces nothing, and `status` names it."""

import contextlib
import sqlite3
from pathlib import Path

import cluster
import murder
import perimeter
from mta_client import Policy, Socketmap
from murder import ok
from polling import throughout, until
from sieve_site import (Relay, create, deliver, letter, numbers, put, queue,
                        send, with_managesieve)

test = murder.Tests()

TUNE = "settings_differ_ms=500,expiry_margin_ms=0,"
MARK = "# of the test\n"
EXPIRE = 'expire = { folders = [ "* %s" ]; interval = "%s"; };'
LOCAL = "local_addresses = true;"
DOMAIN = 'lmtp.domains = "%s";'
SQL = """sql = { driver = "sqlite"; database = "%s";
    user_query = "SELECT %s AS user FROM users WHERE name = '%%n'"; };"""


def write(node, text):
    path = Path(node.config)
    path.write_text(path.read_text().split(MARK)[0] + MARK + text + "\n")


def change(text, *nodes):
    for node in nodes:
        write(node, text)
        node.ctl("reload")


def script(node, text, name="site"):
    """Gives the setting for it. Each node has another path."""
    path = Path(node.folder, name + ".sieve")
    path.write_text('require [ "reject", "fileinto", "copy", "imap4flags", '
                    '"editheader" ];' + text)
    return f'sieve.before = "{path}";'


@contextlib.contextmanager
def running(count=3, tune=TUNE, prepare=lambda node: None):
    nodes = cluster.Cluster(count, "mail_groups = 1;",
                            env={"MURDER_TUNE": tune})
    for node in nodes:
        prepare(node)
    with nodes:
        nodes.user("jane")
        yield nodes


def differences(node):
    return {one["name"]: one["problem"] for one in node.status()["troubles"]
            if one["kind"] == "settings_differ"}


def await_differences(nodes, **wanted):
    wanted = {name: "settings differ: " + text for name, text in wanted.items()}
    for node in nodes:
        until(lambda node=node: differences(node) == wanted,
              lambda node=node: differences(node))


def code(node, recipient):
    return send(node, letter(0), recipient)[0][:3]


def in_force(node, name):
    [setting] = node.ctl("config", "show", name)["settings"]
    return setting["value"], setting["source"]


def await_due(node):
    until(lambda: node.ctl("message", "expire", "--all",
                           "--dry-run").get("warning"),
          "the node's own rule to reach the mail")


def assert_nothing_expires(node):
    await_due(node)
    answer = node.ctl("message", "expire", "--all", "--yes")
    assert answer["count"] == 0 and "majority" in answer["warning"], answer


@test
def a_rule_acts_as_far_as_a_majority_has_it():
    if not murder.has_faults():
        return
    with running() as nodes:
        leader = nodes.leader(1)
        a, b = (node for node in nodes if node is not leader)
        deliver(a, 1)
        change(EXPIRE % ("1s", "1s"), leader)
        names = ", ".join(sorted([a.name, b.name]))
        await_differences(nodes, **{
            leader.name: "expire.folders, expire.interval from " + names})
        assert_nothing_expires(leader)
        change(EXPIRE % ("30d", "1s"), a)
        assert_nothing_expires(leader)
        assert numbers(b) == [1]

        # The leader follows the majority without a rule of its own.
        change("", leader)
        change(EXPIRE % ("1s", "1s"), a)
        change(EXPIRE % ("2000ms", "1s"), b)
        until(lambda: numbers(b) == [], "the expiry")
        change(EXPIRE % ("2s", "1s"), a, leader)
        await_differences(nodes)


@test
def a_minority_bounces_and_discards_nothing():
    if not murder.has_faults():
        return
    with running(prepare=with_managesieve) as nodes:
        a, b, odd = nodes
        nodes.user("mary")
        put(a, "mary", "discard;")
        change(DOMAIN % "example.com" + 'message_max = "1K";' +
               script(odd, "discard;"), odd)
        assert code(odd, "jane@example.org") == "451"
        assert code(a, "nobody@example.org") == "550"
        assert send(odd, letter(1, size=5000), "jane@example.com",
                    "mary@example.com") == ["250", "250"]
        assert numbers(a) == [1] and numbers(a, user="mary") == []
        assert in_force(odd, "message_max") == ("64M", "majority")
        change(script(odd, 'reject "no";'), odd)
        assert code(odd, "jane@example.org") == "451"
        await_differences(nodes, n3="sieve.before from n1, n2")

        change(script(b, 'reject "no";', "other"), b)
        assert code(b, "jane@example.org") == "550"
        assert code(odd, "jane@example.org") == "550"
        await_differences(nodes, n1="sieve.before from n2, n3")


@test
def retentions_and_quota_replies_need_a_majority():
    ports = {}

    def listen(node):
        ports[node.name] = [perimeter.listen(node, service)
                            for service in ("socketmap", "policy")]

    with running(prepare=listen) as nodes:
        a, b, odd = nodes
        socketmap, policy = Socketmap(ports["n3"][0]), Policy(ports["n3"][1])
        keep = 'store.keep_expunged = "%s"; store.keep_deleted = "%s";'
        change(keep % ("3d", "3d"), a, b)
        strict = keep % ("0s", "0s") + "lmtp.bounce_over_quota = true;"
        change(strict + DOMAIN % "example.com" +
               'quota.policy_reply = "552 5.2.2 full";', odd)
        assert socketmap.ask("recipients", "jane@example.org")[:4] == "TEMP"
        assert socketmap.ask("domains", "example.org")[:4] == "TEMP"
        assert socketmap.ask("aliases", "jane@example.com")[:3] == "NOT"

        deliver(a, 1)
        with odd.imap("jane") as imap:
            ok(imap.create("Old"))
            ok(imap.select())
            ok(imap.copy("1", "Old"))
            ok(imap.store("1", "+FLAGS", "\\Deleted"))
            ok(imap.expunge())
            ok(imap.delete("Old"))
        a.ctl("message", "unexpunge", "--user", "jane")
        a.ctl("mailbox", "undelete", "user.jane.Old")
        assert numbers(a) == [1] and numbers(a, "Old") == [1]

        a.ctl("user", "set", "jane", "--quota", "1K")
        big = letter(2, size=5000)
        assert send(odd, big, "jane@example.com")[0][:3] == "452"
        assert policy.ask("jane@example.com", 5000)[:3] == "452"
        change(strict, b)
        until(lambda: in_force(odd, "store.keep_deleted") == ("0s", "file"),
              "the majority's retention")
        assert send(odd, big, "jane@example.com")[0][:3] == "552"
        assert in_force(a, "store.keep_deleted") == ("3d", "file")


@test
def the_last_server_of_a_pair_works_on():
    if not murder.has_faults():
        return
    same = DOMAIN % "example.org"
    with running(2, prepare=lambda node: write(node, same)) as nodes:
        a, b = nodes
        witness = nodes.new_node()
        nodes.join(witness, "--roles", "witness")
        until(lambda: nodes.status()["health"]["may_fail"] == 1, nodes.status)
        deliver(a, 1)
        change(EXPIRE % ("1s", "0s") + same, a, witness)
        assert_nothing_expires(a)
        await_differences(nodes, n1="expire.folders, expire.interval from n2",
                          n2="expire.folders, expire.interval from n1")
        change(EXPIRE % ("1s", "0s") + same, b)
        await_differences(nodes)

        b.kill()
        a.kill()
        a.start()
        until(lambda: code(a, "nobody@example.org") == "550", "a refusal")
        until(lambda: a.try_ctl("message", "expire", "--all",
                                "--yes")[1].get("count"),
              "the expiry")
        change(DOMAIN % "example.com", a)
        assert code(a, "jane@example.org") == "451"


@test
def a_typo_does_not_act_just_after_a_start():
    with running() as nodes:
        odd = nodes[2]
        write(odd, DOMAIN % "example.com" + script(odd, "discard;"))
        for node in nodes:
            node.stop()
        for node in reversed(nodes.nodes):
            node.start()

        def delivered():
            replies = send(odd, letter(1), "jane@example.org",
                           "jane@example.com")
            assert replies[0][0] == "4", replies
            return replies[1] == "250"

        until(delivered, "a delivery", interval=0.01)
        assert numbers(odd) == [1]


@test
def only_real_differences_count():
    if not murder.has_faults():
        return
    with running(2) as nodes:
        a, b = nodes
        master, backend = nodes.new_node(), nodes.new_node()
        lines = Path(backend.config).read_text().splitlines(keepends=True)
        Path(backend.config).write_text("".join(
            line for line in lines if "lmtp = " not in line))
        nodes.join(master, "--roles", "master")
        nodes.join(backend, "--roles", "backend")
        common = """message_max = "%s"; lmtp.domains = [ %s ];
            local_settings = "autoconfig"; idle_timeout = "%s";"""
        change(common % ("1M", '"a.org", "b.org"', "1h") +
               script(a, "keep;") + "dav.scheduling = true;", a)
        second = common % ("1024 KiB", '"B.org", "a.org"', "2h") + script(
            b, "keep;", "other")
        change(second + "pop3.mark_seen = true;", b)
        await_differences(nodes, n1="pop3.mark_seen from n2",
                          n2="pop3.mark_seen from n1")
        for node, value in (a, "false"), (b, "true"):
            change(f'local_settings = "pop3"; pop3.mark_seen = {value};', node)
        await_differences(nodes)
        write(a, 'local_settings = "pop";')
        assert "names of settings" in a.run_ctl("reload").stderr


@test
def a_passwd_file_that_lacks_a_user_bounces_nothing():
    if not murder.has_faults():
        return

    def set_users(node, *names):
        path = Path(node.folder, "passwd")
        path.write_text("".join(f"{name}:{{PLAIN}}{node.name}-secret\n"
                                for name in names))
        write(node, f'passwd_file.path = "{path}";')

    with running(prepare=lambda node: set_users(node, "ann", "bob")) as nodes:
        odd = nodes[2]
        until(lambda: code(odd, "nobody@example.org") == "550", "a refusal")
        set_users(odd, "ann")
        assert code(odd, "bob@example.org") == "451"
        await_differences(nodes, n3="passwd_file.path from n1, n2")
        set_users(odd, "bob", "ann")
        await_differences(nodes)
        assert code(odd, "bob@example.org") == "250"
        assert code(odd, "nobody@example.org") == "550"


@test
def a_wrong_relay_gets_nothing_and_gives_up_nothing():
    if not murder.has_faults():
        return
    right, wrong = Relay(), Relay()
    with running(prepare=with_managesieve) as nodes:
        change(right.setting, *nodes)
        leader = nodes.leader(1)
        change(wrong.setting + 'smtp.queue_lifetime = "1s";', leader)
        put(leader, "jane", 'redirect "far@example.net";')
        deliver(leader, 1)
        until(lambda: "majority" in str(leader.status()["troubles"]),
              leader.status)
        assert "far@example.net" in str(queue(leader))
        assert in_force(leader, "smtp.queue_lifetime") == ("5d", "majority")
        assert numbers(leader) == []
        right.replies["RCPT", "far@example.net"] = "550 5.1.1 unknown"
        change(right.setting, leader)
        until(lambda: numbers(leader) == [1], "the redirect to come back")


@test
def the_refusal_of_a_relay_without_a_majority_is_not_final():
    """All three differ, so the leader is not outvoted, and tries its own."""
    relays = [Relay() for _ in range(3)]
    with running(prepare=with_managesieve) as nodes:
        for node, relay in zip(nodes, relays, strict=True):
            relay.replies["RCPT", "far@example.net"] = "554 5.7.1 access denied"
            change(relay.setting, node)
        leader = nodes.leader(1)
        put(leader, "jane", 'redirect "far@example.net";')
        deliver(leader, 1)
        until(lambda: "access denied" in str(queue(leader)), "an attempt")
        assert numbers(leader) == []


@test
def each_node_may_have_its_own_relay_and_directory():
    if not murder.has_faults():
        return
    relays = {}

    def own_services(node):
        with_managesieve(node)
        relay = relays[node.name] = Relay()
        relay.replies["RCPT", "far@example.net"] = "550 5.1.1 unknown"
        path = Path(node.folder, node.name + ".db")
        with contextlib.closing(sqlite3.connect(path)) as db:
            db.execute("CREATE TABLE users (name)")
        write(node, LOCAL + relay.setting + SQL % (path, "name"))

    with running(prepare=own_services) as nodes:
        for node in nodes:
            until(lambda node=node: code(node, "nobody@example.org") == "550",
                  "a refusal")
        put(nodes[0], "jane", 'redirect "far@example.net";')
        deliver(nodes[0], 1)
        until(lambda: numbers(nodes[0]) == [1], "the redirect to come back")
        assert nodes[0].ctl_text("config", "show", "smtp.relay").endswith(
            "local, but set on all nodes or none\n")

        # Only the node that lacks them differs.
        change(LOCAL, nodes[2])
        await_differences(nodes, n3="sql.driver, sql.database, "
                          "sql.user_query, smtp.relay from n1, n2")


@test
def local_settings_need_a_majority_and_spare_no_retention():
    strict = ('local_settings = [ "lmtp", "message_max", "store" ];'
              'message_max = "%s"; store.keep_removed = "%s";')
    with running() as nodes:
        a, b, odd = nodes
        change(strict % ("1K", "0s") + DOMAIN % "example.com", odd)
        assert code(odd, "jane@example.org") == "451"
        assert in_force(odd, "message_max") == ("64M", "majority")
        assert in_force(odd, "store.keep_removed") == ("7d", "majority")

        change(strict % ("1M", "3d"), a, b)
        until(lambda: in_force(odd, "store.keep_removed") == ("3d", "majority"),
              lambda: in_force(odd, "store.keep_removed"))
        until(lambda: in_force(odd, "message_max") == ("1K", "file"),
              "the exemption")
        assert code(odd, "jane@example.org") == "550"


@test
def a_minority_gives_mail_to_no_other_person():
    def source(node, column="name"):
        path = Path(node.folder, "users.db")
        with contextlib.closing(sqlite3.connect(path)) as db, db:
            db.execute("CREATE TABLE IF NOT EXISTS users (name, boss)")
            db.execute("DELETE FROM users")
            db.execute("INSERT INTO users VALUES ('bob', 'mary')")
        return LOCAL + SQL % (path, column)

    with running(prepare=lambda node: write(node, source(node))) as nodes:
        a, b, odd = nodes
        nodes.user("mary")
        nodes.user("ann@other.org")
        a.ctl("alias", "add", "@example.org", "mary")
        until(lambda: code(odd, "nobody@example.org") == "250", "the catch-all")
        for text, address in (
                (LOCAL, "bob@example.org"),
                (source(odd, "boss"), "bob@example.org"),
                (source(odd) + 'lmtp.detail_separator = "-";',
                 "jane+x@example.org"),
                (source(odd) + 'lmtp.detail_separator = "-";',
                 "mary-lou@example.net"),
                (source(odd) + DOMAIN % "other.org", "mary@other.org")):
            change(text, odd)
            [reply] = send(odd, letter(1), address)
            assert reply[:3] == "451" and "majority" in reply, (text, reply)
            assert code(odd, "ann@other.org") == "250"
        assert numbers(a, user="mary") == [0]
        change(source(odd), odd)
        assert code(odd, "bob@example.org") == "250"
        assert code(odd, "jane+x@example.org") == "250"


@test
def a_minority_passes_no_copy_on():
    relay = Relay()

    def prepare(node):
        with_managesieve(node)
        write(node, relay.setting)

    with running(prepare=prepare) as nodes:
        a, b, odd = nodes
        nodes.user("mary")
        with a.imap("mary") as imap:
            ok(imap.setacl("INBOX", "jane", "lrip"))
        put(a, "mary", 'keep; redirect "home@example.net";')
        change(relay.setting + script(odd, "if false { stop; }"), odd)
        assert code(odd, "mary@example.org") == "250"
        for text in ('redirect :copy "typo@example.net";',
                     r'addflag "\\Deleted";', 'deleteheader "Subject";',
                     'fileinto :copy "Other Users/mary";'):
            change(relay.setting + script(odd, text), odd)
            assert code(odd, "jane@example.org") == "451", text
        assert numbers(a) == [] and numbers(a, user="mary") == [0]

        change(relay.setting + script(b, text), b)
        deliver(odd, 1)
        assert numbers(a, user="mary") == [0, 1]


@test
def other_files_of_a_minority_lose_and_share_nothing():
    relay = Relay()
    with running(prepare=with_managesieve) as nodes:
        a, b, odd = nodes
        files = relay.setting + f'sieve.user_before = "{a.folder}/%s-%%n";'
        Path(a.folder, "old-jane").write_text("discard;")
        change(files % "new", a, b)
        change(files % "old" + "acl.inherit_from_inbox = true;", odd)
        assert code(odd, "jane@example.org") == "451"
        assert in_force(odd, "acl.inherit_from_inbox") == (False, "majority")
        change(relay.setting, a, b)
        deliver(odd, 1)
        assert numbers(a) == [1]
        change(files % "new", a, b)

        put(a, "jane", 'require "include"; include :global :optional "site";')
        for copy in ":copy", "":
            script(odd, f'redirect {copy} "typo@example.net";')
            change(files % "new" + f'sieve.global_directory = "{odd.folder}";',
                   odd)
            assert code(odd, "jane@example.org") == "451"


@test
def a_node_without_the_archive_script_defers():
    archive = 'fileinto :copy "Archive";'
    with running() as nodes:
        a, b, odd = nodes
        with a.imap("jane") as imap:
            imap.create("Archive")
        for node in a, b:
            change(script(node, archive), node)
        await_differences(nodes, n3="sieve.before from n1, n2")
        assert code(odd, "jane@example.org") == "451"
        change(script(odd, "keep;"), odd)
        assert code(odd, "jane@example.org") == "451"
        change(script(odd, archive), odd)
        deliver(odd, 1)
        assert numbers(a) == [1] and numbers(a, "Archive") == [1]


@test
def in_a_pair_the_server_that_has_changed_yields():
    relay = Relay()

    def archive(node, name):
        return relay.setting + script(node, f'redirect :copy "{name}@x.net";')

    with running(2) as nodes:
        a, b = nodes
        nodes.join(nodes.new_node(), "--roles", "witness")
        until(lambda: nodes.status()["health"]["may_fail"] == 1, nodes.status)
        for node in a, b:
            change(archive(node, "old"), node)
        b.stop()
        write(b, archive(b, "new"))
        b.start()
        await_differences(nodes, n1="sieve.before from n2",
                          n2="sieve.before from n1")
        assert code(b, "jane@example.org") == "451"
        assert code(a, "jane@example.org") == "250"
        until(lambda: nodes.status()["health"]["may_fail"] == 1, nodes.status)
        a.kill()
        until(lambda: send(b, letter(1), "jane@example.org") == ["250"],
              "the last server to take mail")


@test
def a_wrong_sqlite_file_bounces_nothing():
    with running() as nodes:
        a, b, odd = nodes
        right, old = (Path(a.folder, name) for name in ("users.db", "old.db"))
        for path, name in (right, "bob"), (old, "ben"):
            with contextlib.closing(sqlite3.connect(path)) as db, db:
                db.execute(f"CREATE TABLE users AS SELECT '{name}' AS name")
        change(SQL % (right, "name"), a, b)
        change(SQL % (old, "name"), odd)
        assert code(odd, "bob@example.org") == "451"
        await_differences(nodes, n3="sql.database from n1, n2")


@test
def a_minority_makes_no_trash_of_mail():
    def uses(node, user):
        with node.imap(user) as imap:
            return sorted(line.split()[-1].strip(b'"').decode()
                          for line in ok(imap.list()) if b"\\Trash" in line)

    right = 'special_use.trash = "Bin";'
    with running(prepare=lambda node: write(node, right)) as nodes:
        a, b, odd = nodes
        create(a, "jane", "Bin", "Work")
        wrong = """special_use.trash = [ "Work", "Bin" ];
            default_folders.trash = "Archive";"""
        change(wrong + script(odd, 'fileinto "Bin";'), odd)
        deliver(odd, 1)
        assert numbers(a) == [1] and numbers(a, "Bin") == []
        assert uses(odd, "jane") == ["Bin"]
        assert in_force(odd, "special_use.trash") == (["Bin"], "majority")
        odd.user("mary")
        assert uses(a, "mary") == []

        change(wrong + script(b, 'fileinto "Bin";'), b)
        until(lambda: uses(odd, "jane") == ["Bin", "Work"], "the new name")
        deliver(odd, 2)
        assert numbers(a, "Bin") == [2]
        odd.user("ann")
        assert uses(a, "ann") == ["Archive"]


@test
def a_node_that_is_full_by_a_typo_destroys_no_kept_mail():
    def kept():
        return a.try_ctl("message", "unexpunge", "--all",
                         "--list")[1].get("count")

    def make_full(node):
        node.stop()
        write(node, 'store.space_min = "16T";')
        node.start()

    with running(2) as nodes:
        a, b = nodes
        deliver(a, 1)
        a.ctl("message", "expunge", "--user", "jane", "--yes", "ALL")
        make_full(a)  # the only voter
        until(lambda: kept() == 1, kept)
        for _ in throughout(8, 1):  # four checks for a lack of space
            assert kept() == 1
        make_full(b)
        until(lambda: kept() == 0, kept)


@test
def a_full_cluster_takes_a_rule_that_frees_space():
    if not murder.has_faults():
        return
    full = 'store.space_min = "16T";'
    with running() as nodes:
        deliver(nodes[0], 1)
        for node in nodes:
            node.stop()
            write(node, full)
        for node in nodes:
            node.start()
        change(full + EXPIRE % ("1s", "1s"), *nodes)
        until(lambda: numbers(nodes[0]) == [], "the expiry")


@test
def a_removed_node_has_no_vote_and_a_backup_has_no_report():
    with running(2) as nodes:
        a, b = nodes
        change(DOMAIN % "example.com", a)
        assert code(a, "jane@example.org") == "451"
        backup = Path(a.folder, "backup")
        a.ctl("backup", str(backup))
        nodes.leave(b)
        until(lambda: code(a, "jane@example.org") == "550", "a refusal")
        with cluster.Cluster(2) as other:
            change(DOMAIN % "example.com", *other)
            other[0].ctl("restore", str(backup))
            assert code(other[0], "jane@example.org") == "550"


test.run()
