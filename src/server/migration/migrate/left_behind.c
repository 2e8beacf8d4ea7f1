/*
 * The search for mail that local users have on a backend (left_behind.h).
 */
#include "server/migration/migrate/left_behind.h"

#include "base/text/printable.h"
#include "cluster/access/actor.h"
#include "cluster/directory/migration/migration.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "server/accounts/foreign/route.h"
#include "server/migration/migrate/source_names.h"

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

static void load_old_copies(struct left_behind *search, struct store_txn *txn)
{
	struct directory_walk walk;
	struct old_copy copy;

	old_copy_walk(&walk, txn);
	while (old_copy_next(&walk, &copy)) {
		if (!slice_eq_nocase(copy.backend, search->backend.name) ||
		    !old_copy_is_current(txn, &copy))
			continue;
		buf_add(&search->roots, &copy.root, sizeof(copy.root));
		search->users++;
	}
	directory_walk_end(&walk);
}

static void count_old_login(struct left_behind *search,
			    const struct settings *settings,
			    struct store_txn *txn,
			    const struct directory_user *user)
{
	struct directory_account account;

	directory_account_get(txn, user->name, &account);
	if (account.learned != user->keys.version ||
	    !slice_eq(account.old_login.backend, search->backend.name))
		return;
	search->old_logins++;
	if (account.old_login.refused ||
	    !account_is_able(txn, user, ACCOUNT_LOGS_IN) ||
	    settings->login_confirm == SETTINGS_CONFIRM_ALWAYS ||
	    settings->login_confirm == SETTINGS_CONFIRM_NEVER)
		return;
	if (++search->unconfirmed > LEFT_BEHIND_NAMES_MAX)
		return;
	if (search->unconfirmed > 1)
		buf_add_str(&search->unconfirmed_names, ", ");
	printable_add(user->name, &search->unconfirmed_names);
}

/* Of several backends, each would refuse the users of all the others. */
void left_behind_load(struct left_behind *search,
		      const struct settings *settings, struct store_txn *txn,
		      const struct directory_backend *backend)
{
	struct directory_walk walk;
	struct directory_user owner;
	struct directory_user user;

	search->backend = *backend;
	directory_backend_keep(&search->backend, &search->arena);
	load_old_copies(search, txn);
	directory_user_walk(&walk, txn, SLICE_NONE);
	while (directory_user_next(&walk, &user)) {
		if (user.mailboxes == 0 || !lives_here(txn, user.name))
			continue;
		count_old_login(search, settings, txn, &user);
		if (!(backend->is_default && backend->user.len > 0) &&
		    !left_behind_is_possible(txn, user.name))
			continue;
		if (foreign_route_migrated(settings, txn, backend->name,
					   user.name, &owner))
			continue;
		buf_add_slice(&search->names, user.name);
		buf_add_octet(&search->names, 0);
		search->users++;
	}
	directory_walk_end(&walk);
}

static void skip_rest(struct left_behind *search)
{
	search->rest = SLICE_NONE;
	buf_clear(&search->roots);
}

/* `why`: the check is incomplete. `answered`: the backend is reachable. */
static void end_job(struct left_behind_job *job, bool answered, const char *why)
{
	struct left_behind *search = job->search;

	search->running--;
	search->failures = answered ? 0 : search->failures + 1;
	if (!why)
		search->checked++;
	else if (search->why.len == 0)
		buf_printf(&search->why, "%.*s: %s", SLICE_FMT(job->user), why);
	if (search->found.len > 0 ||
	    search->failures >= LEFT_BEHIND_FAILURES_MAX)
		skip_rest(search);
	advance(search);
}

static void checked(void *owner, const struct old_account_result *result)
{
	struct left_behind_job *job = owner;
	struct left_behind *search = job->search;
	enum old_account_state state = result->state;

	job->check = NULL;
	if (state == OLD_ACCOUNT_FULL || state == OLD_ACCOUNT_GROWN) {
		search->found = job->user;
		search->found_late = false;
	}
	if (state == OLD_ACCOUNT_ABSENT && result->refused &&
	    search->refused++ == 0)
		search->first_refused = job->user;
	if (state == OLD_ACCOUNT_UNKNOWN)
		end_job(job, result->refused, result->why);
	else
		end_job(job, true,
			state == OLD_ACCOUNT_COPIED ? OLD_ACCOUNT_ONLY_INBOX
						    : NULL);
}

static void searched(void *owner, enum err err, const char *why)
{
	struct left_behind_job *job = owner;

	job->late = NULL;
	job->search->may_hide_folders |= job->limits.may_hide_folders;
	if (job->findings.counts[FINDING_MAIL_LEFT][PULL_LOSS] > 0) {
		job->search->found = job->user;
		job->search->found_late = true;
	}
	if (job->findings.counts[FINDING_MESSAGES][PULL_LOSS] > 0 &&
	    job->search->changed++ == 0)
		job->search->first_changed = job->user;
	if (!err)
		why = job->findings.counts[FINDING_UNCHECKED][PULL_LOSS] == 0
			      ? job->limits.unwatched
			      : "a folder cannot be read";
	finding_set_fini(&job->findings);
	end_job(job, err != ERR_UNAVAILABLE, why);
}

static void start_check(struct left_behind *search, struct left_behind_job *job)
{
	job->user = slice_cut(&search->rest, 0);
	job->check = old_account_check(
		search->node,
		old_server_login_for(search->node, &search->backend, job->user,
				     SLICE_NONE),
		checked, job);
	search->running++;
}

/* The job stays free if the record cannot be read. */
static void start_search(struct left_behind *search,
			 struct left_behind_job *job)
{
	struct old_copy copy;
	const struct late_mail_request request = {
		.node = search->node,
		.copy = &copy,
		.findings = &job->findings,
		.limits_r = &job->limits,
		.done = searched,
		.owner = job,
	};
	struct store_txn *txn;
	uint64_t root;

	search->roots.len -= sizeof(root);
	memcpy(&root, search->roots.data + search->roots.len, sizeof(root));
	if (node_read_begin(search->node, 0, &txn)) {
		if (old_copy_find(txn, root, &copy)) {
			job->user = arena_slice(&search->arena,
						names_is_personal(copy.top)
							? copy.login
							: copy.top);
			job->late = late_mail_start(txn, &request);
			search->running++;
		}
		store_end(&txn);
	}
	if (!job->late && search->why.len == 0)
		buf_add_str(
			&search->why,
			"a user was removed, or the directory cannot be read");
}

static void advance(struct left_behind *search)
{
	for (size_t i = 0; i < LEFT_BEHIND_JOBS; i++) {
		struct left_behind_job *job = &search->jobs[i];

		job->search = search;
		while (!job->check && !job->late && search->roots.len > 0)
			start_search(search, job);
		if (!job->check && !job->late && search->rest.len > 0)
			start_check(search, job);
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
	skip_rest(search);
	for (size_t i = 0; i < LEFT_BEHIND_JOBS; i++) {
		late_mail_stop(search->jobs[i].late);
		old_account_stop(search->jobs[i].check);
	}
	search->event(search);
}

void left_behind_fini(struct left_behind *search)
{
	arena_fini(&search->arena);
	buf_fini(&search->names);
	buf_fini(&search->roots);
	buf_fini(&search->why);
	buf_fini(&search->unconfirmed_names);
}
