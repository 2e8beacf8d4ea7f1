"""Commands, options, JSON keys, settings, metrics and routes still exist."""

import os
import pathlib
import re
import subprocess
import tempfile

import api_client
import level_10
import level_20
import murder
import scrape
from backup_site import key_option
from contents import DUMP, configure, fill, view, work
from murder import message
from polling import until
from part_defaults import RETIRED
from rig import (FORMER, LAST, NEW, from_each_release, from_releases,
                 text_file, three_nodes, upgrade_all)

COMMANDS = """
user add jane; user add jane; user add cyrus --no-mailbox; user passwd jane
user list; mailbox create user.jane.Sent
mailbox create shared; mailbox create shared.news
mailbox rename user.jane.Sent user.jane.Old; mailbox acl user.jane.Old
mailbox acl shared anyone lrs; mailbox acl shared.news anyone lrs
mailbox acl shared.news jane lr; mailbox list; mailbox list user.
import user.jane EML; import --format message user.jane.Old EML
import --format mbox --no-folders user.jane.Old MBOX; import user.jane /no/file
mailbox quarantine user.jane.Old; mailbox release user.jane.Old
mailbox delete user.jane.Old; mailbox delete user.jane.Old
mupdate allow cyrus * --authoritative; mupdate list; mupdate import DUMP
mupdate export; mupdate deny cyrus; token create n4 --roles frontend --zone z
token list; node set n2 --zone b --weight 2; node set n9 --zone b
node set-roles n2 master,frontend,backend; group set 1 --replicas 3
status; routes; verify; sweep; scrub; scrub 1; key rotate; init again
node drain n3 --no-wait; node undrain n3; node remove --list n3
user remove jane; user remove jane; user add; nonsense; --version; stop
"""
# They run first.
LEVEL_10_COMMANDS = """
user add ann; import --user ann EML; user set ann --quota 1G; quota default 2G
quota list; alias add team ann; alias list; sieve list ann
session list; session kick ann
mailbox create --user ann A; backup BACKUP; backup list BACKUP
backup verify BACKUP; mailbox delete --user ann A; mailbox undelete --user ann A
restore BACKUP --user ann; backup prune BACKUP --keep 1; user rename ann eve
message unexpunge --user eve --list; mailbox delete --user eve A
mailbox purge --user eve A; backend list; migrate list; node enforce-roles on"""
LEVEL_20_SETTINGS = """smtp.relay = "127.0.0.1:%d"; expire.trash = "30d";
monitor.probe_interval = "0s";
autoconfig.servers = [ "imaps://localhost", "submissions://localhost" ];"""
LEVEL_20_COMMANDS = """
user add amy --full-name Amy --quota 1G; user show amy; user test amy
user set amy --protocols imap,dav; user import CSV --dry-run; user import CSV
import --user amy EML; explain amy; explain amy INBOX; user move amy 1
app-password add amy phone --protocols imap; app-password list amy
app-password remove amy phone; app-password remove amy phone
api-token create panel --read-only; api-token list; api-token revoke panel
vacation set amy Away --subject Out; vacation show amy; vacation off amy
domain add example.com; user add boss@example.com; domain list; dns example.com
domain grant example.com boss@example.com; quota domain example.com 1G
domain revoke example.com boss@example.com; user remove boss@example.com
acl-group add staff amy; acl-group list; acl-group remove staff
metadata set /shared/comment text; metadata list
metadata remove /shared/comment; mailbox create --user amy B
mailbox sizes --user amy; mailbox seen user.amy.B
message search --user amy ALL; message fetch --user amy ALL
message move --user amy --to B --dry-run ALL
message move --user amy --to B --yes ALL; export --user amy EXPORTED
message expunge --user amy --dry-run ALL; message expunge --user amy --yes ALL
message expire --all --dry-run; mailbox delete --user amy B; mailbox deleted
mailbox purge --all; calendar create amy Work; calendar list amy
import --user amy --calendar Work ICS; calendar share amy Work csv read
calendar unshare amy Work csv; calendar delegate amy csv read
calendar delegates amy; calendar undelegate amy csv; calendar type amy
calendar publish amy Work; calendar unpublish amy Work
calendar deleted amy Work; calendar delete amy Work
addressbook create amy Club; addressbook list amy; addressbook deleted amy Club
addressbook delete amy Club; sieve put amy a SIEVE --activate; sieve get amy
sieve test amy EML; sieve attach amy before SIEVE; sieve attached amy before
sieve detach amy before; sieve deactivate amy; sieve delete amy a
backup SECRET --key-file KEY; backup list SECRET --key-file KEY
backup verify SECRET; restore SECRET --key-file KEY --user amy --dry-run
forget-restores; index status; queue list; queue flush; events list; reload
upgrade hold; upgrade finish; placement pause; placement resume; placement off
rebalance --dry-run; repair; log dump; user remove amy"""


