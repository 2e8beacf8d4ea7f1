"""The command murder-site, and the entry point of the image."""

import argparse
import signal
import subprocess
import sys

from . import haproxy, node, postfix, processes, programs, settings, setup

PROGRAMS = {
    "node": node.run,
    "haproxy": haproxy.run,
    "postfix": postfix.run,
    "rspamd": programs.run_rspamd,
    "webmail": programs.run_webmail,
    "keepalived": programs.run_keepalived,
}


def run(name: str) -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    site = settings.read()
    me = settings.this_machine(site)
    if me == site.witness and name != "node":
        processes.rest("this machine is the witness")
    processes.make_shared_folders()
    PROGRAMS[name](site, me)


def main() -> None:
    parser = argparse.ArgumentParser(prog="murder-site")
    commands = parser.add_subparsers(dest="command", required=True)
    new = commands.add_parser("new", help=f"write {settings.FOLDER}")
    new.add_argument("domain", help="of the mail addresses")
    new.add_argument("servers", nargs="+", metavar="server", help="a host name")
    new.add_argument("--witness", default="", metavar="NAME",
                     help="the third machine, beside two servers")
    commands.add_parser("init", help="add the domain, the first accounts and a "
                        "certificate, as far as they are missing")
    commands.add_parser("run", help="run one program, as compose.yaml does"
                        ).add_argument("program", choices=PROGRAMS)
    given = parser.parse_args()
    try:
        if given.command == "new":
            setup.new(given.domain, given.servers, given.witness)
        elif given.command == "init":
            setup.init()
        else:
            run(given.program)
    except (settings.Refusal, OSError, subprocess.SubprocessError) as error:
        sys.exit("murder-site: " + processes.reason(error))


main()
