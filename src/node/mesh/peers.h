/*
 * Links to the other nodes: two TLS connections a pair, log and bulk.
 *
 * Log links live on the log loop and carry frames of groups; bulk links live
 * on a loop of their own and carry streams (peer/mux.h). Either node dials; if
 * both do, the connection of the lower id is kept (peers_conn.c). Both prove
 * their keys by TLS: a link is good only if the key is one of the member row's
 * and the member is active; it is cut when the row goes. What is lost is
 * dialled again, at once if it has stood for a while, then after 50 ms, 2 s at
 * last, the addresses of the member in turn.
 *
 * Happy path: peers_new, peers_start, peers_set_members; links come and go;
 * peers_stop, peers_free. Without members there is one idle thread.
 *
 * Failures: a link that cannot be had is tried for ever, its last error is in
 * the status; the log has a line when a link comes, when it goes, and when the
 * reason for failing changes.
 */
#ifndef SERVER_PEERS_H
#define SERVER_PEERS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/digest.h"
#include "base/err.h"
#include "base/random.h"
#include "base/slice.h"
#include "base/task.h"
#include "io/net/addr.h"
#include "io/net/listener.h"
#include "io/loop.h"
#include "peer/frame.h"
#include "peer/mux.h"
#include "raft/net/net.h"

#define PEERS_MAX 128         /* members: as many as a group has replicas */
#define PEERS_REMOVED_MAX 128 /* that are told so; others are strangers */
#define PEERS_ADDRESSES_MAX 8 /* of a member, as in its row */
#define PEERS_ADDRESS_MAX 262 /* octets: a host name, brackets, a port */
#define PEERS_KEYS_MAX 2      /* the second while a key is changed */
#define PEERS_TEXT_MAX 255    /* octets of an error's text */

#define PEERS_PORT 2005 /* where nodes listen for each other, by default */

#define PEERS_DIAL_MIN_MS 50
#define PEERS_DIAL_MAX_MS 2000
/* A refusal counts for this long; the next dial renews it. */
#define PEERS_REFUSAL_MS (UINT64_C(3) * PEERS_DIAL_MAX_MS)
/* The node with the higher id dials this much later, so dials rarely cross. */
#define PEERS_DIAL_LAG_MS 100
/* Attempts at an address that is not in the member's row (peers_try_address).
 */
#define PEERS_HINT_TRIES 30
/* Connect, handshake and HELLO of an attempt. */
#define PEERS_CONNECT_MS 5000

/*
 * Octets that wait to be sent to a peer on the log link: the largest frame and
 * what comes behind it. Above it frames are not taken: ERR_UNAVAILABLE.
 */
#define PEERS_QUEUE_MAX (NET_FRAME_MAX + 16 * 1024 * 1024)

/* Connections that have not said yet who they are. */
#define PEERS_STRANGERS_MAX 64

/* JOIN links, from accepting the HELLO to the end. */
#define PEERS_JOINS_MAX 16
#define PEERS_JOIN_MS 60000 /* for the answer */

struct peers;
struct peers_claim;

/* ---- joining ---- */

/* A question of a node that is no member yet, on the member's side. */
struct peers_asked {
	struct sha256 key_hash; /* the joiner's, from TLS */
	struct io_addr addr;
	struct slice ask;    /* borrowed until peers_answer */
	atomic_bool is_gone; /* its connection has ended */
};

/* The joiner's question. Storage of the caller's until `done` has run. */
struct peers_join {
	const char *address;      /* "host:port" of a member; borrowed */
	const struct sha256 *pin; /* of that member's key; borrowed */
	struct slice ask;         /* at most PEER_ASK_MAX octets; borrowed */
	struct executor *home;    /* where `done` runs */
	void *owner;
	/*
	 * Instead of `pin` and `ask`: any key is accepted, and this sets `ask`
	 * once `key` is known. On the bulk loop.
	 */
	void (*compose)(struct peers_join *join);
	uint32_t reply_ms; /* 0: PEERS_JOIN_MS */
	/* results */
	enum err err;      /* UNAVAILABLE: see `text`; TIMEOUT */
	bool has_key;      /* TLS was established, also if `err` is set */
	struct sha256 key; /* the server's */
	struct buf answer; /* the caller's to free */
	char text[PEERS_TEXT_MAX + 1]; /* why it failed */
	/* private */
	void (*done)(struct peers_join *join);
	struct peers *peers;
	struct task task;
	struct peers_conn *conn;
};

typedef void peers_join_done(struct peers_join *join);

/* ---- life ---- */

