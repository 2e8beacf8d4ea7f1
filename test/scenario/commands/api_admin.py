#!/usr/bin/env python3
"""Administrators at the REST API: logins, the help desk and operations.

The first tests take their routes from openapi.json, so they cover future ones.
"""

import contextlib
import json
import re
import time
from urllib.parse import quote, urlencode

import cluster
import dav_client
import murder
import sieve_site
from accounts.access_table import ROWS, TABLE, Reach
from account_client import SETTINGS, Page, delete_mail
from api_client import Api, log_in, new_token, with_api
from imap_client import Imap
from ldap_cases import node_for
from ldap_server import Directory
from perimeter import await_event
from polling import until

test = murder.Tests()

KIM, LEE, ANN = "kim@a.test", "lee@a.test", "ann@a.test"  # Ann administers
BOB, BEA = "bob@b.test", "bea@b.test"  # and so does Bea
# All that a domain may request without naming one of its own objects.
OWN_PATHS = ("/login", "/users", "/sessions", "/quotas", "/aliases", "/groups",
             "/domains", "/messages", "/messages/expunge", "/pulls",
             "/pulls/0123456789abcdef/undo", "/removed-users",
             "/deleted-folders", "/log", "/queue/subjects")
SEARCH = {"query": "SUBJECT private"}

# For the variables of paths, and the fields that a route cannot do without.
VALUES = {"user": KIM, "owner": KIM, "member": KIM, "users": [KIM], "to": LEE,
          "name": "new@a.test", "alias": "info@a.test", "group": "all@a.test",
          "domain": "a.test", "folder": "INBOX", "label": "phone", "node": "n2",
          "script": "main", "place": "before", "text": "keep;", "id": 1,
          "trace": "0" * 32, "duration": "1s",
          "password": "taken-over", "enabled": False, "limit_bytes": 1,
          "roles": ["frontend"], "secret": "A", "code": "1",
          "revoke": ["none"], "wait": False, "reason": "a case",
          "switch": False,
          "list": True, "outside": "x@example.net", "shared": "a.test!news",
          "mailbox": "a.test!news", "pull": "0123456789abcdef", **SEARCH}


def operations():
    paths = Api(NODE, None).ok("GET", "/openapi.json")["paths"]
    return {operation["operationId"]: (method.upper(), path, operation)
            for path in paths for method, operation in paths[path].items()}


def least_body(operation):
    if "requestBody" not in operation:
        return None
    schema = operation["requestBody"]["content"]["application/json"]["schema"]
    needed = schema["required"] + schema.get("oneOf", [{}])[0].get(
        "required", [])
    return {key: VALUES[key] for key in needed or [*schema["properties"]][:1]}


def every_request(**values):
    """Each is well-formed, and aims at a.test or at the cluster."""
    values = {**VALUES, **values}
    for name, (method, path, operation) in operations().items():
        query = {one["name"]: VALUES[one["name"]]
                 for one in operation["parameters"]
                 if one["in"] == "query" and one["required"]}
        target = (path.format(**values) + "?" + urlencode(query)).rstrip("?")
        yield name, operation, (method, target, least_body(operation))


@contextlib.contextmanager
def no_command_runs():
    before = NODE.log_text().count("event=admin")
    yield
    assert NODE.log_text().count("event=admin") == before


def letter(subject, sender="bob@example.net"):
    return (f"From: {sender}\r\nSubject: {subject}\r\n"
            f"Message-ID: <{len(subject)}@example.net>\r\n\r\nHello.\r\n"
            ).encode()


def append(user, *subjects, folder="INBOX"):
    with Imap(NODE.imap_port, user) as imap:
        for subject in subjects:
            imap.append(folder, letter(subject))


def count(user, folder="INBOX"):
    with Imap(NODE.imap_port, user) as imap:
        return imap.count(folder)


def find(api, query, path="/messages", **more):
    return api.ok("GET", path + "?" + urlencode({"query": query, **more}))


