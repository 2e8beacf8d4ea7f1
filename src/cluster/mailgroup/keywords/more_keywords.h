/*
 * The keywords of a mailbox that have a number from MAILGROUP_KEYWORDS_MAX on.
 * Unlike the first ones, each has rows of its own, so a command pays only for
 * those that it names. They exist while a message has the keyword.
 *
 * In the table KEYWORD, after the mailbox id:
 *
 *   'B'              a bitmap of the numbers in use
 *   'N', number      the name, and how many messages have it
 *   'W', small name  the number
 */
#ifndef CLUSTER_MAILGROUP_MORE_KEYWORDS_H
#define CLUSTER_MAILGROUP_MORE_KEYWORDS_H

#include "cluster/mailgroup/keywords/keyword_set.h"
#include "store/tables/env.h"

#define MORE_KEYWORDS_MAX (MAILBOX_KEYWORDS_MAX - MAILGROUP_KEYWORDS_MAX)

/* The name is borrowed from the transaction. */
struct more_keyword {
	unsigned number;
	struct slice name;
	uint32_t messages;
};

/* False: the number is free. */
bool more_keyword_get(struct store_txn *txn, uint64_t mailbox, unsigned number,
		      struct more_keyword *keyword_r);

/* By its name, in any case. */
bool more_keyword_find(struct store_txn *txn, uint64_t mailbox,
		       struct slice name, unsigned *number_r);

/* One without messages is deleted. The name must not point into a table. */
void more_keyword_put(struct store_txn *txn, struct buf *scratch,
		      uint64_t mailbox, const struct more_keyword *keyword);

/* Bit n is the number MAILGROUP_KEYWORDS_MAX + n. */
struct more_keywords_used {
	uint8_t bits[MORE_KEYWORDS_MAX / 8];
};

/* Returns the highest number in use plus one, or 0 if there is none. */
unsigned more_keywords_used(struct store_txn *txn, uint64_t mailbox,
			    struct more_keywords_used *used_r);

typedef void more_keyword_visit(void *arg, const struct more_keyword *keyword);

/* Those with first <= number < end, in that order. `visit` must not write. */
void more_keywords_each(struct store_txn *txn, uint64_t mailbox, unsigned first,
			unsigned end, more_keyword_visit *visit, void *arg);

/* ---- pages, in which they move to another group ---- */

#define MORE_KEYWORDS_PAGE 128 /* numbers */
#define MORE_KEYWORDS_PAGES (MORE_KEYWORDS_MAX / MORE_KEYWORDS_PAGE)

/* Appends nothing if none of its numbers is in use. */
void more_keywords_page_get(struct store_txn *txn, uint64_t mailbox,
			    unsigned page, struct buf *out);
bool more_keywords_page_is_valid(unsigned page, struct slice bytes);

/* Replaces a page by a valid one. */
void more_keywords_page_put(struct store_txn *txn, struct buf *scratch,
			    uint64_t mailbox, unsigned page,
			    struct slice bytes);

/* For verify: whether the three kinds of rows agree. */
bool more_keywords_agree(struct store_txn *txn, uint64_t mailbox);

#endif
