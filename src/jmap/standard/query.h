/*
 * The standard /query and /queryChanges (RFC 8620 sections 5.5 and 5.6).
 * Functions that return false have ended the call.
 */
#ifndef JMAP_STANDARD_QUERY_H
#define JMAP_STANDARD_QUERY_H

#include "jmap/steps.h"

/* ---- filters (filter.c) ---- */

enum jmap_operator {
	JMAP_TEST, /* one property of a FilterCondition */
	JMAP_AND,
	JMAP_OR,
	JMAP_NOT,
};

struct jmap_filter {
	enum jmap_operator kind;
	struct jmap_filter *child; /* the first operand */
	struct jmap_filter *next;
	/* JMAP_TEST */
	size_t condition; /* its place in the list of its type */
	json_t *value;
	void *own; /* for the type */
};

/*
 * Parses the argument `filter`. `conditions` is a list as in methods.h; a
 * capital letter means that null is a value, not the absence of one.
 */
must_use bool jmap_filter_parse(struct jmap_job *job, const char *conditions,
				struct jmap_filter **filter_r);

typedef bool jmap_test(const struct jmap_filter *test, void *arg);

/* Evaluates the operators, and calls `test` for the conditions. */
bool jmap_filter_matches(const struct jmap_filter *filter, jmap_test *test,
			 void *arg);

/*
 * Calls `each` for all tests until it returns false. `is_required`: whatever
 * matches the filter passes the test. `is_negated`: it is within a NOT.
 */
typedef bool jmap_each_test(struct jmap_filter *test, bool is_required,
			    bool is_negated, void *arg);

bool jmap_filter_walk(struct jmap_filter *filter, jmap_each_test *each,
		      void *arg);

/* Whether `text` contains `part`, in any case. */
bool jmap_contains(struct slice text, struct slice part);

/* ---- sorting, by keys that compare byte by byte (filter.c) ---- */

struct jmap_comparator {
	size_t property; /* its place in the list of its type */
	bool descending;
	enum {
		JMAP_UNICODE_CASEMAP,
		JMAP_ASCII_CASEMAP,
		JMAP_OCTET
	} collation;
	const json_t *given;
};

struct jmap_sort {
	struct jmap_comparator at[JMAP_COMPARATORS_MAX];
	size_t count;
};

/* Parses the argument `sort`. `properties` are separated by spaces. */
must_use bool jmap_sort_parse(struct jmap_job *job, const char *properties,
			      struct jmap_sort *sort_r);

/* These append to `key` what sorts as the comparator asks. */
void jmap_key_add_number(const struct jmap_comparator *by, int64_t number,
			 struct buf *key);
void jmap_key_add_text(const struct jmap_comparator *by, struct slice text,
		       struct buf *key);

/* ---- results (query.c) ---- */

/* The first `count` results; all of them if the call may need more. */
struct jmap_results {
	size_t count;
	size_t total;
	struct jmap_id (*id_at)(const struct jmap_results *results,
				size_t index);
	const void *list;
};

/* Results that are a JSON array of ids. */
struct jmap_results jmap_results_of(const json_t *ids);

/* The ids that a /query returns at most. */
size_t jmap_query_limit(const struct jmap_job *job);

/* These end the call, and take the reference to `state`. */
void jmap_query_report(struct jmap_job *job, const struct jmap_results *results,
		       json_t *state, bool can_calculate);

/* `fates` (changes.h) has all objects that may have come, gone or moved. */
void jmap_query_report_changes(struct jmap_job *job,
			       const struct jmap_results *results,
			       json_t *fates, json_t *state);

/* ---- types whose objects are all at hand as JSON ---- */

struct jmap_query_type {
	const char *conditions;
	jmap_test *test; /* `arg` is the object */
	const char *properties;
	void (*add_key)(const struct jmap_comparator *by, const json_t *object,
			struct buf *key);
};

/* The matching ids in order, held by the job. NULL: the call has ended. */
json_t *jmap_query_objects(struct jmap_job *job,
			   const struct jmap_query_type *type, json_t *objects);

/* Sorts ids by their keys. */
struct jmap_keyed {
	struct slice key;
	const char *id;
};

json_t *jmap_sorted_ids(struct jmap_job *job, struct jmap_keyed *keyed,
			size_t count);

/* The key of an object, which ends with its id, in the job's arena. */
struct slice jmap_object_key(struct jmap_job *job,
			     const struct jmap_query_type *type,
			     const struct jmap_sort *sort,
			     const json_t *object);

#endif
