#!/usr/bin/env python3
"""An iRedMail site on a Dovecot pair moves by docs/moving.md, while it works,
and then moves back by docs/going-back.md.

Dovecot and Postfix get the lines that `murderctl cutover` prints.
"""

import collections
import contextlib
import imaplib
import json
import os
import poplib
import re
import shlex
import shutil
import smtplib
import ssl
import threading
from pathlib import Path

import balancer
import dovecot_server
import interop
import iredmail_site as site
from interop import murder
from murder import ok
from postfix_server import peers
from services import postfix

import databases  # of the benchmarks
from polling import pace, until  # of the scenarios

test = murder.Tests()
PAGE = Path(murder.ROOT, "docs/moving.md").read_text()
COMMANDS_MAX = 15
USERS = ["ann@example.org", "bob@example.org", "cat@example.net",
         "dan@example.net"]
ANN, BOB = USERS[:2]
LIMITED = {"idle@example.org": "active = 0",
           "office@example.org": "allow_nets = '192.0.2.0/24'",
           "nopop@example.org": "enablepop3 = 0, enablepop3secured = 0, "
                                "enablepop3tls = 0"}
OLD_HOST = "mail.example.org"  # the name in the certificate
PROXY_PASSWORD = "secret-of-the-proxy"

MBSYNC = """IMAPStore far
Host {host}
User {user}
Pass {password}
SSLType IMAPS

MaildirStore near
Path {folder}/
Inbox {folder}/INBOX
SubFolders Verbatim

Channel all
Far :far:
Near :near:
Patterns INBOX Team
Create Near
SyncState *
"""


class Node(murder.Node):
    """On one of the machines, which share the test's loopback address."""

    def __init__(self, number):
        super().__init__(name=f"n{number}", init=False)
        self.address = f"10.0.0.1{number}"

    def set_up(self, kind, *files):
        interop.run(
            murder.BUILD + "/murderctl", "setup", "--yes", "--cluster", kind,
            "--config", self.config, "--data", self.data, "--hostname",
            self.name + ".example.org", "--cluster-address",
            self.address + ":2005",
            *(("--import", ",".join(map(str, files))) if files else ()))

    def leave_loopback(self):
        path = Path(self.config)
        path.write_text(re.sub(
            r"(?m)^listen\..*", lambda line: re.sub(
                r"127\.0\.0\.1|\*", self.address, line[0]),
            path.read_text()) + 'store.wal_segment = "1M";\n'
            'mta.trusted_networks = [ "127.0.0.1", "10.0.0.0/24" ];\n')


class Traffic(contextlib.AbstractContextManager):
    """Each user's client polls both machines, and mail for each arrives."""

    def __init__(self, mtas):
        self.ends = threading.Event()
        self.sent = collections.defaultdict(list)
        self.views = collections.defaultdict(list)
        self.refusals, self.faults = [], []
        self.threads = [
            threading.Thread(target=self.work, args=(user, mtas[number % 2]))
            for number, user in enumerate(USERS)]
        for thread in self.threads:
            thread.start()

    def __exit__(self, *failure):
        self.ends.set()
        for thread in self.threads:
            thread.join()

    def work(self, user, mta):
        number = 1000 * (1 + USERS.index(user))
        try:
            while not self.ends.is_set():
                number += 1
                self.poll(user, f"10.0.0.1{1 + number % 2}")
                with contextlib.suppress(smtplib.SMTPServerDisconnected,
                                         ConnectionError), mta.smtp() as smtp:
                    smtp.sendmail("a@example.com", user, murder.message(number))
                    self.sent[user].append(number)
                pace(1)
        except Exception as error:
            self.faults.append((user, error))

    def poll(self, user, address):
        try:
            with site.imap(address, user) as client:
                count = int(ok(client.select())[0])
                self.views[user].append(
                    (count, client.response("UIDVALIDITY")[1][0]))
        except (OSError, imaplib.IMAP4.abort):
            pass  # a server is being restarted
        except imaplib.IMAP4.error as error:
            assert "[UNAVAILABLE]" in str(error), error
            self.refusals.append(user)

    def await_round(self):
        """Until each client has polled both machines."""
        before = {user: len(self.views[user]) for user in USERS}
        until(lambda: all(len(self.views[user]) > before[user] + 2
                          for user in USERS), lambda: self.faults, 120)


