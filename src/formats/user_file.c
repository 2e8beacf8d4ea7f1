/*
 * Reads lists of users (user_file.h). The whole file becomes UTF-8 with LF
 * first; then each call takes one record off it.
 */
#include "formats/user_file.h"

#include "base/digest.h"
#include "base/text/unicode.h"
#include "formats/user_fields.h"
#include "mail/charset.h"

#define SHADOW_FIELDS 9
#define TITLE_ROWS_MAX 10 /* above the header of a CSV file */

static bool is(struct slice text, const char *word)
{
	return slice_eq_nocase(text, slice_str(word));
}

static bool is_blank(struct slice line)
{
	line = slice_trim(line);
	return line.len == 0 || line.data[0] == '#';
}

/* ---- the text ---- */

/* Line by line: files that have grown, or were joined, mix their habits. */
static void add_line(struct slice line, struct mail_charsets *charsets,
		     struct buf *text)
{
	line = utf8_skip_bom(line);
	if (utf8_valid(line))
		buf_add_slice(text, line);
	else
		(void)!mail_charset_decode(charsets, SLICE_LIT("windows-1252"),
					   line, text);
}

static void normalise(struct slice bytes, struct buf *text)
{
	struct mail_charsets charsets = { 0 };

	while (bytes.len > 0) {
		size_t len = 0;

		while (len < bytes.len && bytes.data[len] != '\r' &&
		       bytes.data[len] != '\n')
			len++;
		add_line(slice_first(bytes, len), &charsets, text);
		bytes = slice_from(bytes, len);
		if (bytes.len == 0)
			break;
		buf_add_octet(text, '\n');
		bytes = slice_from(
			bytes,
			slice_has_prefix(bytes, SLICE_LIT("\r\n")) ? 2 : 1);
	}
	mail_charsets_fini(&charsets);
}

/* ---- passwd-file and shadow ---- */

static bool is_number_or_empty(struct slice field)
{
	uint64_t number;

	return field.len == 0 || is(field, "-1") ||
	       slice_to_u64(field, UINT32_MAX, &number);
}

static bool looks_like_shadow(struct slice line)
{
	size_t colons = slice_count(line, ':');

	(void)slice_cut(&line, ':');
	(void)slice_cut(&line, ':');
	while (line.len > 0)
		if (!is_number_or_empty(slice_cut(&line, ':')))
			return false;
	return colons == SHADOW_FIELDS - 1;
}

/* The numbers after the hash (shadow(5)), all in days. */
enum shadow_number {
	SHADOW_CHANGED,
	SHADOW_MIN_AGE,
	SHADOW_MAX_AGE,
	SHADOW_WARNING,
	SHADOW_GRACE,
	SHADOW_EXPIRY,
	SHADOW_NUMBERS
};

static void read_ageing(struct slice text, uint64_t today,
			struct user_line *line)
{
	uint64_t days[SHADOW_NUMBERS];

	for (unsigned i = 0; i < SHADOW_NUMBERS || text.len > 0; i++) {
		struct slice field = slice_trim(slice_cut(&text, ':'));

		if (!is_number_or_empty(field))
			line->error = "a shadow file has only numbers after "
				      "the hash; import other lines "
				      "separately, with --format passwd-file";
		if (i < SHADOW_NUMBERS &&
		    !slice_to_u64(field, UINT32_MAX, &days[i]))
			days[i] = UINT32_MAX; /* never */
	}
	if (days[SHADOW_EXPIRY] > 0 && days[SHADOW_EXPIRY] <= today)
		line->disabled = true;
	if (days[SHADOW_CHANGED] > 0 &&
	    days[SHADOW_CHANGED] + days[SHADOW_MAX_AGE] + days[SHADOW_GRACE] <
		    today)
		line->no_login = true;
}

static void read_shadow(struct slice text, uint64_t today,
			struct user_line *line)
{
	user_field_hash(slice_cut(&text, ':'), line);
	read_ageing(text, today, line);
	if (is(line->name, "root"))
		line->skipped = "root is not imported";
	else if (line->hash.len == 0)
		line->skipped = "it has no password";
}

static bool begins_with_digit(struct slice text)
{
	return text.len > 0 && text.data[0] >= '0' && text.data[0] <= '9';
}

/* user:password:uid:gid:gecos:home:shell:extra fields */
static void read_passwd(struct user_file *file, struct slice text,
			struct user_line *line)
{
	user_field_hash(slice_cut(&text, ':'), line);
	for (unsigned i = 0; i < 4; i++)
		(void)slice_cut(&text, ':');
	if (begins_with_digit(slice_cut(&text, ':')) || begins_with_digit(text))
		line->error =
			"it seems to have the expiry of a shadow file; import "
			"such lines separately, with --format shadow";
	user_field_extras(file, text, line);
}

