/*
 * What a Cyrus spool records outside its messages: cyrus.header has the name of
 * a mailbox and its keywords, cyrus.index the flags and dates.
 */
#ifndef FORMATS_CYRUS_H
#define FORMATS_CYRUS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/err.h"
#include "formats/flags.h"

#define CYRUS_KEYWORDS 128

/* ---- names ---- */

/* An internal name, "example.org!user.first^last.Lists.Debian", in pieces. */
struct cyrus_name {
	struct slice domain; /* may be empty */
	struct slice top;    /* "first^last", or the shared folder at the top */
	struct slice folder; /* "Lists.Debian"; empty for the top */
	bool personal;
	bool deleted; /* waits to be purged */
};

/* The pieces borrow from `name`. */
void cyrus_name_split(struct slice name, struct cyrus_name *name_r);

/* The UID of a message file, "17."; 0: the name is none. */
uint32_t cyrus_file_uid(struct slice name);

/* ---- cyrus.header ---- */

struct cyrus_header {
	struct slice name; /* internal; empty before Cyrus 3.6 */
	struct slice id;   /* empty before Cyrus 3.6 */
	bool is_mail; /* not a calendar, an address book or Sieve scripts */
	struct slice keywords[CYRUS_KEYWORDS]; /* empty: not in use */
};

/* Texts are copied to `arena`. ERR_CORRUPT: *header_r is that of plain mail. */
must_use enum err cyrus_header_parse(struct slice text, struct arena *arena,
				     struct cyrus_header *header_r);

/* ---- cyrus.index ---- */

#define CYRUS_INDEX_VERSION_MAX 20

struct cyrus_index {
	struct slice records; /* borrowed: the complete ones still to be read */
	size_t record_size;
	uint32_t version;
	uint32_t
		uidvalidity; /* 0: the header is damaged, or before Cyrus 2.3 */
	uint32_t last_uid;
	bool has_seen;  /* from Cyrus 2.4 on: the owner's \Seen is here */
	bool truncated; /* it has fewer records than it says */
};

struct cyrus_record {
	bool damaged; /* its checksum is wrong: nothing else is set */
	bool expunged;
	uint32_t uid;
	int64_t date_s;
	unsigned system; /* enum format_flag */
	uint32_t keywords[CYRUS_KEYWORDS / 32];
};

/* ERR_CORRUPT; ERR_VERSION: above CYRUS_INDEX_VERSION_MAX. */
must_use enum err cyrus_index_open(struct slice bytes,
				   struct cyrus_index *index_r);

/* Records come in the order of their UIDs; false at the end. */
bool cyrus_index_next(struct cyrus_index *index, struct cyrus_record *record_r);

/* Adds the flags and keywords of a record. */
void cyrus_record_flags(const struct cyrus_record *record,
			const struct cyrus_header *header,
			struct format_flags *flags);

#endif
