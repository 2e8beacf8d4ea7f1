/*
 * Queries: reads of a mail group that work on every node.
 *
 * A query is a handler and request bytes. The handler runs on a worker, after a
 * read index, at a replica of the group: this node's if it has one, and
 * otherwise another node's, over a stream of the bulk link. It may run more
 * than once, so it must not write.
 *
 * To add a kind, define its handler and list it in server/daemon/queries.c.
 */
#ifndef SERVER_QUERY_QUERY_H
#define SERVER_QUERY_QUERY_H

#include "node/core/node.h"
#include "node/flow/flow.h"
#include "peer/mux.h"

#define QUERY_REQUEST_MAX PEER_ROOM /* bytes */
#define QUERY_NODES_MAX 16          /* replicas that are tried */
#define QUERY_FETCHES_MAX 1024      /* missing bodies fetched for one query */

/* On the wire: a number is never reused. */
enum query_kind {
	QUERY_BACKUP = 0, /* uses PEER_STREAM_BACKUP */
	QUERY_BODIES = 1,
	QUERY_DAV = 2,
	QUERY_DELIVERY = 3,
	QUERY_POP3 = 4,
	QUERY_LOCATE = 5,
	QUERY_SIEVE = 6,
	QUERY_COUNTS = 9,
	QUERY_COMPARE = 12,
	QUERY_SEEN = 13,
	QUERY_ADMIN = 14,
	QUERY_DELETED = 15,
	QUERY_USAGE = 20,
	QUERY_EVENTS = 21,
	QUERY_DUTY = 25,
	QUERY_COPIES = 26,
	QUERY_BUSY = 27,
	QUERY_EMAILS_PLAN = 28,
	QUERY_JMAP = 29,
	QUERY_THREAD_IDS = 30,
	QUERY_OBJECTS = 36,
	QUERY_SHARED_BODIES = 44,
};

/* What a handler works with. */
struct query_run {
	struct node *node;
	uint32_t group;
	struct store_txn *txn; /* of the group; the service checks its error */
	struct slice request;  /* may come from another node: validate it */
	struct buf *answer;    /* empty at first */

	struct query *query; /* private */
};

struct query_handler {
	enum query_kind kind;
	size_t answer_max; /* bytes; a longer answer becomes ERR_LIMIT */

	/*
	 * On a worker; it should take milliseconds. An error goes to the caller
	 * without the answer. After ERR_UNAVAILABLE the next replica is tried.
	 */
	enum err (*run)(struct query_run *run);

	/* True if the request needs no read index. May be NULL. */
	bool (*skips_index)(struct slice request);
};

/*
 * For handlers: appends exactly `len` bytes of a body to `out`, or nothing.
 *
 * If the body is missing or damaged here, the error is returned and the handler
 * should go on to the other bodies that it needs. The service then discards the
 * result, fetches them from other replicas, and runs the handler again. In the
 * last run ERR_MISSING_BODY means that no replica has the body, and
 * ERR_UNAVAILABLE that one could not be reached.
 */
must_use enum err query_read_body(struct query_run *run,
				  const struct sha256 *hash, uint64_t offset,
				  size_t len, struct buf *out);

/* For handlers that read the body store themselves: a read has failed. */
void query_note_read_error(struct query_run *run, const struct sha256 *hash,
			   enum err err);

/*
 * For handlers: has the body fetched and the handler run again. False if that
 * was already tried.
 */
bool query_fetch_body(struct query_run *run, const struct sha256 *hash);

typedef void query_done(struct query *query);

/*
 * Zero it and set the first fields. It stays in place until `done` has run, and
 * may then be started again. It cannot be cancelled, but always ends.
 */
struct query {
	struct node *node;
	struct executor *home; /* where `done` runs, from a later turn */
	void *owner;
	const struct query_handler *handler;
	uint32_t group;
	uint64_t user;      /* whose share of the workers it uses; 0: none */
	struct buf request; /* unchanged until `done` */

	/*
	 * The handler's error, or ERR_UNAVAILABLE: no replica could answer;
	 * ERR_LIMIT: the request or the answer is too long.
	 */
	enum err err;
	struct buf answer;

	/* private */
	query_done *done;
	query_done *local_done;
	struct task task;
	struct read_index read;
	struct courier_fetch *fetches;
	unsigned fetch_count;
	unsigned fetches_started;
	unsigned fetches_ended;
	uint32_t nodes[QUERY_NODES_MAX];
	unsigned node_count;
	unsigned tried;
	bool impatient;  /* other replicas are tried after this one */
	bool unreadable; /* this node could not read or store a body */
	bool comes_back; /* this node has the last try */
	struct peer_stream *stream;
	struct timer watch; /* on the node that `stream` leads to */
	struct timer again; /* until links are up */
};

/* Frees the request and the answer. The query may be used again. */
void query_fini(struct query *query);

/* On the thread of `query->home`. */
void query_start(struct query *query, query_done *done);

/* The same as a wait of `flow`. It sets `node`, `home` and `owner`. */
must_use struct flow_next query_await(struct flow *flow, struct query *query,
				      unsigned next);

/* What a node answers for other nodes. */
struct query_service {
	const struct query_handler *const *handlers;
	size_t count;
	bool (*is_closed)(const struct node *node); /* it is stopping */
};

/* On the main loop, before the links are up. `service` is static. */
void queries_serve(struct node *node, const struct query_service *service);

#endif
