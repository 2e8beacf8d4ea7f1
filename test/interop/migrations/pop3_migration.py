#!/usr/bin/env python3
"""fetchmail and sieve-connect keep working while a user moves from Dovecot or
Cyrus, and fetchmail downloads nothing twice."""

import concurrent.futures
import contextlib
import shutil
import sys
import tempfile
from pathlib import Path

import dovecot_server
import interop
import stock
from interop import murder
from murder import message, ok

import cluster  # of the scenarios
from line_clients import Pop3, Sieve, listening, uidls

test = murder.Tests()

SCRIPT = 'require "fileinto";\r\nif size :over 1M { fileinto "Big"; }\r\n'
FOREIGN = 'require "enotify";\r\nnotify "mailto:a@example.org";\r\n'

DOVECOT = """
protocols = imap lmtp pop3 sieve
pop3_uidl_format = %(format)s
plugin {
  sieve = file:~/sieve;active=~/.dovecot.sieve
}
service pop3-login {
  inet_listener pop3 {
    port = %(pop3)d
  }
  inet_listener pop3s {
    port = 0
  }
}
service managesieve-login {
  inet_listener sieve {
    port = %(sieve)d
  }
}
"""


class Fetchmail:
    """Keeps mail on the server, and remembers the UIDLs that it has seen."""

    def __init__(self, user, password):
        self.temporary = tempfile.TemporaryDirectory()
        self.folder = Path(self.temporary.name)
        self.account = 'user "%s" password "%s"' % (user, password)

    def fetch(self, port, tls='sslproto ""', keep="keep"):
        """The number of messages that it downloads."""
        out, rc = self.folder / "mail", self.folder / "rc"
        out.write_bytes(b"")
        rc.write_text('poll localhost proto pop3 port %d uidl auth password '
                      '%s %s %s mda "cat >> %s"\n' % (
                          port, self.account, keep, tls, out))
        rc.chmod(0o600)
        said = interop.run("fetchmail", "-f", rc, "-i", self.folder / "ids",
                           "--pidfile", self.folder / "pid", "--nosyslog",
                           status=None, env={"HOME": str(self.folder)})
        assert b" for " in said, said
        return out.read_bytes().count(b"Subject: message")


def learning():
    return listening(murder.Node(
        login='plain_without_tls = true; delay = "10ms"; learn = true;'))


def verified(node):
    return 'sslproto "TLS1.2+" sslcertck sslcertfile "%s"' % (
        interop.certificate(node))


def sieve_connect(node, user, password, *words):
    with tempfile.TemporaryDirectory() as home:
        return interop.run(
            "sieve-connect", "--server", "localhost", "--nosrv", "--port",
            str(node.sieve_port), "--user", user, "--passwordfd", "0",
            "--notlsverify", *words, input=password.encode() + b"\n",
            env={"HOME": home}).decode()


def upload(node, user, password):
    with tempfile.NamedTemporaryFile("w", newline="") as file:
        print(SCRIPT, end="", file=file, flush=True)
        for action in ("--upload", "--activate"):
            sieve_connect(node, user, password, action, "--localsieve",
                          file.name, "--remotesieve", "main")


def fill(imap, numbers):
    """Messages of one size, with a gap in their UIDs."""
    for number in (0, *numbers):
        ok(imap.append("INBOX", None, None, message(number)))
    last = int(ok(imap.select("INBOX"))[0])
    ok(imap.store(str(last - len(numbers)), "+FLAGS", r"(\Deleted)"))
    ok(imap.close())


def differences(migration):
    """The findings, without the warning that any Dovecot with ACLs gets."""
    return [one for one in migration["findings"]
            if "doveadm mailbox list" not in one["cure"]]


def moves_unnoticed(node, old_port, imap, password):
    """The user jane is on a backend. Returns her fetchmail."""
    client = Fetchmail("jane", password)
    fill(imap, (1, 2, 3))
    assert client.fetch(old_port) == 3
    fill(imap, (4, 5))
    assert client.fetch(node.pop3_port, verified(node)) == 2
    upload(node, "jane", password)
    fill(imap, (6,))
    imap.logout()
    pop = Pop3(node.pop3_port, "jane", password)
    assert node.ctl("session", "list", "jane")["sessions"][0]["backend"]
    assert pop.get("RETR 2").endswith(message(2))
    pop.ok("DELE 2")
    pop.quit()
    before = uidls(old_port, "jane", password=password)
    assert len(before) == 5
    sieve = Sieve(node.sieve_port, "jane", password)
    sieve.ok('PUTSCRIPT "notify"', FOREIGN)

    done, = node.ctl("migrate", "user", "jane")["migrations"]
    finding, folder = sorted(differences(done), key=lambda one: one["text"])
    assert 'files into "Big"' in folder["text"], done
    assert '"notify" is kept' in finding["text"], done
    assert sieve.reply()[1].startswith("BYE")
    assert uidls(node.pop3_port, "jane", password=password) == before
    assert client.fetch(node.pop3_port, verified(node)) == 1
    assert client.fetch(node.pop3s_port, "ssl " + verified(node)) == 0
    assert '"main" ACTIVE' in sieve_connect(node, "jane", password, "--list")
    sieve = Sieve(node.sieve_port, "jane", password)
    assert sieve.ok('GETSCRIPT "main"') == [SCRIPT]
    assert sieve.ok('GETSCRIPT "notify"') == [FOREIGN]
    return client


