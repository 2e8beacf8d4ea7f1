#!/usr/bin/env python3
"""A Cyrus murder with TLS and virtual domains, behind Murder and migrating."""

from cyrus_domains_site import Site
from cyrus_front import masters, stock
from interop import murder
from polling import until

test = murder.Tests()
site = Site(settings="""default_domain = "murder.test";
                limits = { uploads_per_user = 1; upload_timeout = "5s"; };""",
            login='plain_without_tls = true; delay = "10ms"; learn = true;')

FOLDERS = ("Entw&APw-rfe", "v1.2", "INBOX/sub", "a@b")


def migrate(*words):
    answer = site.node.ctl("migrate", *words)
    assert {one["outcome"] for one in answer["migrations"]} == {"switched"}
    assert "warning" not in str(answer), answer


def refused(why, *words):
    status, answer = site.node.try_ctl("migrate", "shared", *words)
    assert status == 1 and why in str(answer), answer


def deliver(number, recipient):
    with site.node.lmtp() as lmtp:
        answers = lmtp.deliver("sender@example.com", [recipient],
                               murder.message(number))
    assert answers[recipient][0] == 250, answers


@test
def users_of_the_same_name_keep_their_own_mail():
    homes = {"john.doe@example.org": site.first, "jane@example.org": site.first,
             "jane@example.net": site.second, "jane": site.second}
    clients = {}
    for number, (name, home) in enumerate(homes.items()):
        client = clients[name] = site.login(site.user(name, home))
        deliver(number, name if "@" in name else name + "@murder.test")
        for folder in FOLDERS:
            client.ok("CREATE " + folder)
            client.add(folder, number, options="($Label1) ")
            client.ok("SUBSCRIBE " + folder)
    for _ in ("on Cyrus", "here"):
        for number, (name, client) in enumerate(clients.items()):
            assert set(client.listed()) == {"INBOX", *FOLDERS}, name
            assert set(client.listed('LSUB "" *')) == set(FOLDERS), name
            for folder in ("INBOX", *FOLDERS):
                assert client.numbers(folder) == [number], (name, folder)
            assert "SEARCH 1" in client.data("SEARCH KEYWORD $Label1")
        assert site.login("jane@murder.test").numbers("INBOX") == [3]
        site.node.ctl("migrate", "user", *homes)


@test
def shared_folders_of_the_same_name_keep_their_own_mail():
    clients = {}
    for number, domain in enumerate(("", "@example.com", "@example.edu")):
        name = site.user("reader" + domain, site.first)
        clients[name] = site.login(name)
        for folder in ("news", "news/v1.2"):
            site.first.admin("CREATE", folder + domain)
            site.first.admin("SETACL", folder + domain, name, "lrswia")
            clients[name].add('"Shared Folders/%s"' % folder, number)
    for top in ("news", "example.edu!news"):
        refused("another domain", top, "--user", "reader@example.com")
    # Cyrus 3.6 does not show its administrator "news" after "news@example.edu".
    refused("shows only 1 of its 2 folders", "news")
    migrate("shared", "news@example.com")
    migrate("shared", "news", "--user", "reader")
    migrate("shared", "example.edu!news", "--user", "reader@example.edu")
    for number, client in enumerate(clients.values()):
        shared = {name for name in client.listed() if name != "INBOX"}
        assert shared == {"Shared Folders/news", "Shared Folders/news/v1.2"}
        for folder in shared:
            assert client.numbers('"%s"' % folder) == [number]


@test
def a_folder_that_the_reader_cannot_see_is_not_left_behind():
    name = site.user("clerk@example.info", site.second)
    for folder in ("desk@example.info", "desk/secret@example.info"):
        site.second.admin("CREATE", folder)
    site.second.admin("DELETEACL", "desk/secret@example.info", "anyone")
    refused("shows only 1 of its 2 folders", "desk@example.info", "--user",
            name)
    site.second.admin("SETACL", "desk/secret@example.info", name, "lr")
    migrate("shared", "desk@example.info", "--user", name)


