"""Tests of groups and addresses that every kind of LDAP server must pass.

Each takes a server with the methods of ldap_server.Directory.
"""

import functools
from collections.abc import Callable
from typing import Any

import murder
from login_client import Client
from murder import PASSWORD
from users_site import Session, counts, deliver

LOGIN = ('plain_without_tls = true; delay = "0s"; failures_per_user = 0; '
         "failures_per_address = 0;")
WRONG = "NO [AUTHENTICATIONFAILED]"
DENIED = "NO [AUTHORIZATIONFAILED]"
LATER = "NO [UNAVAILABLE]"
DOMAINS = ('default_domain = "example.org"; '
           'lmtp.domains = ["example.org", "example.net"];')

case = murder.Tests()


def add_cases(test: murder.Tests, server: Callable[[], Any]) -> None:
    def run(function: Callable[[Any], None]) -> None:
        with server() as ldap:
            function(ldap)

    for function in case.tests:
        test(functools.wraps(function)(functools.partial(run, function)))


def login(node: murder.Node, user: str, password: str | None = None,
          mechanism: str | None = None, protocol: str = "imap") -> str:
    """"OK", or NO with its code."""
    client = Client(node, protocol)
    reply: str = client.login(
        user, PASSWORD % user if password is None else password, mechanism)
    client.close()
    return "OK" if reply.startswith("OK") else " ".join(reply.split()[:2])


def users(node: murder.Node) -> dict[str, Any]:
    return {user["name"]: user for user in node.ctl("user", "list")["users"]}


def node_for(ldap: Any, more: str = "", **changes: Any) -> murder.Node:
    return murder.Node(settings=ldap.preset(**changes) + DOMAINS + more,
                       login=LOGIN)


def share(node: murder.Node, *identifiers: str) -> None:
    """Adds the user boss, who gives them the rights lr, and the proxy web."""
    node.user("boss")
    node.user("web")
    node.ctl("user", "set", "web", "--proxy")
    for identifier in identifiers:
        Session(node, "boss").ok(f'SETACL INBOX "{identifier}" lr')


def can_read(node: murder.Node, name: str) -> bool:
    session = Session(node, name, PASSWORD % name.split("*")[-1])
    reply: str = session.command('EXAMINE "Other Users/boss"')
    session.close()
    return reply.startswith("OK")


@case
def every_kind_of_login_follows_the_groups(ldap: Any) -> None:
    ann = ldap.person("ann", "a.smith@example.org")
    staff = ldap.group("staff", ann, ldap.person("ben", "b@example.org"))
    with node_for(ldap, filter="(mail=%u)") as node:
        share(node, "group:staff")
        assert can_read(node, "a.smith@example.org*web")
        assert can_read(node, "ann*web")
        ldap.leave(staff, ann)
        assert not can_read(node, "ann*web")
        ldap.join(staff, ann)
        assert can_read(node, "ann*web")
        node.ctl("user", "passwd", "ann", stdin=PASSWORD % "ann")
        assert can_read(node, "ann")
        ldap.leave(staff, ann)
        assert not can_read(node, "ann")
        assert can_read(node, "b@example.org*web")
        ldap.remove("ben")
        assert login(node, "ben*web", PASSWORD % "web") == "NO [CONTACTADMIN]"
        node.ctl("user", "set", "web", "--admin")
        assert not can_read(node, "ben*web")
        ldap.kill()
        assert login(node, "ben*web", PASSWORD % "web") == LATER
        assert login(node, "boss*web", PASSWORD % "web") == "OK"


@case
def nested_groups_give_rights_and_get_mail(ldap: Any) -> None:
    ann, ben = ldap.person("ann"), ldap.person("ben")
    temps = ldap.group("temps", ben)
    team = ldap.group("team", ann, temps)
    sales = ldap.group("sales", team, ann, mail="sales@example.org")
    ldap.join(team, sales)  # a cycle
    ldap.group("outside", temps)
    ldap.group("empty", mail="empty@example.org")
    with node_for(ldap) as node:
        report = node.ctl("user", "test", "ben")
        assert {"temps", "sales"} < set(report["login"]["groups"]), report
        report = node.ctl("user", "test", "sales@example.org")
        assert report["login"]["result"] == "unknown"
        assert sorted(report["mail"]["users"]) == ["ann", "ben"]
        assert "is the user ann" in node.ctl_text("user", "test", "ann")
        assert node.run_ctl("user", "test", "nobody").returncode == 1
        assert users(node) == {}
        assert deliver(node, 1, "sales+x@example.org", "empty@example.org",
                       "team@example.org") == [250, 550, 550]
        assert counts(node, *users(node)) == [1, 1]
        share(node, "group:sales", "-group:outside")
        assert can_read(node, "ann") and not can_read(node, "ben")


@case
def a_denial_counts_among_very_many_groups(ldap: Any) -> None:
    ann = ldap.person("ann")
    ldap.groups([f"g{number}" for number in range(600)], ann)
    temps = ldap.group("temps", ann)
    with node_for(ldap) as node:
        share(node, "anyone", "-group:temps")
        assert not can_read(node, "ann")
        assert len(node.ctl("user", "show", "ann")["acl_groups"]) > 600
        ldap.leave(temps, ann)
        assert can_read(node, "ann*web")
        node.verify()


@case
def an_address_stays_with_its_entries(ldap: Any) -> None:
    ldap.person("john", "smith@example.org", "info@example.org")
    ldap.person("brown", "john@example.net", "john@example.org",
                "info@example.org", "boss@example.net")
    with node_for(ldap) as node:
        node.user("boss")
        for number in 1, 3:  # before and after john has an account
            assert deliver(node, number, "boss@example.org",
                           "john@example.net") == [250, 250]
            assert deliver(node, number + 1, "John+x@example.org") == [250]
            assert counts(node, "john", "brown") == [0, number + 1]
        assert deliver(node, 5, "info@example.org") == [250]
        assert deliver(node, 6, "boss@example.net") == [250]
        assert counts(node, "john", "brown", "boss") == [1, 6, 2]
        ldap.kill()
        assert deliver(node, 7, "john@example.org", "john@example.net",
                       "boss@example.org", "boss") == [451, 451, 451, 250]
