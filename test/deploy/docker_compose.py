#!/usr/bin/env python3
"""Docker's compose, from conda-forge, accepts the compose files.

It only reads them, and contacts no daemon.
"""

import json
import shutil
import subprocess
import sys
from pathlib import Path

import containers
import murder

FILES = containers.ROOT / "deploy/compose"
PREFIX = containers.CACHE / "docker-compose"
PROGRAM = PREFIX / "bin/docker-compose"
if not PROGRAM.exists():
    if not shutil.which("micromamba"):
        print("it needs micromamba, for docker-compose from conda-forge")
        sys.exit(77)
    containers.run("micromamba", "create", "--yes", f"--prefix={PREFIX}",
                   "--override-channels", "--channel=conda-forge",
                   "docker-compose")
test = murder.Tests()


def config(file: str, domain: str,
           folder: Path = FILES) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [PROGRAM, "--env-file=/dev/null", "--file", file, "config",
         "--format=json"], cwd=folder,
        env={"MAIL_DOMAIN": domain}, capture_output=True, text=True,
        check=False)


@test
def it_reads_both_files_without_a_warning_and_they_agree() -> None:
    sites = []
    for file in ("compose.yaml", "single.yaml"):
        done = config(file, "example.org")
        assert (done.returncode, done.stderr) == (0, ""), done.stderr
        services = json.loads(done.stdout)["services"]
        settings = services["n1"]["environment"]
        assert settings["MURDER_CONF_LISTEN_IMAP"] == "*:1143 proxy_protocol"
        del settings["MURDER_CONF_BOOTSTRAP_MEMBERS"]
        del services["haproxy"]["environment"]["NODES"]
        sites.append([services[name] for name in ("n1", "haproxy", "postfix")])
    assert sites[0] == sites[1]


@test
def single_quotes_keep_a_value_as_the_env_files_say() -> None:
    with containers.scratch() as folder:
        shutil.copytree(FILES, folder, dirs_exist_ok=True)
        (folder / "postfix.env").write_text(
            "BARE=$myhostname is #1\nQUOTED='\"$myhostname\" is #1'\n")
        done = config("compose.yaml", "example.org", folder)
    # Its output has $$ for $.
    settings = json.loads(done.stdout)["services"]["postfix"]["environment"]
    assert settings["BARE"].strip() == "is", settings
    assert settings["QUOTED"] == '"$$myhostname" is #1', settings


@test
def it_reads_the_file_of_a_site() -> None:
    done = config("compose.yaml", "", FILES.with_name("site"))
    assert (done.returncode, done.stderr) == (0, ""), done.stderr
    services = json.loads(done.stdout)["services"].values()
    assert {service["network_mode"] for service in services} == {"host"}


@test
def it_demands_the_domain() -> None:
    done = config("compose.yaml", "")
    assert done.returncode and "set MAIL_DOMAIN" in done.stderr, done


test.run()