class Caches:
    """What mbsync and a POP3 client have of ANN's mail, from machine A."""

    def __init__(self):
        self.folder = Path("/run/mbsync")
        self.folder.mkdir()
        Path("/run/mbsyncrc").write_text(MBSYNC.format(
            host=OLD_HOST, user=ANN, password=murder.PASSWORD % ANN,
            folder=self.folder))
        self.files, self.uidls = self.fetch()

    def fetch(self):
        interop.run("mbsync", "-c", "/run/mbsyncrc", "-a", env={"HOME": "/run"})
        client = poplib.POP3_SSL(OLD_HOST, timeout=60,
                                 context=ssl._create_unverified_context())
        client.user(ANN)
        client.pass_(murder.PASSWORD % ANN)
        uidls = {line.split()[1] for line in client.uidl()[1]}
        client.quit()
        return {path.name.split(":")[0]
                for path in self.folder.glob("*/[cn]??/*")}, uidls

    def count_new(self):
        """The messages that each client fetches. None may be gone."""
        files, uidls = self.fetch()
        assert self.files <= files and self.uidls <= uidls
        new = len(files - self.files), len(uidls - self.uidls)
        self.files, self.uidls = files, uidls
        return new


class Administrator:
    """Counts the commands."""

    def __init__(self):
        self.commands = 0

    def run(self, node, *words, status=0, stdin=""):
        self.commands += 1
        done = node.run_ctl("--json", *words, stdin=stdin, seconds=600)
        assert done.returncode == status, done
        return json.loads(done.stdout)


def lines_of(answer, *keys):
    """The lines of the instructions whose texts have one of the words."""
    return [line for one in answer["instructions"] for line in one["lines"]
            if any(key in one["text"] for key in keys)]


def block(title):
    [text] = re.findall(r"```text\n(# %s\n.*?)```" % title, PAGE, re.S)
    return text


def numbers(address, user):
    with site.imap(address, user) as client:
        ok(client.select())
        found = ok(client.fetch("1:*", "(BODY.PEEK[HEADER.FIELDS (SUBJECT)])"))
    return sorted(map(int, re.findall(rb"Subject: message (\d+)", b"".join(
        part[1] for part in found if isinstance(part, tuple)))))


def fill(db, pair):
    for user in (*USERS, *LIMITED):
        site.add_user(db, user)
        with site.imap(pair[0].address, user) as client:
            ok(client.append("INBOX", None, None, murder.message(1)))
            ok(client.create("Team"))
            if user not in (BOB, "idle@example.org"):
                ok(client.setacl("Team", BOB, "lr"))
        # Without the user's lock, this can deadlock with the replicator.
        pair[0].doveadm("sync", "-d", "-l", "30", "-u", user)
    for user, change in LIMITED.items():
        db.run(f"UPDATE mailbox SET {change} WHERE username = '{user}'")


def form_cluster(admin, pair, nodes, stack):
    """Steps 1 and 2 of the page."""
    Path("/etc/murder/sql.password").write_text(databases.PASSWORD)
    for dovecot in pair:
        (dovecot.folder / "dovecot.txt").write_text(
            dovecot.doveadm("config", "-nP"))
    (pair[0].folder / "masters").write_text(
        f"murder:{{PLAIN}}{PROXY_PASSWORD}\n")
    rest = re.search(r"user_query = SELECT \.\.\. (.*?)```", PAGE, re.S)[1]
    (pair[0].folder / "murder-sql.conf.ext").write_text(
        site.SQL[:site.SQL.rindex("FROM")] + rest)
    pair[0].restart_with(
        (block("Dovecot 2.3") + block("Users with limits"))
        .replace("/etc/dovecot", "/mnt").replace("192.0.2.", "10.0.0."))
    for dovecot in pair:
        dovecot.restart_with(block("Free the standard ports"))
    for node, dovecot, kind in zip(nodes, pair, ("first", "join"),
                                   strict=False):
        node.set_up(kind, dovecot.folder / "dovecot.txt",
                    dovecot.folder / "dovecot-sql.conf.ext")
    nodes[2].set_up("witness")
    admin.commands += len(nodes)
    for node in nodes:
        node.leave_loopback()
        stack.enter_context(node)
    admin.run(nodes[0], "init", "n1")
    for node, roles in ((nodes[1], ()), (nodes[2], ("--roles", "witness"))):
        token = admin.run(nodes[0], "token", "create", node.name, *roles)
        admin.run(node, "join", token["token"])


def put_in_front(admin, nodes):
    """Step 3. The page has the lines that the command prints."""
    answer = nodes[1].ctl("cutover")
    page = block("Dovecot 2.3").replace("192.0.2.", "10.0.0.").splitlines()
    assert set(lines_of(answer, "configuration")) == set(page[1:]), answer
    words = shlex.split(answer["next"].replace("HOST", OLD_HOST))[1:]
    return admin.run(nodes[0], *words, stdin=PROXY_PASSWORD + "\n")


def redirect_mail(admin, nodes, mtas, answer):
    """Step 4. transport_maps overrides virtual_transport, and that is seen."""
    addresses = ",".join(f"127.0.0.1:{mta.smtp_port}" for mta in mtas)
    for line in lines_of(answer, "each Postfix", "Apply"):
        mtas[0].shell(line)
    status, answer = nodes[0].try_ctl("cutover", "--move", "--mta", addresses,
                                      "--probe-wait", "5")
    assert status == 1 and answer["steps"][3]["state"] == "failed", answer
    for mta, printed in zip(mtas, (answer, nodes[1].ctl("cutover")),
                            strict=True):
        for line in lines_of(printed, "each Postfix", "transport_maps",
                             "master.cf", "Apply"):
            mta.shell(line)
    answer = admin.run(nodes[1], "cutover", "--mta", addresses)
    assert answer["next"].endswith("--move"), answer


