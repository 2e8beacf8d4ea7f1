"""What the tests of account sources share: a node that is reconfigured for each
test, clients, and the cases that every SQL database must pass."""

import base64
import contextlib
import hashlib
import itertools
import json
import sqlite3
from pathlib import Path

import line_clients
import murder
from login_client import Client
from murder import PASSWORD
from accounts.pam import LATER, WRONG, login
from polling import until
from commands.troubles import await_trouble, await_well

NUMBERS = itertools.count()
MARK = "\n# sources\n"
SCHEMA = """
CREATE TABLE account (
    email VARCHAR(99), login VARCHAR(99), password VARCHAR(200),
    quota BIGINT DEFAULT 0, active INT DEFAULT 1, nologin CHAR(1),
    allow_nets VARCHAR(99), imapsecured INT DEFAULT 1, imaptls INT DEFAULT 1,
    imap INT DEFAULT 1, pop3secured INT DEFAULT 1, smtpsecured INT DEFAULT 1,
    lmtp INT DEFAULT 1);
"""
PASSWORD_QUERY = """
SELECT email AS user, password, nologin, allow_nets FROM account -- it's live
WHERE (email = '%n@%d' OR login = '%{user | lower}') AND account.%Ls%Lc = 1
AND active = 1;
"""


def hashed(password):
    digest = hashlib.sha256(password.encode() + b"salt").digest()
    return "{SSHA256}" + base64.b64encode(digest + b"salt").decode()


def section(name, **values):
    return "".join(f"{name}.{key} = {json.dumps(value)};\n"
                   for key, value in values.items() if value is not None)


def new_node(failures=0):
    node = line_clients.listening(murder.Node(
        settings="mail_groups = 1;", env={"MURDER_TUNE": "probe_ms=500"},
        login='plain_without_tls = true; delay = "0s"; '
              f"failures_per_user = 0; failures_per_address = {failures};"))
    node.auth_port, node.map_port = murder.free_port(), murder.free_port()
    node.policy_port = murder.free_port()
    with open(node.config, "a") as config:
        config.write(section("listen", auth=f"127.0.0.1:{node.auth_port}",
                             policy=f"127.0.0.1:{node.policy_port}",
                             socketmap=f"127.0.0.1:{node.map_port}"))
    return node


def write(node, settings, cache="0s"):
    config = Path(node.config)
    config.write_text(config.read_text().split(MARK)[0] + MARK + settings
                      + section("sources", cache=cache, recheck="200ms"))


def configure(node, settings, **options):
    write(node, settings, **options)
    node.ctl("reload")


def session(node, user, password=None):
    client = Client(node)
    reply = client.login(user, password or PASSWORD % user)
    assert reply.startswith("OK"), reply
    return client


def deliver(node, address):
    """A new message each time, as a repeated one counts as delivered."""
    with node.lmtp() as lmtp:
        return lmtp.deliver("a@b.test", [address],
                            murder.message(next(NUMBERS)))[address][0]


def accounts(node):
    return {user["name"] for user in node.ctl("user", "list")["users"]}


class Database:
    """Subclasses have run(), `domain`, `connection` and `user_query`."""

    def settings(self, **changes):
        return section("sql", **{
            **self.connection, "password_query": PASSWORD_QUERY,
            "user_query": self.user_query, "timeout": "30s", **changes})

    def add(self, local):
        user = f"{local}@{self.domain}"
        self.run("INSERT INTO account (email, password) VALUES ('%s', '%s');"
                 % (user.replace("'", "''"), hashed(PASSWORD % user)))
        return user

    def set(self, user, change):
        self.run(f"UPDATE account SET {change} WHERE email = '{user}';")


class Sqlite(Database):
    domain = "sqlite.test"
    user_query = """SELECT "mail" AS uid, "/srv/%d/%1n/%n" AS home,
        '*:bytes=' || quota AS quota_rule FROM account
        WHERE email = '%u' AND "%Ls%Lc" = 1 AND active = 1"""

    def __init__(self, path):
        self.path = path
        self.connection = {"driver": "sqlite", "database": str(path)}
        self.run(SCHEMA)

    def run(self, text):
        with contextlib.closing(sqlite3.connect(self.path, 60)) as database:
            database.executescript(text)


