#!/usr/bin/env python3
"""The guard against empty mailboxes, and `murderctl cutover`.

The old server is another murderd. test/interop/migrations/guided_move.py has
real programs.
"""

import contextlib
import imaplib
import os
import poplib
from pathlib import Path

import backup_site
import cluster
import murder
import mta_client
from fake_mta import Mta
from ldap_server import Directory
from murder import PASSWORD, message, ok
from polling import until
from source_site import Sqlite, section

test = murder.Tests()
GUARD = 'migrate.old_server = "dovecot-2.3";'
JANE, JOHN, KIM = "jane@example.org", "john@example.org", "kim@example.net"


@contextlib.contextmanager
def old_server():
    with murder.Node() as old:
        old.ctl("user", "add", "proxy", "--no-mailbox", stdin="secret\n")
        old.ctl("user", "set", "proxy", "--proxy")
        for user in (JANE, JOHN, KIM):
            old.user(user)
            assert deliver(old, user, 1) == 250
        old.options = ("--imap", f"127.0.0.1:{old.imap_port}", "--lmtp",
                       f"127.0.0.1:{old.lmtp_port}", "--tls", "none", "--user",
                       "proxy")
        yield old


def deliver(node, user, number):
    with node.lmtp() as lmtp:
        return lmtp.deliver("a@example.com", [user], message(number))[user][0]


def count(node, user):
    """The messages in INBOX, or None after a temporary error."""
    try:
        with node.imap(user) as client:
            return int(ok(client.select())[0])
    except imaplib.IMAP4.error as error:
        assert "[UNAVAILABLE]" in str(error), error
        return None


def is_deferred(node, user):
    return count(node, user) is None and deliver(node, user, 9) == 451


def trouble(node):
    return "".join(one["problem"] + one["remedy"]
                   for one in node.status()["troubles"]
                   if one["kind"] == "old_server")


def cutover(node, *words, status=0, stdin=""):
    """Gives the result, with the first step that is not done as "at"."""
    found, answer = node.try_ctl("cutover", *words, stdin=stdin)
    assert found == status, answer
    answer["at"] = next(((step["name"], step["state"])
                         for step in answer["steps"]
                         if step["state"] not in ("done", "warning")), None)
    return answer


@test
def a_site_moves_step_by_step():
    users = "\n".join((JANE, JOHN, KIM))
    with old_server() as old, murder.Node(settings=GUARD) as node:
        mta = Mta(node, {"example.net": old})
        for user in (JANE, JOHN, KIM):
            node.user(user)
        assert is_deferred(node, JANE) and is_deferred(node, "lee")
        assert "murderctl cutover" in trouble(node)
        assert cutover(node, "--finish", status=1)["at"] == (
            "old_server", "to_do")

        answer = cutover(node, *old.options, stdin="secret\n")
        assert answer["at"] == ("mail", "to_do"), answer
        assert count(node, JANE) == 1 and not trouble(node)
        answer = cutover(node, "--mta", mta.address, "--probe-wait", "1",
                         "--move", status=1)
        assert answer["at"] == ("mail", "failed"), answer
        assert KIM in answer["steps"][3]["text"], answer
        mta.routes.clear()
        assert cutover(node, "--mta", mta.address)["at"] == ("clients", "to_do")
        assert [count(node, user) for user in (JANE, KIM)] == [1, 2]

        assert cutover(node, "--finish", status=1)["at"] == ("users", "to_do")
        answer = cutover(node, "--finish", "--users", "-", status=1,
                         stdin=users + "\nlee")
        assert answer["at"] == ("users", "failed"), answer
        assert [one["name"] for one in answer["migrations"]
                if "text" in one] == ["lee"]
        assert cutover(node, "--finish", "--users", "-", status=1,
                       stdin=users)["at"] == ("users", "failed")
        node.ctl("user", "set", "lee", "--local")
        assert deliver(old, JOHN, 2) == 250
        answer = cutover(node, "--finish", "--users", "-", "--accept-unchecked",
                         stdin=users)
        assert answer["finished"], answer
        assert not node.ctl("backend", "list")["backends"]
        assert [count(node, user) for user in (JANE, JOHN, KIM)] == [1, 2, 2]
        node.user("max")
        assert count(node, "max") == 0 and deliver(node, "nobody", 1) == 550
        assert cutover(node)["finished"] and not trouble(node)


