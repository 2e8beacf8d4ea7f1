#!/usr/bin/env python3
"""JMAP's search, its snippets and IMAP's FUZZY find the text that a reader
sees, with and without the search index."""

import base64

import jmap_client
import murder
import search_site as site
from jmap_site import User, same

test = murder.Tests()

HTML = "Content-Type: text/html; charset=utf-8\n\n"
PLAIN = "Content-Type: text/plain; charset=utf-8\n\n"
FLOWED = "Content-Type: text/plain; format=flowed"


def encoded(kind, charset, text):
    return (f"Content-Type: text/{kind}; charset={charset}\n"
            "Content-Transfer-Encoding: base64\n\n"
            + base64.encodebytes(text.encode(charset)).decode())


# A message, a query that finds only that one, and what its snippet marks.
CASES = [
    (HTML + "Re&colon; &Zcaron;i&zcaron;kov&period;cz", "zizkov.cz",
     "Žižkov.cz"),
    (HTML + "&Mcy;&ocy;&scy;&kcy;&vcy;&acy;", "москва", "Москва"),
    (HTML + "pass&ZeroWidthSpace;port", "passport", "passport"),
    (HTML + "x.org/?a&period=3&pi=4", "a&period=3&pi=4",
     "a&amp;period=3&amp;pi=4"),
    (HTML + '<img src="a.png" alt="Summer &amp; sale">', '"summer & sale"',
     "Summer &amp; sale"),
    (HTML + "<cite>Ham</cite>let<st1:x>s</st1:x>", "hamlets", "Hamlets"),
    (HTML + "Gr&uuml&szlig;e", "grüße", "Grüße"),
    (HTML + '<div style="display:none">Teaser&zwnj;&nbsp;&#847; line</div>',
     '"teaser line"', "Teaser\u200c line"),
    (HTML + "Ver&shy;si&#8203;che\u00adrung", "versicherung", "Versicherung"),
    (FLOWED + "; delsp=yes\n\nDonaudampf \nschiff", "donaudampfschiff",
     "Donaudampfschiff"),
    (FLOWED + "\n\n> over the \n> rainbow", '"the rainbow"', "the rainbow"),
    (FLOWED + "; DelSp=Yes; charset=utf-8\nContent-Transfer-Encoding: "
     "quoted-printable\n\n=E6=A4=9C=20\n=E7=B4=A2", "検索", "検索"),
    ("Content-Type: text/calendar\n\nSUMMARY:Quarterly bud\n get\\, final",
     '"budget, final"', "budget, final"),
    ("Content-Transfer-Encoding: quoted-printable\n" + HTML
     + '<p class=3D"a">K=C3=\n=A4se</p>', "käse", "Käse"),
    (encoded("html", "utf-16", "<b>Ελ</b>λάδα"), "ελλαδα", "Ελλάδα"),
    (encoded("plain", "koi8-r", "Ёлка"), "елка", "Ёлка"),
    (encoded("html", "iso-2022-jp", "<p>七夕</p>"), "七夕", "七夕"),
    (PLAIN + "I \u2764 NY", '"I \u2764\ufe0f NY"', "I \u2764 NY"),
    (PLAIN + "555\u20120199", "555-0199", "555\u20120199"),
    (PLAIN + "м\u02bcята", "м'ята", "м\u02bcята"),
    (PLAIN + "ש\u05b8\u05c1לו\u05b9ם", "שלום", "ש\u05b8\u05c1לו\u05b9ם"),
    ("Subject: Cr\udce8me\n\n", "crème", "Crème"),
    ("From: Ren\udce9e <r@x>\n\n", "renée", None),
    ("Content-Type: image/png; name=Z\udcfcrich.png\n\n", "zürich", None),
    ("Content-Type: image/png\nContent-Disposition: inline;\n filename*0*="
     "utf-8''K%C3;\n filename*1*=%BCndigung\n\n", "kündigung", None),
    ('Content-Type: image/png; name="=?utf-8?q?Pl=C3=A4ne?="\n\n', "pläne",
     None),
]


def faults(user, client, ids):
    for uid, (_, text, marked) in enumerate(CASES, 1):
        email = ids[uid - 1]
        snippet = user.call("SearchSnippet/get", filter={"text": text},
                            emailIds=[email])["list"][0]
        shown = snippet["preview"] or snippet["subject"] or ""
        if user.query({"text": text}) != [email]:
            yield "JMAP", text
        if client.numbers(b"UID SEARCH CHARSET UTF-8 FUZZY TEXT "
                          + site.literal(text)) != [uid]:
            yield "IMAP", text
        if marked and f"<mark>{marked}</mark>" not in shown:
            yield "snippet", text, shown


@test
def each_form_of_a_text_is_found():
    if not murder.has_faults():
        return
    with jmap_client.enable(murder.Node(env=site.tuned())) as node:
        user = User(node, "john")
        ids = [user.append("INBOX", text.replace("\n", "\r\n").encode(
            errors="surrogateescape")) for text, _, _ in CASES]
        with site.login(node) as client:
            scanned = list(faults(user, client, ids))
            with open(node.config, "a", encoding="utf-8") as file:
                file.write(site.ON)
            node.ctl("reload")
            site.await_indexed(node, len(CASES))
            same((scanned, list(faults(user, client, ids))), ([], []))
            for word in "summer", "zcaron", "donaudampf":
                same(len(site.found(client, word)), 1)
            for word in "zizkov", "donaudampfschiff", "the rainbow":
                same(site.found(client, word), [])
            assert '"Re&colon; &Zcaron;' in client.text("FETCH 1 PREVIEW")


test.run()
