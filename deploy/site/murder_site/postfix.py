"""Postfix, with postsrsd, and a summary of its queue."""

import json
import os
import re
import subprocess
from pathlib import Path
from typing import NoReturn

from . import processes, settings
from .processes import CERTIFICATE, SHARED, STATE
from .settings import FOLDER, SHIPPED, Settings

CONFIG = Path("/run/postfix")  # the image's MAIL_CONFIG
SPOOL = Path("/var/spool/postfix")
SRS_SECRET = Path("/run/srs.secret")
QUEUE = STATE / "queue"


def entries(text: str) -> list[str]:
    """The logical lines of main.cf or master.cf."""
    lines = [line for line in text.splitlines()
             if line.strip() and not line.lstrip().startswith("#")]
    return [entry for entry in re.split(r"\n(?=\S)", "\n".join(lines)) if entry]


def merge(texts: list[str], key: str) -> dict[str, str]:
    """A later entry replaces one that begins alike."""
    return {"/".join(re.findall(key, entry)[0]): entry
            for text in texts for entry in entries(text)}


def own_file(name: str) -> str:
    return settings.read_text(name) if (FOLDER / name).exists() else ""


def render(site: Settings, me: str, base: Path) -> dict[str, str]:
    """`base` has the files that deploy/compose uses too."""
    def texts(name: str, generated: str = "") -> list[str]:
        return [(base / name).read_text().replace(
                    "/var/lib/murder-sockets", f"{SHARED}/for-postfix"),
                (SHIPPED / "postfix" / name).read_text(), generated,
                own_file(name)]

    main = merge(texts("main.cf", f"mydomain = {site.domain}\nmyhostname = {me}"),
                 r"^\s*([^\s=]*)()")
    master = merge(texts("master.cf"), r"^\s*(\S+)\s*(\S*)")
    del master["2025/inet"]  # any user of the machine could relay there
    return {name: "\n".join(merged.values()) + "\n"
            for name, merged in (("main.cf", main), ("master.cf", master))}


def summarise_queue() -> None:
    count, oldest = 0, None
    with subprocess.Popen(["postqueue", "-j"], stdout=subprocess.PIPE, text=True,
                          stderr=subprocess.DEVNULL, errors="replace") as listing:
        for message in map(json.loads, listing.stdout or ()):
            count += 1
            if not oldest or message["arrival_time"] < oldest["arrival_time"]:
                oldest = message
    if listing.returncode == 0:
        processes.write(QUEUE, json.dumps({
            "messages": count, "arrived": oldest and oldest["arrival_time"]}))


def run(site: Settings, me: str) -> NoReturn:
    CONFIG.mkdir(exist_ok=True)
    for name, text in render(site, me, Path("/etc/postfix")).items():
        processes.write(CONFIG / name, text, 0o644)
    processes.make_folder(Path("/run/postfix-data"), "postfix", "postfix", 0o700)
    # The services haproxy/* have their sockets in the shared volume.
    (SPOOL / "pid/unix.haproxy").mkdir(parents=True, exist_ok=True)
    processes.make_folder(SPOOL / "public", "postfix", "postdrop", 0o710)
    link = SPOOL / "public/haproxy"
    link.unlink(missing_ok=True)
    link.symlink_to(SHARED / "postfix")
    owner = (SPOOL / "public").stat()
    os.lchown(link, owner.st_uid, owner.st_gid)
    processes.write(SRS_SECRET, settings.derive("srs") + "\n", user="postsrsd")
    processes.await_certificate()
    processes.follow(CERTIFICATE.read_text, CERTIFICATE.read_text(),
                     lambda: processes.output("postfix", "reload"))
    processes.repeat(summarise_queue, 5)
    processes.supervise(
        processes.start("root", "postfix", "start-fg"),
        processes.start("postsrsd", "postsrsd", "-4", f"-s{SRS_SECRET}",
                        "-d" + site.domain))