@test
def the_quota_of_a_domain_is_reported_until_it_is_set():
    # Cyrus puts only later mailboxes under this root.
    site.user("first@full.test", site.first)
    site.first.admin("SETQUOTA", "@full.test", "(STORAGE 4096)")
    name = site.user("ida@full.test", site.first)
    site.login(name)
    answer = site.node.ctl("migrate", "user", name, "--dry-run")
    assert '"full.test" (4 MiB) is not kept' in str(answer), answer
    site.node.ctl("quota", "domain", "full.test", "4M")
    migrate("user", name)


@test
def anyone_means_the_users_of_an_added_domain():
    owner, friend, stranger = (site.login(site.user(name, site.first))
                               for name in ("kim@one.test", "lee@one.test",
                                            "lee@two.test"))
    owner.ok("SETACL INBOX anyone lr")
    status, answer = site.node.try_ctl("migrate", "user", "kim@one.test",
                                       "--dry-run")
    assert status == 1, answer
    assert "murderctl domain add one.test" in str(answer), answer
    site.node.ctl("domain", "add", "one.test")
    for _ in ("on Cyrus", "here"):
        friend.ok('EXAMINE "Other Users/kim"')
        assert set(stranger.listed()) == {"INBOX"}
        stranger.fails("NONEXISTENT", 'EXAMINE "Other Users/kim@one.test"')
        answer = site.node.ctl("migrate", "user", "kim@one.test")
        assert "domain add" not in str(answer), answer
    site.node.ctl("domain", "remove", "one.test")


@test
def the_limits_on_uploads_apply_to_a_backend():
    name = site.user("uploader", site.first)
    stalled, other = site.login(name), site.login(name)
    other.add("INBOX", 1, 2)
    assert stalled.command("APPEND INBOX {1000}").startswith("+")
    stalled.send("Subject: ")
    assert stalled.last_responses() == [
        "* BYE [UNAVAILABLE] the message did not arrive in time"
    ]
    # A finished upload is not timed, and an ended one leaves its place.
    other.add("INBOX", 3)
    first = site.login(name)
    assert first.command("APPEND INBOX {1000}").startswith("+")
    answer = other.command("APPEND INBOX {1000}")
    if answer.startswith("+"):  # on a slow machine it replaces the first one
        assert first.last_responses()[0].startswith("* BYE")
    else:
        assert answer.startswith("NO [LIMIT]"), answer
    assert site.login(name).numbers("INBOX") == [1, 2, 3]


@test
def only_what_all_backends_can_do_is_offered():
    def offered():
        client = site.login("u1")
        return (set(client.data("CAPABILITY")[0].split()),
                client.data("ENABLE QRESYNC"))

    def restart(setting):
        site.second.__exit__()
        site.second.settings = setting
        site.second.configure(masters.NAME)
        site.second.__enter__()
        site.node.ctl("backend", "set", site.second.name, "--user", "murder",
                      stdin=stock.PASSWORD + "\n")

    site.user("u1", site.first)
    before = offered()
    assert {"QRESYNC", "OBJECTID"} <= before[0], before
    restart("suppress_capabilities: QRESYNC OBJECTID\n")
    until(
        lambda: offered() == (before[0] - {"QRESYNC", "OBJECTID"}, ["ENABLED"]),
        "they are still offered", 90)
    restart("")
    until(lambda: offered() == before, "they do not come back", 90)


@test
def the_backends_can_be_removed_when_all_have_moved():
    client = site.login(site.user("last@example.org", site.first))
    client.add("INBOX", 1)
    status, answer = site.node.try_ctl("backend", "remove", site.first.name)
    assert status == 1 and "MUPDATE lists" in str(answer), answer
    migrate("user", "--all", "--no-password")
    for backend in (site.first, site.second):
        answer = site.node.ctl("backend", "remove", backend.name,
                               "--accept-unchecked")  # learned passwords
        assert "refuses the login" not in str(answer), answer
        assert "not be checked" not in str(answer), answer
        backend.kill()
    assert client.numbers("INBOX") == [1]
    assert "IMAP4rev2" in site.login("last@example.org").data("CAPABILITY")[0]


site.run(test)
