#!/usr/bin/env python3
"""A worker of the sandbox has nothing of its node but the mail in hand."""

import os
import re
import sys
from pathlib import Path

import murder
import planted
from cryptography.hazmat.primitives.serialization import load_pem_private_key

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
                       mail=b"in the worker")
        assert found_in(worker, secrets) == {"mail"}


if os.geteuid() != 0:
    print("only root can read the memory of a worker")
    sys.exit(77)
test.run()
