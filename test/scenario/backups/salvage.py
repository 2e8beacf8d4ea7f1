#!/usr/bin/env python3
"""`murderctl salvage` exports the mail of a stopped node, for an import."""

import pathlib
import shutil

import murder
from damage import change, contents, find
from murder import message, noise, ok

test = murder.Tests()

USER = "jane.doe@example.org"
SHARED = "example.org!news"
DATE = '"17-Jul-1996 02:44:25 +0000"'
CARD = ("BEGIN:VCARD\r\nVERSION:3.0\r\nUID:a\r\nFN:Ann\r\nN:;Ann;;;\r\n"
        "END:VCARD\r\n")


def files(top, pattern="*"):
    return {path: path.read_bytes()
            for path in pathlib.Path(top).rglob(pattern) if path.is_file()}


def salvage(node, name, *options):
    return node.try_ctl("salvage", *options, node.data,
                        node.folder + "/" + name)


@test
def a_node_that_lost_its_log_is_exported_and_imported():
    with murder.Node() as node, murder.Node() as new:
        node.user(USER)
        with node.imap(USER) as imap:
            for name in ("a.b/Entw&APw-rfe", "Empty", "Gone"):
                ok(imap.create(name))
            for number, size in enumerate((100, 30000, 300000)):
                ok(imap.append("INBOX", "(\\Seen $Work)", DATE,
                               message(number, size)))
                ok(imap.append("a.b/Entw&APw-rfe", "(\\Draft)", None,
                               noise(number, size)))
            ok(imap.append("Gone", None, None, message(9)))
            ok(imap.delete("Gone"))
        source = pathlib.Path(node.folder)
        (source / "a.eml").write_bytes(message(10))
        (source / "a.vcf").write_bytes(CARD.encode())
        node.ctl("import", SHARED + ".local", node.folder + "/a.eml")
        node.ctl("import", "--user", USER, node.folder + "/a.vcf")
        node.ctl("mailbox", "acl", SHARED + ".local", "anyone", "lr")
        expected = contents(node, USER)
        assert sum(map(len, expected.values())) == 7
        status, answer = salvage(node, "out")
        assert status == 1 and "stop it first" in answer["stderr"], answer
        node.stop()
        shutil.rmtree(node.data + "/wal")
        node.start(init=False).await_log("murderctl salvage")
        node.stop()

        before = files(node.data)
        status, answer = salvage(node, "out")
        assert status == 0, answer
        assert (answer["messages"], answer["deleted"]) == (8, 1)
        assert salvage(node, "one", "--user", USER)[1]["messages"] == 7
        assert salvage(node, "none", "--user", "nobody")[0] == 1
        assert salvage(node, "out")[0] == 1
        assert files(node.data) == before

        out = node.folder + "/out/"
        new.user(USER)
        new.ctl("import", "--user", USER, out + "users/" + USER)
        new.ctl("import", "--user", USER, out + "dav/" + USER)
        new.ctl("import", SHARED, out + "shared/" + SHARED)
        new.ctl("mailbox", "acl", SHARED + ".local", "anyone", "lr")
        assert contents(new, USER) == expected
        new.ctl("export", "--user", USER, "--addressbook", "Default",
                node.folder + "/b.vcf")
        assert "FN:Ann" in (source / "b.vcf").read_text()


@test
def a_shared_folder_comes_back_once_and_for_no_further_reader():
    with murder.Node() as node, murder.Node() as new:
        mail = pathlib.Path(node.folder, "a.eml")
        mail.write_bytes(message(1))
        node.ctl("import", "board", str(mail))
        node.stop()
        assert salvage(node, "out")[0] == 0
        new.ctl("mailbox", "create", "board")
        new.ctl("mailbox", "acl", "board", "anyone", "lrs")
        done = new.run_ctl("import-salvaged", node.folder + "/out")
        assert done.returncode == 1 and "board" in done.stderr, done
        assert new.verify()["messages"] == 0
        new.ctl("mailbox", "acl", "board", "anyone", "")
        for _ in range(2):
            new.ctl("import-salvaged", node.folder + "/out")
            assert new.verify()["messages"] == 1


@test
def what_cannot_be_read_is_reported_and_the_rest_exported():
    with murder.Node(settings="mail_groups = 1;", inline=False) as node:
        node.user("john")
        messages = [message(number) for number in range(100)]
        with node.imap("john") as imap:
            for text in messages[:-1] + [noise(0, 200000)]:
                ok(imap.append("INBOX", None, None, text))
        node.stop()
        largest = max(files(node.data, "*.seg").items(),
                      key=lambda item: len(item[1].replace(b"\0", b"")))[0]
        with node.start().imap("john") as imap:
            ok(imap.append("INBOX", None, None, messages[-1]))
        node.kill()
        change(largest, 50000, b"damaged")
        path, at = find(node.data + "/g1",
                        messages[50].split(b"Subject: ")[1].split(b"\r")[0])
        change(path, at // 4096 * 4096, bytes(4096))
        for name in ("wal", "bodies/index"):
            shutil.rmtree(node.data + "/" + name)

        status, answer = salvage(node, "out")
        assert status == 1 and 70 < answer["messages"] < 99, answer
        for text in ("not stopped cleanly", "some messages after user.john",
                     "user.john, UID 100: its body", "other/unreferenced"):
            assert text in answer["stderr"], answer
        assert sorted(files(node.folder + "/out", "cur/*").values()) == sorted(
            messages)


@test
def salvaged_mail_completes_a_restored_backup():
    with murder.Node() as node:
        node.user("john")
        with node.imap("john") as imap:
            ok(imap.append("INBOX", None, None, message(1)))
            node.ctl("backup", node.folder + "/backup")
            ok(imap.append("INBOX", None, None, message(2)))
        expected = contents(node, "john")
        node.stop()
        shutil.rmtree(node.data + "/wal")
        assert salvage(node, "out")[0] == 0
        shutil.move(node.data, node.data + ".old")
        node.start().ctl("restore", node.folder + "/backup")
        node.ctl("import", "--user", "john", node.folder + "/out/users/john")
        assert contents(node, "john") == expected


test.run()
