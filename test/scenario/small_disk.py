"""Small file systems for tests of a full disk. Mounting them needs root."""

import contextlib
import errno
import itertools
import os
import shutil
import subprocess
import sys
import tempfile
import threading

import murder

SETTINGS = """store = { space_min = "4M"; wal_segment = "1M"; wal_keep = "2M";
map_size = "1G"; };
mail_groups = 1;
"""
TUNE = "body_segment=1000000,wal_space_ms=200,upkeep_ms=500"

# The size in MiB, of which XFS needs 300, and options of mkfs. Root has no
# blocks of its own, as the node of a test runs as root.
IMAGES = {"xfs": (300,), "ext4": (128, "-b", "4096", "-m", "0", "-N", "1000")}


def need_root():
    if os.getuid() != 0:
        print("needs root to mount a tmpfs")
        sys.exit(77)


def mount_image(kind, path):
    """Raises OSError or CalledProcessError if this machine cannot."""
    with tempfile.NamedTemporaryFile(prefix="disk.") as image:
        mib, *options = IMAGES[kind]
        image.truncate(mib << 20)
        for words in (["mkfs." + kind, "-q", *options, image.name],
                      ["mount", "-t", kind, "-o", "loop", image.name, path]):
            subprocess.run(words, check=True, capture_output=True)


class Disk:
    """A file system, shared with another program that can fill it."""

    kind = "tmpfs"  # or one of IMAGES

    def __init__(self, path, size_mib=48):
        self.path = str(path)
        self.other = os.path.join(self.path, "elsewhere")
        os.makedirs(path, exist_ok=True)
        if self.kind == "tmpfs":
            subprocess.run(["mount", "-t", "tmpfs", "-o",
                            f"size={size_mib}m,nr_inodes=1000", "murder-test",
                            path], check=True)
            return
        mount_image(self.kind, self.path)
        with open(os.path.join(self.path, "padding"), "wb") as out:
            os.posix_fallocate(out.fileno(), 0, self.free() - (size_mib << 20))

    def close(self):
        subprocess.run(["umount", self.path], check=True)

    def free(self):
        return shutil.disk_usage(self.path).free

    def fill(self, leave=0):
        os.makedirs(self.other, exist_ok=True)
        with open(os.path.join(self.other, "bytes"), "ab") as out:
            step = self.free()
            # XFS and ext4 show a few blocks as free that no file can get.
            while step > 0 and (more := self.free() - leave) > 0:
                try:
                    os.posix_fallocate(out.fileno(), out.seek(0, os.SEEK_END),
                                       min(more, step))
                except OSError as error:
                    assert error.errno == errno.ENOSPC, error
                    step = min(more, step) // 2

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


@contextlib.contextmanager
def file_system(kind):
    """Each Disk is of this kind meanwhile. False: this machine has none."""
    with tempfile.TemporaryDirectory() as path:
        try:
            mount_image(kind, path)
        except (OSError, subprocess.CalledProcessError) as error:
            why = str(getattr(error, "stderr", error))
            print(f"ok {kind} # SKIP cannot mount an image of {kind}: {why}")
            yield False
            return
        subprocess.run(["umount", path], check=True)
    Disk.kind = kind
    try:
        yield True
    finally:
        Disk.kind = "tmpfs"


class SmallDisk(murder.Node):
    """A node whose data directory is a Disk."""

    def __init__(self, settings=SETTINGS, tune=TUNE, size_mib=48, **options):
        super().__init__(settings=settings, env={"MURDER_TUNE": tune},
                         **options)
        self.disk = Disk(self.data, size_mib)

    def __exit__(self, *exception):
        keep, self.keep = self.keep, True
        try:
            super().__exit__(*exception)
        finally:
            self.disk.close()
            self.keep = keep
            if not keep:
                shutil.rmtree(self.folder)
