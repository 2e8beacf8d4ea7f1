#!/usr/bin/env python3
"""JMAP on a user's own mail: mailboxes, copies, drafts, quotas and queries."""

import random
from concurrent.futures import ThreadPoolExecutor

import jmap_client
import murder
from jmap_site import User, letter, refused, run_all, same
from murder import ok
from polling import until, until_asleep

test = murder.Tests()
INVALID = "invalidProperties"


def listed(user, command="list"):
    with user.imap() as imap:
        return {line.decode().split(" ", line.count(b" ", 0, line.index(b")"))
                                    + 2)[-1]
                .strip('"') for line in ok(getattr(imap, command)()) if line}


def names_survive(user):
    """Whatever name is accepted can be opened by IMAP, and renamed."""
    parent = user.create("Mailbox", name="top")
    for name in ("a.b", "a^b", "Grüße & 日本", "Other Users", "Shared Folders",
                 "user", "a@b.org", "..", " a ", "a%", "a*", "a\\\"", "inbox",
                 "a\n", "a/b", "", "x" * 201, "~", "#news", "a!b"):
        for above in (None, parent, user.mailbox("inbox")):
            before = listed(user)
            id = user.create("Mailbox", name=name, parentId=above)
            if id in (INVALID, "alreadyExists"):
                assert name not in ("Grüße & 日本", "user"), name
                same(listed(user), before)
                continue
            box = user.get("Mailbox", id)
            same((box["name"], box["parentId"], box["isSubscribed"]),
                 (name, above, True))
            same((name, len(listed(user) - before)), (name, 1))
            same(user.update("Mailbox", id, {"name": "plain"}), "ok")
            same(user.destroy("Mailbox", id), "ok")
    same(listed(user, "lsub") - listed(user), set())


@test
def odd_names_are_kept_or_refused():
    names_survive(User(NODE, "names@example.org"))
    classic = 'namespace = { altnamespace = false; separator = "."; };'
    with jmap_client.enable(murder.Node(settings=classic)) as node:
        names_survive(User(node, "names"))


def slow_node(**env):
    return jmap_client.enable(murder.Node(
        settings='store = { keep_deleted = "0s"; };',
        env={"MURDER_TUNE": "jmap_folder_delay_ms=3000", **env}))


def by_imap(user, name):
    """The id of a new mailbox."""
    with user.imap() as imap:
        ok(imap.create(name))
        ok(imap.subscribe(name))
    return user.tree()[name]["id"]


def destroy_and_append(ann, mailbox):
    """Mail arrives in Work after the check. Returns the destroy's future."""
    with ThreadPoolExecutor() as pool, ann.imap() as imap:
        destroying = pool.submit(ann.destroy, "Mailbox", mailbox)
        until_asleep()  # in jmap_folder_delay_ms
        ok(imap.append("Work", None, None, letter("late")))
    return destroying


def expect_late_mail(ann, old):
    new = until(lambda: ann.tree().get("Work"), "Work stays deleted")
    assert new["id"] != old and new["isSubscribed"], new
    until(lambda: len(ann.query({"inMailbox": new["id"]})) == 1)


@test
def mail_that_arrives_during_a_destroy_stays():
    if not murder.has_faults():
        return
    with slow_node() as node:
        ann = User(node, "late")
        old = by_imap(ann, "Work")
        same(destroy_and_append(ann, old).result(), "ok")
        expect_late_mail(ann, old)
        same(ann.destroy("Mailbox", by_imap(ann, "Empty")), "ok")
        assert "Empty" not in ann.tree().keys() | listed(ann, "lsub")
        node.verify()


@test
def it_stays_if_the_frontend_dies_after_the_delete():
    if not murder.has_faults():
        return
    with slow_node(MURDER_CRASH_AT="jmap_folder_deleted:1") as node:
        ann = User(node, "late@example.org")
        old = by_imap(ann, "Work")
        assert destroy_and_append(ann, old).exception()
        assert node.process.wait(60) != 0
        del node.env["MURDER_CRASH_AT"]
        node.start().await_port(node.jmap_port)
        expect_late_mail(User(node, ann.name, is_new=False), old)
        node.verify()


