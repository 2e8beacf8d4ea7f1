#!/usr/bin/env python3
"""`user erase`: afterwards no node and no object has the user's mail."""

import base64
import contextlib
import functools
import pathlib
import random
from collections.abc import Iterator
from typing import Any

import dav_client
import jmap_client
import murder
import sieve_site
from api_client import Api, log_in, new_token, with_api
from backup_site import CRASHED, expunge
from bucket_site import OLD, BucketSite, await_trouble, troubles
from murder import ok
from polling import until
from s3_double import DENY
from search_site import ON
from storage import traces

test = murder.Tests()

JANE, KIM, LEE = "jane@example.org", "kim@example.org", "lee@example.org"
ALIAS = "jdoe@example.org"
KINDS = ("inline", "large", "base64", "placed", "kept", "deleted", "queued",
         "upload", "event", "script", "folder", "alarm")
NEEDLES = {(kind, part): traces.needle(kind + part)
           for kind in KINDS for part in ("subject", "body")}
SECRETS = list(NEEDLES.values())
FOLDERS = {"wal", "directory", "g1", "g2", "bodies", "search"}
WIPE_STAGES = 10
PLACED_BYTES = 60000
TUNE = ("object_grace_ms=1500,search_index_min=1,search_index_tick_ms=20,"
        "search_index_soon_ms=50,checkpoint_age_ms=1000")
STEPS = ("erasure_counted", "erasure_removed",
         "erasure_purge", "erasure_scrub", "erasure_deleted",
         "erasure_requested", "erasure_wiped",
         "objects_wiped", "erasure_rewritten",
         "erasure_collected")


def letter(kind: str, size: int = 0) -> bytes:
    word = NEEDLES[kind, "body"]
    head = b"Message-ID: <%s@x>\r\nSubject: %s\r\n" % (
        kind.encode(), NEEDLES[kind, "subject"])
    if kind == "base64":
        return (head + b"Content-Transfer-Encoding: base64\r\n\r\n"
                + base64.encodebytes(b"see " + word).replace(b"\n", b"\r\n"))
    noise = base64.encodebytes(random.Random(kind).randbytes(size))
    return head + b"\r\n" + word + b"\r\n" + noise.replace(b"\n", b"\r\n")


def add_alarms(node: Any, owner: str) -> str:
    """Jane's own, in events of another user. Returns that calendar."""
    with (contextlib.closing(dav_client.Client(node, owner)) as dav,
          contextlib.closing(dav_client.Client(node, JANE)) as jane):
        home = dav.calendars + "Team/"
        dav.request("MKCALENDAR", home).expect(201)
        dav.share(home, **{JANE: "read"}).expect(200)
        for uid in "ab":
            dav.put(home + uid, dav_client.event(uid)).expect(201)
            jane.put(home + uid, dav_client.event(uid, more=(
                "BEGIN:VALARM", "ACTION:DISPLAY", "TRIGGER:-PT5M",
                "DESCRIPTION:" + NEEDLES["alarm", "body"].decode(),
                "END:VALARM"))).expect(204)
        return str(home)


