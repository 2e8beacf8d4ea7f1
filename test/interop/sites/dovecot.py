"""A generated site on a real Dovecot, prepared as docs/migration.md says."""

import contextlib
import os

import dovecot_server
import interop
from dovecot_server import peers
from interop import murder
from murder import ok

from . import client
from .plan import ALL_RIGHTS, PASSWORD, Key

CONFIG = """
protocols = imap lmtp sieve
submission_host = 127.0.0.1:{relay}
auth_username_format = {username_format}
lmtp_save_to_detail_mailbox = {detail}
lda_mailbox_autocreate = {autocreate}
lda_mailbox_autosubscribe = {autosubscribe}
quota_full_tempfail = {tempfail}
namespace inbox {{
  separator = {separator}
  prefix = {personal}
  mailbox Junk {{
    special_use = \\Junk
    auto = {auto}
  }}
}}
namespace others {{
  separator = {separator}
  prefix = "{others}{separator}{owner}{separator}"
  location = {others_location}
  list = {listed}
}}
namespace public {{
  separator = {separator}
  prefix = "{public}{separator}"
  location = {public_location}
  list = {listed}
}}
namespace subscriptions {{
  disabled = {no_prefix}
  separator = {separator}
  hidden = yes
  list = no
}}
plugin {{
  acl = vfile:/mnt/global-acl:cache_secs=0
  acl_defaults_from_inbox = {from_inbox}
  sieve = file:~/sieve;active=~/.dovecot.sieve
  {plugin}
}}
protocol lmtp {{
  mail_plugins = $mail_plugins sieve
}}
service managesieve-login {{
  service_count = 0
  inet_listener sieve {{
    port = {sieve}
  }}
}}
"""
PLUGIN_LINES = ["quota_rule = *:storage=1G",
                "sieve_before = /mnt/mail/site.sieve",
                "sieve_default = /mnt/mail/site.sieve",
                "sieve_redirect_envelope_from = recipient",
                "sieve_vacation_send_from_recipient = yes"]
SITE_SCRIPT = """require "imap4flags";
if header :contains "subject" "spam" { addflag "$Junk"; }
"""
RIGHT_NAMES = {"l": "lookup", "r": "read", "s": "write-seen", "w": "write",
               "i": "insert", "p": "post", "t": "write-deleted", "e": "expunge"}
OWNERS = {"%%u": "{user}", "%%n": "{local}", "%%d/%%n": "{domain}/{local}"}


