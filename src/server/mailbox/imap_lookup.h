/*
 * Finds a mailbox by name for a command that reads it, such as SELECT.
 *
 * The command needs a read index of the directory and one of the mailbox's
 * group. The name is looked up first, so that both can be requested together.
 * If the directory turns out to have changed, the lookup is repeated and the
 * group's read index follows it (docs/design/log.md, "Two groups at once").
 */
#ifndef SERVER_IMAP_LOOKUP_H
#define SERVER_IMAP_LOOKUP_H

#include "raft/replica/read_pair.h"
#include "server/mailbox/imap_op.h"

struct imap_lookup {
	struct imap_found found;

	/* private */
	struct imap_op *op;
	struct slice name;
	imap_op_step *next;
	struct store_env *env; /* of the directory, at the early lookup */
	uint64_t applied;      /* likewise */
	struct replica *group; /* of the mailbox that it found */
	bool has_group;        /* that replica's read index counts */
	struct read_pair pair;
	struct read_index read;
};

/*
 * Continues at `next` with lookup->found, a mailbox that the user may read.
 * op->stale is set if the directory has no majority. Otherwise ends the op.
 */
void imap_lookup_begin(struct imap_lookup *lookup, struct imap_op *op,
		       struct slice name, imap_op_step *next);

/*
 * For a mailbox that is read over a channel, where the serving node can take
 * both read indexes. True: lookup->found is such a mailbox, according to the
 * local directory as it is. The caller may use the result only once
 * imap_lookup_is_current has confirmed it.
 */
must_use bool imap_lookup_remote(struct imap_lookup *lookup, struct imap_op *op,
				 struct slice name);

/* `index`: a read index of the directory, taken after the lookup; 0: none. */
must_use bool imap_lookup_is_current(const struct imap_lookup *lookup,
				     uint64_t index);

/* imap_op_choose_copy for the mailbox, without a second read index. */
void imap_lookup_choose_copy(struct imap_lookup *lookup, imap_op_step *here,
			     imap_op_step *there);

#endif
