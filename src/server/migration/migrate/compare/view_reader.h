/*
 * Logs in at the old server and reads one user's view (old_view.h).
 * Everything happens on the main loop.
 */
#ifndef SERVER_MIGRATE_VIEW_READER_H
#define SERVER_MIGRATE_VIEW_READER_H

#include "node/core/node.h"
#include "server/migration/migrate/compare/old_view.h"
#include "server/migration/migrate/old_server.h"

/* The owner zeroes it and sets the first fields. It may be used again. */
struct view_reader {
	struct pull_config config; /* which tree */
	struct old_view *view;
	bool surveys; /* first, to pass over what a migration leaves out */

	struct old_server server; /* for `reason`, and to stop it */

	/* private */
	struct flow flow;
	struct flow *caller;
	struct imap_dial_options login;
	struct pull *pull;
	struct pull_port port;
};

/* ERR_AUTH: the server refuses the user; `server.err` has the exact error. */
must_use struct flow_next view_reader_await(struct view_reader *reader,
					    struct flow *caller,
					    struct imap_dial_options login,
					    unsigned next);

/* Also frees the view. */
void view_reader_fini(struct view_reader *reader);

/* For `known_acl` of a survey's port: whether the mailbox may exist here. */
bool view_knows_mailbox(struct node *node, struct slice name);

/* The `respell` of struct pull_config; `node` is a struct node. */
void view_respell(void *node, struct buf *name);

#endif
