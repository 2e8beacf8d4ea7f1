#!/usr/bin/env python3
"""Outside members, groups and folders of aliases; lists; sending as others."""

import collections

import backup_site
import murder
import perimeter
from api_client import Api, new_token, with_api
from jmap_site import same
from mta_client import Policy, Socketmap
from polling import until
from sieve_site import Relay, drain, letter, new_node, numbers, put, queue, send
from users_site import add_users, refused

test = murder.Tests()
ALL = "all@example.org"
BOSS = "boss@example.org"
GUEST = "guest@example.net"
NO_POSTER = "550 5.7.1 you may not send to this list"


def site(relay=None, settings="", **options):
    node = new_node('default_domain = "example.org";' + settings
                    + (relay.setting if relay else ""), **options)
    node.map_port = perimeter.listen(node, "socketmap")
    node.policy_port = perimeter.listen(node, "policy")
    return node


def lookup(node, name, key):
    return Socketmap(node.map_port).ask(name, key).strip()


def policy(node, **attributes):
    client = Policy(node.policy_port)
    client.sock.sendall("".join(
        f"{name}={value}\n" for name, value in attributes.items()).encode())
    return client.ask(ALL)


def post(node, number, sender=BOSS, to=ALL):
    return send(node, letter(number, to), to, sender=sender)[0]


def reached(relay):
    return collections.Counter(to for _, to, _ in relay.received)


def guests(count):
    return [f"m{number}@example.net" for number in range(count)]


def add_list(node, members):
    node.ctl("alias", "add", ALL, "--list", "--from", "boss")
    for at in range(0, len(members), 10000):
        node.ctl("alias", "add", ALL, *members[at:at + 10000])


def filed(node, folder):
    with node.imap("jane") as imap:
        return int(murder.ok(imap.select(f'"{folder}"', readonly=True))[0])


def add_folder(node, name):
    node.ctl("mailbox", "create", name)
    node.ctl("mailbox", "acl", name, "jane", "lr")


@test
def an_alias_reaches_outside_members_groups_and_a_folder():
    relay = Relay()
    with site(relay) as node:
        add_users(node, "jane", "bob")
        add_folder(node, "desk")
        node.ctl("acl-group", "add", "staff", "jane", "bob")
        added = node.ctl("alias", "add", ALL, "jane", "group:Staff", GUEST)
        assert "1 outside address" in added["warning"]
        assert lookup(node, "aliases", ALL) == (
            f"OK bob@example.org, jane@example.org, {GUEST}")
        node.ctl("alias", "add", ALL, "--folder", "desk")
        assert lookup(node, "aliases", ALL) == "NOTFOUND"
        node.ctl("mailbox", "rename", "desk", "help")
        assert node.ctl("alias", "list")["aliases"] == [{
            "name": ALL, "users": ["jane"], "groups": ["group:staff"],
            "outside": [GUEST], "folders": ["help"]}]
        assert [post(node, 1), post(node, 1)] == ["250", "250"]  # a retry
        drain(node)
        assert [mail[:2] for mail in relay.received] == [(BOSS, GUEST)]
        assert numbers(node) == numbers(node, user="bob") == [1]
        assert filed(node, "Shared Folders/help") == 1

        node.ctl("mailbox", "delete", "help")
        assert post(node, 2) == "250"
        node.ctl("mailbox", "undelete", "help")
        assert node.ctl("explain", ALL)["alias"]["folders"] == ["help"]
        node.ctl("alias", "remove", ALL, "group:staff", GUEST, "--folder",
                 "help")
        assert lookup(node, "aliases", ALL) == "OK jane@example.org"
        for why, *words in (("does not exist", "typo@example.org"),
                            ("is no group", "group:none"),
                            ("plain mail address", "a,b@example.net"),
                            ("no shared folder", "--folder", "user.bob"),
                            ("needs a member",)):
            refused(node, why, "alias", "add", "new@example.org", *words)
        node.verify()


@test
def a_leavers_mail_goes_on():
    relay = Relay()
    with site(relay) as node:
        add_users(node, "jane", "jo")
        node.ctl("user", "rename", "jo", "jo.left")
        node.ctl("user", "set", "jo.left", "--disable")
        node.ctl("alias", "add", "jo@example.org", GUEST)
        assert lookup(node, "recipients", "jo@example.org") == "OK *"
        assert lookup(node, "senders", "jo@example.org") == "OK *"
        assert post(node, 1, to="jo@example.org") == "250"
        node.ctl("alias", "add", "jo@example.org", "jane")
        assert post(node, 2, to="jo@example.org") == "250"
        drain(node)
        assert (reached(relay), numbers(node)) == ({GUEST: 2}, [2])
        node.ctl("alias", "remove", "jo@example.org", "jane")
        assert send(node, relay.received[0][2], "jo@example.org")[0][0] == "5"
        assert "a mail loop" in node.log_text()


