/*
 * How the migrator logs in at the old server, and how the user will log in
 * here.
 */
#include "server/accounts/login/login_request.h"
#include "server/migration/migrate/migrator_impl.h"

struct imap_dial_options migrator_login_for(const struct migrator *migrator,
					    struct slice user)
{
	const struct migrator_request *request = &migrator->request;
	bool own = request->password.len > 0 &&
		   slice_eq(user,
			    request->shared ? request->reader : migrator->user);

	return old_server_login_for(migrator->node, &migrator->backend, user,
				    own ? request->password : SLICE_NONE);
}

/* ---- before a hold ---- */

enum {
	CHECK_PASSWORD,
	STORE_KEYS,
	PROVE
};

/* STALE: a login or an administrator has just set a password. */
static void account_stored(struct adopt_op *op)
{
	migrator_resume(op->owner, op->err == ERR_STALE ? ERR_NONE : op->err,
			"cannot store the password");
}

/* On a worker. */
static enum err make_keys(struct flow *flow)
{
	struct migrator *migrator = flow->owner;

	return auth_keys_make(&migrator->login.keys, migrator->request.password,
			      flow->node->random);
}

/*
 * The user's own password, which the old server has accepted, is stored. A
 * learned one is confirmed at its next use.
 */
static struct flow_next check_password(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct directory_account_set command = {
		.fields = DIRECTORY_ACCOUNT_OLD_LOGIN,
		.account.user = migrator->user,
		.account.old_login = { .backend = migrator->backend.name,
				       .address = migrator->backend.imap,
				       .user = migrator->user },
	};
	struct directory_account account;
	struct directory_user user = { 0 };
	struct store_txn *txn;
	bool needed;
	bool learned;

	if (migrator->request.shared || !migrator_read(migrator, &txn))
		return migrator_go(migrator, FLOW_DONE);
	needed = directory_user_find(txn, migrator->user, &user) &&
		 !login_settings_are_external(flow->node->settings);
	directory_account_get(txn, migrator->user, &account);
	learned = account.learned != 0 && account.learned == user.keys.version;
	migrator->login.proven = 0;
	migrator->login.key_version = user.keys.version;
	if (!migrator_read_end(migrator, &txn) || !needed)
		return migrator_go(migrator, PROVE);
	if (migrator->request.password.len > 0 &&
	    (learned || (user.keys.iterations == 0 && user.keys.hash.len == 0)))
		return flow_on_login_worker(flow, 0, make_keys, STORE_KEYS);
	if (!learned)
		return flow_go(flow, PROVE);
	command.account.old_login.refused = account.old_login.refused;
	adopt_account(&migrator->op, &command, account_stored);
	return flow_wait(PROVE);
}

static struct flow_next store_keys(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct directory_account_set command = {
		.fields = DIRECTORY_ACCOUNT_LEARN | DIRECTORY_ACCOUNT_OLD_LOGIN,
		.account.user = migrator->user,
	};

	if (flow->err)
		migrator_fail(migrator, ERR_INVALID,
			      "the password has characters that cannot be used "
			      "here; set one with `murderctl user passwd`");
	if (migrator_is_halted(migrator))
		return flow_end(flow, ERR_CANCELLED);
	command.keys = login_stored_keys(&migrator->login.keys);
	command.keys.version = migrator->login.key_version;
	adopt_account(&migrator->op, &command, account_stored);
	return flow_wait(PROVE);
}

/* A failure comes again when the scripts or UIDLs are read, and is reported. */
static void proven(void *owner,
		   const struct imap_dial_result *result unused_arg)
{
	struct migrator *migrator = owner;

	migrator->login.check = NULL;
	migrator_resume(migrator, ERR_NONE, NULL);
}

/* The checks of authzid_check.h are slow. */
static struct flow_next prove(struct flow *flow)
{
	static const enum backend_protocol protocols[] = { BACKEND_SIEVE,
							   BACKEND_POP3 };
	struct migrator *migrator = flow->owner;
	struct imap_dial_options options =
		migrator_login_for(migrator, migrator->user);

	if (migrator->login.proven == ARRAY_LEN(protocols))
		return flow_end(flow, ERR_NONE);
	options.protocol = protocols[migrator->login.proven++];
	options.done = proven;
	options.owner = migrator;
	if (backend_address(options.backend, options.protocol).len == 0 ||
	    !authzid_needs_check(flow->loop, &options))
		return flow_go(flow, PROVE);
	migrator->login.check = authzid_check_start(flow->loop, &options);
	return flow_wait(PROVE);
}

static const struct flow_step steps[] = {
	[CHECK_PASSWORD] = { "check the password", check_password,
			     THEN(STORE_KEYS, PROVE) },
	[STORE_KEYS] = { "store the password", store_keys, THEN(PROVE),
			 TAKES_ERRORS },
	[PROVE] = { "test the proxy user", prove, THEN(PROVE), WAITS_LONG },
};

const struct flow_table migrator_prepare_logins =
	FLOW_TABLE("a migration", steps);
