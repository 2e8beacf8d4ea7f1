/*
 * The counts are in the table HISTORY, under ids that no user has:
 *
 *   COUNTS   hour, name -> recipients of each class
 *   REACHED  hour, name -> the same, when one of them reached the limit
 *   ENDED    hour, hash of a name that a user has lost -> no recipients
 *
 * The SMTP clients are in the user's own row of that table.
 */
#include "cluster/directory/accounts/sending.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/compare.h"
#include "base/digest.h"
#include "base/fault.h"
#include "base/feature/feature.h"
#include "cluster/directory/accounts/people_row.h"
#include "cluster/directory/directory_apply.h"

#define TABLE DIRECTORY_TABLE_HISTORY
#define COUNTS UINT64_MAX
#define REACHED (UINT64_MAX - 1)
#define ENDED (UINT64_MAX - 2)

#define FENCE_HOURS (SMTP_FENCE_S / 3600)

#define EXPIRED_MAX 8 /* rows of each kind that one COUNT deletes */

struct counts {
	uint32_t of[SENDING_CLASSES];
};

static void counts_fields(struct codec *codec, struct counts *counts)
{
	for (size_t i = 0; i < SENDING_CLASSES; i++)
		codec_var32(codec, &counts->of[i]);
}

uint64_t sending_hour(uint64_t time_ms)
{
	return time_ms / TUNED(sending_hour_ms, SENDING_HOUR_MS);
}

static struct store_key hour_key(uint64_t kind, uint64_t hour)
{
	struct store_key key = directory_number_key(kind);

	store_key_u64(&key, hour);
	return key;
}

static struct store_key name_key(uint64_t kind, uint64_t hour,
				 struct slice name)
{
	struct store_key key = hour_key(kind, hour);

	store_key_str(&key, name);
	return key;
}

static void walk_from(struct directory_walk *walk, struct store_txn *txn,
		      uint64_t kind, uint64_t hour)
{
	struct store_key prefix = directory_number_key(kind);
	struct store_key from = hour_key(kind, hour);

	directory_walk_begin(walk, txn, TABLE, store_key_slice(&prefix),
			     store_key_slice(&from));
}

static bool next_row(struct directory_walk *walk, uint64_t *hour_r,
		     struct slice *name_r)
{
	struct slice key;
	uint64_t kind;

	if (!directory_walk_step(walk))
		return false;
	key = walk->cursor.key;
	return row_want(walk->txn, store_key_take_u64(&key, &kind) &&
					   store_key_take_u64(&key, hour_r) &&
					   store_key_take_str(&key, name_r));
}

/* The first row from `*hour` on. */
static bool seek_row(struct store_txn *txn, uint64_t kind, uint64_t *hour,
		     struct store_key *key_r)
{
	struct directory_walk walk;
	struct slice name;
	bool found;

	walk_from(&walk, txn, kind, *hour);
	found = next_row(&walk, hour, &name);
	if (found)
		*key_r = name_key(kind, *hour, name);
	directory_walk_end(&walk);
	return found;
}

static struct counts counts_get(struct store_txn *txn, struct slice name,
				uint64_t hour)
{
	struct counts counts = { { 0 } };
	struct store_key key;

	if (!roster_name_ok(name))
		return counts;
	key = name_key(COUNTS, hour, name);
	(void)ROW_GET(txn, TABLE, store_key_slice(&key), counts_fields,
		      &counts);
	return counts;
}

uint32_t sending_get(struct store_txn *txn, struct slice name, uint64_t hour,
		     enum sending_class class)
{
	return counts_get(txn, name, hour).of[class];
}

void sending_walk_reached(struct directory_walk *walk, struct store_txn *txn,
			  uint64_t hour)
{
	struct store_key prefix = hour_key(REACHED, hour);

	directory_walk_begin(walk, txn, TABLE, store_key_slice(&prefix),
			     store_key_slice(&prefix));
}

bool sending_next_reached(struct directory_walk *walk, struct slice *name_r)
{
	uint64_t hour;

	return next_row(walk, &hour, name_r);
}

static void drop_name(struct store_txn *txn, uint64_t kind, struct slice name)
{
	struct store_key key;

	for (uint64_t hour = 0; seek_row(txn, kind, &hour, &key); hour++) {
		key = name_key(kind, hour, name);
		store_del(txn, TABLE, store_key_slice(&key));
	}
}

void sending_drop(struct store_txn *txn, struct slice name)
{
	drop_name(txn, COUNTS, name);
	drop_name(txn, REACHED, name);
}

static void expire(struct store_txn *txn, uint64_t kind, uint64_t now,
		   uint64_t kept)
{
	struct store_key key;
	uint64_t hour = 0;

	for (unsigned i = 0;
	     i < EXPIRED_MAX && seek_row(txn, kind, &hour, &key) &&
	     hour + kept < now;
	     i++)
		store_del(txn, TABLE, store_key_slice(&key));
}

static uint64_t count_rows(struct store_txn *txn, uint64_t kind)
{
	struct directory_walk walk;
	struct counts counts;
	struct slice name;
	uint64_t count = 0;
	uint64_t hour;

	walk_from(&walk, txn, kind, 0);
	while (next_row(&walk, &hour, &name) &&
	       ROW_READ(txn, &walk.cursor.value, counts_fields, &counts))
		count++;
	directory_walk_end(&walk);
	return count;
}

uint64_t sending_count_rows(struct store_txn *txn)
{
	return count_rows(txn, COUNTS) + count_rows(txn, REACHED) +
	       count_rows(txn, ENDED);
}

/* ---- SMTP clients ---- */

