/*
 * A cluster: murderds in virtual time, each with a directory of its own, and
 * the operator who starts and stops them.
 */
#ifndef TEST_SIM_WORLD_H
#define TEST_SIM_WORLD_H

#include <stdbool.h>

#include "node/core/node.h"
#include "node/settings/settings.h"
#include "sim.h"

#define WORLD_NODES_MAX 7

struct json_t;

enum world_end {
	WORLD_KILLED, /* kill -9: the kernel has all that was written */
	WORLD_DARK,   /* without power: what was not synced is lost */
	WORLD_TORN,   /* likewise, but some of it is there */
};

struct world_node {
	struct world *world;
	unsigned number; /* from 1: its machine, and its id in the cluster */
	struct settings settings;
	struct sim_process *process; /* of the last start */
	struct node *node;
	struct io_loop *main;
	bool is_up;          /* the process lives */
	bool has_started;    /* and has found all that it needs */
	bool wanted;         /* it shall: one that is stopping starts again */
	bool rotten;         /* its disk is damaged: it may refuse to start */
	bool removed;        /* it does not start again, and says why */
	bool ordered;        /* world_order was about it */
	enum world_end how;  /* it dies, at a change of its files */
	uint64_t started_us; /* when its last start is over */
	int64_t wall_ms;     /* how far its machine's clock is wrong */
	struct sim_event start;
	struct sim_event stop;
	struct sim_process *stopping; /* it was asked to */
	struct sim_event watch;
};

struct world_shape {
	unsigned nodes;
	unsigned groups;    /* of mail, for each node */
	unsigned witness;   /* that node has the role; 0: none */
	unsigned frontends; /* so many of the last nodes store no mail */
	bool are_masters;   /* and may vote in the directory */
	const char *zones;  /* a letter for each node; NULL: no zones */
	uint32_t level;     /* of the nodes' release; 0: that of this one */
};

struct world {
	const char *dir;
	unsigned count;
	unsigned groups;
	unsigned witness;
	unsigned frontends;
	bool are_masters;
	const char *zones;
	uint32_t level;    /* the feature level of nodes that start now */
	uint64_t delay_us; /* of the network when all is well */
	bool is_forming; /* it may begin anew, which judge_step would not accept
			  */
	struct world_node nodes[WORLD_NODES_MAX + 1]; /* from 1 */
	struct sim_process *clients;
	struct io_loop *client_loop;
};

/* Nobody runs yet; `dir` has the data of earlier lives. */
void world_begin(struct world *world, const char *dir,
		 const struct world_shape *shape, uint64_t delay_us);

/*
 * Starts murderd, as soon as the one that runs has stopped; one that runs on is
 * left alone. A start that fails is a violation.
 */
void world_start(struct world *world, unsigned number);

/* SIGTERM; the process ends by itself (world_is_down). */
void world_stop(struct world *world, unsigned number);

/* A process ends, now or in front of the `nth` change of its files. */
void world_kill(struct world *world, unsigned number, enum world_end how,
		uint32_t nth);

/* The member of this id, if it is up; else NULL. */
struct world_node *world_member(struct world *world, uint32_t id);

/* The node that leads a group, by the newest term that any knows; else 1. */
unsigned world_leader(const struct world *world, uint32_t group);

/* The nodes in the zone of this one, as bits. Without zones, it alone. */
uint32_t world_zone(const struct world *world, unsigned number);

/* Appends the arguments of token.create for a node. */
void world_token_args(const struct world *world, unsigned number,
		      struct buf *out);

/* No node runs; for world_await. */
bool world_is_down(struct world *world, void *arg);

/*
 * Asks a node's admin socket, as murderctl does, and lets time pass until the
 * answer is there. NULL: the connection ended without one. The caller's.
 */
char *world_ask(struct world *world, unsigned number, const char *cmd,
		const char *args);

/*
 * The same about a node, asked of itself or of any other that is up, and
 * without waiting for an answer: what is lost of it is put right by
 * world_restore.
 */
void world_order(struct world *world, const char *cmd, unsigned about,
		 bool itself);

/* Likewise: makes the witness a full node, or a witness again. */
void world_order_role(struct world *world, bool full);

/* All nodes are up: each may have replicas again, and votes. */
void world_restore(struct world *world);

/* Until `is` says so, at most `ms`; false: it did not come to that. */
typedef bool world_is(struct world *world, void *arg);
bool world_await(struct world *world, uint64_t ms, world_is *is, void *arg);

/* Likewise, for all of that time. */
void world_pass(struct world *world, uint64_t ms);

/* Starts the nodes that are down or stopping. */
void world_start_all(struct world *world);

/* ---- the beginning of all: a new cluster ---- */

/* Starts node 1 with init and lets the others join; waits until all is well. */
void world_found(struct world *world);

/*
 * Each group has a leader that is heard, and as many replicas as it shall have:
 * level, serving, with all bodies, and no MOVE is left open. All nodes are up;
 * what is missing is appended to `why`.
 */
bool world_is_settled(struct world *world, struct buf *why);

/* The result of `murderctl status`; the caller's. */
struct json_t *world_status(struct world *world, unsigned number);

/* Does status say that the zone of this node may fail? */
bool world_zone_may_fail(struct world *world, unsigned number);

/* `murderctl verify` finds nothing, on any node. */
void world_verify(struct world *world);

/* Until it is so; else fails after `ms`, and says why. */
void world_settle(struct world *world, uint64_t ms);

#endif
