/*
 * Any bytes at listen.policy. The output must not depend on how they are split.
 */
#include <stdint.h>

#include "base/panic.h"
#include "mta/policy.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void ask(void *owner, void *arg)
{
	struct policy_request *request = arg;
	struct slice recipient = request->recipient;

	MUST(recipient.len > 0 || request->login.len > 0 ||
	     request->context.len > 0);
	MUST(recipient.len < POLICY_LINE_MAX);
	MUST(request->login.len < POLICY_LINE_MAX);
	MUST(slice_find(request->login, 0) == request->login.len);
	MUST(slice_find(recipient, '\r') == recipient.len);
	MUST(request->size <= INT64_MAX && !request->refusal);
	if ((recipient.len + request->size) % 2 == 0)
		request->refusal = "552 full";
	*(struct policy_request **)owner = request;
}

static void run(struct slice in, size_t step, struct buf *out)
{
	struct policy_request *request = NULL;
	struct mta_session *session = policy_session_new(1, ask, &request, 0);

	while (in.len > 0 && mta_session_wants_input(session)) {
		size_t taken =
			mta_session_feed(session, 0, slice_first(in, step));

		MUST(taken > 0);
		in = slice_from(in, taken);
		if (session->wait == MTA_WAIT_DRIVER)
			mta_session_answer(session, 0);
	}
	MUST(mta_session_tick(session, 1) == UINT64_MAX);
	MUST(mta_session_closing(session));
	buf_add_slice(out, buf_slice(&session->out));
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
