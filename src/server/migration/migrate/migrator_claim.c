/*
 * A user who lives here may still have all mail on an old server. The migrator
 * asks the backend of --from or the default backend; without those, each
 * backend in turn. If one has the account, the user is assigned to it and
 * migrates like any other.
 *
 * Before that, the old copy of a migrated tree is searched for late mail.
 */
#include "server/accounts/foreign/route.h"
#include "server/migration/migrate/left_behind.h"
#include "server/migration/migrate/migrator_impl.h"

enum {
	SEARCH_OLD_COPY,
	CHECK_BACKEND,
	JUDGE_ACCOUNT
};

static void report_unchecked(struct migrator *migrator, struct slice backend,
			     const char *why)
{
	migrator_finding(migrator, FINDING_UNCHECKED, PULL_LOSS, SLICE_NONE,
			 "cannot look for mail on %.*s: %s", SLICE_FMT(backend),
			 why);
}

static bool find_old_copy(const struct migrator *migrator,
			  struct store_txn *txn, struct old_copy *copy_r)
{
	struct slice from = migrator->request.from;
	struct directory_user user;

	if (migrator->request.shared)
		return old_copy_find_top(txn, from, migrator->top, copy_r);
	return directory_user_find(txn, migrator->user, &user) &&
	       old_copy_find(txn, user.id, copy_r) &&
	       (from.len == 0 || slice_eq_nocase(from, copy_r->backend));
}

static void searched(void *owner, enum err err, const char *why)
{
	struct migrator *migrator = owner;
	struct slice name = migrator->claim.searched;

	migrator->claim.search = NULL;
	if (err && !migrator->ending)
		report_unchecked(migrator, name, why);
	if (migrator->findings.counts[FINDING_MAIL_LEFT][PULL_LOSS] > 0 &&
	    !migrator->request.accept_loss)
		migrator_fail(
			migrator, ERR_CANNOT,
			"it lives here, but has received mail on %.*s since it "
			"was copied; fetch it with `murderctl migrate late`",
			SLICE_FMT(name));
	migrator_resume(migrator, ERR_NONE, NULL);
}

static struct flow_next search_old_copy(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct old_copy copy;
	const struct late_mail_request request = {
		.node = migrator->node,
		.copy = &copy,
		.password = migrator->request.password,
		.findings = &migrator->findings,
		.done = searched,
		.owner = migrator,
	};
	struct store_txn *txn;

	if (!migrator_read(migrator, &txn))
		return flow_end(flow, ERR_CANCELLED);
	if (find_old_copy(migrator, txn, &copy)) {
		if (migrator->request.reader.len > 0)
			copy.login = migrator->request.reader;
		migrator->claim.searched =
			arena_slice(&migrator->arena, copy.backend);
		migrator->claim.search = late_mail_start(txn, &request);
	}
	(void)migrator_read_end(migrator, &txn);
	return migrator->claim.search ? flow_wait(CHECK_BACKEND)
				      : migrator_go(migrator, CHECK_BACKEND);
}

/* Sets `backend` to the one after the current one. False: there is none. */
static bool next_backend(struct migrator *migrator, struct store_txn *txn)
{
	struct slice from = migrator->request.from;
	struct slice last = migrator->backend.name;
	struct directory_backend backend;
	struct directory_walk walk;
	bool passed = last.len == 0;
	bool found = false;

	if (from.len > 0 ? directory_backend_find(txn, from, &backend)
			 : directory_backend_default(txn, &backend)) {
		found = passed;
	} else if (!migrator->claim.adopted && !migrator->request.shared) {
		directory_backend_walk(&walk, txn);
		while (!found && directory_backend_next(&walk, &backend)) {
			found = passed;
			passed = slice_eq(backend.name, last);
		}
		directory_walk_end(&walk);
	}
	migrator->backend = found ? backend : (struct directory_backend){ 0 };
	directory_backend_keep(&migrator->backend, &migrator->arena);
	return found;
}

/* A refusal counts only now, as no other backend has the account. */
static void stay_local(struct migrator *migrator)
{
	const struct migrator_request *request = &migrator->request;
	bool strict = !request->accept_unchecked && !request->accept_loss;

	if (migrator->claim.refuser.len > 0 &&
	    migrator->claim.searched.len == 0)
		report_unchecked(migrator, migrator->claim.refuser,
				 "the account is unknown or disabled there; "
				 "`murderctl backend check BACKEND USER` shows "
				 "how to read a disabled one");
	if (strict &&
	    migrator->findings.counts[FINDING_MESSAGES][PULL_LOSS] > 0)
		migrator_fail(
			migrator, ERR_CANNOT,
			"it lives here, but its old copy has changed; repeat "
			"the changes here, then use --accept-unchecked");
	else if (strict &&
		 migrator->findings.counts[FINDING_UNCHECKED][PULL_LOSS] > 0)
		migrator_fail(migrator, ERR_CANNOT,
			      "it lives here, but " MIGRATOR_NOT_ALL_CHECKED);
	else
		migrator_end(migrator, MIGRATOR_ALREADY_LOCAL);
}

