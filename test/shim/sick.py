"""Controls sickshim.so: the disk and the clock of a running process."""

import contextlib
import os

HUNG = -1  # as a delay: until the next call of disk()
FAILS = -2  # as a delay: the call fails with EIO


class Sick:
    """The process must have `env` in its environment, and the shim loaded."""

    def __init__(self, data):
        self.data = os.path.realpath(data)
        self.env = {"MURDER_SICK_DIR": self.data}

    def disk(self, sync_ms=0, read_ms=0, write_ms=0, below=""):
        """Delays calls on files whose path in the data directory begins with
        `below`. Without arguments it heals the disk."""
        with contextlib.suppress(FileNotFoundError):
            os.remove(self.data + ".delayed")
        self._set("disk", f"{sync_ms} {read_ms} {write_ms} {below}")

    def has_delayed(self):
        """Whether a call has begun to wait since the last disk()."""
        return os.path.exists(self.data + ".delayed")

    def clock(self, offset_s=0):
        """Shifts the time of day."""
        self._set("clock", str(offset_s))

    def _set(self, name, text):
        link = f"{self.data}.{name}"
        os.symlink(text, link + ".new")
        os.replace(link + ".new", link)
