"""Drivers for the limits of mailboxes, messages and IMAP commands."""

import base64
import random
import shutil

from imap_client import literal
from migrations.import_sources import write
from limits_site import AT_ONCE, DELETIONS, repeat, together
from line_clients import Pop3
from murder import PASSWORD, has_faults, message
from polling import until
from table import LIMIT, drives

MULTIPART = "Content-Type: multipart/mixed; boundary=b#.\r\n\r\n"
READS = ("FETCH 1:* (ENVELOPE BODYSTRUCTURE)", "FETCH 1:* PREVIEW",
         "SEARCH TEXT absent", "SORT (SUBJECT FROM) UTF-8 ALL",
         "THREAD REFERENCES UTF-8 ALL")


def text_of(size, seed=0):
    """A message of exactly this size that compresses badly."""
    lines = base64.encodebytes(random.Random(seed).randbytes(size * 3 // 4))
    return (message(seed) + lines.replace(b"\n", b"\r\n"))[:size - 2] + b"\r\n"


def notify(where, events="MessageNew MessageExpunge"):
    return f"({where} ({events}))"


@drives("NAMES_MAILBOX_MAX MAILGROUP_KEYWORDS_MAX MAILGROUP_KEYWORD_NAME_MAX")
def names_and_keywords(site):
    site.fill(message(1), count=1000)
    site.edge("NAMES_MAILBOX_MAX", lambda n: site.ok(
        "CREATE " + ("a/" * 200).ljust(n - len("user.ann."), "x")))
    size = LIMIT["MAILGROUP_KEYWORD_NAME_MAX"]
    site.edge("MAILGROUP_KEYWORD_NAME_MAX",
              lambda n: site.ok(f"STORE 1 +FLAGS ({'0' * n})"))
    site.edge("MAILGROUP_KEYWORDS_MAX", lambda n: site.ok(
        "STORE 1:* +FLAGS (%s)" % " ".join(f"{k:0{size}}" for k in range(n))))
    site.reads("FETCH 1:* FLAGS", 'LIST "" "%sb"' % ("*a%" * 100))


@drives("MAILBOX_KEYWORDS_MAX")
def many_keywords(site):
    site.fill(message(1), count=1000)
    size, each = (LIMIT[name] for name in ("MAILGROUP_KEYWORD_NAME_MAX",
                                           "MAILGROUP_KEYWORDS_MAX"))
    site.edge("MAILBOX_KEYWORDS_MAX", lambda n: all(
        site.ok("STORE %d FLAGS.SILENT (%s)" % (first // each + 1, " ".join(
            f"{k:0{size}}" for k in range(first, min(first + each, n)))))
        for first in range(0, n, each)))
    site.reads("FETCH 1:* FLAGS", "SELECT INBOX",
               f"SEARCH KEYWORD {4000:0{size}}")


@drives("DIRECTORY_SUBSCRIPTIONS_MAX DIRECTORY_TREE_MAX NOTIFY_WATCHED_MAX "
        "NOTIFY_NAMES_MAX MULTISEARCH_MAILBOXES_MAX")
def many_mailboxes(site):
    site.fill()
    names = [f"tree/{n % 2}/{n}"
             for n in range(LIMIT["DIRECTORY_TREE_MAX"] - 30)]
    for verb in "CREATE ", "SUBSCRIBE ":
        site.expect(site.batch([verb + name for name in names]) == len(names),
                    verb)
    site.reads('LIST "" * RETURN (SUBSCRIBED CHILDREN STATUS (MESSAGES))',
               'LSUB "" *', 'LIST (SUBSCRIBED RECURSIVEMATCH) "" %',
               'LIST "" (%s)' % repeat("*e*/*#*x", 16, " "),
               "NOTIFY SET " + notify("personal", "MailboxName"))
    for command in ("ESEARCH IN (subtree %s) TEXT absent",
                    "NOTIFY SET STATUS " + notify("subtree %s")):
        site.reads(command % "tree/0")
        site.expect(not site.ok(command % "tree"), command)
    site.expect(not site.ok("RENAME tree other"), "RENAME")


@drives("RENAME_MAILBOXES_MAX")
def large_rename(site):
    site.fill()
    site.batch([f"CREATE wide/{n}"
                for n in range(LIMIT["RENAME_MAILBOXES_MAX"] - 1)])
    site.expect(site.ok("RENAME wide wider"), "RENAME")
    site.batch(["CREATE wider/more", "CREATE wider/still"])
    site.expect(not site.ok("RENAME wider widest"), "RENAME")


@drives("DELETED_QUOTAS_MAX")
def deleted_mail(site):
    site.node.ctl("user", "set", "ann", "--quota", "10M")
    site.callback(site.node.ctl, "user", "set", "ann", "--quota", "100G")
    ann, stored = site.node.imap("ann"), []
    for _ in range(2 * LIMIT["DELETED_QUOTAS_MAX"]):
        ann.create(site.box)
        stored.append(ann.append(site.box, None, None,
                                 b"\r\n" + b"a line\r\n" * (1 << 20))[0])
        ann.delete(site.box)
    site.expect((stored[0], stored[-1]) == ("OK", "NO"), stored)


@drives("DELETED_QUOTAS_DELIVERY_MAX")
def deleted_deliveries(site):
    owner, count = site.owner("--quota", "1M"), 0
    limit = LIMIT["DELETED_QUOTAS_DELIVERY_MAX"]
    while count < 2 * limit and site.deliver(message(count, 1000000),
                                             [site.box]):
        count += 1
        for command in ("CREATE old", "SELECT INBOX", "MOVE 1 old",
                        "DELETE old"):
            owner.ok(command)
        until(lambda: "STORAGE 0 " in owner.text("GETQUOTAROOT INBOX"))
    site.expect(count == limit + 1, count)


@drives("KEPT_QUOTAS_MAX")
def kept_mail(site):
    """Copies take no space, but count as if they did."""
    size, limit = 8 << 20, LIMIT["KEPT_QUOTAS_MAX"]
    count = shutil.disk_usage(site.node.data).free // 3 // limit // size + 1
    owner = site.owner("--quota", f"{(count + 1) * size >> 20}M")
    owner.append("INBOX", b"\r\n" * (size // 2))
    for _ in range(2 * limit):
        site.multiply(owner, "INBOX", count + 1)
        site.note("EXPUNGE")
        for command in "NOOP", "STORE 2:* +FLAGS.SILENT (\\Deleted)", "CLOSE":
            owner.ok(command)
    site.note("KEPT_QUOTAS_MAX")
    kept = until(
        lambda: site.node.ctl("message", "unexpunge", "--user", site.box,
                              "--list")["count"],
        accept=lambda kept: kept <= limit * (count + 1), interval=1)
    site.expect(kept == limit * (count + 1), kept)


@drives("TREE_DELETIONS_MAX")
def many_deletions(site):
    """A million take too long, so only a build with faults gets to refuse."""
    owner = site.owner()
    for _ in range(DELETIONS // 100):
        replies = owner.pipeline(["CREATE a", "DELETE a"] * 100)
        assert all(status.startswith("OK") for status, _ in replies), replies
    site.note("mailbox purge")
    site.node.ctl("mailbox", "purge", "--user", site.box, "--all", "--yes")
    reply = owner.command("CREATE a")
    site.expect(("were deleted" in reply) == has_faults(), reply)


@drives("ADOPTED_RENAMES_MAX")
def adopted_renames(site):
    owner, top, count = site.owner(), f"{site.node.folder}/{site.box}", 500
    write(top, "cur/1.x:2,", message(1))
    for n in range(count):
        write(top, f".t0.{n}/dovecot-uidlist", b"3 V77 N2\n1 :1.x\n")
        write(top, f".t0.{n}/cur/1.x:2,", message(1))
    site.note("import")
    site.node.ctl("import", "--user", site.box, top)
    site.note("RENAME")
    rounds = LIMIT["ADOPTED_RENAMES_MAX"] // count
    for n in range(rounds + 1):
        owner.ok(f"RENAME t{n} t{n + 1}")
        status = owner.text(f"STATUS t{n + 1}/0 (UIDVALIDITY)")
        assert ("UIDVALIDITY 77)" in status) == (n < rounds), status


@drives("ACL_MAX TREE_WEIGHT_MAX")
def long_acls(site):
    site.fill()
    grants = [f"SETACL {site.box} u{n} l" for n in range(LIMIT["ACL_MAX"] // 6)]
    site.expect(0 < site.batch(grants) < len(grants), "SETACL")
    site.expect(site.ok(f"CREATE {site.box}" + "/x" * 20), "deep CREATE")
    site.expect(site.batch([f"CREATE {site.box}/{n}" for n in range(500)])
                < 500, "CREATE")
    site.reads('LIST "" * RETURN (MYRIGHTS)')
    site.expect(site.ok(f"RENAME {site.box} shared", selects=False), "RENAME")


@drives("POP3_MESSAGES_MAX")
def large_inbox(site):
    def lists(count):
        site.multiply(ann, "INBOX", count)
        site.note("POP3")
        pop = site.keep(Pop3(site.node.pop3_port))
        pop.ok("USER ann")
        return (pop.command("PASS " + PASSWORD % "ann").startswith("+OK")
                and pop.get("UIDL") and pop.command("QUIT"))

    ann = site.imap()
    ann.append("INBOX", message(1))
    site.edge("POP3_MESSAGES_MAX", lists)
    for command in ("SEARCH UNSEEN", "SORT (SUBJECT) UTF-8 ALL",
                    "THREAD REFERENCES UTF-8 ALL",
                    "STORE 1:* +FLAGS.SILENT (\\Deleted)", "CLOSE"):
        site.note(command)
        ann.ok(command)


@drives("MAILGROUP_VANISHED_MAX CONTEXTS_MAX")
def scattered_expunges(site):
    count = 2 * LIMIT["MAILGROUP_VANISHED_MAX"] + 2
    ann = site.fill(message(1), count=count)
    site.note("RETURN (UPDATE)")
    answers = [ann.ok("SEARCH RETURN (UPDATE COUNT) UNDELETED", f"c{n}")
               for n in range(LIMIT["CONTEXTS_MAX"] + 1)]
    site.expect(str(answers).count("NOUPDATE") == 1, answers[-1])
    odd = ",".join(map(str, range(1, count, 2)))
    site.reads("SEARCH UID " + odd, f"FETCH {odd} UID")
    site.expect(site.ok(f"STORE {odd} +FLAGS.SILENT (\\Deleted)"), "STORE")
    site.expect(site.ok("EXPUNGE"), "EXPUNGE")
    site.note("updates")
    ann.ok("NOOP")
    ann = site.imap()
    ann.ok("ENABLE QRESYNC")
    ann.ok("SELECT " + site.box)
    site.expect("VANISHED" in ann.text(
        "UID FETCH 1:* UID (CHANGEDSINCE 1 VANISHED)"), "VANISHED")


@drives("SORT_KEYS_BYTES_MAX SORT_CACHE_BYTES SORT_TEXT_MAX "
        "SORT_REFERENCES_MAX")
def long_sort_keys(site):
    text = "x" * (LIMIT["SORT_TEXT_MAX"] + 1)
    ann = site.fill(
        f"Subject: {text}\r\n" + "".join(f"{field}: {text} <{text}@x>\r\n"
                                         for field in ("From", "To", "Cc"))
        + "References:" + repeat(" <#@x>\r\n", LIMIT["SORT_REFERENCES_MAX"] + 1)
        + "\r\n")
    fits = LIMIT["SORT_KEYS_BYTES_MAX"] // (4 * LIMIT["SORT_REFERENCES_MAX"])
    site.multiply(ann, site.box, fits + 1)
    site.expect(not site.ok(READS[-1]), "SORT_KEYS_BYTES_MAX")
    site.reads(*(read.replace("ALL", "1:5000") for read in READS[-2:]))


@drives("IMAP_LINE_MAX IMAP_LITERAL_MAX IMAP_SEARCH_KEYS_MAX "
        "NOTIFY_GROUPS_MAX NOTIFY_FILTER_NAMES_MAX")
def long_commands(site):
    site.fill(message(1, 10000), count=4)
    for name, margin, command in (
            ("IMAP_LINE_MAX", 40,
             lambda n: f"UID FETCH {'33,1,' * (n // 5)}1 UID"),
            ("IMAP_SEARCH_KEYS_MAX", 2,
             lambda n: "SEARCH" + repeat(" TEXT #" + "x" * 30, n)),
            ("NOTIFY_GROUPS_MAX", 0,
             lambda n: "NOTIFY SET " + repeat(notify("subtree a#"), n, " ")),
            ("NOTIFY_FILTER_NAMES_MAX", 0, lambda n: "NOTIFY SET " + " ".join(
                notify("subtree (%s)" % repeat("a#", part, " "))
                for part in (500, n - 500)))):
        site.edge(name, lambda n, make=command: site.ok(make(n), AT_ONCE),
                  margin)
    site.edge("IMAP_LITERAL_MAX", lambda n: site.imap(site.box).command(
        f"SEARCH TEXT {{{n}}}").startswith("+"))
    site.ok("SEARCH TEXT " + literal("x" * LIMIT["IMAP_LITERAL_MAX"]), AT_ONCE)


@drives("message_max CATENATE_MESSAGES_MAX BODY_CACHE_MAX")
def large_messages(site):
    site.fill()
    text = text_of(LIMIT["message_max"] + 1)
    site.edge("message_max", lambda n: site.ok(
        f"APPEND {site.box} ".encode() + literal(text[:n])))
    site.edge("message_max", lambda n: site.deliver(message(1, n)), 1000)
    site.reads("FETCH 1 BODY.PEEK[]", "FETCH 1 BINARY.SIZE[1]", *READS)
    site.edge("CATENATE_MESSAGES_MAX", lambda n: site.ok(
        "APPEND " + site.box + f' CATENATE (URL "/{site.box}/;UID=1")' * n))


@drives("IMAP_APPEND_MAX IMAP_CATENATE_PARTS_MAX IMAP_URL_MAX "
        "store.inline_max BODY_PUT_MEMORY_MAX")
def many_appends(site):
    site.fill(message(1))
    append, url = f"APPEND {site.box} ", f"/{site.box}/;UID=1"
    texts = [literal(message(n, LIMIT["store.inline_max"] - 30).decode())
             for n in range(2 * LIMIT["IMAP_APPEND_MAX"])]
    site.edge("IMAP_APPEND_MAX",
              lambda n: site.ok(append + " ".join(texts[:n]), AT_ONCE))
    site.expect(site.batch([append + text for text in texts]) == len(texts))
    site.edge("IMAP_CATENATE_PARTS_MAX", lambda n: site.ok(
        append + "CATENATE (%s)" % repeat(f'URL "{url}"', n, " "), AT_ONCE))
    site.edge("IMAP_URL_MAX", lambda n: site.ok(
        append + 'CATENATE (URL "%s)")'
        % (url + "/;SECTION=HEADER.FIELDS%20(").ljust(n - 1, "x")))


@drives("MIME_PARTS_MAX MIME_DEPTH_MAX MIME_HEADER_MAX MAIL_PREVIEW_CHARACTERS "
        "MEMORY_STRUCTURES_PER_USER")
def complex_messages(site):
    header = "To: " + "a@b," * (LIMIT["MIME_HEADER_MAX"] // 4 - 9) + "\r\n\r\n"
    nested = repeat(MULTIPART + "--b#.\r\n", LIMIT["MIME_DEPTH_MAX"] + 1)
    site.fill(MULTIPART + "--b#.\r\n\r\nx\r\n" * (LIMIT["MIME_PARTS_MAX"] + 1),
              nested + "\r\n" + "--b\r\n" * 500000, header,
              "a:\r\n" * (LIMIT["MIME_HEADER_MAX"] // 4 + 1) + "\r\n",
              MULTIPART + ("--b#.\r\nContent-Type: message/rfc822\r\n\r\n"
                           + header) * 8,
              "Content-Type: text/html\r\n\r\n" + "<b> </b>\r\n" * 400000
              + "x" * (LIMIT["MAIL_PREVIEW_CHARACTERS"] + 1))
    site.reads(*READS)
    site.expect(site.ok("FETCH 1 BODYSTRUCTURE",
                        2 * LIMIT["MEMORY_STRUCTURES_PER_USER"]))


@drives("TRIGRAMS_MESSAGE_MAX EXPRESSION_KEY_TRIGRAMS_MAX EXPRESSION_BYTES_MAX "
        "EXPRESSION_DEPTH_MAX", "search.index = true;")
def indexed_searches(site):
    letters = [chr(0x4e00 + n) for n in range(5000)]
    limit = LIMIT["TRIGRAMS_MESSAGE_MAX"]
    site.fill(*("Content-Type: text/plain; charset=utf-8\r\n\r\n"
                + "".join(random.Random(size).choices(letters, k=size))
                for size in range(limit // 4, 2 * limit, limit // 4)))
    site.note("indexing")
    site.node.ctl("index", "update")
    key = "TEXT #" + repeat("x#", LIMIT["EXPRESSION_KEY_TRIGRAMS_MAX"])
    site.reads(
        "SEARCH " + repeat(key, LIMIT["EXPRESSION_BYTES_MAX"] // 16, " "),
        "SEARCH " + repeat(f"OR {key} ", LIMIT["EXPRESSION_DEPTH_MAX"] + 1)
        + key)


@drives("IMAP_METADATA_ENTRIES_MAX ANNOTATION_NAME_MAX ANNOTATION_VALUE_MAX "
        "ANNOTATION_SCOPE_COUNT_MAX ANNOTATION_SCOPE_BYTES_MAX "
        "ANNOTATION_WRITER_BYTES_MAX NOTIFY_METADATA_MAX")
def metadata(site):
    def sets(entries):
        return site.ok(f"SETMETADATA {site.box} ({entries})")

    site.fill()
    watcher = site.imap()
    watcher.ok("NOTIFY SET " + notify("personal", "MailboxMetadataChange"))
    watcher.send("a APPEND INBOX {10+}\r\n")  # its events wait
    site.edge("IMAP_METADATA_ENTRIES_MAX",
              lambda n: sets(repeat("/shared/# NIL", n, " ")))
    site.edge("ANNOTATION_NAME_MAX",
              lambda n: sets("/shared/".ljust(n, "x") + ' "x"'), 8)
    site.edge("ANNOTATION_VALUE_MAX",
              lambda n: sets("/shared/a " + literal("x" * n)))
    site.edge("ANNOTATION_SCOPE_COUNT_MAX",
              lambda n: sets(repeat('/private/# "x"', n, " ")))
    value = literal("x" * LIMIT["ANNOTATION_VALUE_MAX"])
    site.expect(not all(sets(f"/shared/{n} {value}") for n in range(
        LIMIT["ANNOTATION_SCOPE_BYTES_MAX"] // len(value) + 1)), "scope")
    names = [f"{site.box}/{n}"
             for n in range(LIMIT["ANNOTATION_WRITER_BYTES_MAX"] // 20000)]
    site.batch(["CREATE " + name for name in names])
    entries = repeat('/shared/# "x"', 100, " ")
    site.expect(0 < site.batch([f"SETMETADATA {name} ({entries})"
                                for name in names]) < len(names), "writer")
    site.reads('GETMETADATA (DEPTH infinity) "*" (/shared /private)')


@drives("LMTP_RECIPIENTS_MAX ROSTER_MEMBERS_MAX ALIAS_USERS_MAX "
        "ALIAS_NESTED_MAX")
def many_recipients(site):
    users = site.users(LIMIT["ALIAS_USERS_MAX"])
    site.edge("LMTP_RECIPIENTS_MAX",
              lambda n: site.deliver(message(1), [*users, "ann"][:n]))
    lists = [f"list{n}" for n in range(LIMIT["ALIAS_NESTED_MAX"] - 1)]
    step = len(users) // LIMIT["ROSTER_MEMBERS_MAX"]
    for n, name in enumerate(lists):
        site.node.ctl("alias", "add", name, *users[n % step::step])
    site.node.ctl("alias", "add", "everyone", *lists)
    site.note("delivery to an alias")
    site.expect(all(together(lambda n: site.deliver(message(n), ["everyone"]))))
