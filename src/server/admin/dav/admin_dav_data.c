/*
 * The requests behind the import and export of calendars and address books.
 */
#include "server/admin/dav/admin_dav.h"

#include "base/base64.h"
#include "base/digest.h"
#include "base/pack.h"
#include "server/admin/dav/batch.h"

#define PUTS_AT_ONCE 64

/* ---- dav.put ---- */

struct put {
	struct dav_ask_put ask;
	struct arena arena;
	struct admin_call *call;
};

struct batch {
	struct admin_dav dav;
	struct buf data;
	size_t size;
	bool update;
	struct put puts[ADMIN_DAV_BATCH_COUNT];
	size_t count, started, running;
	const struct dav_ask *failure; /* it concerns more than its object */
};

static void batch_fini(struct admin_call *call)
{
	struct batch *batch = call->state;

	for (size_t i = 0; i < batch->count; i++)
		arena_fini(&batch->puts[i].arena);
	buf_fini(&batch->data);
	admin_dav_fini(call);
}

static bool is_present(const struct dav_ask *ask)
{
	return ask->err != ERR_NONE && (ask->refusal == DAV_REFUSED_CONDITION ||
					ask->refusal == DAV_REFUSED_UID);
}

/* "new", "updated", "present" or {"refused": why} for each object. */
static void answer_batch(struct admin_call *call)
{
	struct batch *batch = call->state;
	json_t *results;

	if (batch->failure != NULL && admin_dav_failed(call, batch->failure))
		return;
	results = json_array();
	for (size_t i = 0; i < batch->count; i++) {
		const struct dav_ask_put *put = &batch->puts[i].ask;
		const char *why = put->ask.why != NULL ? put->ask.why
						       : err_text(put->ask.err);

		json_array_append_new(
			results,
			put->ask.err == ERR_NONE
				? json_string(put->created ? "new" : "updated")
			: is_present(&put->ask)
				? json_string("present")
				: json_pack("{s:o}", "refused",
					    admin_string(slice_str(why))));
	}
	admin_ok(call, json_pack("{s:o}", "results", results));
}

static void put_done(void *owner);

static void start_put(struct put *put, struct slice name, bool overwrite)
{
	struct batch *batch = put->call->state;

	put->ask = (struct dav_ask_put){
		.ask = { .kind = DAV_ASK_PUT,
			 .arena = &put->arena,
			 .place = batch->dav.place },
		.name = name,
		.data = put->ask.data,
		.condition.none_match.any = !overwrite,
	};
	batch->running++;
	dav_op_begin(&batch->dav.caller, &put->ask.ask, put_done, put);
}

/* A name from the content cannot belong to an object with another UID. */
static struct slice name_of(struct put *put, enum dav_kind kind)
{
	struct buf name = { 0 };
	struct sha256 hash;
	struct slice kept;

	sha256(put->ask.data, &hash);
	hex_encode(slice_first(sha256_slice(&hash), 16), &name);
	buf_add_str(&name, kind == DAV_CALENDAR ? ".ics" : ".vcf");
	kept = arena_slice(&put->arena, buf_slice(&name));
	buf_fini(&name);
	return kept;
}

static void run_batch(struct admin_call *call)
{
	struct batch *batch = call->state;

	while (batch->failure == NULL && batch->started < batch->count &&
	       batch->running < PUTS_AT_ONCE) {
		struct put *put = &batch->puts[batch->started++];

		start_put(put, name_of(put, batch->dav.place.kind), false);
	}
	if (batch->running == 0)
		answer_batch(call);
}

static void put_done(void *owner)
{
	struct put *put = owner;
	struct batch *batch = put->call->state;
	const struct dav_ask *ask = &put->ask.ask;

	batch->running--;
	if (is_present(ask) && batch->update &&
	    put->ask.condition.none_match.any) {
		start_put(put,
			  ask->conflict.len > 0 ? ask->conflict : put->ask.name,
			  true);
		return;
	}
	if (ask->err != ERR_NONE && ask->err != ERR_TOO_BIG &&
	    ask->refusal == DAV_REFUSED_NONE &&
	    (batch->failure == NULL ||
	     err_outcome(ask->err) == OUTCOME_UNKNOWN))
		batch->failure = ask;
	run_batch(put->call);
}

