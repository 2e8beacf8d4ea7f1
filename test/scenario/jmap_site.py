"""What the JMAP scenarios share: a user with a client, and short calls."""

import contextlib
from collections.abc import Iterator
from typing import Any

import jmap_client
import murder
from jmap_client import JmapError, Json
from murder import ok


class User(jmap_client.Client):
    """A new user. Calls go to the account `at`, or else to its own."""

    def __init__(self, node: Any, name: str, is_new: bool = True) -> None:
        if is_new:
            node.user(name)
        super().__init__(node.jmap_port, name, murder.PASSWORD % name)
        self.node, self.name = node, name
        self.at: str | None = None

    @property
    def account(self) -> str:
        return self.at or super().account

    def accounts(self) -> dict[str, str]:
        """The ids of the shared accounts, by name."""
        self.__dict__.pop("session", None)
        return {account["name"]: id
                for id, account in self.session["accounts"].items()
                if not account["isPersonal"]}

    def imap(self) -> Any:
        return self.node.imap(self.name)

    def append(self, folder: str, text: bytes, flags: str | None = None,
               day: int = 1) -> str:
        """By IMAP, into a folder that is made if need be. The email's id."""
        with self.imap() as imap:
            imap.create(folder)
            ok(imap.append(folder, flags, f'"{day:02}-Nov-2026 12:00:00 +0000"',
                           text))
            ok(imap.select(folder, readonly=True))
            line = ok(imap.fetch("*", "EMAILID"))[0].decode()
        return str(line.split("(")[2].split(")")[0])

    def flags(self, folder: str) -> list[set[str]]:
        """Of each message, by IMAP."""
        with self.imap() as imap:
            if ok(imap.select(folder, readonly=True)) == [b"0"]:
                return []
            return [set(line.decode().split("(")[2].rstrip(")").split())
                    - {"\\Recent"} for line in ok(imap.fetch("1:*", "FLAGS"))]

    def get(self, type: str, id: str, **more: Any) -> Json:
        return dict(self.call(type + "/get", ids=[id], **more)["list"][0])

    def state(self, type: str) -> str:
        return str(self.call(type + "/get", ids=[])["state"])

    def query(self, filter: Json | None = None, **more: Any) -> list[str]:
        return list(self.call("Email/query", filter=filter, **more)["ids"])

    def tree(self) -> dict[str, Json]:
        """The mailboxes by their paths, whose names are joined by " > "."""
        boxes = {box["id"]: box for box in self.call("Mailbox/get")["list"]}

        def path(box: Json) -> str:
            above = box["parentId"]
            return (path(boxes[above]) + " > " if above
                    else "") + str(box["name"])

        return {path(box): box for box in boxes.values()}

    # These return the new id, "ok", or the type of the SetError.

    def create(self, type: str, /, **properties: Any) -> str:
        done = self.call(type + "/set", create={"c": properties})
        return str(done["created"]["c"]["id"] if done["created"]
                   else done["notCreated"]["c"]["type"])

    def update(self, type: str, id: str, patch: Json) -> str:
        refused = self.call(type + "/set", update={id: patch})["notUpdated"]
        return str(refused[id]["type"]) if refused else "ok"

    def destroy(self, type: str, id: str, **more: Any) -> str:
        refused = self.call(type + "/set", destroy=[id], **more)["notDestroyed"]
        return str(refused[id]["type"]) if refused else "ok"

    def put(self, text: bytes, mailbox: str, **more: Any) -> str:
        """By Email/import."""
        done = self.call("Email/import", emails={"c": {
            "blobId": self.upload(text, "message/rfc822")["blobId"],
            "mailboxIds": {mailbox: True}, **more}})
        return str(done["created"]["c"]["id"] if done["created"]
                   else done["notCreated"]["c"]["type"])


def same(got: object, wanted: object) -> None:
    assert got == wanted, f"{got!r}, not {wanted!r}"


@contextlib.contextmanager
def refused(wanted: str | int) -> Iterator[None]:
    """Expects an error with this type or HTTP status."""
    try:
        yield
    except JmapError as error:
        assert wanted in (error.type, error.status), error
    else:
        raise AssertionError(f"no error {wanted}")


def letter(subject: str, header: str = "", body: str = "Hello.") -> bytes:
    return f"{header}Subject: {subject}\n\n{body}\n".replace("\n",
                                                             "\r\n").encode()


def run_all(test: murder.Tests) -> int:
    """Returns the exit status, so that a shared node can stop cleanly."""
    try:
        test.run()
    except SystemExit as end:
        return int(end.code or 0)
    return 1
