/*
 * Adds up kept mailboxes by owner (kept_excess.h). The group's total shows at
 * once that no owner can have too much, which is the usual case.
 */
#include "node/jobs/kept_excess.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/log.h"
#include "cluster/directory/undo/undo.h"
#include "cluster/mailgroup/mailgroup_hold.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "io/disk.h"
#include "node/core/body_volume.h"
#include "node/core/account_bounds.h"
#include "node/core/node_read.h"

#define MESSAGE_ROW_BYTES 1024 /* of the map, roughly */
#define USERS_PER_MAILBOX 10   /* that are read at the same cost */

static uint64_t above(uint64_t value, uint64_t limit)
{
	return value > limit ? value - limit : 0;
}

/* What each of `sharers` of the disk may keep, whatever the quota is. */
static struct mailgroup_usage
space_share(const struct node *node, struct store_env *env, unsigned sharers)
{
	struct buf path = { 0 };
	uint64_t bytes;
	uint64_t used;
	uint64_t size;

	if (io_disk()->free_space(
		    io_disk(), body_volume_path(node->settings, &path), &bytes))
		bytes = UINT64_MAX;
	buf_fini(&path);
	bytes = above(bytes, node->settings->space_min) / sharers;
	store_env_fill(env, &used, &size);
	return (struct mailgroup_usage){
		bytes / KEPT_SPACE_PARTS,
		min_u64(bytes, above(size, used)) / KEPT_SPACE_PARTS /
			MESSAGE_ROW_BYTES,
	};
}

static bool fits(struct mailgroup_usage usage, struct mailgroup_usage share)
{
	return usage.octets <= share.octets && usage.messages <= share.messages;
}

static uint64_t weight(const struct kept_excess *box)
{
	return box->amount.octets + box->amount.messages * MESSAGE_ROW_BYTES;
}

/* Each owner's largest mailbox comes first: it is the likely cause. */
static int by_owner(const void *a, const void *b)
{
	const struct kept_excess *left = a;
	const struct kept_excess *right = b;

	if (left->root != right->root)
		return compare_u64(&left->root, &right->root);
	return (weight(left) < weight(right)) - (weight(left) > weight(right));
}

bool kept_mail_is_large(const struct node *node, struct store_env *env,
			struct store_txn *txn)
{
	unsigned groups = node->group_count; /* with the directory */
	struct mailgroup_usage total;

	mailgroup_usage_get(txn, MAILGROUP_KEPT_ROOT, &total);
	return !fits(total,
		     space_share(node, env, groups > 1 ? groups - 1 : 1));
}

uint64_t kept_mail_list(struct store_txn *txn, uint64_t after, size_t most,
			struct buf *out)
{
	uint64_t id = after | MAILGROUP_KEPT_BIT;
	struct mailgroup_mailbox origin;
	struct mailgroup_mailbox kept;

	while (most-- > 0 &&
	       mailgroup_is_kept_id(id = mailgroup_mailbox_next(txn, id))) {
		struct kept_excess box = { .mailbox = id };

		if (mailgroup_is_blocked(txn, id) ||
		    mailgroup_is_purging(txn, id) ||
		    !mailgroup_mailbox_get(txn, id, &kept) ||
		    !mailgroup_mailbox_get(txn, id & ~MAILGROUP_KEPT_BIT,
					   &origin) ||
		    mailgroup_hold_get(txn, origin.root).on)
			continue;
		box.root = origin.root;
		box.amount = (struct mailgroup_usage){ kept.size, kept.exists };
		buf_add(out, &box, sizeof(box));
	}
	return mailgroup_is_kept_id(id) ? id : 0;
}

/*
 * Appends the name of the owner's tree, unless the owner is gone. Returns how
 * many users it has read: they have no index by id.
 */
