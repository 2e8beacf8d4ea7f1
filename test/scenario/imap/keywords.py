#!/usr/bin/env python3
"""A mailbox has thousands of keywords, and a full one refuses no mail."""

import re

import backup_site
import cluster
import jmap_client
import murder
from imap_client import Imap
from jmap_site import User
from murder import message

test = murder.Tests()
OF_MESSAGE = 128  # MAILGROUP_KEYWORDS_MAX
MESSAGES = 33  # that together have MAILBOX_KEYWORDS_MAX


def words(number):
    return {f"k{number}x{n}" for n in range(OF_MESSAGE)}


def fill(imap, folder="INBOX"):
    for number in range(MESSAGES):
        imap.append(folder, message(number), " ".join(sorted(words(number))))


def keywords(port, folder):
    with Imap(port, "john") as imap:
        imap.ok("EXAMINE " + folder)
        return [{word for word in re.search(r"FLAGS \((.*?)\)", line)[1].split()
                 if word[0] != "\\"} for line in imap.ok("FETCH 1:* FLAGS")]


FULL = [words(number) for number in range(MESSAGES)]


@test
def they_survive_copies_moves_and_backups():
    site = cluster.Cluster(1, "mail_groups = 2;")
    back = jmap_client.enable(site[0])
    with site, backup_site.directory() as path:
        port = site.add_frontend().imap_port
        group = back.user("john")
        john = Imap(port, "john")
        fill(john)
        assert keywords(port, "INBOX") == FULL
        john.ok("SELECT INBOX")
        assert john.data("SEARCH OR KEYWORD K32X5 KEYWORD k0x0") == [
            "SEARCH 1 33"]
        john.ok("CREATE Copy")
        john.ok("COPY 1:* Copy")
        back.ctl("user", "move", "john", str(3 - group))
        assert keywords(port, "Copy") == FULL
        with User(back, "john", is_new=False) as jmap:
            found, = jmap.query({"hasKeyword": "k31x7"})
            assert set(jmap.get("Email", found)["keywords"]) == words(31)
        back.verify()
        backup_site.run(back, "backup", path)
        with murder.Node() as new:
            backup_site.run(new, "restore", path)
            assert keywords(new.imap_port, "INBOX") == FULL


@test
def a_full_mailbox_takes_moved_mail_and_reuses_numbers():
    with murder.Node() as node:
        node.user("john")
        john = Imap(node.imap_port, "john")
        john.ok("CREATE Full")
        fill(john, "Full")
        john.append("INBOX", message(99), "k0x0 another")
        john.ok("SELECT INBOX")
        john.ok("MOVE 1 Full")
        assert keywords(node.imap_port, "Full") == [*FULL, {"k0x0"}]
        john.ok("SELECT Full")
        john.no("STORE 34 +FLAGS (another)", "[LIMIT]")
        john.ok("STORE 33 FLAGS ()")
        john.no("STORE 1 +FLAGS (k1x1)", "[LIMIT]")
        john.ok("STORE 34 +FLAGS (another)")
        assert keywords(node.imap_port, "Full") == [
            *FULL[:-1], set(), {"k0x0", "another"}]
        node.verify()


@test
def keywords_that_are_left_out_are_logged():
    with murder.Node(settings="mail_groups = 2;") as node:
        assert node.user("john") != node.user("jane")
        john, jane = (Imap(node.imap_port, name) for name in ("john", "jane"))
        john.ok("CREATE Full")
        john.ok("SETACL Full jane lrwi")
        fill(john, "Full")
        full, = node.ctl("mailbox", "list", "user.john.Full")["mailboxes"]
        john.no("APPEND Full (refused) {1+}\r\nx", "[LIMIT]")
        lost = []
        for imap, name in (john, "Full"), (jane, "Other Users/john/Full"):
            for verb in "COPY", "MOVE":
                lost.append(f"lost{len(lost)}")
                imap.append("INBOX", message(99), lost[-1])
                imap.ok("SELECT INBOX")
                imap.ok(f'{verb} * "{name}"')
        node.ctl("sieve", "put", "john", "main", "-", "--activate", stdin=(
            'require ["fileinto", "imap4flags"];'
            f'fileinto :flags "filed k0x0 {"w" * 101}" "Full";'))
        with node.lmtp() as lmtp:
            lmtp.deliver("a@example.org", ["john"], message(100))
        assert keywords(node.imap_port, "Full")[MESSAGES:] == [
            *[set()] * len(lost), {"k0x0"}]
        node.await_log('user john: mail is stored without keywords such as "ww')
        node.await_log('such as "filed"')
        assert re.findall(f'mailbox {full["id"]}: new mail .* such as "(.*)"',
                          node.log_text()) == [*lost, "filed"]


@test
def jmap_needs_room_only_for_the_result():
    with jmap_client.enable(murder.Node()) as node, User(node, "john") as john:
        imap = Imap(node.imap_port, "john")
        imap.ok("CREATE Full")
        fill(imap, "Full")
        email = john.append("INBOX", message(99), " ".join(words(50)))
        wanted = dict.fromkeys([*words(51) - {"k51x0"}, "$flagged"], True)
        assert john.update("Email", email, {"keywords": wanted}) == "ok"
        assert john.update("Email", email, {
            "mailboxIds": {john.mailbox("Full"): True}, "keywords/k51x1": None,
            "keywords/$seen": True}) == "ok"
        assert set(john.get("Email", email)["keywords"]) == {
            "$flagged", "$seen"}


test.run()
