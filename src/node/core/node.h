/*
 * A running node: its identity, threads, storage, groups and links.
 *
 * State that only one service uses belongs to that service. What serves clients
 * is in struct server (server/core/conn/server.h), which src/node cannot see.
 * The node reaches upper folders through its events and its hooks alone.
 */
#ifndef SERVER_NODE_H
#define SERVER_NODE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/bucket.h"
#include "base/cipher/sealer.h"
#include "base/digest.h"
#include "base/feature/feature.h"
#include "base/random.h"
#include "cluster/directory/directory_fsm.h"
#include "cluster/mailgroup/mailgroup_fsm.h"
#include "io/crew.h"
#include "io/loop.h"
#include "io/pool.h"
#include "io/thread.h"
#include "node/core/events.h"
#include "raft/replica/pace.h"
#include "raft/replica/replica.h"
#include "raft/replica/turns.h"
#include "raft/wal/wal.h"
#include "node/bodies/courier.h"
#include "node/core/identity.h"
#include "node/core/keeper.h"
#include "node/mesh/peers.h"
#include "node/core/presence.h"
#include "node/settings/settings.h"
#include "store/bodies/body.h"

#define NODE_ID_MAX 65536 /* DIRECTORY_NODES_MAX */

/* Groups of which a node may have had a replica since it was started. */
#define NODE_GROUPS_MAX IDENTITY_GROUPS_MAX_HERE

/* Whether a replica has the file `damaged` (damage_watch.h). */
enum damage_mark {
	DAMAGE_MARK_UNKNOWN,
	DAMAGE_MARK_ABSENT,
	DAMAGE_MARK_PRESENT,
};

/*
 * This node's copy of one group with all that belongs to it. It stays where it
 * is until the node ends, so that any thread may hold it.
 */
struct node_group {
	struct node *node;
	uint32_t number; /* 0: the directory */
	uint64_t raft_id;
	bool make; /* the identity file may still say so (replicas.c) */
	atomic_bool provisional;         /* see node_groups_confirm */
	struct replica *_Atomic replica; /* NULL: not open */
	struct presence presence;
	atomic_bool bypassed; /* clients use other replicas (disk_health.h) */
	struct io_strand *applier;
	uint64_t missing; /* bodies, when it last published; the applier's */
	bool reopened;    /* at the start of the process, not added later */
	struct group_audit *audit; /* of its bodies; the main loop's */
	/* of its scrub; the main loop's */
	uint64_t disputed; /* result that was told */
	bool kept;         /* its state is wrong, and stays (sameness.h) */
	enum damage_mark damage_mark; /* the main loop's */
	union {
		struct directory_fsm directory;
		struct mailgroup_fsm mail;
	} fsm;
	struct task task;          /* start and stop, on the log loop */
	struct keeper_raise raise; /* the directory's start count is too low */
	struct node_group *next;   /* of the retired ones */
};

typedef void node_done(void *arg, enum err err, const char *why);

/* Handles a message from node `from` (enum told_kind). On the main loop. */
typedef void node_message_handler(struct node *node, uint32_t from,
				  struct slice payload);

struct node_message {
	node_message_handler *handler;
	bool is_basic; /* also handled while the node awaits an upgrade */
};

struct directory_group;
struct directory_move;
struct flow;

/* What the daemon does for the folders below it. */
struct node_hooks {
	/* node_stop, node_init and node_join */
	void (*stop)(struct node *node);
	void (*init)(struct node *node, struct slice name, node_done *done,
		     void *arg);
	void (*join)(struct node *node, struct slice address,
		     struct slice token, node_done *done, void *arg);
	/* On the bulk loop: another node asks to join the cluster. */
	void (*admit)(struct node *node, struct peers_asked *asked);
	/* Does it count when a member is full, or may its settings be why? */
	bool (*counts_as_full)(const struct node *node, uint32_t member);
	/* survey_is_halted */
	bool (*is_halted)(const struct node *node,
			  const struct directory_group *group);
	/*
	 * Makes sure that the target of a move can read what the source can,
	 * after it has applied these items of MOVE_ROWS, of which some are
	 * PLACED. It borrows its arguments until it resumes `flow`. ERR_FULL:
	 * the target is. ERR_UNAVAILABLE: try again.
	 */
	void (*check_move)(struct flow *flow, const struct directory_move *move,
			   struct slice items, const bool *stopped);
	/* Indexed by enum told_kind. A kind without a handler is ignored. */
	const struct node_message *messages;
	size_t message_kinds;
};

/* What storage provides for clients. Set before the groups open. */
struct node_budget {
	unsigned readers;           /* LMDB readers of each environment */
	unsigned directory_readers; /* additional ones of the directory */
	unsigned read_files;        /* descriptors for reading bodies */
	unsigned upload_files;      /* descriptors for uploads */
	unsigned read_threads; /* for bodies that are not in the page cache */
};

struct default_folders;
struct init_op;
struct join_op;
struct peer_bulk;
struct proposer;
struct recover;
struct removed;
struct remotes;
struct server;

struct node {
	/*
	 * The values in force (settings_watch.h). Earlier versions stay valid
	 * until the node ends.
	 */
	const struct settings *_Atomic settings;
	const struct node_hooks *hooks;
	struct server *server;
	struct node_events events;
	struct node_budget budget;
	struct random *random;
	struct cluster_clock *clock; /* the time that a majority supports */
	struct identity_file identity;

