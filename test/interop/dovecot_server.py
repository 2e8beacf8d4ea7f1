"""A real Dovecot 2.3 on loopback, as the old server behind Murder.

    reason = dovecot_server.missing()       skip the test if it is not None
    with dovecot_server.Dovecot() as old:
        old.user("jane")                    password: murder.PASSWORD % "jane"
        old.register(node, "old", "--default")
        old.imap("jane")

It has IMAP (plain, STARTTLS and implicit TLS), LMTP, a master user, ACLs, the
namespaces "Other Users/" and "Shared/", special-use folders and quota. It
trusts ID and XCLIENT from loopback. bench/peers.py unpacks and starts it.
"""

import imaplib
import os
import signal
import subprocess
import sys
import time

import interop
from interop import murder

sys.path.insert(0, os.path.join(murder.ROOT, "bench"))
import peers  # noqa: E402
from polling import outlast, until  # noqa: E402

MASTER = "master"
MASTER_PASSWORD = "master-Secret-42"

CONFIG = """
protocols = imap lmtp
default_process_limit = 2000
hostname = dovecot.test
postmaster_address = postmaster@dovecot.test
recipient_delimiter = +
lmtp_save_to_detail_mailbox = yes
auth_mechanisms = plain login
auth_master_user_separator = *
auth_failure_delay = 0
mail_location = %(location)s
mail_fsync = never
mail_plugins = acl quota
mailbox_idle_check_interval = 1 secs

passdb {
  driver = passwd-file
  args = /mnt/masters
  master = yes
  result_success = continue
}
passdb {
  driver = passwd-file
  args = /mnt/users
}
userdb {
  driver = passwd-file
  args = /mnt/users
  default_fields = uid=%(uid)d gid=%(uid)d home=/mnt/mail/%%u
}

namespace inbox {
  inbox = yes
  separator = /
  mailbox Sent {
    special_use = \\Sent
  }
  mailbox Trash {
    special_use = \\Trash
  }
}
namespace others {
  type = shared
  separator = /
  prefix = "Other Users/%%%%u/"
  location = %(others)s
  subscriptions = no
  list = children
}
namespace public {
  type = public
  separator = /
  prefix = Shared/
  location = maildir:/mnt/mail/public
  subscriptions = no
  list = children
}
plugin {
  acl = vfile
  acl_anyone = allow
  acl_user = %%u
  acl_shared_dict = file:/mnt/mail/shared-mailboxes
  quota = count:User quota
  quota_vsizes = yes
  quota_grace = 0
}
protocol imap {
  mail_plugins = $mail_plugins imap_acl imap_quota
}

service imap-login {
  process_min_avail = 1
  process_limit = 1
}
service anvil {
  unix_listener anvil-auth-penalty {
    mode = 0
  }
}
service auth {
  unix_listener auth-userdb {
    mode = 0777
  }
}
service stats {
  unix_listener stats-writer {
    mode = 0666
  }
}
service lmtp {
  inet_listener lmtp {
    address = 127.0.0.1
    port = %(lmtp)d
  }
}
"""


def missing():
    """Why Dovecot cannot run here, or None. Call it before stock.alone()."""
    if os.getuid() != 0 or subprocess.run(
            ["unshare", "--mount", "true"], capture_output=True).returncode:
        return "only root makes namespaces"
    try:
        folder = peers.unpacked("dovecot")
    except (OSError, subprocess.CalledProcessError):
        return "apt-get cannot download Dovecot"
    if not list(folder.glob("dovecot-core_*2.3.*.deb")):
        return "the settings are those of Dovecot 2.3"
    return None


class Dovecot(peers.Server):
    """`settings` are appended to its configuration. `location` is its
    mail_location, with ~ for the home. `self.folder` is its /mnt."""

    def __init__(self, settings="", location="maildir:~/Maildir"):
        self.imap_port, self.imaps_port, self.lmtp_port = (
            murder.free_port() for _ in range(3))
        self.users = {}
        text = peers.config("dovecot", imap=self.imap_port,
                            imaps=self.imaps_port)
        text += CONFIG % {"location": location, "uid": peers.MAIL_UID,
                          "others": location.replace("~", "%%h"),
                          "lmtp": self.lmtp_port}
        super().__init__("dovecot", {"imap": self.imap_port,
                                     "imaps": self.imaps_port,
                                     "lmtp": self.lmtp_port},
                         text + settings + "\n",
                         ["dovecot", "-F", "-c", "/mnt/conf"])

    def prepare(self, text):
        super().prepare(text)
        self.ca = str(self.folder / "cert.pem")  # for localhost and 127.0.0.1
        interop.run("openssl", "req", "-x509", "-key", "key.pem", "-subj",
                    "/CN=localhost", "-addext",
                    "subjectAltName=DNS:localhost,IP:127.0.0.1", "-out",
                    "cert.pem", cwd=self.folder)
        (self.folder / "masters").write_text(
            "%s:{PLAIN}%s\n" % (MASTER, MASTER_PASSWORD))
        (self.folder / "users").write_text("")
        public = self.folder / "mail/public"
        public.mkdir()
        (public / "dovecot-acl").write_text("anyone lrwstipekxa\n")
        os.chown(public, peers.MAIL_UID, peers.MAIL_UID)

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        if kind:
            sys.stderr.write(self.log()[-3000:])
        self.stop()

    def stop(self):
        """A clean stop would wait for the clients."""
        self.kill()
        super().stop()

    def signal(self, number):
        """To all of its processes: SIGSTOP makes a server that hangs."""
        os.killpg(self.process.pid, number)

    def kill(self):
        """kill -9 of all its processes. start() starts it again."""
        if self.process.returncode is None:
            self.signal(signal.SIGKILL)
            self.process.wait()
        until(lambda: not any(map(peers.listens, self.ports.values())),
              "Dovecot still listens", peers.STOP_S, interval=0.02)
        (self.folder / "run/master.pid").unlink(missing_ok=True)

    def user(self, *names, password=None, quota=None):
        """Adds or changes users. `quota` is a size such as "10K"."""
        for name in names:
            self.users[name] = "%s:{PLAIN}%s::::::%s\n" % (
                name, password or murder.PASSWORD % name,
                "userdb_quota_rule=*:storage=" + quota if quota else "")
        (self.folder / "users.new").write_text("".join(self.users.values()))
        (self.folder / "users.new").replace(self.folder / "users")
        # Dovecot looks at the file once a second, by its clock.
        outlast(1.02 - time.time() % 1)

    def register(self, node, name="old", *more, tls="starttls", proxy=True):
        """Runs `murderctl backend add`; `more` are further options."""
        port = self.imaps_port if tls == "implicit" else self.imap_port
        node.ctl("backend", "add", name, "--imap", "127.0.0.1:%d" % port,
                 "--lmtp", "127.0.0.1:%d" % self.lmtp_port, "--tls", tls,
                 "--ca", self.ca, *(("--user", MASTER) if proxy else ()),
                 *more, stdin=MASTER_PASSWORD + "\n")

    def imap(self, user=None, password=None):
        client = imaplib.IMAP4("127.0.0.1", self.imap_port, timeout=60)
        if user:
            client.login(user, password or murder.PASSWORD % user)
        return client

    def lmtp(self):
        return murder.Lmtp(self.lmtp_port)

    def doveadm(self, *words, **options):
        """Runs doveadm in the server's namespace; its standard output."""
        return interop.run("nsenter", "--target", str(self.process.pid),
                           "--mount", "/usr/bin/doveadm", "-c", "/mnt/conf",
                           *words, **options)
