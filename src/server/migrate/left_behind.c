/*
 * The search for mail that local users have on a backend (left_behind.h).
 */
#include "server/migrate/left_behind.h"

#include "cluster/directory/migration.h"
#include "node/core/node.h"
#include "server/conn/server.h"
#include "server/migrate/source_names.h"

static void advance(struct left_behind *search);

static bool lives_here(struct store_txn *txn, struct slice user)
{
	struct directory_backend backend;

	return directory_user_home(txn, user, &backend) == DIRECTORY_HOME_LOCAL;
}

bool left_behind_is_possible(struct store_txn *txn, struct slice user)
{
	struct buf inbox = { 0 };
	bool adopted;

	names_add_inbox(user, &inbox);
	adopted = directory_tree_is_adopted(txn, buf_slice(&inbox));
	buf_fini(&inbox);
	return !adopted && lives_here(txn, user);
}

bool left_behind_moves_as_scripts(const struct directory_backend *backend,
				  struct slice name)
{
	return source_name_is_scripts(name) && backend->sieve.len > 0 &&
	       !slice_eq(backend->sieve, SLICE_LIT(DIRECTORY_BACKEND_NONE));
}

/* Of several backends, each would refuse the users of all the others. */
void left_behind_load(struct left_behind *search, struct store_txn *txn,
		      const struct directory_backend *backend)
{
	struct directory_account account;
	struct directory_walk walk;
	struct directory_user user;

	search->backend = *backend;
	directory_backend_keep(&search->backend, &search->arena);
	directory_user_walk(&walk, txn, SLICE_NONE);
	while (directory_user_next(&walk, &user)) {
		if (user.mailboxes == 0 || !lives_here(txn, user.name))
			continue;
		directory_account_get(txn, user.name, &account);
		search->old_logins +=
			account.learned == user.keys.version &&
			slice_eq(account.old_login.backend, backend->name);
		if (!(backend->is_default && backend->user.len > 0) &&
		    !left_behind_is_possible(txn, user.name))
			continue;
		buf_add_slice(&search->names, user.name);
		buf_add_octet(&search->names, 0);
		search->users++;
	}
	directory_walk_end(&walk);
}

static void checked(void *owner, const struct old_account_result *result)
{
	struct left_behind_job *job = owner;
	struct left_behind *search = job->search;

	job->check = NULL;
	search->running--;
	if (result->state != OLD_ACCOUNT_UNKNOWN) {
		search->checked++;
		search->failures = 0;
	} else if (search->failures++ == 0 && search->why.len == 0) {
		buf_printf(&search->why, "%.*s: %s", SLICE_FMT(job->user),
			   result->why);
	}
	if (result->state == OLD_ACCOUNT_FULL ||
	    result->state == OLD_ACCOUNT_GROWN)
		search->found = job->user;
	if (search->found.len > 0 ||
	    search->failures >= LEFT_BEHIND_FAILURES_MAX)
		search->rest = SLICE_NONE;
	advance(search);
}

static void advance(struct left_behind *search)
{
	struct imap_dial_options login = {
		.backend = &search->backend,
		.login = IMAP_DIAL_PROXY_USER,
		.proofs = search->node->server->proofs,
		.cluster = search->node->identity.cluster,
	};

	for (size_t i = 0; i < LEFT_BEHIND_JOBS && search->rest.len > 0; i++) {
		struct left_behind_job *job = &search->jobs[i];

		if (job->check)
			continue;
		login.user = slice_cut(&search->rest, 0);
		job->search = search;
		job->user = login.user;
		job->check =
			old_account_check(search->node, &login, checked, job);
		search->running++;
	}
	search->event(search);
}

void left_behind_start(struct left_behind *search, struct node *node,
		       left_behind_event *event)
{
	search->node = node;
	search->event = event;
	search->rest = buf_slice(&search->names);
	advance(search);
}

void left_behind_stop(struct left_behind *search)
{
	search->stopped = true;
	search->rest = SLICE_NONE;
	for (size_t i = 0; i < LEFT_BEHIND_JOBS; i++) {
		struct left_behind_job *job = &search->jobs[i];

		if (job->check && old_account_cancel(job->check)) {
			job->check = NULL;
			search->running--;
		}
	}
	search->event(search);
}

void left_behind_fini(struct left_behind *search)
{
	arena_fini(&search->arena);
	buf_fini(&search->names);
	buf_fini(&search->why);
}
