/*
 * The proposer of a node in a group, as callers see it (proposer.h): how a
 * proposal gets a slot and waits for a carrier.
 *
 * Happy path: it waits for the lowest free slot (reserving); submitted, it
 * waits to be fetched (pending). From there to its answer it is on the way:
 * proposer_carry.c.
 *
 * Failures: no slot in time, a closed proposer, or a command that may not be
 * submitted: the caller is refused, and nothing was proposed.
 *
 * "Model step" is a step of test/model/propose.pml: change it there first.
 */
#include "raft/replica/requests/proposer_impl.h"

#include <string.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/pools/fixed_pool.h"
#include "raft/apply/entry.h"
#include "raft/replica/requests/abandoned.h"

uint64_t proposer_now(struct proposer *proposer)
{
	return MUTANT("M40") ? clock_wall_ms(proposer->options.clock)
			     : clock_mono_ms(proposer->options.clock);
}

void proposal_init(struct proposal *proposal, struct executor *home,
		   void *owner)
{
	*proposal = (struct proposal){ .home = home, .owner = owner };
	list_init(&proposal->link);
}

void proposal_fini(struct proposal *proposal)
{
	MUST(proposal->state == PROPOSAL_IDLE);
	buf_fini(&proposal->body);
	buf_fini(&proposal->inline_body);
	buf_fini(&proposal->result);
}

/* ---- slots ---- */

void proposer_slots_reset(struct proposer *proposer)
{
	memset(proposer->slots, 0, sizeof proposer->slots);
	memset(proposer->free_slots, 0xff, sizeof proposer->free_slots);
	atomic_store(&proposer->slots_taken, 0);
}

static void slot_give(struct proposer *proposer, struct proposal *proposal,
		      uint32_t slot)
{
	proposer->free_slots[slot / 64] &= ~(1ull << (slot % 64));
	proposer->slots[slot].taken = true;
	proposer->slots[slot].cancel = false;
	atomic_fetch_add(&proposer->slots_taken, 1);
	proposal->op = (struct op_id){
		.proposer = proposer_of(proposer->options.node,
					atomic_load(&proposer->incarnation)),
		.slot = slot,
		.turn = proposer->slots[slot].turn + 1,
	};
}

/* Model step P5. False: all are taken. */
static bool slot_take(struct proposer *proposer, struct proposal *proposal)
{
	for (unsigned i = 0; i < ARRAY_LEN(proposer->free_slots); i++) {
		uint64_t bits = proposer->free_slots[i];

		if (bits == 0)
			continue;
		slot_give(proposer, proposal,
			  i * 64 + (uint32_t)__builtin_ctzll(bits));
		return true;
	}
	return false;
}

/* In a free slot, `cancel` marks an abandoned operation (abandoned.h). */
void proposer_slot_free(struct proposer *proposer, uint32_t slot, bool resolved)
{
	struct proposer_slot *it = &proposer->slots[slot];

	MUST(it->taken);
	if (!it->spent)
		proposer->free_slots[slot / 64] |= 1ull << (slot % 64);
	*it = (struct proposer_slot){ .turn = it->turn + resolved,
				      .cancel = !resolved };
	atomic_fetch_sub(&proposer->slots_taken, 1);
}

void proposer_spend_slot(struct proposer *proposer, uint32_t slot)
{
	MUST(proposer->slots[slot].taken);
	proposer->slots[slot].spent = true;
}

/* ---- answers to callers ---- */

static void proposal_run_done(struct task *task)
{
	struct proposal *proposal = container_of(task, struct proposal, task);

	proposal->done(proposal); /* may free it */
}

void proposer_tell(struct proposal *proposal, enum err err,
		   enum proposal_state state)
{
	list_remove(&proposal->link);
	proposal->err = err;
	proposal->state = (int)state;
	task_post(proposal->home, &proposal->task, proposal_run_done);
}

static size_t proposal_octets(const struct proposal *proposal)
{
	return proposal->body.len + proposal->inline_body.len +
	       ENTRY_COMMAND_HEAD_MAX;
}