/* user|password|extra fields, as docker-mailserver has them */
static void read_pipe(struct user_file *file, struct slice text,
		      struct user_line *line)
{
	user_field_hash(slice_trim(slice_cut(&text, '|')), line);
	user_field_extras(file, text, line);
	/* It may be a table with other columns, such as a domain. */
	if (text.len > 0 && !slice_has(text, '=') && !line->no_login)
		line->error = "expected NAME|HASH; more columns need a header";
}

static bool next_plain_line(struct user_file *file, uint64_t today,
			    struct user_line *line)
{
	bool is_pipe = file->format == USER_FILE_PIPE;
	uint8_t delimiter = is_pipe ? '|' : ':';
	struct slice text = SLICE_NONE;

	while (is_blank(text) && file->rest.len > 0) {
		text = slice_trim(slice_cut(&file->rest, '\n'));
		line->number = ++file->number;
	}
	if (is_blank(text))
		return false;
	if (!slice_has(text, delimiter)) {
		line->error =
			is_pipe ? "expected NAME|HASH" : "expected NAME:HASH";
		return true;
	}
	line->name = slice_trim(slice_cut(&text, delimiter));
	if (file->format == USER_FILE_SHADOW)
		read_shadow(text, today, line);
	else if (is_pipe)
		read_pipe(file, text, line);
	else
		read_passwd(file, text, line);
	return true;
}

/* ---- CSV ---- */

/* `rest` is after the opening quote. Returns false if none closes it. */
static bool take_quoted(struct user_file *file, struct slice *field_r)
{
	struct slice rest = file->rest;
	struct buf field = { 0 };
	bool closed = false;

	while (!closed && slice_has(rest, '"')) {
		buf_add_slice(&field, slice_cut(&rest, '"'));
		closed = !slice_has_prefix(rest, SLICE_LIT("\""));
		if (!closed) {
			buf_add_octet(&field, '"');
			rest = slice_from(rest, 1);
		}
	}
	if (closed) {
		for (size_t i = 0; i < field.len; i++)
			file->number += field.data[i] == '\n';
		*field_r = arena_slice(&file->arena, buf_slice(&field));
		file->rest = rest;
	}
	secret_fini(&field);
	return closed;
}

/* Up to the delimiter or the end of the line, which stay. */
static struct slice take_bare(struct user_file *file)
{
	struct slice field = file->rest;

	for (field.len = 0; field.len < file->rest.len; field.len++)
		if (field.data[field.len] == file->delimiter ||
		    field.data[field.len] == '\n')
			break;
	file->rest = slice_from(file->rest, field.len);
	return field;
}

/* Spaces around a field are not part of it, unless it is in quotes. */
static struct slice take_field(struct user_file *file,
			       struct user_record *record)
{
	struct slice field = SLICE_NONE;

	while (slice_has_prefix(file->rest, SLICE_LIT(" ")))
		file->rest = slice_from(file->rest, 1);
	if (!slice_cut_prefix(&file->rest, SLICE_LIT("\"")))
		return slice_trim(take_bare(file));
	if (!take_quoted(file, &field))
		record->error = "a quote is not closed";
	if (slice_trim(take_bare(file)).len > 0 && !record->error)
		record->error = "text follows a closing quote";
	return field;
}

static void take_record(struct user_file *file, struct user_record *record)
{
	bool more = true;

	*record = (struct user_record){ .count = 0 };
	file->number++;
	if (slice_has_prefix(file->rest, SLICE_LIT("#"))) {
		(void)slice_cut(&file->rest, '\n');
		return;
	}
	for (size_t i = 0; more; i++) {
		struct slice field = take_field(file, record);

		if (i < USER_FILE_COLUMNS_MAX && field.len > 0) {
			record->fields[i] = field;
			record->count = i + 1;
		} else if (field.len > 0) {
			record->error = "there are more than 256 columns";
		}
		more = file->rest.len > 0 && file->rest.data[0] != '\n';
		file->rest = slice_from(file->rest, file->rest.len > 0);
	}
}

/* The first of `choices` outside quotes, in the first lines; 0: none. */
static uint8_t first_of(struct slice text, const char *choices)
{
	for (unsigned i = 0; i < TITLE_ROWS_MAX && text.len > 0;) {
		struct slice line = slice_cut(&text, '\n');
		bool quoted = false;

		if (is_blank(line))
			continue;
		for (size_t k = 0; k < line.len; k++) {
			quoted ^= line.data[k] == '"';
			if (!quoted && strchr(choices, line.data[k]))
				return line.data[k];
		}
		i++;
	}
	return 0;
}

