"""What the calendar benches share: events, a client, and timing."""

import base64
import datetime
import http.client
import random
import re
import statistics
import sys
import time
from collections.abc import Callable, Iterable

MULTIGET = 100  # events in one request of a first sync
REPEAT_S = 0.5  # a quick request is repeated for so long; the median counts
XMLNS = 'xmlns:D="DAV:" xmlns:C="urn:ietf:params:xml:ns:caldav"'
ZONE = """BEGIN:VTIMEZONE
TZID:Europe/Berlin
BEGIN:DAYLIGHT
TZOFFSETFROM:+0100
TZOFFSETTO:+0200
DTSTART:19700329T020000
RRULE:FREQ=YEARLY;BYMONTH=3;BYDAY=-1SU
END:DAYLIGHT
BEGIN:STANDARD
TZOFFSETFROM:+0200
TZOFFSETTO:+0100
DTSTART:19701025T030000
RRULE:FREQ=YEARLY;BYMONTH=10;BYDAY=-1SU
END:STANDARD
END:VTIMEZONE
"""


def event(number: int) -> str:
    """A meeting in 2022 to 2026. Of 100, four are weekly and one is yearly."""
    chance = random.Random(number)
    start = datetime.datetime(2022, 1, 1) + datetime.timedelta(
        days=chance.randrange(5 * 365), hours=chance.randrange(8, 18))
    rule = ("RRULE:FREQ=YEARLY\n" if number % 100 == 0 else
            "RRULE:FREQ=WEEKLY;COUNT=20\n" if number % 20 == 0 else "")
    return (f"BEGIN:VEVENT\nUID:event-{number}\nDTSTAMP:20260101T000000Z\n"
            f"DTSTART;TZID=Europe/Berlin:{start:%Y%m%dT%H}0000\n"
            f"DTEND;TZID=Europe/Berlin:{start:%Y%m%dT%H}4500\n{rule}"
            f"SUMMARY:Meeting {number}\nLOCATION:Room {number % 30}\n"
            "DESCRIPTION:Review the open points and agree on the next steps.\n"
            "END:VEVENT\n")


def calendar(numbers: Iterable[int]) -> bytes:
    text = ("BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:-//Murder//bench//EN\n"
            + ZONE + "".join(map(event, numbers)) + "END:VCALENDAR\n")
    return text.replace("\n", "\r\n").encode()


def uids(answer: bytes) -> set[bytes]:
    return set(re.findall(rb"UID:(event-\d+)", answer))


class Client:
    """One connection to one calendar. Radicale closes it after each answer."""

    def __init__(self, port: int, path: str, user: str = "user1",
                 host: str = "127.0.0.1") -> None:
        self.http = http.client.HTTPConnection(host, port)
        self.login = base64.b64encode(f"{user}:pass".encode()).decode()
        self.port, self.path = port, path
        self.token = ""

    def request(self, method: str, name: str, body: bytes,
                fields: dict[str, str]) -> bytes:
        self.http.request(method, self.path + name, body,
                          {"Authorization": "Basic " + self.login, **fields})
        response = self.http.getresponse()
        answer = response.read()
        if response.status not in (200, 201, 207):
            sys.exit(f"{method} at port {self.port}: {response.status} "
                     f"{answer[:300]!r}")
        return answer

    def put(self, number: int) -> None:
        self.request("PUT", f"{number}.ics", calendar([number]),
                     {"Content-Type": "text/calendar", "If-None-Match": "*"})

    def report(self, name: str, content: str, depth: str = "1") -> bytes:
        return self.request(
            "REPORT", "", f"<{name} {XMLNS}>{content}</{name}>".encode(),
            {"Content-Type": "application/xml", "Depth": depth})

    def month(self) -> set[bytes]:
        return uids(self.report("C:calendar-query", (
            "<D:prop><D:getetag/><C:calendar-data/></D:prop><C:filter>"
            '<C:comp-filter name="VCALENDAR"><C:comp-filter name="VEVENT">'
            '<C:time-range start="20260601T000000Z" end="20260701T000000Z"/>'
            "</C:comp-filter></C:comp-filter></C:filter>")))

    def sync(self, token: str) -> list[bytes]:
        answer = self.report("D:sync-collection", (
            f"<D:sync-token>{token}</D:sync-token><D:sync-level>1"
            "</D:sync-level><D:prop><D:getetag/></D:prop>"), "0")
        self.token = re.findall(rb"sync-token>([^<\s]+)<", answer)[0].decode()
        return re.findall(rb"href>([^<]+\.ics)<", answer)

    def listing(self) -> int:
        return len(self.sync(""))

    def first_sync(self) -> set[bytes]:
        hrefs, found = self.sync(""), set()
        for at in range(0, len(hrefs), MULTIGET):
            found |= uids(self.report("C:calendar-multiget", (
                "<D:prop><D:getetag/><C:calendar-data/></D:prop>" + "".join(
                    f"<D:href>{href.decode()}</D:href>"
                    for href in hrefs[at:at + MULTIGET]))))
        return found

    def empty_sync(self) -> None:
        if not self.token:
            self.sync("")
        if self.sync(self.token):
            sys.exit(f"a sync at port {self.port} reports changes")


def milliseconds(request: Callable[[], object]) -> float:
    times: list[float] = []
    while sum(times) < REPEAT_S:
        start = time.perf_counter()
        request()
        times.append(time.perf_counter() - start)
    return statistics.median(times) * 1000
