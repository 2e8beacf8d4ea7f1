/*
 * The sums behind tree_bounds.h, as rows of the table COUNTER.
 *
 * The weight of a tree is an estimate that only grows. The tree is weighed
 * again before a refusal, so no other command has to maintain it.
 */
#include "cluster/directory/mailboxes/tree_bounds.h"

#include "base/fault.h"
#include "base/text/ascii.h"
#include "cluster/directory/directory_apply.h"

#define TABLE DIRECTORY_TABLE_COUNTER

#define MAILBOX_WEIGHT 128
#define ENTRY_WEIGHT 32

/* A lighter tree has no estimate: weighing it is cheap. */
#define ESTIMATE_MIN (16ULL * 1024)

/* The first byte of a key. */
enum row_kind {
	ROW_ESTIMATE = 'w',      /* root -> weight */
	ROW_DELETED = 'd',       /* root -> weight */
	ROW_FORMER_NAMES = 'a',  /* root -> count */
	ROW_DELETIONS = 'e',     /* root -> count */
	ROW_KEPT_ROOTS = 'o',    /* domain, 0, root, group -> mailboxes */
	ROW_KEPT = 'k',          /* mailbox id -> struct kept */
	ROW_DELETED_TREES = 't', /* domain -> count */
	ROW_NAMES = 'n',         /* domain -> count */
};

/* The payload of a refusal. */
enum refusal {
	REFUSED_TREE = 1,
	REFUSED_DELETED = 2,
	REFUSED_COMMAND = 3,
	REFUSED_RENAME = 4,
	REFUSED_DELETIONS = 5,
};

struct kept {
	uint64_t root;
	uint64_t weight;
	uint32_t group;
	bool is_top;
	struct slice domain;
};

static struct store_key id_key(enum row_kind kind, uint64_t id)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u8(&key, (uint8_t)kind);
	store_key_u64(&key, id);
	return key;
}

static struct store_key domain_key(enum row_kind kind, struct slice domain)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u8(&key, (uint8_t)kind);
	for (size_t i = 0; i < domain.len; i++)
		store_key_u8(&key, ascii_lower(domain.data[i]));
	return key;
}

static uint64_t sum_get(struct store_txn *txn, struct store_key key)
{
	return row_number(txn, TABLE, store_key_slice(&key));
}

static void sum_set(struct directory_apply *a, struct store_key key,
		    uint64_t sum)
{
	if (sum == 0)
		store_del(a->txn, TABLE, store_key_slice(&key));
	else
		row_put_number(a->txn, a->scratch, TABLE, store_key_slice(&key),
			       sum);
}

static void sum_add(struct directory_apply *a, struct store_key key,
		    int64_t more)
{
	int64_t sum = (int64_t)sum_get(a->txn, key) + more;

	if (row_want(a->txn, sum >= 0))
		sum_set(a, key, (uint64_t)sum);
}

static bool is_counting(const struct directory_apply *a)
{
	return level_has(a->counters.feature_level, FEATURE_ACCOUNT_BOUNDS);
}

/* ---- growth ---- */

uint64_t mailbox_weight(size_t name_len, struct slice acl)
{
	uint64_t entries = slice_count(acl, '\t') / 2;

	return MAILBOX_WEIGHT + name_len + acl.len + entries * ENTRY_WEIGHT;
}

/* It stops above TREE_WEIGHT_MAX. */
static uint64_t weigh_tree(struct directory_apply *a, struct slice top)
{
	const char *prefix = arena_printf(a->arena, "%.*s.", SLICE_FMT(top));
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	uint64_t weight = 0;

	if (directory_mailbox_find(a->txn, top, &mailbox))
		weight = mailbox_weight(top.len, mailbox.acl);
	directory_mailbox_walk(&walk, a->txn, slice_str(prefix), SLICE_NONE);
	while (weight <= TREE_WEIGHT_MAX &&
	       directory_mailbox_next(&walk, &mailbox))
		weight += mailbox_weight(mailbox.name.len, mailbox.acl);
	directory_walk_end(&walk);
	return weight;
}

