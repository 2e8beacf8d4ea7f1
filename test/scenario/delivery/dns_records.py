#!/usr/bin/env python3
"""`murderctl dns`, its check, and the rotation of DKIM keys."""

import base64
import contextlib
import shlex
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import murder
from api_client import Api, new_token, with_api
from backup_site import fails
from bootstrap_site import in_own_network
from certificate_site import await_trouble, troubles
from dkim_site import HOSTS, SITE, dns_server, new_node, openssl, signer
from polling import until

test = murder.Tests()

SPF, MX = ("a.test.", "TXT"), ("a.test.", "MX")
DMARC = "_dmarc.a.test.", "TXT"


def keys(node: Any) -> dict[str, str]:
    """The selectors, by their purpose."""
    return {one["purpose"]: one["name"].split(".")[0]
            for one in node.ctl("dns", "a.test")["records"]
            if one["purpose"].startswith("dkim")}


def faults(node: Any) -> set[tuple[str, str]]:
    status, result = node.try_ctl("dns", "a.test", "--check")
    found = {(one["purpose"], one["state"]) for one in result["records"]
             if one["state"] != "ok"}
    assert status == bool(found), result
    return found


@contextlib.contextmanager
def published(**options: Any) -> Iterator[tuple[Any, dns_server.Zone]]:
    with (dns_server.serving() as zone,
          with_api(new_node(SITE + "confine = true;", **options)) as node):
        node.ctl("domain", "add", "a.test")
        node.user("jane@a.test")
        zone.add(HOSTS)
        assert {state for _, state in faults(node)} == {"missing"}
        zone.add(node.ctl_text("dns", "a.test"))
        assert not faults(node)
        yield node, zone


@test
def the_printed_key_verifies_a_signature_of_the_signer() -> None:
    with new_node() as node:
        node.ctl("domain", "add", "a.test")
        lines = [shlex.split(line)
                 for line in node.ctl_text("dns", "a.test").splitlines()]
        selector, key = signer(node, "a.test")
        assert lines[:4] == [
            ["a.test.", "IN", "MX", "10", "mx1.site.test."],
            ["a.test.", "IN", "MX", "10", "mx2.site.test."],
            ["a.test.", "IN", "TXT", "v=spf1 mx ~all"],
            ["_dmarc.a.test.", "IN", "TXT", "v=DMARC1; p=none"]]
        assert "mx1" not in str(lines[4:])
        name, _, _, *strings = lines[4]
        assert name == selector + "._domainkey.a.test."
        assert max(map(len, strings)) == 255
        private, public, signature = (Path(node.folder, one) for one in "abc")
        private.write_bytes(key)
        public.write_bytes(base64.b64decode(
            "".join(strings).removeprefix("v=DKIM1; k=rsa; p=")))
        signature.write_bytes(openssl("dgst", "-sha256", "-keyform", "der",
                                      "-sign", str(private), given=b"text"))
        assert openssl("dgst", "-sha256", "-keyform", "der", "-verify",
                       str(public), "-signature", str(signature),
                       given=b"text") == b"Verified OK\n"


@test
def no_record_leads_mail_where_it_would_fail() -> None:
    with new_node() as node:
        done = node.run_ctl("dns", "a.test")
        assert done.returncode == 1 and "does not host" in done.stderr
        assert "SRV" in done.stdout and "mx" not in done.stdout
        assert "does not host" in fails(node, "dkim", "rotate", "a.test")
    with new_node(SITE.split(',\n    "smtp')[0] + "];") as node:
        node.ctl("domain", "add", "a.test")
        done = node.run_ctl("dns", "a.test")
        assert done.returncode == 0 and "smtp://" in done.stderr
        assert "MX" not in done.stdout and "TXT" not in done.stdout
        node.ctl("dkim", "rotate", "a.test")
        assert set(keys(node)) == {"dkim", "dkim_next"}
    with new_node(init=False) as node:
        done = node.run_ctl("dns", "a.test")
        assert done.returncode == 1 and "DKIM record is left" in done.stderr


