/*
 * Another node's notes on logins are not passed on, and their effect ends.
 */
#include "auth/throttle.h"
#include "base/panic.h"

#define LATER_MS (UINT64_C(11) * 60 * 1000)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct throttle_config config = { 1, 1 };
	const struct throttle_attempt attempt = { SLICE_LIT("a"),
						  SLICE_LIT("jane"), NULL };
	struct throttle *throttle = throttle_new(&config, SLICE_LIT("secret"));

	throttle_merge(throttle, 1, slice_of(data, size));
	MUST(!throttle_has_notes(throttle));
	MUST(throttle_wait_ms(throttle, LATER_MS, &attempt) == 0);
	throttle_free(&throttle);
	return 0;
}
