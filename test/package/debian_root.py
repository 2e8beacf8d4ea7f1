"""A minimal Debian system in a folder, made by debootstrap and kept.

It is the release of this machine, from this machine's apt mirror.
"""

import os
import platform
import shutil
import subprocess

# What the site of the test needs besides Murder. The last line is for Ansible.
PACKAGES = """systemd systemd-sysv dbus ca-certificates curl iproute2 jq man-db
    openssl swaks libnet-ssleay-perl slapd ldap-utils postfix haproxy php-cli
    php-sqlite3 roundcube-sqlite3 roundcube-core
    openssh-server sudo python3 python3-apt""".split()

# The test configures these programs itself.
DEBCONF = """\
postfix postfix/main_mailer_type select No configuration
slapd slapd/domain string example.org
roundcube-core roundcube/database-type select sqlite3
"""

# $1 is the root, $2 a script. All that the script starts ends with it.
CHROOT = """
mount -t proc proc "$1/proc"
exec chroot "$1" /bin/sh -euc "$2"
"""


def run(*words: str, stdin: str = "") -> str:
    """The output of a command, which is shown only if the command fails."""
    done = subprocess.run(words, input=stdin, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True,
                          errors="replace", check=False)
    assert done.returncode == 0, f"{words}:\n{done.stdout[-4000:]}"
    return done.stdout


def chroot(root: str, script: str, stdin: str = "") -> str:
    return run("env", "DEBIAN_FRONTEND=noninteractive", "LC_ALL=C.UTF-8",
               "TMPDIR=/tmp", "unshare", "--mount", "--pid", "--fork", "sh",
               "-euc", CHROOT, "sh", root, script, stdin=stdin)


def write(path: str, text: str, mode: int = 0o644) -> None:
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    os.chmod(path, mode)


def bootstrap(root: str) -> None:
    """An interrupted run leaves nothing under the name `root`."""
    suite = platform.freedesktop_os_release()["VERSION_CODENAME"]
    mirrors = run("apt-get", "indextargets", "--format", "$(REPO_URI)",
                  "Identifier: Packages", "Origin: Debian",
                  f"Codename: {suite}").split()
    assert mirrors, f"apt knows no Debian mirror for {suite}: apt-get update"
    shutil.rmtree(root + ".new", ignore_errors=True)
    run("unshare", "--mount", "debootstrap", "--variant=minbase", suite,
        root + ".new", mirrors[0])
    os.rename(root + ".new", root)


def prepare(root: str, depends: str) -> None:
    """Makes the system, with all that the field `depends` asks for.

    This is the only step that needs the network.
    """
    wanted = ", ".join([*PACKAGES, depends])
    stamp = root + "/etc/murder-test-packages"
    if os.path.exists(stamp):
        with open(stamp, encoding="utf-8") as file:
            if file.read() == wanted:
                return
    if not os.path.exists(root):
        bootstrap(root)
    shutil.copy("/etc/resolv.conf", root + "/etc/")
    write(root + "/etc/apt/apt.conf.d/proxy",
          run("apt-config", "dump", "Acquire::http", "Acquire::https"))
    write(root + "/etc/dpkg/dpkg.cfg.d/no-fsync", "force-unsafe-io\n")
    write(root + "/usr/sbin/policy-rc.d", "#!/bin/sh\nexit 101\n", 0o755)
    chroot(root, "debconf-set-selections", DEBCONF)
    chroot(root, f"""
        dpkg --configure --pending
        apt-get update
        apt-get satisfy --yes --no-install-recommends '{wanted}'
        apt-get clean
        systemctl disable slapd postfix haproxy ssh
        rm /usr/sbin/policy-rc.d /etc/resolv.conf""")
    write(stamp, wanted)