@test
def a_list_takes_mail_only_from_its_posters():
    with site() as node:
        add_users(node, "jane", "boss", "eve")
        assert "nobody may send" in node.ctl(
            "alias", "add", ALL, "jane", "--list")["warning"]
        assert post(node, 1) == NO_POSTER
        node.ctl("alias", "set", ALL, "--from", "boss")
        node.ctl("alias", "set", ALL, "--from", "@partner.test")
        node.ctl("alias", "add", "chief@example.org", "boss")
        for number, sender in enumerate(
                ("Boss+x@example.org", "chief@example.org", "a@partner.test")):
            assert post(node, number, sender) == "250"
        for sender in "jane@example.org", "boss@example.net", "boss", "":
            assert post(node, 9, sender) == NO_POSTER
            assert policy(node, sender=sender) == NO_POSTER
        [line] = node.ctl_text("log", "search", "--address", "boss@example.net",
                               "--event", "policy").splitlines()
        assert NO_POSTER in line and ALL in line, line
        assert numbers(node) == [0, 1, 2]
        assert policy(node, sender=BOSS) == "DUNNO"
        assert policy(node, sender=BOSS, policy_context="outside") == NO_POSTER
        assert policy(node, sender="a@partner.test",
                      policy_context="outside") == "DUNNO"
        assert [lookup(node, name, ALL) for name in (
            "recipients", "senders", "aliases")] == ["OK *", "OK *", "NOTFOUND"]

        refused(node, "only a list can include", "alias", "add", "by", ALL)
        node.ctl("alias", "add", "outer", "chief@example.org")
        refused(node, '"outer"', "alias", "set", "chief@example.org", "--list")
        refused(node, "only a list has", "alias", "set", "outer", "--from",
                "eve")
        node.ctl("alias", "add", "top", ALL, "--list", "--from", "anyone")
        assert post(node, 3, "", "top@example.org") == "250"
        assert "includes a list" in node.ctl(
            "alias", "set", "top", "--no-list")["warning"]
        assert post(node, 4, to="top@example.org").startswith("451")

        node.ctl("alias", "set", ALL, "--not-from", "@partner.test")
        node.ctl("user", "remove", "boss")
        add_users(node, "boss")
        assert post(node, 5) == NO_POSTER
        node.ctl("acl-group", "add", "board", "eve")
        node.ctl("alias", "set", ALL, "--from", "group:board")
        assert post(node, 6, "eve@example.org") == "250"
        assert numbers(node) == [0, 1, 2, 3, 6]
        node.ctl("alias", "remove", ALL)
        assert node.ctl("alias", "list", ALL)["aliases"] == []
        node.verify()


@test
def only_a_poster_redirects_to_a_list():
    relay = Relay()
    with site(relay) as node:
        add_users(node, "jane", "boss")
        add_list(node, [GUEST])
        put(node, "jane", f'redirect "{ALL}";')
        assert post(node, 1, to="jane@example.org") == "250"
        assert numbers(node) == [1]
        node.ctl("alias", "set", ALL, "--from", "jane")
        assert post(node, 2, to="jane@example.org") == "250"
        drain(node)
        assert (reached(relay), numbers(node)) == ({ALL: 1}, [1])


@test
def a_routed_address_is_no_way_past_the_posters():
    relay = Relay()
    with site(relay) as node:
        add_users(node, "jane", "boss")
        add_list(node, [GUEST])
        for number, to in enumerate((
                "all%example.org@localhost", "example.org!all@localhost",
                "mx!all+x%example.org@example.org",
                r'\"all@example.org\"@localhost',
                "all%example.org.@localhost", "all%example.net@localhost")):
            put(node, "jane", f'redirect "{to}";')
            assert post(node, number, to="jane@example.org") == "250"
        drain(node)
        assert reached(relay) == {"all%example.net@localhost": 1}
        assert numbers(node) == [0, 1, 2, 3, 4]


