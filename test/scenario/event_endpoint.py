"""An HTTP server on loopback that stands for an endpoint and for rspamd."""

import base64
import hmac
import http.server
import json
import ssl
import tempfile
import threading
from pathlib import Path
from typing import Any

import murder
from polling import until

KEY = b"a key of thirty-two bytes, or so"
POISON = b"rspamd fails on this"


class Handler(http.server.BaseHTTPRequestHandler):
    server: "Endpoint"

    def is_signed(self, body: bytes) -> bool:
        head = "%(webhook-id)s.%(webhook-timestamp)s." % self.headers
        mac = hmac.digest(KEY, head.encode() + body, "sha256")
        return (self.headers["webhook-signature"]
                == "v1," + base64.b64encode(mac).decode())

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status = 500 if POISON in body else self.server.status
        if status == 200 and self.path.startswith("/learn"):
            self.server.learned.append(
                (self.path, self.headers["Deliver-To"], body))
        elif status == 200 and self.is_signed(body):
            for event in json.loads(body)["events"]:
                self.server.events[self.path, event["id"]] = event
        self.send_response(status)
        self.end_headers()

    def log_message(self, *words: Any) -> None:
        pass


class Endpoint(http.server.ThreadingHTTPServer):
    def __init__(self, certificate: Path | None = None) -> None:
        super().__init__(("127.0.0.1", murder.free_port()), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        if certificate:
            self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self.tls.load_cert_chain(certificate)
            self.socket = self.tls.wrap_socket(self.socket, server_side=True)
            self.url = self.url.replace("http", "https")
        self.status = 200
        self.events: dict[tuple[str, str], dict[str, Any]] = {}
        self.learned: list[tuple[str, str, bytes]] = []
        self.folder = tempfile.TemporaryDirectory()
        self.secret = self.folder.name + "/secret"
        with open(self.secret, "wb") as out:
            out.write(b"whsec_%s\n" % base64.b64encode(KEY))
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def entry(self, name: str, more: str = "") -> str:
        """An element of events.endpoints."""
        return (f'{{ name = "{name}"; url = "{self.url}/{name}"; '
                f'secret_file = "{self.secret}"; {more} }}')

    def found(self, name: str, **fields: object) -> list[dict[str, Any]]:
        return [event for (path, _), event in self.events.copy().items()
                if path == "/" + name and fields.items() <= event.items()]


def queues(node: murder.Node) -> dict[str, Any]:
    answer = until(lambda: node.try_ctl("events", "list"), "events list",
                   accept=lambda result: result[0] == 0)[1]
    return {row["name"]: row for row in answer["receivers"]}


def await_queues(node: murder.Node, **groups: int) -> None:
    """Waits until each named receiver has a queue in so many groups."""
    until(lambda: {name.replace("-", "_"): row["groups"]
                   for name, row in queues(node).items()},
          "the queues", accept=groups.__eq__, interval=0.2)


def await_sent(node: murder.Node) -> None:
    until(lambda: [row for row in queues(node).values() if row["queued"]],
          "empty queues", 120, accept=lambda rows: not rows, interval=0.2)
