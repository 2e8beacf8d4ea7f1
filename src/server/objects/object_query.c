/*
 * Both ends of object_query.h. An answer has the totals, the objects, the
 * records, where to go on, and the messages as JSON.
 */
#include "server/objects/object_query.h"

#include "base/mem.h"
#include "base/pack.h"
#include "base/text/base64.h"
#include "cluster/directory/directory.h"
#include "server/core/json/json_fields.h"
#include "server/mail/query/message_name.h"

#define ANSWER_MAX (16u << 20)

/* On the wire. */
enum what {
	LIST = 1,
	FIND = 2,
	RECORDS = 3,
	MESSAGES = 4,
	PLACES = 5,
};

static void pack_id(struct buf *out, const struct object_id *id)
{
	pack_u64(out, id->owner);
	buf_add(out, id->random, sizeof(id->random));
}

static void unpack_into(struct unpack *in, void *out, size_t len)
{
	struct slice bytes = unpack_raw(in, len);

	memset(out, 0, len);
	if (bytes.len == len)
		memcpy(out, bytes.data, len);
}

static void unpack_id(struct unpack *in, struct object_id *id_r)
{
	id_r->owner = unpack_u64(in);
	unpack_into(in, id_r->random, sizeof(id_r->random));
}

static void clear(struct object_query *page)
{
	mem_free(page->objects);
	mem_free(page->records);
	json_decref(page->messages);
	*page = (struct object_query){ .query = page->query };
}

void object_query_fini(struct object_query *query)
{
	clear(query);
	query_fini(&query->query);
}

/* ---- the answer ---- */

static void pack_answer(const struct object_query *page, struct buf *out)
{
	pack_u64(out, page->totals.objects);
	pack_u64(out, page->totals.bytes);
	pack_u64(out, page->totals.live_bytes);
	pack_u64(out, page->totals.live_bodies);
	pack_u64(out, page->totals.forgets);
	pack_var(out, page->object_count);
	for (size_t i = 0; i < page->object_count; i++) {
		const struct mailgroup_object *object = &page->objects[i];

		pack_id(out, &object->id);
		pack_u64(out, object->key);
		pack_u64(out, object->size);
		pack_u64(out, object->live_bytes);
		pack_u64(out, object->live_bodies);
		pack_u64(out, object->dead_since_ms);
	}
	pack_var(out, page->record_count);
	for (size_t i = 0; i < page->record_count; i++) {
		buf_add_slice(out, sha256_slice(&page->records[i].hash));
		pack_id(out, &page->records[i].object);
		pack_u64(out, page->records[i].offset);
		pack_u64(out, page->records[i].length);
	}
	pack_u8(out, page->more);
	pack_u64(out, page->next_offset);
}

static void unpack_answer(struct unpack *in, struct object_query *page)
{
	page->totals.objects = unpack_u64(in);
	page->totals.bytes = unpack_u64(in);
	page->totals.live_bytes = unpack_u64(in);
	page->totals.live_bodies = unpack_u64(in);
	page->totals.forgets = unpack_u64(in);
	page->object_count = unpack_var(in, OBJECT_QUERY_ROWS);
	page->objects = mem_zalloc(page->object_count, sizeof(*page->objects));
	for (size_t i = 0; i < page->object_count; i++) {
		struct mailgroup_object *object = &page->objects[i];

		unpack_id(in, &object->id);
		object->key = unpack_u64(in);
		object->size = unpack_u64(in);
		object->live_bytes = unpack_u64(in);
		object->live_bodies = unpack_u64(in);
		object->dead_since_ms = unpack_u64(in);
	}
	page->record_count = unpack_var(in, OBJECT_QUERY_ROWS);
	page->records = mem_zalloc(page->record_count, sizeof(*page->records));
	for (size_t i = 0; i < page->record_count; i++) {
		unpack_into(in, page->records[i].hash.octets, SHA256_SIZE);
		unpack_id(in, &page->records[i].object);
		page->records[i].offset = unpack_u64(in);
		page->records[i].length = unpack_u64(in);
	}
	page->more = unpack_u8(in);
	page->next_offset = unpack_u64(in);
}

/* ---- at a replica ---- */

