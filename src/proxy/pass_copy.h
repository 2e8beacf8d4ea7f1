/*
 * COPY and MOVE between two servers: the state that the source (pass_copy.c)
 * and the sink (pass_sink.c) share.
 */
#ifndef PROXY_PASS_COPY_H
#define PROXY_PASS_COPY_H

#include "proxy/pass_internal.h"

struct pass_copy {
	pass_step *source; /* where the sink continues */
	uint32_t uid;      /* of the current message */
	struct imap_append_item item;
	bool in_message;
	bool foreign_source;

	/* A local source. */
	struct arena rows_arena;
	struct arena read_arena;
	struct imap_ask_rows rows;
	size_t row;
	struct imap_ask_read read;
	struct imap_read_piece piece;
	struct imap_ask_store store;
	struct imap_ask_expunge expunge;

	/* The sink. A batch is one APPEND, which stores all or nothing. */
	struct wire *wire; /* NULL: the target is local */
	struct arena batch_arena;
	struct uidset batch; /* source UIDs */
	size_t batch_count;
	size_t keyword_bytes; /* of a local batch */
	struct imap_append_message *messages;
	bool committing;
	struct imap_ask_upload wait;
	struct imap_ask_append append;

	/* The result. */
	struct uidset copied; /* source UIDs that are stored in the target */
	struct uidset copies;
	uint32_t uidvalidity;
	bool unordered;        /* the two sets cannot be paired */
	struct uidset to_free; /* MOVE: not yet removed from the source */
};

/* Each continues at copy->source, or ends the command. */
pass_step pass_sink_begin; /* the message of copy->uid and copy->item */
enum imap_pass_next pass_sink_add(struct pass *pass, struct slice bytes);
pass_step pass_sink_end;
pass_step pass_sink_commit; /* the batch, if there is one */

/* Discards the uploads of an unfinished batch. */
void pass_sink_fini(struct pass *pass);

/* Continues at `then` with the answer of the local port. */
enum imap_pass_next pass_ask(struct pass *pass, struct imap_ask *ask,
			     enum imap_ask_kind kind, pass_step *then);

/* Reports what earlier batches have copied, and returns `end`. */
enum imap_pass_next pass_copy_failed(struct pass *pass,
				     enum imap_pass_next end);

#endif