@test
def no_order_of_the_manual_steps_shows_an_empty_mailbox():
    with old_server() as old, murder.Node(settings=GUARD) as node:
        node.user(JANE)
        node.ctl("migrate", "assign", "--all")
        assert is_deferred(node, JANE)
        node.ctl("backend", "add", "typo", *old.options, stdin="secret\n")
        assert is_deferred(node, JOHN)
        node.ctl("backend", "remove", "typo", "--yes")
        assert is_deferred(node, JANE)

        node.ctl("backend", "add", "old", *old.options, "--default",
                 stdin="secret\n")
        assert count(node, JOHN) == 1
        assert is_deferred(node, JANE) and JANE in trouble(node)
        assert node.try_ctl("cutover", "--no-old-server")[0] == 1
        node.ctl("migrate", "assign", "--all")
        node.user(KIM)
        assert count(node, JANE) == 1 and is_deferred(node, KIM)
        node.ctl("migrate", "user", JANE, KIM)
        for user, words in (("lee", ("user", "set", "lee", "--local")),
                            ("max", ("migrate", "assign", "max",
                                     "--accept-unchecked"))):
            node.user(user)
            assert is_deferred(node, user)
            node.ctl(*words)
            assert count(node, user) == 0
        node.ctl("backend", "remove", "old", "--accept-unchecked")
        node.user("ned")
        assert count(node, "ned") == 0 and not trouble(node)


def passwd_file(old, *users):
    path = Path(old.folder, "passwd")
    path.write_text("".join(f"{user}:{{PLAIN}}{PASSWORD % user}\n"
                            for user in users))
    return f'passwd_file.path = "{path}";'


def users_file(old, user):
    path = Path(old.folder, "users.txt")
    path.write_text(user)
    return str(path)


@test
def users_of_a_source_are_not_overlooked():
    with old_server() as old, murder.Node(
            settings=GUARD + passwd_file(old, JANE, JOHN, KIM)) as node:
        node.ctl("vacation", "off", KIM)  # creates the account
        assert is_deferred(node, JANE) and is_deferred(node, KIM)
        node.ctl("backend", "add", "old", *old.options, "--default",
                 stdin="secret\n")
        node.ctl("migrate", "user", JANE, KIM)
        assert "--no-old-server" in node.ctl("backend", "remove",
                                             "old")["warning"]
        assert count(node, JANE) == 1 and is_deferred(node, JOHN)
        answer = cutover(node, *old.options, "--mta", "none", stdin="secret\n")
        assert answer["next"] == "murderctl cutover --move", answer
        assert cutover(node, "--finish", "--users", "-", stdin=JANE)["finished"]
        assert [count(node, user) for user in (JANE, JOHN, KIM)] == [1, 1, 1]


@test
def the_end_needs_a_current_list_of_users():
    with old_server() as old:
        users = users_file(old, JANE)
        os.utime(users, (0, 0))
        words = ("--finish", "--mta", "none", "--no-password", "--users", users)
        with murder.Node(settings=GUARD) as node:
            answer = cutover(node, *old.options, *words, stdin="secret\n",
                             status=1)
            assert "an hour old" in answer["steps"][5]["text"], answer
            os.utime(users)
            assert cutover(node, *words)["finished"]
        with murder.Node(settings=GUARD + passwd_file(old, JANE, JOHN)) as node:
            Path(old.folder, "passwd").write_text("")
            assert cutover(node, *old.options, *words, stdin="secret\n",
                           status=1)["at"] == ("users", "to_do")
            passwd_file(old, JANE, JOHN)
            until(lambda: node.try_ctl("cutover", *words)[0] == 0,
                  node.diagnosis)
            assert count(node, JOHN) == 1


