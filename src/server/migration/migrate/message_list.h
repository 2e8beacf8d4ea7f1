/*
 * What a migration knows about the messages of one folder: the old server's
 * last list, and which of them are stored here. Pure.
 */
#ifndef SERVER_MIGRATE_MESSAGE_LIST_H
#define SERVER_MIGRATE_MESSAGE_LIST_H

#include "base/arena.h"
#include "base/uidset.h"
#include "cluster/mailgroup/mailgroup.h"
#include "imap/command.h"

#define MESSAGE_SIZE_UNKNOWN UINT32_MAX

enum message_state {
	MESSAGE_UNKNOWN, /* an earlier run may have stored it */
	MESSAGE_MISSING,
	MESSAGE_STORED,
	/* Given up: */
	MESSAGE_UNREADABLE,
	MESSAGE_TOO_LARGE,
	MESSAGE_EMPTY,
};

struct listed_message {
	uint32_t uid;
	uint32_t size;        /* RFC822.SIZE, which may be wrong */
	uint32_t stored_size; /* in a list of rows: the order of arrival */
	uint8_t flags;        /* enum mailgroup_flag */
	uint8_t state;        /* enum message_state */
	uint8_t failures;     /* fetches that did not bring it */
	/* Its flags, or an expunge just before it, are not stored yet. */
	bool dirty : 1;
	bool lacks_keywords : 1; /* it has some that cannot be stored */
	bool lacks_date : 1;
	bool sample : 1; /* it is stored, and is to be fetched once more */
	uint64_t modseq;
	struct listed_keywords { /* numbers of its keyword_table */
		uint64_t words[MAILGROUP_KEYWORDS_MAX / 64];
		struct slice more; /* uint16_t, in the table's arena */
	} keywords;
};

/* Zeroed: empty. Sorted by UID, except for rows that are being collected. */
struct message_list {
	struct listed_message *items;
	size_t count;
	size_t cap;
	bool tail_dirty; /* UIDs after the last one may need expunging */
};

/* Frees its memory and leaves it empty. */
void message_list_fini(struct message_list *list);

/* Appends a copy. */
void message_list_add(struct message_list *list,
		      const struct listed_message *message);

/* NULL: it has no such UID. */
struct listed_message *message_list_find(const struct message_list *list,
					 uint32_t uid);

/* How many messages have a UID below `uid`. */
size_t message_list_rank(const struct message_list *list, uint32_t uid);

/*
 * Applies `rows` from the old server, in any order, and frees them. With
 * `vanished` they are the changes; with NULL they are all messages. Returns the
 * number of messages that are new, changed or gone.
 */
size_t message_list_merge(struct message_list *list, struct message_list *rows,
			  const struct uidset *vanished);

/* The keywords of one folder. Zeroed: empty. */
struct keyword_table {
	struct slice *names;
	unsigned count;
	struct slice refused; /* the first one that could not be stored */
	struct arena arena;
};

/* Frees its memory and leaves it empty. */
void keyword_table_fini(struct keyword_table *table);

/* Sets the flags and keywords of `message`. */
void keyword_table_apply(struct keyword_table *table,
			 const struct imap_flag_list *flags,
			 struct listed_message *message);

/* The names of a message's keywords. Returns their number. */
size_t keyword_table_names(const struct keyword_table *table,
			   const struct listed_message *message,
			   struct slice names_r[MAILGROUP_KEYWORDS_MAX]);

#endif