static void checked(void *owner, const struct old_account_result *result)
{
	struct migrator *migrator = owner;

	migrator->claim.check = NULL;
	migrator->claim.account = *result;
	migrator->claim.account.why =
		arena_printf(&migrator->arena, "%s", result->why);
	migrator_resume(migrator, ERR_NONE, NULL);
}

static struct flow_next check_backend(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct directory_user owner;
	struct store_txn *txn;
	bool found;

	if (!migrator_read(migrator, &txn))
		return flow_end(flow, ERR_CANCELLED);
	migrator->claim.adopted = directory_tree_is_adopted(txn, migrator->top);
	/* A new user must not get the mail of a renamed namesake. */
	do
		found = next_backend(migrator, txn);
	while (found && foreign_route_migrated(migrator->node->settings, txn,
					       migrator->backend.name,
					       migrator->user, &owner));
	if (!migrator_read_end(migrator, &txn))
		return flow_end(flow, ERR_CANCELLED);
	if (found && !migrator->request.shared) {
		migrator->claim.check = old_account_check(
			migrator->node,
			migrator_login_for(migrator, migrator->user), checked,
			migrator);
		return flow_wait(JUDGE_ACCOUNT);
	}
	if (found && !migrator->claim.adopted)
		migrator_fail(migrator, ERR_EXISTS,
			      "a shared folder of this name was created here, "
			      "not migrated; rename or delete it first");
	else
		stay_local(migrator);
	return migrator_go(migrator, FLOW_DONE);
}

static struct flow_next take_over(struct migrator *migrator)
{
	if (migrator->claim.account.has_local_mail && !migrator->request.merge)
		migrator_fail(
			migrator, ERR_CANNOT,
			"the user has mail here, and mail on %.*s that "
			"was never migrated; `migrate user --merge` keeps both",
			SLICE_FMT(migrator->backend.name));
	/* A delivery may come before the assignment. */
	migrator->request.merge = true;
	migrator->claim.assigns = true;
	return migrator_go(migrator, FLOW_DONE);
}

static struct flow_next judge_account(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	const struct old_account_result *result = &migrator->claim.account;
	struct slice name = migrator->backend.name;
	enum old_account_state state = result->state;

	if (state == OLD_ACCOUNT_FULL ||
	    (state == OLD_ACCOUNT_EMPTY && !result->has_local_mail &&
	     !migrator->claim.adopted))
		return take_over(migrator);
	if (state == OLD_ACCOUNT_GROWN)
		migrator_fail(migrator, ERR_CANNOT,
			      "the user lives here, but the INBOX on %.*s has "
			      "received mail since it was copied; bring that "
			      "mail with `murderctl import` or an IMAP client",
			      SLICE_FMT(name));
	else if (state == OLD_ACCOUNT_UNKNOWN && !migrator->claim.adopted &&
		 !migrator->request.accept_unchecked)
		migrator_fail(migrator, ERR_UNAVAILABLE,
			      "the user lives here, but may have mail on %.*s: "
			      "%s",
			      SLICE_FMT(name), result->why);
	else if (state == OLD_ACCOUNT_UNKNOWN)
		report_unchecked(migrator, name, result->why);
	else if (state == OLD_ACCOUNT_ABSENT && result->refused)
		migrator->claim.refuser = name;
	else if (state == OLD_ACCOUNT_ABSENT &&
		 migrator->claim.searched.len == 0)
		migrator_finding(migrator, FINDING_UNCHECKED, PULL_NOTE,
				 SLICE_NONE, "the user has no INBOX on %.*s",
				 SLICE_FMT(name));
	else if (state == OLD_ACCOUNT_COPIED)
		migrator_finding(migrator, FINDING_UNCHECKED, PULL_NOTE,
				 SLICE_NONE, OLD_ACCOUNT_ONLY_INBOX);
	return migrator_go(migrator, CHECK_BACKEND);
}

static const struct flow_step steps[] = {
	[SEARCH_OLD_COPY] = { "search for late mail", search_old_copy,
			      THEN(CHECK_BACKEND), WAITS_LONG },
	[CHECK_BACKEND] = { "look for the user on a backend", check_backend,
			    THEN(JUDGE_ACCOUNT), WAITS_LONG },
	[JUDGE_ACCOUNT] = { "judge that account", judge_account,
			    THEN(CHECK_BACKEND) },
};

const struct flow_table migrator_claim = FLOW_TABLE("a migration", steps);

/* ---- the assignment ---- */

static void assigned(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	/* Another try would begin the migration. */
	if (op->err && migrator->request.assign_only) {
		migrator->switch_unknown =
			err_outcome(op->err) == OUTCOME_UNKNOWN;
		migrator_fail(migrator, op->err, "%s", adopt_err_text(op->err));
	}
	migrator->claim.assigns = op->err != ERR_NONE;
	migrator_resume(migrator, op->err,
			"cannot assign the user to the backend");
}

struct flow_next migrator_assign(struct migrator *migrator, unsigned next)
{
	const struct directory_account_set command = {
		.fields = DIRECTORY_ACCOUNT_BACKEND | DIRECTORY_ACCOUNT_HIDE,
		.account = { .user = migrator->user,
			     .backend = migrator->backend.name },
	};

	if (!migrator->claim.assigns)
		return migrator_go(migrator, next);
	adopt_account(&migrator->op, &command, assigned);
	return flow_wait(next);
}
