"""An iRedMail site on a replicated Dovecot pair, in postfix.py's network.

Each of the two machines has a Dovecot, and a Postfix whose transport_maps pipe
mail to dovecot-lda. Both read one MariaDB. The tables have those of iRedMail's
columns that its queries use.
"""

import imaplib
import re
import shutil
import ssl
from pathlib import Path

import interop
import postfix_server
from interop import murder
from postfix_server import peers
from services import postfix

import databases  # of the benchmarks

SERVICES = [service + suffix for suffix in ("", "secured", "tls")
            for service in ("smtp", "pop3", "imap", "sieve")] + [
    "deliver", "lda", "lmtp", "doveadm", "dsync", "internal", "lib-storage"]
SCHEMA = f"""
CREATE TABLE domain (domain VARCHAR(255) PRIMARY KEY,
    transport VARCHAR(255) DEFAULT 'dovecot', backupmx TINYINT DEFAULT 0,
    active TINYINT DEFAULT 1);
CREATE TABLE mailbox (username VARCHAR(255) PRIMARY KEY, password VARCHAR(255),
    domain VARCHAR(255), maildir VARCHAR(255), quota BIGINT DEFAULT 100,
    storagebasedirectory VARCHAR(255) DEFAULT '/mnt',
    storagenode VARCHAR(255) DEFAULT 'mail', transport VARCHAR(255) DEFAULT '',
    {" ".join(f"`enable{name}` TINYINT DEFAULT 1," for name in SERVICES)}
    allow_nets TEXT, created DATETIME DEFAULT NOW(), active TINYINT DEFAULT 1);
INSERT INTO domain (domain) VALUES ('example.org'), ('example.net');
"""
ACTIVE = ("FROM mailbox,domain WHERE mailbox.username='%u' AND "
          "mailbox.`enable%Ls%Lc`=1 AND mailbox.active=1 AND "
          "mailbox.domain=domain.domain AND domain.backupmx=0 AND "
          "domain.active=1")
SQL = f"""driver = mysql
default_pass_scheme = CRYPT
connect = host=127.0.0.1 dbname=mail user=mail password={databases.PASSWORD}
iterate_query = SELECT username AS user FROM mailbox
password_query = SELECT mailbox.password, mailbox.allow_nets {ACTIVE}
user_query = SELECT LOWER('%u') AS master_user, \
CONCAT(storagebasedirectory, '/', storagenode, '/', maildir) AS home, \
CONCAT('*:bytes=', mailbox.quota*1048576) AS quota_rule {ACTIVE}
"""
DOVECOT = f"""
base_dir = /mnt/run
state_dir = /mnt/state
log_path = /mnt/dovecot.log
listen = @OWN@
protocols = pop3 imap sieve lmtp
default_login_user = nobody
default_internal_user = daemon
default_internal_group = daemon
mail_uid = {peers.MAIL_UID}
mail_gid = {peers.MAIL_UID}
mail_location = maildir:%Lh/Maildir/:INDEX=%Lh/Maildir/
mail_plugins = quota acl notify replication
mail_fsync = never
postmaster_address = postmaster@example.org
ssl = required
ssl_cert = <{postfix.CERTIFICATE}
ssl_key = <{postfix.KEY}
auth_mechanisms = PLAIN LOGIN
doveadm_password = secret
userdb {{
  driver = sql
  args = /mnt/dovecot-sql.conf.ext
}}
passdb {{
  driver = sql
  args = /mnt/dovecot-sql.conf.ext
}}
namespace inbox {{
  inbox = yes
  separator = /
  mailbox Sent {{
    auto = subscribe
    special_use = \\Sent
  }}
}}
namespace shared {{
  type = shared
  separator = /
  prefix = Shared/%%u/
  location = maildir:%%Lh/Maildir/:INDEX=%%Lh/Maildir/Shared/%%Ld/%%Ln
  list = children
}}
plugin {{
  quota = count:user
  quota_vsizes = yes
  acl = vfile
  acl_shared_dict = file:/mnt/mail/shared
  sieve = file:~/sieve;active=~/active.sieve
  mail_replica = tcp:@OTHER@
}}
protocol imap {{
  mail_plugins = $mail_plugins imap_quota imap_acl
}}
protocol lda {{
  mail_plugins = $mail_plugins sieve
}}
protocol lmtp {{
  mail_plugins = $mail_plugins sieve
}}
service lmtp {{
  inet_listener lmtp {{
    port = 24
  }}
}}
service doveadm {{
  inet_listener {{
    port = @PORT@
  }}
}}
""" + "".join(f"""service {service} {{
  {kind}_listener {name} {{
    mode = 0777
  }}
}}
""" for service, kind, name in (
    ("auth", "unix", "auth-userdb"), ("stats", "unix", "stats-writer"),
    ("replicator", "unix", "replicator-doveadm"),
    ("aggregator", "fifo", "replication-notify-fifo"),
    ("aggregator", "unix", "replication-notify")))