static void list_objects(struct store_txn *txn, struct unpack *in,
			 struct object_query *page)
{
	size_t count = unpack_var(in, OBJECT_QUERY_ROWS);
	struct mailgroup_object object;

	unpack_id(in, &object.id);
	page->objects = mem_zalloc(count, sizeof(object));
	while ((page->more = mailgroup_object_next(txn, &object.id, &object)) &&
	       page->object_count < count)
		page->objects[page->object_count++] = object;
}

static void find_objects(struct store_txn *txn, struct unpack *in,
			 struct object_query *page)
{
	size_t count = unpack_var(in, OBJECT_QUERY_ROWS);
	struct object_id id;

	page->objects = mem_zalloc(count, sizeof(*page->objects));
	while (count-- > 0) {
		unpack_id(in, &id);
		page->object_count += mailgroup_object_find(
			txn, &id, &page->objects[page->object_count]);
	}
}

static void list_records(struct store_txn *txn, struct unpack *in,
			 struct object_query *page)
{
	struct mailgroup_place place;
	struct object_id id;
	size_t rows = OBJECT_QUERY_ROWS;

	unpack_id(in, &id);
	page->next_offset = unpack_u64(in);
	page->records = mem_zalloc(rows, sizeof(place));
	while ((page->more = mailgroup_place_next(txn, &id, page->next_offset,
						  &place)) &&
	       rows-- > 0) {
		page->next_offset = place.offset + 1;
		if (mailgroup_body_is_live(txn, &place.hash))
			page->records[page->record_count++] = place;
	}
}

static void find_places(struct store_txn *txn, struct unpack *in,
			struct object_query *page)
{
	size_t count = unpack_var(in, OBJECT_QUERY_ROWS);
	struct sha256 hash;

	page->records = mem_zalloc(count, sizeof(*page->records));
	page->objects = mem_zalloc(count, sizeof(*page->objects));
	while (count-- > 0) {
		struct mailgroup_place *place =
			&page->records[page->record_count];

		unpack_into(in, hash.octets, SHA256_SIZE);
		page->record_count +=
			mailgroup_place_find(txn, &hash, place) &&
			mailgroup_object_find(
				txn, &place->object,
				&page->objects[page->record_count]);
	}
	page->object_count = page->record_count;
}

struct naming {
	const struct node *node;
	json_t *messages;
	unsigned count; /* of the current body */
};

static void name_message(void *arg, const struct sha256 *hash, uint64_t mailbox,
			 uint32_t uid)
{
	struct naming *naming = arg;
	json_t *item = json_object();
	struct buf text = { 0 };

	hex_encode(sha256_slice(hash), &text);
	field_set(item, "hash", buf_slice(&text));
	buf_clear(&text);
	message_name(naming->node, mailbox, uid, item, &text);
	if (++naming->count == OBJECT_QUERY_NAMED)
		buf_add_str(&text, ", and any further copies of it");
	field_set(item, "text", buf_slice(&text));
	field_append(naming->messages, item);
	buf_fini(&text);
}

static void name_messages(const struct query_run *run, struct unpack *in,
			  struct buf *out)
{
	struct naming naming = { run->node, json_array(), 0 };
	size_t count = unpack_var(in, OBJECT_QUERY_HASHES);
	struct sha256 hash;

	while (count-- > 0) {
		unpack_into(in, hash.octets, SHA256_SIZE);
		naming.count = 0;
		mailgroup_body_messages(run->txn, &hash, OBJECT_QUERY_NAMED,
					name_message, &naming);
	}
	field_dump(naming.messages, out);
	json_decref(naming.messages);
}

static enum err run_query(struct query_run *run)
{
	struct object_query page = {
		.totals = mailgroup_object_totals(run->txn),
	};
	struct unpack in = unpack_of(run->request);
	uint8_t what = unpack_u8(&in);
	struct buf messages = { 0 };

	if (what == LIST)
		list_objects(run->txn, &in, &page);
	else if (what == FIND)
		find_objects(run->txn, &in, &page);
	else if (what == RECORDS)
		list_records(run->txn, &in, &page);
	else if (what == PLACES)
		find_places(run->txn, &in, &page);
	else if (what == MESSAGES)
		name_messages(run, &in, &messages);
	pack_answer(&page, run->answer);
	pack_bytes(run->answer, buf_slice(&messages));
	buf_fini(&messages);
	clear(&page);
	return unpack_end(&in) ? ERR_NONE : ERR_SYNTAX;
}

