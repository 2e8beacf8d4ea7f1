/*
 * What each replica of a group tells its leader about itself, twice a second
 * and when it changes: how far it is, what it has not got (F4), whether it is
 * being brought up or parked. The leader decides changes of the group by it,
 * and managers and people read it. In a quiet group, the heartbeat repeats only
 * its hash.
 */
#ifndef RAFT_REPLICA_REPORT_H
#define RAFT_REPLICA_REPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

struct replica;

/* Between two reports that say nothing new. */
#define REPLICA_REPORT_MS 500

struct replica_report {
	uint32_t start_count; /* of its node */
	bool parked;
	bool importing;
	bool full;           /* disk or map: only what frees space goes (R13) */
	bool stalls;         /* its disk does not answer */
	bool refuses_bodies; /* its body store is full or parked */
	bool backlogged;     /* it is rebuilt, and many entries wait for that */
	bool witness;        /* replica_witness.h */
	uint64_t applied;    /* index */
	uint64_t frontier;   /* index: every body named up to it is there */
	uint64_t missing;    /* bodies that are not */

	/* of an import: octets of a copy, else entries; total 0: unknown */
	uint64_t import_done;
	uint64_t import_total;
};

/* Appends a whole frame (frame.h). */
void replica_report_encode(const struct replica_report *report,
			   struct buf *out);

/* The fields of one. ERR_SYNTAX. */
must_use enum err replica_report_decode(struct slice fields,
					struct replica_report *report_r);

/* One replica as the leader knows it. */
struct replica_health {
	uint64_t raft_id;
	uint64_t age_ms; /* of the report; UINT64_MAX: none came yet */
	struct replica_report report;
	uint64_t best;    /* the highest frontier since its last damage */
	uint64_t matched; /* last index that it acknowledged in this term */
};

/*
 * What the replica's leader knows of the servers of the newest configuration,
 * itself included, as of now; only itself if it does not lead. Any thread.
 * Returns how many, at most `max`.
 */
unsigned replica_get_health(struct replica *replica,
			    struct replica_health *list, unsigned max);

/* It leads, and proposes nothing until a voter is rebuilt. Any thread. */
bool replica_holds_writes(const struct replica *replica);

/* ---- damaged bodies; any thread unless noted ---- */

/* The node checks this replica's bodies. Call it before replica_start. */
void replica_enable_audit(struct replica *replica);

/* While the table of missing bodies may be incomplete, the frontier is 0. */
void replica_set_unverified(struct replica *replica, bool unverified);

/* On the log loop: the node has lost these bodies (struct sha256). */
void replica_bodies_damaged(struct replica *replica, struct slice hashes);

/* Some of those are not in the table yet. */
bool replica_damage_is_queued(struct replica *replica);

/* The table has a body that holds the frontier at 0. */
bool replica_has_damage(struct replica *replica);

/*
 * One of two voters may become the only one. Its frontier stays below that
 * configuration until the node has read all its bodies. Returns the value for
 * replica_read_check_done; 0: no check is due.
 */
uint64_t replica_read_check_due(struct replica *replica);
void replica_read_check_done(struct replica *replica, uint64_t check);

#endif
