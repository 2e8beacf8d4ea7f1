/*
 * The table of large holders (memory_shares.h). Ordinary commands are in it
 * briefly or not at all, so a list will do.
 */
#include "server/conn/memory_shares.h"

#include <pthread.h>

#include "base/mem.h"
#include "base/panic.h"

struct memory_shares {
	pthread_mutex_t lock;
	struct list tickets;
};

static void lock(struct memory_shares *shares)
{
	/* tidy: allow pthread_mutex_lock: the limit spans loops and workers */
	MUST(pthread_mutex_lock(&shares->lock) == 0);
}

static void unlock(struct memory_shares *shares)
{
	MUST(pthread_mutex_unlock(&shares->lock) == 0);
}

struct usage {
	unsigned structures;
	size_t excess;
};

static struct usage usage_of(struct memory_shares *shares, uint64_t user_id)
{
	struct usage usage = { 0 };

	LIST_FOREACH (&shares->tickets, it) {
		const struct memory_ticket *ticket =
			LIST_ENTRY(it, struct memory_ticket, link);

		if (ticket->user_id != user_id)
			continue;
		usage.structures += ticket->structure;
		usage.excess += ticket->excess;
	}
	return usage;
}

static void update(struct memory_shares *shares, struct memory_ticket *ticket,
		   bool structure, size_t excess)
{
	if (ticket->structure || ticket->excess > 0)
		list_remove(&ticket->link);
	ticket->structure = structure;
	ticket->excess = excess;
	if (structure || excess > 0)
		list_append(&shares->tickets, &ticket->link);
}

bool memory_shares_take_structure(struct memory_shares *shares,
				  struct memory_ticket *ticket,
				  uint64_t user_id)
{
	if (ticket->structure)
		return true;
	lock(shares);
	ticket->user_id = user_id;
	if (usage_of(shares, user_id).structures < MEMORY_STRUCTURES_PER_USER)
		update(shares, ticket, true, ticket->excess);
	unlock(shares);
	return ticket->structure;
}

void memory_shares_drop_structure(struct memory_shares *shares,
				  struct memory_ticket *ticket)
{
	if (!ticket->structure)
		return;
	lock(shares);
	update(shares, ticket, false, ticket->excess);
	unlock(shares);
}

bool memory_shares_set_bytes(struct memory_shares *shares,
			     struct memory_ticket *ticket, uint64_t user_id,
			     size_t bytes)
{
	size_t excess = bytes > MEMORY_ALLOWANCE ? bytes - MEMORY_ALLOWANCE : 0;
	bool grown = excess > ticket->excess;
	bool fits;

	if (excess == ticket->excess)
		return true;
	lock(shares);
	ticket->user_id = user_id;
	update(shares, ticket, ticket->structure, excess);
	fits = !grown || usage_of(shares, user_id).excess <= MEMORY_PER_USER;
	unlock(shares);
	return fits;
}

struct memory_shares *memory_shares_new(void)
{
	struct memory_shares *shares = mem_zalloc(1, sizeof(*shares));

	MUST(pthread_mutex_init(&shares->lock, NULL) == 0);
	list_init(&shares->tickets);
	return shares;
}

void memory_shares_free(struct memory_shares **sharesp)
{
	struct memory_shares *shares = *sharesp;

	*sharesp = NULL;
	MUST(list_empty(&shares->tickets));
	MUST(pthread_mutex_destroy(&shares->lock) == 0);
	mem_free(shares);
}
