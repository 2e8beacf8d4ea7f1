#!/usr/bin/env python3
"""The REST API: every route with every kind of token, paging, bad input.

api_admin.py has logins, and the routes that need --allow.
"""

import contextlib
import json
import re
from urllib.parse import quote

import cluster
import murder
from api_client import Api, new_token, with_api
from dav_client import run_all
from perimeter import await_event, connect
from polling import until
from sieve_site import Relay

test = murder.Tests()

KIM = "kim@a.test"
LEE = "lee@a.test"
BOB = "bob@b.test"
VARIABLES = {"user": KIM, "member": KIM, "owner": KIM,
             "alias": "info@a.test",
             "group": "staff@a.test", "domain": "a.test", "label": "my phone",
             "script": "a/b é", "place": "before", "folder": "news",
             "outside": "guest@example.net", "shared": "desk"}

# Each operation, with its body and other variables. They succeed in this order.
SAMPLES = [
    ("getStatus",),
    ("createUser", {"name": "old@a.test", "password": "first-secret"}),
    ("renameUser", {"to": KIM}, {"user": "old@a.test"}),
    ("setPassword", {"password": "second-secret"}),
    ("updateUser", {"limit_bytes": 12345, "enabled": True}),
    ("getUser",),
    ("listUsers",),
    ("createAppPassword", {"label": "my phone"}),
    ("listAppPasswords",),
    ("deleteAppPassword",),
    ("setVacation", {"text": "Away.", "last_day": "2099-01-31"}),
    ("getVacation",),
    ("endVacation",),
    ("listSessions",),
    ("listUserSessions",),
    ("closeUserSessions",),
    ("lockUser",),
    ("unlockUser", {"revoke": ["shares"]}),
    ("flushUserQueue",),
    ("putScript", {"text": "keep;"}),
    ("activateScript", {"name": VARIABLES["script"]}),
    ("listScripts",),
    ("getScript",),
    ("getActiveScript",),
    ("deactivateScript",),
    ("deleteScript",),
    ("attachScript", {"text": "keep;"}),
    ("getAttachedScript",),
    ("detachScript",),
    ("listQuotas",),
    ("updateDefaultQuota", {"limit_messages": "none"}),
    ("getDefaultQuota",),
    ("updateDomainQuota", {"limit_bytes": 10 ** 9}),
    ("getDomainQuota",),
    ("updateSharedQuota", {"limit_messages": 5}),
    ("getSharedQuota",),
    ("addAlias", {"name": "info@a.test", "users": [KIM, LEE],
                  "outside": ["guest@example.net"], "folder": "desk"}),
    ("updateAlias", {"list": True, "from": "anyone"}),
    ("deleteAliasAddress",),
    ("deleteAliasFolder",),
    ("addSender", None, {"member": LEE}),
    ("deleteSender", None, {"member": LEE}),
    ("listAliases",),
    ("getAlias",),
    ("deleteAliasMember",),
    ("deleteAlias",),
    ("addGroup", {"name": "staff@a.test", "users": [KIM, LEE]}),
    ("listGroups",),
    ("getGroup",),
    ("deleteGroupMember",),
    ("deleteGroup",),
    ("subscribeFolder", {"mailbox": "a.test!user.kim", "users": [KIM]}),
    ("listSharedFolders",),
    ("unsubscribeFolder", {"mailbox": "a.test!user.kim", "users": [KIM]}),
    ("addDomain", {"name": "c.test"}),
    ("renameDomain", {"to": "d.test"}, {"domain": "c.test"}),
    ("addDomainAdministrator",),
    ("listDomains",),
    ("checkDomain",),
    ("getDomainDns",),
    ("rotateDkimKey", {"switch": False}),
    ("deleteDomainAdministrator",),
    ("deleteDomain", None, {"domain": "c.test"}),
    ("deleteUser",),
]
CLUSTER_ONLY = {"getStatus", "updateDefaultQuota", "getDefaultQuota",
                "updateDomainQuota", "updateSharedQuota", "getSharedQuota",
                "addDomain", "deleteDomain", "addDomainAdministrator",
                "deleteDomainAdministrator", "renameDomain"}
