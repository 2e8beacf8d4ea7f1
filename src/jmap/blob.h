/*
 * Blobs (RFC 8620 section 6): uploads, messages, and the parts of either.
 *
 * A blob is found through the user's index or uploads, so its id alone gives no
 * access.
 */
#ifndef JMAP_BLOB_H
#define JMAP_BLOB_H

#include "jmap/steps.h"
#include "mail/decode.h"
#include "mail/structure.h"

/* One blob at a time, in `job->blob`. */
struct jmap_blob {
	bool exists;
	bool is_too_large; /* for jmap_blob_load, which has not read it */
	struct buf bytes;  /* jmap_blob_load: its content */
	int64_t date_s;    /* of its email, if it has one */
	/* jmap_blob_parse: the others are set unless `excerpt` has failed */
	struct excerpt excerpt;
	struct slice structure;
	const struct mime_part *root;
	/* private */
	struct jmap_blob_name name;
	size_t resolved; /* of the parts in its name */
	uint32_t group;
	struct sha256 hash;
	struct mail_range rest; /* that is still to be read */
	uint64_t max;
	unsigned status; /* of a download */
	struct mail_decoder decoder;
	struct buf answer;
	struct buf *raw;
	struct arena arena;
	jmap_step *next;
	jmap_step *after_load;
};

/* Finds it in the account, and reads it if it has at most about `max` bytes. */
void jmap_blob_load(struct jmap_job *job, struct jmap_open *open,
		    struct slice id, uint64_t max, jmap_step *next);

/* Has the sandbox find the parts of the blob that was loaded. */
void jmap_blob_parse(struct jmap_job *job, jmap_step *next);

/* Counts bytes against JMAP_LOADED_MAX. False: the job has given up. */
must_use bool jmap_may_load(struct jmap_job *job, uint64_t bytes);

/* Whether it starts with a header field, perhaps after the From line of mbox.
 */
bool jmap_is_message(struct slice bytes);

#endif
