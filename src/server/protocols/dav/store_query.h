/*
 * The query that reads collections at a replica of their group (query.h), and
 * its bytes. Filters that need a body are applied by the node that asks.
 */
#ifndef SERVER_DAV_STORE_QUERY_H
#define SERVER_DAV_STORE_QUERY_H

#include "cluster/mailgroup/resource/resource.h"
#include "server/mail/query/query.h"
#include "vobject/keys.h"

/*
 * ERR_MOVED: the collection is in another group; ERR_GONE: it was deleted;
 * ERR_EXPIRED: the changes since the position are not known.
 */
extern const struct query_handler dav_store_query;

/* On the wire. */
enum store_what {
	STORE_MODSEQS = 1, /* of the mailboxes in `list`, each a pack_var */
	STORE_USAGE = 2,   /* the bytes of the root `changes.mailbox` */
	STORE_GET = 3,     /* the names in `list`, each a pack_bytes */
	STORE_LIST = 4,
	STORE_CHANGES = 5,
};

struct store_request {
	enum store_what what;
	/*
	 * `mailbox` is for all but MODSEQS, the rest for CHANGES. With `until`
	 * 0 the replica takes its HIGHESTMODSEQ; if `initial`, for
	 * `deleted_after` too.
	 */
	struct resource_changes changes;
	bool initial;
	struct slice list;
	struct slice after;         /* LIST: the name before the first */
	struct vobject_scope scope; /* GET, LIST */
	bool with_data;
	uint32_t max;    /* items */
	uint64_t viewer; /* whose personal rows count; 0: none */

	/* LIST, from FEATURE_DAV_WORDS: it may leave out those without one. */
	struct slice words; /* of vobject_filter_words; may be empty */
	bool only_uids;
	uint64_t incarnation; /* of the collection, as in its sync tokens */
};

/* The answer to MODSEQS and USAGE is one pack_var for each number. */
struct store_page {
	bool more;
	struct slice after; /* LIST: the last name that was looked at */
	uint64_t until, deleted_after; /* CHANGES */
	struct slice items;
};

/* In CHANGES, a missing item without a name only advances the position. */
struct store_item {
	struct resource resource;
	struct resource_position at; /* CHANGES */
	bool missing;   /* or deleted, or outside the scope: only the name */
	bool undecided; /* the filter needs `data` */
	enum err data_err;
	struct slice data;
	/* The viewer's personal row. Its text is empty if the body is lost. */
	bool has_personal;
	struct sha256 personal_hash;
	struct slice personal;
};

must_use enum err store_request_encode(const struct store_request *request,
				       struct buf *out);

/* These borrow from the answer. */
must_use enum err store_page_decode(struct slice answer,
				    struct store_page *page_r);
must_use enum err store_item_next(struct slice *items,
				  struct store_item *item_r);

#endif
