/*
 * A table of keys (key_table.h). In one incarnation of a collection a message
 * never changes (invariant 8), so a table can lack messages or have expunged
 * ones, but is never wrong.
 */
#include "server/protocols/dav/key_table.h"

#include "base/mem.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "cluster/mailgroup/resource/resource_personal.h"
#include "dav/port.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/memo.h"
#include "server/mail/mailbox/sort_cache.h"
#include "server/protocols/dav/sandbox/calendar_call.h"

#define TABLE_MESSAGES_MIN 200

/* Bytes of keys. A resource that exceeds either is always read. */
#define KEYS_MAX 4096
#define TABLE_KEYS_MAX (SORT_CACHE_BYTES / SORT_CACHE_SHARES / 2)

struct row {
	uint32_t message;
	bool has_keys;
	uint16_t uids_len; /* they come first */
	uint16_t len;
};

struct key_table {
	struct uidset messages; /* also personal ones, which have no row */
	struct buf rows;
	struct buf keys; /* of one row after the other */
};

/* Resources whose bodies have been read. */
struct batch {
	struct calendar_item items[CALENDAR_BATCH_MAX];
	uint32_t messages[CALENDAR_BATCH_MAX];
	size_t count;
	size_t bytes;
	struct arena arena;
};

static void table_clear(struct key_table *table)
{
	uidset_fini(&table->messages);
	buf_fini(&table->rows);
	buf_fini(&table->keys);
	*table = (struct key_table){ .rows.len = 0 };
}

static void table_free(void *table)
{
	table_clear(table);
	mem_free(table);
}

static bool get_shared(struct query_run *run, uint64_t mailbox,
		       uint32_t message, struct resource *resource_r)
{
	return resource_get(run->txn, mailbox, message, resource_r) &&
	       resource_r->record.kind != RESOURCE_PERSONAL_KIND;
}

/* ---- deriving ---- */

static void add_row(struct key_table *table, uint32_t message,
		    const struct calendar_result *result)
{
	size_t len = result->text.len + result->other.len;
	struct row row = { .message = message };

	if (result->err == ERR_UNAVAILABLE)
		return;
	if (!result->err && len <= KEYS_MAX &&
	    table->keys.len + len <= TABLE_KEYS_MAX) {
		row.has_keys = true;
		row.uids_len = (uint16_t)result->text.len;
		row.len = (uint16_t)len;
		buf_add_slice(&table->keys, result->text);
		buf_add_slice(&table->keys, result->other);
	}
	buf_add(&table->rows, &row, sizeof(row));
	uidset_add(&table->messages, message, message);
}

/* False: the sandbox is not available. */
static bool run_batch(struct key_table *table, struct batch *batch)
{
	struct calendar_call call = { .request.op = CALENDAR_KEYS,
				      .arena = &batch->arena };
	bool is_available = true;

	for (size_t at = 0; is_available && at < batch->count;) {
		size_t end = at + calendar_run_some(&call, &batch->items[at],
						    batch->count - at);

		is_available = batch->items[at].result.err != ERR_UNAVAILABLE;
		for (; at < end; at++)
			add_row(table, batch->messages[at],
				&batch->items[at].result);
	}
	batch->count = batch->bytes = 0;
	arena_clear(&batch->arena);
	return is_available;
}

/* Returns the bytes that it has read. */
static size_t add_message(struct query_run *run, struct key_table *table,
			  struct batch *batch, uint64_t mailbox,
			  uint32_t message)
{
	struct resource resource;
	struct buf body = { 0 };

	if (!get_shared(run, mailbox, message, &resource)) {
		if (!store_txn_error(run->txn))
			uidset_add(&table->messages, message, message);
		return 0;
	}
	/* A missing body gets no row, so that a later query tries again. */
	if (resource.size > DAV_RESOURCE_MAX ||
	    query_read_body(run, &resource.hash, 0, (size_t)resource.size,
			    &body)) {
		buf_fini(&body);
		return 0;
	}
	batch->bytes += body.len;
	batch->messages[batch->count] = message;
	batch->items[batch->count++] = (struct calendar_item){
		.text = arena_take(&batch->arena, &body),
		.mailbox = mailbox,
		.name = resource.record.name,
	};
	return (size_t)resource.size;
}

