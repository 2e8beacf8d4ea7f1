"""The programs that need little set-up: rspamd, Roundcube and keepalived."""

import json
import time
from pathlib import Path
from typing import NoReturn

from . import processes, settings
from .haproxy import HEALTH
from .processes import STATE, output
from .settings import SHIPPED, Refusal, Settings

KEEPALIVED_SIGN = STATE / "keepalived"


def run_rspamd(_site: Settings, _me: str) -> NoReturn:
    processes.make_folder(Path("/run/rspamd"), "_rspamd", "_rspamd")
    redis = processes.start(
        "_rspamd", "redis-server", "--port", "0", "--unixsocket",
        "/run/rspamd/redis", "--dir", "/var/lib/rspamd", "--appendonly", "yes",
        "--appendfsync", "always", "--save", "", "--loglevel", "warning")
    processes.supervise(processes.start("_rspamd", "rspamd", "-f"), redis)


def run_webmail(site: Settings, _me: str) -> NoReturn:
    if not site.webmail:
        processes.rest("WEBMAIL is off")
    processes.supervise(processes.start(
        "www-data", SHIPPED / "webmail/run",
        variables={"MAIL_DOMAIN": site.domain, "MAIL_HOST": site.host,
                   "WEBMAIL_SECRET": settings.derive("webmail")}))


def keepalived_conf(site: Settings, interface: str) -> str:
    """A machine that reaches no node never has the address. One that can only
    serve readers has it while no other does better."""
    ask = f"/usr/bin/curl -sf -m 1 --unix-socket {HEALTH} http://site"
    return f"""\
global_defs {{
	enable_script_security
	script_user root
}}
vrrp_script reads {{
	script "{ask}/reads"
	interval 1
	timeout 2
	fall 2
	init_fail
}}
vrrp_script serves {{
	script "{ask}/serves"
	interval 1
	timeout 2
	fall 2
	weight -50
}}
vrrp_instance mail {{
	interface {interface}
	virtual_router_id {int(site.floating.rpartition(".")[2]) or 255}
	state BACKUP
	priority 100
	virtual_ipaddress {{
		{site.floating}/32
	}}
	track_script {{
		reads
		serves
	}}
}}
"""


def run_keepalived(site: Settings, _me: str) -> NoReturn:
    if not site.floating:
        processes.rest("there is no FLOATING_ADDRESS")
    routes = json.loads(output("ip", "-json", "route", "show", "scope", "link",
                               "match", site.floating))
    if not routes:
        raise Refusal(f"FLOATING_ADDRESS: {site.floating} is in no network of "
                      "this machine")
    file = Path("/run/keepalived.conf")
    processes.write(file, keepalived_conf(site, routes[0]["dev"]))

    def give_sign() -> None:
        processes.write(KEEPALIVED_SIGN, str(time.time()))

    processes.repeat(give_sign, 2)
    processes.supervise(processes.start(
        "root", "keepalived", "--dont-fork", "--log-console", "--no-syslog",
        "--vrrp", "--use-file", file))
