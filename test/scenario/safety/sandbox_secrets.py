#!/usr/bin/env python3
"""A worker of the sandbox has nothing of its node but the mail in hand."""

import errno
import os
import re
import sys
from pathlib import Path

import dav_client
import murder
import planted
import search_site
from cryptography.hazmat.primitives.serialization import load_pem_private_key
from polling import until

test = murder.Tests()


def memory(pid):
    """All that it can write, but for a sanitizer's shadow."""
    with open(f"/proc/{pid}/mem", "rb", 0) as file:
        for ends in re.findall(r"^(\w+)-(\w+) rw",
                               Path(f"/proc/{pid}/maps").read_text(), re.M):
            start, end = (int(one, 16) for one in ends)
            if end - start < 200 << 20:
                yield os.pread(file.fileno(), end - start, start)


def private_keys(node):
    """A part of each, as OpenSSL holds it."""
    keys = {}
    for path in Path(node.data).rglob("*.pem"):
        if b"PRIVATE KEY" in path.read_bytes():
            key = load_pem_private_key(path.read_bytes(), None)
            keys[path.name] = key.private_numbers().private_value.to_bytes(
                66, "little")[:24]
    return keys


def filters(pid):
    return int(re.search(r"Seccomp_filters:\s(\d+)",
                         Path(f"/proc/{pid}/status").read_text())[1])


def found_in(pid, secrets):
    return {name for region in memory(pid) for name, value in secrets.items()
            if value in region}


@test
def a_worker_has_no_descriptor_and_no_key():
    with murder.Node(env={"PGPASSWORD": "from-the-environment"}) as node:
        node.user("john")
        imap = node.imap("john")
        imap.append("INBOX", None, None, b"Subject: in the worker\r\n\r\n")
        imap.select()
        assert imap.search(None, "TEXT", "worker") == ("OK", [b"1"])
        (worker,) = planted.workers(node.process.pid)
        assert filters(worker) == filters(node.process.pid) + 1
        assert sorted(os.readlink(path)[:5] for path in Path(
            f"/proc/{worker}/fd").iterdir()) == ["pipe:", "pipe:", "socke"]
        assert node.data not in Path(f"/proc/{worker}/maps").read_text()
        secrets = {"variable": b"from-the-environment", **private_keys(node)}
        assert found_in(node.process.pid, secrets) >= {"variable", "key.pem"}
        secrets.update(password=(murder.PASSWORD % "john").encode(),
                       name=b"murder-sandbox")
        assert found_in(worker, secrets) == {"name"}


WORD = "quokkaberry"
TRACES = {form: WORD.encode(form) for form in ("ascii", "utf-32-le")} | {
    "folded": WORD.upper().encode()}
SCRIPT = f"""require ["body", "regex", "variables", "fileinto", "mailbox"];
    if header :regex "subject" "({WORD})+" {{ set "a" "${{1}}"; }}
    if address :is "from" "{WORD}" {{ stop; }}
    if body :text :contains "{WORD}s" {{ fileinto :create "{WORD}"; }}"""
EVENT = ("BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:x\r\nBEGIN:VEVENT\r\n"
         f"UID:{WORD}\r\nDTSTAMP:20260101T000000Z\r\nSUMMARY:{WORD}\r\n"
         "DTSTART;TZID=Europe/Berlin:20260101T100000\r\n"
         "RRULE:FREQ=DAILY;COUNT=3\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n")


def private_mail(lines):
    return (f"From: {WORD} (a) <{WORD}@b.test>\r\nMessage-ID: <{WORD}@b>\r\n"
            f"Subject: =?koi8-r?Q?=D0{WORD}?=\r\n"
            "Content-Type: text/html; charset=koi8-r\r\n\r\n"
            + f"<p>{WORD} &amp; {WORD}</p>\r\n" * lines).encode()


def await_wipe(node):
    """A worker wipes after it has sent its result."""
    workers = planted.workers(node.process.pid)
    assert workers

    def is_wiped(pid):
        try:
            return not found_in(pid, TRACES)
        except OSError as error:
            if error.errno != errno.EIO:
                raise
            return False  # it has unmapped a part meanwhile

    until(lambda: all(map(is_wiped, workers)))


@test
def a_worker_keeps_no_text_of_a_job():
    node = murder.Node(env=search_site.tuned(min=1), settings=search_site.ON)
    with dav_client.listening(node):
        node.user("john")
        path = Path(node.folder, "script")
        path.write_text(SCRIPT)
        node.ctl("sieve", "put", "john", "s", str(path), "--activate")
        for lines in 1, 5000:
            with node.lmtp() as lmtp:
                reply = lmtp.deliver("a@b.test", ["john"], private_mail(lines))
            assert reply["john"][0] == 250
            await_wipe(node)
        until(lambda: search_site.status(node)["messages"] == 2)
        john = search_site.login(node)
        for command in (f"SEARCH TEXT {WORD}", "SORT (SUBJECT FROM) UTF-8 ALL",
                        "FETCH 1:2 PREVIEW"):
            john.ok(command)
            await_wipe(node)
        client = dav_client.Client(node, "john")
        client.put(client.calendar + "a.ics", EVENT).expect(201)
        await_wipe(node)


if os.geteuid() != 0:
    print("only root can read the memory of a worker")
    sys.exit(77)
test.run()
