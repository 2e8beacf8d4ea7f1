/*
 * user.import: one batch of the users that murderctl has read from a file.
 *
 *   read index -> look up the names -> passwords, on workers -> propose all
 *
 * Each user is a command of its own, so one bad line costs no other. They are
 * proposed at once, and share log entries and disk syncs. The result has one
 * item for each user, in order.
 */
#include "auth/hash.h"
#include "auth/password_doubt.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/accounts/quota.h"
#include "io/pool.h"
#include "node/settings/new_folders.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_command.h"
#include "server/admin/accounts/admin_password.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/accounts/login/login_bind.h"

struct row {
	struct admin_call *call;
	struct buf name;
	struct admin_password password;
	uint64_t quota;
	uint64_t quota_messages;
	bool sets_quota;
	bool enabled;
	bool no_login;
	bool no_password; /* the file says that there is none */
	bool exists;
	bool skipped; /* it exists, or else is left to the default backend */
	struct buf error; /* a sentence; empty: there is none */
	struct flow flow;
};

struct batch {
	size_t count;
	size_t pending;
	enum err unknown; /* of a proposal without a result */
	bool dry_run;
	struct row rows[];
};

static bool is_wanted(const struct row *row)
{
	return row->error.len == 0 && !row->skipped;
}

static void batch_fini(struct admin_call *call)
{
	struct batch *batch = call->state;

	for (size_t i = 0; i < batch->count; i++) {
		buf_fini(&batch->rows[i].name);
		buf_fini(&batch->rows[i].error);
		admin_password_fini(&batch->rows[i].password);
	}
}

/* ---- the result ---- */

static json_t *result_of(const struct row *row)
{
	if (row->error.len > 0)
		return FIELDS("error", buf_slice(&row->error));
	if (row->skipped && !row->exists)
		return FIELDS("skipped", "it lives on the default backend");
	if (row->skipped)
		return FIELDS("done", "existing");
	return FIELDS("done", row->exists ? "updated" : "added", "disabled",
		      json_boolean(!row->enabled), "no_login",
		      json_boolean(row->enabled && row->no_login));
}

static void row_ended(struct admin_call *call)
{
	struct batch *batch = call->state;
	json_t *results;
	size_t failed = 0;

	if (--batch->pending > 0)
		return;
	if (err_outcome(batch->unknown) == OUTCOME_UNKNOWN)
		admin_outcome_unknown(call);
	if (batch->unknown) {
		admin_fail(call, batch->unknown,
			   "user import: %s; run it again for the rest",
			   err_text(batch->unknown));
		return;
	}
	results = json_array();
	for (size_t i = 0; i < batch->count; i++) {
		field_append(results, result_of(&batch->rows[i]));
		failed += batch->rows[i].error.len > 0;
	}
	admin_shortfall(call, "failed", failed, "some users were refused");
	admin_ok(call, FIELDS("users", results, "failed", failed));
}

/* ---- the commands ---- */

static enum err encode_add(struct row *row)
{
	const struct directory_user_add add = {
		.name = buf_slice(&row->name),
		.keys = admin_password_keys(&row->password),
		.enabled = row->enabled,
		.quota_octets = row->quota,
		.quota_messages = row->quota_messages,
		.no_login = row->no_login,
		.folders = node_new_folders(row->call->node),
	};

	return directory_user_add_encode(&add, flow_command(&row->flow));
}

/* A locked line locks the account; no line unlocks one. */
static enum err encode_update(struct row *row)
{
	struct directory_user_set set = {
		.name = buf_slice(&row->name),
		.keys = admin_password_keys(&row->password),
		.no_login = row->no_login,
		.quota_octets = row->quota,
		.quota_messages = row->quota_messages,
	};

	if (row->password.text.len > 0 || row->no_password)
		set.fields |= DIRECTORY_USER_KEYS;
	if (!row->enabled)
		set.fields |= DIRECTORY_USER_ENABLED;
	if (row->no_login)
		set.fields |= DIRECTORY_USER_NO_LOGIN;
	if (row->sets_quota)
		set.fields |= DIRECTORY_USER_QUOTA;
	return directory_user_set_encode(&set, flow_command(&row->flow));
}

/* ---- the flow of one user ---- */

