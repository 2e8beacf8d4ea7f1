/*
 * The steps of a comparison, in the migrator's flow, and its results.
 */
#include "server/migration/migrate/compare/comparison.h"

#include "base/digest.h"
#include "base/mem.h"
#include "base/pack.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/mailboxes/quota_roots.h"
#include "server/accounts/login/login_request.h"
#include "server/migration/migrate/compare/comparison_impl.h"
#include "server/migration/migrate/left_behind.h"

#define ROUNDS_MAX 20 /* of one migration */

struct folder *comparison_next_folder(const struct pull *pull,
				      const struct folder *folder)
{
	struct folder *next = pull_folder_after(pull, folder);

	while (next && (!next->listed || next->failures >= PULL_FAILURES_MAX))
		next = pull_folder_after(pull, next);
	return next;
}

/* Private folders may come and go without another comparison. */
static uint64_t digest_sharing(const struct pull *pull)
{
	uint64_t digest = 0;

	for (const struct folder *it = comparison_next_folder(pull, NULL); it;
	     it = comparison_next_folder(pull, it)) {
		if (it->has_acl && it->correction.acl.len == 0 &&
		    !pull_folder_is_shared(pull, it))
			continue;
		digest = digest * 31 + xxh3(buf_slice(&it->name));
		digest = digest * 31 + xxh3(buf_slice(&it->acl.text));
	}
	return digest;
}

bool comparison_is_due(const struct migrator *migrator)
{
	return !migrator->comparison ||
	       migrator->comparison->digest != digest_sharing(migrator->pull);
}

/* ---- the steps ---- */

enum {
	CHECK_ACLS,
	READ_VIEW,
	CHECK_VIEW,
	CONCLUDE
};

static struct flow_next check_acls(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct comparison *comparison = migrator->comparison;
	struct store_txn *txn;

	for (struct folder *it = comparison_next_folder(migrator->pull, NULL);
	     it; it = comparison_next_folder(migrator->pull, it))
		source_acl_drop_correction(&it->acl, &it->correction);
	if (comparison->round == ROUNDS_MAX) {
		migrator_fail(migrator, ERR_UNAVAILABLE,
			      "the ACLs on the old server keep changing; run "
			      "the command again later");
	} else if (migrator_read(migrator, &txn)) {
		comparison_check_acls(comparison, txn);
		comparison_choose_users(comparison, txn);
		(void)migrator_read_end(migrator, &txn);
	}
	return flow_go(flow, READ_VIEW);
}

static bool is_owner(const struct comparison *comparison)
{
	return comparison->users_done == 0 &&
	       !comparison->migrator->request.shared;
}

/* In a Cyrus murder, the switch does not change the owner's view of others. */
static void plan_view(struct comparison *comparison, struct old_view *view)
{
	struct migrator *migrator = comparison->migrator;
	const struct pull *pull = migrator->pull;
	const struct folder *top = pull_folder_find(pull, migrator->top);
	/* With acl_defaults_from_inbox, which GETACL does not show. */
	bool inherited = top && pull_is_dovecot(pull) &&
			 pull_folder_is_shared(pull, top);
	struct store_txn *txn;

	view->spells_owners_in_full = comparison->spells_owners_in_full;
	view->only_tree = !is_owner(comparison) || migrator->located;
	view->with_hidden = !view->only_tree;
	view->with_quota = is_owner(comparison) || (migrator->request.shared &&
						    !comparison->knows_quota);
	if (!view->only_tree && migrator_read(migrator, &txn)) {
		differences_expect_shared(migrator->node->settings, txn, view);
		(void)migrator_read_end(migrator, &txn);
	}
	if (is_owner(comparison))
		return;
	for (const struct folder *it = comparison_next_folder(pull, NULL); it;
	     it = comparison_next_folder(pull, it)) {
		if (inherited || !it->has_acl || it->acl.global.len > 0 ||
		    pull_folder_is_shared(pull, it)) {
			buf_add_slice(&view->expected, buf_slice(&it->name));
			buf_add_octet(&view->expected, 0);
		}
	}
}

