/*
 * The write-behind buffer: bodies that the log has already made durable.
 *
 *   body_put -> waiting -> flush -> written -> forgotten
 *
 * A waiting body is read from memory. A flush compresses many of them, appends
 * them to a segment of their own with one write and one sync, and only then
 * makes their places known. If it fails, they keep waiting.
 *
 * The sweep cannot lose a body that is being put:
 *
 * - A waiting body keeps its bytes even if the store already has it. The flush
 *   decides whether to write them, under the lock that a drop also takes.
 * - A written body is remembered, and not dropped, until every transaction
 *   that was open at its put has ended. From then on a row refers to it.
 *
 * The same goes for a stored body that a transaction has found (body_keep). A
 * snapshot finds millions, so bodies share a fixed number of stamps. A shared
 * stamp only leaves garbage to the next sweep.
 */
#include <sched.h>

#include "base/array.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "store/bodies/body_impl.h"
#include "store/bodies/body_packed.h"
#include "store/bodies/body_bulk.h"

#define PUT_BATCH (1024u * 1024) /* bytes of memory that one write frees */
#define PUT_BATCH_COUNT 2048

/* Bytes that a flush compresses between two yields: some 150 us of work. */
#define PUT_YIELD_BYTES (32 * 1024)

/* Rows that may wait for the index before flushes are refused. */
#define PUT_PENDING_MAX (8 * BODY_PENDING_MAX)

struct put {
	struct tree_node node; /* first */
	struct list link;      /* in `waiting` or `written` */
	struct sha256 hash;
	uint64_t stamp; /* the newest token at its last put */
	uint8_t *bytes; /* NULL: it is written */
	size_t len;     /* of `bytes` */
	size_t length;  /* of the body; above `len` if `bytes` is compressed */
	bool known;     /* the store had it at the put */
};

/* One body of a flush. */
struct flush_item {
	struct put *put;
	struct body_place place;
	bool placed;
};

static struct put *put_find(struct body_puts *puts, const struct sha256 *hash)
{
	struct tree_node *node = tree_find(&puts->bodies, hash);

	return node ? TREE_ENTRY(node, struct put, node) : NULL;
}

static void put_forget(struct body_puts *puts, struct put *put)
{
	tree_remove(&puts->bodies, &put->node);
	list_remove(&put->link);
	mem_free(put->bytes);
	mem_free(put);
}

void body_puts_init(struct body_puts *puts)
{
	/* tidy: allow mutex_init: a barrier flushes on its own thread */
	mutex_init(&puts->flush_lock);
	tree_init(&puts->bodies, sha256_compare,
		  TREE_KEY(struct put, node, hash));
	list_init(&puts->waiting);
	list_init(&puts->written);
	puts->flush_at = TUNED(put_batch, PUT_BATCH);
}

void body_puts_fini(struct body_puts *puts)
{
	struct tree_node *node;

	while ((node = tree_first(&puts->bodies)) != NULL)
		put_forget(puts, TREE_ENTRY(node, struct put, node));
	mem_free(puts->tokens);
	mutex_fini(&puts->flush_lock);
}

void body_flush_lock(struct body_store *store)
{
	atomic_fetch_add(&store->puts.flush_waiters, 1);
	mutex_lock(&store->puts.flush_lock);
	atomic_fetch_sub(&store->puts.flush_waiters, 1);
}

void body_flush_unlock(struct body_store *store)
{
	mutex_unlock(&store->puts.flush_lock);
}

/* ---- open transactions ---- */

uint64_t body_puts_begin(struct body_store *store)
{
	struct body_puts *puts = &store->puts;
	uint64_t token;

	mutex_lock(&store->lock);
	ARRAY_RESERVE(puts->tokens, puts->token_cap, puts->token_count + 1);
	token = ++puts->last_token;
	puts->tokens[puts->token_count++] = token;
	mutex_unlock(&store->lock);
	return token;
}

void body_puts_end(struct body_store *store, uint64_t token)
{
	struct body_puts *puts = &store->puts;
	size_t i = 0;

	mutex_lock(&store->lock);
	while (i < puts->token_count && puts->tokens[i] != token)
		i++;
	MUST(i < puts->token_count);
	puts->tokens[i] = puts->tokens[--puts->token_count];
	mutex_unlock(&store->lock);
}

