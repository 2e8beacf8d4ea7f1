"""A session of the Python caldav library. dav_clients.py runs it with the
interpreter that has the library: dav_library.py URL USER PASSWORD
"""

import sys
from datetime import datetime, timedelta, timezone

import caldav


def day(number):
    return datetime(2027, 1, number, 10, tzinfo=timezone.utc)


def summaries(objects):
    return sorted(str(one.icalendar_component["SUMMARY"]) for one in objects)


def main(url, user, password):
    client = caldav.DAVClient(url, username=user, password=password,
                              enable_rfc6764=False)
    assert client.check_scheduling_support()
    principal = client.principal()
    assert [one.get_display_name() for one in principal.calendars()] == [
        "Default"]
    calendar = principal.make_calendar(name="Büro & Co")
    assert calendar.get_display_name() == "Büro & Co"
    weekly = calendar.save_event(
        dtstart=day(4), dtend=day(4) + timedelta(hours=1), summary="Weekly",
        rrule={"FREQ": "WEEKLY"})
    once = calendar.save_event(dtstart=day(6), dtend=day(7), summary="Once")
    todo = calendar.save_todo(summary="Task", due=day(9))
    calendar.save_journal(summary="Note", dtstart=day(2))
    assert summaries(calendar.search(
        event=True, start=day(6), end=day(20), server_expand=True)) == [
        "Once", "Weekly", "Weekly"]
    assert summaries(calendar.journals()) == ["Note"]
    assert summaries(calendar.todos()) == ["Task"]
    assert "20270111T100000Z" in calendar.freebusy_request(day(5), day(20)).data

    synced = calendar.objects(load_objects=True)
    todo.complete()
    assert calendar.todos() == []
    weekly.icalendar_component["SUMMARY"] = "Renamed"
    weekly.save()
    once.delete()
    changed, deleted = synced.sync()
    assert summaries(changed) == ["Renamed", "Task"]
    assert [one.url for one in deleted] == [once.url]
    assert summaries([calendar.event_by_uid(weekly.id)]) == ["Renamed"]
    calendar.delete()
    assert len(principal.calendars()) == 1


if __name__ == "__main__":
    main(*sys.argv[1:])