static void derive(struct query_run *run, struct key_table *table,
		   uint64_t mailbox, const struct uidset *missing)
{
	struct batch *batch = mem_zalloc(1, sizeof(*batch));
	uint64_t count = uidset_size(missing);
	bool goes_on = true;
	size_t bytes = 0;

	for (uint64_t i = 0; goes_on && i < count && i < DAV_PAGE_COUNT &&
			     bytes <= DAV_PAGE_BYTES;
	     i++) {
		bytes += add_message(run, table, batch, mailbox,
				     uidset_nth(missing, i));
		if (batch->count == CALENDAR_BATCH_MAX ||
		    batch->bytes >= CALENDAR_BATCH_BYTES)
			goes_on = run_batch(table, batch);
	}
	(void)run_batch(table, batch);
	arena_fini(&batch->arena);
	mem_free(batch);
}

/* `missing` gets what it still lacks. A mostly expunged table is emptied. */
static void update(struct query_run *run, struct key_table *table,
		   uint64_t mailbox, const struct uidset *existing,
		   struct uidset *missing)
{
	if (uidset_size(&table->messages) > 2 * uidset_size(existing))
		table_clear(table);
	uidset_copy(missing, existing);
	uidset_remove_set(missing, &table->messages);
	if (missing->count > 0) {
		derive(run, table, mailbox, missing);
		uidset_remove_set(missing, &table->messages);
	}
}

/* ---- searching ---- */

static bool has_word(struct slice keys, const struct buf *words)
{
	const struct slice *all = (const void *)words->data;

	for (size_t i = 0; i < words->len / sizeof(*all); i++)
		if (slice_contains(keys, all[i]))
			return true;
	return false;
}

/* Not even the time of a search may depend on what a viewer cannot see. */
static void search(struct query_run *run, const struct key_table *table,
		   const struct store_request *request,
		   const struct uidset *existing, resource_visit *visit,
		   void *arg)
{
	const struct row *row = (const void *)table->rows.data;
	struct unpack in = unpack_of(request->words);
	struct slice rest = buf_slice(&table->keys);
	struct buf words = { 0 };
	struct resource resource;

	while (in.rest.len > 0 && unpack_ok(&in)) {
		struct slice word = unpack_bytes(&in, VOBJECT_WORDS_MAX);

		buf_add(&words, &word, sizeof(word));
	}
	for (size_t i = 0; i < table->rows.len / sizeof(*row); i++) {
		struct slice keys = { rest.data, request->only_uids
							 ? row[i].uids_len
							 : row[i].len };

		rest = slice_from(rest, row[i].len);
		if ((!row[i].has_keys || has_word(keys, &words)) &&
		    uidset_has(existing, row[i].message) &&
		    resource_get(run->txn, request->changes.mailbox,
				 row[i].message, &resource) &&
		    !visit(arg, &resource))
			break;
	}
	buf_fini(&words);
}

bool key_table_walk(struct query_run *run, const struct store_request *request,
		    resource_visit *visit, void *arg)
{
	uint64_t mailbox = request->changes.mailbox;
	struct sort_cache_name name = { request->incarnation, MEMO_DAV_KEYS,
					0 };
	struct sort_cache *cache = run->node->server->mail->sort_cache;
	struct sort_cache_table kept = { .free = table_free };
	struct uidset existing = { 0 };
	struct uidset missing = { 0 };
	struct mailgroup_mailbox row;
	struct resource resource;
	struct key_table *table;
	bool serves;

	/* All collections of an owner have one share of the cache. */
	if (mailgroup_mailbox_get(run->txn, mailbox, &row) &&
	    row.exists >= TABLE_MESSAGES_MIN)
		name.reader = row.root;
	if (name.reader == 0 || !sort_cache_take(cache, name, &kept.data))
		return false;
	if (!kept.data)
		kept.data = mem_zalloc(1, sizeof(*table));
	table = kept.data;
	mailgroup_uids(run->txn, mailbox, &existing);
	update(run, table, mailbox, &existing, &missing);
	serves = uidset_size(&missing) <= DAV_PAGE_COUNT;
	for (uint64_t i = 0; serves && i < uidset_size(&missing); i++)
		if (get_shared(run, mailbox, uidset_nth(&missing, i),
			       &resource))
			(void)visit(arg, &resource);
	if (serves)
		search(run, table, request, &existing, visit, arg);
	kept.bytes = table->rows.cap + table->keys.cap +
		     table->messages.count * sizeof(struct uid_range);
	sort_cache_put(cache, name, kept);
	uidset_fini(&existing);
	uidset_fini(&missing);
	return serves;
}
