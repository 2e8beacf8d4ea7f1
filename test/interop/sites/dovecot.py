"""A generated site on a real Dovecot, prepared as docs/migration.md says."""

import os

import dovecot_server
import interop
from dovecot_server import peers
from interop import murder
from murder import ok

from . import client
from .plan import PASSWORD, Key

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
  # In the place of the mail, a LIST can drop INBOX from dovecot-acl-list.
  location = maildir:~/subscriptions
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
OWNERS = {"%%u": "{user}", "%%n": "{local}", "%%d/%%n": "{domain}/{local}"}


class Site(dovecot_server.Dovecot):
    default_domain = "example.org"
    in_murder = False
    separate_domains = ()

    def __init__(self, plan, relay_port):
        self.plan, pick = plan, plan.rng.choice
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

    def identifier(self, entry, keeper):
        name = entry.name or self.plan.rng.choice(["anyone", "authenticated"])
        if entry.kind == "group":
            overrides = (self.plan.chance(0.4)
                         and not self.plan.matches(entry, keeper))
            name = "!" * overrides + "$" + name
        return '"%s"' % ("-" * entry.negative + name)

    def rights(self, entry, key):
        """A migration refuses a folder in which the owner's group overrides
        the right r of anyone, as the owner would lose it too."""
        locks_out = (
            entry.kind == "group" and not entry.negative
            and self.plan.matches(entry, key.owner)
            and any(one.kind == "anyone" and "r" in one.rights
                    for one in self.plan.folders[key]))
        return entry.rights + "r" * (locks_out and "r" not in entry.rights)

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
                        ok(session.setacl(session.quoted(key), self.identifier(
                            entry, keeper), self.rights(entry, key)))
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
