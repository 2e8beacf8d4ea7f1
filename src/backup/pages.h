/*
 * The two documents that describe messages (docs/design/backup.md): a page has
 * what changes, and a list of rows what does not. Pure.
 */
#ifndef BACKUP_PAGES_H
#define BACKUP_PAGES_H

#include "server/admin/backup/fields.h"

struct page_set {
	json_t *name; /* a flag, or a reader's id */
	struct uidset uids;
};

/* Zeroed: an empty page. */
struct page {
	struct uidset uids;
	struct page_set *flags;
	size_t flag_count;
	struct page_set *readers;
	size_t reader_count;
};

/* Replaces the page. False: malformed; it is then empty. */
must_use bool page_decode(struct page *page, const json_t *document);
void page_fini(struct page *page);

/* The highest UID; 0 if it is empty. */
uint32_t page_last(const struct page *page);

/* A new array of the message's flags, with the \Seen of user `reader`. */
json_t *page_flags(const struct page *page, uint32_t uid, uint64_t reader);

struct row {
	uint32_t uid;
	int16_t zone_min;
	struct sha256 hash;
	uint64_t size;
	int64_t date_s;
	/* Of an event or a contact, in `struct rows`; empty for mail. */
	struct slice name;
	struct slice record;
};

/*
 * What makes two rows the same message: the hash of the body, but for a
 * resource that of its name, so that one that was edited stays so.
 */
struct sha256 row_identity(const struct row *row);

/* By rising UID. Zeroed: there is no row. */
struct rows {
	size_t count;
	struct row at[BACKUP_ROWS_MAX];
	struct arena arena; /* the names and records of resources */
};

/* False: malformed; there is no row then. */
must_use bool rows_decode(struct rows *rows, const json_t *document);
json_t *rows_encode(const struct rows *rows);
void rows_fini(struct rows *rows);

#endif
