/*
 * Counts of failed logins as leaky buckets in set-associative tables.
 *
 * A count is kept as the time at which it will have drained: a failure adds
 * its cost to that time, and nothing needs a timer.
 */
#include "auth/throttle.h"

#include <stdbool.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/digest.h"
#include "base/mem.h"
#include "base/pack.h"

#define TABLE_WAYS 8
#define TABLE_SETS 8192 /* allocated when first used; 1.5 MiB a full table */

/* A count stays above its limit for at most this long after a failure. */
#define ATTACK_MEMORY_MS (10 * 60 * 1000)

/* A note is its kind, the address and the user's digest. On the wire. */
enum note_kind {
	NOTE_FAILED = 1,
	NOTE_FAILED_AT_KNOWN = 2,
	NOTE_KNOWN = 3,
};

struct entry {
	uint64_t key;
	uint64_t end_ms;  /* when the count is zero, or the address unknown */
	uint64_t turn_ms; /* the last reserved turn; known: the next note */
};

struct table {
	struct entry *sets[TABLE_SETS];
};

struct throttle {
	struct throttle_config config;
	struct sha256 secret;
	struct table failures;
	struct table known; /* apart, so that failures cannot push these out */
	struct table addresses; /* those of `known`, for any user */
	struct buf notes;
};

/* The keys of an attempt's three counts. */
struct keys {
	uint64_t pair;
	uint64_t address;
	uint64_t user;

	/* what they are made of; the same on every node */
	struct slice from;
	uint64_t name;
};

struct throttle *throttle_new(const struct throttle_config *config,
			      struct slice secret)
{
	struct throttle *throttle = mem_zalloc(1, sizeof(*throttle));

	throttle->config = *config;
	sha256(secret, &throttle->secret);
	return throttle;
}

void throttle_configure(struct throttle *throttle,
			const struct throttle_config *config)
{
	throttle->config = *config;
}

void throttle_free(struct throttle **throttlep)
{
	struct throttle *throttle = *throttlep;

	*throttlep = NULL;
	for (size_t i = 0; i < TABLE_SETS; i++) {
		mem_free(throttle->failures.sets[i]);
		mem_free(throttle->known.sets[i]);
		mem_free(throttle->addresses.sets[i]);
	}
	buf_fini(&throttle->notes);
	mem_free(throttle);
}

/* ---- tables ---- */

/* Frees `text`. */
static uint64_t digest_of(struct buf *text)
{
	struct sha256 hash;
	struct unpack in;

	sha256(buf_slice(text), &hash);
	buf_fini(text);
	in = unpack_of(sha256_slice(&hash));
	return unpack_u64(&in);
}

static uint64_t key_of(const struct throttle *throttle, char kind,
		       struct slice address, uint64_t name)
{
	struct buf text = { 0 };

	buf_add_slice(&text, sha256_slice(&throttle->secret));
	buf_add_octet(&text, (uint8_t)kind);
	pack_bytes(&text, address);
	pack_u64(&text, name);
	return digest_of(&text);
}

static struct keys make_keys(const struct throttle *throttle, struct slice from,
			     uint64_t name)
{
	return (struct keys){
		.pair = key_of(throttle, 'p', from, name),
		.address = key_of(throttle, 'a', from, 0),
		.user = key_of(throttle, 'u', SLICE_NONE, name),
		.from = from,
		.name = name,
	};
}

static struct keys keys_of(const struct throttle *throttle,
			   const struct throttle_attempt *attempt)
{
	struct buf name = { 0 };

	for (size_t i = 0; i < attempt->user.len; i++) {
		uint8_t c = attempt->user.data[i];

		buf_add_octet(&name, c >= 'A' && c <= 'Z' ? c | 0x20 : c);
	}
	return make_keys(throttle, attempt->address, digest_of(&name));
}

static struct entry *table_find(struct table *table, uint64_t key)
{
	struct entry *set = table->sets[key % TABLE_SETS];

