/*
 * The table of uploads (upload_shares.h). It has fewer than 1,024 entries and
 * is searched only at a limit, so a list will do.
 */
#include "server/core/conn/upload_shares.h"

#include "base/compare.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/pools/fixed_pool.h"
#include "base/threads/mutex.h"
#include "base/tree.h"

struct upload_owner {
	struct tree_node node; /* first */
	uint64_t id;
	unsigned count; /* includes an upload that is asking to enter */
};

struct upload_shares {
	pthread_mutex_t lock;
	unsigned max;
	unsigned per_user;
	struct list tickets; /* oldest first */
	unsigned count;
	struct tree owners;
};

static struct upload_owner *owner_ref(struct upload_shares *shares, uint64_t id)
{
	struct upload_owner *owner = mem_zalloc(1, sizeof(*owner));
	struct tree_node *known;

	owner->id = id;
	known = tree_insert(&shares->owners, &owner->node);
	if (known) {
		mem_free(owner);
		owner = TREE_ENTRY(known, struct upload_owner, node);
	}
	owner->count++;
	return owner;
}

static void owner_unref(struct upload_shares *shares,
			struct upload_owner *owner)
{
	if (--owner->count > 0)
		return;
	tree_remove(&shares->owners, &owner->node);
	mem_free(owner);
}

static void forget(struct upload_shares *shares, struct upload_ticket *ticket)
{
	list_remove(&ticket->link);
	shares->count--;
	owner_unref(shares, ticket->owner);
	ticket->owner = NULL;
}

/* ---- making room ---- */

/* The upload with the oldest input, of `owner` or, if that is NULL, of all. */
static struct upload_ticket *find_quietest(struct upload_shares *shares,
					   const struct upload_owner *owner)
{
	struct upload_ticket *quietest = NULL;

	LIST_FOREACH (&shares->tickets, it) {
		struct upload_ticket *ticket =
			LIST_ENTRY(it, struct upload_ticket, link);

		if ((!owner || ticket->owner == owner) &&
		    (!quietest || atomic_load(&ticket->active_ms) <
					  atomic_load(&quietest->active_ms)))
			quietest = ticket;
	}
	return quietest;
}

static struct upload_ticket *find_stalled(struct upload_shares *shares,
					  const struct upload_owner *owner,
					  uint64_t now_ms)
{
	struct upload_ticket *ticket = find_quietest(shares, owner);

	if (ticket &&
	    atomic_load(&ticket->active_ms) + UPLOAD_STALLED_MS <= now_ms)
		return ticket;
	return NULL;
}

/*
 * The node is full. The MTA cannot be told from other LMTP clients, so a new
 * delivery takes the place of the quietest one rather than being refused.
 */
static struct upload_ticket *find_victim(struct upload_shares *shares,
					 const struct upload_owner *newcomer,
					 uint64_t now_ms)
{
	struct upload_ticket *stalled = find_stalled(shares, NULL, now_ms);
	const struct upload_owner *largest = newcomer;

	if (stalled)
		return stalled;
	TREE_FOREACH (&shares->owners, it) {
		const struct upload_owner *owner =
			TREE_ENTRY(it, struct upload_owner, node);

		if (owner->count > largest->count)
			largest = owner;
	}
	if (largest == newcomer && newcomer->id != UPLOAD_OWNER_LMTP)
		return NULL;
	return find_quietest(shares, largest);
}

static bool make_room(struct upload_shares *shares,
		      const struct upload_owner *owner, uint64_t now_ms)
{
	struct upload_ticket *victim;

	if (owner->id != UPLOAD_OWNER_LMTP && owner->count > shares->per_user)
		victim = find_stalled(shares, owner, now_ms);
	else if (!fixed_pool_admits(POOL_UPLOADS, shares->count, shares->max))
		victim = find_victim(shares, owner, now_ms);
	else
		return true;
	if (!victim)
		return false;
	forget(shares, victim);
	victim->evict(victim);
	return true;
}

/* ---- tickets ---- */

bool upload_shares_enter(struct upload_shares *shares,
			 struct upload_ticket *ticket, uint64_t owner_id,
			 uint64_t now_ms)
{
	struct upload_owner *owner;
	bool admitted;

	atomic_store(&ticket->active_ms, now_ms);
	mutex_lock(&shares->lock);
	MUST(!ticket->owner);
	owner = owner_ref(shares, owner_id);
	admitted = make_room(shares, owner, now_ms);
	if (admitted) {
		ticket->owner = owner;
		list_append(&shares->tickets, &ticket->link);
		shares->count++;
	} else {
		owner_unref(shares, owner);
	}
	mutex_unlock(&shares->lock);
	return admitted;
}

void upload_shares_leave(struct upload_shares *shares,
			 struct upload_ticket *ticket)
{
	mutex_lock(&shares->lock);
	if (ticket->owner)
		forget(shares, ticket);
	mutex_unlock(&shares->lock);
}

/* ---- life ---- */

struct upload_shares *upload_shares_new(unsigned max, unsigned per_user)
{
	struct upload_shares *shares = mem_zalloc(1, sizeof(*shares));

	/* tidy: allow mutex_init: the limits span all session loops */
	mutex_init(&shares->lock);
	shares->max = max;
	shares->per_user = per_user;
	list_init(&shares->tickets);
	tree_init(&shares->owners, compare_u64,
		  TREE_KEY(struct upload_owner, node, id));
	return shares;
}

void upload_shares_set_limits(struct upload_shares *shares, unsigned max,
			      unsigned per_user)
{
	mutex_lock(&shares->lock);
	shares->max = max;
	shares->per_user = per_user;
	mutex_unlock(&shares->lock);
}

void upload_shares_free(struct upload_shares **sharesp)
{
	struct upload_shares *shares = *sharesp;

	*sharesp = NULL;
	MUST(shares->count == 0);
	mutex_fini(&shares->lock);
	mem_free(shares);
}
