/*
 * The rows of dkim.h. A domain may be longer than a setting's name, so that has
 * its hash.
 */
#include "cluster/directory/secrets/dkim.h"

#include "base/text/base64.h"
#include "cluster/directory/directory_apply.h"

#define DOMAIN_MAX 253 /* bytes (RFC 1035) */
#define PUBLIC_MAX 300 /* bytes, for 2048 bits */
#define SEALED_MAX 1400

static void add_hash(struct slice text, size_t bytes, struct buf *out)
{
	struct sha256 hash;

	sha256(text, &hash);
	hex_encode(slice_first(sha256_slice(&hash), bytes), out);
}

static void add_setting(struct slice domain, struct buf *out)
{
	buf_add_str(out, DKIM_SETTING_PREFIX);
	add_hash(domain, SHA256_SIZE / 2, out);
}

void dkim_add_selector(struct slice public, struct buf *out)
{
	buf_add_octet(out, 'm');
	add_hash(public, 4, out);
}

static void key_fields(struct codec *codec, struct dkim_key *key)
{
	codec_bytes(codec, &key->public, PUBLIC_MAX);
	codec_bytes(codec, &key->sealed, SEALED_MAX);
	codec_want(codec, key->public.len > 0 ? sealed_is(key->sealed)
					      : key->sealed.len == 0);
}

static enum err keys_fields(struct codec codec, struct dkim_keys *keys)
{
	key_fields(&codec, &keys->current);
	key_fields(&codec, &keys->next);
	codec_bytes(&codec, &keys->domain, DOMAIN_MAX);
	codec_bytes(&codec, &keys->old, PUBLIC_MAX);
	codec_var64(&codec, &keys->switched_ms);
	codec_bool(&codec, &keys->is_published);
	codec_bool(&codec, &keys->was_added);
	return codec_end(&codec);
}

static bool take_row(struct store_txn *txn, struct slice row,
		     struct dkim_keys *keys_r)
{
	sha256(row, &keys_r->digest);
	if (row.len == 0)
		return false;
	if (!keys_fields(codec_decoder(row, NULL), keys_r))
		return true;
	store_txn_fail(txn, ERR_CORRUPT);
	return false;
}

bool dkim_find(struct store_txn *txn, struct slice domain,
	       struct dkim_keys *keys_r)
{
	struct buf name = { 0 };
	struct slice row;

	*keys_r = (struct dkim_keys){ .domain = domain };
	add_setting(domain, &name);
	if (!directory_setting_find(txn, buf_slice(&name), &row))
		row = SLICE_NONE;
	buf_fini(&name);
	return take_row(txn, row, keys_r);
}

void dkim_walk(struct directory_walk *walk, struct store_txn *txn)
{
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_SETTING,
			     SLICE_LIT(DKIM_SETTING_PREFIX),
			     SLICE_LIT(DKIM_SETTING_PREFIX));
}

bool dkim_next(struct directory_walk *walk, struct dkim_keys *keys_r)
{
	struct slice name;
	struct slice row;

	*keys_r = (struct dkim_keys){ .domain = SLICE_NONE };
	return directory_setting_next(walk, &name, &row) &&
	       take_row(walk->txn, row, keys_r);
}

bool dkim_is_missing(struct store_txn *txn, const struct dkim_key *key)
{
	return key->public.len == 0 || secret_is_lost(txn, key->sealed);
}

/* ---- the command ---- */

enum err dkim_encode_edit(const struct dkim_keys *keys, struct buf *command)
{
	struct directory_secrets_edit edit = { .action = SECRETS_DKIM,
					       .domain = keys->domain,
					       .digest = keys->digest };
	struct dkim_keys copy = *keys;
	struct buf row = { 0 };
	enum err err = ERR_NONE;

	if (keys->current.public.len > 0)
		err = keys_fields(
			codec_encoder(&row, DIRECTORY_SETTING_VALUE_MAX),
			&copy);
	edit.sealed = buf_slice(&row);
	sha256(edit.sealed, &copy.digest);
	if (!err)
		err = sha256_eq(&copy.digest, &keys->digest)
			      ? ERR_END
			      : directory_secrets_edit_encode(&edit, command);
	buf_fini(&row);
	return err;
}

void dkim_edit_fields(struct codec *codec, struct directory_secrets_edit *edit)
{
	struct dkim_keys keys = { .domain = SLICE_NONE };

	codec_bytes(shown_as(codec, "domain"), &edit->domain, DOMAIN_MAX);
	codec_hash(codec, &edit->digest);
	codec_bytes(codec, &edit->sealed, DIRECTORY_SETTING_VALUE_MAX);
	if (edit->sealed.len == 0)
		return;
	codec_fail(codec,
		   keys_fields(codec_decoder(edit->sealed, NULL), &keys));
	codec_want(codec, keys.current.public.len > 0 &&
				  slice_eq(keys.domain, edit->domain));
}

enum err dkim_apply(struct directory_apply *a,
		    const struct directory_secrets_edit *edit)
{
	struct buf name = { 0 };
	struct dkim_keys keys;

	(void)dkim_find(a->txn, edit->domain, &keys);
	if (!sha256_eq(&edit->digest, &keys.digest) &&
	    !sha256_eq(&edit->digest, &(struct sha256){ 0 }))
		return ERR_STALE;
	add_setting(edit->domain, &name);
	directory_setting_write(a, arena_slice(a->arena, buf_slice(&name)),
				edit->sealed);
	buf_fini(&name);
	return ERR_NONE;
}
