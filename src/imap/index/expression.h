/*
 * Turns a search program into a condition on trigrams (trigrams.h) that every
 * matching message meets.
 *
 * The condition consists of trigram words, AND, OR and parentheses, with AND
 * binding tighter. No byte of the client's strings appears in it.
 */
#ifndef IMAP_INDEX_EXPRESSION_H
#define IMAP_INDEX_EXPRESSION_H

#include "imap/search.h"

/* Whatever exceeds one of these limits is left out of the condition. */
#define EXPRESSION_KEY_TRIGRAMS_MAX 16 /* of one string */
#define EXPRESSION_BYTES_MAX 2048      /* after which no key is added */
#define EXPRESSION_DEPTH_MAX 8         /* of parentheses */

/* Appends the condition. False: any message may match; nothing is appended. */
must_use bool imap_search_expression(const struct imap_search *search,
				     struct buf *out);

#endif
