/*
 * A line of the history as it is stored and sent, and the keys by which it is
 * found. Pure.
 *
 *   var length, var time, var span, u8 flags, var subject id,
 *   bytes (a var id for each account field), bytes (u32 keys), the text
 *
 * A length of 0 stands for a line that was erased, so that the others keep
 * their positions.
 */
#ifndef SERVER_LOGBOOK_RECORD_H
#define SERVER_LOGBOOK_RECORD_H

#include "base/pack.h"
#include "server/logbook/line.h"

#define LOGBOOK_RECORD_MAX 8192 /* bytes */
#define LOGBOOK_QUERY_KEYS_MAX 128

enum logbook_flag {
	RECORD_IS_GAP = 1 << 0, /* lines are missing; it matches every query */
	/* As of the time of the line. */
	RECORD_SUBJECT_IS_PRIVILEGED = 1 << 1,
	RECORD_ACTOR_IS_PRIVILEGED = 1 << 2,
	/* It also stands for its repeats until the full hour (repeats.h). */
	RECORD_HAS_MORE = 1 << 3,
};

/* The numbers are part of the stored hashes. */
enum logbook_key_kind {
	KEY_OF_EVENT = 1,
	KEY_OF_NAME = 2, /* or of an address */
	KEY_OF_ID = 3,
	KEY_OF_MESSAGE_ID = 4,
	KEY_OF_FOLDER = 5,
	KEY_OF_DOMAIN = 6,
	KEY_OF_ANY = 7, /* value in a role; see logbook_record_varies */
};

struct logbook_record {
	uint64_t time_ms;
	uint64_t span_ms; /* a gap has begun so much earlier */
	uint8_t flags;
	uint64_t subject_id; /* 0: it has no account */
	struct slice ids;
	struct slice keys;
	struct slice text; /* empty: erased */
};

/*
 * A record matches if its time is in the range, and it has a key of each
 * condition. Different texts can have the same key.
 */
struct logbook_query {
	uint64_t since_ms;
	uint64_t until_ms;
	size_t count;
	struct {
		uint32_t key;
		uint8_t condition; /* one bit */
	} keys[LOGBOOK_QUERY_KEYS_MAX];
};

/* All spellings of a name or a domain have one key. For kinds with a text. */
uint32_t logbook_key(enum logbook_key_kind kind, struct slice text);
uint32_t logbook_key_of_id(uint64_t id);
uint32_t logbook_key_of_any(enum logbook_role role);

/* Appends the record, with the keys of `line`, which has read its text. */
void logbook_record_add(const struct logbook_record *record,
			const struct logbook_line *line, uint8_t separator,
			struct buf *out);

void logbook_record_add_gap(uint64_t since_ms, uint64_t until_ms,
			    const char *reason, struct buf *out);
void logbook_record_add_erased(struct buf *out);

/* Takes one off `records`, and borrows from it. False: the end, or damage. */
must_use bool logbook_record_next(struct slice *records,
				  struct logbook_record *record_r);

/* Sets `ids_r[i]` for each field of the line: 0 unless it has an account. */
void logbook_record_ids(const struct logbook_record *record,
			const struct logbook_line *line, uint64_t *ids_r);

/* May the repeats that it stands for have any value in field `i`? */
bool logbook_record_varies(const struct logbook_record *record,
			   const struct logbook_line *line, size_t i);

/* The time of the last line that it may stand for. */
uint64_t logbook_record_end_ms(const struct logbook_record *record);

/* The bits of its conditions. */
unsigned logbook_query_needs(const struct logbook_query *query);

bool logbook_query_matches(const struct logbook_query *query,
			   const struct logbook_record *record);

#endif
