/*
 * Jane's calls of the account page: each has a known outcome, a result is JSON,
 * and its user is Jane. A line of the input is an action, a space, and
 * the members of its JSON object other than her name and session.
 */
#include <jansson.h>

#include "base/panic.h"
#include "../node_rig.h"
#include "server/web/account/account_site.h"

#define CALLS_MAX 8 /* of one input */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static json_t *login; /* the result of sign-in */

/* Sets `*result_r` if the status is 200. */
static unsigned call(struct slice action, struct slice members,
		     json_t **result_r)
{
	const char *session =
		json_string_value(json_object_get(login, "session"));
	struct buf request = { 0 };
	struct buf text = { 0 };
	unsigned status;

	buf_printf(&text, "{\"user\":\"jane\",\"session\":\"%s\"%s",
		   session ? session : "", members.len > 0 ? "," : "");
	buf_add_slice(&text, members);
	buf_add_octet(&text, '}');
	buf_printf(&request,
		   "POST /account/%.*s HTTP/1.1\r\nHost: localhost\r\n"
		   "Connection: close\r\nContent-Type: application/json\r\n"
		   "Content-Length: %zu\r\n\r\n",
		   SLICE_FMT(action), text.len);
	buf_add_slice(&request, buf_slice(&text));
	status = node_rig_http(buf_slice(&request), &text);
	MUST(status != 500);
	if (status == 200) {
		*result_r = json_loads(strstr(buf_cstr(&text), "\r\n\r\n"),
				       JSON_ALLOW_NUL, NULL);
		MUST(json_is_object(*result_r));
	}
	buf_fini(&request);
	buf_fini(&text);
	return status;
}

/* An earlier call may have changed the password. */
static void sign_in(void)
{
	json_t *old = login;

	node_rig_admin("user.passwd",
		       "\"name\":\"jane\",\"password\":\"secret\"");
	MUST(call(SLICE_LIT("sign-in"), SLICE_LIT("\"password\":\"secret\""),
		  &login) == 200);
	json_decref(old);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice lines = slice_of(data, size);

	if (node_rig_start("dav", "account.page = true;"))
		sign_in();
	for (unsigned i = 0; lines.len > 0 && i < CALLS_MAX; i++) {
		struct slice members = slice_cut(&lines, '\n');
		struct slice action = slice_cut(&members, ' ');
		json_t *result = NULL;
		const char *user;

		if (call(action, members, &result) == 401)
			sign_in();
		user = json_string_value(json_object_get(result, "user"));
		MUST(!user || strcmp(user, "jane") == 0);
		json_decref(result);
	}
	return 0;
}
