/*
 * Passes through the gate (gate.h).
 *
 * There is no lock. A pass reads the directory and enters in one turn of its
 * loop, and a migrator's count runs on that loop after the hold was applied. So
 * the pass either sees the hold or is counted.
 */
#include "server/accounts/foreign/gate.h"

#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/core/node_read.h"
#include "node/settings/user_names.h"
#include "server/core/conn/loop.h"
#include "server/accounts/foreign/gate_impl.h"

/* How often a waiting pass reads the directory. */
#define GATE_POLL_MS 20

static struct gate_loop *part_of(const struct server_loop *loop)
{
	return &loop->node->server->gate->loops[loop->number];
}

static uint64_t now_ms(const struct server_loop *loop)
{
	return clock_mono_ms(io_loop_clock(loop->io));
}

/* ---- after a start ---- */

static void confirmed(struct flow *probe)
{
	struct gate_loop *part = probe->owner;

	part->confirmed |= !probe->err;
	atomic_fetch_sub(&part->gate->busy, 1);
}

static void confirm(struct server_loop *loop)
{
	struct gate_loop *part = part_of(loop);

	part->confirmed =
		replica_is_fresh(node_directory(loop->node), UINT32_MAX);
	if (part->confirmed || flow_is_active(&part->probe))
		return;
	atomic_fetch_add(&part->gate->busy, 1);
	flow_init(&part->probe, loop->node, loop->io, part);
	flow_start(&part->probe, &flow_majority_probe, confirmed);
}

/* ---- passes ---- */

static bool is_open(const struct server_loop *loop, struct store_txn *txn,
		    struct slice name, bool shared)
{
	bool held = shared ? directory_tree_is_held(txn, name)
			   : directory_user_is_held(txn, name);

	return part_of(loop)->confirmed && !held && !store_txn_error(txn);
}

bool gate_is_open(const struct server_loop *loop, struct store_txn *txn,
		  struct slice user)
{
	return is_open(loop, txn, user, false);
}

static bool has_opened(const struct gate_pass *pass)
{
	struct store_txn *txn;
	bool open;

	if (!node_read_begin(pass->loop->node, 0, &txn))
		return false;
	open = is_open(pass->loop, txn, buf_slice(&pass->user), pass->shared);
	store_end(&txn);
	return open;
}

static void poll_directory(struct timer *timer)
{
	struct gate_pass *pass = container_of(timer, struct gate_pass, timer);
	struct server_loop *loop = pass->loop;
	bool current = part_of(loop)->confirmed;
	uint64_t max_ms = current ? GATE_WAIT_MAX_MS : 2 * REPLICA_READ_MS;
	bool open = has_opened(pass);

	if (open || loop->stop || now_ms(loop) - pass->since_ms >= max_ms) {
		gate_leave(pass);
		pass->wake(pass, open ? ERR_NONE : ERR_UNAVAILABLE);
		return;
	}
	if (!current)
		confirm(loop);
	timer_set(io_loop_timers(loop->io), timer, GATE_POLL_MS);
}

void gate_pass_init(struct gate_pass *pass, struct server_loop *loop,
		    gate_wake *wake)
{
	*pass = (struct gate_pass){ .wake = wake, .loop = loop };
	list_init(&pass->link);
	timer_init(&pass->timer, poll_directory);
}

static bool enter(struct gate_pass *pass, struct store_txn *txn)
{
	struct server_loop *loop = pass->loop;

	MUST(pass->place == GATE_OUTSIDE);
	if (is_open(loop, txn, buf_slice(&pass->user), pass->shared)) {
		pass->place = GATE_INSIDE;
		list_append(&part_of(loop)->inside, &pass->link);
		return true;
	}
	pass->place = GATE_WAITING;
	pass->since_ms = now_ms(loop);
	timer_set(io_loop_timers(loop->io), &pass->timer, 0);
	return false;
}

bool gate_enter(struct gate_pass *pass, struct store_txn *txn,
		struct slice user)
{
	buf_add_slice(&pass->user, user);
	pass->shared = false;
	return enter(pass, txn);
}

bool gate_add_tree(struct slice mailbox, struct buf *name)
{
	if (names_add_owner(mailbox, name))
		return false;
	buf_add_slice(name, names_root(mailbox));
	return true;
}

bool gate_enter_tree(struct gate_pass *pass, struct store_txn *txn,
		     struct slice mailbox)
{
	pass->shared = gate_add_tree(mailbox, &pass->user);
	return enter(pass, txn);
}

void gate_leave(struct gate_pass *pass)
{
	if (pass->place == GATE_OUTSIDE)
		return;
	pass->place = GATE_OUTSIDE;
	list_remove(&pass->link);
	timer_stop(io_loop_timers(pass->loop->io), &pass->timer);
	buf_fini(&pass->user);
}

/* A user of the default backend has no stored name until the migration. */
static bool is_of_user(const struct gate_pass *pass, struct slice user,
		       bool shared)
{
	if (shared || pass->shared)
		return shared == pass->shared &&
		       slice_eq(buf_slice(&pass->user), user);
	return user_names_are_alike(
		buf_slice(&pass->user), user,
		user_names_default_domain(pass->loop->node->settings));
}

unsigned gate_count_inside(struct server_loop *loop, struct slice user,
			   bool shared)
{
	struct list *inside = &part_of(loop)->inside;
	unsigned count = 0;
	struct list unseen;
	struct list *link;

	/* `hurry` may make any pass leave. */
	list_init(&unseen);
	list_splice(&unseen, inside);
	while ((link = list_take(&unseen))) {
		struct gate_pass *pass =
			LIST_ENTRY(link, struct gate_pass, link);

		list_append(inside, link);
		if (pass->hurry && is_of_user(pass, user, shared))
			pass->hurry(pass);
	}
	LIST_FOREACH (inside, it)
		count += is_of_user(LIST_ENTRY(it, struct gate_pass, link),
				    user, shared);
	return count;
}

/* ---- the service ---- */

struct gate *gate_new(struct node *node)
{
	unsigned count = node->server->loop_count;
	struct gate *gate = mem_zalloc(1, sizeof(*gate));

	gate->node = node;
	gate->loops = mem_zalloc(count, sizeof(*gate->loops));
	for (unsigned i = 0; i < count; i++) {
		gate->loops[i].gate = gate;
		list_init(&gate->loops[i].inside);
	}
	list_init(&gate->drains);
	return gate;
}

bool gate_is_busy(const struct gate *gate)
{
	return atomic_load(&gate->busy) > 0 || !list_empty(&gate->drains);
}

void gate_free(struct gate **gatep)
{
	struct gate *gate = *gatep;

	*gatep = NULL;
	mem_free(gate->loops);
	mem_free(gate);
}
