/*
 * The properties of a JMAP Email that come from its message (RFC 8621 sections
 * 4.1.2 to 4.2). A reading lists the ranges of the message that it needs; the
 * caller reads them and feeds them in.
 */
#ifndef JMAP_MESSAGE_READING_H
#define JMAP_MESSAGE_READING_H

#include <jansson.h>

#include "mail/structure.h"

/* Entries of `properties`, and of `bodyProperties`. */
#define JMAP_PROPERTIES_MAX 256

struct jmap_wants;

/*
 * Reads the arguments of Email/get or Email/parse that select properties and
 * body values. The result is in `arena` and borrows from `args`.
 * NULL: invalidArguments, with the reason in *why_r.
 */
struct jmap_wants *jmap_wants_parse(const json_t *args, bool is_parse,
				    struct arena *arena, const char **why_r);

/* Email/get always has "id". */
bool jmap_wants_has(const struct jmap_wants *wants, const char *property);

/*
 * Whether a reading adds anything. It never adds id, blobId, threadId,
 * mailboxIds, keywords, size or receivedAt.
 */
bool jmap_wants_message(const struct jmap_wants *wants);

struct jmap_reading;

/*
 * Borrows `wants` and `root`. A part's blobId is `blob_id`, "-" and its partId.
 * `max_bytes` limits both the JSON and the bytes of the message that are held.
 */
struct jmap_reading *jmap_reading_new(const struct jmap_wants *wants,
				      const struct mime_part *root,
				      struct slice blob_id, size_t max_bytes);

/* The ranges are never empty, do not overlap, and are in ascending order. */
size_t jmap_reading_count(const struct jmap_reading *reading);
struct mail_range jmap_reading_range(const struct jmap_reading *reading,
				     size_t index);

/* Feed each range completely, in order of index, in any split. */
void jmap_reading_feed(struct jmap_reading *reading, size_t index,
		       struct slice bytes);

/* Appends what was fed, for a new reading with the same `wants` and `root`. */
void jmap_reading_save(const struct jmap_reading *reading, struct buf *out);

/* In place of feeding that one. False: it is malformed. */
must_use bool jmap_reading_load(struct jmap_reading *reading,
				struct slice saved);

/* Adds the properties. False: above max_bytes, and `email` is unchanged. */
must_use bool jmap_reading_finish(struct jmap_reading *reading, json_t *email);

/* Allowed at any time, and with NULL. */
void jmap_reading_free(struct jmap_reading **readingp);

#endif
