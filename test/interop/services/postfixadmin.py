#!/usr/bin/env python3
"""A PostfixAdmin site moves to three nodes by docs/postfixadmin.md.

MariaDB, PostfixAdmin, Dovecot, Postfix, HAProxy, Roundcube and rspamd are
Debian's, in the private network of postfix.py. The SQL file is that of
PostfixAdmin's manual.
"""

import contextlib
import gzip
import imaplib
import os
import re
import shutil
import subprocess
import urllib.parse
import urllib.request
from pathlib import Path

import balancer
import dovecot_server
import interop
from services import postfix
import postfix_server
import rspamd_server
from interop import murder
from murder import PASSWORD, ok
from postfix_server import peers

import databases  # of the benchmarks
from event_endpoint import await_queues  # of the scenarios
from polling import until

test = murder.Tests()
PAGE = Path(murder.ROOT, "docs/postfixadmin.md").read_text()
JANE = "jane@example.org"

ENTER_PHP = """
mount -t overlay overlay -o lowerdir=postfixadmin/usr:roundcube/usr:/usr /usr
mount --bind roundcube/var/lib /var/lib
cd "$0"
exec php -d extension=mysqlnd -d extension=pdo_mysql "$@"
"""
PANEL = f"""<?php
$CONF['database_type'] = 'mysqli';
$CONF['database_host'] = '127.0.0.1';
$CONF['database_user'] = $CONF['database_name'] = 'mail';
$CONF['database_password'] = '{databases.PASSWORD}';
$CONF['emailcheck_resolve_domain'] = 'NO';
$CONF['password_validation'] = $CONF['default_aliases'] = [];
$CONF['quota'] = 'YES';
"""
ROUNDCUBE = f"""<?php
$config['db_dsnw'] = 'sqlite:////run/roundcube.db';
$config['log_dir'] = $config['temp_dir'] = '/run';
$config['des_key'] = 'a key of twenty-four ch.';
$config['plugins'] = ['password'];
$config['imap_host'] = 'ssl://10.0.0.13:993';
$config['imap_conn_options'] = ['ssl' => [
    'cafile' => '{postfix.CERTIFICATE}', 'peer_name' => 'mail.example.org']];
$config['password_algorithm'] = 'md5-crypt';
$config['password_db_dsn'] = 'mysql://mail:{databases.PASSWORD}@127.0.0.1/mail';
$config['password_query'] = 'UPDATE mailbox SET password=%P WHERE username=%u';
"""
JUNK = r"""
namespace inbox {
  mailbox Junk {
    auto = subscribe
    special_use = \Junk
  }
}"""
TABLES = {
    "virtual_mailbox_domains": "domain FROM domain WHERE domain",
    "virtual_mailbox_maps": "maildir FROM mailbox WHERE username",
    "virtual_alias_maps": "goto FROM alias WHERE address",
}


def php(folder, *words):
    """Arguments of subprocess."""
    return {"args": ["unshare", "--mount", "sh", "-ec", ENTER_PHP, folder,
                     *words],
            "cwd": peers.unpacked("postfixadmin").parent,
            "env": {"PATH": "/usr/bin:/bin"}, "stdin": subprocess.DEVNULL}


def panel(*words):
    subprocess.run(**php("/usr/share/postfixadmin/scripts",
                         "postfixadmin-cli.php", *words), check=True, stdout=2)


def add_mailbox(user):
    panel("mailbox", "add", user, "--password", PASSWORD % user, "--password2",
          PASSWORD % user, "--quota", "1", "--welcome-mail", "0")


def install_panel():
    etc = Path("/etc/postfixadmin")
    shutil.copytree(peers.unpacked("postfixadmin") / "etc/postfixadmin", etc)
    (etc / "dbconfig.inc.php").write_text(
        "<?php $dbtype = $dbuser = $dbpass = $dbname = '';")
    (etc / "config.local.php").write_text(PANEL)
    subprocess.run(**php("/usr/share/postfixadmin/public", "upgrade.php"),
                   check=True, stdout=subprocess.DEVNULL)
    panel("domain", "add", "example.org")


