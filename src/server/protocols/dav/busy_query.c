/*
 * Reads busy time at a replica, on a worker (busy_query.h).
 */
#include "server/protocols/dav/busy_query.h"

#include <stdlib.h>

#include "cluster/directory/accounts/people.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/schedule/schedule_command.h"
#include "dav/port.h"
#include "dav/xml_write.h"
#include "io/clock.h"
#include "node/core/node_read.h"
#include "server/protocols/dav/address_owners.h"
#include "server/protocols/dav/sandbox/calendar_call.h"
#include "server/protocols/dav/schedule_address.h"
#include "server/accounts/recipient/recipient.h"
#include "vobject/availability.h"

#define ANSWER_MAX (24ul * VOBJECT_PERIODS_MAX) /* bytes */

/* A page ends after this time, or after DAV_PAGE_COUNT bodies. */
#define PAGE_MS 20

static void request_fields(struct codec *codec, struct busy_request *request)
{
	codec_var64(codec, &request->mailbox);
	codec_var64(codec, &request->owner_id);
	codec_bytes(codec, &request->owner, QUERY_REQUEST_MAX);
	codec_signed(codec, &request->range.start);
	codec_signed(codec, &request->range.end);
	codec_bytes(codec, &request->timezone, DAV_PROPERTIES_MAX);
	codec_bytes(codec, &request->after, RESOURCE_NAME_MAX);
	if (codec->out ? request->addresses.len > 0 : codec->in.rest.len > 0)
		codec_bytes(codec, &request->addresses, BUSY_ADDRESSES_MAX);
}

enum err busy_request_encode(const struct busy_request *request,
			     struct buf *out)
{
	struct busy_request fields = *request;
	struct codec codec = codec_encoder(out, QUERY_REQUEST_MAX);

	request_fields(&codec, &fields);
	return codec_end(&codec);
}

struct reading {
	struct query_run *run;
	struct busy_request request;
	struct calendar_call call;
	struct buf undecided; /* struct resource */
	size_t visits;
	enum err err;
};

/* The span of an event without length is one second. */
static bool take_record(void *arg, const struct resource *resource)
{
	const struct resource_record *record = &resource->record;
	struct vobject_range span = { record->start_s, record->end_s };
	struct reading *r = arg;

	if (++r->visits > VOBJECT_PERIODS_MAX)
		r->err = ERR_LIMIT;
	else if (record->busy == ITIP_FREE ||
		 slice_cmp(record->name, r->request.after) <= 0)
		return true;
	else if (record->busy == ITIP_BUSY_UNKNOWN || !record->exact ||
		 span.end - 1 == span.start)
		buf_add(&r->undecided, resource, sizeof(*resource));
	else
		r->err = vobject_freebusy_add_time(
			r->call.busy, r->request.range, span,
			record->busy == ITIP_BUSY_TENTATIVE);
	return !r->err;
}

static int by_name(const void *a, const void *b)
{
	return slice_cmp(((const struct resource *)a)->record.name,
			 ((const struct resource *)b)->record.name);
}

/*
 * Returns how many it has taken. It goes on after a missing body, so that all
 * of them are fetched at once.
 */
static size_t take_batch(struct reading *r, const struct resource *all,
			 size_t most)
{
	struct arena *arena = r->call.arena;
	struct calendar_item *items =
		arena_zalloc(arena, CALENDAR_BATCH_MAX, sizeof(*items));
	size_t count = 0, bytes = 0;

	for (; count < most && count < CALENDAR_BATCH_MAX &&
	       bytes < CALENDAR_BATCH_BYTES;
	     count++) {
		struct buf text = { 0 };
		enum err err = query_read_body(r->run, &all[count].hash, 0,
					       (size_t)all[count].size, &text);

		r->err = r->err ? r->err : err;
		bytes += text.len;
		items[count].text = arena_take(arena, &text);
		items[count].mailbox = r->request.mailbox;
		items[count].name = all[count].record.name;
	}
	/* The next page would not know that a batch has failed. */
	for (size_t done = 0; !r->err && done < count;) {
		size_t end = done + calendar_run_some(&r->call, items + done,
						      count - done);

		for (; done < end && !r->err; done++)
			r->err = items[done].result.err;
		if (r->call.suspects == 0)
			count = done;
	}
	arena_clear(arena);
	return count;
}

