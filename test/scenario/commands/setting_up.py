#!/usr/bin/env python3
"""The first hour: --check, a command right after the start, typing errors."""

import os
import socket
import subprocess
import tempfile

import murder
from polling import until_asleep

test = murder.Tests()

MURDERD = os.path.join(murder.BUILD, "murderd")
MURDERCTL = os.path.join(murder.BUILD, "murderctl")


def run(*words):
    return subprocess.run(words, stdin=subprocess.DEVNULL, text=True,
                          capture_output=True, timeout=60)


def check(folder, text):
    """The exit status of --check and its lines, without the file's name."""
    path = os.path.join(folder, "murderd.conf")
    if "data" not in text:
        text += '\ndata = "%s/data";' % folder
    if "listen" not in text:
        text += '\nlisten.imap = "127.0.0.1:0";'
    with open(path, "w") as out:
        out.write(text)
    done = run(MURDERD, "--config", path, "--check")
    return done.returncode, done.stderr.replace(path + ": ", "").splitlines()


def refused(folder, text, *wanted):
    status, lines = check(folder, text)
    assert status == 1 and len(lines) == len(wanted), (text, status, lines)
    for line, start in zip(lines, wanted, strict=True):
        assert line.startswith(start), (line, start)


def make_pair(folder, name):
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
         "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=localhost",
         "-keyout", name + ".key", "-out", name + ".pem"],
        cwd=folder, check=True, capture_output=True)


@test
def check_tries_certificates_and_files():
    with tempfile.TemporaryDirectory() as folder:
        pair = ('tls.certificate = "%s/%%s";\ntls.key = "%s/%%s";'
                % (folder, folder))
        refused(folder, pair % ("a.pem", "a.key"),
                "tls.certificate: cannot read", "tls.key: cannot read")
        make_pair(folder, "a")
        make_pair(folder, "b")
        assert check(folder, pair % ("a.pem", "a.key")) == (0, [])
        refused(folder, pair % ("a.pem", "b.key"), "tls: ")
        refused(folder, pair % ("a.key", "a.pem"), "tls: ")
        refused(folder, 'tls.client_ca = "/no/ca.pem";', "tls.client_ca: ")
        refused(folder, 'master.password_file = "/no/file";',
                "master.password_file: cannot read /no/file")
        refused(folder, 'data = "/no/such/place";\n'
                'admin_socket = "%s/s";' % folder, "data: cannot create")
        assert not os.path.exists(os.path.join(folder, "data"))


@test
def check_tries_addresses():
    with tempfile.TemporaryDirectory() as folder:
        port = murder.free_port()
        # an address for documentation (RFC 5737): only bind() sees it
        refused(folder, 'listen.imap = "192.0.2.1:%d";' % port,
                "listen.imap: cannot listen on 192.0.2.1")
        refused(folder, 'listen.imap = "[::1:%d";' % port,
                'listen.imap: "[::1')
        refused(folder, 'listen.lmtp = "unix:/no/such/lmtp";',
                "listen.lmtp: cannot listen on /no/such/lmtp")
        refused(folder, 'listen.lmtp = "unix:/%s";' % ("x" * 200),
                'listen.lmtp: "unix:/xx')
        one = 'listen.imap = "127.0.0.1:%d";' % port
        refused(folder, one + 'listen.lmtp = "*:%d";' % port
                + 'mta.trusted_networks = "127.0.0.1";',
                'listen.lmtp: "*:%d" overlaps' % port)
        with socket.create_server(("127.0.0.1", port)):
            status, lines = check(folder, one)
            assert status == 0 and len(lines) == 1, lines
            assert lines[0].startswith("warning: listen.imap: cannot listen")
        refused(folder, 'listen.lmtp = "unix:%s/murderd.conf";' % folder,
                "listen.lmtp: cannot listen on")
        assert check(folder, one) == (0, [])


@test
def check_only_warns_of_what_this_user_may_not_do():
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "murderd.conf")
        closed = os.path.join(folder, "closed")
        os.mkdir(closed, 0)
        with open(path, "w") as out:
            out.write("data = {0}/d; listen.lmtp = unix:{0}/l;"
                      "tls.certificate = {0}/c; tls.key = {0}/k;"
                      .format(closed))
        weaker = [] if os.getuid() else [
            "setpriv", "--bounding-set=-all", "--inh-caps=-all"]
        done = run(*weaker, MURDERD, "--config", path, "--check")
        os.rmdir(closed)
        assert done.returncode == 0, done
        for key in "data", "tls.key", "listen.lmtp":
            assert ": warning: %s: cannot" % key in done.stderr, done


@test
def check_passes_beside_the_running_daemon():
    with murder.Node() as node:
        done = run(MURDERD, "--config", node.config, "--check")
        assert (done.returncode, done.stderr) == (0, ""), done
        assert node.ctl("status")["initialised"]


@test
def a_file_that_is_no_configuration_is_named():
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "murderd.conf")
        with open(path, "w", encoding="utf-16-le") as out:
            out.write('hostname = "mail";\n')
        done = run(MURDERD, "--config", path, "--check")
        assert done.returncode == 1 and "UTF-16" in done.stderr, done
        done = run(MURDERD, "--config", folder, "--check")
        assert done.returncode == 1 and "Is a directory" in done.stderr, done


