#!/usr/bin/env python3
"""Accounts in real MariaDB and PostgreSQL servers: the cases that SQLite passes
in scenario/account_sources.py, TLS, timeouts and failover."""

import signal
import socket
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import dovecot_server
import interop
from interop import murder

import databases  # of the benchmarks
import panel_site
import source_site  # of the scenarios
from accounts.pam import LATER, WRONG, login
from polling import until
from source_site import configure
from commands.troubles import await_trouble

test = murder.Tests()


class Remote(source_site.Database):
    domain = "example.org"

    def __init__(self, node, server, driver, quote):
        secret = Path(node.folder, "sql.password")
        secret.write_text(databases.PASSWORD + "\n")
        self.connection = {
            "driver": driver, "servers": f"127.0.0.1:{server.port}",
            "database": "mail", "user": "mail", "password_file": str(secret)}
        self.user_query = f"""
            SELECT CONCAT('/srv/', '%d/%n', '%u') AS home, '%u' AS master_user,
                REPEAT('long', 9999) AS note, quota AS quota_storage_size
            FROM account WHERE email = LOWER('%u') AND active = 1
                AND {quote}%{{protocol}}%{{secured | lower }}{quote} = 1"""
        self.run = server.run
        self.run(source_site.SCHEMA)


def check_connections(node, db, server, path):
    user = db.add("connected")
    named = f"localhost:{server.port}"
    for result, changes in (
            ("OK", {"servers": str(server.folder / path)}),
            ("OK", {"servers": named, "ca": server.ca}),
            (LATER, {"ca": server.ca}),  # the certificate is for localhost
            (LATER, {"servers": named, "ca": interop.certificate(node)}),
            (LATER, {"password_file": server.ca})):
        configure(node, db.settings(**changes))
        assert login(node, user) == result, changes
    assert databases.PASSWORD not in node.log_text()


def check_failures(node, db, server, sleep):
    user = db.add("unlucky")
    configure(node, db.settings(timeout="1s", password_query=(
        f"SELECT '%u' AS password, {sleep}(20)")))
    assert login(node, user) == LATER
    with socket.create_server(("127.0.0.1", 0)) as silent:
        hung = f"127.0.0.1:{silent.getsockname()[1]}"
        configure(node, db.settings(timeout="5s", servers=[
            hung, f"127.0.0.1:{murder.free_port()}", db.connection["servers"]]))
        assert login(node, user) == "OK"
        await_trouble(node, "sql")
    configure(node, db.settings())
    assert login(node, user) == "OK"
    server.process.send_signal(signal.SIGQUIT)
    server.process.wait()
    server.start()
    assert login(node, user) == "OK"


def check_locked_table(node, db, lock, unlock, sessions):
    """No query outlives its timeout. `sessions` counts those that wait."""
    user = db.add("locked")
    configure(node, db.settings(timeout="1s"))
    assert login(node, user) == "OK"
    with ThreadPoolExecutor(8) as pool:
        holding = pool.submit(db.run, lock)
        until(lambda: login(node, user) == LATER)
        assert set(pool.map(lambda _: login(node, user), range(7))) == {LATER}
        configure(node, "")
        until(lambda: int(db.run(sessions)) == 0)
        db.run(unlock())
        holding.exception()
    configure(node, db.settings())
    assert login(node, user) == "OK"


def check_wrong_certificate(node, db, server):
    """MariaDB counts the handshakes that a host breaks off."""
    def aborted():
        row = db.run("SHOW GLOBAL STATUS LIKE 'Aborted_connects'")
        return int(row.split()[1])

    user, before = db.add("wary"), aborted()
    configure(node, db.settings(ca=server.ca))
    assert {login(node, user) for _ in range(60)} == {LATER}
    until(lambda: "less often" in await_trouble(node, "sql")["problem"])
    assert 0 < aborted() - before < 20
    configure(node, db.settings())
    assert login(node, user) == "OK"