static void split_batch(struct admin_call *call)
{
	struct batch *batch = call->state;
	struct unpack in = unpack_of(buf_slice(&batch->data));

	while (unpack_ok(&in) && !unpack_end(&in) &&
	       batch->count < ADMIN_DAV_BATCH_COUNT) {
		struct put *put = &batch->puts[batch->count++];

		put->call = call;
		put->ask.data = unpack_bytes(&in, DAV_RESOURCE_MAX);
	}
	if (unpack_end(&in))
		run_batch(call);
	else
		admin_fail(call, ERR_SYNTAX,
			   "the batch of objects is malformed");
}

static size_t receive(struct admin_call *call, struct slice in)
{
	struct batch *batch = call->state;

	if (admin_is_gone(call)) {
		admin_fail(call, ERR_CANCELLED, "the connection was closed");
		return 0;
	}
	in = slice_first(in, batch->size - batch->data.len);
	buf_add_slice(&batch->data, in);
	if (batch->data.len == batch->size) {
		admin_set_raw(call, NULL);
		split_batch(call);
	}
	return in.len;
}

void admin_dav_put(struct admin_call *call)
{
	json_int_t size =
		json_integer_value(json_object_get(call->args, "size"));
	struct batch *batch;

	if (size <= 0 ||
	    (uint64_t)size > ADMIN_DAV_BATCH_BYTES + DAV_RESOURCE_MAX + 16) {
		admin_fail(call, ERR_INVALID, "\"size\" is out of range");
		return;
	}
	batch = admin_dav_begin(call, sizeof(*batch), admin_dav_kind(call),
				"import into", true);
	if (batch == NULL)
		return;
	call->fini = batch_fini;
	batch->size = (size_t)size;
	batch->update = json_is_true(json_object_get(call->args, "update"));
	admin_set_raw(call, receive);
}

/* ---- dav.read: one page of objects ---- */

static void page_read(struct admin_call *call)
{
	struct admin_dav *dav = call->state;
	const struct dav_ask_list *list = (const void *)dav->ask;
	struct buf cursor = { 0 };
	json_t *objects, *unreadable, *result;

	if (admin_dav_failed(call, &list->ask))
		return;
	objects = json_array();
	unreadable = json_array();
	for (size_t i = 0; i < list->page.count; i++) {
		const struct dav_resource *r = &list->page.resources[i];
		json_t *text =
			r->data_err == ERR_NONE && r->data.len > 0
				? json_stringn((const char *)r->data.data,
					       r->data.len)
				: NULL;

		if (text != NULL)
			json_array_append_new(objects, text);
		else
			json_array_append_new(unreadable,
					      admin_string(r->name));
	}
	hex_encode(list->cursor, &cursor);
	result = json_pack("{s:o, s:o, s:s*}", "objects", objects, "unreadable",
			   unreadable, "cursor",
			   list->page.more ? buf_cstr(&cursor) : NULL);
	buf_fini(&cursor);
	admin_ok(call, result);
}

void admin_dav_read(struct admin_call *call)
{
	struct dav_ask_list *ask;
	struct buf cursor = { 0 };

	if (hex_decode(admin_text_or_none(call, "cursor"), &cursor) !=
	    ERR_NONE) {
		admin_fail(call, ERR_SYNTAX, "\"cursor\" is malformed");
	} else if (admin_dav_begin(call, sizeof(struct admin_dav),
				   admin_dav_kind(call), "export",
				   true) != NULL) {
		ask = admin_dav_ask(call, DAV_ASK_LIST, sizeof(*ask));
		ask->cursor = arena_slice(ask->ask.arena, buf_slice(&cursor));
		ask->page.with_data = true;
		admin_dav_run(call, page_read);
	}
	buf_fini(&cursor);
}
