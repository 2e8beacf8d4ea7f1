/*
 * Offer: holders first, then the command; or the command with its body inside.
 *
 *   held by a majority? -> SUBMIT -> done
 *   else GIVE -> SUBMIT
 *   GIVE reaches no majority: GIVE again, until OFFER_ALONE_MS are over
 *   SUBMIT says ERR_STALE: RESERVE -> GIVE -> SUBMIT, until OFFER_MS are over
 *
 *   a kept body: PROPOSE with the bytes inline -> done
 *   that says ERR_STALE, or too many such bytes are under way:
 *       RESERVE -> UPLOAD -> as above
 *
 * ERR_STALE: the log has other voters than the directory's row, which is behind
 * it or before it. The quickest majority of the row may be the wrong one again,
 * however often it is asked; so then all have their time to answer.
 *
 * Failures: whatever happens before SUBMIT was never proposed, and its holds
 * are resolved when the slot's turn is (model step B3). After SUBMIT only the
 * proposal's answer counts.
 */
#include "node/bodies/offer.h"

#include "base/fault.h"
#include "base/mem.h"
#include "node/bodies/courier_impl.h"
#include "node/bodies/upload.h"

static void offer_submitted(struct proposal *proposal);

static void late_done(struct task *task)
{
	struct offer *offer = container_of(task, struct offer, task);

	offer->done(offer);
}

/* Nothing was proposed: the slot goes back. */
static void offer_fail(struct offer *offer, enum err err)
{
	proposer_release(offer->proposer, offer->proposal);
	offer->err = err;
	task_post(offer->home, &offer->task, late_done);
}

/* ---- SUBMIT ---- */

static void submit(struct offer *offer)
{
	struct proposal *proposal = offer->proposal;
	enum err err = offer->encode(offer, &proposal->body);

	if (err) {
		offer_fail(offer, err);
		return;
	}
	CRASH_POINT("bodies_not_proposed");
	proposal->owner = offer;
	proposal->kind = offer->kind;
	proposal->version = offer->version;
	proposer_submit(offer->proposer, proposal, offer_submitted);
}

/* ---- GIVE ---- */

static void given(struct courier_give *give);

static void give(struct offer *offer, uint32_t delay_ms, uint32_t patience_ms)
{
	const struct op_id *op = &offer->proposal->op;
	uint64_t now_ms = clock_mono_ms(offer->clock);
	struct sha256 *hashes = mem_zalloc(offer->count, sizeof(*hashes));

	for (size_t i = 0; i < offer->count; i++)
		offer->hash_at(offer, i, &hashes[i]);
	offer->give = (struct courier_give){
		.home = offer->home,
		.owner = offer,
		.hold = {
			.group = offer->group,
			.slot = op->slot,
			.proposer = op->proposer,
			.turn = op->turn,
		},
		.source = offer->source,
		.hashes = hashes,
		.count = offer->count,
		.delay_ms = delay_ms,
		.patience_ms = patience_ms,
		.skips_witness = offer->skips_witness,
		.deadline_ms = offer->until_ms > now_ms
				       ? (uint32_t)(offer->until_ms - now_ms)
				       : 1,
	};
	courier_give(offer->courier, &offer->give, given);
	mem_free(hashes);
}

/* A link that was cut is back in a moment, if it comes back. */
static void given(struct courier_give *done)
{
	struct offer *offer = done->owner;

	if (!done->err) {
		offer->holders = done->holders;
		submit(offer);
	} else if (done->err == ERR_UNAVAILABLE &&
		   clock_mono_ms(offer->clock) < offer->alone_until_ms) {
		give(offer, OFFER_AGAIN_MS, 0);
	} else {
		offer_fail(offer, ERR_UNAVAILABLE);
	}
}

/* ---- UPLOAD ---- */

