/*
 * `murderctl backup`: what its files share.
 */
#ifndef CMD_BACKUP_TAKE_H
#define CMD_BACKUP_TAKE_H

#include "backup/blobs.h"
#include "cmd/backup/lanes.h"
#include "cmd/backup/requests.h"
#include "backup/tell.h"

/* Private to take_ahead.c. taken <= read <= count. */
struct ahead_queue {
	struct ahead *at;
	size_t taken;
	size_t read;
	size_t count;
	bool has_failed; /* a read of bodies */
};

struct taker {
	struct ctl *ctl;
	struct blobs *blobs;
	struct progress progress;
	uint64_t moved_below; /* of the mailbox read last; 0: unknown */
	struct lanes lanes;
	struct ahead_queue ahead;
	bool may_defer;       /* bodies in an object store that fails */
	bool defers;          /* it has failed during this snapshot */
	bool waited_in_vain;  /* for a cut; no later one waits */
	const json_t *halted; /* numbers of the groups that cannot be read */
};

/* The arguments of "backup.directory": only a backup with a key has secrets. */
static inline json_t *take_directory_args(const struct taker *taker,
					  json_t *args)
{
	field_mark(args, "secrets", taker->blobs->cipher != NULL);
	return args;
}

/* The "mail" of a mailbox in a halted group: `old`, or else no messages. */
json_t *take_unread_mail(json_t *old);

/* Is `mail`, which may be NULL, all that a mailbox with this status has? */
bool take_is_current(const json_t *mail, const json_t *status);

/* Announce a call of take_mail or take_arrivals, in the order of the calls. */
void take_plan_mail(struct taker *taker, const json_t *record,
		    const json_t *old, json_t *status);
void take_plan_arrivals(struct taker *taker, const json_t *record,
			const json_t *mail, json_t *status);

/*
 * Stores a mailbox's messages, and returns the "mail" object for its record.
 * `old` is that of the last snapshot, or NULL. `status` is recent, or NULL.
 */
must_use enum err take_mail(struct taker *taker, const json_t *record,
			    json_t *old, const json_t *status, json_t **mail_r);

/* Adds the messages that have arrived since `mail` was made. */
must_use enum err take_arrivals(struct taker *taker, const json_t *record,
				json_t *mail);

/*
 * Adds a mailbox's parts of a cut to the record's "mail", which may be missing.
 * ERR_GONE: a message or the mailbox went before a body could be read.
 */
must_use enum err take_parts(struct taker *taker, json_t *record,
			     const json_t *parts);

/* A new object with the mailbox records of a tree, which may be NULL. */
json_t *take_mailboxes_by_id(const json_t *tree);

#endif
