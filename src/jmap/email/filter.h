/*
 * The filter of Email/query (RFC 8621 section 4.4.1).
 *
 * A condition on text is a fuzzy IMAP SEARCH in each mailbox, so it finds what
 * that finds and uses the same index.
 */
#ifndef JMAP_EMAIL_FILTER_H
#define JMAP_EMAIL_FILTER_H

#include "jmap/email/list.h"
#include "jmap/standard/query.h"

/* The keywords that a query tests in whole threads. */
struct jmap_thread_keywords {
	struct slice words[JMAP_THREAD_KEYWORDS_MAX];
	size_t count;
	struct buf *threads; /* by id, after jmap_thread_keywords_finish */
};

/* Its bit, which is added if it is new. False: there are too many. */
must_use bool jmap_thread_keyword_bit(struct jmap_thread_keywords *keywords,
				      struct slice word, uint32_t *bit_r);

/* For each email of the account, and then once. */
void jmap_thread_keywords_add(struct jmap_thread_keywords *keywords,
			      const struct jmap_email *email);
void jmap_thread_keywords_finish(struct jmap_thread_keywords *keywords);

/* Whether all emails of the thread have the keyword, or else whether any has.
 */
bool jmap_thread_has_keyword(const struct jmap_thread_keywords *keywords,
			     uint64_t thread, uint32_t bit, bool all);

struct jmap_text_search {
	struct slice keys; /* of IMAP */
	struct buf *ids;   /* of the emails that match */
};

struct jmap_email_filter {
	struct jmap_filter *root;
	uint64_t mailbox; /* in which all matches are; or JMAP_ALL_MAILBOXES */
	bool is_plain;    /* everything in there matches */
	bool needs_keyword; /* few emails may have it */
	uint8_t details;    /* enum jmap_detail: what the tests need */
	struct jmap_text_search searches[JMAP_TEXT_CONDITIONS_MAX];
	size_t search_count;
	struct jmap_thread_keywords threads;
};

/* False: the call has ended. */
must_use bool jmap_email_filter_parse(struct jmap_job *job,
				      struct jmap_email_filter *filter_r);

/* After all searches have their ids. */
void jmap_email_filter_prepare(struct jmap_email_filter *filter);

/* `root` is set if the filter needs structures. */
bool jmap_email_filter_matches(const struct jmap_email_filter *filter,
			       const struct jmap_email *email,
			       const struct mime_part *root);

/* The words that the filter looks for in the subject, or else in the body. */
size_t jmap_email_filter_terms(struct jmap_job *job,
			       const struct jmap_email_filter *filter,
			       bool in_subject, const struct slice **terms_r);

#endif
