/*
 * The import of one folder: import_read.c finds the messages in its files, and
 * import_send.c sends those that the mailbox lacks.
 */
#ifndef CMD_IMPORT_SENDER_H
#define CMD_IMPORT_SENDER_H

#include "base/digest.h"
#include "base/multiset.h"
#include "base/uidset.h"
#include "cmd/import/import_plan.h"

struct sender {
	struct plan *plan;
	struct plan_folder *folder;
	bool sends; /* false in a dry run, and for a folder that is refused */
	uint64_t message_max;
	bool may_repeat; /* ERR_MOVED is not reported */

	struct multiset held; /* hashes */
	json_t *keywords;     /* of the mailbox, in lower case */

	uint32_t uid_min; /* the lowest that is kept; 0: none is */
	bool second;      /* the request for the messages without a UID */
	bool ready;       /* the daemon has accepted the request */
	uint64_t imported_before; /* by the first request */
	struct plan_item *item;   /* being sent */
	struct uidset held_uids;
	struct buf by_uid;  /* the hashes in the order of held_uids */
	struct sha256 hash; /* of the last message that was looked up */

	enum err err;   /* the connection's */
	json_t *answer; /* the daemon's last word, or NULL */

	struct source_view view;
	struct buf text;
	struct buf former; /* see sender_take_former */
	struct buf scratch;
	struct format_flags flags;
};

/* Offers each message that belongs to the current request. */
void sender_read_items(struct sender *sender);

/*
 * Sends a message with sender->flags, or counts why not. `number` counts within
 * an mbox; 0 for a file of its own.
 */
void sender_offer(struct sender *sender, const struct source_file *file,
		  uint64_t number, struct slice text, int64_t date_s);

/*
 * An early import stored a file as it is, and a message of an mbox with the
 * mbox's own fields. True: the mailbox has `text` in that form.
 */
bool sender_take_former(struct sender *sender, struct slice former,
			struct slice text);

/* Whether the daemon has ended the request, or the connection is lost. */
bool sender_has_ended(const struct sender *sender);

#endif
