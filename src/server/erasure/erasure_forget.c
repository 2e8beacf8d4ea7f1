/*
 * The names that an erased user had, and the step of a node's wipe that takes
 * them out of its history.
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

	people_list_add(names, name);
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
			people_list_add(names, other);
	}
	directory_walk_end(&walk);
}

void erasure_list_names(struct store_txn *txn, struct slice addresses,
			struct buf *names)
{
	struct arena arena = { 0 };
	struct slice name;

	while (people_list_next(&addresses, &name))
		add_name(txn, name, &arena, names);
	arena_fini(&arena);
}

static struct logbook_erasure describe(struct store_txn *txn,
				       const struct erasure *erasure,
				       uint64_t now_ms, struct arena *arena)
{
	struct logbook_erasure result = {
		.user_id = erasure->id,
		.until_ms = erasure->deleted_ms ? erasure->deleted_ms : now_ms,
	};
	struct buf list = { 0 };
	struct slice *names;
	struct slice rest;

	erasure_list_names(txn, erasure->addresses, &list);
	rest = arena_take(arena, &list);
	for (size_t i = 0; i < rest.len; i++)
		result.name_count += rest.data[i] == 0;
	names = arena_zalloc(arena, result.name_count + 1, sizeof(*names));
	for (size_t i = 0; i < result.name_count; i++)
		names[i] = slice_cut(&rest, 0);
	result.names = names;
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
