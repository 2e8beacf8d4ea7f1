/*
 * The save (save.h).
 *
 * An upload needs a slot before its first byte is written, because the slot
 * names the body's hold. A single small body is kept in memory instead, and the
 * slot is reserved only if it grows too large or a second one begins.
 *
 * The first commit uses that slot if it goes to the same group. Any other
 * reserves its own.
 */
#include "node/jobs/save.h"

#include "base/mem.h"
#include "base/panic.h"
#include "node/bodies/offer.h"
#include "node/bodies/upload.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/core/node_courier.h"
#include "node/core/trust/trust.h"
#include "node/jobs/late_structures.h"
#include "node/jobs/user_budget.h"

/* Structures that all saves together keep beyond what their commands carry. */
#define LATE_BYTES_MAX (16 * LATE_STRUCTURES_MAX)

/*
 * Bodies that one save, and all together, have not waited for. They must not
 * crowd out other clients' uploads at the replicas.
 */
#define AHEAD_MAX 100
#define AHEAD_TOTAL_MAX 256
#define GATHER_MS 1000 /* so that a slow client does not keep its places */

struct save_body {
	struct list link;
	struct save *save;
	struct upload *upload;
	bool uploaded;
	bool is_gathered; /* it stays in memory until save_flush */
	bool is_ahead;    /* it has a place in `ahead_budget` */
};

enum save_state {
	SAVE_NO_SLOT,
	SAVE_RESERVING, /* for the uploads */
	SAVE_RESERVED,
	SAVE_COMMITTING,
};

struct save {
	struct node *node;
	struct io_loop *loop;
	unsigned *live;
	save_event *event;
	void *event_arg;
	enum save_state state;
	enum err err;
	bool freed; /* by its owner, while a callback was due */
	bool skips_witness;
	uint64_t user;

	struct buf groups; /* uint32_t: those of save_add_group */
	size_t groups_tried;
	uint32_t source;
	struct courier_targets targets; /* of `source` */
	struct proposer *proposer;
	struct proposal proposal;

	struct list bodies;
	struct upload *kept;    /* the only body, while it is in memory */
	size_t pending;         /* bodies that are not uploaded */
	size_t structure_bytes; /* of the others */
	struct user_budget *late_budget;  /* or NULL */
	size_t late_bytes;                /* its share of that */
	struct user_budget *ahead_budget; /* or NULL */
	size_t ahead;                     /* its share of that */
	struct timer gathering; /* runs from the first gathered body */
	struct buf hashes;

	struct offer offer;
	bool omits_structures;
	save_encoder *encode;
	void *encode_arg;
	save_done *done;
	void *done_arg;
	struct task task;
};

static struct save_body *body_at(struct list *link)
{
	return LIST_ENTRY(link, struct save_body, link);
}

/* ---- life ---- */

struct save *save_new(struct node *node, struct io_loop *loop, unsigned *live)
{
	struct save *save = mem_zalloc(1, sizeof(*save));

	save->node = node;
	save->loop = loop;
	save->live = live;
	list_init(&save->bodies);
	return save;
}

static void reset_proposal(struct save *save)
{
	if (save->state == SAVE_RESERVED)
		proposer_release(save->proposer, &save->proposal);
	save->state = SAVE_NO_SLOT;
	proposal_fini(&save->proposal);
	proposal_init(&save->proposal, io_loop_executor(save->loop), save);
}

static void destroy(struct save *save)
{
	reset_proposal(save);
	LIST_FOREACH_SAFE (&save->bodies, it)
		save_drop(body_at(it));
	if (save->freed)
		__atomic_sub_fetch(save->live, 1, __ATOMIC_SEQ_CST);
	buf_fini(&save->groups);
	buf_fini(&save->hashes);
	mem_free(save);
}

static void end_running_ahead(struct save_body *body)
{
	struct save *save = body->save;

	if (!body->is_ahead)
		return;
	body->is_ahead = false;
	save->ahead--;
	user_budget_give_back(save->ahead_budget, save->user, 1);
}

