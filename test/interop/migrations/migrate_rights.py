#!/usr/bin/env python3
"""Rights, public folders and \\Seen flags in a migration from Dovecot."""

import contextlib
import random
import smtplib
import sys

import dovecot_server
from interop import murder
from murder import message, ok

from polling import until

test = murder.Tests()
ANN, BOB, CAT, DAN = ("ann@example.org", "bob@example.org", "cat@example.org",
                      "dan@example.net")
GROUPS = {ANN: [], BOB: ["one"], CAT: ["one", "two"], DAN: []}
ANNS = f"Other Users/{ANN}/"
COMMON = "namespace.shared_by_domain = false;"
SHORT_OWNERS = """
mail_location = sdbox:~/dbox
mail_shared_explicit_inbox = yes
namespace others {
  prefix = "Other Users/%%n/"
  location = sdbox:%%h/dbox
}
"""
PRIVATE_SEEN = """
namespace public {
  location = maildir:/mnt/mail/public:INDEXPVT=~/public
}
namespace others {
  location = maildir:%%h/Maildir:INDEXPVT=~/others/%%u
}
"""


@contextlib.contextmanager
def site(dovecot="", settings="", guesses_owners=False):
    with dovecot_server.Dovecot(dovecot) as old, murder.Node(
            settings='namespace.shared = "Shared";' + settings) as node:
        for user, groups in GROUPS.items():
            old.users[user] = (f"{user}:{{PLAIN}}{murder.PASSWORD % user}::::::"
                               f"userdb_acl_groups={','.join(groups)}\n")
        old.user()
        (old.folder / "mail/public/dovecot-acl").write_text(
            "authenticated lrwstipekxa\n")
        old.register(node, "old", "--default")
        for user, groups in GROUPS.items():
            node.ctl("user", "set", user, "--backend", "old")
            node.ctl("user", "passwd", user, stdin=murder.PASSWORD % user)
            for group in groups:
                node.ctl("acl-group", "add", group, user)
        yield old, node
        assert "Panic" not in old.log()
        assert guesses_owners or "not-found/ann" not in old.log()


def write_acl(old, folder, *lines):
    path = old.folder / f"mail/{ANN}/Maildir/.{folder}/dovecot-acl"
    path.write_text("".join(line + "\n" for line in lines))


def rights(client, name):
    status, words = client.myrights(f'"{name}"')
    letters = words[0].decode().split()[-1] if status == "OK" else ""
    return set(letters) - set('cdn"')


def unseen(client, name):
    ok(client.select(f'"{name}"', readonly=True))
    return ok(client.search(None, "UNSEEN"))[0]


def mark_read(client, name, number):
    ok(client.select(f'"{name}"'))
    ok(client.store(str(number), "+FLAGS", "\\Seen"))


def fill(old, name):
    ann = old.imap(ANN)
    ok(ann.create(name))
    for number in (1, 2, 3):
        ok(ann.append(name, None, None, message(number)))
    return ann


def findings(node, *words, status=0):
    found, answer = node.try_ctl("migrate", *words)
    assert found == status, answer
    return [one for tree in answer["migrations"] for one in tree["findings"]]


def random_acl(rng):
    names = ["anyone", "authenticated", "group=one", "group=two",
             "group-override=two", f"user={BOB}", f"user={CAT}", f"user={DAN}"]
    return [f"{name} {'' if name[0] == '-' else 'l'}"
            + "".join(rng.sample("rswite", rng.randint(1, 4)))
            for name in rng.sample(names * 2 + ["-" + one for one in names], 4)]


