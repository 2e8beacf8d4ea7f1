"""A generated site on a real Cyrus: the backend of a murder, or one server."""

import shutil
from pathlib import Path

import stock
from murder import ok

from . import client
from .plan import ALL_RIGHTS, PASSWORD, Key

CONFIG = """defaultpartition: default
partition-default: {home}/spool
proxyservers: murder
sasl_mech_list: PLAIN
smtp_backend: host
smtp_host: 127.0.0.1:{relay}/noauth
sieve_utf8fileinto: yes
"""
# timsieved 3.6.1 crashes after a session, so -U 1 gives each its own process.
SERVICES = """START {{
recover cmd="ctl_cyrusdb -C {home}/imapd.conf -r"
}}
SERVICES {{
imap cmd="imapd -C {home}/imapd.conf" listen="{at}:143"
lmtp cmd="lmtpd -C {home}/imapd.conf -a" listen="{at}:24"
sieve cmd="timsieved -U 1 -C {home}/imapd.conf" listen="{at}:4190"
}}
"""
SHARED_SEEN = '(/shared/vendor/cmu/cyrus-imapd/sharedseen "true")'
FIRST_GID = 61000


class Site(stock.Cyrus):
    """Needs stock.alone(), because it mounts its groups over /etc/group."""

    default_domain = stock.DOMAIN
    options = ()
    lockouts = ()

    def __init__(self, plan, relay_port):
        self.plan, self.relay_port, pick = plan, relay_port, plan.rng.choice
        self.in_murder = plan.chance(0.7)
        self.separate_domains = pick([[], ["example.net"]])
        self.settings = {name: pick(["yes", "no"]) for name in (
            "altnamespace", "unixhierarchysep", "anysievefolder",
            "lmtp_over_quota_perm_failure", "lmtp_strict_quota")}
        self.settings.update(userprefix=pick(["Other Users", "People"]),
                             sharedprefix=pick(["Shared Folders", "Public"]),
                             defaultacl=pick(["anyone lrs", "anyone p"]))
        if self.separate_domains:
            self.settings.update(virtdomains="userid",
                                 defaultdomain=stock.DOMAIN)
        self.separator = "./"[self.settings["unixhierarchysep"] == "yes"]
        plan.draw(["", *self.separate_domains], self.separator, False,
                  ["", *("@" + one for one in self.separate_domains)])
        super().__init__("be1")
        self.service = client.Service(self.address, stock.IMAP, stock.LMTP,
                                      4190, ("{local}",), True)

    def configure(self, master):
        text = (stock.CONFIG + CONFIG + stock.FOLLOWER * bool(master)).format(
            home=self.home, top=stock.HOME, name=self.name, short="be1",
            master=master, relay=self.relay_port)
        settings = dict(line.split(": ") for line in text.splitlines())
        self.write("imapd.conf", "".join(
            f"{name}: {value}\n"
            for name, value in (settings | self.settings).items()))

    def services(self, kind):
        return SERVICES.format(home=self.home, at=self.address)

    def __enter__(self):
        stock.replace("/etc/group", self.home, [
            *(line for line in Path("/etc/group").read_text().splitlines()
              if line.partition(":")[0] not in self.plan.groups),
            *(f"{group}:x:{gid}:{','.join(members)}" for gid, (group, members)
              in enumerate(self.plan.groups.items(), FIRST_GID))])
        return super().__enter__()

    def __exit__(self, kind, value, trace):
        super().__exit__()
        if kind:
            print(stock.log_tail(15))
        stock.run("umount", "--lazy", "/etc/group")
        shutil.rmtree(self.home)

    def restart(self, master):
        super().__exit__()
        self.configure(master)
        if master:
            self.tool("ctl_mboxlist", "-m")
        super().__enter__()

    def admin_name(self, key):
        local, at, domain = key.owner.partition("@")
        levels = ("user", local, *key.path) if local else key.path
        return f'"{self.separator.join(levels)}{at}{domain}"'

    def build_tree(self, admin, owner):
        plan, keeper = self.plan, self.plan.keepers[owner]
        keys = [key for key in plan.folders if key.owner == owner]
        # Cyrus would create them with an ACL that may not admit the keeper.
        parents = [Key(owner, key.path[:1]) for key in keys if key.public
                   and Key(owner, key.path[:1]) not in keys]
        plan.folders.update((key, []) for key in parents)
        for key in parents + keys:
            if key.public or not key.path:
                ok(admin.create(self.admin_name(key)))
                ok(admin.setacl(self.admin_name(key), keeper, ALL_RIGHTS))
        with client.Session(self.service, keeper) as session:
            for key in keys:
                if key.path and not key.public:
                    use = f" (USE (\\{key.path[0]}))" * (
                        key.path[0] in ("Sent", "Trash"))
                    ok(session.create(session.quoted(key) + use))
                # Cyrus 3.6.1 aborts if a user sets it on a public folder.
                if plan.folders[key] and not key.public and plan.chance(0.2):
                    ok(session.xatom("SETMETADATA", session.quoted(key),
                                     SHARED_SEEN))
                client.fill(session, key, plan)
        for key in keys:
            for entry in plan.folders[key]:
                name = "group:" * (entry.kind == "group") + entry.name
                ok(admin.setacl(self.admin_name(key), "-" * entry.negative
                                + (name or "anyone"), entry.rights))
            if key.path and plan.chance(0.05):
                ok(admin.setquota(self.admin_name(key), "(STORAGE 700)"))

    def build(self):
        for user in self.plan.users:
            name, _, domain = user.partition("@")
            stock.run("saslpasswd2", "-p", "-c", "-f", stock.HOME + "/sasldb2",
                      "-u", domain or self.name, name, input=PASSWORD)
        with self.imap("cyrus") as admin:
            for owner in self.plan.keepers:
                self.build_tree(admin, owner)
            for user, quota in self.plan.quotas.items():
                ok(admin.setquota(self.admin_name(Key(user)),
                                  f"(STORAGE {quota})"))

    def configuration(self):
        """The files for import-config."""
        return [self.home + "/imapd.conf", self.home + "/cyrus.conf"]

    def go_behind(self, node):
        if self.in_murder:
            node.ctl("mupdate", "allow", "murder", self.name)
            self.restart("localhost")
        node.ctl("backend", "add", self.name, "--tls", "none", "--user",
                 "murder", "--imap", self.name + ":143", "--lmtp",
                 self.name + ":24", "--sieve", self.name + ":4190", "--pop3",
                 "none", *["--default"] * (not self.in_murder), stdin=PASSWORD)

    def stand_alone(self):
        if self.in_murder:
            self.restart("")