static void stop_gathering(struct save *save)
{
	if (timer_is_set(&save->gathering))
		timer_stop(io_loop_timers(save->loop), &save->gathering);
}

void save_free(struct save **savep)
{
	struct save *save = *savep;

	*savep = NULL;
	if (!save)
		return;
	if (save->late_bytes > 0)
		user_budget_give_back(save->late_budget, save->user,
				      save->late_bytes);
	save->late_budget = NULL;
	LIST_FOREACH (&save->bodies, it)
		end_running_ahead(body_at(it));
	stop_gathering(save);
	save->event = NULL;
	save->freed =
		save->state == SAVE_RESERVING || save->state == SAVE_COMMITTING;
	if (save->freed)
		__atomic_add_fetch(save->live, 1, __ATOMIC_SEQ_CST);
	else
		destroy(save);
}

void save_listen(struct save *save, save_event *event, void *arg)
{
	save->event = event;
	save->event_arg = arg;
}

static void notify(struct save *save)
{
	if (save->event)
		save->event(save, save->event_arg);
}

/* Before a command is proposed, no outcome is unknown. */
static enum err as_refusal(enum err err)
{
	return err_outcome(err) == OUTCOME_UNKNOWN ? ERR_UNAVAILABLE : err;
}

/* ---- the group that takes the uploads ---- */

static size_t group_count(const struct save *save)
{
	return save->groups.len / sizeof(uint32_t);
}

static uint32_t group_at(const struct save *save, size_t n)
{
	uint32_t group;

	memcpy(&group, save->groups.data + n * sizeof(group), sizeof(group));
	return group;
}

void save_add_group(struct save *save, uint32_t group)
{
	for (size_t i = 0; i < group_count(save); i++)
		if (group_at(save, i) == group)
			return;
	buf_add(&save->groups, &group, sizeof(group));
}

/* Sets `proposer` and `targets`. False: this node does not know the group. */
static bool find_group(struct save *save, uint32_t group)
{
	save->proposer = node_proposer(save->node, group);
	return save->proposer && !courier_find_targets(save->node->courier,
						       group, &save->targets);
}

/* The group that was just found cannot take a message now. */
static bool is_stuck(const struct save *save, uint32_t group)
{
	struct replica *replica = node_replica(save->node, group);

	return !node_reaches_majority(save->node, &save->targets) ||
	       atomic_load(&save->proposer->slots_taken) == COMMAND_SLOTS ||
	       (replica && replica_is_leaderless(replica));
}

/* How large a body all the groups take inside a command; 0: none. */
static size_t inline_max(struct save *save)
{
	size_t max = 0;

	for (size_t i = 0; i < group_count(save); i++) {
		uint32_t group = group_at(save, i);

		if (!find_group(save, group) || is_stuck(save, group))
			return 0;
		max = node_inline_max(save->node, &save->targets);
	}
	return max;
}

static void reserved_for_uploads(struct proposal *proposal);

/*
 * A group in trouble must not fail the recipients in other groups. The save
 * fails with `otherwise` if none is left.
 */
static void reserve_for_uploads(struct save *save, enum err otherwise)
{
	save->kept = NULL;
	reset_proposal(save);
	while (save->groups_tried < group_count(save)) {
		uint32_t group = group_at(save, save->groups_tried++);
		bool is_last = save->groups_tried == group_count(save);

		if (!find_group(save, group) ||
		    (!is_last && is_stuck(save, group)))
			continue;
		save->source = group;
		save->state = SAVE_RESERVING;
		proposer_reserve(save->proposer, &save->proposal,
				 reserved_for_uploads);
		return;
	}
	save->err = as_refusal(otherwise);
}

