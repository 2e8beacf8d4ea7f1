#!/usr/bin/env python3
"""Debian's Dovecot as it is installed moves to one node by docs/moving.md.

It has PAM, names without a domain, and mbox. Postfix delivers by local(8), with
/etc/aliases and dovecot-lda as its mailbox_command.
"""

import contextlib
import json
import re
import shlex
import shutil
from pathlib import Path

import interop
import iredmail_site
import postfix_server
from interop import murder
from murder import ok
from postfix_server import peers
from services import postfix

from polling import until  # of the scenarios

test = murder.Tests()
PAGE = Path(murder.ROOT, "docs/moving.md").read_text()
USERS = ("ann", "bob")
LEAVER = "cat"
HOST = "mail.example.org"  # the name in the certificate
SECRET = "secret-of-the-proxy"
LIST = ("--users", "/run/users.txt")
CONFIG = Path("/etc/dovecot/dovecot.conf")

LOGS = """log_path = /var/log/dovecot.log
protocol lda {
  log_path = /dev/stderr
  stats_writer_socket_path =
  mail_privileged_group =
}
"""
MAIN = """
mydestination = example.org, localhost
myorigin = example.org
alias_maps = inline:{ postmaster=ann }
transport_maps = inline:{ partner.example=discard: }
recipient_delimiter = +
mailbox_command = /usr/lib/dovecot/dovecot-lda -f "$SENDER" -a "$RECIPIENT"
"""


def install():
    """What Debian's packages do, in this test's own /etc and /home."""
    files = peers.unpacked("dovecot")
    for folder, mode in (("/home", "755"), ("/var/mail", "1777")):
        interop.run("mount", "-t", "tmpfs", "-o", "gid=8,mode=" + mode, "tmpfs",
                    folder)
    interop.run("mount", "-t", "overlay", "overlay", "-o",
                f"lowerdir={files}/usr:/usr", "/usr")
    shutil.copytree("/usr/share/dovecot", CONFIG.parent, dirs_exist_ok=True)
    shutil.copy(files / "etc/pam.d/dovecot", "/etc/pam.d")
    CONFIG.write_text("protocols = imap pop3 sieve\n" + CONFIG.read_text()
                      + LOGS)
    (CONFIG.parent / "private").mkdir(exist_ok=True)
    shutil.copy(postfix.CERTIFICATE, CONFIG.parent / "private/dovecot.pem")
    shutil.copy(postfix.KEY, CONFIG.parent / "private/dovecot.key")
    for user in ("dovecot", "dovenull"):
        interop.run("sh", "-c", f"id {user} || useradd --system -U {user}")
    for user in (*USERS, LEAVER):
        interop.run("useradd", "--create-home", user)
        interop.run("chpasswd",
                    input=f"{user}:{murder.PASSWORD % user}".encode())
    with open("/etc/hosts", "a") as hosts:
        hosts.write(f"127.0.0.1 {HOST}\n")


@contextlib.contextmanager
def dovecot(port):
    server = peers.Server("dovecot", {"imap": port}, "", ["dovecot", "-F"])
    try:
        yield
    except BaseException:
        print(Path("/var/log/dovecot.log").read_text()[-3000:])
        raise
    finally:
        server.stop()


def block(title):
    [text] = re.findall(r"```\w+\n(# %s\n.*?)```" % title, PAGE, re.S)
    return text


def send(mta, address, number):
    with mta.smtp() as smtp:
        smtp.sendmail("a@example.com", address, murder.message(number))
    until(lambda: iredmail_site.Postfix.is_drained(mta), mta.log, 60,
          interval=1)


def view(user):
    with iredmail_site.imap(HOST, user) as client:
        ok(client.select())
        found = ok(client.fetch("1:*", "(BODY.PEEK[HEADER.FIELDS (SUBJECT)])"))
        return client.response("UIDVALIDITY")[1][0], list(map(int, re.findall(
            rb"Subject: message (\d+)",
            b"".join(part[1] for part in found if isinstance(part, tuple)))))


