/*
 * Troubles: conditions that make a node refuse ordinary work, each with its
 * remedy, as nodes report them to each other for `murderctl status`.
 *
 * They travel as text, so a node can show kinds that only a later release
 * knows. Pure.
 */
#ifndef CLUSTER_TROUBLE_H
#define CLUSTER_TROUBLE_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

#define TROUBLES_MAX 16      /* of one node: it has at most one of each kind */
#define TROUBLE_KIND_MAX 32  /* bytes */
#define TROUBLE_TEXT_MAX 768 /* bytes of a problem or a remedy */

/* Each field is printable UTF-8 and not empty. */
struct trouble {
	struct slice kind;    /* "disk_full": for programs */
	struct slice problem; /* what is wrong, and what is refused */
	struct slice remedy;
};

struct trouble_list {
	struct trouble items[TROUBLES_MAX];
	uint64_t count;
};

struct trouble_weight {
	/* `murderctl check` does not call it critical on the node that has it.
	 */
	bool only_warns;
	/*
	 * It mostly follows from another trouble, from an unreachable node or
	 * from a fault that is over, or it affects few users. The verdict names
	 * other troubles first.
	 */
	bool is_consequence;
};

/* Most kinds are neither, and so is one of a later release. */
struct trouble_weight trouble_weight(const char *kind);

/* Appends to `out`. ERR_LIMIT, ERR_INVALID: nothing was appended. */
must_use enum err trouble_list_encode(const struct trouble_list *list,
				      struct buf *out);

/* The list borrows from `in`. ERR_SYNTAX, ERR_LIMIT, ERR_INVALID, ERR_VERSION.
 */
must_use enum err trouble_list_decode(struct slice in,
				      struct trouble_list *list_r);

/* Cuts `text` to TROUBLE_TEXT_MAX and replaces unprintable bytes by '?'. */
void trouble_text_clean(struct buf *text);

/* Replaces other bytes than ASCII by '?'. */
void trouble_text_to_ascii(struct buf *text);

#endif
