/*
 * Queues of events (event_queue.h). The rows of their table:
 *
 *   'E', name, serial   an event
 *   'N'                 the last serial; it outlives the queues, so that a late
 *                       command cannot remove the events of a new queue
 *   'Q', name           a queue
 *   'R', name, root     what one root has in it
 *   'T', name           its events are being sent; DELETE leaves this row
 */
#include "cluster/events/event_queue.h"

#include <inttypes.h>

#include "raft/apply/findings.h"
#include "raft/apply/row.h"

#define TEXT_MAX ((size_t)16 * 1024) /* COMMAND_ROWS_MAX UIDs fit */

/* Rows take space in LMDB, which is scarcer than that for bodies. */
#define ROW_BYTE_WEIGHT 32

static const char *const type_names[] = {
#define X(type, name) name,
	EVENT_TYPE_LIST(X)
#undef X
};

const char *event_type_name(enum event_type type)
{
	return type_names[type];
}

uint32_t event_types_parse(struct slice pattern)
{
	bool is_prefix = slice_cut_end(&pattern, '*');
	uint32_t types = 0;

	for (unsigned type = 0; type < EVENT_TYPES; type++) {
		struct slice name = slice_str(type_names[type]);

		if (is_prefix ? slice_has_prefix(name, pattern)
			      : slice_eq(name, pattern))
			types |= EVENT_BIT(type);
	}
	return types;
}

bool event_name_is_valid(struct slice name)
{
	for (size_t i = 0; i < name.len; i++) {
		uint8_t c = name.data[i];

		if ((c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '_' &&
		    (c != '-' || i == 0))
			return false;
	}
	return name.len > 0 && name.len <= EVENT_NAME_MAX;
}

bool event_subscription_eq(const struct event_subscription *a,
			   const struct event_subscription *b)
{
	return a->types == b->types && a->capacity == b->capacity &&
	       a->keeps_bodies == b->keeps_bodies &&
	       memcmp(a->thresholds, b->thresholds, sizeof(a->thresholds)) == 0;
}

/* ---- layouts ---- */

static void name_field(struct codec *codec, struct event_subscription *wants)
{
	struct slice name = slice_str(wants->name);

	codec_bytes(codec, &name, EVENT_NAME_MAX);
	if (!event_name_is_valid(name))
		codec_fail(codec, ERR_INVALID);
	else if (codec_decodes(codec))
		memcpy(wants->name, name.data, name.len);
}

static void subscription_fields(struct codec *codec,
				struct event_subscription *wants)
{
	name_field(codec, wants);
	codec_var32(codec, &wants->types);
	codec_var32(codec, &wants->capacity);
	codec_bool(codec, &wants->keeps_bodies);
	for (size_t i = 0; i < EVENT_THRESHOLDS_MAX; i++)
		codec_u8(codec, &wants->thresholds[i]);
}

static void load_fields(struct codec *codec, struct event_load *load)
{
	codec_var64(codec, &load->events);
	codec_var64(codec, &load->bytes);
}

static void queue_fields(struct codec *codec, struct event_queue *queue)
{
	subscription_fields(codec, &queue->wants);
	load_fields(codec, &queue->load);
	codec_var64(codec, &queue->dropped);
	codec_var64(codec, &queue->dropped_ms);
}

static void event_fields(struct codec *codec, struct queued_event *event)
{
	codec_var64(codec, &event->serial);
	event->type = codec_enum(codec, event->type, 0, EVENT_TYPES - 1);
	codec_var64(codec, &event->time_ms);
	codec_var64(codec, &event->root);
	codec_var64(codec, &event->mailbox);
	codec_bytes(codec, &event->uids, TEXT_MAX);
	codec_var64(codec, &event->size);
	codec_var32(codec, &event->kept_uid);
	codec_u8(codec, &event->percent);
	codec_bool(codec, &event->counts_messages);
	codec_var64(codec, &event->used);
	codec_var64(codec, &event->limit);
	codec_bytes(codec, &event->user, TEXT_MAX);
	codec_bytes(codec, &event->old_name, TEXT_MAX);
}

void events_command_fields(struct codec *codec, struct events_command *command)
{
	command->action = codec_enum(codec, command->action, EVENTS_SUBSCRIBE,
				     EVENTS_RELEASE);
	if (command->action == EVENTS_SUBSCRIBE)
		subscription_fields(codec, &command->queue);
	else
		name_field(codec, &command->queue);
	codec_var64(codec, &command->serial);
}

enum err events_command_encode(const struct events_command *command,
			       struct buf *out)
{
	struct events_command fields = *command;
	struct codec codec = codec_encoder(out, (size_t)COMMAND_MAX);

	events_command_fields(&codec, &fields);
	return codec_end(&codec);
}

static struct store_key name_key(uint8_t letter, const char *name)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u8(&key, letter);
	store_key_str(&key, slice_str(name));
	return key;
}

static struct store_key number_key(uint8_t letter, const char *name,
				   uint64_t number)
{
	struct store_key key = name_key(letter, name);

	store_key_u64(&key, number);
	return key;
}

/* ---- reading ---- */