WITH_DRY_RUN = {"deleteUser", "deleteAppPassword", "setVacation", "putScript",
                "deleteScript", "attachScript", "detachScript", "deleteAlias",
                "deleteGroup", "deleteDomain", "renameDomain", "unlockUser"}


def requests():
    paths = Api(NODE, None).ok("GET", "/openapi.json")["paths"]
    routes = {operation["operationId"]: (method.upper(), path)
              for path in paths for method, operation in paths[path].items()
              if "x-allow" not in operation and not path.startswith("/login")}
    assert sorted(routes) == sorted(sample[0] for sample in SAMPLES)

    def request(name, body=None, variables=None):
        method, path = routes[name]
        values = {key: quote(value, safe="")
                  for key, value in (VARIABLES | (variables or {})).items()}
        return name, (method, path.format(**values), body)

    return [request(*sample) for sample in SAMPLES]


def add_user(name):
    ROOT.ok("POST", "/users", {"name": name,
                               "password": murder.PASSWORD % name})


def names(api, path, **query):
    return [item["name"] for item in api.items(path, **query)]


@test
def every_route_checks_its_token():
    reader = Api(NODE, new_token(SITE[0], "reader", "--read-only"))
    with SITE[0].imap(LEE, tls=True):
        for name, request in requests():
            method, path, _ = request
            for wrong in (None, "x", ROOT.token[:-1] + "x",
                          reader.token.replace("reader", "root")):
                assert Api(NODE, wrong).send(*request)[0] == 401, name
            assert reader.send(*request)[0] == (
                200 if method == "GET" else 403), name
            status, result = B.send(*request)
            if name.startswith("list") and "a.test" not in path:
                assert status == 200 and "a.test" not in str(result), result
            else:
                assert status == 403, (name, result)
            if name in WITH_DRY_RUN:
                before = NODE.log_text().count("event=admin")
                preview = ROOT.ok(method, path + "?dry_run=true", request[2])
                assert preview["dry_run"] and preview["actions"], preview
                assert NODE.log_text().count("event=admin") == before
                assert ROOT.send(method, path + "?dry_run=1",
                                 request[2])[0] == 400
            elif method != "GET":
                assert ROOT.send(method, path + "?dry_run=true",
                                 request[2])[0] == 400, name
            ROOT.ok(*request)
    ROOT.ok("DELETE", "/domains/d.test")
    ROOT.ok("DELETE", "/aliases/@c.test")
    await_event(NODE, r"event=admin .*proto=api ip=127\.0\.0\.1 .*"
                "caller=api:root command=user.remove result=ok name=kim@a.test")
    await_event(NODE, "event=refused .*reason=api_denied caller=api:b ")
    log = NODE.log_text() + SITE[0].log_text()
    log += SITE[0].ctl_text("log", "dump")
    assert not re.search("event=admin .*caller=api:(b|reader) ", log)
    assert not re.search("(first|second)-secret|" + ROOT.token[-64:], log)


@test
def a_domain_manages_itself():
    for name, request in requests():
        if name in CLUSTER_ONLY:
            assert A.send(*request)[0] == 403, name
        else:
            assert "b.test" not in str(A.ok(*request)), name


