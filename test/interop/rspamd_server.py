"""Debian's rspamd, unpacked and not installed. It needs root.

    with rspamd_server.Rspamd() as rspamd:
        murder.Node(settings=rspamd.settings())
        rspamd.learned()

It runs in a network namespace of its own, and is reached by a Unix socket. The
stock configuration is not read, so no module that asks other hosts is loaded.
Only the milter has its stock settings. The subject "pills" is spam.
"""

import http.client
import json
import os
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
from pathlib import Path

from interop import murder

sys.path.insert(0, os.path.join(murder.ROOT, "bench"))
import peers  # noqa: E402
from polling import until  # noqa: E402

UNSHARE = ("unshare", "--mount", "--net", "--pid", "--fork", "--kill-child")

CONFIG = """
options {
    filters = "";
    disable_monitoring = true;
    disable_hyperscan = true;
    dns { nameserver = "127.0.0.1"; }
    hs_cache_dir = "$DBDIR";
    url_tld = "$DBDIR/tld";
}
logging { type = "console"; level = "info"; }
actions { reject = 15; add_header = 6; }
lua = "$DBDIR/rule.lua";
worker "rspamd_proxy" {
    .include "@ETC@/worker-proxy.inc"
    bind_socket = "$DBDIR/milter mode=0666";
}
worker "normal" {
    count = 1;
    bind_socket = "127.0.0.1:11333";
}
classifier "bayes" {
    tokenizer { name = "osb"; }
    cache { path = "$DBDIR/cache.sqlite"; }
    backend = "sqlite3";
    min_tokens = 11;
    statfile { symbol = "BAYES_HAM"; spam = false; path = "$DBDIR/ham"; }
    statfile { symbol = "BAYES_SPAM"; spam = true; path = "$DBDIR/spam"; }
}
worker "controller" {
    count = 1;
    bind_socket = "$DBDIR/socket mode=0666";
    bind_socket = "127.0.0.1:11334";
    password = "secret of rspamd";
}
"""

RULE = """
rspamd_config.PILLS = {
    score = 8,
    callback = function(task) return task:get_subject() == "pills" end,
}
"""

ENTER = """
mount -t overlay overlay -o lowerdir=usr:/usr /usr
ip link set lo up
exec rspamd --no-fork --insecure --config "$0/rspamd.conf" --var=DBDIR="$0"
"""


def missing() -> str | None:
    """Why rspamd cannot run here, or None."""
    if subprocess.run([*UNSHARE, "true"], capture_output=True,
                      check=False).returncode:
        return "only root makes namespaces"
    try:
        peers.unpacked("rspamd")
    except (OSError, subprocess.CalledProcessError):
        return "apt-get cannot download rspamd"
    return None


class Rspamd:
    """With `own_network` false, the caller must have a private network. It then
    also reaches the controller at 127.0.0.1:11334, with a password."""

    def __init__(self, own_network: bool = True) -> None:
        assert own_network or len(socket.if_nameindex()) == 1
        self.folder = Path(tempfile.mkdtemp(prefix="rspamd-"))
        self.folder.chmod(0o755)
        (self.folder / "rspamd.conf").write_text(CONFIG.replace(
            "@ETC@", str(peers.unpacked("rspamd") / "etc/rspamd")))
        (self.folder / "rule.lua").write_text(RULE)
        (self.folder / "tld").write_text("org\n")
        with open(self.folder / "log", "wb") as log:
            self.process = subprocess.Popen(
                [*(word for word in UNSHARE if own_network or word != "--net"),
                 "sh", "-ec", ENTER, self.folder], cwd=peers.unpacked("rspamd"),
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def __enter__(self) -> "Rspamd":
        return self

    def __exit__(self, *failure: object) -> None:
        if failure[0]:
            sys.stderr.write((self.folder / "log").read_text()[-4000:])
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)

    def settings(self) -> str:
        return f'rspamd.url = "unix:{self.folder}/socket";'

    def filtered(self, subject: str) -> bytes:
        """A message, with the fields that the milter has an MTA add."""
        self.learned()
        fields = [b"Subject\0%s\0" % subject.encode()]
        with socket.socket(socket.AF_UNIX) as sock, sock.makefile("rb") as got:
            sock.connect(f"{self.folder}/milter")
            for packet in (b"O" + struct.pack("!III", 6, 0x1FF, 0x1FFFFF),
                           b"Cmx\x004\0\x19192.0.2.1\0", b"M<a@example.net>\0",
                           b"R<jane@example.org>\0", b"L" + fields[0], b"N",
                           b"Btext\r\n", b"E"):
                sock.sendall(struct.pack("!I", len(packet)) + packet)
            while (reply := got.read(
                    int.from_bytes(got.read(4), "big"))) != b"a":
                assert reply[:1] in b"Ochim", reply
                if reply[:1] in b"him":
                    fields.append(reply[1 if reply[:1] == b"h" else 5:])
        return b"".join(b"%s: %s\r\n" % tuple(field.split(b"\0")[:2])
                        for field in fields) + b"\r\ntext\r\n"

    def learned(self) -> int:
        """The count of learned messages. It waits for rspamd to start."""
        client = http.client.HTTPConnection("localhost")
        with socket.socket(socket.AF_UNIX) as sock:
            until(lambda: sock.connect_ex(f"{self.folder}/socket") == 0
                  or self.process.poll() is not None, "rspamd does not listen")
            client.sock = sock
            client.request("GET", "/stat")
            return int(json.load(client.getresponse())["learned"])
