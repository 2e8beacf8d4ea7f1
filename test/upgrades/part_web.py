"""Logins, calendars and moves of a site that an old release has set up."""

import contextlib

import dav_client
import jmap_client
import murder
from accounts.pam import deliver, login
from dav_client import Client, event
from jmap_site import User, same
from ldap_server import Directory
from murder import PASSWORD, ok
from polling import until
from rig import NEW, await_level, from_releases, restart, use

HELD = "NO [CONTACTADMIN]"


@contextlib.contextmanager
def born_at(old, node):
    use(node, old.build)
    with node:
        yield node
        node.verify()


def upgrade(node, old, settings=""):
    node.stop()
    with open(node.config, "a") as config:
        config.write(settings)
    use(node, NEW)
    node.start()
    await_level([node], lambda level: level > old.level)


# ---- LDAP ----

def ldap_node(ldap, name_attribute="sAMAccountName"):
    return murder.Node(settings=ldap.preset(
        preset=None, filter="(sAMAccountName=%u)",
        name_attribute=name_attribute))


def add_person(ldap, name, *addresses):
    entry = ldap.entries[ldap.person(name, *addresses)]
    entry["objectguid"] = [name]
    return entry


def binding(node, user):
    return node.ctl("user", "show", user)["binding"]


@from_releases(lambda level: level == 10)
def ldap_accounts_are_bound_and_those_of_absent_users_reserved(old):
    """The accounts are scanned in the order of their names. An absent user
    could not log in before either, and may be a leaver."""
    with Directory() as ldap, born_at(old, ldap_node(ldap)) as node:
        people = {name: add_person(ldap, name)
                  for name in ("away", "mailed", "plain", "zoe")}
        del people["plain"]["objectguid"]
        assert deliver(node, "mailed") == 250
        for name in "away", "plain", "zoe":
            assert login(node, name) == "OK"
        people["away"]["samaccountname"] = []
        people["mailed"]["samaccountname"] = []
        upgrade(node, old)
        until(lambda: binding(node, "zoe") == "bound")
        node.ctl("source", "reconcile")
        for name, entry in people.items():
            entry["samaccountname"] = [name]
            if name == "mailed":
                assert login(node, name) == HELD, name
                node.ctl("user", "set", name, "--reset-identity")
            assert login(node, name) == "OK", name
        for name in "away", "mailed", "zoe":
            until(lambda name=name: binding(node, name) == "bound")
            people[name]["objectguid"] = ["the next " + name]
            assert login(node, name) == HELD, name


@from_releases(lambda level: level == 10)
def ldap_entries_that_share_an_account_keep_it(old):
    with Directory() as ldap, born_at(old, ldap_node(ldap, "mail")) as node:
        for name in "ann", "bob":
            add_person(ldap, name, "office@example.org")
            assert login(node, name) == "OK"
        kim = add_person(ldap, "kim", "kim@example.org")
        assert login(node, "kim") == "OK"
        upgrade(node, old)
        for name in ("ann", "bob", "kim") * 2:
            assert login(node, name) == "OK", name
        until(lambda: binding(node, "kim@example.org") == "bound")
        assert binding(node, "office@example.org") == "none"
        kim["objectguid"] = ["the next kim"]
        assert login(node, "kim") == HELD


@from_releases(lambda level: level == 10)
def rechecks_end_only_the_logins_of_locked_ldap_users(old):
    with Directory() as ldap, born_at(old, ldap_node(ldap)) as node:
        people = {name: add_person(ldap, name) for name in ("ann", "eve")}
        assert login(node, "ann") == login(node, "eve") == "OK"
        node.user("portal")
        node.ctl("user", "set", "portal", "--proxy")
        upgrade(node, old, 'sources.recheck = "200ms";')
        with node.imap("ann") as ann, contextlib.closing(
                node.imap("eve").sock) as eve:
            people["eve"]["useraccountcontrol"] = ["514"]
            assert b"BYE" in eve.recv(1000)
            ok(ann.noop())
        assert [login(node, name + "*portal", PASSWORD % "portal")
                for name in people] == ["OK", HELD]


# ---- calendars ----

@from_releases(lambda level: level >= 10)
def a_sharee_loses_the_details_of_a_private_event(old):
    with born_at(old, dav_client.listening(murder.Node())) as node:
        node.user("jane")
        node.user("rita")
        jane, rita = Client(node, "jane"), Client(node, "rita")
        home = jane.calendar
        private = event("p", "secret", more=("CLASS:PRIVATE",))
        jane.put(home + "p", private).expect(201)
        jane.share(home, rita="read").expect(200)
        assert (rita.get(home + "p").body == private) == (old.level < 17)
        tokens = [client.sync(home)[1] for client in (jane, rita)]
        upgrade(node, old)
        jane, rita = Client(node, "jane"), Client(node, "rita")
        assert jane.get(home + "p").body == private
        assert jane.sync(home, tokens[0])[0] == {}
        assert b"secret" not in rita.get(home + "p").expect(200).body
        rita.report(home, "D:sync-collection",
                    "<D:sync-token>%s</D:sync-token>" % tokens[1]
                    ).expect(403, "D:valid-sync-token")


# ---- moves ----

@from_releases(lambda level: level == 20)
def the_guard_of_a_move_does_not_start(old):
    with born_at(old, murder.Node()) as node:
        node.user("jane")
        upgrade(node, old, 'migrate.old_server = "dovecot-2.3";')
        assert login(node, "jane") == "OK"
        assert "old_server" not in str(node.status()["troubles"])


@from_releases(lambda level: level == 10)
def jmap_serves_a_user_whose_move_was_interrupted(old):
    with born_at(old, murder.Node(settings="mail_groups = 2;")) as node:
        node.user("john")
        with node.imap("john") as imap:
            for number in range(50):
                ok(imap.append("INBOX", None, None,
                               murder.noise(number, 100_000)))
        group = node.ctl("user", "show", "john")["group"]
        node.ctl("user", "move", "john", str(3 - group), "--no-wait")
        restart(jmap_client.enable(node), NEW, murder.Node.kill)
        await_level([node], lambda level: level > old.level)
        with User(node, "john", is_new=False) as john:
            same(len(john.query()), 50)
            until(lambda: node.status()["user_moves"] == [], node.diagnosis)
            same(len(john.query()), 50)
        assert node.ctl("user", "show", "john")["group"] == 3 - group
