/*
 * Mailboxes are cut out of the octets first, then read: by lines, or by the
 * braces of JSON, wherever its lines end.
 *
 * Failures: what one mailbox has wrong does not hide the others. Octets between
 * those of JSON do: nobody knows where the next one begins.
 */
#include "mupdate/dump.h"

#include "base/text/ascii.h"
#include "base/text/json.h"
#include "base/panic.h"
#include "mupdate/dump_json.h"

/* ---- text ---- */

/* Of a mailbox in text; other numbers than those that 3.6 has. */
enum type {
	TYPE_RESERVED = 1 << 1,
	TYPE_MOVING = 1 << 3,
	TYPE_DELETED = 1 << 4,
	TYPE_INTERMEDIATE = 1 << 8,
};

static enum mupdate_state state_of(uint64_t type)
{
	if (type & (TYPE_DELETED | TYPE_INTERMEDIATE))
		return MUPDATE_GONE;
	return type & (TYPE_RESERVED | TYPE_MOVING) ? MUPDATE_RESERVED
						    : MUPDATE_ACTIVE;
}

/* printf of Cyrus has met a NULL. */
static struct slice without_null(struct slice text)
{
	return slice_eq(text, SLICE_LIT("(null)")) ? SLICE_NONE : text;
}

/* Bytes before the first space or tab. */
static size_t word_len(struct slice text)
{
	return slice_find(slice_first(text, slice_find(text, '\t')), ' ');
}

static bool is_number(struct slice word)
{
	return word.len > 0 && ascii_all(word, ascii_is_digit);
}

/* Editors and the clipboard drop the tab at the end of a line. */
static struct slice with_last_tab(struct slice acl, struct arena *arena)
{
	if (acl.len == 0 || acl.data[acl.len - 1] == '\t' ||
	    slice_has(acl, '\0'))
		return acl;
	return slice_str(arena_printf(arena, "%.*s\t", SLICE_FMT(acl)));
}

static bool is_in_pairs(struct slice acl)
{
	return slice_count(acl, '\t') % 2 == 0;
}

/* NULL, or what is wrong. */
static const char *read_line(struct slice line, struct arena *arena,
			     struct mupdate_record *record)
{
	struct slice name = slice_first(line, slice_find(line, '\t'));
	struct slice rest = slice_from(line, name.len + 1);
	struct slice word = slice_first(rest, word_len(rest));
	uint64_t type = 0;

	if (name.len == 0 || name.len == line.len)
		return "no name before a tab";
	/* A space follows the type; a tab follows a partition called "1". */
	if (word.len < rest.len && rest.data[word.len] == ' ' &&
	    is_number(slice_first(word, word.len ? 1 : 0))) {
		if (!slice_to_u64(slice_cut(&rest, ' '), UINT32_MAX, &type))
			return "invalid mailbox type";
		word = slice_first(rest, word_len(rest));
	}
	record->name = name;
	record->state = state_of(type);
	record->location = without_null(word);
	if (word.len == rest.len)
		return record->state == MUPDATE_ACTIVE ? "no access list"
						       : NULL;
	record->acl = with_last_tab(
		without_null(slice_from(rest, word.len + 1)), arena);
	return is_in_pairs(record->acl)
		       ? NULL
		       : "an identifier without rights in the access list";
}

/* ---- cutting ---- */

static void clear(struct mupdate_dump *dump)
{
	buf_clear(&dump->text);
	arena_clear(&dump->arena);
	dump->record = (struct mupdate_record){ 0 };
	dump->error = NULL;
	dump->is_long = false;
}

static void keep(struct mupdate_dump *dump, struct slice piece)
{
	dump->is_long = dump->is_long ||
			dump->text.len + piece.len > MUPDATE_DUMP_ENTRY_MAX;
	if (!dump->is_long)
		buf_add_slice(&dump->text, piece);
}

/* A mailbox is whole. */
static enum mupdate_dump_read read_entry(struct mupdate_dump *dump)
{
	struct slice text = buf_slice(&dump->text);

	if (dump->is_long)
		dump->error = "too long";
	else if (dump->state == MUPDATE_DUMP_LINE)
		dump->error = read_line(text, &dump->arena, &dump->record);
	else
		dump->error = mupdate_dump_read_member(text, &dump->arena,
						       &dump->record);
	return dump->error ? MUPDATE_DUMP_BAD : MUPDATE_DUMP_ENTRY;
}