@test
def changes_take_effect():
    path = "/users/ann@a.test"
    add_user("ann@a.test")
    A.ok("PATCH", path, {"limit_bytes": 12345.0, "limit_messages": 7})
    A.ok("PATCH", path, {"limit_messages": "none", "login": False})
    user = A.ok("GET", "/users/ANN@A.test")
    assert (user["limit_bytes"], user["limit_messages"], user["no_login"],
            user["enabled"]) == (12345, None, True, True), user
    ROOT.ok("PATCH", "/quotas/domains/a.test", {"limit_messages": 99})
    assert A.ok("GET", "/quotas/domains/a.test")["limit_messages"] == 99
    await_event(NODE, "command=quota.domain result=ok .*quota-messages=99")
    A.ok("PATCH", path, {"enabled": False})
    assert not SITE[0].ctl("user", "show", "ann@a.test")["enabled"]
    A.ok("PATCH", path, {"enabled": True, "login": True})
    A.ok("PUT", path + "/password", {"password": "changed"})
    imap = SITE[1].imap(tls=True)
    imap.login("ann@a.test", "changed")
    assert A.ok("POST", path + "/kick") == {"count": 1}
    imap.shutdown()
    profile = {"full_name": "Ann É", "protocols": ["imap", "smtp"]}
    A.ok("PATCH", path, profile)
    assert profile.items() <= A.ok("GET", path).items()
    made = A.ok("POST", path + "/app-passwords",
                {"label": "phone", "protocols": ["imap"]})
    with SITE[1].imap(tls=True) as imap:
        imap.login("ann@a.test", made["password"])
    assert made["password"] not in NODE.log_text()
    text = "# é\r\n" * 20000 + "keep;"
    A.ok("PUT", path + "/scripts/big", {"text": text, "activate": True})
    assert A.ok("GET", path + "/active-script")["text"] == text
    A.ok("DELETE", path)


@test
def a_domain_gains_nothing_outside():
    for name in (BOB, "ghost@b.test", "bob", "bob@sub.a.test", "bob@xa.test",
                 "bob@a.test@b.test", "bob@a.test.", "a.test", "@b.test"):
        for path, body in (
                ("/users", {"name": name, "password": "x"}),
                (f"/users/{LEE}/rename", {"to": name}),
                ("/aliases", {"name": name, "users": [LEE]}),
                ("/aliases", {"name": "x@a.test", "users": [LEE, name]}),
                ("/groups", {"name": name, "users": [LEE]}),
                ("/groups", {"name": "x@a.test", "users": [name]})):
            assert A.send("POST", path, body)[0] == 403, (path, body)
    assert A.send("GET", "/users?domain=b.test")[0] == 403
    assert A.send("PUT", f"/users/{LEE}/password", {"external": True})[0] == 403
    for key in ("admin", "proxy", "backend", "name"):
        assert ROOT.send("PATCH", f"/users/{LEE}", {key: "yes"})[0] == 400

    boss = "boss@a.test"
    for words in (["user", "set", boss, "--admin"],
                  ["user", "set", boss, "--proxy"], ["mupdate", "allow", boss],
                  ["domain", "grant", "b.test", boss]):
        add_user(boss)
        SITE[0].ctl(*words)
        for spelling in (boss, "BOSS@A.TEST", "bo\u00adss@a.test"):
            assert A.send("PUT", f"/users/{quote(spelling)}/password",
                          {"password": "x"})[0] == 403, (words, spelling)
        assert A.send("POST", f"/users/{boss}/app-passwords",
                      {"label": "x"})[0] == 403
        assert A.ok("GET", "/users/" + boss)["admin_of"] == []
        ROOT.ok("DELETE", "/users/" + boss)


@test
def a_domain_sees_nothing_outside():
    for path in ("/aliases", "/groups"):
        for name in ("both@a.test", "both@b.test", "both"):
            ROOT.ok("POST", path, {"name": name, "users": [LEE, BOB]})
        for after in ("", "a", "a@a.test", "a@z.test"):
            [item] = B.items(path, after=after)
            assert item == {"name": "both@b.test", "users": [BOB],
                            "outside_count": 1} | ({
                                "aliases": [], "groups": [], "outside": [],
                                "folders": [], "list": False, "posters": [],
                            } if path == "/aliases" else {})
        preview = B.ok("DELETE", path + "/both@b.test?dry_run=true")
        assert [one["name"] for one in preview["objects"]] == [BOB]
        assert preview["outside_counts"] == {"a member": 1}
    ROOT.ok("POST", "/aliases",
            {"name": "both@b.test", "users": ["both@a.test"]})
    assert ROOT.ok("GET", "/aliases/both@b.test")["aliases"] == ["both@a.test"]
    assert B.ok("GET", "/aliases/both@b.test")["aliases"] == []
    assert A.ok("DELETE", "/aliases/both@a.test") == {}  # without a warning
    user = B.ok("GET", "/users/" + BOB)
    assert user["aliases"] == user["acl_groups"] == ["both@b.test"]
    assert "group" not in user