@test
def a_list_without_inactive_users_is_not_taken():
    """PostfixAdmin's manual has this iterate_query."""
    with old_server() as old:
        database = Sqlite(Path(old.folder, "panel.db"))
        database.run("CREATE TABLE box (name, active); INSERT INTO box VALUES "
                     f"('{JANE}', 1), ('{JOHN}', 0);")
        row = " FROM box WHERE name = '%u'"
        with murder.Node(settings=GUARD + section(
                "sql", **database.connection,
                user_query="SELECT 1 AS uid" + row,
                password_query="SELECT '{PLAIN}x' AS password" + row,
                iterate_query="SELECT name AS user FROM box WHERE active"
        )) as node:
            answer = cutover(node, *old.options, "--mta", "none", "--finish",
                             stdin="secret\n", status=1)
            assert "inactive" in answer["steps"][5]["text"], answer
            config = Path(node.config)
            config.write_text(config.read_text().replace(" WHERE active", ""))
            node.ctl("reload")
            answer = cutover(node, "--finish")
            assert "all 2" in answer["steps"][5]["text"], answer


@test
def nor_that_of_an_ldap_filter_for_active_users():
    with old_server() as old, Directory() as ldap:
        ldap.entries[ldap.person(JANE)].update(mail=[JANE],
                                               accountstatus=["active"])
        with murder.Node(settings=GUARD + ldap.preset(
                filter="(&(mail=%u)(accountStatus=active))")) as node:
            answer = cutover(node, *old.options, "--mta", "none", "--finish",
                             stdin="secret\n", status=1)
            assert "inactive" in answer["steps"][5]["text"], answer
            assert "--users" in answer["next"], answer


@test
def other_conditions_of_a_list_are_noticed():
    with old_server() as old:
        database = Sqlite(Path(old.folder, "panel.db"))
        database.run("CREATE TABLE box (name, suspended, kind); INSERT INTO "
                     f"box VALUES ('{JANE}', 0, 1), ('{JOHN}', 1, 1);")
        with murder.Node(settings=GUARD + section(
                "sql", **database.connection,
                password_query="SELECT '{PLAIN}x' AS password FROM box "
                "WHERE name = '%u'",
                iterate_query="SELECT name AS user FROM box WHERE NOT suspended"
        )) as node:
            answer = cutover(node, *old.options, "--mta", "none", "--finish",
                             stdin="secret\n", status=1)
            assert "inactive" in answer["steps"][5]["text"], answer
            users = users_file(old, JANE)
            os.utime(users, (0, 0))
            answer = cutover(node, "--finish", "--users", users, status=1)
            assert "an hour old" in answer["steps"][5]["text"], answer
            config = Path(node.config)
            config.write_text(config.read_text().replace("NOT suspended",
                                                         "kind = 1"))
            node.ctl("reload")
            assert "has a condition" in str(cutover(node, "--finish"))


@test
def a_user_who_is_added_during_the_removal_is_reported():
    with old_server() as old, murder.Node(
            settings=GUARD + passwd_file(old, JANE)) as node:
        cutover(node, *old.options, "--mta", "none", "--move", stdin="secret\n")
        with backup_site.paused(node, "cutover_removes:1", "cutover",
                                "--finish") as process:
            passwd_file(old, JANE, JOHN)
            until(lambda: JOHN in node.ctl_text("source", "users"))
            assert deliver(node, JOHN, 2) == 250
        assert f"{JOHN} may have got mail" in process.communicate()[0]
        assert process.returncode == 1
        assert cutover(node, *old.options, "--finish",
                       stdin="secret\n")["finished"]
        assert count(node, JOHN) == 2


@test
def without_a_list_the_end_warns_of_newer_users():
    with old_server() as old, murder.Node(settings=GUARD) as node:
        node.user(JANE)
        answer = cutover(node, *old.options, "--mta", "none", "--finish",
                         "--users", users_file(old, JANE), stdin="secret\n")
        assert answer["finished"] and "not looked for" in str(answer), answer


