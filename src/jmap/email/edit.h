/*
 * What Email/set, Email/import and Email/copy share: they collect edits, and
 * one command makes them all.
 */
#ifndef JMAP_EMAIL_EDIT_H
#define JMAP_EMAIL_EDIT_H

#include "jmap/email/list.h"
#include "jmap/standard/set.h"

/* In `job->state`. */
struct jmap_editing {
	struct jmap_edit *edits;
	const struct jmap_item **items; /* of each edit */
	json_t **results;               /* likewise; held by the job */
	size_t count;
	size_t staged;
	struct jmap_edit edit; /* of the current item */
	const char *excess;    /* the SetError of a limit that it is above */
	uint64_t old_state;
	struct buf *message;
	struct jmap_pages pages;
	jmap_step *finish; /* after the result was written */
	void *own;         /* of the method */
};

void jmap_editing_begin(struct jmap_job *job, const struct jmap_set_type *type,
			const char *create, jmap_step *finish);

/*
 * Reads mailboxIds, keywords and receivedAt of a creation into `edit`, and
 * appends the names of the invalid ones.
 */
void jmap_editing_read_new(struct jmap_job *job, json_t *object,
			   json_t *invalid);

/* Stores `message`, and adds the edit that creates it. */
void jmap_editing_create(struct jmap_job *job);

/* For struct jmap_set_type. */
jmap_step jmap_editing_update, jmap_editing_destroy, jmap_editing_commit;

/* Whether IMAP can show it: it is in the years 1 to 9999. */
bool jmap_is_imap_date(int64_t date_s);

/* A valid keyword, in any case (RFC 8621 section 4.1.1). */
bool jmap_is_keyword(struct slice word);

#endif
