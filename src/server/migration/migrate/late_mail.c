/*
 * Runs the pass of pull_late.c with a recorded login and marks (late_mail.h),
 * and then compares the Sieve scripts if they have a mark.
 */
#include "server/migration/migrate/late_mail.h"

#include "base/mem.h"
#include "cluster/directory/undo/undo.h"
#include "node/core/cluster_clock.h"
#include "node/settings/user_names.h"
#include "server/accounts/foreign/route.h"
#include "server/migration/migrate/late_impl.h"
#include "server/migration/migrate/old_account.h"

/* Connections that may be lost over a message before the fetch gives up. */
#define LOSSES_MAX 8

#define OTHER_INBOX                                                         \
	"the INBOX there is not the one that was migrated, so the account " \
	"may be another person's by now; if it is not, use `murderctl "     \
	"migrate late --merge`"

#define UNWATCHED(protocol)                                                   \
	"changes made over " protocol " under a second login name cannot be " \
	"found, as the migration recorded no checksum"

const char *late_mail_unwatched(const struct directory_backend *backend,
				bool has_inbox_checksum,
				bool has_script_checksum)
{
	bool pop3 = !has_inbox_checksum &&
		    backend_address(backend, BACKEND_POP3).len > 0;

	if (!has_script_checksum &&
	    backend_address(backend, BACKEND_SIEVE).len > 0)
		return pop3 ? UNWATCHED("POP3 or ManageSieve")
			    : UNWATCHED("ManageSieve");
	return pop3 ? UNWATCHED("POP3") : NULL;
}

struct slice late_mail_other_login(const struct settings *settings,
				   struct store_txn *txn,
				   const struct old_copy *copy)
{
	struct directory_user namesake;
	struct directory_user user;

	if (!names_is_personal(copy->top) ||
	    !undo_user_find(txn, copy->root, &user) ||
	    foreign_route_migrated(settings, txn, copy->backend, user.name,
				   &namesake))
		return SLICE_NONE;
	return slice_eq(user.name, copy->login) ? SLICE_NONE : user.name;
}

/* ---- the pull core ---- */

static void pass_done(struct pull_port *port, const char *error)
{
	old_server_end(&late_mail_of(port)->server,
		       error ? ERR_CANNOT : ERR_NONE, error);
}

static bool is_known(struct pull_port *port, struct slice name,
		     struct buf *acl unused_arg)
{
	return view_knows_mailbox(late_mail_of(port)->flow.node, name);
}

static bool has_more_logins(const struct late_mail *search)
{
	return search->tried + 1 < search->login_count;
}

static void open_core(struct late_mail *search)
{
	const struct late_mail_fetch *fetch = search->request.fetch;
	struct node *node = search->flow.node;
	struct pull_config config = {
		.top = search->copy.top,
		.user = search->copy.login,
		.cyrus = search->copy.located,
		.all_domains = search->copy.all_domains,
		.dry_run = true,
		.message_max = node->settings->message_max,
		.late = search->request.findings,
		.marks = buf_slice(&search->marks),
		.fetches_late = fetch != NULL,
		.checks_inbox = has_more_logins(search) ||
				(fetch && !fetch->any_inbox &&
				 names_is_personal(search->copy.top)),
		.reads_guids = !search->guids_failed,
		.respell = view_respell,
		.respell_arg = node,
	};

	user_names_view(node->settings, config.user, &config.view);
	search->port.pass_done = pass_done;
	search->port.known_acl = is_known;
	late_fetch_fill_port(&search->port);
	search->pull = pull_new(&config, &search->port);
	pull_connected(search->pull, buf_slice(&search->server.capabilities));
}

/* ---- the steps ---- */

enum {
	LOG_IN,
	SURVEY,
	JUDGE_PASS,
	RESUME_PASS,
	CLOSE,
	READ_SCRIPTS,
	COMPARE_SCRIPTS
};

static struct flow_next log_in(struct flow *flow)
{
	struct late_mail *search = flow->owner;
	struct flow_next next;

