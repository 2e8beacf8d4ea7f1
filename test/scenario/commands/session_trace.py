#!/usr/bin/env python3
"""murderctl session trace, and the log of refused and malformed commands."""

import json
import subprocess
from pathlib import Path
from typing import Any

import cluster
import dav_client
import jmap_client
import line_clients
import murder
import odd_server
import perimeter
from api_client import Api, log_in, new_token, with_api
from imap_client import CompressingImap, Imap
from line_clients import Pop3, Sieve
from login_client import await_events, events
from mta_client import Auth
from polling import exit_status, until
from sieve_site import send

test = murder.Tests()

JANE, JOHN = "jane@a.test", "john@a.test"
SECRET = "Zq8secret"
LETTER = f"Subject: {SECRET}\r\nMessage-ID: <1@x>\r\n\r\n{SECRET}\r\n".encode()


class Trace:
    """As the administrator's page reads one."""

    def __init__(self, api: Api, user: str, duration: str = "10m") -> None:
        self.api = api
        path = f"/users/{user}/traces"
        self.path = path + "/" + api.ok("POST", path,
                                        {"duration": duration})["id"]
        self.last: dict[str, Any] = {"cursor": ""}
        self.lines: list[Any] = []

    def read(self) -> list[str]:
        """All lines so far, as "protocol event: text"."""
        self.last = self.api.ok("GET",
                                f"{self.path}?cursor={self.last['cursor']}")
        self.lines += self.last["lines"]
        return [f"{fields.get('proto')} {line['event']}: "
                + (fields.get("text") or " ".join(fields.values()))
                for line in self.lines for fields in [line["fields"]]]

    def expect(self, *starts: str) -> None:
        until(self.read, starts, accept=lambda lines: all(
            any(line.startswith(start) for line in lines) for start in starts))


def helpdesk(node: murder.Node, *options: str) -> Api:
    return Api(node, new_token(node, f"desk{len(options)}", "--allow",
                               "helpdesk", *options))


def assert_no_secret(text: str) -> None:
    password = murder.PASSWORD % JANE
    for secret in SECRET, password, line_clients.plain(JANE):
        assert secret.lower() not in text.lower(), (secret, text)


def all_protocols(node: murder.Node) -> murder.Node:
    line_clients.listening(node)
    node.auth_port = perimeter.listen(node, "auth")
    return with_api(jmap_client.enable(dav_client.listening(node)))


@test
def refused_and_malformed_commands_are_logged_with_their_object() -> None:
    def logged(**wanted: str) -> dict[str, str]:
        return dict(await_events(node, 1, event="refused", **wanted)[-1])

    with all_protocols(murder.Node()) as node:
        node.user(JANE)
        with Imap(node.imap_port) as imap:
            imap.command(f"LOGIN {JANE} {SECRET} more")
            imap.command("XEARLY")
            assert "arguments" not in logged(command="LOGIN", malformed="yes")
            assert "arguments" not in logged(command="unknown")
        with Imap(node.imap_port, JANE, mailbox="INBOX") as imap:
            imap.command("UID FETCH 1:* (X-GM-LABELS)")
            logged(command="FETCH", user=JANE, malformed="yes", object="INBOX",
                   arguments="1:* (X-GM-LABELS)")
            imap.command("STORE 7 +FLAGS (\\Seen)")
            logged(command="STORE", reason="no such message", malformed="yes")
            imap.command("XAPPLEPUSHSERVICE " + SECRET)
            logged(command="unknown", arguments="XAPPLEPUSHSERVICE")
            imap.command(SECRET)
            imap.command(f"SEARCH SUBJECT {SECRET} NOTHING")
            logged(command="SEARCH", object="INBOX")
            imap.append("INBOX", LETTER)
            for command in ("COPY 1 A", "DELETE B", "RENAME C x", "GETACL D",
                            "STATUS E (MESSAGES)", "APPEND F {3}", "SELECT G",
                            f'SETMETADATA H (/private/comment "{SECRET}")'):
                imap.no(command)
            for name in "ABCDEFGH":
                assert "malformed" not in logged(object=name)
        pop = Pop3(node.pop3_port, JANE)
        pop.command("RETR 9")
        pop.command(SECRET)
        logged(proto="pop3", command="RETR", object="9")
        logged(proto="pop3", command="unknown", malformed="yes")
        sieve = Sieve(node.sieve_port, JANE)
        sieve.command('GETSCRIPT "absent"')
        sieve.command("CHECKSCRIPT", f"# {SECRET}\nwrong;")
        logged(command="GETSCRIPT", object="absent")
        assert "object" not in logged(command="CHECKSCRIPT")
        with jmap_client.Client(node.jmap_port, JANE,
                                murder.PASSWORD % JANE) as jmap:
            jmap.call("Mailbox/set", destroy=["Mnone"])
        logged(command="Mailbox/set", reason="notFound", object="Mnone")
        with node.lmtp() as lmtp:
            lmtp.expect(503, f"RCPT TO:<{JANE}>")
        logged(proto="lmtp", malformed="yes", reason="503 5.5.1 MAIL first")
        assert_no_secret(node.log_text())


