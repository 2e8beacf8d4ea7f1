/*
 * Names and control files of a Maildir (maildir.h).
 */
#include "formats/maildir.h"

#include "formats/sniff.h"

/* Ten digits, or nine before 2001: a shorter number is a counter. */
#define TIME_MIN_S 100000000
#define TIME_MAX_S 9999999999

void maildir_keywords_parse(struct slice text,
			    struct maildir_keywords *keywords_r)
{
	*keywords_r = (struct maildir_keywords){ 0 };
	text = sniff_skip_bom(text);
	while (text.len > 0) {
		struct slice line = slice_trim(slice_cut(&text, '\n'));
		struct slice number = slice_cut(&line, ' ');
		uint64_t at;

		if (slice_to_u64(number, MAILDIR_KEYWORDS - 1, &at) &&
		    keywords_r->names[at].len == 0)
			keywords_r->names[at] = slice_trim(line);
	}
}

/* Where the last ":2," begins; name.len if there is none. */
static size_t find_info(struct slice name)
{
	for (size_t end = name.len; end >= 3; end--) {
		const uint8_t *at = name.data + end - 3;

		if ((at[0] == ':' || at[0] == ';' || at[0] == '!') &&
		    at[1] == '2' && at[2] == ',')
			return end - 3;
	}
	return name.len;
}

static unsigned system_flag(uint8_t letter)
{
	switch (letter) {
	case 'D':
		return FORMAT_DRAFT;
	case 'F':
		return FORMAT_FLAGGED;
	case 'R':
		return FORMAT_ANSWERED;
	case 'S':
		return FORMAT_SEEN;
	case 'T':
		return FORMAT_DELETED;
	default:
		return 0;
	}
}

void maildir_name_flags(struct slice name,
			const struct maildir_keywords *keywords,
			struct format_flags *flags)
{
	/* Further fields may follow a comma, and a suffix such as ".gz". */
	for (size_t i = find_info(name) + 3;
	     i < name.len && name.data[i] != ',' && name.data[i] != '.'; i++) {
		uint8_t letter = name.data[i];

		flags->system |= system_flag(letter);
		if (letter == 'P')
			format_flags_add_keyword(flags,
						 SLICE_LIT("$Forwarded"));
		if (letter >= 'a' && letter <= 'z')
			format_flags_add_keyword(flags,
						 keywords->names[letter - 'a']);
	}
}

struct slice maildir_name_base(struct slice name)
{
	return slice_first(name, find_info(name));
}

int64_t maildir_name_time(struct slice name)
{
	size_t len = 0;
	uint64_t seconds;

	while (len < name.len && name.data[len] >= '0' && name.data[len] <= '9')
		len++;
	if (!slice_to_u64(slice_first(name, len), TIME_MAX_S, &seconds) ||
	    seconds < TIME_MIN_S)
		return 0;
	return (int64_t)seconds;
}

bool maildir_name_is_typical(struct slice name)
{
	return find_info(name) < name.len || maildir_name_time(name) != 0;
}

/*
 * "7 W120 :name" in version 3 of Dovecot, "7 name" in older ones and Courier.
 * The first line gives an entry too, under a name that no file has.
 */
bool maildir_uidlist_next(struct slice *rest, uint32_t *uid_r,
			  struct slice *base_r)
{
	while (rest->len > 0) {
		struct slice line = slice_trim(slice_cut(rest, '\n'));
		struct slice fields;
		uint64_t uid;

		if (!slice_to_u64(slice_cut(&line, ' '), UINT32_MAX, &uid))
			continue;
		for (fields = line; fields.len > 0; slice_cut(&fields, ' '))
			if (fields.data[0] == ':') {
				line = slice_from(fields, 1);
				break;
			}
		*uid_r = (uint32_t)uid;
		*base_r = maildir_name_base(line);
		return true;
	}
	return false;
}
