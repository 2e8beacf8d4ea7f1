#!/usr/bin/env python3
"""The table of admin commands: help, man page, completion and dispatch."""

import glob
import json
import os
import pty
import re
import select
import shlex
import socket
import subprocess
import tempfile
import threading

import murder

test = murder.Tests()

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
MURDERCTL = os.path.abspath(os.path.join(murder.BUILD, "murderctl"))
PATIENCE_S = 120


def read(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


TABLE = "".join(map(read, glob.glob("src/server/admin/**/*.def",
                                    root_dir=ROOT, recursive=True)))
OPTIONS = re.findall(r'\b(?:OPTION\(\w+, |OPT\(|FLAG\()"([^"]+)"', TABLE)
COMMANDS = sorted({name.replace(".", " ") for name in re.findall(
    r'^(?:COMMAND|COMMAND_BY|CLIENT)\("([^"]+)"', TABLE, re.M)})
assert "user add" in COMMANDS and "status" in COMMANDS


def ctl(*words, stdin=""):
    return subprocess.run([MURDERCTL, *words], input=stdin, text=True,
                          capture_output=True, timeout=PATIENCE_S)


def output(*words):
    done = ctl(*words)
    assert done.returncode == 0 and done.stderr == "", done
    return done.stdout


def options_in(page):
    return set(re.findall(r"^  (?:-\w, )*(--[\w-]+)", page, re.M))


def man_entries():
    """The text after each line of the man page that starts a command."""
    text = read("man/murderctl.8.scd")
    text = text[text.index("\n# COMMANDS"):text.index("\n# STATUS OUTPUT")]
    parts = re.split(r"^\*([a-z][a-z -]*)\*(?=[ \n])", text, flags=re.M)
    entries = {}
    for name, body in zip(parts[1::2], parts[2::2], strict=True):
        entries[name] = entries.get(name, "") + body
    return entries


@test
def every_command_has_help_and_is_in_the_man_page():
    overview = output("help", "all")
    entries = man_entries()
    shown = options_in(overview)
    manual = read("man/murderctl.8.scd")
    asking = manual[manual.index("\n# CONFIRMATION"):manual.index("\n# COMM")]
    for command in COMMANDS:
        page = output("help", *command.split())
        assert re.search(r"^  %s\b" % command, overview, re.M), command
        usage, summary, text = page.split("\n\n")[:3]
        assert usage.startswith("usage: murderctl " + command), page
        assert summary.rstrip(".") in overview, page
        assert text.strip().endswith(".") and "(null)" not in page, page
        assert max(map(len, (page + overview).splitlines())) < 80, page
        assert command in entries, "not in murderctl(8): " + command
        for option in options_in(page):
            assert option in usage, (command, option)
            # The man page has one paragraph for all `mailbox` commands.
            if command.startswith("mailbox ") and option == "--user":
                continue
            if option in ("--dry-run", "--yes") and "*%s*" % command in asking:
                continue
            assert "*%s*" % option in entries[command], (command, option)
        shown |= options_in(page)
    assert shown == {"--" + name for name in OPTIONS}


@test
def the_overview_fits_a_screen_and_leads_to_every_command():
    overview = output("--help")
    assert overview == output("help")
    lines = overview.splitlines()
    assert len(lines) < 24 and max(map(len, lines)) < 80, overview
    assert {name.split()[0] for name in COMMANDS} <= set(overview.split())
    assert re.search(r"^  join .*\n  leave ", overview, re.M), overview


@test
def a_former_spelling_shows_the_present_one():
    for old, new in (
            *((verb + " n2", "node " + verb) for verb in (
                "drain", "undrain", "replace", "remove", "enforce-roles",
                "promote", "demote", "forget-returned")),
            *((verb + " --user a --mailbox b ALL", "message " + verb)
              for verb in ("search", "fetch", "move", "expunge", "unexpunge",
                           "expire")),
            ("sessions", "session list"), ("kick jane", "session kick"),
            ("mailbox restore a", "mailbox release")):
        done = ctl("--socket", "/no/socket", *old.split())
        assert done.returncode == 2, done
        assert "\n  murderctl " + new in done.stderr, done


@test
def equal_command_lines_make_one_request():
    for one, other in (("leave n2 --yes", "node leave n2 --yes"),
                       ("mailbox delete a --yes", "mailbox remove a --yes"),
                       ("message search --all --mailbox a ALL",
                        "message --all search --mailbox a ALL")):
        assert request_of(one) == request_of(other), other


@test
def node_list_shows_the_members():
    with murder.Node() as node:
        [member] = node.ctl("node", "list")["members"]
        heads, row = map(str.split, node.ctl_text("node", "list").splitlines())
        assert dict(zip(heads, row, strict=True)) == {
            "NAME": member["name"], "STATE": "active", "ZONE": "-",
            "ROLES": "master,frontend,backend", "VERSION": member["version"],
            "WEIGHT": str(member["weight"]),
            "ADDRESS": member["address"] or "-"}


@test
def an_empty_name_does_not_stand_for_this_node():
    with murder.Node() as node:
        for words in (("set", "", "--zone", "a"), ("set-roles", "", "master"),
                      ("promote", ""), ("demote", ""),
                      ("replace", "", "n2", "--yes")):
            status, answer = node.try_ctl("node", *words)
            assert (status, answer.get("text")) == (
                1, 'argument "name" is missing'), (words, answer)


@test
def help_takes_families_options_and_mistakes():
    assert output("user", "add", "jane", "--help") == output(
        "help", "user", "add")
    family = output("help", "user")
    assert "user passwd NAME" in family and "mailbox list" not in family
    assert "recover bodies" in output("help", "recover")
    assert "or: murderctl join ADDRESS TOKEN" in output("help", "join")
    assert output("--help", "--no-such-option") == output("--help")
    for words, wanted in (("help stauts", "murderctl status"),
                          ("help user ad", "murderctl user add"),
                          ("user add", "murderctl user add NAME"),
                          ("import x", "MAILBOX PATH"),
                          ("mupdate list x", "wrong arguments"),
                          ("recover bodys", "murderctl recover bodies"),
                          ("import -f zip a b", "message mbox"),
                          ("", "usage: murderctl")):
        done = ctl("--socket", "/no/socket", *words.split())
        assert done.returncode == 2 and wanted in done.stderr, done


def request_of(words):
    """The first request that the command line sends, and its stderr."""
    requests = []
    with tempfile.TemporaryDirectory() as folder, \
            socket.socket(socket.AF_UNIX) as server:
        path = os.path.join(folder, "admin.sock")
        server.bind(path)
        server.listen()
        server.settimeout(PATIENCE_S)

        def serve():
            with server.accept()[0] as link, link.makefile() as lines:
                requests.append(json.loads(lines.readline()))
                link.sendall(b'{"v":1,"ok":false,"text":"refused"}\n')

        thread = threading.Thread(target=serve)
        thread.start()
        done = ctl("-s", path, *words.split(), stdin="secret\n")
        thread.join()
    assert done.returncode == 1, done
    return requests[0], done.stderr


@test
def command_lines_become_these_requests():
    for words, name, args in (
            ("init n1 --replicas 5", "init", {"name": "n1", "replicas": "5"}),
            ("join T", "join", {"token": "T"}),
            ("join h:1 T", "join", {"address": "h:1", "token": "T"}),
            ("--no-wait node drain", "node.drain", {"wait": "no"}),
            ("user add --no-mailbox jane", "user.add",
             {"name": "jane", "mailbox": "no", "password": "secret"}),
            ("mailbox rename --user=jane a b", "mailbox.rename",
             {"folder": "a", "to": "b", "user": "jane"}),
            ("mailbox acl -- a -jane lr", "mailbox.acl",
             {"name": "a", "identifier": "-jane", "rights": "lr"}),
            ("mupdate allow u s -a", "mupdate.allow",
             {"name": "u", "servers": "s", "authoritative": "yes"}),
            ("migrate from-mupdate m --foll --dro", "migrate.from-mupdate",
             {"address": "m", "follow": "yes", "drop": "yes",
              "password": "secret"}),
            ("reconcile -wiy --imap-port 1", "reconcile",
             {"dry": "yes", "ask": "yes", "much": "yes", "imap-port": "1"})):
        request, stderr = request_of(words)
        assert request == {"v": 1, "cmd": name, "args": args}, request
        assert "warning" not in stderr, stderr


class Bash:
    """An interactive bash on a terminal, with the completion loaded."""

    def __init__(self, folder):
        self.terminal, other = pty.openpty()
        self.process = subprocess.Popen(
            ["bash", "--norc", "--noprofile", "-i"], cwd=folder,
            stdin=other, stdout=other, stderr=other, start_new_session=True,
            env={**os.environ, "TERM": "dumb", "INPUTRC": os.devnull,
                 "HISTFILE": os.devnull,
                 "PATH": os.path.dirname(MURDERCTL) + ":"
                 + os.environ["PATH"]})
        os.close(other)

    def __enter__(self):
        script = os.path.join(ROOT, "etc/bash-completion/murderctl")
        # Ctrl-T prints the line as it stands and clears it. Keys typed ahead
        # wait in the terminal, which must not interpret them.
        self.type("stty -icanon -iexten; source %s; " % shlex.quote(script)
                  + "show() { echo \"<<$READLINE_LINE>>\"; READLINE_LINE=; }; "
                  "bind -x '\"\\C-t\": show'; echo \"ready $((1 + 1))\"\n",
                  r"ready 2")
        return self

    def __exit__(self, *error):
        self.process.kill()
        self.process.wait()
        os.close(self.terminal)

    def type(self, keys, until):
        os.write(self.terminal, keys.encode())
        screen = ""
        while not re.search(until, screen):
            assert select.select([self.terminal], [], [], PATIENCE_S)[0], screen
            screen += os.read(self.terminal, 4096).decode()
        return re.search(until, screen)

    def line_after(self, keys):
        return self.type("murderctl " + keys + "\x14",
                         r"<<murderctl (.*)>>")[1]

    def candidates(self, keys):
        """Meta-* inserts all of them."""
        line = self.line_after(keys + "\x1b*")
        return set(line.split()[len(keys.split(" ")) - 1:])


@test
def bash_completes_commands_options_and_files():
    with tempfile.TemporaryDirectory() as folder, Bash(folder) as bash:
        with open(os.path.join(folder, "old.mbox"), "w"):
            pass
        for typed, wanted in (
                ("stat", "status "),
                ("mailbox unde", "mailbox undelete "),
                ("--json -s sock user pa", "--json -s sock user passwd "),
                ("--socket=sock user pa", "--socket=sock user passwd "),
                ("user add jane --no", "user add jane --no-mailbox "),
                ("user list --no", "user list --no"),
                ("import --format mb", "import --format mbox "),
                ("import --format=mb", "import --format=mbox "),
                ("import --user a@b.c ol", "import --user a@b.c old.mbox "),
                ("--config ol", "--config old.mbox "),
                ("user add ol", "user add ol"),
                ("user add --user ol", "user add --user ol"),
                ("help mailbox ren", "help mailbox rename "),
                ("recover b", "recover bodies "),
                ("scrub d", "scrub directory "),
                ("mupdate host:3905 fi", "mupdate host:3905 find ")):
            line = bash.line_after(typed + "\t")
            assert line == wanted, (typed, line)
        assert bash.candidates("") == {
            "leave", *(name.split()[0] for name in COMMANDS)}
        assert bash.candidates("user ") == {
            name.split()[1] for name in COMMANDS if name.startswith("user ")}
        assert bash.candidates("import --") == (
            options_in(output("help", "import"))
            | options_in(output("help", "all")))


test.run()
