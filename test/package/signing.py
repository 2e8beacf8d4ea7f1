"""A key of gpg that lasts for one test, and a web server for a repository."""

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
