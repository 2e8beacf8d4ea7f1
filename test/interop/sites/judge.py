"""The differences between two servers, and whether a report names them."""

import re
from typing import NamedTuple

from .client import Folder, decode
from .plan import Key


class Difference(NamedTuple):
    kind: str
    user: str
    what: object  # a Key or a Delivery
    old: object
    new: object

    def __str__(self):
        old, new = (sorted(one) if isinstance(one, frozenset) else one
                    for one in (self.old, self.new))
        return f"{self.kind} for {self.user} in {self.what}: {old} -> {new}"


def of_folder(user, key, old, new):
    if new.rights - old.rights or (new.uids and not old.uids):
        yield Difference("wider", user, key, old.rights, new.rights)
    lost = old.rights - new.rights
    if lost:
        yield Difference("narrower", user, key, old.rights, new.rights)
    fields = ["placeholder", "levels", "quota"]
    fields += ["names", "uses", "subscribed"] * ("l" not in lost)
    fields += ["uids", "messages", "seen"] * ("r" not in lost)
    for field in fields:
        if getattr(old, field) != getattr(new, field):
            yield Difference(field, user, key, getattr(old, field),
                             getattr(new, field))


def of_views(old, new):
    return [difference for user in old
            for key in sorted({*old[user], *new[user]})
            for difference in of_folder(user, key, old[user].get(key, Folder()),
                                        new[user].get(key, Folder()))]


def outcome(delivery, plan, reply, views, sent):
    """The reply's class, the stored copies, and the envelopes of sent mail."""
    stored = [(key, flags) for user, view in views.items()
              for key, folder in view.items()
              if plan.keepers.get(key.owner) == user
              for subject, flags in folder.delivered
              if subject == delivery.subject]
    return reply, sorted(stored), sorted(
        (sender, recipient) for sender, recipient, text in sent
        if delivery.subject.encode() in text)


def internal_name(key):
    local, _, domain = key.owner.partition("@")
    levels = ("user", local, *key.path) if local else key.path
    return (domain + "!" if domain else "") + ".".join(
        decode(level).replace(".", "^") for level in levels)


class Report:
    """What the administrator was told before each switch."""

    def __init__(self, move, differences):
        self.findings, self.converted = move.findings, move.converted
        self.plan, self.differences = move.plan, differences

    def texts(self, kind, key=None, user=None):
        return "\n".join(
            one["text"] for one in self.findings if one["kind"] == kind
            and (key is None or one["folder"] == internal_name(key))
            and (user is None or one["user"] == user))

    def names_new_name(self, one):
        """A renamed namespace is reported by one example from this user."""
        def space(key):
            return key.public, key.owner == one.user

        if not one.old:
            return "appears in" in self.texts("names", one.what, one.user)
        if one.new < one.old and all(
                f'"{decode(name)}" disappears' in self.texts("names",
                                                             user=one.user)
                for name in one.old - one.new):
            return True
        return bool(one.new) and any(
            f'"{decode(old)}" becomes "{decode(new)}"' in self.texts("names")
            for other in self.differences
            if other.kind == "names" and other.user == one.user
            and space(other.what) == space(one.what)
            for old in other.old for new in other.new)

    def names_quota(self, one):
        owner, path = one.what
        return any("is not kept" in self.texts("quota", Key(owner, path[:end]))
                   for end in range(1, len(path) + 1))

    def names_seen(self, one):
        return "not copied" in self.texts("seen", one.what, one.user) or (
            one.user in self.plan.absent
            and "does not know yet" in self.texts("seen", one.what, ""))

    def names_delivery(self, one):
        """Mail may be refused by a quota, stay in INBOX, or get no flags."""
        reply, stored, sent = one.old
        if one.what.kind == "large":
            return reply == 2 and one.new[0] != 2 and (
                "the message that crosses it" in str(self.converted["steps"]))
        expected = {
            Key(one.user) if self.names_fallback(one.what, key) else key: flags
            for key, flags in stored}
        for key in expected:
            if "cannot set flags" in self.texts("narrower-rights", key,
                                                one.user):
                expected[key] = []
        return one.new == (reply, sorted(expected.items()), sent)

    def is_closed_to_senders(self, key):
        entries = self.plan.folders[key]
        posts = {entry.negative for entry in entries
                 if entry.kind == "anyone" and "p" in entry.rights}
        return posts != {False} and not all(one.negative for one in entries)

    def names_fallback(self, delivery, key):
        if delivery.kind == "detail" and key not in self.plan.folders:
            return "+detail does not create" in str(
                self.converted["not_mapped"])
        if delivery.kind == "detail" and self.is_closed_to_senders(key):
            return "A +detail reaches" in str(self.converted["steps"])
        return "cannot file" in self.texts("narrower-rights", key,
                                           delivery.user)

    def names(self, one):
        """No finding excuses wider rights, or changed messages or scripts."""
        where = one.what, one.user
        match one.kind:
            case "narrower":
                return one.old - one.new <= set("".join(re.findall(
                    r"loses the rights (\w+)",
                    self.texts("narrower-rights", *where))))
            case "names":
                return self.names_new_name(one)
            case "placeholder":
                return "\\Noselect" in self.texts("left-out", one.what)
            case "levels":
                return one.new < one.old and all(
                    f'"{name}"' in self.texts("left-out", user=one.user)
                    for name in one.old - one.new)
            case "uses":
                return all(use in self.texts("special-use", *where)
                           for use in one.old ^ one.new)
            case "subscribed":
                return bool(self.texts("subscriptions", *where))
            case "seen":
                return self.names_seen(one)
            case "quota":
                return self.names_quota(one)
            case "delivery":
                return self.names_delivery(one)
        return False
