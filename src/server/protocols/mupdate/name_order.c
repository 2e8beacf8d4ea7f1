/*
 * Two sequences that both rise in the order of Cyrus, merged.
 *
 * In the directory's order each name either stands, in that of Cyrus, behind
 * all that were left before it, or is kept as moved. So what is left rises,
 * whatever names there are. A walk finds the same names moved as the look did.
 */
#include "server/protocols/mupdate/name_order.h"

#include "base/panic.h"
#include "mupdate/order.h"
#include "server/protocols/mupdate/mupdate_op.h"

struct moved_name {
	struct tree_node node; /* the first: moved_of casts */
	struct slice name;
};

#define LOOK_MAX 2000 /* names in one turn of the loop */

/* ---- the order of two names ---- */

static void make_key(struct slice name, struct buf *key)
{
	struct arena arena = { 0 };

	mupdate_order_key(mupdate_name_out(name, &arena), key);
	arena_fini(&arena);
}

static int compare_keys(struct slice a, struct slice b)
{
	struct buf keys[2] = { { 0 }, { 0 } };
	int order;

	make_key(a, &keys[0]);
	make_key(b, &keys[1]);
	order = slice_cmp(buf_slice(&keys[0]), buf_slice(&keys[1]));
	buf_fini(&keys[0]);
	buf_fini(&keys[1]);
	return order ? order : slice_cmp(a, b); /* no names of Cyrus */
}

/* Does the octet, or the end, sort among others of the kind as in Cyrus? */
static bool is_simple(struct slice name, size_t at)
{
	return at == name.len || (name.data[at] >= '.' &&
				  name.data[at] < 0x7f && name.data[at] != '^');
}

/* Nearly always the first octets that differ tell it. */
static int compare(struct slice a, struct slice b)
{
	size_t len = a.len < b.len ? a.len : b.len;
	size_t at = 0;

	while (at < len && a.data[at] == b.data[at])
		at++;
	if (is_simple(a, at) && is_simple(b, at) && !slice_has(a, '!') &&
	    !slice_has(b, '!'))
		return slice_cmp(slice_from(a, at), slice_from(b, at));
	return compare_keys(a, b);
}

/* NULL behind the last. */
static const struct moved_name *moved_of(const struct tree_node *node)
{
	return (const struct moved_name *)(const void *)node;
}

static int in_order(const void *a, const void *b)
{
	return compare(*(const struct slice *)a, *(const struct slice *)b);
}

/* ---- the order ---- */

void name_order_init(struct name_order *order)
{
	*order = (struct name_order){ 0 };
	tree_init(&order->moved, in_order,
		  TREE_KEY(struct moved_name, node, name));
}

void name_order_fini(struct name_order *order)
{
	arena_fini(&order->arena);
	buf_fini(&order->looked);
	buf_fini(&order->high);
}

/* The first octet from `at` on that sorts before a '.'; or the end. */
static size_t find_low(struct slice name, size_t at)
{
	while (at < name.len && name.data[at] >= '.')
		at++;
	return at;
}

/* Whether a name begins with `start` and a dot, which may be a domain's. */
static bool has_dotted_names(struct store_txn *txn, struct slice start)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf after = { 0 };
	bool found;

	if (start.len > NAMES_MAILBOX_MAX)
		return false;
	buf_printf(&after, "%.*s.", SLICE_FMT(start));
	directory_mailbox_walk(&walk, txn, SLICE_NONE, buf_slice(&after));
	found = directory_mailbox_next(&walk, &mailbox) &&
		slice_has_prefix(mailbox.name, buf_slice(&after));
	directory_walk_end(&walk);
	buf_fini(&after);
	return found;
}

/*
 * `user-x` stands before all that is below `user` in the directory, and behind
 * it in Cyrus. It would leave no room for these: it is moved, not they.
 */
static bool jumps(struct store_txn *txn, struct slice name)
{
	for (size_t at = find_low(name, 0); at < name.len;
	     at = find_low(name, at + 1))
		if (has_dotted_names(txn, slice_first(name, at)))
			return true;
	return false;
}

static void move(struct name_order *order, struct slice name)
{
	struct moved_name *moved = ARENA_NEW(&order->arena, struct moved_name);

	moved->name = arena_slice(&order->arena, name);
	MUST(!tree_insert(&order->moved, &moved->node));
}

static void keep(struct buf *buf, struct slice name)
{
	struct buf copy = { 0 };

	buf_add_slice(&copy, name); /* it may be the buffer's own */
	buf_fini(buf);
	*buf = copy;
}

bool name_order_look(struct name_order *order, struct store_txn *txn)
{
	struct slice looked = buf_slice(&order->looked);
	struct slice high = buf_slice(&order->high);
	struct directory_mailbox mailbox;
	struct directory_walk walk;

	if (order->complete)
		return true;
	directory_mailbox_walk(&walk, txn, SLICE_NONE, looked);
	for (unsigned i = 0; i < LOOK_MAX && !order->complete; i++) {
		if (!directory_mailbox_next(&walk, &mailbox)) {
			order->complete = true;
			break;
		}
		looked = mailbox.name;
		if (compare(looked, high) > 0 && !jumps(txn, looked))
			high = looked;
		else
			move(order, looked);
	}
	keep(&order->looked, looked);
	keep(&order->high, high);
	directory_walk_end(&walk);
	return order->complete;
}

/* ---- a walk ---- */

/* `high` is the last name before it that is not. */
static bool is_moved(const struct name_order *order, struct slice name,
		     struct slice high)
{
	return compare(name, high) <= 0 || (find_low(name, 0) < name.len &&
					    tree_find(&order->moved, &name));
}

static void step(struct name_walk *walk)
{
	do
		walk->has_next =
			directory_mailbox_next(&walk->walk, &walk->next);
	while (walk->has_next &&
	       is_moved(walk->order, walk->next.name, walk->behind));
}

void name_walk_begin(struct name_walk *walk, const struct name_order *order,
		     struct store_txn *txn, struct slice place)
{
	size_t end = slice_find(place, 0);

	MUST(order->complete);
	*walk = (struct name_walk){ .order = order, .txn = txn };
	walk->behind = slice_first(place, end);
	if (end < place.len)
		walk->last = slice_from(place, end + 1);
	walk->moved = moved_of(tree_lower(&order->moved, &walk->last));
	if (walk->moved && slice_eq(walk->moved->name, walk->last))
		walk->moved = moved_of(tree_next(&walk->moved->node));
	directory_mailbox_walk(&walk->walk, txn, SLICE_NONE, walk->behind);
	step(walk);
}

void name_walk_end(struct name_walk *walk)
{
	directory_walk_end(&walk->walk);
}

bool name_walk_next(struct name_walk *walk, struct directory_mailbox *mailbox_r)
{
	const struct moved_name *moved = walk->moved;

	if (moved &&
	    (!walk->has_next || compare(moved->name, walk->next.name) < 0)) {
		walk->last = moved->name;
		walk->moved = moved_of(tree_next(&moved->node));
		return directory_mailbox_find(walk->txn, moved->name,
					      mailbox_r);
	}
	if (!walk->has_next)
		return false;
	*mailbox_r = walk->next;
	walk->behind = walk->last = mailbox_r->name;
	step(walk);
	return true;
}

struct slice name_walk_place(const struct name_walk *walk, struct arena *arena)
{
	struct buf place = { 0 };

	buf_add_slice(&place, walk->behind);
	buf_add_octet(&place, 0);
	buf_add_slice(&place, walk->last);
	return arena_take(arena, &place);
}