	for (size_t i = 0; set && i < TABLE_WAYS; i++)
		if (set[i].key == key)
			return &set[i];
	return NULL;
}

/* A new entry replaces the one of its set that ends first. */
static struct entry *table_get(struct table *table, uint64_t key)
{
	struct entry **setp = &table->sets[key % TABLE_SETS];
	struct entry *entry = table_find(table, key);

	if (entry)
		return entry;
	if (!*setp)
		*setp = mem_zalloc(TABLE_WAYS, sizeof(**setp));
	entry = *setp;
	for (size_t i = 1; i < TABLE_WAYS; i++)
		if ((*setp)[i].end_ms < entry->end_ms)
			entry = &(*setp)[i];
	*entry = (struct entry){ .key = key };
	return entry;
}

static bool is_known(struct throttle *throttle, uint64_t now_ms,
		     const struct keys *keys)
{
	const struct entry *entry = table_find(&throttle->known, keys->pair);

	return entry && entry->end_ms > now_ms;
}

/* ---- waiting ---- */

/* When the count lets the next attempt through; now_ms: at once. */
static uint64_t next_turn(const struct entry *entry, uint64_t now_ms,
			  unsigned limit, uint64_t cost_ms)
{
	uint64_t turn_ms = now_ms;
	uint64_t allowed_ms;

	if (!entry || limit == 0)
		return now_ms;
	allowed_ms = (limit - 1) * cost_ms;
	if (entry->end_ms > now_ms + allowed_ms)
		turn_ms = entry->end_ms - allowed_ms;
	/* First come, first served. */
	if (entry->turn_ms > now_ms && turn_ms < entry->turn_ms + cost_ms)
		turn_ms = entry->turn_ms + cost_ms;
	return turn_ms;
}

uint64_t throttle_wait_ms(struct throttle *throttle, uint64_t now_ms,
			  const struct throttle_attempt *attempt)
{
	const struct throttle_config *config = &throttle->config;
	struct entry *address = NULL;
	struct entry *pair;
	struct keys keys;
	uint64_t pair_ms;
	uint64_t address_ms;
	uint64_t turn_ms;

	if (attempt->address.len == 0)
		return 0;
	keys = keys_of(throttle, attempt);
	pair = table_find(&throttle->failures, keys.pair);
	if (!is_known(throttle, now_ms, &keys))
		address = table_find(&throttle->failures, keys.address);
	pair_ms = next_turn(pair, now_ms, config->per_user, THROTTLE_USER_MS);
	address_ms = next_turn(address, now_ms, config->per_address,
			       THROTTLE_ADDRESS_MS);
	turn_ms = pair_ms > address_ms ? pair_ms : address_ms;
	if (turn_ms - now_ms > THROTTLE_WAIT_MAX_MS)
		return THROTTLE_REFUSED;
	/* Only a count that is over its limit has a queue. */
	if (pair && pair_ms > now_ms)
		pair->turn_ms = turn_ms;
	if (address && address_ms > now_ms)
		address->turn_ms = turn_ms;
	return turn_ms - now_ms;
}

/* ---- counting ---- */

/*
 * True: the count is above `limit_ms`. Other nodes may have wider limits, so
 * turns alone do not bound it.
 */
static bool count(struct throttle *throttle, uint64_t now_ms, uint64_t key,
		  uint64_t cost_ms, uint64_t limit_ms)
{
	struct entry *entry = table_get(&throttle->failures, key);

	if (entry->end_ms < now_ms)
		entry->end_ms = now_ms;
	entry->end_ms += cost_ms;
	if (entry->end_ms > now_ms + limit_ms + ATTACK_MEMORY_MS)
		entry->end_ms = now_ms + limit_ms + ATTACK_MEMORY_MS;
	return entry->end_ms > now_ms + limit_ms;
}

