/*
 * One round of a node's work on the bucket: for each of its mail groups, move
 * what is due and repack.
 */
#ifndef SERVER_OBJECTS_ROUND_H
#define SERVER_OBJECTS_ROUND_H

#include "server/objects/job.h"

/* A scan reads all messages again after this time: see due_scan_init. */
#define ROUND_FULL_SCAN_MS (7ull * 24 * 3600 * 1000)

/* A flush waits so long for nodes to report their keys and the identity. */
#define ROUND_KEY_WAIT_MS 5000

struct round;

/*
 * The node that does this work for a group: its leader, or another full replica
 * if a witness leads or none does. 0: none can be reached. On the main loop.
 */
uint32_t round_node(const struct node *node, struct store_txn *directory,
		    uint32_t group);

/* It remembers how far it has scanned each group. */
struct round *round_new(void);
void round_free(struct round **roundp);

struct round_options {
	struct bucket_report *report;
	/* For a flush: an array of group numbers, which are scanned in full. */
	const json_t *groups;
	bool accepts_empty_bucket;
	const bool *yields; /* without `groups`: if true, the round ends */
};

/* It never fails: the report has what was left undone. */
must_use struct flow_next round_run(struct flow *parent, struct round *round,
				    const struct round_options *options,
				    unsigned next);

#endif
