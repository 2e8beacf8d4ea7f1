/*
 * Reading and checking the rules of expiry (expire_settings.h).
 */
#include "node/settings/expire_settings.h"

#include "base/text/printable.h"
#include "base/text/units.h"

#define DAY_MS (UINT64_C(24) * 3600 * 1000)

bool expire_is_on(const struct settings *settings)
{
	for (unsigned i = 0; i < SETTINGS_FOLDERS; i++)
		if (settings->expire.use_ms[i] != 0)
			return true;
	return settings->expire.folders.count > 0 ||
	       settings->expire.annotations;
}

bool expire_parse_rule(struct slice text, struct slice *pattern_r,
		       uint64_t *age_ms_r)
{
	size_t at = text.len;

	while (at > 0 && text.data[at - 1] != ' ')
		at--;
	*pattern_r = slice_trim(slice_first(text, at));
	return pattern_r->len > 0 && printable_span(text) == text.len &&
	       !units_duration(slice_from(text, at), age_ms_r);
}

bool expire_parse_entry(struct slice value, uint64_t *age_ms_r)
{
	uint64_t days;

	if (!slice_to_u64(value, UINT32_MAX, &days))
		return !units_duration(value, age_ms_r);
	*age_ms_r = days * DAY_MS;
	return true;
}

void expire_settings_check(const struct settings *settings,
			   settings_fault *fault, void *arg)
{
	const struct settings_texts *rules = &settings->expire.folders;
	struct buf text = { 0 };

	for (unsigned i = 0; i < rules->count; i++) {
		struct slice pattern;
		uint64_t age_ms;

		if (expire_parse_rule(slice_str(rules->at[i]), &pattern,
				      &age_ms))
			continue;
		buf_clear(&text);
		buf_printf(&text,
			   "item %u needs a folder and an age, like "
			   "\"Newsletters 90d\"",
			   i + 1);
		fault(arg, "expire.folders", buf_cstr(&text));
	}
	buf_fini(&text);
}
