"""One node from installation to purge, under the package's systemd unit."""

import shutil

from machines import COMMAND_S, Machine, Network
from polling import until

CONFIG = "/etc/murder/murderd.conf"
LIVE = "/etc/letsencrypt/live"
INSTALL = "apt-get install --yes --reinstall /srv/murder.deb"
MAKE_CERTIFICATE = f"""
    install -d -m 700 {LIVE}
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
        -subj "/CN=$(hostname).example.org" \
        -keyout {LIVE}/privkey.pem -out {LIVE}/fullchain.pem"""
DELIVER = """swaks --protocol LMTP --server 127.0.0.1:24 \
    --from john@example.net --to jane@example.org --header 'Subject: Keep me'"""
FETCH = f"""curl -sS --cacert {LIVE}/fullchain.pem --user jane:letmein \
    "imaps://$(hostname).example.org/INBOX;UID=1" """


def install(machine: Machine, package: str, options: str = "") -> None:
    shutil.copy(package, machine.path("/srv/murder.deb"))
    machine.run(f"{INSTALL} {options}")


def main_pid(node: Machine) -> int:
    return int(node.run("systemctl show --value --property=MainPID murderd"))


def await_mail(node: Machine) -> None:
    until(lambda: "Keep me" in node.attempt(FETCH)[1], "the message", COMMAND_S,
          interval=0.3)


def check_files(node: Machine) -> None:
    node.run(f"""
        man --where murderd murderctl murderd.conf
        test -f /usr/share/bash-completion/completions/murderctl
        test -f /etc/fail2ban/filter.d/murder.conf
        ls /usr/share/murder/monitoring/*.yml
        test -x /usr/libexec/murder/ctl_mboxlist
        cmp /usr/share/murder/murderd.conf {CONFIG}""")
    node.run(f"""grep -x 'user = "murder";' {CONFIG}""")
    assert node.run("murderd --check") == ""
    assert node.run("systemd-analyze verify murderd.service") == ""
    node.run("systemd-analyze security --threshold=40 murderd.service")


def set_up(node: Machine) -> None:
    node.run(MAKE_CERTIFICATE)
    node.run(f"""
        cp /usr/share/postfix/main.cf.debian /etc/postfix/main.cf
        postfix check
        adduser murder shadow
        useradd bob
        echo bob:system-password | chpasswd
        murderctl setup --yes --domain example.org --pam murder \
            --certificate {LIVE}/fullchain.pem --key {LIVE}/privkey.pem
        systemctl enable --now murderd
        murderctl init solo
        echo letmein | murderctl user add jane
        {DELIVER}""")
    await_mail(node)


def check_service(node: Machine) -> None:
    pid = main_pid(node)
    assert node.run(f"stat -c %U /proc/{pid}") == "murder\n"
    status = node.run(f"cat /proc/{pid}/status")
    for line in ("CapPrm:\t" + "0" * 16, "NoNewPrivs:\t1", "Seccomp:\t2"):
        assert line in status, status
    assert not node.succeeds(f"nsenter --target {pid} --mount touch /etc/x")
    assert node.run("""runuser -u postfix -- postmap -q jane@example.org \
        socketmap:unix:/var/spool/postfix/private/murder-map:recipients
        """) == "jane\n"
    login = "curl -sSk imaps://localhost --user bob:"
    assert "INBOX" in node.run(login + "system-password")
    assert not node.succeeds(login + "wrong")

    node.run(MAKE_CERTIFICATE + "\nsystemctl reload murderd")
    await_mail(node)
    assert main_pid(node) == pid

    for signal in ("KILL", "ABRT"):  # the OOM killer; a failed assertion
        crash(node, signal)


def crash(node: Machine, signal: str) -> None:
    pid = main_pid(node)
    node.run(f"kill -{signal} {pid}")
    until(lambda: main_pid(node) not in (0, pid), "a restart", COMMAND_S,
          interval=0.3)
    await_mail(node)


def run(network: Network, package: str) -> None:
    node = Machine(network, "solo")
    install(node, package)
    assert main_pid(node) == 0, "it started before it was set up"
    check_files(node)
    set_up(node)
    check_service(node)

    pid, config = main_pid(node), node.run("cat " + CONFIG)
    node.run(INSTALL)  # dpkg treats it as an upgrade
    assert main_pid(node) not in (0, pid), "the upgrade did not restart it"
    assert node.run("cat " + CONFIG) == config
    await_mail(node)

    node.run("apt-get remove --yes murder")
    assert main_pid(node) == 0
    assert node.run("cat " + CONFIG) == config
    assert "was kept" in node.run("apt-get purge --yes murder")
    node.run("test ! -e /etc/murder")

    node.run(INSTALL)
    node.write(CONFIG, config)
    node.run("systemctl enable --now murderd")
    await_mail(node)
    node.pull_plug()
