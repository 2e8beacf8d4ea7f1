#!/usr/bin/env python3
"""murderctl import --user: packed and untidy sources, and repeated runs."""

import bz2
import ctypes
import gzip
import lzma
import os
import shutil
import subprocess
import tarfile

import cluster
import murder
from murder import message, ok

test = murder.Tests()


def write(top, name, data):
    path = os.path.join(top, name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as out:
        out.write(data)
    return path


def run(node, *words, status=0):
    """({folder: (imported, present)}, standard error)"""
    got, answer = node.try_ctl("import", "--user", "jane", *words)
    assert got == status, answer
    return ({row["folder"]: (row["imported"], row["present"])
             for row in answer["folders"]}, answer["stderr"])


def home(node):
    top = os.path.join(node.folder, "home")
    first = write(top, "Maildir/cur/1583323200.a:2,S", message(1))
    os.link(first, first + "F")
    write(top, "Maildir/.Büro/new/1583323201.a", gzip.compress(message(2)))
    write(top, "Maildir/.x^2/cur/1583323202.a:2,", lzma.compress(message(3)))
    write(top, "Maildir/cur/.DS_Store", b"\0\0\0\1Bud1")
    write(top, "Maildir/subscriptions", b"V\t2\n\nx^2\n")
    os.symlink("..", os.path.join(top, "Maildir", "loop"))
    return top


@test
def an_archive_gives_what_its_directory_gives():
    counts = {"INBOX": 2, "Büro": 1, "x^2": 1}
    with murder.Node() as node:
        node.user("jane")
        top = home(node)
        packed = shutil.make_archive(top, "gztar", node.folder, "home")
        new = {name: (n, 0) for name, n in counts.items()}
        assert run(node, "--dry-run", top)[0] == new
        assert len(node.ctl("mailbox", "list")["mailboxes"]) == 1
        assert run(node, packed)[0] == new
        assert run(node, top)[0] == {name: (0, n) for name, n in counts.items()}
        listed = ok(node.imap("jane").lsub())
        assert len(listed) == 1 and b"x^2" in listed[0], listed


def pack_7z(path, files):
    """Python cannot write 7z; libarchive can."""
    lib = ctypes.CDLL("libarchive.so.13")
    lib.archive_write_new.restype = ctypes.c_void_p
    lib.archive_entry_new.restype = ctypes.c_void_p
    archive = ctypes.c_void_p(lib.archive_write_new())
    assert lib.archive_write_set_format_7zip(archive) == 0
    assert lib.archive_write_open_filename(archive, path.encode()) == 0
    for name, data in files.items():
        entry = ctypes.c_void_p(lib.archive_entry_new())
        lib.archive_entry_set_pathname_utf8(entry, name.encode())
        lib.archive_entry_set_mode(entry, 0o100600)
        lib.archive_entry_set_size(entry, ctypes.c_int64(len(data)))
        assert lib.archive_write_header(archive, entry) == 0
        assert lib.archive_write_data(
            archive, data, ctypes.c_size_t(len(data))) == len(data)
        lib.archive_entry_free(entry)
    assert lib.archive_write_free(archive) == 0
    return path


def piped(program):
    return lambda data: subprocess.run([program, "-qc"], input=data, check=True,
                                       stdout=subprocess.PIPE).stdout


COMPRESSORS = {"bzip2": bz2.compress, "zstd": piped("zstd"),
               "pzstd": piped("pzstd")}


def read(path):
    with open(path, "rb") as file:
        return file.read()


def stored(node, folder):
    """[(flags, text)] in the order of UIDs."""
    imap = node.imap("jane")
    ok(imap.select(folder, readonly=True))
    rows = ok(imap.uid("FETCH", "1:*", "(FLAGS BODY.PEEK[])"))
    imap.logout()
    return [(row[0].split(b"FLAGS (")[1].split(b")")[0].decode(), row[1])
            for row in rows if isinstance(row, tuple)]


@test
def every_packing_is_read_and_its_truncation_reported():
    files = {"Maildir/cur/1583323200.a:2,S": message(1, 300000),
             "Maildir/.Sent/cur/1583323201.a:2,F": message(2)}
    with murder.Node() as node:
        node.user("jane")
        top = os.path.join(node.folder, "home")
        for name, data in files.items():
            write(top, name, data)
        tar = read(shutil.make_archive(top, "tar", top))
        packed = {kind: pack(tar) for kind, pack in COMPRESSORS.items()}
        packed["zip"] = read(shutil.make_archive(top, "zip", top))
        packed["7z"] = read(pack_7z(top + ".7z", files))
        for kind, data in packed.items():
            path = write(node.folder, "no-suffix", data)
            run(node, "--folder", kind, path)
            assert stored(node, kind) == [("\\Seen", message(1, 300000))], kind
            assert stored(node, kind + "/Sent") == [("\\Flagged", message(2))]
            write(node.folder, "no-suffix", data[:len(data) // 2])
            folders, errors = run(node, "--folder", kind, path, status=1)
            assert path in errors, (kind, errors)
            assert not any(new for new, _ in folders.values()), folders


@test
def a_compressed_mbox_may_have_several_streams():
    entry = b"From a@b Wed Mar  4 12:00:00 2020\n%s\n"
    with murder.Node() as node:
        node.user("jane")
        for kind, pack in COMPRESSORS.items():
            path = write(node.folder, kind, pack(entry % message(1))
                         + pack(entry % message(2)))
            run(node, "--folder", kind, path)
            assert stored(node, kind) == [("", message(1)), ("", message(2))]


@test
def directories_above_what_tar_was_given_are_no_folders():
    with murder.Node() as node:
        node.user("jane")
        write(node.folder, "box/cur/1583323200.a:2,S", message(1))
        with tarfile.open(node.folder + "/a.tar", "w") as tar:
            tar.add(node.folder + "/box", "srv/backup/box")
        assert run(node, tar.name)[0] == {"INBOX": (1, 0)}


@test
def a_directory_with_an_mbox_for_each_user_is_refused():
    entry = b"From a@b Wed Mar  4 12:00:00 2020\n%s\n"
    with murder.Node() as node:
        node.user("jane")

        def mboxes(name, *files):
            for i, file in enumerate(files):
                write(node.folder, name + "/" + file, entry % message(i))
            return os.path.join(node.folder, name)

        emptied = mboxes("emptied", "john")
        write(emptied, "jane", b"")
        spool = mboxes("var/mail", "john", "root", ".imap")
        for top, advice in ((mboxes("mail", "jane", "john"), "mail/jane"),
                            (emptied, "emptied/jane"), (spool, "one user's"),
                            (shutil.make_archive(node.folder + "/a", "tar",
                                                 node.folder, "mail"),
                             "mail/jane")):
            folders, errors = run(node, top, status=1)
            assert folders == {"INBOX": (0, 0)}, folders
            assert "several users" in errors and advice in errors, errors
        assert run(node, node.folder + "/mail/jane")[0] == {"INBOX": (1, 0)}
        assert "All/john" in run(node, "--folder", "All", spool)[0]
        assert "jane" in run(node, mboxes("own", "jane", "Sent"))[0]
        assert "work" in run(node, mboxes("plain", "work", "lists"))[0]


@test
def what_an_older_release_imported_is_not_added_again():
    line = b"From a@b Wed Mar  4 12:00:00 2020\n"
    kept = [b"Status: RO\nX-UID: %d\n" % uid + message(1) for uid in (1, 2)]
    files = {"one": line + message(2), "bom": b"\xef\xbb\xbf" + message(3)}
    with murder.Node() as node:
        node.user("jane")
        paths = [write(node.folder, *one) for one in files.items()]
        # It kept the fields of an mbox, and all of any other file.
        run(node, "--format", "message", write(node.folder, "old", kept[0]),
            *paths)
        paths.append(write(node.folder, "mbox",
                           b"".join(line + one + b"\n" for one in kept)))
        assert run(node, *paths)[0] == {"INBOX": (1, 3)}
        assert run(node, *paths)[0] == {"INBOX": (0, 4)}


@test
def a_damaged_archive_is_reported():
    with murder.Node() as node:
        node.user("jane")
        for i in range(3):
            write(node.folder, "mail/%d.eml" % i, message(i))
        whole = shutil.make_archive(node.folder + "/a", "tar", node.folder,
                                    "mail")
        with tarfile.open(whole) as tar, open(whole, "rb") as file:
            last, data = tar.getmembers()[-1], file.read()
        flipped = bytearray(gzip.compress(data, 0))
        flipped[flipped.index(b"line of message")] ^= 1
        for damaged, wanted in ((flipped, (0, 0)),
                                (data[:last.offset], (2, 0)),
                                (data[:last.offset_data + 9], (0, 2))):
            path = write(node.folder, "damaged", damaged)
            folders, errors = run(node, path, status=1)
            assert folders == {"INBOX": wanted} and path in errors, errors
        assert run(node, whole)[0] == {"INBOX": (1, 2)}


@test
def a_frontend_adds_only_what_is_missing():
    entry = b"From a@b Wed Mar  4 12:00:00 2020\n%s\n"
    with cluster.Cluster(1) as nodes:
        front = nodes.new_node()
        token = nodes[0].ctl("token", "create", front.name, "--roles",
                             "frontend")["token"]
        front.start(init=False)
        front.ctl("join", token)
        front.user("jane")
        text = b"".join(entry % message(i) for i in range(600))
        path = write(front.folder, "mail/Sent", text)
        write(front.folder, "mail/Drafts", b"")
        top = os.path.dirname(path)
        assert run(front, top)[0] == {"INBOX": (0, 0), "Drafts": (0, 0),
                                      "Sent": (600, 0)}
        write(front.folder, "mail/Sent", text + entry % message(0))
        assert run(front, top)[0]["Sent"] == (1, 600)
        assert run(nodes[0], "--folder", "Sent", path)[0] == {"Sent": (0, 601)}


if __name__ == "__main__":
    test.run()
