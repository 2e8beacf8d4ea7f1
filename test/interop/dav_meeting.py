"""A meeting with the Python caldav library: dav_meeting.py URL PASSWORD-FORMAT

It prints as JSON what jane and john see after each step. dav_invitations.py
runs it with the interpreter that has the library.
"""

import json
import sys
from datetime import datetime, timedelta, timezone
from pathlib import Path

import caldav

sys.path.append(str(Path(__file__).resolve().parents[1] / "scenario"))
sys.dont_write_bytecode = True
from polling import until  # noqa: E402

START = datetime(2036, 3, 3, 9, tzinfo=timezone.utc)
WEEK = timedelta(days=7)
WAIT_S = 120

EVENT = """BEGIN:VCALENDAR
VERSION:2.0
PRODID:-//Murder//tests//EN
BEGIN:VEVENT
UID:board
DTSTAMP:20261201T000000Z
DTSTART:20360303T090000Z
DTEND:20360303T100000Z
RRULE:FREQ=WEEKLY;COUNT=3
SUMMARY:Board
END:VEVENT
END:VCALENDAR
"""


def instances(user):
    return sorted(user.calendars()[0].search(
        event=True, start=START, end=START + 4 * WEEK, expand=True),
        key=lambda one: one.component["DTSTART"].dt)


def view(user):
    return [" ".join((part["DTSTART"].dt.strftime("%d %H"),
                      part.get("STATUS")
                      or part["ATTENDEE"].params["PARTSTAT"]))
            for part in (one.component for one in instances(user))]


def await_notice(user):
    notice, = until(lambda: list(user.schedule_inbox().get_items()),
                    "the inbox stays empty", WAIT_S, interval=0.1)
    notice.delete()
    return notice


def main(url, password):
    jane, john = (caldav.DAVClient(url, username=name, password=password % name,
                                   enable_rfc6764=False).principal()
                  for name in ("jane", "john"))
    seen = []

    def arrives(user):
        notice = await_notice(user)
        seen.append([notice.icalendar_instance["METHOD"], view(jane),
                     view(john)])
        return notice

    assert not view(john)
    event = jane.calendars()[0].save_with_invites(EVENT, [john])
    arrives(john).accept_invite()
    arrives(jane)
    second = instances(jane)[1]
    for name in "DTSTART", "DTEND":
        second.component[name].dt += timedelta(hours=5)
    second.save()
    arrives(john)
    event.load().delete()
    arrives(john)
    json.dump(seen, sys.stdout)


main(*sys.argv[1:])