@test
def no_random_acl_gets_wider_and_each_loss_is_reported():
    rng = random.Random(1)
    acls = {f"f{number}": random_acl(rng) for number in range(150)}
    with site() as (old, node):
        ann = old.imap(ANN)
        for name, acl in acls.items():
            ok(ann.create(name))
            write_acl(old, name, *acl)
        found = findings(node, "user", "--all", "--jobs", "1")
        # The translation alone protects users who are not compared.
        assert not [one for one in found if "a negative entry" in one["text"]]
        losses = {(one["user"], one["folder"].split(".")[-1])
                  for one in found if one["kind"] == "narrower-rights"}
        for user in (BOB, CAT, DAN):
            clients = old.imap(user), node.imap(user)
            for name, acl in acls.items():
                before, after = (rights(one, ANNS + name) for one in clients)
                assert after <= before, (user, acl, before, after)
                assert (after < before) == ((user, name) in losses), (
                    user, acl, before, after)
                assert after == before or GROUPS[user], (user, acl)


@test
def a_global_acl_keeps_its_effect():
    with site("plugin {\n acl = vfile:/mnt/global\n}") as (old, node):
        (old.folder / "global").write_text("")
        ann = old.imap(ANN)
        for name in ("Audit", "Spam", "Team", "Kept"):
            ok(ann.create(name))
        ok(ann.setacl("Team", BOB, "lrwte"))
        (old.folder / "global").write_text(
            f"*Audit user={CAT} lr\n"
            "Spam authenticated lrwstipekxa\n"  # only the owner has this name
            f"Other*/Team user={BOB} lr\n"      # and only others have this one
            "Kept owner lrs\n")
        error, = (one for one in findings(node, "user", ANN, status=1)
                  if one["loss"])
        assert f"{ANN} gains the rights kxa " in error["text"], error
        findings(node, "user", "--all", "--accept-wider-rights")
        assert rights(node.imap(ANN), "Kept") == set("lrskxa")
        assert rights(node.imap(CAT), ANNS + "Audit") == set("lr")
        assert rights(node.imap(BOB), ANNS + "Team") == set("lr")
        assert not rights(node.imap(BOB), ANNS + "Spam")


@test
def public_folders_stay_common_to_all_domains():
    with site(PRIVATE_SEEN, COMMON) as (old, node):
        ok(fill(old, "Shared/News").setacl("Shared/News", "anyone", "lrp"))
        for number, user in enumerate((BOB, DAN), 1):
            mark_read(old.imap(user), "Shared/News", number)
            ok(old.imap(user).subscribe("Shared/News"))
        assert "migrate shared News" in str(findings(node, "user", "--all"))
        warning, = findings(node, "shared", "News", "--user", ANN)
        assert warning["kind"] == "unchecked", warning
        assert unseen(node.imap(BOB), "Shared/News") == b"2 3"
        assert unseen(node.imap(DAN), "Shared/News") == b"1 3"
        assert b"Shared/News" in b" ".join(ok(node.imap(DAN).list()))
        assert not findings(node, "verify", "--all")
        with smtplib.LMTP("127.0.0.1", node.lmtp_port) as lmtp:
            lmtp.ehlo()
            lmtp.mail("stranger@example.com")
            assert lmtp.rcpt("+News@example.org")[0] == 550


@test
def a_public_folder_does_not_vanish_for_another_domain():
    with site(PRIVATE_SEEN) as (old, node):
        mark_read(fill(old, "Shared/News"), "Shared/News", 3)
        findings(node, "user", "--all")
        error, _ = findings(node, "shared", "News", "--user", ANN, status=1)
        assert error["user"] == DAN and "shared_by_domain" in error["cure"]
        findings(node, "shared", "News@example.org", "--user", ANN,
                 "--accept-loss")
        assert unseen(node.imap(ANN), "Shared/News") == b"1 2"


@test
def a_group_member_keeps_seen_flags_in_a_folder_that_is_not_listed():
    with site(PRIVATE_SEEN) as (old, node):
        fill(old, "Team")
        write_acl(old, "Team", "group=one lrs")
        mark_read(old.imap(BOB), ANNS + "Team", 2)
        assert "does not list it" in str(findings(node, "user", "--all"))
        assert unseen(node.imap(BOB), ANNS + "Team") == b"1 3"


