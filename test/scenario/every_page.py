#!/usr/bin/env python3
"""Damages each LMDB page of a small node in turn, with one start for each."""

import shutil

import murder
from damage import change
from damaged_pages import (COMMANDS, PAGE, answers, data_file, fill,
                           garbage_leaf, zeroes)

test = murder.Tests()


@test
def no_damaged_page_changes_an_answer():
    with murder.Node(settings="mail_groups = 1;") as node:
        folder = fill(node)
        good = answers(node)
        assert len(good) == len(COMMANDS)
        node.stop()
        intact = shutil.copytree(node.data, node.folder + "/intact")
        for top in (folder, "directory", "bodies/index"):
            path = data_file(node, top)
            for at in range(0, len(path.read_bytes().rstrip(b"\0")), PAGE):
                for content in (zeroes, garbage_leaf):
                    change(path, at, content(at))
                    node.start()
                    for command, data in answers(node).items():
                        assert data == good[command], (top, at, command, data)
                    node.try_ctl("verify")
                    node.stop()
                    shutil.rmtree(node.data)
                    shutil.copytree(intact, node.data)


test.run()
