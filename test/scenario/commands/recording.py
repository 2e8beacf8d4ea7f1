#!/usr/bin/env python3
"""tools/record replaces a result in a page and leaves the rest alone."""

import os
import re
import subprocess
import tempfile

import murder

test = murder.Tests()
HEAD = "| test | result |\n|---|---|\n"
PAGE = "before\n<!-- begin a -->\n\n%s\n<!-- end a -->\nafter\n"


def record(page, text, *options):
    """The finished process, and the page afterwards."""
    with tempfile.NamedTemporaryFile("w+", encoding="utf-8") as file:
        file.write(page)
        file.flush()
        done = subprocess.run(
            [os.path.join(murder.ROOT, "tools/record"), *options, file.name,
             "a"], input=text, text=True, capture_output=True, check=False)
        file.seek(0)
        return done, file.read()


@test
def a_block_is_replaced():
    assert record(PAGE % "old\n", "new\n")[1] == PAGE % "new\n"


@test
def a_row_replaces_the_row_of_the_same_test():
    _, page = record(PAGE % (HEAD + "| x | 1 |\n| y | 2 |\n"),
                     HEAD + "| x | 3 |\n| z | 4 |\n", "--rows")
    assert page == PAGE % (HEAD + "| x | 3 |\n| y | 2 |\n| z | 4 |\n"), page


@test
def a_page_without_markers_gets_them_with_commit_and_machine():
    _, page = record("text\n", "@COMMIT@ on @MACHINE@\n")
    assert re.fullmatch(r"text\n\n<!-- begin a -->\n\n[\w-]+ on \d+ cores.*"
                        r"\n\n<!-- end a -->\n", page), page


@test
def a_lone_marker_loses_neither_the_page_nor_the_result():
    broken = "<!-- begin a -->\nprose\n"
    done, page = record(broken, "figure\n")
    assert done.returncode == 1 and page == broken, (done, page)
    assert "<!-- end a -->" in done.stderr and "figure" in done.stderr, done


test.run()
