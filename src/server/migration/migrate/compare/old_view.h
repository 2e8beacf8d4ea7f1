/*
 * What one user sees on the old server. A pass of a pull core reads it, on a
 * connection of that user. Pure.
 */
#ifndef SERVER_MIGRATE_OLD_VIEW_H
#define SERVER_MIGRATE_OLD_VIEW_H

#include "cluster/directory/accounts/quota.h"
#include "server/migration/migrate/pull.h"
#include "server/migration/migrate/source_names.h"

#define OLD_VIEW_FOLDERS_MAX 200000 /* with subscriptions and guessed names */
#define OLD_VIEW_QUOTAS_MAX 1000

/* A message in old_folder.messages: UID, date, size and \Seen, packed. */
#define OLD_MESSAGE_BYTES 21

#define DOVECOT_NO_MAILBOX "Mailbox doesn't exist" /* the text of a NO */

/* The key of an index of folders. */
struct old_name {
	struct tree_node node; /* first, so that a node is its name */
	struct slice text;
};

/* The start of guessed names, such as "Shared/jane". */
struct old_owner {
	struct old_name prefix;
	bool in_full; /* as user@domain, or the user has no domain */
	bool exists;  /* the server has shown a folder there */
};

struct old_folder {
	struct old_name name;      /* internal; empty: it has none */
	struct old_name raw;       /* as the old server writes it */
	struct slice shown;        /* the same in UTF-8 */
	struct old_owner *guessed; /* it is not listed, but asked for */
	bool altered;              /* its name cannot be kept */
	bool listed;               /* by LIST, as a mailbox */
	bool phantom; /* LIST shows it, but no mailbox of its own has that name
		       */

	bool subscribed;
	bool denied;        /* an ACL hides it from its owner */
	bool has_rights;    /* the server has answered MYRIGHTS */
	bool unreadable;    /* it has refused to list the messages */
	bool had_late_mail; /* verify: that is here, and not in `messages` */
	uint8_t special_use;
	uint32_t rights;
	uint32_t uidvalidity; /* 0: there is no STATUS */
	uint64_t exists;
	uint64_t unseen;
	struct buf messages;
};

struct old_quota {
	struct old_quota *next;
	struct slice root;
	const struct old_folder *folder; /* the first one by internal name */
	struct quota_limits limits;
};

struct old_view {
	/* What to read. The caller sets these after old_view_new. */
	struct buf expected; /* internal names to try, each ended by a 0 byte */
	bool only_tree;      /* nothing outside the `top` of the pull core */
	bool with_quota;     /* of that tree */
	bool with_messages;
	bool with_hidden;
	bool spells_owners_in_full; /* from an earlier view; also a result */

	/* The result. */
	struct source_view source; /* the user and the namespaces */
	bool cyrus;
	bool dovecot;
	bool has_acl;   /* the extension */
	bool has_quota; /* the server has answered GETQUOTAROOT */
	bool quota_refused;
	struct tree by_name; /* the mailboxes that exist for the user */
	struct tree by_raw;  /* also subscriptions and wrong guesses */
	struct old_quota *quotas;
	struct buf
		placeholders; /* \Noselect names, in the form of `expected` */
	struct buf shared_placeholders; /* outside the tree: raw prefixes */
	struct buf levels; /* both kinds, as raw prefixes; may repeat */
	struct buf hidden; /* raw prefixes that NAMESPACE omits, in that form */
	bool hidden_unknown; /* the replies do not show which there are */

	/* private */
	struct buf prefixes;  /* that may be hidden ones, in that form */
	struct slice untried; /* the rest of them */
	struct arena arena;
	struct tree owners;
	bool tries_short_owners;
	struct old_folder *next;    /* to ask about */
	struct old_folder *current; /* of a QUOTA or FETCH response */
	size_t message_count;
	size_t placeholder_count;
};

/* Copies `user`. */
struct old_view *old_view_new(struct slice user);

/* *viewp becomes NULL, or may be. */
void old_view_free(struct old_view **viewp);

/* Like pull_begin_pass. The core needs only the port's `pass_done`. */
void old_view_read(struct old_view *view, struct pull *pull);

/* By internal name; NULL: the user cannot reach it. */
const struct old_folder *old_view_find(const struct old_view *view,
				       struct slice name);

/* Whether the user can reach a mailbox below this internal name. */
bool old_view_has_children(const struct old_view *view, struct slice name);

/* Whether LIST shows a mailbox whose raw name begins with `prefix`. */
bool old_view_lists_below(const struct old_view *view, struct slice prefix);

/* Whether the user has a namespace in which another's mailbox could be. */
bool old_view_has_namespace(const struct old_view *view, struct slice name);

/* For the nodes of `by_name` and `by_raw`; NULL gives NULL. */
struct old_folder *old_folder_by_name(struct tree_node *node);
struct old_folder *old_folder_by_raw(struct tree_node *node);

/* For old_view_read. By the server's name; _find may return NULL. */
struct old_folder *old_view_find_raw(const struct old_view *view,
				     const struct imap_mailbox *mailbox);
struct old_folder *old_view_get_raw(struct old_view *view,
				    const struct imap_mailbox *mailbox);

/* Adds the names that the old server may have for another's mailbox. */
void old_view_guess(struct old_view *view, struct slice name);

/* Records a MYRIGHTS or STATUS response in its folder. */
void old_view_take_state(struct pull *pull,
			 const struct imap_response *response);

/* Whether Dovecot may not know the owner, and so crash on MYRIGHTS. */
bool old_view_may_be_phantom(const struct old_view *view,
			     const struct old_folder *folder);

/* Whether a raw name or prefix is in one of the `hidden` namespaces. */
bool old_view_is_below_hidden(const struct old_view *view, struct slice prefix);

/* The last two steps. With `with_hidden`, they set `hidden` and `denied`. */
void old_view_find_hidden(struct pull *pull);
void old_view_find_denied(struct pull *pull);

#endif