static struct flow_next read_view(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct comparison *comparison = migrator->comparison;
	struct slice user;

	if (migrator->ending ||
	    comparison->users_done == comparison->user_count)
		return flow_go(flow, CONCLUDE);
	user = comparison->users[comparison->users_done].name;
	comparison->reader.view = old_view_new(user);
	plan_view(comparison, comparison->reader.view);
	return view_reader_await(&comparison->reader, flow,
				 migrator_login_for(migrator, user),
				 CHECK_VIEW);
}

static void report_unread(struct comparison *comparison, enum err err,
			  const char *why)
{
	struct migrator *migrator = comparison->migrator;
	const struct finding finding = {
		.kind = FINDING_UNCHECKED,
		.severity = PULL_LOSS,
		.user = comparison->users[comparison->users_done].name,
		.cure = "run the command again, or use --accept-unchecked",
	};
	/* With the owner's own password, there is no login for others. */
	bool refused = err == ERR_AUTH || migrator->backend.user.len == 0;
	struct store_txn *txn;

	if (is_owner(comparison) || !refused) {
		finding_set_add(
			&comparison->findings, finding,
			"cannot compare the rights and folders of %.*s: %s",
			SLICE_FMT(finding.user), why);
	} else if (migrator_read(migrator, &txn)) {
		comparison_check_refused(comparison, txn, why);
		(void)migrator_read_end(migrator, &txn);
	}
}

/* A reader who was added here can log in, whatever the old server says. */
static bool is_namesake(const struct comparison *comparison,
			struct store_txn *txn)
{
	struct slice name = comparison->users[comparison->users_done].name;
	struct directory_user user;

	return !is_owner(comparison) && left_behind_is_possible(txn, name) &&
	       directory_user_find(txn, name, &user) &&
	       login_has_password(comparison->migrator->node, txn, &user);
}

static struct flow_next check_view(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct comparison *comparison = migrator->comparison;
	struct view_reader *reader = &comparison->reader;
	struct store_txn *txn;

	if (flow->err && !migrator->ending) {
		report_unread(comparison, flow->err, reader->server.reason);
	} else if (!flow->err && migrator_read(migrator, &txn)) {
		if (reader->server.bypassed && is_namesake(comparison, txn))
			comparison_check_refused(
				comparison, txn,
				"the old server refuses that user's logins");
		comparison_check_view(comparison, txn);
		(void)migrator_read_end(migrator, &txn);
	}
	comparison->spells_owners_in_full = reader->view->spells_owners_in_full;
	old_view_free(&reader->view);
	comparison->users_done++;
	migrator->pull->counts.progress++;
	return flow_go(flow, READ_VIEW);
}

static struct flow_next conclude(struct flow *flow)
{
	struct migrator *migrator = flow->owner;
	struct comparison *comparison = migrator->comparison;
	const struct pull *pull = migrator->pull;
	bool needs_pass = comparison_report(comparison, NULL, NULL) > 0;

