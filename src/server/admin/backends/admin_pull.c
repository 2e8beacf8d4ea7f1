/*
 * Live migration from foreign backends. One request migrates one tree:
 *
 *   request  {"cmd":"migrate.tree","args":{"name":"jane"}}
 *   answer   {"progress":{"pass":1,"held":false,"checked":n,"listed":n,..}}
 *   answer   {"progress":{"finding":{"loss":true,"folder":"..","text":".."}}}
 *   answer   {"ok":true,"result":{"outcome":"switched",..}}
 *
 * The migration stops when the connection closes. murderctl opens one for each
 * of its jobs.
 */
#include "base/text/printable.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/undo/undo.h"
#include "node/settings/user_names.h"
#include "server/accounts/foreign/move_guard.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_list.h"
#include "server/admin/admin_preview.h"
#include "server/admin/backends/admin_cutover.h"
#include "server/health/stalls.h"
#include "server/health/troubles.h"
#include "server/core/conn/server.h"
#include "server/migration/migrate/compare/verifier.h"
#include "server/migration/migrate/late_job.h"
#include "server/migration/migrate/left_behind.h"
#include "server/migration/migrate/migrator.h"

/* The old server's texts and names may have any bytes. */
static json_t *printable_string(struct slice text)
{
	struct buf safe = { 0 };
	json_t *string;

	printable_add(text, &safe);
	string = admin_string(buf_slice(&safe));
	buf_fini(&safe);
	return string;
}

/* ---- migrate.tree ---- */

static void send_progress(void *owner, const struct migrator_progress *progress)
{
	const struct pull_counts *counts = &progress->counts;
	const struct admin_call *call = owner;

	if (progress->advanced)
		stalls_note_migrated(call->node, progress->token);
	admin_progress(owner,
		       json_pack("{s:i, s:b, s:I, s:I, s:I}", "pass",
				 (int)progress->pass, "held", progress->held,
				 "checked", (json_int_t)counts->checked,
				 "listed", (json_int_t)counts->listed, "bytes",
				 (json_int_t)counts->copied_bytes));
}

static void send_finding(void *owner, const struct finding *finding)
{
	admin_progress(
		owner,
		json_pack("{s:{s:s, s:b, s:o, s:o, s:o, s:o, s:o*}}", "finding",
			  "kind", finding_kind_name(finding->kind), "loss",
			  finding->severity == PULL_LOSS, "folder",
			  printable_string(finding->folder), "user",
			  printable_string(finding->user), "text",
			  printable_string(finding->text), "cure",
			  printable_string(slice_str(finding_cure(finding))),
			  "site_wide",
			  finding->site_wide ? json_true() : NULL));
}

static void send_summary(struct admin_call *call)
{
	admin_ok(call, json_incref(call->state));
}

/* The old server was asked, and has no mail for the user. */
static void settle_user(struct admin_call *call, json_t *summary)
{
	call->state = admin_keep(call, summary);
	call->stop = NULL;
	admin_cutover_settle_user(call, send_summary);
}

static void send_result(void *owner, const struct migrator_result *result)
{
	static const char *const outcomes[] = {
		[MIGRATOR_SWITCHED] = "switched",
		[MIGRATOR_ALREADY_LOCAL] = "local",
		[MIGRATOR_ASSIGNED] = "assigned",
		[MIGRATOR_WOULD_SWITCH] = "would-switch",
		[MIGRATOR_FAILED] = "failed",
		[MIGRATOR_UNKNOWN] = "unknown",
		[MIGRATOR_SAME] = "same",
		[MIGRATOR_DIFFERS] = "differs",
		[MIGRATOR_ABSENT] = "absent",
		[MIGRATOR_FETCHED] = "fetched",
	};
	struct admin_call *call = owner;
	json_t *summary = json_pack(
		"{s:o, s:s, s:o, s:I, s:I, s:I, s:I, s:i, s:I}", "name",
		printable_string(result->name), "outcome",
		outcomes[result->outcome], "from",
		printable_string(result->backend), "folders",
		(json_int_t)result->totals.folders, "messages",
		(json_int_t)result->totals.messages, "bytes",
		(json_int_t)result->totals.bytes, "copied",
		(json_int_t)result->copied, "passes", (int)result->passes,
		"held_ms", (json_int_t)result->held_ms);
	struct buf why = { 0 };

	field_mark(summary, "skips_scripts", result->skips_scripts);
	field_mark(summary, "may_hide_folders", result->may_hide_folders);
	field_mark(summary, "skips_uidls", result->skips_uidls);
	if (result->outcome == MIGRATOR_ALREADY_LOCAL &&
	    !admin_is(call, "dry", "yes") && !admin_is(call, "shared", "yes") &&
	    !move_guard_awaits_backend_now(call->node)) {
		settle_user(call, summary);
		return;
	}
	if (result->outcome != MIGRATOR_FAILED &&
	    result->outcome != MIGRATOR_UNKNOWN) {
		admin_ok(call, summary);
		return;
	}
	admin_progress(call, FIELDS("summary", summary));
	printable_add(result->why, &why);
	admin_fail(call, result->err, "%s", buf_cstr(&why));
	buf_fini(&why);
}

