"""The first steps of a site: its folder of settings, and its first accounts."""

import json
import secrets
import string
import subprocess
import time

from . import node, probe, processes, settings
from .processes import output
from .settings import FOLDER, SHIPPED, Refusal

FORMING_S = 300


def new(domain: str, servers: list[str], witness: str) -> None:
    if FOLDER.exists() and any(FOLDER.iterdir()):
        raise Refusal(f"{FOLDER} is not empty; nothing was changed")
    site = settings.parse(f"MAIL_DOMAIN={domain}\nSERVERS={' '.join(servers)}\n"
                          f"WITNESS={witness}", "the arguments")
    processes.make_folder(FOLDER, "root", "root", 0o755)
    names = (site.host, *site.servers, "autoconfig." + site.domain)
    for file in (SHIPPED / "etc").iterdir():
        text = string.Template(file.read_text()).substitute(
            domain=site.domain, servers=" ".join(site.servers),
            witness=site.witness, names=json.dumps(names)[1:-1])
        processes.write(FOLDER / file.name, text, 0o644)
    for name in ("secret", "backup.key"):
        processes.write(FOLDER / name, secrets.token_hex(32) + "\n")
    for name in ("sieve", "rspamd"):
        processes.make_folder(FOLDER / name, "root", "root", 0o755)
    print(f"Wrote {FOLDER}. Copy it to each machine, and keep a copy elsewhere: "
          "backups need it.")
    if len(site.machines) < 3:
        print("With fewer than three machines, none may fail.")


def await_users() -> set[str]:
    """The cluster's users, once all machines have joined it."""
    deadline, last = time.monotonic() + FORMING_S, ""
    while True:
        try:
            output("murderctl", "domain", "list")  # its refusal is plain text
            users = json.loads(output("murderctl", "--json", "user", "list"))
            nodes = json.loads(output("murderctl", "--json", "node", "list"))
            if len(nodes["members"]) >= len(settings.read().machines):
                return {user["name"] for user in users["users"]}
            why = "not all machines have joined"
        except subprocess.CalledProcessError as error:
            why = processes.reason(error)
        if time.monotonic() > deadline:
            raise Refusal(f"the cluster has not formed: {why}; see `murderctl "
                          "status`")
        if why != last:
            print("waiting: " + why)
        last = why
        time.sleep(1)


def init() -> None:
    """May be repeated: it adds only what is missing."""
    site = settings.read()
    users = await_users()
    output("murderctl", "domain", "add", "--if-missing", "--", site.domain)
    prober, probe_password = probe.account(site)
    # The probe's account comes last, so with it the others have been added.
    if prober not in users:
        for name, *options in (("admin", "--no-mailbox"),
                               ("postmaster@" + site.domain,)):
            if name not in users:
                password = secrets.token_hex(12)
                output("murderctl", "user", "add", *options, name, stdin=password)
                print(f"The password of {name} is {password}")
                if name == "admin":
                    output("murderctl", "user", "set", "--admin", name)
    output("murderctl", "user", "passwd" if prober in users else "add", prober,
           stdin=probe_password)
    node.add_certificate(site)
    print("Put these records into the DNS:\n"
          + output("murderctl", "dns", site.domain), end="")
