"""Clusters with the setting `backup`, for offsite.py and offsite_cases.py."""

import contextlib
import imaplib
import itertools
import os
import pathlib
import re
import secrets
import shlex
import tempfile
import threading
import time

import cluster
import murder
from murder import message, ok
from polling import pace, until
from s3_double import FULL, S3Double

MANUAL = pathlib.Path(__file__).parents[3] / "docs/buckets/off-site.md"
LONG_AGO = '"01-Jan-2020 12:00:00 +0000"'
QUICK = "offsite_backoff_ms=1000,"


class Site:
    """A store, and what is kept outside the cluster: settings and secrets."""

    def __init__(self, every="1s", who=FULL, tune=QUICK):
        self.stack = contextlib.ExitStack()
        self.store = self.stack.enter_context(S3Double())
        self.folder = self.stack.enter_context(
            tempfile.TemporaryDirectory(prefix="murder-"))
        self.bucket = self.store.bucket("backup")
        self.credentials = self.store.credentials(self.folder, who)
        self.key = self.new_key()
        self.objects_key = self.new_key()
        self.every = every
        self.env = {"MURDER_TUNE": tune}
        self.own = ""  # more members of `backup`
        self.more = ""

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.stack.close()

    def new_key(self):
        path = pathlib.Path(self.folder, secrets.token_hex(4) + ".key")
        path.write_text(secrets.token_hex(32) + "\n")
        return str(path)

    def settings(self, url=None, key=None):
        return ('backup = { url = "%s"; credentials_file = "%s"; '
                'key_file = "%s"; every = "%s"; %s};\n%s' % (
                    url or self.bucket.url, self.credentials, key or self.key,
                    self.every, self.own, self.more))

    def add_objects(self):
        bucket = self.store.bucket("objects")
        self.more = ('objects = { url = "%s"; credentials_file = "%s"; '
                     'key_file = "%s"; after = "1d"; };' % (
                         bucket.url, self.store.credentials(self.folder),
                         self.objects_key))
        return bucket

    def node(self, **options):
        return murder.Node(settings=self.settings(), env=self.env, **options)

    def cluster(self, count=3):
        return cluster.Cluster(count, self.settings(), env=self.env)

    def add_doors(self, nodes):
        """Gives each node an address of its own for the same bucket."""
        doors = {}
        for node in nodes:
            doors[node.name] = door = self.stack.enter_context(S3Double())
            door.backend = self.store.backend
            edit(node, self.store.url, door.url)
        return doors

    def words(self):
        return (self.bucket.url, "--credentials", self.credentials,
                "--key-file", self.key)

    def manual(self, heading):
        """The arguments of the command in that section of the manual."""
        section = MANUAL.read_text().split("## " + heading)[1]
        command = re.search(r"```sh\n(.*?)```", section, re.S)[1]
        ours = {"https://s3.example.org/mail-backup": self.bucket.url,
                "/etc/murder/backup.credentials": self.credentials,
                "prune.credentials": self.store.credentials(self.folder),
                "/etc/murder/backup.key": self.key, "backup.key": self.key}
        return [ours.get(word, word)
                for word in shlex.split(command.replace("\\\n", ""))[1:]]


def edit(node, old, new):
    path = pathlib.Path(node.config)
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))


def now_ms():
    return int(time.time() * 1000)


def offsite(node):
    return node.status().get("offsite", {})


def await_offsite(node, accept, seconds=60):
    return until(lambda: offsite(node), node.diagnosis, seconds, accept=accept,
                 interval=0.2)


def await_snapshot(node, seconds=60):
    """Until a complete snapshot has all that was acknowledged before."""
    since_ms = now_ms()
    return await_offsite(
        node, lambda seen: seen.get("last_ms", 0) > since_ms and "node" in seen,
        seconds)


def await_late(node, text):
    def problems():
        return [one["problem"] for one in node.status()["troubles"]
                if one["kind"] == "backup_late" and text in one["problem"]]

    return until(problems, node.diagnosis, interval=0.2)[0]


def children(node):
    """The pids of the node's `murderctl backup --every`."""
    found = []
    for task in pathlib.Path("/proc/%d/task" % node.process.pid).iterdir():
        with contextlib.suppress(OSError):  # it has just ended
            for pid in (task / "children").read_text().split():
                if b"--every" in pathlib.Path("/proc", pid,
                                              "cmdline").read_bytes():
                    found.append(int(pid))
    return found


def has_ended(pid):
    try:
        return ") Z " in pathlib.Path("/proc/%d/stat" % pid).read_text()
    except OSError:
        return not os.path.exists("/proc/%d" % pid)


def await_runner(nodes):
    """Until exactly one of the nodes has a child, which makes snapshots."""
    def runner():
        name = await_snapshot(nodes[0])["node"]
        busy = [node for node in nodes if children(node)]
        return busy[0] if [node.name for node in busy] == [name] else None

    return until(runner, nodes[0].diagnosis)


def bodies(node, user):
    with node.imap(user) as client:
        if ok(client.select("INBOX", readonly=True)) == [b"0"]:
            return set()
        return {part[1] for part in ok(client.fetch("1:*", "BODY.PEEK[]"))
                if isinstance(part, tuple)}


class Load(threading.Thread):
    """Appends until its node dies. Every other message is dated long ago."""

    def __init__(self, node, user, first):
        super().__init__(daemon=True)
        self.user = user
        self.client = node.imap(user)
        self.numbers = itertools.count(first)
        self.acknowledged = {}  # the time of each message
        self.start()

    def run(self):
        with contextlib.suppress(OSError, imaplib.IMAP4.abort):
            for number in self.numbers:
                text = message(number, 3000)
                date = LONG_AGO if number % 2 else None
                if self.client.append("INBOX", None, date, text)[0] == "OK":
                    self.acknowledged[text] = now_ms()
                pace(0.05)

    def before(self, time_ms):
        return {text for text, at_ms in self.acknowledged.items()
                if at_ms < time_ms}


def destroy_under_load(site, before_the_end):
    """Returns the loads, the time of the end, and the last status."""
    with site.cluster() as nodes:
        users = ("jane", "john", "mary")
        for user in users:
            nodes.user(user)
        loads = [Load(node, user, 1_000_000 * i)
                 for i, (node, user) in enumerate(
                     zip(nodes, users, strict=True))]
        until(lambda: all(len(load.acknowledged) > 10 for load in loads))
        last = before_the_end(nodes)
        assert all(load.is_alive() for load in loads)
        pids = [pid for node in nodes for pid in children(node)]
        end_ms = now_ms()
        for node in nodes:
            node.process.kill()
        for node in nodes:
            node.kill()
    until(lambda: all(map(has_ended, pids)), "a child has outlived its node")
    until(lambda: not any(load.is_alive() for load in loads))
    return loads, end_ms, last


def restore_by_the_manual(site, loads, complete_until_ms, count):
    """Into `count` new nodes, which must then go on with the backups."""
    with site.cluster(count) as nodes:
        await_late(nodes[0], "backups of another cluster")
        before = site.bucket.keys("snapshots/")
        assert before and "last_ms" not in offsite(nodes[0])
        nodes[0].ctl(*site.manual("Restore a lost site"))
        for load in loads:
            wanted = load.before(complete_until_ms)
            assert wanted and wanted <= bodies(nodes[-1], load.user), load.user
        assert not await_snapshot(nodes[0], 180)["late"]
        assert set(before) < set(site.bucket.keys("snapshots/"))
        nodes[0].ctl("backup", "verify", *site.words())
