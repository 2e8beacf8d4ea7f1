/*
 * The header fields that clients show in lists of messages. A cached structure
 * has them, so that a list or a search by them reads no body.
 *
 * They are kept as a shorter header: those fields with all their bytes, in
 * their order, and the empty line. For a listed name, every function of
 * header.h finds the same in it as in the message.
 */
#ifndef MAIL_LISTED_FIELDS_H
#define MAIL_LISTED_FIELDS_H

#include "mail/structure.h"

/* A message has no listed fields if it exceeds one of these. */
#define MAIL_LISTED_HEADER_MAX ((size_t)64 * 1024) /* bytes of its header */
#define MAIL_LISTED_PACKED_MAX 4096 /* of the fields after compression */

/*
 * Appends the next bytes of a message to `start`. True: that has the header, or
 * as much as matters.
 */
bool mail_listed_collect(struct buf *start, struct slice bytes);

/*
 * Adds the fields to the encoded structure of `root`, for which
 * mail_structure_lacks_fields must hold; afterwards it does not. `start` is the
 * start of the message. If that is not the whole header, or the fields exceed a
 * limit, the structure records that it has none.
 */
void mail_listed_add(struct buf *structure, const struct mime_part *root,
		     struct slice start);

/* Whether a decoded root has all of the message's fields with these names. */
bool mail_listed_has(const struct mime_part *root, const struct slice *names,
		     size_t count);

/* Replaces the content of `header`. False: read the message instead. */
must_use bool mail_listed_get(const struct mime_part *root,
			      const struct slice *names, size_t count,
			      struct buf *header);

#endif
