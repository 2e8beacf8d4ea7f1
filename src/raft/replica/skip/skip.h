/*
 * Lets the replicas of a group agree to skip an entry whose apply crashes the
 * process. That needs no leader (docs/design/crashes.md).
 */
#ifndef RAFT_REPLICA_SKIP_H
#define RAFT_REPLICA_SKIP_H

#include "raft/apply/fatal_entry.h"
#include "raft/replica/replica_member.h"

/* Sent between nodes. */
enum skip_reply {
	SKIP_SILENT = 0,
	SKIP_POSSIBLE = 1,
	SKIP_STORED = 2,
	SKIP_APPLIED = 3,
	SKIP_TOO_MANY = 4,
};

struct skip_poll {
	uint64_t number; /* random; the same for all calls of one poll */
	bool stores;     /* false: it only asks */
	struct replica_conf conf;
	enum skip_reply replies[COMPAT_SERVERS_MAX]; /* by place in `conf` */
};

/*
 * The entry that keeps this replica out of service, or NULL. Any thread; it is
 * valid until the replica is closed.
 */
const struct fatal_entry *replica_fatal_entry(struct replica *replica);

/* The next start will skip that entry. Any thread. */
bool replica_will_skip(struct replica *replica);

/*
 * On the log loop: sends a request about that entry to every replica, and fills
 * in the replies to earlier calls. Repeat it until they are enough.
 */
void replica_skip_poll(struct replica *replica, struct skip_poll *poll);

#endif
