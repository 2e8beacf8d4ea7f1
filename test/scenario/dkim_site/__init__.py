"""What the tests of DKIM keys and DNS records share."""

import base64
import contextlib
import subprocess
from typing import Any

import murder
import perimeter
from mta_client import Socketmap

SITE = """autoconfig.servers = [ "imaps://mail.site.test",
    "submissions://mail.site.test", "https://mail.site.test",
    "smtp://mx1.site.test", "smtp://mx2.site.test" ];"""

HOSTS = """
mail.site.test. IN A 192.0.2.9
mx1.site.test. IN A 192.0.2.1
mx2.site.test. IN A 192.0.2.2
mx2.site.test. IN AAAA 2001:db8::2
"""


def with_maps(node: Any) -> Any:
    """Before the node starts."""
    perimeter.listen(node, "socketmap", address=f"unix:{node.folder}/map")
    return node


def new_node(settings: str = SITE, **options: Any) -> Any:
    return with_maps(murder.Node(settings=settings, **options))


def ask(node: Any, name: str, key: str) -> str:
    maps = Socketmap(node.folder + "/map")
    with contextlib.closing(maps.sock), maps.file:
        return maps.ask(name, key)


def signer(node: Any, domain: str) -> tuple[str, bytes]:
    """The selector and the private key."""
    reply = ask(node, "dkim", domain)
    assert reply.startswith("OK "), reply
    _, selector, key = reply.split(" ")
    return selector, base64.b64decode(key, validate=True)


def openssl(*words: str, given: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *words], input=given, check=True,
                          capture_output=True).stdout
