/*
 * The DKIM keys of a domain as a record. Keys are in hexadecimal, and the
 * secrets come from records_add_secrets.
 *
 *   {"kind":"dkim", "name", "public", "secret", "next_public", "next_secret",
 *    "old_public", "switched_ms", "published"}
 */
#include "base/text/base64.h"
#include "cluster/directory/secrets/dkim.h"
#include "node/core/node.h"
#include "node/flow/sealing.h"
#include "server/admin/backup/records.h"

static void set_hex(json_t *record, const char *key, struct slice bytes)
{
	struct buf hex = { 0 };

	hex_encode(bytes, &hex);
	if (hex.len > 0)
		field_set_text(record, key, buf_slice(&hex));
	secret_fini(&hex);
}

void records_of_dkim(struct store_txn *txn, json_t *records)
{
	struct directory_walk walk;
	struct dkim_keys keys;

	for (dkim_walk(&walk, txn); dkim_next(&walk, &keys);) {
		json_t *record = record_add(records, "dkim", keys.domain);

		set_hex(record, "public", keys.current.public);
		set_hex(record, "next_public", keys.next.public);
		set_hex(record, "old_public", keys.old);
		field_set_number(record, "switched_ms", keys.switched_ms);
		field_mark(record, "published", keys.is_published);
	}
	directory_walk_end(&walk);
}

enum err record_add_dkim_secrets(const struct sealer *sealer,
				 struct store_txn *txn, json_t *record)
{
	struct dkim_keys keys;
	enum err err = ERR_NONE;

	(void)dkim_find(txn, slice_str(field_string(record, "name")), &keys);
	for (int i = 0; i < 2 && err != ERR_UNAVAILABLE; i++) {
		struct buf secret = { 0 };

		err = sealing_open(sealer, txn,
				   i ? keys.next.sealed : keys.current.sealed,
				   &secret);
		set_hex(record, i ? "next_secret" : "secret",
			buf_slice(&secret));
		secret_fini(&secret);
	}
	return err;
}

/* Empty if it is absent or malformed. */
static struct slice bytes_of(struct record_step *step, const char *key)
{
	struct buf bytes = { 0 };
	struct slice kept = SLICE_NONE;

	if (!hex_decode(record_text(step, key), &bytes))
		kept = arena_slice(step->arena, buf_slice(&bytes));
	secret_fini(&bytes);
	return kept;
}

/* A merge must not undo a rotation, so it only replaces what is of no use. */
static bool replaces(struct record_step *step, const struct dkim_keys *keys)
{
	bool has_secret = record_text(step, "secret").len > 0;
	bool is_lost = dkim_is_missing(step->txn, &keys->current);

	if (slice_eq(keys->current.public, bytes_of(step, "public")))
		return is_lost && has_secret;
	return (has_secret || field_flag(step->record, "published")) &&
	       (step->overwrite || !keys->is_published);
}

/* A published key without its secret is stored as lost, and so reported. */
enum err record_plan_dkim(struct record_step *step)
{
	struct slice secret = bytes_of(step, "secret");
	struct slice next_secret = bytes_of(step, "next_secret");
	struct dkim_keys keys;
	enum err err;

	if (!node_has(step->node, FEATURE_SEALED_SECRETS)) {
		if (field_flag(step->record, "published"))
			record_report(step,
				      "%s: the DKIM key, which needs feature "
				      "level 27",
				      field_string(step->record, "name"));
		return ERR_END;
	}
	if (bytes_of(step, "public").len == 0)
		return ERR_SYNTAX;
	(void)dkim_find(step->txn, record_text(step, "name"), &keys);
	if (step->only_data || !replaces(step, &keys))
		return ERR_END;
	/* The cluster may be making a key for the domain right now. */
	keys.digest = (struct sha256){ 0 };
	keys.current.public = bytes_of(step, "public");
	keys.old = bytes_of(step, "old_public");
	keys.switched_ms = field_number(step->record, "switched_ms");
	keys.is_published = field_flag(step->record, "published");
	err = record_seal(step, secret, &keys.current.sealed);
	if (!err && next_secret.len > 0) {
		keys.next.public = bytes_of(step, "next_public");
		err = record_seal(step, next_secret, &keys.next.sealed);
	}
	step->kind = DIRECTORY_SECRETS_EDIT;
	return err ? err : dkim_encode_edit(&keys, step->body);
}
