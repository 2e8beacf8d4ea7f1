/*
 * A user who lives here may still have all mail on an old server. The migrator
 * asks the backend of --from or the default backend; without those, each
 * backend in turn. If one has the account, the user is assigned to it and
 * migrates like any other.
 */
#include "server/migrate/left_behind.h"
#include "server/migrate/migrator_impl.h"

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

static void take_over(struct migrator *migrator, bool has_local_mail)
{
	if (has_local_mail && !migrator->request.merge) {
		migrator_fail(migrator, ERR_CANNOT,
			      "the user has mail here, and mail on %.*s that "
			      "was never migrated; --merge keeps both",
			      SLICE_FMT(migrator->backend.name));
		return;
	}
	/* A delivery may come before the assignment. */
	migrator->request.merge = true;
	migrator->claim.assigns = true;
	migrator_located(migrator);
}

static void checked(void *owner, const struct old_account_result *result)
{
	struct migrator *migrator = owner;
	struct slice name = migrator->backend.name;
	enum old_account_state state = result->state;

	migrator->claim.check = NULL;
	if (!migrator_resumes(migrator))
		return;
	if (state == OLD_ACCOUNT_FULL ||
	    (state == OLD_ACCOUNT_EMPTY && !result->has_local_mail &&
	     !migrator->claim.adopted)) {
		take_over(migrator, result->has_local_mail);
	} else if (state == OLD_ACCOUNT_GROWN) {
		migrator_fail(migrator, ERR_CANNOT,
			      "the user lives here, but the INBOX on %.*s has "
			      "received mail since it was copied; bring that "
			      "mail with `murderctl import` or an IMAP client",
			      SLICE_FMT(name));
	} else if (state == OLD_ACCOUNT_UNKNOWN && !migrator->claim.adopted) {
		migrator_fail(migrator, ERR_UNAVAILABLE,
			      "the user lives here, but may have mail on %.*s: "
			      "%s",
			      SLICE_FMT(name), result->why);
	} else {
		if (state == OLD_ACCOUNT_UNKNOWN)
			migrator_finding(
				migrator, FINDING_UNCHECKED, PULL_NOTE,
				SLICE_NONE,
				"cannot look for newer mail on %.*s: %s",
				SLICE_FMT(name), result->why);
		else if (state == OLD_ACCOUNT_ABSENT &&
			 !migrator->claim.adopted)
			migrator_note(migrator, SLICE_NONE,
				      "nothing is copied from %.*s, where the "
				      "account is unknown or disabled",
				      SLICE_FMT(name));
		migrator_claim(migrator);
	}
}

void migrator_claim(struct migrator *migrator)
{
	struct imap_dial_options login;
	struct store_txn *txn;
	bool found;

	if (!migrator_read(migrator, &txn))
		return;
	migrator->claim.adopted = directory_tree_is_adopted(txn, migrator->top);
	found = next_backend(migrator, txn);
	if (!migrator_read_end(migrator, &txn))
		return;
	if (found && migrator->request.shared && !migrator->claim.adopted) {
		migrator_fail(migrator, ERR_EXISTS,
			      "a shared folder of this name was created here, "
			      "not migrated; rename or delete it first");
	} else if (!found || migrator->request.shared) {
		migrator_end(migrator, MIGRATOR_ALREADY_LOCAL);
	} else {
		login = migrator_dial_options(migrator, migrator->user);
		migrator->busy = true;
		migrator->claim.check = old_account_check(
			migrator->node, &login, checked, migrator);
	}
}

void migrator_claim_cancel(struct migrator *migrator)
{
	if (migrator->claim.check &&
	    old_account_cancel(migrator->claim.check)) {
		migrator->claim.check = NULL;
		migrator->busy = false;
	}
}

static void assigned(struct adopt_op *op)
{
	struct migrator *migrator = op->owner;

	if (!migrator_resumes(migrator))
		return;
	if (op->err) {
		migrator_store_failed(migrator, op->err,
				      "cannot assign the user to the backend");
		return;
	}
	migrator->claim.assigns = false;
	migrator->then(migrator);
}

void migrator_assign(struct migrator *migrator, migrator_step *then)
{
	const struct directory_account_set command = {
		.fields = DIRECTORY_ACCOUNT_BACKEND | DIRECTORY_ACCOUNT_HIDE,
		.account = { .user = migrator->user,
			     .backend = migrator->backend.name },
	};

	migrator->then = then;
	migrator->busy = true;
	adopt_account(&migrator->op, &command, assigned);
}