	struct sealer sealer; /* with the secrets key, if it is here */
	_Atomic uint64_t
		key_wanted_ms; /* since when sealing_wait waits; or 0 */

	struct io_loop *main;
	struct io_loop *log;
	struct io_pool *pool;

	/* Storage and groups (node_groups.c) */
	struct node_storage *storage; /* private to that file */
	struct io_strand *wal_writer;
	struct io_thread *body_writer;
	struct wal *wal;
	struct log_end *log_end; /* how far the log was durable */
	struct body_store *bodies;
	struct io_read_guard *read_guard; /* of reads from `bodies` */
	/*
	 * [0] is the directory. Written by node_groups.c alone: one that leaves
	 * is replaced by the last, so places change, but nobody who looks for a
	 * group misses it. See node_group().
	 */
	struct node_group *_Atomic groups[NODE_GROUPS_MAX];
	_Atomic unsigned group_count;
	_Atomic unsigned group_changes;  /* how often one came or left */
	struct remotes *_Atomic remotes; /* groups that are elsewhere */

	/* Links to other nodes (node_peers.c) */
	struct node_links *links; /* private to that file */
	struct peers *peers;      /* links; NULL: never initialised */
	bool peers_started;
	struct sha256 key_hash;      /* of this node's key for links */
	struct peer_bulk *bulk;      /* bulk links; NULL: there are none */
	struct executor *bulk_loop;  /* on which they live */
	struct bucket import_bucket; /* limits catch-up; the bulk loop's */

	struct job *_Atomic jobs; /* a list (job.h) */

	/* Services that other services call; NULL until the groups are open */
	struct keeper *keeper;   /* writes the identity */
	struct courier *courier; /* brings bodies from node to node */
	struct repair *repair;   /* bodies that are missing or damaged */
	struct roster *roster;   /* the members, for a start without it */
	struct reports *reports; /* of all nodes' replicas */
	struct manager *manager; /* changes who has which replicas */
	struct retire *retire;   /* takes out of service what it takes */
	struct upkeep *upkeep;   /* sweeps and checkpoints of bodies */

	struct objects *objects; /* old bodies; NULL without the setting */

	struct witness *witness;  /* acts on the role witness */
	struct body_audit *audit; /* records damaged bodies */

	struct quarantine *quarantine; /* replicas that were set aside */
	struct removed *removed;       /* the end of a node that was removed */

	struct topology *topology; /* which links this node has */
	struct clones *clones;     /* keeps copies of members out */

	struct disk_health *_Atomic disk_health;

	/* Posted to the main loop by any thread, even while the node ends */
	struct task members_task; /* reads the rows of members */
	atomic_bool members_woken;
	struct task repair_task; /* wakes the repair */
	atomic_bool repair_woken;
	struct task fenced_task;
	bool fenced;    /* by a group: it was removed, or is displaced */
	bool displaced; /* it stops, as another process runs as this node */

	_Atomic uint64_t slow_log_until_ms; /* no slow flow is logged before */

	/* Life cycle */
	struct init_op *init;    /* `init` is under way (node_init.c) */
	struct join_op *join;    /* `join` is (node_join.c) */
	struct recover *recover; /* `recover` is (recover.c) */
	bool stop_asked;         /* as soon as these have ended */
	bool start_failed;       /* it ends; nothing else may be asked of it */
	atomic_bool is_witness;  /* it has that role, as far as it knows */
	bool serving;            /* initialised, groups are open */
	bool awaits_upgrade; /* below SERVING_FLOOR: only basic services run */
	atomic_bool stopping;
	atomic_bool outbound_off; /* nothing is sent to other servers */
	bool stopped;             /* regularly: what is kept may be whole */

	/* enum trust of each member, by its id (trust.h) */
	_Atomic uint8_t trust[NODE_ID_MAX + 1];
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
 * has none, none any more, or a provisional one. Any thread; what was found
 * stays valid until the node ends.
 */
struct replica *node_replica(const struct node *node, uint32_t group);

/*
 * The same if clients should read it. NULL also while it is parked or catching
 * up, and while healthy replicas serve in place of this node's sick disk.
 */
struct replica *node_serving_replica(const struct node *node, uint32_t group);

/* Has the node a replica of the group, which is the leader? Any thread. */
static inline bool node_leads(const struct node *node, uint32_t group)
{
	struct replica *replica = node_replica(node, group);

	return replica && replica_leads(replica);
}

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

/* May the cluster use the feature, as far as this node knows? Any thread. */
static inline bool node_has(const struct node *node, enum feature feature)
{
	return level_has(node_feature_level(node), feature);
}

/* new_folders, by the settings and the level of this node. Any thread. */
struct default_folders node_new_folders(const struct node *node);

/* What this program can. Tests claim that it were a later one. */
uint32_t own_feature_level(void);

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

/*
 * From the main loop: no new connections, BYE to the old ones, everything to
 * disk, the clean mark; then the main loop is stopped. Twice is once; an init
 * that is under way comes to its end before.
 */
void node_stop(struct node *node);

#endif