/* Under the lock, like written_forget. */
static uint64_t oldest_token(const struct body_puts *puts)
{
	uint64_t oldest = UINT64_MAX;

	for (size_t i = 0; i < puts->token_count; i++)
		if (puts->tokens[i] < oldest)
			oldest = puts->tokens[i];
	return oldest;
}

/* Forgets the written bodies whose transactions have ended. */
static void written_forget(struct body_puts *puts)
{
	uint64_t oldest = oldest_token(puts);
	struct list *link = puts->written.next;

	while (link != &puts->written) {
		struct put *put = LIST_ENTRY(link, struct put, link);

		link = link->next;
		if (put->stamp < oldest)
			put_forget(puts, put);
	}
}

static uint64_t *kept_stamp(struct body_puts *puts, const struct sha256 *hash)
{
	size_t number = (size_t)hash->octets[0] << 8 | hash->octets[1];

	return &puts->kept[number % ARRAY_LEN(puts->kept)];
}

bool body_keep(struct body_store *store, const struct sha256 *hash)
{
	uint64_t length;

	/* First the stamp: a drop either sees it, or is seen by the lookup. */
	mutex_lock(&store->lock);
	*kept_stamp(&store->puts, hash) = store->puts.last_token;
	mutex_unlock(&store->lock);
	return body_length(store, hash, &length) == ERR_NONE;
}

bool body_puts_protect(struct body_store *store, const struct sha256 *hash)
{
	struct body_puts *puts = &store->puts;
	uint64_t *stamp = kept_stamp(puts, hash);
	bool found;

	mutex_lock(&store->lock);
	written_forget(puts);
	if (*stamp < oldest_token(puts))
		*stamp = 0;
	found = *stamp != 0 || put_find(puts, hash) != NULL;
	mutex_unlock(&store->lock);
	return found;
}

bool body_puts_was_kept(struct body_store *store, const struct sha256 *hash)
{
	return *kept_stamp(&store->puts, hash) != 0;
}

/* ---- flushing: under the flush lock ---- */

void body_puts_seal(struct body_store *store)
{
	struct body_current *segment = &store->puts.segment;

	if (segment->open && segment->end > 0) {
		mutex_lock(&store->lock);
		body_pending_note(&store->fresh, segment->segment, segment->end,
				  true);
		mutex_unlock(&store->lock);
	}
	body_current_close(store, segment, true);
	*segment = (struct body_current){ 0 };
}

/* The oldest waiting bodies, at most `max`. They stay in the list. */
static size_t batch_choose(struct body_store *store, struct flush_item *items,
			   size_t max)
{
	struct list *waiting = &store->puts.waiting;
	size_t bytes = 0;
	size_t count = 0;

	mutex_lock(&store->lock);
	for (struct list *link = waiting->next;
	     link != waiting && count < max && bytes < 2 * PUT_BATCH;
	     link = link->next) {
		struct put *put = LIST_ENTRY(link, struct put, link);

		items[count++] = (struct flush_item){ .put = put };
		bytes += put->len;
	}
	mutex_unlock(&store->lock);
	return count;
}

/* Decides which bodies have to be written. False: none. */
static bool batch_decide(struct body_store *store, struct flush_item *items,
			 size_t count)
{
	bool any = false;

	for (size_t i = 0; i < count; i++) {
		struct flush_item *item = &items[i];

		item->placed = !item->put->known ||
			       body_locate(store, &item->put->hash,
					   &item->place) != ERR_NONE ||
			       body_is_unreadable(store, &item->put->hash);
		any |= item->placed;
	}
	return any;
}

/*
 * Compressing a batch takes milliseconds, and Linux often queues a session loop
 * behind it although another core is idle. A flush therefore yields, unless
 * something waits for it or the buffer is filling up.
 */
static void flush_yield(struct body_store *store)
{
	struct body_puts *puts = &store->puts;
	bool has_room;

	if (puts->flush_is_urgent || atomic_load(&puts->flush_waiters) > 0)
		return;
	mutex_lock(&store->lock);
	has_room = puts->memory < BODY_PUT_MEMORY_MAX / 2;
	mutex_unlock(&store->lock);
	if (has_room)
		(void)sched_yield();
}