def check_time_ids(node, db, name, column, sessions, printed):
    """`printed` gives the text that earlier releases have bound."""
    def asking(value):
        configure(node, db.settings(user_query=(
            f"SELECT {value} AS account_id FROM account WHERE email = '%u'")))

    db.run(f"ALTER TABLE account ADD {name} {column}")
    users = []
    for number, session in enumerate(sessions):
        db.run(session)
        for value in printed % name, name:
            users.append(db.add(f"{name}{number}{len(users)}"))
            db.set(users[-1], f"{name} = '2024-05-16 07:08:09'")
            asking(value)
            assert login(node, users[-1]) == "OK"
        assert {login(node, user) for user in users} == {"OK"}, session
    db.set(users[-1], f"{name} = {name} + INTERVAL '24' HOUR")
    assert login(node, users[-1]) == "NO [CONTACTADMIN]"


def check_postgresql_ids(node, db):
    sessions = [f"ALTER DATABASE mail SET timezone = '{zone}'; "
                f"ALTER DATABASE mail SET datestyle = '{style}'"
                for zone, style in (
                    ("Asia/Kathmandu", "SQL, DMY"), ("Europe/Berlin", "German"),
                    ("Asia/Kolkata", "Postgres, MDY"), ("UTC", "SQL, MDY"),
                    ("America/St_Johns", "ISO, MDY"))]
    for column in "timestamptz", "timestamp", "date":
        check_time_ids(node, db, "a" + column, column, sessions, "%s::text")


@test
def mariadb():
    with databases.MariaDB(murder.free_port()) as server, \
            source_site.new_node() as node:
        db = Remote(node, server, "mysql", "`")
        source_site.check_database(node, db)
        panel_site.check_story([node], db, seed=2, steps=40)
        check_connections(node, db, server, "socket")
        check_failures(node, db, server, "SLEEP")
        check_locked_table(
            node, db, "LOCK TABLES account WRITE; SELECT SLEEP(600)",
            lambda: "KILL " + db.run(
                "SELECT id FROM information_schema.processlist "
                "WHERE info LIKE 'SELECT SLEEP(600)'"),
            "SELECT COUNT(*) FROM information_schema.processlist "
            "WHERE state LIKE 'Waiting for table%'")
        check_wrong_certificate(node, db, server)
        for column in "TIMESTAMP", "DATETIME":
            check_time_ids(
                node, db, "a" + column.lower(), column + " NULL",
                [f"SET GLOBAL time_zone = '{zone}'"
                 for zone in ("+05:45", "-03:00", "SYSTEM")], "CONCAT(%s)")
        db.run("ALTER TABLE account CONVERT TO CHARACTER SET latin1")
        assert login(node, "иван@example.org") == WRONG
        assert login(node, db.add("latin")) == "OK"
        db.run("CREATE PROCEDURE find(name TEXT) "
               "SELECT password FROM account WHERE email = name")
        configure(node, db.settings(password_query='CALL find("%u")'))
        user = db.add("called")
        assert login(node, user) == login(node, user) == "OK"


@test
def postgresql():
    with databases.PostgreSQL(murder.free_port()) as server, \
            source_site.new_node() as node:
        db = Remote(node, server, "pgsql", '"')
        source_site.check_database(node, db)
        panel_site.check_story([node], db, seed=2, steps=40)
        check_connections(node, db, server, f".s.PGSQL.{server.port}")
        check_failures(node, db, server, "pg_sleep")
        check_locked_table(
            node, db, "BEGIN; LOCK account; SELECT pg_sleep(600)",
            lambda: "SELECT pg_terminate_backend(pid) FROM pg_locks "
            "WHERE relation = 'account'::regclass AND granted",
            "SELECT COUNT(*) FROM pg_locks WHERE NOT granted")
        check_postgresql_ids(node, db)


@test
def a_stop_does_not_wait_for_a_listing():
    for kind, driver, sleep in ((databases.MariaDB, "mysql", "SLEEP"),
                                (databases.PostgreSQL, "pgsql", "pg_sleep")):
        with kind(murder.free_port()) as server, source_site.new_node() as node:
            panel_site.check_stop(node, Remote(node, server, driver, ""),
                                  f"SELECT {sleep}(600) AS username")


# The same conditions: root, and the packages of Debian 12.
if reason := dovecot_server.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
test.run()