static size_t find_tree(struct store_txn *txn, const struct kept_excess *boxes,
			size_t count, struct buf *name)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct directory_user user;
	size_t users = 0;

	if (undo_user_is_removed(txn, boxes->root))
		return 0;
	for (size_t i = 0; i < count && name->len == 0; i++)
		if (directory_mailbox_find_id(
			    txn, boxes[i].mailbox & ~MAILGROUP_KEPT_BIT,
			    &mailbox) &&
		    mailbox.root == boxes->root)
			buf_add_slice(name, names_root(mailbox.name));
	directory_user_walk(&walk, txn, SLICE_NONE);
	for (; name->len == 0 && directory_user_next(&walk, &user); users++)
		if (user.id == boxes->root)
			names_add_inbox(user.name, name);
	directory_walk_end(&walk);
	return users;
}

/* The quota 0 only blocks an account, and says nothing about its size. */
static uint64_t excess_of(uint64_t kept, uint64_t limit, uint64_t share)
{
	if (limit == 0 || kept / KEPT_QUOTAS_MAX < limit)
		return 0;
	return min_u64(kept - KEPT_QUOTAS_MAX * limit, above(kept, share));
}

static struct mailgroup_usage
owner_excess(const struct node *node, const struct kept_excess *boxes,
	     size_t count, struct mailgroup_usage share, size_t *users)
{
	struct quota_limits limits = { QUOTA_UNLIMITED, QUOTA_UNLIMITED };
	struct mailgroup_usage excess = { 0 };
	struct mailgroup_usage total = { 0 };
	struct buf name = { 0 };
	struct store_txn *txn;

	for (size_t i = 0; i < count; i++) {
		total.octets += boxes[i].amount.octets;
		total.messages += boxes[i].amount.messages;
	}
	if (fits(total, share) || !node_read_begin(node, 0, &txn))
		return excess;
	*users += find_tree(txn, boxes, count, &name);
	if (name.len > 0)
		limits = account_limits(node->settings, txn, buf_slice(&name));
	if (node_read_end(&txn) && limits.bytes > 0) {
		excess.octets =
			excess_of(total.octets, limits.bytes, share.octets);
		excess.messages = excess_of(total.messages, limits.messages,
					    share.messages);
	}
	if (excess.octets > 0 || excess.messages > 0)
		LOG_WARN("destroying expunged messages of %s early, those of "
			 "the largest folders first: "
			 "they take more than %d times its quota, and much of "
			 "the free space",
			 buf_cstr(&name), KEPT_QUOTAS_MAX);
	buf_fini(&name);
	return excess;
}

size_t kept_excess_find(const struct node *node, struct store_env *env,
			struct store_txn *txn, struct buf *out)
{
	const struct kept_excess *boxes;
	struct mailgroup_usage share;
	struct mailgroup_usage total;
	struct buf list = { 0 };
	size_t users = 0;
	size_t count;

	mailgroup_usage_get(txn, MAILGROUP_KEPT_ROOT, &total);
	share = space_share(node, env, 1);
	if (!fits(total, share))
		(void)kept_mail_list(txn, 0, SIZE_MAX, &list);
	boxes = (const void *)list.data;
	count = list.len / sizeof(*boxes);
	if (count > 0)
		qsort(list.data, count, sizeof(*boxes), by_owner);
	for (size_t at = 0, end = 0; at < count; at = end) {
		struct mailgroup_usage left;

		while (end < count && boxes[end].root == boxes[at].root)
			end++;
		left = owner_excess(node, &boxes[at], end - at, share, &users);
		for (; at < end && (left.octets || left.messages); at++) {
			struct kept_excess part = boxes[at];

			part.amount = left;
			buf_add(out, &part, sizeof(part));
			left.octets =
				above(left.octets, boxes[at].amount.octets);
			left.messages =
				above(left.messages, boxes[at].amount.messages);
		}
	}
	buf_fini(&list);
	return count + users / USERS_PER_MAILBOX;
}

bool kept_excess_take(struct kept_excess *excess, uint64_t size)
{
	struct mailgroup_usage *left = &excess->amount;

	if (left->octets == 0 && left->messages == 0)
		return false;
	left->octets = above(left->octets, size);
	left->messages = above(left->messages, 1);
	return true;
}
