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
	struct view_link link;
	struct arena arena;
	struct buf marks;
	struct directory_backend backend;
	struct extras_request scripts;
	struct extras *extras;
	bool stopped;
	bool by_proxy_user;
	struct late_mail_limits *limits_r;
	late_mail_done *done;
	void *owner;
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

static struct late_mail_limits limits_of(const struct late_mail *search)
{
	const struct view_link *link = &search->link;
	struct late_mail_limits limits = { .may_hide_folders =
						   link->view->dovecot };

	if (names_is_personal(link->top))
		limits.unwatched = late_mail_unwatched(
			&search->backend, link->watches_top,
			pull_marked_scripts(link->marks) != 0);
	return limits;
}

static void finish(struct late_mail *search, enum err err, const char *why)
{
	if (search->limits_r)
		*search->limits_r = limits_of(search);
	search->done(search->owner, err, why);
	extras_free(&search->extras);
	old_view_free(&search->link.view);
	buf_fini(&search->marks);
	arena_fini(&search->arena);
	mem_free(search);
}

static void scripts_read(void *arg)
{
	struct late_mail *search = arg;
	uint32_t checksum = extras_script_checksum(search->extras);

	if (checksum == 0) {
		finish(search, ERR_CANNOT, "the Sieve scripts cannot be read");
		return;
	}
	if (checksum != pull_marked_scripts(search->link.marks))
		pull_report_change(search->link.late, SLICE_NONE,
				   "Sieve scripts were changed");
	finish(search, ERR_NONE, "");
}

static void searched(struct view_link *link, enum err err, const char *why)
{
	struct late_mail *search = container_of(link, struct late_mail, link);

	if (link->credentials_refused && search->by_proxy_user)
		why = OLD_ACCOUNT_PROXY_REFUSED;
	else if (err == ERR_AUTH)
		why = arena_printf(&search->arena,
				   "the account may be disabled there: %s",
				   why);
	if (!err && search->stopped)
		finish(search, ERR_CANCELLED, err_text(ERR_CANCELLED));
	else if (!err && pull_marked_scripts(link->marks) != 0)
		search->extras = extras_start(link->node, &search->scripts);
	else
		finish(search, err, why);
}

struct late_mail *late_mail_start(struct store_txn *txn,
				  const struct late_mail_request *request)
{
	struct late_mail *search = mem_zalloc(1, sizeof(*search));
	const struct old_copy *copy = request->copy;
	const struct imap_dial_options login = {
		.backend = &search->backend,
		.login = request->password.len > 0 ? IMAP_DIAL_PASSWORD
						   : IMAP_DIAL_PROXY_USER,
		.user = copy->login,
		.password = request->password,
	};

	(void)directory_backend_find(txn, copy->backend, &search->backend);
	directory_backend_keep(&search->backend, &search->arena);
	search->scripts = (struct extras_request){
		.backend = &search->backend,
		.owner = { arena_slice(&search->arena, copy->login),
			   copy->root },
		.password = arena_slice(&search->arena, request->password),
		.dry_run = true,
		.done = scripts_read,
		.arg = search,
	};
	for (uint32_t part = 0; part < copy->parts; part++)
		buf_add_slice(&search->marks,
			      old_copy_part(txn, copy->root, part));
	search->by_proxy_user = login.login == IMAP_DIAL_PROXY_USER;
	search->limits_r = request->limits_r;
	search->done = request->done;
	search->owner = request->owner;
	search->link = (struct view_link){
		.node = request->node,
		.top = arena_slice(&search->arena, copy->top),
		.located = copy->located,
		.all_domains = copy->all_domains,
		.view = old_view_new(copy->login),
		.late = request->findings,
		.marks = buf_slice(&search->marks),
		.done = searched,
	};
	view_link_start(&search->link, login);
	return search;
}

void late_mail_stop(struct late_mail *search)
{
	if (!search)
		return;
	search->stopped = true;
	if (search->extras)
		extras_stop(search->extras);
	else
		view_link_stop(&search->link);
}
