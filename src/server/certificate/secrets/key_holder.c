/*
 * The rounds of key_holder.h. The directory lists a node as a holder only while
 * its file has the key: the file is written before the node is listed, and
 * deleted after it was taken off. Every round begins with a read index.
 */
#include "server/certificate/secrets/key_holder.h"

#include "base/fault.h"
#include "base/log.h"
#include "cluster/directory/members/roles.h"
#include "cluster/directory/secrets/secrets.h"
#include "node/core/node_read.h"
#include "node/core/secrets_file.h"
#include "node/flow/job.h"
#include "node/flow/sealing.h"
#include "server/certificate/transfer.h"

#define LOOK_MS 500   /* while there is something to do */
#define HURRY_MS 50   /* while a request may wait for the key */
#define LACK_MS 10000 /* until that is a trouble */
#define ALL_MS 2000   /* for which a new key waits for more than enough nodes */

/* What the directory says to this node. */
struct key_duty {
	struct secrets_key key; /* without `nodes` */
	bool is_listed;         /* as a holder */
	bool is_witness;
};

struct key_holder {
	struct job job;
	bool may_have_file;
	uint64_t lacks_since_ms; /* monotonic; 0: it does not */
	struct buf failure;      /* of the last round; or empty */
	struct buf sealed;       /* an offer for the next round */

	/* Of a round. A worker uses them during its steps. */
	struct key_duty duty;
	struct transfer transfer;
	struct buf why;
};

/* Never 0. */
static uint64_t now_ms(const struct key_holder *holder)
{
	return job_now_ms(&holder->job) | 1;
}

static void read_duty(const struct node *node, struct store_txn *txn,
		      struct key_duty *duty_r)
{
	secrets_key_read(txn, &duty_r->key);
	duty_r->is_listed =
		secrets_key_lists(&duty_r->key, node->identity.node);
	duty_r->key.nodes = SLICE_NONE;
	/* A test lets a witness ask, to see that the others refuse it. */
	duty_r->is_witness = roles_is_witness(txn, node->identity.node) &&
			     !TUNED(witness_wants_certificate, 0);
}

static bool has_key(const struct node *node, const struct key_duty *duty)
{
	const struct sealer_key *own = sealer_key(&node->sealer);

	return own && sha256_eq(&own->digest, &duty->key.digest);
}

/* Is there a key that another node could offer? */
static bool others_hold(const struct key_duty *duty)
{
	return duty->key.holders > (duty->is_listed ? 1 : 0);
}

/* ---- on a worker ---- */

static enum err store(struct key_holder *holder, struct slice key)
{
	struct node *node = holder->job.node;
	enum err err =
		secrets_file_write(node->settings->data, key, &holder->why);

	if (!err)
		sealer_set(&node->sealer, key);
	return err;
}

static enum err fetch(struct key_holder *holder)
{
	struct transfer *transfer = &holder->transfer;
	enum err err = transfer_open(holder->job.node, transfer, &holder->why);
	struct sha256 digest;

	sha256(buf_slice(&transfer->offered), &digest);
	if (err || !sha256_eq(&digest, &holder->duty.key.digest))
		return err;
	buf_clear(&holder->why);
	return store(holder, buf_slice(&transfer->offered));
}

static enum err create(struct key_holder *holder)
{
	struct random *random = holder->job.node->random;
	uint8_t key[CIPHER_KEY_SIZE];
	enum err err;

	random->fill(random, key, sizeof(key));
	err = store(holder, slice_of(key, sizeof(key)));
	secret_wipe(key, sizeof(key));
	return err;
}

/* A file that cannot be read may have the only copy, so that round fails. */
static enum err obtain(struct flow *flow)
{
	struct key_holder *holder = flow->owner;
	struct node *node = flow->node;
	enum err err = secrets_file_load(node->settings->data, &node->sealer,
					 &holder->why);

	if (has_key(node, &holder->duty))
		return err;
	if (others_hold(&holder->duty)) {
		enum err fetched = fetch(holder);

		return fetched || has_key(node, &holder->duty) ? fetched : err;
	}
	if (err || holder->duty.is_listed || sealer_key(&node->sealer) ||
	    atomic_load(&node->key_wanted_ms) == 0)
		return err;
	return create(holder);
}

static enum err discard(struct flow *flow)
{
	struct key_holder *holder = flow->owner;

