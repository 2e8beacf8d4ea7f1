/*
 * JMAP requests in the primary account of one user.
 */
#ifndef TEST_SIM_WEB_JMAP_CALL_H
#define TEST_SIM_WEB_JMAP_CALL_H

#include <jansson.h>

#include "http.h"

/* Reads the user's session. The other functions use its account. */
void jmap_log_in(struct member *member, unsigned user);

/* Adds a method to the next request, and takes `arguments`. */
void jmap_add_call(const char *id, const char *method, json_t *arguments);

/* `then` runs if the status is 200. Else the operation ends as not done. */
void jmap_send_calls(struct member *member, member_step *then);

/*
 * Within `then`: the arguments of the response to a call, borrowed. Of an error
 * they have a "type".
 */
json_t *jmap_result_of(const char *id);

/* Within `then`. True: a call has failed, and the operation has ended. */
bool jmap_has_failed(struct member *member);

/* A member that is a string; else "". */
const char *jmap_string(const json_t *object, const char *key);

#endif