/* The list is complete, so no source is asked about the addresses it lacks. */
static void tell_addresses(const struct busy_request *request,
			   struct address_owners *owners,
			   struct schedule_scope *scope)
{
	const struct address_owner owner = { .name = request->owner,
					     .id = request->owner_id };
	struct slice rest = request->addresses, address;

	while (people_list_next(&rest, &address)) {
		address_owners_put(owners, address, owner);
		scope->owners = owners;
	}
}

/* The list lacks the forms with a +detail, and those in an alias domain. */
static struct itip_party look_up(void *arg, struct slice address)
{
	struct schedule_scope *scope = arg;
	struct itip_party party = schedule_look_up(scope, address);
	struct arena arena = { 0 };
	struct slice local, domain;

	if (party.user != 0 || !schedule_needs_source(scope, address))
		return party;
	names_split_user(
		recipient_rewrite(scope->settings, scope->txn, address, &arena),
		&local, &domain);
	local = slice_cut(&local, (uint8_t)scope->settings->detail_separator);
	party = schedule_look_up(
		scope,
		slice_str(arena_printf(&arena, "%.*s@%.*s", SLICE_FMT(local),
				       SLICE_FMT(domain))));
	arena_fini(&arena);
	return party;
}

/* Returns the last name that was read, if others remain. */
static struct slice take_bodies(struct reading *r)
{
	struct address_owners owners = { .open = NULL };
	struct schedule_scope scope = { .settings = r->run->node->settings,
					.user = r->request.owner };
	const struct itip_context owner = { .owner = r->request.owner_id,
					    .look_up = look_up,
					    .arg = &scope };
	uint64_t end_ms = clock_mono_ms(io_clock()) + PAGE_MS;
	struct resource *all = (void *)r->undecided.data;
	size_t count = r->undecided.len / sizeof(*all), done = 0;

	if (!node_read_begin(r->run->node, 0, &scope.txn)) {
		r->err = ERR_UNAVAILABLE;
		return SLICE_NONE;
	}
	tell_addresses(&r->request, &owners, &scope);
	qsort(all, count, sizeof(*all), by_name);
	r->call.context = &owner;
	do
		done += take_batch(r, all + done, count - done);
	while (done < count && done < DAV_PAGE_COUNT &&
	       clock_mono_ms(io_clock()) < end_ms);
	r->call.context = NULL;
	if (store_txn_error(scope.txn))
		r->err = ERR_UNAVAILABLE;
	store_end(&scope.txn);
	address_owners_fini(&owners);
	return done < count ? all[done - 1].record.name : SLICE_NONE;
}

static enum err run_request(struct query_run *run)
{
	struct codec codec = codec_decoder(run->request, NULL);
	struct reading r = { .run = run };
	struct slice after = SLICE_NONE;
	struct arena arena = { 0 };
	struct buf zone = { 0 };
	struct vobject_range near;

	request_fields(&codec, &r.request);
	if (codec_end(&codec))
		return ERR_SYNTAX;
	if (mailgroup_is_absent(run->txn, r.request.mailbox))
		return ERR_MOVED;
	xml_unescape(r.request.timezone, &zone);
	r.call = (struct calendar_call){
		.request = { .op = CALENDAR_BUSY_TIME,
			     .timezone = buf_slice(&zone),
			     .range = r.request.range },
		.arena = &arena,
		.busy = vobject_query_new(SLICE_NONE),
	};
	near = vobject_range_widen(r.request.range, VOBJECT_SPAN_SLACK);
	resource_walk_span(run->txn, r.request.mailbox, near.start, near.end,
			   take_record, &r);
	if (!r.err && r.undecided.len > 0)
		after = take_bodies(&r);
	pack_bytes(run->answer, after);
	vobject_freebusy_pack(r.call.busy, run->answer);
	vobject_query_free(&r.call.busy);
	buf_fini(&r.undecided);
	buf_fini(&zone);
	arena_fini(&arena);
	return r.err;
}

const struct query_handler dav_busy_query = {
	.kind = QUERY_BUSY,
	.answer_max = ANSWER_MAX,
	.run = run_request,
};