class Site(BucketSite):
    """Its relay is down, so what Jane redirects stays in the queue."""

    def __init__(self, count: int) -> None:
        self.relay = sieve_site.Relay(running=False)
        self.others: dict[str, list[bytes]] = {KIM: [], LEE: []}
        super().__init__(
            count, f'mail_groups = 2; {ON} {self.relay.setting} store = {{ '
            'wal_segment = "1M"; keep_expunged = "7d"; };', TUNE)
        self.stack.callback(self.relay.server_close)

    def new_node(self) -> Any:
        return sieve_site.with_managesieve(jmap_client.enable(
            dav_client.listening(super().new_node())))

    def fill_others(self, number: int, date: int | None = None) -> None:
        for at, (user, texts) in enumerate(self.others.items()):
            texts += self.fill(user, [2 * number + at], date=date)

    def populate(self) -> None:
        """Jane's mail lies between that of others, also in the objects."""
        node = self[0]
        for user, group in (JANE, 1), (KIM, 1), (LEE, 2):
            self.user(user)
            node.ctl("user", "move", user, str(group))
        node.ctl("alias", "add", ALIAS, JANE)
        self.fill_others(0, OLD)
        with node.imap(JANE) as imap:
            ok(imap.append("INBOX", None, OLD, letter("placed", PLACED_BYTES)))
            self.flush()
            folder = NEEDLES["folder", "subject"].decode()
            ok(imap.create(folder))
            ok(imap.append(folder, None, None, letter("deleted", 9000)))
            ok(imap.delete(folder))
            for number, (kind, size) in enumerate((
                    ("kept", 9000), ("inline", 0), ("large", 300000),
                    ("base64", 0))):
                ok(imap.append("INBOX", None, None, letter(kind, size)))
                self.fill_others(1 + number)
            expunge(imap, "INBOX", "2")
            ok(imap.sort("(SUBJECT)", "UTF-8", "ALL"))
        self.add_belongings(node)
        node.ctl("user", "move", JANE, "2")
        self.others[KIM] += self.fill(KIM, [99], date=None)

    def add_belongings(self, node: Any) -> None:
        sieve_site.put(node, JANE, '# %s\nredirect "far@example.net";'
                       % NEEDLES["script", "body"].decode())
        assert sieve_site.send(node, letter("queued", 9000), ALIAS) == ["250"]
        assert sieve_site.queue(node)
        with jmap_client.Client(node.jmap_port, JANE,
                                murder.PASSWORD % JANE) as jmap:
            jmap.upload(letter("upload", 9000), "message/rfc822")
            assert jmap.call("Email/query")["ids"]
        with contextlib.closing(dav_client.Client(node, JANE)) as dav:
            dav.propfind(dav.calendars, "D:displayname", depth=1)
            dav.put(dav.calendar + "a.ics", dav_client.event(
                "a", NEEDLES["event", "subject"].decode())).expect(201)
        add_alarms(node, KIM)

    def await_traces(self) -> None:
        """The search must be able to find the text in each kind of file."""
        for node in self.nodes:
            until(functools.partial(traces.kinds, node, SECRETS),
                  node.diagnosis, accept=FOLDERS.issubset)
        found = set().union(*traces.find(self[0], SECRETS).values())
        assert {kind for (kind, _), word in NEEDLES.items()
                if word in found} == set(KINDS), found
        assert any(NEEDLES["deleted", "body"] in frame
                   for name, data in traces.files(self[0])
                   if name.startswith("bodies/")
                   for frame in traces.frames(data)), "nothing is compressed"

    def assert_erased(self, objects: list[str]) -> None:
        """Objects are encrypted, so they are judged by name and size."""
        for node in self.nodes:
            assert not (found := traces.find(node, SECRETS)), (node.name, found)
            assert "history" not in traces.kinds(
                node, [JANE.encode(), ALIAS.encode()]), node.name
            for user, texts in self.others.items():
                assert self.texts(node, user) == texts, (node.name, user)
            node.verify()
        sizes = self.bucket.sizes()
        mail = {key: size for key, size in sizes.items() if "beacon" not in key}
        assert not set(objects) & set(mail), (objects, sizes)
        assert 0 < sum(mail.values()) < PLACED_BYTES / 4, sizes
        self.objects("verify")
        assert not sieve_site.queue(self[0])

    def janes_objects(self) -> list[str]:
        keys = [key for key, size in self.bucket.sizes().items()
                if size > PLACED_BYTES]
        assert len(keys) == 1, self.bucket.sizes()
        return keys


def kinds(items: list[Any]) -> list[str]:
    return [item["kind"] for item in items]


def left(node: Any, user: str = JANE) -> list[Any]:
    [erasure] = [one for one in node.ctl("user", "erasures")["erasures"]
                 if one["name"] == user]
    return list(erasure["left"])


def await_date(node: Any) -> None:
    until(lambda: left(node), node.diagnosis,
          accept=lambda seen: all("until_ms" in item for item in seen))


def await_end(site: BucketSite) -> None:
    """A flush does what the daily round would."""
    def has_ended() -> bool:
        site[0].try_ctl("objects", "flush")
        return not left(site[0])

    await_date(site[0])
    until(has_ended, site[0].diagnosis)


@test
def nothing_is_left_on_three_nodes_or_in_the_bucket() -> None:
    with Site(3) as site:
        site.populate()
        site.await_traces()
        assert "history" in until(
            lambda: traces.kinds(site[0], [JANE.encode()]),
            accept=lambda seen: "history" in seen)
        objects = site.janes_objects()
        status, report = site[1].try_ctl("user", "erase", JANE)
        assert status == 1 and not report["complete"], report
        assert "bucket" in kinds(report["left"]), report
        await_end(site)
        report = site[2].ctl("user", "erase", JANE)
        assert not report["left"], report
        assert kinds(report["outside"]) == ["others", "system"]
        site.assert_erased(objects)
        assert site[0].try_ctl("mailbox", "undelete",
                               "example.org!user.jane")[0] == 1


