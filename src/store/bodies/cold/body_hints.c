/*
 * A table without chains, by the prefix of the hash.
 */
#include "store/bodies/cold/body_hints.h"

#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "store/bodies/body_filter.h"

#define SLOTS 4096

struct hint {
	uint64_t prefix;
	uint64_t epoch;
	struct body_place place; /* BODY_CODEC_NONE: the slot is free */
};

struct body_hints {
	pthread_mutex_t lock;
	struct hint slots[SLOTS];
};

struct body_hints *body_hints_new(void)
{
	struct body_hints *hints = mem_zalloc(1, sizeof(*hints));

	/* tidy: allow mutex_init: bodies are read on all threads */
	mutex_init(&hints->lock);
	return hints;
}

void body_hints_free(struct body_hints **hintsp)
{
	if (*hintsp)
		mutex_fini(&(*hintsp)->lock);
	mem_free(*hintsp);
	*hintsp = NULL;
}

static void slot_set(struct body_hints *hints, struct hint hint)
{
	mutex_lock(&hints->lock);
	hints->slots[hint.prefix % SLOTS] = hint;
	mutex_unlock(&hints->lock);
}

void body_hints_put(struct body_hints *hints, uint64_t epoch,
		    const struct body_record *record)
{
	slot_set(hints, (struct hint){ body_prefix(&record->hash), epoch,
				       body_place_of(record) });
}

void body_hints_drop(struct body_hints *hints, const struct sha256 *hash)
{
	slot_set(hints, (struct hint){ .prefix = body_prefix(hash) });
}

bool body_hints_get(struct body_hints *hints, uint64_t epoch,
		    const struct sha256 *hash, struct body_place *place_r)
{
	uint64_t prefix = body_prefix(hash);
	struct hint hint;

	mutex_lock(&hints->lock);
	hint = hints->slots[prefix % SLOTS];
	mutex_unlock(&hints->lock);
	*place_r = hint.place;
	return hint.prefix == prefix && hint.epoch == epoch &&
	       hint.place.codec == BODY_CODEC_PACKED;
}