@test
def bounces_of_members_do_not_go_to_the_list():
    for word, count in ("recipient", 1), ("user", 101):
        relay = Relay()
        with site(relay, f'sieve.redirect_sender = "{word}";'
                  'sieve.postmaster = "pm@example.org";') as node:
            add_users(node, "boss")
            add_list(node, guests(count))
            assert post(node, 1) == "250"
            drain(node)
            assert {mail[0] for mail in relay.received} == {"pm@example.org"}


@test
def a_refused_message_does_not_bounce_untried_members():
    relay = Relay()
    gone, later = guests(9), ["z" + one for one in guests(100)]
    relay.replies = {("RCPT", one): "550 5.1.1 gone" for one in gone}
    relay.replies["DATA", gone[-1]] = "554 5.7.1 not for these"
    with site(relay) as node:
        add_users(node, "boss")
        add_list(node, [GUEST, *gone, *later])
        assert post(node, 1) == "250"

        def flushed():
            node.ctl("queue", "flush")
            return not queue(node)

        until(flushed, "all members")
        assert reached(relay) == dict.fromkeys([*later, BOSS], 1)
        [bounce] = map(str, relay.to(BOSS))
        assert GUEST in bounce and later[0] not in bounce
        node.verify()


@test
def a_refused_message_bounces_for_no_member_who_was_deferred():
    relay = Relay()
    members = guests(5)
    full = members[0], members[2]
    relay.replies = {("RCPT", one): "452 4.2.2 full" for one in full} | {
        ("DATA", one): "554 5.7.1 not for these" for one in members}
    with site(relay) as node:
        add_users(node, "boss")
        add_list(node, members)
        assert post(node, 1) == "250"

        def left():
            node.ctl("queue", "flush")
            return sorted(one["to"] for one in queue(node))

        until(lambda: left() == list(full), "the deferred members")
        bounces = "".join(map(str, relay.to(BOSS)))
        assert [one for one in members if one not in bounces] == list(full)
        relay.replies = {}
        until(lambda: not left())
        assert set(reached(relay)) == {*full, BOSS}
        node.verify()


@test
def a_long_list_goes_on_past_refused_members():
    relay = Relay()
    members = guests(600)
    gone, full = members[:30], members[30]
    relay.replies = {("RCPT", one): "550 5.1.1 gone" for one in gone}
    relay.replies["RCPT", full] = "452 4.2.2 full"
    with site(relay) as node:
        add_users(node, "boss")
        node.ctl("user", "import", "--format", "passwd-file", "-",
                 stdin="".join(f"u{number}:{{PLAIN-MD5}}{'0' * 32}\n"
                               for number in range(102)))
        node.ctl("user", "set", "u0", "--disable")
        add_list(node, members + [f"u{number}" for number in range(102)])
        refused(node, "at most 100", "alias", "set", ALL, "--no-list")
        assert post(node, 1) == "250"
        wanted = {one: 1 for one in members[31:]} | {
            f"u{number}@example.org": 1 for number in range(1, 102)}
        until(lambda: len(reached(relay)) >= len(wanted) and all(
            one["attempts"] for one in queue(node)), "the other members")
        assert reached(relay) == wanted
        assert sorted(to for one in queue(node) if one["kind"] == "list"
                      for to in one["to"].split(", ")) == sorted(members[:31])
        del relay.replies["RCPT", full]

        def flushed():
            node.ctl("queue", "flush")
            return not queue(node)

        until(flushed, "the refused members")
        bounces = relay.to(BOSS)
        assert reached(relay) == wanted | {full: 1, BOSS: len(bounces)}
        assert bounces and all("5.1.1 gone" in str(one) for one in bounces)
        node.verify()


@test
def fifty_thousand_members_get_one_copy_each():
    relay = Relay()
    members = guests(50000)
    with site(relay) as node:
        add_users(node, "jane", "boss")
        add_list(node, members)
        refused(node, "at most 50000", "alias", "add", ALL, GUEST)
        assert post(node, 1) == "250"
        node.ctl("alias", "remove", ALL, members[0])
        assert post(node, 1) == "250"  # a retry
        until(lambda: len(relay.received) >= len(members), "all members", 600)
        drain(node)
        assert reached(relay) == dict.fromkeys(members, 1)
        node.ctl("acl-group", "add", "two", "jane", "boss")
        assert "over 50000" in node.ctl(
            "alias", "add", ALL, "group:two")["warning"]
        assert "LIST_MEMBERS_MAX" in post(node, 2)
        node.verify()


