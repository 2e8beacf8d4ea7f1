#!/usr/bin/env python3
"""NOTIFY (RFC 5465) on one node. notify_cluster.py has the rest."""

import itertools

import murder
from notify_client import Client, deliver, same

test = murder.Tests()
NODE = murder.Node(settings="mail_groups = 2;")
NAMES = ("user%d" % number for number in itertools.count())

MESSAGES = "(MessageNew MessageExpunge)"
ALL = "(MessageNew MessageExpunge FlagChange)"


def two_clients():
    """A new user's name, the client under test, and another."""
    name = next(NAMES)
    NODE.user(name)
    other = Client(NODE, name)
    for folder in ("Sent", "Drafts"):
        other.ok("CREATE " + folder)
    return name, Client(NODE, name), other


@test
def bad_requests_are_refused():
    _, one, _ = two_clients()
    assert " NOTIFY " in one.ok("CAPABILITY")[0]
    for arguments in (
            "", "SET", "SET STATUS", "SET (personal (MessageNew))",
            "SET (personal (FlagChange))", "SET (selected (MailboxName))",
            "SET (selected NONE) (selected-delayed NONE)",
            "SET (personal (MessageNew (UID) MessageExpunge))",
            "SET (subtree-one a NONE)"):
        assert one.talk("NOTIFY " + arguments)[0].startswith("BAD"), arguments
        one.ok("NOOP")
    same(one.talk("NOTIFY SET (personal (AnnotationChange))"),
         "NO [BADEVENT (MessageNew MessageExpunge FlagChange MailboxName "
         "SubscriptionChange MailboxMetadataChange ServerMetadataChange)] "
         "an event is not supported")


@test
def the_example_of_section_3_1():
    name, one, two = two_clients()
    for folder in ("Lists/Lemonade", "Lists/Im2000", "misc"):
        two.ok("CREATE " + folder)
    selected = ("(selected (MessageNew (uid body.peek[header.fields (subject)])"
                " MessageExpunge))")
    lines = one.ok("NOTIFY SET STATUS %s (subtree Lists %s)"
                   % (selected, MESSAGES))
    same([line for line in lines if "Lists/" in line],
         "* STATUS Lists/Im2000 (MESSAGES 0 UIDNEXT 1 UIDVALIDITY #)",
         "* STATUS Lists/Lemonade (MESSAGES 0 UIDNEXT 1 UIDVALIDITY #)")
    one.ok("SELECT INBOX")
    two.add("misc", 1)
    two.add("Lists/Lemonade", 2)
    one.expect("* STATUS Lists/Lemonade (MESSAGES 1 UIDNEXT 2)")
    deliver(NODE, name, 3)
    one.expect("* 1 EXISTS", "* 0 RECENT")
    assert one.response().startswith(
        "* 1 FETCH (UID 1 BODY[HEADER.FIELDS (subject)] {")
    same(one.add("INBOX", 4), "* 2 EXISTS", "* 0 RECENT")
    same(one.ok("NOTIFY SET (mailboxes (misc none) %s)" % MESSAGES))
    two.add("Lists/Lemonade", 5)
    two.add("misc", 6)
    one.expect("* STATUS misc (MESSAGES 2 UIDNEXT 3)")
    one.quiet()


@test
def the_selected_mailbox():
    _, one, two = two_clients()
    for number in range(4):
        two.add("INBOX", number)
    for client in (one, two):
        client.ok("SELECT INBOX")
    one.ok("NOTIFY SET (selected %s) (personal %s)" % (ALL, ALL))
    one.send("t NO")  # half of a command does not hold anything up
    two.ok("STORE 2 +FLAGS (\\Deleted)")
    one.expect("* 2 FETCH (UID 2 FLAGS (\\Deleted))")
    two.ok("EXPUNGE")
    one.expect("* 2 EXPUNGE")
    one.send("OP\r\n")
    one.expect("t OK NOOP completed")

    one.ok("NOTIFY SET (selected-delayed %s)" % MESSAGES)
    two.ok("STORE 1:2 +FLAGS (\\Flagged)")
    two.ok("MOVE 1 Sent")
    two.add("INBOX", 5)
    one.expect("* 4 EXISTS", "* 0 RECENT")
    same(one.ok("FETCH 2 UID"), "* 2 FETCH (UID 3)")
    one.send("t IDLE\r\n")
    one.expect("+ idling", "* 1 EXPUNGE")
    one.send("DONE\r\n")
    one.expect("t OK IDLE completed")

    one.ok("NOTIFY NONE")
    two.add("INBOX", 6)
    one.quiet()
    same(one.ok("NOTIFY SET (selected NONE)"), "* 4 EXISTS", "* 0 RECENT")


