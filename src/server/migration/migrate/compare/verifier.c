/*
 * The flow of `migrate verify` (verifier.h).
 */
#include "server/migration/migrate/compare/verifier.h"

#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "node/core/node_read.h"
#include "node/settings/user_names.h"
#include "server/accounts/foreign/route.h"
#include "server/migration/migrate/compare/differences.h"
#include "server/migration/migrate/compare/message_query.h"
#include "server/migration/migrate/compare/view_reader.h"
#include "server/migration/migrate/extras.h"
#include "server/migration/migrate/late_mail.h"
#include "server/migration/migrate/pull_late.h"

#define SHOWN_RANGES_MAX 20 /* of UIDs in a finding */

#define NEVER_MIGRATED                                                         \
	"the user was never migrated, and the old server refuses the login; "  \
	"if there is no such account, use --all --accept-unchecked; "          \
	"`murderctl backend check BACKEND USER` shows how to read a disabled " \
	"one"

struct verifier {
	struct flow flow;
	const struct migrator_events *events;
	void *owner;
	struct arena arena;
	struct migrator_result result;
	struct finding_set findings;

	struct directory_backend backend;
	struct slice password; /* the user's own, or empty */
	uint64_t user_id;
	bool adopted; /* the INBOX here came from another server */
	bool accept_unchecked;
	struct slice other_login; /* to try after a refusal; may be empty */
	struct buf marks;         /* of the old copy */
	struct view_reader reader;
	struct extras *extras;
	struct late_mail *search;
	struct late_mail_limits limits;

	/* The folder whose messages are compared. */
	const struct old_folder *folder;
	uint64_t mailbox;
	struct slice rest; /* of its messages */
	struct uidset matches[MATCH_KINDS];
	struct query query;
};

enum {
	START,
	READ_VIEW,
	COMPARE_FOLDERS,
	NEXT_FOLDER,
	QUERY_MESSAGES,
	COMPARE_MESSAGES,
	READ_SCRIPTS,
	COMPARE_SCRIPTS,
	SEARCH_OLD_COPY
};

/* The first failure is reported. The flow ends at its next read. */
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

/* Runs `read` in a read of the directory, unless the verifier has failed. */
static enum err with_directory(struct verifier *verifier,
			       void (*read)(struct verifier *,
					    struct differences *))
{
	struct differences diff = {
		.settings = verifier->flow.node->settings,
		.view = verifier->reader.view,
		.findings = &verifier->findings,
	};

	if (verifier->result.err ||
	    !node_read_begin(verifier->flow.node, 0, &diff.txn)) {
		fail_to_read(verifier);
		return verifier->result.err;
	}
	read(verifier, &diff);
	differences_end(&diff);
	if (!node_read_end(&diff.txn))
		fail_to_read(verifier);
	return verifier->result.err;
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

	verifier->reader.config.login = verifier->result.name;
	if (old_copy_find(diff->txn, verifier->user_id, &copy) &&
	    (from.len == 0 || slice_eq_nocase(from, copy.backend))) {
		verifier->result.backend =
			arena_slice(&verifier->arena, copy.backend);
		verifier->reader.config.login =
			arena_slice(&verifier->arena, copy.login);
		verifier->reader.config.cyrus |= copy.located;
		verifier->adopted = true;
		verifier->other_login =
			arena_slice(&verifier->arena,
				    late_mail_other_login(diff->settings,
							  diff->txn, &copy));
		old_copy_read_marks(diff->txn, &copy, &verifier->marks);
	}
	find_backend(verifier, diff->txn);
	if (!verifier->result.err &&
	    foreign_route_migrated(diff->settings, diff->txn,
				   verifier->backend.name,
				   verifier->reader.config.login, &owner) &&
	    owner.id != verifier->user_id)
		verifier->reader.config.login =
			SLICE_NONE; /* a renamed user's */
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
		verifier->reader.config.top =
			arena_slice(&verifier->arena, buf_slice(&name));
		verifier->reader.config.cyrus = directory_tree_was_migrated(
			diff->txn, verifier->reader.config.top);
		verifier->adopted =
			directory_mailbox_find(diff->txn,
					       verifier->reader.config.top,
					       &inbox) &&
			directory_uidvalidity_was_used(diff->txn, inbox.name,
						       inbox.uidvalidity, 0);
		verifier->reader.view = old_view_new(verifier->result.name);
		verifier->reader.view->with_quota = true;
		verifier->reader.view->with_messages = true;
		differences_expect_shared(diff->settings, diff->txn,
					  verifier->reader.view);
		find_login(verifier, diff);
	}
	buf_fini(&name);
}