@test
def a_crash_between_batches_loses_no_member():
    relay = Relay(running=False)
    members = guests(20000)
    with site(relay) as node:
        add_users(node, "boss")
        add_list(node, members)
        node.stop()
        node.start({"MURDER_CRASH_AT": "sieve_outcome_stored:1"})
        with node.lmtp() as lmtp:
            try:
                answer = lmtp.deliver(BOSS, [ALL], letter(1, ALL))
            except (OSError, EOFError, ValueError, AssertionError):
                answer = None
        assert not answer
        node.kill()
        node.start()
        assert 0 < node.ctl("queue", "list")["total"] < 64
        assert post(node, 1) == "250"
        relay.start()
        node.ctl("queue", "flush")
        until(lambda: len(relay.received) >= len(members), "all members", 600)
        drain(node)
        assert reached(relay) == dict.fromkeys(members, 1)


@test
def one_alias_cannot_fill_the_queue_of_another():
    with site(Relay(running=False), "mail_groups = 1;") as node:
        node.ctl("alias", "add", ALL, *guests(100))
        node.ctl("alias", "add", "other@example.org", GUEST)
        assert [post(node, number)[:3] for number in range(11)] == (
            10 * ["250"] + ["451"])
        assert post(node, 11, to="other@example.org") == "250"


def senders(node, address):
    return sorted(lookup(node, "senders", address)[3:].split(", "))


@test
def the_right_to_send_as_a_user_follows_its_users():
    relay = Relay()
    with site(relay) as node:
        add_users(node, "jane", "boss", "eve", "kim")
        node.ctl("acl-group", "add", "office", "kim")
        node.ctl("alias", "add", "chief@example.org", "boss")
        node.ctl("alias", "add", "both@example.org", "boss", "eve")
        node.ctl("send-as", "add", "Boss", "jane", "group:office")
        node.ctl("send-as", "add", "jane", "eve")
        for address in BOSS, "chief@example.org":
            assert senders(node, address) == ["boss", "jane", "kim"]
        assert senders(node, "both@example.org") == ["boss", "eve"]
        assert lookup(node, "recipients", BOSS) == "OK boss"
        assert node.ctl("user", "show", "kim")["sends_as"] == ["boss"]
        for user in "jane", "eve":
            put(node, user, f'vacation :from "{BOSS}" "away";')
            to = user + "@example.org"
            assert post(node, 1, user + "@example.net", to) == "250"
        drain(node)
        assert BOSS in relay.to("jane@example.net")[0]["From"]
        assert BOSS not in relay.to("eve@example.net")[0]["From"]

        node.ctl("user", "set", "boss", "--disable")
        assert lookup(node, "senders", BOSS) == "NOTFOUND"
        node.ctl("user", "set", "boss", "--enable")
        node.ctl("user", "rename", "boss", "head")
        node.ctl("user", "rename", "jane", "joan")
        node.ctl("send-as", "remove", "head", "group:office")
        for user in "head", "joan":
            node.ctl("user", "remove", user)
            node.ctl("mailbox", "undelete", "user." + user,
                     "--with-credentials")
            assert senders(node, "head@example.org") == ["head", "joan"]
        node.ctl("user", "remove", "joan")
        node.ctl("user", "remove", "head")
        add_users(node, "head")
        assert "a right to send as" in str(node.try_ctl(
            "mailbox", "undelete", "user.joan", "--with-credentials"))
        assert senders(node, "head@example.org") == ["head"]
        assert senders(node, "joan@example.org") == ["eve", "joan"]
        node.verify()


@test
def a_restore_brings_back_members_posters_and_senders():
    with site() as old, site() as new, backup_site.directory() as path:
        add_users(old, "jane", "boss", "zoe")
        add_folder(old, "desk")
        old.ctl("acl-group", "add", "staff", "zoe")
        add_list(old, [*guests(250), "jane", "group:staff"])
        old.ctl("alias", "set", ALL, "--from", "@partner.test")
        old.ctl("alias", "add", "desk@example.org", "--folder", "desk")
        old.ctl("send-as", "add", "jane", "boss", "zoe", "group:staff")
        backup_site.run(old, "backup", path)
        backup_site.run(new, "restore", path)
        same(new.ctl("alias", "list"), old.ctl("alias", "list"))
        assert new.ctl("user", "show", "jane")["senders"] == [
            "group:staff", "boss", "zoe"]
        assert post(new, 1, to="desk@example.org") == "250"
        assert filed(new, "Shared Folders/desk") == 1
        new.ctl("alias", "remove", "desk@example.org", "--folder", "desk")
        assert len(new.ctl("alias", "list")["aliases"]) == 1
        new.verify()


