#!/usr/bin/env python3
"""Kept messages name who has expunged them."""

import jmap_client
import jmap_site
import line_clients
import murder
from api_client import log_in, with_api
from imap_client import Imap

test = murder.Tests()

KIM, ANN, BOB = "kim@a.test", "ann@a.test", "bob@b.test"
SETTINGS = ('mail_groups = 2; '
            'store = { wal_segment = "1M"; keep_expunged = "7d"; };')
KEYS = ("deleted_via", "deleted_by", "deleted_from", "deleted_actor")
HERE = "127.0.0.1"


def deleters(messages):
    return [tuple(one.get(key) for key in KEYS) for one in messages]


def kept(node):
    return deleters(node.ctl("message", "unexpunge", "--user", KIM,
                             "--list")["messages"])


def expunge(node, user, folder="INBOX"):
    with Imap(node.imap_port, user) as imap:
        imap.append(folder, murder.message(1), "\\Deleted")
        imap.ok("SELECT " + folder)
        imap.ok("EXPUNGE")


@test
def each_protocol_names_its_client_and_a_domain_sees_only_its_own():
    node = murder.Node(settings=SETTINGS)
    with with_api(jmap_client.enable(line_clients.listening(node))):
        node.ctl("domain", "add", "a.test")
        group = node.user(KIM)
        node.user(ANN)
        node.user(BOB)
        node.ctl("domain", "grant", "a.test", ANN)
        node.ctl("mailbox", "acl", "--user", KIM, "INBOX", BOB, "lrswite")
        api = log_in(node, ANN)
        kim = jmap_site.User(node, KIM, is_new=False)

        expunge(node, KIM)
        expunge(node, BOB, f'"Other Users/{KIM}"')
        kim.append("INBOX", murder.message(2))
        pop3 = line_clients.Pop3(node.pop3_port, KIM)
        pop3.ok("DELE 1")
        pop3.quit()
        kim.append("INBOX", murder.message(3))
        kim.destroy("Email", *kim.query())
        kim.append("INBOX", murder.message(4))
        api.ok("POST", "/messages/expunge", {"query": "ALL"})
        wanted = [("imap", KIM, HERE, None), ("imap", BOB, HERE, None),
                  ("pop3", KIM, HERE, None), ("jmap", KIM, HERE, None),
                  ("admin", ANN, None, None)]
        assert kept(node) == wanted, kept(node)

        node.ctl("user", "move", KIM, str(3 - group))
        assert kept(node) == wanted, kept(node)
        wanted[1] = ("imap", None, None, None)
        assert deleters(api.ok(
            "GET", f"/users/{KIM}/deleted-messages")["items"]) == wanted[::-1]
        assert node.ctl("message", "unexpunge", "--user", KIM)["count"] == 5
        node.verify()


@test
def it_obeys_log_mail_changes():
    with murder.Node(settings=SETTINGS) as node:
        node.user(KIM)
        expunge(node, KIM)
        with open(node.config, "a") as out:
            out.write("log_mail_changes = false;\n")
        node.ctl("reload")
        expunge(node, KIM)
        assert [one[1] for one in kept(node)] == [KIM, None]
        node.verify()


test.run()
