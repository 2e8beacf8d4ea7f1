/*
 * Reads a list of users and their homes (home_list.h).
 */
#include "formats/home_list.h"

#define BLOCK_START SLICE_LIT("userdb: ")

static void read_block(struct slice *text, struct home_entry *entry)
{
	while (slice_has_prefix(*text, SLICE_LIT(" "))) {
		struct slice value = slice_cut_line(text);
		struct slice key = slice_trim(slice_cut(&value, ':'));

		if (slice_eq(key, SLICE_LIT("home")))
			entry->home = slice_trim(value);
		else if (slice_eq(key, SLICE_LIT("uid")))
			entry->uid = slice_trim(value);
		else if (slice_eq(key, SLICE_LIT("gid")))
			entry->gid = slice_trim(value);
	}
}

static void read_columns(struct slice line, struct home_entry *entry)
{
	bool has_tabs = slice_has(line, '\t');

	entry->user = slice_cut(&line, has_tabs ? '\t' : ' ');
	entry->home = slice_trim(slice_cut(&line, '\t'));
	entry->uid = slice_trim(slice_cut(&line, '\t'));
	entry->gid = slice_trim(line);
}

static bool is_text(struct slice field)
{
	return field.len > 0 && !slice_has(field, '\0');
}

enum err home_list_next(struct slice *text, struct home_entry *entry_r)
{
	struct slice line = SLICE_NONE;

	*entry_r = (struct home_entry){ 0 };
	while (text->len > 0 && (line.len == 0 || line.data[0] == '#'))
		line = slice_trim(slice_cut_line(text));
	if (line.len == 0 || line.data[0] == '#')
		return ERR_END;
	if (slice_has_prefix(line, BLOCK_START)) {
		entry_r->user = slice_from(line, BLOCK_START.len);
		read_block(text, entry_r);
	} else {
		read_columns(line, entry_r);
	}
	return is_text(entry_r->user) && is_text(entry_r->home) ? ERR_NONE
								: ERR_SYNTAX;
}
