/*
 * The step of a node's wipe that takes erased users out of its history.
 */
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/former_domain.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "server/erasure/erasures.h"
#include "server/logbook/logbook.h"

/* Also in the alias domains and the former names of its domain. */
static void add_name(struct store_txn *txn, struct slice name,
		     struct arena *arena, struct buf *names)
{
	struct directory_walk walk;
	struct directory_user user;
	struct roster_entry entry;
	struct slice local;
	struct slice domain;

	buf_add(names, &name, sizeof(name));
	names_split_user(name, &local, &domain);
	if (domain.len == 0)
		return;
	roster_walk_user(
		&walk, txn, ROSTER_ALIAS,
		slice_str(arena_printf(arena, "%c@%.*s", ALIAS_LINK_MARK,
				       SLICE_FMT(domain))));
	while (roster_next(&walk, &entry)) {
		struct slice other =
			name_in_domain(name, slice_from(entry.name, 1), arena);

		if (!directory_user_find(txn, other, &user))
			buf_add(names, &other, sizeof(other));
	}
	directory_walk_end(&walk);
}

static struct logbook_erasure describe(struct store_txn *txn,
				       const struct erasure *erasure,
				       uint64_t now_ms, struct arena *arena)
{
	struct slice rest = arena_slice(arena, erasure->addresses);
	struct logbook_erasure result = {
		.user_id = erasure->id,
		.until_ms = erasure->deleted_ms ? erasure->deleted_ms : now_ms,
	};
	struct buf names = { 0 };
	struct slice name;
	void *copy;

	while (people_list_next(&rest, &name))
		add_name(txn, name, arena, &names);
	result.name_count = names.len / sizeof(name);
	copy = arena_zalloc(arena, result.name_count + 1, sizeof(name));
	if (names.len > 0)
		memcpy(copy, names.data, names.len);
	result.names = copy;
	buf_fini(&names);
	return result;
}

/* A wipe may begin between the request and the step to WIPING. */
struct flow_next erasure_forget_await(struct flow *flow, unsigned next)
{
	struct erasure erasure = { .id = 0 };
	struct arena arena = { 0 };
	struct buf all = { 0 };
	struct flow_next result;
	struct store_txn *txn;

	if (!node_read_begin(flow->node, 0, &txn))
		return flow_check(flow, ERR_UNAVAILABLE, next);
	while (erasure_next(txn, erasure.id, true, &erasure)) {
		struct logbook_erasure one;

		if (erasure.step > ERASURE_WIPING)
			continue;
		one = describe(txn, &erasure, node_time_ms(flow->node), &arena);
		buf_add(&all, &one, sizeof(one));
	}
	if (!node_read_end(&txn))
		result = flow_check(flow, ERR_UNAVAILABLE, next);
	else if (all.len == 0)
		result = flow_go(flow, next);
	else
		result = logbook_erase_await(
			flow, (const void *)all.data,
			all.len / sizeof(struct logbook_erasure), next);
	buf_fini(&all);
	arena_fini(&arena);
	return result;
}
