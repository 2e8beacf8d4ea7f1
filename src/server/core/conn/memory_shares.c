/*
 * The table of large holders (memory_shares.h). Ordinary commands are in it
 * briefly or not at all.
 */
#include "server/core/conn/memory_shares.h"

#include "base/compare.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/pools/fixed_pool.h"
#include "base/threads/mutex.h"
#include "base/tree.h"

struct memory_user {
	struct tree_node node; /* first */
	uint64_t id;
	struct list tickets;
	struct list waiting; /* reads; only while another one runs */
	unsigned structures;
	unsigned reads;
	size_t reserved;
	uint64_t excess;
	uint64_t staying; /* counted bytes that an eviction would free */
	uint64_t leaving; /* the other ones */
};

struct memory_shares {
	pthread_mutex_t lock;
	struct tree users; /* that hold anything */
	struct memory_stats stats;
	uint64_t staying;
	size_t reserved;
	unsigned extra_turns; /* beyond the first of each user */
};

/* ---- users ---- */

static struct memory_user *user_get(struct memory_shares *shares, uint64_t id)
{
	struct tree_node *node = tree_find(&shares->users, &id);
	struct memory_user *user;

	if (node)
		return TREE_ENTRY(node, struct memory_user, node);
	user = mem_zalloc(1, sizeof(*user));
	user->id = id;
	list_init(&user->tickets);
	list_init(&user->waiting);
	MUST(!tree_insert(&shares->users, &user->node));
	return user;
}

static void user_put(struct memory_shares *shares, struct memory_user *user)
{
	if (!list_empty(&user->tickets) || user->reads > 0)
		return;
	tree_remove(&shares->users, &user->node);
	mem_free(user);
}

static void ticket_enter(struct memory_shares *shares,
			 struct memory_ticket *ticket, uint64_t user_id)
{
	if (ticket->user)
		return;
	ticket->user = user_get(shares, user_id);
	ticket->leaving = !ticket->evict;
	list_append(&ticket->user->tickets, &ticket->link);
}

static void ticket_leave_if_empty(struct memory_shares *shares,
				  struct memory_ticket *ticket)
{
	if (ticket->structure || ticket->excess > 0 || ticket->counted > 0 ||
	    ticket->reserved > 0)
		return;
	list_remove(&ticket->link);
	user_put(shares, ticket->user);
	ticket->user = NULL;
}

/* ---- structures and reads ---- */

/* A user's first turn never waits, so other users cannot hold it up. */
static bool turn_take(struct memory_shares *shares, unsigned *held,
		      unsigned max)
{
	if (*held > 0) {
		if (*held >= max ||
		    shares->extra_turns >=
			    shares->stats.budget / MEMORY_PER_TURN)
			return false;
		shares->extra_turns++;
	}
	++*held;
	return true;
}

static void turn_drop(struct memory_shares *shares, unsigned *held)
{
	MUST(*held > 0);
	if (--*held > 0)
		shares->extra_turns--;
}

bool memory_shares_take_structure(struct memory_shares *shares,
				  struct memory_ticket *ticket,
				  uint64_t user_id)
{
	if (ticket->structure)
		return true;
	mutex_lock(&shares->lock);
	ticket_enter(shares, ticket, user_id);
	ticket->structure = turn_take(shares, &ticket->user->structures,
				      MEMORY_STRUCTURES_PER_USER);
	ticket_leave_if_empty(shares, ticket);
	mutex_unlock(&shares->lock);
	return ticket->structure;
}

void memory_shares_drop_structure(struct memory_shares *shares,
				  struct memory_ticket *ticket)
{
	if (!ticket->structure)
		return;
	mutex_lock(&shares->lock);
	ticket->structure = false;
	turn_drop(shares, &ticket->user->structures);
	ticket_leave_if_empty(shares, ticket);
	mutex_unlock(&shares->lock);
}

bool memory_shares_begin_read(struct memory_shares *shares,
			      struct memory_read *read, uint64_t user_id)
{
	bool granted;

	mutex_lock(&shares->lock);
	read->user = user_get(shares, user_id);
	granted = list_empty(&read->user->waiting) &&
		  turn_take(shares, &read->user->reads, MEMORY_READS_PER_USER);
	if (!granted)
		list_append(&read->user->waiting, &read->link);
	mutex_unlock(&shares->lock);
	return granted;
}

void memory_shares_end_read(struct memory_shares *shares,
			    struct memory_read *read)
{
	struct memory_user *user = read->user;

	mutex_lock(&shares->lock);
	turn_drop(shares, &user->reads);
	while (!list_empty(&user->waiting) &&
	       turn_take(shares, &user->reads, MEMORY_READS_PER_USER)) {
		struct memory_read *next = LIST_ENTRY(list_take(&user->waiting),
						      struct memory_read, link);

		next->granted(next);
	}
	user_put(shares, user);
	mutex_unlock(&shares->lock);
}

/* ---- bytes ---- */

/* `change` may be negative, modulo 2^64. */
static void account(struct memory_shares *shares,
		    const struct memory_ticket *ticket, uint64_t change)
{
	shares->stats.used += change;
	if (ticket->leaving) {
		ticket->user->leaving += change;
	} else {
		ticket->user->staying += change;
		shares->staying += change;
	}
}

/* `user` itself, unless another holds more. */
static struct memory_user *heaviest(const struct memory_shares *shares,
				    struct memory_user *user)
{
	TREE_FOREACH (&shares->users, it) {
		struct memory_user *other =
			TREE_ENTRY(it, struct memory_user, node);

		if (other->staying > user->staying)
			user = other;
	}
	return user;
}