static void show_progress(const struct verifier *verifier)
{
	const struct migrator_progress progress = {
		.pass = 1,
		.counts.listed = verifier->reader.view->message_count,
		.counts.checked = verifier->result.totals.messages,
	};

	verifier->events->progress(verifier->owner, &progress);
}

/* No event is sent inside verifier_start. */
static struct flow_next start(struct flow *flow)
{
	return flow_yield(flow, READ_VIEW);
}

static struct flow_next log_in(struct verifier *verifier)
{
	struct view_reader *reader = &verifier->reader;

	return view_reader_await(
		reader, &verifier->flow,
		old_server_login_for(verifier->flow.node, &verifier->backend,
				     reader->config.login, verifier->password),
		COMPARE_FOLDERS);
}

static struct flow_next read_view(struct flow *flow)
{
	struct verifier *verifier = flow->owner;

	if (with_directory(verifier, find_user) ||
	    verifier->reader.config.login.len == 0)
		return flow_end(flow, verifier->result.err);
	show_progress(verifier);
	return log_in(verifier);
}

/* ---- folders ---- */

static void report_folders(struct verifier *verifier, struct differences *diff)
{
	struct directory_user user;

	if (!directory_user_find(diff->txn, verifier->result.name, &user)) {
		fail(verifier, ERR_NOTFOUND, "this cluster has no user ",
		     verifier->result.name);
		return;
	}
	if (old_view_find(diff->view, verifier->reader.config.top))
		differences_report_account(diff, &user);
	differences_report_shared(diff);
	differences_report_nameless(diff);
}

/* Late mail has other UIDs here. The search of the old copy covers it. */
static void drop_fetched(struct verifier *verifier, struct old_folder *old)
{
	const struct late_source source = { old->raw.text, old->uidvalidity };
	struct uidset fetched = { 0 };
	struct buf kept = { 0 };

	late_set_get(buf_slice(&verifier->marks), source, LATE_FETCHED,
		     &fetched);
	old->had_late_mail = fetched.count > 0;
	if (!old->had_late_mail)
		return;
	for (struct slice rest = buf_slice(&old->messages); rest.len > 0;
	     rest = slice_from(rest, OLD_MESSAGE_BYTES)) {
		struct unpack in = unpack_of(rest);

		if (!uidset_has(&fetched, unpack_u32(&in)))
			buf_add(&kept, rest.data, OLD_MESSAGE_BYTES);
		else if (old->exists > 0)
			old->exists--;
	}
	buf_fini(&old->messages);
	old->messages = kept;
	uidset_fini(&fetched);
}

static struct flow_next compare_folders(struct flow *flow)
{
	struct verifier *verifier = flow->owner;
	const struct view_reader *reader = &verifier->reader;

