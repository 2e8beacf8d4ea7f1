/*
 * The standard /set (RFC 8620 section 5.3). It passes the items one by one to
 * the steps of a type: creations, then updates, then removals.
 */
#ifndef JMAP_STANDARD_SET_H
#define JMAP_STANDARD_SET_H

#include "jmap/steps.h"

enum jmap_verb {
	JMAP_CREATE,
	JMAP_UPDATE,
	JMAP_DESTROY,
	JMAP_VERBS,
};

struct jmap_item {
	enum jmap_verb verb;
	const char *key;    /* the creation id, or the id as it was given */
	const char *id;     /* resolved, when its turn has come */
	json_t *value;      /* the object, or the patch */
	int64_t rank;       /* items of one verb go by ascending rank */
	unsigned postponed; /* times */
	size_t position;    /* `next` of the set, the last time */
};

struct jmap_set_type {
	/* Each ends with one of the functions for the current item. */
	jmap_step *verbs[JMAP_VERBS];
	/* May be NULL: the rank of an item. */
	int64_t (*rank)(struct jmap_job *job, const struct jmap_item *item);
	/* After the last item. It reports the result, and ends the call. */
	jmap_step *finish;
};

struct jmap_set {
	const struct jmap_set_type *type;
	struct jmap_item *items;
	size_t count;
	size_t next;
	struct jmap_item *item; /* the current one */
	json_t *done[JMAP_VERBS];
	json_t *refused[JMAP_VERBS];
	json_t *old_state; /* held by the job */
	/* private */
	enum jmap_type logged;
	jmap_step *after_report;
};

/*
 * `create` names the argument with the creations. `state` is the current one,
 * which ifInState must match; its reference is taken.
 */
void jmap_set_begin(struct jmap_job *job, const struct jmap_set_type *type,
		    const char *create, json_t *state);

/* ---- the current item; each goes on to the next, and takes references ---- */

/* `result` has what the server has set; NULL: nothing. */
void jmap_set_accept(struct jmap_job *job, json_t *result);
void jmap_set_refuse(struct jmap_job *job, json_t *error);
void jmap_set_refuse_ask(struct jmap_job *job);

/*
 * Tries it again after the other items, which may remove an obstacle. False:
 * that cannot help, and it stays the current one. It moves the items in memory.
 */
must_use bool jmap_set_postpone(struct jmap_job *job);
/* Leaves it for `finish`, which records its outcome by one of the next two. */
void jmap_set_defer(struct jmap_job *job);
void jmap_item_accept(struct jmap_job *job, const struct jmap_item *item,
		      json_t *result);
void jmap_item_refuse(struct jmap_job *job, const struct jmap_item *item,
		      json_t *error);

/* A SetError. `description` may be NULL. */
json_t *jmap_set_error(const char *type, const char *description);
json_t *jmap_ask_error(struct jmap_job *job); /* by `job->ask.err` */
json_t *jmap_invalid(const char *property, const char *description);
json_t *jmap_invalid_list(json_t *properties); /* takes the reference */

/* ---- the end ---- */

/* Writes the result, without ending the call. Takes the reference. */
void jmap_set_report(struct jmap_job *job, json_t *new_state);

/*
 * The same with the state of `job->open`, and then `next`. If the log has other
 * changes than those of this call, oldState is null.
 */
void jmap_set_report_logged(struct jmap_job *job, enum jmap_type type,
			    jmap_step *next);

/* ---- objects (patch.c) ---- */

/*
 * Applies the current item to a copy of `base`: its patch, or for a creation
 * its properties. Null removes a property. The result is held by the job.
 * NULL: the item was refused, as it is no valid patch or changes a property
 * that is not among `settable`.
 */
json_t *jmap_set_apply(struct jmap_job *job, json_t *base,
		       const char *settable);

/* Whether no pointer of the patch is a prefix of another. */
bool jmap_patch_is_disjoint(json_t *patch);

/*
 * The properties of `actual` that `expected` lacks or has otherwise, as a new
 * object; NULL: none. With `absent_is_null`, it does not lack those that are
 * null.
 */
json_t *jmap_differences(const json_t *expected, json_t *actual,
			 bool absent_is_null);

#endif
