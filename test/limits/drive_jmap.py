"""Drivers for the limits of JMAP."""

import itertools

from jmap_client import JmapError
from jmap_site import User
from limits_site import together
from table import LIMIT, drives


def refusal(ann, method, **arguments):
    try:
        return ann.call(method, **arguments).get("notUpdated")
    except JmapError as error:
        return error.type


@drives("JMAP_OUTPUT_VALUES_MAX")
def many_values(site):
    def get(_):
        return refusal(User(site.node, "ann", False), "Email/get", ids=[email],
                       properties=names)

    email = User(site.node, "ann", False).append(
        site.box, b"abcdefgh:\r\n" * 20000 + b"\r\n")
    names = ["header:%s:asAddresses:all" % "".join(letters) for letters in
             itertools.product(*(c + c.upper() for c in "abcdefgh"))][:250]
    site.expect(set(together(get)) == {"requestTooLarge"}, "Email/get")


@drives("EMAILS_BOUNDED_COPIES_MAX")
def many_copies(site):
    def accepts(count):
        site.multiply(site.imap(), site.box, count)
        return not refusal(ann, "Email/set",
                           update={email: {f"keywords/k{count}": True}})

    ann = User(site.node, "ann", False)
    email = ann.append(site.box, b"Subject: copied\r\n\r\n")
    site.edge("EMAILS_BOUNDED_COPIES_MAX", accepts,
              LIMIT["EMAILS_BOUNDED_COPIES_MAX"] // 10)
