/*
 * Layouts and keys of the tables of backends and accounts. A damaged row fails
 * the transaction and reads as absent.
 */
#include "cluster/directory/migration/backend_row.h"

#include "base/cipher/sealer.h"
#include "cluster/directory/directory_row.h"
#include "raft/apply/row.h"

/* ---- backends ---- */

static bool is_alnum(uint8_t c)
{
	return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') ||
	       (c >= 'A' && c <= 'Z');
}

bool directory_backend_name_ok(struct slice name)
{
	for (size_t i = 0; i < name.len; i++) {
		uint8_t c = name.data[i];

		if (!is_alnum(c) &&
		    (i == 0 || (c != '.' && c != '-' && c != '_')))
			return false;
	}
	return name.len > 0 && name.len <= DIRECTORY_BACKEND_NAME_MAX;
}

/* The key is the name in lower case; the row has the spelling. */
static struct store_key backend_key(struct slice name)
{
	uint8_t lower[DIRECTORY_BACKEND_NAME_MAX];

	name = slice_first(name, sizeof(lower));
	for (size_t i = 0; i < name.len; i++) {
		uint8_t c = name.data[i];

		lower[i] = c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
	}
	return directory_name_key(slice_of(lower, name.len));
}

void directory_backend_name_field(struct codec *codec, struct slice *name)
{
	codec_bytes(codec, name, DIRECTORY_BACKEND_NAME_MAX);
	if (name->len > 0 && !directory_backend_name_ok(*name))
		codec_fail(codec, ERR_INVALID);
}

static void text_field(struct codec *codec, struct slice *text, size_t max)
{
	codec_bytes(codec, text, max);
	if (slice_find(*text, '\0') < text->len)
		codec_fail(codec, ERR_INVALID);
}

static void password_field(struct codec *codec, struct slice *password)
{
	codec_bytes(codec, password,
		    DIRECTORY_BACKEND_PASSWORD_MAX + SEALED_OVERHEAD);
	if (sealed_is(*password))
		return;
	if (password->len > DIRECTORY_BACKEND_PASSWORD_MAX)
		codec_fail(codec, ERR_LIMIT);
	if (slice_find(*password, '\0') < password->len)
		codec_fail(codec, ERR_INVALID);
}

static void tls_field(struct codec *codec, enum directory_backend_tls *tls)
{
	*tls = codec_enum(codec, *tls, DIRECTORY_BACKEND_TLS_NONE,
			  DIRECTORY_BACKEND_TLS_IMPLICIT);
}

/* Left out if both are empty, so that older releases can read the rest. */
static void port_fields(struct codec *codec, struct directory_backend *backend)
{
	if (!codec_has_more(codec, backend->pop3.len + backend->sieve.len > 0))
		return;
	text_field(codec, &backend->pop3, DIRECTORY_ADDRESS_MAX);
	text_field(codec, &backend->sieve, DIRECTORY_ADDRESS_MAX);
	if (backend->pop3.len + backend->sieve.len == 0)
		codec_fail(codec, ERR_SYNTAX);
}

void directory_backend_fields(struct codec *codec,
			      struct directory_backend *backend)
{
	directory_backend_name_field(codec, &backend->name);
	text_field(codec, &backend->imap, DIRECTORY_ADDRESS_MAX);
	text_field(codec, &backend->lmtp, DIRECTORY_ADDRESS_MAX);
	tls_field(codec, &backend->tls);
	tls_field(codec, &backend->lmtp_tls);
	codec_bytes(codec, &backend->ca, DIRECTORY_BACKEND_CA_MAX);
	text_field(codec, &backend->user, DIRECTORY_BACKEND_USER_MAX);
	password_field(codec, &backend->password);
	codec_bool(codec, &backend->is_default);
	codec_var64(codec, &backend->epoch);
	port_fields(codec, backend);
	if (backend->name.len == 0 || backend->imap.len == 0 ||
	    (backend->user.len == 0) != (backend->password.len == 0))
		codec_fail(codec, ERR_INVALID);
}

static bool backend_read(struct store_txn *txn, const struct store_value *value,
			 struct directory_backend *backend_r)
{
	*backend_r = (struct directory_backend){ 0 };
	return ROW_READ(txn, value, directory_backend_fields, backend_r);
}

bool directory_backend_next(struct directory_walk *walk,
			    struct directory_backend *backend_r)
{
	struct store_key key;

	if (!directory_walk_step(walk) ||
	    !backend_read(walk->txn, &walk->cursor.value, backend_r))
		return false;
	key = backend_key(backend_r->name);
	return row_want(walk->txn,
			slice_eq(store_key_slice(&key), walk->cursor.key));
}

bool directory_backend_find(struct store_txn *txn, struct slice name,
			    struct directory_backend *backend_r)
{
	struct store_key key;
	struct store_value value;

