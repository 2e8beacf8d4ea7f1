/*
 * Troubles: conditions that make a node refuse ordinary work, each with its
 * remedy, as nodes report them to each other for `murderctl status`.
 *
 * troubles.def is the table of their kinds. They travel as text, so a node can
 * show kinds that only a later release knows. Pure.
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

/* What `status` mentions, though it is no trouble. These bits never change. */
enum trouble_note {
	NOTE_ROOT = 1 << 0,
	NOTE_FREE_WRITES = 1 << 1,
	NOTE_FREE_CALLS = 1 << 2,
};

struct trouble_list {
	struct trouble items[TROUBLES_MAX];
	uint64_t count;
	uint64_t offers; /* the node's listeners (needs.h); 0: not reported */
	uint64_t notes;  /* enum trouble_note; they travel only with `offers` */
};

/* How a node with the trouble serves new clients, from best to worst. */
enum trouble_service {
	TROUBLE_READY,
	TROUBLE_IMPAIRED,
	TROUBLE_CLOSED,
};

/* A row of troubles.def, which explains the columns. */
struct trouble_kind {
	const char *name;
	bool is_critical;
	bool is_effect;
	bool is_no_spare;
	bool holds_upgrade;
	enum trouble_service service;
	const char *unready_text; /* NULL with TROUBLE_READY */
	const char *alert;
	const char *page;
	const char *remedy;
};

extern const struct trouble_kind trouble_kinds[];
extern const size_t trouble_kind_count;

/* A kind of a later release is a warning without a name or any effect. */
const struct trouble_kind *trouble_kind_of(struct slice name);

/* With the remedy of the table, which must have `name`. Borrows `problem`. */
struct trouble trouble_of_kind(const char *name, struct slice problem);

/* Is one of them of this kind? */
bool trouble_list_has(const struct trouble_list *list, struct slice kind);

/* Appends to `out`. ERR_LIMIT, ERR_INVALID: nothing was appended. */
must_use enum err trouble_list_encode(const struct trouble_list *list,
				      struct buf *out);

/* The list borrows from `in`. ERR_SYNTAX, ERR_LIMIT, ERR_INVALID, ERR_VERSION.
 */
must_use enum err trouble_list_decode(struct slice in,
				      struct trouble_list *list_r);

/* Cuts `text` to TROUBLE_TEXT_MAX and replaces unprintable bytes by '?'. */
void trouble_text_clean(struct buf *text);

#endif