@test
def a_parent_that_imap_replaces_meanwhile_gets_no_child():
    if not murder.has_faults():
        return
    with slow_node() as node, ThreadPoolExecutor() as pool:
        ann = User(node, "parent")
        parent, other = by_imap(ann, "Private"), by_imap(ann, "Other")
        second = User(node, ann.name, is_new=False)
        with ann.imap() as imap:
            calls = [pool.submit(ann.create, "Mailbox", name="new",
                                 parentId=parent),
                     pool.submit(second.update, "Mailbox", other,
                                 {"parentId": parent})]
            until_asleep()  # in jmap_folder_delay_ms
            ok(imap.rename("Private", "Elsewhere"))
            ok(imap.create("Private"))
        same([call.result() for call in calls], ["serverUnavailable"] * 2)
        same({name for name in listed(ann) if name.startswith("Private")},
             {"Private"})


@test
def a_rename_takes_children_and_subscriptions():
    ann = User(NODE, "rename")
    made = ann.call("Mailbox/set", create={
        "c": {"name": "c", "parentId": "#b", "isSubscribed": False},
        "b": {"name": "b", "parentId": "#a"}, "a": {"name": "a"}})["created"]
    a, b, c = (made[key]["id"] for key in "abc")
    same(ann.update("Mailbox", a, {"parentId": c}), INVALID)
    done = ann.call("Mailbox/set", update={a: {
        "name": "e\u0301", "parentId": ann.mailbox("inbox")}})
    same(done["updated"], {a: {"name": "é"}})
    same({path: box["isSubscribed"] for path, box in ann.tree().items()
          if " > " in path},
         {"Inbox > é": True, "Inbox > é > b": True, "Inbox > é > b > c": False})
    same(listed(ann, "lsub") - listed(ann), set())
    same(ann.create("Mailbox", name="b", parentId=a), "alreadyExists")
    same(ann.update("Mailbox", ann.mailbox("inbox"), {"name": "x"}),
         "forbidden")
    ann.put(letter("kept"), c)
    same(ann.destroy("Mailbox", b), "mailboxHasChild")
    same(ann.destroy("Mailbox", c), "mailboxHasEmail")
    same(set(ann.call("Mailbox/set", destroy=[a, b, c],
                      onDestroyRemoveEmails=True)["destroyed"]), {a, b, c})
    same(ann.query(), [])


@test
def a_missing_parent_is_part_of_the_name():
    ann = User(NODE, "parents")
    ann.append("x/y/z", letter("deep"))
    with ann.imap() as imap:
        imap.delete("x/y")
    deep = ann.tree()["x > y/z" if "x" in ann.tree() else "x/y/z"]["id"]
    same(ann.update("Mailbox", deep, {"sortOrder": 3}), "ok")
    same(ann.update("Mailbox", deep, {"name": "z", "parentId": None}), "ok")
    same(ann.tree()["z"]["totalEmails"], 1)


@test
def one_call_frees_names_and_roles_in_any_order():
    ann = User(NODE, "order")
    a, b, old = (ann.create("Mailbox", name=name) for name in ("a", "b", "old"))
    same(ann.update("Mailbox", b, {"role": "important"}), "ok")
    same(ann.update("Mailbox", a, {"role": "important"}), INVALID)
    done = ann.call(
        "Mailbox/set", destroy=[old],
        create={"n": {"name": "old"}, "m": {"name": "m", "parentId": "#n"}},
        update={a: {"name": "b", "role": "important"},
                b: {"name": "c", "role": None}})
    same([done["not" + verb] for verb in ("Created", "Updated", "Destroyed")],
         [None] * 3)
    tree = ann.tree()
    same((tree["b"]["id"], tree["b"]["role"], tree["c"]["id"]),
         (a, "important", b))
    assert "old > m" in tree
    # A cycle would need a temporary name, which a crash could leave behind.
    done = ann.call("Mailbox/set", update={a: {"name": "c"}, b: {"name": "b"}})
    same({error["type"] for error in done["notUpdated"].values()},
         {"alreadyExists"})


