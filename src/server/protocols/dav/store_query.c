/*
 * Reads resources at a replica, on a worker (store_query.h).
 */
#include "server/protocols/dav/store_query.h"

#include <stdlib.h>

#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/resource/resource_personal.h"
#include "dav/port.h"
#include "server/protocols/dav/key_table.h"
#include "vobject/personal.h"

/* Names that one page of a LIST looks at: a few milliseconds. */
#define LIST_VISITS_MAX 5000

/* With more resources than this from an index, all are read by name. */
#define INDEX_MATCHES_MAX 2000

#define ITEM_MAX (RESOURCE_RECORD_MAX + 192) /* bytes without the data */
#define ANSWER_MAX                                                  \
	(DAV_PAGE_BYTES + DAV_RESOURCE_MAX + VOBJECT_PERSONAL_MAX + \
	 (DAV_PAGE_COUNT + 1) * ITEM_MAX)

/* ---- bytes ---- */

static void position_fields(struct codec *codec, struct resource_position *at)
{
	codec_var64(codec, &at->modseq);
	codec_var32(codec, &at->message);
}

static void request_fields(struct codec *codec, struct store_request *request)
{
	struct vobject_scope *scope = &request->scope;

	request->what =
		codec_enum(codec, request->what, STORE_MODSEQS, STORE_CHANGES);
	codec_var64(codec, &request->changes.mailbox);
	position_fields(codec, &request->changes.after);
	codec_var64(codec, &request->changes.until);
	codec_var64(codec, &request->changes.deleted_after);
	codec_bool(codec, &request->initial);
	codec_bytes(codec, &request->list, QUERY_REQUEST_MAX);
	codec_bytes(codec, &request->after, RESOURCE_NAME_MAX);
	scope->kind =
		codec_enum(codec, scope->kind, VOBJECT_NONE, RESOURCE_KIND_MAX);
	codec_bool(codec, &scope->has_range);
	codec_signed(codec, &scope->range.start);
	codec_signed(codec, &scope->range.end);
	codec_bool(codec, &scope->complete);
	codec_bool(codec, &request->with_data);
	codec_var32(codec, &request->max);
	if (codec_decodes(codec)
		    ? codec->in.rest.len > 0
		    : request->viewer != 0 || request->words.len > 0)
		codec_var64(codec, &request->viewer);
	if (codec_decodes(codec) ? codec->in.rest.len > 0
				 : request->words.len > 0) {
		codec_bytes(codec, &request->words, VOBJECT_WORDS_MAX);
		codec_bool(codec, &request->only_uids);
		codec_u64(codec, &request->incarnation);
	}
	if (request->max > DAV_PAGE_COUNT)
		codec_fail(codec, ERR_LIMIT);
}

enum err store_request_encode(const struct store_request *request,
			      struct buf *out)
{
	struct store_request fields = *request;
	struct codec codec = codec_encoder(out, QUERY_REQUEST_MAX);

	request_fields(&codec, &fields);
	return codec_end(&codec);
}

static void page_fields(struct codec *codec, struct store_page *page)
{
	codec_bool(codec, &page->more);
	codec_bytes(codec, &page->after, RESOURCE_NAME_MAX);
	codec_var64(codec, &page->until);
	codec_var64(codec, &page->deleted_after);
	codec_bytes(codec, &page->items, ANSWER_MAX);
}

enum err store_page_decode(struct slice answer, struct store_page *page_r)
{
	struct codec codec = codec_decoder(answer, NULL);

	*page_r = (struct store_page){ 0 };
	page_fields(&codec, page_r);
	return codec_end(&codec);
}

/* Only a request with a viewer gets more than the first bit. */
static void flag_fields(struct codec *codec, struct store_item *item)
{
	uint8_t bits = (uint8_t)(item->undecided | item->has_personal << 1);

	codec_bits(codec, &bits, 3);
	item->undecided = bits & 1;
	item->has_personal = bits & 2;
	if (!item->has_personal)
		return;
	codec_hash(codec, &item->personal_hash);
	codec_bytes(codec, &item->personal, VOBJECT_PERSONAL_MAX);
}

static void item_fields(struct codec *codec, struct store_item *item)
{
	struct resource *resource = &item->resource;
	uint8_t err = (uint8_t)item->data_err;

	codec_bytes(codec, &resource->record.name, RESOURCE_NAME_MAX);
	position_fields(codec, &item->at);
	codec_bool(codec, &item->missing);
	if (item->missing)
		return;
	codec_bytes(codec, &resource->record.uid, RESOURCE_UID_MAX);
	resource_kind_fields(codec, &resource->record);
	codec_bool(codec, &resource->record.exact);
	codec_signed(codec, &resource->record.start_s);
	codec_signed(codec, &resource->record.end_s);
	codec_hash(codec, &resource->hash);
	codec_var64(codec, &resource->size);
	codec_signed(codec, &resource->modified_s);
	flag_fields(codec, item);
	codec_u8(codec, &err);
	item->data_err = (enum err)err;
	codec_bytes(codec, &item->data, DAV_RESOURCE_MAX);
}

