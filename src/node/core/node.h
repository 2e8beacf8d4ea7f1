/*
 * A running node: what it owns, in the order in which it starts.
 *
 * node_start brings up disk, log, groups and bodies; then sessions may come.
 * Threads: the main loop (signals, admin socket, listeners), the log loop,
 * one applier a group, the writers of log and bodies, the workers, and the
 * session loops.
 */
#ifndef SERVER_NODE_H
#define SERVER_NODE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/bucket.h"
#include "base/digest.h"
#include "base/random.h"
#include "cluster/directory/directory_fsm.h"
#include "cluster/mailgroup/mailgroup_fsm.h"
#include "imap/session.h"
#include "io/listener.h"
#include "io/loop.h"
#include "io/pool.h"
#include "io/thread.h"
#include "io/tls.h"
#include "lmtp/session.h"
#include "mupdate/session.h"
#include "raft/replica/pace.h"
#include "raft/replica/replica.h"
#include "raft/replica/turns.h"
#include "raft/wal/wal.h"
#include "node/bodies/courier.h"
#include "node/core/identity.h"
#include "node/core/keeper.h"
#include "server/conn/loop.h"
#include "node/mesh/peers.h"
#include "node/core/presence.h"
#include "node/core/settings.h"
#include "store/body.h"

#define NODE_LOOPS_MAX 256
#define NODE_LISTENERS_MAX (5 * SETTINGS_LISTEN_MAX)

/* Groups of which a node may have had a replica since it was started. */
#define NODE_GROUPS_MAX IDENTITY_GROUPS_MAX_HERE

/*
 * This node's copy of one group with all that belongs to it. It stays where it
 * is until the node ends, so that any thread may hold it.
 */
struct node_group {
	struct node *node;
	uint32_t number; /* 0: the directory */
	uint64_t raft_id;
	struct replica *_Atomic replica; /* NULL: not open */
	struct presence presence;
	struct io_thread *applier;
	uint64_t missing; /* bodies, when it last published; the applier's */
	/* of its scrub; the main loop's */
	uint64_t disputed; /* result that was told */
	bool kept;         /* its state is wrong, and stays (sameness.h) */
	union {
		struct directory_fsm directory;
		struct mailgroup_fsm mail;
	} fsm;
	struct task task; /* start and stop, on the log loop */
	struct {          /* the directory's start count is too low */
		uint32_t at_least;
		struct task task;
		struct keeper_write write;
	} raise;
	struct node_group *next; /* of the retired ones */
};

typedef void node_done(void *arg, enum err err, const char *why);

struct init_op;
struct proposer;
struct remotes;
struct loopback;
struct peer_bulk;
struct join_op;
struct scrubber;
struct recover;

struct node {
	const struct settings *settings;
	struct random *random;
	int lock; /* file descriptor of <data>/lock */
	struct identity_file identity;
	bool clean; /* the last stop left everything whole */

	struct io_loop *main;
	struct io_loop *log;
	struct io_thread *wal_writer;
	struct io_thread *body_writer;
	struct io_pool *pool;
	struct wal *wal;
	struct replica_turns turns;     /* one checkpoint at a time */
	struct replica_pace group_pace; /* elections and beats */
	struct body_store *bodies;
	unsigned uploads;        /* bodies being written (atomic) */
	struct courier *courier; /* brings bodies from node to node */

	/* bulk links to others; NULL: there are none */
	struct peer_bulk *bulk;
	struct executor *bulk_loop;  /* on which they live */
	struct loopback *loopback;   /* to this node, for tests */
	atomic_uint channels;        /* ends of channels that are left */
	atomic_bool channels_closed; /* no new ones */
	atomic_uint seats;           /* so far, for spreading them */
	/*
	 * [0] is the directory. Written by node_groups.c alone: one that leaves
	 * is replaced by the last, so places change, but nobody who looks for a
	 * group misses it. See node_group().
	 */
	struct node_group *_Atomic groups[NODE_GROUPS_MAX];
	_Atomic unsigned group_count;
	_Atomic unsigned group_changes; /* how often one came or left */
	struct node_group *retired;     /* not here any more; kept to the end */
	bool serving;                   /* initialised, groups are open */
	bool running; /* the threads of the loops were started */