def new_administrator(name, *domains):
    NODE.user(name)
    if not domains:
        SITE[0].ctl("user", "set", name, "--admin")
    for domain in domains:
        SITE[0].ctl("domain", "grant", domain, name)
    return log_in(NODE, name)


@test
def no_route_works_without_a_login():
    session = Page(NODE, "root").login["session"]
    prefix = "login_" + b"root".hex() + "_"
    basic = {"Authorization": "Basic cm9vdDp4", "Cookie": "token=" + ROOT.token}
    with no_command_runs():
        for name, _, request in every_request():
            if name == "logIn":
                continue
            assert Api(NODE, None).send(*request, basic)[0] == 401, name
            for wrong in (None, session, prefix + session, prefix + "0" * 64,
                          "login_", "login_00_", "login_zz_x",
                          A.token.replace(ANN.encode().hex(), b"root".hex())):
                assert Api(NODE, wrong).send(*request)[0] == 401, (name, wrong)


@test
def no_route_works_across_sites():
    form = {"Content-Type": "text/plain", "Origin": "https://other.example"}
    with no_command_runs():
        for name, _, (method, path, body) in every_request():
            for site in ("cross-site", "same-site"):
                assert ROOT.send(method, path, body,
                                 {"Sec-Fetch-Site": site})[0] == 403, name
            assert Api(NODE, None).send(method, path, body, form)[0] == (
                415 if name == "logIn" else 401), name
            with contextlib.closing(ROOT.connect()) as connection:
                connection.request("OPTIONS", "/api/v1" + path, None, {
                    **form, "Access-Control-Request-Method": method})
                response = connection.getresponse()
                assert response.status == 405, name
                assert "access-control" not in str(response.headers).lower()
    ROOT.ok("GET", "/login")


@test
def no_route_shows_or_changes_another_domain():
    append(KIM, "private")
    with delete_mail(NODE, KIM, "Private", ["private"]):
        before = ROOT.ok("GET", "/users/" + KIM)
        for name, _, request in every_request():
            if name in ("logIn", "logOut"):
                continue
            status, result = B.send(*request)
            if name == "restoreFolder":  # help_desk_undo.py has real ids
                assert status == 404, result
            elif ("a.test" in str(request)
                    or request[1].split("?")[0] not in OWN_PATHS):
                assert status == 403, (name, result)
            else:
                assert status == 200, (name, result)
                assert not re.search(r"(?i)a\.test|private|\bn[123]\b",
                                     json.dumps(result)), (name, result)
    after = ROOT.ok("GET", "/users/" + KIM)
    before["last_login"] = after["last_login"]  # stored in the background
    assert after == before, (before, after)
    assert B.send("GET", "/users", None, {"Murder-Domain": "a.test"})[0] == 403


def harmless_requests(user):
    """With the row of each. None removes an account or changes its powers."""
    routes = "".join(path.read_text() for path in
                     TABLE.parents[2].glob("server/admin/table/*.def"))
    actions = dict(re.findall(r'^ROUTE\("(\w+)",(?:[^,]+,){3}\s+(\w+)', routes,
                              re.M))
    for name, _, (method, path, body) in every_request(user=user, owner=user):
        if name in ("deleteUser", "deleteDomain", "eraseUser"):
            path += "?dry_run=true"
        if name == "restoreFolder":
            body["no_password"] = True
        if not path.startswith("/login") and (user == KIM or user in path):
            yield ROWS[actions[name]], (method, path.replace(
                "a.test/administrators", "z.test/administrators"), body)