static enum err refuse(struct directory_apply *a, enum refusal refusal)
{
	buf_add_octet(&a->result->payload, (uint8_t)refusal);
	return ERR_LIMIT;
}

const char *tree_bounds_refusal(struct slice payload, const char *otherwise)
{
	static const char *const texts[] = {
		[REFUSED_TREE] = "the names and ACLs of the owner's folders "
				 "would exceed 8 MiB; delete folders, or share "
				 "them with groups",
		[REFUSED_DELETED] =
			"too many deleted folders are still kept; "
			"wait, or ask an administrator to purge them",
		[REFUSED_COMMAND] = "too many missing parents would inherit a "
				    "long ACL; create them first",
		[REFUSED_RENAME] = "at most 4000 folders can be renamed at "
				   "once; move some subfolders first",
		[REFUSED_DELETIONS] =
			"a million folders of this owner were deleted; an "
			"administrator can create more with murderctl",
	};

	return payload.len == 1 && payload.data[0] < ARRAY_LEN(texts)
		       ? texts[payload.data[0]]
		       : otherwise;
}

enum err tree_bounds_admit(struct directory_apply *a, struct tree_growth growth)
{
	struct store_key key = id_key(ROW_ESTIMATE, growth.root);
	uint64_t more = growth.created + growth.added;
	uint64_t weight = sum_get(a->txn, key);

	if (growth.renamed > RENAME_MAILBOXES_MAX)
		return refuse(a, REFUSED_RENAME);
	if (growth.created > COMMAND_WEIGHT_MAX)
		return refuse(a, REFUSED_COMMAND);
	if (more == 0 || growth.root == 0)
		return ERR_NONE;
	if ((growth.created > 0 || growth.arrives) &&
	    sum_get(a->txn, id_key(ROW_DELETED, growth.root)) > TREE_WEIGHT_MAX)
		return refuse(a, REFUSED_DELETED);
	if ((growth.created > 0 || growth.arrives) &&
	    sum_get(a->txn, id_key(ROW_DELETIONS, growth.root)) >=
		    TUNED(tree_deletions, TREE_DELETIONS_MAX))
		return refuse(a, REFUSED_DELETIONS);
	if (weight == 0 || weight + more > TREE_WEIGHT_MAX)
		weight = weigh_tree(a, names_root(growth.name));
	weight += more;
	if (weight > TREE_WEIGHT_MAX)
		return refuse(a, REFUSED_TREE);
	sum_set(a, key, weight < ESTIMATE_MIN ? 0 : weight);
	return ERR_NONE;
}

enum err tree_bounds_admit_acl(struct directory_apply *a,
			       const struct directory_mailbox *mailbox,
			       struct slice acl)
{
	uint64_t before = mailbox_weight(0, mailbox->acl);
	uint64_t after = mailbox_weight(0, acl);
	const struct tree_growth growth = {
		.name = mailbox->name,
		.root = mailbox->root,
		.added = after > before ? after - before : 0,
	};

	return tree_bounds_admit(a, growth);
}

bool tree_bounds_admit_former_name(struct directory_apply *a, uint64_t root)
{
	struct store_key key = id_key(ROW_FORMER_NAMES, root);

	if (sum_get(a->txn, key) >= ADOPTED_RENAMES_MAX)
		return false;
	sum_add(a, key, 1);
	return true;
}

/* ---- what outlives a deletion ---- */

static void kept_fields(struct codec *codec, struct kept *kept)
{
	codec_var64(codec, &kept->root);
	codec_var(codec, &kept->weight, TREE_WEIGHT_MAX);
	codec_var32(codec, &kept->group);
	codec_bool(codec, &kept->is_top);
	codec_bytes(codec, &kept->domain, NAMES_MAILBOX_MAX);
}