/* What happens on links; may be NULL where nobody listens. */
struct peers_hooks {
	void *arg;
	/*
	 * On the log loop: a frame for `group`, whose `from` belongs to the
	 * node at the other end and whose `to` is this node's. Borrowed.
	 */
	void (*receive)(void *arg, uint32_t group, uint64_t from, uint64_t to,
			struct slice frame);
	/* On the log loop: what peers_tell sent. Borrowed. */
	void (*told)(void *arg, uint32_t node, struct slice payload);
	/* On the link's loop: it is up, or no more. */
	void (*link)(void *arg, uint32_t node, enum peer_kind kind, bool up);
	/* On a link's loop: `carries` of a link that is up has changed. */
	void (*probed)(void *arg);
	/* On the log loop: nobody listens any more where `node` did. */
	void (*gone)(void *arg, uint32_t node);
	/* On the link's loop: as `node` says, this one was removed. */
	void (*removed)(void *arg, uint32_t node);
	/* On the log loop: `node` has no row of this one, or none yet. */
	void (*stranger)(void *arg, uint32_t node);
	/* On the link's loop: a process was refused (peers_claims.h). */
	void (*claim)(void *arg, const struct peers_claim *claim);
	/* On the link's loop: as `node` says, this process is a copy. */
	void (*copy)(void *arg, uint32_t node, uint64_t original_home);
	/* On the bulk loop; ends in peers_answer, from any thread. */
	void (*ask)(void *arg, struct peers_asked *asked);
};

struct peers_options {
	const char *data;     /* directory with key.pem and cert.pem */
	const char *name;     /* for the certificate, if it must be made */
	const char *cluster;  /* id of the cluster; "": no member yet */
	uint32_t node;        /* 0: no member yet: only peers_join works */
	uint32_t start_count; /* of this start */
	bool bootstraps;      /* the hook `ask` runs even without `node` */
	uint32_t feature_level;
	const char *software; /* "Murder 1.0" */
	struct io_loop *log;
	struct random *random;
	struct peers_hooks hooks;
};

/*
 * Texts are copied. Reads this node's key and makes it if there is none
 * (peers_make_key). Errors: `why` names the file.
 */
must_use enum err peers_new(const struct peers_options *options,
			    struct buf *why, struct peers **peers_r);

/*
 * The key by which other nodes know this one: <data>/key.pem, and its
 * certificate beside it (cert.pem), made if absent; its hash is for the member
 * row. `name` is written into the certificate and means nothing.
 */
must_use enum err peers_make_key(const char *data, const char *name,
				 struct buf *why, struct sha256 *hash_r);

/*
 * Another key, beside the one in use: made if there is none yet. It is the
 * node's, with its certificate, after peers_take_next_key, whatever happens on
 * the way; then peers_reload_key. They block.
 */
must_use enum err peers_next_key(const char *data, const char *name,
				 struct buf *why, struct sha256 *hash_r);
must_use enum err peers_take_next_key(const char *data);

/* For a node that is no member, before peers_new: replaces whatever key it has.
 */
must_use enum err peers_renew_key(const char *data, const char *name,
				  struct buf *why);

/* Runs the bulk loop; the log loop runs, or will soon. */
void peers_start(struct peers *peers);

/*
 * From any thread, once, after peers_start: cuts all links; `stopped` runs on
 * the log loop when none is left, all frames have been `sent`, all streams and
 * joins have ended and each `ask` was answered. What is sent afterwards is
 * ERR_UNAVAILABLE. The listeners are closed before; of the functions for any
 * thread none but peers_answer is called after.
 */
typedef void peers_stopped(void *arg);
void peers_stop(struct peers *peers, peers_stopped *stopped, void *arg);

/* Never started, or stopped and the log loop has ended. NULL is allowed. */
void peers_free(struct peers **peersp);

/*
 * From any thread, started: this node has become a member, or its start count
 * has been raised. Copied; links that come later say it.
 */
void peers_set_self(struct peers *peers, const char *cluster, uint32_t node,
		    uint32_t start_count);

/*
 * Reads key and certificate again, from any thread; links that come later use
 * them. To be called when the member row has the new hash beside the old.
 */
must_use enum err peers_reload_key(struct peers *peers, struct buf *why);

/* ---- members ---- */

struct peers_member {
	uint32_t node;
	bool active; /* any state but removed; else it is told so */
	unsigned address_count;
	char addresses[PEERS_ADDRESSES_MAX][PEERS_ADDRESS_MAX + 1];
	unsigned key_count; /* 1 .. PEERS_KEYS_MAX */
	struct sha256 keys[PEERS_KEYS_MAX];
};