static const struct migrator_events events = {
	.progress = send_progress,
	.finding = send_finding,
	.done = send_result,
};

static size_t watch_connection(struct admin_call *call, struct slice in)
{
	if (call->stop && admin_is_gone(call))
		call->stop(call);
	return in.len;
}

/* The job becomes the call's state. It stops when the caller hangs up. */
static void watch(struct admin_call *call, void *job, admin_step *stop)
{
	call->state = job;
	call->stop = stop;
	admin_set_raw(call, watch_connection);
}

static void stop_migrator(struct admin_call *call)
{
	migrator_stop(call->state, admin_is_gone(call)
					   ? "murderctl was interrupted"
					   : "murderd is stopping");
}

void admin_migrate_tree(struct admin_call *call)
{
	struct troubles *troubles = call->node->server->troubles;
	struct migrator_request request = {
		.name = admin_name(call),
		.shared = admin_is(call, "shared", "yes"),
		.from = admin_text_or_none(call, "from"),
		.reader = admin_text_or_none(call, "user"),
		.password = admin_text_or_none(call, "password"),
		.exclude = admin_text_or_none(call, "exclude"),
		.merge = admin_is(call, "merge", "yes"),
		.dry_run = admin_is(call, "dry", "yes"),
		.accept_loss = admin_is(call, "accept-loss", "yes"),
		.accept_unchecked = admin_is(call, "accept-unchecked", "yes"),
		.accept_wider = admin_is(call, "accept-wider-rights", "yes"),
		.shared_seen = admin_is(call, "shared-seen", "yes"),
		.reuse_uidvalidity = admin_is(call, "reuse-uidvalidity", "yes"),
		.no_password = admin_is(call, "no-password", "yes"),
		.needs_sieve = troubles_may_offer(troubles, NEED_SIEVE),
		.needs_pop3 = troubles_may_offer(troubles, NEED_POP3),
	};

	watch(call, migrator_start(call->node, &request, &events, call),
	      stop_migrator);
}

/* One user of `migrate assign`. */
void admin_migrate_claim(struct admin_call *call)
{
	struct migrator_request request = {
		.name = admin_name(call),
		.assign_only = true,
		.from = admin_text_or_none(call, "from"),
		.password = admin_text_or_none(call, "password"),
		.accept_unchecked = admin_is(call, "accept-unchecked", "yes"),
	};

	watch(call, migrator_start(call->node, &request, &events, call),
	      stop_migrator);
}

/* ---- migrate.compare: one user of `migrate verify` ---- */

static void stop_verifier(struct admin_call *call)
{
	verifier_stop(call->state, "the comparison was interrupted");
}

static void start_verifier(struct admin_call *call)
{
	struct migrator_request request = {
		.name = admin_name(call),
		.from = admin_text_or_none(call, "from"),
		.password = admin_text_or_none(call, "password"),
		.exclude = admin_text_or_none(call, "exclude"),
		.accept_unchecked = admin_is(call, "accept-unchecked", "yes"),
	};

	watch(call, verifier_start(call->node, &request, &events, call),
	      stop_verifier);
	if (admin_is_gone(call))
		stop_verifier(call);
}

void admin_migrate_compare(struct admin_call *call)
{
	admin_read_index(call, start_verifier);
}

/* ---- migrate.fetch: one tree of `migrate late` ---- */

static void stop_fetch(struct admin_call *call)
{
	late_job_stop(call->state);
}

void admin_migrate_fetch(struct admin_call *call)
{
	const struct migrator_request request = {
		.name = admin_name(call),
		.shared = admin_is(call, "shared", "yes"),
		.from = admin_text_or_none(call, "from"),
		.reader = admin_text_or_none(call, "user"),
		.password = admin_text_or_none(call, "password"),
		.merge = admin_is(call, "merge", "yes"),
	};

	watch(call, late_job_start(call->node, &request, &events, call),
	      stop_fetch);
}