def kill_at(site: Site, point: str) -> None:
    """Any node may get there, and does so once. All are then restarted."""
    def crashed() -> list[Any]:
        site[0].try_ctl("objects", "flush")
        return [node for node in site.nodes if node.process.poll() is not None]

    for node in until(crashed, lambda: point + site[0].diagnosis(), 180):
        assert node.process.returncode == CRASHED, node.diagnosis()


def restart(site: Site, point: str | None) -> None:
    for node in site.nodes:
        node.kill()
    for node in site.nodes:
        node.try_start({"MURDER_CRASH_AT": point} if point else {}, init=False)


def erase_with_a_kill_at(point: str) -> None:
    with Site(3) as site:
        site.populate()
        site.await_traces()
        objects = site.janes_objects()
        restart(site, point)
        site.settle()
        site[0].try_ctl("user", "erase", JANE, "--no-wait")
        kill_at(site, point)
        restart(site, None)
        site.settle()
        await_end(site)
        site.assert_erased(objects)


@test
def a_kill_at_each_step_leaves_nothing_and_loses_nothing() -> None:
    for point in STEPS:
        erase_with_a_kill_at(point + ":1")


@test
def so_does_a_kill_at_each_stage_of_the_wipe() -> None:
    for stage in range(1, WIPE_STAGES + 1):
        erase_with_a_kill_at(f"wipe_after_stage:{stage}")


@test
def the_report_names_a_node_that_is_down_shared_mail_and_versions() -> None:
    with BucketSite(3, "mail_groups = 2;",
                    TUNE + ",erase_stalled_ms=500,erasure_stuck_ms=1") as site:
        answer = site.store.answer

        def versioned(request: Any) -> Any:
            reply, is_cut = answer(request)
            reply.headers["x-amz-version-id"] = "1"
            return reply, is_cut

        site.store.answer = versioned
        for user, group in (JANE, 1), (KIM, 1), (LEE, 2):
            site.user(user)
            site[0].ctl("user", "move", user, str(group))
        site.fill(JANE, [1, 2, 3, 3])
        texts = site.fill(KIM, [1])
        site.fill(LEE, [1, 2])
        site.fill(JANE, [1], folder="Copies")
        with site[0].imap(JANE) as imap:
            ok(imap.append("INBOX", None, None, letter("large", 9000)))
        site.flush()
        assert until(lambda: traces.find(site[2], SECRETS))
        site[2].stop()
        site.await_commits(60)
        site[0].ctl("user", "erase", JANE, "--no-wait")
        until(lambda: [one.get("node") for one in left(site[0])]
              == ["n3", None], site[0].diagnosis)
        status, report = site[0].try_ctl("user", "erase", JANE)
        assert status == 1 and kinds(report["left"]) == ["node", "bucket"]
        assert "n3 is down" in report["left"][1]["text"], report
        assert report["outside"][0]["count"] == 2, report
        await_trouble(site[0], "erasure_stuck")
        site[2].start(init=False)
        await_end(site)
        assert traces.find(site[2], SECRETS) == {}
        report = site[2].ctl("user", "erase", JANE)
        assert kinds(report["outside"]) == ["shared", "versions", "others",
                                            "system"]
        assert site.texts(site[2], KIM) == texts
        assert "erasure_stuck" not in troubles(site[0])


@test
def a_move_does_not_keep_an_old_object_alive() -> None:
    """Kim leaves a group that cannot repack for one that has had its pass."""
    with BucketSite(1, "mail_groups = 2;", TUNE) as site:
        for user in JANE, KIM:
            site.user(user)
            site[0].ctl("user", "move", user, "2")
        site.fill(JANE, [1], 20000)
        texts = site.fill(KIM, [2], 50000)
        site.flush()
        [old] = [key for key, size in site.bucket.sizes().items()
                 if size > 50000]
        site.store.inject(DENY, "PUT")
        site[0].ctl("user", "erase", JANE, "--no-wait")
        site[0].await_log("objects: group 2")
        site[0].ctl("user", "move", KIM, "1")
        site.store.heal()
        until(lambda: site[0].try_ctl("objects", "flush")
              and not left(site[0]), site[0].diagnosis)
        assert old not in site.bucket.keys()
        assert site.texts(site[0], KIM) == texts