@test
def a_role_by_name_can_be_given_to_another_mailbox():
    ann = User(NODE, "roles")
    ann.create("Mailbox", name="Trash")
    trash, other = ann.mailbox("trash"), ann.create("Mailbox", name="Other")
    done = ann.call("Mailbox/set", update={trash: {"role": None},
                                           other: {"role": "trash"}})
    same(done["updated"], {other: None, trash: None})
    same(ann.mailbox("trash"), other)
    same(ann.update("Mailbox", other, {"role": None}), "ok")
    same(ann.call("Mailbox/set", update={trash: {"role": None}})["updated"],
         {trash: {"role": "trash"}})
    same(ann.update("Mailbox", trash, {"name": "Bin"}), "ok")
    same(ann.mailbox("trash"), trash)


@test
def copies_are_one_email():
    ann = User(NODE, "copies")
    text = letter("copied")
    id = ann.append("INBOX", text, r"(\Seen $one)")
    ann.append("INBOX", text, r"(\Seen)")
    ann.append("Work", text, r"(\Flagged)")
    ann.append("Gone", text, r"(\Deleted $two)")
    inbox, work = ann.mailbox("inbox"), ann.mailbox("Work")
    email = ann.get("Email", id)
    same(email["keywords"], {"$one": True, "$flagged": True})
    same(email["mailboxIds"], {inbox: True, work: True})
    same(ann.tree()["Inbox"]["totalEmails"], 1)
    same(ann.update("Email", id, {"keywords": {"$Seen": True}}), "ok")
    same(ann.flags("INBOX") + ann.flags("Work"), [{"\\Seen"}] * 3)
    for patch in ({"mailboxIds": {}}, {"mailboxIds": None}, {"subject": "x"},
                  {"mailboxIds": {"F0": True}}, {"keywords/\\Deleted": True},
                  {"size": 1}, {"threadId": "T1"}, {"blobId": None},
                  {"receivedAt": "2001-01-01T00:00:00Z"}):
        same(ann.update("Email", id, patch), INVALID)
    whole = ann.get("Email", id, properties=[
        "blobId", "threadId", "size", "receivedAt", "keywords"])
    same(ann.update("Email", id, {**whole, "mailboxIds": {work: True}}), "ok")
    same(ann.flags("INBOX"), [])
    same(ann.destroy("Email", id), "ok")
    same(ann.update("Email", id, whole), "notFound")
    same((ann.flags("Work"), len(ann.flags("Gone"))), ([], 1))
    with refused(404):
        ann.download(email["blobId"])


@test
def saving_an_unchanged_draft_again_keeps_it():
    ann = User(NODE, "drafts")
    draft = {"mailboxIds": {ann.mailbox("inbox"): True}, "subject": "draft",
             "messageId": ["1@example.org"], "sentAt": "2026-11-01T12:00:00Z"}
    old = ann.create("Email", **draft)
    ann.call("Email/set", create={"new": draft}, destroy=[old])
    same(len(ann.query()), 1)


@test
def a_full_account_can_be_cleaned_up():
    ann = User(NODE, "full")
    inbox, bin = ann.mailbox("inbox"), ann.create("Mailbox", name="Bin")
    first, second = (ann.put(letter(name), inbox) for name in "ab")
    NODE.ctl("user", "set", "full", "--quota-messages", "1")
    same([(quota["used"], quota["hardLimit"])
          for quota in ann.call("Quota/get")["list"]], [(2, 1)])
    same(ann.put(letter("c"), inbox), "overQuota")
    same(ann.update("Email", first, {"mailboxIds/" + bin: True}), "overQuota")
    same(ann.update("Email", first, {"mailboxIds": {bin: True}}), "ok")
    same(ann.destroy("Email", first), "ok")
    for count, outcome in (129, "tooManyKeywords"), (128, "ok"):
        same(ann.update("Email", second, {"keywords": {
            f"k{n}": True for n in range(count)}}), outcome)
    same(ann.update("Email", second,
                    {"keywords/more": True, "keywords/$seen": True}),
         "tooManyKeywords")
    same(ann.flags("INBOX"), [{f"k{n}" for n in range(128)}])