enum err store_item_next(struct slice *items, struct store_item *item_r)
{
	struct codec codec = codec_decoder(*items, NULL);

	*item_r = (struct store_item){ 0 };
	item_fields(&codec, item_r);
	*items = codec.in.rest;
	codec.in.rest = SLICE_NONE;
	return codec_end(&codec);
}

/* ---- pages ---- */

struct reading {
	struct query_run *run;
	struct store_request request;
	struct store_page page;
	struct buf items;
	struct buf data;
	struct buf personal;
	unsigned count;
	unsigned visits;
	unsigned skipped; /* changes that are not the viewer's */
	uint64_t data_bytes;
	enum err err;
};

/* Call it when there is another item: it then notes that there is more. */
static bool is_full(struct reading *r)
{
	r->page.more = r->count >= r->request.max ||
		       r->data_bytes > DAV_PAGE_BYTES ||
		       r->visits >= LIST_VISITS_MAX;
	return r->page.more || r->err;
}

/* Lost alarms must not hide their event. */
static void read_personal(struct reading *r, struct store_item *item)
{
	struct resource row;
	enum err err;

	item->has_personal = resource_personal_find(
		r->run->txn, r->request.changes.mailbox,
		item->resource.record.uid, r->request.viewer, &row);
	if (!item->has_personal)
		return;
	buf_clear(&r->personal);
	err = query_read_body(r->run, &row.hash, 0, (size_t)row.size,
			      &r->personal);
	if (err && err != ERR_MISSING_BODY)
		item->data_err = err;
	if (row.modified_s > item->resource.modified_s)
		item->resource.modified_s = row.modified_s;
	item->personal_hash = row.hash;
	item->personal = buf_slice(&r->personal);
	r->data_bytes += row.size;
}

static void add_item(struct reading *r, struct store_item *item)
{
	const struct resource *resource = &item->resource;
	struct codec codec = codec_encoder(&r->items, ANSWER_MAX);

	buf_clear(&r->data);
	if (!item->missing && (r->request.with_data || item->undecided)) {
		item->data_err =
			resource->size > DAV_RESOURCE_MAX
				? ERR_TOO_BIG
				: query_read_body(r->run, &resource->hash, 0,
						  (size_t)resource->size,
						  &r->data);
		item->data = buf_slice(&r->data);
		r->data_bytes += resource->size;
		read_personal(r, item);
	}
	item_fields(&codec, item);
	r->err = codec_end(&codec);
	if (item->data_err == ERR_UNAVAILABLE)
		r->err = ERR_UNAVAILABLE;
	r->count++;
}

static struct store_item item_of(const struct reading *r,
				 const struct resource *resource)
{
	const struct resource_record *record = &resource->record;
	struct vobject_span span = { { record->start_s, record->end_s },
				     record->exact };
	enum vobject_verdict verdict = vobject_scope_decide_stored(
		r->request.scope, (enum vobject_kind)record->kind, span);

	return (struct store_item){ .resource = *resource,
				    .missing = verdict == VOBJECT_NO,
				    .undecided = verdict == VOBJECT_MAYBE };
}

static void read_names(struct reading *r)
{
	struct unpack in = unpack_of(r->request.list);

	while (in.rest.len > 0 && !is_full(r)) {
		struct slice name = unpack_bytes(&in, RESOURCE_NAME_MAX);
		struct store_item item = { .resource.record.name = name,
					   .missing = true };
		struct resource resource;

		if (!unpack_ok(&in)) {
			r->err = ERR_SYNTAX;
			return;
		}
		if (resource_find(r->run->txn, r->request.changes.mailbox, name,
				  &resource))
			item = item_of(r, &resource);
		add_item(r, &item);
	}
}

static bool list_one(void *arg, const struct resource *resource)
{
	struct reading *r = arg;
	struct store_item item = item_of(r, resource);

	if (is_full(r))
		return false;
	r->visits++;
	r->page.after = resource->record.name;
	if (!item.missing)
		add_item(r, &item);
	return true;
}

static bool collect_one(void *arg, const struct resource *resource)
{
	struct buf *found = arg;

	buf_add(found, resource, sizeof(*resource));
	return found->len <= INDEX_MATCHES_MAX * sizeof(*resource);
}

static int by_name(const void *a, const void *b)
{
	const struct resource *left = a;
	const struct resource *right = b;

	return slice_cmp(left->record.name, right->record.name);
}

