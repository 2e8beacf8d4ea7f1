/*
 * How many octets the entries that raft keeps in memory have: libraft counts
 * entries, memory is octets (libraft.md 4).
 */
#ifndef RAFT_SIZES_H
#define RAFT_SIZES_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

struct sizes {
	uint64_t first; /* index of the first one */
	size_t count;
	size_t cap;
	uint32_t *octets;
	uint64_t total;
};

/* Empty; the next entry has this index. */
void sizes_init(struct sizes *sizes, uint64_t first);
void sizes_fini(struct sizes *sizes);

/* `index` is at most one behind the last; what stood there is replaced. */
void sizes_add(struct sizes *sizes, uint64_t index, uint32_t octets);

/* Drops all at and behind `index`. */
void sizes_truncate(struct sizes *sizes, uint64_t index);

/* Drops all before `first`. */
void sizes_cut(struct sizes *sizes, uint64_t first);

/*
 * How many entries up to `index`, counted backwards, have no more than
 * `octets` together; at least 1, at most `max`.
 */
unsigned sizes_tail(const struct sizes *sizes, uint64_t index, uint64_t octets,
		    unsigned max);

/*
 * The groups of a node share this many bytes. A group may use what the others
 * leave, and always its equal share, so the sum stays below twice the budget.
 */
#define SIZES_BUDGET (32ull * 1024 * 1024)

/* The least share: a few of the largest entries. */
#define SIZES_SHARE_MIN (1024ull * 1024)

/* One for each node; zeroed to begin with. Any thread. */
struct sizes_budget {
	_Atomic uint64_t total;
	_Atomic unsigned groups; /* that have entries */
};

/* A group that had `*counted` bytes now has `bytes`. `budget` may be NULL. */
void sizes_budget_count(struct sizes_budget *budget, uint64_t *counted,
			uint64_t bytes);

/* How many bytes a group that has `own` may keep; at most `max`. */
uint64_t sizes_budget_limit(struct sizes_budget *budget, uint64_t own,
			    uint64_t max);

#endif