@test
def each_route_follows_the_table():
    chief = "chief@a.test"
    in_domain = {KIM: Reach.DOMAIN, chief: Reach.PRIVILEGED, BOB: Reach.NONE}
    in_cluster = dict.fromkeys(in_domain, Reach.CLUSTER)
    with with_api(murder.Node(settings="admin_page = true;")) as node:
        node.ctl("domain", "add", "a.test")
        for user in ("root", ANN, LEE, *in_domain):
            node.user(user)
        for user in "root", chief:
            node.ctl("user", "set", user, "--admin")
        node.ctl("domain", "grant", "a.test", ANN)
        for name, reach in ("root", in_cluster), (ANN, in_domain):
            api = log_in(node, name)
            for user in reach:
                for row, request in harmless_requests(user):
                    assert (api.send(*request)[0] != 403) == row.allows_user(
                        frozenset(), reach[user]), (name, request)
        for number, words in enumerate((
                "", "--allow helpdesk", "--allow operations", "--domain a.test",
                "--domain a.test --allow helpdesk",
                "--read-only --allow helpdesk,operations")):
            api = Api(node, new_token(node, f"t{number}", *words.split()))
            reach = in_domain if "--domain" in words else in_cluster
            for user in reach:
                grants = set(re.findall(r"\w+", words.upper()))
                if "OPERATIONS" in grants:
                    grants |= {"PAGE", "OWNERS_PAGE"}
                elif user != chief:
                    grants.add("OWNERS_PAGE")
                for row, request in harmless_requests(user):
                    assert (api.send(*request)[0] != 403) == row.allows_token(
                        reach[user], grants, "--read-only" in words), (
                            words, request)


@test
def a_domain_gives_no_user_the_mail_of_an_alias():
    sales = "sales@a.test"
    ROOT.ok("POST", "/aliases", {"name": sales, "users": [BOB, LEE]})
    assert A.send("POST", "/users", {"name": "Sales@a.test",
                                     "password": "taken-over"})[0] == 409
    assert A.send("POST", f"/users/{LEE}/rename", {"to": sales})[0] == 409
    ROOT.ok("DELETE", f"/aliases/{sales}/users/{BOB}")
    A.ok("POST", f"/users/{LEE}/rename", {"to": sales})
    A.ok("POST", f"/users/{sales}/rename", {"to": LEE})
    ROOT.send("DELETE", "/aliases/" + sales)


@test
def a_domain_only_sees_the_state_of_its_privileged_accounts():
    chief, relay = "chief@a.test", "relay@a.test"
    new_administrator(chief)
    NODE.user(relay)
    SITE[0].ctl("user", "set", relay, "--proxy")
    token = Api(NODE, new_token(SITE[0], "a", "--domain", "a.test", "--allow",
                                "helpdesk"))
    for user in chief, relay:
        for api in A, token:
            assert {name for name, _, request in every_request(user=user,
                                                               owner=user)
                    if user in request[1] and api.send(*request)[0] != 403} == {
                "getUser", "listAppPasswords", "getVacation",
                "listUserSessions"}
        SITE[0].ctl("user", "remove", user)
    A.ok("GET", f"/users/{ANN}/scripts")


@test
def a_domain_does_not_see_where_an_outside_helper_is():
    with Imap(NODE.imap_port, LEE + "*root", murder.PASSWORD % "root"):
        [whole] = [one for one in ROOT.items("/sessions") if "by" in one]
        [shown] = [one for one in A.items("/sessions")
                   if one["id"] == whole["id"]]
        assert not {"by", "ip"} & set(shown), shown
        assert whole["id"] not in str(A.items("/sessions", search=whole["ip"]))