def keys(value, path=""):
    """The paths of all keys of a JSON value, with the types of the leaves."""
    if isinstance(value, dict):
        return {found for key, item in value.items()
                for found in keys(item, path + "." + key)}
    if isinstance(value, list):
        return {found for item in value for found in keys(item, path + "[]")}
    return {(path, type(value).__name__)}


def run_commands(old, daemon, ctl):
    """The exit status and the keys of each of COMMANDS."""
    mail = message(1).decode()
    mbox = "From a@example.org Tue Nov 24 18:00:00 2026\n" + mail
    results = []
    settings = LEVEL_20_SETTINGS % murder.free_port() if old.level >= 20 else ""
    with (three_nodes(daemon, ctl, settings) as nodes, text_file(mail) as eml,
          text_file(mbox) as mbox, text_file(DUMP) as dump,
          text_file("name,password\ncsv,secret\n") as csv,
          text_file(level_10.SCRIPT) as script):
        files = {"EML": eml, "MBOX": mbox, "DUMP": dump, "CSV": csv,
                 "SIEVE": script, "KEY": key_option(nodes[0])[1],
                 "ICS": murder.ROOT + "/share/calendar/team.ics",
                 **{name: nodes[0].folder + "/" + name for name
                    in ("BACKUP", "SECRET", "EXPORTED")}}
        lines = ((LEVEL_20_COMMANDS if old.level >= 20 else "")
                 + (LEVEL_10_COMMANDS if old.level >= 10 else "") + COMMANDS)
        for line in re.split(r"; |\n", lines.strip()):
            if line == "status":
                nodes.settle()
            words = [files.get(word, word) for word in line.split()]
            status, answer = nodes[0].try_ctl(*words, stdin="secret\n")
            results.append((line, status, keys(answer)))
        nodes.await_end(nodes[0])
    return results


@from_each_release
def the_old_commands_give_the_same_status_and_keys(old):
    before = run_commands(old, old.build, old.build)
    failed = [line for line, status, _ in before if status]
    assert len(failed) <= 11, failed
    for ctl in (NEW, old.build) if old == LAST else (NEW,):
        for (line, status, wanted), (_, new_status, found) in zip(
                before, run_commands(old, NEW, ctl), strict=True):
            assert new_status == status, (ctl, line, status, new_status)
            assert wanted <= found, (ctl, line, wanted - found)


def help_of(build, *command):
    return subprocess.run([os.path.join(build, "murderctl"), "help", *command],
                          check=True, capture_output=True, text=True).stdout


def options_of(build, command):
    lines = re.findall(r"^  (-\S+(?: -\S+)*)", help_of(build, *command.split()),
                       re.M)
    return set(" ".join(lines).replace(",", "").split())


@from_releases(lambda level: level >= 10)
def every_old_command_has_its_options(old):
    listing = help_of(old.build, *["all"] * (old.level >= 22))
    commands = set(re.findall(r"^  ([a-z][a-z-]*(?: [a-z][a-z-]*(?=\s))?)",
                              listing, re.M))
    wanted = {command: options_of(old.build, command) for command in commands}
    assert "--no-mailbox" in wanted["user add"] and len(wanted) > 60, wanted
    renamed = {" ".join(former): " ".join(new)
               for new, former in FORMER.items()}
    lost = {command: gone for command, options in wanted.items() if (
        gone := options - options_of(NEW, renamed.get(command, command)))}
    assert not lost, lost


