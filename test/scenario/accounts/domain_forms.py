#!/usr/bin/env python3
"""The Unicode and the ASCII form of an international domain are one domain."""

import contextlib
from urllib.parse import quote

import dav_client
import murder
import source_site
from api_client import Api, new_token, with_api
from login_client import MECHANISMS, Client, await_events
from murder import PASSWORD
from source_site import accounts, configure, deliver, section, session

test = murder.Tests()

UNICODE, ASCII = "bücher.test", "xn--bcher-kva.test"


def in_both_directions(function):
    """The test gets the form that is stored first, and the other one."""
    for name, forms in (("ascii", (ASCII, UNICODE)),
                        ("unicode", (UNICODE, ASCII))):
        def case(forms=forms):
            function(*forms)

        case.__name__ = f"{function.__name__}_in_{name}"
        test(case)


def new_node(settings=""):
    return murder.Node(settings="mail_groups = 1;" + settings)


def refusal(node, *words):
    status, answer = node.try_ctl(*words, stdin="secret\n")
    assert status == 1, (words, answer)
    return answer["text"]


def client(node, user):
    imap = session(node, user)
    imap.ok("ENABLE UTF8=ACCEPT")
    return contextlib.closing(imap)


@in_both_directions
def either_form_logs_in(stored, other):
    jo, password = "jo@" + stored, PASSWORD % ("jo@" + stored)
    with dav_client.listening(new_node()) as node:
        node.user(jo)
        node.user("proxy")
        node.ctl("user", "set", "proxy", "--proxy")
        for mechanism in (None, *MECHANISMS):
            reply = Client(node).login("JO@" + other, password, mechanism)
            assert reply.startswith("OK"), (mechanism, reply)
        for actor, secret in (("proxy", PASSWORD % "proxy"), (jo, password)):
            imap = Client(node)
            imap.authenticate("PLAIN", f"jo@{other}\0{actor}\0{secret}")
            assert imap.verdict().startswith("OK"), actor
        dav = dav_client.Client(node, "jo@" + other, password)
        dav.propfind(f"/dav/principals/user/{quote('jo@' + other)}/",
                     "D:displayname").expect(207)


@in_both_directions
def new_names_get_the_stored_form(stored, other):
    with new_node() as node:
        node.user("jo@" + stored)
        node.user("old")
        assert f'exists as "jo@{stored}"' in refusal(node, "user", "add",
                                                     "jo@" + other)
        assert "already" in refusal(node, "user", "rename", "old",
                                    "jo@" + other)
        node.user("ann@" + other)
        node.ctl("user", "rename", "old", "new@" + other)
        node.ctl("user", "import", "-", stdin="".join(
            f"{local}@{other}:{{PLAIN}}secret\n" for local in ("jo", "kim")))
        assert accounts(node) == {f"{local}@{stored}"
                                  for local in ("jo", "ann", "new", "kim")}
        for noun, key in ("alias", "aliases"), ("acl-group", "groups"):
            node.ctl(noun, "add", "team@" + other, "jo@" + other)
            node.ctl(noun, "add", "team@" + stored, "ann@" + other)
            assert [(one["name"], len(one["users"])) for one in node.ctl(
                noun, "list", "team@" + other)[key]] == [("team@" + stored, 2)]
        node.ctl("mailbox", "create", other + "!news")
        node.ctl("mailbox", "acl", stored + "!news", "anyone", "lrp")
        assert deliver(node, "+news@" + other) == 250
        node.ctl("quota", "domain", other, "1G")
        assert stored in node.ctl_text("quota", "domain")
        assert stored in node.ctl_text("quota", "shared", other + "!news", "1M")
        assert "!news" in node.ctl_text("mailbox", "list", other + "!")
        node.verify()


@in_both_directions
def a_restore_takes_either_form(stored, other):
    with new_node() as node:
        backup = node.folder + "/backup"
        node.user("jo@" + stored)
        folders = stored + "!user.jo.Old", stored + "!news"
        for folder in folders:
            node.ctl("mailbox", "create", folder)
        node.ctl("backup", backup)
        for folder in folders:
            node.ctl("mailbox", "delete", folder)
        node.ctl("restore", backup, "--user", "Jo@" + other, "--merge")
        node.ctl("restore", backup, "--mailbox", other + "!news")
        listed = node.ctl_text("mailbox", "list")
        assert all(folder in listed for folder in folders), listed


