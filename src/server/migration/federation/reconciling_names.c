/*
 * Names that differ: each goes its way (reconcile_way), many side by side.
 *
 * LOOK and what is written at the master are its commands, one a name. Another
 * server, a person and the directory are asked about one name at a time: who
 * needs them waits for its turn, and has it to its end, so that nobody has to
 * wait while a copy is hidden for a moment.
 *
 * Failures: when the run is ending, each name goes on as if the master were
 * lost, which brings a hidden copy back. Where the directory has no majority,
 * that is tried until it has one; a node that stops waits a little for it.
 */
#include "base/log.h"
#include "base/pack.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/directory_command.h"
#include "mupdate/command.h"
#include "node/core/node_read.h"
#include "node/core/trust/trust.h"
#include "server/core/conn/server.h"
#include "server/protocols/mupdate/mupdate_op.h"
#include "server/migration/federation/reconciling_impl.h"

#define LOOK_MAX 2000      /* rows of the directory in one turn */
#define SHOW_AGAIN_MS 1000 /* after a refusal */

static void go(struct reconciling_item *item);

/* Behind whatever has led a name on. May free the run. */
static void stepped(struct reconciling *run)
{
	run->ops->moved(run->owner);
	reconciling_go_on(run);
	caller_link_settle(&run->master);
	reconciling_check(run);
}

static bool is_lost(const struct reconciling *run)
{
	return run->ending || !caller_takes(run->master.caller);
}

/* ---- the end of a way ---- */

static uint64_t *place_in_tally(struct reconciling_item *item)
{
	struct reconciling_tally *tally = &item->run->tally;

	if (err_outcome(item->way.err) == OUTCOME_NOT_DONE)
		return &tally->refused;
	if (item->way.err)
		return &tally->left;
	switch (item->way.step.action) {
	case RECONCILE_ACTIVATE:
		return &tally->activated;
	case RECONCILE_DELETE:
		return &tally->deleted;
	case RECONCILE_QUARANTINE:
		return &tally->quarantined;
	case RECONCILE_LEAVE:
	case RECONCILE_ASK:
	case RECONCILE_NOTHING:
		break;
	}
	return &tally->left;
}

static void tell(struct reconciling_item *item)
{
	const struct reconciling *run = item->run;
	struct buf text = { 0 };

	/* Nothing, or somebody works on it just now. */
	if (item->way.step.action == RECONCILE_NOTHING ||
	    item->way.err == ERR_STALE)
		return;
	++*place_in_tally(item);
	reconcile_tell(&item->way.step, &text);
	if (item->way.err)
		buf_printf(&text, ": %s, %s",
			   err_outcome(item->way.err) == OUTCOME_NOT_DONE
				   ? "not done"
				   : "outcome unknown",
			   item->refusal.len ? buf_cstr(&item->refusal)
					     : err_text(item->way.err));
	run->ops->tell(run->owner, item->way.step.action, buf_slice(&text));
	buf_fini(&text);
}

static void next_turn(struct reconciling *run)
{
	struct list *link = run->turn ? NULL : list_take(&run->queue);

	if (link)
		go(LIST_ENTRY(link, struct reconciling_item, link));
}

static void end_item(struct reconciling_item *item)
{
	struct reconciling *run = item->run;

	tell(item);
	run->node->server->hiding -= item->hides;
	item->hides = false;
	list_append(&run->idle, &item->link);
	run->busy--;
	if (run->turn == item)
		run->turn = NULL;
	next_turn(run);
}

/* ---- steps ---- */

/* Instead of the step that was to be done: nothing more can be looked at. */
static void lose(struct reconciling_item *item)
{
	reconcile_lost(&item->way);
	go(item);
}

static void look(struct reconciling_item *item)
{
	struct reconciling *run = item->run;
	struct mupdate_record here;
	struct arena *arena;
	uint64_t id;

	item->arena ^= 1;
	arena = &item->arenas[item->arena];
	arena_clear(arena);
	if (!reconciling_here(run, buf_slice(&item->name), arena, &here, &id)) {
		lose(item);
		return;
	}
	if (here.state == MUPDATE_GONE && id != 0) {
		item->id = id;
		reconcile_resume(&item->way);
	}
	item->before = here.state;
	item->master = (struct mupdate_record){ .name = here.name };
	mupdate_caller_find(run->master.caller,
			    caller_link_now_ms(&run->master), &item->call,
			    here.name);
}

static void looked(struct reconciling_item *item)
{
	struct mupdate_record here;
	uint64_t id;

	if (!reconciling_here(item->run, buf_slice(&item->name),
			      &item->arenas[item->arena], &here, &id)) {
		reconcile_lost(&item->way);
		return;
	}
	if (id != 0)
		item->id = id;
	reconcile_looked(&item->way, item->before, &here, &item->master);
}

static void write_master(struct reconciling_item *item,
			 enum mupdate_write write)
{
	struct reconciling *run = item->run;
	const struct mupdate_record *was = &item->way.step.here;
	struct mupdate_record here;
	uint64_t id;