@test
def a_user_whom_another_run_has_moved_stays_here():
    class Meanwhile(Mta):
        def extend(self, mail):
            node.ctl("migrate", "user", "lee")
            super().extend(mail)

    with old_server() as old, murder.Node(
            settings=GUARD + passwd_file(old, JANE, "lee")) as node:
        old.user("lee")
        answer = cutover(node, *old.options, "--mta", Meanwhile(node).address,
                         "--move", stdin="secret\n")
        assert "UIDVALIDITY" not in str(answer), answer
        assert deliver(node, "lee", 1) == 250
        assert (count(node, "lee"), count(old, "lee")) == (1, 0)


@test
def a_user_who_was_deleted_there_does_not_block_the_end():
    with old_server() as old, murder.Node(
            settings=GUARD + passwd_file(old, JANE, JOHN)) as node:
        cutover(node, *old.options, "--mta", "none", "--move", stdin="secret\n")
        old.ctl("user", "remove", JOHN, "--yes")
        assert deliver(old, JANE, 2) == 250
        answer = cutover(node, "--finish", status=1)
        assert "--accept-unchecked" in answer["instructions"][-1]["text"]
        assert cutover(node, "--finish", "--accept-unchecked")["finished"]
        assert [count(node, user) for user in (JANE, JOHN)] == [2, 1]


@test
def mail_reaches_old_users_whose_names_have_no_domain():
    """Only default_domain, a source or a record shows who is meant."""
    with old_server() as old:
        old.user("lee")
        old.ctl("domain", "add", "example.com")
        for number, (settings, words) in enumerate((
                ('default_domain = "example.com";', ()),
                (passwd_file(old, "lee"), ()), ("", ("--users", users_file(
                    old, "lee"))))):
            with murder.Node(settings=GUARD + settings) as node:
                cutover(node, *old.options, *words, stdin="secret\n")
                assert deliver(node, "lee@example.com", number) == 250
                assert deliver(node, "max@example.com", number) == 550
        assert count(old, "lee") == 3


@test
def every_node_defers_until_there_is_no_old_server():
    pop3, socketmap = murder.free_port(), murder.free_port()
    nodes = cluster.Cluster(1, GUARD)
    nodes.settings = ""
    other = nodes.new_node()
    with open(other.config) as file:
        text = file.read()
    with open(other.config, "w") as file:
        file.write(text.replace("listen = {", f"""listen = {{
            pop3 = "127.0.0.1:{pop3}"; socketmap = "127.0.0.1:{socketmap}";"""))
    with nodes:
        nodes.user(JANE)
        assert is_deferred(other, JANE) and trouble(other)
        client = poplib.POP3("127.0.0.1", pop3, 30)
        client.user(JANE)
        try:
            raise AssertionError(client.pass_(PASSWORD % JANE))
        except poplib.error_proto as error:
            assert "SYS/TEMP" in str(error), error
        maps = mta_client.Socketmap(socketmap)
        assert maps.ask("recipients", JOHN).startswith("TEMP")
        assert cutover(other, "--no-old-server")["finished"]
        assert count(nodes[0], JANE) == 0 and deliver(other, JANE, 1) == 250
        assert maps.ask("recipients", JOHN).startswith("NOTFOUND")


@test
def bad_input_is_refused():
    with murder.Node(settings=GUARD) as node:
        for words, stdin, text in (
                (("--users", "-"), "\n", "lists no user"),
                (("--users", "-"), "jane\n\x01\n", "line 2"),
                (("--users", "/no/such"), "", "No such file"),
                (("--no-old-server", "--move"), "", "cannot be combined"),
                (("--imap", "nowhere"), "", "--imap needs HOST:PORT"),
                (("--imap", "127.0.0.1:1"), "", "lacks --lmtp")):
            done = node.run_ctl("cutover", *words, stdin=stdin)
            assert done.returncode and text in done.stdout + done.stderr, done


if __name__ == "__main__":
    test.run()
