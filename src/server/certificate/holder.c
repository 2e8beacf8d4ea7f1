/*
 * Publishes, fetches and deletes the cluster's certificate (holder.h).
 *
 *   CHECK -> STAGE -> PROPOSE -> READ -> SWITCH     a publication
 *                                READ -> SWITCH     any other round
 *
 * One round runs at a time, and only rounds change the certificate's files.
 * SWITCH follows a read index, because a stale directory could make a node
 * delete the only copy of a key. A round that fails changes nothing that
 * clients see, and another follows.
 */
#include "server/certificate/holder.h"

#include "base/fault.h"
#include "base/log.h"
#include "cluster/directory/members/roles.h"
#include "node/core/node_read.h"
#include "node/core/trust/copy_settings.h"
#include "server/certificate/files.h"
#include "server/certificate/holder_impl.h"
#include "server/certificate/secrets/key_holder.h"
#include "server/core/conn/server.h"

#define LOOK_MS 500   /* while there is something to do */
#define LACK_MS 10000 /* until lacking it is a trouble */
#define WHY_MS 5000   /* for which a failure outlasts rounds that only ask */

/* ---- on a worker ---- */

static enum err write_next(struct flow *flow)
{
	struct certificate_holder *holder = flow->owner;
	struct certificate_round *round = &holder->round;

	return certificate_file_write(
		flow->node, CERTIFICATE_FILE_NEXT,
		buf_slice(&round->publication->bundle->pem), &round->why);
}

static bool has_wanted(struct certificate_round *round)
{
	if (!sha256_eq(&round->bundle.digest, &round->duty.record.digest))
		io_tls_bundle_fini(&round->bundle);
	return round->bundle.pem.len > 0;
}

/* Also after a crash, or a proposal whose outcome was unknown. */
static bool find_staged(const struct node *node,
			struct certificate_round *round)
{
	struct buf ignored = { 0 };
	enum err err = certificate_file_load(node, CERTIFICATE_FILE_NEXT,
					     &ignored, &round->bundle);

	buf_fini(&ignored);
	return !err && has_wanted(round);
}

/* Sets round->bundle if the offer has the wanted one. */
static enum err find_offered(const struct node *node,
			     struct certificate_round *round)
{
	enum err err = transfer_open(node, &round->transfer, &round->why);
	const struct io_tls_text text = { "offer",
					  buf_slice(&round->transfer.offered) };
	struct buf ignored = { 0 };

	if (text.text.len > 0 &&
	    !io_tls_bundle_make(&text, &text, &ignored, &round->bundle) &&
	    has_wanted(round))
		buf_fini(&round->transfer.public_key);
	buf_fini(&ignored);
	return err;
}

static enum err adopt(struct flow *flow)
{
	struct certificate_holder *holder = flow->owner;
	struct certificate_round *round = &holder->round;
	const struct node *node = flow->node;
	bool is_staged = find_staged(node, round);
	enum err err = is_staged ? ERR_NONE : find_offered(node, round);
	struct slice pem = buf_slice(&round->bundle.pem);

	if (err || pem.len == 0)
		return err;
	err = certificate_file_write(node, CERTIFICATE_FILE_CURRENT, pem,
				     &round->why);
	if (!err)
		err = certificate_serve(node, pem, &round->why);
	round->has_switched = !err;
	if (!err && is_staged)
		err = certificate_files_delete(node, CERTIFICATE_FILE_NEXT,
					       &round->why);
	return err;
}

static enum err drop(struct flow *flow)
{
	struct certificate_holder *holder = flow->owner;
	struct certificate_round *round = &holder->round;
	bool keeps_account = !round->duty.is_witness && !round->duty.is_copy;
	enum err err = certificate_files_delete(
		flow->node, keeps_account ? CERTIFICATE_FILE_NEXT : "",
		&round->why);

	if (!err)
		err = certificate_files_delete(
			flow->node, CERTIFICATE_FILE_CURRENT, &round->why);
	if (!err && holder->held.pem.len > 0)
		err = certificate_serve(flow->node, SLICE_NONE, &round->why);
	round->has_switched = !err;
	return err;
}

/* ---- a round ---- */

static enum err read_duty(const struct node *node, struct store_txn *txn,
			  struct certificate_duty *duty_r)
{
	struct slice original;

	duty_r->is_copy = directory_setting_find(
		txn, SLICE_LIT(COPY_SETTING_OF), &original);
	/* A test lets a witness ask, to see that the others refuse it. */
	duty_r->is_witness = roles_is_witness(txn, node->identity.node) &&
			     !TUNED(witness_wants_certificate, 0);
	return certificate_record_read(txn, &duty_r->record);
}

static bool must_adopt(const struct certificate_holder *holder,
		       const struct certificate_duty *duty)
{
	return !duty->is_witness && duty->record.exists &&
	       !certificate_is_held(holder, &duty->record.digest);
}

static bool must_drop(const struct certificate_holder *holder,
		      const struct certificate_duty *duty)
{
	if (duty->is_witness)
		return !holder->is_clean;
	return !duty->record.exists &&
	       (holder->held.pem.len > 0 || holder->has_leftovers);
}

