#!/usr/bin/env python3
"""LDAP groups after the login, behind referrals, and with outside members."""

from typing import Any

import cluster
import murder
from ldap_cases import DENIED, LATER, can_read, login, node_for, share
from ldap_server import BASE, Directory
from login_client import await_events
from mta_client import Policy
from murder import PASSWORD
from polling import until
from sieve_site import SENDER, Relay, drain, letter, queue, send
from source_site import configure
from users_site import WAIT_S, Session, counts, deliver

test = murder.Tests()

BOSS = '"Other Users/boss"'
FAR = "dc=far," + BASE


@test
def an_open_session_follows_the_groups() -> None:
    with Directory() as ldap, node_for(ldap, group_refresh="1s") as node:
        ann, ben, kim = map(ldap.person, ("ann", "ben", "kim"))
        staff, temps = ldap.group("staff", ann, ben, kim), ldap.group("temps")
        share(node, "group:staff", "-group:temps")
        deliver(node, 1, "boss")
        sessions = [Session(node, name) for name in ("ann", "ben", "kim")]
        for session in sessions:
            session.ok("EXAMINE " + BOSS)
        ldap.leave(staff, ann)
        ldap.join(temps, ben)
        ldap.remove("kim")
        assert "no longer in LDAP" in sessions.pop().rest(WAIT_S)
        for session in sessions:
            assert "was revoked" in session.rest(WAIT_S)


@test
def a_minority_changes_no_groups() -> None:
    with (Directory() as ldap,
          cluster.Cluster(3, "mail_groups = 1;") as nodes):
        a, b, odd = nodes
        ldap.group("temps", ldap.group("interns", ldap.person("ann")))
        ldap.person("ben")
        for node in nodes:
            configure(node, ldap.preset(nested_groups=node is not odd))
        share(a, "anyone", "-group:temps")
        ann = Session(a, "ann")
        assert login(odd, "ann") == LATER
        assert ann.command("EXAMINE " + BOSS).startswith("NO")
        assert can_read(odd, "ben")
        configure(b, ldap.preset(nested_groups=False))
        assert can_read(odd, "ann")


@test
def a_session_ends_if_its_groups_stay_unknown() -> None:
    with Directory() as ldap, node_for(ldap, group_refresh="1s",
                                       group_stale_max="2s") as node:
        ldap.person("ann")
        share(node)
        boss, ann = Session(node, "boss"), Session(node, "ann")
        ldap.kill()
        assert "groups cannot be read" in ann.rest(WAIT_S)
        boss.ok("NOOP")


@test
def such_sessions_end_by_default() -> None:
    if not murder.has_faults():
        return
    with Directory() as ldap:
        ldap.person("ann")
        with murder.Node(settings=ldap.preset(group_refresh="1s"),
                         env={"MURDER_TUNE": "group_stale_ms=3000"}) as node:
            ended = Session(node, "ann")
            ldap.kill()
            assert "groups cannot be read" in ended.rest(WAIT_S)


@test
def a_script_has_the_present_groups() -> None:
    with Directory() as ldap, node_for(ldap) as node:
        ann = ldap.person("ann")
        staff = ldap.group("staff", ann)
        share(node)
        Session(node, "boss").ok("SETACL INBOX group:staff lri")
        node.ctl("user", "add", "ann", "--external")
        node.ctl("sieve", "put", "ann", "main", "-", "--activate", stdin=(
            'require ["fileinto", "mailbox"]; if size :over 5K { stop; }'
            f"if mailboxexists {BOSS} {{ fileinto {BOSS}; }}"))
        assert deliver(node, 1, "ann") == [250]
        ldap.leave(staff, ann)
        assert deliver(node, 2, "ann") == [250]
        assert counts(node, "boss", "ann") == [1, 1]
        ldap.kill()
        assert deliver(node, 3, "ann") == [451]
        assert send(node, letter(4, size=9000), "ann") == ["250"]


