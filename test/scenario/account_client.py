"""The account page's calls, and mail for it to restore."""

import http.client
import json

import dav_client
import murder
from murder import PASSWORD
from users_site import Session

SETTINGS = ('account.page = true; '
            'store = { wal_segment = "1M"; keep_expunged = "7d"; };')
JSON = {"Content-Type": "application/json"}


class Page:
    """Signs in if there is a `user`. Calls share one connection."""

    def __init__(self, node, user=None, password=None):
        self.login = {}
        self.connect(node)
        if user:
            self.login = self.call("sign-in", user=user,
                                   password=password or PASSWORD % user)

    def connect(self, node):
        self.http = http.client.HTTPConnection(
            "127.0.0.1", node.dav_port, timeout=90)

    def send(self, method, path, body=None, fields=JSON):
        self.http.request(method, path, body, fields)
        return dav_client.Reply(self.http.getresponse())

    def call(self, action, status=200, **values):
        """The result, or the text of the refusal with this status."""
        reply = self.send("POST", "/account/" + action,
                          json.dumps({**self.login, **values}))
        assert reply.status == status, (action, reply.status, reply.body)
        return json.loads(reply.body) if status == 200 else reply.body.decode()


def delete_mail(node, user, folder="Plans", subjects=("one", "two")):
    """Expunges messages from INBOX, and deletes a folder with one."""
    session = Session(node, user)
    session.ok(f'CREATE "{folder}"')
    session.append(f'"{folder}"', murder.message(1))
    session.ok(f'DELETE "{folder}"')
    for subject in subjects:
        session.append(
            "INBOX", f"From: bob@example.net\r\nSubject: {subject}\r\n\r\n"
            .encode(), "\\Deleted")
    session.ok("SELECT INBOX")
    session.ok("EXPUNGE")
    return session