@test
def flags_with_and_without_condstore():
    _, one, two = two_clients()
    two.add("Sent", 1)
    two.ok("SELECT Sent")
    same(one.ok("NOTIFY SET STATUS (mailboxes Sent %s)" % ALL),
         "* STATUS Sent (MESSAGES 1 UIDNEXT 2 UIDVALIDITY # UNSEEN 1 "
         "HIGHESTMODSEQ #)")
    two.ok("STORE 1 +FLAGS (\\Flagged)")
    one.quiet()
    two.ok("STORE 1 +FLAGS (\\Seen)")
    one.expect("* STATUS Sent (UIDVALIDITY # UNSEEN 0)")
    one.ok("ENABLE QRESYNC")
    two.ok("STORE 1 +FLAGS (\\Deleted)")
    one.expect("* STATUS Sent (UIDVALIDITY # UNSEEN 0 HIGHESTMODSEQ #)")
    one.ok("NOTIFY SET (selected %s)" % ALL)
    one.ok("SELECT Sent")
    two.ok("EXPUNGE")
    one.expect("* VANISHED 1")


@test
def names_and_subscriptions():
    _, one, two = two_clients()
    one.ok("NOTIFY SET (personal (MailboxName SubscriptionChange))")
    two.ok("CREATE a")
    one.expect('* LIST (\\HasNoChildren) "/" a')
    two.ok("CREATE a/b")
    one.expect('* LIST (\\HasNoChildren) "/" a/b',
               '* LIST (\\HasChildren) "/" a')
    two.ok("RENAME a c")
    one.expect('* LIST (\\HasChildren) "/" c ("OLDNAME" (a))')
    two.ok("SUBSCRIBE c")
    one.expect('* LIST (\\HasChildren \\Subscribed) "/" c')
    two.ok("DELETE c/b")
    one.expect('* LIST (\\NonExistent) "/" c/b',
               '* LIST (\\HasNoChildren \\Subscribed) "/" c')
    for command in ("UNSUBSCRIBE c", "CREATE d/", "RENAME d e", "DELETE e"):
        same(one.ok(command))
    one.quiet()

    one.ok("NOTIFY SET (mailboxes Sent NONE) (subscribed %s)" % MESSAGES)
    two.add("c", 1)
    two.add("Sent", 2)
    one.quiet()
    two.ok("SUBSCRIBE c")
    one.expect("* STATUS c (MESSAGES 1 UIDNEXT 2 UIDVALIDITY #)")


@test
def rights_come_and_go():
    me, one, _ = two_clients()
    owner, two, _ = two_clients()
    shared = '"Other Users/%s/Sent"' % owner
    two.ok("SETACL Sent %s l" % me)
    same(one.ok('NOTIFY SET STATUS (subtree "Other Users" '
                "(MessageNew MessageExpunge MailboxName))"),
         '* LIST (\\HasNoChildren \\NoAccess) "/" ' + shared)
    two.add("Sent", 1)
    one.quiet()
    two.ok("SETACL Sent %s lr" % me)
    one.expect('* LIST (\\HasNoChildren) "/" ' + shared,
               "* STATUS %s (MESSAGES 1 UIDNEXT 2 UIDVALIDITY #)" % shared)
    two.ok("DELETEACL Sent " + me)
    one.expect('* LIST (\\NonExistent) "/" ' + shared,
               '* LIST (\\NonExistent) "/" "Other Users/%s"' % owner)
    two.add("Sent", 2)
    one.quiet()
    two.ok("SETACL Drafts %s lr" % me)
    one.expect('* LIST (\\HasNoChildren) "/" "Other Users/%s/Drafts"' % owner)


@test
def metadata():
    _, one, two = two_clients()
    _, stranger, _ = two_clients()
    one.ok("NOTIFY SET (inboxes (MailboxMetadataChange ServerMetadataChange))")
    stranger.ok('SETMETADATA "" (/private/comment "x")')
    stranger.ok('SETMETADATA INBOX (/shared/comment "x")')
    same(one.ok('SETMETADATA Sent (/shared/comment "x")'))
    two.ok("SETMETADATA Sent (/shared/comment NIL)")
    one.expect("* METADATA Sent /shared/comment")
    two.ok('SETMETADATA "" (/private/comment "x")')
    one.expect('* METADATA "" /private/comment')
    one.quiet()


@test
def search_updates_fetch_new_matches():
    _, one, two = two_clients()
    one.ok("SELECT INBOX")
    one.ok("NOTIFY SET (selected %s)" % MESSAGES)
    one.ok("SEARCH RETURN (COUNT UPDATE (UID FLAGS)) UNSEEN")
    two.add("INBOX", 1)
    one.expect("* 1 EXISTS", "* 0 RECENT", "* 1 FETCH (UID 1 FLAGS ())",
               '* ESEARCH (TAG "a") ADDTO (0 1)')


@test
def a_new_login_starts_without_it():
    name, one, two = two_clients()
    one.ok("NOTIFY SET (personal %s)" % MESSAGES)
    one.ok("UNAUTHENTICATE")
    one.ok('LOGIN %s "%s"' % (name, murder.PASSWORD % name))
    two.add("INBOX", 1)
    one.quiet()


@test
def the_node_stops_while_clients_watch():
    _, one, _ = two_clients()
    one.ok("NOTIFY SET (personal %s)" % MESSAGES)
    NODE.stop()
    one.expect("* BYE [UNAVAILABLE] server is stopping")


with NODE:
    test.run()
