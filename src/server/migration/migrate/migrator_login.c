/*
 * How the migrator logs in at the old server, and how the user will log in
 * here. Before a hold:
 *
 *   PASSWORD  store the user's own password, which the old server has accepted;
 *             or have a learned one confirmed at its next use
 *   PROVE     run the slow checks of authzid_check.h for ManageSieve and POP3
 */
#include "io/pool.h"
#include "server/core/conn/server.h"
#include "server/accounts/login/login_request.h"
#include "server/migration/migrate/migrator_impl.h"
#include "server/core/outbound/authzid_check.h"

static void prove_next(struct migrator *migrator);

struct imap_dial_options migrator_dial_options(const struct migrator *migrator,
					       struct slice user)
{
	const struct migrator_request *request = &migrator->request;
	bool own = request->password.len > 0 &&
		   slice_eq(user,
			    request->shared ? request->reader : migrator->user);

	return (struct imap_dial_options){
		.backend = &migrator->backend,
		.login = own ? IMAP_DIAL_PASSWORD : IMAP_DIAL_PROXY_USER,
		.proofs = migrator->node->server->proofs,
		.user = user,
		.password = own ? request->password : SLICE_NONE,
		.cluster = migrator->node->identity.cluster,
	};
}

/* ---- PASSWORD ---- */

static void account_stored(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	if (!migrator_resumes(migrator))
		return;
	/* STALE: a login or an administrator has just set a password. */
	if (op->err && op->err != ERR_STALE)
		migrator_store_failed(migrator, op->err,
				      "cannot store the password");
	else
		prove_next(migrator);
}

static bool has_old_logins(const struct migrator *migrator)
{
	return node_has(migrator->node, FEATURE_OLD_LOGIN);
}

static void store_keys(struct task *task)
{
	struct migrator *migrator =
		container_of(task, struct migrator, login.task);
	struct directory_account_set command = {
		.fields = DIRECTORY_ACCOUNT_LEARN,
		.account.user = migrator->user,
		.keys = login_stored_keys(&migrator->login.keys),
	};

	if (!migrator_resumes(migrator))
		return;
	if (command.keys.iterations == 0) {
		migrator_fail(migrator, ERR_INVALID,
			      "the password has characters that cannot be used "
			      "here; set one with `murderctl user passwd`");
		return;
	}
	command.keys.version = migrator->login.key_version;
	if (has_old_logins(migrator))
		command.fields |= DIRECTORY_ACCOUNT_OLD_LOGIN;
	migrator->busy = true;
	adopt_account(&migrator->op, &command, account_stored);
}

/* On a worker. */
static void make_keys(struct task *task)
{
	struct migrator *migrator =
		container_of(task, struct migrator, login.task);

	if (auth_keys_make(&migrator->login.keys, migrator->request.password,
			   migrator->node->random))
		migrator->login.keys = (struct auth_keys){ 0 };
	task_post(io_loop_executor(migrator->node->main), task, store_keys);
}

static void store_old_login(struct migrator *migrator, bool refused)
{
	const struct directory_account_set command = {
		.fields = DIRECTORY_ACCOUNT_OLD_LOGIN,
		.account.user = migrator->user,
		.account.old_login = { .backend = migrator->backend.name,
				       .address = migrator->backend.imap,
				       .user = migrator->user,
				       .refused = refused },
	};

	migrator->busy = true;
	adopt_account(&migrator->op, &command, account_stored);
}

void migrator_prepare_logins(struct migrator *migrator, migrator_step *then)
{
	struct directory_account account;
	struct directory_user user = { 0 };
	struct store_txn *txn;
	bool needed;
	bool learned;

	if (migrator->request.shared) {
		then(migrator);
		return;
	}
	if (!migrator_read(migrator, &txn))
		return;
	needed = directory_user_find(txn, migrator->user, &user) &&
		 !login_settings_are_external(migrator->node->settings);
	directory_account_get(txn, migrator->user, &account);
	if (!migrator_read_end(migrator, &txn))
		return;
	learned = account.learned != 0 && account.learned == user.keys.version;
	migrator->then = then;
	migrator->login.proven = 0;
	migrator->login.key_version = user.keys.version;
	if (needed && migrator->request.password.len > 0 &&
	    (learned ||
	     (user.keys.iterations == 0 && user.keys.hash.len == 0))) {
		migrator->busy = true;
		io_pool_post_login(migrator->node->pool, 0,
				   &migrator->login.task, make_keys);
	} else if (needed && learned && has_old_logins(migrator)) {
		store_old_login(migrator, account.old_login.refused);
	} else {
		prove_next(migrator);
	}
}

/* ---- PROVE ---- */

/* A failure comes again when the scripts or UIDLs are read, and is reported. */
static void proven(void *owner,
		   const struct imap_dial_result *result unused_arg)
{
	struct migrator *migrator = owner;

	migrator->login.check = NULL;
	if (migrator->next == NULL)
		prove_next(migrator);
}

static void prove_next(struct migrator *migrator)
{
	static const enum backend_protocol protocols[] = { BACKEND_SIEVE,
							   BACKEND_POP3 };
	struct io_loop *loop = migrator->node->main;
	struct imap_dial_options options =
		migrator_dial_options(migrator, migrator->user);

	options.done = proven;
	options.owner = migrator;
	while (migrator->login.proven < ARRAY_LEN(protocols)) {
		options.protocol = protocols[migrator->login.proven++];
		if (backend_address(options.backend, options.protocol).len >
			    0 &&
		    authzid_needs_check(loop, &options)) {
			migrator->login.check =
				authzid_check_start(loop, &options);
			return;
		}
	}
	migrator->then(migrator);
}
