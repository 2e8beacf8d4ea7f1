/*
 * Counts of failed logins as leaky buckets in set-associative tables.
 *
 * A count is kept as the time at which it will have drained: a failure adds
 * its cost to that time, and nothing needs a timer.
 */
#include "auth/throttle.h"

#include <stdbool.h>
#include <string.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/digest.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/text/ascii.h"

#define TABLE_WAYS 8
#define TABLE_SETS 8192 /* allocated when first used; 1.5 MiB a full table */

/* A count stays above its limit for at most this long after a failure. */
#define ATTACK_MEMORY_MS (10 * 60 * 1000)

#define MAC_KEY_SIZE 16
#define MAC_KEYS 128 /* two of each node that has seen a wrong password */

/*
 * A note is its kind, the address and the user's digest. On the wire; unknown
 * kinds are skipped.
 */
enum note_kind {
	NOTE_FAILED = 1,
	NOTE_FAILED_AT_KNOWN = 2,
	NOTE_KNOWN = 3,
	NOTE_REPEATED = 4,
	NOTE_REPEATED_AT_KNOWN = 5,
	NOTE_WRONG = 6, /* in place of the address: a MAC, and then its key */
};

struct entry {
	uint64_t key;
	uint64_t end_ms;  /* when the count is zero, or the address unknown */
	uint64_t turn_ms; /* the last reserved turn; known: the next note */
};

struct table {
	struct entry *sets[TABLE_SETS];
};

/* Each node has its own, so nodes need not agree on one. */
struct mac_key {
	uint8_t bytes[MAC_KEY_SIZE];
	uint64_t end_ms; /* of the last MAC under it */
};

struct throttle {
	struct throttle_config config;
	struct sha256 secret;
	struct table failures;
	struct table known; /* apart, so that failures cannot push these out */
	struct table addresses; /* those of `known`, for any user */
	struct table repeats;   /* as `failures` */
	struct table wrong;     /* MACs of passwords, and their users */
	uint8_t own_key[MAC_KEY_SIZE];
	struct mac_key mac_keys[MAC_KEYS];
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
		mem_free(throttle->repeats.sets[i]);
		mem_free(throttle->wrong.sets[i]);
	}
	secret_fini(&throttle->notes);
	secret_wipe(throttle, sizeof(*throttle));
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

static uint64_t name_of(struct slice user)
{
	struct buf name = { 0 };

	ascii_add_lower(user, &name);
	return digest_of(&name);
}

static struct keys keys_of(const struct throttle *throttle,
			   const struct throttle_attempt *attempt)
{
	return make_keys(throttle, attempt->address, name_of(attempt->user));
}

