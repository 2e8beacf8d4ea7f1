#!/usr/bin/env python3
"""Proxies and administrators log in for other users, by IMAP and by LMTP."""

import murder
from login_client import MECHANISMS, Client, await_events, encode, events
from murder import PASSWORD, message

test = murder.Tests()

FORBIDDEN = "NO [AUTHORIZATIONFAILED]"
WRONG = "NO [AUTHENTICATIONFAILED]"


class Site(murder.Node):
    """john has one message; front is a proxy and root an administrator."""

    def __enter__(self):
        super().__enter__()
        for name in ("john", "jane"):
            self.user(name)
        for name, flag in (("front", "--proxy"), ("root", "--admin")):
            self.ctl("user", "add", "--no-mailbox", name, stdin=PASSWORD % name)
            self.ctl("user", "set", name, flag)
        with self.lmtp() as lmtp:
            lmtp.deliver("a@example.org", ["john"], message(1))
        return self


def plain(target, actor, password=None):
    return encode("\0".join((target, actor, password or PASSWORD % actor)))


def act(node, target, actor, password=None):
    """The client, and the reply to its login."""
    client = Client(node)
    return client, client.command(
        "AUTHENTICATE PLAIN " + plain(target, actor, password))


def inbox(client):
    client.begin("STATUS INBOX (MESSAGES)")
    line = client.response()
    assert client.finish().startswith("OK")
    return line


@test
def both_spellings_open_the_users_mail_and_are_logged():
    with Site() as node:
        for actor in ("front", "root"):
            clients = [act(node, "JOHN", actor)[0],
                       act(node, "john*" + actor, "john*" + actor,
                           PASSWORD % actor)[0]]
            for mechanism in (None, *MECHANISMS):
                clients.append(Client(node))
                reply = clients[-1].login("john*" + actor, PASSWORD % actor,
                                          mechanism)
                assert reply.startswith("OK"), (mechanism, reply)
            for client in clients:
                assert "MESSAGES 1" in inbox(client)
                assert client.command(
                    'SELECT "Other Users/jane"').startswith("NO")
                client.command("LOGOUT")
            for event in ("login", "logout"):
                assert len(await_events(node, len(clients), event=event,
                                        user="john", by=actor)) == len(clients)


@test
def a_login_without_the_right_is_refused():
    with Site() as node:
        for target, actor in (("john", "jane"), ("root", "front"),
                              ("nobody", "root")):
            assert act(node, target, actor)[1].startswith(FORBIDDEN)
            assert Client(node).login(target + "*" + actor,
                                      PASSWORD % actor).startswith(FORBIDDEN)
            assert len(events(node, event="login_failed", reason="authzid",
                              user=actor, **{"for": target})) == 2
        assert act(node, "jane", "john*root",
                   PASSWORD % "root")[1].startswith(FORBIDDEN)
        assert act(node, "john", "root", PASSWORD % "john")[1].startswith(WRONG)
        for name in ("*root", "root*", "*", "root*john", "john*nobody"):
            assert Client(node).login(name, PASSWORD % "root").startswith(WRONG)
        assert not events(node, event="login")
        assert act(node, "front", "root")[1].startswith("OK")


@test
def sessions_end_with_the_right():
    changes = ((("set", "front", "--no-proxy"), ("set", "front", "--proxy")),
               (("set", "john", "--admin"), ("set", "john", "--no-admin")),
               (("passwd", "front"), ()), (("remove", "front"), ()))
    with Site() as node:
        stays = act(node, "jane", "root")[0]
        for change, undo in changes:
            client, reply = act(node, "john", "front")
            assert reply.startswith("OK"), (change, reply)
            node.ctl("user", *change, stdin=PASSWORD % "front")
            assert "login for another user was revoked" in client.rest(60)
            if undo:
                assert act(node, "john", "front")[1].startswith(FORBIDDEN)
                node.ctl("user", *undo)
        assert "MESSAGES 0" in inbox(stays)
        node.ctl("user", "passwd", "jane", stdin="another\n")
        assert "the password was changed" in stays.rest(60)


@test
def lmtp_lets_proxies_log_in():
    with Site() as node:
        with node.lmtp() as lmtp:
            lmtp.expect(504, "AUTH CRAM-MD5")
            lmtp.expect(334, "AUTH PLAIN")
            lmtp.expect(501, "*")
            lmtp.expect(535, "AUTH PLAIN " + plain("", "john"))
            lmtp.expect(535, "AUTH PLAIN " + plain("", "front", "wrong"))
            lmtp.expect(334, "AUTH LOGIN")
            lmtp.expect(334, encode("front"))
            lmtp.expect(235, encode(PASSWORD % "front"))
            lmtp.expect(503, "AUTH PLAIN " + plain("", "root"))
            lmtp.expect(250, "MAIL FROM:<a@example.org> AUTH=<>")
            lmtp.expect(250, "RSET")
            assert lmtp.deliver("", ["jane"], message(2))["jane"][0] == 250
            node.ctl("user", "set", "front", "--no-proxy")
            assert lmtp.reply() == (421, "4.7.0 the proxy right was revoked")
        assert len(events(node, event="login", proto="lmtp", user="front")) == 1
        with node.lmtp() as lmtp:
            for _ in range(3):
                lmtp.expect(535, "AUTH PLAIN " + plain("", "root", "wrong"))
            assert lmtp.reply()[0] == 421
    with murder.Node(login="") as node, node.lmtp() as lmtp:
        lmtp.expect(538, "AUTH PLAIN " + plain("", "front"))


test.run()