@test
def one_connection_does_not_hide_the_refusals_of_others() -> None:
    with murder.Node(settings="threads = { sessions = 1; };") as node:
        node.user(JANE)
        with (Imap(node.imap_port, JANE) as flood,
              Imap(node.imap_port, JANE) as other):
            for number in range(5):
                flood.pipeline(["SELECT flood"] * 300)
                other.no(f"SELECT other{number}")
                await_events(node, 1, object=f"other{number}")
        assert len(events(node, object="flood")) < 1500


@test
def all_protocols_of_all_nodes_are_shown_without_secrets() -> None:
    nodes = cluster.Cluster(3)
    for node in nodes.nodes:
        all_protocols(node)
    with nodes:
        for user in JANE, JOHN:
            nodes.user(user)
        with CompressingImap(nodes[1].imap_port, JANE) as imap:
            imap.compress()
            trace = Trace(helpdesk(nodes[0]), "Jane@a.test")
            trace.api.node = nodes[2]
            imap.append("INBOX", LETTER, "\\Seen")
            imap.pipeline(["SELECT INBOX", "FETCH 1 (ENVELOPE BODY[])",
                           f'SETMETADATA INBOX (/private/comment "{SECRET}")',
                           "GETMETADATA INBOX /private/comment",
                           "SEARCH BODY {9+}\r\n" + SECRET, "FETCH 1 (X-NO)"])
            imap.send(f"{SECRET}\r\n{SECRET} {SECRET}\r\n")
            imap.until(SECRET + " BAD Unknown")
            imap.idle()
            until(trace.read, accept=lambda lines: any(
                line.endswith("i IDLE") for line in lines))
            imap.send("DONE\r\n")
            imap.finish("i")
            imap.unauthenticate()
            assert imap.login(JOHN).startswith("OK")
            imap.ok("CREATE Johns")
        assert send(nodes[2], LETTER, JANE, JOHN) == ["250", "250"]
        with Imap(nodes[0].imap_port) as imap:
            imap.login("JANE@a.test", SECRET)
        Pop3(nodes[0].pop3_port, JANE).get("RETR 1")
        Sieve(nodes[1].sieve_port, JANE).ok('PUTSCRIPT "main"', "# " + SECRET)
        dav_client.Client(nodes[2], JANE).propfind("/dav/", "D:displayname")
        with jmap_client.Client(nodes[0].jmap_port, JANE,
                                murder.PASSWORD % JANE) as jmap:
            jmap.call("Mailbox/get")
            jmap.http("GET", f"/jmap/download/{jmap.account}/Bno/{SECRET}.eml")
        assert Auth(nodes[1].auth_port).plain(JANE).startswith("OK")
        trace.expect("imap reply: * 1 EXISTS", "imap login_failed",
                     'imap reply: * 1 FETCH (ENVELOPE (NIL "..."',
                     "lmtp delivery", "smtp login", "pop3 command: RETR 1",
                     "sieve command: PUTSCRIPT main", "dav request",
                     "jmap request", "imap refused", "imap reply: +")
        text = "\n".join(trace.read())
        for part in (f"APPEND INBOX (\\Seen) {{{len(LETTER)}}}", "Mailbox/get",
                     "SEARCH BODY {9+}", "FETCH 1 (X-NO)", ".well-known/jmap",
                     "/Bno/"):
            assert part in text, (part, text)
        assert {line["node"] for line in trace.lines} == {"n1", "n2", "n3"}
        assert "john" not in text.lower(), text
        assert_no_secret(text + "".join(one.log_text() for one in nodes.nodes))
        await_events(nodes[0], 1, event="admin", command="session.trace",
                     name="Jane@a.test", duration="10m", caller="api:desk0")


