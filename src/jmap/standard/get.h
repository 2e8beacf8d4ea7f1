/*
 * The standard /get (RFC 8620 section 5.1).
 */
#ifndef JMAP_STANDARD_GET_H
#define JMAP_STANDARD_GET_H

#include "jmap/steps.h"

/* Whether `word` is in a list of words that are separated by spaces. */
bool jmap_is_among(const char *list, const char *word);

/*
 * The ids of an argument, resolved and without repeats. NULL: there are too
 * many, and the call has ended.
 */
json_t *jmap_distinct_ids(struct jmap_job *job, const char *name);

/* False: a property is not among `known`, and the call has ended. */
must_use bool jmap_get_check(struct jmap_job *job, const char *known);

/* The wanted properties of an object, as a new one. */
json_t *jmap_get_select(const struct jmap_job *job, json_t *object);

/*
 * The whole method for a type with few objects. `objects` maps ids to all of
 * them. Takes the reference to `state`, which is NULL if the type has none.
 */
void jmap_get_from(struct jmap_job *job, json_t *objects, const char *known,
		   json_t *state);

#endif