class Site(dovecot_server.Dovecot):
    default_domain = "example.org"
    in_murder = False
    separate_domains = ()

    def __init__(self, plan, relay_port):
        self.plan, pick = plan, plan.rng.choice
        self.lockouts = []  # folder, identifier, rights
        domains = pick([[""], ["example.org"], ["example.org", "example.net"]])
        separator = pick("//.")
        owner = pick(["%%u", *OWNERS]) if (
            domains[0] and separator == "/") else "%%n"
        store = pick(["maildir:~/Maildir", "maildir:~/Maildir:LAYOUT=fs",
                      "sdbox:~/dbox", "mdbox:~/dbox"])
        self.has_directories = store != "maildir:~/Maildir"
        private = plan.chance(0.6)
        self.options = [] if private else ["--shared-seen"]
        personal = pick(["", "", "INBOX" + separator])
        plan.draw(domains, separator if self.has_directories else ".",
                  owner != "%%n", [""])
        sieve_port = murder.free_port()
        super().__init__(CONFIG.format(
            relay=relay_port, sieve=sieve_port, separator=separator,
            username_format="%Lu" if domains[0] else "%Ln", owner=owner,
            personal=personal, no_prefix="no" if personal else "yes",
            others=pick(["shared", "Other Users"]),
            public=pick(["Public", "Shared Folders"]),
            others_location=store.replace("~", "%%h")
            + ":INDEXPVT=~/others/%%u" * private,
            public_location="maildir:/mnt/mail/public"
            + ":INDEXPVT=~/public" * private,
            listed=pick(["children", "children", "yes", "no"]),
            auto=pick(["no", "create", "subscribe"]),
            from_inbox=pick(["no", "no", "no", "yes"]),
            plugin="\n  ".join(plan.some(PLUGIN_LINES, 0, 3)),
            **{name: pick(["yes", "no"]) for name in (
                "detail", "autocreate", "autosubscribe", "tempfail")}), store)
        self.service = client.Service(
            "127.0.0.1", self.imap_port, self.lmtp_port, sieve_port,
            (OWNERS[owner],), False, ("INBOX",))

    def prepare(self, text):
        super().prepare(text)
        lines = []
        for user in self.plan.users:
            fields = "userdb_acl_groups=" + ",".join(
                group for group, members in self.plan.groups.items()
                if user in members)
            if quota := self.plan.quotas.get(user):
                fields += f" userdb_quota_rule=*:storage={quota}K"
            lines.append(f"{user}:{{PLAIN}}{PASSWORD}::::::{fields}\n")
        (self.folder / "users").write_text("".join(lines))
        (self.folder / "global-acl").write_text("")
        (self.folder / "mail/site.sieve").write_text(SITE_SCRIPT)
        default = self.folder / "mail/public/dovecot-acl"
        default.write_text(f"user={self.plan.keepers['']} lrwstipekxa\n")
        os.chown(default, peers.MAIL_UID, peers.MAIL_UID)

    def acl_words(self, entry, key):
        """For SETACL. An entry that must stop the migration goes into
        `lockouts`, and the result is the administrator's repair of it."""
        plan, rights = self.plan, entry.rights
        name = entry.name or plan.rng.choice(["anyone", "authenticated"])
        if entry.kind == "group":
            overrides = plan.chance(0.4)
            binds = not entry.negative and plan.matches(
                entry, plan.keepers[key.owner])
            if binds and not key.public and "r" not in rights and any(
                    one.kind == "anyone" and "r" in one.rights
                    for one in plan.folders[key]):
                rights += "r"
                self.lockouts.append((key, "group=" + name, entry.rights))
            if binds and overrides and rights != ALL_RIGHTS:
                overrides = False
                self.lockouts.append((key, "group-override=" + name,
                                      entry.rights))
            name = "!" * overrides + "$" + name
        return '"%s"' % ("-" * entry.negative + name), rights

    @contextlib.contextmanager
    def with_entry(self, key, identifier, rights):
        """Gives the folder's name. The files are restored afterwards, because
        `doveadm acl delete` would also delete a negative entry."""
        files = {path: (path.read_bytes(), path.stat().st_mtime_ns)
                 for pattern in ("mail/**/dovecot-acl*", "mail/shared-*")
                 for path in self.folder.glob(pattern)}
        keeper = self.plan.keepers[key.owner]
        with client.Session(self.service, keeper) as session:
            name = client.decode(session.spellings(key)[0])
        self.doveadm("acl", "set", "-u", keeper, name,
                     identifier, *map(RIGHT_NAMES.get, rights))
        yield name
        for path, (text, modified) in files.items():
            path.write_bytes(text)
            os.utime(path, ns=(modified, modified))

    def hidden_folders(self):
        """The check of docs/migration-checks.md; lines of user and folder."""
        seen, present = (
            set(self.doveadm(*options, "mailbox", "list",
                             "-A").decode().splitlines())
            for options in ((), ("-o", "plugin/acl=")))
        return present - seen

    def build(self):
        plan = self.plan
        for owner, keeper in plan.keepers.items():
            with client.Session(self.service, keeper) as session:
                keys = [key for key in plan.folders if key.owner == owner]
                for key in keys:
                    if key.path:
                        ok(session.create(session.quoted(key)))
                    client.fill(session, key, plan)
                if owner and self.has_directories and plan.chance(0.3):
                    name, = session.spellings(Key(owner, ("Empty",)))
                    ok(session.create(name + session.separator))
                for key in keys:
                    for entry in reversed(plan.folders[key]):
                        ok(session.setacl(session.quoted(key),
                                          *self.acl_words(entry, key)))
        if plan.chance(0.3):
            (self.folder / "global-acl").write_text(
                f"*{plan.rng.choice(['News', 'Board', 'ann*Team'])} "
                f"user={plan.users[1]} {plan.rng.choice(['l', 'lrs'])}\n")

    def configuration(self):
        """The files for import-config."""
        path = self.folder / "doveconf"
        path.write_bytes(interop.run(
            "nsenter", "--target", str(self.process.pid), "--mount",
            "/usr/bin/doveconf", "-c", "/mnt/conf", "-nP").replace(
                b"/mnt/", bytes(self.folder) + b"/"))
        return [str(path)]

    def go_behind(self, node):
        self.register(node, "old", "--default", "--pop3", "none",
                      "--sieve", f"127.0.0.1:{self.service.sieve}")

    def stand_alone(self):
        """Dovecot knows nothing of the cluster."""