@test
def lists_come_in_pages():
    users = sorted("u+%d@%s.test" % (n, "ab"[n % 50 == 0]) for n in range(520))
    NODE.ctl("user", "import", "--format", "passwd-file", "-", stdin="".join(
        name + ":{PLAIN-MD5}" + "0" * 32 + "\n" for name in users))
    users = [BOB, LEE, *users]
    of_b = [name for name in users if name.endswith("@b.test")]
    for path in ("/users", "/quotas"):
        assert names(ROOT, path) == names(ROOT, path, limit=500) == users
        assert names(B, path, limit=4) == of_b
        assert names(ROOT, path, domain="B.test") == of_b
    for name in ("@a.test", "x@a.test", "y@a.test"):
        A.ok("POST", "/aliases", {"name": name, "users": [LEE]})
    aliases = [row["name"] for row in NODE.ctl("alias", "list")["aliases"]]
    assert names(ROOT, "/aliases", limit=1) == aliases
    assert names(A, "/aliases", limit=1) == [
        name for name in aliases if name.endswith("@a.test")]
    assert names(ROOT, "/domains", limit=1) == ["a.test", "b.test"]
    with contextlib.ExitStack() as stack:
        for node in SITE.nodes * 2:
            stack.enter_context(node.imap(BOB, tls=True))
        ids = [row["id"] for row in B.items("/sessions", limit=2)]
        assert len(ids) == 6 and ids == sorted(set(ids)), ids


@test
def errors_name_their_cause():
    user = "/users/" + LEE
    for status, text, *request in (
            (400, "line 1", "POST", "/users", b"{"),
            (400, '"name" is missing', "POST", "/users", {"password": "x"}),
            (400, "exactly one", "POST", "/users", {"name": "x"}),
            (400, '"enabled"', "PATCH", user, {"enabled": "no"}),
            (400, '"dry"', "DELETE", user + "?dry=yes"),
            (400, "no body", "DELETE", "/aliases/x", {"users": [LEE]}),
            (400, "UTF-8", "GET", "/users/%ff"),
            (404, "ghost", "GET", "/users/ghost"),
            (404, "unknown path", "DELETE", "/aliases/x/users/"),
            (405, "method", "PUT", "/users"),
            (405, "method", "QUERY", "/users"),
            (400, "integer", "PATCH", user, {"limit_bytes": 1.5}),
            (409, "exists", "POST", "/users", {"name": LEE, "password": "x"}),
            (413, "larger", "PATCH", user, b"", {"Content-Length": "9999999"}),
            (415, "json", "PATCH", user, b"x", {"Content-Type": "text/plain"}),
            (422, "U+0000", "GET", "/users/bob@b.test%00@a.test"),
            (422, "1 to 1000", "GET", "/users?limit=0"),
            (422, "line 2", "PUT", user + "/scripts/x", {"text": "\nkept;"})):
        got, error = ROOT.send(*request)
        assert got == status and text in error["text"], (request, got, error)
    for words in (["root"], ["a b"], ["x", "--domain", ""],
                  ["x", "--domain", "unknown.test"]):
        assert NODE.try_ctl("api-token", "create", *words)[0] != 0, words


@test
def a_remote_client_needs_tls():
    remote = {"X-Forwarded-For": "192.0.2.1"}
    assert ROOT.send("GET", "/status", None, remote)[0] == 403
    status, result = Api(NODE, ROOT.token, tls=True).send("GET", "/status",
                                                          None, remote)
    assert status == 200 and len(result["members"]) == 3, result


