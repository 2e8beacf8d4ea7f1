#!/usr/bin/env python3
"""POP3 and ManageSieve on one node."""

import backup_site
import murder
from line_clients import Pop3, Sieve, listening, plain, uidls, write_maildir
from murder import message, ok

test = murder.Tests()
node = listening(murder.Node(settings="""pop3.mark_seen = true;
    store = { keep_expunged = "1d"; wal_segment = "1M"; };"""))

DOTS = b"Subject: dots\r\n\r\n.\r\n..\r\n.x\r\nlast\r\n"
SCRIPT = 'require "fileinto";\r\nif size :over 9 { fileinto "Große"; }\r\n'


def fill(user, *texts):
    node.user(user)
    imap = node.imap(user)
    for text in texts:
        ok(imap.append("INBOX", None, None, text))
    return imap


@test
def messages_arrive_exactly():
    texts = [DOTS, message(2, 3_000_000), message(3)]
    fill("jane", *texts)
    pop = Pop3(node.pop3s_port, "jane", tls=True)
    assert pop.ok("STAT") == "3 %d" % sum(map(len, texts))
    assert pop.column("LIST") == [str(len(text)) for text in texts]
    pop.send("RETR 1\r\nRETR 2\r\nRETR 4\r\nRETR 3\r\nTOP 1 2")
    for text in (*texts[:2], None, texts[2], DOTS[:-10]):
        assert pop.line().startswith(b"+OK" if text else b"-ERR")
        assert text is None or pop.data() == text
    assert pop.get("TOP 2 0") == texts[1].split(b"\r\n\r\n")[0] + b"\r\n\r\n"
    pop.quit()


@test
def delivered_mail_has_its_announced_size():
    node.user("lisa")
    with node.lmtp() as lmtp:
        lmtp.deliver("a@example.org", ["lisa"], b"Subject: x\n\nbare\nends\r\n")
    pop = Pop3(node.pop3_port, "lisa")
    assert pop.column("LIST") == [str(len(pop.get("RETR 1")))]


@test
def downloads_end_with_the_read_right():
    imap = fill("rita", message(1), message(2))
    pops = {command: Pop3(node.pop3_port, "rita")
            for command in ("RETR 1", "TOP 1 0")}
    pops["RETR 1"].ok("DELE 2")
    ok(imap.setacl("INBOX", "rita", "-r"))
    for command, pop in pops.items():
        assert pop.command(command).startswith("-ERR [SYS/PERM]")
        assert pop.line() is None
    ok(imap.setacl("INBOX", "rita", "+r"))
    assert len(uidls(node.pop3_port, "rita")) == 2


@test
def only_quit_deletes():
    imap = fill("john", *map(message, range(3)))
    before = uidls(node.pop3_port, "john")
    assert len(set(before)) == 3
    pop = Pop3(node.pop3_port, "john")
    pop.ok("DELE 1")
    pop.close()
    ok(imap.select("INBOX"))
    ok(imap.store("3", "+FLAGS", r"(\Deleted)"))
    pop = Pop3(node.pop3_port, "john")
    for command in ("DELE 1", "RSET", "DELE 2"):
        pop.ok(command)
    assert pop.command("RETR 2").startswith("-ERR")
    pop.quit()
    assert uidls(node.pop3_port, "john") == [before[0], before[2]]
    node.ctl("message", "unexpunge", "--user", "john", "--mailbox", "INBOX",
             "--since",
             "1h")
    assert sorted(uidls(node.pop3_port, "john")) == sorted(before)


@test
def copies_of_a_message_have_different_uidls():
    imap = fill("tom", message(1), message(2))
    first, other = uidls(node.pop3_port, "tom")
    ok(imap.select("INBOX"))
    for _ in range(2):
        ok(imap.copy("1", "INBOX"))
    pop = Pop3(node.pop3_port, "tom")
    assert pop.column("UIDL") == [first, other, first + ".2", first + ".3"]
    pop.ok("DELE 1")
    pop.quit()
    assert uidls(node.pop3_port, "tom") == [other, first + ".2", first + ".3"]
    ok(imap.uid("COPY", "4", "INBOX"))
    ok(imap.uid("STORE", "3:4", "+FLAGS", r"(\Deleted)"))
    ok(imap.expunge())
    assert uidls(node.pop3_port, "tom") == [other, first + ".4"]
    node.ctl("user", "remove", "tom")
    node.ctl("mailbox", "undelete", "user.tom", "--with-credentials")
    assert uidls(node.pop3_port, "tom") == [other, first + ".4"]