@test
def a_subscription_follows_a_name_that_begins_with_the_domain():
    prefix = 'namespace others {\n prefix = "Other Users/%%d/%%n/"\n}'
    with site(prefix) as (old, node):
        ok(fill(old, "Team").setacl("Team", DAN, "lrs"))
        ok(old.imap(DAN).subscribe('"Other Users/example.org/ann/Team"'))
        assert "new names" in str(findings(node, "user", "--all"))
        assert f"{ANNS}Team".encode() in ok(node.imap(DAN).lsub())[0]


@test
def a_common_seen_flag_is_reported_or_kept():
    with site(settings=COMMON) as (old, node):
        ok(fill(old, "Team").setacl("Team", BOB, "lrs"))
        fill(old, "Shared/News")
        names = {"Team": ANNS + "Team", "Shared/News": "Shared/News"}
        for name in names.values():
            mark_read(old.imap(BOB), name, 1)
        assert "--shared-seen" in str(findings(node, "user", ANN, "--dry-run"))
        findings(node, "user", "--all", "--shared-seen")
        findings(node, "shared", "News", "--user", ANN, "--shared-seen")

        def bob_reads_for_ann():
            for name in names.values():
                mark_read(node.imap(BOB), name, 2)
            return all(unseen(node.imap(ANN), name) == b"3" for name in names)

        # The mail group learns of the annotation just after the switch.
        until(bob_reads_for_ann, "common flags", 120)


@test
def without_a_proxy_user_the_readers_stop_the_switch():
    with dovecot_server.Dovecot() as old, murder.Node() as node:
        old.user(ANN, BOB)
        old.register(node, "old", "--default", proxy=False)
        node.ctl("user", "set", BOB, "--backend", "old")
        ok(fill(old, "Team").setacl("Team", BOB, "lrs"))
        path = old.folder / "passwords"
        path.write_text(f"user,password\n{ANN},{murder.PASSWORD % ANN}\n")
        found = findings(node, "user", ANN, "--passwords", str(path), status=1)
        assert [one["user"] for one in found
                if one["kind"] == "wider-rights"] == [BOB], found


@test
def an_acl_that_had_no_effect_without_a_namespace_stops_the_switch():
    with site("namespace others {\n disabled = yes\n}") as (old, node):
        ok(fill(old, "Team").setacl("Team", BOB, "lr"))
        assert [(one["kind"], one["user"])
                for one in findings(node, "user", ANN, status=1)
                if one["loss"]] == [("wider-rights", BOB)]


@test
def a_folder_that_only_another_reader_sees_stops_the_switch():
    with site(settings=COMMON) as (old, node):
        fill(old, "Shared/News")
        fill(old, "Shared/News/Board")
        (old.folder / "mail/public/.News.Board/dovecot-acl").write_text(
            f"authenticated\nuser={BOB} lr\n")
        findings(node, "user", "--all")
        found = findings(node, "shared", "News", "--user", ANN, status=1)
        assert [(one["kind"], one["folder"], one["user"]) for one in found
                if one["loss"]] == [("mail-left", "News.Board", BOB)], found


@test
def a_listed_name_that_dovecot_cannot_open_is_reported():
    with site(SHORT_OWNERS) as (old, node):
        dan = old.imap(DAN)
        ok(dan.setacl("INBOX", "anyone", "lr"))
        assert '"Other Users/dan/INBOX" disappears' in str(
            findings(node, "user", BOB))
        assert "signal 11" not in old.log()


@test
def an_inbox_that_is_listed_without_the_right_is_reported():
    with site() as (old, node):
        ok(fill(old, "Team").setacl("Team", BOB, "lr"))
        ok(old.imap(ANN).setacl("INBOX", BOB, "rs"))
        assert f'"{ANNS[:-1]}" disappears' in str(findings(node, "user", ANN))


@test
def a_write_only_folder_that_cannot_be_checked_stops_the_switch():
    with site(guesses_owners=True) as (old, node):
        ok(fill(old, "Drop").setacl("Drop", BOB, "ip"))
        assert [(one["kind"], one["user"])
                for one in findings(node, "user", ANN, status=1)
                if one["loss"]] == [("unchecked", BOB)]
        findings(node, "user", ANN, "--accept-unchecked")