	if (!reconciling_here(run, was->name, &item->arenas[item->arena], &here,
			      &id)) {
		lose(item);
	} else if (here.state != was->state) {
		reconcile_done(&item->way, ERR_STALE);
		go(item);
	} else {
		mupdate_caller_write(
			run->master.caller, caller_link_now_ms(&run->master),
			&item->call, write, here.name, here.location, here.acl);
	}
}

/* It was refused, for now: there is no majority, or no room. */
static bool comes_back_later(const struct reconciling_item *item, enum err err)
{
	return item->way.todo == RECONCILE_TO_SHOW && err != ERR_NOTFOUND &&
	       err_outcome(err) == OUTCOME_NOT_DONE &&
	       !item->run->node->stopping;
}

static void quarantined(struct proposal *proposal)
{
	struct reconciling *run = proposal->owner;
	struct reconciling_item *item = run->turn;

	if (comes_back_later(item, proposal->err)) {
		timer_set(io_loop_timers(run->node->main), &run->again,
			  SHOW_AGAIN_MS);
		return;
	}
	reconcile_done(&item->way, proposal->err);
	if (item->way.step.reason == RECONCILE_STUCK)
		LOG_ERROR("%s is in quarantine and may exist on no other "
			  "server: restore it with `murderctl mailbox release`",
			  buf_cstr(&item->name));
	go(item);
	stepped(run);
}

static void quarantine(struct reconciling_item *item,
		       enum directory_quarantine_how how)
{
	struct reconciling *run = item->run;
	const struct directory_quarantine command = { .id = item->id,
						      .how = how };

	if (how == DIRECTORY_HIDE) {
		item->hides = true;
		run->node->server->hiding++;
	}
	proposal_fini(&run->proposal);
	proposal_init(&run->proposal, io_loop_executor(run->node->main), run);
	MUST(directory_quarantine_encode(&command, &run->proposal.body) ==
	     ERR_NONE);
	run->proposal.kind = DIRECTORY_QUARANTINE;
	run->proposal.version = DIRECTORY_COMMAND_VERSION;
	trust_propose(run->node, 0, node_proposer(run->node, 0), &run->proposal,
		      quarantined);
}

static void show_again(struct timer *timer)
{
	struct reconciling *run =
		container_of(timer, struct reconciling, again);

	quarantine(run->turn, DIRECTORY_BRING_BACK);
}

static void prove(struct reconciling_item *item)
{
	struct reconciling *run = item->run;
	struct slice server =
		directory_server_of(item->way.step.master.location);

	run->question = (struct proof_question){
		.server = server,
		.name = buf_slice(&item->name),
		.ours = run->ours,
	};
	for (unsigned i = 0; i < run->other_count; i++)
		if (slice_eq(run->others[i].server, server) &&
		    !slice_eq(run->others[i].hidden, run->question.name))
			run->question.hidden = run->others[i].hidden;
	proof_ask(&run->proof, &run->question);
}

void reconciling_proved(struct proof *proof, enum reconcile_proof answer)
{
	struct reconciling *run =
		container_of(proof, struct reconciling, proof);
	struct reconciling_item *item = run->turn;

	if (run->ending)
		reconcile_lost(&item->way);
	else
		reconcile_proved(&item->way, answer);
	go(item);
	stepped(run);
}

static void confirm(struct reconciling_item *item)
{
	struct buf text = { 0 };

	reconcile_tell(&item->way.step, &text);
	item->run->ops->ask(item->run->owner, buf_slice(&text));
	buf_fini(&text);
}

void reconciling_answer(struct reconciling *run, bool yes)
{
	struct reconciling_item *item = run->turn;

	if (!item || item->way.todo != RECONCILE_TO_CONFIRM)
		return;
	reconcile_confirmed(&item->way, yes);
	go(item);
	stepped(run);
}

/* ---- ways ---- */

static bool has_turn(struct reconciling_item *item)
{
	struct reconciling *run = item->run;

	if (!run->turn)
		run->turn = item;
	if (run->turn != item)
		list_append(&run->queue, &item->link);
	return run->turn == item;
}

/* Only what is here can still be done. */
static bool needs_master(const struct reconcile_way *way)
{
	return way->todo != RECONCILE_TO_SHOW &&
	       way->todo != RECONCILE_TO_KEEP && way->todo != RECONCILE_TO_END;
}

static void go(struct reconciling_item *item)
{
	if (needs_master(&item->way) && is_lost(item->run))
		reconcile_lost(&item->way);
	switch (item->way.todo) {
	case RECONCILE_TO_LOOK:
		look(item);
		break;
	case RECONCILE_TO_RESERVE:
		write_master(item, MUPDATE_RESERVE);
		break;
	case RECONCILE_TO_ACTIVATE:
		write_master(item, MUPDATE_ACTIVATE);
		break;
	case RECONCILE_TO_DELETE:
		write_master(item, MUPDATE_DELETE);
		break;
	case RECONCILE_TO_PROVE:
		if (has_turn(item))
			prove(item);
		break;
	case RECONCILE_TO_CONFIRM:
		if (has_turn(item))
			confirm(item);
		break;
	case RECONCILE_TO_HIDE:
		if (has_turn(item))
			quarantine(item, DIRECTORY_HIDE);
		break;
	case RECONCILE_TO_SHOW:
		if (has_turn(item))
			quarantine(item, DIRECTORY_BRING_BACK);
		break;
	case RECONCILE_TO_KEEP:
		if (has_turn(item))
			quarantine(item, DIRECTORY_CONFIRM);
		break;
	case RECONCILE_TO_END:
		end_item(item);
		break;
	}
}

