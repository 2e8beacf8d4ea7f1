/*
 * The walk over a group's bodies (row_walk.h).
 *
 * With a reference index it goes by hash, which a COPY cannot change and which
 * is also the order of the body index. Otherwise it goes by mailbox, and the
 * last step adds the rows that each mailbox has gained.
 */
#include "node/jobs/upkeep/row_walk.h"

#include "base/mem.h"
#include "cluster/mailgroup/mailgroup_adopt.h"
#include "cluster/mailgroup/mailgroup_refs.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "node/core/node.h"
#include "raft/apply/meta.h"

struct seen_mailbox {
	uint64_t id;
	uint32_t uidnext; /* rows below it were seen */
};

struct seen_group {
	const struct node_group *group;
	uint64_t applied;               /* the state that was looked at last */
	struct seen_mailbox *mailboxes; /* by rising id */
	size_t count;
};

static uint32_t uidnext_of(struct store_txn *txn, uint64_t mailbox)
{
	struct mailgroup_status status;

	mailgroup_status_get(txn, mailbox, 0, &status);
	return status.uidnext;
}

/* The UIDNEXT up to which the mailbox was seen; 1: never. */
static uint32_t seen_uidnext(const struct seen_group *seen, size_t *hint,
			     uint64_t mailbox)
{
	while (*hint < seen->count && seen->mailboxes[*hint].id < mailbox)
		(*hint)++;
	if (*hint < seen->count && seen->mailboxes[*hint].id == mailbox)
		return seen->mailboxes[*hint].uidnext;
	return 1;
}

/*
 * Looks at every mailbox of the snapshot: adds the rows that are new since the
 * last look (with `each`), and notes how far they go.
 */
static void look(struct seen_group *seen, struct store_txn *txn,
		 mailgroup_body *each, void *arg)
{
	struct seen_mailbox *mailboxes = NULL;
	struct op_id copy;
	uint64_t since_ms;
	size_t count = 0;
	size_t cap = 0;
	size_t hint = 0;
	uint64_t id = 0;

	while ((id = mailgroup_mailbox_next(txn, id))) {
		uint32_t uidnext = uidnext_of(txn, id);
		uint32_t from = seen_uidnext(seen, &hint, id);

		if (each && mailgroup_adopted_since(txn, id, seen->applied))
			from = 1;
		/* Copies in the making stand ahead of UIDNEXT. */
		if (each && (uidnext > from ||
			     mailgroup_copying(txn, id, &copy, &since_ms)))
			mailgroup_bodies_from(txn, id, from, each, arg);
		if (count == cap) {
			cap = cap ? 2 * cap : 64;
			mailboxes = mem_realloc(mailboxes,
						cap * sizeof(*mailboxes));
		}
		mailboxes[count++] = (struct seen_mailbox){ id, uidnext };
	}
	mem_free(seen->mailboxes);
	seen->mailboxes = mailboxes;
	seen->count = count;
}

struct row_walk {
	struct seen_group seen;
	struct store_env *env; /* NULL before the first step */
	struct mailgroup_body_position position;
	bool by_hash;
	struct sha256 next_hash;
};

struct row_walk *row_walk_new(const struct node_group *group)
{
	struct row_walk *walk = mem_zalloc(1, sizeof(*walk));

	walk->seen.group = group;
	return walk;
}

void row_walk_free(struct row_walk **walkp)
{
	mem_free((*walkp)->seen.mailboxes);
	mem_free(*walkp);
	*walkp = NULL;
}

enum err row_walk_step(struct row_walk *walk, unsigned rows,
		       mailgroup_body *each, void *arg, bool *more_r)
{
	struct store_env *env = replica_env(walk->seen.group->replica);
	struct store_txn *txn;
	struct mailgroup_local_filter local = { .each = each, .arg = arg };
	struct meta meta;
	enum err err;

	if (!env || (walk->env && walk->env != env) ||
	    store_read_begin(env, &txn))
		return ERR_UNAVAILABLE;
	local.txn = txn;
	meta_get(txn, &meta);
	if (!walk->env) {
		walk->env = env;
		walk->by_hash = mailgroup_refs_status(txn).usable &&
				!store_env_is_damaged(env);
		if (!walk->by_hash)
			look(&walk->seen, txn, NULL, NULL);
		walk->seen.applied = meta.applied_index;
	}
	if (walk->by_hash)
		*more_r = mailgroup_refs_walk(txn, &walk->next_hash, rows,
					      mailgroup_if_local, &local);
	else
		*more_r = mailgroup_local_bodies(txn, &walk->position, rows,
						 each, arg);
	if (!*more_r && !walk->by_hash &&
	    meta.applied_index != walk->seen.applied)
		look(&walk->seen, txn, mailgroup_if_local, &local);
	err = store_txn_error(txn);
	store_end(&txn);
	return err;
}
