/*
 * The state of an Email/query or Email/queryChanges. For query.c, which scans
 * the index, and table_query.c.
 */
#ifndef JMAP_EMAIL_LISTING_H
#define JMAP_EMAIL_LISTING_H

#include "base/slice_set.h"
#include "jmap/email/sort.h"
#include "jmap/email/table_read.h"

struct hit {
	uint8_t id[JMAP_EMAIL_ID_SIZE];
	uint32_t place; /* by date */
	uint64_t thread;
	struct slice key;
};

struct listing {
	struct table_read table; /* first */
	struct jmap_email_filter filter;
	struct jmap_email_sort sort;
	bool collapses;
	struct jmap_pages pages;
	struct jmap_states states;
	bool has_changed; /* since `states` */
	unsigned attempts;
	jmap_step *begin; /* of an attempt */
	jmap_step *end;
	size_t search; /* the current one, and its folder */
	size_t folder;
	struct buf *hits;
	struct arena *keys;
	struct arena *structure;
	struct buf *excerpts; /* of the last hits, which lack their keys */
	struct arena *packed; /* their bytes */
	bool is_enough;
	struct slice_set threads; /* that have a hit */

	/* When a scan in the wanted order may stop. */
	size_t wanted;       /* hits; SIZE_MAX: all */
	struct slice anchor; /* `wanted` counts from there */
	bool has_last;       /* or after this date */
	int64_t last_s;

	/* A listing from a table has its hits in order, and no more than
	 * needed. */
	bool is_from_table;
	size_t needed; /* as `wanted`, whether or not all are counted */
	bool counts_all;
	size_t total;
	struct buf *matches; /* struct match */
	size_t comparator;   /* whose keys are being made */
	struct jmap_email_sort single;
	struct buf *lacking; /* the entries without such a key, as size_t */
	struct buf *lacking_ids;
	size_t read_count; /* of those */
	struct buf *keyed; /* those of `excerpts` */
	jmap_step *without_table;
	jmap_step *after_table;

	/* Email/queryChanges */
	struct buf *touched;
	struct buf *answer;
	size_t done; /* bytes of `touched` */
};

static inline size_t hit_count(const struct listing *l)
{
	return l->hits->len / sizeof(struct hit);
}

/* Adds to `excerpts` what the sandbox needs for the email's key. */
void listing_add_excerpt(struct listing *l, const struct jmap_email_sort *sort,
			 const struct jmap_email *email);

/* False: the email has no usable structure, and the call has ended. */
must_use bool listing_root_of(struct jmap_job *job,
			      const struct jmap_email *email,
			      const struct mime_part **root_r);

/* After the sandbox's job. False: it has failed, and the call has ended. */
must_use bool listing_end_excerpts(struct jmap_job *job);

/* Whether the listing must look at all emails, and a table has what it needs.
 */
bool listing_suits_table(const struct listing *l);

/* Fills `hits` and `total`, and goes on at `next`; or else at `scan`. */
void listing_from_table(struct jmap_job *job, jmap_step *next, jmap_step *scan);

#endif
