/*
 * Runs the pass of pull_late.c with a recorded login and marks (late_mail.h).
 */
#include "server/migrate/late_mail.h"

#include "base/mem.h"
#include "server/migrate/old_account.h"

struct late_mail {
	struct view_link link;
	struct arena arena;
	struct buf marks;
	bool by_proxy_user;
	late_mail_done *done;
	void *owner;
};

static void searched(struct view_link *link, enum err err, const char *why)
{
	struct late_mail *search = container_of(link, struct late_mail, link);

	if (link->credentials_refused && search->by_proxy_user)
		why = OLD_ACCOUNT_PROXY_REFUSED;
	else if (err == ERR_AUTH)
		why = arena_printf(&search->arena,
				   "the account may be disabled there: %s",
				   why);
	search->done(search->owner, err, why);
	old_view_free(&link->view);
	buf_fini(&search->marks);
	arena_fini(&search->arena);
	mem_free(search);
}

struct late_mail *late_mail_start(struct store_txn *txn,
				  const struct late_mail_request *request)
{
	struct late_mail *search = mem_zalloc(1, sizeof(*search));
	const struct old_copy *copy = request->copy;
	struct directory_backend backend = { 0 };
	const struct imap_dial_options login = {
		.backend = &backend,
		.login = request->password.len > 0 ? IMAP_DIAL_PASSWORD
						   : IMAP_DIAL_PROXY_USER,
		.user = copy->login,
		.password = request->password,
	};

	(void)directory_backend_find(txn, copy->backend, &backend);
	for (uint32_t part = 0; part < copy->parts; part++)
		buf_add_slice(&search->marks,
			      old_copy_part(txn, copy->root, part));
	search->by_proxy_user = login.login == IMAP_DIAL_PROXY_USER;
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
	if (search)
		view_link_stop(&search->link);
}
