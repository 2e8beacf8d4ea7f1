/*
 * What is left of a group, as this node hears it: for `murderctl recover`,
 * which is the end of all copies that are not.
 *
 * On the main loop. It rests on what nodes report twice a second, and so do
 * people: it is shown to them before anything is done.
 */
#ifndef SERVER_SURVEY_H
#define SERVER_SURVEY_H

#include <stdbool.h>
#include <stdint.h>

#include "raft/replica/replica_member.h"

struct directory_group;
struct node;

/* Who lives has reported within this time after a start of this node. */
#define SURVEY_LISTEN_MS 5000

enum survey_verdict {
	SURVEY_SERVES,    /* somebody leads it */
	SURVEY_WAITS,     /* a majority of its voters is there */
	SURVEY_LOST,      /* none is, and no copy is newer than this one */
	SURVEY_ELSEWHERE, /* none is, and the copy of `best` is newer */
	SURVEY_BROKEN,    /* none is, and the copy here cannot go on */
};

/* One replica of the newest configuration that is known here. */
struct survey_server {
	uint64_t raft_id;
	enum replica_role role;
	char name[COMPAT_ADDRESS_MAX + 1];
	uint64_t silent_ms; /* since its node's last report */
	bool alive;         /* its node was heard lately */
	bool votes;         /* and this replica could do it: it is not parked */
	bool is_behind;     /* it does not, but has tables: it catches up */

	/* if it has reported */
	uint64_t term;
	uint64_t last_term;
	uint64_t last_index;
	uint64_t applied_index;
};

struct survey {
	uint32_t group;
	enum survey_verdict verdict;
	bool steps_down;    /* this node leads it without a majority */
	bool stuck;         /* the copy here waits in vain for newer tables */
	uint64_t last_term; /* of the copy here */
	uint64_t last_index;
	unsigned count;
	struct survey_server servers[COMPAT_SERVERS_MAX];
	const struct survey_server *best; /* of ELSEWHERE */
};

/* Of a group that has a replica here; false: it has none. */
bool survey_group(const struct node *node, uint32_t group,
		  struct survey *survey_r);

enum survey_state {
	SURVEY_RUNNING = 0,
	SURVEY_PARKED,
	SURVEY_SILENT,
};

/* A voter is parked, and no majority runs. `states`: one for each replica. */
bool survey_lacks_voters(const struct directory_group *group,
			 const enum survey_state *states);

/* This mail group has no leader, and lacks voters to elect one. */
bool survey_is_halted(const struct node *node,
		      const struct directory_group *group);

/* A running replica has committed entries that `best` lacks, but no tables. */
bool survey_goes_back(const struct survey *survey);

static inline uint32_t survey_node(const struct survey_server *server)
{
	return (uint32_t)(server->raft_id >> 32);
}

#endif