enum {
	CHECK,
	STAGE,
	PROPOSE,
	READ,
	SWITCH
};

static enum err read_round(struct flow *flow, struct store_txn *txn)
{
	struct certificate_holder *holder = flow->owner;

	return read_duty(flow->node, txn, &holder->round.duty);
}

static struct flow_next check(struct flow *flow)
{
	const struct certificate_holder *holder = flow->owner;

	if (!holder->round.publication)
		return flow_go(flow, READ);
	return flow_read_directory(flow, read_round, STAGE);
}

static struct flow_next stage(struct flow *flow)
{
	struct certificate_holder *holder = flow->owner;
	struct certificate_round *round = &holder->round;
	const struct sha256 *digest = &round->publication->record.digest;

	if (round->duty.is_witness) {
		buf_add_str(&round->why, "a witness must not get the key; use "
					 "another node");
		return flow_end(flow, ERR_CANNOT);
	}
	round->publication->changed =
		!sha256_eq(&round->duty.record.digest, digest);
	if (!round->publication->changed && certificate_is_held(holder, digest))
		return flow_go(flow, READ);
	return flow_on_pool(flow, write_next, PROPOSE);
}

static struct flow_next propose(struct flow *flow)
{
	const struct certificate_holder *holder = flow->owner;
	const struct certificate_publication *publication =
		holder->round.publication;

	if (!publication->changed)
		return flow_go(flow, READ);
	return certificate_record_propose(flow, &publication->record, READ);
}

static struct flow_next read_directory(struct flow *flow)
{
	struct certificate_holder *holder = flow->owner;

	if (holder->round.publication) {
		CRASH_POINT("certificate_recorded");
		holder->round.is_published = true;
	}
	return flow_read_directory(flow, read_round, SWITCH);
}

static struct flow_next switch_over(struct flow *flow)
{
	const struct certificate_holder *holder = flow->owner;