static enum mupdate_dump_read lose(struct mupdate_dump *dump, const char *error)
{
	dump->state = MUPDATE_DUMP_LOST;
	dump->error = error;
	dump->line = dump->lines + 1;
	return MUPDATE_DUMP_BAD;
}

static enum mupdate_dump_read take_line(struct mupdate_dump *dump,
					struct slice *in)
{
	size_t len = slice_find(*in, '\n');
	bool whole = len < in->len;

	dump->line = dump->lines + 1;
	keep(dump, slice_first(*in, len));
	*in = slice_from(*in, len + whole);
	if (!whole)
		return MUPDATE_DUMP_MORE;
	dump->lines++;
	if (dump->text.len && dump->text.data[dump->text.len - 1] == '\r')
		dump->text.len--;
	return dump->text.len || dump->is_long ? read_entry(dump)
					       : MUPDATE_DUMP_MORE;
}

/* Between mailboxes, and around the whole. */
static enum mupdate_dump_read take_between(struct mupdate_dump *dump,
					   struct slice *in)
{
	uint8_t octet = in->data[0];

	if (octet == '"' && dump->state == MUPDATE_DUMP_NAME) {
		dump->state = MUPDATE_DUMP_MEMBER;
		dump->line = dump->lines + 1;
		return MUPDATE_DUMP_MORE;
	}
	*in = slice_from(*in, 1);
	dump->lines += octet == '\n';
	if (octet == '}' && dump->state == MUPDATE_DUMP_NAME)
		dump->state = MUPDATE_DUMP_CLOSED;
	else if (octet != ' ' && octet != '\t' && octet != '\r' &&
		 octet != '\n' &&
		 (octet != ',' || dump->state == MUPDATE_DUMP_CLOSED))
		return lose(dump, "not in the format of a Cyrus dump");
	return MUPDATE_DUMP_MORE;
}

/* Does the octet end the mailbox? */
static bool ends_member(struct mupdate_dump *dump, uint8_t octet)
{
	bool escaped = dump->escaped;

	dump->escaped = dump->in_string && !escaped && octet == '\\';
	dump->lines += octet == '\n';
	if (octet == '"' && !escaped)
		dump->in_string = !dump->in_string;
	if (dump->in_string)
		return false;
	if (octet == '{' || octet == '[')
		dump->depth++;
	else if ((octet == '}' || octet == ']') && dump->depth > 0)
		return --dump->depth == 0;
	return false;
}

static enum mupdate_dump_read take_member(struct mupdate_dump *dump,
					  struct slice *in)
{
	size_t len = 0;
	bool whole = false;

	while (len < in->len && !whole)
		whole = ends_member(dump, in->data[len++]);
	keep(dump, slice_first(*in, len));
	*in = slice_from(*in, len);
	if (!whole)
		return MUPDATE_DUMP_MORE;
	dump->state = MUPDATE_DUMP_NAME;
	return read_entry(dump);
}

/* Skips a byte order mark and empty lines; the next byte shows the form. */
static void take_start(struct mupdate_dump *dump, struct slice *in)
{
	const struct slice mark = SLICE_LIT("\xef\xbb\xbf");
	uint8_t octet = in->data[0];

	if (octet == mark.data[dump->text.len]) {
		keep(dump, slice_first(*in, 1));
		if (dump->text.len == mark.len)
			buf_clear(&dump->text);
	} else if (dump->text.len == 0 && octet == '{') {
		dump->state = MUPDATE_DUMP_NAME;
	} else if (dump->text.len == 0 && (octet == '\r' || octet == '\n')) {
		dump->lines += octet == '\n';
	} else {
		dump->state = MUPDATE_DUMP_LINE;
		return;
	}
	*in = slice_from(*in, 1);
}