@contextlib.contextmanager
def plain_node(**options: Any) -> Iterator[Any]:
    with with_api(murder.Node(settings="admin_page = true;", **options)) as n:
        n.user(JANE)
        with n.imap(JANE) as imap:
            ok(imap.append("INBOX", None, None, letter("large", 9000)))
        yield n


@test
def a_removed_user_is_erased_and_a_namesake_is_spared() -> None:
    with plain_node() as node:
        node.ctl("user", "remove", JANE)
        until(lambda: node.try_ctl("user", "add", JANE,
                                   stdin=murder.PASSWORD % JANE)[0] == 0)
        assert sieve_site.send(node, murder.message(1)) == ["250"]
        status, refusal = node.try_ctl("user", "erase", JANE)
        assert status == 1 and "several users" in refusal["text"], refusal
        first = refusal["text"].split(" (removed)")[0].split()[-1]
        preview = node.ctl_text("user", "erase", JANE, "--id", first, "-n")
        assert "with 1 message" in preview and "cannot be undone" in preview
        assert traces.find(node, SECRETS)
        shown = node.ctl_text("user", "erase", JANE, "--id", first)
        assert shown.startswith(f"erased {JANE}\nbeyond"), shown
        assert traces.find(node, SECRETS) == {}
        assert node.ctl("user", "show", JANE)["messages"] == 1
        assert not node.ctl("mailbox", "deleted")["mailboxes"]
        assert first in node.ctl_text("user", "erasures")
        assert "(erased)" in node.try_ctl("user", "erase", JANE)[1]["text"]
        assert "no user" in node.try_ctl("user", "erase", "joe")[1]["text"]
        node.verify()


@test
def names_in_former_domains_leave_the_history() -> None:
    names = [b"jane@example.org", b"jane@two.example", b"jane@three.example"]
    with plain_node() as node:
        node.user(KIM)
        node.ctl("domain", "rename", "example.org", "two.example", "--yes")
        node.ctl("domain", "rename", "two.example", "three.example", "--yes")
        for number, name in enumerate(names):
            assert sieve_site.send(node, murder.message(number), KIM,
                                   sender=name.decode()) == ["250"]
            until(functools.partial(traces.kinds, node, [name]),
                  accept={"history"}.issubset)
        node.ctl("user", "erase", "jane@three.example")
        assert "history" not in traces.kinds(node, names)
        assert "history" in traces.kinds(node, [KIM.encode()])


def deleters(node: Any, user: str) -> list[tuple[str, bool]]:
    """Of a kept message and a deleted folder: the name, and if it has an IP."""
    found = (node.ctl("message", "unexpunge", "--user", user,
                      "--list")["messages"]
             + node.ctl("mailbox", "deleted", "--user", user)["mailboxes"])
    return [(one["deleted_by"], "deleted_from" in one) for one in found]


@test
def what_the_user_did_in_other_accounts_goes_unless_it_is_held() -> None:
    """Jane's name there is that of a former domain."""
    secret = [NEEDLES["alarm", "body"]]
    settings = 'mail_groups = 2; store = { keep_expunged = "7d"; };'
    with dav_client.listening(murder.Node(settings=settings)) as node:
        for user in JANE, KIM, LEE:
            node.user(user)
        for user in KIM, LEE:
            node.ctl("mailbox", "acl", "--user", user, "INBOX", JANE,
                     "lrswikxte")
            inbox = "Other Users/" + user.split("@")[0]
            with node.imap(JANE) as imap:
                ok(imap.append(f'"{inbox}"', None, None, murder.message(1)))
                expunge(imap, inbox, "1")
                ok(imap.create(f'"{inbox}/Sub"'))
                ok(imap.append(f'"{inbox}/Sub"', None, None, murder.message(2)))
                ok(imap.delete(f'"{inbox}/Sub"'))
            assert (seen := deleters(node, user)) == [(JANE, True)] * 2, seen
        home = add_alarms(node, KIM)
        assert traces.find(node, secret)
        kim = dav_client.Client(node, KIM)
        token = kim.sync(home)[1]
        node.ctl("user", "hold", LEE)
        node.ctl("domain", "rename", "example.org", "two.example", "--yes")
        node.ctl("domain", "rename", "two.example", "three.example", "--yes")

        report = node.ctl("user", "erase", "jane@three.example")
        assert "on hold" in report["outside"][0]["text"], report
        assert deleters(node, "kim@three.example") == [
            ("(an erased user)", False)] * 2
        assert deleters(node, "lee@three.example") == [(JANE, True)] * 2
        assert traces.find(node, secret) == {}
        kim = dav_client.Client(node, KIM)
        assert kim.sync(home, token)[0] == {}
        kim.get(home + "a").expect(200)
        assert node.ctl("message", "unexpunge", "--user",
                        "kim@three.example")["count"] == 1
        node.verify()