	if ((flow->err == ERR_AUTH || (flow->err && reader->server.account)) &&
	    verifier->other_login.len > 0) {
		verifier->reader.config.login = verifier->other_login;
		verifier->other_login = SLICE_NONE;
		return log_in(verifier);
	}
	TREE_FOREACH (&reader->view->by_raw, it)
		drop_fetched(verifier, old_folder_by_raw(it));
	if (flow->err == ERR_AUTH && reader->server.err != ERR_AUTH &&
	    !verifier->adopted && verifier->password.len == 0) {
		if (!verifier->accept_unchecked)
			fail(verifier, ERR_CANNOT, NEVER_MIGRATED,
			     SLICE_LIT(""));
		return flow_end(flow, verifier->result.err);
	}
	if (flow->err)
		fail(verifier, flow->err, "cannot read the old server: ",
		     slice_str(reader->server.reason));
	else if (old_view_find(reader->view, reader->config.top))
		verifier->result.outcome = MIGRATOR_SAME;
	else if (verifier->adopted && !reader->view->cyrus)
		fail(verifier, ERR_CANNOT, "the user has no INBOX on ",
		     verifier->backend.name);
	verifier->result.may_hide_folders = reader->view->dovecot;
	return flow_check(flow, with_directory(verifier, report_folders),
			  NEXT_FOLDER);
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
		if (old->had_late_mail &&
		    old->uidvalidity != mailbox.uidvalidity)
			continue;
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

static struct flow_next next_folder(struct flow *flow)
{
	struct verifier *verifier = flow->owner;
	enum err err = with_directory(verifier, find_folder);

	return flow_check(flow, err,
			  verifier->folder ? QUERY_MESSAGES : READ_SCRIPTS);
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
		.cure = match == MATCH_NEVER_HERE ? CURE_NEVER_COPIED : NULL,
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

static struct flow_next query_messages(struct flow *flow)
{
	struct verifier *verifier = flow->owner;

	MUST(verifier->rest.len > 0);
	buf_clear(&verifier->query.request);
	pack_u64(&verifier->query.request, verifier->mailbox);
	pack_u64(&verifier->query.request, verifier->user_id);
	buf_add_slice(&verifier->query.request, next_batch(verifier));
	return query_await(flow, &verifier->query, COMPARE_MESSAGES);
}

static struct flow_next compare_messages(struct flow *flow)
{
	struct verifier *verifier = flow->owner;
	struct query *query = &verifier->query;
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
	if (!verifier->result.err && verifier->rest.len > 0)
		return flow_go(flow, QUERY_MESSAGES);
	for (int match = MATCH_SAME + 1; match < MATCH_KINDS; match++)
		report_messages(verifier, (enum message_match)match);
	return flow_go(flow, NEXT_FOLDER);
}

/* ---- scripts ---- */

static void keep_finding(void *arg, const struct finding *finding)
{
	finding_set_add(arg, *finding, "%.*s", SLICE_FMT(finding->text));
}

static struct flow_next read_scripts(struct flow *flow)
{
	struct verifier *verifier = flow->owner;
	const struct extras_request request = {
		.backend = &verifier->backend,
		.owner = { verifier->result.name, verifier->user_id },
		.password = verifier->password,
		.login = verifier->reader.config.login,
		.dry_run = true,
	};

	if (verifier->result.outcome == MIGRATOR_ABSENT)
		return flow_end(flow, ERR_NONE);
	verifier->result.skips_scripts = verifier->backend.sieve.len == 0;
	return extras_await(&verifier->extras, flow, &request, COMPARE_SCRIPTS);
}

static void report_scripts(struct verifier *verifier, struct differences *diff)
{
	/* As a warning it is no difference. */
	const struct finding unread = {
		.kind = FINDING_UNCHECKED,
		.text = SLICE_LIT("the old server refuses ManageSieve for this "
				  "user, so the scripts are not compared"),
		.cure = "run `murderctl backend check BACKEND USER`",
	};

	if (extras_script_checksum(verifier->extras) == EXTRAS_SCRIPTS_REFUSED)
		verifier->events->finding(verifier->owner, &unread);
	(void)extras_report(verifier->extras, keep_finding, diff->findings);
	differences_report_scripts(diff, verifier->user_id,
				   extras_scripts(verifier->extras));
}

static struct flow_next compare_scripts(struct flow *flow)
{
	return flow_check(flow, with_directory(flow->owner, report_scripts),
			  SEARCH_OLD_COPY);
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
	if (verifier->accept_unchecked) {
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
	flow_resume(&verifier->flow, err);
}

static void start_search(struct verifier *verifier, struct differences *diff)
{
	struct old_copy copy;
	const struct late_mail_request request = {
		.node = verifier->flow.node,
		.copy = &copy,
		.password = verifier->password,
		.findings = &verifier->findings,
		.limits_r = &verifier->limits,
		.done = searched,
		.owner = verifier,
	};

	if (old_copy_find(diff->txn, verifier->user_id, &copy) &&
	    slice_eq_nocase(copy.backend, verifier->backend.name))
		verifier->search = late_mail_start(diff->txn, &request);
	else if (verifier->adopted)
		report_unwatched(
			verifier,
			late_mail_unwatched(&verifier->backend, false, false));
}

/* Unlike the comparison, this does not depend on what has changed here. */
static struct flow_next search_old_copy(struct flow *flow)
{
	struct verifier *verifier = flow->owner;
	enum err err = with_directory(verifier, start_search);

