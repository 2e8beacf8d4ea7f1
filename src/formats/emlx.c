/*
 * Apple Mail's message files (emlx.h).
 */
#include "formats/emlx.h"

#define DATE_MAX_S 9999999999

/* The text of the element after <key>name</key>; empty if there is none. */
static struct slice property(struct slice list, struct slice name)
{
	bool found = false;

	while (list.len > 0) {
		struct slice content = slice_cut(&list, '<');
		struct slice tag = slice_cut(&list, '>');

		if (!slice_has_prefix(tag, SLICE_LIT("/")))
			continue;
		if (found)
			return slice_trim(content);
		found = slice_eq(tag, SLICE_LIT("/key")) &&
			slice_eq(content, name);
	}
	return SLICE_NONE;
}

/* An <integer>, or the whole part of a <real>; 0 for anything else. */
static uint64_t number(struct slice text, uint64_t max)
{
	uint64_t value;

	return slice_to_u64(slice_cut(&text, '.'), max, &value) ? value : 0;
}

enum err emlx_parse(struct slice text, struct emlx *emlx_r)
{
	struct slice list;
	uint64_t size;

	if (!slice_to_u64(slice_trim(slice_cut(&text, '\n')), SIZE_MAX, &size))
		return ERR_SYNTAX;
	if (size > text.len)
		return ERR_END;
	list = slice_from(text, (size_t)size);
	*emlx_r = (struct emlx){
		.message = slice_first(text, (size_t)size),
		.bits = number(property(list, SLICE_LIT("flags")), UINT64_MAX),
		.date_s = (int64_t)number(
			property(list, SLICE_LIT("date-received")), DATE_MAX_S),
	};
	return ERR_NONE;
}

void emlx_flags(const struct emlx *emlx, struct format_flags *flags)
{
	static const struct {
		unsigned bit;
		unsigned system;
		const char *keyword;
	} known[] = {
		{ 0, FORMAT_SEEN, NULL },     { 1, FORMAT_DELETED, NULL },
		{ 2, FORMAT_ANSWERED, NULL }, { 4, FORMAT_FLAGGED, NULL },
		{ 6, FORMAT_DRAFT, NULL },    { 8, 0, "$Forwarded" },
		{ 24, 0, "$Junk" },           { 25, 0, "$NotJunk" },
	};

	for (size_t i = 0; i < ARRAY_LEN(known); i++) {
		if (!(emlx->bits >> known[i].bit & 1))
			continue;
		flags->system |= known[i].system;
		if (known[i].keyword)
			format_flags_add_keyword(flags,
						 slice_str(known[i].keyword));
	}
}
