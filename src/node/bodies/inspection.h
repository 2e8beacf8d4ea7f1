/*
 * Has the sandbox make something of each of some messages (mail/inspect.h). The
 * worker can read these messages, and no others.
 */
#ifndef NODE_BODIES_INSPECTION_H
#define NODE_BODIES_INSPECTION_H

#include "mail/inspect.h"
#include "store/bodies/body.h"

/* CPU time for each byte, besides SANDBOX_CPU_MS. */
#define INSPECTION_NS_PER_BYTE 500

struct inspected {
	struct sha256 hash;
	uint64_t size;
	struct slice structure; /* the cached one; may be empty */
	struct slice detail;    /* for the job */
	uint64_t mailbox;       /* these name it after a failure; or 0 */
	uint32_t uid;
	bool has_documents; /* perhaps; it then gets a job of its own */
};

struct inspection {
	const struct job_kind *kind;
	struct slice common; /* for the job */
	const struct inspected *messages;
	size_t count;
	size_t ahead; /* the least bytes of a read; up to INSPECT_READ_MAX */
	size_t result_max; /* bytes of one job, which may be split for that */
	/* If `common` is a user's, a failure forbids the message only to them.
	 */
	uint64_t user;

	struct body_store *bodies;
	/* Instead, if it is not NULL. Appends all of the bytes. */
	enum err (*read)(void *arg, const struct inspected *message,
			 uint64_t offset, size_t len, struct buf *out);

	/* Fills `text` for a message that has_documents. */
	enum err (*documents)(const struct inspection *how,
			      const struct inspected *message,
			      struct buf *text);

	/*
	 * Takes the results in order. They are outside input. False: this one
	 * is malformed, and nothing was changed.
	 */
	bool (*take)(void *arg, size_t index, struct slice result);
	bool (*is_unwanted)(void *arg); /* as in sandbox_call; or NULL */
	void *arg;

	size_t done; /* messages that were taken; a run starts here */
};

/*
 * Blocks. An error is about messages[done]: one of sandbox_run, or of reading
 * the body. To go on without that message, increment `done` and call again.
 */
must_use enum err inspection_run(struct inspection *inspection);

/* Appends bytes of a message, as `how` reads them. */
must_use enum err inspection_read(const struct inspection *how,
				  const struct inspected *message,
				  uint64_t offset, size_t len, struct buf *out);

/*
 * Appends the structure of one message, made from its body, and checked. Of
 * `how`, it uses `bodies`, `read`, `is_unwanted` and `arg`.
 */
must_use enum err inspection_parse(const struct inspection *how,
				   const struct inspected *message,
				   struct buf *out);

#endif
