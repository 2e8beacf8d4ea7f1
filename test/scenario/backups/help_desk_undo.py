#!/usr/bin/env python3
"""Undoing a pull, a deletion or a user's removal, also by a domain."""

from typing import Any

import cluster
import dav_client
import murder
from account_client import SETTINGS, Page
from api_client import Api, log_in, new_token, with_api
from imap_client import Imap

test = murder.Tests()

KIM, LEE, ANN = "kim@a.test", "lee@a.test", "ann@a.test"  # Ann administers
BOB, BEA = "bob@b.test", "bea@b.test"  # and so does Bea
UNEXPUNGE = ("message", "unexpunge")
RESTORE = "/deleted-folders/restore"


def append(node: Any, user: str, subject: str, folder: str = "INBOX",
           size: int = 0) -> None:
    with Imap(node.imap_port, user) as imap:
        imap.append(folder, f"From: x@evil.test\r\nSubject: {subject}\r\n\r\n"
                    .encode() + b"text here.\r\n" * (size // 12))


def count(node: Any, user: str, folder: str = "INBOX") -> int:
    with Imap(node.imap_port, user) as imap:
        return int(imap.count(folder))


def pull(node: Any, subject: str, *options: str) -> Any:
    return node.ctl("message", "expunge", "--all", "--yes", *options,
                    "SUBJECT", subject)


def with_domains(node: Any) -> tuple[Api, Api]:
    for user in KIM, LEE, ANN, BOB, BEA:
        node.user(user)
    for domain, user in ("a.test", ANN), ("b.test", BEA):
        node.ctl("domain", "add", domain)
        node.ctl("domain", "grant", domain, user)
    return log_in(node, ANN), log_in(node, BEA)


@test
def one_of_two_pulls_is_undone() -> None:
    with murder.Node(settings="mail_groups = 2;" + SETTINGS) as node:
        group = node.user(KIM)
        node.user(LEE)
        node.ctl("mailbox", "create", "--user", LEE, "Old")
        for user, folder in (KIM, "INBOX"), (LEE, "INBOX"), (LEE, "Old"):
            for subject in "wanted", "phishing":
                append(node, user, subject, folder)
        [key] = [one["key"] for one in node.ctl(
            "message", "search", "--all", "SUBJECT", "wanted")["messages"]
            if one["folder"] == "Old"]
        node.ctl("mailbox", "rename", "--user", LEE, "Old", "New")
        for wrong in "", "7", key + ",x", "1:0":
            assert node.try_ctl("message", "expunge", "--all", "--yes",
                                "--except", wrong, "ALL")[0] != 0, wrong
        mistake = pull(node, "wanted", "--except", key)["pull"]
        text = node.run_ctl("message", "expunge", "--all", "--yes",
                            "SUBJECT", "phishing").stderr
        assert count(node, LEE, "New") == 1
        node.ctl("user", "move", KIM, str(3 - group))

        pulls = node.ctl(*UNEXPUNGE, "--pulls")["pulls"]
        assert [(one["subject"], one["messages"], one["folders"])
                for one in pulls] == [("phishing", 3, 3), ("wanted", 2, 2)]
        assert text.endswith(f"--pull {pulls[0]['pull']}\n"), text
        assert mistake in node.ctl_text(*UNEXPUNGE, "--pulls")
        for wrong in "", "*", mistake[1:]:
            assert node.try_ctl(*UNEXPUNGE, "--yes", "--pull", wrong)[0] != 0
        for restored in 2, 0:
            assert node.ctl(*UNEXPUNGE, "--yes", "--pull",
                            mistake)["count"] == restored
        assert (count(node, KIM), count(node, LEE)) == (1, 1)
        assert len(node.ctl(*UNEXPUNGE, "--pulls")["pulls"]) == 1
        assert "pull" not in pull(node, "wanted", "--no-keep")
        node.verify()


@test
def an_undo_at_a_frontend_names_a_deleted_folder() -> None:
    with cluster.Cluster(1, SETTINGS) as site:
        front = site.add_frontend()
        site.user(KIM)
        append(front, KIM, "wanted")
        mistake = pull(front, "wanted")["pull"]
        assert front.ctl(*UNEXPUNGE, "--yes", "--pull", mistake)["count"] == 1
        site[0].ctl("mailbox", "create", "--user", KIM, "Gone")
        for folder in "INBOX", "Gone":
            append(front, KIM, "other", folder)
        mistake = pull(front, "other")["pull"]
        site[0].ctl("mailbox", "delete", "--user", KIM, "Gone")
        status, result = front.try_ctl(*UNEXPUNGE, "--yes", "--pull", mistake)
        assert (status, result["count"]) == (1, 1), result
        front.ctl("mailbox", "undelete", "--user", KIM, "Gone")
        assert front.ctl(*UNEXPUNGE, "--yes", "--pull", mistake)["count"] == 1


@test
def a_domain_undoes_only_its_own_pulls() -> None:
    # Without keep_removed, the cause of a pull is "client".
    for kept in "7d", "0s":
        settings = SETTINGS.replace("};", f'keep_removed = "{kept}"; }};')
        with with_api(murder.Node(settings=settings)) as node:
            ours, theirs = with_domains(node)
            for user in KIM, LEE, BOB:
                append(node, user, "wanted", size=3000)
                append(node, user, "malware")
            above = pull(node, "malware")["pull"]
            own = ours.ok("POST", "/messages/expunge", {"query": "ALL"})["pull"]
            [listed] = ours.ok("GET", "/pulls")["items"]
            assert (listed["pull"], listed["deleted_by"]) == (own, ANN), listed
            assert theirs.ok("GET", "/pulls")["items"] == []
            for api, one in (ours, above), (theirs, above), (theirs, own):
                assert api.ok("POST", f"/pulls/{one}/undo")["count"] == 0
            node.ctl("user", "set", LEE, "--quota", "1K")
            status, refusal = ours.send("POST", f"/pulls/{own}/undo")
            assert (status, refusal["result"]["count"]) == (503, 1), refusal
            assert [count(node, user) for user in (KIM, LEE, BOB)] == [1, 0, 1]


@test
def a_renamed_domain_undoes_its_earlier_pulls() -> None:
    with with_api(murder.Node(settings=SETTINGS)) as node:
        with_domains(node)
        ours = Api(node, new_token(node, "own", "--domain", "a.test",
                                   "--allow", "helpdesk"))
        for subject in "wanted", "malware":
            append(node, KIM, subject)
        above = pull(node, "malware")["pull"]
        own = ours.ok("POST", "/messages/expunge", {"query": "ALL"})["pull"]
        node.ctl("domain", "rename", "a.test", "c.test")
        node.ctl("domain", "rename", "c.test", "d.test")
        assert [one["pull"] for one in ours.ok("GET", "/pulls")["items"]] == [
            own]
        assert [ours.ok("POST", f"/pulls/{one}/undo")["count"]
                for one in (above, own)] == [0, 1]


@test
def below_level_27_nothing_new_is_recorded() -> None:
    with murder.Node(settings=SETTINGS,
                     env={"MURDER_TUNE": "feature_level=26"}) as node:
        node.user(KIM)
        append(node, KIM, "wanted")
        assert "pull" not in pull(node, "wanted")
        status, refusal = node.try_ctl(*UNEXPUNGE, "--pulls")
        assert status == 1 and "upgrade" in str(refusal), refusal
        with Imap(node.imap_port, KIM) as imap:
            imap.ok("CREATE Old")
            imap.ok("DELETE Old")
        node.stop()
        node.start(env={"MURDER_TUNE": "feature_level=27"}, init=False)
        [old] = node.ctl("mailbox", "deleted")["mailboxes"]
        assert "deleted_via" not in old, old
        node.ctl("mailbox", "undelete", "--user", KIM, "Old")


@test
def a_deleted_folder_keeps_its_deleter() -> None:
    def deleters() -> list[Any]:
        return [(one["title"], one["deleted_via"], one["deleted_by"])
                for one in node.ctl("mailbox", "deleted")["mailboxes"]]

    node = murder.Node(settings="mail_groups = 2;" + SETTINGS)
    with dav_client.listening(node):
        group = node.user(KIM)
        with Imap(node.imap_port, KIM) as imap:
            imap.ok("CREATE Mine")
            imap.ok("DELETE Mine")
        node.ctl("mailbox", "create", "a.test!team")
        node.ctl("mailbox", "delete", "a.test!team")
        page = Page(node)
        path = f"/dav/calendars/user/{KIM}/Work/"
        fields = {"Authorization": dav_client.basic(KIM, murder.PASSWORD % KIM)}
        assert page.send("MKCALENDAR", path, None, fields).status == 201
        assert page.send("DELETE", path, None, fields).status == 204
        wanted = deleters()
        assert [one[:2] for one in wanted] == [
            ("Mine", "imap"), ("Shared Folders/team (a.test)", "unix"),
            ("Calendar Work", "dav")] and wanted[0][2] == KIM, wanted
        node.ctl("user", "move", KIM, str(3 - group))
        node.ctl("user", "rename", KIM, LEE)
        assert deleters() == wanted
        node.verify()


@test
def a_domain_brings_back_only_its_plain_users() -> None:
    def removed(api: Api) -> dict[str, int]:
        return {one["user"]: one["id"]
                for one in api.items("/removed-users", limit=1, reverse="true")}

    chief = "chief@a.test"
    with with_api(murder.Node(settings=SETTINGS)) as node:
        ours, theirs = with_domains(node)
        root = Api(node, new_token(node, "root", "--allow", "helpdesk"))
        node.user(chief)
        node.ctl("user", "set", chief, "--admin")
        node.ctl("mailbox", "create", "--user", chief, "Secret")
        node.ctl("mailbox", "delete", "--user", chief, "Secret")
        node.ctl("mailbox", "create", "b.test!team")
        node.ctl("mailbox", "delete", "b.test!team")
        append(node, KIM, "wanted")
        for user in KIM, LEE, BOB, chief:
            node.ctl("user", "remove", user)
        ids = removed(root)
        assert list(ids) == [chief, BOB, LEE, KIM], ids
        assert list(removed(ours)) == [LEE, KIM]
        everything = root.items("/deleted-folders")
        hidden = [one for one in everything
                  if one.get("user") not in (KIM, LEE)]
        assert len(ours.items("/deleted-folders")) + len(hidden) == len(
            everything)
        for one in hidden:
            assert ours.send("POST", RESTORE, {"id": one["id"]})[0] == 404, one
        [team] = theirs.items("/deleted-folders", present_users="true")
        assert "deleted_by" not in team, team
        theirs.ok("POST", RESTORE, {"id": team["id"]})

        node.ctl("alias", "add", LEE, BEA)
        assert ours.send("POST", RESTORE, {"id": ids[LEE]})[0] == 409
        assert ours.send("POST", RESTORE, {"id": ids[KIM],
                                           "with_credentials": True})[0] == 403
        back = ours.ok("POST", RESTORE, {"id": ids[KIM]})
        assert back["user_added"] == KIM and back["account"]["dormant"], back
        assert node.ctl("user", "show", KIM)["messages"] == 1

        assert BOB in node.ctl_text("mailbox", "deleted", "--removed-users")
        assert node.try_ctl("mailbox", "undelete", "--user", "x@b.test")[0] == 1
        assert node.ctl("mailbox", "undelete", "--user",
                        BOB.upper())["user_added"] == BOB
        node.user(chief)
        assert [one["name_taken"] for one in root.items(
            "/removed-users", search="chief")] == [True]
        assert chief not in removed(ours)
        node.verify()


@test
def a_user_gets_the_subfolders_only_within_the_quota() -> None:
    with dav_client.listening(murder.Node(settings=SETTINGS)) as node:
        node.user(KIM)
        with Imap(node.imap_port, KIM) as imap:
            imap.ok("CREATE Plans/Large")
            append(node, KIM, "large", "Plans/Large", 30000)
            imap.ok("DELETE Plans/Large")
            imap.ok("DELETE Plans")
        node.ctl("user", "set", KIM, "--quota", "20K")
        page = Page(node, KIM)
        top = page.call("deleted")["folders"][0]
        assert page.call("restore-folder", id=top["id"])["subfolders_left"]
        assert [one["folder"] for one in page.call("deleted")["folders"]] == [
            "Plans/Large"]


test.run()
