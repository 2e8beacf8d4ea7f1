/*
 * One edit of EDIT_EMAILS: emails_edit.c checks it, and emails_edit_write.c
 * makes it. For those two files only.
 */
#ifndef CLUSTER_EMAILS_EDIT_H
#define CLUSTER_EMAILS_EDIT_H

#include "cluster/mailgroup/emails/emails_write.h"

/* All slices and arrays are in `arena`. */
struct editing {
	struct emails_writer *w;
	const struct mailgroup_edit_emails *command;
	const struct emails_edit *edit;
	struct emails_outcome *outcome;
	struct arena arena;
	struct emails_body body;
	struct emails_copy *copies; /* those that are live */
	size_t count;
	struct slice set; /* what changes in the copies that stay */
	struct slice clear;
	struct slice keywords; /* of the email afterwards */
	uint64_t *entered;     /* the mailboxes that get a copy */
	size_t entered_count;
};

/* Whether the edit takes the email out of this mailbox. */
bool editing_leaves(const struct editing *e, uint64_t mailbox);

/* The copy from which new ones are made; NULL: the email is new. */
const struct emails_copy *editing_source(const struct editing *e);

/* enum emails_trait; 0: the reader has no such folder. */
uint8_t editing_traits(const struct editing *e, uint64_t mailbox);

/* The words of `list` that `without` lacks. */
struct slice editing_except(struct editing *e, struct slice list,
			    struct slice without);

/* Those of `list` that the reader may set in a folder with these traits. */
struct slice editing_allowed(struct editing *e, struct slice list,
			     uint8_t traits);

/* The keywords that a copy which stays will have. */
struct slice editing_result(struct editing *e, const struct emails_copy *copy);

/* The copy as its mailbox has it; its id is not set. False: it is gone. */
bool editing_read(struct editing *e, uint64_t mailbox, uint32_t uid,
		  struct emails_copy *copy_r);

/* Those that the reader sees on an email of the index. */
struct slice editing_keywords(struct editing *e,
			      const struct emails_email *email);

/* After all checks have passed. */
void editing_write(struct editing *e);

bool editing_has_more_keywords(const struct editing *e);

#endif
