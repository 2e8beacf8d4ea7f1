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

/* A user counts as attacked for at most this long after the last failure. */
#define ATTACK_MEMORY_MS (10 * 60 * 1000)

struct entry {
	uint64_t key;
	uint64_t end_ms;  /* when the count is zero, or the address unknown */
	uint64_t turn_ms; /* the last turn that was reserved */
};

struct table {
	struct entry *sets[TABLE_SETS];
};

struct throttle {
	struct throttle_config config;
	struct sha256 secret;
	struct table failures;
	struct table known; /* apart, so that failures cannot push these out */
};

/* The keys of an attempt's three counts. */
struct keys {
	uint64_t pair;
	uint64_t address;
	uint64_t user;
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
	}
	mem_free(throttle);
}

/* ---- tables ---- */

static uint64_t key_of(const struct throttle *throttle, char kind,
		       struct slice address, struct slice user)
{
	struct buf text = { 0 };
	struct sha256 hash;
	struct unpack in;

	buf_add_slice(&text, sha256_slice(&throttle->secret));
	buf_add_octet(&text, (uint8_t)kind);
	pack_bytes(&text, address);
	for (size_t i = 0; i < user.len; i++) {
		uint8_t c = user.data[i];

		buf_add_octet(&text, c >= 'A' && c <= 'Z' ? c | 0x20 : c);
	}
	sha256(buf_slice(&text), &hash);
	buf_fini(&text);
	in = unpack_of(sha256_slice(&hash));
	return unpack_u64(&in);
}

static struct keys keys_of(const struct throttle *throttle,
			   const struct throttle_attempt *attempt)
{
	return (struct keys){
		.pair = key_of(throttle, 'p', attempt->address, attempt->user),
		.address = key_of(throttle, 'a', attempt->address, SLICE_NONE),
		.user = key_of(throttle, 'u', SLICE_NONE, attempt->user),
	};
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

static struct entry *count(struct throttle *throttle, uint64_t now_ms,
			   uint64_t key, uint64_t cost_ms)
{
	struct entry *entry = table_get(&throttle->failures, key);

	if (entry->end_ms < now_ms)
		entry->end_ms = now_ms;
	entry->end_ms += cost_ms;
	return entry;
}

/* Counts a failure of the user at any address; true: above the limit. */
static bool count_user(struct throttle *throttle, uint64_t now_ms, uint64_t key)
{
	uint64_t limit_ms = now_ms + (uint64_t)throttle->config.per_user *
					     THROTTLE_ATTACK_FACTOR *
					     THROTTLE_ATTACK_MS;
	struct entry *entry = count(throttle, now_ms, key, THROTTLE_ATTACK_MS);

	if (entry->end_ms > limit_ms + ATTACK_MEMORY_MS)
		entry->end_ms = limit_ms + ATTACK_MEMORY_MS;
	return entry->end_ms > limit_ms;
}

uint64_t throttle_failed(struct throttle *throttle, uint64_t now_ms,
			 const struct throttle_attempt *attempt)
{
	const struct throttle_config *config = &throttle->config;
	struct keys keys = keys_of(throttle, attempt);
	bool known = is_known(throttle, now_ms, &keys);
	bool attacked =
		config->per_user && count_user(throttle, now_ms, keys.user);

	if (attempt->address.len == 0)
		return attacked ? THROTTLE_USER_MS : 0;
	if (config->per_user)
		(void)count(throttle, now_ms, keys.pair,
			    attacked && !known ? THROTTLE_ATTACK_MS
					       : THROTTLE_USER_MS);
	/* A device with an old password must not slow down its whole office. */
	if (config->per_address && !known)
		(void)count(throttle, now_ms, keys.address,
			    THROTTLE_ADDRESS_MS);
	return 0;
}

void throttle_succeeded(struct throttle *throttle, uint64_t now_ms,
			const struct throttle_attempt *attempt)
{
	uint64_t key = key_of(throttle, 'p', attempt->address, attempt->user);

	if (attempt->address.len)
		table_get(&throttle->known, key)->end_ms =
			now_ms + THROTTLE_KNOWN_MS;
}
