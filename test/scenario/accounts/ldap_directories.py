#!/usr/bin/env python3
"""Groups, addresses and tokens with a scripted LDAP server."""

import tempfile
from pathlib import Path

import backup_site
import ldap_cases
import ldap_server
import murder
import perimeter
from ldap_cases import LATER, WRONG, can_read, login, node_for, share, users
from ldap_server import Directory
from login_client import Client, await_events
from mta_client import Socketmap
from oauth_provider import Provider
from users_site import counts, deliver

test = murder.Tests()
ldap_cases.add_cases(test, Directory)

NO_PRESET = {"preset": None, "filter": "(|(sAMAccountName=%n)(mail=%u))",
             "name_attribute": "sAMAccountName", "group_attribute": "memberOf",
             "alias_attributes": ["mail", "proxyAddresses"]}


def group_count(node: murder.Node) -> int:
    return len(node.ctl("user", "show", "ann")["acl_groups"])


def named(count: int, prefix: str = "g") -> list[str]:
    return [f"cn={prefix}{number},dc=org" for number in range(count)]


@test
def groups_are_read_in_ranges_and_never_cut_off() -> None:
    with Directory() as ldap, node_for(ldap, nested_groups=False) as node:
        ann = ldap.entries[ldap.person("ann")]
        share(node, "anyone", "-group:g4999")
        for prefix in "g", "h":
            ann["memberof"] = named(5000, prefix)
            assert can_read(node, "ann") == (prefix == "h")
            assert group_count(node) == 5000
        ann["memberof"] = named(5001)
        assert login(node, "ann") == LATER
        assert "more than 5000" in node.run_ctl("user", "test", "ann").stdout


@test
def many_groups_come_back_with_their_user() -> None:
    with (Directory() as ldap, node_for(ldap, nested_groups=False) as node,
          murder.Node() as new, tempfile.TemporaryDirectory() as folder):
        ldap.entries[ldap.person("ann")]["memberof"] = named(520)
        assert login(node, "ann") == "OK"
        node.ctl("user", "rename", "ann", "anne")
        node.ctl("user", "rename", "anne", "ann")
        node.ctl("user", "remove", "ann", "--yes")
        node.ctl("mailbox", "undelete", "user.ann", "--with-credentials")
        backup_site.run(node, "backup", folder + "/backup")
        backup_site.run(new, "restore", folder + "/backup")
        assert group_count(new) == 520


@test
def a_large_group_gets_its_mail_once_or_refuses_it() -> None:
    with Directory() as ldap, node_for(ldap) as node:
        people = [ldap.person(f"u{number}") for number in range(1001)]
        ldap.group("all", *people, mail="all@example.org")
        ldap.group("some", *people[:120], mail="some@example.org")
        ldap.remove("u1")
        assert deliver(node, 1, "some@example.org") == [250]
        await_events(node, 1, event="members_left_out")
        assert len(users(node)) == 119
        node.imap("u50").append("INBOX", None, None, murder.message(0, 2000))
        node.ctl("user", "set", "u50", "--quota", "1K")
        assert deliver(node, 2, "some@example.org") == [452]
        node.ctl("user", "set", "u50", "--quota", "1M")
        assert deliver(node, 2, "some@example.org") == [250]
        assert counts(node, "u0", "u50", "u119") == [2, 3, 2]
        ldap.person("u1")
        assert deliver(node, 3, "all@example.org") == [550]


@test
def an_address_is_found_in_either_form_of_its_domain() -> None:
    with Directory() as ldap, node_for(ldap) as node:
        ldap.person("brown", "kim@xn--bcher-kva.example")
        assert deliver(node, 1, "kim@bücher.example") == [250]
        assert counts(node, "brown") == [1]


@test
def without_a_preset_a_name_wins_in_the_main_domain() -> None:
    with Directory() as ldap, node_for(ldap, **NO_PRESET) as node:
        ldap.person("john")
        ldap.person("kim")
        ldap.group("sales", ldap.person(
            "brown", "kim@example.org", "john@example.org", "john@example.net"),
            mail="sales@example.org")
        for turn in 1, 2:
            for number, address in enumerate((
                    "john@example.org", "john@example.net", "kim@example.org",
                    "sales@example.org"), 10 * turn):
                assert deliver(node, number, address) == [250]
            assert counts(node, "john", "kim", "brown") == [turn, 0, 3 * turn]
        ldap.person("john+son")
        assert deliver(node, 1, "john+son+x@example.org") == [250]
        assert counts(node, "john+son") == [1]
        ldap.bind_code = ldap_server.UNWILLING
        assert login(node, "john") == WRONG


