/*
 * A client of one S3 bucket (docs/design/buckets/s3.md).
 *
 * It has threads and connections of its own, so give each purpose a client. It
 * repeats a request after a temporary failure. Credentials come from the named
 * file, which is read for each request, or else from s3_variables.
 *
 * The simulator replaces s3.c, which has the first four functions below. The
 * others are built on them, or are pure.
 */
#ifndef IO_S3_H
#define IO_S3_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/task.h"

#define S3_KEY_MAX 1024            /* bytes, with the address's prefix */
#define S3_OBJECT_MAX (5ull << 30) /* bytes of a PUT */
#define S3_GET_MAX (256u << 20)    /* bytes of a GET; use ranges for more */
#define S3_PAGE_MAX 1000           /* entries of one LIST */
#define S3_TRIES 5                 /* the default of `tries` */
#define S3_STALL_MS 30000          /* the default of `stall_ms` */
#define S3_WHY_SIZE 512

struct s3;

/* Copied by s3_open. */
struct s3_config {
	const char *name; /* static; names the threads */
	const char *url;  /* https://host/bucket or https://bucket.host, and a
			     prefix */
	const char *credentials_file; /* NULL: s3_variables */
	const char *ca_file;          /* NULL: the system's CAs */
	unsigned parallel;            /* requests that run at once; above 0 */
	unsigned tries;               /* of a request; 0: S3_TRIES */
	/* A try fails if it moves almost nothing for so long. 0: S3_STALL_MS */
	uint32_t stall_ms;
	/* Counts the bytes of all transfers, until s3_close; or NULL. */
	_Atomic uint64_t *moved;
};

enum s3_method {
	S3_GET,
	S3_PUT,
	S3_LIST,
	S3_DELETE,
};

/* Strings are copied. `body` and `fd` are borrowed until the request ends. */
struct s3_request {
	enum s3_method method;
	/*
	 * Below the address's prefix. Letters, digits and "-._~/" are safe with
	 * every store. LIST: what the keys begin with; may be "".
	 */
	const char *key;

	/* GET: a range; with length 0, all. PUT: the range of `fd`. */
	uint64_t offset;
	uint64_t length;

	/* PUT: `body`, or with `from_file`, a range of `fd` (by pread). */
	struct slice body;
	bool from_file;
	int fd;
	/* PUT: do not overwrite. Some stores lack this: never rely on it. */
	bool if_absent;

	/* LIST: only keys after this one; or NULL. */
	const char *after;
	/* LIST: `next` of the page before; or NULL. */
	const char *page;
	unsigned count_max; /* LIST: 0 is S3_PAGE_MAX */
};

struct s3_entry {
	char *key; /* below the address's prefix */
	uint64_t size;
	int64_t modified_s; /* Unix time, by the store's clock */
	/*
	 * Its class cannot be read until the store restores the object. Of the
	 * archive tiers of INTELLIGENT_TIERING, only a GET tells.
	 */
	bool is_archived;
};

struct s3_result {
	/*
	 * ERR_NONE      done; a GET has exactly the bytes that it asked for. A
	 *               DELETE of an absent object succeeds.
	 * ERR_NOTFOUND  GET: the store says that the bucket exists, and the
	 *               object does not
	 * ERR_CORRUPT   GET: the object ends before the range does
	 * ERR_EXISTS    PUT with if_absent; perhaps by an earlier try of its
	 * own ERR_LIMIT     above S3_KEY_MAX, S3_OBJECT_MAX or S3_GET_MAX
	 * ERR_DENIED    the credentials are unreadable, wrong or may not do
	 * this ERR_INVALID   no such bucket, wrong region or clock, or another
	 * refusal ERR_IO        down, slow, throttled or garbled: try again
	 * later ERR_CLOSED    s3_stop
	 *
	 * After the last two, a PUT or DELETE may have happened, or may still
	 * happen. Only ERR_NOTFOUND and ERR_CORRUPT say that an object is lost.
	 */
	enum err err;
	/* One line with the method, the key and the reason. No secrets. */
	char why[S3_WHY_SIZE];
	/* With ERR_INVALID: the object exists, but in an archive class. */
	bool is_archived;
	/* This or an earlier reply had a version: DELETE only hides objects. */
	bool is_versioned;
	unsigned tries;
	int64_t now_s; /* the store's clock, as Unix time; 0: unknown */

	struct buf body;      /* GET */
	uint64_t object_size; /* GET: of the whole object */

	/* LIST. A page may be short, even empty. The order is the store's. */
	struct s3_entry *entries;
	size_t count;
	char *next; /* NULL: this was the last page */
};

struct s3_call {
	struct s3_result result; /* overwritten, not freed */
	struct task task;
};

/*
 * Reads no file and sends nothing. The URL must have passed s3_url_fault.
 * Threads start with the first request.
 */
struct s3 *s3_open(const struct s3_config *config);

/* Ends all requests, and all later ones, with ERR_CLOSED. From any thread. */
void s3_stop(struct s3 *s3);

/*
 * Stops it and ends its threads. No other thread may still use it. Results may
 * still be queued on their executors. *s3p may be NULL, and becomes NULL.
 */
void s3_close(struct s3 **s3p);

/*
 * From any thread; does not block. `done` is posted to `home` with
 * `&call->task`, exactly once. The caller then owes s3_result_fini.
 *
 * Requests above `parallel` wait their turn, for as long as the store answers.
 * The caller bounds their number.
 */
void s3_start(struct s3 *s3, const struct s3_request *request,
	      struct s3_call *call, struct executor *home, task_run *done);

/* Frees `body`, `entries` and `next`. The rest stays. */
void s3_result_fini(struct s3_result *result);

/* ---- blocking: for murderctl, never for a loop or a shared worker ---- */

/* Returns result_r->err. */
enum err s3_wait(struct s3 *s3, const struct s3_request *request,
		 struct s3_result *result_r);

/* ---- checks of settings and arguments ---- */

/* Whether `text` is meant as a bucket's address rather than as a path. */
bool s3_is_url(const char *text);

/* What is wrong, as static text that can follow a setting's name; or NULL. */
const char *s3_url_fault(const char *url);

/* The AWS_* variables that serve if no file is named. Ends with NULL. */
extern const char *const s3_variables[];

/* Reads the file, or for NULL the variables. False: `why` has the mistake. */
must_use bool s3_credentials_check(const char *path, char why[S3_WHY_SIZE]);

#endif