static void start_upload(struct save *save, struct save_body *body)
{
	struct body_hold hold =
		upload_hold_of(save->source, &save->proposal.op);

	upload_spread(body->upload, save->node->courier, &save->targets);
	upload_set_hold(body->upload, &hold);
}

static void reserved_for_uploads(struct proposal *proposal)
{
	struct save *save = proposal->owner;

	save->state = proposal->err ? SAVE_NO_SLOT : SAVE_RESERVED;
	if (save->freed) {
		destroy(save);
		return;
	}
	if (proposal->err)
		reserve_for_uploads(save, proposal->err);
	else
		LIST_FOREACH (&save->bodies, it)
			if (!body_at(it)->is_gathered)
				start_upload(save, body_at(it));
	notify(save);
}

/* ---- bodies ---- */

static bool admit_structure(struct save *save, size_t bytes)
{
	save->structure_bytes += bytes;
	if (save->structure_bytes <= COMMAND_MAX)
		return true;
	if (!save->late_budget || save->structure_bytes > LATE_STRUCTURES_MAX ||
	    !user_budget_take(save->late_budget, LATE_BYTES_MAX, save->user,
			      bytes))
		return false;
	save->late_bytes += bytes;
	return true;
}

static void upload_changed(struct upload *upload, void *arg)
{
	struct save_body *body = arg;
	struct save *save = body->save;
	struct upload_result result;

	if (!body->uploaded && !upload_is_kept(upload) &&
	    upload_done(upload, &result)) {
		body->uploaded = true;
		save->pending--;
		end_running_ahead(body);
		if (!save->err)
			save->err = as_refusal(result.err);
		if (!admit_structure(save, result.structure.len))
			upload_drop_structure(upload);
	}
	notify(save);
}

void save_keep_structures(struct save *save, struct user_budget *budget)
{
	save->late_budget = budget;
}

void save_set_user(struct save *save, uint64_t user)
{
	save->user = user;
}

struct save_body *save_begin(struct save *save, uint64_t size)
{
	struct save_body *body = mem_zalloc(1, sizeof(*body));
	bool needs_slot = save->groups_tried == 0;
	bool may_keep = needs_slot && !save->kept && size != SAVE_UPLOAD;
	size_t max = may_keep ? inline_max(save) : 0;

	MUST(save->hashes.len == 0);
	body->save = save;
	body->upload =
		upload_new(save->node->bodies, save->live,
			   io_loop_executor(save->loop), upload_changed, body);
	upload_set_user(body->upload, save->user);
	upload_set_pool(body->upload, save->node->pool);
	list_append(&save->bodies, &body->link);
	save->pending++;
	if (max > 0 && size <= max) {
		upload_keep(body->upload, max);
		save->kept = body->upload;
		return body;
	}
	body->is_gathered = save->ahead_budget && size <= COMMAND_INLINE_MAX;
	if (body->is_gathered)
		upload_keep(body->upload, COMMAND_INLINE_MAX);
	if (needs_slot)
		reserve_for_uploads(save, ERR_UNAVAILABLE);
	else if (save->state == SAVE_RESERVED && !body->is_gathered)
		start_upload(save, body);
	return body;
}

static void upload_gathered(struct save_body *body)
{
	body->is_gathered = false;
	if (body->save->state == SAVE_RESERVED)
		start_upload(body->save, body);
}

static void upload_unless_kept(struct save_body *body)
{
	struct save *save = body->save;

	if (body->is_gathered && !upload_is_kept(body->upload))
		upload_gathered(body);
	if (save->kept && !upload_is_kept(save->kept))
		reserve_for_uploads(save, ERR_UNAVAILABLE);
}

bool save_add(struct save_body *body, struct slice bytes)
{
	bool room = !body->save->err && upload_add(body->upload, bytes);

	upload_unless_kept(body);
	return room;
}

void save_add_some(struct save_body *body, struct slice *rest)
{
	bool room = save_has_room(body->save);

	while (room && rest->len > 0) {
		struct slice piece = slice_first(*rest, BODY_CHUNK);

		room = save_add(body, piece);
		*rest = slice_from(*rest, piece.len);
	}
}