@test
def a_trace_may_begin_within_a_message() -> None:
    body = b"Subject: x\r\n\r\n" + f"* OK {SECRET}\r\n".encode() * 1_000_000
    with with_api(murder.Node()) as node:
        node.user(JANE)
        with (Imap(node.imap_port, JANE, mailbox="INBOX") as reader,
              Imap(node.imap_port, JANE) as writer):
            reader.append("INBOX", body)
            reader.begin("FETCH 1 BODY.PEEK[]")
            reader.fill()
            writer.send(b"w APPEND INBOX {%d+}\r\n" % len(LETTER) + LETTER[:5])
            trace = Trace(helpdesk(node), JANE)
            writer.send(LETTER[5:] + b"\r\n")
            assert writer.finish("w").startswith("OK")
            assert reader.finish().startswith("OK")
            reader.ok("NOOP", "last")
        trace.expect("imap reply: w OK", "imap reply: last OK")
        assert_no_secret("\n".join(trace.read()))


@test
def a_relayed_session_is_traced_and_its_refusals_are_logged() -> None:
    with with_api(murder.Node()) as node, odd_server.Server() as old:
        old.folders[b"INBOX"].add(LETTER)
        old.register(node)
        node.ctl("user", "set", JANE, "--backend", "old")
        with Imap(node.imap_port, JANE) as imap:
            trace = Trace(helpdesk(node), JANE)
            imap.ok("EXAMINE INBOX", "e")
            assert SECRET in imap.text("UID FETCH 1 (BODY.PEEK[])")
            imap.command("STORE 1 +FLAGS (\\Seen)")
            imap.command(f"LOGIN {JANE} {SECRET}")
            imap.command(SECRET, SECRET)
            imap.ok("CAPABILITY", "last")
        old.forbidden.clear()
        trace.expect("imap command: e EXAMINE INBOX", "imap reply: * 1 FETCH",
                     "imap reply: last OK")
        await_events(node, 1, command="STORE", malformed="yes", object="INBOX")
        await_events(node, 1, command="LOGIN", reason="already logged in")
        assert_no_secret("\n".join(trace.read()) + node.log_text())


@test
def mail_that_is_sent_as_commands_is_not_shown() -> None:
    text = (f"Subject: Status of {SECRET}\r\n\r\n"
            f"{SECRET} store the {SECRET}\r\nThe list of {SECRET} is\r\n"
            f"Code: X{SECRET.upper()}\r\nPlease select {SECRET} now\r\n")
    with with_api(murder.Node()) as node, odd_server.Server() as old:
        old.register(node)
        node.user(JOHN)
        node.ctl("user", "set", JANE, "--backend", "old")
        api = helpdesk(node)
        for user, sent in (JOHN, text), (JANE, text.split("The list")[0]):
            with Imap(node.imap_port, user) as imap:
                trace = Trace(api, user)
                imap.send(f"a APPEND Nothing {{{len(sent)}}}\r\n"
                          if user == JOHN else "\r\n")
                imap.send(sent + "b CAPABILITY\r\n")
                imap.until("b OK")
                imap.command("FETCH 1 (X-NO)", "c")
            trace.expect("imap command: c FETCH 1 (X-NO)")
            assert_no_secret("\n".join(trace.read()))
        old.forbidden.clear()
        await_events(node, 1, command="STATUS", user=JOHN, malformed="yes")
        assert_no_secret(node.log_text() + node.ctl_text("log", "search"))


def start_ctl(node: murder.Node, *words: str) -> tuple[Any, Path, Path]:
    out, err = Path(node.folder, "out"), Path(node.folder, "err")
    with out.open("w") as stdout, err.open("w") as stderr:
        process = subprocess.Popen(
            [murder.BUILD + "/murderctl", "--socket", node.data + "/admin.sock",
             *words], stdout=stdout, stderr=stderr)
    until(lambda: "tracing until" in err.read_text(), err.read_text)
    return process, out, err


