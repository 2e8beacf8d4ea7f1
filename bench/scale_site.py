"""The site of bench/scale: its nodes, its users and their mail."""

import base64
import collections
import contextlib
import hashlib
import itertools
import json
import os
import re
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

import cost_mail
import cost_meters
import sides

os.environ["MURDER_BUILD"] = sides.BUILD
sys.path.insert(0, os.path.join(sides.ROOT, "test/scenario"))
import cluster  # type: ignore[import-not-found]  # noqa: E402
import murder  # type: ignore[import-not-found]  # noqa: E402
from connection import Connection  # type: ignore[import-not-found]  # noqa: E402
from polling import until  # type: ignore[import-not-found]  # noqa: E402

MESSAGES_PER_USER = 50
MAIL_GROUPS = range(1, 5)
REF_INDEX_FROM = 100_000  # as in ref_indexer.c
CONNECTIONS = 64
PROGRESS_S = 60
# Without a retained log, a new replica needs a snapshot, as on an old cluster.
SETTINGS = 'store = { wal_keep = "0"; }; threads = { };'


def login_name(user: int) -> str:
    """A login through the proxy user spares a password hash for each user."""
    return f"u{user}*proxy"


def mail(real: bool) -> Iterator[bytes]:
    if real:
        return cost_mail.copies(cost_mail.corpus(), sys.maxsize)
    return map(murder.message, itertools.count())


class Site:
    """One node, until a step adds the second."""

    def __init__(self, users: int) -> None:
        self.users = users
        self.messages = users * MESSAGES_PER_USER  # without the traffic's
        self.patience_s = murder.START_S = 300 + self.messages // 1000
        self.nodes = cluster.Cluster(1, SETTINGS)
        self.node = self.nodes[0]
        self.backup = os.path.join(self.node.folder, "backup")

    def close(self, logs: Path) -> None:
        for node in reversed(self.nodes.nodes):
            if node.process:
                node.kill()
            if os.path.exists(node.log):
                shutil.move(node.log, logs / f"{self.users}-{node.name}.log")
            shutil.rmtree(node.folder)

    def ctl(self, *words: str, stdin: str = "", node: Any = None) -> Any:
        """Like Node.ctl, with a time limit that suits the site."""
        done = subprocess.run(
            [os.path.join(sides.BUILD, "murderctl"), "--json", "--data",
             (node or self.node).data, *words], input=stdin, text=True,
            capture_output=True, timeout=self.patience_s, check=False)
        assert done.returncode == 0, (words, done.stdout[-500:],
                                      done.stderr[-500:])
        return json.loads(done.stdout)

    @contextlib.contextmanager
    def running(self, *words: str) -> Iterator["subprocess.Popen[str]"]:
        """A murderctl that runs until the end of the block."""
        with subprocess.Popen(
                [os.path.join(sides.BUILD, "murderctl"), "--json", "--data",
                 self.node.data, *words], stdout=subprocess.PIPE,
                text=True) as process:
            try:
                yield process
            finally:
                process.kill()

    def wait(self, condition: Callable[[], object]) -> None:
        def holds() -> object:
            for node in self.nodes.living():
                assert node.process.poll() is None, f"{node.name} has exited"
            return condition()

        until(holds, self.node.diagnosis, self.patience_s, interval=0.25)

    def sessions(self, work: Iterable[tuple[int, list[bytes]]]) -> None:
        """Runs each user's commands in a session. All of them must succeed."""
        running: collections.deque[tuple[Any, int]] = collections.deque()

        def finish_oldest() -> None:
            connection, count = running.popleft()
            with connection:
                replies = connection.rest()
            assert replies.count("\na OK") == count, (
                re.findall(r"\na [NB].*", replies)[:1] or replies[-200:])

        shown = time.monotonic()
        for user, commands in work:
            lines = [b"LOGIN %s pass" % login_name(user).encode(), *commands,
                     b"LOGOUT"]
            connection = Connection(self.node.imap_port)
            connection.send(b"".join(b"a %s\r\n" % line for line in lines))
            running.append((connection, len(lines)))
            if len(running) == CONNECTIONS:
                finish_oldest()
            if time.monotonic() > shown + PROGRESS_S:
                shown = time.monotonic()
                print(f"   at user {user:,} of {self.users:,}", flush=True)
        while running:
            finish_oldest()

    def add_users(self) -> None:
        secret = base64.b64encode(hashlib.sha1(b"passsalt").digest() + b"salt")
        self.ctl("user", "import", "-", "--format", "csv",
                 stdin="user,password\n" + "".join(
                     f"u{user},{{SSHA}}{secret.decode()}\n"
                     for user in range(self.users)))
        self.ctl("user", "add", "--no-mailbox", "proxy", stdin="pass\n")
        self.ctl("user", "set", "proxy", "--proxy")

    def fill(self, texts: Iterator[bytes]) -> None:
        self.node.start()
        self.add_users()
        self.sessions((user, list(cost_mail.appends(
            itertools.islice(texts, MESSAGES_PER_USER), 1)))
            for user in range(self.users))
        indexed = sum(group["homes"] * MESSAGES_PER_USER >= REF_INDEX_FROM
                      for group in self.node.status()["cluster_groups"]
                      if group["group"] in MAIL_GROUPS)
        self.wait(lambda: self.node.log_text().count(
            "the reference index is complete") >= indexed)
        self.wait(
            lambda: self.node.status()["bodies"]["bodies"] == self.messages)
        self.node.process.terminate()
        assert self.node.process.wait(self.patience_s) == 0, "the stop failed"

    def disk(self, node: Any) -> dict[str, int]:
        """Allocated bytes by kind."""
        found = cost_meters.allocated(Path(node.data))
        index = cost_meters.allocated(Path(node.data, "bodies/index")).total()
        return {"directory": found["directory"],
                "mail tables": sum(found[f"g{group}"] for group in MAIL_GROUPS),
                "body index": index, "bodies": found["bodies"] - index,
                "log": found["wal"]}
