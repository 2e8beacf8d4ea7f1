/*
 * Reads emails from the index a page at a time: by id, or by date.
 */
#ifndef JMAP_EMAIL_LIST_H
#define JMAP_EMAIL_LIST_H

#include "jmap/steps.h"
#include "mail/structure.h"

struct jmap_pages {
	struct jmap_open *open;
	struct jmap_read read;
	uint8_t after[JMAP_EMAIL_ID_SIZE];
	struct slice ids; /* that are still to come */
	struct buf *answer;
	struct unpack page;
	bool has_ended;
	bool is_unread; /* the answer has not been looked at */
	/* of the last page */
	struct jmap_states states;
	struct jmap_counts counts; /* of the mailbox of a scan */
};

/* `ids` are JMAP_EMAIL_ID_SIZE bytes each, and are borrowed. */
void jmap_pages_of_ids(struct jmap_job *job, struct jmap_pages *pages,
		       struct slice ids, uint8_t details);

/* `first` is the number of emails on the first page; later ones grow. */
void jmap_pages_by_date(struct jmap_job *job, struct jmap_pages *pages,
			struct jmap_read scan, size_t first);

/* The next email of the page, which it borrows from. False: that is used up. */
bool jmap_pages_next(struct jmap_pages *pages, struct jmap_email *email_r);

/* After that: asks for the next page, and `next` runs. False: there is none. */
must_use bool jmap_pages_turn(struct jmap_job *job, struct jmap_pages *pages,
			      jmap_step *next);

/* Appends the emails of a list of ids, and the other ids to `missing`. */
void jmap_add_email_ids(json_t *ids, struct buf *out, json_t *missing);

/* If the argument `ids` is null, sets it to those of all emails or threads. */
void jmap_default_ids(struct jmap_job *job, enum jmap_type type,
		      jmap_step *next);

/* The email's parts in `arena`. NULL: its body is lost, or unparsable. */
const struct mime_part *jmap_email_root(const struct jmap_email *email,
					struct arena *arena);

/* An excerpt of the email with these bytes. */
struct excerpt jmap_email_excerpt(const struct jmap_email *email,
				  struct slice bytes);

bool jmap_is_in_mailbox(const struct jmap_email *email, uint64_t mailbox);

/* As the properties `keywords` and `mailboxIds`. */
json_t *jmap_keywords_json(struct slice keywords);
json_t *jmap_mailboxes_json(const struct jmap_open *open,
			    const struct jmap_email *email);

#endif
