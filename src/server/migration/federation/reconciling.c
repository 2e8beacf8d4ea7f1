/*
 * LIST -> (too much: end) -> NAMES that differ, each on its way -> end
 *
 * Each record of the master's list is compared with the directory's copy here
 * as it comes. What is kept of it: a bit for each mailbox here that is there as
 * it is, and the names that only the master has here.
 *
 * Failures: the first reason ends it. What was begun goes on to its end, and a
 * copy that was hidden a moment ago comes back.
 */
#include "server/migration/federation/reconciling.h"

#include "base/digest.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "node/core/node_read.h"
#include "server/protocols/mupdate/mupdate_op.h"
#include "server/migration/federation/reconciling_impl.h"

/* Octets of names that are only at the master; the rest is for next time. */
#define NAMES_MAX (16u * 1024 * 1024)

/* ---- the end ---- */

void reconciling_end(struct reconciling *run, enum err err, const char *why)
{
	if (run->ending)
		return;
	run->ending = true;
	run->err = err;
	buf_add_str(&run->why, why);
	reconciling_give_up(run);
	proof_stop(&run->proof);
	caller_link_close(&run->master);
}

void reconciling_check(struct reconciling *run)
{
	if (run->ending && run->master_ended && run->proof_over &&
	    run->busy == 0 && !run->reading)
		run->ops->ended(run->owner, run->err, buf_cstr(&run->why));
}

static void proof_ended(struct proof *proof)
{
	struct reconciling *run =
		container_of(proof, struct reconciling, proof);

	run->proof_over = true;
	reconciling_check(run);
}

static void link_ended(struct caller_link *link, enum err err)
{
	struct reconciling *run =
		container_of(link, struct reconciling, master);

	run->master_ended = true;
	reconciling_end(run, err, buf_cstr(&link->why));
	reconciling_check(run);
}

void reconciling_stop(struct reconciling *run)
{
	reconciling_end(run, ERR_CANCELLED, "it was stopped");
}

/* ---- what is here ---- */

void reconciling_read(struct reconciling *run, read_index_done *next)
{
	run->reading = true;
	run->read = (struct read_index){
		.home = io_loop_executor(run->node->main),
		.owner = run,
	};
	replica_read_index(node_directory(run->node), &run->read, next);
}

static enum mupdate_state state_of(const struct directory_mailbox *mailbox)
{
	if (!directory_is_served(mailbox))
		return MUPDATE_GONE;
	return mailbox->state == DIRECTORY_ACTIVE ? MUPDATE_ACTIVE
						  : MUPDATE_RESERVED;
}

uint64_t reconciling_find(struct store_txn *txn, struct slice wire,
			  struct arena *arena, struct mupdate_record *record_r)
{
	struct directory_mailbox mailbox;
	struct slice name;

	*record_r = (struct mupdate_record){ .name = wire };
	if (mupdate_name_in(wire, arena, &name) ||
	    !directory_mailbox_find(txn, name, &mailbox))
		return 0;
	record_r->state = state_of(&mailbox);
	if (record_r->state == MUPDATE_GONE)
		return mailbox.state == DIRECTORY_HIDDEN && !MUTANT("M59")
			       ? mailbox.id
			       : 0;
	record_r->location = mupdate_group_location(txn, mailbox.group, arena);
	record_r->acl = arena_slice(arena, mailbox.acl);
	return mailbox.id;
}

bool reconciling_here(struct reconciling *run, struct slice name,
		      struct arena *arena, struct mupdate_record *record_r,
		      uint64_t *id_r)
{
	struct store_env *env = replica_env(node_directory(run->node));
	struct store_txn *txn;
	enum err err = env ? store_read_begin(env, &txn) : ERR_UNAVAILABLE;

	if (!err) {
		*id_r = reconciling_find(txn, name, arena, record_r);
		err = store_txn_error(txn);
		store_end(&txn);
	}
	if (err)
		reconciling_end(run, ERR_UNAVAILABLE,
				"the directory cannot be read");
	return err == ERR_NONE;
}

/* All names that nodes of this cluster have, or had: their entries are ours. */
static void read_servers(struct reconciling *run, struct store_txn *txn)
{
	struct directory_counters counters;
	struct directory_member member;
	struct directory_walk walk;
	struct slice *servers;

	directory_counters_get(txn, &counters);
	servers =
		arena_zalloc(&run->arena, counters.next_node, sizeof(*servers));
	directory_member_walk(&walk, txn);
	while (run->side.server_count < counters.next_node &&
	       directory_member_next(&walk, &member))
		servers[run->side.server_count++] =
			arena_slice(&run->arena, member.name);
	directory_walk_end(&walk);
	run->side.servers = servers;
}

/* ---- the master's list ---- */

/* One mailbox of each other server that only its administrators see. */
static void note_hidden(struct reconciling *run,
			const struct mupdate_record *record)
{
	struct slice server = directory_server_of(record->location);
	struct reconciling_other *other;

	if (record->state != MUPDATE_ACTIVE)
		return;
	for (unsigned i = 0; i < run->other_count; i++)
		if (slice_eq(run->others[i].server, server))
			return;
	if (run->other_count == OTHERS_MAX ||
	    !reconcile_is_hidden(record, buf_slice(&run->user)))
		return;
	other = &run->others[run->other_count++];
	other->server = arena_slice(&run->arena, server);
	other->hidden = arena_slice(&run->arena, record->name);
}