def imports_unnoticed(client, password, mail, scripts, *options):
    with listening(murder.Node()) as node:
        node.ctl("user", "add", "jane", stdin=password + "\n")
        node.ctl("import", "--user", "jane", *options, mail)
        assert len(uidls(node.pop3_port, "jane", password=password)) == 5
        assert client.fetch(node.pop3_port, verified(node)) == 0
        node.ctl("sieve", "import", "jane", scripts)
        assert Sieve(node.sieve_port, "jane", password).ok("LISTSCRIPTS") == [
            '"main" ACTIVE', '"notify"']
        assert Sieve(node.sieve_port, "jane", password).ok(
            'GETSCRIPT "main"') == [SCRIPT]


def from_dovecot(uidl_format, *options):
    ports = {"pop3": murder.free_port(), "sieve": murder.free_port()}
    password = murder.PASSWORD % "jane"
    with dovecot_server.Dovecot(DOVECOT % {"format": uidl_format, **ports}
                                ) as old, learning() as node:
        old.user("jane")
        old.register(node, "old", "--default",
                     "--pop3", "127.0.0.1:%d" % ports["pop3"],
                     "--sieve", "127.0.0.1:%d" % ports["sieve"])
        checked, = node.ctl("backend", "check")["backends"]
        assert checked["pop3"]["ok"] and checked["sieve"]["ok"], checked
        wrong = Pop3(node.pop3_port)
        wrong.ok("USER jane")
        assert wrong.command("PASS no").startswith("-ERR [AUTH]")
        client = moves_unnoticed(node, ports["pop3"], old.imap("jane"),
                                 password)
        home = old.folder / "mail/jane"
        imports_unnoticed(client, password, str(home / "Maildir"), str(home),
                          *options)


@test
def dovecot_with_its_default_format():
    from_dovecot("%08Xu%08Xv")


@test
def dovecot_with_file_names():
    from_dovecot("%f", "--uidl-format", "%f")


@test
def dovecot_with_hashed_file_names():
    from_dovecot("%Mf", "--uidl-format", "%Mf")


def second_login_name(settings):
    ports = {"pop3": murder.free_port(), "sieve": murder.free_port()}
    with dovecot_server.Dovecot(DOVECOT % {"format": "%u", **ports} + settings
                                ) as old, learning() as node:
        old.users["web7"] = "web7:{PLAIN}%s::::::user=jane\n" % (
            murder.PASSWORD % "web7")
        old.user("jane", "john", "kim")
        old.register(node, "old", "--default",
                     "--pop3", "127.0.0.1:%d" % ports["pop3"],
                     "--sieve", "127.0.0.1:%d" % ports["sieve"])
        fill(old.imap("jane"), (1, 2))
        node.ctl("migrate", "user", "kim", "--no-password")
        pop, sieve = (Pop3(node.pop3_port, "web7"),
                      Sieve(node.sieve_port, "web7"))
        pop.ok("DELE 1")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            stored = "keep;"
            sieve.ok('PUTSCRIPT "a"', stored)
            moved = pool.submit(node.ctl, "migrate", "user", "jane",
                                "--no-password")
            while True:
                late, text = moved.done(), stored + " "
                if not sieve.status('PUTSCRIPT "a"', text).startswith("OK"):
                    break
                assert not late
                stored = text
            moved.result()
        assert node.ctl_text("sieve", "get", "jane", "a") == stored
        assert pop.command("QUIT").startswith("-ERR")
        assert len(uidls(ports["pop3"], "jane")) == 2
        Sieve(node.sieve_port, "john").ok('PUTSCRIPT "a"', "keep;")
        Pop3(node.pop3_port, "john").quit()

        # Without the IMAP login, the account behind a name is unknown.
        node.ctl("backend", "set", "old", "--user", dovecot_server.MASTER,
                 stdin="wrong")
        pop = Pop3(node.pop3_port, "web7")
        pop.ok("DELE 1")
        assert pop.command("QUIT").startswith("-ERR")
        assert len(uidls(ports["pop3"], "jane")) == 2
        sieve = Sieve(node.sieve_port, "web7")
        assert sieve.status('PUTSCRIPT "b"', "keep;").startswith("NO")
        assert sieve.ok("LISTSCRIPTS") == ['"a"']
        node.ctl("backend", "set", "old", "--user", "")
        Sieve(node.sieve_port, "john").ok('PUTSCRIPT "b"', "keep;")
        Pop3(node.pop3_port, "john").quit()
        node.ctl("backend", "set", "old",  # no IMAP service
                 "--imap", "127.0.0.1:%d" % ports["pop3"])
        Sieve(node.sieve_port, "john").ok('PUTSCRIPT "c"', "keep;")


