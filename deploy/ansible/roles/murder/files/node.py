"""The role's decisions on a host. It prints JSON, or why it refuses."""

import argparse
import json
import os
import platform
import re
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

Json = dict[str, Any]

CONFIG = Path("/etc/murder/murderd.conf")
SAMPLE = Path("/usr/share/murder/murderd.conf")
HEADER = "# Written by the Ansible role murder"
ATTEMPT_S = 10  # as in tasks/wait.yml
COMMAND_S = 60
LAG_MAX = 100  # log entries, as in docs/upgrading.md
ROLLING_LEVEL = 26  # later releases serve only from this feature level
STOPS = ("spare", "restart")  # goals; the second takes a lease


def output(*words: str) -> str:
    """Empty if the program is missing or hangs."""
    try:
        return subprocess.run(words, capture_output=True, encoding="utf-8",
                              errors="replace", timeout=COMMAND_S,
                              check=False).stdout.strip()
    except (FileNotFoundError, subprocess.TimeoutExpired):
        return ""


def ask(*words: str) -> Json:
    """Empty if murderd gives no result."""
    try:
        result = json.loads(output("/usr/sbin/murderctl", "--json", *words))
    except ValueError:
        return {}
    return {} if "error" in result else dict(result)


def read(path: Path) -> str:
    return path.read_text("utf-8", "replace") if path.exists() else ""


def main_pid() -> int:
    return int(output("systemctl", "show", "--value", "--property=MainPID",
                      "murderd") or 0)


def runs_old_program() -> bool:
    try:
        return os.readlink(f"/proc/{main_pid()}/exe").endswith(" (deleted)")
    except FileNotFoundError:
        return False


def members(status: Json) -> list[Json]:
    return [member for member in status.get("members", [])
            if member["state"] != "removed"]


def pending(status: Json) -> set[str]:
    """What the settings in the file need: "reload", "restart" or nothing."""
    needs = set()
    for setting in ask("config", "show").get("settings", []):
        name = setting["name"]
        # A member uses its list only to admit nodes. It must have one, and a
        # node that finds just one member needs the same list as that member.
        is_idle = name.startswith("bootstrap.") and status.get("initialised")
        if name == "bootstrap.members":
            is_idle = is_idle and setting["value"] and len(members(status)) > 1
        if "pending" in setting and not is_idle:
            needs.add(setting["pending"]["needs"])
    return needs


# ---- survey ----

def refuse_to_adopt(args: argparse.Namespace, status: Json) -> None:
    if not args.adopt and not args.dry_run:
        sys.exit(f"the role has not written {CONFIG}; copy its settings to "
                 "murder_settings, compare with `--check --diff`, and then add "
                 "`-e murder_adopt=true`")
    if not status:
        sys.exit(f"the role has not written {CONFIG}, and cannot tell where "
                 "the mail is; start murderd, or on a new host delete that "
                 "file")
    if not main_pid():
        sys.exit("murderd runs outside the systemd unit murderd; stop it and "
                 "start that unit")
    for member in members(status):
        if (member["node"] == status["node"] and len(members(status)) > 1
                and member["address"] != args.address):
            sys.exit(f"this node has the address {member['address']}, not "
                     f"{args.address}; set murder_address")


def refuse_to_lose_data(args: argparse.Namespace, status: Json) -> None:
    written = re.search(r'^data = "(.*)";$', read(CONFIG), re.M)
    former = Path(written[1] if written else "/var/lib/murder")
    if not Path(args.data, "node").exists() and (
            status.get("initialised") or (former / "node").exists()):
        sys.exit(f"this node's data is not in {args.data}; set `data` in "
                 "murder_settings, or stop murderd and move the directory")
    if status.get("initialised") and status["name"] != args.name:
        sys.exit(f"this node has the name {status['name']}, not {args.name}; "
                 "set murder_name")


def wanted_version(args: argparse.Namespace) -> str:
    return str(args.version
               or output("dpkg-deb", "--field", args.deb, "Version"))


def refuse_to_roll(args: argparse.Namespace, status: Json) -> None:
    wanted = re.match(r"(?:\d+:)?0\.(\d+)", wanted_version(args))
    level = status.get("feature_level", ROLLING_LEVEL)
    if (needs_package(args) and len(members(status)) > 1
            and wanted and level < ROLLING_LEVEL < int(wanted[1])):
        sys.exit(f"a cluster at feature level {level} cannot be upgraded to "
                 f"{wanted[0]} node by node; upgrade to 0.{ROLLING_LEVEL} "
                 "first and end any hold, or stop murderd on all hosts and "
                 "run the play again")


def needs_package(args: argparse.Namespace) -> bool:
    return output("dpkg-query", "--show",
                  "--showformat=${db:Status-Status} ${Version}",
                  "murder") != "installed " + wanted_version(args)