static void compare(struct reconciling *run,
		    const struct mupdate_record *master,
		    const struct mupdate_record *here, uint64_t id)
{
	struct reconcile_step step = reconcile_name(&run->side, here, master);

	reconcile_count(&run->count, &step);
	run->tally.names = run->count.names;
	/* What is hidden here is met when the directory is walked. */
	if (step.action == RECONCILE_DELETE && id == 0 &&
	    run->names.len < NAMES_MAX)
		pack_bytes(&run->names, master->name);
	if (step.action == RECONCILE_NOTHING && here->state != MUPDATE_GONE)
		id_set_add(&run->same, id);
	if (step.action == RECONCILE_NOTHING && run->ours.len == 0 &&
	    here->state == MUPDATE_ACTIVE)
		run->ours = arena_slice(&run->arena, master->name);
	if (here->state == MUPDATE_GONE)
		note_hidden(run, master);
}

static void record(struct caller_port *port, struct caller_call *call,
		   const void *data)
{
	const struct mupdate_record *record = data;
	struct reconciling *run =
		container_of(port, struct reconciling, master.port);
	struct arena arena = { 0 };
	struct mupdate_record here;
	uint64_t id;

	if (call != &run->list)
		reconciling_found(call, record);
	else if (!run->ending &&
		 reconciling_here(run, record->name, &arena, &here, &id))
		compare(run, record, &here, id);
	arena_fini(&arena);
	run->ops->moved(run->owner);
}

static void listed(struct reconciling *run)
{
	struct buf text = { 0 };

	run->tally.much = reconcile_is_much(&run->count);
	if (!run->tally.much || run->much || run->side.dry) {
		reconciling_go_on(run);
		return;
	}
	buf_printf(&text,
		   "%llu of the master's %llu names would be removed from it "
		   "or from this cluster; that is unusually many, so nothing "
		   "was done (list them with `murderctl reconcile --dry-run`, "
		   "apply with --yes)",
		   (unsigned long long)run->count.removals,
		   (unsigned long long)run->count.names);
	reconciling_end(run, ERR_LIMIT, buf_cstr(&text));
	buf_fini(&text);
}

/* ---- the master ---- */

static void ready(struct caller_port *port)
{
	struct reconciling *run =
		container_of(port, struct reconciling, master.port);

	mupdate_caller_list(run->master.caller,
			    caller_link_now_ms(&run->master), &run->list,
			    SLICE_NONE);
}

static void done(struct caller_port *port, struct caller_call *call,
		 struct slice text)
{
	struct reconciling *run =
		container_of(port, struct reconciling, master.port);

	if (call != &run->list)
		reconciling_answered(call, text);
	else if (call->err)
		reconciling_end(run, call->err, err_text(call->err));
	else if (!run->ending)
		listed(run);
}

/* ---- life ---- */

static void begin(struct read_index *read)
{
	struct reconciling *run = read->owner;
	struct store_txn *txn;

	run->reading = false;
	if (!run->ending && !read->err && node_read_begin(run->node, 0, &txn)) {
		read_servers(run, txn);
		store_end(&txn);
		caller_link_open(&run->master, &mupdate_caller_protocol,
				 run->node->main, &run->place,
				 buf_slice(&run->user),
				 buf_slice(&run->password), run->tls);
		return;
	}
	run->master_ended = true;
	reconciling_end(run, ERR_UNAVAILABLE, "the directory does not answer");
	reconciling_check(run);
}

static void take_order(struct reconciling *run,
		       const struct reconciling_order *order)
{
	run->place = order->master;
	run->tls = order->tls;
	run->much = order->much;
	buf_add_slice(&run->user, order->user);
	buf_add_slice(&run->password, order->password);
	run->side = (struct reconcile_side){
		.mode = order->mode,
		.dry = order->dry,
		.asks = order->asks,
	};
	run->proof = (struct proof){
		.loop = run->node->main,
		.user = buf_slice(&run->user),
		.password = buf_slice(&run->password),
		.port = order->imap_port ? order->imap_port
					 : SETTINGS_IMAP_PORT,
		.tls = order->tls,
		.done = reconciling_proved,
		.over = proof_ended,
	};
}

struct reconciling *reconciling_new(struct node *node,
				    const struct reconciling_order *order,
				    const struct reconciling_ops *ops,
				    void *owner)
{
	struct reconciling *run = mem_zalloc(1, sizeof(*run));

	run->node = node;
	run->ops = ops;
	run->owner = owner;
	take_order(run, order);
	run->master.port.ready = ready;
	run->master.port.record = record;
	run->master.port.done = done;
	run->master.ended = link_ended;
	reconciling_names_init(run);
	reconciling_read(run, begin);
	return run;
}

const struct reconciling_tally *reconciling_tally(const struct reconciling *run)
{
	return &run->tally;
}

void reconciling_free(struct reconciling **runp)
{
	struct reconciling *run = *runp;

	*runp = NULL;
	MUST(run->busy == 0 && !run->reading);
	for (size_t i = 0; i < ITEMS_MAX; i++) {
		struct reconciling_item *item = &run->items[i];

		buf_fini(&item->name);
		buf_fini(&item->refusal);
		arena_fini(&item->arenas[0]);
		arena_fini(&item->arenas[1]);
	}
	caller_link_fini(&run->master);
	proof_fini(&run->proof);
	proposal_fini(&run->proposal);
	id_set_fini(&run->same);
	buf_fini(&run->names);
	buf_fini(&run->after);
	buf_fini(&run->why);
	secret_fini(&run->password);
	buf_fini(&run->user);
	arena_fini(&run->arena);
	mem_free(run);
}
