"""Where Sieve may differ from Pigeonhole, and why (pigeonhole.py)."""

import email
import re

KNOWN_ENCODINGS = rb"(?:7bit|8bit|binary|base64|quoted-printable)\s"
SMALL = 2048  # the limit in the script "sizes"
TRACE_BYTES = 256

# The scripts, whether only Murder may find something, what the message must
# have, and the reason.
DIFFERENCES = [
    ("body_", True,
     rb"^Content-Transfer-Encoding:(?![ \t]*" + KNOWN_ENCODINGS + b")",
     "Pigeonhole omits a part with an unknown transfer encoding, and Murder "
     "searches it as it is; RFC 5173 section 5.2 allows both"),
    ("body_(text|non_ascii|patterns)", True, rb"^Content-Type:\s*text/html",
     "Pigeonhole loses part of the text of some HTML; how :text is extracted "
     "is left open by RFC 5173 section 5.3"),
    ("body_non_ascii", True,
     rb"(?s)\A(?!.*^Content-Type.*charset=).*[\x80-\xff]",
     "Murder reads unlabelled text that is not UTF-8 as Windows-1252, as mail "
     "programs do"),
    ("count_addresses", False, rb"^(To|Cc):[^@\r\n]*:\s*;",
     "Pigeonhole counts an empty group as an address; RFC 5231 section 4.2 "
     "says that group names are ignored"),
    ("text_values|address_", True, rb"^From:[^\r\n]*<[^>]*[\x80-\xff]",
     "Pigeonhole has no addresses with UTF-8, which RFC 6532 allows"),
    ("special_use|wildcards", True, rb"^Subject: =\?NONE\?",
     "Murder leaves a word in an unknown charset encoded, as RFC 5228 section "
     "2.7.2 allows"),
    ("", False, rb'boundary="[^"]{999}',
     "the boundary is longer than MIME_BOUNDARY_MAX, so a script that tests "
     "the body fails and the message is kept; RFC 2046 allows 70 bytes"),
]


def is_malformed(text: bytes) -> bool:
    return any(
        (part.get_content_maintype() == "multipart" and not part.is_multipart())
        or len(part.get_all("Content-Type", [])) > 1
        or len(part.get_all("Content-Transfer-Encoding", [])) > 1
        for part in email.message_from_bytes(text).walk())


def explain(script, what, text):
    """The reason for a difference in that script; None if there is none."""
    if script == "sizes" and abs(len(text) - SMALL) < TRACE_BYTES:
        return ("the size is near the script's limit; each server adds its own "
                "trace fields (RFC 5321 section 4.4), and Pigeonhole counts a "
                "stored line end as one byte")
    for scripts, finds_more, sign, why in DIFFERENCES:
        if (re.match(scripts, script) and re.search(sign, text, re.I | re.M)
                and not (finds_more and what.endswith("only in Dovecot"))):
            return why
    if (script.startswith("body_") and not what.endswith("only in Dovecot")
            and is_malformed(text)):
        return ("Murder also searches behind a wrong boundary, and by both of "
                "two Content- fields")
    return None