	for (const struct folder *it = comparison_next_folder(pull, NULL); it;
	     it = comparison_next_folder(pull, it))
		needs_pass |= !slice_eq(buf_slice(&it->acl.text),
					buf_slice(&it->staged_acl));
	comparison_check_shared_seen(comparison);
	comparison->digest = digest_sharing(pull);
	comparison->needs_pass = needs_pass;
	return migrator_go(migrator, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[CHECK_ACLS] = { "check the ACLs", check_acls, THEN(READ_VIEW) },
	[READ_VIEW] = { "read a user's view", read_view,
			THEN(CHECK_VIEW, CONCLUDE), WAITS_LONG },
	[CHECK_VIEW] = { "compare it", check_view, THEN(READ_VIEW),
			 TAKES_ERRORS },
	[CONCLUDE] = { "conclude", conclude, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("a migration", steps);

struct flow_next comparison_run(struct migrator *migrator, unsigned next)
{
	struct comparison *comparison = mem_zalloc(1, sizeof(*comparison));

	if (migrator->comparison)
		comparison->round = migrator->comparison->round + 1;
	comparison_free(&migrator->comparison);
	migrator->comparison = comparison;
	comparison->migrator = migrator;
	comparison->reader.config.top = migrator->top;
	comparison->reader.config.cyrus = migrator->located;
	return flow_call(&migrator->flow, &table, next);
}

void comparison_stop(struct comparison *comparison)
{
	if (comparison)
		old_server_stop(&comparison->reader.server);
}

/* ---- results ---- */

bool comparison_needs_pass(const struct comparison *comparison)
{
	return comparison->needs_pass;
}

uint64_t comparison_report(const struct comparison *comparison,
			   pull_finding *visit, void *arg)
{
	return comparison
		       ? finding_set_report(&comparison->findings, visit, arg)
		       : 0;
}

uint64_t comparison_error_count(const struct comparison *comparison,
				enum finding_kind kind)
{
	return comparison ? comparison->findings.counts[kind][PULL_LOSS] : 0;
}

struct slice comparison_readers(const struct comparison *comparison)
{
	return comparison ? buf_slice(&comparison->readers) : SLICE_NONE;
}

void comparison_name_readable(const struct comparison *comparison,
			      struct slice reader)
{
	struct unpack in = unpack_of(SLICE_NONE);

	if (!comparison)
		return;
	for (size_t i = 0; i < comparison->user_count; i++) {
		if (slice_eq(comparison->users[i].name, reader))
			in = unpack_of(
				buf_slice(&comparison->users[i].readable));
	}
	while (in.rest.len > 0) {
		struct slice name = unpack_bytes(&in, SIZE_MAX);
		struct slice raw = unpack_bytes(&in, SIZE_MAX);
		struct folder *folder =
			pull_folder_find(comparison->migrator->pull, name);

		if (folder && folder->staged.id != 0 &&
		    folder->messages.count > 0 && folder->reader_raw.len == 0) {
			buf_add_slice(&folder->reader_raw, raw);
			folder->reader_expected = true;
		}
	}
}

static bool copy_shared_quota(struct comparison *comparison, adopt_done *done)
{
	struct migrator *migrator = comparison->migrator;
	const struct folder *top =
		pull_folder_find(migrator->pull, migrator->top);
	struct directory_annotate command = {
		.mailbox = top ? top->staged.id : 0,
		.migration = migrator->begun.migration,
		.staged_name = migrator->top,
	};
	struct buf changes = { 0 };

	if (command.mailbox == 0) /* it was deleted meanwhile */
		return false;
	quota_shared_add_change(comparison->shared_quota, &changes);
	command.changes = buf_slice(&changes);
	adopt_annotate(&migrator->op, &command, done);
	buf_fini(&changes);
	return true;
}

bool comparison_copy_quota(struct comparison *comparison, adopt_done *done)
{
	if (comparison && comparison->sets_shared_quota)
		return copy_shared_quota(comparison, done);
	if (!comparison || comparison->quota.fields == 0)
		return false;
	adopt_set_user(&comparison->migrator->op, &comparison->quota, done);
	return true;
}

void comparison_free(struct comparison **comparisonp)
{
	struct comparison *comparison = *comparisonp;

	if (!comparison)
		return;
	*comparisonp = NULL;
	view_reader_fini(&comparison->reader);
	finding_set_fini(&comparison->findings);
	buf_fini(&comparison->readers);
	for (size_t i = 0; i < comparison->user_count; i++)
		buf_fini(&comparison->users[i].readable);
	arena_fini(&comparison->arena);
	mem_free(comparison);
}