const struct query_handler objects_query = {
	.kind = QUERY_OBJECTS,
	.answer_max = ANSWER_MAX,
	.run = run_query,
};

/* ---- at the caller ---- */

static void answered(struct query *asked)
{
	struct object_query *query =
		container_of(asked, struct object_query, query);
	struct unpack in = unpack_of(buf_slice(&asked->answer));
	struct slice messages;
	enum err err = asked->err;

	clear(query);
	if (!err) {
		unpack_answer(&in, query);
		messages = unpack_bytes(&in, ANSWER_MAX);
		if (messages.len > 0)
			query->messages = field_parse(messages);
		if (!unpack_end(&in) || (messages.len > 0 && !query->messages))
			err = ERR_SYNTAX;
	}
	flow_resume(asked->owner, err);
}

static struct buf *begin(struct object_query *query, enum what what)
{
	buf_clear(&query->query.request);
	pack_u8(&query->query.request, (uint8_t)what);
	return &query->query.request;
}

static struct flow_next ask(struct flow *flow, struct object_query *query,
			    uint32_t group, unsigned next)
{
	if (flow->node->stopping)
		return flow_check(flow, ERR_UNAVAILABLE, next);
	query->query.node = flow->node;
	query->query.home = flow->home;
	query->query.owner = flow;
	query->query.handler = &objects_query;
	query->query.group = group;
	query_start(&query->query, answered);
	return flow_wait(next);
}

struct flow_next object_query_list(struct flow *flow,
				   struct object_query *query, uint32_t group,
				   const struct object_id *after, size_t count,
				   unsigned next)
{
	struct buf *out = begin(query, LIST);

	pack_var(out, count);
	pack_id(out, after ? after : &(const struct object_id){ 0 });
	return ask(flow, query, group, next);
}

struct flow_next object_query_find(struct flow *flow,
				   struct object_query *query, uint32_t group,
				   const struct mailgroup_object *objects,
				   size_t count, unsigned next)
{
	struct buf *out = begin(query, FIND);

	pack_var(out, count);
	for (size_t i = 0; i < count; i++)
		pack_id(out, &objects[i].id);
	return ask(flow, query, group, next);
}

struct flow_next object_query_records(struct flow *flow,
				      struct object_query *query,
				      uint32_t group,
				      const struct object_id *id,
				      uint64_t offset, unsigned next)
{
	struct buf *out = begin(query, RECORDS);

	pack_id(out, id);
	pack_u64(out, offset);
	return ask(flow, query, group, next);
}

static void pack_hashes(struct buf *out, const struct sha256 *hashes,
			size_t count)
{
	pack_var(out, count);
	for (size_t i = 0; i < count; i++)
		buf_add_slice(out, sha256_slice(&hashes[i]));
}

struct flow_next object_query_places(struct flow *flow,
				     struct object_query *query, uint32_t group,
				     const struct sha256 *hashes, size_t count,
				     unsigned next)
{
	pack_hashes(begin(query, PLACES), hashes, count);
	return ask(flow, query, group, next);
}

struct flow_next object_query_messages(struct flow *flow,
				       struct object_query *query,
				       uint32_t group,
				       const struct sha256 *hashes,
				       size_t count, unsigned next)
{
	pack_hashes(begin(query, MESSAGES), hashes, count);
	return ask(flow, query, group, next);
}

/* ---- groups ---- */

void group_numbers_read(struct group_numbers *groups,
			struct store_txn *directory)
{
	struct directory_group group;
	struct directory_walk walk;
	struct buf numbers = { 0 };

	directory_group_walk(&walk, directory);
	while (directory_group_next(&walk, &group))
		if (group.group != 0)
			buf_add(&numbers, &group.group, sizeof(group.group));
	directory_walk_end(&walk);
	mem_free(groups->at);
	groups->at = (void *)numbers.data;
	groups->count = numbers.len / sizeof(group.group);
}

void group_numbers_fini(struct group_numbers *groups)
{
	mem_free(groups->at);
	*groups = (struct group_numbers){ 0 };
}