@test
def a_group_with_an_irregular_name_denies_and_does_not_grant() -> None:
    names = {r"\ a": " a", r"\ b": "B", r"c d\ ": "c d", "-e": "-e",
             r"f\09g": "fg", "h" * 250: "h" * 150, "\u200ei": "i",
             "group:j": "group:j", "k\xa0l": "k\xa0l", "m²": "m²"}
    with Directory() as ldap, node_for(ldap) as node:
        share(node, "group:b", "group: b")
        for number, name in enumerate(names):
            ldap.group(name, ldap.person(f"u{number}"))
        assert not can_read(node, "u1")
        Session(node, "boss").ok("SETACL INBOX anyone lr")
        allowed = []
        for number, typed in enumerate(names.values()):
            assert can_read(node, f"u{number}")
            Session(node, "boss").ok(f'SETACL INBOX "-group:{typed}" lr')
            if can_read(node, f"u{number}"):
                allowed.append(typed)
        assert not allowed, allowed
        assert "only for denials" in node.run_ctl("user", "test", "u0").stdout
        node.verify()


def check_referral(**settings: Any) -> None:
    with Directory() as ldap, Directory() as far:
        ann = ldap.person("ann")
        ldap.entries[ann]["memberof"] = ["cn=team," + FAR]
        ldap.referrals = {FAR: far.url, "DC=DomainDnsZones," + BASE: far.url}
        far.entries = {
            "cn=team," + FAR: {"objectclass": ["group"], "member": [ann],
                               "memberof": ["cn=temps," + FAR]},
            "cn=temps," + FAR: {"objectclass": ["group"],
                                "member": ["cn=team," + FAR]}}
        with node_for(ldap, **settings) as node:
            assert login(node, "ann") == LATER
            assert far.url in node.run_ctl("user", "test", "ann").stdout
        with node_for(ldap, ignore_referrals=True, **settings) as node:
            assert login(node, "ann") == "OK"
        with node_for(ldap, referral_servers=[far.url], **settings) as node:
            share(node, "anyone", "-group:temps")
            assert not can_read(node, "ann")
            far.referrals = {FAR: far.url}
            assert login(node, "ann") == LATER
            far.referrals = {}
            far.kill()
            assert login(node, "ann") == LATER


@test
def a_denial_counts_behind_a_referral() -> None:
    check_referral()


@test
def a_search_for_groups_continues_on_another_server() -> None:
    check_referral(preset=None, filter="(sAMAccountName=%u)",
                   name_attribute="sAMAccountName", nested_groups=True,
                   group_base=BASE, group_filter="(objectClass=group)")


@test
def groups_from_the_users_entry_need_no_referral() -> None:
    with Directory() as ldap, Directory() as far, node_for(
            ldap, preset=None, filter="(sAMAccountName=%u)",
            name_attribute="sAMAccountName", group_attribute="memberOf",
            alias_attributes=["mail"]) as node:
        ann = ldap.person("ann", "smith@example.org")
        ldap.entries[ann]["memberof"] = ["cn=team," + FAR]
        ldap.referrals = {FAR: far.url}
        share(node, "group:team")
        assert can_read(node, "ann") and can_read(node, "ann*web")
        assert deliver(node, 1, "smith@example.org") == [250]


@test
def a_unique_member_may_have_an_identifier() -> None:
    with Directory() as ldap, node_for(ldap) as node:
        team = ldap.group("team", ldap.person("ann"), mail="team@example.org")
        ldap.entries[team]["uniquemember"] = [ldap.person("ben") + "#'01'B"]
        assert deliver(node, 1, "team@example.org") == [250]
        assert counts(node, "ann", "ben") == [1, 1]


def add_sales(ldap: Directory) -> None:
    pat = ldap.person("pat", "pat@example.org")
    ldap.entries[pat].update(objectclass=["person", "contact"],
                             targetaddress=["SMTP:pat@partner.test"])
    former = ldap.person("former", "former@partner.test")
    del ldap.entries[former]["objectcategory"]  # so ldap.filter excludes it
    inner = ldap.group("inner", pat, former)
    ldap.entries[inner]["mgrprfc822mailmember"] = [
        "lee@partner.test", "pat@partner.test", "two words@partner.test"]
    ldap.group("sales", ldap.person("ann"), inner, mail="sales@example.org")