@contextlib.contextmanager
def accounts_without_imap():
    """They are kim, and jane's second name web7."""
    ports = {"pop3": murder.free_port(), "sieve": murder.free_port()}
    with dovecot_server.Dovecot(DOVECOT % {"format": "%u", **ports}
                                ) as old, learning() as node:
        no_imap = "allow_nets=%{if;%s;eq;imap;127.0.0.2;127.0.0.1}"
        for name, fields in (("kim", no_imap),
                             ("web7", no_imap + " user=jane")):
            old.users[name] = "%s:{PLAIN}%s::::::%s\n" % (
                name, murder.PASSWORD % name, fields)
        old.user("jane")
        old.register(node, "old", "--default", "--sieve", "none",
                     "--pop3", "none")
        fill(old.imap("jane"), (1, 2))
        yield node, lambda service: node.ctl(
            "backend", "set", "old", "--" + service,
            "127.0.0.1:%d" % ports[service])


@test
def an_account_without_imap_keeps_working_over_pop3():
    with accounts_without_imap() as (node, relay):
        relay("pop3")
        node.ctl("migrate", "user", "jane", "--no-password")
        Pop3(node.pop3_port, "kim").quit()
        node.await_log("event=backend_unchecked")
        node.ctl("migrate", "user", "jane")

        pop = Pop3(node.pop3_port, "web7")
        pop.ok("DELE 1")
        pop.quit()
        for name in ("kim", "web7"):
            node.ctl("user", "remove", name)
        done = node.run_ctl("backend", "remove", "old")
        assert done.returncode == 1 and "changed there" in done.stderr, done


def fails_with(node, text, *words):
    done = node.run_ctl(*words)
    assert done.returncode == 1 and text in done.stderr, done


@test
def an_account_without_imap_keeps_working_over_managesieve():
    with accounts_without_imap() as (node, relay):
        relay("sieve")
        node.ctl("migrate", "user", "jane", "--no-password")
        Sieve(node.sieve_port, "kim").ok('PUTSCRIPT "a"', "keep;")
        node.await_log("event=backend_unchecked")
        node.ctl("migrate", "verify", "jane")

        Sieve(node.sieve_port, "web7").ok('PUTSCRIPT "a"', "keep;")
        for name in ("kim", "web7"):
            node.ctl("user", "remove", name)
        fails_with(node, "scripts were changed", "migrate", "verify", "jane")
        fails_with(node, "changed there", "backend", "remove", "old")


@test
def an_old_copy_without_checksums_is_reported():
    with accounts_without_imap() as (node, relay):
        node.ctl("migrate", "user", "jane", "--no-password")
        relay("sieve")
        fails_with(node, "over ManageSieve", "migrate", "verify", "jane")
        relay("pop3")
        pop = Pop3(node.pop3_port, "web7")
        pop.ok("DELE 1")
        pop.quit()
        node.ctl("user", "remove", "web7")
        for words in (("migrate", "verify", "jane"),
                      ("backend", "remove", "old")):
            fails_with(node, "over POP3", *words)
            assert "over POP3" in str(node.ctl(*words, "--accept-unchecked"))


@test
def a_second_login_name_cannot_change_the_old_copy():
    second_login_name("")
    second_login_name("protocol imap {\n  mail_plugins = quota\n}")


@test
def what_cannot_be_copied_stops_the_switch():
    ports = {"pop3": murder.free_port(), "sieve": murder.free_port()}
    with dovecot_server.Dovecot(DOVECOT % {"format": "%u", **ports}
                                ) as old, learning() as node:
        old.user("jane")
        old.register(node, "old", "--default")
        node.imap("jane").logout()
        done = node.run_ctl("migrate", "user", "jane")
        assert done.returncode == 1, done
        assert "old --sieve HOST:4190 --pop3 HOST:110" in done.stderr, done
        done = node.run_ctl("migrate", "user", "jane", "--dry-run",
                            "--accept-loss")
        assert done.returncode == 0, done
        assert "scripts are not copied" in done.stderr, done
        assert "UIDLs are not copied" in done.stderr, done
        node.ctl("backend", "set", "old", "--pop3", "none",
                 "--sieve", "127.0.0.1:%d" % ports["sieve"])
        big = SCRIPT + "# padding\r\n" * 20000
        sieve = Sieve(node.sieve_port, "jane")
        sieve.ok('PUTSCRIPT "big"', big)
        assert sieve.ok('GETSCRIPT "big"') == [big]
        done = node.run_ctl("migrate", "user", "jane")
        assert done.returncode == 1, done
        assert '"big" is not copied' in done.stdout + done.stderr, done
        node.ctl("migrate", "user", "jane", "--dry-run", "--accept-loss")
        for name in "abc":
            sieve.ok('PUTSCRIPT "%s"' % name, SCRIPT + "# padding\r\n" * 7000)
        sieve.ok('PUTSCRIPT "big"', 'require "include";' + "".join(
            'include "%s";' % name for name in "abc"))
        sieve.ok('SETACTIVE "big"')
        done, = node.ctl("migrate", "user", "jane")["migrations"]
        finding, = differences(done)  # from an included script
        assert "sieve.create_folders" in finding["cure"], done
        assert len(node.ctl("sieve", "list", "jane")["scripts"]) == 4