def begin_request(token, size):
    client = connect(NODE.api_port)
    client.sock.sendall(
        b"POST /api/v1/users HTTP/1.1\r\nHost: localhost\r\n"
        b"Authorization: Bearer %s\r\nContent-Type: application/json\r\n"
        b"Expect: 100-continue\r\nContent-Length: %d\r\n\r\n"
        % (token.encode(), size))
    assert "100 Continue" in client.line() + client.line()
    return client


@test
def a_token_has_its_share_and_ends_at_once():
    slow = Api(NODE, new_token(NODE, "slow"))
    body = json.dumps({"name": "late", "password": "x"}).encode()
    with contextlib.ExitStack() as stack:
        for _ in range(32):
            client = stack.enter_context(begin_request(slow.token, len(body)))
        assert slow.send("GET", "/domains")[0] == 429
        ROOT.ok("GET", "/domains")
        SITE[0].ctl("api-token", "revoke", "slow")
        client.sock.sendall(body)
        assert " 401 " in client.line()

    ROOT.ok("POST", "/domains", {"name": "sold.test"})
    seller = Api(NODE, new_token(NODE, "seller", "--domain", "sold.test"))
    ROOT.ok("DELETE", "/domains/sold.test")
    ROOT.ok("POST", "/domains", {"name": "sold.test"})
    assert seller.send("GET", "/users")[0] == 401
    assert "seller" not in NODE.ctl_text("api-token", "list")


@test
def it_works_while_a_majority_lives():
    SITE[0].kill()
    until(lambda: A.send("PATCH", "/users/" + LEE, {"login": True})[0] == 200)
    assert A.send("POST", f"/users/{LEE}/kick")[0] == 503
    with begin_request(A.token, 10):
        NODE.stop()
    until(lambda: Api(SITE[1], A.token).send("GET", "/users")[0] == 503)


@test
def tokens_return_only_to_a_new_cluster():
    with with_api(murder.Node()) as old:
        tokens = {}
        for domain in ("a.test", "b.test"):
            old.ctl("domain", "add", domain)
            tokens[domain] = new_token(old, domain, "--domain", domain,
                                       "--read-only")
        listed = old.ctl("api-token", "list")["tokens"]
        backup = old.folder + "/backup"
        old.ctl("backup", backup)
        old.ctl("api-token", "revoke", "a.test")
        old.ctl("restore", backup, "--merge")
        assert Api(old, tokens["a.test"]).send("GET", "/users")[0] == 401
        new = murder.Node(settings='default_domain = "b.test";')
        with with_api(new):
            done = new.run_ctl("restore", backup)
            assert Api(new, tokens["a.test"]).send("GET", "/users")[0] == 401
            assert done.returncode == 1 and "a.test: the API" in done.stderr
            new.ctl("restore", backup, "--merge", "--with-credentials")
            assert new.ctl("api-token", "list")["tokens"] == listed
            Api(new, tokens["a.test"]).ok("GET", "/users")
            assert Api(new, tokens["b.test"]).send("GET", "/users")[0] == 403
            new.verify()


if __name__ == "__main__":
    SITE = cluster.Cluster(3, Relay().setting, login='delay = "10ms";')
    for member in SITE.nodes:
        with_api(member)
    with SITE:
        NODE = SITE[2]
        NODE.ctl("mailbox", "create", "news")
        NODE.ctl("mailbox", "create", "a.test!desk")
        ROOT = Api(NODE, new_token(SITE[0], "root", "--allow", "operations"))
        for first_user in (LEE, BOB):
            ROOT.ok("POST", "/domains", {"name": first_user[4:]})
            add_user(first_user)
        A = Api(NODE, new_token(NODE, "a", "--domain", "A.test"))
        B = Api(NODE, new_token(NODE, "b", "--domain", "b.test"))
        STATUS = run_all(test)
    raise SystemExit(STATUS)
