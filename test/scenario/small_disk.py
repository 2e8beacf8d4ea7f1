"""Small file systems for tests of a full disk. Mounting them needs root."""

import contextlib
import errno
import itertools
import os
import shutil
import subprocess
import sys
import threading

import murder

SETTINGS = """store = { space_min = "4M"; wal_segment = "1M"; wal_keep = "2M";
map_size = "1G"; };
mail_groups = 1;
"""
TUNE = "body_segment=1000000,wal_space_ms=200,upkeep_ms=500"


def need_root():
    if os.getuid() != 0:
        print("needs root to mount a tmpfs")
        sys.exit(77)


class Disk:
    """A tmpfs, shared with another program that can fill it."""

    def __init__(self, path, size_mib=48):
        self.path = str(path)
        self.other = os.path.join(self.path, "elsewhere")
        os.makedirs(path, exist_ok=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o",
                        f"size={size_mib}m,nr_inodes=1000", "murder-test",
                        path], check=True)

    def close(self):
        subprocess.run(["umount", self.path], check=True)

    def free(self):
        return shutil.disk_usage(self.path).free

    def fill(self, leave=0):
        os.makedirs(self.other, exist_ok=True)
        with open(os.path.join(self.other, "bytes"), "ab") as out:
            while (more := self.free() - leave) > 0:
                try:
                    os.posix_fallocate(out.fileno(), out.seek(0, os.SEEK_END),
                                       more)
                except OSError as error:
                    assert error.errno == errno.ENOSPC, error

    def use_up_inodes(self):
        os.makedirs(self.other, exist_ok=True)
        try:
            for number in itertools.count(len(os.listdir(self.other))):
                os.mkdir(os.path.join(self.other, str(number)))
        except OSError as error:
            assert error.errno == errno.ENOSPC, error

    @contextlib.contextmanager
    def kept_full(self):
        """The other program takes whatever is freed."""
        done = threading.Event()

        def take():
            while not done.wait(0.005):
                self.fill()

        self.fill()
        thread = threading.Thread(target=take)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()

    def make_room(self):
        shutil.rmtree(self.other)


class SmallDisk(murder.Node):
    """A node whose data directory is a Disk."""

    def __init__(self, settings=SETTINGS, tune=TUNE, **options):
        super().__init__(settings=settings, env={"MURDER_TUNE": tune},
                         **options)
        self.disk = Disk(self.data)

    def __exit__(self, *exception):
        keep, self.keep = self.keep, True
        try:
            super().__exit__(*exception)
        finally:
            self.disk.close()
            self.keep = keep
            if not keep:
                shutil.rmtree(self.folder)