def is_relayed_by_location(node, old):
    """IMAP passes single commands for such a user; these protocols cannot."""
    ok(old.imap("cyrus").create("user.john"))
    fill(old.imap("john"), (1,))
    node.ctl("backend", "set", "old", "--no-default")
    node.ctl("mupdate", "import", "-",
             stdin="user.john\t1 old!default john\tlrswipkxtecda\t\n")
    assert Fetchmail("john", stock.PASSWORD).fetch(node.pop3_port) == 1
    Sieve(node.sieve_port, "john", stock.PASSWORD).ok('PUTSCRIPT "a"', SCRIPT)
    assert Sieve(4190, "john", stock.PASSWORD).ok("LISTSCRIPTS") == ['"a"']


@test
def cyrus():
    stock.SERVICES["be"] += """
pop3 cmd="pop3d {c}" listen="{at}:110" prefork=0
sieve cmd="timsieved {c}" listen="{at}:4190" prefork=0"""
    stock.MORE["be"] += "sasl_mech_list: PLAIN DIGEST-MD5\n"
    with stock.Cyrus("mu") as master, \
            stock.Cyrus("be1", master.name) as old, \
            learning() as node:
        ok(old.imap("cyrus").create("user.jane"))
        node.ctl("backend", "add", "old", "--default", "--tls", "none",
                 "--user", "murder", "--imap", old.address + ":143",
                 "--pop3", old.address + ":110",
                 "--sieve", old.address + ":4190", stdin=stock.PASSWORD + "\n")
        client = moves_unnoticed(node, 110, old.imap("jane"), stock.PASSWORD)
        imports_unnoticed(client, stock.PASSWORD, old.home + "/spool",
                          old.tool("mbpath", "user.jane.#sieve").strip())
        node.ctl("migrate", "user", "jane")
        pop = Pop3(110, "jane", stock.PASSWORD)
        pop.ok("DELE 1")
        pop.quit()
        fails_with(node, "messages were deleted", "migrate", "user", "jane")
        is_relayed_by_location(node, old)


@test
def clients_pass_a_frontend_without_replicas():
    with cluster.Cluster(1) as nodes:
        front = listening(nodes.new_node())
        token = nodes[0].ctl("token", "create", "--roles", "frontend",
                             front.name)["token"]
        front.start(init=False)
        front.ctl("join", token)
        front.await_port(front.sieve_port)
        nodes.user("jane")
        password = murder.PASSWORD % "jane"
        fill(nodes[0].imap("jane"), (1, 2))
        assert Fetchmail("jane", password).fetch(
            front.pop3_port, verified(front), "no keep") == 2
        assert interop.messages(nodes[0], "jane", "INBOX") == []
        upload(front, "jane", password)
        assert nodes[0].ctl_text("sieve", "get", "jane") == SCRIPT.replace(
            "\r", "")


@test
def sieveshell_manages_scripts():
    with learning() as node:
        node.user("jane")
        script = Path(node.folder, "put")
        script.write_bytes(SCRIPT.encode())
        commands = Path(node.folder, "commands")
        commands.write_text(f"put {script} a\nput {script} b\nactivate a\n"
                            f"delete b\nlist\nget a {script}.got\n")
        said = interop.run(
            "sieveshell", "-u", "jane", "-a", "jane", "-p",
            murder.PASSWORD % "jane", "--execfile", commands,
            f"127.0.0.1:{node.sieve_port}")
        assert b"a  <- active script" in said and b"b \n" not in said, said
        assert Path(f"{script}.got").read_bytes() == SCRIPT.encode()


if reason := dovecot_server.missing() or stock.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
assert shutil.which("fetchmail") and shutil.which("sieve-connect")
stock.USERS = ("cyrus", "murder", "jane", "john")
stock.ADDRESSES["be1"] = "127.0.0.1"
stock.alone()
test.run()