	sealer_set(&flow->node->sealer, SLICE_NONE);
	return secrets_file_delete(flow->node->settings->data, &holder->why);
}

/* ---- a round ---- */

enum {
	READ,
	FILE_WORK,
	RECORD
};

static enum err read_round(struct flow *flow, struct store_txn *txn)
{
	struct key_holder *holder = flow->owner;

	read_duty(flow->node, txn, &holder->duty);
	return ERR_NONE;
}

static struct flow_next read_directory(struct flow *flow)
{
	return flow_read_directory(flow, read_round, FILE_WORK);
}

static struct flow_next work_on_file(struct flow *flow)
{
	struct key_holder *holder = flow->owner;
	const struct key_duty *duty = &holder->duty;

	holder->may_have_file = true;
	if (duty->is_witness && !duty->is_listed)
		return flow_on_pool(flow, discard, RECORD);
	if (has_key(flow->node, duty))
		return flow_go(flow, RECORD);
	return flow_on_pool(flow, obtain, RECORD);
}

/* 0: the directory has it right. */
static enum secrets_action action_of(const struct node *node,
				     const struct key_duty *duty)
{
	if (duty->is_listed && !has_key(node, duty))
		return SECRETS_LOSE;
	if (duty->is_witness)
		return duty->is_listed && duty->key.holding_servers > 0
			       ? SECRETS_RELEASE
			       : 0;
	if (has_key(node, duty))
		return duty->is_listed ? 0 : SECRETS_HOLD;
	return duty->key.holders == 0 && sealer_key(&node->sealer)
		       ? SECRETS_NEW_KEY
		       : 0;
}

static struct flow_next record(struct flow *flow)
{
	struct key_holder *holder = flow->owner;
	const struct node *node = flow->node;
	struct directory_secrets_edit edit = {
		.action = action_of(node, &holder->duty),
		.node = node->identity.node,
		.digest = holder->duty.key.digest,
	};

	if (holder->duty.is_witness && !holder->duty.is_listed)
		holder->may_have_file = false;
	if (edit.action == 0)
		return flow_end(flow, ERR_NONE);
	if (edit.action == SECRETS_LOSE)
		LOG_WARN("%s/" SECRETS_FILE " is missing or damaged",
			 node->settings->data);
	if (edit.action == SECRETS_NEW_KEY)
		edit.digest = sealer_key(&node->sealer)->digest;
	return flow_propose(
		flow, 0, DIRECTORY_SECRETS_EDIT,
		directory_secrets_edit_encode(&edit, flow_command(flow)),
		FLOW_DONE);
}

