/*
 * Takes the messages that follow an admin request into one mailbox. Import,
 * salvage and restore all add their mail here. No quota holds it back.
 *
 * Each message is a line and then `size` bytes. Flags are names, as in IMAP:
 *
 *   {"size":n,"uid":u,"date":seconds,"zone":minutes,"flags":["\\Seen","$Junk"]}
 *
 * A line with "end" or "seen" is no message, and is left to the command.
 */
#ifndef SERVER_ADMIN_IMPORT_INGEST_H
#define SERVER_ADMIN_IMPORT_INGEST_H

#include "mail/strip.h"
#include "node/jobs/adopt.h"
#include "node/jobs/adopt_writer.h"
#include "server/admin/admin_call.h"

#define INGEST_BATCH_MESSAGES 100 /* of one APPEND */

enum ingest_way {
	INGEST_APPEND,  /* under new UIDs */
	INGEST_ADD,     /* under given UIDs, at or above UIDNEXT */
	INGEST_REPLACE, /* under given UIDs, unseen until ingest_switch */
};

/* What differs between the commands. */
struct ingest_source {
	/*
	 * Checks and completes the message that `ingest->line` announces.
	 * ERR_END leaves out one that has no bytes.
	 */
	enum err (*admit)(struct flow *flow, uint64_t size,
			  struct adopt_message *message);
	bool fixes_line_ends;  /* they become CRLF: mail/strip.h */
	bool reports_progress; /* {"messages":n} whenever more are visible */
};

/* The first member of call->state. */
struct ingest {
	/* Set by the command, or by ingest_stage. */
	enum ingest_way way;
	struct slice name; /* of the mailbox; borrowed */
	struct adopt_place place;

	struct adopt_op op; /* with the result of the last command */
	json_t *line;       /* the last one */
	uint64_t stored;    /* messages */
	const char *what;   /* the subject of an error of INGEST_APPEND */
	struct arena
		arena; /* for what a message points to, like its keywords */

	/* private */
	const struct ingest_source *source;
	struct directory_staged staged;
	admin_step *report_failure;
	struct adopt_writer *writer; /* for given UIDs */
	struct save *save;           /* for new UIDs: the batch */
	struct ingest_entry {
		struct adopt_message message;
		struct save_body *body;
	} batch[INGEST_BATCH_MESSAGES];
	size_t count; /* of complete entries; the next one is arriving */
	uint64_t batch_bytes;
	uint64_t left; /* bytes of the arriving message */
	struct mail_strip strip;
	struct buf stripped;
};

void ingest_init(struct admin_call *call, const struct ingest_source *source);
void ingest_fini(struct admin_call *call);

/* ---- waits of a step ---- */

/*
 * Stages an empty mailbox that will replace `name`. Afterwards op.mail
 * describes the replaced one, whose mail the switch moves into the new one.
 * `reuse` is as in struct directory_staged.
 */
must_use struct flow_next ingest_stage(struct flow *flow, uint32_t uidvalidity,
				       bool reuse, unsigned next);

/* Takes that back, before any message. The way is INGEST_APPEND again. */
must_use struct flow_next ingest_unstage(struct flow *flow, unsigned next);

/* Raises UIDNEXT and the MODSEQ; 0 leaves one. op.mail has the new state. */
must_use struct flow_next ingest_mark(struct flow *flow, uint32_t uidnext,
				      uint64_t modseq, unsigned next);

/* Stores messages up to a line that is none. All of them are then durable. */
must_use struct flow_next ingest_receive(struct flow *flow, unsigned next);

/* After an ingest_mark with a UIDNEXT: shows the staged mailbox. */
must_use struct flow_next ingest_switch(struct flow *flow, unsigned next);

/* The callback of other calls on `op`: it resumes the flow. */
adopt_done ingest_answered;

/* A flow_reader that updates `place.group`, after ERR_MOVED. */
must_use enum err ingest_locate(struct flow *flow, struct store_txn *txn);

/* After the steps have failed: purges what is staged, and runs `report`. */
void ingest_fail(struct admin_call *call, admin_step *report);

#endif
