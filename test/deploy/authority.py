"""pebble, an ACME authority, for which all names are one address."""

import contextlib
import json
import os
import subprocess
from collections.abc import Iterator

import containers
from polling import until


@contextlib.contextmanager
def authority(own_address: str, address: str) -> Iterator[str]:
    """Listens on port 4000, and yields its certificate."""
    folder = containers.folder()
    own = containers.run(
        "openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc", "-subj",
        "/CN=pebble", "-addext", f"subjectAltName=IP:{own_address}",
        "-keyout", folder / "key.pem")
    (folder / "chain.pem").write_text(own)
    (folder / "pebble.json").write_text(json.dumps({"pebble": {
        "listenAddress": f"{own_address}:4000", "certificate": "chain.pem",
        "privateKey": "key.pem", "httpPort": 80, "tlsPort": 443}}))
    commands = (
        ["pebble-challtestsrv", "-dns01", "127.0.0.1:4053", "-management",
         "127.0.0.1:4054", "-http01", "", "-https01", "", "-tlsalpn01", "",
         "-defaultIPv4", address, "-defaultIPv6", ""],
        ["pebble", "-config", "pebble.json", "-dnsserver", "127.0.0.1:4053"])
    with contextlib.ExitStack() as stack:
        for words in commands:
            process = stack.enter_context(subprocess.Popen(
                words, cwd=folder, stdout=subprocess.DEVNULL,
                env=dict(os.environ, PEBBLE_VA_NOSLEEP="1")))
            stack.callback(process.kill)
        until(lambda: containers.run("ss", "-Hltn", "sport = 4000"), "pebble")
        yield own
