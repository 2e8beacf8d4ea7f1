/*
 * The steps of `migrate verify`:
 *
 *   find the user -> read the view -> compare the folders
 *   -> for each folder: compare its messages -> compare the scripts
 *   -> search the old copy for late mail
 */
#include "server/migration/migrate/compare/verifier.h"

#include "base/mem.h"
#include "base/pack.h"
#include "node/core/node_read.h"
#include "node/settings/user_names.h"
#include "server/accounts/foreign/route.h"
#include "server/migration/migrate/compare/differences.h"
#include "server/migration/migrate/compare/message_query.h"
#include "server/migration/migrate/compare/view_link.h"
#include "server/migration/migrate/extras.h"
#include "server/migration/migrate/late_mail.h"

#define SHOWN_RANGES_MAX 20 /* of UIDs in a finding */

#define NEVER_MIGRATED                                                        \
	"the user was never migrated, and the old server refuses the login; " \
	"enable the account there and migrate it, or, if there is none, use " \
	"--all --accept-unchecked"

struct verifier {
	struct node *node;
	const struct migrator_events *events;
	void *owner;
	struct arena arena;
	struct task task;
	struct migrator_result result;
	struct finding_set findings;

	struct directory_backend backend;
	struct slice password; /* the user's own, or empty */
	uint64_t user_id;
	bool adopted; /* the INBOX here came from another server */
	bool accept_unchecked;
	struct view_link link;
	struct extras *extras;
	struct late_mail *search;
	struct late_mail_limits limits;

	/* The folder whose messages are compared. */
	const struct old_folder *folder;
	uint64_t mailbox;
	struct slice rest; /* of its messages */
	struct uidset matches[MATCH_KINDS];
	struct query query;
	struct buf request;
};

static void next_folder(struct verifier *verifier);
static void query_messages(struct verifier *verifier);
static void read_scripts(struct verifier *verifier);
static void search_old_copy(struct verifier *verifier);
static void finish(struct verifier *verifier);

/* The first failure is reported. The step under way then calls finish. */
static void fail(struct verifier *verifier, enum err err, const char *what,
		 struct slice detail)
{
	if (verifier->result.err)
		return;
	verifier->result.err = err;
	verifier->result.why = slice_str(arena_printf(
		&verifier->arena, "%s%.*s", what, SLICE_FMT(detail)));
}

static void fail_to_read(struct verifier *verifier)
{
	fail(verifier, ERR_UNAVAILABLE, "cannot read the directory",
	     SLICE_LIT("; see `murderctl status`"));
}

/* Runs `step` in a read of the directory. False: the verifier has finished. */
static bool with_directory(struct verifier *verifier,
			   void (*step)(struct verifier *,
					struct differences *))
{
	struct differences diff = {
		.settings = verifier->node->settings,
		.view = verifier->link.view,
		.findings = &verifier->findings,
	};

	if (!verifier->result.err &&
	    node_read_begin(verifier->node, 0, &diff.txn)) {
		step(verifier, &diff);
		differences_end(&diff);
		if (store_txn_error(diff.txn))
			fail_to_read(verifier);
		store_end(&diff.txn);
	} else {
		fail_to_read(verifier);
	}
	if (!verifier->result.err)
		return true;
	finish(verifier);
	return false;
}

/* ---- the user and the backend ---- */

static void find_backend(struct verifier *verifier, struct store_txn *txn)
{
	struct directory_backend *backend = &verifier->backend;
	struct slice from = verifier->result.backend;
	struct directory_backend one;
	struct directory_walk walk;
	size_t count = 0;

	if (from.len > 0 && !directory_backend_find(txn, from, backend)) {
		fail(verifier, ERR_NOTFOUND, "there is no backend ", from);
		return;
	}
	if (from.len == 0 && !directory_backend_default(txn, backend)) {
		directory_backend_walk(&walk, txn);
		for (; directory_backend_next(&walk, &one); count++)
			*backend = one;
		directory_walk_end(&walk);
		if (count != 1) {
			fail(verifier, ERR_NOTFOUND,
			     "the old server is not known; ",
			     slice_str(count == 0 ? "add it with `murderctl "
						    "backend add`"
						  : "name it with --from"));
			return;
		}
	}
	directory_backend_keep(backend, &verifier->arena);
	verifier->result.backend = backend->name;
}

