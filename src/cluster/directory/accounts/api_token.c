/*
 * The settings that store API tokens (api_token.h).
 */
#include "cluster/directory/accounts/api_token.h"

#include "base/feature/feature.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/accounts/roster.h"

#define PREFIX SLICE_LIT(API_TOKEN_SETTING)

bool api_token_name_is_valid(struct slice name)
{
	for (size_t i = 0; i < name.len; i++) {
		uint8_t c = name.data[i];

		if (!(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') &&
		    !(c >= '0' && c <= '9') && c != '.' && c != '-' && c != '_')
			return false;
	}
	return name.len > 0 && name.len <= API_TOKEN_NAME_MAX;
}

const char *api_grant_name(unsigned grant)
{
	return grant == API_GRANT_HELPDESK ? "helpdesk" : "operations";
}

bool api_grants_parse(struct slice list, uint8_t *grants_r)
{
	*grants_r = 0;
	while (list.len > 0) {
		struct slice word = slice_cut(&list, ',');
		uint8_t grant = 1;

		while ((grant & API_GRANTS_ALL) &&
		       !slice_eq(word, slice_str(api_grant_name(grant))))
			grant = (uint8_t)(grant << 1);
		if (!(grant & API_GRANTS_ALL))
			return false;
		*grants_r |= grant;
	}
	return true;
}

void api_grants_format(uint8_t grants, struct buf *out)
{
	for (unsigned grant = 1; grant & API_GRANTS_ALL; grant <<= 1)
		if (grants & grant)
			buf_printf(out, "%s%s", grants & (grant - 1) ? "," : "",
				   api_grant_name(grant));
}

static void token_fields(struct codec *codec, struct api_token *token)
{
	codec_hash(codec, &token->hash);
	codec_bytes(codec, &token->domain, ROSTER_NAME_MAX);
	codec_bool(codec, &token->read_only);
	codec_var64(codec, &token->created_ms);
	/* A token without grants has the bytes that older releases read. */
	if (!codec_has_more(codec, token->grants != 0))
		return;
	codec_bits(codec, &token->grants, API_GRANTS_ALL);
	if (token->grants == 0)
		codec_fail(codec, ERR_SYNTAX);
}

static bool decode(struct slice name, struct slice value,
		   struct api_token *token_r)
{
	struct codec codec = codec_decoder(value, NULL);

	*token_r = (struct api_token){ .name = name };
	token_fields(&codec, token_r);
	return codec_end(&codec) == ERR_NONE && api_token_name_is_valid(name);
}

static struct slice setting_name(struct slice name, struct buf *out)
{
	buf_add_slice(out, PREFIX);
	buf_add_slice(out, name);
	return buf_slice(out);
}

/* ---- queries ---- */

bool api_token_find(struct store_txn *txn, struct slice name,
		    struct api_token *token_r)
{
	struct buf setting = { 0 };
	struct slice value;
	bool found = api_token_name_is_valid(name) &&
		     directory_setting_find(txn, setting_name(name, &setting),
					    &value);

	buf_fini(&setting);
	return found && decode(name, value, token_r);
}

void api_token_walk(struct directory_walk *walk, struct store_txn *txn)
{
	directory_walk_begin(walk, txn, DIRECTORY_TABLE_SETTING, PREFIX,
			     PREFIX);
}

bool api_token_next(struct directory_walk *walk, struct api_token *token_r)
{
	struct slice setting;
	struct slice value;

	while (directory_setting_next(walk, &setting, &value))
		if (decode(slice_from(setting, PREFIX.len), value, token_r))
			return true;
	return false;
}

/* ---- commands ---- */

static enum err encode(struct slice name, struct slice value, struct buf *out)
{
	struct buf setting = { 0 };
	const struct directory_setting_put put = { setting_name(name, &setting),
						   value };
	enum err err = api_token_name_is_valid(name)
			       ? directory_setting_put_encode(&put, out)
			       : ERR_INVALID;

	buf_fini(&setting);
	return err;
}

enum err api_token_add_encode(const struct api_token *token, struct buf *out)
{
	struct api_token fields = *token;
	struct buf value = { 0 };
	struct codec codec = codec_encoder(&value, DIRECTORY_SETTING_VALUE_MAX);
	enum err err;

	token_fields(&codec, &fields);
	err = codec_end(&codec);
	if (!err)
		err = encode(token->name, buf_slice(&value), out);
	buf_fini(&value);
	return err;
}

enum err api_token_remove_encode(struct slice name, struct buf *out)
{
	return encode(name, SLICE_NONE, out);
}

bool api_token_is_removal(struct slice body)
{
	struct directory_setting_put put;

	return directory_setting_put_decode(body, &put) == ERR_NONE &&
	       slice_has_prefix(put.name, PREFIX) && put.value.len == 0;
}

/* ---- apply ---- */

static bool has_room(struct store_txn *txn)
{
	struct directory_walk walk;
	unsigned count = 0;

	api_token_walk(&walk, txn);
	while (directory_walk_step(&walk))
		count++;
	directory_walk_end(&walk);
	return count < API_TOKENS_MAX;
}

enum err api_token_check_put(const struct directory_apply *a,
			     const struct directory_setting_put *put)
{
	struct slice name = slice_from(put->name, PREFIX.len);
	struct api_token token;

	if (!level_has(a->counters.feature_level, FEATURE_API_TOKENS) ||
	    !slice_has_prefix(put->name, PREFIX))
		return ERR_NONE;
	if (api_token_find(a->txn, name, &token))
		return put->value.len > 0 ? ERR_EXISTS : ERR_NONE;
	if (put->value.len == 0)
		return ERR_NOTFOUND;
	if (!decode(name, put->value, &token) ||
	    (token.grants != 0 &&
	     !level_has(a->counters.feature_level, FEATURE_API_GRANTS)))
		return ERR_INVALID;
	if (token.domain.len > 0 &&
	    !directory_domain_is_added(a->txn, token.domain))
		return ERR_NONEXISTENT_PARENT;
	return has_room(a->txn) ? ERR_NONE : ERR_LIMIT;
}

void api_tokens_drop_domain(struct directory_apply *a, struct slice domain)
{
	struct directory_walk walk;
	struct api_token token;
	struct buf settings = { 0 };

	if (!level_has(a->counters.feature_level, FEATURE_API_TOKENS))
		return;
	api_token_walk(&walk, a->txn);
	while (api_token_next(&walk, &token))
		if (slice_eq(token.domain, domain))
			buf_printf(&settings, API_TOKEN_SETTING "%.*s ",
				   SLICE_FMT(token.name));
	directory_walk_end(&walk);
	for (struct slice rest = buf_slice(&settings); rest.len > 0;) {
		struct store_key key =
			directory_name_key(slice_cut(&rest, ' '));

		store_del(a->txn, DIRECTORY_TABLE_SETTING,
			  store_key_slice(&key));
	}
	buf_fini(&settings);
}

void api_tokens_move_domain(struct directory_apply *a, struct slice from,
			    struct slice to)
{
	struct directory_walk walk;
	struct api_token token;

	api_token_walk(&walk, a->txn);
	while (api_token_next(&walk, &token)) {
		struct buf value = { 0 };
		struct buf name = { 0 };
		struct codec codec;

		if (!slice_eq(token.domain, from))
			continue;
		token.domain = to;
		codec = codec_encoder(&value, DIRECTORY_SETTING_VALUE_MAX);
		token_fields(&codec, &token);
		(void)setting_name(token.name, &name);
		if (row_want(a->txn, codec_end(&codec) == ERR_NONE))
			directory_setting_write(
				a, arena_slice(a->arena, buf_slice(&name)),
				buf_slice(&value));
		buf_fini(&value);
		buf_fini(&name);
	}
	directory_walk_end(&walk);
}
