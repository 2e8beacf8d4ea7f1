"""Stored bodies are converted, moved and indexed without loss."""

import cluster
import murder
from damage import moved_segments, segments
from murder import message, ok
from polling import until
from releases import RELEASES
from rig import (NEW, assert_no_damage, assert_replicas_agree, from_releases,
                 restart, start_in_vain, switch, three_nodes, upgrade_all, use)
from samples import (PACKED_LEVEL, Samples, assert_old_formats, inline_sizes,
                     stored_plainly)


def await_conversion(nodes, texts):
    def unconverted():
        return [
            node.name for node in nodes
            if node.status()["bodies"]["unconverted_bytes"]
            or stored_plainly(node, texts)
        ]

    until(lambda: not unconverted(), unconverted, cluster.SETTLE_S,
          interval=0.5)


@from_releases(lambda level: level < PACKED_LEVEL)
def old_bodies_are_whole_after_conversion_and_compaction(old):
    with three_nodes(old.build) as nodes:
        samples = Samples(nodes[0])
        for node in nodes:
            samples.write(node)
        nodes.settle()
        for node in nodes:
            assert_old_formats(node, samples.texts)
        upgrade_all(nodes)
        samples.assert_whole(nodes)
        await_conversion(nodes, samples.texts)
        samples.assert_whole(nodes)
        # This also shows that assert_old_formats can see the new formats.
        added = samples.write(nodes[0])
        nodes.settle()
        assert len(added[0]) in inline_sizes(nodes[1])
        assert not stored_plainly(nodes[1], added)
        samples.expunge_most(nodes[2])
        nodes.settle()
        for node in nodes:
            before = node.status()["bodies"]["segment_octets"]
            node.sweep()
            assert node.status()["bodies"]["segment_octets"] < before * 0.7
            switch(nodes, node, NEW, murder.Node.kill)
        samples.assert_whole(nodes)
        assert_no_damage(nodes)
        assert_replicas_agree(nodes)


@from_releases(lambda level: level == 10)
def old_segments_move_into_subdirectories(old):
    texts = [message(n, 70000) for n in range(520)]
    node = murder.Node()
    use(node, old.build)
    with node:
        node.user("john")
        with node.imap("john") as imap:
            for text in texts:
                ok(imap.append("INBOX", None, None, text))
        assert len(segments(node)) >= len(texts)
        restart(node, NEW, murder.Node.kill)
        until(lambda: len(moved_segments(node)) >= len(texts), node.diagnosis)
        node.kill()
        # They would miss the moved files, and give their numbers to new ones.
        for earlier in RELEASES:
            if earlier.level <= old.level and earlier.is_built():
                refused = start_in_vain(node, earlier)
                assert "/node: unknown version" in refused.stderr, refused
        node.start()
        with node.imap("john") as imap:
            ok(imap.select("INBOX"))
            found = ok(imap.fetch("1:*", "(BODY.PEEK[])"))
        assert [one[1] for one in found[::2]] == texts
        node.verify()


@from_releases(lambda level: level == 10)
def old_mail_gets_a_reference_index(old):
    tune = {"MURDER_TUNE": "ref_index_from=1,ref_index_ms=50,ref_index_rows=7,"
                           "upkeep_ms=100,sweep_first_ms=100,sweep_ms=100"}
    with three_nodes(old.build) as nodes:
        def logged(text):
            return any(text in node.log_text() for node in nodes)

        nodes[0].user("john")
        with nodes[0].imap("john") as imap:
            for number in (*range(30), 0):
                ok(imap.append("INBOX", None, None, message(number)))
        assert not logged("reference index")
        upgrade_all(nodes, env=tune)
        until(lambda: logged("the reference index is complete"), "no index",
              cluster.SETTLE_S)
        nodes.settle()
        for node in nodes:
            node.sweep()
        with nodes[0].imap("john") as imap:
            ok(imap.select("INBOX"))
            ok(imap.store("1:3", "+FLAGS.SILENT", r"(\Deleted)"))
            ok(imap.expunge())
        for node in nodes:
            node.await_log("(partial, 3 rows read)")
            assert node.verify()["bodies"] == 28