/* The record of the old copy knows the backend, and the user's name there. */
static void find_login(struct verifier *verifier, struct differences *diff)
{
	struct slice from = verifier->result.backend;
	struct directory_user owner;
	struct old_copy copy;

	verifier->link.login = verifier->result.name;
	if (old_copy_find(diff->txn, verifier->user_id, &copy) &&
	    (from.len == 0 || slice_eq_nocase(from, copy.backend))) {
		verifier->result.backend =
			arena_slice(&verifier->arena, copy.backend);
		verifier->link.login =
			arena_slice(&verifier->arena, copy.login);
		verifier->link.located |= copy.located;
		verifier->adopted = true;
	}
	find_backend(verifier, diff->txn);
	if (!verifier->result.err &&
	    foreign_route_migrated(diff->settings, diff->txn,
				   verifier->backend.name, verifier->link.login,
				   &owner) &&
	    owner.id != verifier->user_id)
		verifier->link.login = SLICE_NONE; /* a renamed user's */
}

static void find_user(struct verifier *verifier, struct differences *diff)
{
	struct directory_mailbox inbox;
	struct directory_backend home;
	struct directory_user user;
	struct buf name = { 0 };
	struct slice typed = foreign_route_present_name(
		diff->settings, diff->txn, verifier->result.backend,
		verifier->result.name);
	enum directory_home where = foreign_route_user(
		diff->settings, diff->txn, typed, &name, &home);

	if (directory_home_has_backend(where)) {
		fail(verifier, ERR_CANNOT,
		     "the user is not migrated, and lives on ", home.name);
	} else if (where != DIRECTORY_HOME_LOCAL ||
		   !directory_user_find(diff->txn, buf_slice(&name), &user)) {
		fail(verifier, ERR_NOTFOUND, "this cluster has no user ",
		     verifier->result.name);
	} else {
		verifier->result.name =
			arena_slice(&verifier->arena, user.name);
		verifier->user_id = user.id;
		buf_clear(&name);
		names_add_inbox(verifier->result.name, &name);
		verifier->link.top =
			arena_slice(&verifier->arena, buf_slice(&name));
		verifier->link.located = directory_tree_was_migrated(
			diff->txn, verifier->link.top);
		verifier->adopted =
			directory_mailbox_find(diff->txn, verifier->link.top,
					       &inbox) &&
			directory_uidvalidity_was_used(diff->txn, inbox.name,
						       inbox.uidvalidity, 0);
		verifier->link.view = old_view_new(verifier->result.name);
		verifier->link.view->with_quota = true;
		verifier->link.view->with_messages = true;
		differences_expect_shared(diff->settings, diff->txn,
					  verifier->link.view);
		find_login(verifier, diff);
	}
	buf_fini(&name);
}

static void show_progress(const struct verifier *verifier)
{
	const struct migrator_progress progress = {
		.pass = 1,
		.counts.listed = verifier->link.view->message_count,
		.counts.checked = verifier->result.totals.messages,
	};

	verifier->events->progress(verifier->owner, &progress);
}

static void begin(struct task *task)
{
	struct verifier *verifier = container_of(task, struct verifier, task);

	if (!with_directory(verifier, find_user))
		return;
	if (verifier->link.login.len == 0) {
		finish(verifier);
		return;
	}
	show_progress(verifier);
	view_link_start(&verifier->link,
			(struct imap_dial_options){
				.backend = &verifier->backend,
				.login = verifier->password.len > 0
						 ? IMAP_DIAL_PASSWORD
						 : IMAP_DIAL_PROXY_USER,
				.password = verifier->password,
				.user = verifier->link.login });
}

/* ---- folders ---- */

static void compare_folders(struct verifier *verifier, struct differences *diff)
{
	struct directory_user user;

	if (!directory_user_find(diff->txn, verifier->result.name, &user)) {
		fail(verifier, ERR_NOTFOUND, "this cluster has no user ",
		     verifier->result.name);
		return;
	}
	if (old_view_find(diff->view, verifier->link.top))
		differences_report_account(diff, &user);
	differences_report_shared(diff);
	differences_report_nameless(diff);
}