@test
def a_token_gets_new_powers_only_by_allow():
    allowed = {word: Api(NODE, new_token(SITE[0], word, "--allow", word))
               for word in ("helpdesk", "operations")}
    plain = Api(NODE, new_token(SITE[0], "plain"))
    new_administrator("chief")
    reader = Api(NODE, new_token(SITE[0], "reader", "--read-only", "--allow",
                                 "helpdesk,operations"))
    for name, operation, request in every_request():
        needed = operation.get("x-allow")
        if name in ("getLogin", "logOut") or needed:
            refused = [plain, *(api for word, api in allowed.items()
                                if word != needed)]
            assert {api.send(*request)[0] for api in refused} == {403}, name
        if name == "readTrace":
            assert reader.send(*request)[0] == 404
        elif needed and request[0] == "GET":
            allowed[needed].ok(*request)
            reader.ok(*request)
        elif request[0] != "GET" and name != "logIn":
            assert reader.send(*request)[0] == 403, name
    for api, status in (plain, 403), (allowed["operations"], 200):
        assert Api(SITE[0], api.token).send("PUT", "/users/Chief/password", {
            "password": "taken-over"})[0] == status
    new_administrator("deputy@b.test", "b.test")
    appoint = "/domains/b.test/administrators/deputy@b.test"
    for api, status in ((plain, 403), (allowed["helpdesk"], 403),
                        (allowed["operations"], 200)):
        master = Api(SITE[0], api.token)
        assert master.send("PUT", "/users/Deputy@b.test/password", {
            "password": "taken-over"})[0] == status
        assert master.send("PUT", appoint)[0] == status
    SITE[0].ctl("user", "remove", "deputy@b.test")
    assert re.search("reader .* helpdesk,operations",
                     NODE.ctl_text("api-token", "list"))
    for words in (["--allow", "all"], ["--allow", ""],
                  ["--allow", "operations", "--domain", "a.test"]):
        assert SITE[0].try_ctl("api-token", "create", "x", *words)[0] != 0


@test
def a_login_follows_the_rights_of_the_moment():
    def refusal(user, password=None):
        return Api(NODE, None).send("POST", "/login", {
            "user": user, "password": password or murder.PASSWORD % user})

    secret = SITE[0].ctl("app-password", "add", "root", "phone")["password"]
    wrong = refusal("root", "wrong")
    assert wrong[0] == 403 and wrong == refusal(KIM) == refusal("ghost")
    assert wrong == refusal("root", secret)
    assert wrong == refusal(KIM + "*root", murder.PASSWORD % "root")
    await_event(NODE, "event=login_failed .*proto=api .*reason=credentials")

    both = new_administrator("both", "a.test", "b.test")
    await_event(NODE, "event=login .*proto=api .*user=both")
    assert Api(SITE[1], both.token).ok("GET", "/login") == {
        "user": "both", "cluster": False, "domains": ["a.test", "b.test"],
        "two_factor": False, "recovery_codes": 0}
    assert both.send("GET", "/users/" + BOB)[0] == 403
    both.fields["Murder-Domain"] = "B.test"
    both.ok("GET", "/users/" + BOB)
    SITE[0].ctl("domain", "revoke", "b.test", "both")
    assert both.send("GET", "/users/" + BOB)[0] == 403
    SITE[0].ctl("domain", "revoke", "a.test", "both")
    assert both.send("GET", "/login")[0] == 401

    for number, words in enumerate((
            ["set", "--no-admin"], ["set", "--disable"], ["set", "--no-login"],
            ["set", "--protocols=-account"], ["passwd"], ["remove", "--yes"],
            ["rename", "other"])):
        name = f"temp{number}"
        api = new_administrator(name)
        api.ok("GET", "/status")
        SITE[0].ctl("user", words[0], name, *words[1:], stdin="another\n")
        assert api.send("GET", "/status")[0] == 401, words
    api = log_in(NODE, "root")
    api.ok("DELETE", "/login")
    assert Api(SITE[1], api.token).send("GET", "/status")[0] == 401


@test
def lists_are_searched_within_the_domain():
    def names(api, path, **query):
        return [item.get("name") or item["user"]
                for item in api.items(path, **query)]

    for path in ("/aliases", "/groups"):
        for name in ("team@a.test", "steam@a.test", "team@b.test", "x@a.test"):
            ROOT.ok("POST", path, {"name": name, "users": [BOB, KIM, LEE]})
        assert names(A, path, search="TEAM", limit=1) == [
            "steam@a.test", "team@a.test"]
        assert names(A, path, search="bob") == []
        for api, first, total in (A, KIM, 2), (ROOT, BOB, 3):
            [item] = api.items(path, search="x@", members=1)
            assert (item["users"], item["member_count"]) == ([first], total)
    for path in ("/users", "/quotas"):
        assert names(ROOT, path, search="B@B") == [BOB]
        assert names(A, path, search="b@b") == []
    assert names(ROOT, "/domains", search="b.") == ["b.test"]
    with Imap(SITE[0].imap_port, BOB), Imap(SITE[1].imap_port, LEE):
        assert names(ROOT, "/sessions", search="BOB") == [BOB]
        assert names(A, "/sessions", search="bob") == []