static bool has_client(struct slice clients, struct smtp_client client)
{
	const struct slice wanted = slice_of(&client, sizeof(client));

	for (size_t at = 0; at < clients.len; at += wanted.len)
		if (slice_has_prefix(slice_from(clients, at), wanted))
			return true;
	return false;
}

bool sending_is_fenced(struct store_txn *txn, uint64_t user_id,
		       struct smtp_client client, uint64_t now_s)
{
	struct directory_history history;

	directory_history_get(txn, user_id, &history);
	return history.ended_s != 0 && now_s < history.ended_s + SMTP_FENCE_S &&
	       !has_client(history.smtp_clients, client);
}

void sending_end_logins(struct directory_apply *a, uint64_t user_id)
{
	struct directory_history history;

	if (!level_has(a->counters.feature_level, FEATURE_SENDING_LIMIT))
		return;
	directory_history_get(a->txn, user_id, &history);
	history.ended_s = a->command->proposed_at_ms / 1000 + 1;
	history.smtp_clients = SLICE_NONE;
	directory_history_put(a->txn, a->scratch, user_id, &history);
}

/* A hash, as the row outlasts an erasure. */
static struct store_key ended_key(uint64_t hour, struct slice name)
{
	char hash[sizeof("0123456789abcdef")];

	(void)snprintf(hash, sizeof(hash), "%" PRIx64, xxh3(name));
	return name_key(ENDED, hour, slice_str(hash));
}

bool sending_name_has_ended(struct store_txn *txn, struct slice name,
			    uint64_t now_ms)
{
	uint64_t hour = sending_hour(now_ms);
	struct store_value value;
	struct store_key key;

	hour -= min_u64(hour, FENCE_HOURS);
	for (; seek_row(txn, ENDED, &hour, &key); hour++) {
		key = ended_key(hour, name);
		if (store_get(txn, TABLE, store_key_slice(&key), &value))
			return true;
	}
	return false;
}

void sending_end_name(struct directory_apply *a, struct slice name)
{
	uint64_t hour = sending_hour(a->command->proposed_at_ms);
	struct store_key key = ended_key(hour, name);
	struct counts none = { { 0 } };

	if (!level_has(a->counters.feature_level, FEATURE_SENDING_LIMIT))
		return;
	ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key), counts_fields,
		none);
	expire(a->txn, ENDED, hour, FENCE_HOURS);
}

void sending_take_name(struct directory_apply *a, struct slice name,
		       uint64_t user_id)
{
	if (sending_name_has_ended(a->txn, name, a->command->proposed_at_ms))
		sending_end_logins(a, user_id);
}

/* ---- SENDING ---- */

void directory_sending_fields(struct codec *codec,
			      struct directory_sending *command)
{
	static const char *const actions[] = {
		[SENDING_COUNT] = "count", [SENDING_LOGIN] = "login"
	};

	command->action = codec_enum(codec, command->action, SENDING_COUNT,
				     SENDING_LOGIN);
	codec_show_word(codec, "action", actions, command->action);
	codec_bytes(shown_as(codec, "name"), &command->name, ROSTER_NAME_MAX);
	if (!roster_name_ok(command->name))
		codec_fail(codec, ERR_INVALID);
	if (command->action == SENDING_COUNT) {
		command->class = codec_enum(codec, command->class, SENDING_OWN,
					    SENDING_AUTOMATIC);
		codec_var32(codec, &command->limit);
		return;
	}
	codec_var64(codec, &command->id);
	codec_var32(codec, &command->key_version);
	for (size_t i = 0; i < sizeof(command->client.digest); i++)
		codec_u8(codec, &command->client.digest[i]);
}

static enum err count_recipient(struct directory_apply *a,
				const struct directory_sending *command)
{
	uint64_t hour = sending_hour(a->command->proposed_at_ms);
	struct counts counts = counts_get(a->txn, command->name, hour);
	struct store_key key = name_key(COUNTS, hour, command->name);

	if (counts.of[command->class] >= command->limit)
		return ERR_LIMIT;
	counts.of[command->class]++;
	ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key), counts_fields,
		counts);
	if (counts.of[command->class] == command->limit) {
		key = name_key(REACHED, hour, command->name);
		ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key),
			counts_fields, counts);
		buf_add_octet(&a->result->payload, 1);
	}
	/* `status` still shows the previous hour. */
	expire(a->txn, COUNTS, hour, 1);
	expire(a->txn, REACHED, hour, 1);
	expire(a->txn, ENDED, hour, FENCE_HOURS);
	return ERR_NONE;
}

static enum err admit_client(struct directory_apply *a,
			     const struct directory_sending *command)
{
	const size_t size = sizeof(command->client);
	struct directory_history history;
	struct directory_user user;
	struct buf clients = { 0 };

	if (!directory_user_find(a->txn, command->name, &user) ||
	    user.id != command->id || user.locked ||
	    (command->key_version != 0 &&
	     user.keys.version != command->key_version))
		return ERR_STALE;
	directory_history_get(a->txn, user.id, &history);
	if (history.ended_s == 0 ||
	    has_client(history.smtp_clients, command->client))
		return ERR_NONE;
	if (history.smtp_clients.len == SMTP_CLIENTS_MAX * size)
		history.smtp_clients = slice_from(history.smtp_clients, size);
	buf_add_slice(&clients, history.smtp_clients);
	buf_add_slice(&clients, slice_of(&command->client, size));
	history.smtp_clients = buf_slice(&clients);
	directory_history_put(a->txn, a->scratch, user.id, &history);
	buf_fini(&clients);
	return ERR_NONE;
}

enum err directory_apply_sending(struct directory_apply *a,
				 struct directory_sending *command)
{
	return command->action == SENDING_COUNT ? count_recipient(a, command)
						: admit_client(a, command);
}