void reconciling_found(struct caller_call *call,
		       const struct mupdate_record *record)
{
	struct reconciling_item *item =
		container_of(call, struct reconciling_item, call);
	struct arena *arena = &item->arenas[item->arena];

	item->master.state = record->state;
	item->master.location = arena_slice(arena, record->location);
	item->master.acl = arena_slice(arena, record->acl);
}

void reconciling_answered(struct caller_call *call, struct slice text)
{
	struct reconciling_item *item =
		container_of(call, struct reconciling_item, call);

	buf_clear(&item->refusal);
	if (item->way.todo != RECONCILE_TO_LOOK) {
		if (call->err)
			buf_add_slice(&item->refusal, text);
		reconcile_done(&item->way, call->err);
	} else if (call->err) {
		reconcile_lost(&item->way);
	} else {
		looked(item);
	}
	go(item);
	stepped(item->run);
}

void reconciling_give_up(struct reconciling *run)
{
	struct list *link;

	while ((link = list_take(&run->queue))) {
		struct reconciling_item *item =
			LIST_ENTRY(link, struct reconciling_item, link);

		reconcile_lost(&item->way);
		end_item(item);
	}
	if (run->turn && run->turn->way.todo == RECONCILE_TO_CONFIRM)
		go(run->turn);
}

void reconciling_names_init(struct reconciling *run)
{
	timer_init(&run->again, show_again);
	list_init(&run->idle);
	list_init(&run->queue);
	for (size_t i = 0; i < ITEMS_MAX; i++) {
		run->items[i].run = run;
		list_append(&run->idle, &run->items[i].link);
	}
}

/* ---- more names ---- */

static void begin_names(struct reconciling *run)
{
	struct unpack names = unpack_of(buf_slice(&run->names));

	while (names.rest.len > 0 && run->busy < ITEMS_MAX && !is_lost(run)) {
		struct list *link = list_take(&run->idle);
		struct reconciling_item *item;

		MUST(link); /* not all are busy */
		item = LIST_ENTRY(link, struct reconciling_item, link);
		run->busy++;
		buf_set(&item->name, unpack_bytes(&names, MUPDATE_COMMAND_MAX));
		reconcile_begin(&item->way, &run->side);
		go(item);
	}
	buf_drop(&run->names, run->names.len - names.rest.len);
}

/* Adds those of the next mailboxes here that the master has not as they are. */
static void walk(struct reconciling *run, struct store_txn *txn)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct arena arena = { 0 };
	unsigned looked = 0;

	directory_mailbox_walk(&walk, txn, SLICE_NONE, buf_slice(&run->after));
	while (looked < LOOK_MAX && !run->walked) {
		run->walked = !directory_mailbox_next(&walk, &mailbox);
		looked++;
		if (!run->walked &&
		    (directory_is_served(&mailbox) ||
		     mailbox.state == DIRECTORY_HIDDEN) &&
		    !id_set_has(&run->same, mailbox.id))
			pack_bytes(&run->names,
				   mupdate_name_out(mailbox.name, &arena));
	}
	buf_clear(&run->after);
	if (!run->walked)
		buf_add_slice(&run->after, mailbox.name);
	directory_walk_end(&walk);
	arena_fini(&arena);
}

/* The copy here has all that was acknowledged: it can be looked at. */
static void fresh(struct read_index *read)
{
	struct reconciling *run = read->owner;
	struct store_txn *txn;

	run->reading = false;
	if (read->err || !node_read_begin(run->node, 0, &txn)) {
		reconciling_end(run, ERR_UNAVAILABLE,
				"the directory does not answer");
	} else {
		if (run->names.len == 0)
			walk(run, txn);
		if (store_txn_error(txn))
			reconciling_end(run, ERR_UNAVAILABLE,
					"the directory is damaged");
		store_end(&txn);
		if (!run->ending)
			begin_names(run);
	}
	stepped(run);
}

void reconciling_go_on(struct reconciling *run)
{
	bool more = !run->walked || run->names.len > 0;

	/* Behind a master that is lost comes the end of its link, and why. */
	if (run->reading || is_lost(run))
		return;
	if (!more && run->busy == 0)
		reconciling_end(run, ERR_NONE, "");
	else if (more && !run->paused && run->busy <= ITEMS_MAX / 2)
		reconciling_read(run, fresh);
}

void reconciling_pause(struct reconciling *run, bool pause)
{
	if (run->paused == pause)
		return;
	run->paused = pause;
	reconciling_go_on(run);
}
