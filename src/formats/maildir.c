/*
 * Names and control files of a Maildir (maildir.h).
 */
#include "formats/maildir.h"

#include "base/text/ascii.h"
#include "base/text/unicode.h"
#include "formats/sniff.h"

/* Ten digits, or nine before 2001: a shorter number is a counter. */
#define TIME_MIN_S 100000000
#define TIME_MAX_S 9999999999

void maildir_keywords_parse(struct slice text,
			    struct maildir_keywords *keywords_r)
{
	*keywords_r = (struct maildir_keywords){ 0 };
	text = utf8_skip_bom(text);
	while (text.len > 0) {
		struct slice line = slice_trim(slice_cut(&text, '\n'));
		struct slice number = slice_cut(&line, ' ');
		uint64_t at;

		if (slice_to_u64(number, MAILDIR_KEYWORDS - 1, &at) &&
		    keywords_r->names[at].len == 0)
			keywords_r->names[at] = slice_trim(line);
	}
}

/* Cuts a name at its last ":2,". False: it has none, and is all base. */
static bool split_name(struct slice name, struct slice *base_r,
		       struct slice *info_r)
{
	static const char *const marks[] = {
		":2,",
		";2,",
		"!2,",
		"_2,",            /* unpacked on Windows */
		"\357\200\2422,", /* U+F022: SMB and macOS */
		"\357\200\2722,", /* U+F03A: Cygwin and WSL */
	};

	for (size_t end = name.len; end > 0; end--) {
		*info_r = slice_from(name, end);
		for (size_t i = 0;
		     name.data[end - 1] == ',' && i < ARRAY_LEN(marks); i++) {
			/* A host name may end in "_2", before ",S=size". */
			if (!slice_has_suffix(slice_first(name, end),
					      slice_str(marks[i])) ||
			    (marks[i][0] == '_' &&
			     !ascii_all(*info_r, ascii_is_letter)))
				continue;
			*base_r = slice_first(name, end - strlen(marks[i]));
			return true;
		}
	}
	*base_r = name;
	*info_r = SLICE_NONE;
	return false;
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
	struct slice base;
	struct slice info;

	split_name(name, &base, &info);
	/* Further fields may follow a comma, and a suffix such as ".gz". */
	for (size_t i = 0;
	     i < info.len && info.data[i] != ',' && info.data[i] != '.'; i++) {
		uint8_t letter = info.data[i];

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
	struct slice base;
	struct slice info;

	split_name(name, &base, &info);
	return base;
}

uint32_t maildir_name_uid(struct slice name)
{
	struct slice rest = maildir_name_base(name);
	uint64_t uid;

	for (slice_cut(&rest, ','); rest.len > 0;) {
		struct slice field = slice_cut(&rest, ',');

		if (slice_has_prefix(field, SLICE_LIT("U=")) &&
		    slice_to_u64(slice_from(field, 2), UINT32_MAX, &uid))
			return (uint32_t)uid;
	}
	return 0;
}

int64_t maildir_name_time(struct slice name)
{
	size_t len = ascii_span(name, ascii_is_digit);
	uint64_t seconds;

	if (!slice_to_u64(slice_first(name, len), TIME_MAX_S, &seconds) ||
	    seconds < TIME_MIN_S)
		return 0;
	return (int64_t)seconds;
}

bool maildir_name_is_typical(struct slice name)
{
	return maildir_name_base(name).len < name.len ||
	       maildir_name_time(name) != 0;
}

/*
 * "7 W120 :name" in version 3 of Dovecot, "7 name" in older ones and Courier.
 * The first line gives an entry too, under a name that no file has.
 */
/* 0 if it is none. */
static uint32_t number_of(struct slice text)
{
	uint64_t number;

	return slice_to_u64(text, UINT32_MAX, &number) ? (uint32_t)number : 0;
}

bool maildir_uidlist_head(struct slice *rest, uint32_t *uidvalidity_r,
			  uint32_t *uidnext_r)
{
	struct slice after = utf8_skip_bom(*rest);
	struct slice line = slice_trim(slice_cut(&after, '\n'));
	uint32_t version = number_of(slice_cut(&line, ' '));

	*uidvalidity_r = 0;
	*uidnext_r = 0;
	if (version == 1) {
		*uidvalidity_r = number_of(slice_cut(&line, ' '));
		*uidnext_r = number_of(slice_cut(&line, ' '));
	}
	while (version == 3 && line.len > 0) {
		struct slice field = slice_cut(&line, ' ');

		if (slice_has_prefix(field, SLICE_LIT("V")))
			*uidvalidity_r = number_of(slice_from(field, 1));
		else if (slice_has_prefix(field, SLICE_LIT("N")))
			*uidnext_r = number_of(slice_from(field, 1));
	}
	if (*uidvalidity_r == 0 || *uidnext_r == 0)
		return false;
	*rest = after;
	return true;
}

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

/* The keywords, one on a line; an empty line; then lines like "base:0 2". */
void maildir_courier_list(struct slice text, maildir_keywords_visit *visit,
			  void *arg)
{
	struct buf names = { 0 }; /* struct slice */
	struct buf lines = { 0 };
	struct slice name;

	while ((name = slice_trim(slice_cut(&text, '\n'))).len > 0)
		buf_add(&names, &name, sizeof(name));
	while (text.len > 0) {
		struct slice line = slice_trim(slice_cut(&text, '\n'));
		struct slice base = slice_cut(&line, ':');
		uint64_t at;

		buf_clear(&lines);
		while (line.len > 0) {
			if (!slice_to_u64(slice_cut(&line, ' '), UINT32_MAX,
					  &at) ||
			    at >= names.len / sizeof(name))
				continue;
			memcpy(&name, names.data + at * sizeof(name),
			       sizeof(name));
			/* One byte more, so that it still counts as too long.
			 */
			buf_add_slice(
				&lines,
				slice_first(name, FORMAT_KEYWORD_NAME_MAX + 1));
			buf_add_octet(&lines, '\n');
		}
		if (base.len > 0)
			visit(arg, base, buf_slice(&lines));
	}
	buf_fini(&names);
	buf_fini(&lines);
}