@test
def an_unused_address_waits_for_ldap() -> None:
    for pattern, attributes, code in ((NO_PRESET["filter"], None, 451),
                                      ("(sAMAccountName=%n)", ["mail"], 451),
                                      ("(sAMAccountName=%n)", None, 250)):
        with Directory() as ldap, node_for(
                ldap, **{**NO_PRESET, "filter": pattern,
                         "alias_attributes": attributes}) as node:
            ldap.person("kim")
            ldap.person("brown", "kim@example.org", "kim+co@example.org")
            assert login(node, "kim") == "OK"
            ldap.kill()
            assert deliver(node, 1, "kim@example.org", "kim+co@example.org",
                           "kim") == [code, 451, 250]


@test
def every_holder_gets_the_mail_of_an_outage() -> None:
    with Directory() as ldap:
        node = node_for(ldap, **{**NO_PRESET, "filter": "(sAMAccountName=%n)"})
        port = perimeter.listen(node, "socketmap")
        addresses = "used@example.org", "unused@example.org"
        with node:
            assert node.await_port(port)
            for name in "used", "unused", "off":
                ldap.person(name, name + "@example.org")
                assert login(node, name) == "OK"
            node.ctl("user", "set", "off", "--disable")
            node.ctl("user", "add", "app", "--external", "--no-mailbox")
            assert deliver(node, 1, addresses[0]) == [250]
            ldap.person("brown", *addresses)
            ldap.search_code = ldap_server.UNWILLING
            assert deliver(node, 2, *addresses, "off@example.org") == [451] * 3
            for table, name, status in (
                    ("recipients", "used", "OK"), ("senders", "used", "TEMP"),
                    ("recipients", "off", "TEMP"),
                    ("recipients", "app", "TEMP")):
                reply = Socketmap(port).ask(table, name + "@example.org")
                assert reply.startswith(status), (table, name, reply)
            ldap.search_code = 0
            for number, address in enumerate(addresses, 2):
                assert deliver(node, number, address) == [250]
            assert counts(node, "used", "unused", "brown") == [2, 1, 2]


@test
def mail_is_kept_from_a_namesake_while_ldap_is_down() -> None:
    with Directory() as ldap, murder.Node(
            settings=ldap.preset(**NO_PRESET) + ldap_cases.DOMAINS) as node:
        ldap.person("brown", "kim@example.org")
        ldap.person("smith", "john@example.org")
        for name in "john", "kim":
            ldap.person(name)
            assert login(node, name) == "OK"
        assert deliver(node, 1, "kim@example.org") == [250]
        ldap.search_code = ldap_server.UNWILLING
        node.stop()
        node.start()
        assert deliver(node, 2, "john@example.org", "john@example.net",
                       "Kim+x@example.org") == [451] * 3
        ldap.search_code = 0
        ldap.remove("brown")
        assert deliver(node, 3, "kim@example.org",
                       "john@example.org") == [250, 250]
        assert counts(node, "john", "kim", "smith") == [0, 1, 1]


@test
def entries_with_one_name_share_no_account() -> None:
    with Directory() as ldap, node_for(ldap, **NO_PRESET) as node:
        ldap.person("info", "sales@a.test")
        other = ldap.entries[ldap.person("other", "sales@b.test")]
        for name, reply, code in ("Info", LATER, 451), ("info2", "OK", 250):
            other["samaccountname"] = [name]
            assert login(node, "sales@a.test",
                         murder.PASSWORD % "info") == reply
            assert deliver(node, 1, "sales@b.test") == [code]


@test
def no_route_leads_into_an_account_with_two_entries() -> None:
    with Directory() as ldap, node_for(
            ldap, **{**NO_PRESET, "filter": "(sAMAccountName=%u)",
                     "group_filter": "(objectClass=group)"}) as node:
        ann, info = ldap.person("ann"), ldap.person("info")
        assert login(node, "info") == "OK"
        other = ldap.person("other", "info@example.org")
        ldap.group("all", ann, ldap.group("inner", other), mail="all@a.test")
        posix = ldap.group("posix", ann, mail="posix@a.test")
        ldap.entries[posix]["memberuid"] = ["info"]
        ldap.entries[info]["uid"] = ldap.entries[other]["uid"] = ["info"]
        for name in "INFO", "info@example.org":
            ldap.entries[other]["samaccountname"] = [name]
            codes = deliver(node, 1, "all@a.test", "posix@a.test",
                            "info@example.org")
            assert codes == [451] * 3, (name, codes)
            assert login(node, name) == LATER
        ldap.entries[other]["samaccountname"] = ["other"]
        assert deliver(node, 1, "all@a.test") == [250]
        assert counts(node, "ann", "info", "other") == [1, 0, 1]


