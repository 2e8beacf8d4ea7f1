"""What a site of an old release is filled with, and all that is seen of it."""

import re

import level_10
import level_20
import murder
from murder import message, ok
from rig import assert_replicas_agree, text_file, three_nodes, use

USERS = ("john", "Mary", "first.last@example.org")
# Names that a later release would refuse, or take for another user.
LEVEL_4_USERS = ("mary", "bob@Example.org", "ann+shop", "anyone")
FOLDERS = ("Sent", "Lists/v1.2", '"Entw&APw-rfe 2026"')
ITEMS = ("(UID FLAGS INTERNALDATE RFC822.SIZE MODSEQ EMAILID ENVELOPE "
         "BODYSTRUCTURE BODY.PEEK[])")
DUMP = "user.far\t0 be9.example.org!default far\tlrswipkxtecda\t\n"


def extras(old):
    """The modules with what this release can store besides mail."""
    return [module for module in (level_10, level_20)
            if old.level >= module.LEVEL]


def configure(node, old):
    """Before the node starts, so that `fill` can fill it."""
    for module in extras(old):
        module.configure(node)
    return node


def old_site(old):
    nodes = three_nodes(old.build)
    for node in nodes:
        configure(node, old)
    return nodes


def one_node(old, **options):
    node = configure(murder.Node(**options), old)
    use(node, old.build)
    return node


def users_of(old):
    return USERS + (LEVEL_4_USERS if old.level == 4 else ())


def fill(node, old):
    """Something in every kind of row."""
    for user in users_of(old):
        node.user(user)
    for module in extras(old):
        module.fill(node)
    node.ctl("mailbox", "create", "shared.news")
    node.ctl("mailbox", "acl", "shared.news", "anyone", "lrs")
    node.ctl("mailbox", "acl", "shared.news", "john", "lrswite")
    node.cyrus_user("cyrus")
    if hasattr(node, "cluster_port"):
        node.ctl("token", "create", "n9")
    with text_file(DUMP) as path:
        node.ctl("mupdate", "import", path)
    for user in users_of(old):
        with node.imap(user) as imap:
            for folder in FOLDERS:
                ok(imap.create(folder))
            ok(imap.subscribe(FOLDERS[1]))
            ok(imap.xatom("CREATE", "Trash", "(USE (\\Trash))"))
            if user == "Mary":
                ok(imap.setacl("Sent", "john", "lrswite"))
    work(node, old, 0)


def work(node, old, first):
    """Each kind of command of a mail group; it may be run again."""
    for module in extras(old):
        module.work(node, first)
    with node.lmtp() as lmtp:
        for _ in range(2):  # the second is a duplicate
            answers = lmtp.deliver("x@example.org", ["john", "Mary"],
                                   message(first))
            assert all(code == 250 for code, _ in answers.values()), answers
    for user in reversed(users_of(old)):
        with node.imap(user) as imap:
            for i, folder in enumerate(("INBOX", "INBOX") + FOLDERS):
                ok(imap.append(folder, "(\\Seen $Label%d)" % i,
                               '"0%d-Feb-2019 10:00:00 +0100"' % (i + 1),
                               message(first + i, 200000 if i == 1 else 0)))
            ok(imap.select("INBOX"))
            ok(imap.store("1", "+FLAGS", "(\\Flagged Work)"))
            ok(imap.copy("1:*", "Trash"))
            if user == "john":
                ok(imap.xatom("MOVE", "1", '"Other Users/Mary/Sent"'))
                ok(imap.copy("1", '"Shared Folders/shared/news"'))
            ok(imap.select("Trash"))
            ok(imap.store("1", "+FLAGS", "(\\Deleted)"))
            ok(imap.expunge())
            ok(imap.create("Draft"))
            ok(imap.rename("Draft", "Gone"))
            ok(imap.append("Gone", None, None, message(first)))
            ok(imap.delete("Gone"))


def view(node, old, with_ids=True):
    """All that users and the operator can see of the data."""
    seen = {
        "users": [user["name"] for user in node.ctl("user", "list")["users"]],
        "names": node.ctl_text("mupdate", "export", "--text"),
    }
    for module in extras(old):
        seen.update(module.view(node))
    if with_ids and level_20 in extras(old):
        seen.update(level_20.view_ids(node))
    for user in users_of(old):
        with node.imap(user) as imap:
            lines = sorted(line for line in ok(imap.list())
                           if b"Other Users" not in line or b"/Mary/" in line)
            seen[user, "list"] = lines
            seen[user, "subscribed"] = [
                line for line in ok(imap.lsub()) if b"Noselect" not in line]
            for line in lines:
                flags, name = re.fullmatch(r'\((.*?)\) "/" (.*)',
                                           line.decode()).groups()
                if not re.search("noselect|nonexistent", flags, re.I):
                    seen[user, name] = view_mailbox(imap, name)
            seen[user, "rights"] = ok(imap.getacl("Sent"))
    return seen


def view_mailbox(imap, name):
    status = ok(imap.status(name, "(MESSAGES UIDNEXT UIDVALIDITY UNSEEN SIZE "
                                  "HIGHESTMODSEQ MAILBOXID)"))
    ok(imap.select(name, readonly=True))
    return status, ok(imap.uid("FETCH", "1:*", ITEMS))


def assert_same(node, seen, wanted):
    assert seen.keys() == wanted.keys(), seen.keys() ^ wanted.keys()
    for key, value in wanted.items():
        assert seen[key] == value, (node.name, key, str(seen[key])[:600],
                                    str(value)[:600])


def assert_shows(nodes, old, wanted):
    for node in nodes:
        assert_same(node, view(node, old), wanted)


def assert_goes_on(nodes, old):
    """The upgraded cluster can work with the old data."""
    first, *_, last = nodes.living()
    if level_10 in extras(old):
        level_10.assert_kept_mail_returns(first)
    work(last, old, 200)
    assert_replicas_agree(nodes)
    # verify reports the odd names, and nothing else
    for name in {"mary", "anyone"}.intersection(users_of(old)):
        first.ctl("user", "remove", name)
    first.verify()


def backed_up(node, old):
    """The view without a new cluster's ids, counters and order of keywords."""
    def neutral(text):
        text = re.sub(r"(MAILBOXID|MODSEQ|UIDNEXT) \S+", "", text)
        return re.sub(r"FLAGS \((.*?)\)",
                      lambda flags: str(sorted(flags[1].split())), text)

    return {key: neutral(str(value))
            for key, value in view(node, old, with_ids=False).items()
            if key != "names"}


def assert_restores(build, backup, old, wanted, *options):
    node = one_node(old)
    use(node, build)
    with node:
        node.ctl("backup", "verify", backup, *options)
        if level_20 in extras(old):
            options += ("--with-credentials",)
        node.ctl("restore", backup, *options)
        assert_same(node, backed_up(node, old), wanted)
        node.verify()
