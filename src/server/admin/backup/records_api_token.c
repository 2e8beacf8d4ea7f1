/*
 * The records of API tokens. They follow those of the domains.
 */
#include "cluster/directory/accounts/api_token.h"
#include "server/admin/backup/records.h"

void records_of_api_tokens(struct store_txn *txn, json_t *records)
{
	struct directory_walk walk;
	struct api_token token;

	api_token_walk(&walk, txn);
	while (api_token_next(&walk, &token)) {
		json_t *record = record_add(records, "api_token", token.name);

		field_set_text(record, "hash", sha256_slice(&token.hash));
		field_set_text(record, "domain", token.domain);
		field_set_number(record, "created_ms", token.created_ms);
		json_object_set_new(record, "read_only",
				    json_boolean(token.read_only));
		if (token.grants != 0)
			field_set_number(record, "grants", token.grants);
	}
	directory_walk_end(&walk);
}

/* Only a new cluster gets tokens: elsewhere a missing one may be revoked. */
enum err record_plan_api_token(struct record_step *step)
{
	struct slice hash = record_text(step, "hash");
	struct api_token token = {
		.name = record_text(step, "name"),
		.domain = record_text(step, "domain"),
		.read_only = field_flag(step->record, "read_only"),
		.created_ms = field_number(step->record, "created_ms"),
		.grants = (uint8_t)(field_number(step->record, "grants") &
				    API_GRANTS_ALL),
	};
	struct api_token now;

	if ((step->source.is_own && !step->with_credentials) ||
	    api_token_find(step->txn, token.name, &now) ||
	    !record_restores_credential(step, token.name, "the API token"))
		return ERR_END;
	if (hash.len != SHA256_SIZE)
		return ERR_INVALID;
	memcpy(token.hash.octets, hash.data, hash.len);
	step->kind = DIRECTORY_SETTING_PUT;
	return api_token_add_encode(&token, step->body);
}