/* Not a member of `findings`, as it is no difference. */
static void warn_of_refusal(const struct verifier *verifier)
{
	const struct finding finding = {
		.kind = FINDING_UNCHECKED,
		.severity = PULL_NOTE,
		.user = verifier->result.name,
		.text = SLICE_LIT(
			"the old server refuses the login; an account that is "
			"only disabled there may still have mail"),
		.cure = "if the account exists there, enable it and migrate it",
	};

	verifier->events->finding(verifier->owner, &finding);
}

static void view_read(struct view_link *link, enum err err, const char *why)
{
	struct verifier *verifier = container_of(link, struct verifier, link);

	if (err == ERR_AUTH && !link->credentials_refused &&
	    !verifier->adopted && verifier->password.len == 0) {
		if (!verifier->accept_unchecked &&
		    verifier->node->settings->require_search)
			fail(verifier, ERR_CANNOT, NEVER_MIGRATED,
			     SLICE_LIT(""));
		else if (!verifier->accept_unchecked)
			warn_of_refusal(verifier);
		finish(verifier);
		return;
	}
	if (err)
		fail(verifier, err,
		     "cannot read the old server: ", slice_str(why));
	else if (old_view_find(link->view, link->top))
		verifier->result.outcome = MIGRATOR_SAME;
	else if (verifier->adopted && !link->view->cyrus)
		fail(verifier, ERR_CANNOT, "the user has no INBOX on ",
		     verifier->backend.name);
	verifier->result.may_hide_folders = link->view->dovecot;
	if (with_directory(verifier, compare_folders))
		next_folder(verifier);
}

/* ---- messages ---- */

/* Sets `folder` to the next one that has messages there and exists here. */
static void find_folder(struct verifier *verifier, struct differences *diff)
{
	struct tree_node *node =
		verifier->folder ? tree_next(&verifier->folder->name.node)
				 : tree_first(&diff->view->by_name);
	struct directory_mailbox mailbox;

	for (; node; node = tree_next(node)) {
		const struct old_folder *old = old_folder_by_name(node);

		if (!directory_mailbox_find(diff->txn, old->name.text,
					    &mailbox) ||
		    !directory_is_served(&mailbox))
			continue;
		verifier->result.totals.folders++;
		if (old->unreadable)
			finding_set_add(diff->findings,
					differences_finding(diff,
							    FINDING_UNCHECKED,
							    old->name.text),
					"the old server does not list all of "
					"its messages");
		verifier->mailbox = mailbox.id;
		verifier->query.group = mailbox.group;
		verifier->rest = buf_slice(&old->messages);
		if (verifier->rest.len > 0)
			break;
	}
	verifier->folder = old_folder_by_name(node);
}

static void next_folder(struct verifier *verifier)
{
	if (!with_directory(verifier, find_folder))
		return;
	if (verifier->folder)
		query_messages(verifier);
	else
		read_scripts(verifier);
}