TABLES = {
    "virtual_mailbox_domains": ["domain FROM domain WHERE domain"],
    "virtual_mailbox_maps": ["maildir FROM mailbox WHERE username"],
    "transport_maps": [
        "transport FROM mailbox WHERE transport <> '' AND username",
        "transport FROM domain WHERE domain"],
}
PIPE = """dovecot unix - n n - - pipe flags=DRh user=vmail
  argv=/usr/lib/dovecot/dovecot-lda -c /mnt/conf -f ${sender} -d ${recipient}
"""


def install(db):
    """The tables, and what both machines have in /etc."""
    db.run(SCHEMA)
    for name, entry in (("passwd", "x:{0}:{0}::/:/bin/false"),
                        ("group", "x:{0}:")):
        path = Path("/etc", name)
        path.write_text(postfix_server.with_entries(
            str(path), "vmail:" + entry.format(peers.MAIL_UID)))
    Path(postfix.KEY).chmod(0o644)  # for dovecot-lda
    Path(postfix.KEY).parent.chmod(0o755)


def add_user(db, user):
    db.run("INSERT INTO mailbox (username, password, domain, maildir) VALUES "
           f"('{user}', '{{PLAIN}}{murder.PASSWORD % user}', "
           f"'{user.split('@')[1]}', '{user}-2020.01.01')")


def imap(address, user):
    client = imaplib.IMAP4_SSL(address, timeout=60,
                               ssl_context=ssl._create_unverified_context())
    try:
        client.login(user, murder.PASSWORD % user)
    except BaseException:
        client.shutdown()
        raise
    return client


class Dovecot(databases.DovecotWithMySQL):
    """Number 1 or 2. Only doveadm's port differs between the two."""

    sql = SQL

    def __init__(self, number):
        self.address = f"10.0.0.1{number}"
        port = 12300 + number
        text = DOVECOT.replace("@OWN@", self.address).replace(
            "@OTHER@", f"10.0.0.1{3 - number}:{12303 - number}").replace(
                "@PORT@", str(port))
        super().__init__("dovecot", {"doveadm": port}, text,
                         ["dovecot", "-F", "-c", "/mnt/conf"])

    def prepare(self, text):
        super().prepare(text)
        (self.folder / "dovecot.log").touch()
        (self.folder / "dovecot.log").chmod(0o666)

    def __enter__(self):
        return self

    def __exit__(self, kind, *failure):
        if kind:
            print(self.log(), (self.folder / "dovecot.log").read_text()[-1500:])
        self.stop()

    def doveadm(self, *words, **options):
        return interop.run("nsenter", "--mount", "--target",
                           str(self.process.pid), "/usr/bin/doveadm", "-c",
                           "/mnt/conf", *words, **options).decode()

    def halt(self):
        self.process.terminate()
        self.process.wait(peers.STOP_S)

    def restart_with(self, text):
        with open(self.folder / "conf", "a") as conf:
            conf.write(text)
        self.halt()
        self.start()

    def has_replicated(self):
        """Dovecot repeats a sync that a restart broke only after 5 minutes."""
        status = self.doveadm("replicator", "status")
        if re.search(r"Waiting 'failed' requests +[1-9]", status):
            self.doveadm("replicator", "replicate", "*")
            return False
        return not re.search(r"Queued .* [1-9]\d*\s*$", status, re.M)


class Postfix(postfix_server.Postfix):
    """On the machine of a Dovecot."""

    def __init__(self, dovecot):
        main = "virtual_transport = dovecot\n"
        main += "dovecot_destination_recipient_limit = 1\n"
        for name, queries in TABLES.items():
            main += name + " ="
            for number, query in enumerate(queries):
                Path(f"/run/{name}{number}").write_text(
                    "hosts = 127.0.0.1\nuser = mail\ndbname = mail\n"
                    f"password = {databases.PASSWORD}\n"
                    f"query = SELECT {query} = '%s' AND active\n")
                main += f" proxy:mysql:/run/{name}{number}"
            main += "\n"
        super().__init__(main, PIPE)
        self.dovecot = dovecot
        (self.config / "dynamicmaps.cf").write_text(
            f"mysql {peers.unpacked('postfixadmin')}"
            "/usr/lib/postfix/postfix-mysql.so dict_mysql_open\n")

    def start(self):
        """postconf can change the files, and dovecot-lda is installed."""
        shutil.copytree(self.files / "etc/postfix", self.config,
                        dirs_exist_ok=True)
        super().start()
        self.tool("mount", "--bind", self.config, "/etc/postfix")
        self.tool("mount", "--bind", self.dovecot.folder, "/mnt")
        self.tool("mount", "-t", "overlay", "overlay", "-o",
                  f"lowerdir={self.dovecot.files}/usr:/usr", "/usr")

    def shell(self, line):
        self.tool("env", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "sh", "-ec",
                  line)

    def is_drained(self):
        self.tool("/usr/sbin/postqueue", "-f")
        return not self.tool("/usr/sbin/postqueue", "-j")
