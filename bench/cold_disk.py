"""A file system on a loop device of its own, so that its counters show only
the benchmark's requests. It needs root."""

import contextlib
import dataclasses
import os
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import sides
from cost_meters import SECTOR

IMAGE_BYTES = 16 << 30  # sparse
QUIET_S = 0.5


@dataclasses.dataclass(frozen=True)
class Reads:
    requests: int
    size: int

    def __sub__(self, other: "Reads") -> "Reads":
        return Reads(self.requests - other.requests, self.size - other.size)


class Disk:
    def __init__(self, device: Path, folder: Path) -> None:
        self.device = device
        self.folder = folder

    def reads(self, quiet_s: float = QUIET_S) -> Reads:
        """So far, once no more arrive: read-ahead outlasts its command."""
        before = None
        while True:
            fields = (self.device / "stat").read_text().split()
            now = Reads(int(fields[0]), int(fields[2]) * SECTOR)
            if now == before:
                return now
            before = now
            time.sleep(quiet_s)


def evict(folder: Path) -> None:
    """Pages that a process has mapped stay, and so do inodes and names."""
    sides.run("sync", "--file-system", folder)
    for path in filter(Path.is_file, folder.rglob("*")):
        with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@contextlib.contextmanager
def disk(read_ahead_kib: int) -> Iterator[Disk]:
    with contextlib.ExitStack() as stack:
        top = Path(stack.enter_context(
            tempfile.TemporaryDirectory(prefix="bench-", dir=sides.ROOT)))
        image, folder = top / "image", top / "disk"
        folder.mkdir()
        with open(image, "wb") as file:
            file.truncate(IMAGE_BYTES)
        sides.run("mkfs.ext4", "-q", "-b", "4096", "-E",
                  "lazy_itable_init=1,lazy_journal_init=1", image)
        name = sides.run("losetup", "--find", "--show", image).strip()
        stack.callback(sides.run, "losetup", "--detach", name)
        device = Path("/sys/block", Path(name).name)
        setting = device / "queue/read_ahead_kb"  # outlives the detach
        stack.callback(setting.write_text, setting.read_text())
        setting.write_text(str(read_ahead_kib))
        # No count depends on syncs, so they need not reach the real disk.
        sides.run("mount", "-o", "noinit_itable,nobarrier", name, folder)
        stack.callback(sides.run, "umount", "--lazy", folder)
        yield Disk(device, folder)
