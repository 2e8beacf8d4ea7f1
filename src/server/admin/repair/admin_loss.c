/*
 * All rows of a group are walked once: which of them name a lost body? Rows
 * come mailbox by mailbox, so each mailbox is looked up once.
 */
#include "server/admin/repair/admin_loss.h"

#include <stdlib.h>
#include <string.h>

#include "cluster/mailgroup/mailgroup.h"
#include "server/core/json/json_fields.h"

/* Rows of one transaction. */
#define LOSS_ROWS 10000

struct count {
	struct admin_loss *loss;
	const struct node *node;
	enum err err;

	/* the group */
	const struct admin_hunt_body *lost; /* sorted */
	size_t lost_count;
	struct store_txn *txn;

	/* the mailbox that is being counted */
	uint64_t mailbox;
	uint64_t messages;
	uint64_t octets;
};

void admin_loss_init(struct admin_loss *loss)
{
	*loss = (struct admin_loss){ .named = json_array() };
}

void admin_loss_fini(struct admin_loss *loss)
{
	json_decref(loss->named);
	loss->named = NULL;
}

static int compare_bodies(const void *left, const void *right)
{
	const struct admin_hunt_body *a = left;
	const struct admin_hunt_body *b = right;

	if (a->group != b->group)
		return a->group < b->group ? -1 : 1;
	return memcmp(&a->hash, &b->hash, sizeof(a->hash));
}

/* ---- a mailbox ---- */

static void add_mailbox(const struct count *count, struct slice name)
{
	struct admin_loss *loss = count->loss;

	loss->messages += count->messages;
	loss->octets += count->octets;
	if (loss->mailboxes++ >= ADMIN_LOSS_NAMED_MAX)
		return;
	field_append(loss->named,
		     FIELDS("name", name, "messages", count->messages, "octets",
			    count->octets));
}

/* Nobody misses what was in a deleted one. */
static void end_mailbox(struct count *count)
{
	struct store_env *env = replica_env(node_directory(count->node));
	struct directory_mailbox mailbox;
	struct store_txn *txn;
	enum err err;

	if (count->messages == 0)
		return;
	err = env ? store_read_begin(env, &txn) : ERR_UNAVAILABLE;
	if (!err) {
		if (directory_mailbox_find_id(txn, count->mailbox, &mailbox))
			add_mailbox(count, mailbox.name);
		err = store_txn_error(txn);
		store_end(&txn);
	}
	if (err)
		count->err = err;
	count->messages = 0;
	count->octets = 0;
}

/* ---- a group ---- */

static void count_row(void *arg, const struct sha256 *hash, uint64_t mailbox,
		      uint32_t uid)
{
	struct count *count = arg;
	const struct admin_hunt_body key = {
		.group = count->lost->group,
		.hash = *hash,
	};
	struct mailgroup_row row;

	if (mailbox != count->mailbox) {
		end_mailbox(count);
		count->mailbox = mailbox;
	}
	/* Rows of a COPY in the making are no messages yet. */
	if (!bsearch(&key, count->lost, count->lost_count, sizeof(key),
		     compare_bodies) ||
	    !mailgroup_row_find(count->txn, mailbox, 0, uid, MAILGROUP_FIXED,
				&row))
		return;
	count->messages++;
	count->octets += row.size;
}

static void count_group(struct count *count)
{
	struct replica *replica = node_replica(count->node, count->lost->group);
	struct store_env *env = replica ? replica_env(replica) : NULL;
	struct mailgroup_body_position position = { 0 };
	bool more = true;

	while (more && !count->err) {
		enum err err = env ? store_read_begin(env, &count->txn)
				   : ERR_UNAVAILABLE;

		if (!err) {
			more = mailgroup_bodies(count->txn, &position,
						LOSS_ROWS, count_row, count);
			err = store_txn_error(count->txn);
			store_end(&count->txn);
		}
		if (err)
			count->err = err;
	}
	end_mailbox(count);
}

enum err admin_loss_count(struct admin_loss *loss, const struct node *node,
			  struct admin_hunt *hunt)
{
	struct count count = { .loss = loss, .node = node };
	size_t end;

	if (hunt->lost)
		qsort(hunt->list, hunt->lost, sizeof(*hunt->list),
		      compare_bodies);
	for (size_t i = 0; i < hunt->lost && !count.err; i = end) {
		end = i + 1;
		while (end < hunt->lost &&
		       hunt->list[end].group == hunt->list[i].group)
			end++;
		count.lost = &hunt->list[i];
		count.lost_count = end - i;
		count_group(&count);
	}
	return count.err;
}
