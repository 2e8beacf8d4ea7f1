/*
 * A stream of messages with given UIDs into mailboxes of any group.
 *
 * The writer uploads the bodies, collects them into batches and proposes one
 * ADOPT_ADD for each batch, several at a time. For each message:
 *
 *   adopt_writer_begin, adopt_writer_add ..., adopt_writer_end
 *
 * The bytes are stored as they are given. Every call is accepted at any time,
 * but the owner should stop its input while adopt_writer_has_room is false.
 * After the first error the writer drops what it is given.
 *
 * All calls and events are on the loop given to adopt_writer_new.
 */
#ifndef NODE_ADOPT_WRITER_H
#define NODE_ADOPT_WRITER_H

#include "cluster/mailgroup/mailgroup_adopt.h"
#include "io/loop.h"

struct node;
struct adopt_writer;

struct adopt_place {
	uint32_t group;
	struct mailgroup_adopt_target target;
	uint64_t user; /* whose \Seen */
};

struct adopt_message {
	uint32_t uid;    /* 1 to MAILGROUP_ADOPT_UID_MAX, in any order */
	uint64_t modseq; /* the source's, if it has any; else 0 */
	int64_t date_s;
	int16_t zone_min;
	uint8_t flags;                          /* enum mailgroup_flag */
	struct mailgroup_keyword_list keywords; /* copied */
	struct slice resource; /* its record (resource.h), copied; or empty */
	struct slice readers;  /* as in struct mailgroup_adopted, copied */
};

struct adopt_progress {
	enum err err;      /* the first one; see adopt_err_text */
	uint64_t mailbox;  /* that it concerns */
	uint64_t messages; /* committed so far */
	uint64_t octets;
	bool idle; /* after a flush: all is committed, or has failed */
};

/* Room, progress or an error. From a later turn; it may free the writer. */
typedef void adopt_writer_event(void *arg);

/* `live` is as of upload_new: &node->server->uploads. It counts as one. */
struct adopt_writer *adopt_writer_new(struct node *node, struct io_loop *loop,
				      unsigned *live, adopt_writer_event *event,
				      void *arg);

void adopt_writer_begin(struct adopt_writer *writer,
			const struct adopt_place *place);
void adopt_writer_add(struct adopt_writer *writer, struct slice octets);
void adopt_writer_end(struct adopt_writer *writer,
		      const struct adopt_message *message);

/* Drops the message that was begun, instead of adopt_writer_end. */
void adopt_writer_cancel(struct adopt_writer *writer);

bool adopt_writer_has_room(const struct adopt_writer *writer);

/* Sends the unfinished batch; between messages. An event follows. */
void adopt_writer_flush(struct adopt_writer *writer);

struct adopt_progress adopt_writer_progress(const struct adopt_writer *writer);

/* At any time. No event follows; batches under way may still be committed. */
void adopt_writer_free(struct adopt_writer **writerp);

#endif