void save_end(struct save_body *body)
{
	if (body->save->err) /* it may lack bytes, so it is never stored */
		return;
	upload_finish(body->upload);
	upload_unless_kept(body);
}

static void gathering_ended(struct timer *timer)
{
	struct save *save = container_of(timer, struct save, gathering);

	LIST_FOREACH (&save->bodies, it)
		if (body_at(it)->is_gathered && body_at(it)->is_ahead)
			upload_gathered(body_at(it));
}

bool save_runs_ahead(struct save_body *body, struct user_budget *budget)
{
	struct save *save = body->save;

	if (save->ahead >= AHEAD_MAX ||
	    !user_budget_take(budget, AHEAD_TOTAL_MAX, save->user, 1))
		return false;
	save->ahead_budget = budget;
	save->ahead++;
	body->is_ahead = true;
	if (body->is_gathered && !timer_is_set(&save->gathering)) {
		timer_init(&save->gathering, gathering_ended);
		timer_set(io_loop_timers(save->loop), &save->gathering,
			  GATHER_MS);
	}
	return true;
}

void save_flush(struct save *save)
{
	if (!save->ahead_budget)
		return;
	stop_gathering(save);
	LIST_FOREACH (&save->bodies, it)
		if (body_at(it)->is_gathered)
			upload_gathered(body_at(it));
}

size_t save_structure_size(const struct save_body *body)
{
	return upload_structure_size(body->upload);
}

void save_drop(struct save_body *body)
{
	struct save *save = body->save;

	MUST(save->state != SAVE_COMMITTING);
	if (save->kept == body->upload)
		save->kept = NULL;
	if (!body->uploaded)
		save->pending--;
	end_running_ahead(body);
	list_remove(&body->link);
	upload_free(&body->upload);
	mem_free(body);
}

void save_skip_witness(struct save *save)
{
	save->skips_witness = true;
}

void save_add_stored(struct save *save, uint32_t source,
		     const struct sha256 *hash)
{
	MUST(group_count(save) == 0 &&
	     (!save->source || save->source == source));
	save->source = source;
	buf_add_slice(&save->hashes, sha256_slice(hash));
}

enum err save_err(const struct save *save)
{
	return save->err;
}

bool save_has_room(const struct save *save)
{
	return save->err || list_empty(&save->bodies) ||
	       !upload_is_starved(body_at(save->bodies.prev)->upload);
}

bool save_is_ready(const struct save *save)
{
	struct upload_result result;

	if (save->kept)
		return upload_done(save->kept, &result);
	return save->err ||
	       (save->pending == 0 && save->state != SAVE_RESERVING);
}

bool save_is_empty(const struct save *save)
{
	return list_empty(&save->bodies) && save->hashes.len == 0;
}

uint32_t save_source(const struct save *save)
{
	return save->source;
}

static struct upload_result result_of(const struct save_body *body)
{
	struct upload_result result;

	MUST(upload_done(body->upload, &result) && !result.err);
	return result;
}

struct mailgroup_message save_message(const struct save_body *body)
{
	struct upload_result result = result_of(body);

	return (struct mailgroup_message){
		.hash = result.hash,
		.size = result.size,
		.date_s = (int64_t)(node_time_ms(body->save->node) / 1000),
		.structure = body->save->omits_structures ? SLICE_NONE
							  : result.structure,
	};
}

/* ---- the command ---- */

static void hash_at(const struct offer *offer, size_t n, struct sha256 *hash_r)
{
	const struct save *save = offer->owner;

	memcpy(hash_r->octets, save->hashes.data + n * SHA256_SIZE,
	       SHA256_SIZE);
}

static enum err encode_to_fit(struct offer *offer, struct buf *out)
{
	struct save *save = offer->owner;
	struct save_command command = {
		.holders = { offer->holders.raft_ids, offer->holders.count },
		.out = out,
	};
	enum err err;

