/*
 * Any bytes at listen.socketmap. The output must not depend on how they are
 * split, and must consist of netstrings.
 */
#include <stdint.h>

#include "base/panic.h"
#include "mta/socketmap.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void ask(void *owner, void *arg)
{
	struct socketmap_request *request = arg;
	static const enum err errs[] = { ERR_NONE, ERR_NONE, ERR_UNAVAILABLE };

	MUST(request->key.len > 0 && request->key.len < SOCKETMAP_REQUEST_MAX);
	MUST(slice_find(request->key, '\n') == request->key.len);
	request->err = errs[request->key.len % ARRAY_LEN(errs)];
	request->is_absent = request->key.len % ARRAY_LEN(errs) != 0;
	buf_add_slice(&request->value, request->key);
	*(struct socketmap_request **)owner = request;
}

static void run(struct slice in, size_t step, struct buf *out)
{
	struct socketmap_request *request = NULL;
	struct mta_session *session =
		socketmap_session_new(1, ask, &request, 0);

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

static void check_netstrings(struct slice text)
{
	uint64_t len;

	while (text.len > 0) {
		MUST(slice_to_u64(slice_cut(&text, ':'), SOCKETMAP_REPLY_MAX,
				  &len));
		MUST(text.len > len && text.data[len] == ',');
		text = slice_from(text, len + 1);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf whole = { 0 };
	struct buf split = { 0 };

	run(slice_of(data, size), SIZE_MAX, &whole);
	run(slice_of(data, size), 1 + size % 7, &split);
	MUST(slice_eq(buf_slice(&whole), buf_slice(&split)));
	check_netstrings(buf_slice(&whole));
	buf_fini(&whole);
	buf_fini(&split);
	return 0;
}