	if (!directory_backend_name_ok(name))
		return false;
	key = backend_key(name);
	return store_get(txn, DIRECTORY_TABLE_BACKEND, store_key_slice(&key),
			 &value) &&
	       backend_read(txn, &value, backend_r);
}

bool directory_has_backends(struct store_txn *txn)
{
	return store_count(txn, DIRECTORY_TABLE_BACKEND) > 0;
}

void directory_backend_row_put(struct store_txn *txn, struct buf *scratch,
			       const struct directory_backend *backend)
{
	struct store_key key = backend_key(backend->name);

	ROW_PUT(txn, scratch, DIRECTORY_TABLE_BACKEND, store_key_slice(&key),
		directory_backend_fields, *backend);
}

void directory_backend_row_del(struct store_txn *txn, struct slice name)
{
	struct store_key key = backend_key(name);

	store_del(txn, DIRECTORY_TABLE_BACKEND, store_key_slice(&key));
}

/* ---- accounts ---- */

void directory_old_login_fields(struct codec *codec,
				struct directory_old_login *login)
{
	directory_backend_name_field(codec, &login->backend);
	text_field(codec, &login->address, DIRECTORY_ADDRESS_MAX);
	text_field(codec, &login->user, NAMES_USER_MAX);
	codec_bool(codec, &login->refused);
}

void directory_account_fields(struct codec *codec,
			      struct directory_account *account)
{
	directory_backend_name_field(codec, &account->backend);
	codec_bool(codec, &account->proxy);
	codec_bool(codec, &account->admin);
	codec_var32(codec, &account->learned);
	if (codec_has_more(codec, account->old_login.backend.len > 0))
		directory_old_login_fields(codec, &account->old_login);
}

static bool account_read(struct store_txn *txn, const struct store_value *value,
			 struct slice user, struct directory_account *account_r)
{
	struct directory_account account = { .user = user };

	if (!ROW_READ(txn, value, directory_account_fields, &account))
		return false;
	*account_r = account;
	return true;
}

bool directory_account_next(struct directory_walk *walk,
			    struct directory_account *account_r)
{
	struct slice user;

	return directory_user_next_name(walk, &user) &&
	       account_read(walk->txn, &walk->cursor.value, user, account_r);
}

void directory_account_get(struct store_txn *txn, struct slice user,
			   struct directory_account *account_r)
{
	struct store_key key;
	struct store_value value;

	*account_r = (struct directory_account){ .user = user };
	if (user.len > NAMES_USER_MAX || slice_find(user, '\0') < user.len)
		return;
	key = directory_name_key(user);
	if (store_get(txn, DIRECTORY_TABLE_ACCOUNT, store_key_slice(&key),
		      &value))
		(void)account_read(txn, &value, user, account_r);
}

bool directory_has_own_password(struct store_txn *txn,
				const struct directory_user *user)
{
	struct directory_account account;

	if (user->keys.iterations == 0)
		return user->keys.hash.len > 0;
	directory_account_get(txn, user->name, &account);
	return account.learned != user->keys.version;
}

void directory_account_row_put(struct store_txn *txn, struct buf *scratch,
			       const struct directory_account *account)
{
	struct store_key key = directory_name_key(account->user);

	if (account->backend.len == 0 && !account->proxy && !account->admin &&
	    account->learned == 0) {
		store_del(txn, DIRECTORY_TABLE_ACCOUNT, store_key_slice(&key));
		return;
	}
	ROW_PUT(txn, scratch, DIRECTORY_TABLE_ACCOUNT, store_key_slice(&key),
		directory_account_fields, *account);
}

/* ---- verify ---- */

static void verify_accounts(struct store_txn *txn, struct findings *findings)
{
	struct directory_account account;
	struct directory_backend backend;
	struct directory_user user;
	struct directory_walk walk;

	directory_account_walk(&walk, txn, SLICE_NONE);
	while (directory_account_next(&walk, &account)) {
		FINDINGS_WANT(findings,
			      directory_user_find(txn, account.user, &user),
			      "account of %.*s: there is no such user",
			      SLICE_FMT(account.user));
		FINDINGS_WANT(findings,
			      account.backend.len == 0 ||
				      directory_backend_find(
					      txn, account.backend, &backend),
			      "account of %.*s: there is no backend %.*s",
			      SLICE_FMT(account.user),
			      SLICE_FMT(account.backend));
	}
	directory_walk_end(&walk);
}

void directory_verify_backends(struct store_txn *txn, struct findings *findings)
{
	struct directory_backend backend;
	struct directory_walk walk;
	unsigned defaults = 0;

	directory_backend_walk(&walk, txn);
	while (directory_backend_next(&walk, &backend))
		defaults += backend.is_default ? 1 : 0;
	directory_walk_end(&walk);
	FINDINGS_WANT(findings, defaults <= 1, "%u backends are the default",
		      defaults);
	verify_accounts(txn, findings);
}