@test
def a_message_is_found_pulled_and_brought_back():
    query = 'SUBJECT "Gebühr"'
    for user in (LEE, ANN, BOB):
        append(user, "=?utf-8?q?Geb=C3=BChr?=", "harmless")
    assert [one["user"] for one in find(ROOT, query)["items"]] == [
        ANN, LEE, BOB]
    first = find(ROOT, query, limit=1)
    assert first["truncated"] and first["incomplete"] == 0, first
    found = find(A, query)
    [one] = found["items"]
    assert (one["user"], one["subject"]) == (LEE, "Gebühr"), found
    assert found["excluded"] == 1 and not found["truncated"], found
    assert A.send("GET", f"/users/{ANN}/messages?query=ALL")[0] == 403
    assert A.send("GET", "/messages?query=SUBJECT")[0] == 422
    await_event(NODE,
                f"caller=admin:{ANN} command=message.search .*within=a.test")

    preview = A.ok("POST", "/messages/expunge?dry_run=true", {"query": query})
    assert (preview["count"], count(LEE)) == (1, 2) and preview["kept_ms"] > 0
    await_event(NODE, f"caller=admin:{ANN} command=message.expunge .*dry=yes")
    status, early = A.send("POST", "/messages/expunge", {
        "query": query, "confirmed_ms": preview["time_ms"] - 3600 * 1000})
    assert (status, early["result"]["count"], count(LEE)) == (503, 0, 2), early
    await_event(NODE, "command=message.expunge result=failed .* incomplete=1")
    A.ok("POST", "/messages/expunge",
         {"query": query, "confirmed_ms": preview["time_ms"]})
    assert [count(user) for user in (LEE, ANN, BOB)] == [1, 2, 2]
    await_event(NODE,
                f"admin:{ANN} command=message.expunge .*within=a.test pull=")

    path = f"/users/{LEE}/deleted-messages"
    assert A.ok("GET", path + "?search=nothing")["items"] == []
    [kept] = A.ok("GET", path + "?search=" + quote("GEBÜ"))["items"]
    assert kept["cause"] == "admin", kept
    assert A.ok("POST", path + "/restore", {"cause": "client"})["count"] == 0
    chosen = {"folder": kept["folder"], "ids": str(kept["id"])}
    assert A.ok("POST", path + "/restore?dry_run=true", chosen)["actions"] == [
        "bring back 1 expunged message"]
    assert A.ok("POST", path + "/restore", chosen)["count"] == 1
    assert ROOT.ok("POST", f"/users/{BOB}/messages/expunge",
                   {"query": query})["count"] == 1
    desk = Api(NODE, new_token(SITE[0], "desk", "--domain", "b.test", "--allow",
                               "helpdesk"))
    assert desk.ok("POST", "/messages/expunge",
                   {"query": "SUBJECT harmless"})["count"] == 1
    for api, own in (B, 1), (desk, 0):
        assert api.ok("POST", f"/users/{BOB}/deleted-messages/restore",
                      {"since_ms": 0})["count"] == own
    assert [count(user) for user in (LEE, ANN, BOB)] == [2, 2, 1]

    # The caller's rights count, and not the domain in its name.
    operator = new_administrator("operator@a.test")
    append(LEE, "malware")
    assert operator.ok("POST", "/messages/expunge",
                       {"query": "SUBJECT malware"})["count"] == 1
    assert A.ok("POST", path + "/restore", {"since_ms": 0})["count"] == 0
    SITE[0].ctl("user", "remove", "operator@a.test")