static void report_messages(struct verifier *verifier, enum message_match match)
{
	static const struct {
		enum finding_kind kind;
		const char *text;
	} reports[MATCH_KINDS] = {
		[MATCH_NEVER_HERE] = { FINDING_MAIL_LEFT,
				       "only on the old server, and never "
				       "copied" },
		[MATCH_ABSENT] = { FINDING_MESSAGES,
				   "only on the old server; moved or deleted "
				   "here, or left out by the migration" },
		[MATCH_OTHER_SIZE] = { FINDING_MESSAGES,
				       "the size differs; it may be another "
				       "message" },
		[MATCH_SEEN_THERE] = { FINDING_SEEN, "read on the old server, "
						     "but unread here for " },
		[MATCH_SEEN_HERE] = { FINDING_SEEN, "unread on the old server, "
						    "but read here for " },
	};
	struct uidset shown = verifier->matches[match];
	const struct finding finding = {
		.kind = reports[match].kind,
		.severity = match == MATCH_NEVER_HERE ? PULL_LOSS : PULL_NOTE,
		.folder = verifier->folder->name.text,
		.user = verifier->result.name,
		.cure = match == MATCH_NEVER_HERE ? CURE_COPY_BY_CLIENT : NULL,
	};
	struct buf text = { 0 };

	if (shown.count == 0)
		return;
	if (shown.count > SHOWN_RANGES_MAX)
		shown.count = SHOWN_RANGES_MAX;
	uidset_format(&shown, &text);
	if (shown.count < verifier->matches[match].count)
		buf_printf(&text, " and more, %llu in all",
			   (unsigned long long)uidset_size(
				   &verifier->matches[match]));
	buf_printf(&text, ": %s", reports[match].text);
	if (finding.kind == FINDING_SEEN)
		buf_add_slice(&text, finding.user);
	finding_set_add(&verifier->findings, finding, "UID %s",
			buf_cstr(&text));
	buf_fini(&text);
	uidset_clear(&verifier->matches[match]);
}

static struct slice next_batch(const struct verifier *verifier)
{
	return slice_first(verifier->rest,
			   (size_t)MESSAGE_QUERY_MAX * OLD_MESSAGE_BYTES);
}

static void messages_compared(struct query *query)
{
	struct verifier *verifier = query->owner;
	size_t count = next_batch(verifier).len / OLD_MESSAGE_BYTES;
	enum err err = query->err;

	if (!err && query->answer.len != count)
		err = ERR_SYNTAX;
	for (size_t i = 0; !err && i < count; i++) {
		struct unpack in = unpack_of(verifier->rest);
		uint32_t uid = unpack_u32(&in);
		uint8_t match = query->answer.data[i];

		if (match >= MATCH_KINDS)
			err = ERR_SYNTAX;
		else if (match != MATCH_SAME)
			uidset_add(&verifier->matches[match], uid, uid);
		verifier->rest = slice_from(verifier->rest, OLD_MESSAGE_BYTES);
	}
	buf_fini(&query->answer);
	if (err)
		fail(verifier, err,
		     "cannot read the mail here: ", slice_str(err_text(err)));
	verifier->result.totals.messages += count;
	show_progress(verifier);
	if (!verifier->result.err && verifier->rest.len > 0) {
		query_messages(verifier);
		return;
	}
	for (int match = MATCH_SAME + 1; match < MATCH_KINDS; match++)
		report_messages(verifier, (enum message_match)match);
	next_folder(verifier);
}

static void query_messages(struct verifier *verifier)
{
	buf_clear(&verifier->request);
	pack_u64(&verifier->request, verifier->mailbox);
	pack_u64(&verifier->request, verifier->user_id);
	buf_add_slice(&verifier->request, next_batch(verifier));
	verifier->query.request = buf_slice(&verifier->request);
	query_start(&verifier->query, messages_compared);
}

/* ---- scripts ---- */

static void keep_finding(void *arg, const struct finding *finding)
{
	finding_set_add(arg, *finding, "%.*s", SLICE_FMT(finding->text));
}

static void compare_scripts(struct verifier *verifier, struct differences *diff)
{
	(void)extras_report(verifier->extras, keep_finding, diff->findings);
	differences_report_scripts(diff, verifier->user_id,
				   extras_scripts(verifier->extras));
}

static void scripts_read(void *arg)
{
	if (with_directory(arg, compare_scripts))
		search_old_copy(arg);
}

static void read_scripts(struct verifier *verifier)
{
	const struct extras_request request = {
		.backend = &verifier->backend,
		.owner = { verifier->result.name, verifier->user_id },
		.password = verifier->password,
		.login = verifier->link.login,
		.dry_run = true,
		.done = scripts_read,
		.arg = verifier,
	};

	if (verifier->result.outcome == MIGRATOR_ABSENT) {
		finish(verifier);
		return;
	}
	verifier->result.skips_scripts = verifier->backend.sieve.len == 0;
	verifier->extras = extras_start(verifier->node, &request);
}

/* ---- late mail ---- */

