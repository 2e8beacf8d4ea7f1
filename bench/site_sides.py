"""The servers of bench/site: their users, garbage collection and backup."""

import abc
import base64
import contextlib
import hashlib
import os
import random
import tempfile
from pathlib import Path

import cost_meters
import cost_sites
import peers
import sides
from site_clients import Lmtp, User
from site_day import Day, Operation

TITLES = {"murder1": "Murder, 1 node", "murder3": "Murder, 3 nodes",
          "dovecot": "Dovecot", "dovecot-default": "Dovecot, default sync",
          "dovecot-zstd": "Dovecot, zstd", "cyrus": "Cyrus"}
SERVICES = ("imap", "imaps", "lmtp")


class Side(abc.ABC):
    """Each user is tied to a random node, as by a balancer."""

    def __init__(self, name: str, site: cost_sites.Site, day: Day) -> None:
        self.name = name
        self.site = site
        self.day = day
        self.backup_folder = tempfile.mkdtemp(prefix="backup-")
        self.connected = False
        self.idle_lmtp: list[list[Lmtp]] = [[] for _ in range(site.replicas)]
        nodes = [({service: site.ports(service)[i] for service in SERVICES},
                  idle) for i, idle in enumerate(self.idle_lmtp)]
        chance = random.Random(1)
        self.users = {account.name: User(account.name, *chance.choice(nodes))
                      for account in day.accounts}

    def run(self, operation: Operation) -> None:
        try:
            operation.method(self.users[operation.user], *operation.arguments)
        except Exception as error:
            error.add_note("on %s, in %s for %s" % (self.name, operation.kind,
                                                    operation.user))
            raise

    def check_idlers(self) -> None:
        for account in self.day.online:
            self.run(account.does("idle", User.check_idler))

    def renew_idlers(self) -> None:
        for account in self.day.online:
            self.run(account.does("idle", User.renew_idle))

    def close_lmtp(self) -> None:
        for idle in self.idle_lmtp:
            while idle:
                idle.pop().close()

    def disconnect(self) -> None:
        self.close_lmtp()
        if self.connected:
            for account in self.day.online:
                self.users[account.name].disconnect()
        self.connected = False

    @abc.abstractmethod
    def collect(self) -> None:
        """Frees the space of expunged mail."""

    @abc.abstractmethod
    def backup(self) -> None:
        """Brings the backup up to date."""

    @abc.abstractmethod
    def disk(self) -> tuple[int, int]:
        """Allocated bytes: all, and those of the files with message bodies."""

    def first_backup(self) -> None:
        """Evicts the backup, to leave the page cache to the mail."""
        self.collect()
        self.backup()
        os.sync()
        for folder, _, names in os.walk(self.backup_folder):
            for name in names:
                with open(os.path.join(folder, name), "rb", 0) as file:
                    os.posix_fadvise(file.fileno(), 0, 0,
                                     os.POSIX_FADV_DONTNEED)


class Murder(Side):
    site: cost_sites.Murder

    def ctl(self, data: str, *words: str, stdin: str = "") -> None:
        sides.run(os.path.join(sides.BUILD, "murderctl"), "--data", data,
                  *words, input=stdin)

    def add_users(self) -> None:
        """The first login replaces this cheap hash by SCRAM keys."""
        secret = base64.b64encode(hashlib.sha1(b"passsalt").digest() + b"salt")
        self.ctl(self.site.nodes[0].data, "user", "import", "-", "--format",
                 "csv", stdin="user,password\n" + "".join(
                     "%s,{SSHA}%s\n" % (name, secret.decode())
                     for name in self.users))

    def collect(self) -> None:
        for node in self.site.nodes:
            self.ctl(node.data, "sweep")

    def backup(self) -> None:
        self.ctl(self.site.nodes[0].data, "backup", self.backup_folder)

    def disk(self) -> tuple[int, int]:
        nodes = [cost_meters.allocated(Path(node.data))
                 for node in self.site.nodes]
        return (sum(sizes.total() for sizes in nodes),
                sum(sizes["bodies"] for sizes in nodes))


class Peer(Side):
    """Creates a user at the first login or delivery.

    Collection and backup skip the offline users, as a site would that tracks
    which users have changed.
    """

    BODIES: str  # the pattern of the files with message bodies
    site: cost_sites.Peer

    def backup(self) -> None:
        """A site would copy from a snapshot, where no file vanishes (24)."""
        sides.run("sh", "-c", '"$@" || [ $? = 24 ]', "sh", "rsync", "-rtH",
                  "--delete", "--exclude=offline*", self.site.folder(),
                  self.backup_folder)

    def disk(self) -> tuple[int, int]:
        root = self.site.folder()
        return cost_meters.allocated(root).total(), sum(
            {stat.st_ino: stat.st_blocks * cost_meters.SECTOR
             for stat in map(Path.stat, root.glob(self.BODIES))}.values())


class Dovecot(Peer):
    BODIES = "*/storage/m.*"

    def collect(self) -> None:
        server = self.site.servers[0]
        (server.folder / "online").write_text(
            "".join(account.name + "\n" for account in self.day.online))
        server.doveadm("purge", "-F", "/mnt/online")


class Cyrus(Peer):
    BODIES = "spool/**/*."

    def collect(self) -> None:
        self.site.servers[0].inside(
            peers.Cyrus.BIN + "cyr_expire", "-C", "/mnt/conf", "-a", "-X", "0",
            "-p", "user/online")


def start(stack: contextlib.ExitStack, name: str, day: Day,
          murder_settings: str, dovecot_settings: str) -> Side:
    side: Side
    if name.startswith("murder"):
        side = Murder(name, stack.enter_context(
            cost_sites.nodes(int(name[-1]), 0, murder_settings)), day)
        side.add_users()
    elif name == "cyrus":
        server = peers.Cyrus(cost_sites.free_ports(*SERVICES))
        stack.callback(server.stop)
        side = Cyrus(name, cost_sites.Peer(server), day)
    else:
        variant = peers.config(name) if name != "dovecot" else ""
        side = Dovecot(name, stack.enter_context(cost_sites.dovecot(
            peers.config("dovecot-site") + variant + dovecot_settings)), day)
    stack.callback(side.disconnect)
    return side