@test
@in_own_network
def the_check_goes_by_meaning() -> None:
    with published() as (node, zone):
        zone.add('_spf.site.test. IN TXT "v=spf1 a:mx1.site.test/24 " '
                 '"ip6:2001:db8::/33"')
        zone.add('loop.test. IN TXT "v=spf1 include:loop.test"')
        dkim = keys(node)["dkim"] + "._domainkey.a.test.", "TXT"
        (key,), both = zone.records[dkim], zone.records[MX]
        alias = "autoconfig.a.test.", "CNAME"
        srv = "_imaps._tcp.a.test.", "SRV"
        for place, data, *expected in (
                (SPF, ['"v=spf1 ip4:10.0.0.1 +mx -all"', f'"{"x" * 255}"',
                       f'"{"y" * 255}"']),
                (SPF, ['"V=SPF1 include:_spf.site.test -all"']),
                (SPF, ['"v=spf1 redirect=_spf.site.test"']),
                (SPF, ['"v=spf1 mx ~all"', '"v=spf1 a"'], "spf wrong"),
                (SPF, ['"v=spf1 ip4:192.0.2.0/24 -all"'], "spf wrong"),
                (SPF, ['"v=spf1 -ip4:192.0.2.2/31 mx"'], "spf wrong"),
                (SPF, ['"v=spf1 -all mx"'], "spf wrong"),
                (SPF, ['"v=spf1 include:loop.test mx"'], "spf wrong"),
                (SPF, ['"v=spf1 include:none.test mx"'], "spf wrong"),
                (SPF, ['"v=spf1 exists:%{i}.a.test"'], "spf unknown"),
                (SPF, ['"v=spf10 mx"'], "spf missing"),
                (DMARC, ['"v=DMARC1;p = reject; rua=mailto:a@a.test"']),
                (DMARC, ['"v=DMARC1; sp=none"'], "dmarc wrong"),
                (DMARC, ['"v=DMARC1; p=none"'] * 2, "dmarc wrong"),
                (dkim, [key.replace("k=rsa", "t=s").replace('" "', '" " ')]),
                (dkim, [key.split('" "')[0] + '"'], "dkim wrong"),
                (dkim, [key.replace("k=rsa", "s=web")], "dkim wrong"),
                (MX, ["5 MX1.site.test.", "7 mx2.site.test.", "9 z.test."]),
                (MX, [*both, "10 z.test."], "mx wrong"),
                (MX, both[:1], "mx missing", "spf wrong"),
                (srv, ["9 9 993 mail.site.test."]),
                (srv, ["0 1 143 mail.site.test."], "clients wrong"),
                (alias, ["mx1.site.test."], "clients wrong"),
                (("mx1.site.test.", "A"), [], "mx wrong", "spf wrong")):
            before, zone.records[place] = zone.records[place], data
            assert faults(node) == {tuple(one.split())
                                    for one in expected}, data
            zone.records[place] = before
        del zone.records[alias]
        zone.add("autoconfig.a.test. IN A 192.0.2.9")
        assert not faults(node)
        zone.failing = {"_dmarc.a.test.", "mx2.site.test."}
        assert faults(node) == {(one, "unknown")
                                for one in ("dmarc", "mx", "spf")}
        assert '"v=DMARC1; p=none" ; unknown: DNS gives no answer' in (
            node.run_ctl("dns", "a.test", "--check").stdout)


@test
@in_own_network
def a_silent_name_server_is_not_waited_for() -> None:
    with (dns_server.serving() as zone,
          new_node(env={"MURDER_TUNE": "dns_check_ms=300"}) as node):
        node.ctl("domain", "add", "a.test")
        zone.silent = {"a.test."}
        assert faults(node) >= {("mx", "unknown"), ("spf", "unknown")}


@test
@in_own_network
def a_rotation_never_signs_with_an_unpublished_key() -> None:
    with published() as (node, zone):
        api = Api(node, new_token(node, "a", "--domain", "a.test"))
        switch, first = ("dkim", "rotate", "a.test", "--switch"), keys(node)
        assert "no next key" in fails(node, *switch, "--force")
        printed = node.ctl_text("dkim", "rotate", "a.test")
        second = keys(node)
        api.ok("POST", "/domains/a.test/dkim/rotate", {"switch": False})
        assert keys(node) == second == {**first,
                                        "dkim_next": second["dkim_next"]}
        assert faults(node) == {("dkim_next", "missing")}
        assert "no such record" in fails(node, *switch)
        assert signer(node, "a.test")[0] == first["dkim"]
        zone.add(printed)
        api.ok("POST", "/domains/a.test/dkim/rotate", {"switch": True})
        assert signer(node, "a.test")[0] == second["dkim_next"]
        assert keys(node) == {"dkim": second["dkim_next"],
                              "dkim_old": first["dkim"]}
        assert {one["state"] for one in api.ok(
            "GET", "/domains/a.test/dns?check=true")["records"]} == {"ok"}
        zone.add(node.ctl_text("dkim", "rotate", "a.test"))
        assert "less than 7 days" in fails(node, *switch)
        node.ctl(*switch, "--force")
        assert keys(node)["dkim_old"] == second["dkim_next"]


@test
def a_switch_ends_the_report_of_a_lost_key() -> None:
    with new_node() as node:
        node.user("jane@a.test")
        lost = keys(node)["dkim"]
        node.stop()
        Path(node.data, "secrets.key").unlink()
        node.start()
        await_trouble(node, "secrets_lost")
        node.ctl("dkim", "rotate", "a.test")
        new = signer(node, "a.test")[0]
        assert keys(node) == {"dkim_old": lost, "dkim_next": new}
        node.ctl("dkim", "rotate", "a.test", "--switch", "--force")
        assert keys(node) == {"dkim_old": lost, "dkim": new}
        until(lambda: not troubles(node, "secrets_lost"), node.diagnosis)


if __name__ == "__main__":
    test.run()