@test
def init_waits_for_a_daemon_that_is_starting():
    node = murder.Node(init=False)
    init = subprocess.Popen([MURDERCTL, "--config", node.config, "init", "n1"])
    until_asleep()  # it has found no socket
    with node:
        assert init.wait(60) == 0
        node.user("jane")


@test
def an_unknown_command_gets_the_nearest():
    for words, wanted, unwanted in (
            ("stauts", 'command "stauts"; did you mean:\n  murderctl status',
             "stop"),
            ("user ad jane", '"user ad"; did you mean:\n  murderctl user add',
             "user list"),
            ("user del jane", "murderctl user remove", "user add"),
            ("add user jane", "murderctl user add", "user list"),
            ("mailboxes", "murderctl mailbox list", "user add"),
            ("passwd jane", "murderctl user passwd", "user add"),
            ("drian n9", "murderctl node drain", "user add"),
            ("leav", " leave", "user add"),
            ("status --wach", "--wach", "user add"),
            ("mupdate lst", "mupdate allow, deny, list", "user add"),
            ("frobnicate", 'unknown command "frobnicate"', "did you mean")):
        done = run(MURDERCTL, "--socket", "/no/socket", *words.split())
        assert done.returncode == 2, done
        assert wanted in done.stderr and unwanted not in done.stderr, done


@test
def a_command_without_a_dry_run_is_not_run_instead():
    with murder.Node() as node:
        node.user("jane")
        node.ctl("mailbox", "create", "user.jane.Old")
        node.ctl("mailbox", "delete", "user.jane.Old")
        deleted = node.ctl("mailbox", "deleted")
        for words in ("user rename -n jane ann", "mailbox purge --all -i",
                      "mailbox purge --all --list", "session kick -n jane",
                      "mupdate import -w -", "node drain --dry-run",
                      "mailbox purge --all --owner john",
                      "mailbox purge --all --server n2",
                      "user remove --folder Work jane"):
            done = node.run_ctl(*words.split())
            assert done.returncode == 2, done
            assert "nothing was done" in done.stderr, done
        assert node.ctl("mailbox", "deleted") == deleted
        done = node.run_ctl("mailbox", "list", "--user", "jane")
        assert "INBOX" in done.stdout and done.stderr == "", done
        done = node.run_ctl("user", "list", "--yes")
        assert (done.returncode, done.stdout) == (2, ""), done
        assert "this command has no option --yes" in done.stderr


@test
def mistakes_are_named():
    with murder.Node() as node:
        assert "user add" in node.ctl_text("help")
        assert node.ctl_text("--config", "/no/file", "status")
        done = node.run_ctl("user", "add", "jane", stdin="secret \n")
        assert done.returncode == 0 and "with a space" in done.stderr, done
        for name, warns in ("jnae", True), ("Jane", False), ("anyone", False):
            done = node.run_ctl("mailbox", "acl", "user.jane", name, "lr")
            assert done.returncode == 0, done
            assert ("no user has this name" in done.stderr) == warns, done
        for words, wanted in (
                ("mailbox delete user.jane.x", '"user.jane.x": does not exist'),
                ("mupdate deny jane", 'the grant of "jane": does not exist'),
                ("mailbox deleted --user joe", "for a removed user")):
            done = node.run_ctl(*words.split())
            assert done.returncode == 1 and wanted in done.stderr, done


@test
def a_user_called_owner_gets_no_rights_of_other_owners():
    with murder.Node() as node:
        node.user("jane")
        node.ctl("mailbox", "acl", "user.jane", "owner", "lr")
        acl = node.ctl("mailbox", "acl", "user.jane")
        done = node.run_ctl("user", "add", "owner",
                            stdin=murder.PASSWORD % "owner" + "\n")
        assert done.returncode == 0 and "cannot be shared" in done.stderr, done
        imap = node.imap("owner")
        murder.ok(imap.select("INBOX"))
        assert imap.select('"Other Users/jane"')[0] == "NO"
        imap.logout()
        node.verify()
        node.ctl("user", "remove", "owner")
        node.user("owner")
        assert node.ctl("mailbox", "acl", "user.jane") == acl


@test
def lack_of_address_space_names_the_setting_and_damages_nothing():
    with murder.Node(settings='store = { map_size = "1G"; }; '
                     "mail_groups = 9;") as node:
        node.user("jane")
        node.stop()
        with open(node.config) as file:
            text = file.read()
        large = os.path.join(node.folder, "large.conf")
        with open(large, "w") as out:
            out.write(text.replace('"1G"', '"16T"'))
        for _ in range(4):  # three deaths would have parked a group
            done = run(MURDERD, "--config", large)
            assert done.returncode == 1, done
            assert "store.map_size" in done.stderr.splitlines()[-1], done
        node.start()
        assert not any(group["parked"]
                       for group in node.ctl("status")["groups"])


test.run()
