#!/usr/bin/env python3
"""Shared accounts in JMAP give what the ACL gives, and reveal nothing else."""

import jmap_client
import murder
from jmap_site import User, letter, refused, run_all, same
from murder import ok

test = murder.Tests()


def share(owner, folder, identifier, rights):
    with owner.imap() as imap:
        ok(imap.setacl(folder, identifier, rights) if rights
           else imap.deleteacl(folder, identifier))


def pair(name):
    return User(NODE, name + "@example.org"), User(NODE, name + "2@example.org")


@test
def hidden_folders_leave_no_trace():
    ann, bob = pair("hide")
    text = letter("plan", "Message-ID: <1@x>\n")
    shown = ann.append("Secret/Open", text, r"(\Seen)")
    ann.append("Secret", text, "($private)")
    secret = ann.append("Secret",
                        letter("Re: plan", "References: <1@x>\n", "word"))
    blobs = [ann.get("Email", secret)["blobId"],
             ann.upload(b"a: b", "a/b")["blobId"]]
    hidden, own = ann.mailbox("Secret"), bob.account
    bob.at = ann.account
    with refused("accountNotFound"):
        bob.query()
    share(ann, "Secret/Open", bob.name, "lrswite")
    same(bob.accounts(), {ann.name: ann.account})
    (box,) = bob.tree().values()
    email = bob.get("Email", shown)
    same((email["mailboxIds"], email["keywords"], box["parentId"]),
         ({box["id"]: True}, {}, None))
    same(bob.get("Thread", email["threadId"])["emailIds"], [shown])
    same(bob.query({"text": "word"}) + bob.query({"inMailbox": hidden}), [])
    same(bob.call("Email/get", ids=[secret])["notFound"], [secret])
    same(bob.destroy("Email", secret), "notFound")
    same(bob.destroy("Mailbox", hidden), "notFound")
    same(bob.update("Email", shown, {"mailboxIds/" + hidden: True}),
         "invalidProperties")
    for account in own, ann.account:
        same(bob.call("Email/parse", accountId=account,
                      blobIds=blobs)["notFound"],
             blobs)
        for blob in blobs:
            with refused(404):
                bob.download(blob, account)
    same(bob.call("Blob/copy", accountId=own, fromAccountId=ann.account,
                  blobIds=blobs)["copied"], None)
    with refused("accountNotSupportedByMethod"):
        bob.call("Identity/get")

    states = [bob.state(type) for type in ("Email", "Thread", "Mailbox")]
    ann.append("Secret", letter("Re: plan", "References: <1@x>\n", "more"))
    same(ann.update("Email", shown, {"keywords/$seen": None}), "ok")
    same([bob.state(type) for type in ("Email", "Thread", "Mailbox")], states)
    same(bob.destroy("Email", shown), "ok")
    same(ann.get("Email", shown)["mailboxIds"], {hidden: True})


@test
def a_deputy_sees_the_roles_and_blobs_of_the_owner():
    ann, bob = pair("deputy")
    blob = ann.get("Email", ann.append("INBOX", letter("a")))["blobId"]
    ann.create("Mailbox", name="Old", role="archive")
    for folder in "INBOX", "Old":
        share(ann, folder, bob.name, "lr")
    own, bob.at = bob.account, ann.account
    same({box["role"] for box in bob.tree().values()}, {"inbox", "archive"})
    same(bob.download(blob, own), letter("a"))
    ann.append("Junk", letter("c"))
    share(ann, "Old", bob.name, "lrk")
    share(ann, "Junk", bob.name, "lrx")
    same(bob.update("Mailbox", bob.mailbox("junk"), {
        "name": "Plans", "parentId": bob.mailbox("archive")}), "ok")
    same(ann.tree()["Old > Plans"]["role"], None)
    share(ann, "INBOX", bob.name, None)
    with refused(404):
        bob.download(blob, own)


