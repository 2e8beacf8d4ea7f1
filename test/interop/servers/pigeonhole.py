#!/usr/bin/env python3
"""Sieve files real mail into the same folders, with the same flags, as
Dovecot's Pigeonhole does.

Each script of pigeonhole_scripts.sieve is a user on both servers, and the
messages arrive by LMTP. A message goes to one script in $PIGEONHOLE_SHARE, in
turn. Every message also goes to one more script, which sets a keyword for each
condition of the others that holds. A share of 1 gives every message to every
script; Dovecot then makes a dry run of most scripts (pigeonhole_filter.py).
$PIGEONHOLE_FILES is a regular expression for the names of the messages, and one
in $PIGEONHOLE_STEP of those is used.
"""

import base64
import collections
import concurrent.futures
import os
import re
import sys

import dovecot_server
import pigeonhole_differences
import pigeonhole_filter
from dovecot_server import peers
from interop import murder
from murder import ok
import mail_corpus

test = murder.Tests()

HERE = os.path.dirname(os.path.abspath(__file__))
SHARE = int(os.environ.get("PIGEONHOLE_SHARE", "47"))
STEP = int(os.environ.get("PIGEONHOLE_STEP", "5"))
FILES = os.environ.get("PIGEONHOLE_FILES", "")
CONDITIONS = "conditions"  # the name of that script
SOURCE = "source"  # the user whose INBOX the dry runs read
CONNECTIONS = 4
PATIENCE_S = 600

HELPER = """require ["include", "variables"];
global "verdict";
if not exists "precedence" { return; }
set "verdict" "bulk";
"""

DOVECOT = """
lmtp_save_to_detail_mailbox = no
mail_plugins =
info_log_path = /dev/null
protocol imap {
  mail_plugins =
}
protocol lmtp {
  mail_plugins = sieve
}
namespace others {
  disabled = yes
}
namespace public {
  disabled = yes
}
plugin {
  sieve = file:~/sieve;active=~/active.sieve
  sieve_extensions = +special-use
  sieve_user_log = /dev/null
}
"""


def scripts():
    with open(HERE + "/pigeonhole_scripts.sieve", encoding="utf-8") as file:
        parts = re.split(r"^## (\w+)\n", file.read(), flags=re.M)[1:]
    found = dict(zip(parts[::2], parts[1::2], strict=True))
    assert len(found) >= 40
    return {**found, CONDITIONS: all_conditions(found)}


def all_conditions(sources):
    """Those that depend on nothing but the message and its envelope."""
    lines = ['require ["body", "comparator-i;ascii-numeric", "date", '
             '"envelope", "imap4flags", "index", "regex", "relational", '
             '"subaddress"];']
    for name, text in sources.items():
        tests = re.findall(r"^(?:if|} elsif) (.*?)(?: \{.*)?$", text, re.M)
        lines += ['if %s\n{ addflag "%s.%d"; }' % (test, name, number)
                  for number, test in enumerate(tests) if not re.search(
                      r"\$\{|duplicate|_exists|mailboxexists|hasflag|size :",
                      test)]
    return "\n".join(lines) + "\n"


def corpus():
    """(file name, text) of each message, as an MTA would send it."""
    for path, text in mail_corpus.messages():
        if not re.search(FILES, path):
            continue
        text = re.sub(rb"\r?\n", b"\r\n", re.sub(rb"\AFrom .*\n", b"", text))
        if not text.endswith(b"\r\n"):
            text += b"\r\n"
        yield path, text


def spell(name):
    """In modified UTF-7."""
    name = name.replace("${unicode:e9}", "é").replace("&", "&-")
    return re.sub(r"[^ -~]+", lambda match: "&%s-" % base64.b64encode(
        match[0].encode("utf-16-be"), b"+,").decode().rstrip("="), name)


def folders_of(script):
    """Those that a user would have made."""
    names = set(re.findall(r'fileinto (?!:create)[^;]*"([^"]+)";', script))
    return [spell(name) for name in names - {"INBOX", "Missing"}]


def install(node, dovecot, name, script):
    node.user(name)
    home = dovecot.folder / "mail" / name
    (home / "sieve").mkdir(parents=True)
    for title, text in (("helper", HELPER), ("main", script)):
        path = home / "sieve" / (title + ".sieve")
        path.write_text(text, encoding="utf-8")
        os.utime(path, (0, 0))  # older than its compiled form
        if title == "main" or "include" in script:
            node.ctl("sieve", "put", name, title, str(path),
                     *["--activate"] * (title == "main"))
    (home / "active.sieve").symlink_to("sieve/main.sieve")
    for path in (home, home / "sieve"):
        os.chown(path, peers.MAIL_UID, peers.MAIL_UID)
    for server in (node, dovecot):
        with server.imap(name) as imap:
            for folder in folders_of(script):
                ok(imap.create(folder))
            if name == "special_use":
                # Dovecot's settings give the folder its use.
                use = "" if server is dovecot else " (USE (\\Trash))"
                ok(imap.create("Trash" + use))


def deliver(server, deliveries):
    with server.lmtp() as lmtp:
        lmtp.sock.settimeout(PATIENCE_S)
        for number, text, users in deliveries:
            sender = "" if number % 11 == 0 else "sender+%d@example.%s" % (
                number % 7, ("org", "com")[number % 2])
            answers = lmtp.deliver(sender, users,
                                   b"X-Corpus: %d\r\n" % number + text)
            assert {code for code, _ in answers.values()} == {250}, (
                number, answers)


