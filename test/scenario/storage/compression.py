#!/usr/bin/env python3
"""Bodies are compressed from feature level 9 on, and older ones converted."""

import pathlib

import crash_pair
import murder
from murder import message, ok
from polling import until

test = murder.Tests()

MESSAGES = [message(i, size)
            for i, size in enumerate([1100, 5000, 40000, 300000] * 3)]
TOTAL = sum(map(len, MESSAGES))
OLD = {"MURDER_TUNE": "feature_level=8,upkeep_ms=50"}
NEW = {"MURDER_TUNE": "upkeep_ms=50"}


def segments(node):
    return list(pathlib.Path(node.data).glob("bodies/**/*.seg"))


def fill(node):
    node.user("john")
    imap = node.imap("john")
    for text in MESSAGES:
        ok(imap.append("INBOX", None, None, text))
    imap.logout()


def expect_mail(node):
    imap = node.imap("john")
    ok(imap.select("INBOX"))
    data = ok(imap.fetch("1:*", "(BODY.PEEK[])"))
    assert [item[1] for item in data[::2]] == MESSAGES
    data = ok(imap.fetch("4", "(BODY.PEEK[]<131000.200>)"))
    assert data[0][1] == MESSAGES[3][131000:131200]
    assert ok(imap.search(None, "BODY", '"of message 7"')) == [b"8"]
    imap.logout()
    node.verify()


def await_conversion(node):
    def converted(bodies):
        return bodies["octets"] < TOTAL / 10 and not bodies["unconverted_bytes"]

    until(lambda: node.ctl("status")["bodies"], seconds=murder.START_S,
          accept=converted)


@test
def new_mail_is_compressed_and_a_sweep_returns_all_space():
    with murder.Node() as node:
        fill(node)
        expect_mail(node)
        bodies = node.ctl("status")["bodies"]
        assert bodies["raw_bytes"] == TOTAL, bodies
        assert bodies["octets"] < TOTAL / 10, bodies
        assert "compressed from" in node.ctl_text("status")
        imap = node.imap("john")
        ok(imap.select("INBOX"))
        ok(imap.store("1:*", "+FLAGS.SILENT", r"(\Deleted)"))
        ok(imap.expunge())
        imap.logout()
        assert node.sweep()["bodies"] == len(MESSAGES)
        assert segments(node) == []


@test
def old_mail_is_converted_after_the_upgrade_despite_power_cuts():
    if not murder.has_faults():
        return
    with murder.Node(env=OLD, shim=True) as node:
        fill(node)
        expect_mail(node)
        assert node.ctl("status")["bodies"]["unconverted_bytes"] > TOTAL
        assert "still to convert" in node.ctl_text("status")
        node.stop()
        stored = b"".join(path.read_bytes() for path in segments(node))
        assert all(text in stored for text in MESSAGES)
        for seed, point in enumerate((
                "body_convert_before_sync:2", "compact_before_sync:1",
                "compact_before_commit:1", "compact_before_checkpoint:1",
                "compact_before_remove:1")):
            node.try_start(env={**NEW, "MURDER_CRASH_AT": point}, init=False)
            assert node.process.wait(60) == crash_pair.CRASH_STATUS, point
            node.power_cut("tear" if seed % 2 else "lose", seed)
        node.start(env=NEW)
        await_conversion(node)
        assert "still to convert" not in node.ctl_text("status")
        node.sweep()
        sizes = {path.name: path.stat().st_size for path in segments(node)}
        assert sum(sizes.values()) < TOTAL / 10, sizes
        expect_mail(node)


test.run()
