/*
 * A cursor cannot step over a damaged page, but a search for a later key goes
 * round it. So the walk doubles its distance until a search succeeds, and then
 * bisects to the first readable row.
 */
#include "cluster/mailgroup/mailgroup_salvage.h"

#define SLICE_ROWS 10000

/* A mailbox id and a UID as one number. */
typedef __uint128_t row_number;
#define ROWS_END ((row_number)1 << 96)

struct walk {
	struct store_env *env;
	mailgroup_body *body;
	void *arg;
	struct mailgroup_body_position last;
	row_number next;
	bool more;
};

static void visit(void *arg, const struct sha256 *hash, uint64_t mailbox,
		  uint32_t uid)
{
	struct walk *walk = arg;

	walk->last = (struct mailgroup_body_position){ mailbox, uid };
	walk->next = ((row_number)mailbox << 32 | uid) + 1;
	walk->body(walk->arg, hash, mailbox, uid);
}

static bool read_rows(struct walk *walk, row_number from, unsigned rows)
{
	struct mailgroup_body_position at = { (uint64_t)(from >> 32),
					      (uint32_t)from };
	struct store_txn *txn;
	bool good;

	walk->more = false;
	if (from >= ROWS_END)
		return true;
	if (store_read_begin(walk->env, &txn) != ERR_NONE)
		return false;
	walk->more = mailgroup_bodies(txn, &at, rows, visit, walk);
	good = store_txn_error(txn) == ERR_NONE;
	store_end(&txn);
	/* It stops on a row that is intact but cannot be decoded. */
	if (rows > 0 && ((row_number)at.mailbox << 32 | at.uid) > walk->next)
		walk->next = (row_number)at.mailbox << 32 | at.uid;
	return good;
}

static void skip_damage(struct walk *walk)
{
	row_number bad = walk->next;
	row_number step = 1;

	for (; !read_rows(walk, bad + step, 0); step *= 2)
		bad += step;
	for (step /= 2; step > 0; step /= 2)
		if (!read_rows(walk, bad + step, 0))
			bad += step;
	walk->next = bad + 1;
	walk->more = true;
}

enum err mailgroup_salvage(struct store_env *env, mailgroup_body *body,
			   mailgroup_gap *gap, void *arg)
{
	struct walk walk = {
		.env = env, .body = body, .arg = arg, .more = true
	};
	enum err err = ERR_NONE;

	while (walk.more) {
		if (read_rows(&walk, walk.next, SLICE_ROWS))
			continue;
		err = ERR_CORRUPT;
		if (gap != NULL)
			gap(arg, &walk.last);
		skip_damage(&walk);
	}
	return err;
}
