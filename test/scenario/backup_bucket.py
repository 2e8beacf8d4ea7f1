"""A backup in a bucket of the S3 double."""

import contextlib
import json

import backup_site as site
import murder
from s3_double import ADD_ONLY, FULL, S3Double

FEW = "mail_groups = 1;"
QUICK = "s3_pause_ms=1,backup_tries=2"


class Place:
    """`add` and `full` are the address with its options; only the second has
    credentials that can delete."""

    def __init__(self, store, path):
        self.store, self.path = store, path
        self.bucket = store.bucket("backup")
        self.url = self.bucket.url + "/site"
        key = path.with_name("key")
        key.write_text("1f" * 32 + "\n")
        self.key = "--key-file", key
        self.add, self.full = (
            (self.url, *self.key, "--credentials",
             store.credentials(path.parent, who)) for who in (ADD_ONLY, FULL))

    def keys(self, folder):
        return self.bucket.keys("site/%s/" % folder)

    def names(self, node):
        return [one["snapshot"] for one in
                site.run(node, "backup", "list", *self.add)["snapshots"]]

    def keep_newest(self, *options):
        """The words of a prune."""
        return ("backup", "prune", *self.full, "--keep-within", "1ms", *options)

    def verify(self, node):
        result = site.run(node, "backup", "verify", *self.add)
        assert result["ok"], result
        return result

    def restored(self, *options, users=("jane", "john"), **env):
        """What a new cluster has after a restore."""
        with murder.Node(settings=FEW) as new:
            site.run(new, "restore", *self.add, *options, **env)
            return site.everything(new, users)


@contextlib.contextmanager
def place_and_node(tls=None):
    with site.directory() as path, S3Double(tls=tls) as store, \
            murder.Node(settings=FEW) as node:
        yield Place(store, path), node


@contextlib.contextmanager
def writer(node, *words, tune=""):
    """`backup --every`. It gives a function for the next round's result."""
    process = site.start(node, "backup", *words, "--every", "100ms",
                         MURDER_TUNE="backup_period_min_ms=1,%s,%s"
                         % (QUICK, tune))

    def next_round():
        while True:
            line = process.stdout.readline()
            assert line, process.stderr.read()
            if "complete" in (result := json.loads(line)):
                return result
    try:
        yield next_round
    finally:
        process.kill()
        process.communicate()
