"""The web server of an OAuth provider, with TLS, on loopback."""

import base64
import http.server
import json
import ssl
import subprocess
import threading
import urllib.parse
from pathlib import Path
from typing import Any

from oauth_provider import Provider

SECRET = "s3:cr+t"


def make_certificate(path: Path) -> Path:
    """For 127.0.0.1 only. The file has the key too."""
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
         "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=" + path.name,
         "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", path, "-out",
         path], check=True, capture_output=True)
    return path


class Handler(http.server.BaseHTTPRequestHandler):
    server: "Server"

    def answer(self, form: dict[str, str]) -> tuple[int, object]:
        server = self.server
        given = self.headers.get("Authorization", " ").split(" ")[1]
        if server.outage:
            return server.outage
        if self.path == "/.well-known/openid-configuration":
            return 200, server.discovery
        if self.path == "/keys":
            return 200, json.loads(server.provider.path.read_text())
        if self.path == "/userinfo":
            return 200 if given in server.tokens else 401, server.tokens.get(
                given)
        client = base64.b64decode(given).decode().split(":")
        if list(map(urllib.parse.unquote_plus, client)) != server.client:
            return server.refusal
        return 200, server.tokens.get(form["token"], {"active": False})

    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.paths.append(self.path)
        self.server.awake.wait()
        status, value = self.answer(dict(urllib.parse.parse_qsl(body.decode())))
        text = json.dumps(value).encode()
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def do_POST(self) -> None:
        self.do_GET()


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 64

    def __init__(self, provider: Provider) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.provider = provider
        self.ca = make_certificate(provider.path.with_name("provider.pem"))
        self.url = f"https://127.0.0.1:{self.server_port}"
        self.discovery = {"issuer": self.url, "jwks_uri": self.url + "/keys",
                          "introspection_endpoint": self.url + "/introspect"}
        self.tokens: dict[str, Any] = {}  # the answer about each
        self.client = ["imap", SECRET]
        self.refusal: tuple[int, object] = 401, {}  # of another client
        self.outage: tuple[int, object] | None = None  # answers all requests
        self.paths: list[str] = []  # of the requests so far
        self.awake = threading.Event()
        self.awake.set()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.ca)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *failure: object) -> None:
        self.shutdown()
        self.server_close()
