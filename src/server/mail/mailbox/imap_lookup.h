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

#include "raft/replica/requests/read_pair.h"
#include "server/mail/mailbox/imap_op.h"

/* The first member of an operation that uses it. */
struct imap_lookup {
	struct imap_op op;
	struct slice name; /* set by the operation */
	struct imap_found found;
	struct read_pair pair;
	struct store_env *env;     /* of the directory, at the early lookup */
	uint64_t applied;          /* likewise */
	uint64_t *directory_index; /* imap_lookup_serve */
};

/*
 * Finds a mailbox that the user may read, by `name` or the request's `by_id`.
 * ERR_UNAVAILABLE: imap_rights_are_old, and the settings forbid that.
 */
must_use enum err imap_find_readable(const struct imap_op *op,
				     struct store_txn *txn, struct slice name,
				     struct imap_found *found_r);

/*
 * For flow_call. Sets `found` to such a mailbox, and prepares `op` for
 * imap_choose_copy. op.stale is set if the directory has no majority.
 */
extern const struct flow_table imap_look_up;

/*
 * For a mailbox that is read over a channel, where the serving node can take
 * both read indexes. True: lookup->found is such a mailbox, according to the
 * local directory as it is. The caller may use the result only once
 * imap_lookup_is_current has confirmed it.
 */
must_use bool imap_lookup_remote(struct flow *flow);

/*
 * The serving node's part: takes both read indexes, for imap_choose_copy.
 * `*index_r` gets the directory's, unless that fails.
 */
must_use struct flow_next imap_lookup_serve(struct flow *flow,
					    uint64_t *index_r, unsigned next);

/* `index`: a read index of the directory, taken after the lookup; 0: none. */
must_use bool imap_lookup_is_current(const struct imap_lookup *lookup,
				     uint64_t index);

#endif
