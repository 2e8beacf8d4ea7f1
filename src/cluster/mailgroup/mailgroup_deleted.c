/*
 * The sums of mailgroup_deleted.h, as rows of the table TIME: one for each
 * counted mailbox, and one for its root.
 */
#include "cluster/mailgroup/mailgroup_deleted.h"

#include "base/compare.h"
#include "cluster/mailgroup/mailgroup_hold.h"
#include "cluster/mailgroup/mailgroup_trash.h"
#include "raft/apply/row.h"

#define TABLE MAILGROUP_TABLE_TIME

/* The first byte of a key. An id follows. */
enum row_kind {
	ROW_MAILBOX = 'x',
	ROW_ROOT = 'y',
};

struct deleted {
	uint64_t root;
	struct mailgroup_usage stored;
	struct mailgroup_usage usage; /* the part that counts for its root */
	/* A root's highest at any SEAL: lowering a quota must stop no mail. */
	struct mailgroup_usage limits;
};

static struct store_key key_of(enum row_kind kind, uint64_t id)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u8(&key, (uint8_t)kind);
	store_key_u64(&key, id);
	return key;
}

static void deleted_fields(struct codec *codec, struct deleted *row)
{
	codec_var64(codec, &row->root);
	mailgroup_usage_fields(codec, &row->stored);
	mailgroup_usage_fields(codec, &row->usage);
	mailgroup_usage_fields(codec, &row->limits);
}

static struct deleted get(struct store_txn *txn, struct store_key key)
{
	struct deleted row = { 0 };

	(void)ROW_GET(txn, TABLE, store_key_slice(&key), deleted_fields, &row);
	return row;
}

static void put(struct mailgroup_apply *a, struct store_key key,
		struct deleted row)
{
	if (row.stored.messages == 0)
		store_del(a->txn, TABLE, store_key_slice(&key));
	else
		ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key),
			deleted_fields, row);
}

static bool exceeds(const struct deleted *total, struct mailgroup_usage limits,
		    unsigned quotas)
{
	return (limits.octets > 0 &&
		total->usage.octets / quotas >
			max_u64(limits.octets, total->limits.octets)) ||
	       (limits.messages > 0 &&
		total->usage.messages / quotas >
			max_u64(limits.messages, total->limits.messages));
}

/*
 * A base above twice the limit comes from an import or a lowered quota. A user
 * who deletes that does what the quota asks for, so it is not counted. Copies
 * to Trash go first, and always count.
 */
static uint64_t counted(uint64_t deleted, uint64_t usage, uint64_t base,
			uint64_t limit)
{
	uint64_t excess = base / 2 > limit ? base - 2 * limit : 0;
	uint64_t of_base =
		deleted > usage - base ? deleted - (usage - base) : 0;

	if (limit == 0)
		return 0;
	return deleted - (of_base < excess ? of_base : excess);
}

bool deleted_mail_add(struct mailgroup_apply *a,
		      const struct mailgroup_seal *command)
{
	const struct mailgroup_usage limits = command->limits;
	struct mailgroup_sealed sealed;
	struct mailgroup_mailbox box;
	struct mailgroup_usage usage;
	struct mailgroup_usage base;
	struct deleted total;
	bool exceeded;

	if (mailgroup_sealed_get(a->txn, command->mailbox, &sealed) ||
	    !mailgroup_mailbox_get(a->txn, command->mailbox, &box) ||
	    box.root == 0 || mailgroup_hold_get(a->txn, box.root).on)
		return false;
	mailgroup_usage_get(a->txn, box.root, &usage);
	base = trash_base(a->txn, box.root, limits);
	usage.octets =
		counted(box.size, usage.octets, base.octets, limits.octets);
	usage.messages = counted(box.exists, usage.messages, base.messages,
				 limits.messages);
	put(a, key_of(ROW_MAILBOX, command->mailbox),
	    (struct deleted){ .root = box.root,
			      .stored = { box.size, box.exists },
			      .usage = usage });
	total = get(a->txn, key_of(ROW_ROOT, box.root));
	exceeded = exceeds(&total, limits, DELETED_QUOTAS_MAX);
	total.stored.octets += box.size;
	total.stored.messages += box.exists;
	total.usage.octets += usage.octets;
	total.usage.messages += usage.messages;
	total.limits.octets = max_u64(total.limits.octets, limits.octets);
	total.limits.messages = max_u64(total.limits.messages, limits.messages);
	put(a, key_of(ROW_ROOT, box.root), total);
	return !exceeded && exceeds(&total, limits, DELETED_QUOTAS_MAX);
}

void deleted_mail_remove(struct mailgroup_apply *a, uint64_t mailbox)
{
	const struct deleted own = get(a->txn, key_of(ROW_MAILBOX, mailbox));
	struct deleted total;

	if (own.root == 0)
		return;
	total = get(a->txn, key_of(ROW_ROOT, own.root));
	if (!row_want(a->txn,
		      total.usage.octets >= own.usage.octets &&
			      total.usage.messages >= own.usage.messages))
		return;
	total.stored.octets -= own.stored.octets;
	total.stored.messages -= own.stored.messages;
	total.usage.octets -= own.usage.octets;
	total.usage.messages -= own.usage.messages;
	put(a, key_of(ROW_ROOT, own.root), total);
	put(a, key_of(ROW_MAILBOX, mailbox), (struct deleted){ 0 });
}

enum err deleted_mail_check(const struct mailgroup_apply *a, uint64_t root,
			    const struct mailgroup_target *target)
{
	const struct deleted total = get(a->txn, key_of(ROW_ROOT, root));
	const struct mailgroup_usage limits = { target->quota_octets,
						target->quota_messages };
	uint16_t kind = a->command->kind;
	bool delivers = kind == MAILGROUP_DELIVER || kind == MAILGROUP_FILTER ||
			kind == MAILGROUP_DELIVER_WINDOW;

	if (!exceeds(&total, limits,
		     delivers ? DELETED_QUOTAS_DELIVERY_MAX
			      : DELETED_QUOTAS_MAX) ||
	    mailgroup_hold_get(a->txn, root).on)
		return ERR_NONE;
	return delivers ? ERR_FULL : ERR_OVERQUOTA;
}

struct mailgroup_usage deleted_mail_stored(struct store_txn *txn, uint64_t root)
{
	if (mailgroup_hold_get(txn, root).on)
		return (struct mailgroup_usage){ 0 };
	return get(txn, key_of(ROW_ROOT, root)).stored;
}
