"""A client of the REST API."""

import contextlib
import http.client
import json
import ssl
from typing import Any
from urllib.parse import urlencode

import murder
from perimeter import listen


def with_api(node: murder.Node) -> murder.Node:
    """Before the node starts."""
    node.api_port = listen(node, "api")
    node.apis_port = listen(node, "apis")
    return node


def new_token(node: murder.Node, name: str, *options: str) -> str:
    return str(node.ctl_text("api-token", "create", name, *options).strip())


class Api:
    def __init__(self, node: murder.Node, token: str | None,
                 tls: bool = False) -> None:
        self.node = node
        self.token = token
        self.tls = tls
        self.fields: dict[str, str] = {}  # of every request

    def connect(self) -> http.client.HTTPConnection:
        if self.tls:
            return http.client.HTTPSConnection(
                "127.0.0.1", self.node.apis_port, timeout=120,
                context=ssl._create_unverified_context())
        return http.client.HTTPConnection("127.0.0.1", self.node.api_port,
                                          timeout=120)

    def send(self, method: str, path: str, body: object = None,
             fields: dict[str, str] | None = None) -> tuple[int, Any]:
        """A body of bytes is sent as it is, any other as JSON."""
        headers = {"Content-Type": "application/json", **self.fields,
                   **(fields or {})}
        if self.token:
            headers["Authorization"] = "Bearer " + self.token
        data = (body if body is None or isinstance(body, bytes)
                else json.dumps(body).encode())
        with contextlib.closing(self.connect()) as connection:
            connection.request(method, "/api/v1" + path, data, headers)
            response = connection.getresponse()
            return response.status, json.load(response)

    def ok(self, method: str, path: str, body: object = None) -> Any:
        status, result = self.send(method, path, body)
        assert status in (200, 201), (method, path, status, result)
        return result

    def items(self, path: str, **query: object) -> list[Any]:
        """Of all pages."""
        items: list[Any] = []
        while True:
            page = self.ok("GET", path + "?" + urlencode(query))
            items += page["items"]
            if page["next"] is None:
                return items
            assert len(page["items"]) == query.get("limit", 100), page
            query["after"] = page["next"]


def log_in(node: murder.Node, user: str) -> Api:
    """As an administrator with the usual password."""
    return Api(node, Api(node, None).ok("POST", "/login", {
        "user": user, "password": murder.PASSWORD % user})["token"])