@test
def attachments_come_back_as_they_were_sent():
    ann = User(NODE, "attach")
    box = {ann.mailbox("inbox"): True}
    inner = letter("inner", "Content-Transfer-Encoding: base64\n", "aGk=")
    files = [(random.Random(1).randbytes(2_500_000), "image/png"),
             (b"", "text/plain"), (b"bare\nline\0\xff", "text/plain"),
             (inner, "message/rfc822")]
    parts = [{"blobId": ann.upload(data, type)["blobId"], "type": type,
              "name": "Grüße \"1\".x"} for data, type in files]
    id = ann.create("Email", mailboxIds=box, attachments=parts + parts[2:3]
                    * 200)
    got = ann.get("Email", id)["attachments"]
    same([(part["name"], part["size"]) for part in got],
         [(parts[0]["name"], len(data)) for data, _ in files + files[2:3]
          * 200])
    for part, (data, _) in zip(got, files, strict=False):
        assert ann.download(part["blobId"]) == data, part
    blob = got[3]["blobId"]
    parsed = ann.call("Email/parse", blobIds=[blob, got[0]["blobId"], "G1"])
    same((parsed["notParsable"], parsed["notFound"]),
         ([got[0]["blobId"]], ["G1"]))
    same(ann.download(parsed["parsed"][blob]["textBody"][0]["blobId"]), b"hi")
    done = ann.call("Email/import", emails={
        key: {"blobId": blob, "mailboxIds": box} for key in "ab"})
    same(done["notCreated"]["b"]["existingId"], done["created"]["a"]["id"])
    same(ann.create("Email", mailboxIds=box, attachments=[{"blobId": "G1"}]),
         "blobNotFound")
    same(ann.put(b"", *box), "invalidEmail")
    text = letter("unix", "Received: x; 31 Dec 9999 23:59:59 -2300\n")
    unix = ann.get("Email", ann.put(text.replace(b"\r", b""), *box))
    same(ann.download(unix["blobId"]), text)
    assert unix["receivedAt"] < "9999", unix


@test
def a_search_sees_the_text_that_the_reader_sees():
    ann = User(NODE, "reader")
    page = ann.append("INBOX", letter(
        "a", "Content-Type: text/html\n",
        "<table>R&eacute;sum&eacute;</table>"))
    ann.append("INBOX", letter("b", "Received: by resume\n"))
    same(ann.query({"text": "table"}), [])
    for text in "resume", "RÉSU*":
        same(ann.query({"text": text}), [page])
    same(ann.call("SearchSnippet/get", filter={"text": "resume*"},
                  emailIds=[page])["list"][0]["preview"], "<mark>Résumé</mark>")


@test
def a_utc_date_may_have_an_offset():
    ann = User(NODE, "zoned")
    noon, local = "2026-11-02T12:00:00Z", "2026-11-02T13:00:00.000+01:00"
    email = ann.put(letter("a"), ann.mailbox("inbox"), receivedAt=local)
    same(ann.get("Email", email)["receivedAt"], noon)
    for date in local, "2026-11-02T12:00:00+00:00":
        same(ann.query({"after": date}), [email])
        same(ann.query({"before": date}), [])
    same(ann.call("VacationResponse/set", update={"singleton": {
        "fromDate": local}})["updated"]["singleton"]["fromDate"], noon)
    same(ann.call("EmailSubmission/query", filter={"after": local})["ids"], [])
    with refused("invalidArguments"):
        ann.call("EmailSubmission/query", filter={"after": "2026-11-02"})


@test
def replies_stay_in_their_thread_in_any_language():
    ann = User(NODE, "polyglot")

    def thread(subject, header="References: <1@x>\n"):
        return ann.get("Email", ann.append(
            "INBOX", letter(subject, header)))["threadId"]

    first = thread("Plan: June", "Message-ID: <1@x>\n")
    for mark in ("AW: ", "SV: [list] Odp: ", "回复：", "Re : ", "Απ: ",
                 "Trả lời: ", "Réponse automatique : ", "RE: [EXT]: "):
        same(thread(mark + "Plan: June"), first)
    assert thread("AW: Another subject") != first


