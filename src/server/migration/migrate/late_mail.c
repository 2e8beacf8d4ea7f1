/*
 * Runs the pass of pull_late.c with a recorded login and marks (late_mail.h),
 * and then compares the Sieve scripts if they have a mark.
 */
#include "server/migration/migrate/late_mail.h"

#include "base/mem.h"
#include "server/migration/migrate/extras.h"
#include "server/migration/migrate/old_account.h"

#define UNWATCHED(protocol)                                                   \
	"changes made over " protocol " under a second login name cannot be " \
	"found, as the migration recorded no checksum"

struct late_mail {
	struct flow flow;
	struct view_reader reader;
	struct arena arena;
	struct buf marks;
	struct directory_backend backend;
	struct extras_request
		account; /* its login, and where its scripts are */
	struct extras *extras;
	struct late_mail_request request;
};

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

/* ---- the steps ---- */

enum {
	SEARCH_FOLDERS,
	READ_SCRIPTS,
	COMPARE_SCRIPTS
};

static struct flow_next search_folders(struct flow *flow)
{
	struct late_mail *search = flow->owner;

	return view_reader_await(
		&search->reader, flow,
		old_server_login_for(flow->node, &search->backend,
				     search->account.owner.name,
				     search->account.password),
		READ_SCRIPTS);
}

static struct flow_next read_scripts(struct flow *flow)
{
	struct late_mail *search = flow->owner;

	if (search->reader.server.stopped)
		return flow_end(flow, ERR_CANCELLED);
	if (pull_marked_scripts(buf_slice(&search->marks)) == 0)
		return flow_end(flow, ERR_NONE);
	return extras_await(&search->extras, flow, &search->account,
			    COMPARE_SCRIPTS);
}

static struct flow_next compare_scripts(struct flow *flow)
{
	struct late_mail *search = flow->owner;
	uint32_t checksum = extras_script_checksum(search->extras);

	if (checksum == 0)
		return flow_end(flow, ERR_CANNOT);
	if (checksum != pull_marked_scripts(buf_slice(&search->marks)))
		pull_report_change(search->request.findings, SLICE_NONE,
				   "Sieve scripts were changed");
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[SEARCH_FOLDERS] = { "search the folders", search_folders,
			     THEN(READ_SCRIPTS), WAITS_LONG },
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
	const struct old_server *server = &search->reader.server;

	if (!err)
		return "";
	if (search->extras)
		return "the Sieve scripts cannot be read";
	if (server->err == ERR_AUTH && search->account.password.len == 0)
		return OLD_ACCOUNT_PROXY_REFUSED;
	if (err != ERR_AUTH)
		return server->reason;
	return arena_printf(&search->arena,
			    "the account may be disabled there: %s",
			    server->reason);
}

static void finish(struct flow *flow)
{
	struct late_mail *search = flow->owner;
	const struct late_mail_request *request = &search->request;
	struct view_reader *reader = &search->reader;
	struct late_mail_limits limits = { .may_hide_folders =
						   reader->view->dovecot };

	if (names_is_personal(reader->config.top))
		limits.unwatched = late_mail_unwatched(
			&search->backend, reader->watches_top,
			pull_marked_scripts(reader->config.marks) != 0);
	if (request->limits_r)
		*request->limits_r = limits;
	request->done(request->owner, flow->err, explain(search, flow->err));
	extras_free(&search->extras);
	view_reader_fini(reader);
	buf_fini(&search->marks);
	arena_fini(&search->arena);
	mem_free(search);
}

struct late_mail *late_mail_start(struct store_txn *txn,
				  const struct late_mail_request *request)
{
	struct late_mail *search = mem_zalloc(1, sizeof(*search));
	const struct old_copy *copy = request->copy;

	search->request = *request;
	(void)directory_backend_find(txn, copy->backend, &search->backend);
	directory_backend_keep(&search->backend, &search->arena);
	search->account = (struct extras_request){
		.backend = &search->backend,
		.owner = { arena_slice(&search->arena, copy->login),
			   copy->root },
		.password = arena_slice(&search->arena, request->password),
		.dry_run = true,
	};
	for (uint32_t part = 0; part < copy->parts; part++)
		buf_add_slice(&search->marks,
			      old_copy_part(txn, copy->root, part));
	search->reader.view = old_view_new(copy->login);
	search->reader.config = (struct pull_config){
		.top = arena_slice(&search->arena, copy->top),
		.cyrus = copy->located,
		.all_domains = copy->all_domains,
		.late = request->findings,
		.marks = buf_slice(&search->marks),
	};
	flow_init(&search->flow, request->node, request->node->main, search);
	flow_start(&search->flow, &table, finish);
	return search;
}

void late_mail_stop(struct late_mail *search)
{
	if (!search)
		return;
	old_server_stop(&search->reader.server);
	extras_stop(search->extras);
}
