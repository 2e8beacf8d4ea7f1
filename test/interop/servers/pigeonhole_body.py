#!/usr/bin/env python3
"""In malformed messages, Sieve finds all the text that Pigeonhole finds."""

import base64
import os
import re
import sys

import dovecot_server
from dovecot_server import peers
from interop import murder
from murder import ok

test = murder.Tests()

DOVECOT = """
protocol lmtp {
  mail_plugins = sieve
}
plugin {
  sieve = file:~/sieve;active=~/active.sieve
}
"""
TRANSFORMS = {"text": ":text", "raw": ":raw", "any": ':content ""',
              "plain": ':content "text"', "multi": ':content "multipart"'}
KEYS = '["needle", "nädel", "α→", "⟨⟩"]'
SCRIPT = """
require ["body", "imap4flags", "foreverypart", "extracttext", "variables"];
foreverypart {
  extracttext "text";
  if string :contains "${text}" %s { addflag "k_loop"; }
}
""" % KEYS + "".join(
    f'if body {transform} :contains {KEYS} {{ addflag "k_{name}"; }}'
    for name, transform in TRANSFORMS.items())

TYPE, ENCODING = "Content-Type: ", "Content-Transfer-Encoding: "
MIXED = TYPE + "multipart/mixed; boundary=a\n"
CODED = base64.b64encode(b"a needle here").decode()
BASE64 = f"{ENCODING}base64\n\n{CODED}"
IMAGE = TYPE + "image/png\n\nx"

PARTS = [
    *(f"{ENCODING}{name}\n\n{text}" for text in (CODED, "needle") for name in (
        '"base64"', "'base64'", "base64;", "(a) BASE64 (b)", "base64 x", "",
        "base64", "base-64", f"7bit\n{ENCODING}base64",
        f"base64\n{ENCODING}7bit")),
    f'{ENCODING}"quoted-printable"\n\nnee=\ndle',
    f"{ENCODING}quoted-printable\n\n=zz =nee=64le",
    f"{ENCODING}base64\n\neA==\n{CODED}\n-- \nfooter",
    *(f"{TYPE}{name}\n\nneedle" for name in (
        "", "text", "text/", "/", '"text/plain"', "image", "image/png x",
        "image/png, text/plain", "multipart/mixed", "message/rfc822",
        "message/delivery-status", "message/partial", "application/pdf",
        f"image/png\n{TYPE}text/plain", f"text/plain\n{TYPE}image/png",
        f"multipart/mixed; boundary=b\n{TYPE}text/plain",
        *("text/plain; charset=" + charset for charset in (
            "x", "utf-16", "utf-7", "iso-2022-kr", "hz-gb-2312", '""')))),
    *(f"{TYPE}text/plain; charset={charset}\n\nnädel" for charset in (
        "us-ascii", "x", "utf8", "'utf-8'", "utf-8; charset=latin1",
        "latin1; charset=utf-8", f"latin1\n{TYPE}text/plain; charset=utf-8")),
    *(f"{TYPE}multipart/mixed; {parameter}\n\n--b\n{part}\n--b--"
      for part in ("\nneedle", BASE64) for parameter in (
          "boundary=wrong", "boundary=B", "boundary=b c", "boundary=b(c)",
          "boundary=b,", "boundary='b'", 'boundary=""',
          "boundary=c; boundary=b", "boundary=b; boundary=c", "x=y",
          "boundary=c; boundary*0=b", 'boundary="b', 'boundary=b"',
          'boundary="b"c', "boundary=b (c", 'x="y; boundary=b', "x; boundary=b",
          "x=y z; boundary=b", "x=y boundary=b", "; boundary=b",
          "boundary*=''b", 'boundary="b "',
          f"boundary=c\n{TYPE}multipart/mixed; boundary=b")),
    *(f"{TYPE}multipart/mixed; boundary=b\n\n{text}" for text in (
        "needle", "needle\n--b--", "--b--\nneedle", "--b\nneedle\n--b--",
        "--b\nneedle: x\n\ny\n--b--", "--b needle\n\nx\n--b--",
        f"needle\n--b\n{IMAGE}\n--b--", f"--b\n{IMAGE}\n--b--\nneedle",
        f"--b\n{IMAGE}\n--c\n\nneedle\n--b--", " --b\n\nneedle\n --b--",
        f"--b\n{IMAGE}\n--b--\n--b\n\nneedle\n--b--", f"--b\n{BASE64}",
        "--b\n\nneedle", "--b\n\nneedle\n--b", "--b\nneedle", "--b\nx: needle",
        f"--b\n{IMAGE}needle", "needle\n--b", "--b\n\nx\n--b--needle",
        f"--b\n{TYPE}text/plain\nneedle\n--b--")),
    f"{TYPE}multipart/mixed; boundary={'b' * 90}c\n\n--{'b' * 90}d\n{BASE64}",
    f"{TYPE}multipart/mixed boundary=b\n\n--b\n\nneedle\n--b--",
    f"{TYPE}multipart/; boundary=b\n\n--b\n{BASE64}\n--b--",
    f"{TYPE}multipart/mixed; boundary=b\n{BASE64}",
    f"{TYPE}multipart/digest; boundary=b\n\n--b\n\nneedle\n--b--",
    f"{TYPE}multipart/digest; boundary=b\n\n--b\n\nSubject: needle\n\nx\n--b--",
    f"{TYPE}message/rfc822\n{BASE64}",
    f"{TYPE}message/global\n{BASE64}",
    f"{TYPE}message/rfc822\n\nSubject: =?utf-8?b?{CODED}?=\n\nx",
    f"no colon\n{BASE64}",
    f"Content-Transfer-Encoding : base64\n\n{CODED}",
    *(f"{TYPE}text/html\n\n{text}" for text in (
        "<![CDATA[needle]]>", "<a b='c>needle", "<!-->needle", "<!-- needle",
        "<script/>needle", "<style>needle", "<style-x>needle", "nee<b>dle",
        "nee<!-- -->dle", "n&auml;del", "n&AUML;del", "<needle",
        "nee&bogus;dle", "nee&NoBreak;dle", "nee&;dle", "nee&#xd800;dle",
        "nee&#x;dle", "nee&dle", "nee&NBSP;dle", "&needle;", "&lang;&rang;",
        "&alpha;&rarr;", "<a b=\"c\\\"\">needle", "<!-- a -- >needle")),
]
MESSAGES = [*PARTS, *(f"{MIXED}\n--a\n{part}\n--a--" for part in PARTS)]