static struct keys repeat_keys_of(const struct throttle *throttle,
				  const struct throttle_attempt *attempt)
{
	return make_keys(throttle, attempt->address,
			 name_of(attempt->password->user));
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

/* ---- wrong passwords ---- */

void throttle_rekey(struct throttle *throttle, uint64_t now_ms,
		    struct random *random)
{
	random->fill(random, throttle->own_key, MAC_KEY_SIZE);
	for (size_t i = 0; i < MAC_KEYS; i++)
		if (throttle->mac_keys[i].end_ms <= now_ms)
			secret_wipe(&throttle->mac_keys[i],
				    sizeof(throttle->mac_keys[i]));
}

static uint64_t mac_of(const uint8_t *key,
		       const struct throttle_password *password)
{
	struct buf text = { 0 };
	struct sha256 mac;
	struct unpack in;

	pack_bytes(&text, password->user);
	pack_u32(&text, password->version);
	pack_bytes(&text, password->text);
	hmac_sha256(slice_of(key, MAC_KEY_SIZE), buf_slice(&text), &mac);
	secret_fini(&text);
	in = unpack_of(sha256_slice(&mac));
	return unpack_u64(&in);
}

/* Until when the password is known to be wrong; 0: it is not. */
static uint64_t wrong_until(struct throttle *throttle, uint64_t now_ms,
			    const struct throttle_password *password)
{
	const struct entry *entry;
	uint64_t end_ms = 0;

	if (!password)
		return 0;
	/* Most users have none, and their logins need no MAC. */
	entry = table_find(&throttle->wrong, key_of(throttle, 'u', SLICE_NONE,
						    name_of(password->user)));
	if (!entry || entry->end_ms <= now_ms)
		return 0;
	for (size_t i = 0; i < MAC_KEYS; i++) {
		const struct mac_key *key = &throttle->mac_keys[i];

		if (key->end_ms <= now_ms)
			continue;
		entry = table_find(&throttle->wrong,
				   mac_of(key->bytes, password));
		if (entry && entry->end_ms > now_ms && entry->end_ms > end_ms)
			end_ms = entry->end_ms;
	}
	return end_ms;
}

bool throttle_is_repeat(struct throttle *throttle, uint64_t now_ms,
			const struct throttle_attempt *attempt)
{
	return wrong_until(throttle, now_ms, attempt->password) != 0;
}

/* `keys` are those of a NOTE_WRONG. A new key replaces the first to end. */
static void keep_wrong(struct throttle *throttle, uint64_t now_ms,
		       const struct keys *keys)
{
	struct unpack in = unpack_of(keys->from);
	uint64_t mac = unpack_u64(&in);
	struct mac_key *key = throttle->mac_keys;

	if (!unpack_ok(&in) || in.rest.len != MAC_KEY_SIZE)
		return;
	for (size_t i = 0; i < MAC_KEYS; i++) {
		struct mac_key *other = &throttle->mac_keys[i];

		if (slice_eq(slice_of(other->bytes, MAC_KEY_SIZE), in.rest)) {
			key = other;
			break;
		}
		if (other->end_ms < key->end_ms)
			key = other;
	}
	memcpy(key->bytes, in.rest.data, MAC_KEY_SIZE);
	key->end_ms = now_ms + THROTTLE_WRONG_MS;
	table_get(&throttle->wrong, keys->user)->end_ms = key->end_ms;
	table_get(&throttle->wrong, mac)->end_ms = key->end_ms;
}

static void add_wrong(struct throttle *throttle, uint64_t now_ms,
		      const struct throttle_password *password)
{
	struct buf record = { 0 };
	struct keys keys;

	pack_u64(&record, mac_of(throttle->own_key, password));
	buf_add_slice(&record, slice_of(throttle->own_key, MAC_KEY_SIZE));
	keys = make_keys(throttle, buf_slice(&record), name_of(password->user));
	keep_wrong(throttle, now_ms, &keys);
	note(throttle, NOTE_WRONG, &keys);
	secret_fini(&record);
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

/* The next turn by the counts in `table`, or THROTTLE_REFUSED. */
static uint64_t find_turn(const struct throttle *throttle, struct table *table,
			  uint64_t now_ms, const struct keys *keys, bool known,
			  bool reserves)
{
	const struct throttle_config *config = &throttle->config;
	struct entry *pair = table_find(table, keys->pair);
	struct entry *address = known ? NULL : table_find(table, keys->address);
	uint64_t pair_ms =
		next_turn(pair, now_ms, config->per_user, THROTTLE_USER_MS);
	uint64_t address_ms = next_turn(address, now_ms, config->per_address,
					THROTTLE_ADDRESS_MS);
	uint64_t turn_ms = pair_ms > address_ms ? pair_ms : address_ms;

	if (turn_ms - now_ms > THROTTLE_WAIT_MAX_MS)
		return THROTTLE_REFUSED;
	/* Only a count that is over its limit has a queue. */
	if (reserves && pair && pair_ms > now_ms)
		pair->turn_ms = turn_ms;
	if (reserves && address && address_ms > now_ms)
		address->turn_ms = turn_ms;
	return turn_ms;
}

uint64_t throttle_wait_ms(struct throttle *throttle, uint64_t now_ms,
			  const struct throttle_attempt *attempt)
{
	struct keys keys;
	uint64_t turn_ms;
	bool is_repeat;
	bool known;

	if (attempt->address.len == 0)
		return 0;
	keys = keys_of(throttle, attempt);
	known = is_known(throttle, now_ms, &keys);
	is_repeat = throttle_is_repeat(throttle, now_ms, attempt);
	turn_ms = find_turn(throttle, &throttle->failures, now_ms, &keys, known,
			    !is_repeat);
	if (turn_ms != THROTTLE_REFUSED && is_repeat &&
	    attempt->password->is_costly) {
		uint64_t repeat_ms;

		keys = repeat_keys_of(throttle, attempt);
		repeat_ms = find_turn(throttle, &throttle->repeats, now_ms,
				      &keys, known, true);
		turn_ms = repeat_ms > turn_ms ? repeat_ms : turn_ms;
	}
	return turn_ms == THROTTLE_REFUSED ? turn_ms : turn_ms - now_ms;
}

/* ---- counting ---- */

/*
 * True: the count is above `limit_ms`. Other nodes may have wider limits, so
 * turns alone do not bound it.
 */
static bool count(struct table *table, uint64_t now_ms, uint64_t key,
		  uint64_t cost_ms, uint64_t limit_ms)
{
	struct entry *entry = table_get(table, key);

	if (entry->end_ms < now_ms)
		entry->end_ms = now_ms;
	entry->end_ms += cost_ms;
	if (entry->end_ms > now_ms + limit_ms + ATTACK_MEMORY_MS)
		entry->end_ms = now_ms + limit_ms + ATTACK_MEMORY_MS;
	return entry->end_ms > now_ms + limit_ms;
}

/* True: the user is attacked. */
static bool count_failure(struct throttle *throttle, uint64_t now_ms,
			  const struct keys *keys, bool known, bool is_repeat)
{
	struct table *table =
		is_repeat ? &throttle->repeats : &throttle->failures;
	uint64_t per_user = throttle->config.per_user;
	uint64_t per_address = throttle->config.per_address;
	bool attacked =
		per_user &&
		count(table, now_ms, keys->user, THROTTLE_ATTACK_MS,
		      per_user * THROTTLE_ATTACK_FACTOR * THROTTLE_ATTACK_MS);

	if (keys->from.len == 0)
		return attacked;
	if (per_user)
		(void)count(table, now_ms, keys->pair,
			    attacked && !known && !is_repeat
				    ? THROTTLE_ATTACK_MS
				    : THROTTLE_USER_MS,
			    per_user * THROTTLE_USER_MS);
	/* A user who mistypes must not slow down the whole office. */
	if (per_address && !known)
		(void)count(table, now_ms, keys->address, THROTTLE_ADDRESS_MS,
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

uint64_t throttle_failed(struct throttle *throttle, uint64_t now_ms,
			 const struct throttle_attempt *attempt)
{
	struct keys keys = keys_of(throttle, attempt);
	bool known = is_known(throttle, now_ms, &keys);
	uint64_t end_ms = wrong_until(throttle, now_ms, attempt->password);
	bool attacked = false;

	if (end_ms == 0) {
		attacked = count_failure(throttle, now_ms, &keys, known, false);
		note(throttle, known ? NOTE_FAILED_AT_KNOWN : NOTE_FAILED,
		     &keys);
	} else if (attempt->password->is_costly) {
		keys = repeat_keys_of(throttle, attempt);
		attacked = count_failure(throttle, now_ms, &keys, known, true);
		note(throttle, known ? NOTE_REPEATED_AT_KNOWN : NOTE_REPEATED,
		     &keys);
	}
	if (attempt->password &&
	    end_ms < now_ms + THROTTLE_WRONG_MS - THROTTLE_RENOTE_MS)
		add_wrong(throttle, now_ms, attempt->password);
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
		bool is_repeat =
			kind == NOTE_REPEATED || kind == NOTE_REPEATED_AT_KNOWN;
		bool known = kind == NOTE_FAILED_AT_KNOWN ||
			     kind == NOTE_REPEATED_AT_KNOWN;

		if (!unpack_ok(&in))
			return;
		if (kind == NOTE_KNOWN)
			(void)make_known(throttle, now_ms, &keys);
		else if (kind == NOTE_WRONG)
			keep_wrong(throttle, now_ms, &keys);
		else if (kind == NOTE_FAILED || known || is_repeat)
			(void)count_failure(
				throttle, now_ms, &keys,
				known || is_known(throttle, now_ms, &keys),
				is_repeat);
	}
}