void proposer_queue(struct proposer *proposer, struct proposal *proposal)
{
	list_remove(&proposal->link);
	proposal->state = PROPOSAL_QUEUED;
	list_append(&proposer->pending, &proposal->link);
	proposer->pending_octets += proposal_octets(proposal);
}

void proposer_unqueue(struct proposer *proposer, struct proposal *proposal)
{
	MUST(proposal->state == PROPOSAL_QUEUED);
	list_remove(&proposal->link);
	proposer->pending_octets -= proposal_octets(proposal);
}

void proposer_refuse(struct proposer *proposer, struct proposal *proposal,
		     enum err err)
{
	MUST(!proposal->sent);
	if (proposal->state == PROPOSAL_QUEUED)
		proposer_unqueue(proposer, proposal);
	proposer_slot_free(proposer, proposal->op.slot, false);
	proposer_tell(proposal, err, PROPOSAL_IDLE);
}

void proposer_kick(struct proposer *proposer)
{
	if (proposer_has_next(proposer))
		proposer->port->waiting(proposer->carrier);
}

/* ---- reserving ---- */

static bool is_open(const struct proposer *proposer)
{
	return !proposer->closed && proposer->registered != REGISTER_FENCED;
}

static void submit(struct proposer *proposer, struct proposal *proposal);

void proposer_reserving_serve(struct proposer *proposer)
{
	while (!list_empty(&proposer->reserving) &&
	       proposer->registered == REGISTER_DONE) {
		struct proposal *proposal =
			proposer_first(&proposer->reserving);
		bool both = proposal->state == PROPOSAL_QUEUED;

		if (!slot_take(proposer, proposal))
			return;
		list_remove(&proposal->link);
		proposer->reserving_count--;
		if (both)
			submit(proposer, proposal);
		else
			proposer_tell(proposal, ERR_NONE, PROPOSAL_RESERVED);
	}
}

/* `proposal->state`: RESERVING, or QUEUED to be submitted at once. */
static void reserve_run(struct task *task)
{
	struct proposal *proposal = container_of(task, struct proposal, task);
	struct proposer *proposer = proposal->proposer;

	proposal->deadline_at_ms = proposer_now(proposer) + REPLICA_RESERVE_MS;
	if (!is_open(proposer)) {
		proposer_tell(proposal, ERR_UNAVAILABLE, PROPOSAL_IDLE);
		return;
	}
	if (proposer->reserving_count == PROPOSER_RESERVING_MAX) {
		proposer_tell(proposal, ERR_BUSY, PROPOSAL_IDLE);
		return;
	}
	list_append(&proposer->reserving, &proposal->link);
	proposer->reserving_count++;
	if (proposal->state == PROPOSAL_RESERVING && proposer->port &&
	    proposer->port->reserving)
		proposer->port->reserving(proposer->carrier);
	proposer_reserving_serve(proposer);
}

static void proposal_prepare(struct proposer *proposer,
			     struct proposal *proposal, proposal_done *done,
			     enum proposal_state state)
{
	MUST(proposal->state == PROPOSAL_IDLE);
	proposal->proposer = proposer;
	proposal->done = done;
	proposal->state = (int)state;
	proposal->sent = false;
	proposal->recorded = false;
	list_init(&proposal->link);
	buf_clear(&proposal->result);
}

void proposer_reserve(struct proposer *proposer, struct proposal *proposal,
		      proposal_done *done)
{
	proposal_prepare(proposer, proposal, done, PROPOSAL_RESERVING);
	task_post(proposer->options.loop, &proposal->task, reserve_run);
}

void proposer_propose(struct proposer *proposer, struct proposal *proposal,
		      proposal_done *done)
{
	proposal_prepare(proposer, proposal, done, PROPOSAL_QUEUED);
	task_post(proposer->options.loop, &proposal->task, reserve_run);
}

void proposer_reserving_tick(struct proposer *proposer, uint64_t now)
{
	LIST_FOREACH_SAFE (&proposer->reserving, it) {
		struct proposal *proposal =
			LIST_ENTRY(it, struct proposal, link);

		if (proposal->deadline_at_ms > now)
			return; /* all wait equally long */
		proposer->reserving_count--;
		proposer_tell(proposal,
			      proposer->registered == REGISTER_DONE
				      ? ERR_BUSY
				      : ERR_UNAVAILABLE,
			      PROPOSAL_IDLE);
	}
}

