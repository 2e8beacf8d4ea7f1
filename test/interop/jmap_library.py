"""A session of the Python library jmapc. jmap_clients.py runs it with the
library's interpreter, and delivers the mail that it expects."""

import os
import queue
import sys
import threading
from pathlib import Path

import jmapc
from jmapc import Comparator, Email, EmailAddress, EmailBodyPart, Ref, methods
from jmapc import EmailQueryFilterCondition as Condition

sys.path.append(str(Path(__file__).resolve().parents[1] / "scenario"))
sys.dont_write_bytecode = True
from polling import until  # noqa: E402

USER = os.environ["JMAP_USER"]
ATTACHMENT = bytes(range(256))
WAIT_S = 60


def connect():
    return jmapc.Client.create_with_password(
        os.environ["JMAP_HOST"], USER, os.environ["JMAP_PASSWORD"])


def request(*calls):
    responses = [one.response
                 for one in CLIENT.request(list(calls), raise_errors=True)]
    for response in responses:
        for name in ("not_created", "not_updated", "not_destroyed"):
            assert not getattr(response, name, None), response
    return responses


def call(method):
    return request(method)[0]


def mailbox(role):
    _, found = request(
        methods.MailboxQuery(
            filter=jmapc.MailboxQueryFilterCondition(role=role)),
        methods.MailboxGet(ids=Ref("/ids")))
    one, = found.data
    return one


def search(**condition):
    return call(methods.EmailQuery(filter=Condition(**condition))).ids


def read():
    """Returns the id of the invoice."""
    inbox = mailbox("inbox")
    assert (inbox.total_emails, inbox.unread_emails, inbox.total_threads
            ) == (3, 3, 2), inbox
    query, _, threads, emails = request(
        methods.EmailQuery(
            filter=Condition(in_mailbox=inbox.id), collapse_threads=True,
            sort=[Comparator("receivedAt", is_ascending=False)],
            calculate_total=True),
        methods.EmailGet(ids=Ref("/ids"), properties=["threadId"]),
        methods.ThreadGet(ids=Ref("/list/*/threadId")),
        methods.EmailGet(ids=Ref("/list/*/emailIds"),
                         fetch_text_body_values=True))
    assert query.total == 2, query
    assert sorted(len(one.email_ids) for one in threads.data) == [1, 2], threads
    invoice, = (one for one in emails.data if one.has_attachment)
    assert invoice.subject == "Grüße", invoice
    assert invoice.mail_from == [EmailAddress("Ann", "ann@example.com")]
    assert invoice.preview.startswith("The invoice for Zoë"), invoice
    assert invoice.body_values[invoice.text_body[0].part_id].value == (
        "The invoice for Zoë is attached.\n"), invoice
    CLIENT.download_attachment(invoice.attachments[0], "invoice.bin")
    assert Path("invoice.bin").read_bytes() == ATTACHMENT
    return invoice.id


def find(invoice):
    assert search(text="invoice") == [invoice]
    assert len(search(mail_from="ann@example.com")) == 3
    assert not search(body="dinner")
    snippet, = call(methods.SearchSnippetGet(
        ids=search(body="harbour"), filter=Condition(body="harbour"))).data
    assert "<mark>harbour</mark>" in snippet.preview, snippet


def file(invoice):
    bills = call(methods.MailboxSet(
        create={"bills": jmapc.Mailbox(name="Bills")})).created["bills"].id
    call(methods.EmailSet(update={invoice: {
        "mailboxIds": {bills: True}, "keywords/$seen": True,
        "keywords/$flagged": True}}))
    assert search(in_mailbox=bills, has_keyword="$flagged") == [invoice]
    assert mailbox("inbox").total_emails == 2


def send():
    """The user gets a copy. Returns the id of the sent message."""
    identity, = (one for one in call(methods.IdentityGet()).data
                 if one.email == USER)
    drafts, sent = mailbox("drafts").id, mailbox("sent").id
    blob = CLIENT.upload_blob("invoice.bin")
    draft = Email(
        mailbox_ids={drafts: True}, keywords={"$draft": True},
        mail_from=[EmailAddress(email=USER)], cc=[EmailAddress(email=USER)],
        to=[EmailAddress(email=os.environ["JMAP_TO"])],
        bcc=[EmailAddress(email=os.environ["JMAP_BCC"])], subject="Paid, Zoë",
        body_values={"text": jmapc.EmailBodyValue(value="It is paid.")},
        text_body=[EmailBodyPart(part_id="text", type="text/plain")],
        attachments=[EmailBodyPart(blob_id=blob.id, type=blob.type,
                                   name="invoice.bin",
                                   disposition="attachment")])
    stored, submitted, filed = request(
        methods.EmailSet(create={"draft": draft}),
        methods.EmailSubmissionSet(
            create={"mail": jmapc.EmailSubmission(email_id="#draft",
                                                  identity_id=identity.id)},
            on_success_update_email={"#mail": {
                "mailboxIds/" + drafts: None, "mailboxIds/" + sent: True,
                "keywords/$draft": None}}))
    assert submitted.created["mail"].id, submitted
    assert list(filed.updated) == [stored.created["draft"].id], filed
    return stored.created["draft"].id


def follow(state, invoice, sent):
    """Only the changes since `state` lead to the delivered copy."""
    created, updated = set(), set()

    def both_are_created():
        nonlocal state
        changes = call(methods.EmailChanges(since_state=state))
        assert not changes.destroyed, changes
        created.update(changes.created)
        updated.update(changes.updated)
        state = changes.new_state
        return len(created) >= 2

    until(both_are_created, created, WAIT_S, interval=0.1)
    assert sent in created and updated - created == {invoice}, updated
    copy, = call(methods.EmailGet(ids=list(created - {sent}))).data
    assert copy.subject == "Paid, Zoë", copy
    assert copy.mailbox_ids == {mailbox("inbox").id: True}, copy


def push(invoice):
    """The library does not show when its EventSource is open, so a keyword is
    added until an event has one of the new states."""
    events, states = queue.Queue(), set()

    def listen():
        for event in connect().events:
            events.put(event)

    threading.Thread(target=listen, daemon=True).start()
    for number in range(WAIT_S // 2):
        states.add(call(methods.EmailSet(
            update={invoice: {f"keywords/k{number}": True}})).new_state)
        try:
            while True:
                changed = events.get(timeout=2).data.changed
                if changed[CLIENT.account_id].email in states:
                    return
        except queue.Empty:
            pass
    raise AssertionError("EventSource reports no change")


CLIENT = connect()
STATE = call(methods.EmailGet(ids=[])).state
INVOICE = read()
find(INVOICE)
file(INVOICE)
follow(STATE, INVOICE, send())
push(INVOICE)