@test
def folder_names_and_ids_lead_into_no_other_domain():
    user = "eve@a.test"
    NODE.user(user)
    delete_mail(NODE, user, "Plans", ["secret"]).logout()
    append(user, "secret")
    NODE.ctl("mailbox", "acl", "--user", user, "INBOX", BOB, "lrswitex")
    with Imap(NODE.imap_port, BOB) as imap:
        theirs = re.search(r'"(Other[^"]*eve[^"]*)"',
                           imap.text('LIST "" "*"')).group(1)
    base = "/users/" + BOB
    assert find(ROOT, "ALL", base + "/messages", folder=theirs)["items"]
    [folder] = A.ok("GET", f"/users/{user}/deleted-folders")["items"]

    def answers(name, number):
        query = "?" + urlencode({"folder": name})
        return re.sub(r"eve|zoe|\d{1,9}(?=;)", "", str([
            B.send("GET", base + "/messages" + query + "&query=ALL"),
            B.send("POST", base + "/messages/expunge",
                   {"folder": name, "query": "ALL"}),
            B.send("GET", base + "/deleted-messages" + query),
            B.send("POST", base + "/deleted-messages/restore",
                   {"folder": name}),
            B.send("POST", base + "/deleted-folders/restore", {"id": number}),
        ]))

    real = answers(theirs, folder["id"])
    assert real == answers(theirs.replace("eve", "zoe"), 999999), real
    assert "(200" not in real and count(user) == 1, real

    delete_mail(NODE, BOB, "Mine", []).logout()
    [mine] = B.ok("GET", base + "/deleted-folders")["items"]
    assert B.send("POST", base + "/deleted-folders/restore",
                  {"id": mine["id"], "to": theirs + "/Gift"})[0] == 422
    A.ok("POST", f"/users/{user}/deleted-folders/restore",
         {"id": folder["id"], "to": "Old plans"})
    assert count(user, "Old plans") == 1

    A.ok("DELETE", "/users/" + user)
    removed = ROOT.ok("GET", "/deleted-folders?search=" + user)["items"]
    inbox = next(one for one in removed if one["mailbox"].endswith("eve"))
    desk = Api(NODE, new_token(SITE[0], "revive", "--allow", "helpdesk"))
    assert desk.send("POST", "/deleted-folders/restore",
                     {"id": inbox["id"], "with_credentials": True})[0] == 403
    back = desk.ok("POST", "/deleted-folders/restore",
                   {"id": inbox["id"], "no_password": True})
    assert (back["user_added"], back["account"]["password"]) == (user, False)
    assert ROOT.ok("GET", "/users/" + user)["messages"] == 2
    assert A.ok("GET", "/users/" + user)["dormant"]
    A.ok("PATCH", "/users/" + user, {"wake": True})
    assert not A.ok("GET", "/users/" + user)["dormant"]


@test
def the_queue_is_listed_flushed_and_emptied():
    NODE.user("jane")
    ROOT.ok("PUT", "/users/jane/scripts/main",
            {"text": 'redirect "away@example.net";', "activate": True})
    sieve_site.deliver(NODE, 1)
    [waiting] = until(lambda: ROOT.items("/queue"))
    assert (waiting["user"], waiting["to"]) == ("jane", "away@example.net")
    assert ROOT.ok("POST", "/queue/flush") == {"total": 1}
    path = "/queue/messages/" + waiting["id"]
    assert ROOT.ok("DELETE", path + "?dry_run=true")["final"]
    ROOT.ok("DELETE", path)
    assert ROOT.items("/queue") == []
    await_event(NODE, "caller=admin:root command=queue.remove result=ok")