void proposer_reserving_end(struct proposer *proposer)
{
	while (!list_empty(&proposer->reserving)) {
		proposer->reserving_count--;
		proposer_tell(proposer_first(&proposer->reserving),
			      ERR_UNAVAILABLE, PROPOSAL_IDLE);
	}
}

/* ---- releasing ---- */

struct release {
	struct task task;
	struct proposer *proposer;
	struct op_id op;
	bool resolved;
};

static void release_run(struct task *task)
{
	struct release *release = container_of(task, struct release, task);
	struct proposer *proposer = release->proposer;

	proposer_slot_free(proposer, release->op.slot, release->resolved);
	proposer_reserving_serve(proposer);
	mem_free(release);
}

void proposer_release(struct proposer *proposer, struct proposal *proposal)
{
	struct release *release = mem_zalloc(1, sizeof(*release));

	MUST(proposal->state == PROPOSAL_RESERVED ||
	     proposal->state == PROPOSAL_KEPT);
	release->resolved = proposal->state == PROPOSAL_KEPT;
	proposal->state = PROPOSAL_IDLE;
	release->proposer = proposer;
	release->op = proposal->op;
	task_post(proposer->options.loop, &release->task, release_run);
}

/* ---- submitting ---- */

struct command proposer_command(const struct proposer *proposer,
				const struct proposal *proposal)
{
	if (!command_op_is_claim(&proposal->op) &&
	    proposer->slots[proposal->op.slot].cancel)
		return (struct command){
			.op = proposal->op,
			.kind = COMMAND_CANCEL,
			.proposed_at_ms = proposal->proposed_at_ms,
		};
	return (struct command){
		.op = proposal->op,
		.kind = proposal->kind,
		.version = proposal->version,
		.proposed_at_ms = proposal->proposed_at_ms,
		.body = buf_slice(&proposal->body),
		.inline_body = buf_slice(&proposal->inline_body),
		.inline_length = proposal->inline_length,
	};
}

enum err proposer_may(struct proposer *proposer,
		      const struct proposal *proposal)
{
	enum err err;

	if (!is_open(proposer))
		return ERR_UNAVAILABLE;
	err = proposer->port->may_submit(proposer->carrier, proposal->kind,
					 buf_slice(&proposal->body));
	if (err != ERR_NONE)
		return err;
	if (!fixed_pool_admits(POOL_PROPOSALS,
			       proposer->pending_octets +
				       proposal_octets(proposal),
			       PROPOSER_PENDING_MAX + 1))
		return ERR_BUSY;
	return ERR_NONE;
}

static enum err submit_check(struct proposer *proposer,
			     const struct proposal *proposal)
{
	struct command command = proposer_command(proposer, proposal);
	enum err err = proposer_may(proposer, proposal);

	/* An entry could not hold it. */
	return err == ERR_NONE ? command_check(&command) : err;
}

void proposer_set_deadline(struct proposer *proposer, struct proposal *proposal,
			   uint32_t ms)
{
	proposal->deadline_at_ms = proposer_now(proposer) + ms;
	if (proposal->deadline_at_ms < proposer->deadline_floor)
		proposer->deadline_floor = proposal->deadline_at_ms;
}

uint32_t proposer_patience_ms(uint32_t wanted_ms)
{
	return wanted_ms != 0 ? wanted_ms
			      : (uint32_t)TUNED(propose_ms, REPLICA_PROPOSE_MS);
}

/* A slot is its own already. */
static void submit(struct proposer *proposer, struct proposal *proposal)
{
	uint32_t ms = proposer_patience_ms(proposal->deadline_ms);
	enum err err = submit_check(proposer, proposal);

	proposal->state = PROPOSAL_RESERVED;
	if (err != ERR_NONE) {
		proposer_refuse(proposer, proposal, err);
		return;
	}
	proposer->slots[proposal->op.slot].proposal = proposal;
	proposal->proposed_at_ms =
		proposal->time_ms ? proposal->time_ms
				  : clock_wall_ms(proposer->options.clock);
	proposer_set_deadline(proposer, proposal, ms);
	proposer_queue(proposer, proposal);
	proposer_kick(proposer);
}

