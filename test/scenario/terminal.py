"""murderctl at a terminal, and checks of commands that cannot be undone."""

import contextlib
import os
import pty
import subprocess

import murder

QUESTION = "? [y/N]"


def at_terminal(node, typed, *words, stdout=None, **options):
    """The exit status of murderctl, and what the terminal shows."""
    ours, its = pty.openpty()
    shown = b""
    with subprocess.Popen(
            [os.path.join(murder.BUILD, "murderctl"), "--socket",
             os.path.join(node.data, "admin.sock"), *words],
            stdin=its, stdout=stdout or its, stderr=its, **options) as process:
        os.close(its)
        with contextlib.suppress(OSError):  # EIO: murderctl has ended
            if callable(typed):
                typed = typed(lambda text: read_until(ours, text),
                              lambda text: os.write(ours, text.encode()))
            os.write(ours, typed.encode())
            while piece := os.read(ours, 4096):
                shown += piece
    os.close(ours)
    return process.returncode, shown.decode()


def read_until(terminal, text):
    shown = b""
    while text.encode() not in shown:
        shown += os.read(terminal, 1)


def is_guarded(node, wanted, *words):
    """The dry run and the question both say `wanted`; the answer is no."""
    done = node.run_ctl(*words, "--dry-run")
    assert done.returncode == 0 and wanted in done.stdout, (words, done)
    assert node.ctl(*words, "--dry-run", "--yes"), words
    status, shown = at_terminal(node, "n\n", *words)
    assert status == 1 and wanted in shown and QUESTION in shown, (words, shown)


def confirm(node, wanted, *words):
    """The same, and then a yes. Returns what the terminal shows."""
    is_guarded(node, wanted, *words)
    status, shown = at_terminal(node, "y\n", *words)
    assert status == 0 and wanted in shown, (words, shown)
    return shown
