/*
 * Flags and keywords from files (flags.h).
 */
#include "formats/flags.h"

#include "imap/scan.h"
#include "imap/utf7.h"

void format_flags_clear(struct format_flags *flags)
{
	buf_clear(&flags->keywords);
	*flags = (struct format_flags){ .keywords = flags->keywords };
}

void format_flags_fini(struct format_flags *flags)
{
	buf_fini(&flags->keywords);
	format_flags_clear(flags);
}

static bool is_keyword(struct slice name)
{
	for (size_t i = 0; i < name.len; i++)
		if (!imap_octet_is(name.data[i], IMAP_OCTET_ATOM))
			return false;
	return name.len > 0 && name.len <= FORMAT_KEYWORD_NAME_MAX;
}

void format_flags_add_keyword(struct format_flags *flags, struct slice name)
{
	struct slice known = buf_slice(&flags->keywords);

	while (known.len > 0)
		if (slice_eq_nocase(slice_cut(&known, ' '), name))
			return;
	if (!is_keyword(name) || flags->count == FORMAT_KEYWORDS_MAX) {
		flags->lost++;
		return;
	}
	buf_add_slice(&flags->keywords, name);
	buf_add_octet(&flags->keywords, ' ');
	flags->count++;
}

void format_flags_add_label(struct format_flags *flags, struct slice label)
{
	struct buf name = { 0 };

	if (is_keyword(label)) {
		format_flags_add_keyword(flags, label);
		return;
	}
	if (imap_utf7_encode(label, &name))
		buf_clear(&name);
	for (size_t i = 0; i < name.len; i++)
		if (!imap_octet_is(name.data[i], IMAP_OCTET_ATOM))
			name.data[i] = '_';
	format_flags_add_keyword(flags, buf_slice(&name));
	buf_fini(&name);
}
