/*
 * The sort of Email/query (RFC 8621 section 4.4.2).
 */
#ifndef JMAP_EMAIL_SORT_H
#define JMAP_EMAIL_SORT_H

#include "jmap/email/filter.h"

struct jmap_email_sort {
	struct jmap_sort by;
	uint32_t bits[JMAP_COMPARATORS_MAX]; /* of keywords in threads */
	const struct jmap_thread_keywords *threads;
	uint8_t details;    /* enum jmap_detail: what the keys need */
	bool is_by_date;    /* the index has this order */
	bool descending;    /* if so; else the order of equal emails */
	struct buf *common; /* for jmap_sort_job */
};

/* The value of emailQuerySortOptions. */
json_t *jmap_email_sort_options(void);

/* It may add to `threads`. False: the call has ended. */
must_use bool jmap_email_sort_parse(struct jmap_job *job,
				    struct jmap_thread_keywords *threads,
				    struct jmap_email_sort *sort_r);

/* The column of a table that has a comparator's keys; -1: it has a number. */
int jmap_email_sort_column(const struct jmap_comparator *by);
int64_t jmap_email_sort_number(const struct jmap_email_sort *sort, size_t index,
			       const struct jmap_email *email);

/* Makes `*single` ascend by that one comparator alone. */
void jmap_email_sort_single(struct jmap_job *job, struct jmap_comparator by,
			    struct jmap_email_sort *single);

/* For a sort that needs no structures. */
void jmap_email_sort_add_key(const struct jmap_email_sort *sort,
			     const struct jmap_email *email, struct buf *key);

/* For any other. The job's result is the key, which may be any bytes. */
extern const struct job_kind jmap_sort_job;
void jmap_email_sort_add_excerpt(const struct jmap_email_sort *sort,
				 const struct jmap_email *email,
				 struct buf *out);

#endif
