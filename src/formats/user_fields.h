/*
 * What the fields of a list of users mean. For user_file.c, which splits the
 * text into them. Errors are sentences in the file's arena, or static.
 */
#ifndef FORMATS_USER_FIELDS_H
#define FORMATS_USER_FIELDS_H

#include "formats/user_file.h"

#define USER_COLUMN_ABSENT USER_FILE_COLUMNS_MAX

/* A row of CSV. */
struct user_record {
	struct slice fields[USER_FILE_COLUMNS_MAX + 1]; /* the last is empty */
	size_t count; /* without empty fields at the end */
	const char *error;
};

/* ---- user_fields.c ---- */

/* The position from 1 among `words`, which spaces separate; or 0. Any case. */
unsigned user_field_rank(struct slice text, const char *words);

/* Is it how SQL clients print a missing value? */
bool user_field_is_null(struct slice text);

/* Adds a title or a key to file->ignored, once. */
void user_field_ignore(struct user_file *file, struct slice name);

/* Returns a password or a hash, or nothing if it is a mark for having none. */
struct slice user_field_secret(struct slice text, struct user_line *line);

/* Reads a field that can only be a hash. A '!' before it stops logins. */
void user_field_hash(struct slice text, struct user_line *line);

/* Reads a quota rule of Dovecot: "*:storage=5G:messages=1000". */
void user_field_quota_rule(struct user_file *file, struct slice rule,
			   struct user_line *line);

/* Reads the extra fields of Dovecot's passwd-file: "key=value key". */
void user_field_extras(struct user_file *file, struct slice text,
		       struct user_line *line);

/* ---- user_columns.c ---- */

/* A header names the users' column, and another known one or no other. */
bool user_columns_is_header(const struct user_file *file,
			    const struct user_record *record);

/* Gives the columns their roles. Returns NULL, or why that is not possible. */
const char *user_columns_assign(struct user_file *file,
				const struct user_record *header);

/* Fills the line from a row. */
void user_columns_read(struct user_file *file, const struct user_record *record,
		       struct user_line *line);

/* For user_field_rank. */
#define USER_FIELD_YES "1 1.0 y yes t true on x"
#define USER_FIELD_NO "0 0.0 n no f false off"

#define USER_FIELD_BLANK                                             \
	"is empty, which may mean no; fill it in, or use --columns " \
	"TITLE=ignore"

/* Whether `text` contains one of `words`, which are separated by spaces. */
bool user_field_mentions(const char *text, const char *words);

/*
 * Why a cell of an unknown column may matter for the user `name`; or NULL.
 * `title` is in lower case, without spaces and punctuation.
 */
const char *user_cell_doubt(const char *title, struct slice text,
			    struct slice name);

#endif
