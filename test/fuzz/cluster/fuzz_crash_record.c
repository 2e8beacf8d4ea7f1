/*
 * Any bytes as the file of crashes. A record that is appended to them is found.
 */
#include <stdint.h>

#include "base/buf.h"
#include "base/crash/blame.h"
#include "base/crash/record.h"
#include "base/panic.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice text = slice_of(data, size);
	struct crash_record first;
	struct crash_record last = { 0 };
	char head[CRASH_HEAD_MAX];
	struct buf file = { 0 };

	blame_init(1, text);
	(void)blame_was_bystander(blame_thread());
	if (!crash_record_next(&text, &first))
		return 0;
	first.time_s++;
	buf_add(&file, data, size);
	buf_add(&file, head, crash_record_write_head(&first, head));
	text = buf_slice(&file);
	for (struct crash_record next; crash_record_next(&text, &next);)
		last = next;
	MUST(last.time_s == first.time_s && !last.is_logged);
	MUST(memcmp(&last.subject, &first.subject, sizeof(last.subject)) == 0);
	buf_fini(&file);
	return 0;
}