static void submit_run(struct task *task)
{
	struct proposal *proposal = container_of(task, struct proposal, task);

	submit(proposal->proposer, proposal);
}

void proposer_submit(struct proposer *proposer, struct proposal *proposal,
		     proposal_done *done)
{
	MUST(proposal->state == PROPOSAL_RESERVED);
	MUST(proposal->proposer == proposer);
	proposal->done = done;
	task_post(proposer->options.loop, &proposal->task, submit_run);
}

/*
 * The same command under the same op id: apply gives the answer that is there
 * (model step P7), be it that of the command or what was made of it.
 */
static void ask_again_run(struct task *task)
{
	struct proposal *proposal = container_of(task, struct proposal, task);
	struct proposer *proposer = proposal->proposer;

	if (!is_open(proposer)) {
		proposer_slot_free(proposer, proposal->op.slot, false);
		proposer_tell(proposal, ERR_CLOSED, PROPOSAL_IDLE);
		return;
	}
	proposer->slots[proposal->op.slot].proposal = proposal;
	proposer_set_deadline(proposer, proposal, proposer_patience_ms(0));
	proposer_queue(proposer, proposal);
	proposer_kick(proposer);
}

void proposer_ask_again(struct proposer *proposer, struct proposal *proposal,
			proposal_done *done)
{
	MUST(proposal->state == PROPOSAL_KEPT);
	MUST(proposal->proposer == proposer);
	proposal->done = done;
	proposal->recorded = false;
	buf_clear(&proposal->result);
	task_post(proposer->options.loop, &proposal->task, ask_again_run);
}

/* False also for a spent slot, which is never free again. */
static bool is_abandoned(const struct proposer *proposer, uint32_t slot)
{
	return proposer->slots[slot].cancel &&
	       (proposer->free_slots[slot / 64] & 1ull << (slot % 64)) != 0;
}

static void cancel_abandoned_run(struct task *task)
{
	struct proposal *proposal = container_of(task, struct proposal, task);
	struct proposer *proposer = proposal->proposer;
	uint32_t slot = 0;

	while (slot < COMMAND_SLOTS && !is_abandoned(proposer, slot))
		slot++;
	if (slot == COMMAND_SLOTS || proposer->registered != REGISTER_DONE) {
		proposer_tell(proposal, ERR_END, PROPOSAL_IDLE);
		return;
	}
	PROBE("propose: an abandoned operation is cancelled");
	slot_give(proposer, proposal, slot);
	submit(proposer, proposal);
}

void proposer_cancel_abandoned(struct proposer *proposer,
			       struct proposal *proposal, proposal_done *done)
{
	proposal_prepare(proposer, proposal, done, PROPOSAL_QUEUED);
	proposal->kind = COMMAND_CANCEL;
	task_post(proposer->options.loop, &proposal->task,
		  cancel_abandoned_run);
}

void proposer_note_shown(struct proposer *proposer, uint64_t index)
{
	uint64_t shown = atomic_load(&proposer->shown);

	while (shown < index &&
	       !atomic_compare_exchange_weak(&proposer->shown, &shown, index))
		;
}

/* ---- life ---- */

void proposer_init(struct proposer *proposer,
		   const struct proposer_options *options)
{
	MUST(options->boot != 0 && options->start_count != 0);
	proposer->options = *options;
	proposer_slots_reset(proposer);
	list_init(&proposer->reserving);
	list_init(&proposer->pending);
	list_init(&proposer->passed);
	list_init(&proposer->out);
	list_init(&proposer->claims);
	atomic_store(&proposer->incarnation, options->start_count);
	proposer->deadline_floor = UINT64_MAX;
	proposer->registered = REGISTER_WANTED;
}

void proposer_fini(struct proposer *proposer)
{
	buf_fini(&proposer->register_body);
}
