"""Keys and tokens of an OAuth provider, made by Debian's PyJWT."""

import json
import subprocess
import time
from pathlib import Path
from typing import Any

ISSUER = "https://login.example.org"
AUDIENCE = "imap"

# The python3 on the PATH may be another than Debian's.
HELPER = """
import json, sys, jwt
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from jwt.algorithms import RSAAlgorithm
from jwt.utils import base64url_encode
keys = {}
def make(name, kind):
    if kind == "RSA":
        keys[name] = rsa.generate_private_key(65537, 2048)
        return json.loads(RSAAlgorithm.to_jwk(keys[name].public_key()))
    keys[name] = ec.generate_private_key(ec.SECP256R1())
    point = keys[name].public_key().public_numbers()
    return {"kty": "EC", "crv": "P-256", **{
        c: base64url_encode(getattr(point, c).to_bytes(32, "big")).decode()
        for c in "xy"}}
def sign(name, algorithm, header, claims):
    return jwt.encode(claims, keys.get(name, name), algorithm, header)
for line in sys.stdin:
    verb, *words = json.loads(line)
    print(json.dumps({"make": make, "sign": sign}[verb](*words)), flush=True)
"""


class Provider:
    """Publishes the keys "rsa" and "ec" in `path`."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.helper = subprocess.Popen(
            ["/usr/bin/python3", "-c", HELPER], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, text=True)
        self.keys = {"rsa": self.ask("make", "rsa", "RSA"),
                     "ec": self.ask("make", "ec", "EC"),
                     "next": self.ask("make", "next", "RSA")}
        self.publish("rsa", "ec")

    def __enter__(self) -> "Provider":
        return self

    def __exit__(self, *failure: object) -> None:
        self.helper.communicate()

    def ask(self, *words: object) -> Any:
        assert self.helper.stdin and self.helper.stdout
        print(json.dumps(words), file=self.helper.stdin, flush=True)
        return json.loads(self.helper.stdout.readline())

    def publish(self, *names: str) -> None:
        self.path.write_text(json.dumps({"keys": [
            {**self.keys[name], "kid": name} for name in names]}))

    def settings(self, more: str = "") -> str:
        return ('oauth = { keys_file = "%s"; issuer = "%s"; audience = "%s"; '
                "%s };" % (self.path, ISSUER, AUDIENCE, more))

    def token(self, email: str, key: str | None = "rsa",
              algorithm: str = "RS256", header: dict[str, Any] | None = None,
              **changes: object) -> str:
        """A change to None leaves the claim out."""
        claims = {"iss": ISSUER, "aud": AUDIENCE, "email": email,
                  "exp": int(time.time()) + 3600, **changes}
        return str(self.ask(
            "sign", key, algorithm, {"kid": key} if header is None else header,
            {name: value for name, value in claims.items()
             if value is not None}))
