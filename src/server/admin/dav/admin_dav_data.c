/*
 * The requests behind the import and export of calendars and address books.
 */
#include "server/admin/dav/admin_dav.h"

#include <inttypes.h>

#include "base/text/base64.h"
#include "base/pack.h"
#include "base/random.h"
#include "server/admin/dav/batch.h"

#define PUTS_AT_ONCE 64

/* Of an argument that is an array of strings; empty if there is none. */
static struct slice string_at(const struct admin_call *call, const char *key,
			      size_t index)
{
	return field_slice(
		json_array_get(json_object_get(call->args, key), index));
}

/* ---- dav.put ---- */

struct put {
	struct dav_ask_put ask;
	struct dav_ask_delete removal; /* runs instead if there is no data */
	struct slice etag; /* that the resource must have; empty: it is new */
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
	json_t *results, *names;
	size_t refused = 0;

	if (batch->failure != NULL && admin_dav_failed(call, batch->failure))
		return;
	results = json_array();
	names = json_array();
	for (size_t i = 0; i < batch->count; i++) {
		const struct dav_ask_put *put = &batch->puts[i].ask;
		const char *why = put->ask.why != NULL ? put->ask.why
						       : err_text(put->ask.err);

		field_append(names, put->ask.conflict.len > 0
					    ? put->ask.conflict
					    : put->name);
		field_append(
			results,
			put->ask.err == ERR_NONE
				? json_string(put->created ? "new" : "updated")
			: is_present(&put->ask) ? json_string("present")
						: FIELDS("refused", why));
		refused += put->ask.err != ERR_NONE && !is_present(&put->ask);
	}
	admin_shortfall(call, "refused", refused, "some objects were refused");
	admin_ok(call, FIELDS("results", results, "names", names, "refused",
			      refused));
}

static void put_done(void *owner);

static bool removes(const struct put *put)
{
	return put->ask.data.len == 0 && put->etag.len > 0;
}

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
	if (put->etag.len > 0)
		put->ask.condition =
			(struct dav_condition){ .match = { .etags = &put->etag,
							   .count = 1 } };
	put->removal =
		(struct dav_ask_delete){ .ask = put->ask.ask,
					 .name = name,
					 .condition = put->ask.condition };
	put->removal.ask.kind = DAV_ASK_DELETE;
	batch->running++;
	dav_op_begin(&batch->dav.caller,
		     removes(put) ? &put->removal.ask : &put->ask.ask, put_done,
		     put);
}

/* Sharees see names. A hash would confirm their guess at a private event. */
static struct slice name_of(struct put *put, enum dav_kind kind)
{
	return slice_str(arena_printf(
		&put->arena, "%016" PRIx64 "%016" PRIx64 ".%s",
		random_u64(random_secure()), random_u64(random_secure()),
		kind == DAV_CALENDAR ? "ics" : "vcf"));
}

static void run_batch(struct admin_call *call)
{
	struct batch *batch = call->state;

	while (batch->failure == NULL && batch->started < batch->count &&
	       batch->running < PUTS_AT_ONCE) {
		struct put *put = &batch->puts[batch->started++];

		start_put(put,
			  put->ask.name.len > 0
				  ? put->ask.name
				  : name_of(put, batch->dav.place.kind),
			  false);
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
	if (removes(put))
		put->ask.ask = put->removal.ask;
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
		struct put *put = &batch->puts[batch->count];

		put->ask.name = string_at(call, "names", batch->count);
		put->etag = string_at(call, "etags", batch->count++);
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
	batch = admin_dav_begin(call, sizeof(*batch), "import into", true);
	if (batch == NULL)
		return;
	call->fini = batch_fini;
	batch->size = (size_t)size;
	batch->update = field_flag(call->args, "update");
	admin_set_raw(call, receive);
}

/* ---- dav.read: one page of objects ---- */

static json_t *describe_page(const struct dav_page *page)
{
	json_t *objects = json_array(), *unreadable = json_array();
	json_t *names = json_array(), *etags = json_array();
	json_t *uids = json_array();

	for (size_t i = 0; i < page->count; i++) {
		const struct dav_resource *r = &page->resources[i];
		json_t *text =
			r->data_err == ERR_NONE && r->data.len > 0
				? json_stringn((const char *)r->data.data,
					       r->data.len)
				: NULL;

		field_append(text != NULL ? names : unreadable, r->name);
		if (text != NULL) {
			field_append(objects, text);
			field_append(etags, r->etag);
			field_append(uids, r->uid);
		}
	}
	return FIELDS("objects", objects, "uids", uids, "names", names, "etags",
		      etags, "unreadable", unreadable);
}

static void page_read(struct admin_call *call)
{
	struct admin_dav *dav = call->state;
	const struct dav_ask_list *list = (const void *)dav->ask;
	struct buf *cursor = admin_buf(call);
	json_t *result;

	if (admin_dav_failed(call, &list->ask))
		return;
	result = describe_page(&list->page);
	hex_encode(list->cursor, cursor);
	if (list->page.more)
		field_set(result, "cursor", buf_cstr(cursor));
	admin_ok(call, result);
}

void admin_dav_read(struct admin_call *call)
{
	struct dav_ask_list *ask;
	struct buf *cursor = admin_buf(call);

	if (hex_decode(admin_text_or_none(call, "cursor"), cursor) !=
	    ERR_NONE) {
		admin_fail(call, ERR_SYNTAX, "\"cursor\" is malformed");
	} else if (admin_dav_begin(call, sizeof(struct admin_dav), "export",
				   true) != NULL) {
		ask = admin_dav_ask(call, DAV_ASK_LIST, sizeof(*ask));
		ask->cursor = arena_slice(ask->ask.arena, buf_slice(cursor));
		ask->page.with_data = true;
		admin_dav_run(call, page_read);
	}
}

/* ---- dav.get: the same for the first of "names", as many as fit ---- */

static void names_read(struct admin_call *call)
{
	struct admin_dav *dav = call->state;
	const struct dav_ask_get *get = (const void *)dav->ask;

	if (!admin_dav_failed(call, &get->ask))
		admin_ok(call, describe_page(&get->page));
}

void admin_dav_get(struct admin_call *call)
{
	size_t count = field_length(call->args, "names");
	struct dav_ask_get *ask;
	struct slice *names;

	if (count == 0 || count > DAV_PAGE_COUNT) {
		admin_fail(call, ERR_INVALID,
			   "\"names\" must have 1 to %d entries",
			   DAV_PAGE_COUNT);
		return;
	}
	if (!admin_dav_begin(call, sizeof(struct admin_dav), "read", true))
		return;
	ask = admin_dav_ask(call, DAV_ASK_GET, sizeof(*ask));
	names = arena_zalloc(ask->ask.arena, count, sizeof(*names));
	for (size_t i = 0; i < count; i++)
		names[i] = string_at(call, "names", i);
	ask->names = names;
	ask->count = count;
	ask->page.with_data = true;
	admin_dav_run(call, names_read);
}
