/*
 * GET, LIST, CHANGES and FREE_BUSY.
 *
 * Items whose bodies must be parsed go to the sandbox, a batch at a time.
 */
#include "io/clock.h"
#include "server/protocols/dav/op.h"

struct read_op {
	struct dav_op op;
	struct dav_page *page; /* NULL: FREE_BUSY */
	struct calendar_call call;
	void (*finish)(struct read_op *read); /* of the page; may be NULL */

	struct store_request request;
	struct store_page stored; /* its items are those still to take */
	struct store_item last;   /* that was taken */
	uint64_t bytes;           /* of data in the answer */
	struct buf scratch;
};

static void read_fini(struct dav_op *op)
{
	struct read_op *read = (struct read_op *)op;

	vobject_query_free(&read->call.busy);
	buf_fini(&read->scratch);
}

/* ---- taking items ---- */

static bool rewrites(const struct read_op *read)
{
	return read->call.request.select || read->call.request.joins;
}

/* A resource that cannot be read counts as a match, and so is reported. */
static void take_resource(struct read_op *read, struct store_item *item,
			  const struct calendar_result *result)
{
	const struct resource *from = &item->resource;
	struct arena *arena = read->op.arena;
	struct dav_page *page = read->page;
	struct dav_resource *to;

	if (read->request.what == STORE_CHANGES && from->record.name.len == 0)
		return;
	if (read->op.found.view.applies && !item->missing)
		dav_view_take(item, result);
	if (item->undecided && !item->data_err && !result->yes)
		item->missing = true;
	if (item->missing && read->request.what == STORE_LIST)
		return;
	to = &page->resources[page->count++];
	to->name = arena_slice(arena, from->record.name);
	to->missing = item->missing;
	if (item->missing)
		return;
	to->uid = arena_slice(arena, from->record.uid);
	to->etag = dav_etag_of(arena, &from->hash);
	to->size = from->size;
	to->modified_s = from->modified_s;
	to->schedule_tag =
		dav_schedule_tag_of(arena, from->record.schedule_tag);
	to->data_err = item->data_err;
	if (page->with_data && !item->data_err)
		to->data = arena_slice(arena, rewrites(read) ? result->other
							     : item->data);
	read->bytes += to->data.len;
}

static enum err take_item(struct read_op *read, struct store_item *item,
			  const struct calendar_result *result)
{
	if (result->err == ERR_UNAVAILABLE ||
	    (read->page && read->page->count == read->request.max))
		return ERR_UNAVAILABLE;
	if (result->err)
		item->data_err = result->err;
	if (read->page) {
		take_resource(read, item, result);
		return ERR_NONE;
	}
	read->bytes += item->data.len;
	return read->bytes > FREE_BUSY_BYTES_MAX
		       ? ERR_LIMIT
		       : dav_op_explain_job(&read->op, item->data_err);
}

/* An expansion can fill the page before its items are used up. */
static bool has_items(const struct read_op *read)
{
	return read->stored.items.len > 0 &&
	       (!read->page || (read->bytes <= DAV_PAGE_BYTES &&
				read->page->count < read->request.max));
}

static bool parses_all(const struct read_op *read)
{
	return !read->page || rewrites(read) || read->op.found.view.applies;
}

static bool parses(const struct read_op *read)
{
	return parses_all(read) || read->call.request.filter;
}

static bool needs_job(const struct read_op *read, const struct store_item *item)
{
	return !item->missing && !item->data_err &&
	       (item->undecided ? parses(read) : parses_all(read));
}