def sample_settings(top):
    """Name -> line of each setting in the sample configuration of a tree."""
    found, group = {}, ""
    for line in pathlib.Path(top, "etc/murderd.conf").read_text().splitlines():
        if match := re.fullmatch(r"(\w+) = \{", line):
            group = match[1] + "."
        elif line == "};":
            group = ""
        elif match := re.match(r"\t?#?(\w+)( = .*;)", line):
            found[group + match[1]] = match[1] + match[2]
    return found


@from_releases(lambda level: level >= 10)  # level 4 checks no files
def every_old_setting_takes_its_sample_value(old):
    """Alone, unless the old release refuses it without others too."""
    def refusal(build, path):
        done = subprocess.run([os.path.join(build, "murderd"), "--config", path,
                               "--check"], check=False, capture_output=True,
                              text=True)
        return done.returncode and done.stderr

    settings = sample_settings(old.build)
    assert settings.keys() - sample_settings(murder.ROOT).keys() <= RETIRED
    accepted = 0
    with tempfile.TemporaryDirectory() as data:
        for name, line in settings.items():
            group = name.rpartition(".")[0]
            if name in ("data", "user") or group == "listen":
                continue
            line = re.sub(r"[\w.]+\.example\.org", "localhost", line)
            with text_file('data = "%s"; listen = { imap = "127.0.0.1:0"; }; %s'
                           % (data, "%s = { %s };" % (group, line) if group
                              else line)) as path:
                if refused := refusal(NEW, path):
                    assert refusal(old.build, path), (name, refused)
                accepted += not refused
    assert accepted > len(settings) / 2, accepted


def series(node):
    """The name of each metric, alone and with each of its labels."""
    return scrape.families(node) | {
        (sample.split("{")[0], label) for sample in scrape.samples(node)
        for label in ("", *re.findall(r'(\w+)="', sample))}


def routes(node):
    """Those of the REST API, with their fields. A reply may gain forms."""
    document = api_client.Api(node, None).ok("GET", "/openapi.json")
    return {(path.replace(".anyOf[]", ""), kind)
            for path, kind in keys(document)
            if not re.search(r"\.(get|post|put|delete)\.description$", path)}


@from_releases(lambda level: level >= 10)
def the_old_metrics_and_routes_are_there(old):
    def offered():
        node = nodes[0]
        return series(node) | (routes(node) if old.level >= level_20.LEVEL
                               else set())

    nodes = three_nodes(old.build)
    for node in nodes:
        scrape.monitored(configure(node, old))
    with nodes:
        fill(nodes[0], old)
        nodes.settle()
        wanted = offered()
        assert len(series(nodes[0])) > 100
        upgrade_all(nodes)
        # Some series begin with their first event.
        work(nodes[0], old, 100)
        view(nodes[0], old)
        until(lambda: wanted - offered(), "these are gone", interval=1,
              accept=lambda gone: not gone)


@from_releases(lambda level: level == 4)
def the_old_settings_are_accepted_together(old):
    with open(os.path.join(old.build, "etc/murderd.conf")) as file:
        text = re.sub(r"^(\t?)#([a-z_]+ = .*;)", r"\1\2", file.read(),
                      flags=re.M)
    with murder.Node() as node:  # for its certificate
        pair = os.path.join(node.data, "tls")
        text = re.sub(r'"[^"]*:(143|993|24|3905|2005)" \]', '"127.0.0.1:0" ]',
                      text)
        text = text.replace("/var/lib/murder", node.folder)
        text = text.replace("/etc/ssl/private/mail.key", pair + "/key.pem")
        text = re.sub(r"/etc/[\w/.-]+", pair + "/cert.pem", text)
        with text_file(text) as path:
            for build in (old.build, NEW):
                subprocess.run([os.path.join(build, "murderd"), "--config",
                                path, "--check"], check=True)
