/*
 * Names of foreign servers on their way into the directory: out of a copy of
 * Cyrus's list (admin_dump.c), or from another master (admin_migrate.c).
 *
 * What comes is compared with the directory's copy here, and what differs is
 * proposed, up to DIRECTORY_LOAD_MAX names in a command, one command at a time.
 * Its source is the word of an administrator: it overrules what is known of
 * foreign servers. Names of this cluster's own mailboxes stay.
 *
 * Everything happens on the main loop.
 */
#ifndef SERVER_INTAKE_H
#define SERVER_INTAKE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "mupdate/port.h"
#include "raft/replica/requests/proposer.h"
#include "node/core/id_set.h"
#include "node/core/node.h"
#include "server/migration/federation/tally.h"

#define INTAKE_WAITING_MAX (256 * 1024) /* octets of rows: no room above */

struct intake;

/* A command has ended, or none was needed: look at what has changed. */
typedef void intake_moved(struct intake *intake);

/* Where a dry run reports the changes that it would make. */
struct intake_report {
	void (*line)(struct intake *intake, struct slice line);
	/* The reader has fallen behind: the source should pause. */
	bool (*is_full)(const struct intake *intake);
};

struct intake {
	/* Set after init: nothing is proposed, only told. Else NULL. */
	const struct intake_report *dry;
	/* Set after init: that master's backends have written the rows. */
	bool is_from_master;

	/* so far; others: known here, and did not come (intake_others) */
	struct tally tally;
	enum err err; /* of a command: nothing more is taken */

	/* its own */
	struct node *node;
	void *owner;
	intake_moved *moved;
	struct buf waiting; /* rows */
	struct buf sent;    /* rows of the command under way */
	bool busy;
	struct proposal proposal;
	struct task task;
	uint64_t since;     /* log index of the directory at the beginning */
	struct id_set seen; /* mailboxes that came */
	bool looks;         /* for others */
	bool drops;         /* them */
	struct buf after;
};

void intake_init(struct intake *intake, struct node *node, intake_moved *moved,
		 void *owner);

/* Not while it is busy. */
void intake_fini(struct intake *intake);

/* Its source should pause without it. */
bool intake_has_room(const struct intake *intake);

/*
 * Copies a record as MUPDATE has it; GONE: the name is free. A command is sent
 * as soon as one is full.
 */
void intake_add(struct intake *intake, const struct mupdate_record *record);

/* Sends what is there. `moved` follows, later, until it is not busy. */
void intake_flush(struct intake *intake);

/* Something is on its way, or waits for that. */
bool intake_is_busy(const struct intake *intake);

/*
 * Looks for names of foreign servers that are here and did not come, when all
 * has: counts them, and frees them if `drop`. Busy meanwhile.
 */
void intake_others(struct intake *intake, bool drop);

#endif