static void evict_largest(struct memory_shares *shares,
			  struct memory_user *user)
{
	struct memory_ticket *largest = NULL;

	LIST_FOREACH (&user->tickets, it) {
		struct memory_ticket *ticket =
			LIST_ENTRY(it, struct memory_ticket, link);

		if (!ticket->leaving &&
		    (!largest || ticket->counted > largest->counted))
			largest = ticket;
	}
	MUST(largest);
	account(shares, largest, -(uint64_t)largest->counted);
	largest->leaving = true;
	account(shares, largest, largest->counted);
	shares->stats.refusals++;
	largest->evict(largest);
}

static enum memory_verdict make_room(struct memory_shares *shares,
				     struct memory_user *user)
{
	/* Or closing connections would be a way around the budget. */
	if (shares->stats.used > shares->stats.budget &&
	    user->leaving > MEMORY_ALLOWANCE) {
		fixed_pool_refuse(POOL_MEMORY);
		return MEMORY_NODE_FULL;
	}
	while (shares->staying > 0 &&
	       !fixed_pool_admits(POOL_MEMORY, shares->staying - 1,
				  shares->stats.budget)) {
		struct memory_user *victim = heaviest(shares, user);

		if (victim == user)
			return MEMORY_NODE_FULL;
		evict_largest(shares, victim);
	}
	return MEMORY_FITS;
}

enum memory_verdict memory_shares_set_bytes(struct memory_shares *shares,
					    struct memory_ticket *ticket,
					    uint64_t user_id, size_t bytes)
{
	size_t excess =
		ticket->lasting +
		(bytes > MEMORY_ALLOWANCE ? bytes - MEMORY_ALLOWANCE : 0);
	size_t counted = ticket->lasting + bytes / MEMORY_STEP * MEMORY_STEP;
	bool excess_grows = ticket->evict && excess > ticket->excess;
	bool counted_grows = ticket->evict && counted > ticket->counted;
	enum memory_verdict verdict = MEMORY_FITS;

	if (excess == ticket->excess && counted == ticket->counted)
		return MEMORY_FITS;
	mutex_lock(&shares->lock);
	ticket_enter(shares, ticket, user_id);
	ticket->user->excess += (uint64_t)excess - ticket->excess;
	account(shares, ticket, (uint64_t)counted - ticket->counted);
	ticket->excess = excess;
	ticket->counted = counted;
	if (excess_grows && ticket->user->excess > MEMORY_PER_USER)
		verdict = MEMORY_USER_FULL;
	else if (counted_grows)
		verdict = make_room(shares, ticket->user);
	shares->stats.refusals += verdict != MEMORY_FITS;
	ticket_leave_if_empty(shares, ticket);
	mutex_unlock(&shares->lock);
	return verdict;
}

/* ---- spare memory ---- */

static size_t spare_of(const struct memory_stats *stats)
{
	uint64_t bytes = stats->used < stats->budget
				 ? (stats->budget - stats->used) / 4
				 : 0;

	return bytes < MEMORY_SPARE_MAX ? (size_t)bytes : MEMORY_SPARE_MAX;
}

size_t memory_shares_spare(struct memory_shares *shares)
{
	struct memory_stats stats = memory_shares_stats(shares);

	return spare_of(&stats);
}

static size_t fit(size_t bytes, size_t used, size_t max)
{
	if (used >= max)
		return 0;
	return bytes < max - used ? bytes : max - used;
}

size_t memory_shares_reserve(struct memory_shares *shares,
			     struct memory_ticket *ticket, uint64_t user_id,
			     size_t bytes)
{
	mutex_lock(&shares->lock);
	ticket_enter(shares, ticket, user_id);
	shares->reserved -= ticket->reserved;
	ticket->user->reserved -= ticket->reserved;
	if (bytes > ticket->reserved) {
		size_t spare = spare_of(&shares->stats);

		bytes = fit(bytes, shares->reserved, spare);
		bytes = fit(bytes, ticket->user->reserved, spare / 4);
	}
	ticket->reserved = bytes;
	shares->reserved += bytes;
	ticket->user->reserved += bytes;
	ticket_leave_if_empty(shares, ticket);
	mutex_unlock(&shares->lock);
	return bytes;
}

/* ---- the table ---- */

void memory_shares_set_budget(struct memory_shares *shares, uint64_t budget)
{
	mutex_lock(&shares->lock);
	shares->stats.budget = budget;
	mutex_unlock(&shares->lock);
}

struct memory_stats memory_shares_stats(struct memory_shares *shares)
{
	struct memory_stats stats;

	mutex_lock(&shares->lock);
	stats = shares->stats;
	mutex_unlock(&shares->lock);
	return stats;
}

struct memory_shares *memory_shares_new(uint64_t budget)
{
	struct memory_shares *shares = mem_zalloc(1, sizeof(*shares));

	/* tidy: allow mutex_init: the limit spans loops and workers */
	mutex_init(&shares->lock);
	tree_init(&shares->users, compare_u64,
		  TREE_KEY(struct memory_user, node, id));
	shares->stats.budget = budget;
	return shares;
}

void memory_shares_free(struct memory_shares **sharesp)
{
	struct memory_shares *shares = *sharesp;

	*sharesp = NULL;
	MUST(tree_empty(&shares->users));
	mutex_fini(&shares->lock);
	mem_free(shares);
}