def deliver_all(server, deliveries):
    """What "duplicate" finds depends on the order, so it has a connection."""
    def only(wanted, rows):
        rows = [(number, text, [u for u in users if wanted(u)])
                for number, text, users in rows]
        return [row for row in rows if row[2]]

    lanes = [only(lambda user: user != "duplicates",
                  deliveries[lane::CONNECTIONS]) for lane in range(CONNECTIONS)]
    lanes.append(only(lambda user: user == "duplicates", deliveries))
    with concurrent.futures.ThreadPoolExecutor(len(lanes)) as pool:
        list(pool.map(lambda lane: deliver(server, lane), lanes))


def filed(server, user):
    """For each message's number, the folder and the flags of each copy."""
    copies = collections.defaultdict(list)
    with server.imap(user) as imap:
        imap.sock.settimeout(PATIENCE_S)
        for line in ok(imap.list()):
            attributes, name = re.match(rb'\((.*?)\) "." (.*)', line).groups()
            if b"\\Noselect" in attributes or ok(
                    imap.select(name, readonly=True)) == [b"0"]:
                continue
            rows = ok(imap.fetch(
                "1:*", "(FLAGS BODY.PEEK[HEADER.FIELDS (X-Corpus)])"))
            for head, header in (r for r in rows if isinstance(r, tuple)):
                flags = re.search(rb"FLAGS \((.*?)\)", head)[1].decode().split()
                copies[int(header.split()[1])].append(" ".join([
                    name.decode().strip('"'),
                    *sorted(set(flags) - {"\\Recent"})]))
    return {number: sorted(places) for number, places in copies.items()}


def differences(user, ours, theirs):
    """(script, what differs) for the copies of one message."""
    if user != CONDITIONS:
        return [(user, "%s here, %s in Dovecot" % (ours, theirs))] * (
            ours != theirs)
    here, there = (set(copies[0].split()) for copies in (ours, theirs))
    return [(flag.split(".")[0], "%s holds only %s" % (
        flag, "here" if flag in here else "in Dovecot"))
        for flag in sorted(here ^ there)]


def dry_runs(dovecot, users):
    """For each user, what `filed` would give after a delivery of all mail."""
    with dovecot.imap(SOURCE) as imap:
        ok(imap.select("INBOX", readonly=True))
        numbers = [int(row[1].split()[1]) for row in ok(imap.fetch(
            "1:*", "(BODY.PEEK[HEADER.FIELDS (X-Corpus)])"))
            if isinstance(row, tuple)]
    return {user: pigeonhole_filter.would_file(
        dovecot, SOURCE, numbers, "/mnt/mail/%s/sieve/main.sieve" % user, spell)
        for user in users}


def run_both(sources, deliveries):
    """For each user, what `filed` gives here and in Dovecot."""
    dry = [user for user, script in sources.items() if SHARE == 1
           and not pigeonhole_filter.NEEDS_DELIVERY.search(script)]
    fewer = [(number, text, [u for u in users if u not in dry]
              + [SOURCE] * bool(dry)) for number, text, users in deliveries]
    with murder.Node() as node, \
            dovecot_server.Dovecot(DOVECOT, "mdbox:~/mdbox") as dovecot, \
            concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
        dovecot.user(SOURCE, *sources)
        list(pool.map(lambda name: install(node, dovecot, name, sources[name]),
                      sources))
        print("# delivering; %d scripts in dry runs" % len(dry), flush=True)
        list(pool.map(deliver_all, (node, dovecot), (deliveries, fewer)))
        theirs = dry_runs(dovecot, dry) if dry else {}
        return dict(zip(sources, pool.map(
            lambda user: (filed(node, user), theirs[user] if user in dry
                          else filed(dovecot, user)), sources), strict=True))


@test
def the_same_folders_and_flags():
    sources = scripts()
    messages = list(corpus())[::STEP]
    deliveries = [
        (number, text, [user for index, user in enumerate(sources)
                        if (number + index) % SHARE == 0 or user == CONDITIONS])
        for number, (_, text) in enumerate(messages)]
    reasons = collections.defaultdict(set)
    for user, (ours, theirs) in run_both(sources, deliveries).items():
        for number in sorted(ours.keys() | theirs.keys()):
            path, text = messages[number]
            for script, what in differences(user, ours.get(number),
                                            theirs.get(number)):
                why = pigeonhole_differences.explain(script, what, text)
                reasons[why].add(number)
                if not why:
                    print("# %s, %s: %s" % (script, path, what))
        # A script that does not compile keeps every message. So do some
        # others with generated mail.
        if STEP == 1 and not FILES and os.getenv("MURDER_CORPUS") and all(
                c == ["INBOX"] for c in theirs.values()):
            reasons[None].add(-1)
            print("# %s has no effect" % user)
    print("# %d scripts, %d conditions, %d messages, %d deliveries" % (
        len(sources) - 1, sources[CONDITIONS].count("addflag"), len(messages),
        sum(len(users) for _, _, users in deliveries)))
    for why, numbers in reasons.items():
        print("# %d messages differ: %s" % (len(numbers), why or "UNEXPLAINED"))
    assert None not in reasons


if reason := dovecot_server.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
test.run()
