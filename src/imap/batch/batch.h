/*
 * A batch: consecutive commands of one kind that a client has pipelined.
 *
 * The commands still run one at a time, and each writes its own responses. But
 * a request of one may also do the work of those that follow, which then find
 * their answers in the batch. A command that finds none runs as usual.
 * See docs/design/distance.md.
 *
 * All functions also accept a session without a batch.
 */
#ifndef IMAP_BATCH_BATCH_H
#define IMAP_BATCH_BATCH_H

#include "imap/session/session_fetch.h"

#define BATCH_COMMANDS_MAX 128
#define BATCH_INPUT_MAX ((size_t)64 * 1024)

/* Messages of one request for several commands. They fit one log command. */
#define BATCH_MESSAGES_MAX IMAP_ROWS_CHUNK

/* A command after the batch's first. */
struct batch_entry {
	struct batch_entry *next;
	struct imap_command *command;
	struct uidset uids;   /* batch_resolve */
	bool done;            /* its change is committed */
	struct slice message; /* of APPEND, as it will be stored */

	/* its answer, by its kind */
	struct imap_ask_store store;
	struct uidset copies; /* the new messages, once it is done */
	uint32_t uidvalidity; /* of their mailbox */
	uint64_t modseq;      /* of STORE and EXPUNGE; 0: no change */
	const struct imap_ask_status *counts; /* may be NULL */
};

struct session_batch {
	struct arena arena; /* of the entries */
	struct batch_entry *entries;
	struct batch_entry *current;  /* NULL: the first command runs */
	struct batch_entry *waiting;  /* the first that has not begun */
	struct uidset uids;           /* of the request under way */
	struct batch_entry *unjoined; /* the first that is no part of it */

	/* STORE: the MODSEQs of the last request */
	uint64_t first_modseq;
	uint64_t last_modseq;

	/* MOVE, EXPUNGE: the last SYNC's view, while expunges are held back */
	struct imap_view *newest;

	bool appends_alone; /* a shared APPEND was refused */

	/* reads */
	bool synced; /* NOOP, CHECK: a SYNC with a read index has succeeded */
	struct arena answer_arena; /* of `rows` or `statuses` */
	struct imap_ask_rows rows;
	struct uidset covered; /* the UIDs for which `rows` is valid */
	struct imap_ask_statuses statuses;
	bool statuses_fail;
	session_resume *resume;
	struct fetch_read bodies; /* between two FETCH commands */
};

/* The commands that have not begun; NULL: none. */
static inline struct batch_entry *
batch_waiting(const struct imap_session *session)
{
	return session->batch ? session->batch->waiting : NULL;
}

/* The running command, if its change is committed already; else NULL. */
static inline struct batch_entry *batch_done(const struct imap_session *session)
{
	struct batch_entry *entry =
		session->batch ? session->batch->current : NULL;

	return entry && entry->done ? entry : NULL;
}

/* ---- batch.c ---- */

/* Before `first` runs: takes the commands that join it from the front of `in`.
 */
void batch_gather(struct imap_session *session,
		  const struct imap_command *first, struct slice *in);

/* After a tagged response. True: the next command starts in a later turn. */
must_use bool batch_continue(struct imap_session *session);

/* Drops the batch, with the commands that have not begun. */
void batch_free(struct imap_session *session);

/* Its part of imap_session_memory. */
size_t batch_bytes(const struct imap_session *session);

/*
 * Sets entry->uids, and adds their number to `*total`. False: the set may mean
 * other messages when the command runs, is empty, or exceeds
 * BATCH_MESSAGES_MAX.
 */
must_use bool batch_resolve(const struct imap_session *session,
			    struct batch_entry *entry,
			    const struct imap_seqset *set, uint64_t *total);

/* ---- batch_append.c ---- */

/*
 * At a literal after the APPEND `first`: reads the rest of that command from
 * `in`, and its message into the batch's arena. False: it cannot join.
 */
must_use bool batch_append_parse(struct imap_session *session,
				 struct imap_parser *parser,
				 const struct imap_command *first,
				 struct slice *in, struct slice *message_r);

/* Gives each waiting command its UID from the shared request's answer. */
void batch_append_answered(struct imap_session *session);

/* True: the running APPEND is done, and session->ask has its answer. */
must_use bool batch_append_take(struct imap_session *session);

/* ---- batch_store.c ---- */

/* Links the STOREs that may share the request in session->ask. */
void batch_store_extend(struct imap_session *session);

/* That request has been answered. */
void batch_store_answered(struct imap_session *session);

/* True: the running STORE is done, and session->ask has its answer. */
must_use bool batch_store_take(struct imap_session *session);

/* In the report of a SYNC: is this change for a later command to report? */
bool batch_store_defers(const struct imap_session *session, uint64_t modseq);

/* ---- batch_copy.c ---- */

/*
 * The same three steps for COPY and MOVE. The second leaves only the running
 * command's part in the answer. False: that command must be sent again alone.
 */
void batch_copy_extend(struct imap_session *session);
must_use bool batch_copy_answered(struct imap_session *session);
must_use bool batch_copy_take(struct imap_session *session);

/* And for UID EXPUNGE. */
void batch_expunge_extend(struct imap_session *session);
void batch_expunge_answered(struct imap_session *session);
must_use bool batch_expunge_take(struct imap_session *session);

/*
 * Replaces a SYNC's view by one that still has the messages which later
 * commands have removed. False: there are none.
 */
bool batch_hold_expunges(struct imap_session *session, struct imap_view **nowp);

/* True: session->sync has that SYNC's view again, for the running command. */
must_use bool batch_replay_sync(struct imap_session *session);

/* ---- batch_read.c ---- */

/*
 * session_ask for the ROWS of a FETCH or STORE, and for a STATUS. `resume` runs
 * within the call if the batch has the answer.
 */
void batch_ask_rows(struct imap_session *session, session_resume *resume);
void batch_ask_status(struct imap_session *session, session_resume *resume);

/* The client may see a newer state, so answers that were read ahead expire. */
void batch_forget_reads(struct imap_session *session);

/* A FETCH takes over the bodies that the last one has read, or passes them on.
 */
void batch_take_bodies(struct imap_session *session);
void batch_keep_bodies(struct imap_session *session);

#endif
