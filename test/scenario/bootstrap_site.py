"""Nodes that have the same section `bootstrap`, and get no command."""

import functools
import os
import re
import secrets
import shutil
import subprocess
import sys
import tempfile

import cluster
import murder
from polling import until

WAIT_S = 90
INSIDE = "MURDER_OWN_NETWORK"  # in the environment
UNSHARE = ("unshare", "--mount", "--net", "--pid", "--fork", "--kill-child",
           "--mount-proc")
ENTER = """
ip link set lo up
cd "$MURDER_OWN_NETWORK"
echo 127.0.0.1 localhost >hosts
echo 'hosts: files dns' >nsswitch.conf
printf 'nameserver 127.0.0.1\\noptions timeout:30 attempts:1\\n' >resolv.conf
for file in *; do mount --bind $file /etc/$file; done
cd - >/dev/null
"$@"
"""


class Site(cluster.Cluster):
    """`listed` nodes are in bootstrap.members. None is started."""

    def __init__(self, count=3, listed=3, host="127.0.0.1"):
        super().__init__(count, "mail_groups = 1;")
        self.members = ["%s:%d" % (host, node.cluster_port)
                        for node in self.nodes[:listed]]
        self.secret = secrets.token_hex(32)
        self.plain = {}
        for node in self.nodes:
            with open(node.config) as file:
                self.plain[node] = file.read()
            self.write_secret(node, self.secret + "\n")
            self.configure(node, 'bootstrap.name = "%s";' % node.name)

    def __enter__(self):
        return self

    def configure(self, node, more="", members=None):
        listed = ", ".join('"%s"' % one for one in members or self.members)
        with open(node.config, "w") as out:
            out.write('%sbootstrap = { members = [%s]; secret_file = "%s"; };\n'
                      '%s\n' % (self.plain[node], listed,
                                os.path.join(node.folder, "secret"), more))

    def write_secret(self, node, text):
        """As Kubernetes mounts it: a link to a file that is replaced."""
        path = os.path.join(node.folder, "secret")
        with open(path + ".new", "w", encoding="utf-8", newline="") as out:
            out.write(text)
        os.rename(path + ".new", path + ".data")
        if not os.path.islink(path):
            os.symlink("secret.data", path)

    def await_formed(self):
        """The running nodes are one cluster, and it has no other member."""
        for node in self.living():
            until(node.status, node.diagnosis, WAIT_S,
                  accept=lambda status: status["initialised"])
            node.await_port(node.imap_port)
        until(lambda: len(self.status()["members"]) == len(self.living()),
              self.living()[0].diagnosis, WAIT_S)
        self.settle()
        clusters = {node.status()["cluster"] for node in self.living()}
        assert len(clusters) == 1, clusters
        return clusters.pop()

    def member(self, name):
        return next(row for row in self.status()["members"]
                    if row["name"] == name)


class NamedSite(Site):
    """Lists n1:2005 to n3:2005. No node is told which of them it is."""

    def __init__(self):
        super().__init__()
        self.members = [node.name + ":2005" for node in self.nodes]
        for number, node in enumerate(self.nodes, 1):
            self.plain[node] = re.sub('cluster_address = ".*?";', "",
                                      self.plain[node])
            self.listen(node, number)

    def listen(self, node, number):
        self.plain[node] = re.sub(r"cluster = \[.*?\]",
                                  'cluster = ["127.0.1.%d:2005"]' % number,
                                  self.plain[node])
        self.configure(node)

    def resolve(self, **numbers):
        """Rewrites the /etc/hosts of in_own_network, never empty meanwhile."""
        text = "".join("127.0.1.%d %s\n" % (number, name)
                       for name, number in numbers.items())
        with open(os.path.join(os.environ[INSIDE], "hosts"), "r+") as out:
            out.write("127.0.0.1 localhost\n%s\n" % text.ljust(100))


def in_own_network(test):
    """Runs a test with its own /etc/hosts, and 127.0.0.1 as its DNS server."""
    @functools.wraps(test)
    def enter():
        if INSIDE in os.environ:
            test()
        elif subprocess.run([*UNSHARE, "true"], capture_output=True,
                            check=False).returncode != 0:
            print("# skipped: needs root, for a private network")
        else:
            with tempfile.TemporaryDirectory(prefix="murder-") as folder:
                subprocess.run(
                    [*UNSHARE, "sh", "-ec", ENTER, "sh", sys.executable,
                     sys.argv[0], test.__name__], stdout=subprocess.DEVNULL,
                    env={**os.environ, INSIDE: folder}, check=True)

    return enter


def start(*nodes, env=None):
    for node in nodes:
        node.start(env=env, init=False)


def wipe(node):
    if node.process:
        node.kill()
    shutil.rmtree(node.data)


def await_waiting(node, text):
    """`status` and the log say what the blank node waits for."""
    until(lambda: text in node.status().get("bootstrap", ""), node.diagnosis,
          WAIT_S)
    node.await_log(text)
    assert "not a member of a cluster yet: " in node.ctl_text("status")
    assert not node.status()["initialised"]


def deliver(node, number):
    with node.lmtp() as lmtp:
        reply = lmtp.deliver("a@example.org", ["john"],
                             murder.message(number, 40000))
    assert reply["john"][0] == 250, reply


def expect_mail(node, *numbers):
    with node.imap("john") as imap:
        assert murder.ok(imap.select("INBOX")) == [b"%d" % len(numbers)]
        for index, number in enumerate(numbers, 1):
            data = murder.ok(imap.fetch(str(index), "(BODY.PEEK[])"))
            assert data[0][1].endswith(murder.message(number, 40000))