static struct store_key kept_roots_key(struct slice domain)
{
	struct store_key key = domain_key(
		ROW_KEPT_ROOTS, slice_first(domain, NAMES_MAILBOX_MAX));

	store_key_u8(&key, 0);
	return key;
}

static void count_kept(struct directory_apply *a, const struct kept *kept,
		       int64_t sign)
{
	struct store_key root = kept_roots_key(kept->domain);

	store_key_u64(&root, kept->root);
	store_key_u32(&root, kept->group);
	if (kept->is_top && kept->domain.len > 0)
		sum_add(a, domain_key(ROW_DELETED_TREES, kept->domain), sign);
	sum_add(a, root, sign);
	sum_add(a, id_key(ROW_DELETED, kept->root),
		sign * (int64_t)kept->weight);
}

void tree_bounds_keep(struct directory_apply *a,
		      const struct directory_mailbox *mailbox)
{
	struct store_key key = id_key(ROW_KEPT, mailbox->id);
	struct kept kept = {
		.root = mailbox->root,
		.group = mailbox->group,
		.is_top = names_is_root(mailbox->name),
		.domain = names_domain(mailbox->name),
	};

	if (!is_counting(a))
		return;
	kept.weight = mailbox_weight(mailbox->name.len, mailbox->acl);
	if (kept.is_top)
		sum_set(a, id_key(ROW_ESTIMATE, kept.root), 0);
	else
		sum_add(a, id_key(ROW_DELETIONS, kept.root), 1);
	if (kept.is_top && kept.domain.len > 0 &&
	    !names_is_personal(mailbox->name))
		sum_add(a, domain_key(ROW_NAMES, kept.domain), 1);
	ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key), kept_fields,
		kept);
	count_kept(a, &kept, 1);
}

void tree_bounds_release(struct directory_apply *a, uint64_t mailbox)
{
	struct store_key key = id_key(ROW_KEPT, mailbox);
	struct kept kept = { 0 };

	if (!ROW_GET(a->txn, TABLE, store_key_slice(&key), kept_fields, &kept))
		return;
	count_kept(a, &kept, -1);
	store_del(a->txn, TABLE, store_key_slice(&key));
}

uint64_t tree_bounds_deleted_root(struct store_txn *txn, uint64_t mailbox)
{
	struct store_key key = id_key(ROW_KEPT, mailbox);
	struct kept kept = { 0 };

	(void)ROW_GET(txn, TABLE, store_key_slice(&key), kept_fields, &kept);
	return kept.root;
}

void domain_remains_add_name(struct directory_apply *a, struct slice name)
{
	struct slice local;
	struct slice domain;

	names_split_user(name, &local, &domain);
	if (is_counting(a) && domain.len > 0)
		sum_add(a, domain_key(ROW_NAMES, domain), 1);
}

struct domain_remains domain_remains_get(struct store_txn *txn,
					 struct slice domain)
{
	return (struct domain_remains){
		sum_get(txn, domain_key(ROW_DELETED_TREES, domain)),
		sum_get(txn, domain_key(ROW_NAMES, domain)),
	};
}

void domain_remains_each_root(struct store_txn *txn, struct slice domain,
			      domain_root_visit *visit, void *arg)
{
	const struct store_key prefix = kept_roots_key(domain);
	struct directory_walk walk;

	directory_walk_begin(&walk, txn, TABLE, store_key_slice(&prefix),
			     store_key_slice(&prefix));
	while (directory_walk_step(&walk)) {
		struct slice key = slice_from(walk.cursor.key, prefix.len);
		uint64_t root = 0;
		uint32_t group = 0;

		if (row_want(txn, store_key_take_u64(&key, &root) &&
					  store_key_take_u32(&key, &group)))
			visit(arg, root, group);
	}
	directory_walk_end(&walk);
}
