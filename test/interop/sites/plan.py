"""The users, folders and scripts of a site, whichever server has them."""

import dataclasses
import random
from typing import NamedTuple

PASSWORD = "pass"
OUTSIDER = "kim@outside.test"
PATHS = [("Sent",), ("Trash",), ("Team",), ("Team", "Plans"), ("Lists",),
         ("Entw&APw-rfe",), ("Old mail", "2019"), ("R&-D",), ("v1.2",)]
PUBLIC_PATHS = [("News",), ("News", "Local"), ("Help desk",), ("Board",)]
RIGHTS = ["l", "lr", "lr", "lrs", "lrs", "lrs", "rs", "lrsw", "lrsip", "lp",
          "lrsi", "lrswipte", "lrswipkxtea"]
DENIALS = ["r", "s", "w", "te", "ip", "lr", "lrswipkxtea"]
ALL_RIGHTS = "lrswipkxtea"
RULES = ["file", "copy", "missing", "create", "shared", "flag", "discard",
         "redirect", "vacation"]


def domain_of(user):
    return user.partition("@")[2]


class Key(NamedTuple):
    """A folder. The owner of a public one is "", or "@domain" in Cyrus."""

    owner: str
    path: tuple = ()  # in modified UTF-7; empty: the INBOX

    @property
    def public(self):
        return self.owner[:1] in ("", "@")

    def __str__(self):
        return f"{self.owner or 'public'}:{'/'.join(self.path) or 'INBOX'}"


@dataclasses.dataclass
class Entry:
    kind: str  # "user", "group" or "anyone"
    name: str
    rights: str
    negative: bool


class Plan:
    """The server's builder draws its settings from `rng`, then calls draw()."""

    def __init__(self, seed):
        self.rng = random.Random(seed)
        self.users = []
        self.groups = {}   # name: members
        self.folders = {}  # Key: ACL entries
        self.keepers = {}  # Key.owner: the user who has all rights
        self.quotas = {}   # user: KiB
        self.rules = {}    # user: those of RULES in the active script
        self.absent = []   # users who do not log in before they are moved

    def chance(self, share):
        return self.rng.random() < share

    def some(self, items, least, most):
        count = min(self.rng.randint(least, most), len(items))
        return sorted(self.rng.sample(list(items), count))

    def draw(self, domains, separator, crosses_domains, public_owners):
        """A second domain has a namesake of a user of the first."""
        for domain, names in zip(domains, (["ann", "bob", "cat"],
                                           ["ann", "dan"]), strict=False):
            suffix = "@" + domain if domain else ""
            users = [name + suffix for name in names]
            self.users += users
            if self.chance(0.25):
                self.absent.append(users.pop())
            for group in self.some(["staff", "temps"], 1, 2):
                self.groups[group + suffix] = self.some(users, 1, 2)
        paths = [path for path in PATHS if separator not in "".join(path)]
        for user in self.users:
            self.keepers[user] = user
            for path in [(), *self.some(paths, 2, 4)]:
                self.folders[Key(user, path)] = self.acl(
                    user, crosses_domains) if self.chance(0.5) else []
            if self.chance(0.4):
                self.quotas[user] = self.rng.choice([100, 5000, 3 << 20])
            if self.chance(0.6):
                self.rules[user] = self.some(RULES, 2, 5)
        for owner in public_owners:
            keeper = next(one for one in self.users if one.endswith(owner))
            self.keepers[owner] = keeper
            for path in self.some(PUBLIC_PATHS, 1, 3):
                self.folders[Key(owner, path)] = [
                    entry for entry in self.acl(keeper, crosses_domains)
                    if not (entry.negative and self.matches(entry, keeper))
                ] + [Entry("user", keeper, ALL_RIGHTS, False)]

    def matches(self, entry, user):
        return entry.kind == "anyone" or user in self.groups.get(
            entry.name, [entry.name])

    def acl(self, keeper, crosses_domains):
        """No entry takes from the keeper what a migration needs to read."""
        names = [("user", user) for user in self.users if user != keeper]
        names += [("group", group) for group in self.groups]
        names = [(kind, name) for kind, name in names if crosses_domains
                 or domain_of(name) == domain_of(keeper)] + [("anyone", "")]
        entries = [Entry(*one, self.rng.choice(RIGHTS), False)
                   for one in self.some(names, 1, 3)]
        for one in self.some(names, 0, 1):
            entry = Entry(*one, self.rng.choice(DENIALS), True)
            if self.matches(entry, keeper):
                entry.rights = self.rng.choice(["w", "te"])
            entries.append(entry)
        return entries

    def own(self, user):
        return [key for key in self.folders if key.owner == user and key.path]

    def script(self, user, spell, writable):
        """Each rule runs for the mail that has its name in the subject."""
        own = spell(self.rng.choice(self.own(user)))
        shared = spell(self.rng.choice(writable)) if writable else own
        actions = {
            "file": f'fileinto "{own}";',
            "copy": f'fileinto :copy "{own}";',
            "missing": f'fileinto "{spell(Key(user, ("Missing",)))}";',
            "create": f'fileinto :create "{spell(Key(user, ("Made",)))}";',
            "shared": f'fileinto "{shared}";',
            "flag": r'addflag ["\\Flagged", "$Work"]; keep;',
            "discard": "discard;",
            "redirect": 'redirect "lee@outside.test";',
            "vacation": 'vacation :addresses "all@example.org" "Away";',
        }
        return ('require ["fileinto", "copy", "mailbox", "imap4flags", '
                '"vacation"];\r\n') + "".join(
            f'if header :contains "subject" "{rule}" {{ {actions[rule]} }}\r\n'
            for rule in self.rules[user])