@test
def copies_keep_their_uidls_beside_imported_ones_and_in_a_backup():
    with backup_site.directory() as path, listening(murder.Node()) as new:
        node.user("kim")
        write_maildir(path / "mail", 2)
        node.ctl("import", "--user", "kim", str(path / "mail"))
        imap = node.imap("kim")
        for _ in range(2):
            ok(imap.append("INBOX", None, 1700000000, DOTS))
        pop = Pop3(node.pop3_port, "kim")
        first, _, _, twin = pop.column("UIDL")
        pop.ok("DELE 3")
        pop.quit()
        node.ctl("import", "--user", "kim", str(path / "mail"))
        backup_site.run(node, "backup", path / "backup")
        backup_site.run(new, "restore", path / "backup")
        for at in (node, new):
            assert uidls(at.pop3_port, "kim") == [first, "saved", twin]


@test
def each_delivery_of_the_same_bytes_has_a_new_uidl():
    node.user("oncall")
    hashes = set()
    with node.lmtp() as lmtp:
        for _ in range(5):
            lmtp.deliver("a@example.org", ["oncall"], DOTS)
            pop = Pop3(node.pop3_port, "oncall")
            hashes.add(pop.column("UIDL")[0].split(".")[0])
            pop.ok("DELE 1")
            pop.quit()
    assert len(hashes) == 5


@test
def quit_marks_what_was_retrieved():
    imap = fill("anna", *map(message, range(5)))
    pop = Pop3(node.pop3_port, "anna")
    pop.get("RETR 1")
    pop.ok("RSET")
    for command in ("RETR 2", "TOP 3 999", "RETR 4", "RETR 5"):
        pop.get(command)
    pop.ok("DELE 4")
    pop.quit()
    ok(imap.select("INBOX"))
    assert ok(imap.uid("SEARCH", "SEEN")) == [b"2 5"]
    assert ok(imap.uid("SEARCH", "UNSEEN")) == [b"1 3"]


@test
def logins_are_those_of_imap():
    fill("mary", message(1)).logout()
    node.user("boss")
    node.ctl("user", "set", "boss", "--admin")
    pop = Pop3(node.pop3_port)
    assert b"STLS" in pop.get("CAPA")
    pop.ok("STLS")
    pop.start_tls()
    assert b"STLS" not in pop.get("CAPA")
    assert pop.command("AUTH PLAIN " + plain("mary", "no")).startswith(
        "-ERR [AUTH]")
    node.await_log("event=login_failed")
    assert pop.command("AUTH PLAIN") == "+ "
    pop.ok(plain("boss", target="mary"))
    assert pop.ok("STAT").startswith("1 ")
    sieve = Sieve(node.sieve_port, "mary")
    assert sorted(one["protocol"] for one in node.ctl(
        "session", "list", "mary")["sessions"]) == ["pop3", "sieve"]
    node.ctl("session", "kick", "mary")
    assert pop.line().startswith(b"-ERR") and pop.line() is None
    assert sieve.reply()[1].startswith("BYE")


@test
def scripts_are_managed():
    node.user("mike")
    sieve = Sieve(node.sieve_port)
    sieve.ok("STARTTLS")
    sieve.start_tls()
    assert '"STARTTLS"' not in sieve.reply()[0]
    sieve.ok('AUTHENTICATE "PLAIN" "%s"' % plain("mike"))
    assert '"OWNER" "mike"' in sieve.ok("CAPABILITY")
    sieve.ok('PUTSCRIPT "a \\"b\\""', SCRIPT)
    sieve.ok('SETACTIVE "a \\"b\\""')
    sieve.ok('RENAMESCRIPT "a \\"b\\"" "Grüße"')
    assert sieve.ok("LISTSCRIPTS") == ['"Grüße" ACTIVE']
    for command, script, status in (
            ('PUTSCRIPT "Grüße"', "keep;\nfrob;", 'NO "line 2: '),
            ("CHECKSCRIPT", 'fileinto "x";', 'NO "line 1: '),
            ('PUTSCRIPT "big"', "#" * 200_000, "NO (QUOTA/MAXSIZE)"),
            ('HAVESPACE "big" 200000', None, "NO (QUOTA/MAXSIZE)"),
            ('HAVESPACE "big" 2000', None, "OK"),
            ('PUTSCRIPT ""', "keep;", "NO \"a script's name"),
            ('DELETESCRIPT "Grüße"', None, "NO (ACTIVE)"),
            ('GETSCRIPT "x"', None, "NO (NONEXISTENT)"),
            ('RENAMESCRIPT "Grüße" "Grüße"', None, "NO (ALREADYEXISTS)"),
            ('NOOP "t"', None, 'OK (TAG "t")')):
        assert sieve.status(command, script).startswith(status), command
    assert sieve.ok('GETSCRIPT "Grüße"') == [SCRIPT]
    sieve.ok('SETACTIVE ""')
    sieve.ok('DELETESCRIPT "Grüße"')
    assert sieve.ok("LISTSCRIPTS") == []
    sieve.ok("LOGOUT")
    assert sieve.line() is None


with node:
    try:
        test.run()
    except SystemExit as end:
        status = end.code
raise SystemExit(status)
