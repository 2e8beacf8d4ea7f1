/*
 * Where the files of a backup are: a directory or an S3 bucket. Names are
 * relative, such as "snapshots/NAME.json".
 *
 * A bucket that does not answer, or refuses, says nothing about its files. That
 * is printed once and sets `failed`, after which every call fails at once.
 * Unless the caller `handles_failure`, it ends the program, so that no command
 * can take it for damage. Every command is safe to interrupt.
 */
#ifndef BACKUP_STORAGE_STORAGE_H
#define BACKUP_STORAGE_STORAGE_H

#include <jansson.h>

#include "base/buf.h"
#include "base/err.h"

#define STORAGE_PARALLEL 32           /* requests to a bucket at once */
#define STORAGE_FILE_MAX (256u << 20) /* bytes of a file that is read whole */

/* Every backup has this file. */
#define STORAGE_FORMAT "format"

struct storage {
	const struct storage_ops *ops;
	const char *address;
	bool is_bucket;
	bool handles_failure;
	bool lacks_format; /* the backup is known without that file */
	bool failed;
	bool denied; /* the failure was a refusal of the credentials */
};

struct storage_read {
	const char *name;
	uint64_t offset;
	uint64_t length;  /* 0: the whole file */
	struct buf bytes; /* empty at first; the caller frees it */
	/*
	 * ERR_NOTFOUND: there is no such file. ERR_CORRUPT: it is too short,
	 * too long, archived or unreadable. ERR_IO: see `failed`.
	 */
	enum err err;
};

struct storage_query {
	const char *folder; /* "" or "packs/" */
	const char *prefix; /* of the names in it; these three may be NULL */
	const char *suffix;
	const char *from; /* only names that sort after this text */
};

struct storage_ops {
	void (*read)(struct storage *storage, struct storage_read *reads,
		     size_t count);
	bool (*write)(struct storage *storage, const char *name,
		      struct slice bytes);
	bool (*remove)(struct storage *storage, const char *folder,
		       json_t *names);
	json_t *(*list)(struct storage *storage,
			const struct storage_query *query);
	bool (*is_empty)(struct storage *storage);
	void (*close)(struct storage *storage);
};

/* Both borrow their arguments. NULL: the mistake in them was printed. */
struct storage *storage_open_directory(const char *path);
struct storage *storage_open_bucket(const char *url,
				    const char *credentials_file,
				    const char *ca_file);

/* *storagep may be NULL, and becomes NULL. */
void storage_close(struct storage **storagep);

/* A bucket gets the requests in parallel. Only `failed` is printed. */
void storage_read(struct storage *storage, struct storage_read *reads,
		  size_t count);

/* Replaces `out` with the whole file. Errors as for storage_read. */
must_use enum err storage_load(struct storage *storage, const char *name,
			       struct buf *out);

/* Durably, and whole or not at all. From here on, failures are printed. */
must_use bool storage_write(struct storage *storage, const char *name,
			    struct slice bytes);

/* The files that are keys of `names`, in any order. They need not exist. */
must_use bool storage_remove(struct storage *storage, const char *folder,
			     json_t *names);
must_use bool storage_remove_one(struct storage *storage, const char *folder,
				 const char *name);

/* An object with the sorted names as keys; NULL after a failure. */
json_t *storage_list(struct storage *storage,
		     const struct storage_query *query);

/* Has it no file, apart from what an interrupted start leaves? */
bool storage_is_empty(struct storage *storage);

/* A value of that object. `stored_ms` is by the storage's clock. */
json_t *storage_entry(uint64_t size, uint64_t stored_ms, bool is_archived);
uint64_t storage_size(const json_t *entry);
uint64_t storage_stored_ms(const json_t *entry);
bool storage_is_archived(const json_t *entry);

bool storage_matches(const struct storage_query *query, const char *name);

/* Treats the reason like a bucket that does not answer. Returns false. */
bool storage_fail(struct storage *storage, const char *why);

#endif