enum {
	HASH,
	PROPOSE,
	NOTE,
	BOUND
};

static enum err make_password(struct flow *flow)
{
	struct row *row = flow->owner;
	const struct batch *batch = row->call->state;

	admin_password_make(&row->password, flow->node, batch->dry_run);
	return ERR_NONE;
}

static struct flow_next hash(struct flow *flow)
{
	return flow_on_pool(flow, make_password, PROPOSE);
}

static struct flow_next propose(struct flow *flow)
{
	struct row *row = flow->owner;
	const struct batch *batch = row->call->state;
	enum err err = ERR_NONE;

	buf_add_slice(&row->error, buf_slice(&row->password.why));
	if (is_wanted(row))
		err = row->exists ? encode_update(row) : encode_add(row);
	if (err)
		buf_add_str(&row->error, err_text(err));
	if (!is_wanted(row) || batch->dry_run)
		return flow_end(flow, ERR_NONE);
	return flow_propose(
		flow, 0, row->exists ? DIRECTORY_USER_SET : DIRECTORY_USER_ADD,
		ERR_NONE, NOTE);
}

static struct flow_next note(struct flow *flow)
{
	struct row *row = flow->owner;
	struct batch *batch = row->call->state;

	if (flow->err && flow->proposal.recorded)
		buf_printf(&row->error, "the user or its INBOX: %s",
			   err_text(flow->err));
	else if (flow->err && (!batch->unknown || flow->unknown))
		batch->unknown = flow->err;
	if (flow->err)
		return flow_end(flow, ERR_NONE);
	return login_bind_await(flow, buf_slice(&row->name), false, NULL,
				BOUND);
}

