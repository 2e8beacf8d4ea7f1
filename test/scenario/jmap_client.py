"""A small JMAP client for scenarios (RFC 8620 and 8621).

    node = jmap_client.enable(murder.Node())       before the node starts
    john = jmap_client.Client(node.jmap_port, "john", murder.PASSWORD % "john")
    john.call("Email/query", filter={"inMailbox": john.mailbox("inbox")})
"""

import base64
import functools
import json
import ssl
from collections.abc import Mapping, Sequence
from email.message import Message
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import quote, urlsplit

import murder

CORE, MAIL, SUBMISSION, VACATION, QUOTA = (
    "urn:ietf:params:jmap:" + name
    for name in ("core", "mail", "submission", "vacationresponse", "quota"))
SESSION_PATH = "/.well-known/jmap"

Json = dict[str, Any]


def enable(node: Any) -> Any:
    """Gives a node that has not started `jmap_port` and `jmaps_port`."""
    node.jmap_port, node.jmaps_port = murder.free_port(), murder.free_port()
    config = Path(node.config)
    config.write_text(config.read_text().replace(
        "listen = {", f'listen = {{ jmap = "127.0.0.1:{node.jmap_port}"; '
        f'jmaps = "127.0.0.1:{node.jmaps_port}";', 1))
    return node


def expand(template: str, **values: object) -> str:
    """Fills in a URL template of the session."""
    for name, value in values.items():
        template = template.replace("{%s}" % name, quote(str(value), safe=""))
    return template


def target(url: str) -> str:
    """The path and query: a client talks only to the port it was given."""
    if url.startswith("/"):
        return url
    return urlsplit(url)._replace(scheme="", netloc="").geturl()


class JmapError(AssertionError):
    """A method error, or an HTTP error with `status`. `arguments` holds the
    error object or the problem details."""

    def __init__(self, what: str, arguments: Json, status: int = 200) -> None:
        super().__init__(f"{what}: status {status}, {arguments}")
        self.type = arguments.get("type")
        self.arguments = arguments
        self.status = status


class Reply(NamedTuple):
    status: int
    headers: Message
    body: bytes

    def checked(self, what: str) -> bytes:
        """The body. Raises JmapError unless the status is 200 or 201."""
        if self.status in (200, 201):
            return self.body
        if "json" in self.headers.get_content_type():
            raise JmapError(what, json.loads(self.body), self.status)
        raise JmapError(what, {"detail": self.body[:2000]}, self.status)


class Event(NamedTuple):
    name: str  # "state" or "ping"
    data: Json
    id: str | None