def check_logins(node, db):
    assert login(node, "jane@" + db.domain) == WRONG
    jane = db.add("jane")
    assert login(node, jane, "wrong") == WRONG
    assert jane not in accounts(node)
    assert login(node, jane.upper(), PASSWORD % jane) == "OK"
    db.set(jane, f"login = 'web1', password = '{hashed('new')}'")
    assert login(node, jane) == WRONG
    assert login(node, "web1", "new") == "OK"
    assert "web1" not in accounts(node)
    for change, result in (("allow_nets = '192.0.2.0/24'", WRONG),
                           ("allow_nets = '::1, 127.0.0.9/8'", "OK"),
                           ("nologin = 'n'", WRONG), ("nologin = NULL", "OK"),
                           ("pop3secured = 0", "OK")):
        db.set(jane, change)
        assert login(node, jane, "new") == result, change
    pop = line_clients.Pop3(node.pop3_port)
    pop.ok("USER " + jane)
    assert pop.command("PASS new").startswith("-ERR [AUTH]")
    for value in ("NULL", "''", "'*'", "'new'"):
        db.set(jane, "password = " + value)
        assert login(node, jane, "new") == login(node, jane, "*") == WRONG


def check_names(node, db):
    """Quotes stay text, and a loose collation makes no second account."""
    neil, rene = db.add("o'neil"), db.add("rene")
    assert login(node, neil) == "OK" and deliver(node, neil) == 250
    for name in ("x'OR'1'='1", rene + "'--", "x\\"):
        assert login(node, name, PASSWORD % rene) == WRONG, name
    report = node.try_ctl("user", "test", "rené@" + db.domain)[1]
    assert report["mail"]["result"] == "unknown", report
    db.add("rene")
    assert login(node, rene) == LATER


def check_mail(node, db):
    assert deliver(node, "kim@" + db.domain) == 550
    kim = db.add("kim")
    assert deliver(node, "Kim+news@" + db.domain) == 250
    for change, code in (("quota = 10", 452), ("quota = 5368709120", 250),
                         ("lmtp = 0", 550), ("lmtp = 1, nologin = 'y'", 250),
                         ("nologin = NULL", 250)):
        db.set(kim, change)
        assert deliver(node, kim) == code, change
    client = session(node, kim)
    assert client.count() == 4
    assert " 5242880" in client.text("GETQUOTAROOT INBOX")
    assert "SQL: the quota is 5" in node.ctl_text("user", "test", kim)


def check_sessions(node, db):
    changes = ("active = 0", "nologin = 'y'", "imapsecured = 0",
               f"password = '{hashed('new')}'", "pop3secured = 0")
    users = [db.add(f"open{number}") for number in range(len(changes))]
    clients = [session(node, user) for user in users]
    for user, change in reversed(list(zip(users, changes, strict=True))):
        db.set(user, change)
    for client in clients[:-1]:
        assert client.response().startswith("* BYE")
    clients[-1].ok("NOOP")


def check_broken_query(node, db):
    user = db.add("patient")
    client = session(node, user)
    db.run("ALTER TABLE account RENAME TO away;")
    assert login(node, user) == LATER and deliver(node, user) == 451
    assert "account" in await_trouble(node, "sql")["problem"]
    db.run("ALTER TABLE away RENAME TO account;")
    assert login(node, user) == "OK"
    await_well(node)
    client.ok("NOOP")


def check_password_in_query(node, db):
    user = db.add("plain")
    db.set(user, "password = 'it''s secret'")
    query = ("SELECT NULL AS password, 'Y' AS nopassword FROM account "
             "WHERE email = '%u'")
    configure(node, db.settings(password_query=query))
    assert login(node, user, "anything") == WRONG
    configure(node, db.settings(password_query=query + " AND password = '%w'"))
    assert login(node, user, "anything") == WRONG
    assert login(node, user, "it's secret") == "OK"
    assert "s secret" not in node.log_text()


def check_cache(node, db):
    configure(node, db.settings(), cache="1h")
    assert deliver(node, "cached@" + db.domain) == 550
    user = db.add("cached")
    assert login(node, user) == "OK" and deliver(node, user) == 250
    db.set(user, "active = 0")
    assert login(node, user) == WRONG and deliver(node, user) == 250
    configure(node, db.settings(), cache="200ms")
    db.set(user, "active = 1")
    assert deliver(node, user) == 250
    db.set(user, "active = 0")
    until(lambda: deliver(node, user) == 550)


def check_database(node, db):
    for check in (check_logins, check_names, check_mail, check_sessions,
                  check_broken_query, check_password_in_query, check_cache):
        configure(node, db.settings())
        check(node, db)