/* Returns the number of results, for the next items that need one. */
static size_t run_batch(struct read_op *read, struct buf *batch)
{
	struct slice rest = read->stored.items;
	struct store_item stored;
	size_t count = 0;
	size_t bytes = 0;

	while (count < CALENDAR_BATCH_MAX && bytes < CALENDAR_BATCH_BYTES &&
	       rest.len > 0 && !store_item_next(&rest, &stored)) {
		const struct calendar_item item = {
			.text = stored.data,
			.other = stored.personal,
			.is_filtered = stored.undecided,
			.mailbox = read->op.found.target.mailbox,
			.name = stored.resource.record.name,
		};

		if (!needs_job(read, &stored))
			continue;
		buf_add(batch, &item, sizeof(item));
		bytes += item.text.len + item.other.len;
		count++;
	}
	return count ? calendar_run_some(&read->call, (void *)batch->data,
					 count)
		     : 0;
}

/* No result is dropped: a joined file has each time zone only once. */
static enum err take_items(struct flow *flow)
{
	static const struct calendar_result none = { .yes = true };
	struct read_op *read = flow->owner;
	const struct calendar_item *next;
	struct arena results = { 0 };
	struct buf batch = { 0 };
	enum err err = ERR_NONE;
	size_t left;

	read->call.arena = &results;
	left = parses(read) ? run_batch(read, &batch) : 0;
	read->call.arena = NULL;
	next = (const void *)batch.data;
	while (!err && (next ? left > 0 : has_items(read))) {
		const struct calendar_result *result = &none;

		err = store_item_next(&read->stored.items, &read->last);
		if (next && needs_job(read, &read->last)) {
			result = &(next++)->result;
			left--;
		}
		if (!err)
			err = take_item(read, &read->last, result);
	}
	arena_fini(&results);
	buf_fini(&batch);
	return err;
}

/* ---- steps ---- */

enum {
	VALIDATE,
	QUERY,
	DECODE,
	TAKE,
	FINISH
};

static enum err check_timezone(struct flow *flow)
{
	struct read_op *read = flow->owner;

	return dav_check_timezone(&read->op, read->page->timezone);
}

/* RFC 4791 section 7.8: a query with an invalid time zone is refused. */
static struct flow_next validate(struct flow *flow)
{
	struct read_op *read = flow->owner;

	if (read->op.ask->kind == DAV_ASK_LIST &&
	    read->page->timezone.len > 0 && read->request.after.len == 0)
		return dav_op_on_worker(&read->op, check_timezone, QUERY);
	return flow_go(flow, QUERY);
}

/* A view keeps the UID, but may have other names than the stored event. */
static void add_words(struct read_op *read)
{
	const struct dav_op *op = &read->op;
	struct store_request *request = &read->request;

	request->only_uids = op->found.view.applies;
	request->incarnation = op->found.incarnation;
	buf_clear(&read->scratch);
	vobject_filter_words(read->call.request.filter,
			     op->ask->place.kind == DAV_ADDRESSBOOK,
			     request->only_uids, &read->scratch);
	request->words = buf_slice(&read->scratch);
}

static struct flow_next query(struct flow *flow)
{
	struct read_op *read = flow->owner;
	struct dav_op *op = &read->op;

	read->request.changes.mailbox = op->found.target.mailbox;
	read->call.request.has_view = op->found.view.applies;
	if (read->page && op->found.view.applies) {
		read->request.viewer = op->found.view.user;
		read->request.with_data = true;
	}
	if (op->ask->kind == DAV_ASK_LIST && read->call.request.filter &&
	    node_has(op->node, FEATURE_DAV_WORDS))
		add_words(read);
	return dav_op_query(op, op->found.group, &read->request, DECODE);
}

static struct flow_next decode(struct flow *flow)
{
	struct read_op *read = flow->owner;
	struct dav_op *op = &read->op;
	struct dav_page *page = read->page;
	enum err err = flow->err;

	if (!err)
		err = store_page_decode(buf_slice(&op->query.answer),
					&read->stored);
	if (err == ERR_EXPIRED)
		op->ask->refusal = DAV_REFUSED_TOKEN;
	if (err || !page)
		return flow_check(flow, err, TAKE);
	page->count = 0;
	if (read->stored.items.len > 0)
		page->resources = arena_zalloc(op->arena, read->request.max,
					       sizeof(*page->resources));
	if (!parses(read))
		err = take_items(flow);
	return flow_check(flow, err, TAKE);
}

