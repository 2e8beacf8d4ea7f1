/*
 * Logs in at the old server and reads one user's view (old_view.h). Everything
 * happens on the main loop.
 */
#ifndef SERVER_MIGRATE_VIEW_LINK_H
#define SERVER_MIGRATE_VIEW_LINK_H

#include "node/core/node.h"
#include "server/migration/migrate/compare/old_view.h"
#include "server/core/outbound/imap_dial.h"

/* The owner sets the first fields. It stays in place until `done`. */
struct view_link {
	struct node *node;
	struct slice top;
	bool located; /* as `cyrus` of struct pull_config */
	struct old_view *view;
	bool surveys; /* first, to pass over what a migration leaves out */
	struct slice exclude; /* for that survey */

	/* As in struct pull_config. With `late`, the view stays empty. */
	struct finding_set *late;
	struct slice marks;
	struct slice login;
	bool all_domains;

	/*
	 * Runs once, from a later turn; the link may then be started again or
	 * freed. ERR_AUTH: the server refuses the user. `why` is borrowed.
	 */
	void (*done)(struct view_link *link, enum err err, const char *why);

	bool credentials_refused; /* with ERR_AUTH: it may be the password */
	bool watches_top;         /* with `late`: as pull_watches_top */

	/* private */
	struct imap_dial *dial;
	struct io_stream *stream;
	struct pull *pull;
	struct pull_port port;
	struct task task;
	bool surveyed;
	bool ended;
	enum err err;
	struct buf why;
};

/* `login` needs no callbacks. */
void view_link_start(struct view_link *link, struct imap_dial_options login);

/* Makes `done` come soon. Allowed at any time. */
void view_link_stop(struct view_link *link);

/* The `respell` of struct pull_config; `node` is a struct node. */
void view_respell(void *node, struct buf *name);

#endif
