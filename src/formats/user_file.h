/*
 * Lists of users: Dovecot's passwd-file, shadow(5), lines of NAME|HASH, and CSV
 * (RFC 4180) as spreadsheets and SQL clients save it. What has more than one
 * meaning is refused. The syntax of names, hashes and sizes is not judged.
 */
#ifndef FORMATS_USER_FILE_H
#define FORMATS_USER_FILE_H

#include "base/arena.h"
#include "base/buf.h"

#define USER_FILE_MAX (256u << 20) /* bytes */
#define USER_FILE_FIELD_MAX 1024   /* bytes of a name, a password or a quota */
#define USER_FILE_COLUMNS_MAX 256
#define USER_FILE_IGNORED_MAX 4096 /* bytes of `ignored` */

enum user_file_format {
	USER_FILE_AUTO,
	USER_FILE_PASSWD,
	USER_FILE_SHADOW,
	USER_FILE_PIPE,
	USER_FILE_CSV,
};

/* What the administrator says about the file. The slices are borrowed. */
struct user_file_options {
	enum user_file_format format;
	struct slice columns;    /* "TITLE=ROLE,..." */
	struct slice quota_unit; /* "B", "K", "M" or "G" */
};

/* The slices are UTF-8, and borrowed until the next call. */
struct user_line {
	unsigned number;     /* of the line on which it starts */
	const char *error;   /* a sentence; only `name` may be set then */
	const char *skipped; /* why it is no user of mail; likewise */
	struct slice name;
	struct slice hash;
	struct slice password; /* from CSV; it may be a hash all the same */
	struct slice quota;
	/* A sentence if `quota` has no unit and is tiny in bytes; or NULL. */
	const char *quota_doubt;
	struct slice quota_messages;
	/* A sentence if an unused cell looks like a domain or a lock; or NULL.
	 */
	const char *doubt;
	bool disabled;
	bool no_login;    /* the user still gets mail */
	bool no_password; /* the line has a mark such as NULL instead */
};

enum user_column {
	USER_COLUMN_NAME,
	USER_COLUMN_PASSWORD,
	USER_COLUMN_HASH,
	USER_COLUMN_QUOTA,
	USER_COLUMN_ENABLED,
	USER_COLUMN_DISABLED,
	USER_COLUMN_DOMAIN,
	USER_COLUMN_MESSAGES,
	USER_COLUMN_CAN_LOGIN,
	USER_COLUMN_NO_LOGIN,
	USER_COLUMNS,
};

/* Why an unused column may matter all the same. */
enum user_doubt {
	USER_DOUBT_NONE,
	USER_DOUBT_NAME,
	USER_DOUBT_FULL_NAME, /* unless it has an address */
	USER_DOUBT_DOMAIN,
	USER_DOUBT_STATUS,
	USER_DOUBT_SCHEME,
	USER_DOUBT_RESTRICTION,
	USER_DOUBT_BY_VALUE, /* the title alone says nothing */
};

struct user_file {
	enum user_file_format format; /* never AUTO */
	struct buf text;              /* in UTF-8, with LF */
	struct slice rest;
	struct buf
		ignored; /* the unused columns or fields so far, with commas */

	unsigned dropped;      /* lines with text above the header */
	unsigned small_quotas; /* so far: read as bytes, but may have another
				  unit */

	/* private */
	unsigned number;
	uint8_t delimiter;
	size_t width;                 /* of the header; 0: there is none */
	size_t columns[USER_COLUMNS]; /* USER_FILE_COLUMNS_MAX: absent */
	struct slice titles[USER_FILE_COLUMNS_MAX + 1];
	enum user_doubt doubts[USER_FILE_COLUMNS_MAX];
	struct user_file_options options;
	struct arena header_arena;
	struct arena arena; /* of one line */
};

/*
 * `bytes` is the whole file: lines that are not UTF-8 are read as
 * Windows-1252. Returns NULL, or a sentence on why no line of it can be read.
 * Call user_file_close in either case.
 */
const char *user_file_open(struct user_file *file, struct slice bytes,
			   const struct user_file_options *options);

/*
 * False: the file has ended. Empty lines and comments are passed over. `today`
 * counts days since 1970, for the expiry of accounts in a shadow file.
 */
bool user_file_next(struct user_file *file, uint64_t today,
		    struct user_line *line_r);

void user_file_close(struct user_file *file);

#endif