static void batch_encode(struct body_store *store, struct flush_item *items,
			 size_t count, uint64_t start, struct buf *out)
{
	struct body_codec *codec = body_codecs_take(&store->codecs);
	uint64_t segment = store->puts.segment.segment;
	size_t compressed = 0; /* since the last yield */
	size_t size = 0;

	for (size_t i = 0; i < count; i++)
		size += BODY_PACKED_HEADER + items[i].put->len +
			BODY_PACKED_ALIGN;
	body_fence_encode(segment, start, out);
	(void)buf_reserve(out, size);
	for (size_t i = 0; i < count; i++) {
		const struct put *put = items[i].put;
		struct slice frame = slice_of(put->bytes, put->len);
		struct body_record record = {
			.kind = BODY_KIND_BODY,
			.segment = segment,
			.offset = start + out->len,
			.length = put->length,
			.hash = put->hash,
		};

		if (!items[i].placed)
			continue;
		if (put->len == put->length) {
			frame = body_frame_encode(codec, frame);
			compressed += put->len;
		}
		body_packed_encode(&record, frame, out);
		items[i].place = body_place_of(&record);
		if (compressed >= PUT_YIELD_BYTES) {
			flush_yield(store);
			compressed = 0;
		}
	}
	body_codecs_give(&store->codecs, &codec);
}

/* Batches are large and rare, so the file simply grows. */
static enum err batch_write(struct body_store *store, struct flush_item *items,
			    size_t count)
{
	struct body_current *segment = &store->puts.segment;
	struct disk *disk = store->disk;
	struct buf out = { 0 };
	struct slice bytes;
	uint64_t start;
	enum err err = ERR_NONE;

	if (segment->end >= store->segment_size)
		body_puts_seal(store);
	if (!segment->open)
		err = body_current_new(store, BODY_BATCH_ALIGN, segment);
	if (err != ERR_NONE)
		return err;
	start = body_batch_start(segment);
	batch_encode(store, items, count, start, &out);
	bytes = buf_slice(&out);
	err = disk->write(disk, segment->fd, start, &bytes, 1);
	CRASH_POINT("body_put_before_sync");
	if (err == ERR_NONE)
		err = disk->sync(disk, segment->fd);
	CRASH_POINT("body_put_after_sync");
	if (err == ERR_NONE) {
		segment->end = start + out.len;
		atomic_fetch_add(&store->fsyncs, 1);
	} else {
		body_puts_seal(store);
	}
	buf_fini(&out);
	return err;
}

/* Under the store's lock too. */
static void publish_places(struct body_store *store,
			   const struct flush_item *items, size_t count)
{
	const struct body_current *segment = &store->puts.segment;

	for (size_t i = 0; i < count; i++) {
		if (!items[i].placed)
			continue;
		body_pending_put(&store->fresh, &items[i].put->hash,
				 &items[i].place);
		atomic_fetch_add(&store->appended, 1);
	}
	if (segment->open)
		body_pending_note(&store->fresh, segment->segment, segment->end,
				  false);
	body_indexer_wake(store);
}

static void batch_publish(struct body_store *store,
			  const struct flush_item *items, size_t count)
{
	struct body_puts *puts = &store->puts;

	mutex_lock(&store->lock);
	for (size_t i = 0; i < count; i++) {
		struct put *put = items[i].put;

		puts->count--;
		puts->memory -= sizeof(*put) + put->len;
		puts->new_bodies -= put->known ? 0 : 1;
		puts->new_bytes -= put->known ? 0 : put->len;
		puts->new_raw -= put->known ? 0 : put->length;
		mem_free(put->bytes);
		put->bytes = NULL;
		list_remove(&put->link);
		list_append(&puts->written, &put->link);
	}
	publish_places(store, items, count);
	written_forget(puts);
	mutex_unlock(&store->lock);
}

/* A parked store still flushes: it has accepted these bodies. */
static enum err flush_refusal(struct body_store *store)
{
	enum err err = (enum err)atomic_load(&store->failed);

	mutex_lock(&store->lock);
	if (err == ERR_NONE &&
	    body_pending_count(&store->fresh) >= PUT_PENDING_MAX)
		err = ERR_FULL;
	mutex_unlock(&store->lock);
	if (err == ERR_NONE && body_space_free(store) < BODY_BATCH_ALIGN)
		err = ERR_FULL;
	return err;
}

/* Flushes the `left` oldest bodies. */
static enum err flush(struct body_store *store, size_t left)
{
	size_t max = left < PUT_BATCH_COUNT ? left : PUT_BATCH_COUNT;
	struct flush_item *items = mem_zalloc(max, sizeof(*items));
	enum err err = ERR_NONE;

