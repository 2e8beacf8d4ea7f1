#!/usr/bin/env python3
"""./quickstart in a clean copy of the tree, and what it tells its user to do.

The copy has the files that git knows, as they stand here. The compiler may take
what ccache remembers, if that is installed; nobody waits for an optimiser.
"""

import contextlib
import glob
import os
import re
import shutil
import signal
import smtplib
import subprocess
import tempfile
from pathlib import Path

import murder
from polling import until

test = murder.Tests()

NODES = ("n1", "n2", "n3", "f1", "f2")
OTHERS = {"replicated": 6, "discrete": 7, "pair": 3}  # and their nodes
PORTS = ("IMAP", "IMAPS", "POP3", "POP3S", "SIEVE", "DAVS", "LMTP",
         "MUPDATE", "CLUSTER", "MONITOR", "API", "SMTP")
SAMPLE = os.path.join(murder.ROOT, "share/sample/plain.eml")


def tracked():
    """Who owns the tree does not matter."""
    return subprocess.run(
        ["git", "-c", "safe.directory=*", "-C", murder.ROOT, "ls-files", "-z"],
        capture_output=True, check=True).stdout


def at_node(command, number):
    return command.replace("127.0.0.1", "127.0.0.%d" % number)


def environment():
    """A compiler that is quick, and ports that nobody listens on."""
    env = dict(os.environ, CFLAGS="-O0")
    if shutil.which("ccache"):
        env.update(CC="ccache gcc", CCACHE_NOHASHDIR="1")
    for name in PORTS:
        env["QUICKSTART_" + name] = str(murder.free_port())
    return env


class Copy:
    """The tree of somebody who has just cloned it."""

    def __init__(self, folder):
        self.folder = folder
        self.env = environment()
        subprocess.run(["tar", "-C", murder.ROOT, "--null", "-T", "-", "-cf",
                        os.path.join(folder, "tree.tar")],
                       input=tracked(), check=True)
        subprocess.run(["tar", "-xf", "tree.tar"], cwd=folder, check=True)

    def shell(self, command):
        """What a command prints that somebody types in there."""
        done = subprocess.run(["sh", "-c", command], cwd=self.folder,
                              env=self.env, stdin=subprocess.DEVNULL,
                              capture_output=True, check=False)
        assert done.returncode == 0, (command, done.stdout, done.stderr)
        return done.stdout

    def processes(self, but=None):
        """Of murderd that was built here, but not those of this name."""
        found = set()
        for path in glob.glob("/proc/[0-9]*/exe"):
            with contextlib.suppress(OSError):
                name = Path(path).with_name("cmdline").read_bytes().strip(b"\0")
                if (os.readlink(path) == self.folder + "/build/murderd"
                        and name != but):
                    found.add(int(path.split("/")[2]))
        return found

    def send_reply(self):
        """A vacation reply leaves by the relay, which is probed."""
        assert b"probe" not in self.shell("cat run/n1.conf")
        self.shell("build/murderctl --socket run/n1/admin.sock "
                   "vacation set jane Away")
        port = int(self.env["QUICKSTART_LMTP"])
        with smtplib.LMTP("127.0.0.2", port) as lmtp:
            lmtp.sendmail("a@example.net", "jane@localhost",
                          "To: jane@localhost\nSubject: Hello\n\nHello\n")
        sent = Path(self.folder, "run/outgoing.mbox")
        until(lambda: sent.exists() and b"Away" in sent.read_bytes())

    def daemons(self):
        return self.processes(but=b"murder-sandbox")


@contextlib.contextmanager
def copy():
    with tempfile.TemporaryDirectory(prefix="murder-quickstart-") as folder:
        tree = Copy(os.path.realpath(folder))
        try:
            yield tree
        finally:
            for pid in tree.daemons():
                os.kill(pid, signal.SIGKILL)
            tree.shell("./quickstart stop")  # the SMTP sink


def told(text, what):
    """The command that stands behind these words."""
    return re.search(r"^ *%s: +(.*)$" % what, text, re.M).group(1)


@test
def a_clone_becomes_a_cluster_in_one_command():
    with open(SAMPLE, "rb") as file:
        sample = file.read().replace(b"\n", b"\r\n")
    with copy() as tree:
        text = tree.shell("./quickstart 2>&1").decode()
        assert len(text.splitlines()) < 24 and "50% " in text, text
        text += tree.shell(told(text, "more to try")).decode()
        fetch, status = told(text, "fetch a message"), told(text, "administer")
        for number in range(1, len(NODES) + 1):
            there = fetch.replace("127.0.0.1", "127.0.0.%d" % number)
            assert tree.shell(there) == sample, there
        for name in NODES:
            assert re.search(r"\b%s\b" % name, tree.shell(status).decode())
        events = told(text, "list its events")
        assert tree.shell(events).count(b".ics<") == 4
        assert b'"apiUrl"' in tree.shell(told(text, "JMAP session"))
        assert b'"subject":"' in tree.shell(told(text, "JMAP request"))
        page = told(text, "status page").split()[0]
        assert b"<title>Murder" in tree.shell("curl --noproxy '*' -f " + page)
        page = told(text, "account page").split()[0]
        assert b"Sign in" in tree.shell("curl --noproxy '*' -kf " + page)
        page = told(text, "admin page").split()[0]
        assert b"Log in" in tree.shell("curl --noproxy '*' -f " + page)
        assert b'"token"' in tree.shell(
            "curl --noproxy '*' -f --json "
            """'{"user": "admin", "password": "letmein"}' """
            + page.replace("/admin", "/api/v1/login"))
        tree.send_reply()
        first = tree.daemons()
        assert len(first) == len(NODES), first

        tree.shell(told(text, "kill a node").split(",")[0])
        tree.shell("./quickstart")
        assert len(tree.daemons()) == len(NODES)
        assert len(tree.daemons() & first) == len(NODES) - 1
        assert tree.shell(fetch) == sample

        assert "n1 n2 n3" in tree.shell("./quickstart stop").decode()
        assert not tree.processes()
        tree.shell("! curl --noproxy '*' smtp://127.0.0.1:$QUICKSTART_SMTP")

        for topology, count in OTHERS.items():
            start = "./quickstart --topology " + topology
            assert b"rm -r run" in tree.shell("! %s 2>&1" % start)
            text = tree.shell("rm -r run && " + start).decode()
            assert len(tree.daemons()) == count, text
            assert "all is well" in text, text
            assert b"not enforced" not in tree.shell(told(text, "administer"))
            tree.shell(told(text, "kill a node").split(",")[0])
            up, closed = (2, 3) if topology == "pair" else (1, 4)
            assert tree.shell(at_node(fetch, up)) == sample
            assert tree.shell(at_node(events, up)).count(b".ics<") == 4
            tree.shell("! " + at_node(fetch, closed))
            assert "A %s cluster" % topology in tree.shell(
                "./quickstart").decode()
            tree.shell("./quickstart stop")
            assert not tree.processes()


@test
def a_failed_step_shows_the_end_of_its_output():
    with copy() as tree:
        tree.shell("mkdir build && touch build/config.status && "
                   "touch configure && chmod +x configure")
        text = tree.shell("! ./quickstart 2>&1").decode()
        assert "Compiling ... failed" in text and "No rule to make" in text
        assert "build/quickstart.log" in text and "Starting" not in text, text


if __name__ == "__main__":
    test.run()