/*
 * Pages follow the order of names, the only one in which a resource keeps its
 * place when it is replaced. False: no index serves, or it has too many to
 * sort.
 */
static bool list_by_index(struct reading *r)
{
	struct vobject_range range =
		vobject_range_widen(r->request.scope.range, VOBJECT_SPAN_SLACK);
	struct buf found = { 0 };
	struct resource *all;
	size_t count;

	if (r->request.scope.has_range)
		resource_walk_span(r->run->txn, r->request.changes.mailbox,
				   range.start, range.end, collect_one, &found);
	else if (r->request.words.len == 0 ||
		 !key_table_walk(r->run, &r->request, collect_one, &found))
		return false;
	all = (void *)found.data;
	count = found.len / sizeof(*all);
	if (count > 0 && count <= INDEX_MATCHES_MAX) {
		qsort(all, count, sizeof(*all), by_name);
		for (size_t i = 0; i < count; i++)
			if (slice_cmp(all[i].record.name, r->request.after) >
				    0 &&
			    !list_one(r, &all[i]))
				break;
	}
	buf_fini(&found);
	return count <= INDEX_MATCHES_MAX;
}

static void read_list(struct reading *r)
{
	if (!list_by_index(r))
		resource_walk(r->run->txn, r->request.changes.mailbox,
			      r->request.after, list_one, r);
}

static bool change_one(void *arg, struct resource_position at,
		       const struct resource *resource)
{
	struct store_item item = { .resource = *resource,
				   .at = at,
				   .missing = at.message == 0 };
	struct reading *r = arg;

	if (!item.missing &&
	    !resource_personal_change(r->run->txn, r->request.changes.mailbox,
				      r->request.viewer, at, &item.resource)) {
		if (++r->skipped < LIST_VISITS_MAX)
			return true;
		item = (struct store_item){ .at = at, .missing = true };
	}
	if (is_full(r))
		return false;
	add_item(r, &item);
	r->visits = r->skipped;
	return true;
}

static void read_changes(struct reading *r)
{
	struct resource_changes *changes = &r->request.changes;
	struct resource_history history =
		resource_history_get(r->run->txn, changes->mailbox);

	if (changes->until == 0)
		changes->until = history.newest;
	if (r->request.initial)
		changes->deleted_after = changes->until;
	if (!resource_changes_are_known(r->run->txn, changes)) {
		r->err = ERR_EXPIRED;
		return;
	}
	r->page.until = changes->until;
	r->page.deleted_after = changes->deleted_after;
	resource_walk_changes(r->run->txn, changes, change_one, r);
}

static enum err read_page(struct reading *r, void (*read)(struct reading *r))
{
	struct codec codec = codec_encoder(r->run->answer, ANSWER_MAX);
	uint64_t mailbox = r->request.changes.mailbox;
	struct mailgroup_sealed sealed;

	if (mailgroup_is_absent(r->run->txn, mailbox))
		return ERR_MOVED;
	if (mailgroup_sealed_get(r->run->txn, mailbox, &sealed))
		return ERR_GONE;
	read(r);
	r->page.items = buf_slice(&r->items);
	page_fields(&codec, &r->page);
	buf_fini(&r->items);
	buf_fini(&r->data);
	buf_fini(&r->personal);
	return r->err ? r->err : codec_end(&codec);
}

/* ---- numbers ---- */

static enum err read_modseqs(struct query_run *run, struct slice list)
{
	struct unpack in = unpack_of(list);

	while (in.rest.len > 0) {
		uint64_t mailbox = unpack_var(&in, UINT64_MAX);

		if (!unpack_ok(&in))
			return ERR_SYNTAX;
		if (mailgroup_is_absent(run->txn, mailbox))
			return ERR_MOVED;
		pack_var(run->answer,
			 resource_history_get(run->txn, mailbox).newest);
	}
	return ERR_NONE;
}

static enum err run_request(struct query_run *run)
{
	struct codec codec = codec_decoder(run->request, NULL);
	struct reading r = { .run = run };
	struct mailgroup_usage usage;

	request_fields(&codec, &r.request);
	if (codec_end(&codec))
		return ERR_SYNTAX;
	switch (r.request.what) {
	case STORE_MODSEQS:
		return read_modseqs(run, r.request.list);
	case STORE_USAGE:
		mailgroup_usage_get(run->txn, r.request.changes.mailbox,
				    &usage);
		pack_var(run->answer, usage.octets);
		return ERR_NONE;
	case STORE_GET:
		return read_page(&r, read_names);
	case STORE_LIST:
		return read_page(&r, read_list);
	case STORE_CHANGES:
		return read_page(&r, read_changes);
	}
	return ERR_SYNTAX;
}

const struct query_handler dav_store_query = {
	.kind = QUERY_DAV,
	.answer_max = ANSWER_MAX,
	.run = run_request,
};
