"""Debian's MariaDB and PostgreSQL on loopback, unpacked and not installed.

Each has the database "mail", and a user "mail" with the password PASSWORD. They
read no configuration of this machine, and offer TLS with the certificate `ca`.
"""

import signal
import subprocess
import time
from pathlib import Path
from typing import Self

import peers

PASSWORD = "secret-of-sql"
AS_NOBODY = "setpriv --reuid nobody --regid nogroup --clear-groups"
POSTGRES = "/usr/lib/postgresql/15/bin"
READY_S = 120


class Server(peers.Server):
    """`script` runs as nobody, and makes the data at its first run."""

    script: str
    client: str
    first_statements: str

    def __init__(self, name: str, port: int) -> None:
        self.port = port
        super().__init__(name, {"sql": port}, "", [name, str(port)])
        try:
            self.run(self.first_statements)
        except BaseException:
            self.stop()
            raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *failure: object) -> None:
        self.stop()

    def prepare(self, text: str) -> None:
        super().prepare(text)
        self.ca = str(self.folder / "cert.pem")
        (self.folder / "start").write_text(self.script)
        subprocess.run(["chown", "-R", "nobody", self.folder], check=True)

    def launcher(self) -> tuple[Path, str, str]:
        return (peers.unpacked(self.name),
                peers.ENTER.replace("exec", f"exec {AS_NOBODY} sh -e"),
                "/mnt/start")

    def await_ports(self) -> None:
        """Both listen before they accept a login."""
        end = time.monotonic() + READY_S
        while not peers.listens(self.port) or self.send("").returncode:
            if self.process.poll() is not None or time.monotonic() > end:
                raise RuntimeError(f"{self.name} does not start:\n{self.log()}")
            time.sleep(0.1)

    def send(self, text: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ["nsenter", "--mount", "--target", str(self.process.pid),
             *self.client.format(port=self.port).split()], input=text,
            text=True, capture_output=True, check=False)

    def run(self, text: str) -> str:
        """Runs statements as the administrator, and returns their rows."""
        done = self.send(text)
        if done.returncode:
            raise RuntimeError(done.stderr)
        return done.stdout


class MariaDB(Server):
    script = """
        export TMPDIR=/mnt  # that of ./check belongs to root
        options="--no-defaults --datadir=/mnt/data --skip-name-resolve
            --innodb-log-file-size=8M --innodb-use-native-aio=0"
        [ -d /mnt/data ] || mariadb-install-db $options --skip-test-db
        mkdir -p /mnt/data/mail
        exec /usr/sbin/mariadbd $options --bind-address=127.0.0.1 --port=$1 \
            --socket=/mnt/socket --character-set-server=utf8mb4 \
            --ssl-cert=/mnt/cert.pem --ssl-key=/mnt/key.pem
        """
    client = "/usr/bin/mariadb --no-defaults -N -u root -S /mnt/socket mail"
    first_statements = f"GRANT ALL ON mail.* TO mail IDENTIFIED BY '{PASSWORD}'"

    def __init__(self, port: int) -> None:
        super().__init__("mariadb", port)


class PostgreSQL(Server):
    script = f"""
        PATH={POSTGRES}:$PATH
        export PGDATA=/mnt/data
        if [ ! -d $PGDATA ]; then
            initdb --no-sync --no-locale -E UTF8 -U mail \
                --auth-local=trust --auth-host=scram-sha-256
            echo CREATE DATABASE mail | postgres --single -F postgres
        fi
        exec postgres -F -h 127.0.0.1 -p $1 -k /mnt -c jit=off -c ssl=on \
            -c ssl_cert_file=/mnt/cert.pem -c ssl_key_file=/mnt/key.pem
        """
    client = (POSTGRES + "/psql -XAtq -v ON_ERROR_STOP=1 -h /mnt -p {port} "
              "-U mail")
    first_statements = f"ALTER USER mail PASSWORD '{PASSWORD}'"

    def __init__(self, port: int) -> None:
        super().__init__("postgresql", port)

    def stop(self) -> None:
        """SIGTERM alone would wait for the clients."""
        self.process.send_signal(signal.SIGINT)
        super().stop()


class DovecotWithMySQL(peers.Server):
    """Adds the driver to a Dovecot, and `sql` as /mnt/dovecot-sql.conf.ext."""

    sql: str

    def prepare(self, text: str) -> None:
        super().prepare(text)
        (self.folder / "dovecot-sql.conf.ext").write_text(self.sql)

    def launcher(self) -> tuple[Path, str, str]:
        peers.unpacked("dovecot-mysql")
        files, script, program = super().launcher()
        return (files, script.replace("usr:", "usr:../dovecot-mysql/usr:"),
                program)
