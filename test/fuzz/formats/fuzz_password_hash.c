/*
 * Any text as a password hash: what is accepted fits into an account, and its
 * stored form is read as the same hash.
 */
#include "auth/hash.h"
#include "auth/password_doubt.h"
#include "base/panic.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct auth_hash hash = { 0 };
	struct auth_hash again = { 0 };

	if (!auth_hash_parse(slice_of(data, size), SLICE_NONE, &hash) &&
	    hash.kind != AUTH_HASH_PLAIN && hash.kind != AUTH_HASH_SCRAM) {
		struct slice stored = buf_slice(&hash.text);

		MUST(stored.len > 0 && stored.len <= AUTH_HASH_MAX);
		MUST(slice_find(stored, '\0') == stored.len);
		MUST(!auth_hash_parse(stored, SLICE_NONE, &again));
		MUST(again.kind == hash.kind);
		MUST(slice_eq(buf_slice(&again.text), stored));
		MUST(slice_eq(buf_slice(&again.bytes), buf_slice(&hash.bytes)));
	}
	(void)auth_password_doubt(
		slice_first(slice_of(data, size), AUTH_HASH_MAX));
	auth_hash_fini(&hash);
	auth_hash_fini(&again);
	return 0;
}