class Dovecot(databases.DovecotWithMySQL, dovecot_server.Dovecot):
    def prepare(self, text):
        manual = gzip.decompress(Path(
            peers.unpacked("postfixadmin"), "usr/share/doc/postfixadmin",
            "DOCUMENTS/DOVECOT.txt.gz").read_bytes()).decode()
        self.sql = "\n".join([
            "connect = host=127.0.0.1 dbname=mail user=mail password="
            + databases.PASSWORD,
            *(re.search(rf"(?m)^{key} = .*", manual)[0] for key in (
                "driver", "default_pass_scheme", "password_query",
                "user_query", "iterate_query")), ""]).replace(
                    "/var/mail/vmail", "/mnt/mail").replace(
                        "1001", str(peers.MAIL_UID))
        super().prepare(text.replace("passwd-file\n  args = /mnt/users",
                                     "sql\n  args = /mnt/dovecot-sql.conf.ext"))


def converted(old):
    """The listeners and the certificate are those of postfix.py."""
    text = interop.run(
        murder.BUILD + "/murderctl", "import-config", "-",
        old.folder / "dovecot-sql.conf.ext",
        input=old.doveadm("config", "-nP")).decode()
    text, count = re.subn(r'(?m)^sql.user_query = "SELECT ',
                          r"\g<0>created AS account_id, ", text)
    assert count == 1, text
    text = re.sub(r"(?m)^sql.iterate_query = .*", "", text) + re.search(
        r"```text\n(sql.iterate_query.*?)```", PAGE, re.S)[1]
    return re.sub(r"(?m)^((listen|tls)\.\w+|user|login\.delay) = .*", "", text)


def postfix_settings():
    text = re.search(r"```ini\n(.*?)```", PAGE, re.S)[1]
    for name, query in TABLES.items():
        Path("/run", name).write_text(
            "hosts = 127.0.0.1\nuser = mail\ndbname = mail\n"
            f"password = {databases.PASSWORD}\n"
            f"query = SELECT {query} = '%s' AND active\n")
        text += f"{name} = mysql:/run/{name}\n"
    return text


@contextlib.contextmanager
def running_mta():
    server = postfix_server.Postfix(postfix_settings())
    driver = peers.unpacked("postfixadmin") / "usr/lib/postfix/postfix-mysql.so"
    (server.config / "dynamicmaps.cf").write_text(
        f"mysql {driver} dict_mysql_open\n")
    with server:
        interop.run("mount", "--bind", server.folder / "spool", "/var/spool")
        with postfix.running_haproxy(server) as server.haproxy_log:
            yield server


@contextlib.contextmanager
def running_roundcube():
    shutil.copytree(peers.unpacked("roundcube") / "etc/roundcube",
                    "/etc/roundcube", symlinks=True)
    Path("/etc/roundcube/config.inc.php").write_text(ROUNDCUBE)
    with subprocess.Popen(**php(
            "/var/lib/roundcube", "-d", "session.save_path=/run", "-q", "-S",
            "127.0.0.1:80", "-t", "public_html")) as process:
        try:
            until(lambda: peers.listens(80), "Roundcube")
            yield
        finally:
            process.kill()


def change_password(user, new):
    browser = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                          urllib.request.HTTPCookieProcessor())

    def visit(query, page=None, **form):
        if page:
            form["_token"] = re.search(r'"request_token":"(\w+)"', page)[1]
        with browser.open("http://127.0.0.1/?" + query, timeout=60, data=(
                urllib.parse.urlencode(form).encode() or None)) as response:
            return response.read().decode()

    page = visit("_task=login&_action=login", visit(""), _user=user,
                 _pass=PASSWORD % user)
    page = visit("_task=settings&_action=plugin.password-save", page,
                 _curpasswd=PASSWORD % user, _newpasswd=new, _confpasswd=new)
    assert "Successfully saved" in page, page[-2000:]


def session(node, user, password=None):
    """None if the password is refused."""
    client = imaplib.IMAP4_SSL(node.address, timeout=60)
    try:
        client.login(user, password or PASSWORD % user)
    except client.error as error:
        assert "AUTHENTICATIONFAILED" in str(error), error
        return None
    return client


def send(mta, user):
    sent = mta.log().count("status=sent")
    with mta.smtp() as client:
        client.sendmail("a@example.net", user, murder.message(sent + 1))
    mta.await_log("status=sent", sent + 1)