static bool queue_read(struct store_txn *txn, const struct store_value *value,
		       struct event_queue *queue_r)
{
	memset(queue_r, 0, sizeof(*queue_r));
	return ROW_READ(txn, value, queue_fields, queue_r);
}

size_t event_queues_get(const struct event_table *t,
			struct event_queue *queues_r)
{
	const struct slice prefix = SLICE_LIT("Q");
	struct store_cursor cursor;
	size_t count = 0;

	if (store_count(t->txn, t->table) == 0)
		return 0;
	store_cursor_init(&cursor, t->txn, t->table);
	store_cursor_bound(&cursor, prefix);
	for (bool on = store_cursor_seek(&cursor, prefix);
	     on && count < EVENT_QUEUES_MAX && store_cursor_in(&cursor, prefix);
	     on = store_cursor_next(&cursor))
		count += queue_read(t->txn, &cursor.value, &queues_r[count]);
	store_cursor_fini(&cursor);
	return count;
}

bool event_queue_find(const struct event_table *t, const char *name,
		      struct event_queue *queue_r)
{
	struct store_key key = name_key('Q', name);
	struct store_value value;

	return store_get(t->txn, t->table, store_key_slice(&key), &value) &&
	       queue_read(t->txn, &value, queue_r);
}

bool event_next(const struct event_table *t, const char *name, uint64_t after,
		struct queued_event *event_r)
{
	struct store_key prefix = name_key('E', name);
	struct store_key from = number_key('E', name, after + 1);
	struct store_value value;

	*event_r = (struct queued_event){ .serial = 0 };
	return row_seek(t->txn, t->table, store_key_slice(&prefix),
			store_key_slice(&from), &value) &&
	       ROW_READ(t->txn, &value, event_fields, event_r) &&
	       row_want(t->txn, event_r->serial > after);
}

static struct event_load share_get(const struct event_table *t,
				   const char *name, uint64_t root)
{
	struct store_key key = number_key('R', name, root);
	struct event_load load = { 0 };

	(void)ROW_GET(t->txn, t->table, store_key_slice(&key), load_fields,
		      &load);
	return load;
}

/* ---- writing ---- */

static void share_put(const struct event_table *t, const char *name,
		      uint64_t root, struct event_load load)
{
	struct store_key key = number_key('R', name, root);

	if (load.events > 0)
		ROW_PUT(t->txn, t->scratch, t->table, store_key_slice(&key),
			load_fields, load);
	else
		store_del(t->txn, t->table, store_key_slice(&key));
}

static void queue_put(const struct event_table *t, struct event_queue *queue)
{
	struct store_key key = name_key('Q', queue->wants.name);

	ROW_PUT(t->txn, t->scratch, t->table, store_key_slice(&key),
		queue_fields, *queue);
}

static struct event_load load_with(struct event_load load,
				   const struct queued_event *event,
				   int64_t sign)
{
	load.events += (uint64_t)sign;
	load.bytes += (uint64_t)sign * (event->uids.len * ROW_BYTE_WEIGHT +
					(event->kept_uid ? event->size : 0));
	return load;
}

static bool fits(const struct event_queue *queue, struct event_load load,
		 unsigned shares)
{
	return load.events <= queue->wants.capacity / shares &&
	       load.bytes <= EVENT_QUEUE_BYTES_MAX / shares;
}

void event_count_dropped(const struct event_table *t, struct event_queue *queue,
			 uint64_t count)
{
	queue->dropped += count;
	if (count > 0)
		queue->dropped_ms = t->now_ms;
	queue_put(t, queue);
}

bool event_add(const struct event_table *t, struct event_queue *queue,
	       struct queued_event *event)
{
	const char *name = queue->wants.name;
	struct event_load all = load_with(queue->load, event, 1);
	struct event_load share =
		load_with(share_get(t, name, event->root), event, 1);
	struct store_key key;

	if (!fits(queue, all, 1) || !fits(queue, share, EVENT_SHARES)) {
		event_count_dropped(t, queue, 1);
		return false;
	}
	event->time_ms = t->now_ms;
	event->serial = row_number(t->txn, t->table, SLICE_LIT("N")) + 1;
	row_put_number(t->txn, t->scratch, t->table, SLICE_LIT("N"),
		       event->serial);
	key = number_key('E', name, event->serial);
	ROW_PUT(t->txn, t->scratch, t->table, store_key_slice(&key),
		event_fields, *event);
	share_put(t, name, event->root, share);
	queue->load = all;
	queue_put(t, queue);
	return true;
}

void event_publish(const struct event_table *t, struct queued_event *event)
{
	struct event_queue queues[EVENT_QUEUES_MAX];
	size_t count = event_queues_get(t, queues);

	for (size_t i = 0; i < count; i++)
		if (queues[i].wants.types & EVENT_BIT(event->type))
			(void)event_add(t, &queues[i], event);
}

/* The caller writes `queue`. */
static void remove_event(const struct event_table *t, struct event_queue *queue,
			 const struct queued_event *event,
			 struct uidset *released)
{
	const char *name = queue->wants.name;
	struct store_key key = number_key('E', name, event->serial);

