"""What the tests of quotas, default folders and unexpunge share."""

import re

import layouts
from imap_client import exchange
from murder import message, ok

FOLDERS = """default_folders = { sent = "Sent"; drafts = "Drafts";
trash = "Trash"; junk = "Junk"; archive = "Archive"; };
"""
WITH_FRONTEND = layouts.Layout(
    "frontend", {"f1": "master,frontend", "b1": "backend"}, "1")


def talk(imap, command):
    """The untagged responses to a command that must succeed."""
    *lines, last = b"".join(exchange(imap, command)).decode().splitlines()
    assert last.startswith("t OK"), (command, last)
    return lines


def refused(imap, command):
    """The tagged response to a command that must fail."""
    last = exchange(imap, command)[-1].decode().rstrip("\r\n")
    assert last.startswith("t NO"), (command, last)
    return last


def fill(imap, folder, numbers, size=0, flags=None):
    for number in numbers:
        ok(imap.append(folder, flags, 1700000000 + number,
                       message(number, size)))


def deliver(node, recipients, number, size=0):
    """The reply code of each recipient."""
    with node.lmtp() as lmtp:
        answers = lmtp.deliver("a@example.org", recipients,
                               message(number, size))
    return [answers[recipient][0] for recipient in recipients]


def usage(node, user):
    [row] = node.ctl("quota", "list", user)["users"]
    return row


def uses(imap):
    """The special use of each folder that has one."""
    pattern = r'(\\(?:Archive|Drafts|Junk|Sent|Trash)).*"/" (.*)'
    found = (re.search(pattern, line) for line in talk(imap, 'LIST "" *'))
    return {match[2]: match[1] for match in found if match}
