/*
 * The secrets in the records of second factors, backends and DKIM. A record is
 * made without its secret, so that none can leave the cluster by mistake.
 */
#include "base/text/base64.h"
#include "cluster/directory/accounts/two_factor.h"
#include "node/flow/sealing.h"
#include "server/admin/backup/records.h"

/* Empty: there is none. */
static struct slice stored_secret(struct store_txn *txn, const json_t *record,
				  struct arena *arena)
{
	struct directory_backend backend;
	struct directory_user user;
	struct two_factor factor;

	if (field_is(record, "kind", "backend") &&
	    directory_backend_find(txn, field_text(record, "name", arena),
				   &backend))
		return backend.password;
	if (field_is(record, "kind", "two_factor") &&
	    directory_user_find(txn, field_text(record, "name", arena),
				&user) &&
	    two_factor_find(txn, user.id, &factor))
		return factor.secret;
	return SLICE_NONE;
}

/* A backend's record has "user" only together with "password". */
static void set_secret(json_t *record, struct slice secret)
{
	struct buf hex = { 0 };

	if (field_is(record, "kind", "backend")) {
		json_object_set(record, "user",
				json_object_get(record, "proxy_user"));
		field_set_text(record, "password", secret);
		return;
	}
	hex_encode(secret, &hex);
	field_set_text(record, "secret", buf_slice(&hex));
	secret_fini(&hex);
}

enum err records_add_secrets(const struct sealer *sealer, struct store_txn *txn,
			     json_t *records)
{
	struct arena arena = { 0 };
	enum err result = ERR_NONE;
	json_t *record;

	FIELD_EACH (records, record) {
		struct buf secret = { 0 };
		enum err err = sealing_open(sealer, txn,
					    stored_secret(txn, record, &arena),
					    &secret);

		if (secret.len > 0)
			set_secret(record, buf_slice(&secret));
		if (field_is(record, "kind", "dkim"))
			err = record_add_dkim_secrets(sealer, txn, record);
		if (err == ERR_UNAVAILABLE)
			result = err;
		secret_fini(&secret);
	}
	arena_fini(&arena);
	return result;
}

bool records_have_secret(const json_t *records)
{
	const json_t *record;

	FIELD_EACH (records, record)
		if (*field_string(record, "secret") ||
		    *field_string(record, "next_secret") ||
		    json_is_object(json_object_get(record, "password")) ||
		    *field_string(record, "password"))
			return true;
	return false;
}

enum err record_seal(struct record_step *step, struct slice secret,
		     struct slice *stored_r)
{
	struct buf stored = { 0 };
	enum err err = ERR_NONE;

	if (secret.len > 0)
		err = sealing_seal(step->node, step->txn, secret, &stored);
	else
		sealing_add_lost(step->node, &stored);
	*stored_r = arena_slice(step->arena, buf_slice(&stored));
	secret_fini(&stored);
	return err;
}