def survey(args: argparse.Namespace) -> Json:
    status = ask("status")
    config = read(CONFIG)
    has_data = Path(args.data, "node").exists()
    is_foreign = bool(config) and not config.startswith(HEADER) and (
        has_data or config != read(SAMPLE))
    if is_foreign:
        refuse_to_adopt(args, status)
    refuse_to_lose_data(args, status)
    refuse_to_roll(args, status)
    return {
        "codename": platform.freedesktop_os_release().get("VERSION_CODENAME"),
        "cluster": status.get("cluster", ""),
        "has_data": has_data,
        "is_foreign": is_foreign,
        "serves": has_data and main_pid() != 0,
        "troubled": any(trouble["node"] == status["node"]
                        and trouble.get("holds_upgrade")
                        for trouble in status.get("troubles", [])),
        "needs_package": needs_package(args),
        "needs_service": not main_pid() or runs_old_program()
        or bool(pending(status))
        or output("systemctl", "is-enabled", "murderd") != "enabled",
    }


# ---- reload ----

def reload(_: argparse.Namespace) -> Json:
    if not main_pid():
        return {"applied": [], "restart": False}
    if runs_old_program():
        return {"applied": [], "restart": True}
    result = ask("reload")
    # The file has passed `murderd --check`. If a reload fails, a start can
    # still use it, because root then opens the files that it names.
    has_failed = not result or result["refused"] or result["problems"]
    return {"applied": result.get("applied", []),
            "restart": bool(has_failed or pending(ask("status")))}


# ---- wait ----

def lagging(status: Json) -> str:
    names = {member["node"]: member["name"] for member in status["members"]}
    for group in status["cluster_groups"]:
        for replica in group["replicas"]:
            if ((replica.get("lag") or 0) >= LAG_MAX
                    or replica.get("missing_bodies")):
                return (f"{names.get(replica['node'])} has not caught up in "
                        f"group {group['group']}")
    return ""


def refusal(status: Json, takes_lease: bool) -> str:
    """Why `node may-stop` refuses; empty if it does not."""
    # Before this key, it refused one or two nodes for ever.
    if "no_spare" not in status["health"] and len(members(status)) <= 2:
        return ""
    for more in ([], ["--wait"]) if takes_lease else ([],):
        text = output("/usr/sbin/murderctl", "--json", "node", "may-stop",
                      *more)
        result = json.loads(text or '{"error": 1}')
        if "error" in result:
            return str(result.get("text", "`node may-stop` has no answer"))
    return ""


def obstacle(status: Json, goal: str, ignored: set[str],
             allow_outage: bool) -> str:
    """Why the goal is not reached; empty if it is."""
    if not status:
        return "murderd does not answer; see `journalctl -u murderd`"
    if "health" not in status:
        return str(status.get("bootstrap", "the node does not serve yet"))
    if goal == "member":
        return ""
    health, troubles = status["health"], status.get("troubles", [])
    for member in members(status):
        if not member.get("reachable", True):
            return f"{member['name']} is unreachable"
    for trouble in troubles:
        is_own = goal in STOPS and trouble["node"] == status["node"]
        if (trouble.get("holds_upgrade") and trouble["kind"] not in ignored
                and not is_own):
            return "{name} reports {kind}: {problem}".format(**trouble)
    # One or two nodes never tolerate a failure.
    needs_spare = (len(members(status)) > 2 and not health.get("no_spare")
                   and not allow_outage and goal not in STOPS)
    if (health["state"] == "stopped" or needs_spare and health["may_fail"] < 1
            or health["state"] == "trouble" and not troubles):
        return str(health["verdict"])
    # The copying of mail to a new node can take hours, and needs no watching.
    if goal == "healthy":
        return ""
    if health["state"] == "changing":
        return str(health["verdict"])
    if goal not in STOPS or allow_outage:
        return lagging(status)
    return lagging(status) or refusal(status, goal == "restart")


def wait(args: argparse.Namespace) -> Json:
    end = time.monotonic() + ATTEMPT_S
    ignored = set(args.ignore.split(","))
    while True:
        status = ask("status")
        if args.goal in STOPS and (
                not status["initialised"] if status else not main_pid()):
            return {}
        why = obstacle(status, args.goal, ignored, args.allow_outage)
        if not why:
            return {}
        if time.monotonic() >= end:
            sys.exit(why)
        time.sleep(0.5)


# ---- objects ----

def objects(args: argparse.Namespace) -> Json:
    user = ask("user", "show", "--", args.admin) if args.admin else {}
    if user.get("has_account") and not user["admin"]:
        sys.exit(f"the user {args.admin} exists and is no administrator; "
                 "choose another murder_admin, or run `murderctl user set "
                 "--admin`")
    certificate = ask("certificate", "show").get("certificate") or {}
    return {
        "lacks_admin": bool(args.admin) and not user.get("admin"),
        "domains": [domain["name"]
                    for domain in ask("domain", "list").get("domains", [])],
        "certificate": certificate.get("sha256", ""),
    }


def main() -> None:
    commands = {each.__name__: each for each in (survey, reload, wait, objects)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", choices=commands)
    parser.add_argument("goal", nargs="?",
                        choices=(*STOPS, "caught-up", "member", "healthy"))
    for name in "name address data deb version ignore admin".split():
        parser.add_argument("--" + name, default="")
    for name in ("adopt", "dry-run", "allow-outage"):
        parser.add_argument("--" + name, action="store_true")
    args = parser.parse_args()
    print(json.dumps(commands[args.command](args)))


if __name__ == "__main__":
    main()
