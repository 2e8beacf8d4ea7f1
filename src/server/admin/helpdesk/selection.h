/*
 * The mailboxes that a help-desk command works on, read from the directory a
 * page at a time.
 */
#ifndef SERVER_HELPDESK_SELECTION_H
#define SERVER_HELPDESK_SELECTION_H

#include "base/arena.h"
#include "base/list.h"
#include "cluster/directory/directory.h"
#include "node/settings/settings.h"

#define SELECTION_PAGE_ROWS 256

struct admin_caller;
struct node;

/* One mailbox. It owns its slices. */
struct selected {
	struct list link;
	struct arena arena;
	struct directory_mailbox mailbox; /* without ACL and location */
	struct slice user;   /* its owner; empty for a shared folder */
	struct slice folder; /* as the owner's clients show it */
	struct slice title;  /* admin_folder.h */
	uint64_t target;     /* of a move; 0: there is none */
	int64_t cutoff_s;    /* of expiry: mail saved before this is old */
	bool is_on_hold;     /* its owner is */
	const char *held; /* NULL, "expunged" or "deleted": mail of that hold */
};

/* Zero it and set the first fields. The slices are borrowed, and may be empty.
 */
struct selection {
	/* Required. What it may not reach is left out. */
	const struct admin_caller *caller;
	struct slice user; /* as stored */
	bool all;
	bool with_held; /* also the deleted mail of users on hold */
	/* A folder, pattern or special use. Without those two, an internal
	 * name. */
	struct slice mailbox;
	struct slice target; /* likewise, but no pattern */
	uint64_t expiry_ms; /* not 0: only those with mail that may have expired
			     */
	bool is_background; /* the expiry is a node's own pass */

	bool ended;
	bool is_outvoted;  /* a rule of this node lacks a majority */
	bool found;        /* some mailbox has matched */
	bool has_backends; /* they have mail that the directory does not list */
	uint64_t excluded; /* matching folders that the caller may not reach */

	/* private */
	struct buf after;
	struct arena arena;
	struct imap_pattern *pattern;
};

/*
 * Appends the next page to `out`, a list of struct selected. ERR_DENIED: the
 * caller has lost its rights meanwhile. Any thread.
 */
must_use enum err selection_read(struct selection *selection,
				 const struct node *node, struct store_txn *txn,
				 struct list *out);

/*
 * Instead of that, with `all` and without expiry: whether it selects a mailbox
 * that the caller has found. NULL: it does not.
 */
struct selected *selection_take(struct selection *selection,
				const struct settings *settings,
				struct store_txn *txn,
				const struct directory_mailbox *mailbox);

void selection_fini(struct selection *selection);

/* It must not be in a list. */
void selected_free(struct selected **selectedp);

#endif