	while (left > 0 && err == ERR_NONE) {
		size_t count =
			batch_choose(store, items, left < max ? left : max);

		if (batch_decide(store, items, count)) {
			err = flush_refusal(store);
			if (err == ERR_NONE)
				err = batch_write(store, items, count);
		}
		if (err == ERR_NONE)
			batch_publish(store, items, count);
		left -= count;
	}
	mem_free(items);
	if (err == ERR_FULL || body_space_room(store) == 0)
		body_space_refused(store, 0);
	return body_store_error(store, err);
}

static enum err flush_all(struct body_store *store, bool urgent)
{
	enum err err = ERR_NONE;
	size_t count;

	body_flush_lock(store);
	store->puts.flush_is_urgent = urgent;
	mutex_lock(&store->lock);
	count = store->puts.count;
	mutex_unlock(&store->lock);
	if (count > 0)
		err = flush(store, count);
	mutex_lock(&store->lock);
	/* After a failure, the next attempt waits for another batch. */
	store->puts.flush_at = TUNED(put_batch, PUT_BATCH) +
			       (err == ERR_NONE ? 0 : store->puts.memory);
	mutex_unlock(&store->lock);
	body_flush_unlock(store);
	return err;
}

enum err body_store_sync(struct body_store *store)
{
	enum err err = flush_all(store, true);

	/* Until these bodies are written, no group can cut its log. */
	while (err == ERR_FULL && body_reserve_release(store))
		err = flush_all(store, true);
	return err;
}

static void flush_run(struct task *task)
{
	struct body_store *store =
		container_of(task, struct body_store, puts.task);

	/* The bodies keep waiting, and the next barrier reports the error. */
	(void)!flush_all(store, false);
	mutex_lock(&store->lock);
	store->puts.posted = false;
	mutex_unlock(&store->lock);
	body_background_end(store);
}

/* ---- putting and reading ---- */

/* Under the lock. Takes over `copy`. */
static void put_add(struct body_puts *puts, const struct sha256 *hash,
		    uint8_t *copy, size_t len, size_t length, bool known)
{
	struct put *put = put_find(puts, hash);

	if (!put) {
		put = mem_zalloc(1, sizeof(*put));
		put->hash = *hash;
		list_init(&put->link);
		MUST(!tree_insert(&puts->bodies, &put->node));
	}
	put->stamp = puts->last_token;
	if (put->bytes) {
		mem_free(copy);
		return;
	}
	put->bytes = copy;
	put->len = len;
	put->length = length;
	put->known = known;
	list_remove(&put->link);
	list_append(&puts->waiting, &put->link);
	puts->count++;
	puts->memory += sizeof(*put) + len;
	puts->new_bodies += known ? 0 : 1;
	puts->new_bytes += known ? 0 : len;
	puts->new_raw += known ? 0 : length;
}

enum err body_put_compressed(struct body_store *store,
			     const struct sha256 *hash, struct slice bytes,
			     size_t length)
{
	struct body_puts *puts = &store->puts;
	enum err err = body_store_refusal(store);
	struct body_place place;
	uint8_t *copy;
	bool is_over;
	bool known;

	MUST(bytes.len <= length && length <= BODY_CHUNK);
	mutex_lock(&store->lock);
	is_over = puts->memory >= BODY_PUT_MEMORY_MAX;
	mutex_unlock(&store->lock);
	if (err == ERR_NONE && is_over)
		err = body_store_sync(store);
	if (err != ERR_NONE)
		return err;
	body_store_allow_packing(store);
	known = body_locate(store, hash, &place) == ERR_NONE;
	copy = mem_alloc(bytes.len + 1);
	if (bytes.len > 0)
		memcpy(copy, bytes.data, bytes.len);
	mutex_lock(&store->lock);
	put_add(puts, hash, copy, bytes.len, length, known);
	if (!puts->posted && puts->memory >= puts->flush_at) {
		puts->posted = true;
		store->background++;
		task_post(store->pool, &puts->task, flush_run);
	}
	mutex_unlock(&store->lock);
	return ERR_NONE;
}

enum err body_put(struct body_store *store, const struct sha256 *hash,
		  struct slice bytes)
{
	return body_put_compressed(store, hash, bytes, bytes.len);
}

