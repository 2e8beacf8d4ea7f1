/*
 * Annotations: named values on a mailbox or on the server. IMAP METADATA and
 * the properties of WebDAV collections are stored here (docs/design/state.md).
 *
 * A scope is a mailbox id (or the server) and a user id (or shared). Names are
 * compared byte by byte. Callers check rights; this layer checks the limits.
 */
#ifndef CLUSTER_ANNOTATION_H
#define CLUSTER_ANNOTATION_H

#include "cluster/directory/directory_command.h"

#define ANNOTATION_SERVER 0 /* in place of a mailbox id */
#define ANNOTATION_SHARED 0 /* in place of a user id */

#define ANNOTATION_JMAP "jmap/" /* of private annotations of the server */

/* A shared annotation of the server. It keeps its value, unless that is lost.
 */
#define ANNOTATION_PUSH_IDENTITY ANNOTATION_JMAP "push/identity"

#define ANNOTATION_NAME_MAX 400          /* bytes; not empty, no NUL */
#define ANNOTATION_VALUE_MAX (32 * 1024) /* bytes of any kind */

/* Of one scope. Bytes are those of names and values. */
#define ANNOTATION_SCOPE_COUNT_MAX 128
#define ANNOTATION_SCOPE_BYTES_MAX (256 * 1024)

/*
 * All that one user has written, anywhere. Each entry counts with its name, its
 * value and the overhead.
 */
#define ANNOTATION_WRITER_BYTES_MAX (4 * 1024 * 1024)
#define ANNOTATION_OVERHEAD 200

/* Changes in one command; their bytes are limited by COMMAND_MAX. */
#define ANNOTATION_CHANGES_MAX 256

/* ---- reading: slices borrow from the transaction ---- */

struct annotation {
	uint64_t mailbox;
	uint64_t user;
	struct slice name;
	struct slice value;
	uint64_t writer; /* whose total it counts to; 0: no user's */
};

/* False: there is no such entry. */
bool annotation_find(struct store_txn *txn, uint64_t mailbox, uint64_t user,
		     struct slice name, struct slice *value_r);

/*
 * The entries of a scope whose names begin with `prefix`, in order. End the
 * walk with directory_walk_end.
 */
void annotation_walk(struct directory_walk *walk, struct store_txn *txn,
		     uint64_t mailbox, uint64_t user, struct slice prefix);

/* The entries of all scopes of a mailbox. */
void annotation_walk_mailbox(struct directory_walk *walk, struct store_txn *txn,
			     uint64_t mailbox);

/* False: the walk is at its end. */
bool annotation_next(struct directory_walk *walk, struct annotation *entry_r);

/* What counts to the user's ANNOTATION_WRITER_BYTES_MAX. */
uint64_t annotation_written(struct store_txn *txn, uint64_t user);

/*
 * Splits the name of a DIRECTORY_EVENT_ANNOTATION, whose id is the mailbox,
 * into the scope's user and the entry's name.
 */
bool annotation_of_event(struct slice event_name, uint64_t *user_r,
			 struct slice *name_r);

/* ---- ANNOTATE ---- */

struct annotation_change {
	bool is_private; /* in the scope of the command's user */
	bool removes;    /* `value` is ignored */
	struct slice name;
	struct slice value;
};

/*
 * Appends a change to a list. ERR_INVALID: a bad name; ERR_LIMIT: the name is
 * too long; ERR_TOO_BIG: the value is. Nothing was appended then.
 */
must_use enum err annotation_change_add(const struct annotation_change *change,
					struct buf *changes);

/* Cuts the first change off a list; false: there is none. */
bool annotation_change_next(struct slice *changes,
			    struct annotation_change *change_r);

/*
 * Makes all changes or none. Of several changes to one entry the last counts.
 * Removing an entry that does not exist succeeds. A command that makes nothing
 * larger is never refused for a limit.
 *
 * NOTFOUND: no local mailbox has this id; STALE: `user` is not the user with
 * `user_id`; LIMIT: a scope would be too full; OVERQUOTA: the user's total
 * would be too large; and for `sets_use` the refusals of SET_USE.
 *
 * The encoder gives ERR_LIMIT for too many changes, or too many bytes.
 */
struct directory_annotate {
	uint64_t mailbox;

	/* The writer. Without one, all changes must be shared ones. */
	struct slice user;
	uint64_t user_id;

	struct slice changes; /* of annotation_change_add */

	/* Also replaces the special uses of the mailbox. */
	bool sets_use;
	uint8_t special_use;

	/* Not 0: the mailbox is staged by this migration, under this name. */
	uint64_t migration;
	struct slice staged_name;
};

/* Does the command with this body only remove entries? */
bool annotation_only_removes(struct slice body);

#endif