@test
def a_leaver_whose_address_the_user_has_stays_a_deleter() -> None:
    with murder.Node(settings='store = { keep_expunged = "7d"; };') as node:
        for user in JANE, KIM, LEE:
            node.user(user)
        node.ctl("mailbox", "acl", "--user", KIM, "INBOX", LEE, "lrswite")
        assert sieve_site.send(node, murder.message(1), KIM) == ["250"]
        with node.imap(LEE) as imap:
            expunge(imap, "Other Users/kim", "1")
        node.ctl("user", "remove", LEE)
        node.ctl("alias", "add", LEE, JANE)
        node.ctl("user", "erase", JANE)
        assert deleters(node, KIM) == [(LEE, True)]


@test
def the_names_of_restored_folders_leave_every_file() -> None:
    """They are remembered with their UIDVALIDITY. One is Kim's by now."""
    names = [traces.needle(f"folder{number}") for number in range(150)]
    with murder.Node(settings="mail_groups = 1;") as node:
        backup = str(pathlib.Path(node.folder, "backup"))
        for user in JANE, KIM:
            node.user(user)
        with node.imap(JANE) as imap:
            for name in names:
                ok(imap.create(name.decode()))
        node.ctl("backup", backup)
        with murder.Node(settings="mail_groups = 1;") as new:
            new.ctl("restore", backup)
            new.ctl("mailbox", "rename",
                    "example.org!user.jane." + names[0].decode(),
                    "example.org!user.kim.Gift")
            assert traces.find(new, names)
            report = new.try_ctl("user", "erase", JANE)[1]
            assert kinds(report["left"]) == ["backup"], report
            assert not (found := traces.find(new, names)), found
            with new.imap(KIM) as imap:
                ok(imap.select("Gift"))
            new.verify()


@test
def a_hold_outranks_an_erasure() -> None:
    with plain_node() as node:
        node.ctl("user", "hold", JANE)
        for words in (), ("--dry-run",):
            status, refusal = node.try_ctl("user", "erase", JANE, *words)
            assert status == 1 and "user hold --end" in refusal["text"]
        assert node.ctl("user", "show", JANE)["enabled"]
        node.ctl("user", "hold", JANE, "--end", "--yes")
        node.ctl("user", "erase", JANE)
        assert traces.find(node, SECRETS) == {}


@test
def only_the_cluster_erases_through_the_api() -> None:
    with plain_node() as node:
        node.ctl("domain", "add", "example.org")
        node.user(KIM)
        node.ctl("domain", "grant", "example.org", KIM)
        path, body = f"/users/{JANE}/erase", {"wait": True}
        for api in log_in(node, KIM), Api(node, new_token(node, "plain")):
            assert api.send("POST", path, body)[0] == 403
            assert api.send("GET", "/erasures")[0] == 403
        api = Api(node, new_token(node, "ops", "--allow", "operations"))
        for empty in {}, None:
            assert api.send("POST", path, empty)[:2] == (
                400, {"error": "SYNTAX", "text": '"wait" is missing'})
        assert api.ok("POST", path + "?dry_run=true", body)["final"]
        assert api.ok("GET", "/erasures")["items"] == []
        report = api.ok("POST", path, body)
        assert report["left"] == [] and report["name"] == JANE, report
        assert [one["id"] for one in api.ok("GET", "/erasures")["items"]
                ] == [report["id"]]
        assert traces.find(node, SECRETS) == {}


@test
def an_unfinished_upgrade_refuses() -> None:
    with plain_node(env={"MURDER_TUNE": "feature_level=26"}) as node:
        status, refusal = node.try_ctl("user", "erase", JANE)
        assert status == 1 and "upgrade finish" in refusal["text"], refusal
        assert node.ctl("user", "show", JANE)["enabled"]


@test
def an_alias_leaves_every_file() -> None:
    alias = traces.needle("alias").lower()
    with murder.Node() as node:
        node.user(JANE)
        node.ctl("alias", "add", alias.decode() + "@example.org", JANE)
        assert traces.find(node, [alias])
        node.ctl("user", "erase", JANE)
        assert not (found := traces.find(node, [alias])), found
        node.verify()


test.run()
