/*
 * The keywords of one message, by the numbers that its mailbox has given them.
 */
#ifndef CLUSTER_MAILGROUP_KEYWORD_SET_H
#define CLUSTER_MAILGROUP_KEYWORD_SET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* Of a message; also of a mailbox below FEATURE_MORE_KEYWORDS. */
#define MAILGROUP_KEYWORDS_MAX 128
#define MAILBOX_KEYWORDS_MAX 4224      /* in use in a mailbox */
#define MAILGROUP_KEYWORD_NAME_MAX 100 /* octets */

/* The first numbers are bits, and few mailboxes have others. */
struct mailgroup_keyword_bits {
	uint64_t words[MAILGROUP_KEYWORDS_MAX / 64];
	uint16_t more_count;
	uint16_t more[MAILGROUP_KEYWORDS_MAX]; /* ascending; unset past the
						  count */
};

/* What must be zeroed to make it empty. */
#define KEYWORD_SET_HEAD offsetof(struct mailgroup_keyword_bits, more)

/* An assignment that costs by the number of keywords. */
static inline void keyword_set_copy(struct mailgroup_keyword_bits *to,
				    const struct mailgroup_keyword_bits *from)
{
	memcpy(to, from, KEYWORD_SET_HEAD);
	if (from->more_count > 0)
		memcpy(to->more, from->more,
		       from->more_count * sizeof(*from->more));
}

static inline bool
keyword_set_is_empty(const struct mailgroup_keyword_bits *set)
{
	return (set->words[0] | set->words[1] | set->more_count) == 0;
}

bool mailgroup_keyword_has(const struct mailgroup_keyword_bits *set,
			   unsigned n);
bool mailgroup_keywords_eq(const struct mailgroup_keyword_bits *a,
			   const struct mailgroup_keyword_bits *b);

/* Raises `*n` to the next number of the set. False: there is none. */
bool keyword_set_next(const struct mailgroup_keyword_bits *set, unsigned *n);

/* False: it would have more than MAILGROUP_KEYWORDS_MAX, and is unchanged. */
bool keyword_set_add(struct mailgroup_keyword_bits *set, unsigned n);

/* The same for several; after false it has some of them. */
bool keyword_set_add_all(struct mailgroup_keyword_bits *set,
			 const struct mailgroup_keyword_bits *others);

void keyword_set_remove_all(struct mailgroup_keyword_bits *set,
			    const struct mailgroup_keyword_bits *others);

/* The layout of `more`, which is not empty. */
struct codec;
void keyword_set_more_fields(struct codec *codec,
			     struct mailgroup_keyword_bits *set);

#endif
