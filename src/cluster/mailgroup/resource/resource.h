/*
 * Resources: the events and contacts of CalDAV and CardDAV
 * (docs/design/dav.md).
 *
 * A resource is a message with a record in place of its MIME structure.
 * Whatever adds or removes messages keeps the indexes in step, so undelete,
 * restore and user move need no commands of their own. Slices that come out are
 * borrowed from the transaction.
 */
#ifndef CLUSTER_RESOURCE_H
#define CLUSTER_RESOURCE_H

#include "cluster/mailgroup/mailgroup_command.h"

struct codec;

#define RESOURCE_NAME_MAX 255 /* bytes */
#define RESOURCE_UID_MAX 1024 /* bytes of an iCalendar or vCard UID */
#define RESOURCE_RECORD_MAX (RESOURCE_NAME_MAX + RESOURCE_UID_MAX + 48)
#define RESOURCE_KIND_MAX 7
#define RESOURCE_TAG_SIZE 16 /* an ETag is so many bytes of the body's hash */
#define RESOURCE_TAGS_MAX 16 /* in one condition */

/* What the proposer has computed from the body. */
struct resource_record {
	struct slice name;
	struct slice uid;
	uint8_t kind; /* enum vobject_kind */
	bool exact;   /* this and the times are a struct vobject_span */
	int64_t start_s, end_s;
	/* These are 0 below feature level 17. */
	uint64_t schedule_tag; /* 0: it has none */
	uint8_t busy;          /* enum itip_busy, for the collection's owner */
};

/* The kind, with the fields of level 17 if one is set. */
void resource_kind_fields(struct codec *codec, struct resource_record *record);
void resource_record_fields(struct codec *codec,
			    struct resource_record *record);

must_use enum err resource_record_encode(const struct resource_record *record,
					 struct buf *out);

/* False: `bytes` are empty, a MIME structure or malformed. */
bool resource_record_decode(struct slice bytes,
			    struct resource_record *record_r);

struct resource {
	struct resource_record record;
	uint32_t message; /* its IMAP UID */
	struct sha256 hash;
	uint64_t size;
	int64_t modified_s;
};

/* ---- reading ---- */

bool resource_find(struct store_txn *txn, uint64_t mailbox, struct slice name,
		   struct resource *resource_r);
bool resource_find_uid(struct store_txn *txn, uint64_t mailbox,
		       struct slice uid, struct resource *resource_r);
bool resource_get(struct store_txn *txn, uint64_t mailbox, uint32_t message,
		  struct resource *resource_r);

/* False ends the walk. */
typedef bool resource_visit(void *arg, const struct resource *resource);

/* The resources whose names follow `after`, in byte order; no personal rows. */
void resource_walk(struct store_txn *txn, uint64_t mailbox, struct slice after,
		   resource_visit *visit, void *arg);

/* Those whose span overlaps the range, in no particular order. */
void resource_walk_span(struct store_txn *txn, uint64_t mailbox,
			int64_t start_s, int64_t end_s, resource_visit *visit,
			void *arg);

/* A place in the order of changes. A deletion has message 0. */
struct resource_position {
	uint64_t modseq;
	uint32_t message; /* RESOURCE_ALL: after every change of this MODSEQ */
};

#define RESOURCE_ALL UINT32_MAX

/* The MODSEQs from which all later deletions are known. */
struct resource_history {
	uint64_t oldest;
	uint64_t newest; /* HIGHESTMODSEQ */
};

struct resource_history resource_history_get(struct store_txn *txn,
					     uint64_t mailbox);

struct resource_changes {
	uint64_t mailbox;
	struct resource_position after;
	uint64_t until;         /* the last MODSEQ */
	uint64_t deleted_after; /* deletions up to this MODSEQ are left out */
};

/* False: deletions in the range are forgotten, or it starts in the future. */
bool resource_changes_are_known(struct store_txn *txn,
				const struct resource_changes *changes);

/* For a deletion `resource` has only its name. False ends the walk. */
typedef bool resource_change_visit(void *arg, struct resource_position at,
				   const struct resource *resource);

/* Each name's latest change, if it lies in the range, in their order. */
void resource_walk_changes(struct store_txn *txn,
			   const struct resource_changes *changes,
			   resource_change_visit *visit, void *arg);

/* ---- commands ---- */

/* If-Match or If-None-Match. */
struct resource_tags {
	bool given;
	bool any;
	struct slice tags; /* RESOURCE_TAG_SIZE bytes each; may be none */
};

struct resource_condition {
	struct resource_tags match;
	struct resource_tags none_match;
};

/* `hash` is NULL if there is no such resource. */
bool resource_condition_holds(const struct resource_condition *condition,
			      const struct sha256 *hash);

/* Where a resource is written, and what the user may do there. */
struct resource_target {
	struct mailgroup_target mailbox;
	struct resource_condition condition;
	bool may_add;
	bool may_replace;
	uint8_t kinds; /* bit n: the collection takes kind n */
};

/*
 * RESOURCE_PUT adds or replaces a resource. The old version is not kept, and
 * only growth is refused with ERR_OVERQUOTA. ERR_DENIED: by `may_add` or
 * `may_replace`. ERR_CANNOT: the result's outcome says why.
 */
struct mailgroup_resource_put {
	struct resource_target target;
	struct mailgroup_holders holders;
	struct resource_record record;
	struct sha256 hash;
	uint64_t size;
	uint64_t source; /* as in mailgroup_append */
};

/* RESOURCE_DELETE. ERR_CANNOT: as above. */
struct mailgroup_resource_delete {
	uint64_t mailbox;
	struct slice name;
	struct resource_condition condition;
	bool keeps; /* see resource_kept.h; not in RESOURCE_COPY */
};

/* RESOURCE_COPY, within the group. It has the refusals of both. */
struct mailgroup_resource_copy {
	struct mailgroup_resource_delete source;
	struct resource_target target;
	struct slice name; /* in the target */
	bool move;
};

/* Stored in results. */
enum resource_outcome {
	RESOURCE_CREATED = 1,
	RESOURCE_REPLACED = 2,
	RESOURCE_DELETED = 3,
	/* with ERR_CANNOT */
	RESOURCE_MISSING = 4,
	RESOURCE_CONDITION_FAILED = 5,
	RESOURCE_UID_CONFLICT = 6,
	RESOURCE_WRONG_KIND = 7,
};

struct mailgroup_resource_result {
	enum resource_outcome outcome;
	struct slice
		conflict; /* has the UID, or has the name and another UID */
};

COMMAND_RESULT(mailgroup_resource);

#endif