	return verifier->search ? flow_wait(FLOW_DONE) : flow_end(flow, err);
}

static const struct flow_step steps[] = {
	[START] = { "start", start, THEN(READ_VIEW) },
	[READ_VIEW] = { "read the old server", read_view, THEN(COMPARE_FOLDERS),
			WAITS_LONG },
	[COMPARE_FOLDERS] = { "compare the folders", compare_folders,
			      THEN(COMPARE_FOLDERS, NEXT_FOLDER), TAKES_ERRORS,
			      WAITS_LONG },
	[NEXT_FOLDER] = { "choose a folder", next_folder,
			  THEN(QUERY_MESSAGES, READ_SCRIPTS) },
	[QUERY_MESSAGES] = { "look its messages up", query_messages,
			     THEN(COMPARE_MESSAGES) },
	[COMPARE_MESSAGES] = { "compare them", compare_messages,
			       THEN(QUERY_MESSAGES, NEXT_FOLDER),
			       TAKES_ERRORS },
	[READ_SCRIPTS] = { "read the scripts", read_scripts,
			   THEN(COMPARE_SCRIPTS), WAITS_LONG },
	[COMPARE_SCRIPTS] = { "compare the scripts", compare_scripts,
			      THEN(SEARCH_OLD_COPY) },
	[SEARCH_OLD_COPY] = { "search for late mail", search_old_copy, THEN_END,
			      WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("a verification", steps);

/* ---- life ---- */

static void finish(struct flow *flow)
{
	struct verifier *verifier = flow->owner;
	struct migrator_result *result = &verifier->result;

	MUST(!flow->err || result->err);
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
	view_reader_fini(&verifier->reader);
	finding_set_fini(&verifier->findings);
	query_fini(&verifier->query);
	buf_fini(&verifier->marks);
	arena_fini(&verifier->arena);
	mem_free(verifier);
}

struct verifier *verifier_start(struct node *node,
				const struct migrator_request *request,
				const struct migrator_events *events,
				void *owner)
{
	struct verifier *verifier = mem_zalloc(1, sizeof(*verifier));

	verifier->events = events;
	verifier->owner = owner;
	verifier->result.outcome = MIGRATOR_ABSENT;
	verifier->result.name = arena_slice(&verifier->arena, request->name);
	verifier->result.backend = arena_slice(&verifier->arena, request->from);
	verifier->password = arena_slice(&verifier->arena, request->password);
	verifier->reader.config.exclude =
		arena_slice(&verifier->arena, request->exclude);
	verifier->accept_unchecked = request->accept_unchecked;
	verifier->reader.surveys = true;
	verifier->query.handler = &message_query;
	flow_init(&verifier->flow, node, node->main, verifier);
	flow_start(&verifier->flow, &table, finish);
	return verifier;
}

void verifier_stop(struct verifier *verifier, const char *why)
{
	fail(verifier, ERR_CANCELLED, "", slice_str(why));
	old_server_stop(&verifier->reader.server);
	late_mail_stop(verifier->search);
	extras_stop(verifier->extras);
}