def found(server: murder.Node | dovecot_server.Dovecot) -> list[set[bytes]]:
    with server.imap("jane") as imap, server.lmtp() as lmtp:
        for text in MESSAGES:
            whole = f"MIME-Version: 1.0\n{text}\n".replace("\n", "\r\n")
            answers = lmtp.deliver("sam@example.net", ["jane"], whole.encode())
            assert answers["jane"][0] == 250, answers
        ok(imap.select("INBOX"))
        return [set(re.findall(rb"k_(\w+)", row))
                for row in ok(imap.fetch("1:*", "FLAGS"))]


@test
def malformed_mail_hides_no_text() -> None:
    with murder.Node() as node, dovecot_server.Dovecot(DOVECOT) as dovecot:
        node.user("jane")
        dovecot.user("jane")
        home = dovecot.folder / "mail" / "jane"
        home.mkdir(parents=True)
        os.chown(home, peers.MAIL_UID, peers.MAIL_UID)
        (home / "active.sieve").write_text(SCRIPT, encoding="utf-8")
        node.ctl("sieve", "import", "jane", str(home / "active.sieve"))
        ours, theirs = found(node), found(dovecot)
    assert len(set().union(*theirs)) == len(TRANSFORMS) + 1
    missed = [f"{sorted(there - here)} in {text!r}" for text, here, there
              in zip(MESSAGES, ours, theirs, strict=True) if there - here]
    assert not missed, "\n".join(missed)


if reason := dovecot_server.missing():
    print("ok all # SKIP " + reason)
    sys.exit()
test.run()
