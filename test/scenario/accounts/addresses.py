#!/usr/bin/env python3
"""Users, addresses, identifiers and folders, in every spelling."""

import base64
import time

import murder
from murder import PASSWORD, message, ok
from polling import until

test = murder.Tests()

RLO = "\u202e"


def deliver(node, address):
    with node.lmtp() as lmtp:
        return lmtp.deliver("x@example.org", [address],
                            message(time.monotonic_ns()))[address][0]


def arrives(node, address, user, folder="INBOX"):
    with node.imap(user) as imap:
        before = int(ok(imap.select('"%s"' % folder))[0])
        assert deliver(node, address) == 250, address
        assert int(ok(imap.select('"%s"' % folder))[0]) == before + 1, address


def refusal(node, *words):
    status, answer = node.try_ctl(*words, stdin="secret\n")
    assert status == 1, (words, answer)
    return answer["text"]


@test
def names_have_no_case():
    with murder.Node(settings="mail_groups = 1;") as node:
        for user in ("john", "postmaster", "bob@Example.org"):
            node.user(user)
        arrives(node, "JOHN@anywhere.example", "john")
        arrives(node, "Postmaster", "postmaster")
        arrives(node, "Bob@example.ORG", "bob@Example.org")
        assert 'exists as "john"' in refusal(node, "user", "add", "John")
        with node.imap() as imap:
            said = base64.b64encode(
                ("JOHN\0John\0" + PASSWORD % "john").encode())
            ok(imap.xatom("AUTHENTICATE", "PLAIN", said.decode()))
        with node.imap("john") as imap:
            ok(imap.setacl("INBOX", "PostMaster", "lr"))
            ok(imap.setacl("INBOX", "LATER", "lr"))
            assert b" postmaster lr" in ok(imap.getacl("INBOX"))[0]
        node.user("later")
        for user in ("postmaster", "later"):
            with node.imap(user) as imap:
                assert any(b"Other Users/john" in x for x in ok(imap.list()))
                ok(imap.select('"Other Users/JOHN"', readonly=True))
        node.ctl("mailbox", "acl", "user.JOHN", "POSTMASTER")
        node.ctl("user", "remove", "Later")
        until(lambda: list(node.ctl("mailbox", "acl", "user.john")["acl"]) ==
              ["john"])
        node.verify()


@test
def the_longest_user_wins_and_domains_can_be_limited():
    settings = """mail_groups = 1; default_domain = "example.org";
        lmtp = { domains = ["example.net"]; };"""
    with murder.Node(settings=settings) as node:
        for user in ("ann", "ann+shop", "sue@example.com"):
            node.user(user)
        with node.imap("ann+shop") as imap:
            ok(imap.create("C++"))
        with node.imap() as imap:
            ok(imap.login("Ann@Example.org", PASSWORD % "ann"))
            for folder in ("Lists/Debian", "v1.2", "v1/2"):
                ok(imap.create(folder))
        arrives(node, "ann+shop@example.org", "ann+shop")
        arrives(node, "ann+shop+C++@example.org", "ann+shop", "C++")
        arrives(node, "ann+Lists/Debian@EXAMPLE.net", "ann", "Lists/Debian")
        arrives(node, "ann+Lists.Debian@example.net", "ann", "Lists/Debian")
        arrives(node, "ann+v1.2@example.org", "ann", "v1.2")
        arrives(node, "ann+absent@example.org", "ann")
        arrives(node, "sue@example.com", "sue@example.com")
        assert deliver(node, "ann@example.com") == 550


@test
def a_domain_is_found_in_unicode_and_in_ascii():
    settings = """mail_groups = 1; default_domain = "köln.example";
        lmtp = { domains = ["bücher.example"]; };"""
    with murder.Node(settings=settings) as node:
        for user in ("ann", "sue", "sue@bücher.example",
                     "max@xn--mnchen-3ya.example"):
            node.user(user)
        with node.lmtp() as lmtp:
            assert lmtp.command("MAIL FROM:<MAILER-DAEMON@>")[0] == 250
            for address, code in (("ann@xn--kln-sna.example", 250),
                                  ("ann+x@XN--BCHER-KVA.example", 250),
                                  ("max@MÜNCHEN.example.", 250),
                                  ("ann@münchen.example", 550)):
                reply = lmtp.command("RCPT TO:<%s>" % address)
                assert reply[0] == code, (address, reply)
        assert deliver(node, "sue@xn--bcher-kva.example") == 250
        with node.imap("sue") as imap:  # it was for the other sue
            assert ok(imap.select()) == [b"0"]


@test
def punctuation_is_stored_and_refusals_give_a_reason():
    with murder.Node(settings="mail_groups = 1;") as node:
        node.user("john")
        with node.imap("john") as imap:
            for name in ("Yahoo!", "Yahoo%21", "100%", "*Top", "x^2", "x.2"):
                ok(imap.create('"%s"' % name))
                assert any(name.encode() in x for x in ok(imap.list())), name
            for name, why in (("a//b", b"'/'"), ("x" * 600, b"490"),
                              ("a&IC4-b", b"U+202E"), ("a&AIU-", b"U+0085")):
                kind, text = imap.create('"%s"' % name)
                assert kind == "NO" and why in text[0], (name, text)
            kind, text = imap.setacl("INBOX", '" bob"', "lr")
            assert kind == "NO" and b"space" in text[0], text
        for name, why in (("Anyone", "reserved"), ("any\u00adone", "reserved"),
                          ("group:x", "reserved"), ("bob ", "space"),
                          ("a" + RLO, "U+202E")):
            assert why in refusal(node, "user", "add", name), name
        node.ctl("mupdate", "import", "-",
                 stdin="user.a&IC4-\t0 be1!x b\u009b\tl\t\n")
        for words in (("mailbox", "list"), ("--json", "mailbox", "list"),
                      ("user", "remove", "\033[2J" + RLO)):
            done = node.run_ctl(*words)
            text = done.stdout + done.stderr
            assert not set(text) & {RLO, "\033", "\u009b"}, text
            assert "\\xe2\\x80\\xae" in text or "\\u202e" in text, text
        node.verify()


if __name__ == "__main__":
    test.run()
