#!/usr/bin/env python3
"""POP3 and Sieve scripts in a cluster, in backups, and with murderctl."""

import http.client
import tempfile
from pathlib import Path

import cluster
import murder
from line_clients import (Pop3, Sieve, all_listening, listening, plain, uidls,
                          write_maildir)
from murder import message, ok
from polling import until

test = murder.Tests()

SCRIPT = ('require "fileinto";\n'
          'if header :contains "subject" "message" { fileinto "Lists"; }\n')


class WithFrontend(cluster.Cluster):
    """The last node has no replica of a mail group."""

    def join(self, node):
        roles = "frontend" if node is self.nodes[-1] else \
            "master,frontend,backend"
        token = self[0].ctl("token", "create", "--roles", roles,
                            node.name)["token"]
        node.start(init=False)
        node.ctl("join", token)
        node.await_port(node.imap_port)

    def unsettled(self):
        for group in self.status()["cluster_groups"]:
            ready = [replica for replica in group["replicas"]
                     if replica["is"] == replica["wanted"] and replica["open"]]
            if not group["leader"] or len(ready) != len(self.nodes) - (
                    group["group"] != 0):
                return repr(group)
        return None


def append(node, user, *texts):
    imap = node.imap(user)
    for text in texts:
        ok(imap.append("INBOX", None, None, text))
    imap.logout()


@test
def a_frontend_serves_through_a_move_and_a_death():
    with all_listening(WithFrontend(4, "mail_groups = 2;")) as nodes:
        front = nodes[-1]
        group = nodes[0].user("jane")
        texts = [message(0, 1_000_000), *map(message, range(1, 4))]
        append(nodes[0], "jane", *texts)
        Sieve(front.sieve_port, "jane").ok('PUTSCRIPT "a"', SCRIPT)
        before = uidls(nodes[1].pop3_port, "jane")
        pop = Pop3(front.pop3_port, "jane")
        assert pop.column("UIDL") == before
        assert pop.get("RETR 1") == texts[0]
        pop.ok("DELE 2")
        nodes[0].ctl("user", "move", "jane", str(3 - group))
        assert pop.get("RETR 3") == texts[2]
        pop.quit()
        del before[1]
        pop = Pop3(front.pop3_port, "jane")
        assert pop.column("UIDL") == before
        nodes.leader(3 - group).kill()
        assert pop.get("RETR 1") == texts[0]
        pop.ok("DELE 1")
        pop.quit()
        imap = front.imap("jane")
        ok(imap.select("INBOX"))
        assert ok(imap.search(None, "SEEN")) == [b""]
        for node in nodes.living():
            assert uidls(node.pop3_port, "jane") == before[1:]
            assert Sieve(node.sieve_port, "jane").ok(
                'GETSCRIPT "a"') == [SCRIPT]


@test
def a_download_outlasts_the_death_of_a_replica():
    with all_listening(WithFrontend(4)) as nodes:
        nodes.user("jane")
        text = message(0, 20_000_000)
        append(nodes[0], "jane", text)
        for node in nodes.nodes[:3]:
            pop = Pop3(nodes[-1].pop3_port, "jane")
            pop.ok("RETR 1")
            node.kill()
            assert pop.data() == text
            pop.quit()
            node.start()
            nodes.settle()


@test
def without_a_majority_nothing_is_claimed():
    with all_listening(cluster.Cluster(3)) as nodes:
        nodes.user("jane")
        append(nodes[0], "jane", message(1))
        pop = Pop3(nodes[0].pop3_port, "jane")
        sieve = Sieve(nodes[0].sieve_port, "jane")
        nodes[1].kill()
        nodes[2].kill()
        assert sieve.status('PUTSCRIPT "a"', "keep;").startswith(
            "NO (TRYLATER)")
        late = Pop3(nodes[0].pop3_port)
        late.ok("USER jane")
        assert late.command("PASS " + murder.PASSWORD % "jane").startswith(
            "-ERR [SYS/TEMP]")
        pop.ok("DELE 1")
        pop.send("QUIT")
        reply = pop.line()
        nodes[1].start()
        nodes[2].start()
        nodes.settle()
        if reply is not None:
            assert reply.startswith(b"-ERR"), reply
            assert len(uidls(nodes[0].pop3_port, "jane")) == 1


@test
def logins_at_the_same_time_agree_on_the_uidls_of_copies():
    with all_listening(WithFrontend(4, "mail_groups = 1;")) as nodes:
        nodes[0].user("jane")
        append(nodes[0], "jane", message(1))
        imap = nodes[0].imap("jane")
        ok(imap.select("INBOX"))
        for count in range(2, 8):
            ok(imap.copy("1", "INBOX"))
            pops = [Pop3(node.pop3_port) for node in 2 * nodes.nodes]
            for pop in pops:
                pop.send("AUTH PLAIN " + plain("jane"))
            assert all(pop.line().startswith(b"+OK") for pop in pops)
            [found] = {tuple(pop.column("UIDL")) for pop in pops}
            assert len(set(found)) == count
            for pop in pops:
                assert pop.get("RETR %d" % count) == message(1)
                pop.quit()