class Node(murder.Node):
    def __init__(self):
        """Steps 1 and 2, up to the start."""
        super().__init__(init=False)
        Path("/run/dovecot.txt").write_bytes(interop.run("doveconf", "-nP"))
        Path("/etc/dovecot/masters").write_text(f"murder:{{PLAIN}}{SECRET}\n")
        interop.run(murder.BUILD + "/murderctl", "setup", "--yes", "--config",
                    self.config, "--data", self.data, "--import",
                    "/run/dovecot.txt")
        with open(self.config, "a") as config:
            config.write('store.wal_segment = "1M";\n')

    def cutover(self, *words, status=0):
        done = self.run_ctl("--json", "cutover", *words, stdin=SECRET + "\n",
                            seconds=600)
        assert done.returncode == status, done
        return json.loads(done.stdout)


def lines_of(answer, key):
    return [line for one in answer["instructions"] for line in one["lines"]
            if key in one["text"]]


def put_in_front(node):
    """Step 3. `result_success` does not suit PAM, and that is seen."""
    stock = CONFIG.read_text() + block("Free the standard ports")
    answer = node.cutover()
    printed = "\n".join(lines_of(answer, "configuration")) + "\n"
    assert "login_trusted_networks =" in printed, printed
    CONFIG.write_text(
        stock + block("Dovecot 2.3").replace("192.0.2.11", "127.0.0.1"))
    with dovecot(10143):
        words = shlex.split(answer["next"].replace("HOST", HOST))[2:]
        [line] = lines_of(node.cutover(*words), "List")
        interop.run("sh", "-c", line, cwd="/run")
        answer = node.cutover(*LIST, status=1)
        assert "result_success" in answer["steps"][1]["text"], answer
    CONFIG.write_text(stock + printed)


def redirect_mail(mta):
    """Step 4. Dovecot's LMTP knows ann, but not ann@example.org."""
    [lines] = re.findall(r"```sh\n(.*mailbox_transport[^`]*)", PAGE)
    mta.tool("mount", "--bind", mta.config, "/etc/postfix")
    iredmail_site.Postfix.shell(mta, lines)
    mta.await_log("reload --")
    send(mta, "postmaster@example.org", 2)
    send(mta, "bob+tag@localhost", 2)
    assert "status=bounced" not in mta.log()


def move(node, mta):
    """Steps 5 and 6. The machine has accounts without a home."""
    answer = node.cutover(*LIST, "--move", "--probe-to", "ann@example.org",
                          "--mta", f"127.0.0.1:{mta.smtp_port}", status=1)
    for failed in answer["migrations"]:
        assert failed["name"] not in (*USERS, LEAVER), answer
        for line in lines_of(answer, "no mail"):
            node.run_ctl(*line.replace("USER", failed["name"]).split()[1:])
    interop.run("userdel", "--force", LEAVER)
    answer = node.cutover(*LIST, "--finish", status=1)
    assert "deleted" in answer["instructions"][-1]["text"], answer
    node.cutover(*LIST, "--finish", "--accept-unchecked")


@test
def system_users_move_and_no_mail_bounces():
    install()
    with postfix_server.Postfix(MAIN) as mta:
        with dovecot(993):
            for user in USERS:
                send(mta, user + "@example.org", 1)
            validities = {user: view(user)[0] for user in USERS}
        with Node() as node:
            node.ctl("init", "n1")
            put_in_front(node)
            with dovecot(10143):
                redirect_mail(mta)
                for user in USERS:
                    assert view(user) == (validities[user], [1, 2])
                move(node, mta)
            send(mta, "postmaster@example.org", 3)
            send(mta, "bob@localhost", 3)
            for user in USERS:
                assert view(user) == (validities[user], [1, 2, 3])


postfix.enter()
test.run()
