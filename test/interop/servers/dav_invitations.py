#!/usr/bin/env python3
"""Scheduling with the caldav library and its tester, compared with Cyrus; and
an invitation through Postfix. It runs in a network of its own."""

import concurrent.futures
import contextlib
import email
import email.policy
import json
import sys
from pathlib import Path

import balancer
import cyrus_dav
import dav_site
import dav_client as dav
import interop
import layouts
import postfix_server
import stock
from dav_user import DOMAIN, User
from interop import murder
from polling import until
from sieve_site import Relay

test = murder.Tests()

LAYOUT = layouts.Layout(
    "three", {"b1": "master,backend", "b2": "backend", "f1": "frontend"}, "1")
GUEST = "guest@example.net"

MAIN = """
mynetworks = 127.0.0.1
virtual_mailbox_domains = example.org
virtual_transport = lmtp:inet:127.0.0.1:%d
transport_maps = inline:{example.net=smtp:[127.0.0.1]:%d}
smtp_dns_support_level = disabled
"""


@contextlib.contextmanager
def both_servers():
    """The URLs of Cyrus and Murder, where jane and john have a backend each."""
    site = layouts.Site(LAYOUT, "mail_groups = 2;" + DOMAIN,
                        login='delay = "10ms";')
    node = dav.listening(site.named("f1"))
    with site, cyrus_dav.Server() as cyrus:
        for name, group in zip(("jane", "john"), site.groups_apart(),
                               strict=True):
            site.user_in(name, group)
            cyrus.user(name, murder.PASSWORD % name)
        yield (cyrus.url + "dav/calendars/",
               "http://127.0.0.1:%d/" % node.dav_port)


@test
def the_library_invites_accepts_moves_and_cancels_as_on_cyrus():
    theirs, ours = (json.loads(dav_site.tool(
        Path(interop.HERE, "dav_meeting.py"), url, murder.PASSWORD))
        for url in URLS)
    assert ours == theirs, (ours, theirs)
    moved = ["03 09 ACCEPTED", "10 14 NEEDS-ACTION", "17 09 ACCEPTED"]
    assert ours[2] == ["REQUEST", moved, moved], ours


@test
def the_tester_finds_all_that_cyrus_has():
    with concurrent.futures.ThreadPoolExecutor() as pool:
        theirs, ours = pool.map(
            lambda url: dav_site.features(url, "jane", "john"), URLS)
    dav_site.compare_features("Cyrus", theirs, ours)
    scheduling = {name: support for name, support in ours.items()
                  if name.startswith("scheduling")}
    # RFC 6638 3.2.10 requires a new tag after the attendee's own PUT.
    del scheduling["scheduling.schedule-tag.stable-partstat"]
    assert set(scheduling.values()) == {"full"}, scheduling
    assert "scheduling.auto-schedule" in scheduling


@test
def an_invitation_leaves_through_postfix_and_the_reply_counts():
    node, outside = dav.listening(murder.Node(settings=DOMAIN)), Relay()
    postfix = postfix_server.Postfix(MAIN % (node.lmtp_port, outside.port))
    dav.configure(node, DOMAIN, DOMAIN + outside.setting.replace(
        str(outside.port), str(postfix.smtp_port)))
    with node, postfix:
        node.user("jane")
        jane = User(node, "jane")
        jane.invite("a", GUEST, title="Büro").expect(201)
        (*envelope, text), = until(lambda: outside.received)
        assert envelope == ["jane@example.org", GUEST]
        mail = email.message_from_bytes(text, policy=email.policy.SMTP)
        assert mail["Subject"] == "Invitation: Büro"
        assert "2090-01-04 10:00 UTC" in mail.get_body().get_content()
        _, invitation = mail.iter_parts()
        assert invitation.get_param("method") == "REQUEST"
        reply = email.message.EmailMessage()
        reply["From"], reply["To"] = GUEST, mail["From"]
        reply.set_content(
            invitation.get_content().replace("REQUEST", "REPLY").replace(
                "NEEDS-ACTION", "ACCEPTED"),
            subtype="calendar", params={"method": "REPLY"})
        with postfix.smtp() as client:
            client.send_message(reply)
        jane.sees("a", GUEST, "ACCEPTED")
        assert len(interop.messages(node, "jane", "INBOX")) == 1


if __name__ == "__main__":
    if reason := cyrus_dav.missing() or postfix_server.missing():
        balancer.skip(reason)
    dav_site.install_clients()
    stock.alone()
    with both_servers() as URLS:
        status = dav.run_all(test)
    sys.exit(status)
