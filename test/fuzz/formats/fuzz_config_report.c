/*
 * Any bytes as either part of another node's report of its settings. Rules of
 * expiry that are accepted can be reported again.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/panic.h"
#include "server/core/settings/config_report.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice part = slice_of(data, size);
	struct settings settings = { 0 };
	struct arena arena = { 0 };
	struct buf again = { 0 };
	uint8_t listeners;
	uint64_t number;
	bool has;

	if (config_report_listeners(part, &listeners))
		MUST(size >= 2);
	for (size_t i = 0; i < config_schema_count; i++)
		if (config_report_digest(part, &config_schema[i], &number) ||
		    config_report_number(part, &config_schema[i], &number))
			MUST(size > sizeof(uint32_t));
	if (config_report_has_text(part, config_row_find("special_use.trash"),
				   SLICE_LIT("Bin"), &has))
		MUST(size > sizeof(uint32_t));
	if (config_report_expiry(part, &arena, &settings) &&
	    config_report_values(&settings, &again))
		MUST(config_report_expiry(buf_slice(&again), &arena,
					  &settings));
	(void)config_file_digest(CONFIG_PASSWD_FILE, part);
	buf_fini(&again);
	arena_fini(&arena);
	return 0;
}
