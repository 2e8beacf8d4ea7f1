#!/usr/bin/env python3
"""The policy service, events, quota warnings, and the quotas of domains and
shared folders. The cases share three nodes and a frontend without mail."""

import cluster
import murder
import perimeter
from event_endpoint import Endpoint, await_queues, await_sent
from mta_client import Policy
from murder import message, ok
from polling import until
from quota_words import FOLDERS, deliver, fill, refused, talk

test = murder.Tests()
FULL = "452 4.2.2 Mailbox is full"
endpoint = Endpoint()


class Cluster(cluster.Cluster):
    def new_node(self):
        node = super().new_node()
        node.policy_port = murder.free_port()
        perimeter.configure(node, f"""
            listen.policy = "127.0.0.1:{node.policy_port}";
            default_domain = "example.org"; quota.warn_at = [ 50, 90 ];
            rspamd.url = "{endpoint.url}/";
            events.endpoints = ( {endpoint.entry("all")},
                {endpoint.entry("panel", 'types = "user.*";')} );""")
        return node


def events(user, *keys, name="all"):
    await_sent(front)
    return [tuple(event.get(key) for key in ("type", *keys))
            for event in endpoint.found(name, user=user)
            if name == "panel" or "mailbox" in event]


def warnings(user):
    await_sent(front)
    imap = front.imap(user)
    ok(imap.select("INBOX"))
    return [line for line in talk(imap, "FETCH 1:* BODY.PEEK[HEADER]")
            if line.startswith("Subject: Your")]


@test
def the_policy_service_refuses_only_what_cannot_fit():
    front.user("pia")
    front.user("paul")
    front.ctl("user", "set", "pia", "--quota", "10K")
    front.ctl("alias", "add", "one", "pia")
    front.ctl("alias", "add", "both", "pia", "paul")
    assert deliver(front, ["pia"], 1, 4000) == [250]
    for node in front, site[1]:
        policy = Policy(node.policy_port)
        for name in "pia", "PIA+x", "one":
            assert policy.ask(name + "@example.org", 7000) == FULL, name
        for size in 0, 5000, "", -1, 10 ** 30:
            assert policy.ask("pia@example.org", size) == "DUNNO", size
        for address in ("both@example.org", "paul@example.org", "", "pia", "@",
                        "nobody@example.org", "pia@example.com", "x" * 5000):
            assert policy.ask(address, 7000) == "DUNNO", address
    policy.sock.sendall(b"QUIT\n")
    assert policy.file.read() == b""


@test
def changes_of_mail_are_reported_in_order():
    user = "eve@example.net"
    front.user(user)
    imap = front.imap(user)
    assert deliver(front, [user], 1) == deliver(front, [user], 1) == [250]
    fill(imap, "INBOX", [2, 3])
    for command in ("SELECT INBOX", "COPY 1 Sent", "MOVE 2:3 Junk",
                    "SELECT Junk", "COPY 1 Archive", "MOVE 2 Trash",
                    r"STORE 1 +FLAGS \Deleted", "EXPUNGE"):
        talk(imap, command)
    assert events(user, "folder", "uids") == [
        ("message.delivered", "INBOX", "1"), ("message.junk", "Junk", "1:2"),
        ("message.not_junk", "Archive", "1"), ("message.expunged", "Junk", "1")]
    assert list(dict.fromkeys(endpoint.learned)) == [
        ("/learnspam", user, message(2)), ("/learnspam", user, message(3)),
        ("/learnham", user, message(2))]


@test
def junk_from_another_group_is_reported():
    group = front.user("gus")
    if front.user("gil") == group:
        site[0].ctl("user", "move", "gil", str(group % 4 + 1))
    gus, gil = front.imap("gus"), front.imap("gil")
    fill(gus, "INBOX", [1, 2])
    ok(gus.setacl("INBOX", "gil", "lrte"))
    for command in 'SELECT "Other Users/gus"', "COPY 1 Junk", "MOVE 2 Junk":
        talk(gil, command)
    assert events("gil", "uids") == [("message.junk", "1"),
                                     ("message.junk", "2")]
    assert ("/learnspam", "gil@example.org", message(2)) in endpoint.learned


@test
def changes_of_accounts_are_reported():
    front.user("ann")
    front.imap("ann")
    front.ctl("user", "set", "ann", "--quota", "1G")
    front.ctl("user", "rename", "ann", "anna")
    front.ctl("user", "remove", "anna")
    front.ctl("mailbox", "undelete", "user.anna", "--with-credentials")
    assert events("ann", name="panel") == [("user.added",), ("user.changed",)]
    assert events("anna", "old_name", name="panel") == [
        ("user.renamed", "ann"), ("user.removed", None), ("user.added", None)]