@test
def the_mailbox_list_suits_twake_and_mustang():
    ann = User(NODE, "lister")
    child, parent = (ann.create("Mailbox", name=name) for name in "ab")
    same(ann.update("Mailbox", child, {"parentId": parent}), "ok")
    ids = [box["id"] for box in ann.call(
        "Mailbox/get", properties=["name", "namespace", "rights"])["list"]]
    assert ids.index(parent) < ids.index(child)
    email = ann.append("INBOX", letter("a", "List-Post: <mailto:l@x>\n"))
    same(ann.get("Email", email, properties=["header:List-Post:asText"]),
         {"id": email, "header:List-Post:asText": "<mailto:l@x>"})


@test
def bulwark_empties_a_folder_and_shows_the_quota():
    ann = User(NODE, "emptier")
    NODE.ctl("user", "set", "emptier", "--quota", "1M")
    for subject in "abc":
        ann.append("INBOX", letter(subject))
    at = {"accountId": ann.account}
    query, done, other, quota = (response[1] for response in ann.request([
        ["Email/query", {**at, "limit": 2}, "0"],
        ["Email/set", {**at, "#destroy": {
            "resultOf": "0", "name": "Email/query", "path": "/ids"}}, "1"],
        ["Email/query", at, "2"], ["Quota/get", at, "3"]],
        using=[jmap_client.CORE, jmap_client.MAIL])["methodResponses"])
    same((query.get("total"), len(done["destroyed"])), (3, 2))
    assert "total" not in other
    same([one["scope"] for one in quota["list"]], ["mail"])
    same(ann.get("Quota", "storage")["scope"], "account")


@test
def queries_filter_sort_and_page():
    ann = User(NODE, "query")
    a = ann.append("INBOX", letter(
        "=?utf-8?q?Gr=C3=BC=C3=9Fe?=", "Message-ID: <a@x>\nFrom: Zoë <z@x>\n"
        "To: b@x\nDate: 3 Nov 2026 00:00 +0000\nX-Tag: hidden\n"), r"(\Seen)",
                   1)
    b = ann.append("INBOX", letter(
        "Re: Grüße", "References: <a@x>\nFrom: a@x\nCc: carl@x\nTo: c@x\n"
        "Content-Type: text/plain; charset=utf-8\n", 'ПРИВЕТ "a\\b" ' * 99),
                   None, 2)
    c = ann.append("Work", letter(
        "Apple", "From: m@x\nBcc: dora@x\nTo: a@x\nContent-Type: image/png\n"
        "Content-Disposition: attachment\n"), r"(\Seen)", 3)
    work = ann.mailbox("Work")
    for filter, ids in (
            ({"inMailbox": work}, [c]),
        ({"inMailboxOtherThan": [work]}, [b, a]),
            ({"inMailbox": "none"}, []),
        ({"before": "2026-11-02T12:00:00Z"}, [a]),
            ({"after": "2026-11-02T12:00:00Z"}, [c, b]),
        ({"minSize": 999}, [b]),
            ({"maxSize": 999}, [c, a]), ({"hasKeyword": "$SEEN"}, [c, a]),
            ({"notKeyword": "$seen"}, [b]), ({"hasAttachment": True}, [c]),
            ({"allInThreadHaveKeyword": "$seen"}, [c]),
            ({"someInThreadHaveKeyword": "$seen"}, [c, b, a]),
            ({"noneInThreadHaveKeyword": "$seen"}, []),
            ({"text": "grüße"}, [b, a]), ({"text": "hidden"}, []),
            ({"text": "привет carl"}, [b]), ({"body": '"a\\\\b"'}, [b]),
            ({"from": "ZOË"}, [a]), ({"to": "c@x"}, [b]), ({"cc": "carl"}, [b]),
            ({"bcc": "dora"}, [c]), ({"subject": "apple\r\n"}, [c]),
            ({"header": ["X-Tag"]}, [a]), ({"header": ["x-tag", "no"]}, []),
            ({"header": ["a b:"]}, []), ({"text": '""'}, [c, b, a]),
            ({"text": " ".join(["x" * 120] * 32)}, []),
        ({"text": "x" * 4096}, []),
            ({"operator": "NOT", "conditions": [{"text": "apple"}]}, [b, a]),
            ({"operator": "OR", "conditions": []}, [])):
        done = ann.call("Email/query", filter=filter, calculateTotal=True)
        same((filter, done["ids"], done["total"]), (filter, ids, len(ids)))
    for by, ids in (("receivedAt", [a, b, c]), ("from", [b, c, a]),
                    ("to", [c, a, b]), ("subject", [c, b, a]),
                    ("sentAt", [b, a, c]), ("size", [c, a, b]),
                    ("hasKeyword", [b, c, a]),
                    ("allInThreadHaveKeyword", [b, a, c])):
        same((by, ann.query(sort=[{"property": by, "keyword": "$seen"}])),
             (by, ids))
    for window, ids in (({"position": -1}, [a]),
                        ({"position": -9, "limit": 1}, [c]),
                        ({"position": 9}, []), ({"limit": 0}, []),
                        ({"anchor": a, "anchorOffset": -1, "limit": 1}, [b]),
                        ({"anchor": c, "anchorOffset": 2}, [a]),
                        ({"collapseThreads": True, "position": -1}, [b])):
        same((window, ann.query(**window)), (window, ids))
    with refused("anchorNotFound"):
        ann.query(anchor=a, collapseThreads=True)
    snippet = ann.call("SearchSnippet/get", filter={"text": "grüße"},
                       emailIds=[b])
    same(snippet["list"][0]["subject"], "Re: <mark>Grüße</mark>")