	if (must_adopt(holder, &holder->round.duty))
		return flow_on_pool(flow, adopt, FLOW_DONE);
	if (must_drop(holder, &holder->round.duty))
		return flow_on_pool(flow, drop, FLOW_DONE);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[CHECK] = { "read the present one", check, THEN(STAGE, READ),
		    WAITS_LONG },
	[STAGE] = { "store the new one", stage, THEN(PROPOSE, READ) },
	[PROPOSE] = { "record it", propose, THEN(READ) },
	[READ] = { "read the record", read_directory, THEN(SWITCH),
		   WAITS_LONG },
	[SWITCH] = { "switch to it", switch_over, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("the certificate", steps);

static void keep_result(struct certificate_holder *holder)
{
	struct certificate_round *round = &holder->round;
	const struct certificate_record *record = &round->duty.record;

	if (round->bundle.pem.len > 0)
		LOG_INFO("stored the cluster's certificate for %s (SHA-256 %s)",
			 record->names, record->fingerprint);
	else if (holder->held.pem.len > 0)
		LOG_INFO("deleted the cluster's certificate and its key");
	io_tls_bundle_fini(&holder->held);
	holder->held = round->bundle;
	round->bundle = (struct io_tls_bundle){ 0 };
	holder->is_clean = round->duty.is_witness;
	holder->has_leftovers = false;
	holder->lacks_since_ms = 0;
	if (record->exists && !round->duty.is_witness &&
	    !holder->job.is_stopped)
		certificate_report(holder, 0);
}

static void keep_failure(struct certificate_holder *holder, enum err err)
{
	struct buf *why = &holder->round.why;
	uint64_t now_ms = job_now_ms(&holder->job);

	if (!err && holder->round.transfer.public_key.len > 0 &&
	    now_ms - holder->failed_ms < WHY_MS)
		return;
	holder->failed_ms = now_ms;
	if (why->len > 0 && !slice_eq(buf_slice(why), buf_slice(&holder->why)))
		LOG_WARN("the cluster's certificate: %s", buf_cstr(why));
	if (err && why->len == 0)
		buf_printf(why, "the directory: %s", err_text(err));
	buf_set(&holder->why, buf_slice(why));
}

static void round_ended(struct job *job)
{
	const struct flow *flow = &job->flow;
	struct certificate_holder *holder = job->state;
	struct certificate_round *round = &holder->round;
	struct certificate_publication *publication = round->publication;

	if (round->has_switched)
		keep_result(holder);
	keep_failure(holder, flow->err);
	if (!holder->job.is_stopped)
		transfer_request(holder->job.node, &round->transfer,
				 &round->duty.record.digest);
	if (publication && !round->is_published) {
		publication->err = flow->err;
		publication->is_unknown = flow->unknown != ERR_NONE;
		buf_add_slice(&publication->why, buf_slice(&round->why));
	}
	io_tls_bundle_fini(&round->bundle);
	transfer_fini(&round->transfer);
	buf_fini(&round->why);
	*round = (struct certificate_round){ 0 };
	if (publication)
		publication->done(publication);
}

static void round_begins(struct job *job)
{
	struct certificate_holder *holder = job->state;

	holder->round.publication = holder->waiting;
	holder->round.transfer.sealed = holder->sealed;
	holder->waiting = NULL;
	holder->sealed = (struct buf){ 0 };
}

/* Does the local directory want something else? It also notes a lack. */
static bool needs_round(struct job *job)
{
	struct certificate_holder *holder = job->state;
	struct certificate_duty duty;
	struct store_txn *txn;
	enum err err = ERR_UNAVAILABLE;

	if (node_read_begin(job->node, 0, &txn)) {
		err = read_duty(job->node, txn, &duty);
		if (!node_read_end(&txn))
			err = ERR_UNAVAILABLE;
	}
	if (err) {
		job_run_within(job, LOOK_MS);
		return holder->waiting != NULL;
	}
	holder->is_clean &= duty.is_witness;
	if (!must_adopt(holder, &duty)) {
		holder->lacks_since_ms = 0;
		buf_fini(&holder->sealed);
	} else if (holder->lacks_since_ms == 0) {
		holder->lacks_since_ms = job_now_ms(job);
	}
	if (!must_adopt(holder, &duty) && !must_drop(holder, &duty))
		return holder->waiting != NULL;
	job_run_within(job, LOOK_MS);
	return true;
}

bool certificate_publish(struct certificate_holder *holder,
			 struct certificate_publication *publication)
{
	if (holder->job.is_stopped || holder->waiting ||
	    holder->round.publication)
		return false;
	publication->err = ERR_NONE;
	publication->is_unknown = false;
	buf_clear(&publication->why);
	holder->waiting = publication;
	job_run_within(&holder->job, 0);
	return true;
}

const struct io_tls_bundle *
certificate_bundle_of(const struct certificate_holder *holder,
		      const struct certificate_record *record)
{
	return certificate_is_held(holder, &record->digest) ? &holder->held
							    : NULL;
}

static uint64_t lacked_ms(const struct certificate_holder *holder)
{
	return holder->lacks_since_ms
		       ? job_now_ms(&holder->job) - holder->lacks_since_ms
		       : 0;
}

uint64_t certificate_unoffered_ms(const struct certificate_holder *holder)
{
	return holder->why.len == 0 ? lacked_ms(holder) : 0;
}

bool certificate_is_coming(const struct node *node)
{
	struct certificate_holder *holder = node->server->certificate;

	(void)needs_round(&holder->job);
	if (key_holder_awaits(node))
		return true;
	return holder->held.pem.len == 0 && holder->lacks_since_ms != 0 &&
	       settings_has_own_certificate(holder->job.node->settings) &&
	       lacked_ms(holder) <= TUNED(certificate_lack_ms, LACK_MS);
}

void certificate_describe_lack(const struct certificate_holder *holder,
			       struct buf *out)
{
	struct slice why = buf_slice(&holder->why);

	if (lacked_ms(holder) <= TUNED(certificate_lack_ms, LACK_MS))
		return;
	if (why.len == 0)
		why = SLICE_LIT("no node that has it answers");
	buf_printf(out, "the node lacks the cluster's certificate (%.*s)",
		   SLICE_FMT(why));
}

/* ---- life ---- */

/*
 * Blocks, before any client connects. A damaged copy does not stop the node: it
 * is fetched again.
 */
static void serve_stored(struct job *job)
{
	struct certificate_holder *holder = job->state;
	struct buf why = { 0 }, next = { 0 };
	enum err err = certificate_file_load(holder->job.node,
					     CERTIFICATE_FILE_CURRENT, &why,
					     &holder->held);

	if (!err)
		err = certificate_serve(holder->job.node,
					buf_slice(&holder->held.pem), &why);
	if (err)
		io_tls_bundle_fini(&holder->held);
	if (err && err != ERR_NOTFOUND)
		LOG_WARN("the cluster's certificate: %s", buf_cstr(&why));
	holder->has_leftovers =
		err != ERR_NOTFOUND ||
		certificate_file_read(holder->job.node, CERTIFICATE_FILE_NEXT,
				      &why, &next) != ERR_NOTFOUND;
	job->node->server->certificate = holder;
	secret_fini(&next);
	buf_fini(&why);
}

static void refuse_waiting(struct job *job)
{
	struct certificate_holder *holder = job->state;
	struct certificate_publication *publication = holder->waiting;

	if (!publication)
		return;
	holder->waiting = NULL;
	publication->err = ERR_CANCELLED;
	publication->done(publication);
}

static void fini(struct job *job)
{
	struct certificate_holder *holder = job->state;

	io_tls_bundle_fini(&holder->held);
	buf_fini(&holder->why);
	buf_fini(&holder->sealed);
}

const struct job_type certificate_job = {
	.name = "certificate",
	JOB_STATE(struct certificate_holder),
	.table = &table,
	.is_wanted = needs_round,
	.wakes = JOB_ON(DIRECTORY_ADVANCED),
	.gather_ms = 100,
	.finishes_run = true,
	.init = serve_stored,
	.begin = round_begins,
	.end = round_ended,
	.stop = refuse_waiting,
	.fini = fini,
};
