/*
 * Gets a call the table of a mailbox or an account, at the account's state.
 */
#ifndef JMAP_EMAIL_TABLE_READ_H
#define JMAP_EMAIL_TABLE_READ_H

#include "jmap/email/list.h"
#include "jmap/email/table.h"

struct table_read {
	/*
	 * NULL: it would be too large, or another request has it. If its `seen`
	 * is not the state that was wanted, the index has changed meanwhile.
	 */
	struct email_table *table;

	/* private */
	struct jmap_job *job;
	uint64_t mailbox;
	uint64_t name;
	bool is_taken;
	struct jmap_states wanted;
	struct jmap_pages pages;
	struct buf *answer;
	struct buf *ids;     /* that have changed */
	struct buf *changed; /* their entries */
	uint64_t reached;
	jmap_step *next;
};

/*
 * `*read` is zeroed at first, lasts until the end of the call, and is the first
 * member of `job->state`. It may be used again for the same mailbox.
 */
void table_read_start(struct jmap_job *job, struct table_read *read,
		      uint64_t mailbox, const struct jmap_states *wanted,
		      jmap_step *next);

/* Whether the table has become larger than a query may be. */
bool table_read_is_too_large(const struct table_read *read);

#endif