@test
def query_changes_lead_to_the_new_results():
    ann, dice = User(NODE, "changes"), random.Random(1)
    boxes = [ann.mailbox("inbox"), ann.create("Mailbox", name="Work")]
    queries = [{"filter": filter, "sort": [sort], "collapseThreads": collapses}
               for filter in ({"inMailbox": boxes[0]}, {"notKeyword": "k"},
                              {"someInThreadHaveKeyword": "k"})
               for sort in ({"property": "receivedAt", "isAscending": False},
                            {"property": "receivedAt"},
                            {"property": "hasKeyword", "keyword": "k"})
               for collapses in (False, True)]

    def ask(method, more):
        return [response[1] for response in ann.request([
            [method, {"accountId": ann.account, **query, **extra}, "q"]
            for query, extra in zip(queries, more, strict=True)
        ])["methodResponses"]]

    old = ask("Email/query", [{}] * len(queries))
    for _ in range(25):
        for _ in range(3):
            ids, n = ann.query(), dice.randrange(20)
            if not ids or n % 2:
                ann.put(letter("t", f"References: <{n % 5}@x>\n", str(n)),
                        dice.choice(boxes),
                        receivedAt=f"2026-11-0{dice.randint(1, 4)}T00:00:00Z")
            elif n < 4:
                same(ann.destroy("Email", dice.choice(ids)), "ok")
            else:
                same(ann.update("Email", dice.choice(ids), {
                    "keywords/k": dice.choice([True, None]),
                    "mailboxIds": {dice.choice(boxes): True}}), "ok")
        new = ask("Email/query", [{}] * len(queries))
        for before, after, changes in zip(old, new, ask("Email/queryChanges", [
                {"sinceQueryState": one["queryState"], "calculateTotal": True}
                for one in old]), strict=True):
            ids = [id for id in before["ids"] if id not in changes["removed"]]
            for added in changes["added"]:
                ids.insert(added["index"], added["id"])
            same((ids, changes["total"]), (after["ids"], len(ids)))
        old = new


with jmap_client.enable(murder.Node(
        settings='special_use = { trash = [ "Trash" ]; };')) as NODE:
    status = run_all(test)
    NODE.verify()
raise SystemExit(status)
