/*
 * Finds users' copies of an event at a replica, on a worker (copy_query.h).
 */
#include "server/protocols/dav/schedule/copy_query.h"

#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/schedule/schedule_command.h"
#include "dav/port.h"
#include "vobject/itip.h"

#define ANSWER_MAX \
	(2 * (DAV_PAGE_BYTES + DAV_RESOURCE_MAX) + ROOM_BOOKINGS_BYTES_MAX)

/* Rows of a deleted calendar that one query looks at. */
#define DELETED_VISITS_MAX 1000

struct search {
	struct query_run *run;
	struct copy_request request;
	struct copy copy;
	struct buf text;
	struct buf bookings;
};

void copy_request_fields(struct codec *codec, struct copy_request *request)
{
	request->lookup = codec_enum(codec, request->lookup, COPY_BY_UID,
				     COPY_OF_DELETED);
	codec_bytes(codec, &request->calendars, QUERY_REQUEST_MAX);
	codec_bytes(codec, &request->uid, RESOURCE_UID_MAX);
	codec_var64(codec, &request->mailbox);
	codec_bytes(codec, &request->name, QUERY_REQUEST_MAX);
	codec_var32(codec, &request->after);
	codec_signed(codec, &request->range.start);
	codec_signed(codec, &request->range.end);
}

void copy_fields(struct codec *codec, struct copy *copy)
{
	uint8_t err = (uint8_t)copy->err;

	codec_u8(codec, &err);
	copy->err = (enum err)err;
	codec_bool(codec, &copy->has_twin);
	codec_bool(codec, &copy->twin_has_tag);
	codec_var32(codec, &copy->reached);
	codec_var64(codec, &copy->version);
	codec_bytes(codec, &copy->bookings, ANSWER_MAX);
	codec_bool(codec, &copy->lacks_bookings);
	codec_var64(codec, &copy->mailbox);
	if (copy->mailbox == 0)
		return;
	resource_record_fields(codec, &copy->resource.record);
	codec_hash(codec, &copy->resource.hash);
	codec_bytes(codec, &copy->text, DAV_RESOURCE_MAX);
}

/* Into `s->text`, which stays empty if the body is lost. */
static struct slice read_text(struct search *s, const struct resource *resource)
{
	enum err err = ERR_NONE;

	buf_clear(&s->text);
	if (resource->size <= DAV_RESOURCE_MAX)
		err = query_read_body(s->run, &resource->hash, 0,
				      (size_t)resource->size, &s->text);
	if (err && err != ERR_MISSING_BODY)
		s->copy.err = ERR_UNAVAILABLE;
	return buf_slice(&s->text);
}

/* Skips deleted calendars. 0: there are no more. */
static uint64_t next_calendar(struct search *s, struct unpack *in)
{
	struct mailgroup_sealed sealed;

	while (in->rest.len > 0 && unpack_ok(in)) {
		uint64_t mailbox = unpack_var(in, UINT64_MAX);

		if (mailgroup_is_absent(s->run->txn, mailbox))
			s->copy.err = ERR_MOVED;
		else if (!mailgroup_sealed_get(s->run->txn, mailbox, &sealed))
			return mailbox;
	}
	return 0;
}

/*
 * Returns the calendar, which is not the request's. COPY and import can repeat
 * a UID; the object that has a Schedule-Tag is the real one.
 */
static uint64_t find_uid(struct search *s, struct slice uid,
			 struct resource *resource_r)
{
	struct unpack in = unpack_of(s->request.calendars);
	struct resource resource;
	uint64_t found = 0;

	for (uint64_t mailbox; (mailbox = next_calendar(s, &in)) != 0;) {
		if (mailbox == s->request.mailbox ||
		    !resource_find_uid(s->run->txn, mailbox, uid, &resource) ||
		    (found != 0 && resource.record.schedule_tag == 0))
			continue;
		found = mailbox;
		*resource_r = resource;
	}
	return found;
}

static void find_twin(struct search *s)
{
	const struct resource_record *own = &s->copy.resource.record;
	bool exists = s->copy.mailbox != 0;
	struct resource twin;

	if (find_uid(s, exists ? own->uid : s->request.uid, &twin) == 0)
		return;
	s->copy.has_twin = true;
	s->copy.twin_has_tag = twin.record.schedule_tag != 0;
}