bool body_puts_length(struct body_store *store, const struct sha256 *hash,
		      uint64_t *length_r)
{
	const struct put *put;
	bool waits;

	mutex_lock(&store->lock);
	put = put_find(&store->puts, hash);
	waits = put && put->bytes;
	*length_r = waits ? put->length : 0;
	mutex_unlock(&store->lock);
	return waits;
}

static void piece_fill(struct body_piece *piece, struct slice body)
{
	size_t from =
		piece->offset < body.len ? (size_t)piece->offset : body.len;

	piece->err = ERR_NONE;
	piece->got =
		body.len - from < piece->len ? body.len - from : piece->len;
	if (piece->got > 0)
		memcpy(piece->out, body.data + from, piece->got);
}

bool body_puts_read(struct body_store *store, struct body_piece *pieces,
		    size_t count)
{
	struct body_codec *codec;
	const struct put *put;
	struct slice frame;
	size_t length;
	uint8_t *raw;
	bool whole;

	mutex_lock(&store->lock);
	put = put_find(&store->puts, &pieces[0].hash);
	if (!put || !put->bytes) {
		mutex_unlock(&store->lock);
		return false;
	}
	codec = body_codecs_take(&store->codecs);
	memcpy(body_codec_stored_buffer(codec), put->bytes, put->len);
	frame = slice_of(body_codec_stored_buffer(codec), put->len);
	length = put->length;
	mutex_unlock(&store->lock);
	/* A bad frame is written like any other, then found damaged. */
	raw = body_codec_raw_buffer(codec);
	whole = body_frame_decode(codec, frame, raw, length);
	for (size_t i = 0; whole && i < count; i++)
		piece_fill(&pieces[i], slice_of(raw, length));
	body_codecs_give(&store->codecs, &codec);
	return whole;
}

/* ---- bulk writes, which bypass the buffer ---- */

static enum err write_unbuffered(struct body_store *store,
				 struct flush_item *items, size_t count)
{
	enum err err;

	body_store_allow_packing(store);
	body_flush_lock(store);
	store->puts.flush_is_urgent = true;
	err = flush_refusal(store);
	if (err == ERR_NONE && batch_decide(store, items, count))
		err = batch_write(store, items, count);
	if (err == ERR_NONE) {
		mutex_lock(&store->lock);
		publish_places(store, items, count);
		mutex_unlock(&store->lock);
	}
	err = body_store_error(store, err);
	body_flush_unlock(store);
	return err;
}

enum err body_write_frames(struct body_store *store,
			   const struct body_frame *frames, size_t count)
{
	struct flush_item *items = mem_zalloc(count, sizeof(*items));
	struct put *puts = mem_zalloc(count, sizeof(*puts));
	enum err err = body_store_refusal(store);
	uint64_t size = 0;

	for (size_t i = 0; i < count; i++) {
		struct slice bytes = frames[i].bytes;

		MUST(bytes.len <= frames[i].length &&
		     frames[i].length <= BODY_CHUNK);
		puts[i] = (struct put){
			.hash = frames[i].hash,
			.bytes = (uint8_t *)mem_dup(bytes.data, bytes.len),
			.len = bytes.len,
			.length = frames[i].length,
			.known = true, /* so that it is looked up */
		};
		items[i].put = &puts[i];
		size += BODY_PACKED_HEADER + bytes.len;
	}
	if (err == ERR_NONE)
		err = body_space_room(store) < size
			      ? ERR_FULL
			      : write_unbuffered(store, items, count);
	if (err == ERR_FULL)
		body_space_refused(store, 0);
	for (size_t i = 0; i < count; i++)
		mem_free(puts[i].bytes);
	mem_free(puts);
	mem_free(items);
	return err;
}

/* ---- frames outside the store ---- */

bool body_compress(struct body_store *store, struct slice bytes,
		   struct buf *out)
{
	struct body_codec *codec = body_codecs_take(&store->codecs);
	struct slice frame = body_frame_encode(codec, bytes);

	if (frame.len < bytes.len)
		buf_add_slice(out, frame);
	body_codecs_give(&store->codecs, &codec);
	return frame.len < bytes.len;
}

bool body_decompress(struct body_store *store, struct slice frame,
		     size_t length, struct buf *out)
{
	struct body_codec *codec = body_codecs_take(&store->codecs);
	bool whole = body_frame_decode(codec, frame, buf_reserve(out, length),
				       length);

	body_codecs_give(&store->codecs, &codec);
	out->len += whole ? length : 0;
	return whole;
}
