#include "jmap_call.h"

#include <stdlib.h>

#include "../fail.h"

#define CORE "urn:ietf:params:jmap:core"
#define MAIL "urn:ietf:params:jmap:mail"

static unsigned owner;
static json_t *account;
static json_t *calls;     /* of the next request */
static json_t *responses; /* of the last one */
static member_step *steps[TEAM_MAX];

const char *jmap_string(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text ? text : "";
}

/* NULL: the operation has ended. */
static json_t *take_body(struct member *member)
{
	struct slice body = web_response()->body;
	json_t *json;

	if (web_response()->status != WEB_OK) {
		web_give_up(member);
		return NULL;
	}
	json = json_loadb((const char *)body.data, body.len, 0, NULL);
	if (!json)
		fail("jmap: not JSON: %.*s", SLICE_FMT(body));
	return json;
}

/* ---- the session ---- */

static void got_session(struct member *member)
{
	json_t *session = take_body(member);

	if (!session)
		return;
	account = json_incref(json_object_get(
		json_object_get(session, "primaryAccounts"), MAIL));
	json_decref(session);
	member_end(member, account ? OUTCOME_DONE : OUTCOME_NOT_DONE,
		   SLICE_LIT("the session"));
}

static void ask_session(struct member *member)
{
	const struct web_request request = { .user = owner,
					     .method = "GET",
					     .path = "/jmap/session" };

	web_send(member, &request, got_session);
}

void jmap_log_in(struct member *member, unsigned user)
{
	owner = user;
	member_must(member, ask_session, 1);
}

/* ---- methods ---- */

void jmap_add_call(const char *id, const char *method, json_t *arguments)
{
	if (!calls)
		calls = json_array();
	json_object_set(arguments, "accountId", account);
	json_array_append_new(calls, json_pack("[sos]", method, arguments, id));
}

static void got_responses(struct member *member)
{
	json_t *body = take_body(member);

	if (!body)
		return;
	responses = json_object_get(body, "methodResponses");
	steps[member->number](member);
	responses = NULL;
	json_decref(body);
}

void jmap_send_calls(struct member *member, member_step *then)
{
	json_t *body = json_pack("{s[ss] so}", "using", CORE, MAIL,
				 "methodCalls", calls);
	char *text = json_dumps(body, JSON_COMPACT);
	const struct web_request request = {
		.user = owner,
		.method = "POST",
		.path = "/jmap/api",
		.fields = "Content-Type: application/json\r\n",
		.body = slice_str(text),
	};

	calls = NULL;
	steps[member->number] = then;
	web_send(member, &request, got_responses);
	free(text);
	json_decref(body);
}

json_t *jmap_result_of(const char *id)
{
	for (size_t i = 0; i < json_array_size(responses); i++) {
		const json_t *response = json_array_get(responses, i);

		if (strcmp(json_string_value(json_array_get(response, 2)),
			   id) == 0)
			return json_array_get(response, 1);
	}
	fail("jmap: no response to the call %s: %.*s", id,
	     SLICE_FMT(web_response()->body));
}

bool jmap_has_failed(struct member *member)
{
	for (size_t i = 0; i < json_array_size(responses); i++) {
		const json_t *response = json_array_get(responses, i);

		if (json_object_get(json_array_get(response, 1), "type")) {
			web_give_up(member);
			return true;
		}
	}
	return false;
}