/* ---- migrate.candidates: what --all means ---- */

static void add_candidate(const struct admin_call *call,
			  struct admin_page *page, struct slice name,
			  bool shared, struct slice backend)
{
	struct slice from = admin_text_or_none(call, "from");

	if (from.len == 0 || slice_eq_nocase(from, backend))
		field_append(page->items,
			     FIELDS("name", name, "shared", shared));
}

/* Cyrus keeps deleted folders below DELETED, and others that begin with '#'. */
static bool is_cyrus_internal(struct slice root)
{
	struct slice local = names_local(root);

	return slice_eq(local, SLICE_LIT("DELETED")) ||
	       slice_has_prefix(local, SLICE_LIT("#"));
}

static void add_located(struct admin_call *call, struct store_txn *txn,
			struct admin_page *page)
{
	struct directory_mailbox mailbox;
	struct directory_backend backend;
	struct directory_walk walk;
	struct buf owner = { 0 };

	directory_mailbox_walk(&walk, txn, SLICE_NONE, page->after);
	while (!page->is_full && directory_mailbox_next(&walk, &mailbox)) {
		struct slice root = names_root(mailbox.name);
		struct directory_mailbox top;

		admin_page_visit(page, mailbox.name, 0);
		/* A tree whose top is no mailbox is found by its children. */
		if (mailbox.group != 0 || is_cyrus_internal(root) ||
		    (root.len < mailbox.name.len &&
		     (names_is_personal(root) ||
		      directory_mailbox_find(txn, root, &top))))
			continue;
		/* One on an unknown server is listed, so that it is reported.
		 */
		if (!directory_backend_of_location(txn, mailbox.location,
						   &backend))
			backend.name = SLICE_NONE;
		buf_clear(&owner);
		if (names_add_owner(root, &owner))
			add_candidate(call, page, buf_slice(&owner), false,
				      backend.name);
		else
			add_candidate(call, page, root, true, backend.name);
	}
	directory_walk_end(&walk);
	buf_fini(&owner);
}

static void add_local_users(struct admin_call *call, struct store_txn *txn,
			    struct admin_page *page)
{
	struct directory_backend backend;
	struct directory_walk walk;
	struct directory_user user;

	if (!admin_is(call, "local", "yes"))
		return;
	directory_user_walk(&walk, txn, page->after);
	while (!page->is_full && directory_user_next(&walk, &user)) {
		admin_page_visit(page, user.name, 0);
		if (user.mailboxes > 0 &&
		    directory_user_home(txn, user.name, &backend) ==
			    DIRECTORY_HOME_LOCAL)
			add_candidate(call, page, user.name, false,
				      admin_text_or_none(call, "from"));
	}
	directory_walk_end(&walk);
}

/* Users of `user add` and `user import` may have mail there too. */
static void add_default_users(struct admin_call *call, struct store_txn *txn,
			      struct admin_page *page)
{
	struct directory_backend backend;
	struct directory_walk walk;
	struct directory_user user;

	if (!directory_backend_default(txn, &backend))
		return;
	directory_user_walk(&walk, txn, page->after);
	while (!page->is_full && directory_user_next(&walk, &user)) {
		admin_page_visit(page, user.name, 0);
		if (user.mailboxes > 0 &&
		    left_behind_is_possible(txn, user.name))
			add_candidate(call, page, user.name, false,
				      backend.name);
	}
	directory_walk_end(&walk);
}

static void add_assigned_users(struct admin_call *call, struct store_txn *txn,
			       struct admin_page *page)
{
	struct directory_account account;
	struct directory_walk walk;

	directory_account_walk(&walk, txn, page->after);
	while (!page->is_full && directory_account_next(&walk, &account)) {
		admin_page_visit(page, account.user, 0);
		if (account.backend.len > 0)
			add_candidate(call, page, account.user, false,
				      account.backend);
	}
	directory_walk_end(&walk);
}

static void walk_candidates(struct admin_call *call, struct store_txn *txn,
			    struct admin_page *page)
{
	static admin_list_walk *const parts[] = {
		add_assigned_users,
		add_default_users,
		add_located,
		add_local_users,
	};

	for (; page->part < ARRAY_LEN(parts); page->part++) {
		parts[page->part](call, txn, page);
		if (page->is_full)
			return;
		page->after = SLICE_NONE;
	}
}

