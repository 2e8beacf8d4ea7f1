#!/usr/bin/env python3
"""`backup --every` adds snapshots, at a cost that follows the change."""

import contextlib
import json
import signal

import backup_site as site
import murder
from backup_site import append, fails, run

test = murder.Tests()


@contextlib.contextmanager
def running(node, path, period="1s", **env):
    process = site.start(node, "backup", path, "--every", period, **env)
    try:
        yield process
        process.send_signal(signal.SIGTERM)
        process.send_signal(signal.SIGCONT)
        errors = process.communicate(timeout=600)[1]
        assert process.returncode == 0, errors
    finally:
        process.kill()
        process.wait()


def next_round(process, wanted=lambda _: True):
    for _, text in zip(range(600), process.stdout):
        line = json.loads(text)
        if "complete" in line and wanted(line):
            return line
    process.kill()
    raise AssertionError(process.stderr.read())


@test
def it_goes_on_after_the_node_was_down():
    with site.directory() as path, murder.Node() as node:
        node.user("jane")
        with running(node, path) as process:
            assert next_round(process)["complete"]
            node.stop()
            assert "snapshot" not in next_round(
                process, lambda line: not line["complete"])
            node.start()
            append(node.imap("jane"), "INBOX", 1)
            assert next_round(process,
                              lambda line: line.get("messages"))["complete"]
        assert run(node, "backup", "verify", path)["ok"]
        assert "from 1s to 1d" in fails(node, "backup", path, "--every", "0s",
                                        status=2)
        assert "neither empty nor a backup" in fails(
            node, "backup", path / "packs", "--every", "1s")


test.run()
