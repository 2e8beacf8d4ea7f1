"""For tests of releases: a key of gpg, a clean tree and a web server."""

import contextlib
import functools
import http.server
import os
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

from debian_root import run

KEY = "releases@example.org"
BRIDGE = "10.0.0.254"  # of machines.Network


@contextlib.contextmanager
def throw_away_key() -> Iterator[str]:
    """Meanwhile gpg has this key and no other."""
    with tempfile.TemporaryDirectory() as home, mock.patch.dict(
            os.environ, GNUPGHOME=home):
        try:
            run("gpg", "--batch", "--passphrase", "", "--quick-generate-key",
                KEY, "ed25519", "sign", "never")
            yield KEY
        finally:
            run("gpgconf", "--kill", "gpg-agent")


def commit(tree: Path) -> None:
    """Makes the folder a git repository without changes."""
    for words in (["init"], ["add", "."], ["commit", "--message=test"]):
        run("env", "GIT_CONFIG_GLOBAL=/dev/null", "git", "-C", str(tree), "-c",
            "user.name=test", "-c", "user.email=" + KEY, *words)


class QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        pass


@contextlib.contextmanager
def serving(folder: Path) -> Iterator[str]:
    """The URL at which the machines find the folder."""
    handler = functools.partial(QuietHandler, directory=str(folder))
    with http.server.ThreadingHTTPServer((BRIDGE, 0), handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://{BRIDGE}:{server.server_port}"
        finally:
            server.shutdown()