/* True: the user is attacked. */
static bool count_failure(struct throttle *throttle, uint64_t now_ms,
			  const struct keys *keys, bool known)
{
	uint64_t per_user = throttle->config.per_user;
	uint64_t per_address = throttle->config.per_address;
	bool attacked =
		per_user &&
		count(throttle, now_ms, keys->user, THROTTLE_ATTACK_MS,
		      per_user * THROTTLE_ATTACK_FACTOR * THROTTLE_ATTACK_MS);

	if (keys->from.len == 0)
		return attacked;
	if (per_user)
		(void)count(throttle, now_ms, keys->pair,
			    attacked && !known ? THROTTLE_ATTACK_MS
					       : THROTTLE_USER_MS,
			    per_user * THROTTLE_USER_MS);
	/* A device with an old password must not slow down its whole office. */
	if (per_address && !known)
		(void)count(throttle, now_ms, keys->address,
			    THROTTLE_ADDRESS_MS,
			    per_address * THROTTLE_ADDRESS_MS);
	return attacked;
}

static struct entry *make_known(struct throttle *throttle, uint64_t now_ms,
				const struct keys *keys)
{
	struct entry *entry = table_get(&throttle->known, keys->pair);

	entry->end_ms = now_ms + THROTTLE_KNOWN_MS;
	table_get(&throttle->addresses, keys->address)->end_ms = entry->end_ms;
	return entry;
}

static void note(struct throttle *throttle, enum note_kind kind,
		 const struct keys *keys)
{
	struct buf *notes = &throttle->notes;
	size_t before = notes->len;

	pack_u8(notes, (uint8_t)kind);
	pack_bytes(notes, keys->from);
	pack_u64(notes, keys->name);
	if (notes->len > THROTTLE_NOTES_MAX)
		notes->len = before;
}

uint64_t throttle_failed(struct throttle *throttle, uint64_t now_ms,
			 const struct throttle_attempt *attempt)
{
	struct keys keys = keys_of(throttle, attempt);
	bool known = is_known(throttle, now_ms, &keys);
	bool attacked = count_failure(throttle, now_ms, &keys, known);

	note(throttle, known ? NOTE_FAILED_AT_KNOWN : NOTE_FAILED, &keys);
	return attacked && attempt->address.len == 0 ? THROTTLE_USER_MS : 0;
}

void throttle_succeeded(struct throttle *throttle, uint64_t now_ms,
			const struct throttle_attempt *attempt)
{
	struct entry *entry;
	struct keys keys;

	if (attempt->address.len == 0)
		return;
	keys = keys_of(throttle, attempt);
	entry = make_known(throttle, now_ms, &keys);
	if (entry->turn_ms > now_ms)
		return;
	entry->turn_ms = now_ms + THROTTLE_RENOTE_MS;
	note(throttle, NOTE_KNOWN, &keys);
}

bool throttle_knows_address(struct throttle *throttle, uint64_t now_ms,
			    struct slice address)
{
	const struct entry *entry = table_find(
		&throttle->addresses, key_of(throttle, 'a', address, 0));

	return entry && entry->end_ms > now_ms;
}

/* ---- other nodes ---- */

bool throttle_has_notes(const struct throttle *throttle)
{
	return throttle->notes.len > 0;
}

struct buf throttle_take_notes(struct throttle *throttle)
{
	struct buf notes = throttle->notes;

	throttle->notes = (struct buf){ 0 };
	return notes;
}

void throttle_merge(struct throttle *throttle, uint64_t now_ms,
		    struct slice notes)
{
	struct unpack in = unpack_of(notes);

	while (in.rest.len > 0) {
		unsigned kind = unpack_u8(&in);
		struct slice from = unpack_bytes(&in, THROTTLE_NOTES_MAX);
		struct keys keys = make_keys(throttle, from, unpack_u64(&in));

		if (!unpack_ok(&in))
			return;
		if (kind == NOTE_KNOWN)
			(void)make_known(throttle, now_ms, &keys);
		else if (kind == NOTE_FAILED || kind == NOTE_FAILED_AT_KNOWN)
			(void)count_failure(
				throttle, now_ms, &keys,
				kind == NOTE_FAILED_AT_KNOWN ||
					is_known(throttle, now_ms, &keys));
	}
}
