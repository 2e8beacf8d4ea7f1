/*
 * A lane carries out a help-desk command in one mailbox after another. It works
 * on a session loop, through the mailbox layer, and sends its output to the
 * main loop a page at a time. These functions are for the main loop.
 */
#ifndef SERVER_HELPDESK_LANE_H
#define SERVER_HELPDESK_LANE_H

#include <jansson.h>
#include <stdatomic.h>

#include "server/admin/helpdesk/selection.h"

#define LANE_UNAVAILABLE "its mail is unavailable; see `murderctl status`"

struct lane;
struct server_loop;

enum lane_action {
	LANE_SIZES,
	LANE_SEARCH,
	LANE_FETCH,
	LANE_MOVE,
	LANE_EXPUNGE,
	LANE_EXPIRE,
};

/* What the lanes of one command share. Only `cancelled` changes. */
struct lane_command {
	enum lane_action action;
	bool only_counts; /* lists the UIDs, and does nothing with them */
	bool keeps_nothing;
	struct slice query;
	struct slice except; /* keys of matches that are left alone (items.h) */
	struct slice pull;   /* the id of an expunge; may be empty */
	int64_t now_s;
	int64_t confirmed_s; /* not 0: mail saved after this is left alone */
	const char *caller;  /* for the log */
	struct slice caller_domain;
	atomic_bool cancelled;
	void (*page_ready)(struct lane_command *command);
};

struct lane_page {
	json_t *items; /* the reader empties it */
	bool is_last;

	/* In the last page, about the whole mailbox */
	uint64_t messages;
	uint64_t bytes;
	enum err err;
	struct buf why;  /* of `err` */
	bool is_unknown; /* a change may have taken effect despite `err` */
};

/* Not once the node is stopping: it waits for its lanes to be closed. */
struct lane *lane_new(struct server_loop *loop, struct lane_command *command);

/* For a new lane, or after a last page. It borrows `selected` until the next.
 */
void lane_begin(struct lane *lane, const struct selected *selected);

/* NULL while the lane is working. */
struct lane_page *lane_page(struct lane *lane);

/* After a page that is not the last. */
void lane_continue(struct lane *lane);

/* After a last page. The lane frees itself, and no longer uses its command. */
void lane_close(struct lane **lanep);

#endif
