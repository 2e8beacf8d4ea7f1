#!/usr/bin/env python3
"""The DNS records on the page of a domain, in Chromium."""

import browser  # first: it makes the modules of test/scenario importable
from api_client import with_api
from bootstrap_site import in_own_network
from dkim_site import HOSTS, SITE, dns_server, new_node, signer
from interop import murder
from page_steps import answer, choose, log_in

test = murder.Tests()

BOSS = "boss@a.test"


@test
@in_own_network
def a_domain_publishes_its_records_and_rotates_its_key() -> None:
    with (dns_server.serving() as zone,
          with_api(new_node(SITE + "admin_page = true;")) as node,
          browser.Browser() as page):
        node.ctl("domain", "add", "a.test")
        node.user(BOSS)
        node.ctl("domain", "grant", "a.test", BOSS)
        zone.add(HOSTS)
        page.open(f"http://127.0.0.1:{node.api_port}/admin#/domains")
        log_in(page, BOSS)
        zone.add(page.await_text("pre", "v=spf1"))
        assert set(page.texts("td .badge")) == {"Missing"}
        first = signer(node, "a.test")

        choose(page, "Rotate DKIM key")
        answer(page, "Make a next DKIM key", "Make key")
        page.await_text("td", "Next DKIM key")
        page.await_text(".note", "1 of the records could not be confirmed")
        assert signer(node, "a.test") == first
        zone.add(page.await_text("pre", "v=spf1"))
        choose(page, "Switch DKIM key")
        answer(page, "with the next key", "Switch")
        page.await_text("td", "Old DKIM key")
        assert set(page.texts("td .badge")) == {"OK"}
        assert signer(node, "a.test") != first and not page.errors()


test.run()