@test
def each_change_needs_its_right():
    ann, bob = pair("rights")
    ann.append("Other", letter("other"))
    share(ann, "Other", bob.name, "lri")
    bob.at, other = ann.account, ann.mailbox("Other")
    for rights in "lr", "lrs", "lrw", "lri", "lrt", "lre", "lrte", "lrk", "lrx":
        id = ann.append(rights, letter(rights))
        share(ann, rights, bob.name, rights)
        box = bob.mailbox(rights)
        child = bob.create("Mailbox", name="child", parentId=box)
        outcomes = {
            "s": bob.update("Email", id, {"keywords/$seen": True}),
            "w": bob.update("Email", id, {"keywords/$flagged": True}),
            "i": bob.put(letter("new" + rights), box),
            "te": bob.update("Email", id, {"mailboxIds": {other: True}}),
            "k": child,
            "x": bob.destroy("Mailbox", box, onDestroyRemoveEmails=True)}
        same((rights, [right for right, outcome in outcomes.items()
                       if outcome != "forbidden"]),
             (rights, [right for right in outcomes if right in rights]))
    same(ann.flags("lrs"), [set()])
    same(bob.create("Mailbox", name="top"), "forbidden")
    same(bob.update("Mailbox", other, {"role": "trash"}), "forbidden")


@test
def a_right_that_is_taken_away_is_gone_at_once():
    ann, bob = pair("taken")
    id = ann.append("Team", letter("news"))
    NODE.ctl("acl-group", "add", "team@example.org", bob.name)
    share(ann, "Team", "group:team@example.org", "lr")
    bob.at = bob.accounts()[ann.name]
    blob, state = bob.get("Email", id)["blobId"], bob.state("Email")
    share(ann, "Team", "group:team@example.org", "lx")
    same(bob.call("Email/changes", sinceState=state)["destroyed"], [id])
    same((bob.query(), bob.tree()["Team"]["totalEmails"]), ([], 0))
    same(bob.destroy("Mailbox", bob.mailbox("Team")), "forbidden")
    with refused(404):
        bob.download(blob)
    NODE.ctl("acl-group", "remove", "team@example.org", bob.name)
    same(bob.accounts(), {})
    with refused("accountNotFound"):
        bob.tree()


@test
def mail_moves_between_accounts():
    ann, bob = pair("move")
    id, twin = (ann.append("INBOX", letter(name), "($k)") for name in "ab")
    bob.append("INBOX", letter("b"))
    share(ann, "INBOX", bob.name, "lrte")
    responses = bob.request([["Email/copy", {
        "accountId": bob.account, "fromAccountId": ann.account,
        "onSuccessDestroyOriginal": True,
        "create": {one: {"id": one, "mailboxIds": {bob.mailbox("inbox"): True}}
                   for one in (id, twin)}}, "0"]])["methodResponses"]
    same(responses[0][1]["notCreated"][twin]["type"], "alreadyExists")
    same(responses[1][1]["destroyed"], [id])
    same((ann.query(), bob.flags("INBOX")), ([twin], [set(), {"$k"}]))


@test
def domains_and_shared_folders_are_as_in_imap():
    ann, bob = User(NODE, "a.n@one.org"), User(NODE, "bob@one.org")
    eve, plain = User(NODE, "eve@two.org"), User(NODE, "plain")
    NODE.ctl("domain", "add", "one.org")
    ann.append("All/Sub", letter("all"))
    share(ann, "All/Sub", "anyone", "lr")
    same((list(bob.accounts()), eve.accounts(), plain.accounts()),
         ([ann.name], {}, {}))
    with refused("accountNotFound"):
        eve.call("Email/query", accountId=ann.account)
    NODE.ctl("mailbox", "create", "news@one.org")
    NODE.ctl("mailbox", "acl", "news@one.org", "anyone")
    for guest in bob, eve, plain:
        NODE.ctl("mailbox", "acl", "news@one.org", guest.name, "lrswikx")
        share(ann, "INBOX", guest.name, "lrswikx")
        with guest.imap() as imap:
            count = len([line for line in ok(imap.list())
                         if b"news" in line or b"a.n" in line])
        same(bool(count), bool(guest.accounts()))
        for account in guest.accounts().values():
            guest.at = account
            top = next(box for box in guest.tree().values()
                       if box["myRights"]["mayCreateChild"]
                       and not box["parentId"])
            child = guest.create("Mailbox", name="a.b", parentId=top["id"])
            same(guest.update("Mailbox", child, {"name": "c"}), "ok")
            same(guest.tree()[top["name"] + " > c"]["isSubscribed"], False)
            same(guest.destroy("Mailbox", child), "ok")


with jmap_client.enable(murder.Node(
        settings='acl.share_across_domains = true;'
                 'special_use.junk = ["Junk"];')) as NODE:
    status = run_all(test)
    NODE.verify()
raise SystemExit(status)
