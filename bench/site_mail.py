"""The mail of bench/site. A message depends only on its number."""

import base64
import binascii
import dataclasses
import math
import statistics
import zlib

import cost_mail

# Share of the messages, median bytes of the largest part, and the sigma of its
# log-normal distribution. The mean message has about 75 KB.
SHAPES = {"text": (0.30, 1500, 0.9), "html": (0.55, 16_000, 0.8),
          "attachment": (0.15, 115_000, 1.35)}
PART_MAX = 10_000_000
COMPRESSIBLE = 0.1  # of the attachments; the others are random bytes
TOPICS = 20
GOLDEN = 0.6180339887498949


@dataclasses.dataclass(frozen=True)
class Message:
    """What is needed to check the answers about a message."""

    number: int
    shape: str
    size: int
    crc: int
    first_line: bytes  # of the text

    def is_in(self, stored: bytes) -> bool:
        """Delivery may have put header fields before it."""
        return zlib.crc32(memoryview(stored)[-self.size:]) == self.crc


def message_id(number: int) -> str:
    return "<%d.%08x@site.example>" % (number, zlib.crc32(b"%d" % number))


def topic(number: int) -> str:
    """A word in the subject and at the end of the text, for searches."""
    return "project%cquartz" % (ord("a") + number % TOPICS)


def shape_and_size(number: int) -> tuple[str, int]:
    """Consecutive numbers cover the distribution evenly."""
    point = (number + 0.5) * GOLDEN % 1
    for shape, (share, median, sigma) in SHAPES.items():
        if point < share:
            spread = statistics.NormalDist(0, sigma).inv_cdf(point / share)
            return shape, min(PART_MAX, int(median * math.exp(spread)))
        point -= share
    raise ValueError("the shares of SHAPES do not add up to 1")


def folded(data: bytes, width: int, separator: bytes = b"\r\n") -> bytes:
    text = base64.b64encode(data)
    return separator.join([text[at:at + width]
                           for at in range(0, len(text), width)]) + b"\r\n"


class Mail(cost_mail.ShortMail):
    """Plain text, text with HTML, or both with an attachment."""

    def text(self, size: int) -> bytes:
        return "".join(self.phrase(11) + "\r\n"
                       for _ in range(size // 62 + 1)).encode()

    def text_part(self, number: int, size: int) -> bytes:
        return (b"Content-Type: text/plain; charset=utf-8\r\n\r\n%s%s\r\n"
                % (self.text(size), topic(number).encode()))

    def html_part(self, size: int) -> bytes:
        """Repeated markup around text and tracking links."""
        chance = self.chance
        styles = ["padding:%dpx;color:#%06x;font:%dpx Helvetica,Arial,"
                  "sans-serif" % (chance.randrange(32), chance.getrandbits(24),
                                  chance.randrange(10, 24)) for _ in range(8)]
        rows = "".join(
            '<tr><td align="left" valign="top" style="%s"><p style="%s">%s</p>'
            '<a target="_blank" href="https://click.example/%s">%s</a></td>'
            "</tr>\r\n" % (*chance.choices(styles, k=2), self.phrase(20),
                           chance.randbytes(20).hex(), self.phrase(2))
            for _ in range(size // 450 + 1))
        return (b"Content-Type: text/html; charset=utf-8\r\n"
                b"Content-Transfer-Encoding: quoted-printable\r\n\r\n"
                + binascii.b2a_qp(b"<html><body><table>\r\n%s</table></body>"
                                  b"</html>\r\n" % rows.encode()))

    def attachment(self, size: int) -> bytes:
        kind, data = ((b"rtf", self.text(size))
                      if self.chance.random() < COMPRESSIBLE
                      else (b"pdf", self.chance.randbytes(size)))
        return (b"Content-Type: application/%s\r\n"
                b'Content-Disposition: attachment; filename="%s.%s"\r\n'
                b"Content-Transfer-Encoding: base64\r\n\r\n%s"
                % (kind, self.phrase(2).encode(), kind,
                   folded(data, self.chance.choice((76, 76, 76, 72)))))

    def multipart(self, kind: bytes, *parts: bytes) -> bytes:
        boundary = b"=_%024x" % self.chance.getrandbits(96)
        return (b'Content-Type: multipart/%s; boundary="%s"\r\n\r\n%s--%s--\r\n'
                % (kind, boundary, b"".join(
                    b"--%s\r\n%s\r\n" % (boundary, part) for part in parts),
                   boundary))

    def signed_header(self, number: int) -> bytes:
        """Without Content-Type and without Return-Path, which LMTP adds."""
        lines = [line + "\r\n" for line in self.header(number).splitlines()
                 if line and not line.startswith(
                     ("Return-Path", "Message-ID", "Content-Type"))]
        lines.append("Message-ID: %s\r\n" % message_id(number))
        return "".join(lines).replace(
            "Subject:", "Subject: " + topic(number)).encode() + b"".join(
                b"%s: a=rsa-sha256; c=relaxed/relaxed; d=site.example; s=k1;"
                b"\r\n\th=from:to:subject:date:message-id:mime-version;\r\n"
                b"\tb=%s" % (name, folded(self.chance.randbytes(256), 72,
                                          b"\r\n\t"))
                for name in (b"DKIM-Signature", b"ARC-Message-Signature",
                             b"ARC-Seal"))

    def make(self, number: int) -> tuple[Message, bytes]:
        self.chance.seed(number)
        shape, size = shape_and_size(number)
        html = size if shape == "html" else 4000
        body = self.text_part(number, size if shape == "text" else html // 8)
        first_line = body.split(b"\r\n", 3)[2]
        if shape != "text":
            body = self.multipart(b"alternative", body, self.html_part(html))
        if shape == "attachment":
            body = self.multipart(b"mixed", body, self.attachment(size))
        data = self.signed_header(number) + body
        return Message(number, shape, len(data), zlib.crc32(data),
                       first_line), data
