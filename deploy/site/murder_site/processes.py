"""The processes of a container, and the volume that the containers share."""

import contextlib
import os
import pwd
import shutil
import signal
import subprocess
import threading
import time
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import NoReturn

SHARED = Path("/run/site")
CERTIFICATE = SHARED / "tls/current.pem"
STATE = SHARED / "state"

# Who listens in each folder of sockets, and who may connect.
FOLDERS = {
    "node": ("murder", "haproxy"),
    "postfix": ("postfix", "haproxy"),
    "rspamd": ("_rspamd", "haproxy"),
    "webmail": ("www-data", "haproxy"),
    "for-node": ("root", "murder"),
    "for-postfix": ("root", "postfix"),
    "for-rspamd": ("root", "_rspamd"),
    "webmail-imap": ("root", "www-data"),
    "haproxy": ("root", "haproxy"),
    "state": ("root", "murder"),
    "tls": ("root", "root"),
}


def make_folder(path: Path, user: str, group: str, mode: int = 0o750) -> None:
    path.mkdir(parents=True, exist_ok=True)
    shutil.chown(path, user, group)
    path.chmod(mode)


def make_shared_folders() -> None:
    for name, (user, group) in FOLDERS.items():
        make_folder(SHARED / name, user, group)


def write(path: Path, text: str, mode: int = 0o600, user: str = "root") -> None:
    """Readers see the old file or the new one."""
    fresh = path.with_name(path.name + ".new")
    fresh.unlink(missing_ok=True)
    fresh.touch(mode)
    fresh.write_text(text, "utf-8")
    shutil.chown(fresh, user)
    fresh.replace(path)


def output(*words: str | Path, stdin: str = "", timeout: float = 120) -> str:
    return subprocess.run(words, input=stdin, capture_output=True, text=True,
                          errors="replace", timeout=timeout, check=True).stdout


def reason(error: Exception) -> str:
    if isinstance(error, subprocess.CalledProcessError):
        return str(error.stderr or error.stdout).strip()
    return str(error) or type(error).__name__


def repeat(work: Callable[[], object], pause_s: float) -> None:
    """In a thread. After a failure it goes on, and logs each new reason."""
    def loop() -> None:
        last = ""
        while True:
            try:
                work()
                last = ""
            except (OSError, subprocess.SubprocessError) as error:
                if reason(error) != last:
                    print(f"{work.__name__}: {reason(error)}")
                last = reason(error)
            except Exception:
                traceback.print_exc()
            time.sleep(pause_s)

    threading.Thread(target=loop, daemon=True).start()


def follow(read: Callable[[], object], loaded: object,
           reload: Callable[[], object]) -> None:
    """Reloads a program whenever `read` gives something new."""
    def follow_changes() -> None:
        nonlocal loaded
        if (wanted := read()) != loaded:
            reload()
            loaded = wanted

    repeat(follow_changes, 3)


def await_certificate() -> None:
    if not CERTIFICATE.exists():
        print("waiting for the node's certificate")
    while not CERTIFICATE.exists():
        time.sleep(0.2)


def start(user: str, *words: str | Path,
          variables: dict[str, str] | None = None) -> subprocess.Popen[bytes]:
    account = pwd.getpwnam(user)
    return subprocess.Popen(
        words, user=account.pw_uid, group=account.pw_gid, extra_groups=[],
        env=os.environ | (variables or {}), stdin=subprocess.DEVNULL,
        stderr=subprocess.STDOUT, start_new_session=True)


def supervise(*children: subprocess.Popen[bytes]) -> NoReturn:
    """Ends when a child does, so that the container is restarted. The children
    are stopped in the given order."""
    try:
        while all(child.poll() is None for child in children):
            time.sleep(0.2)
        raise SystemExit(", ".join(
            f"{child.args} has ended with status {child.returncode}"
            for child in children if child.returncode is not None))
    finally:
        for child in children:
            with contextlib.suppress(ProcessLookupError):
                child.terminate()
            child.wait()


def rest(why: str) -> NoReturn:
    print("nothing to run: " + why)
    while True:
        signal.pause()
