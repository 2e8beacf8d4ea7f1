/*
 * Any bytes as a secret, a sealed message and each payload. No proof holds by
 * chance, and what is decoded encodes to the same bytes.
 */
#include "base/panic.h"
#include "cluster/plan/bootstrap/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_seal(struct slice bytes)
{
	struct bootstrap_channel channel = { 0 };
	struct buf out = { 0 };
	struct slice payload;

	(void)!bootstrap_secret_parse(bytes, &channel.secret);
	MUST(!bootstrap_unseal(&channel, BOOTSTRAP_TO_SERVER, bytes, &payload));
	bootstrap_seal(&channel, BOOTSTRAP_TO_SERVER, bytes, &out);
	MUST(bootstrap_unseal(&channel, BOOTSTRAP_TO_SERVER, buf_slice(&out),
			      &payload));
	MUST(slice_eq(payload, bytes));
	buf_fini(&out);
}

static void try_payloads(struct slice bytes)
{
	struct bootstrap_request request;
	struct bootstrap_state state;
	struct buf out = { 0 };

	if (!bootstrap_request_decode(bytes, &request)) {
		MUST(!bootstrap_request_encode(&request, &out));
		MUST(slice_eq(buf_slice(&out), bytes));
	}
	buf_clear(&out);
	if (!bootstrap_state_decode(bytes, &state)) {
		MUST(!bootstrap_state_encode(&state, &out));
		MUST(slice_eq(buf_slice(&out), bytes));
	}
	buf_fini(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	try_seal(slice_of(data, size));
	try_payloads(slice_of(data, size));
	return 0;
}