def rcpt_of_large_message(mta, user):
    with mta.smtp() as client:
        client.mail("a@example.net", ["SIZE=1500000"])
        return client.rcpt(user)[0]


def move(db, old, nodes, mta):
    node = nodes[0]
    assert "SQL: found " + JANE in node.ctl_text("user", "test", JANE)
    node.ctl("domain", "add", "example.org")
    old.register(node, "old", "--default")
    node.ctl("cutover", "--mta", f"127.0.0.1:{mta.smtp_port}")
    send(mta, JANE)
    client = session(nodes[1], JANE)
    assert ok(client.select()) == [b"2"]
    node.ctl("cutover", "--finish", "--users", "-",
             stdin=db.run("SELECT username FROM mailbox"))
    old.kill()
    assert ok(client.select()) == [b"2"]
    assert ok(session(nodes[2], JANE).select()) == [b"2"]
    assert session(nodes[2], "idle@example.org")
    return client


def report_spam(node, rspamd, user):
    learned = rspamd.learned()
    words = " ".join(f"offer{learned}x{number}" for number in range(40))
    client = session(node, user)
    ok(client.append("INBOX", None, None, murder.message(0) + words.encode()))
    ok(client.select())
    ok(client.uid("MOVE", "*", "Junk"))
    until(lambda: rspamd.learned() == learned + 1, "rspamd", interval=0.5)


def use(nodes, mta, rspamd, user):
    add_mailbox(user)
    send(mta, user)
    assert [node.count(user) for node in nodes] == [1] * len(nodes)
    report_spam(nodes[0], rspamd, user)
    change_password(user, "changed-in-Roundcube")
    for node in nodes:
        assert not session(node, user)
        assert session(node, user, "changed-in-Roundcube")
    assert postfix.login_code(mta, user) == 535
    assert postfix.login_code(mta, user, "changed-in-Roundcube") == 235
    assert rcpt_of_large_message(mta, user) in (452, 552)
    panel("mailbox", "update", user, "--quota", "2")
    until(lambda: rcpt_of_large_message(mta, user) == 250, interval=1)


def follow(db, node):
    until(lambda: node.run_ctl("source", "reconcile").returncode == 0)
    panel("mailbox", "delete", "kim@example.org")
    db.run("UPDATE mailbox SET username = 'leo@example.org' "
           "WHERE username = 'lee@example.org'")
    node.ctl("source", "reconcile")
    assert [user["name"] for user in node.ctl("user", "list", "--gone")[
        "users"]] == [JANE, "kim@example.org"]
    client = session(node, "leo@example.org", "changed-in-Roundcube")
    assert ok(client.select()) == [b"1"]


def contents(db):
    return db.run("CHECKSUM TABLE " + ",".join(db.run("SHOW TABLES").split()))


@test
def the_site_moves_and_survives_the_death_of_a_node():
    with databases.MariaDB(3306) as db:
        install_panel()
        add_mailbox(JANE)
        add_mailbox("idle@example.org")
        before = contents(db)
        with Dovecot(JUNK) as old, rspamd_server.Rspamd() as rspamd:
            with old.imap(JANE) as client:
                ok(client.append("INBOX", None, None, murder.message(0)))
            Path("/etc/murder/sql.password").write_text(databases.PASSWORD)
            nodes = postfix.Cluster(3)
            for node in nodes.nodes:
                with open(node.config, "a") as config:
                    config.write(converted(old) + rspamd.settings()
                                 + 'sources.recheck = "1s";')
            with nodes, running_mta() as mta, running_roundcube():
                client = move(db, old, nodes, mta)
                assert contents(db) == before
                await_queues(nodes[0], rspamd=12)
                use(nodes.nodes, mta, rspamd, "kim@example.org")
                nodes[0].kill()
                until(lambda: "auth/n1 is DOWN" in mta.haproxy_log.read_text())
                use(nodes.nodes[1:], mta, rspamd, "lee@example.org")
                panel("mailbox", "update", JANE, "--active", "0")
                assert client.readline().startswith(b"* BYE")
                assert not session(nodes[1], JANE)
                follow(db, nodes[1])


if balancer.TOP not in os.environ and not dovecot_server.missing():
    for program in ("dovecot-mysql", "mariadb", "postfixadmin", "roundcube",
                    "rspamd"):
        peers.unpacked(program)
postfix.enter()
test.run()