static bool add_booking(void *arg, const struct resource *resource)
{
	struct search *s = arg;

	if (resource->record.kind != VOBJECT_EVENT ||
	    slice_eq(resource->record.uid, s->request.uid))
		return true;
	pack_bytes(&s->bookings, read_text(s, resource));
	s->copy.lacks_bookings = s->bookings.len > ROOM_BOOKINGS_BYTES_MAX;
	return !s->copy.lacks_bookings;
}

static void find_bookings(struct search *s)
{
	struct unpack in = unpack_of(s->request.calendars);
	struct vobject_range range = s->request.range;
	const struct resource_record *old = &s->copy.resource.record;

	/* The new copy may keep instances of the old one. */
	if (s->copy.mailbox != 0 && old->start_s < range.start)
		range.start = old->start_s;
	if (s->copy.mailbox != 0 && old->end_s > range.end)
		range.end = old->end_s;
	range = vobject_range_widen(range, VOBJECT_SPAN_SLACK);
	for (uint64_t mailbox; (mailbox = next_calendar(s, &in)) != 0;)
		if (!s->copy.lacks_bookings)
			resource_walk_span(s->run->txn, mailbox, range.start,
					   range.end, add_booking, s);
	s->copy.bookings = buf_slice(&s->bookings);
	s->copy.version = schedule_version(s->run->txn, s->request.calendars);
}

static void find_in_deleted(struct search *s)
{
	struct resource *resource = &s->copy.resource;
	struct store_txn *txn = s->run->txn;
	uint64_t mailbox = s->request.mailbox;
	struct mailgroup_sealed sealed;
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	uint64_t bytes = 0;

	if (mailgroup_is_absent(txn, mailbox))
		return;
	if (!mailgroup_sealed_get(txn, mailbox, &sealed)) {
		s->copy.err = ERR_EXISTS;
		return;
	}
	mailgroup_walk_begin(&walk, txn, mailbox, 0, s->request.after + 1,
			     UINT32_MAX, MAILGROUP_FIXED);
	for (int i = 0;
	     i < DELETED_VISITS_MAX && bytes < DAV_PAGE_BYTES &&
	     s->copy.mailbox == 0 && mailgroup_walk_next(&walk, &row);
	     i++) {
		s->copy.reached = row.uid;
		if (!resource_get(txn, mailbox, row.uid, resource) ||
		    resource->record.kind > VOBJECT_TODO ||
		    resource->record.end_s <= s->request.range.start)
			continue;
		bytes += resource->size;
		if (itip_may_schedule(read_text(s, resource)))
			s->copy.mailbox = mailbox;
	}
	mailgroup_walk_end(&walk);
}

static void find_copy(struct search *s)
{
	const struct copy_request *request = &s->request;
	struct copy *copy = &s->copy;

	if (request->lookup == COPY_OF_DELETED)
		find_in_deleted(s);
	else if (request->lookup != COPY_BY_NAME)
		copy->mailbox = find_uid(s, request->uid, &copy->resource);
	else if (resource_find(s->run->txn, request->mailbox, request->name,
			       &copy->resource))
		copy->mailbox = request->mailbox;
	if (request->lookup == COPY_BY_NAME &&
	    mailgroup_is_absent(s->run->txn, request->mailbox))
		copy->err = ERR_MOVED;
	if (request->mailbox != 0)
		find_twin(s);
	if (request->lookup == COPY_OF_ROOM)
		find_bookings(s);
	if (copy->mailbox != 0)
		copy->text = read_text(s, &copy->resource);
}

static enum err find_copies(struct query_run *run)
{
	struct codec in = codec_decoder(run->request, NULL);
	struct codec out = codec_encoder(run->answer, ANSWER_MAX);

	while (in.in.rest.len > 0 && run->answer->len < DAV_PAGE_BYTES) {
		struct search s = { .run = run };

		copy_request_fields(&in, &s.request);
		if (in.err || !unpack_ok(&in.in))
			return ERR_SYNTAX;
		find_copy(&s);
		copy_fields(&out, &s.copy);
		buf_fini(&s.text);
		buf_fini(&s.bookings);
	}
	return codec_end(&out);
}

const struct query_handler copy_query = {
	.kind = QUERY_COPIES,
	.answer_max = ANSWER_MAX,
	.run = find_copies,
};
