"""The administrator's steps from docs/install.md and docs/moving.md. Only the
errors about write-only folders are accepted."""

import json
import re
import shlex
from pathlib import Path

import interop
from interop import murder

from fake_mta import Mta  # of the scenarios

from . import client, judge
from .plan import PASSWORD

# Both servers run on one machine.
LOCAL = """data = "{node.data}";
listen.imap = "127.0.0.1:{node.imap_port}";
listen.lmtp = "127.0.0.1:{node.lmtp_port}";
listen.sieve = "127.0.0.1:{node.sieve_port}";
listen.mupdate = "127.0.0.1:3905";
store.wal_segment = "1M";
mail_groups = 2;
login.learn = true;
"""
UNCHECKED = "--accept-unchecked"


class Move:
    def __init__(self, old):
        self.old, self.plan = old, old.plan
        self.findings = []  # of the migrations, each with its "tree"
        self.converted = json.loads(interop.run(
            murder.BUILD + "/murderctl", "--json", "import-config",
            *old.configuration()))
        self.node = node = murder.Node()
        node.sieve_port = murder.free_port()
        Path(node.config).write_text(LOCAL.format(node=node) + re.sub(
            r"(?m)^((listen|passwd_file)\.\w+|data|user|login\.learn) = .*",
            "", self.converted["config"]))
        self.service = client.Service(
            "127.0.0.1", node.imap_port, node.lmtp_port, node.sieve_port,
            tuple(dict.fromkeys((*old.service.owners, "{local}", "{user}"))),
            old.service.by_domain)

    def follow_steps(self):
        """Half of the sites learn the passwords and import none."""
        imports = self.plan.chance(0.5)
        for step in self.converted["steps"]:
            command = re.search(r": murderctl (.*)", step)
            if command and (imports or "user import" not in step):
                self.node.ctl(*shlex.split(command[1]), stdin=PASSWORD)

    def findings_of(self, answer):
        assert "migrations" in answer, answer
        return [{**one, "tree": tree["name"]} for tree in answer["migrations"]
                for one in tree["findings"]]

    def dry_run(self, *words, stdin=""):
        return self.findings_of(self.node.try_ctl(
            "migrate", *words, "--dry-run", *self.old.options, stdin=stdin)[1])

    def cutover(self, *words):
        status, answer = self.node.try_ctl(
            "cutover", "--users", "-", *words, *self.old.options,
            stdin="\n".join(self.plan.users))
        found = self.findings_of(answer)
        self.findings += found
        errors = [one["cure"] for one in found if one["loss"]]
        if status and errors and UNCHECKED not in words and all(
                "doveadm acl debug" in cure for cure in errors):
            return self.cutover(*words, UNCHECKED)
        assert status == 0, (words, answer)
        return answer

    def prepare(self):
        node, plan = self.node, self.plan
        self.follow_steps()
        for domain in self.old.separate_domains:
            node.ctl("domain", "add", domain)
        self.old.go_behind(node)
        self.cutover()
        for user in plan.users:
            if user not in plan.absent:
                client.Session(self.service, user).logout()
        for group, members in plan.groups.items():
            node.ctl("acl-group", "add", group, *members)
        cures = {one["cure"] for one in self.dry_run(
            "user", "-", stdin="\n".join(plan.users)) if one["loss"]}
        for cure in sorted(cures):
            if command := re.fullmatch(r"run `murderctl (.*)`", cure):
                node.ctl(*shlex.split(command[1]))

    def repair_lockouts(self):
        """Each is an error of the dry run, or found by the check it names."""
        for key, identifier, rights in self.old.lockouts:
            keeper = self.plan.keepers[key.owner]
            tree = (("shared", key.path[0], "--user", keeper) if key.public
                    else ("user", keeper))
            with self.old.with_entry(key, identifier, rights) as name:
                found = self.dry_run(*tree)
                hidden = f"{keeper} {name}" in self.old.hidden_folders()
            reported = any(one["folder"] == judge.internal_name(key)
                           for one in found if one["loss"])
            print("#", key, identifier, rights, "stops it:", reported)
            assert reported or (hidden and any(
                "doveadm mailbox list" in one["cure"] for one in found))

    def run(self):
        plan = self.plan
        self.repair_lockouts()
        self.cutover("--move", "--mta", Mta(self.node).address, "--probe-to",
                     plan.users[0] + ("" if "@" in plan.users[0]
                                      else "@" + self.old.default_domain),
                     *["--no-password"] * bool(plan.absent))
        for user in plan.absent:
            self.node.ctl("user", "passwd", user, stdin=PASSWORD)
        for user in plan.users:  # confirms the learned password
            client.Session(self.service, user).logout()
        assert self.cutover("--finish")["finished"]
        self.old.stand_alone()