	search->account.owner.name = search->logins[search->tried];
	next = old_server_log_in(
		&search->server, flow,
		old_server_login_for(flow->node, &search->backend,
				     search->account.owner.name,
				     search->account.password),
		SURVEY);
	pull_free(&search->pull);
	return next;
}

static struct flow_next survey(struct flow *flow)
{
	struct late_mail *search = flow->owner;

	search->was_refused |= search->server.refused || search->server.account;
	if ((search->server.refused || (flow->err && search->server.account)) &&
	    has_more_logins(search)) {
		search->tried++;
		return flow_go(flow, LOG_IN);
	}
	if (flow->err)
		return flow_check(flow,
				  search->server.refused ? ERR_AUTH : flow->err,
				  CLOSE);
	open_core(search);
	pull_begin_pass(search->pull);
	return old_server_run_pass(&search->server, search->pull, JUDGE_PASS);
}

static struct flow_next judge_pass(struct flow *flow)
{
	struct late_mail *search = flow->owner;
	const struct pull *pull = search->pull;

	if (flow->err && pull->awaits_guids && !search->server.stopped) {
		search->guids_failed = true;
		return flow_go(flow, LOG_IN);
	}
	if (flow->err)
		return flow_check(flow, flow->err, CLOSE);
	if (pull->inbox_differs && has_more_logins(search)) {
		search->tried++;
		return flow_go(flow, LOG_IN);
	}
	if (pull->inbox_differs) {
		search->why = OTHER_INBOX;
		return flow_check(flow, ERR_CANNOT, CLOSE);
	}
	if (!pull->folder)
		return flow_go(flow, CLOSE);
	return flow_call(flow, &late_fetch_folder, RESUME_PASS);
}

/* Dovecot hangs up over a damaged message. The next login skips that one. */
static struct flow_next resume_pass(struct flow *flow)
{
	struct late_mail *search = flow->owner;

	if (flow->err == ERR_CLOSED && ++search->losses <= LOSSES_MAX)
		return flow_go(flow, LOG_IN);
	if (flow->err)
		return flow_check(flow, flow->err, CLOSE);
	pull_late_resume(search->pull);
	return old_server_run_pass(&search->server, search->pull, JUDGE_PASS);
}

static struct flow_next close_connection(struct flow *flow)
{
	struct late_mail *search = flow->owner;

	return old_server_close(&search->server, flow, READ_SCRIPTS);
}

static struct flow_next read_scripts(struct flow *flow)
{
	struct late_mail *search = flow->owner;

	if (search->server.stopped)
		return flow_end(flow, ERR_CANCELLED);
	if (search->request.fetch || search->request.only_mail ||
	    pull_marked_scripts(buf_slice(&search->marks)) == 0)
		return flow_end(flow, ERR_NONE);
	return extras_await(&search->extras, flow, &search->account,
			    COMPARE_SCRIPTS);
}

static struct flow_next compare_scripts(struct flow *flow)
{
	struct late_mail *search = flow->owner;
	uint32_t checksum = extras_script_checksum(search->extras);
	uint32_t marked = pull_marked_scripts(buf_slice(&search->marks));

	if (checksum == marked)
		return flow_end(flow, ERR_NONE);
	if (checksum == 0 || checksum == EXTRAS_SCRIPTS_REFUSED) {
		search->why = arena_printf(
			&search->arena,
			"the Sieve scripts cannot be read; run `murderctl "
			"backend check %.*s %.*s`",
			SLICE_FMT(search->backend.name),
			SLICE_FMT(search->account.owner.name));
		return flow_end(flow, ERR_CANNOT);
	}
	/* Scripts that the migration could not read are left to `verify`. */
	if (marked != EXTRAS_SCRIPTS_REFUSED)
		pull_report_change(search->request.findings, SLICE_NONE,
				   "Sieve scripts were changed");
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[LOG_IN] = { "log in", log_in, THEN(SURVEY), WAITS_LONG },
	[SURVEY] = { "search the folders", survey,
		     THEN(LOG_IN, JUDGE_PASS, CLOSE), TAKES_ERRORS,
		     WAITS_LONG },
	[JUDGE_PASS] = { "fetch a folder's mail", judge_pass,
			 THEN(LOG_IN, RESUME_PASS, CLOSE), TAKES_ERRORS },
	[RESUME_PASS] = { "search the other folders", resume_pass,
			  THEN(LOG_IN, JUDGE_PASS, CLOSE), TAKES_ERRORS,
			  WAITS_LONG },
	[CLOSE] = { "log out", close_connection, THEN(READ_SCRIPTS),
		    TAKES_ERRORS, WAITS_LONG },
	[READ_SCRIPTS] = { "read the scripts", read_scripts,
			   THEN(COMPARE_SCRIPTS), WAITS_LONG },
	[COMPARE_SCRIPTS] = { "compare the scripts", compare_scripts,
			      THEN_END },
};

