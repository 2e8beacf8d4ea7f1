"""What Pigeonhole would do with the messages of a mailbox (pigeonhole.py).

A dry run of sieve-filter is about ten times as fast as a delivery. It has no
envelope and no records, and does not notice an action that would fail.
"""

import re

import interop

RUN_S = 600

# Scripts that need what only a delivery has.
NEEDS_DELIVERY = re.compile(
    r'envelope|include|duplicate|vacation|redirect|_exists|mailboxexists|:specialuse')


def copies_of(report, spell):
    """The folder and the flags of each copy, from one message's report."""
    found = re.findall(r"^ \* store message in folder: (.*)\n"
                       r"(?:\s+\+ (?!add IMAP).*\n)*"
                       r"(?:\s+\+ add IMAP flags: (.*))?", report, re.M)
    return sorted(" ".join([spell(folder), *sorted(
        re.sub(r"\\\w", lambda m: m[0].upper(), flag)
        for flag in flags.split())]) for folder, flags in found)


def would_file(dovecot, user, numbers, script, spell):
    """
    For each of `numbers`, which are those of the messages in the user's INBOX,
    the copies that the script would store. `spell` gives a folder's IMAP name.
    """
    output = interop.run(
        "nsenter", "--target", str(dovecot.process.pid), "--mount",
        "/usr/bin/sieve-filter", "-c", "/mnt/conf", "-u", user, script, "INBOX",
        timeout=RUN_S).decode(errors="replace")
    reports = re.split(r"^>> Filtering message:$", output, flags=re.M)[1:]
    return {number: copies for number, report in zip(numbers, reports,
                                                     strict=True)
            if (copies := copies_of(report, spell))}
