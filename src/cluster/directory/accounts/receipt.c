/*
 * The table of receipts, and its command. The rows:
 *
 *   'K', envelope, user, message   expiry
 *   'E', expiry, the above         nothing
 */
#include "cluster/directory/accounts/receipt.h"

#include "cluster/directory/directory_apply.h"

/* Old receipts that one command deletes: more than it adds. */
#define EXPIRE_MAX (2 * ROSTER_MEMBERS_MAX)

#define CLASS_ROWS_MAX 256 /* that receipt_class reads */

#define EXPIRY_PREFIX SLICE_LIT("E")

static struct store_key prefix_of(uint64_t envelope, uint64_t user)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u8(&key, 'K');
	store_key_u64(&key, envelope);
	store_key_u64(&key, user);
	return key;
}

static struct store_key key_of(const struct receipt_key *receipt, uint64_t user)
{
	struct store_key key = prefix_of(receipt->envelope, user);

	store_key_raw(&key, sha256_slice(&receipt->message));
	return key;
}

static struct store_key expiry_key(uint64_t expires_ms,
				   const struct store_key *of)
{
	struct store_key key;

	store_key_init(&key);
	store_key_raw(&key, EXPIRY_PREFIX);
	store_key_u64(&key, expires_ms);
	store_key_raw(&key, store_key_slice(of));
	return key;
}

/* 0: there is no such receipt. */
static uint64_t expiry_of(struct store_txn *txn, const struct store_key *key)
{
	return row_number(txn, DIRECTORY_TABLE_RECEIPT, store_key_slice(key));
}

bool receipt_exists(struct store_txn *txn, const struct receipt_key *key,
		    uint64_t user, uint64_t now_ms)
{
	struct store_key at = key_of(key, user);

	return now_ms < expiry_of(txn, &at);
}

uint64_t receipt_class(struct store_txn *txn, uint64_t envelope, uint64_t user)
{
	struct store_key prefix = prefix_of(envelope, user);
	struct directory_walk walk;
	uint64_t sum = 0;

	directory_walk_begin(&walk, txn, DIRECTORY_TABLE_RECEIPT,
			     store_key_slice(&prefix),
			     store_key_slice(&prefix));
	for (unsigned i = 0; i < CLASS_ROWS_MAX && directory_walk_step(&walk);
	     i++)
		sum ^= xxh3(slice_from(walk.cursor.key, prefix.len));
	directory_walk_end(&walk);
	return sum;
}

/* ---- RECEIPTS ---- */

static void users_fields(struct codec *codec, uint64_t *users, uint64_t *count)
{
	codec_var(codec, count, ROSTER_MEMBERS_MAX);
	for (uint64_t i = 0; !codec->err && i < *count; i++)
		codec_var64(codec, &users[i]);
}

void directory_receipts_fields(struct codec *codec,
			       struct directory_receipts *command)
{
	codec_u64(codec, &command->key.envelope);
	codec_hash(codec, &command->key.message);
	codec_var64(codec, &command->expires_ms);
	codec_bool(codec, &command->final);
	users_fields(codec, command->stored, &command->stored_count);
	users_fields(codec, command->skipped, &command->skipped_count);
	codec_show_number(codec, "stored", command->stored_count);
}

/* Deletes the user's receipt if the command is final, or else adds one. */
static void update(struct directory_apply *a,
		   const struct directory_receipts *command, uint64_t user)
{
	struct store_key key = key_of(&command->key, user);
	struct store_key expiry = expiry_key(expiry_of(a->txn, &key), &key);
	uint64_t expires_ms = command->expires_ms;

	store_del(a->txn, DIRECTORY_TABLE_RECEIPT, store_key_slice(&expiry));
	if (command->final) {
		store_del(a->txn, DIRECTORY_TABLE_RECEIPT,
			  store_key_slice(&key));
		return;
	}
	row_put_number(a->txn, a->scratch, DIRECTORY_TABLE_RECEIPT,
		       store_key_slice(&key), expires_ms);
	expiry = expiry_key(expires_ms, &key);
	store_put(a->txn, DIRECTORY_TABLE_RECEIPT, store_key_slice(&expiry),
		  ROW_VERSION, SLICE_NONE);
}

/* False: the first receipt to expire is still needed. */
static bool expire_first(struct directory_apply *a)
{
	struct directory_walk walk;
	struct store_key expiry;
	uint64_t expires_ms;
	struct slice rest;

	store_key_init(&expiry);
	directory_walk_begin(&walk, a->txn, DIRECTORY_TABLE_RECEIPT,
			     EXPIRY_PREFIX, EXPIRY_PREFIX);
	if (directory_walk_step(&walk))
		store_key_raw(&expiry, walk.cursor.key);
	directory_walk_end(&walk);
	if (expiry.len == 0)
		return false;
	rest = slice_from(store_key_slice(&expiry), EXPIRY_PREFIX.len);
	if (!store_key_take_u64(&rest, &expires_ms) ||
	    (a->command->proposed_at_ms < expires_ms &&
	     store_count(a->txn, DIRECTORY_TABLE_RECEIPT) / 2 < RECEIPTS_MAX))
		return false;
	store_del(a->txn, DIRECTORY_TABLE_RECEIPT, rest);
	store_del(a->txn, DIRECTORY_TABLE_RECEIPT, store_key_slice(&expiry));
	return true;
}

enum err directory_apply_receipts(struct directory_apply *a,
				  struct directory_receipts *command)
{
	if (command->final) {
		for (uint64_t i = 0; i < command->skipped_count; i++)
			update(a, command, command->skipped[i]);
	} else {
		for (uint64_t i = 0; i < command->stored_count; i++)
			update(a, command, command->stored[i]);
	}
	for (unsigned i = 0; i < EXPIRE_MAX && expire_first(a); i++)
		continue;
	return ERR_NONE;
}

/* ---- verify ---- */

void receipts_verify(struct store_txn *txn, struct findings *findings)
{
	struct directory_walk walk;
	uint64_t pairs = 0;

	directory_walk_begin(&walk, txn, DIRECTORY_TABLE_RECEIPT, EXPIRY_PREFIX,
			     EXPIRY_PREFIX);
	while (directory_walk_step(&walk)) {
		struct slice rest =
			slice_from(walk.cursor.key, EXPIRY_PREFIX.len);
		struct store_key key;
		uint64_t expires_ms;

		if (!store_key_take_u64(&rest, &expires_ms) || rest.len == 0)
			continue;
		store_key_init(&key);
		store_key_raw(&key, rest);
		if (expiry_of(txn, &key) == expires_ms)
			pairs++;
	}
	directory_walk_end(&walk);
	FINDINGS_WANT(findings,
		      store_count(txn, DIRECTORY_TABLE_RECEIPT) == 2 * pairs,
		      "the delivery receipts do not match their expiry index");
}