/* As if the caller had uploaded it: later tries fetch it from this group. */
static void uploaded(struct upload *upload, void *arg)
{
	struct offer *offer = arg;
	struct courier_targets targets;
	struct upload_result result;

	if (!upload_done(upload, &result))
		return;
	if (!result.err)
		upload_holders(upload, &offer->holders);
	upload_free(&offer->upload);
	offer->kept = NULL;
	offer->source = offer->group;
	if (result.err)
		offer_fail(offer, err_outcome(result.err) == OUTCOME_UNKNOWN
					  ? ERR_UNAVAILABLE
					  : result.err);
	else if (!courier_find_targets(offer->courier, offer->group,
				       &targets) &&
		 courier_is_held(&targets, &offer->holders))
		submit(offer);
	else
		give(offer, 0, 0);
}

static void upload_kept(struct offer *offer)
{
	struct body_hold hold =
		upload_hold_of(offer->group, &offer->proposal->op);
	struct courier_targets targets;

	PROBE("offer: a small body is uploaded after all");
	if (courier_find_targets(offer->courier, offer->group, &targets)) {
		offer_fail(offer, ERR_UNAVAILABLE);
		return;
	}
	offer->upload = upload_again(offer->kept, uploaded, offer);
	upload_spread(offer->upload, offer->courier, &targets);
	upload_set_hold(offer->upload, &hold);
}

/* ---- again ---- */

static void reserved_again(struct proposal *proposal)
{
	struct offer *offer = proposal->owner;

	if (proposal->err) { /* there is no slot to give back */
		offer->err = proposal->err;
		offer->done(offer);
		return;
	}
	if (offer->kept)
		upload_kept(offer);
	else
		give(offer, OFFER_AGAIN_MS, OFFER_PATIENCE_MS);
}

static void reserve_again(struct offer *offer)
{
	proposal_fini(offer->proposal);
	proposal_init(offer->proposal, offer->home, offer);
	proposer_reserve(offer->proposer, offer->proposal, reserved_again);
}

static void offer_submitted(struct proposal *proposal)
{
	struct offer *offer = proposal->owner;

	offer->err = proposal->err;
	if (proposal->err != ERR_STALE) {
		offer->done(offer);
		return;
	}
	if (clock_mono_ms(offer->clock) >= offer->until_ms) {
		offer->err = ERR_UNAVAILABLE;
		offer->done(offer);
		return;
	}
	reserve_again(offer);
}

/* ---- PROPOSE, with the body inline ---- */

static void inline_answered(struct proposal *proposal)
{
	struct offer *offer = proposal->owner;
	size_t size = proposal->inline_length > 0 ? proposal->inline_length
						  : proposal->inline_body.len;

	atomic_fetch_sub(&offer->courier->inline_bytes, size);
	offer_submitted(proposal);
}

/* Model step B14. */
static void propose_inline(struct offer *offer)
{
	struct slice bytes = upload_kept_bytes(offer->kept);
	_Atomic uint64_t *under_way = &offer->courier->inline_bytes;
	struct proposal *proposal = offer->proposal;

	if (atomic_load(under_way) + bytes.len >
	    TUNED(offer_inline_max, OFFER_INLINE_MAX)) {
		reserve_again(offer);
		return;
	}
	proposal_fini(proposal);
	proposal_init(proposal, offer->home, offer);
	offer->holders.count = 0;
	offer->err = offer->encode(offer, &proposal->body);
	if (offer->err) {
		task_post(offer->home, &offer->task, late_done);
		return;
	}
	atomic_fetch_add(under_way, bytes.len);
	if (offer->compress && body_compress(offer->courier->config.bodies,
					     bytes, &proposal->inline_body)) {
		PROBE("offer: an inline body is compressed");
		proposal->inline_length = (uint32_t)bytes.len;
	} else {
		buf_add_slice(&proposal->inline_body, bytes);
	}
	proposal->kind = offer->kind;
	proposal->version = offer->version;
	proposer_propose(offer->proposer, proposal, inline_answered);
}

void offer_submit(struct offer *offer, offer_done *done)
{
	uint64_t now_ms = clock_mono_ms(offer->clock);

	offer->done = done;
	offer->until_ms = now_ms + TUNED(offer_ms, OFFER_MS);
	offer->alone_until_ms = now_ms + TUNED(offer_alone_ms, OFFER_ALONE_MS);
	if (offer->kept)
		propose_inline(offer);
	else if (offer->targets &&
		 courier_is_held(offer->targets, &offer->holders))
		submit(offer);
	else
		give(offer, 0, 0);
}