static enum mupdate_dump_read take(struct mupdate_dump *dump, struct slice *in)
{
	switch (dump->state) {
	case MUPDATE_DUMP_START:
		take_start(dump, in);
		return MUPDATE_DUMP_MORE;
	case MUPDATE_DUMP_LINE:
		return take_line(dump, in);
	case MUPDATE_DUMP_NAME:
	case MUPDATE_DUMP_CLOSED:
		return take_between(dump, in);
	case MUPDATE_DUMP_MEMBER:
		return take_member(dump, in);
	case MUPDATE_DUMP_LOST:
		*in = SLICE_NONE;
		return MUPDATE_DUMP_MORE;
	}
	PANIC("dump in state %d", (int)dump->state);
}

enum mupdate_dump_read mupdate_dump_feed(struct mupdate_dump *dump,
					 struct slice *in)
{
	enum mupdate_dump_read event = MUPDATE_DUMP_MORE;

	if (dump->record.name.len || dump->error)
		clear(dump);
	while (in->len && event == MUPDATE_DUMP_MORE)
		event = take(dump, in);
	return event;
}

enum mupdate_dump_read mupdate_dump_end(struct mupdate_dump *dump)
{
	struct slice end = SLICE_LIT("\n");

	if (dump->state == MUPDATE_DUMP_NAME ||
	    dump->state == MUPDATE_DUMP_MEMBER)
		return lose(dump, "the dump is truncated");
	return dump->state == MUPDATE_DUMP_LINE ? mupdate_dump_feed(dump, &end)
						: MUPDATE_DUMP_MORE;
}

void mupdate_dump_fini(struct mupdate_dump *dump)
{
	buf_fini(&dump->text);
	arena_fini(&dump->arena);
}

/* ---- writing ---- */

void mupdate_dump_write_begin(struct mupdate_dump_writer *writer,
			      enum mupdate_dump_form form, struct buf *out)
{
	*writer = (struct mupdate_dump_writer){ .form = form };
	if (form == MUPDATE_DUMP_JSON)
		buf_add_str(out, "{\n");
}

/* {"john": "lrs"} of `john<TAB>lrs<TAB>` */
static void write_acl(struct slice acl, struct buf *out)
{
	struct buf who = { 0 };

	json_object_begin(out, "acl");
	while (acl.len) {
		buf_set(&who, slice_cut(&acl, '\t'));
		json_text(out, buf_cstr(&who), slice_cut(&acl, '\t'));
	}
	json_object_end(out);
	buf_fini(&who);
}

/* Numbers are texts there, too. */
static void write_member(const struct mupdate_record *record, uint64_t id,
			 struct buf *out)
{
	struct slice partition = record->location;
	struct slice server = slice_cut(&partition, '!');
	struct buf text = { 0 };

	buf_add_slice(&text, record->name);
	json_object_begin(out, buf_cstr(&text));
	json_text(out, "uidvalidity", SLICE_LIT("0"));
	json_text(out, "createdmodseq", SLICE_LIT("0"));
	json_text(out, "foldermodseq", SLICE_LIT("0"));
	json_text(out, "mbtype",
		  record->state == MUPDATE_RESERVED ? SLICE_LIT("ez")
						    : SLICE_LIT("e"));
	json_text(out, "partition", partition);
	json_text(out, "server", server);
	write_acl(record->acl, out);
	buf_clear(&text);
	buf_add_u64(&text, id);
	json_text(out, "uniqueid", buf_slice(&text));
	json_text(out, "jmapId", buf_slice(&text));
	json_object_end(out);
	buf_fini(&text);
}

void mupdate_dump_write(struct mupdate_dump_writer *writer,
			const struct mupdate_record *record, uint64_t id,
			struct buf *out)
{
	struct buf member = { 0 };

	MUST(record->state != MUPDATE_GONE);
	if (writer->form == MUPDATE_DUMP_TEXT) {
		buf_printf(out, "%.*s\t%d %.*s %.*s\n", SLICE_FMT(record->name),
			   record->state == MUPDATE_RESERVED ? TYPE_RESERVED
							     : 0,
			   SLICE_FMT(record->location), SLICE_FMT(record->acl));
		return;
	}
	write_member(record, id, &member);
	if (writer->any)
		buf_add_str(out, ",\n");
	buf_add_slice(out, buf_slice(&member));
	buf_fini(&member);
	writer->any = true;
}

void mupdate_dump_write_end(struct mupdate_dump_writer *writer, struct buf *out)
{
	if (writer->form == MUPDATE_DUMP_JSON)
		buf_add_str(out, "\n}\n");
}
