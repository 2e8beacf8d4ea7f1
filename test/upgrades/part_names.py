"""Names that an old release kept apart, and that this one takes for one."""

from urllib.parse import quote

import backup_site
import murder
from accounts.domain_forms import ASCII, UNICODE, client, refusal
from api_client import Api, new_token, with_api
from polling import until
from rig import NEW, await_level, from_the_last_release, restart, use
from source_site import accounts, deliver

FORMS = (UNICODE, ASCII)


def assert_apart(node):
    """Each address gets its own mail, and no rights reach the other form."""
    for ours, theirs in FORMS, FORMS[::-1]:
        with client(node, "jo@" + ours) as imap:
            before = imap.count()
            for address in "jo@" + ours, "jo@" + theirs, "team@" + ours:
                assert deliver(node, address) == 250
            assert imap.count() == before + 2
            imap.no(f'EXAMINE "Other Users/jo@{theirs}"')
        with client(node, "boss@" + ours) as imap:
            imap.ok(f'EXAMINE "Other Users/jo@{ours}"')
            imap.no(f'SETACL "Other Users/jo@{theirs}" "boss@{ours}" lr')
    report = node.run_ctl("verify").stdout
    assert report.count("by the form of the domain") == 2, report
    assert report.count("two forms of one") == 1, report


@from_the_last_release
def twins_by_the_form_of_a_domain_stay_apart(old):
    node = with_api(murder.Node(settings="mail_groups = 1;"))
    use(node, old.build)
    with backup_site.directory() as folder, node:
        path = str(folder)
        node.ctl("domain", "add", UNICODE)
        for domain in FORMS:
            for local in "jo", "boss":
                node.user(f"{local}@{domain}")
            node.ctl("alias", "add", "team@" + domain, "jo@" + domain)
            node.ctl("mailbox", "acl", domain + "!user.jo", "anyone", "lr")
        node.user("eve")
        for domain, rights in (UNICODE, "lr"), (ASCII, "lrw"):
            node.ctl("mailbox", "acl", "user.eve", "jo@" + domain, rights)
        node.user("only@" + ASCII)
        node.user("info@" + ASCII)
        node.ctl("alias", "add", "info@" + UNICODE, "boss@" + UNICODE)
        node.ctl("domain", "grant", UNICODE, "boss@" + UNICODE)
        api = Api(node, new_token(node, "shop", "--domain", UNICODE))
        restart(node, NEW)
        await_level([node], lambda level: level > old.level)

        assert_apart(node)
        assert deliver(node, "info@" + UNICODE) == 250
        assert node.ctl("user", "show", "info@" + ASCII)["messages"] == 0
        assert len(api.items("/users")) == 2
        for name in "jo@" + ASCII, "only@" + UNICODE:
            assert api.send("GET", "/users/" + quote(name))[0] == 403
        assert api.send("GET", "/aliases/" + quote("team@" + ASCII))[0] == 403
        assert "exists" in refusal(node, "user", "add", "only@" + UNICODE)
        node.ctl("acl-group", "add", "all@" + ASCII, "jo@" + ASCII)
        assert "exists" in refusal(node, "acl-group", "add", "all@" + UNICODE,
                                   "jo@" + UNICODE)

        node.ctl("api-token", "revoke", "shop")
        node.ctl("backup", path)
        with murder.Node(settings="mail_groups = 1;") as restored:
            restored.ctl("restore", path)
            assert accounts(restored) == accounts(node)
            assert_apart(restored)

        node.ctl("user", "remove", "jo@" + ASCII)
        acl = until(lambda: node.ctl("mailbox", "acl", "user.eve")["acl"],
                    accept=lambda acl: "jo@" + ASCII not in acl)
        assert acl["jo@" + UNICODE] == "lr", acl
        node.ctl("restore", path, "--user", "jo@" + ASCII, "--with-credentials")
        assert_apart(node)
