#!/usr/bin/env python3
"""Schemathesis, with all of its checks, against /api/v1/openapi.json.

pip installs it, as openapi_requirements.txt pins it, in build-peers.
"""

from pathlib import Path

import interop
from api_client import Api, new_token, with_api
from interop import murder

test = murder.Tests()
VENV = Path(murder.ROOT, "build-peers", "schemathesis")

# A schema cannot say which strings are valid names, hashes or Sieve scripts.
# The API refuses those with 422, and with 400 only what breaks the schema.
# Schemathesis does not count 413 and 414 as refusals by itself.
CONFIG = """
[checks.positive_data_acceptance]
expected-statuses = ["2xx", "403", "404", "409", "422"]

[checks.negative_data_rejection]
expected-statuses = ["400", "401", "403", "404", "405",
                     "413", "414", "415", "422"]
"""

# Random names would rarely get past the check of the domain.
EXISTING = """
[parameters]
"path.user" = "kim@a.test"
"path.member" = "kim@a.test"
"path.alias" = "info@a.test"
"path.group" = "info@a.test"
"path.script" = "main"
"path.domain" = "a.test"
"""


def schemathesis(config, token_options, *options):
    with with_api(murder.Node()) as node:
        node.ctl("domain", "add", "a.test")
        node.user("kim@a.test")
        api = Api(node, new_token(node, "test", *token_options))
        for path in ("/aliases", "/groups"):
            api.ok("POST", path, {"name": "info@a.test",
                                  "users": ["kim@a.test"]})
        api.ok("PUT", "/users/kim@a.test/scripts/main",
               {"text": "keep;", "activate": True})
        session = node.imap("kim@a.test")
        Path(node.folder, "schemathesis.toml").write_text(config)
        print(interop.run(
            str(VENV / "bin/st"), "run",
            "http://127.0.0.1:%d/api/v1/openapi.json" % node.api_port,
            "--header", "Authorization: Bearer " + api.token, "--checks", "all",
            "--max-examples", "15", "--generation-deterministic", "--no-shrink",
            "--suppress-health-check", "too_slow", "--request-timeout", "120",
            "--warnings", "off", "--exclude-path", "/login", *options,
            cwd=node.folder, timeout=900).decode()[-1500:])
        session.shutdown()
        node.verify()


@test
def with_a_token_for_the_cluster():
    schemathesis(CONFIG, [])


@test
def with_the_token_of_a_domain():
    schemathesis(CONFIG + EXISTING, ["--domain", "a.test"], "--phases",
                 "fuzzing", "--exclude-method", "DELETE")


interop.pip_install(VENV, Path(interop.HERE, "openapi_requirements.txt"))
test.run()