	queue->load = load_with(queue->load, event, -1);
	share_put(t, name, event->root,
		  load_with(share_get(t, name, event->root), event, -1));
	store_del(t->txn, t->table, store_key_slice(&key));
	if (event->kept_uid != 0)
		uidset_add(released, event->kept_uid, event->kept_uid);
}

/* Returns how many it has removed. The caller writes `queue`. */
static uint64_t remove_events(const struct event_table *t,
			      struct event_queue *queue, uint64_t last,
			      struct uidset *released)
{
	const char *name = queue->wants.name;
	struct queued_event event = { .serial = 0 };
	uint64_t count = 0;

	while (count < EVENT_BATCH_MAX &&
	       event_next(t, name, event.serial, &event) &&
	       event.serial <= last) {
		remove_event(t, queue, &event, released);
		count++;
	}
	return count;
}

bool events_erase_root(const struct event_table *t, uint64_t root,
		       struct uidset *released)
{
	struct event_queue queues[EVENT_QUEUES_MAX];
	size_t queue_count = event_queues_get(t, queues);
	unsigned count = 0;

	for (size_t i = 0; i < queue_count && count == 0; i++) {
		const char *name = queues[i].wants.name;
		uint64_t left = share_get(t, name, root).events;
		struct queued_event event = { .serial = 0 };

		while (count < left && count < EVENT_BATCH_MAX &&
		       event_next(t, name, event.serial, &event)) {
			if (event.root != root)
				continue;
			remove_event(t, &queues[i], &event, released);
			count++;
		}
		if (count > 0)
			queue_put(t, &queues[i]);
	}
	return count > 0;
}

static enum err subscribe(const struct event_table *t,
			  const struct event_subscription *wants)
{
	struct event_queue all[EVENT_QUEUES_MAX];
	struct event_queue queue = { .dropped = 0 };

	if (!event_queue_find(t, wants->name, &queue) &&
	    event_queues_get(t, all) == EVENT_QUEUES_MAX)
		return ERR_LIMIT;
	queue.wants = *wants;
	queue_put(t, &queue);
	return ERR_NONE;
}

static void delete_queue(const struct event_table *t, struct event_queue *queue,
			 struct uidset *released)
{
	struct store_key key = name_key('Q', queue->wants.name);

	(void)remove_events(t, queue, UINT64_MAX, released);
	queue->wants.types = 0;
	if (queue->load.events > 0)
		queue_put(t, queue);
	else
		store_del(t->txn, t->table, store_key_slice(&key));
}

static enum err take(const struct event_table *t, const char *name,
		     uint64_t serial)
{
	struct store_key key = name_key('T', name);
	struct queued_event event;

	if (serial == 0 || !event_next(t, name, serial - 1, &event) ||
	    event.serial != serial)
		return ERR_NOTFOUND;
	row_put_number(t->txn, t->scratch, t->table, store_key_slice(&key),
		       serial);
	return ERR_NONE;
}

static enum err release(const struct event_table *t, const char *name)
{
	struct store_key key = name_key('T', name);

	if (row_number(t->txn, t->table, store_key_slice(&key)) == 0)
		return ERR_NOTFOUND;
	store_del(t->txn, t->table, store_key_slice(&key));
	return ERR_NONE;
}

enum err events_command_apply(const struct event_table *t,
			      const struct events_command *command,
			      struct uidset *released)
{
	struct event_queue queue;

	if (command->action != EVENTS_SUBSCRIBE &&
	    command->action != EVENTS_RELEASE &&
	    !event_queue_find(t, command->queue.name, &queue))
		return ERR_NOTFOUND;
	switch (command->action) {
	case EVENTS_SUBSCRIBE:
		return subscribe(t, &command->queue);
	case EVENTS_TAKE:
		return take(t, command->queue.name, command->serial);
	case EVENTS_RELEASE:
		return release(t, command->queue.name);
	case EVENTS_SENT:
		(void)release(t, command->queue.name);
		(void)remove_events(t, &queue, command->serial, released);
		queue_put(t, &queue);
		break;
	case EVENTS_DROP:
		(void)release(t, command->queue.name);
		event_count_dropped(
			t, &queue,
			remove_events(t, &queue, command->serial, released));
		break;
	case EVENTS_DELETE:
		delete_queue(t, &queue, released);
		break;
	}
	return ERR_NONE;
}

void event_queues_verify(struct findings *findings, unsigned table)
{
	const struct event_table t = { .txn = findings->txn, .table = table };
	struct event_queue queues[EVENT_QUEUES_MAX];
	size_t count = event_queues_get(&t, queues);

	for (size_t i = 0; i < count; i++) {
		const struct event_queue *queue = &queues[i];
		struct queued_event event = { .serial = 0 };
		struct event_load load = { 0 };

		while (event_next(&t, queue->wants.name, event.serial, &event))
			load = load_with(load, &event, 1);
		(void)FINDINGS_WANT(
			findings,
			load.events == queue->load.events &&
				load.bytes == queue->load.bytes,
			"%" PRIu64 " events for %s, counted %" PRIu64,
			queue->load.events, queue->wants.name, load.events);
	}
}
