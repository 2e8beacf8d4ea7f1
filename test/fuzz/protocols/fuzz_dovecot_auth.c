/*
 * Any bytes at listen.auth. The output must not depend on how they are split,
 * and says OK only when the driver has accepted a login.
 */
#include <stdint.h>

#include "base/panic.h"
#include "mta/dovecot_auth.h"

#define DELAY_MS 10
#define IDLE_MS UINT32_MAX

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void ask(void *owner, void *arg)
{
	*(struct dovecot_auth_request **)owner = arg;
}

/* The length of the name decides. Returns whether an OK is due. */
static bool judge(struct dovecot_auth_request *request)
{
	static const enum err errs[] = { ERR_AUTH,   ERR_UNAVAILABLE,
					 ERR_DENIED, ERR_DISABLED,
					 ERR_NONE,   ERR_NONE };
	static struct auth_keys keys;

	if (!request->login) {
		auth_keys_fake(&keys, SLICE_LIT("secret"), SLICE_LIT("user"));
		request->keys = &keys;
		return false;
	}
	request->err = errs[request->name.len % ARRAY_LEN(errs)];
	request->user = request->name.len ? request->name : SLICE_LIT("token");
	return !request->err && !request->login->wrong &&
	       !request->login->early;
}

/* SCRAM's challenges are random, so those lines are left out. */
static unsigned add_lines(struct slice text, struct buf *out)
{
	unsigned oks = 0;

	while (text.len > 0) {
		struct slice line = slice_cut(&text, '\n');

		MUST(slice_find(line, '\r') == line.len);
		MUST(slice_find(line, '\0') == line.len);
		oks += slice_has_prefix(line, SLICE_LIT("OK"));
		if (!slice_has_prefix(line, SLICE_LIT("CONT\t")))
			buf_add_slice(out, line);
	}
	return oks;
}

static void run(struct slice in, size_t step, struct buf *out)
{
	const struct dovecot_auth_config config = {
		.mechanisms = AUTH_PLAIN | AUTH_LOGIN | AUTH_SCRAM_SHA_256 |
			      AUTH_OAUTHBEARER | AUTH_XOAUTH2,
		.delay_ms = DELAY_MS,
		.idle_timeout_ms = IDLE_MS,
	};
	struct dovecot_auth_request *request = NULL;
	struct mta_session *session =
		dovecot_auth_session_new(&config, ask, &request, 0);
	unsigned accepted = 0;
	uint64_t now_ms = 0;

	while (!mta_session_closing(session)) {
		struct dovecot_auth_request *asked = request;

		request = NULL;
		if (asked) {
			accepted += judge(asked);
			mta_session_answer(session, now_ms);
		} else if (in.len > 0 && mta_session_wants_input(session)) {
			size_t taken = mta_session_feed(session, now_ms,
							slice_first(in, step));

			MUST(taken > 0);
			in = slice_from(in, taken);
		} else {
			now_ms = mta_session_tick(session, now_ms);
		}
	}
	MUST(add_lines(buf_slice(&session->out), out) == accepted);
	mta_session_free(&session);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf whole = { 0 };
	struct buf split = { 0 };

	run(slice_of(data, size), SIZE_MAX, &whole);
	run(slice_of(data, size), 1 + size % 7, &split);
	MUST(slice_eq(buf_slice(&whole), buf_slice(&split)));
	buf_fini(&whole);
	buf_fini(&split);
	return 0;
}
