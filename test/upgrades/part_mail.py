"""Mail that an old release has stored keeps its UIDLs and gains features."""

import murder
from line_clients import Pop3, listening, uidls
from murder import message, ok
from rig import NEW, from_releases, restart, use


@from_releases(lambda level: level == 10)
def identical_messages_keep_their_uidls(old):
    node = listening(murder.Node())
    use(node, old.build)
    with node:
        node.user("tom")
        with node.imap("tom") as imap:
            for _ in range(3):
                ok(imap.append("INBOX", None, 1700000000, message(1)))
        before = uidls(node.pop3_port, "tom")
        restart(node, NEW)
        pop = Pop3(node.pop3_port, "tom")
        assert pop.column("UIDL") == before
        pop.ok("DELE 1")
        pop.quit()
        assert uidls(node.pop3_port, "tom") == before[1:]


@from_releases(lambda level: level == 4)
def old_mail_has_a_save_date_and_room_for_keywords(old):
    keywords = " ".join(f"k{number}" for number in range(128))
    node = murder.Node()
    use(node, old.build)
    with node:
        node.user("tom")
        with node.imap("tom") as imap:
            ok(imap.append("INBOX", f"({keywords})", None, message(1)))
            ok(imap.append("INBOX", None, None, message(2)))
        restart(node, NEW)
        node.ctl("upgrade", "finish")
        with node.imap("tom") as imap:
            ok(imap.select("INBOX"))
            assert ok(imap.search(None, "SAVEDSINCE 1-Jan-2001")) == [b"1 2"]
            ok(imap.store("2", "+FLAGS", "(another)"))
            assert ok(imap.search(None, "KEYWORD another")) == [b"2"]
            assert ok(imap.search(None, "KEYWORD k127")) == [b"1"]