@test
def contacts_get_the_mail_of_their_group_once() -> None:
    relay = Relay()
    with Directory() as ldap, node_for(ldap, relay.setting) as node:
        add_sales(ldap)
        for _ in range(2):
            assert send(node, letter(1, size=50_000),
                        "sales@example.org") == ["250"]
        drain(node)
        assert sorted(to for _, to, _ in relay.received) == [
            "lee@partner.test", "pat@partner.test"]
        assert send(node, relay.received[0][2], "sales@example.org") == ["250"]
        await_events(node, 2, event="forward_failed")  # a loop
        relay.replies["RCPT", "lee@partner.test"] = "550 5.1.1 unknown"
        assert send(node, letter(2), "sales@example.org") == ["250"]
        drain(node)
        assert len(relay.received) == 4 and counts(node, "ann") == [3]
        bounce, = relay.to(SENDER)
        assert bounce.get_param("report-type") == "delivery-status"
        assert bounce["In-Reply-To"].startswith("<2@")
        assert "<lee@partner.test>: 550 5.1.1 unknown" in bounce.as_string()
        assert [to for sender, to, _ in relay.received
                if not sender] == [SENDER]
        node.verify()


@test
def a_full_member_does_not_refuse_the_mail_of_contacts() -> None:
    relay, port = Relay(), murder.free_port()
    more = f"""listen.policy = "127.0.0.1:{port}";
        lmtp.bounce_over_quota = true;"""
    with Directory() as ldap, node_for(ldap, relay.setting + more) as node:
        add_sales(ldap)
        assert send(node, letter(1), "sales@example.org") == ["250"]
        node.ctl("user", "set", "ann", "--quota-messages", "1")
        assert Policy(port).ask("ann@example.org").startswith("552")
        assert Policy(port).ask("sales@example.org") == "DUNNO"
        assert send(node, letter(2), "sales@example.org") == ["250"]
        drain(node)
        assert len(relay.to("lee@partner.test")) == 2


@test
def a_bounce_that_is_refused_waits_for_the_administrator() -> None:
    relay = Relay()
    relay.replies["MAIL", ""] = "554 access denied"
    with Directory() as ldap, node_for(ldap, relay.setting) as node:
        def is_reported() -> bool:
            return "cannot be told" in node.run_ctl("status").stdout

        add_sales(ldap)
        assert send(node, letter(1), "sales@example.org") == ["250"]
        until(lambda: [(one["kind"], one["attempts"] > 0) for one in queue(node)
                       ] == [("bounce", True)] * 2)
        until(is_reported)
        relay.replies.clear()
        node.ctl("queue", "flush")
        drain(node)
        assert len(relay.to(SENDER)) == 2
        until(lambda: not is_reported())


@test
def mail_that_a_member_cannot_get_is_not_acknowledged() -> None:
    with Directory() as ldap, node_for(ldap) as node:
        add_sales(ldap)
        for _ in range(2):
            reply, = send(node, letter(1), "sales@example.org")
            assert reply.startswith("451") and "smtp.relay" in reply, reply
        assert counts(node, "ann") == [1]
        ldap.entries["cn=inner," + BASE].update(
            member=[], memberurl=[f"ldap:///{BASE}??sub?(ou=sales)"])
        assert deliver(node, 2, "sales@example.org") == [550]


@test
def a_proxy_does_not_reach_the_namesake_of_an_address() -> None:
    with Directory() as ldap, node_for(ldap) as node:
        def replies(*names: str) -> list[str]:
            return [login(node, name + "*web", PASSWORD % "web")
                    for name in names]

        ldap.person("john")
        ldap.person("brown", "john@example.org", "boss@example.org",
                    "kim@example.org")
        ldap.person("kim")
        share(node)
        assert replies("kim@example.org") == [DENIED]  # has no account yet
        assert replies("john", "brown", "brown@example.org") == ["OK"] * 3
        assert replies("john@example.org", "boss@example.org") == [DENIED] * 2
        ldap.kill()
        assert replies("boss@example.org", "boss") == [LATER, "OK"]


@test
def a_node_stops_in_the_middle_of_a_large_group() -> None:
    with Directory() as ldap, node_for(ldap) as node, node.lmtp() as lmtp:
        ldap.group("staff", *(ldap.person(f"staff{n}") for n in range(500)),
                   mail="staff@example.org")
        searches = []

        def stall_until_the_node_gives_up() -> None:
            searches.append(None)
            if len(searches) == 20:
                lmtp.sock.recv(1)

        ldap.before_search = stall_until_the_node_gives_up
        lmtp.expect(250, "MAIL FROM:<>")
        lmtp.sock.sendall(b"RCPT TO:<staff@example.org>\r\n")
        until(lambda: len(searches) >= 20, "the members are being read")
        node.stop()
        assert len(searches) < 100


test.run()
