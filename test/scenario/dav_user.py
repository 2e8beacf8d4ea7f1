"""A DAV client that invites and answers, for the tests of scheduling."""

import re

import dav_client
from dav_client import event, prop
from polling import until

DOMAIN = 'default_domain = "example.org";'


def address(name):
    return name if "@" in name else name + "@example.org"


def meeting(uid, organizer, *attendees, title="1", start="20900104T100000Z",
            more=()):
    return event(uid, title, start, [
        "ORGANIZER:mailto:" + address(organizer), *more,
        *("ATTENDEE;PARTSTAT=NEEDS-ACTION:mailto:" + address(name)
          for name in attendees)])


def hrefs(user, path, name):
    return [one.text for one in user.propfind(path, name).find(".//" + name)]


def post(user, *attendees, organizer=None, home=None):
    return user.request(
        "POST", (home or user.calendars) + "~outbox/", dav_client.calendar(
            "METHOD:REQUEST", "BEGIN:VFREEBUSY", "UID:f",
            "DTSTART:20900101T000000Z", "DTEND:20900201T000000Z",
            "ORGANIZER:mailto:" + address(organizer or user.name),
            *("ATTENDEE:mailto:" + address(name) for name in attendees),
            "END:VFREEBUSY"), Content_Type="text/calendar")


def busy(user, *attendees):
    """For each, the status and the busy days; ? marks a tentative one."""
    return [" ".join([one[1].text[:3]] + [
        day + "?" * bool(tentative) for tentative, day in re.findall(
            r"BUSY(-TENTATIVE)?:209001(\d\d)", "".join(one.itertext()))])
        for one in post(user, *attendees).expect(200).find(".")]


def day(number):
    return "209001%02dT100000Z" % number


class User(dav_client.Client):
    def __init__(self, node, name, password=None):
        super().__init__(node, name, password)
        self.name = name

    def path(self, uid):
        return self.calendar + uid + ".ics"

    def invite(self, uid, *attendees, **options):
        return self.put(self.path(uid),
                        meeting(uid, self.name, *attendees, **options))

    def copy(self, uid):
        reply = self.get(self.path(uid))
        return reply.body.decode().replace("\r\n ", "") * (reply.status == 200)

    def sees(self, uid, name, wanted):
        """Waits for a parameter of an attendee or the organiser."""
        pattern = re.escape(wanted) + ".*:mailto:" + address(name)
        until(lambda: re.search(pattern, self.copy(uid)), pattern, 120)

    def accept(self, uid):
        self.put(self.path(uid), re.sub(
            "NEEDS-ACTION(?=.*:mailto:%s)" % address(self.name), "ACCEPTED",
            self.copy(uid)).encode()).expect(204)

    def notices(self, uid):
        """The title of each REQUEST, or else the method; oldest first."""
        texts = self.report(
            self.calendars + "~inbox/", "D:sync-collection",
            "<D:sync-token/><D:sync-level>1</D:sync-level>"
            + prop("C:calendar-data")).texts("C:calendar-data").values()
        return [re.search(r"(?:METHOD:(?!REQUEST)|SUMMARY:)(\w+)", text)[1]
                for text in texts if "UID:" + uid in text.split()]