/* For `migrate late`: users by their present names, and shared trees. */
static void walk_old_copies(struct admin_call *call, struct store_txn *txn,
			    struct admin_page *page)
{
	struct directory_walk walk;
	struct directory_user user;
	struct old_copy copy;
	uint64_t after = 0;
	struct buf key = { 0 };

	(void)slice_to_u64(page->after, UINT64_MAX, &after);
	old_copy_walk_after(&walk, txn, after);
	while (!page->is_full && old_copy_next(&walk, &copy)) {
		buf_clear(&key);
		buf_add_u64(&key, copy.root);
		admin_page_visit(page, buf_slice(&key), 0);
		if (!old_copy_is_current(txn, &copy))
			continue;
		if (!names_is_personal(copy.top))
			add_candidate(call, page, copy.top, true, copy.backend);
		else if (undo_user_find(txn, copy.root, &user))
			add_candidate(call, page, user.name, false,
				      copy.backend);
	}
	directory_walk_end(&walk);
	buf_fini(&key);
}

void admin_migrate_candidates(struct admin_call *call)
{
	struct slice from = admin_text_or_none(call, "from");
	struct directory_backend backend;

	if (from.len == 0 || directory_backend_find(call->txn, from, &backend))
		admin_list(call, "trees",
			   admin_is(call, "copies", "yes") ? walk_old_copies
							   : walk_candidates);
	else
		admin_fail(call, ERR_NOTFOUND, "there is no backend \"%.*s\"",
			   SLICE_FMT(from));
}

/* ---- migrate.list ---- */

/* Imports have such records too. */
static bool is_live(const struct directory_migration *migration)
{
	return migration->kind == DIRECTORY_MIGRATION_TREE;
}

static void walk_migrations(struct admin_call *call unused_arg,
			    struct store_txn *txn, struct admin_page *page)
{
	struct directory_migration migration;
	struct directory_member member;
	struct directory_walk walk;
	struct buf name = { 0 };

	directory_migration_walk(&walk, txn, page->after);
	while (!page->is_full && directory_migration_next(&walk, &migration)) {
		bool held = migration.state == DIRECTORY_MIGRATION_HELD;
		bool shared;

		admin_page_visit(page, migration.top, 0);
		if (!is_live(&migration))
			continue;
		buf_clear(&name);
		shared = !names_add_owner(migration.top, &name);
		if (!directory_member_find(txn, migration.node, &member))
			member.name = SLICE_NONE;
		field_append(page->items,
			     FIELDS("name",
				    shared ? migration.top : buf_slice(&name),
				    "shared", shared, "state",
				    held ? "held" : "copying", "from",
				    migration.from, "node", member.name));
	}
	directory_walk_end(&walk);
	buf_fini(&name);
}

void admin_migrate_list(struct admin_call *call)
{
	admin_list(call, "migrations", walk_migrations);
}

/* ---- migrate.abort ---- */

/* A user's name takes precedence over that of a shared folder. */
static bool find_top(const struct admin_call *call, struct store_txn *txn,
		     struct slice name, struct buf *top)
{
	struct directory_migration migration;
	struct directory_user user;

	if (user_names_resolve(call->node->settings, txn, name, &user)) {
		names_add_inbox(user.name, top);
		if (directory_migration_find(txn, buf_slice(top), &migration) &&
		    is_live(&migration))
			return true;
		buf_clear(top);
	}
	buf_add_slice(top, name);
	return names_check(name) == ERR_NONE &&
	       directory_migration_find(txn, name, &migration);
}

void admin_migrate_abort(struct admin_call *call)
{
	struct directory_migration_abort command = { 0 };
	struct directory_migration migration;
	struct buf *top = admin_buf(call);

	if (!find_top(call, call->txn, admin_name(call), top) ||
	    !directory_migration_find(call->txn, buf_slice(top), &migration)) {
		admin_fail(call, ERR_NOTFOUND,
			   "\"%.*s\" has no unfinished migration; see "
			   "`murderctl migrate list`",
			   SLICE_FMT(admin_name(call)));
		return;
	}
	command.top = buf_slice(top);
	/* With the token it cannot hit a migration that has just ended. */
	command.token = migration.token;
	admin_would(call, ADMIN_FINAL,
		    "delete the partial copy of \"%s\" (%u folders)",
		    buf_cstr(top), is_live(&migration) ? migration.staged : 1);
	ADMIN_PROPOSE(call, MIGRATION_ABORT, migration_abort, &command,
		      "migrate abort", admin_done);
}
