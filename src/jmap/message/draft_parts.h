/*
 * A checked draft, between draft.c and draft_write.c.
 */
#ifndef JMAP_MESSAGE_DRAFT_PARTS_H
#define JMAP_MESSAGE_DRAFT_PARTS_H

#include "jmap/message/draft.h"

struct jmap_draft_part {
	struct jmap_draft_part *next;
	struct jmap_draft_part *child; /* set for every multipart */
	struct slice type;             /* "text/plain", in lower case */
	struct slice
		params; /* without the boundary and the charset of `text` */
	struct slice
		fields; /* all but Content-Type and the transfer encoding */
	bool is_blob;
	size_t blob;
	struct slice text; /* from bodyValues */
};

struct jmap_draft {
	struct slice fields; /* of the Email itself */
	struct jmap_draft_part *root;
	struct slice *blob_ids;
	size_t blob_count;
};

#endif