@test
def nodes_are_added_changed_and_drained():
    def member(name):
        return next(one for one in ROOT.ok("GET", "/status")["members"]
                    if one["name"] == name)

    token = ROOT.ok("POST", "/join-tokens", {
        "name": "n4", "roles": ["frontend"], "zone": "west"})["token"]
    node = SITE.new_node()
    node.start(init=False)
    node.ctl("join", token)
    until(lambda: len(ROOT.ok("GET", "/status")["members"]) == 4)
    ROOT.ok("PATCH", "/nodes/n4", {"weight": 0})
    assert {"roles": ["frontend"], "zone": "west",
            "weight": 0}.items() <= member("n4").items()
    for verb, state in ("drain", "draining"), ("undrain", "active"):
        ROOT.ok("POST", "/nodes/n4/" + verb)
        assert member("n4")["state"] == state
    assert ROOT.send("POST", "/nodes/n9/drain")[0] == 404
    ROOT.ok("POST", "/placement/pause")
    assert ROOT.send("POST", "/rebalance")[0] == 409
    assert "replica_moves" in ROOT.ok("POST", "/rebalance?dry_run=true")
    ROOT.ok("POST", "/placement/resume")
    ROOT.ok("POST", "/rebalance")
    for command in ("token.create", "node.set", "node.drain", "rebalance"):
        await_event(NODE, f"caller=admin:root command={command} result=ok")
    assert token not in NODE.log_text() and ROOT.token not in NODE.log_text()


@test
def a_login_is_throttled_and_follows_its_source():
    with Directory() as ldap, \
            with_api(node_for(ldap, "account.ldap = true;")) as node:
        entry = ldap.entries[ldap.person("ann")]
        entry["pwdlastset"] = ["1"]
        node.imap("ann", tls=True).logout()
        node.ctl("user", "set", "ann", "--admin")
        api = log_in(node, "ann")
        api.ok("GET", "/status")
        entry["pwdlastset"] = ["2"]
        until(lambda: api.send("GET", "/status")[0] == 401)
    with with_api(murder.Node(login='delay = "10ms"; failures_per_address = 2;'
                              "failures_per_user = 2;")) as node:
        node.user("root")
        node.ctl("user", "set", "root", "--admin")
        began = time.monotonic()
        for number in range(4):
            assert Api(node, None).send("POST", "/login", {
                "user": "root", "password": f"guess{number}"})[0] in (403, 429)
        assert time.monotonic() - began >= 1


@test
def a_reload_opens_the_page_and_a_restore_keeps_grants():
    with with_api(murder.Node(settings="admin_page = false;")) as old:
        old.user("root")
        old.ctl("user", "set", "root", "--admin")
        status, error = Api(old, None).send("POST", "/login", {
            "user": "root", "password": murder.PASSWORD % "root"})
        assert status == 403 and "admin_page" in error["text"], error
        with open(old.config) as file:
            text = file.read()
        with open(old.config, "w") as out:
            out.write(text.replace("admin_page = false", "admin_page = true"))
        old.ctl("reload")
        api = log_in(old, "root")
        api.ok("GET", "/status")
        with open(old.config, "a") as out:
            out.write('account.session_lifetime = "1s";\n')
        old.ctl("reload")
        until(lambda: api.send("GET", "/status")[0] == 401)

        new_token(old, "desk", "--allow", "helpdesk")
        old.ctl("backup", old.folder + "/backup")
        with murder.Node() as new:
            new.ctl("restore", old.folder + "/backup", "--with-credentials")
            assert new.ctl("api-token", "list")["tokens"][0]["allow"] == (
                "helpdesk")


if __name__ == "__main__":
    RELAY = sieve_site.Relay(running=False)
    SITE = cluster.Cluster(3, SETTINGS + RELAY.setting)
    for each in SITE.nodes:
        with_api(dav_client.listening(each))
    with SITE:
        NODE = SITE[2]
        for added in ("a.test", "b.test"):
            NODE.ctl("domain", "add", added)
        for added in (KIM, LEE, BOB):
            NODE.user(added)
        ROOT = new_administrator("root")
        A = new_administrator(ANN, "a.test")
        B = new_administrator(BEA, "b.test")
        STATUS = dav_client.run_all(test)
    raise SystemExit(STATUS)