def move(db, pair, mtas, nodes, stack):
    admin = Administrator()
    with Traffic(mtas) as traffic:
        traffic.await_round()
        form_cluster(admin, pair, nodes, stack)
        until(lambda: set(traffic.refusals) == set(USERS), "the guard", 60)
        answer = put_in_front(admin, nodes)
        traffic.await_round()
        redirect_mail(admin, nodes, mtas, answer)
        until(lambda: all(map(site.Dovecot.has_replicated, pair)),
              "replication", 120, interval=1)
        pair[1].halt()
        admin.run(nodes[0], "cutover", "--move")
        traffic.await_round()
        pair[0].doveadm("save", "-u", ANN, input=murder.message(2))
        site.add_user(db, "new@example.net")
        pair[0].doveadm("save", "-u", "new@example.net",
                        input=murder.message(1))
        answer = admin.run(nodes[1], "cutover", "--finish")
        assert answer["finished"], answer
        pair[0].halt()
        traffic.await_round()
    print("#", admin.commands, "murderctl commands")
    assert admin.commands <= COMMANDS_MAX
    assert not traffic.faults, traffic.faults
    return traffic


def check(db, nodes, traffic):
    for user in USERS:
        counts, validities = zip(*traffic.views[user], strict=True)
        assert min(counts) > 0 and len(set(validities)) == 1, traffic.views
        assert numbers(nodes[1].address, user) == [
            1, *[2] * (user == ANN), *traffic.sent[user]], user
    with site.imap(nodes[0].address, BOB) as client:
        assert ok(client.myrights(f"Shared/{ANN}/Team"))[0].endswith(b" lr")
    for user in ("idle@example.org", "office@example.org"):
        with contextlib.suppress(imaplib.IMAP4.error):
            site.imap(nodes[0].address, user)
            raise AssertionError(user + " has lost the limit")
    db.run("UPDATE mailbox SET active = 1, allow_nets = NULL")
    for user in (*LIMITED, "new@example.net"):
        assert numbers(nodes[0].address, user) == [1], user


def move_back(db, dovecot, nodes, configuration):
    mail = dovecot.folder / "mail"
    Path("/run/homes").write_text(db.run(
        "SELECT username, CONCAT('/mnt/mail/', maildir) FROM mailbox"))
    for home in mail.glob("*-2020.*"):
        shutil.rmtree(home)
    dovecot.start()
    nodes[0].ctl("backend", "add", "old", "--imap", OLD_HOST + ":10143",
                 "--lmtp", OLD_HOST + ":10124", "--pop3", OLD_HOST + ":10110",
                 "--sieve", OLD_HOST + ":14190", "--user", "murder",
                 stdin=PROXY_PASSWORD)
    nodes[0].ctl("migrate", "back", mail, "--homes", "/run/homes",
                 "--home-root", "/mnt/mail", "--sieve-active", "active.sieve",
                 "--switch", "old", "--accept-loss")
    for node in reversed(nodes):
        node.stop()
    (dovecot.folder / "conf").write_text(configuration)
    dovecot.restart_with("")


@test
def the_site_moves_while_it_works():
    with open("/etc/hosts", "a") as hosts:
        hosts.write(f"10.0.0.11 {OLD_HOST}\n")
    with contextlib.ExitStack() as stack:
        db = stack.enter_context(databases.MariaDB(3306))
        site.install(db)
        pair = [stack.enter_context(site.Dovecot(number)) for number in (1, 2)]
        mtas = [stack.enter_context(site.Postfix(one)) for one in pair]
        fill(db, pair)
        configuration = (pair[0].folder / "conf").read_text()
        caches = Caches()
        nodes = [Node(number) for number in (1, 2, 3)]
        traffic = move(db, pair, mtas, nodes, stack)
        for mta in mtas:
            until(mta.is_drained, mta.log, 60, interval=1)
            assert "status=bounced" not in mta.log()
        check(db, nodes, traffic)
        # ANN also has the late message, and the probe that went astray.
        assert caches.count_new() == (len(traffic.sent[ANN]) + 2,) * 2
        before = {user: numbers(OLD_HOST, user) for user in USERS}
        move_back(db, pair[0], nodes, configuration)
        assert caches.count_new() == (0, 0)
        assert {user: numbers(OLD_HOST, user) for user in USERS} == before


if balancer.TOP not in os.environ and not dovecot_server.missing():
    for program in ("dovecot-mysql", "mariadb", "postfixadmin"):
        peers.unpacked(program)
postfix.enter()
test.run()
