"""Plans the operations of bench/site, and the answers that they must get.

Every side runs the same plan, so all sides always store the same mail.
"""

import dataclasses
import itertools
import math
import random
import statistics
from collections.abc import Callable, Iterator
from typing import NamedTuple

import site_mail
from site_clients import FOLDERS, Flags, Messages, User

ONLINE, OFFLINE = 300, 9700  # users
# Percent of the operations. bench/README.md describes them.
MIX = {"deliver": 15, "phone": 15, "list": 15, "show": 7, "read": 15,
       "flag": 16, "move": 5, "expunge": 5, "send": 3, "search-subject": 3.5,
       "search-body": 0.5}
WRITING = ("deliver", "flag", "move", "expunge", "send")
INBOX_MEDIAN, INBOX_MIN = 33, 10  # log-normal, with a sigma of 1
TO_OFFLINE = 0.25  # of the deliveries
VERIFIED = 100  # folders
SEEN = frozenset({"\\Seen"})


class Operation(NamedTuple):
    kind: str
    user: str
    method: Callable[..., None]  # of User
    arguments: tuple[object, ...]


@dataclasses.dataclass
class Account:
    name: str
    inbox: Messages = dataclasses.field(default_factory=dict)
    flags: Flags = dataclasses.field(default_factory=dict)
    folders: dict[str, Messages] = dataclasses.field(
        default_factory=lambda: {name: {} for name in FOLDERS})
    last_uid: int = 0

    def does(self, kind: str, method: Callable[..., None],
             *arguments: object) -> Operation:
        return Operation(kind, self.name, method, arguments)

    def file(self, folder: str, message: site_mail.Message) -> int:
        uid = len(self.folders[folder]) + 1
        self.folders[folder][uid] = message
        return uid


class Day:
    def __init__(self, online: int, offline: int) -> None:
        self.chance = random.Random(1)
        self.mail = map(site_mail.Mail().make, itertools.count())
        self.online = [Account("online%d" % i) for i in range(online)]
        self.offline = [Account("offline%d" % i) for i in range(offline)]
        self.accounts = self.online + self.offline
        self.queue = itertools.cycle(self.chance.sample(self.online, online))

    def receive(self, account: Account, flags: frozenset[str]) -> bytes:
        account.last_uid += 1
        account.inbox[account.last_uid], data = next(self.mail)
        account.flags[account.last_uid] = flags
        return data

    def delivery(self, account: Account) -> Operation:
        return account.does("deliver", User.deliver,
                            self.receive(account, frozenset()))

    def filling(self) -> Iterator[Operation]:
        yield from map(self.delivery, self.offline)
        for i, account in enumerate(self.online):
            spread = statistics.NormalDist().inv_cdf((i + 0.5)
                                                     / len(self.online))
            count = max(INBOX_MIN, round(INBOX_MEDIAN * math.exp(spread)))
            yield account.does("fill", User.fill, [
                self.receive(account, SEEN) for _ in range(count)])

    def connecting(self) -> list[Operation]:
        return [account.does("connect", User.connect, dict(account.inbox))
                for account in self.online]

    def next_account(self, kind: str) -> Account:
        """Online users take turns. No INBOX loses its last message."""
        if kind == "deliver" and self.chance.random() < TO_OFFLINE:
            return self.chance.choice(self.offline)
        for account in itertools.islice(self.queue, len(self.online)):
            if kind not in ("move", "expunge") or len(account.inbox) > 1:
                return account
        raise RuntimeError("the mailboxes have run empty; raise --scale")

    def operation(self, kind: str) -> Operation:
        account = self.next_account(kind)
        inbox, flags = account.inbox, account.flags
        uid = self.chance.choice(list(inbox))
        match kind:
            case "deliver":
                return self.delivery(account)
            case "phone":
                folders = {"INBOX": inbox, **account.folders}
                return account.does(
                    kind, User.phone, dict(inbox), dict(flags),
                    {name: len(folder) for name, folder in folders.items()})
            case "list":
                return account.does(kind, User.listing, dict(inbox))
            case "show":
                return account.does(kind, User.show, uid, inbox[uid])
            case "read":
                return account.does(kind, User.read, uid, inbox[uid])
            case "flag":
                flag = "\\Flagged" if SEEN <= flags[uid] else "\\Seen"
                flags[uid] ^= {flag}
                return account.does(kind, User.flag, uid, "%sFLAGS (%s)" % (
                    "+" if flag in flags[uid] else "-", flag), flags[uid])
            case "move":
                del flags[uid]
                account.file("Trash", inbox.pop(uid))
                return account.does(kind, User.move, uid)
            case "expunge":
                del flags[uid], inbox[uid]
                return account.does(kind, User.expunge, uid)
            case "send":
                message, data = next(self.mail)
                return account.does(kind, User.send,
                                    account.file("Sent", message), data)
            case "search-subject" | "search-body":
                word = site_mail.topic(inbox[uid].number)
                return account.does(
                    kind, User.search, "%s %s" % (kind.split("-")[1], word),
                    [hit for hit, message in inbox.items()
                     if site_mail.topic(message.number) == word])
        raise ValueError("no operation is named " + kind)

    def alone(self, kind: str, count: int) -> list[Operation]:
        return [self.operation(kind) for _ in range(count)]

    def mix(self, count: int) -> list[Operation]:
        kinds = [kind for kind, percent in MIX.items()
                 for _ in range(math.ceil(count * percent / 100))]
        self.chance.shuffle(kinds)
        return [self.operation(kind) for kind in kinds]

    def attachments(self, most: int) -> tuple[list[Operation], int]:
        """Downloads of distinct messages with attachments, and their bytes.

        Each is one long FETCH, so that the cost of a command hardly counts.
        """
        downloads, size = [], 0
        for account in sorted(self.online, key=lambda one: -len(one.inbox)):
            some = dict([(uid, message)
                         for uid, message in account.inbox.items()
                         if message.shape == "attachment"][:most])
            if some:
                downloads.append(account.does("read", User.download, some))
            size += sum(message.size for message in some.values())
            most -= len(some)
        return downloads, size

    def verifying(self) -> list[Operation]:
        """A sample of the new mail that no other operation reads."""
        found = [account.does("verify", User.verify, name, messages)
                 for account in self.online
                 for name, messages in account.folders.items() if messages]
        found += [account.does("verify", User.verify, "INBOX", account.inbox)
                  for account in self.offline if len(account.inbox) > 1]
        return self.chance.sample(found, min(VERIFIED, len(found)))

    def sizes(self) -> list[int]:
        return [message.size for account in self.accounts
                for folder in (account.inbox, *account.folders.values())
                for message in folder.values()]
