/*
 * The text of a message's attached documents (mail/documents/documents.h). It
 * is extracted once, by the indexer or by the first search that needs it, and
 * kept in <data>/search/<mailbox id>/text/<UID>.
 */
#ifndef SERVER_SEARCH_DOCUMENT_TEXT_H
#define SERVER_SEARCH_DOCUMENT_TEXT_H

#include "node/bodies/inspection.h"

#define DOCUMENT_BYTES_MAX ((uint64_t)64 << 20) /* encoded */
#define DOCUMENTS_MAX 64                        /* of one message */

/* No further document of a message is begun after this much CPU time. */
#define DOCUMENTS_CPU_MS 5000

struct search_index;

/* Whether fuzzy searches see documents. `index` may be NULL. Any thread. */
bool document_text_is_searched(const struct search_index *index);

/* Whether this node reads PDF files. It does not change while it runs. */
bool document_text_reads_pdf(void);

/* Stands for what this node can read. Text of another origin is outdated. */
int document_text_origin(void);

/*
 * For inspection.documents. A document that is damaged, encrypted or above a
 * limit is logged, and has no text. Blocks.
 */
must_use enum err document_text_get(struct search_index *index,
				    const struct inspection *how,
				    const struct inspected *message,
				    struct buf *text);

#endif