@test
def each_threshold_warns_once():
    group = front.user("wil")
    front.ctl("user", "set", "wil", "--quota", "100K")
    for number, node in enumerate(site.nodes):
        assert deliver(node, ["wil"], number, 20000) == [250]
    assert warnings("wil") == ["Subject: Your mailbox is 50% full"]
    site[0].ctl("user", "move", "wil", str(group % 4 + 1))
    imap = front.imap("wil")
    for _ in range(2):
        fill(imap, "Sent", [9], 15000, r"(\Deleted)")
        talk(imap, "SELECT Sent")
        talk(imap, "CLOSE")
        assert warnings("wil")[1:] == ["Subject: Your mailbox is 90% full"]
    assert ("quota.warning", 90, 102400) in events("wil", "percent", "limit")


@test
def a_shared_tree_has_one_quota():
    front.user("sam")
    front.user("boss")
    site[0].ctl("user", "set", "boss", "--admin")
    for name in "news", "news.old":
        front.ctl("mailbox", "create", name)
        front.ctl("mailbox", "acl", name, "anyone", "lrswipa")
    for name in "news.old", "user.sam", "none", "":
        assert front.try_ctl("quota", "shared", name, "1K")[0] != 0, name
    assert front.try_ctl("quota", "shared", "news", "much")[0] == 1
    front.ctl("quota", "shared", "news", "10K")
    imap, top = front.imap("sam"), '"Shared Folders/news"'
    fill(imap, '"Shared Folders/news/old"', [1], 8000)
    assert deliver(front, ["+news@example.org"], 2, 4000) == [452]
    assert Policy(front.policy_port).ask("+news@example.org", 4000) == FULL
    assert talk(imap, 'GETQUOTAROOT "Shared Folders/news/old"')[1] == (
        f"* QUOTA {top} (STORAGE 8 10)")
    assert "10240" not in str(
        talk(imap, f"GETMETADATA (DEPTH infinity) {top} /shared"))
    refused(imap, f"SETQUOTA {top} ()")
    talk(front.imap("boss"), f"SETQUOTA {top} (MESSAGE 2)")
    assert [deliver(front, ["+news@example.org"], number, 4000)
            for number in (2, 3)] == [[250], [452]]
    front.ctl("mailbox", "rename", "news", "press")
    [row] = front.ctl("quota", "shared", "press")["quotas"]
    assert (row["messages"], row["percent"]) == (2, 100), row
    front.ctl("mailbox", "acl", "press", "anyone", "l")
    refused(imap, 'GETQUOTA "Shared Folders/press"')


@test
def a_domain_is_full_when_its_users_together_are():
    users = ["a@d.example", "a-b@d.example", "c@d.example"]
    for user in *users, "a@d.example.net", "dora@example.org", "dan":
        front.user(user)
    assert front.try_ctl("quota", "domain", "typo.example", "1G")[0] == 1
    front.ctl("quota", "domain", "D.example", "10K")
    assert deliver(front, users, 1, 4000) == [250] * 3
    policy = Policy(front.policy_port)
    until(lambda: policy.ask(users[2]) == FULL, "a full domain", 120)
    assert deliver(front, [users[0], "a@d.example.net"], 2) == [452, 250]
    [row] = front.ctl("quota", "domain")["quotas"]
    assert (row["name"], row["messages"]) == ("d.example", 3), row
    imap = front.imap(users[0])
    talk(imap, "SELECT INBOX")
    assert "[OVERQUOTA]" in refused(imap, "COPY 1 Sent")
    for command in ("MOVE 1 Trash", "SELECT Trash", r"STORE 1 +FLAGS \Deleted",
                    "CLOSE"):
        talk(imap, command)
    until(lambda: policy.ask(users[2]) == "DUNNO", "room in the domain", 120)

    both = ["dora@example.org", "dan"]
    [row] = front.ctl("quota", "domain", "example.org")["quotas"]
    assert deliver(front, both, 3) == [250, 250]
    front.ctl("quota", "domain", "example.org", "--messages",
              str(row["messages"] + 2))
    assert deliver(front, [*both, users[0]], 4) == [452, 452, 250]
    front.ctl("quota", "domain", "example.org", "--messages", "none")
    assert deliver(front, ["dora@example.org"], 4) == [250]


@test
def queued_events_outlive_the_leader():
    group = front.user("kim")
    front.ctl("user", "set", "kim", "--quota", "100K")
    endpoint.status = 503
    leader = until(lambda: site.leader(group), "a leader")
    imap = leader.imap("kim")
    fill(imap, "INBOX", [7], 60000)
    talk(imap, "SELECT INBOX")
    talk(imap, "MOVE 1 Junk")
    leader.kill()
    endpoint.status = 200
    assert ("message.junk",) in events("kim")
    assert ("/learnspam", "kim@example.org",
            message(7, 60000)) in endpoint.learned
    assert warnings("kim") == ["Subject: Your mailbox is 50% full"]
    assert Policy(front.policy_port).ask("kim@example.org", 60000) == FULL
    site.living()[0].verify()


with Cluster(3, FOLDERS, env={"MURDER_TUNE": "domain_quota_ms=200"}) as site:
    front = site.add_frontend()
    await_queues(front, all=13, panel=1, rspamd=12, quota_warnings=12)
    try:
        test.run()
    except SystemExit as end:
        if end.code:
            raise
