"""Mail in and out of a site, and a client that polls, all the time.

Like real senders and clients, they try each address in turn.
"""

import imaplib
import smtplib
import threading
import time
from collections.abc import Callable

from polling import pace, until
from site_harness import (
    FLOATING,
    JANE,
    STRANGER,
    Site,
    imap,
    message,
    smtp,
    submission,
    texts,
)

PATIENCE_S = 8  # of a sender or client, with each address
RECOVERY_S = 30


class Traffic:
    def __init__(self, site: Site, floating: bool = True) -> None:
        self.site = site
        self.incoming: list[str] = []
        self.outgoing: list[str] = []
        self.refusals: list[str] = []
        self.unserved = 0  # rounds in which no address has served
        self.stopping = False
        every = [server.address for server in site.servers]
        self.users: dict[str, tuple[Callable[[str], None], list[str]]] = {
            "sender": (self.send_in, every), "user": (self.send_out, every),
            "reader": (self.read, every)}
        if floating:
            self.users["floating"] = (self.send_out, [FLOATING])
        self.served = dict.fromkeys(self.users, 0.0)  # when that try began
        self.threads = [threading.Thread(target=self.work, args=(name,),
                                         daemon=True) for name in self.users]
        for thread in self.threads:
            thread.start()
        self.await_service()

    def send_in(self, address: str) -> None:
        mark, text = message(STRANGER, JANE)
        with smtp(address, seconds=PATIENCE_S) as client:
            client.sendmail(STRANGER, JANE, text)
            self.incoming.append(mark)

    def send_out(self, address: str) -> None:
        mark, text = message(JANE, STRANGER)
        with submission(address, JANE, PATIENCE_S) as client:
            client.sendmail(JANE, STRANGER, text)
            self.outgoing.append(mark)

    def read(self, address: str) -> None:
        with imap(address, JANE, seconds=PATIENCE_S) as client:
            client.noop()

    def try_once(self, name: str, address: str) -> bool:
        began = time.monotonic()
        try:
            self.users[name][0](address)
        except (OSError, imaplib.IMAP4.error) as error:
            code = (next(iter(error.recipients.values()))[0]
                    if isinstance(error, smtplib.SMTPRecipientsRefused)
                    else getattr(error, "smtp_code", 0))
            if code >= 500 or "AUTHENTICATIONFAILED" in str(error):
                self.refusals.append(f"{name} at {address}: {error!r}")
            return False
        self.served[name] = began
        return True

    def work(self, name: str) -> None:
        addresses = list(self.users[name][1])
        while not self.stopping:
            addresses.append(addresses.pop(0))
            if not any(self.try_once(name, one) for one in addresses):
                self.unserved += name != "floating"
            pace(1)

    def await_service(self) -> float:
        """The seconds until each has begun a try that succeeds, and ended it."""
        now = time.monotonic()
        until(lambda: [name for name, at in self.served.items() if at < now],
              "service", RECOVERY_S, accept=lambda waiting: not waiting)
        return time.monotonic() - now

    def end(self) -> int:
        """Checks that all has arrived, and returns how many came twice."""
        self.stopping = True
        for thread in self.threads:
            thread.join()
        assert not self.refusals, self.refusals

        def counts() -> dict[str, int]:
            stored = [text for folder in ("INBOX", "Junk")
                      for text in texts(self.site.first.address, JANE, folder)]
            return {**{mark: sum(mark.encode() in text for text in stored)
                       for mark in self.incoming},
                    **{mark: len(self.site.remote.having(mark))
                       for mark in self.outgoing}}

        until(lambda: [mark for mark, count in counts().items() if not count],
              "all accepted mail", 180, accept=lambda lost: not lost, interval=2)
        found = list(counts().values())
        assert max(found) <= 2, found
        print(f"# {len(found)} messages, {found.count(2)} of them twice")
        return found.count(2)