/* Leaves the file after its header; false: it has none, and is unchanged. */
static bool find_header(struct user_file *file, struct user_record *header_r)
{
	const struct slice start = file->rest;

	for (const char *delimiter = ",;\t|"; *delimiter; delimiter++) {
		unsigned rows = 0;

		file->delimiter = (uint8_t)*delimiter;
		while (rows < TITLE_ROWS_MAX && file->rest.len > 0) {
			take_record(file, header_r);
			rows += header_r->count > 0;
			/* Lower down, a lone "admin" or "user" is a user. */
			if ((rows == 1 || header_r->count > 1) &&
			    user_columns_is_header(file, header_r)) {
				file->dropped = rows - 1;
				return true;
			}
		}
		file->rest = start;
		file->number = 0;
	}
	return false;
}

/* Without a header the columns are name, password and quota. */
static void assume_columns(struct user_file *file)
{
	uint8_t delimiter = first_of(file->rest, ",;\t");

	file->delimiter = delimiter ? delimiter : ',';
	for (unsigned i = 0; i < USER_COLUMNS; i++)
		file->columns[i] = USER_COLUMN_ABSENT;
	file->columns[USER_COLUMN_NAME] = 0;
	file->columns[USER_COLUMN_PASSWORD] = 1;
	file->columns[USER_COLUMN_QUOTA] = 2;
	file->titles[2] = SLICE_LIT("quota");
}

static bool next_csv_line(struct user_file *file, struct user_line *line)
{
	struct user_record record = { .count = 0 };

	while (record.count == 0 && !record.error && file->rest.len > 0) {
		line->number = file->number + 1;
		take_record(file, &record);
	}
	if (record.count == 0 && !record.error)
		return false;
	user_columns_read(file, &record, line);
	return true;
}

/* ---- files ---- */

static enum user_file_format guess_format(struct slice text)
{
	struct slice line = SLICE_NONE;
	uint8_t delimiter = first_of(text, ":,;\t|");

	if (delimiter == '|')
		return USER_FILE_PIPE;
	if (delimiter != ':')
		return USER_FILE_CSV;
	while (is_blank(line) && text.len > 0)
		line = slice_trim(slice_cut(&text, '\n'));
	return looks_like_shadow(line) ? USER_FILE_SHADOW : USER_FILE_PASSWD;
}

const char *user_file_open(struct user_file *file, struct slice bytes,
			   const struct user_file_options *options)
{
	enum user_file_format format = options->format;
	struct user_record header;

	*file = (struct user_file){ .format = format, .options = *options };
	if (options->quota_unit.len > 0 &&
	    !user_field_rank(options->quota_unit,
			     "B K M G KB MB GB KiB MiB GiB"))
		return "--quota-unit needs B, K, M or G";
	normalise(bytes, &file->text);
	if (slice_find(buf_slice(&file->text), '\0') < file->text.len)
		return "this is not a text file; save a spreadsheet as CSV";
	file->rest = buf_slice(&file->text);
	if (slice_trim(file->rest).len == 0)
		return "the file is empty";
	if ((format == USER_FILE_AUTO || format == USER_FILE_CSV) &&
	    find_header(file, &header)) {
		file->format = USER_FILE_CSV;
		return user_columns_assign(file, &header);
	}
	if (options->columns.len > 0)
		return "--columns needs a CSV header with a column for the "
		       "user";
	if (format == USER_FILE_CSV) {
		assume_columns(file);
	} else if (format == USER_FILE_AUTO) {
		file->format = guess_format(file->rest);
		if (file->format == USER_FILE_CSV)
			return "no header found: CSV needs one like "
			       "\"user,password\", or --format csv for the "
			       "columns name, password and quota";
	}
	return NULL;
}

bool user_file_next(struct user_file *file, uint64_t today,
		    struct user_line *line_r)
{
	*line_r = (struct user_line){ .number = 0 };
	arena_clear(&file->arena);
	if (file->format == USER_FILE_CSV
		    ? !next_csv_line(file, line_r)
		    : !next_plain_line(file, today, line_r))
		return false;
	if (line_r->name.len == 0 && !line_r->error)
		line_r->error = "the name is missing";
	if (line_r->name.len > USER_FILE_FIELD_MAX ||
	    line_r->hash.len > USER_FILE_FIELD_MAX ||
	    line_r->password.len > USER_FILE_FIELD_MAX ||
	    line_r->quota_messages.len > USER_FILE_FIELD_MAX ||
	    line_r->quota.len > USER_FILE_FIELD_MAX) {
		line_r->error = "a field is too long";
		line_r->name = SLICE_NONE;
	}
	return true;
}

void user_file_close(struct user_file *file)
{
	secret_fini(&file->text);
	buf_fini(&file->ignored);
	arena_fini(&file->header_arena);
	arena_fini(&file->arena);
}
