/*
 * The clients, keys and health of objects.h.
 */
#include "node/objects/objects.h"

#include <stdio.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "io/key_file.h"

/* A client waits for a read, so it fails well within COURIER_FETCH_MS. */
#define READ_STALL_MS 5000
#define READ_TRIES 3

/* A new sample counts for 1/n of the average. */
#define LATENCY_SHARE 8

struct objects_keys {
	struct key_ring ring;
	struct objects_keys *older;
};

/* ---- keys ---- */

const struct key_ring *objects_keys(const struct objects *objects)
{
	return &atomic_load(&objects->keys)->ring;
}

static bool rings_are_equal(const struct key_ring *a, const struct key_ring *b)
{
	if (a->count != b->count)
		return false;
	for (size_t i = 0; i < a->count; i++)
		if (cipher_key_id(a->ciphers[i]) !=
		    cipher_key_id(b->ciphers[i]))
			return false;
	return true;
}

/* False: the keys stay as they are, and `why` has the reason. */
static bool read_keys(struct objects *objects, struct buf *why)
{
	struct objects_keys *keys = mem_zalloc(1, sizeof(*keys));
	bool ok = key_file_read(
		&keys->ring, CIPHER_OBJECTS,
		objects->node->settings->objects.bucket.key_file, why);

	if (ok && !rings_are_equal(&keys->ring, objects_keys(objects))) {
		keys->older = objects->keys;
		objects->keys = keys;
	} else {
		key_ring_fini(&keys->ring);
		mem_free(keys);
	}
	mutex_lock(&objects->lock);
	(void)snprintf(objects->health.keys_why, S3_WHY_SIZE, "%s",
		       buf_cstr(why));
	mutex_unlock(&objects->lock);
	return ok;
}

static void on_reloaded(void *arg, const struct node_event *event)
{
	struct buf why = { 0 };

	if (!read_keys(arg, &why))
		buf_printf(event->reload.problems, "objects.key_file: %s\n",
			   buf_cstr(&why));
	buf_fini(&why);
}

/* ---- life ---- */

struct objects *objects_new(struct node *node)
{
	const struct settings_bucket *bucket = &node->settings->objects.bucket;
	struct s3_config config = {
		.name = "object jobs",
		.url = bucket->url,
		.credentials_file = bucket->credentials_file,
		.ca_file = bucket->ca_file,
		.parallel = OBJECTS_JOBS_MAX,
		.stall_ms = (uint32_t)TUNED(object_job_stall_ms, 0),
	};
	struct objects *objects;
	struct buf why = { 0 };

	if (!bucket->url)
		return NULL;
	objects = mem_zalloc(1, sizeof(*objects));
	objects->node = node;
	/* tidy: allow mutex_init: held for a few copies */
	mutex_init(&objects->lock);
	objects->jobs = s3_open(&config);
	config.name = "object reads";
	config.parallel = OBJECTS_READS_MAX;
	config.tries = READ_TRIES;
	config.stall_ms = (uint32_t)TUNED(object_read_stall_ms, READ_STALL_MS);
	objects->reads = s3_open(&config);
	objects->keys = mem_zalloc(1, sizeof(struct objects_keys));
	if (!read_keys(objects, &why))
		LOG_ERROR("objects.key_file: %s; this node cannot read old "
			  "mail until the file is fixed and reloaded",
			  buf_cstr(&why));
	buf_fini(&why);
	node_subscribe(&node->events, NODE_EVENT_RELOADED, on_reloaded,
		       objects);
	return objects;
}

void objects_stop(struct objects *objects)
{
	if (!objects)
		return;
	s3_stop(objects->reads);
	s3_stop(objects->jobs);
}

void objects_free(struct objects **objectsp)
{
	struct objects *objects = *objectsp;

	*objectsp = NULL;
	if (!objects)
		return;
	s3_close(&objects->reads);
	s3_close(&objects->jobs);
	while (objects->keys) {
		struct objects_keys *keys = objects->keys;

		objects->keys = keys->older;
		key_ring_fini(&keys->ring);
		mem_free(keys);
	}
	mutex_fini(&objects->lock);
	mem_free(objects);
}

/* ---- names ---- */

static const char hex_digits[] = "0123456789abcdef";

struct object_name object_name_of(const struct object_id *id)
{
	struct object_name name = { { 0 } };
	char *at = name.text + OBJECT_FOLDER_LEN;

