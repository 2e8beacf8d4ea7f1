/*
 * A job of the sandbox that makes something of each message in a batch. The
 * host's side is node/bodies/inspection.h.
 *
 *	input     common bytes, read-ahead, and for each message its size,
 *	          structure and detail; then the text of a single message's
 *	          documents
 *	question  for each range: the message's index, an offset and a length
 *	answer    the bytes of each range; none if it cannot be read
 *	result    bytes for each message, up to the first that cannot be read
 */
#ifndef MAIL_INSPECT_H
#define MAIL_INSPECT_H

#include "base/sandbox/job.h"
#include "mail/structure.h"

#define INSPECT_MESSAGES_MAX 256
#define INSPECT_READ_MAX ((size_t)192 * 1024) /* bytes of one question */

struct inspect_batch;

struct inspect_item {
	uint64_t size;
	struct slice structure; /* the cached one; may be empty */
	struct slice detail;
	struct slice documents; /* their text */

	/* private */
	struct inspect_batch *batch;
	struct mail_range wanted; /* by its first run */
	struct slice result;
};

/*
 * Appends the result for one message. It must return any error of the three
 * functions below, and may then be called again: the first reads of many
 * messages make one question. An error of its own fails the job.
 */
typedef enum err inspect_each(void *arg, struct inspect_item *item,
			      struct buf *result);

/* Appends bytes of the message. A mail_text_read whose `arg` is the item. */
must_use enum err inspect_read(void *arg, uint64_t offset, size_t len,
			       struct buf *out);

/* Appends the encoded structure, made from the body. */
must_use enum err inspect_parse(struct inspect_item *item, struct buf *out);

/* All parts, from the cached structure if it serves. Valid for this call. */
must_use enum err inspect_root(struct inspect_item *item,
			       const struct mime_part **root_r);

/* What the host has said for all messages. */
struct slice inspect_common(const struct sandbox_job *job);

/* The body of a job_kind.run. */
bool inspect_all(struct sandbox_job *job, inspect_each *each, void *arg,
		 struct buf *result);

/* Its result for a message is that of inspect_parse. */
extern const struct job_kind mail_structure_job;

#endif
