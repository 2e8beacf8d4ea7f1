/*
 * Bounds the password checks that one address has under way. The throttle only
 * counts failures, so it would let any number of simultaneous guesses through.
 *
 * An address has a lane for each kind of check, so a slow source or provider
 * delays no local user. The caller does any locking.
 */
#ifndef SERVER_LOGIN_LANES_H
#define SERVER_LOGIN_LANES_H

#include <stdint.h>

#include "base/err.h"
#include "base/task.h"
#include "base/tree.h"

#define LOGIN_LANE_ACTIVE_MAX 16
#define LOGIN_LANE_WAITING_MAX 20000

/* After so many in a row, those who wait would only time out one by one. */
#define LOGIN_LANE_OUTAGES_MAX 3

enum login_lane_kind {
	LOGIN_LANE_STORED, /* passwords */
	LOGIN_LANE_SOURCE,
	LOGIN_LANE_OAUTH,
	LOGIN_LANE_KERBEROS,
};

/* Empty lanes hold no memory, so there is no fini. */
struct login_lanes {
	struct tree lanes;
};

struct login_place {
	/* set by the caller */
	struct executor *home;
	task_run *woken; /* gets `task` on `home`, after a wait */

	bool met_outage; /* in `woken`: it must only leave */
	struct task task;
	struct login_lane *lane; /* NULL: it has no place and waits for none */
};

void login_lanes_init(struct login_lanes *lanes);

/* ERR_BUSY: `woken` follows. ERR_LIMIT: too many wait. */
must_use enum err login_lanes_enter(struct login_lanes *lanes, uint64_t address,
				    enum login_lane_kind kind,
				    struct login_place *place);

/* Gives up a place that was granted. */
void login_lanes_leave(struct login_lanes *lanes, struct login_place *place,
		       bool is_outage);

#endif