@test
def uidls_and_scripts_outlast_a_restore():
    with tempfile.TemporaryDirectory() as folder:
        backup = folder + "/backup"
        write_maildir(Path(folder, "Maildir"), 3)
        with listening(murder.Node()) as node:
            node.user("jane")
            node.ctl("import", "--user", "jane", folder + "/Maildir")
            append(node, "jane", message(4))
            before = uidls(node.pop3_port, "jane")
            assert before[:3] == ["000000010000004d", "saved",
                                  "000000030000004d"], before
            node.ctl("sieve", "put", "jane", "a", "-", "--activate",
                     stdin=SCRIPT)
            node.ctl("sieve", "put", "jane", "b", "-", stdin="keep;")
            scripts = node.ctl("sieve", "list", "jane")
            node.ctl("backup", backup)
            node.ctl("sieve", "delete", "jane", "b")
            node.ctl("restore", backup, "--user", "jane")
            assert node.ctl("sieve", "list", "jane") == scripts
            node.ctl("user", "remove", "jane", "--yes")
            node.ctl("restore", backup, "--user", "jane", "--with-credentials")
            assert uidls(node.pop3_port, "jane") == before
            node.ctl("user", "rename", "jane", "joan")
            assert node.ctl("sieve", "list", "joan") == scripts
            node.verify()
        with listening(murder.Node()) as node:
            node.ctl("restore", backup)
            assert uidls(node.pop3_port, "jane") == before
            assert node.ctl("sieve", "list", "jane") == scripts
            assert node.ctl_text("sieve", "get", "jane") == SCRIPT


@test
def murderctl_tests_and_imports_scripts():
    with tempfile.TemporaryDirectory() as folder, murder.Node() as node:
        home = Path(folder)
        node.user("jane")
        (home / "sieve").mkdir()
        (home / "sieve/lists.sieve").write_text(SCRIPT)
        (home / "sieve/old.sieve").write_text('keep\n')
        (home / ".dovecot.sieve").symlink_to("sieve/lists.sieve")
        (home / "mail").write_bytes(message(1))
        done = node.run_ctl("sieve", "put", "jane", "old",
                            folder + "/sieve/old.sieve")
        assert done.returncode == 1 and "line 1: " in done.stderr, done
        done = node.run_ctl("sieve", "import", "jane", folder)
        assert done.returncode == 0 and "not compile" in done.stderr, done
        assert [(one["name"], one["active"]) for one in node.ctl(
            "sieve", "list", "jane")["scripts"]] == [("lists", True),
                                                     ("old", False)]
        assert "Lists" in node.ctl_text("sieve", "test", "jane",
                                        folder + "/mail")
        assert "discard" in node.ctl_text(
            "sieve", "test", "jane", folder + "/mail", "--script", "-",
            stdin='require "envelope";'
            'if envelope "from" "john@example.org" { discard; }')
        assert "is active" in node.run_ctl("sieve", "delete", "jane",
                                           "lists").stderr
        node.ctl("sieve", "activate", "jane", "old")
        done = node.run_ctl("sieve", "test", "jane", folder + "/mail")
        assert done.returncode == 1 and "not compile" in done.stdout, done
        node.ctl("sieve", "deactivate", "jane")
        assert "no script is active" in node.run_ctl("sieve", "get",
                                                     "jane").stderr


def await_ready(web):
    """Only a ready node is named to NGINX."""
    def ask():
        web.request("GET", "/health/ready")
        answer = web.getresponse()
        return answer.status, answer.read()

    until(ask, seconds=murder.START_S, accept=lambda answer: answer[0] == 200)


@test
def proxies_name_the_client_and_tls_is_required():
    port = murder.free_port()
    with tempfile.NamedTemporaryFile("w") as secret:
        print("k" * 32, file=secret, flush=True)
        node = listening(murder.Node(login="", settings="""
            proxy = { trusted_networks = [ "127.0.0.1" ]; };
            nginx = { secret_file = "%s"; pop3_address = "127.0.0.1:%d"; };
            """ % (secret.name, port)), " proxy_protocol")
        monitor = murder.free_port()
        config = Path(node.config)
        config.write_text(config.read_text().replace(
            "listen = {", 'listen = { monitor = [ "127.0.0.1:%d" ];' % monitor))
        with node:
            node.user("jane")
            header = b"PROXY TCP4 192.0.2.7 127.0.0.1 5000 110\r\n"
            pop = Pop3(node.pop3_port, first=header)
            assert b"USER" not in pop.get("CAPA")
            assert pop.command("USER jane").startswith("-ERR [AUTH]")
            node.await_log("proto=pop3 ip=192.0.2.7")
            sieve = Sieve(node.sieve_port, first=header)
            assert '"SASL" ""' in sieve.capabilities
            assert sieve.status('AUTHENTICATE "PLAIN"').startswith(
                "NO (ENCRYPT-NEEDED)")
            web = http.client.HTTPConnection("127.0.0.1", monitor)
            await_ready(web)
            for password, status in ((murder.PASSWORD % "jane", "OK"),
                                     ("no", "[AUTH] wrong user or password")):
                web.request("GET", "/nginx/auth", headers={
                    "X-Auth-Key": "k" * 32, "Auth-Protocol": "pop3",
                    "Auth-Method": "plain", "Auth-SSL": "on",
                    "Client-IP": "192.0.2.8", "Auth-User": "jane",
                    "Auth-Pass": password.replace(" ", "%20")})
                answer = web.getresponse()
                answer.read()
                assert answer.headers["Auth-Status"] == status, answer.headers
                if status == "OK":
                    assert answer.headers["Auth-Port"] == str(port)
            web.request("GET", "/metrics")
            assert b'murder_pop3_commands_total{result="no"} 1' in (
                web.getresponse().read())


test.run()