/*
 * From any thread, started: all members that there are now, this node's own row
 * among them or not; copied. Links to others, and those whose key is in the row
 * no more, are cut at once.
 */
void peers_set_members(struct peers *peers, const struct peers_member *members,
		       unsigned count);

/*
 * From any thread, started: dials `node` at `address` (copied) as well as at
 * the addresses of its row, for a while. A row cannot change without a
 * majority, and there is none when most nodes have moved. Node 0 stands for
 * every member without a link; the pinned key rejects the wrong ones.
 */
void peers_try_address(struct peers *peers, uint32_t node,
		       struct slice address);

/* ---- routes ---- */

/* How this node reaches a member. */
struct peers_route {
	uint32_t node;
	bool dials;    /* this node dials it */
	bool quiet;    /* a failed dial is no reason for a warning */
	bool runs;     /* other nodes reach it: dial without the usual delay */
	bool indirect; /* no link is expected, but one that is up is used */
	bool suspect;  /* its link has failed: probe it harder */
	uint32_t via;  /* the node that forwards to it; 0: none */
};

struct peers_routes {
	struct peers_route at[PEERS_MAX];
	unsigned count;
	struct peers_route others; /* for members that are not listed */
};

/*
 * From any thread, also just before peers_start; copied. Until the first call
 * every member is dialled and no frame is forwarded.
 */
void peers_set_routes(struct peers *peers, const struct peers_routes *routes);

/* ---- what runs over links ---- */

/* A connection that a listener has accepted, on peers_bulk_loop. */
void peers_accept(struct peers *peers, struct io_accepted *accepted);

/* Where streams, joins and what is accepted live. */
struct io_loop *peers_bulk_loop(const struct peers *peers);

/* The log links as replicas see them (raft/replica/net.h); on the log loop. */
struct replica_net *peers_net(struct peers *peers);

/*
 * The bulk links as owners of streams see them (peer/mux.h); on the bulk loop.
 * Acceptors are set before peers_start.
 */
struct peer_bulk *peers_bulk(struct peers *peers);

/*
 * On the log loop: `payload` (at most PEER_NODE_MAX octets, copied) to a node,
 * or to all (0). Lost where there is no link.
 */
void peers_tell(struct peers *peers, uint32_t node, struct slice payload);

/* The n-th node with a bulk link, around and around; 0: none. On its loop. */
uint32_t peers_linked(const struct peers *peers, unsigned n);

/* From any thread: asks, once; `done` runs late. See struct peers_join. */
void peers_join(struct peers *peers, struct peers_join *join,
		peers_join_done *done);

/*
 * The answer to a hook `ask`, from any thread, once: at most PEER_ANSWER_MAX
 * octets, copied. The joiner may have gone.
 */
void peers_answer(struct peers *peers, struct peers_asked *asked,
		  struct slice answer);

/* The joiner is refused, with a text for the person who tries. */
void peers_refuse(struct peers *peers, struct peers_asked *asked,
		  const char *text);

/* ---- status ---- */

struct peers_link_status {
	uint32_t node;
	enum peer_kind kind;
	bool up;
	bool carries;     /* it is up, and passes its probes (peer/probe.h) */
	bool narrow;      /* only small packets have reached the peer lately */
	bool dials;       /* this side dialled the link, or last attempt */
	uint32_t start;   /* start count of the peer's process; 0: never up */
	uint32_t redials; /* links to that process after the first */
	uint32_t losses;  /* samples in which many packets were lost */
	uint32_t feature_level; /* that it said last; 0: never up */
	uint64_t since_ms;      /* wall clock; 0: never up */
	uint64_t octets_in;     /* of the present or the last link */
	uint64_t octets_out;
	char address[PEERS_ADDRESS_MAX + 1]; /* of the last attempt or link */
	char error[PEERS_TEXT_MAX + 1];      /* the last; "": none yet */
	char software[PEER_SOFTWARE_MAX + 1];
};

/* Storage of the caller's until `done` has run. */
struct peers_status {
	struct executor *home; /* where `done` runs */
	void *owner;
	/* results */
	unsigned count;
	struct peers_link_status links[2 * PEERS_MAX];
	/* private */
	void (*done)(struct peers_status *status);
	struct peers *peers;
	struct task task;
};

typedef void peers_status_done(struct peers_status *status);

/* False: the bulk link to that node is down. Only a hint. Any thread. */
bool peers_may_reach(struct peers *peers, uint32_t node);

/* From any thread, while it runs; `done` runs late. */
void peers_get_status(struct peers *peers, struct peers_status *status,
		      peers_status_done *done);

#endif