@test
def another_name_of_a_local_user_does_not_go_to_the_default_backend() -> None:
    with Directory() as ldap, node_for(ldap, filter="(mail=%u)") as node:
        ldap.group("staff", ldap.person("ann", "smith@example.org"))
        ldap.person("ben", "brown@example.org")
        share(node, "group:staff")
        node.ctl("user", "add", "ann", "--external")
        node.ctl("backend", "add", "down", "--default", "--tls", "none",
                 "--imap", "127.0.0.1:%d" % murder.free_port())
        assert can_read(node, "smith@example.org*web")
        assert login(node, "smith@example.org", "wrong") == WRONG
        for address, name, reply, result in (
                ("smith@example.org", "ann", "OK", "found"),
                ("brown@example.org", "ben", LATER, "passed_on")):
            assert login(node, address, murder.PASSWORD % name) == reply
            report = node.ctl("user", "test", address)
            assert report["login"]["result"] == result, report
            assert report["mail"]["result"] == result, report
        ldap.kill()
        assert login(node, "smith@example.org", "any") == LATER
        await_events(node, 1, reason="source_unavailable")


@test
def the_roles_of_freeipa_are_no_groups() -> None:
    with Directory() as ldap, node_for(ldap, preset="freeipa") as node:
        ldap.entries[ldap.person("ann")].update(
            objectclass=["inetOrgPerson"], uid=["ann"],
            memberof=["cn=staff,CN=Groups, cn=accounts," + ldap_server.BASE,
                      "cn=helpdesk,cn=roles,cn=accounts," + ldap_server.BASE])
        assert node.ctl("user", "test", "ann")["login"]["groups"] == ["staff"]
        config = Path(node.config)
        config.write_text(config.read_text().replace('"freeipa"', '"ipa"'))
        assert "ldap.preset needs one of" in node.run_ctl("reload").stderr


@test
def a_login_adds_no_hosted_domain() -> None:
    with Directory() as ldap, tempfile.TemporaryDirectory() as folder:
        ldap.person("kim@Freemail.test")
        old, new = node_for(ldap), node_for(ldap)
        ports = [perimeter.listen(node, "socketmap") for node in (old, new)]

        def hosted() -> list[bool]:
            return [Socketmap(port).ask("domains", "freemail.test")[:2] == "OK"
                    for port in ports]

        with old, new:
            assert old.await_port(ports[0]) and new.await_port(ports[1])
            assert login(old, "kim@Freemail.test") == "OK"
            backup_site.run(old, "backup", folder + "/backup")
            backup_site.run(new, "restore", folder + "/backup")
            assert hosted() == [False, False]
            old.verify()
            old.user("pat@freemail.test")
            new.ctl("domain", "add", "freemail.test")
            assert hosted() == [True, True]


@test
def a_token_opens_only_the_account_of_its_address() -> None:
    with (Directory() as ldap, tempfile.TemporaryDirectory() as folder,
          Provider(Path(folder, "jwks.json")) as provider,
          node_for(ldap, provider.settings()) as node):
        def accepted(claim: str, user: str = "") -> bool:
            client = Client(node)
            client.authenticate("XOAUTH2", "user=%s\1auth=Bearer %s\1\1" % (
                user or claim, provider.token(claim)))
            return bool(client.response().startswith("a OK"))

        doe = ldap.entries[ldap.person("doe", "Jane.Doe@example.org")]
        doe["userprincipalname"] = ["jd@corp.test"]
        ldap.person("brown", "john@example.org", "kim@example.org",
                    "boss@example.org")
        for name in "john", "kim":
            ldap.person(name)
            assert login(node, name) == "OK"
        node.user("boss")
        node.user("local")
        for name in "john", "kim", "boss":
            assert not accepted(name + "@example.org"), name
        assert accepted("local@example.org")
        for name in "jane.doe@example.org", "DOE", "jd@corp.test":
            assert accepted("Jane.Doe@example.org", name), name
        assert not accepted("Jane.Doe@example.org", "brown")
        assert "brown" not in users(node)
        node.ctl("user", "set", "doe", "--proxy")
        assert accepted("Jane.Doe@example.org", "john")
        assert not accepted("Jane.Doe@example.org", "john@example.org")
        doe["krbprincipalexpiration"] = ["29990101000000Z"]
        assert accepted("Jane.Doe@example.org")
        for key, value in (("useraccountcontrol", "514"),
                           ("accountexpires", "130000000000000000"),
                           ("krbprincipalexpiration", "20200101000000Z"),
                           ("nsaccountlock", "TRUE")):
            doe[key] = [value]
            assert not accepted("Jane.Doe@example.org"), key
            del doe[key]


test.run()
