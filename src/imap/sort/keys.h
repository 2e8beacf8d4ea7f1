/*
 * The sort keys of one mailbox's messages.
 *
 * A message never changes, so its keys stay valid and the table only grows: by
 * the messages and keys that commands ask for. Strings and message IDs are
 * stored once and known by number. One thread at a time may use a table.
 */
#ifndef IMAP_SORT_KEYS_H
#define IMAP_SORT_KEYS_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "imap/sort/numbering.h"
#include "imap/sort/order.h"

/* Bytes of a base subject, name or address that are compared. */
#define SORT_TEXT_MAX 1024

/* References of one message that are used: the first, and the last ones. */
#define SORT_REFERENCES_MAX 256

/* Bytes of one table: enough for a million messages. */
#define SORT_KEYS_BYTES_MAX (256ul * 1024 * 1024)

/* A set of fields has the bit 1 << key for each enum sort_key, and this. */
#define SORT_FIELD_REFERENCES (1u << SORT_KEYS)

/* Those that need no look into the message. */
#define SORT_ROW_FIELDS (1U << SORT_ARRIVAL | 1U << SORT_SIZE)

struct sort_entry {
	uint32_t uid;
	uint16_t fields; /* those that are final */
	bool is_reply;
	uint32_t texts[SORT_TEXT_KEYS]; /* by number; 0: the empty string */
	int64_t date_s;
	int64_t arrival_s;
	uint64_t size;
	uint32_t id;         /* its Message-ID; 0: none */
	uint32_t references; /* where they start in sort_keys.references */
	uint32_t reference_count;
};

/* The distinct strings of one key. */
struct sort_texts {
	struct numbering numbers;
	struct buf bytes;
	struct buf ends; /* uint32_t for each: its end in `bytes` */
	/* uint32_t for the first ones: its place in the collation, from 1 */
	struct buf ranks;
};

struct sort_keys {
	struct sort_secret secret;
	struct numbering uids;
	struct buf entries; /* struct sort_entry, by number - 1 */
	struct sort_texts texts[SORT_TEXT_KEYS];
	struct numbering ids;
	struct buf references; /* uint32_t: numbers of `ids` */
	size_t unsaved; /* entries that were filled since the owner reset it */
};

/* Raise it when the layout or the meaning of a table changes. */
#define SORT_KEYS_VERSION 2

/* The buffers of a table. */
#define SORT_KEYS_PARTS (6 + 5 * SORT_TEXT_KEYS)

/* Appends the first `len` bytes of a message. */
typedef enum err sort_read(void *arg, size_t len, struct buf *out);

/* What is stored about a message. */
struct sort_row {
	int64_t arrival_s;
	uint64_t size;
	struct slice structure; /* may be empty */
	/* Called for References, and if there is no structure. */
	sort_read *read;
	void *arg;
};

struct sort_keys *sort_keys_new(const struct sort_secret *secret);
void sort_keys_free(struct sort_keys **keysp);
size_t sort_keys_bytes(struct sort_keys *keys);

/*
 * A table is its secret and these buffers. After they were filled from a copy,
 * sort_keys_recount makes it usable.
 */
void sort_keys_parts(struct sort_keys *keys,
		     struct buf *parts[SORT_KEYS_PARTS]);
void sort_keys_recount(struct sort_keys *keys);

/* The number of the message's entry, which is made if it is missing. */
uint32_t sort_keys_find(struct sort_keys *keys, uint32_t uid);

/* Valid until the next sort_keys_find. */
static inline struct sort_entry *sort_keys_entry(const struct sort_keys *keys,
						 uint32_t number)
{
	return (struct sort_entry *)(void *)keys->entries.data + (number - 1);
}

/* Sets `fields`. False: their extract is malformed; the entry is unchanged. */
must_use bool sort_keys_fill(struct sort_keys *keys, struct sort_entry *entry,
			     unsigned fields, const struct sort_row *row,
			     struct slice extract);

/* The string of a number above 0, in a form that compares byte by byte. */
struct slice sort_texts_get(const struct sort_texts *texts, uint32_t number);

#endif
