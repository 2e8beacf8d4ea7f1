"""The clients that work during each step of bench/scale."""

import collections
import itertools
import random
import threading
import time
from collections.abc import Callable, Iterator

from cost_mail import Client, appends
from scale_site import MESSAGES_PER_USER, Site, login_name, murder

ACTIVE_USERS = 8  # the first ones; they change flags and save drafts
DELIVERIES_PER_S = 20
STORES_PER_S = 50
DRAFTS_PER_S = 2
RECONNECT_S = 0.05


class Traffic:
    """Each client is a generator that yields after an operation."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.chance = random.Random(1)
        self.numbers = itertools.count(site.messages)
        self.delivered: collections.Counter[int] = collections.Counter()
        self.unknown = 0  # failed operations that may have stored a message
        self.stopping = threading.Event()
        self.threads: list[threading.Thread] = []
        self.errors: list[str] = []
        self.longest_s = 0.0
        self.waiting_since: float | None = None

    def __enter__(self) -> None:
        self.errors, self.longest_s, self.waiting_since = [], 0, None
        self.stopping.clear()
        self.start(DELIVERIES_PER_S, self.deliver)
        self.start(DRAFTS_PER_S, self.save_drafts)
        for user in range(1, ACTIVE_USERS):
            self.start(STORES_PER_S / (ACTIVE_USERS - 1), self.flag, user)

    def __exit__(self, *exception: object) -> None:
        self.stopping.set()
        while self.threads:
            self.threads.pop().join()
        self.end_wait()

    def start(self, rate: float, client: Callable[..., Iterator[None]],
              *args: int) -> None:
        def run() -> None:
            while not self.stopping.is_set():
                due = time.monotonic()
                try:
                    for _ in client(*args):
                        due = max(due + 1 / rate, time.monotonic())
                        if self.stopping.wait(due - time.monotonic()):
                            return
                except Exception as error:
                    self.errors.append(f"{client.__name__}: {error!r}")
                    if not isinstance(error, ConnectionRefusedError):
                        self.unknown += 1
                    time.sleep(RECONNECT_S)

        self.threads.append(threading.Thread(target=run, daemon=True))
        self.threads[-1].start()

    def end_wait(self) -> None:
        if self.waiting_since:
            self.longest_s = max(self.longest_s,
                                 time.monotonic() - self.waiting_since)
        self.waiting_since = None

    def deliver(self) -> Iterator[None]:
        """A wait lasts until a delivery succeeds, also over an outage."""
        self.waiting_since = self.waiting_since or time.monotonic()
        with self.site.node.lmtp() as lmtp:
            while True:
                user = self.chance.randrange(ACTIVE_USERS, self.site.users)
                replies = lmtp.deliver("a@example.org", [f"u{user}"],
                                       murder.message(next(self.numbers)))
                assert replies[f"u{user}"][0] == 250, replies
                self.delivered[user] += 1
                self.end_wait()
                yield
                self.waiting_since = time.monotonic()

    def client(self, user: int) -> Client:
        return Client(self.site.node.imap_port, login_name(user))

    def flag(self, user: int) -> Iterator[None]:
        with self.client(user) as client:
            client.do(b"SELECT INBOX")
            for sign in itertools.cycle(b"+-"):
                client.do(b"STORE 1 %cFLAGS.SILENT (\\Flagged)" % sign)
                yield

    def save_drafts(self) -> Iterator[None]:
        with self.client(0) as client:
            client.do(b"SELECT INBOX")
            for append in appends(map(murder.message, self.numbers), 1):
                client.do(append)
                client.do(b"NOOP")
                client.do(b"STORE %d:* +FLAGS.SILENT (\\Deleted)"
                          % (MESSAGES_PER_USER + 1))
                client.do(b"EXPUNGE")
                yield

    def acknowledged(self) -> int:
        """The messages that the site must have."""
        return self.site.messages + self.delivered.copy().total()

    def check_count(self, found: int, before: int) -> None:
        """`before` is acknowledged() from when the counting began."""
        in_flight = 2  # a delivery and a draft
        most = self.acknowledged() + self.unknown + in_flight
        assert before <= found <= most, (
            f"found {found} messages, expected {before} to {most}")
