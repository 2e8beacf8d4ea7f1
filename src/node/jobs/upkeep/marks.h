/*
 * The bodies that this node's groups refer to: the mark of mark and sweep. See
 * docs/design/sweep.md.
 *
 * From the first step on, apply marks the body of each row that it adds. Any
 * other row has existed all along, so the steps find it. After the last step
 * the marks therefore cover the newest state, without further reads.
 *
 * For one thread at a time, and one instance at a time on a node.
 */
#ifndef SERVER_MARKS_H
#define SERVER_MARKS_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/digest.h"
#include "base/err.h"

struct marks;
struct node;
struct witness;

struct marks_options {
	uint64_t seed;     /* differs from sweep to sweep */
	uint64_t expected; /* bodies that are to fit at least */

	/*
	 * If set, only bodies with these prefixes (uint64_t) can be unmarked.
	 * The first step sorts them and removes duplicates. Borrowed.
	 */
	struct buf *candidates;

	/* If set, the groups that it releases are not read. */
	const struct witness *witness;
};

struct marks_status {
	uint64_t read;   /* rows and index lookups so far */
	uint64_t total;  /* an estimate of `read` at the end */
	bool any_index;  /* some group has a usable reference index */
	bool quarantine; /* a quarantined replica keeps bodies */
	bool spoiled;    /* the groups have changed, or an index is damaged */
};

struct marks *marks_new(struct node *node, const struct marks_options *options);
void marks_free(struct marks **marksp);

/* Blocks. ERR_UNAVAILABLE: a group cannot be read, or the marks are spoiled. */
must_use enum err marks_step(struct marks *marks, bool *more_r);

/*
 * False only if no row refers to the body. Always true before the last step and
 * once the marks are spoiled. Reads no table.
 */
bool marks_has(struct marks *marks, const struct sha256 *hash);

struct marks_status marks_status(const struct marks *marks);

#endif
