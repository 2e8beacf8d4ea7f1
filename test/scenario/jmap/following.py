"""A JMAP client that follows changes, and what IMAP says that it must see."""

import re

import jmap_client

KEYWORDS = {"\\Seen": "$seen", "\\Flagged": "$flagged", "\\Draft": "$draft",
            "\\Answered": "$answered", "work": "work", "$label1": "$label1"}
PROPERTIES = {
    "Email": ["mailboxIds", "keywords", "threadId", "receivedAt"],
    "Mailbox": ["name", "parentId", "totalEmails", "unreadEmails",
                "totalThreads", "unreadThreads"],
    "Thread": ["emailIds"]}
NEWEST_FIRST = [{"property": "receivedAt", "isAscending": False}]


def message(number, topic=0):
    """Messages of one topic are one thread."""
    return (f"From: jane@example.org\r\nSubject: Re: topic {topic}\r\n"
            f"Message-ID: <{number}@example.org>\r\n"
            f"References: <topic{topic}@example.org>\r\n\r\n"
            f"message {number}\r\n").encode()


def read_imap(imap, top=""):
    """{path: its MAILBOXID}, and all messages."""
    folders, copies = {}, []
    for line in imap.ok(f'LIST "" "{top}*"'):
        if "\\Noselect" in line:
            continue
        path = line.split(' "/" ')[1].strip('"')
        opened = imap.text(f'EXAMINE "{path}"')
        folders[path] = re.search(r"MAILBOXID \((\S+)\)", opened)[1]
        for row in imap.ok("UID FETCH 1:* (FLAGS EMAILID "
                           "BODY.PEEK[HEADER.FIELDS (SUBJECT)])"):
            copies.append({
                "path": path, "uid": re.search(r"UID (\d+)", row)[1],
                "id": re.search(r"EMAILID \((\S+)\)", row)[1],
                "flags": set(re.search(r"FLAGS \((.*?)\)", row)[1].split()),
                "topic": re.search(r"topic (\d+)", row)[1]})
    imap.ok("UNSELECT")
    return folders, copies


def as_emails(folders, copies):
    """The rules of docs/design/jmap.md for copies that differ."""
    emails = {}
    live = [copy for copy in copies if "\\Deleted" not in copy["flags"]]
    for copy in live:
        email = emails.setdefault(copy["id"], {
            "mailboxIds": {}, "keywords": {}, "topic": copy["topic"]})
        email["mailboxIds"][folders[copy["path"]]] = True
        email["keywords"].update(
            (KEYWORDS[flag], True) for flag in copy["flags"] & set(KEYWORDS))
    for copy in live:
        if "\\Seen" not in copy["flags"]:
            emails[copy["id"]]["keywords"].pop("$seen", None)
    return emails


class Follower:
    """A client that reads everything once, and from then on only changes."""

    def __init__(self, jmap, account=None):
        self.account = account or jmap.account
        self.objects, self.states = {}, {}
        for kind in ("Mailbox", "Email", "Thread"):
            ids = None
            if kind == "Email":
                ids = self.call(jmap, "Email/query")["ids"]
            elif kind == "Thread":
                ids = sorted({email["threadId"]
                              for email in self.objects["Email"].values()})
            self.objects[kind] = {}
            self.states[kind] = self.get(jmap, kind, ids)
        first = min(self.objects["Mailbox"].values(),
                    key=lambda box: box["name"].upper() != "INBOX")["id"]
        self.queries = [
            {"sort": NEWEST_FIRST},
            {"sort": NEWEST_FIRST, "filter": {"notKeyword": "$seen"}},
            {"sort": NEWEST_FIRST, "filter": {"inMailbox": first},
             "collapseThreads": True}]
        answers = [self.call(jmap, "Email/query", **query)
                   for query in self.queries]
        self.results = [answer["ids"] for answer in answers]
        self.query_states = [answer["queryState"] for answer in answers]

    def call(self, jmap, name, **arguments):
        return jmap.call(name, accountId=self.account, **arguments)

    def get(self, jmap, kind, ids):
        answer = self.call(jmap, kind + "/get", ids=ids,
                           properties=PROPERTIES[kind])
        self.objects[kind].update((item["id"], item) for item in answer["list"])
        return answer["state"]

    def follow_objects(self, jmap, kind, limit):
        more = True
        while more:
            answer = self.call(jmap, kind + "/changes", maxChanges=limit,
                               sinceState=self.states[kind])
            changed = answer["created"] + answer["updated"]
            assert not limit or len(changed + answer["destroyed"]) <= limit
            for gone in answer["destroyed"]:
                self.objects[kind].pop(gone, None)
            if changed:
                self.get(jmap, kind, changed)
            self.states[kind], more = (answer["newState"],
                                       answer["hasMoreChanges"])

    def follow(self, jmap, limit=None):
        for kind in self.objects:
            self.follow_objects(jmap, kind, limit)
        for at, query in enumerate(self.queries):
            answer = self.call(jmap, "Email/queryChanges", **query,
                               sinceQueryState=self.query_states[at])
            ids = [id for id in self.results[at] if id not in answer["removed"]]
            for added in answer["added"]:
                ids.insert(added["index"], added["id"])
            self.results[at] = ids
            self.query_states[at] = answer["newQueryState"]

    def check(self, jmap, limit=None):
        """It must arrive at what a new client reads."""
        self.follow(jmap, limit)
        fresh = Follower(jmap, self.account)
        for kind, objects in self.objects.items():
            assert objects == fresh.objects[kind], (kind, objects,
                                                    fresh.objects[kind])
        assert self.results == fresh.results, (self.results, fresh.results)
        assert self.states == fresh.states, (self.states, fresh.states)


def compare(objects, folders, emails):
    """What JMAP shows against a recount of what IMAP shows."""
    boxes, shown = objects["Mailbox"], objects["Email"]

    def path(box):
        parent = box["parentId"]
        return (path(boxes[parent]) + "/" if parent else "") + box["name"]

    assert {path(box).upper(): id for id, box in boxes.items()} == {
        name.upper(): id for name, id in folders.items()}, (boxes, folders)
    assert set(shown) == set(emails), set(shown) ^ set(emails)
    topics = {}
    for id, email in emails.items():
        for key in ("mailboxIds", "keywords"):
            assert shown[id][key] == email[key], (shown[id], email)
        topics.setdefault(email["topic"], []).append(id)
    assert sorted(map(sorted, topics.values())) == sorted(
        sorted(thread["emailIds"]) for thread in objects["Thread"].values())
    for id, thread in objects["Thread"].items():
        members = [shown[member] for member in thread["emailIds"]]
        assert {member["threadId"] for member in members} == {id}
        dates = [member["receivedAt"] for member in members]
        assert dates == sorted(dates), members
    for id, box in boxes.items():
        inside = [e for e in emails.values() if id in e["mailboxIds"]]
        unread = [e for e in inside
                  if not {"$seen", "$draft"} & set(e["keywords"])]
        assert [box[key] for key in PROPERTIES["Mailbox"][2:]] == [
            len(inside), len(unread), len({e["topic"] for e in inside}),
            len({e["topic"] for e in unread})], (box, inside)


def can_follow(follower, jmap):
    """If the server gives changes at all, they must be right."""
    try:
        follower.check(jmap)
    except jmap_client.JmapError as error:
        assert error.type == "cannotCalculateChanges", error
        return False
    return True