static struct flow_next take(struct flow *flow)
{
	struct read_op *read = flow->owner;

	if (has_items(read))
		return dav_op_on_worker(&read->op, take_items, TAKE);
	if (read->stored.items.len > 0) {
		read->stored.more = true;
		read->stored.after = read->last.resource.record.name;
	}
	return flow_go(flow, FINISH);
}

static enum err write_busy_time(struct flow *flow)
{
	struct read_op *read = flow->owner;
	struct dav_op *op = &read->op;

	buf_clear(&read->scratch);
	vobject_freebusy_write(read->call.busy, read->request.scope.range,
			       (int64_t)(clock_wall_ms(io_clock()) / 1000),
			       &read->scratch);
	DAV_ASK_OF(op, free_busy)->data =
		arena_slice(op->arena, buf_slice(&read->scratch));
	return ERR_NONE;
}

/* FREE_BUSY reads all pages; the others answer with one. */
static struct flow_next finish(struct flow *flow)
{
	struct read_op *read = flow->owner;

	if (read->finish)
		read->finish(read);
	if (read->page)
		return flow_end(flow, ERR_NONE);
	read->request.after = read->stored.after;
	if (read->stored.more)
		return flow_go(flow, QUERY);
	return dav_op_on_worker(&read->op, write_busy_time, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[VALIDATE] = { "check the time zone", validate, THEN(QUERY) },
	[QUERY] = { "read a page", query, THEN(DECODE) },
	[DECODE] = { "decode it", decode, THEN(TAKE), TAKES_ERRORS },
	[TAKE] = { "take its items", take, THEN(TAKE, FINISH) },
	[FINISH] = { "write the answer", finish, THEN(QUERY) },
};

static const struct flow_table table = FLOW_TABLE("a DAV read", steps);

static struct store_request *prepare(struct dav_op *op, enum store_what what,
				     struct dav_page *page,
				     const struct vobject_filter *filter)
{
	struct read_op *read = (struct read_op *)op;

	read->page = page;
	read->call.request = (struct calendar_request){
		.op = CALENDAR_READ,
		.filter = filter,
		.timezone = page ? page->timezone : SLICE_NONE,
	};
	if (page && page->with_data) {
		read->call.request.select = page->select;
		read->call.request.joins = page->join != NULL;
		read->call.joined = page->join;
	}
	read->request = (struct store_request){
		.what = what,
		.scope = { .range = VOBJECT_ALWAYS, .complete = !filter },
		.with_data = !page || page->with_data,
		.max = DAV_PAGE_COUNT,
	};
	if (filter && op->ask->place.kind == DAV_CALENDAR)
		read->request.scope = vobject_filter_scope(filter);
	return &read->request;
}

/* ---- GET ---- */

static enum err get_look(struct dav_op *op, struct store_txn *txn)
{
	struct read_op *read = (struct read_op *)op;
	struct dav_ask_get *ask = DAV_ASK_OF(op, get);
	struct store_request *request =
		prepare(op, STORE_GET, &ask->page, ask->filter);

	if (ask->count < request->max)
		request->max = (uint32_t)ask->count;
	buf_clear(&read->scratch);
	for (size_t i = 0; i < request->max; i++)
		pack_bytes(&read->scratch, ask->names[i].len <= DAV_NAME_MAX
						   ? ask->names[i]
						   : SLICE_NONE);
	request->list = buf_slice(&read->scratch);
	return dav_op_find(op, txn, ACTION_READ);
}

const struct dav_op_kind dav_op_get = {
	.size = sizeof(struct read_op),
	.look = get_look,
	.table = &table,
	.fini = read_fini,
};

/* ---- LIST ---- */

static void list_taken(struct read_op *read)
{
	struct dav_op *op = &read->op;

	read->page->more = read->stored.more;
	DAV_ASK_OF(op, list)->cursor =
		arena_slice(op->arena, read->stored.after);
}

static enum err list_look(struct dav_op *op, struct store_txn *txn)
{
	struct dav_ask_list *ask = DAV_ASK_OF(op, list);

