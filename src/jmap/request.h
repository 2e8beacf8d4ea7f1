/*
 * The syntax of an API request (RFC 8620 sections 3.3 and 3.7).
 */
#ifndef JMAP_REQUEST_H
#define JMAP_REQUEST_H

#include <jansson.h>

#include "base/arena.h"

struct jmap_request_fault {
	const char *type;   /* of RFC 8620 section 3.6.1 */
	const char *limit;  /* for the type "limit" */
	const char *detail; /* static or in the arena */
};

/* Counts values before any is allocated. False: too many, or too deep. */
bool jmap_json_is_small(struct slice body, size_t depth_max, size_t values_max,
			size_t *values_r);

/*
 * The request, whose members have the right types; or NULL. *values_r is the
 * number of its JSON values.
 */
json_t *jmap_request_parse(struct slice content_type, struct slice body,
			   struct arena *arena, size_t *values_r,
			   struct jmap_request_fault *fault_r);

/*
 * Whether a call after the first `count`, whose name ends in `verb`, takes its
 * `argument` from `call_id`.
 */
bool jmap_request_takes_from(const json_t *calls, size_t count,
			     const json_t *call_id, const char *verb,
			     const char *argument);

/* Whether a call after the first `count` refers to the result of `call_id`. */
bool jmap_request_refers_to(const json_t *calls, size_t count,
			    const json_t *call_id);

/*
 * The value at a result reference among `responses`, as a new reference. NULL:
 * there is none, or it has more than JMAP_VALUES_MAX items.
 */
json_t *jmap_reference_find(const json_t *responses, const json_t *reference);

/* Takes the next token off a JSON Pointer without its first "/". */
must_use bool jmap_pointer_next(struct slice *pointer, struct arena *arena,
				const char **token_r);

/*
 * Checks arguments against a list of methods.h. Returns why they are invalid,
 * in the arena; or NULL.
 */
const char *jmap_arguments_fault(json_t *args, const char *list,
				 struct arena *arena);

#endif