static const struct flow_step steps[] = {
	[READ] = { "read the record", read_directory, THEN(FILE_WORK),
		   WAITS_LONG },
	[FILE_WORK] = { "store or delete the key", work_on_file, THEN(RECORD) },
	[RECORD] = { "record that", record, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("the secrets key", steps);

static void round_begins(struct job *job)
{
	struct key_holder *holder = job->state;

	holder->transfer.sealed = holder->sealed;
	holder->sealed = (struct buf){ 0 };
}

static void round_ended(struct job *job)
{
	struct key_holder *holder = job->state;
	struct buf *why = &holder->why;

	if (why->len > 0 &&
	    !slice_eq(buf_slice(why), buf_slice(&holder->failure)))
		LOG_WARN("the key for secrets: %s", buf_cstr(why));
	buf_fini(&holder->failure);
	holder->failure = *why;
	*why = (struct buf){ 0 };
	if (!job->is_stopped)
		transfer_request(job->node, &holder->transfer,
				 &holder->duty.key.digest);
	transfer_fini(&holder->transfer);
}

/* ---- when ---- */

/* Also while the key is lost, as an administrator may put the file back. */
static bool needs_round(const struct key_holder *holder,
			const struct key_duty *duty)
{
	static const struct sha256 none;
	const struct node *node = holder->job.node;

	if (action_of(node, duty) != 0)
		return true;
	if (duty->is_witness)
		return !duty->is_listed && holder->may_have_file;
	return !has_key(node, duty) && (!sha256_eq(&duty->key.digest, &none) ||
					atomic_load(&node->key_wanted_ms) != 0);
}

/* Ends the waits of sealing_wait. True: they go on. */
static bool answer_waits(const struct key_holder *holder,
			 const struct key_duty *duty)
{
	struct node *node = holder->job.node;
	uint64_t since_ms = atomic_load(&node->key_wanted_ms);
	uint64_t at_ms = now_ms(holder);

	if (since_ms == 0)
		return false;
	if (duty->is_witness ||
	    (has_key(node, duty) && secrets_key_is_safe(&duty->key) &&
	     (duty->key.holding_servers == duty->key.servers ||
	      at_ms > since_ms + ALL_MS))) {
		atomic_store(&node->key_wanted_ms, 0);
		return false;
	}
	return at_ms <= since_ms + SEALING_WAIT_MS;
}

static bool is_lacking_briefly(const struct key_holder *holder)
{
	return holder->lacks_since_ms != 0 &&
	       now_ms(holder) - holder->lacks_since_ms <=
		       TUNED(certificate_lack_ms, LACK_MS);
}

/* Also notes whether the node lacks the key. False: nothing could be read. */
static bool look(struct key_holder *holder, struct key_duty *duty_r)
{
	const struct node *node = holder->job.node;
	struct store_txn *txn;

	if (!node_read_begin(node, 0, &txn))
		return false;
	read_duty(node, txn, duty_r);
	if (!node_read_end(&txn))
		return false;
	if (duty_r->is_witness || duty_r->key.holders == 0 ||
	    has_key(node, duty_r)) {
		holder->lacks_since_ms = 0;
		buf_fini(&holder->sealed);
	} else if (holder->lacks_since_ms == 0) {
		holder->lacks_since_ms = now_ms(holder);
	}
	return true;
}

static bool is_wanted(struct job *job)
{
	struct key_holder *holder = job->state;
	struct key_duty duty;
	bool is_known;

	if (!node_has(job->node, FEATURE_SEALED_SECRETS))
		return false;
	is_known = look(holder, &duty);
	if (is_known &&
	    (answer_waits(holder, &duty) || is_lacking_briefly(holder)))
		job_run_within(job, HURRY_MS);
	if (!is_known || needs_round(holder, &duty) ||
	    job->node->key_wanted_ms != 0)
		job_run_within(job, LOOK_MS);
	return is_known && needs_round(holder, &duty);
}

/* ---- life ---- */

/* Loads the stored key, so it blocks. */
static void init(struct job *job)
{
	struct key_holder *holder = job->state;
	struct node *node = job->node;

	if (secrets_file_load(node->settings->data, &node->sealer,
			      &holder->failure))
		LOG_WARN("the key for secrets: %s", buf_cstr(&holder->failure));
	holder->may_have_file =
		holder->failure.len > 0 || sealer_key(&node->sealer);
}

static void fini(struct job *job)
{
	struct key_holder *holder = job->state;

	buf_fini(&holder->failure);
	buf_fini(&holder->sealed);
}

const struct job_type key_holder_job = {
	.name = "secrets-key",
	JOB_STATE(struct key_holder),
	.table = &table,
	.is_wanted = is_wanted,
	.wakes = JOB_ON(DIRECTORY_ADVANCED) | JOB_ON(KEY_WANTED),
	.gather_ms = HURRY_MS,
	.init = init,
	.begin = round_begins,
	.end = round_ended,
	.fini = fini,
};

void key_holder_take_offer(const struct node *node, struct slice sealed)
{
	struct key_holder *holder = job_state(node, &key_holder_job);

	buf_set(&holder->sealed, sealed);
	job_run_within(&holder->job, 0);
}

bool key_holder_awaits(const struct node *node)
{
	struct key_holder *holder = job_state(node, &key_holder_job);
	struct key_duty duty;

	if (node_has(node, FEATURE_SEALED_SECRETS))
		(void)look(holder, &duty);
	return is_lacking_briefly(holder);
}

void key_holder_describe_lack(const struct node *node, struct buf *out)
{
	const struct key_holder *holder = job_state(node, &key_holder_job);
	struct slice why = buf_slice(&holder->failure);

	if (holder->lacks_since_ms == 0 || is_lacking_briefly(holder))
		return;
	if (why.len == 0)
		why = SLICE_LIT("no node that has it answers");
	buf_printf(out,
		   "the node lacks the key for secrets (%.*s), so it cannot "
		   "check a second factor or log in to a foreign backend",
		   SLICE_FMT(why));
}
