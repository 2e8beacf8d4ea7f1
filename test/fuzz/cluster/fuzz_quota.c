/*
 * A limit that is parsed is a constant or within QUOTA_MAX, and reads back the
 * same from its decimal form.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/panic.h"
#include "cluster/directory/accounts/quota.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(enum err (*parse)(struct slice text, uint64_t *stored_r),
		  struct slice input)
{
	struct buf text = { 0 };
	uint64_t stored;
	uint64_t again;
	enum err err;

	if (parse(input, &stored) || stored == QUOTA_DEFAULT ||
	    stored == QUOTA_UNLIMITED)
		return;
	MUST(stored <= QUOTA_MAX);
	buf_add_u64(&text, stored);
	err = parse(buf_slice(&text), &again);
	MUST(!err && again == stored);
	buf_fini(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check(quota_parse_bytes, slice_of(data, size));
	check(quota_parse_messages, slice_of(data, size));
	return 0;
}