@test
def murderctl_follows_a_trace_and_names_a_restarted_node() -> None:
    with cluster.Cluster(3) as nodes:
        nodes.user(JANE)
        assert nodes[0].run_ctl("session", "trace", JANE, "--for",
                                "1s").returncode == 0
        for words in ([JANE, "--for", "2h"], [JANE, "--for", "x"], [JOHN]):
            assert nodes[0].run_ctl("session", "trace", *words).returncode == 1
        process, out, err = start_ctl(nodes[0], "session", "trace", JANE)
        try:
            with Imap(nodes[1].imap_port, JANE) as imap:
                imap.command('SELECT "a\x1b[2J"', "x")
                imap.ok("NOOP", "y")
            until(lambda: " imap S: y OK" in out.read_text(), out.read_text)
            assert " n2 2-" in out.read_text()
            assert " imap C: x SELECT" in out.read_text()
            assert "\x1b" not in out.read_text()
            nodes[2].kill()
            until(lambda: "node n3 are not shown" in err.read_text())
        finally:
            process.kill()
            process.wait()
        process, out, err = start_ctl(nodes[0], "--json", "session", "trace",
                                      JANE, "--for", "1s")
        assert exit_status(process) == 1
        assert err.read_text().count("node n3") == 1, err.read_text()


@test
def a_restarted_node_and_dropped_lines_are_reported() -> None:
    nodes = cluster.Cluster(3, env={"MURDER_TUNE": "trace_unread_ms=3600000"})
    with_api(nodes[0])
    with nodes:
        nodes.user(JANE)
        trace = Trace(helpdesk(nodes[0]), JANE, "1h")
        with Imap(nodes[1].imap_port, JANE) as imap:
            for _ in range(10):
                imap.pipeline(["CAPABILITY"] * 100)
            imap.ok('LIST "" *', "last")
        trace.read()
        assert trace.last["dropped"] > 0 and not trace.last["complete"]
        trace.expect("imap reply: last OK")
        nodes[2].stop()
        nodes[2].start(init=False)
        nodes.settle()
        trace.read()
        assert trace.last["missing_count"] == 1 and not trace.last["ended"]


@test
def a_trace_that_is_not_read_ends() -> None:
    node = murder.Node(env={"MURDER_TUNE": "trace_unread_ms=1"})
    with with_api(node):
        node.user(JANE)
        api = helpdesk(node)
        trace = Trace(api, JANE)
        until(lambda: api.send("GET", trace.path)[0] == 404)


@test
def a_domain_traces_only_its_users_and_no_administrator() -> None:
    ann, chief, relay = "ann@a.test", "chief@a.test", "relay@b.test"
    start = {"duration": "1h"}
    node = murder.Node(settings="admin_page = true;",
                       env={"MURDER_TUNE": "trace_unread_ms=3600000"})
    with with_api(node):
        node.ctl("domain", "add", "a.test")
        for user in JANE, JOHN, ann, chief, relay:
            node.user(user)
        node.ctl("user", "set", chief, "--admin")
        node.ctl("user", "set", relay, "--proxy")
        node.ctl("domain", "grant", "a.test", ann)
        api, root = log_in(node, ann), log_in(node, chief)
        for user in chief, relay:
            assert api.send("POST", f"/users/{user}/traces", start)[0] == 403
        trace, whole = Trace(api, JANE, "1h"), Trace(root, JANE, "1h")
        for actor, tag in (chief, "c"), (relay, "r"):
            with Imap(node.imap_port, f"{JANE}*{actor}",
                      murder.PASSWORD % actor, source="127.0.0.9") as imap:
                imap.ok('ID ("name" "Tool")')
                imap.command("SELECT by" + tag, tag)
                for shown in api.items(f"/users/{JANE}/sessions"):
                    assert not {"by", "ip", "client"} & set(shown), shown
        whole.expect("imap command: c SELECT", "imap reply: r NO")
        trace.expect("imap reply: r NO")
        for word in "chief", "byc", "relay", "127.0.0.9", "n1":
            assert word not in json.dumps(trace.lines), (word, trace.lines)
        assert api.send("GET", trace.path.replace(JANE, JOHN))[0] == 404
        assert api.send("GET", trace.path + "?cursor=x")[0] == 422

        Trace(api, JOHN, "1h")
        assert api.send("POST", f"/users/{JOHN}/traces", start)[0] == 422
        for _ in range(13):
            Trace(root, JOHN, "1h")
        assert root.send("POST", f"/users/{JOHN}/traces", start)[0] == 422
        node.ctl("user", "set", JANE, "--admin")
        assert api.send("GET", trace.path)[0] == 403


test.run()