/* After a failure, the account is bound when its source is back. */
static struct flow_next bound(struct flow *flow)
{
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[HASH] = { "hash the password", hash, THEN(PROPOSE), WAITS_LONG },
	[PROPOSE] = { "store the user", propose, THEN(NOTE) },
	[NOTE] = { "note the result", note, THEN(BOUND), TAKES_ERRORS,
		   WAITS_LONG },
	[BOUND] = { "end after the binding", bound, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("user.import", steps);

static void row_done(struct flow *flow)
{
	row_ended(((struct row *)flow->owner)->call);
}

/* ---- the request ---- */

static struct slice text_in(const json_t *object, const char *key)
{
	return field_slice(json_object_get(object, key));
}

static void read_password(struct row *row, const json_t *user)
{
	struct admin_password *password = &row->password;

	password->scheme = admin_text_or_none(row->call, "scheme");
	password->text = text_in(user, "hash");
	password->is_hash = password->text.len > 0;
	if (password->is_hash)
		return;
	password->text = text_in(user, "password");
	password->is_hash =
		password->text.len > 0 && (password->scheme.len > 0 ||
					   auth_hash_is_marked(password->text));
}

/* Also for users who exist, so that a dry run finds earlier mistakes. */
static void check_plain_text(struct row *row)
{
	const struct admin_password *password = &row->password;
	const char *doubt = NULL;

	if (!password->is_hash && password->text.len > 0)
		doubt = auth_password_doubt(
			slice_first(password->text, AUTH_HASH_MAX));
	if (doubt)
		buf_printf(&row->error,
			   "the password may be %s; name its scheme with "
			   "--scheme, or write {PLAIN} before it if it is "
			   "plain text",
			   doubt);
}

static void check_doubts(struct row *row, const json_t *user)
{
	struct slice doubt = text_in(user, "doubt");

	if (doubt.len == 0)
		doubt = text_in(user, "quota_doubt");
	buf_add_slice(&row->error, doubt);
}

static void read_state(struct row *row, const json_t *user)
{
	bool locked = field_flag(user, "disabled");

	/* murderctl sends "disabled" with "no_login" too. */
	row->no_login = field_flag(user, "no_login");
	row->enabled = !locked || row->no_login;
	row->no_password = field_flag(user, "no_password");
}

static void read_quota(struct row *row, struct slice size, struct slice count)
{
	row->sets_quota = size.len > 0 || count.len > 0;
	if (size.len > 0 && quota_parse_bytes(size, &row->quota))
		buf_printf(&row->error,
			   "the quota \"%.*s\" is not a size like 5G",
			   SLICE_FMT(size));
	else if (count.len > 0 &&
		 quota_parse_messages(count, &row->quota_messages))
		buf_printf(&row->error,
			   "the quota \"%.*s\" is not a number of messages",
			   SLICE_FMT(count));
}

/* `seen` has the batch's names so far: jane and jane@domain are one user. */
static void read_name(struct row *row, struct store_txn *txn,
		      struct slice typed, json_t *seen)
{
	const struct settings *settings = row->call->node->settings;
	struct directory_user user;
	struct buf text = { 0 };

	if (admin_user_name_prepare(row->call, txn, typed, &row->name, &text)) {
		buf_printf(&row->error, "the name %s", buf_cstr(&text));
		buf_fini(&text);
		return;
	}
	user_names_add_key(settings, buf_slice(&row->name), &text);
	if (json_object_get(seen, buf_cstr(&text)))
		buf_add_str(&row->error, "an earlier line has the same user");
	field_set(seen, buf_cstr(&text), json_true());
	buf_fini(&text);
	row->exists =
		user_names_resolve(settings, txn, buf_slice(&row->name), &user);
	if (!row->exists)
		return;
	row->skipped = !admin_filled(row->call, "update");
	row->quota = user.quota_octets;
	row->quota_messages = user.quota_messages;
	buf_set(&row->name, user.name);
}

/* False: new users would no longer reach their mail on the default backend. */
static bool read_rows(struct admin_call *call, struct store_txn *txn)
{
	const json_t *users = json_object_get(call->args, "users");
	struct batch *batch = call->state;
	struct directory_backend backend;
	json_t *seen = json_object();
	bool hides = !admin_filled(call, "yes") &&
		     directory_backend_default(txn, &backend);
	bool adds = false;

	for (size_t i = 0; i < batch->count; i++) {
		const json_t *user = json_array_get(users, i);
		struct row *row = &batch->rows[i];

		read_state(row, user);
		read_password(row, user);
		read_name(row, txn, text_in(user, "name"), seen);
		if (row->error.len == 0)
			check_plain_text(row);
		if (row->error.len == 0)
			check_doubts(row, user);
		if (row->error.len == 0)
			read_quota(row, text_in(user, "quota"),
				   text_in(user, "quota_messages"));
		row->skipped |=
			hides && !row->exists && admin_filled(call, "update");
		adds |= is_wanted(row) && !row->exists;
	}
	json_decref(seen);
	return !adds || !hides;
}

static void look_up(struct admin_call *call)
{
	struct batch *batch = call->state;

	if (!read_rows(call, call->txn)) {
		admin_fail(call, ERR_CANNOT,
			   "new users would no longer see their mail on the "
			   "default backend; migrate them first and use "
			   "--update, or use --yes");
		return;
	}
	if (!admin_read_end(call))
		return;
	batch->pending = 1;
	for (size_t i = 0; i < batch->count; i++) {
		if (!is_wanted(&batch->rows[i]))
			continue;
		batch->pending++;
		flow_start(&batch->rows[i].flow, &table, row_done);
	}
	row_ended(call);
}

void admin_user_import(struct admin_call *call)
{
	size_t count = field_length(call->args, "users");
	struct slice scheme = admin_text_or_none(call, "scheme");
	struct batch *batch;

	if (count > ADMIN_IMPORT_USERS_MAX) {
		admin_fail(call, ERR_LIMIT, "more than %d users in one request",
			   ADMIN_IMPORT_USERS_MAX);
		return;
	}
	if (scheme.len > 0 && !auth_hash_is_scheme(scheme)) {
		admin_fail(call, ERR_INVALID,
			   "the scheme \"%.*s\" is not supported",
			   SLICE_FMT(scheme));
		return;
	}
	batch = admin_new_state(
		call, sizeof(*batch) + count * sizeof(struct row), batch_fini);
	batch->count = count;
	batch->dry_run = admin_filled(call, "dry");
	for (size_t i = 0; i < count; i++) {
		batch->rows[i].call = call;
		flow_init(&batch->rows[i].flow, call->node, call->node->main,
			  &batch->rows[i]);
	}
	admin_read_directory(call, look_up);
}