	struct server_loop *loops[NODE_LOOPS_MAX];
	struct io_loop *io_loops[NODE_LOOPS_MAX];
	unsigned loop_count;
	struct io_tls *tls;
	struct io_tls *mupdate_tls; /* the same, or one that asks who it is */
	struct io_listener *listeners[NODE_LISTENERS_MAX];
	unsigned listener_count;
	bool deaf;                 /* the listeners are closed */
	unsigned first_mupdate;    /* of the listeners; they are the last */
	struct timer mupdate_look; /* can their clients be served? */
	bool refuses_mupdate;      /* it found: no */
	struct admin *admin;
	struct login_guard *login_guard;
	struct peers *peers;      /* links; NULL: never initialised */
	struct task members_task; /* reads the rows of members */
	atomic_bool members_woken;
	void (*peers_stopped)(struct node *node);
	bool peers_started;
	_Atomic uint64_t linking_ms; /* monotonic: when they were; or 0 */
	struct sha256 key_hash;      /* of this node's key for links */
	/* On the log loop: a frame for a replica that is not here; or NULL. */
	void (*strange_frame)(struct node *node, uint32_t group, uint64_t from,
			      uint64_t to, struct slice frame);
	struct keeper *keeper;   /* writes the identity */
	struct reports *reports; /* of all nodes' replicas */
	struct manager *manager; /* changes who has which replicas */
	struct imports *imports; /* replicas that are brought up */
	struct bucket
		import_bucket;     /* of what comes for them; the bulk loop's */
	struct exports *exports;   /* those of others, from here */
	struct replicas *replicas; /* opens what the directory gives us */
	struct own_row *own_row;   /* what the directory says of this node */
	struct roster *roster;     /* the members, for a start without it */
	bool has_roster;           /* the start has found its file */
	struct retire *retire;     /* takes out of service what it takes */
	bool loops_back; /* tests: own mail over channels (loopback.h) */
	struct remotes *_Atomic remotes; /* groups that are elsewhere */
	struct intents *intents;   /* what is still to be done elsewhere */
	struct upkeep *upkeep;     /* sweeps and checkpoints of bodies */
	struct repair *repair;     /* bodies that are missing or damaged */
	struct scrubber *scrubber; /* replicas that are not like the others */
	struct troubles *troubles; /* why nodes refuse work, for status */
	struct log_end *log_end;   /* how far the log was durable */
	struct task repair_task;   /* wakes it */
	atomic_bool repair_woken;
	struct copies *copies;         /* abandoned ones are dropped */
	struct claims *claims;         /* those left open are carried out */
	struct reconciler *reconciler; /* with the master of a murder */
	unsigned hiding;         /* copies that it hides, and may bring back */
	unsigned moves;          /* to other groups, by clients (atomic) */
	struct init_op *init;    /* `init` is under way (node_init.c) */
	struct join_op *join;    /* `join` is (node_join.c) */
	struct recover *recover; /* `recover` is (recover.c) */
	bool stop_asked;         /* as soon as these have ended */
	bool join_failed;        /* halfway: only a new start goes on */
	bool start_failed;       /* it ends; nothing else may be asked of it */
	struct node_stop *stop;  /* NULL: not stopping */
	bool stopped;            /* regularly: what is kept may be whole */
	bool fenced;             /* another process has this node's id */
	struct task fenced_task;
	struct keeper_write removed_write; /* that the cluster has let it go */

	/* what the sessions see of the settings */
	struct imap_config imap;
	struct lmtp_config lmtp;
	struct mupdate_config mupdate;
	char *prefixes[2];                /* owned: "Other Users/", .. */
	uint8_t fake_secret[SHA256_SIZE]; /* keys of unknown users */
};

/* Group in place `i` of this node's. Any thread. */
static inline struct node_group *node_group(const struct node *node, unsigned i)
{
	return atomic_load(&node->groups[i]);
}

/* The group by its number; NULL: this node has no replica of it. */
struct node_group *node_group_find(const struct node *node, uint32_t number);

/*
 * The group's replica here, be it level with its group or not; NULL: this node
 * has none, or none any more. Any thread; what was found stays valid until the
 * node ends.
 */
struct replica *node_replica(const struct node *node, uint32_t group);

/*
 * Proposes into the group, wherever it is. NULL: it is not known here. Any
 * thread; valid until the node ends.
 */
struct proposer *node_proposer(const struct node *node, uint32_t group);

/* Its raft id; 0: this node has none. */
uint64_t node_raft_id(const struct node *node, uint32_t group);

/* How often this node was started, this time included. Any thread. */
static inline uint32_t node_start_count(const struct node *node)
{
	return __atomic_load_n(&node->identity.start, __ATOMIC_SEQ_CST);
}

static inline struct replica *node_directory(const struct node *node)
{
	return atomic_load(&node_group(node, 0)->replica);
}

/* The cluster's feature level, as this node's copy knows it. Any thread. */
static inline uint32_t node_feature_level(const struct node *node)
{
	return atomic_load(&node_group(node, 0)->fsm.directory.level);
}

/* The session loop that runs on `loop`. */
struct server_loop *node_loop(const struct node *node,
			      const struct io_loop *loop);

/*
 * Locks the data directory, opens what is there and starts to serve; a node
 * that was never initialised only answers murderctl. ERR_LOCKED, ERR_CORRUPT
 * and the like: `why` says what to do; nothing runs any more.
 */
must_use enum err node_start(struct node *node, const struct settings *settings,
			     struct io_loop *main_loop, struct buf *why);

/*
 * Makes a new cluster of this node alone: the work of `murderctl init`. On the
 * main loop; `done` runs there, late. ERR_EXISTS: it was done before. One that
 * failed on the way goes on where it stopped.
 */
void node_init(struct node *node, struct slice name, node_done *done,
	       void *arg);

/*
 * Makes this node a member of a cluster: the work of `murderctl join`. On the
 * main loop; `done` runs there, late, when the directory has come. `address`
 * ("host:port" of the member to be asked) may be empty: the token has one.
 */
void node_join(struct node *node, struct slice address, struct slice token,
	       node_done *done, void *arg);

/* There may be new intents: PURGE after a DELETE and the like. Any thread. */
void node_run_intents(struct node *node);

/* The directory's groups may have changed. Any thread. */
void node_run_replicas(struct node *node);

/* On the main loop, when the groups are open: what works beside sessions. */
void node_work_begin(struct node *node);

/*
 * From the main loop: no new connections, BYE to the old ones, everything to
 * disk, the clean mark; then the main loop is stopped. Twice is once; an init
 * that is under way comes to its end before.
 */
void node_stop(struct node *node);

/* After the main loop has ended. */
void node_fini(struct node *node);

#endif