@test
def a_renamed_domain_keeps_its_posters_and_senders():
    with site() as node:
        add_users(node, "ann@a.test", "amy@a.test", "eve@a.test")
        node.ctl("acl-group", "add", "staff@a.test", "amy@a.test")
        node.ctl("alias", "add", "all@a.test", "group:staff@a.test", "--list",
                 "--from", "ann@a.test")
        node.ctl("send-as", "add", "ann@a.test", "group:staff@a.test")
        node.ctl("domain", "rename", "a.test", "b.test", "--yes")
        assert post(node, 1, "ann@a.test", "all@a.test") == "250"
        assert post(node, 2, "ann@b.test", "all@b.test") == "250"
        assert post(node, 3, "eve@b.test", "all@a.test") == NO_POSTER
        assert node.ctl("user", "show", "amy@b.test")["messages"] == 2
        assert senders(node, "ann@b.test") == ["amy@b.test", "ann@b.test"]
        node.verify()


@test
def a_domains_administrator_stays_in_the_domain():
    with with_api(site()) as node:
        add_users(node, "ann@a.test", "amy@a.test", "bob@b.test")
        node.ctl("domain", "add", "a.test")
        node.ctl("acl-group", "add", "staff@b.test", "bob@b.test")
        for folder in "a.test!desk", "b.test!desk":
            node.ctl("mailbox", "create", folder)
        api = Api(node, new_token(node, "a", "--domain", "a.test"))
        api.ok("POST", "/aliases", {
            "name": "all@a.test", "list": True, "from": "bob@b.test",
            "outside": ["bob@b.test", "none@b.test"], "folder": "desk"})
        assert api.ok("GET", "/aliases/all@a.test") == {
            "name": "all@a.test", "users": [], "aliases": [], "groups": [],
            "outside": ["bob@b.test", "none@b.test"], "list": True,
            "folders": ["a.test!desk"], "posters": ["bob@b.test"]}
        for status, body in ((404, {"folder": "b.test!desk"}),
                             (404, {"from": "group:staff@b.test"}),
                             (403, {"users": ["group:staff@b.test"]}),
                             (404, {"outside": ["typo@a.test"]})):
            assert api.send("POST", "/aliases", {
                "name": "all@a.test"} | body)[0] == status, body
        api.ok("PUT", "/users/ann@a.test/senders/amy@a.test")
        node.ctl("user", "set", "amy@a.test", "--admin")
        for account, sender in (("bob@b.test", "ann@a.test"),
                                ("ann@a.test", "bob@b.test"),
                                ("amy@a.test", "ann@a.test")):
            assert api.send(
                "PUT", f"/users/{account}/senders/{sender}")[0] == 403
        root = Api(node, new_token(node, "root"))
        assert root.send("POST", "/aliases", {
            "name": "x@a.test", "users": [GUEST]})[0] == 404


@test
def sieve_sees_the_original_recipient():
    with site() as node:
        add_users(node, "jane")
        put(node, "jane", 'if envelope :detail "to" "x" '
            '{ fileinto :create "X"; }')
        with node.lmtp() as lmtp:
            lmtp.expect(250, f"MAIL FROM:<{GUEST}>")
            lmtp.expect(250, "RCPT TO:<jane@example.org> "
                        "ORCPT=rfc822;old+2Bx@example.com")
            lmtp.expect(354, "DATA")
            lmtp.expect(250, letter(1).decode() + ".")
        assert post(node, 2, to="jane@example.org") == "250"
        assert (numbers(node, "X"), numbers(node)) == ([1], [2])


@test
def the_previous_feature_level_refuses_all_of_it():
    with site(env={"MURDER_TUNE": "feature_level=26"}) as node:
        add_users(node, "jane", "boss")
        add_folder(node, "desk")
        node.ctl("acl-group", "add", "staff", "jane")
        for words in ([GUEST], ["group:staff"], ["--folder", "desk"],
                      ["jane", "--list"]):
            refused(node, "upgraded", "alias", "add", ALL, *words)
        refused(node, "upgraded", "send-as", "add", "boss", "jane")
        assert node.ctl("alias", "list")["aliases"] == []


test.run()