/* As a warning it is no difference, and so no member of `findings`. */
static void report_unwatched(struct verifier *verifier, const char *text)
{
	struct finding finding = {
		.kind = FINDING_UNCHECKED,
		.cure = "see \"Second login names\" in migration.md, then use "
			"--accept-unchecked",
	};

	if (!text)
		return;
	finding.text = slice_str(text);
	if (verifier->accept_unchecked ||
	    !verifier->node->settings->require_search) {
		verifier->events->finding(verifier->owner, &finding);
	} else {
		finding.severity = PULL_LOSS;
		keep_finding(&verifier->findings, &finding);
	}
}

static void searched(void *owner, enum err err, const char *why)
{
	struct verifier *verifier = owner;

	verifier->search = NULL;
	if (err)
		fail(verifier, err,
		     "cannot look for newer mail: ", slice_str(why));
	else
		report_unwatched(verifier, verifier->limits.unwatched);
	finish(verifier);
}

/* Unlike the comparison, this does not depend on what has changed here. */
static void search_old_copy(struct verifier *verifier)
{
	struct old_copy copy;
	const struct late_mail_request request = {
		.node = verifier->node,
		.copy = &copy,
		.password = verifier->password,
		.findings = &verifier->findings,
		.limits_r = &verifier->limits,
		.done = searched,
		.owner = verifier,
	};
	struct store_txn *txn;

	if (node_read_begin(verifier->node, 0, &txn)) {
		if (old_copy_find(txn, verifier->user_id, &copy) &&
		    slice_eq_nocase(copy.backend, verifier->backend.name))
			verifier->search = late_mail_start(txn, &request);
		else if (verifier->adopted)
			report_unwatched(verifier,
					 late_mail_unwatched(&verifier->backend,
							     false, false));
		if (store_txn_error(txn))
			fail_to_read(verifier);
		store_end(&txn);
	} else {
		fail_to_read(verifier);
	}
	if (!verifier->search)
		finish(verifier);
}

/* ---- life ---- */

static void finish(struct verifier *verifier)
{
	struct migrator_result *result = &verifier->result;

	result->totals.losses =
		finding_set_report(&verifier->findings,
				   verifier->events->finding, verifier->owner);
	if (result->err)
		result->outcome = MIGRATOR_FAILED;
	else if (!tree_empty(&verifier->findings.sorted))
		result->outcome = MIGRATOR_DIFFERS;
	verifier->events->done(verifier->owner, result);
	for (int match = 0; match < MATCH_KINDS; match++)
		uidset_fini(&verifier->matches[match]);
	extras_free(&verifier->extras);
	old_view_free(&verifier->link.view);
	finding_set_fini(&verifier->findings);
	buf_fini(&verifier->request);
	arena_fini(&verifier->arena);
	mem_free(verifier);
}

struct verifier *verifier_start(struct node *node,
				const struct migrator_request *request,
				const struct migrator_events *events,
				void *owner)
{
	struct verifier *verifier = mem_zalloc(1, sizeof(*verifier));

	verifier->node = node;
	verifier->events = events;
	verifier->owner = owner;
	verifier->result.outcome = MIGRATOR_ABSENT;
	verifier->result.name = arena_slice(&verifier->arena, request->name);
	verifier->result.backend = arena_slice(&verifier->arena, request->from);
	verifier->password = arena_slice(&verifier->arena, request->password);
	verifier->link.exclude =
		arena_slice(&verifier->arena, request->exclude);
	verifier->accept_unchecked = request->accept_unchecked;
	verifier->link.surveys = true;
	verifier->link.node = node;
	verifier->link.done = view_read;
	verifier->query = (struct query){
		.node = node,
		.home = io_loop_executor(node->main),
		.owner = verifier,
		.handler = &message_query,
	};
	task_post(io_loop_executor(node->main), &verifier->task, begin);
	return verifier;
}

void verifier_stop(struct verifier *verifier, const char *why)
{
	fail(verifier, ERR_CANCELLED, "", slice_str(why));
	view_link_stop(&verifier->link);
	late_mail_stop(verifier->search);
	if (verifier->extras)
		extras_stop(verifier->extras);
}