class Events:
    """An open EventSource. next() waits for an event, up to the client's
    timeout. The iteration ends when the server ends the response."""

    def __init__(self, connection: HTTPConnection) -> None:
        self.connection = connection
        self.response = connection.getresponse()
        self.headers = self.response.headers
        if self.response.status != 200:
            with self:
                Reply(self.response.status, self.headers,
                      self.response.read()).checked("EventSource")

    def __iter__(self) -> "Events":
        return self

    def __next__(self) -> Event:
        fields: dict[str, str] = {}
        data = []
        while raw := self.response.readline():
            line = raw.decode().rstrip("\r\n")
            name, _, value = line.partition(":")
            if name == "data":
                data.append(value)
            elif line:
                fields[name] = value.removeprefix(" ")
            elif data:
                return Event(fields.get("event", "message"),
                             json.loads("\n".join(data)), fields.get("id"))
            else:
                fields = {}
        raise StopIteration

    def close(self) -> None:
        self.response.close()
        self.connection.close()

    def __enter__(self) -> "Events":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class Client:
    """One connection. It is opened again after a response has closed it.

    Without a user, the password is sent as a Bearer token. Without both, no
    credentials are sent.
    """

    def __init__(self, port: int, user: str | None, password: str | None,
                 tls: bool = False, host: str = "127.0.0.1",
                 timeout: float = 90) -> None:
        self.host, self.port, self.tls, self.timeout = host, port, tls, timeout
        self.headers = {}
        if user:
            self.headers["Authorization"] = "Basic " + base64.b64encode(
                f"{user}:{password}".encode()).decode()
        elif password:
            self.headers["Authorization"] = "Bearer " + password
        self.connection = self.connect()

    def connect(self) -> HTTPConnection:
        if self.tls:
            return HTTPSConnection(self.host, self.port, timeout=self.timeout,
                                   context=ssl._create_unverified_context())
        return HTTPConnection(self.host, self.port, timeout=self.timeout)

    def close(self) -> None:
        self.connection.close()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def http(self, method: str, path: str, body: bytes | str | None = None,
             headers: Mapping[str, str] | None = None) -> Reply:
        """`path` may be a URL of the session."""
        try:
            self.connection.request(
                method, target(path),
                body.encode() if isinstance(body, str) else body,
                {**self.headers, **(headers or {})})
            response = self.connection.getresponse()
            return Reply(response.status, response.headers, response.read())
        except (OSError, HTTPException):
            self.close()
            raise

    @functools.cached_property
    def session(self) -> Json:
        """Fetched at its first use, and again after `del client.session`."""
        reply = self.http("GET", SESSION_PATH)
        if reply.status in (301, 302, 307, 308):  # Cyrus
            reply = self.http("GET", reply.headers["Location"])
        return dict(json.loads(reply.checked("the session")))

    @property
    def account(self) -> str:
        return str(self.session["primaryAccounts"][MAIL])

    def request(self, calls: Sequence[Sequence[Any]],
                using: Sequence[str] | None = None, **more: Any) -> Json:
        """Sends [name, arguments, id] triples as they are; the whole response.
        By default it uses those of the five capabilities above that the server
        has. `more` is added to the request, such as createdIds."""
        if using is None:
            using = [name for name in (CORE, MAIL, SUBMISSION, VACATION, QUOTA)
                     if name in self.session["capabilities"]]
        return dict(json.loads(self.http(
            "POST", self.session["apiUrl"],
            json.dumps({"using": using, "methodCalls": calls, **more}),
            {"Content-Type": "application/json"}).checked("the request")))

    def call(self, name: str, /, **args: Any) -> Json:
        """The arguments of the first response. accountId=None leaves it out."""
        if args.setdefault("accountId", self.account) is None:
            del args["accountId"]
        response = self.request([[name, args, "0"]])["methodResponses"][0]
        if response[0] == "error":
            raise JmapError(name, response[1])
        assert (response[0], response[2]) == (name, "0"), response
        return dict(response[1])

    def upload(self, data: bytes, type: str,
               account: str | None = None) -> Json:
        """The server's reply: accountId, blobId, type and size."""
        url = expand(self.session["uploadUrl"],
                     accountId=account or self.account)
        return dict(json.loads(self.http(
            "POST", url, data, {"Content-Type": type}).checked("the upload")))

    def download(self, blob_id: str, account: str | None = None) -> bytes:
        return self.http("GET", expand(
            self.session["downloadUrl"], accountId=account or self.account,
            blobId=blob_id, name="blob", type="application/octet-stream")
        ).checked("the download of " + blob_id)

    def mailbox(self, role_or_name: str, account: str | None = None) -> str:
        """The id of the mailbox with this role, or else with this name."""
        boxes = self.call("Mailbox/get", accountId=account or self.account,
                          properties=["role", "name"])["list"]
        for key in ("role", "name"):
            for box in boxes:
                if box[key] == role_or_name:
                    return str(box["id"])
        raise AssertionError(f"no mailbox {role_or_name} in {boxes}")

    def events(self, types: str = "*", closeafter: str = "no", ping: int = 0,
               last_event_id: str | None = None) -> Events:
        """Opens another connection, and returns once the server has replied."""
        url = expand(self.session["eventSourceUrl"], types=types,
                     closeafter=closeafter, ping=ping)
        headers = {**self.headers, "Accept": "text/event-stream"}
        if last_event_id is not None:
            headers["Last-Event-ID"] = last_event_id
        connection = self.connect()
        connection.request("GET", target(url), headers=headers)
        return Events(connection)