@test
def a_folder_that_is_hidden_from_its_owner_stops_the_switch():
    with site() as (old, node):
        for name, letters in (("Team", "rs"), ("Shut", "")):
            ok(fill(old, name).subscribe(name))
            write_acl(old, name, "owner " + letters)
        for name in ("Top", "Top/Level/Sub", "Plain/Sub", "Gone"):
            ann = fill(old, name)
        write_acl(old, "Top", "owner")
        ok(ann.subscribe("Gone"))
        ok(ann.delete("Gone"))
        assert [(one["kind"], one["folder"])
                for one in findings(node, "user", ANN, status=1)
                if one["loss"]] == [
                    ("mail-left", "example.org!user.ann." + name)
                    for name in ("Shut", "Team", "Top")]
        findings(node, "user", ANN, "--exclude", "Shut", "--exclude", "Team",
                 "--exclude", "Top")


@test
def a_hidden_folder_without_a_trace_is_reported_as_unchecked():
    with site() as (old, node):
        fill(old, "Team")
        write_acl(old, "Team", "owner")
        warning, = findings(node, "user", ANN)
        assert warning["kind"] == "unchecked", warning
        assert "doveadm mailbox list" in warning["cure"], warning
        assert "an ACL hides" in str(
            node.ctl("import-config", str(old.folder / "conf"))["steps"])


@test
def each_command_warns_once_of_hidden_folders():
    with site() as (old, node):
        fill(old, "Team")
        write_acl(old, "Team", "owner")
        for words in (("migrate", "user", "--all"),
                      ("migrate", "verify", "--all"),
                      ("backend", "remove", "old")):
            done = node.run_ctl(*words)
            assert done.returncode == 0, done
            assert done.stderr.count("an ACL hides a folder") == 1, done
            assert "doveadm mailbox list" in done.stderr, done


@test
def an_empty_public_directory_is_reported():
    with site("namespace public {\n location = sdbox:/mnt/mail/public\n}"
              "\nplugin {\n acl =\n}\nprotocol imap {\n mail_plugins =\n}"
              ) as (old, node):
        ok(old.imap(ANN).create("Shared/Empty/"))
        fill(old, "Shared/Lists/One")
        empty, parents = (one["text"] for one in findings(node, "user", ANN)
                          if one["kind"] == "left-out")
        assert empty.startswith('"Shared/Empty" is left out'), empty
        assert parents.endswith(': "Shared", "Shared/Lists"'), parents


def with_namespaces(lines):
    return site("".join(f"namespace {name} {{\n{lines}\n}}\n"
                        for name in ("others", "public")), COMMON)


@test
def hidden_namespaces_stop_the_switch():
    for listed, kind in (("children", "wider-rights"), ("no", "mail-left")):
        with with_namespaces(f"hidden = yes\nlist = {listed}") as (old, node):
            fill(old, "Shared/News")
            ok(fill(old, "Team").setacl("Team", BOB, "lrswipkxtea"))
            ok(old.imap(BOB).create("Own/Sub/Folder"))
            assert [(one["kind"], one["text"].split('"')[1])
                    for one in findings(node, "user", BOB, status=1)
                    if one["loss"] and "hidden = no" in one["cure"]] == [
                        (kind, "Other Users/"), (kind, "Shared/")]
            if listed != "no":
                findings(node, "user", BOB, "--exclude", "Shared",
                         "--exclude", "Other Users")
            assert 'hidden = no for Dovecot\'s namespace "Shared/"' in " ".join(
                node.ctl("import-config", str(old.folder / "conf"))["steps"])


@test
def subscriptions_in_unlisted_namespaces_are_kept():
    with with_namespaces("list = no") as (old, node):
        ok(fill(old, "Shared/News").subscribe("Shared/News"))
        assert "migrate shared News" in str(findings(node, "user", "--all"))
        findings(node, "shared", "News", "--user", ANN)
        assert b"Shared/News" in ok(node.imap(ANN).lsub())[0]


if reason := dovecot_server.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
test.run()
