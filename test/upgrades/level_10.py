"""What release 0.10 stores in an account besides mail."""

import contextlib
import pathlib

import dav_client
import line_clients
from backup_site import expunge
from murder import message, ok
from quota_words import talk

LEVEL = 10
USER = "owner@example.org"
SCRIPT = 'if header :contains "subject" "lottery" { discard; }\r\n'
KEPT = message(7001, 40000)


def configure(node):
    """Before the node starts."""
    dav_client.configure(node, "store = {", 'store = { keep_expunged = "7d";')
    dav_client.listening(line_clients.listening(node))


def fill(node):
    """Needs the user john."""
    node.user(USER)
    node.ctl("alias", "add", "sales", "john", USER)
    node.ctl("sieve", "put", USER, "a", "-", "--activate", stdin=SCRIPT)
    node.ctl("quota", "default", "2G")
    node.ctl("user", "set", USER, "--quota", "5M", "--quota-messages", "900")
    maildir = pathlib.Path(node.folder, "Maildir")
    line_clients.write_maildir(maildir, 3)
    node.ctl("import", "--user", USER, str(maildir))
    with contextlib.closing(dav_client.Client(node, USER)) as dav:
        for home in (dav.calendars, dav.addressbooks):
            dav.propfind(home, "D:displayname", depth=1).expect(207)
        dav.put(dav.calendar + "a.ics",
                dav_client.event("a", "Dentist")).expect(201)
        dav.put(dav.addressbook + "b.vcf", dav_client.card("b")).expect(201)
    with node.imap(USER) as imap:
        talk(imap, 'SETMETADATA "" (/private/comment "on the server")')
        talk(imap, 'SETMETADATA INBOX (/shared/comment "on the folder")')
        for text in (message(4), message(4), KEPT):
            ok(imap.append("INBOX", None, None, text))
        expunge(imap, "INBOX", "6")
        ok(imap.create("Deleted"))
        ok(imap.append("Deleted", None, None, message(7002)))
        ok(imap.delete("Deleted"))


def view(node):
    """What a backup restores too."""
    seen = {"aliases": node.ctl("alias", "list")["aliases"],
            "script": node.ctl_text("sieve", "get", USER),
            "uidls": line_clients.uidls(node.pop3_port, USER)}
    with contextlib.closing(dav_client.Client(node, USER)) as dav:
        for name, path in (("event", dav.calendar + "a.ics"),
                           ("card", dav.addressbook + "b.vcf")):
            seen[name] = (dav.get(path).expect(200).body,
                          dav.propfind(path, "D:getetag").texts("D:getetag"))
    with node.imap(USER) as imap:
        seen["server"] = talk(imap, 'GETMETADATA "" /private/comment')
        seen["folder"] = talk(imap, "GETMETADATA INBOX /shared/comment")
        seen["quota"] = talk(imap, "GETQUOTAROOT INBOX")
    for key, text in {"aliases": USER, "script": "lottery", "uidls": "saved",
                      "event": "Dentist", "card": "Jane Doe", "quota": "5120",
                      "server": "on the server",
                      "folder": "on the folder"}.items():
        assert text in str(seen[key]), (key, seen[key])
    return seen


def assert_kept_mail_returns(node):
    node.sweep()
    node.ctl("message", "unexpunge", "--user", USER, "--mailbox", "INBOX",
             "--since", "1d")
    node.ctl("mailbox", "undelete", "--user", USER, "Deleted")
    with node.imap(USER) as imap:
        for folder, text in (("INBOX", KEPT), ("Deleted", message(7002))):
            ok(imap.select(folder))
            assert ok(imap.fetch("*", "BODY.PEEK[]"))[0][1] == text, folder


def work(node, number):
    """The commands of undo, which every release must apply alike."""
    name = "guest%d" % number
    node.user(name)
    node.ctl("alias", "add", "to-" + name, name)
    node.ctl("sieve", "put", name, "a", "-", "--activate", stdin=SCRIPT)
    node.ctl("mailbox", "create", "--user", name, "Work")
    node.ctl("user", "remove", name)
    # Below feature level 11 only the folders return, with exit status 1.
    status, done = node.try_ctl("mailbox", "undelete", "user." + name)
    assert status == 0 or done.get("not_restored"), done
    node.ctl("user", "remove", name)