	(void)snprintf(name.text, sizeof(name.text), "%016llx/",
		       (unsigned long long)id->owner);
	for (size_t i = 0; i < OBJECT_RANDOM_SIZE; i++) {
		*at++ = hex_digits[id->random[i] >> 4];
		*at++ = hex_digits[id->random[i] & 15];
	}
	return name;
}

/* Anything else than a digit gives a name that differs when written again. */
static uint8_t digit_value(uint8_t digit)
{
	return (digit > '9' ? digit - 'a' + 10 : digit - '0') & 15;
}

bool object_name_parse(struct slice name, struct object_id *id_r)
{
	struct object_name again;

	if (name.len != sizeof(again.text) - 1)
		return false;
	id_r->owner = 0;
	for (size_t i = 0; i < OBJECT_FOLDER_LEN - 1; i++)
		id_r->owner = id_r->owner << 4 | digit_value(name.data[i]);
	for (size_t i = 0; i < OBJECT_RANDOM_SIZE; i++) {
		const uint8_t *at = name.data + OBJECT_FOLDER_LEN + 2 * i;

		id_r->random[i] =
			(uint8_t)(digit_value(at[0]) << 4 | digit_value(at[1]));
	}
	again = object_name_of(id_r);
	return slice_eq(name, slice_str(again.text));
}

/* ---- health ---- */

void objects_get_health(struct objects *objects,
			struct objects_health *health_r)
{
	mutex_lock(&objects->lock);
	*health_r = objects->health;
	mutex_unlock(&objects->lock);
}

void objects_note_read(struct objects *objects, const struct s3_result *result,
		       uint32_t took_ms)
{
	struct objects_health *health = &objects->health;
	uint64_t now_ms = clock_mono_ms(io_loop_clock(objects->node->main));
	bool fails = result->err && result->err != ERR_NOTFOUND &&
		     result->err != ERR_CORRUPT;
	bool was_failing;

	if (result->err == ERR_CLOSED)
		return;
	objects->counters.requests++;
	objects->counters.failures += fails;
	objects->counters.bytes += result->body.len;
	mutex_lock(&objects->lock);
	was_failing = health->failing_since_ms != 0;
	if (fails) {
		memcpy(health->why, result->why, sizeof(health->why));
	} else if (took_ms) {
		health->latency_ms =
			(health->latency_ms * (LATENCY_SHARE - 1) + took_ms) /
			LATENCY_SHARE;
	}
	if (fails != was_failing)
		health->failing_since_ms = fails ? now_ms : 0;
	mutex_unlock(&objects->lock);
	if (fails && !was_failing)
		LOG_WARN("cannot read old mail: %s", result->why);
	else if (!fails && was_failing)
		LOG_INFO("the object store answers again");
}

/* Under the lock. The count if it is not listed. */
static size_t find_lost(const struct objects *objects, uint32_t group,
			const struct object_id *id)
{
	size_t at = 0;

	while (at < objects->lost_count &&
	       (objects->lost[at].group != group ||
		!object_id_eq(&objects->lost[at].id, id)))
		at++;
	return at;
}

static void remove_lost(struct objects *objects, size_t at)
{
	memmove(&objects->lost[at], &objects->lost[at + 1],
		(--objects->lost_count - at) * sizeof(objects->lost[0]));
}

void objects_note_lost(struct objects *objects, const struct objects_lost *lost)
{
	struct object_name name = object_name_of(&lost->id);
	size_t at;
	bool is_new;

	mutex_lock(&objects->lock);
	at = find_lost(objects, lost->group, &lost->id);
	is_new = at == objects->lost_count;
	if (!is_new || at == OBJECTS_LOST_MAX)
		remove_lost(objects, is_new ? 0 : at);
	objects->lost[objects->lost_count++] = *lost;
	mutex_unlock(&objects->lock);
	if (is_new)
		LOG_ERROR("group %u: object %s is %s; `murderctl objects "
			  "verify` lists the messages",
			  lost->group, name.text,
			  lost->err == ERR_CORRUPT ? "altered" : "missing");
}

void objects_clear_lost(struct objects *objects, uint32_t group,
			const struct object_id *id)
{
	size_t at;

	mutex_lock(&objects->lock);
	at = find_lost(objects, group, id);
	if (at < objects->lost_count)
		remove_lost(objects, at);
	mutex_unlock(&objects->lock);
}

size_t objects_list_lost(struct objects *objects,
			 struct objects_lost list[OBJECTS_LOST_MAX])
{
	size_t count;

	mutex_lock(&objects->lock);
	count = objects->lost_count;
	memcpy(list, objects->lost, count * sizeof(*list));
	mutex_unlock(&objects->lock);
	return count;
}