@test
def all_spellings_of_a_name_share_its_limit_of_failures():
    """Also without an account, or the delay would show who has one."""
    names = ("jö", "JÖ", "jö@" + ASCII, "JÖ@" + ASCII, "jö@" + UNICODE,
             "jö@" + UNICODE.upper())
    with new_node(f'default_domain = "{UNICODE}";') as node:
        guessers = [Client(node, source="127.0.0.2") for _ in range(24)]
        for number, client in enumerate(guessers):
            client.offer(names[number % len(names)], f"guess{number}")
        await_events(node, 1, event="refused", reason="throttled")


@in_both_directions
def one_border_surrounds_both_forms(stored, other):
    boss, jo, ann = (f"{local}@{stored}" for local in ("boss", "jo", "ann"))
    with with_api(new_node()) as node:
        node.ctl("domain", "add", stored)
        assert "exists" in refusal(node, "domain", "add", other)
        for user in boss, jo, "eve":
            node.user(user)
        node.ctl("domain", "grant", other, "boss@" + other)
        api = Api(node, new_token(node, "shop", "--domain", other))
        api.ok("POST", "/users", {"name": "ann@" + other,
                                  "password": PASSWORD % ann})
        assert api.ok("GET", "/users/" + quote("jo@" + other))["name"] == jo
        assert len(api.items("/users", domain=other)) == 3
        for local, status in ("boss", 403), ("jo", 201):
            assert api.send("POST", "/aliases", {
                "name": f"{local}+bank@{other}", "users": [ann]})[0] == status
        assert api.send("POST", "/users", {"name": "boss+bank@" + other,
                                           "password": "secret"})[0] == 403
        assert deliver(node, "eve@" + other) == 550
        node.ctl("acl-group", "add", "staff@" + stored, boss)
        with client(node, jo) as imap:
            imap.ok(f'SETACL INBOX "ann@{other}" lr')
            imap.ok(f'SETACL INBOX "group:staff@{other}" lr')
        for user in ann, boss:
            with client(node, user) as imap:
                imap.ok(f'EXAMINE "Other Users/jo@{other}"')
        with client(node, "eve") as imap:
            imap.no(f'SETACL INBOX "jo@{other}" lr')
        node.verify()


@in_both_directions
def the_default_domain_has_both_forms(stored, other):
    with with_api(new_node(f'default_domain = "{stored}";')) as node:
        node.user("jo")
        node.user("ann@" + other)
        assert accounts(node) == {"jo", "ann@" + stored}
        session(node, "jo@" + other, PASSWORD % "jo").close()
        assert "exists" in refusal(node, "user", "add", "jo@" + other)
        node.ctl("domain", "add", other)
        assert "default_domain" in refusal(node, "api-token", "create", "shop",
                                           "--domain", other)
        node.verify()


@in_both_directions
def a_source_may_have_the_other_form(stored, other):
    with source_site.new_node() as node:
        node.ctl("domain", "add", stored)
        with open(node.folder + "/users", "w", encoding="utf-8") as users:
            users.write(f"jo@{other}:one\nann@{other}:two\n")
        configure(node, section("passwd_file", path=users.name, scheme="PLAIN"))
        for domain in stored, other:
            assert deliver(node, "ann@" + domain) == 250
            session(node, "jo@" + domain, "one").close()
        assert session(node, "ann@" + other, "two").count() == 2
        assert accounts(node) == {"jo@" + stored, "ann@" + stored}


@test
def entries_from_before_a_domain_hold_in_its_other_form():
    with new_node() as node:
        node.user("eve")
        for identifier, rights in (("jo@", "lr"), ("group:all@", "lri"),
                                   ("-group:out@", "i")):
            node.ctl("mailbox", "acl", "user.eve", "--", identifier + UNICODE,
                     rights)
        for user in "jo", "ann":
            node.user(f"{user}@{ASCII}")
        for group in "all", "out":
            node.ctl("acl-group", "add", f"{group}@{ASCII}", "ann@" + ASCII)
        for user in "jo", "ann":
            acl = node.ctl("explain", f"{user}@{ASCII}", "user.eve")
            assert acl["mailbox"]["rights"] == "lr", acl


if __name__ == "__main__":
    test.run()
