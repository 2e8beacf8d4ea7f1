/*
 * Makes a message from an Email that a client creates (RFC 8621 section 4.6).
 */
#ifndef JMAP_MESSAGE_DRAFT_H
#define JMAP_MESSAGE_DRAFT_H

#include <jansson.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/random.h"

/* Above these limits, the property that exceeds them is invalid. */
#define JMAP_DRAFT_PARTS_MAX 1000
#define JMAP_DRAFT_DEPTH_MAX 20
#define JMAP_DRAFT_HEADERS_MAX (512 * 1024)    /* bytes, of all parts */
#define JMAP_DRAFT_TEXT_MAX (64 * 1024 * 1024) /* body values, for each use */
#define JMAP_DRAFT_PARAMS_MAX 10               /* of a type or a disposition */
#define JMAP_DRAFT_NAME_MAX 900 /* bytes of a file name, a cid and the like */

/* Paths that are reported. */
#define JMAP_DRAFT_INVALID_MAX 100

struct jmap_draft;

/*
 * Ignores mailboxIds, keywords and receivedAt. The result is in `arena` and
 * borrows from `create`. NULL: invalidProperties; the paths of the properties
 * were appended to the array `invalid`.
 */
struct jmap_draft *jmap_draft_parse(const json_t *create, struct arena *arena,
				    json_t *invalid);

/* One blob for each part with a blobId, so an id can occur twice. */
size_t jmap_draft_blob_count(const struct jmap_draft *draft);
struct slice jmap_draft_blob_id(const struct jmap_draft *draft, size_t index);

struct jmap_draft_context {
	int64_t now_s;
	struct slice domain; /* for Message-ID */
	struct random *random;
	const struct slice *blobs; /* the content of each blob, by index */
};

/* Appends the message. Adds Date, Message-ID and MIME-Version if missing. */
void jmap_draft_write(const struct jmap_draft *draft,
		      const struct jmap_draft_context *context,
		      struct buf *out);

#endif
