"""What the scenarios of damaged files share."""

import imaplib
import os
import pathlib

import murder
from murder import message, noise, ok
from polling import until

ONE_GROUP = "mail_groups = 1;"
# In the log, in a shared segment, and in a file of its own.
MAIL = [noise(n, size) for n, size in enumerate((6000, 30000, 200000) * 2)]


def start_fails(node):
    """What murderd says before it ends with status 1."""
    size = os.path.getsize(node.log)
    try:
        node.start()
    except AssertionError:
        pass
    else:
        raise AssertionError("it starts")
    assert node.process.wait(30) == 1, node.process.returncode
    node.process = None
    with open(node.log, errors="replace") as log:
        log.seek(size)
        text = log.read()
    assert "PANIC" not in text, text
    return text


def change(path, at, octets):
    with open(path, "r+b") as file:
        file.seek(at)
        file.write(octets)


def fill(node, mail):
    with node.imap("ann") as imap:
        for text in mail:
            ok(imap.append("INBOX", None, None, text))


def mail_of(node):
    with node.imap("ann") as imap:
        ok(imap.select("INBOX"))
        return [one[1] for one in ok(imap.fetch("1:*", "(BODY.PEEK[])"))[::2]]


def health(node):
    return node.status().get("health", {})


def await_repair(nodes):
    for node in nodes:
        await_whole(node)
    for node in nodes:
        await_well(node)


def with_mail(murders):
    """The nodes of the cluster, once each has ann's MAIL."""
    murders.user("ann")
    fill(murders[0], MAIL)
    murders.settle()
    await_repair(murders.nodes)
    return murders.nodes


def segments(node):
    return list(pathlib.Path(node.data).glob("bodies/**/*.seg"))


def moved_segments(node):
    return list(pathlib.Path(node.data).glob("bodies/seg/*/*/*.seg"))


def delete(node):
    for path in segments(node):
        path.unlink()


def truncate(node):
    for path in segments(node):
        os.truncate(path, 1000)


def corrupt(node, but=()):
    """Damages the first body of each segment."""
    for path in set(segments(node)) - set(but):
        change(path, 200, b"rotten")


def find(folder, text):
    """(path, offset) of these octets in the last file that has them."""
    for base, _, names in os.walk(folder):
        for name in sorted(names, reverse=True):
            path = os.path.join(base, name)
            with open(path, "rb") as file:
                at = file.read().rfind(text)
            if at >= 0:
                return path, at
    raise AssertionError("%r is nowhere in %s" % (text, folder))


def filled(node, count=10):
    """Users in different groups, with some messages each."""
    groups = {}
    for user in ("john", "jane"):
        groups[user] = node.ctl("user", "add", user, stdin=murder.PASSWORD
                                % user + "\n")["group"]
        imap = node.imap(user)
        for i in range(count):
            ok(imap.append("INBOX", "(keyword%d)" % (i % 50), None,
                           message(i, 3000)))
        imap.logout()
    assert groups["john"] != groups["jane"]
    return groups


def await_whole(node):
    until(lambda: node.try_ctl("verify")[0] == 0, node.diagnosis)


def await_well(node):
    until(lambda: node.status().get("health", {}).get("state") == "well",
          node.diagnosis)


def troubles(node):
    """The kinds that the node reports, of any member."""
    return {trouble["kind"] for trouble in node.status().get("troubles", [])}


def expect_mail(node, user, count=10):
    imap = node.imap(user)
    assert ok(imap.select("INBOX")) == [b"%d" % count]
    data = ok(imap.fetch("1:*", "(BODY.PEEK[])"))
    assert [item[1] for item in data[::2]] == [
        message(i, 3000) for i in range(count)]
    imap.logout()


def contents(node, user):
    """By folder, the sorted (body, date, flags) of its messages."""
    found = {}
    with node.imap(user) as imap:
        for line in ok(imap.list()):
            name = line.decode().split(' "/" ')[1]
            kind, count = imap.select(name, True)
            if kind != "OK":
                continue
            data = [] if count == [b"0"] else ok(
                imap.fetch("1:*", "(FLAGS INTERNALDATE BODY.PEEK[])"))
            found[name] = sorted(
                (body, imaplib.Internaldate2tuple(head),
                 tuple(sorted(imaplib.ParseFlags(head))))
                for head, body in data[::2])
    return found
