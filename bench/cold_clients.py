"""The mail and the sessions of bench/cold. Each session checks its answers."""

import dataclasses
import itertools
from collections.abc import Callable

import site_mail
from site_clients import PAGE, Imap, Messages, expect, field

MESSAGES = 150
SMALL_MAX = 60_000  # bytes; Murder gives a message above 64 KiB its own file
OPENED_SIZE = 3000
ROUNDCUBE = ("(UID RFC822.SIZE FLAGS INTERNALDATE BODY.PEEK[HEADER.FIELDS ("
             "DATE FROM TO SUBJECT CONTENT-TYPE CC REPLY-TO LIST-POST "
             "DISPOSITION-NOTIFICATION-TO X-PRIORITY)])")
THUNDERBIRD = ("(UID RFC822.SIZE FLAGS BODY.PEEK[HEADER.FIELDS (From To Cc Bcc "
               "Subject Date Message-ID Priority X-Priority References "
               "Newsgroups In-Reply-To Content-Type Reply-To)])")


def inboxes(mail: site_mail.Mail) -> dict[str, list[tuple[site_mail.Message,
                                                           bytes]]]:
    """The mail of bench/site for the users who are measured."""
    small = (made for made in map(mail.make, itertools.count(MESSAGES))
             if made[0].size <= SMALL_MAX)
    return {"small": list(itertools.islice(small, MESSAGES)),
            "mixed": list(map(mail.make, range(MESSAGES)))}


def headers(imap: Imap, uids: list[int], items: str, inbox: Messages) -> None:
    for uid, (_, header) in imap.fetch(uids, items).items():
        expect("topic", field(r"Subject: (\S+)", header.decode()),
               site_mail.topic(inbox[uid].number))


def first_page(imap: Imap, inbox: Messages) -> None:
    headers(imap, imap.uids("UID SEARCH ALL")[-PAGE:], ROUNDCUBE, inbox)


def all_headers(imap: Imap, inbox: Messages) -> None:
    imap.do("UID FETCH 1:* (FLAGS)")
    headers(imap, list(inbox), THUNDERBIRD, inbox)


def search(key: str) -> Callable[[Imap, Messages], None]:
    def session(imap: Imap, inbox: Messages) -> None:
        word = site_mail.topic(inbox[1].number)
        expect(key, imap.uids("UID SEARCH %s %s" % (key, word)),
               [uid for uid, message in inbox.items()
                if site_mail.topic(message.number) == word])
    return session


def download(imap: Imap, inbox: Messages) -> None:
    for uid, (_, data) in imap.fetch(list(inbox), "BODY.PEEK[]").items():
        expect("UID %d is intact" % uid, inbox[uid].is_in(data), True)


def open_one(imap: Imap, inbox: Messages) -> None:
    uid = min(inbox, key=lambda uid: abs(inbox[uid].size - OPENED_SIZE))
    imap.read(uid, inbox[uid])


@dataclasses.dataclass(frozen=True)
class Session:
    """What follows LOGIN and SELECT INBOX."""

    title: str
    run: Callable[[Imap, Messages], None]
    user: str = "small"


SESSIONS = {
    "page": Session("Roundcube's first page", first_page),
    "subject": Session("Roundcube's search", search("HEADER SUBJECT")),
    "headers": Session("Thunderbird's headers", all_headers),
    "one": Session("One message of 3 kB", open_one),
    "sync": Session("First synchronisation", download),
    "body": Session("Body search", search("BODY")),
    "attachments": Session("First synchronisation, with large attachments",
                           download, "mixed"),
}
