/*
 * The test "duplicate" (RFC 7352). The host keeps the records.
 */
#include "sieve/run.h"

#define DIGEST_WORK 1000

/* Records store these digests, so this encoding must not change. */
void sieve_digest(const struct slice *parts, size_t count, struct sha256 *key_r)
{
	struct buf text = { 0 };

	for (size_t i = 0; i < count; i++) {
		buf_add_u64(&text, parts[i].len);
		buf_add_octet(&text, ':');
		buf_add_slice(&text, parts[i]);
	}
	sha256(buf_slice(&text), key_r);
	buf_fini(&text);
}

/* The message's unique id; its data is NULL if there is none. */
static struct slice unique_id(struct sieve_run *run,
			      const struct sieve_node *node)
{
	if (sieve_has(node, SIEVE_TAG_UNIQUEID))
		return sieve_expand_option(run, node, SIEVE_TAG_UNIQUEID);

	struct slice name = sieve_expand_option(run, node, SIEVE_TAG_HEADER);
	struct sieve_field *field = sieve_field_next(
		run, name.data != NULL ? name : SLICE_LIT("Message-ID"), NULL);

	/* Messages with an empty field are not duplicates of each other. */
	if (field == NULL || sieve_field_text(run, field).len == 0)
		return SLICE_NONE;
	return sieve_field_text(run, field);
}

/* Asks the host only once for each key. NULL: the run has halted. */
static struct sieve_tracked *track(struct sieve_run *run,
				   const struct sha256 *key)
{
	struct sieve_stage *stage = &run->stage;
	struct sieve_tracked *id = stage->tracked;

	while (id != NULL && !sha256_eq(&id->key, key))
		id = id->next;
	if (id != NULL)
		return id;
	if (++stage->tracked_count +
		    run->duplicates.len / sizeof(struct sieve_duplicate) >
	    SIEVE_DUPLICATES_MAX) {
		sieve_fail(run, "duplicate: more than %d ids are tested",
			   SIEVE_DUPLICATES_MAX);
		return NULL;
	}
	id = ARENA_NEW(&run->arena, struct sieve_tracked);
	id->key = *key;
	id->next = stage->tracked;
	stage->tracked = id;
	if (run->host->duplicate != NULL &&
	    !sieve_host_ok(run,
			   run->host->duplicate(run->env->arg, key, &id->seen)))
		return NULL;
	return id;
}

bool sieve_test_duplicate(struct sieve_run *run, const struct sieve_node *node)
{
	const struct sieve_option *option =
		sieve_option(node, SIEVE_TAG_SECONDS);
	uint32_t seconds = SIEVE_DUPLICATE_SECONDS_MAX;
	struct slice handle = sieve_expand_option(run, node, SIEVE_TAG_HANDLE);
	struct slice id = unique_id(run, node);
	const struct slice parts[] = { SLICE_LIT("duplicate"), handle, id };
	struct sha256 key;

	if (option != NULL && option->number < seconds)
		seconds = (uint32_t)option->number;
	if (id.data == NULL || seconds == 0 ||
	    !sieve_spend(run, DIGEST_WORK + 4 * (handle.len + id.len)))
		return false;
	sieve_digest(parts, ARRAY_LEN(parts), &key);

	struct sieve_tracked *tracked = track(run, &key);

	if (tracked == NULL)
		return false;
	if ((!tracked->seen || sieve_has(node, SIEVE_TAG_LAST)) &&
	    seconds > tracked->seconds)
		tracked->seconds = seconds;
	return tracked->seen;
}

void sieve_commit_duplicates(struct sieve_run *run)
{
	for (const struct sieve_tracked *id = run->stage.tracked; id != NULL;
	     id = id->next) {
		struct sieve_duplicate record = { id->key, id->seconds };

		if (id->seconds > 0)
			buf_add(&run->duplicates, &record, sizeof(record));
	}
}
