/*
 * The keys of an object are the folded values by which clients look for it: its
 * UID, and its names. An object can match a filter only if its keys contain one
 * of the filter's words, so most objects need not be parsed again.
 */
#ifndef VOBJECT_KEYS_H
#define VOBJECT_KEYS_H

#include "vobject/query.h"

#define VOBJECT_WORDS_MAX 1024 /* bytes of all words of a filter */

/* Appends them. ERR_INVALID: `text` cannot be parsed. */
must_use enum err vobject_keys(struct vobject_query *query, struct slice text,
			       struct buf *uids, struct buf *names);

/*
 * Fills the empty `words`, each a pack_bytes. It stays empty if the keys say
 * nothing about the filter. With `only_uids` they are words of `uids`.
 */
void vobject_filter_words(const struct vobject_filter *filter, bool is_card,
			  bool only_uids, struct buf *words);

#endif