static const struct flow_table table =
	FLOW_TABLE("a search for late mail", steps);

/* ---- life ---- */

static const char *explain(struct late_mail *search, enum err err)
{
	const struct old_server *server = &search->server;

	if (!err)
		return "";
	if (search->why)
		return search->why;
	if (!server->err)
		return arena_printf(&search->arena,
				    "cannot store it here: %s; see `murderctl "
				    "status`",
				    err_text(err));
	if (server->err == ERR_AUTH && search->account.password.len == 0)
		return OLD_ACCOUNT_PROXY_REFUSED;
	if (err != ERR_AUTH || server->account)
		return server->reason;
	return arena_printf(&search->arena,
			    "the account may be disabled there: %s",
			    server->reason);
}

static void finish(struct flow *flow)
{
	struct late_mail *search = flow->owner;
	const struct late_mail_request *request = &search->request;
	const struct pull *pull = search->pull;
	struct late_mail_limits limits = {
		.may_hide_folders = pull && pull_is_dovecot(pull),
		.was_refused = search->was_refused,
	};

	if (names_is_personal(search->copy.top))
		limits.unwatched = late_mail_unwatched(
			&search->backend, pull && pull_watches_top(pull),
			pull_marked_scripts(buf_slice(&search->marks)) != 0);
	if (request->limits_r)
		*request->limits_r = limits;
	request->done(request->owner, flow->err, explain(search, flow->err));
	late_fetch_fini(search);
	extras_free(&search->extras);
	pull_free(&search->pull);
	old_server_fini(&search->server);
	buf_fini(&search->marks);
	arena_fini(&search->arena);
	mem_free(search);
}

/* The recorded login comes last again, so that its failure is reported. */
static void list_logins(struct late_mail *search, struct slice other)
{
	search->logins[search->login_count++] = search->copy.login;
	if (other.len == 0)
		return;
	search->logins[search->login_count++] =
		arena_slice(&search->arena, other);
	search->logins[search->login_count++] = search->copy.login;
}

struct late_mail *late_mail_start(struct store_txn *txn,
				  const struct late_mail_request *request)
{
	struct late_mail *search = mem_zalloc(1, sizeof(*search));
	const struct old_copy *copy = request->copy;
	struct arena *arena = &search->arena;
	struct node *node = request->node;

	search->request = *request;
	search->began_ms = node_time_ms(node);
	(void)directory_backend_find(txn, copy->backend, &search->backend);
	directory_backend_keep(&search->backend, arena);
	search->copy = *copy;
	search->copy.top = arena_slice(arena, copy->top);
	search->copy.backend = arena_slice(arena, copy->backend);
	search->copy.address = arena_slice(arena, copy->address);
	search->copy.login = arena_slice(arena, copy->login);
	list_logins(search, late_mail_other_login(node->settings, txn, copy));
	search->account = (struct extras_request){
		.backend = &search->backend,
		.owner.id = copy->root,
		.password = arena_slice(arena, request->password),
		.dry_run = true,
	};
	old_copy_read_marks(txn, copy, &search->marks);
	flow_init(&search->flow, node, node->main, search);
	flow_start(&search->flow, &table, finish);
	return search;
}

void late_mail_stop(struct late_mail *search)
{
	if (!search)
		return;
	old_server_stop(&search->server);
	extras_stop(search->extras);
}
