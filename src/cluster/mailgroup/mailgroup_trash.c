/*
 * The base of mailgroup_trash.h, as a row of the table TIME. Only copies to
 * Trash write it: what other commands have done shows in the usage.
 */
#include "cluster/mailgroup/mailgroup_trash.h"

#include "cluster/mailgroup/mailgroup_usage.h"
#include "raft/apply/row.h"

#define TABLE MAILGROUP_TABLE_TIME
#define ROW_KIND 'z' /* the first byte of a key; the root follows */

/* After the root's last copy to Trash. */
struct trashed {
	struct mailgroup_usage base;
	struct mailgroup_usage usage;
};

static struct store_key key_of(uint64_t root)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u8(&key, ROW_KIND);
	store_key_u64(&key, root);
	return key;
}

static void trashed_fields(struct codec *codec, struct trashed *row)
{
	mailgroup_usage_fields(codec, &row->base);
	mailgroup_usage_fields(codec, &row->usage);
}

/* Growth since the last copy adds to the base. A loss takes copies first. */
static uint64_t base_now(uint64_t base, uint64_t usage_then, uint64_t usage,
			 uint64_t quota)
{
	if (usage > usage_then)
		base += usage - usage_then;
	if (base < quota)
		base = quota;
	return quota > 0 && base < usage ? base : usage;
}

struct mailgroup_usage trash_base(struct store_txn *txn, uint64_t root,
				  struct mailgroup_usage quota)
{
	const struct store_key key = key_of(root);
	struct trashed row = { .base.octets = 0 };
	struct mailgroup_usage usage;

	(void)ROW_GET(txn, TABLE, store_key_slice(&key), trashed_fields, &row);
	mailgroup_usage_get(txn, root, &usage);
	return (struct mailgroup_usage){
		base_now(row.base.octets, row.usage.octets, usage.octets,
			 quota.octets),
		base_now(row.base.messages, row.usage.messages, usage.messages,
			 quota.messages),
	};
}

/* The limits of a copy to Trash are twice the quota. */
static struct mailgroup_usage base_of(const struct mailgroup_box *box)
{
	const struct mailgroup_usage quota = { box->limits.octets / 2,
					       box->limits.messages / 2 };

	return trash_base(box->apply->txn, box->row.root, quota);
}

static bool is_within(uint64_t usage, uint64_t limit)
{
	return limit == 0 || usage <= limit;
}

static bool fits(uint64_t usage, uint64_t limit, uint64_t base)
{
	return is_within(usage, limit) || usage - base <= base;
}

enum err trash_check(const struct mailgroup_box *box,
		     struct mailgroup_usage usage)
{
	const struct mailgroup_usage base = base_of(box);

	if (fits(usage.octets, box->limits.octets, base.octets) &&
	    fits(usage.messages, box->limits.messages, base.messages))
		return ERR_NONE;
	return ERR_OVERQUOTA;
}

void trash_note_copies(const struct mailgroup_box *box)
{
	const struct store_key key = key_of(box->row.root);
	struct trashed row = { .base = base_of(box) };
	struct mailgroup_apply *a = box->apply;

	mailgroup_usage_get(a->txn, box->row.root, &row.usage);
	row.usage.octets += box->gained.octets;
	row.usage.messages += box->gained.messages;
	if (is_within(row.usage.octets, box->limits.octets / 2) &&
	    is_within(row.usage.messages, box->limits.messages / 2))
		store_del(a->txn, TABLE, store_key_slice(&key));
	else
		ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key),
			trashed_fields, row);
}