	if (save->freed)
		return ERR_CANCELLED;
	err = save->encode(save->encode_arg, &command);
	if (err == ERR_LIMIT) {
		save->omits_structures = true;
		err = save->encode(save->encode_arg, &command);
		save->omits_structures = false;
	}
	MUST(err || command.kind != 0);
	offer->kind = command.kind;
	return err ? err
		   : trust_check_own(save->node, offer->group, command.kind,
				     buf_slice(out));
}

static void commit_end(struct save *save, enum err err)
{
	save->state = SAVE_NO_SLOT;
	if (save->freed)
		destroy(save);
	else
		save->done(save->done_arg, err);
}

static void offer_ended(struct offer *offer)
{
	commit_end(offer->owner, offer->err);
}

static void group_is_unknown(struct task *task)
{
	commit_end(container_of(task, struct save, task), ERR_UNAVAILABLE);
}

static void reserved_for_commit(struct proposal *proposal)
{
	struct save *save = proposal->owner;

	if (proposal->err)
		commit_end(save, as_refusal(proposal->err));
	else
		offer_submit(&save->offer, offer_ended);
}

/* The replicas that have all the bodies. They need not be a majority. */
static void find_holders(struct save *save, struct courier_holders *all_r)
{
	LIST_FOREACH (&save->bodies, it) {
		struct courier_holders one;

		upload_holders(body_at(it)->upload, &one);
		if (it == save->bodies.next)
			*all_r = one;
		else
			courier_holders_keep(all_r, &one);
	}
}

static void prepare_offer(struct save *save, uint32_t group)
{
	if (save->hashes.len == 0)
		LIST_FOREACH (&save->bodies, it) {
			struct sha256 hash = result_of(body_at(it)).hash;

			buf_add_slice(&save->hashes, sha256_slice(&hash));
		}
	save->offer = (struct offer){
		.courier = save->node->courier,
		.clock = io_loop_clock(save->loop),
		.home = io_loop_executor(save->loop),
		.owner = save,
		.proposer = node_proposer(save->node, group),
		.proposal = &save->proposal,
		.kept = save->kept,
		.skips_witness = save->skips_witness,
		/* A lone replica leaves the compression to a worker. */
		.compress = save->kept && !courier_is_alone(&save->targets),
		.group = group,
		.source = save->source,
		.count = save->hashes.len / SHA256_SIZE,
		.version = MAILGROUP_COMMAND_VERSION,
		.hash_at = hash_at,
		.encode = encode_to_fit,
	};
}

void save_commit(struct save *save, uint32_t group, save_encoder *encode,
		 void *encode_arg, save_done *done, void *done_arg)
{
	bool has_slot = save->state == SAVE_RESERVED && group == save->source;
	struct offer *offer = &save->offer;

	MUST(save->state != SAVE_COMMITTING);
	MUST(!save->err && save_is_ready(save) && !save_is_empty(save));
	save->encode = encode;
	save->encode_arg = encode_arg;
	save->done = done;
	save->done_arg = done_arg;
	prepare_offer(save, group);
	if (has_slot) {
		offer->proposer = save->proposer;
		offer->targets = &save->targets;
		find_holders(save, &offer->holders);
	} else {
		reset_proposal(save);
	}
	save->state = SAVE_COMMITTING;
	if (!offer->proposer)
		task_post(offer->home, &save->task, group_is_unknown);
	else if (has_slot || save->kept)
		offer_submit(offer, offer_ended);
	else
		proposer_reserve(offer->proposer, &save->proposal,
				 reserved_for_commit);
}

void save_release(struct save *save)
{
	MUST(save->state == SAVE_NO_SLOT || save->state == SAVE_RESERVED);
	reset_proposal(save);
}

const struct proposal *save_proposal(const struct save *save)
{
	return &save->proposal;
}