	prepare(op, STORE_LIST, &ask->page, ask->filter)->after = ask->cursor;
	((struct read_op *)op)->finish = list_taken;
	return dav_op_find(op, txn, ACTION_READ);
}

const struct dav_op_kind dav_op_list = {
	.size = sizeof(struct read_op),
	.look = list_look,
	.table = &table,
	.fini = read_fini,
};

/* ---- CHANGES: the cursor is the report's last MODSEQ (u64) and a token ----
 */

static void changes_taken(struct read_op *read)
{
	struct dav_op *op = &read->op;
	struct dav_ask_changes *ask = DAV_ASK_OF(op, changes);
	struct sync_token token = { op->found.incarnation,
				    { read->stored.until, RESOURCE_ALL },
				    read->stored.deleted_after };

	ask->page.more = read->stored.more;
	if (ask->page.more)
		token.at = read->last.at;
	ask->token = sync_token_write(op->arena, token);
	buf_clear(&read->scratch);
	pack_u64(&read->scratch, read->stored.until);
	buf_add_slice(&read->scratch, ask->token);
	ask->cursor = arena_slice(op->arena, buf_slice(&read->scratch));
}

static enum err changes_look(struct dav_op *op, struct store_txn *txn)
{
	struct dav_ask_changes *ask = DAV_ASK_OF(op, changes);
	struct store_request *request =
		prepare(op, STORE_CHANGES, &ask->page, NULL);
	struct unpack cursor = unpack_of(ask->cursor);
	struct slice since = ask->since;
	struct sync_token token;
	enum err err = dav_op_find(op, txn, ACTION_READ);

	((struct read_op *)op)->finish = changes_taken;
	if (ask->max > 0 && ask->max < request->max)
		request->max = (uint32_t)ask->max;
	if (ask->cursor.len > 0) {
		request->changes.until = unpack_u64(&cursor);
		since = cursor.rest;
	}
	request->initial = since.len == 0;
	if (err || request->initial)
		return err;
	if (!sync_token_read(since, &token) ||
	    token.incarnation != op->found.incarnation)
		return dav_op_refuse(op, ERR_EXPIRED, DAV_REFUSED_TOKEN, NULL);
	request->changes.after = token.at;
	request->changes.deleted_after = token.deleted_after;
	return ERR_NONE;
}

const struct dav_op_kind dav_op_changes = {
	.size = sizeof(struct read_op),
	.look = changes_look,
	.table = &table,
	.fini = read_fini,
};

/* ---- FREE_BUSY ---- */

static enum err free_busy_look(struct dav_op *op, struct store_txn *txn)
{
	const struct dav_ask_free_busy *ask = DAV_ASK_OF(op, free_busy);
	struct store_request *request = prepare(op, STORE_LIST, NULL, NULL);
	struct read_op *read = (struct read_op *)op;

	request->scope.has_range = true;
	request->scope.range =
		(struct vobject_range){ ask->start_s, ask->end_s };
	vobject_query_free(&read->call.busy);
	read->call = (struct calendar_call){
		.request = { .op = CALENDAR_BUSY_TIME,
			     .timezone = ask->timezone,
			     .range = request->scope.range },
		.busy = vobject_query_new(SLICE_NONE),
	};
	read->bytes = 0;
	return dav_op_find(op, txn, ACTION_SEE_BUSY_TIME);
}

const struct dav_op_kind dav_op_free_busy = {
	.size = sizeof(struct read_op),
	.look = free_busy_look,
	.table = &table,
	.fini = read_fini,
};
