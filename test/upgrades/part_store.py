"""The converters of bodies and MIME structures, and old rules of expiry."""

import pathlib
import tempfile

import crash_pair
import damage
import murder
import perimeter
from imap import listed_fields
from imap_client import Imap
from polling import until
from releases import Release
from rig import NEW, from_releases, three_nodes, use
from storage import compression, expiring

ONE_GROUP = "mail_groups = 1;"
DONE = "all MIME structures are up to date"
NO_GROUP_PASS = f"reparse_groups_at_ms={2**62}"


def old_node(old: Release) -> murder.Node:
    node = murder.Node(settings=ONE_GROUP)
    use(node, old.build)
    return node


def run_new(node: murder.Node, tune: str = "") -> None:
    node.stop()
    use(node, NEW)
    node.env["MURDER_TUNE"] = "reparse_round_ms=100," + tune
    node.start()


def stored(node: murder.Node) -> dict[pathlib.Path, bytes]:
    """Without the zeroes that the writer has allocated."""
    files = [*compression.segments(node),
             *pathlib.Path(node.data).glob("bodies.audit")]
    return {path: path.read_bytes().rstrip(b"\0") for path in files}


@from_releases(lambda level: level < 9)
def old_mail_is_converted_despite_power_cuts(old: Release) -> None:
    total = compression.TOTAL
    quick = {"MURDER_TUNE": "upkeep_ms=50"}
    node = murder.Node(shim=True)
    use(node, old.build)
    # In a program built without it, ASan would hang in the shim's mkdir as it
    # makes the folder of its log.
    env, node.env = node.env, node.env | murder.asan_options("log_path=stderr")
    with node:
        node.env = env
        compression.fill(node)
        run_new(node, "upkeep_ms=3600000")
        compression.expect_mail(node)
        assert node.ctl("status")["bodies"]["unconverted_bytes"] > total
        assert "still to convert" in node.ctl_text("status")
        node.stop()
        plain = b"".join(stored(node).values())
        assert all(text in plain for text in compression.MESSAGES)
        for seed, point in enumerate((
                "body_convert_before_sync:2", "compact_before_sync:1",
                "compact_before_commit:1", "compact_before_checkpoint:1",
                "compact_before_remove:1")):
            node.try_start(env={**quick, "MURDER_CRASH_AT": point}, init=False)
            assert node.process.wait(60) == crash_pair.CRASH_STATUS, point
            node.power_cut("tear" if seed % 2 else "lose", seed)
        node.start(env=quick)
        until(lambda: node.ctl("status")["bodies"], seconds=murder.START_S,
              accept=lambda bodies: bodies["octets"] < total / 10
              and not bodies["unconverted_bytes"])
        assert "still to convert" not in node.ctl_text("status")
        node.sweep()
        sizes = [path.stat().st_size for path in compression.segments(node)]
        assert sum(sizes) < total / 10, sizes
        compression.expect_mail(node)


@from_releases(lambda level: level == 4)
def a_node_that_waits_converts_and_moves_nothing(old: Release) -> None:
    with three_nodes(old.build) as nodes:
        node = nodes[0]
        compression.fill(node)
        nodes.settle()
        for each in nodes:
            each.stop()
        before = stored(node)
        use(node, NEW)
        node.try_start(env={"MURDER_TUNE": "upkeep_ms=1"}, init=False)
        node.await_log("waiting for feature level")
        for _ in range(20):
            node.ctl("status")
        node.stop()
        assert stored(node) == before
        use(node, old.build)
        for each in nodes:
            each.start()
        nodes.settle()
        compression.expect_mail(node)


@from_releases(lambda level: level == 20)
def stored_mail_gets_the_listed_fields_once(old: Release) -> None:
    items = "FETCH 1:* (MODSEQ ENVELOPE BODYSTRUCTURE)"
    with old_node(old) as node:
        for user in "john", "jane":
            node.user(user)
            listed_fields.store(node, user, 120)
        listed_fields.load(Imap(node.imap_port, "john"), listed_fields.ODD_MAIL)
        before = Imap(node.imap_port, "john", mailbox="INBOX").ok(items)

        # A mailbox in use does not depend on the pass over its group.
        run_new(node, NO_GROUP_PASS)
        node.ctl("upgrade", "finish")
        Imap(node.imap_port, "jane", mailbox="INBOX").ok("FETCH 1 ENVELOPE")
        node.await_log("cached the header fields of mailbox")

        run_new(node, "reparse_fill_percent=0")  # no room
        assert not listed_fields.reads_bodies(node, "jane")
        assert listed_fields.reads_bodies(node, "john")
        assert DONE not in node.log_text()

        run_new(node)
        node.await_log(DONE)
        assert not listed_fields.reads_bodies(node, "john")
        john = Imap(node.imap_port, "john")
        listed_fields.compare(john)
        john.ok("SELECT INBOX")
        assert john.ok(items) == before
        assert node.log_text().count(DONE) == 1
        assert node.log_text().count("cached the header fields") == 1
        node.verify()


@from_releases(lambda level: level < 24)
def an_unreadable_message_is_reported_and_tried_again(old: Release) -> None:
    with old_node(old) as node:
        node.user("john")
        listed_fields.store(node, "john")
        run_new(node, NO_GROUP_PASS)
        node.ctl("upgrade", "finish")
        node.stop()
        damage.delete(node)
        node.env["MURDER_TUNE"] = "reparse_round_ms=100"
        node.start()
        node.await_log("cannot update the MIME structures of")
        assert DONE not in node.log_text()

        listed_fields.store(node, "john")  # brings the bodies back
        run_new(node)
        node.await_log(DONE)
        assert not listed_fields.reads_bodies(node, "john")


@from_releases(lambda level: level == 10)
def no_upgrade_or_restore_starts_an_old_expiry(old: Release) -> None:
    rules = expiring.RULES % "0s"
    with tempfile.TemporaryDirectory() as backup:
        with old_node(old) as node:
            expiring.annotate(node, "old")
            perimeter.configure(node, rules.removeprefix(ONE_GROUP))
            run_new(node, "expiry_margin_ms=0")
            node.ctl("upgrade", "finish")
            node.ctl("backup", backup)
            expiring.await_due(node)
        with murder.Node(settings=rules, env=expiring.NO_MARGIN) as node:
            node.ctl("restore", backup)
            expiring.await_due(node)
            node.verify()
