/*
 * The node's throttle behind a lock.
 */
#include "server/accounts/login/login_guard.h"

#include "auth/remember.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "cluster/directory/directory.h"
#include "server/core/conn/server.h"
#include "server/accounts/login/grace/login_grace.h"
#include "server/accounts/sso/kerberos.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_peers.h"
#include "node/core/node_read.h"
#include "node/core/restart/shown.h"
#include "node/settings/user_names.h"

#define IPV4_SIZE 4
#define IPV6_NETWORK_SIZE 8 /* one host can use all addresses of its /64 */

struct sample {
	const char *protocol;
	struct buf text;
	uint64_t end_ms; /* of node_time_ms */
};

struct login_guard {
	struct job job; /* sends the throttle's notes to other nodes */
	/*
	 * Of the next four. A client's connections are spread over all loops,
	 * and a task to one owner would cost each login four thread hops.
	 */
	pthread_mutex_t lock;
	struct sample samples[LOGIN_SAMPLE_KINDS];
	struct throttle *throttle;
	struct remember *refuted;
	struct login_lanes lanes;

	struct kerberos_proofs kerberos_proofs;
	atomic_int paused;
	struct login_grace *grace;
};

/* ---- other nodes ---- */

/* A witness must neither learn who logs in nor lock users out. */
static bool shares_logins(const struct directory_member *member)
{
	return member->state != DIRECTORY_MEMBER_REMOVED &&
	       !(member->roles & DIRECTORY_ROLE_WITNESS);
}

static void send_notes(struct node *node, struct slice notes)
{
	struct directory_member member;
	struct directory_walk walk;
	struct store_txn *txn;

	if (!node_read_begin(node, 0, &txn))
		return;
	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &member))
		if (member.node != node->identity.node &&
		    shares_logins(&member))
			node_peers_tell(node, member.node, TOLD_LOGINS, notes);
	directory_walk_end(&walk);
	store_end(&txn);
}

static enum err share(struct job *job)
{
	struct login_guard *guard = job->state;
	struct buf notes;

	mutex_lock(&guard->lock);
	notes = throttle_take_notes(guard->throttle);
	mutex_unlock(&guard->lock);
	if (notes.len > 0)
		send_notes(job->node, buf_slice(&notes));
	secret_fini(&notes);
	return ERR_NONE;
}

void login_guard_take_notes(struct node *node, uint32_t from,
			    struct slice notes)
{
	struct login_guard *guard = node->server->login_guard;
	struct directory_member member;
	struct store_txn *txn;
	bool counts;

	if (!guard || !node_read_begin(node, 0, &txn))
		return;
	counts = directory_member_find(txn, from, &member) &&
		 shares_logins(&member);
	if (!node_read_end(&txn) || !counts)
		return;
	mutex_lock(&guard->lock);
	throttle_merge(guard->throttle,
		       clock_mono_ms(io_loop_clock(node->main)), notes);
	mutex_unlock(&guard->lock);
}

/* ---- the throttle ---- */

static struct slice address_of(const struct io_addr *from)
{
	if (from->kind == IO_ADDR_IPV4)
		return slice_of(from->ip, IPV4_SIZE);
	if (from->kind == IO_ADDR_IPV6)
		return slice_of(from->ip, IPV6_NETWORK_SIZE);
	if (from->kind == IO_ADDR_NONE) /* a proxy did not say */
		return SLICE_LIT("unknown");
	return SLICE_NONE;
}

/* All spellings of a name share its counts. The result borrows from `key`. */
static struct throttle_attempt attempt_of(const struct login_guard *guard,
					  const struct login_attempt *attempt,
					  struct buf *key)
{
	struct throttle_attempt made = { 0 };

	user_names_add_key(guard->job.node->settings, attempt->user, key);
	made.user = buf_slice(key);
	if (attempt->has_password)
		made.password = &attempt->password;
	if (!settings_trusts(guard->job.node->settings, attempt->from))
		made.address = address_of(attempt->from);
	return made;
}

/* No routed IPv6 network begins with 32 zero bits. */
uint64_t login_guard_client(const struct io_addr *from)
{
	struct slice address = address_of(from);
	uint64_t number = 0;

	for (size_t i = 0; i < address.len; i++)
		number = number << 8 | address.data[i];
	return number;
}

enum err login_guard_enter(struct login_guard *guard,
			   struct login_attempt *attempt,
			   enum login_lane_kind kind)
{
	enum err err;

	if (attempt->place.lane || address_of(attempt->from).len == 0 ||
	    settings_trusts(guard->job.node->settings, attempt->from))
		return ERR_NONE;
	mutex_lock(&guard->lock);
	err = login_lanes_enter(&guard->lanes,
				login_guard_client(attempt->from), kind,
				&attempt->place);
	mutex_unlock(&guard->lock);
	return err;
}

void login_guard_leave(struct login_guard *guard, struct login_attempt *attempt,
		       bool is_outage)
{
	if (!attempt->place.lane)
		return;
	mutex_lock(&guard->lock);
	login_lanes_leave(&guard->lanes, &attempt->place, is_outage);
	mutex_unlock(&guard->lock);
}

unsigned login_guard_count_paused(struct login_guard *guard, int change)
{
	return (unsigned)(atomic_fetch_add(&guard->paused, change) + change);
}

uint64_t login_guard_wait_ms(struct login_guard *guard, uint64_t now_ms,
			     struct login_attempt *attempt)
{
	struct throttle_attempt counted;
	struct buf key = { 0 };
	uint64_t wait_ms;

	if (attempt->has_turn)
		return 0;
	counted = attempt_of(guard, attempt, &key);
	mutex_lock(&guard->lock);
	attempt->is_repeat =
		throttle_is_repeat(guard->throttle, now_ms, &counted);
	wait_ms = throttle_wait_ms(guard->throttle, now_ms, &counted);
	mutex_unlock(&guard->lock);
	buf_fini(&key);
	return wait_ms;
}

uint64_t login_guard_judge(struct login_guard *guard, uint64_t now_ms,
			   struct login_attempt *attempt, bool right)
{
	struct buf key = { 0 };
	struct throttle_attempt counted = attempt_of(guard, attempt, &key);
	struct throttle_password checked = attempt->password;
	struct throttle_attempt waiting = counted;
	uint64_t wait_ms = 0;

	/* The check is done, so its cost is no reason to wait. */
	checked.is_costly = false;
	if (waiting.password)
		waiting.password = &checked;
	mutex_lock(&guard->lock);
	attempt->is_repeat =
		throttle_is_repeat(guard->throttle, now_ms, &counted);
	if (!attempt->has_turn)
		wait_ms = throttle_wait_ms(guard->throttle, now_ms, &waiting);
	if (wait_ms == 0 && right)
		throttle_succeeded(guard->throttle, now_ms, &counted);
	else if (wait_ms == 0)
		attempt->delay_ms =
			throttle_failed(guard->throttle, now_ms, &counted);
	if (throttle_has_notes(guard->throttle))
		job_wake(&guard->job);
	mutex_unlock(&guard->lock);
	buf_fini(&key);
	return wait_ms;
}

bool login_guard_is_refuted(struct login_guard *guard, uint64_t now_ms,
			    const struct sha256 *keys, struct slice password)
{
	bool is_refuted;

	mutex_lock(&guard->lock);
	is_refuted = remember_has(guard->refuted, now_ms, sha256_slice(keys), 0,
				  password);
	mutex_unlock(&guard->lock);
	return is_refuted;
}

void login_guard_refute(struct login_guard *guard, uint64_t now_ms,
			const struct sha256 *keys, struct slice password)
{
	mutex_lock(&guard->lock);
	remember_add(guard->refuted, now_ms, sha256_slice(keys), 0, password);
	mutex_unlock(&guard->lock);
}

/* A MAC whose key is gone says nothing of its password. */
static enum err rekey(struct job *job)
{
	struct node *node = job->node;
	struct login_guard *guard = node->server->login_guard;

	mutex_lock(&guard->lock);
	throttle_rekey(guard->throttle, job_now_ms(job), node->random);
	if (guard->refuted)
		remember_free(&guard->refuted);
	guard->refuted = remember_new(node->random, THROTTLE_WRONG_MS);
	mutex_unlock(&guard->lock);
	return ERR_NONE;
}

const struct job_type login_rekey_job = {
	.name = "wrong-passwords",
	.run = rekey,
	.every_ms = THROTTLE_WRONG_MS,
};

/* ---- samples for the health probes ---- */

bool login_guard_is_stranger(struct login_guard *guard, uint64_t now_ms,
			     const struct io_addr *from)
{
	bool is_known;

	if (from->kind == IO_ADDR_NONE) /* all such clients look alike */
		return true;
	if (settings_trusts(guard->job.node->settings, from))
		return false;
	mutex_lock(&guard->lock);
	is_known = throttle_knows_address(guard->throttle, now_ms,
					  address_of(from));
	mutex_unlock(&guard->lock);
	return !is_known;
}

void login_guard_keep_sample(struct login_guard *guard,
			     enum login_sample_kind kind, const char *protocol,
			     struct slice text)
{
	struct sample *sample = &guard->samples[kind];
	uint64_t end_ms = node_time_ms(guard->job.node) + LOGIN_SAMPLE_MS;

	mutex_lock(&guard->lock);
	sample->protocol = protocol;
	sample->end_ms = end_ms;
	buf_set(&sample->text, text);
	mutex_unlock(&guard->lock);
}

const char *login_guard_sample(struct login_guard *guard,
			       enum login_sample_kind kind, struct buf *text)
{
	const struct sample *sample = &guard->samples[kind];
	uint64_t now_ms = node_time_ms(guard->job.node);
	const char *protocol = NULL;

	mutex_lock(&guard->lock);
	if (sample->end_ms > now_ms) {
		protocol = sample->protocol;
		buf_add_slice(text, buf_slice(&sample->text));
	}
	mutex_unlock(&guard->lock);
	return protocol;
}

struct kerberos_proofs *login_guard_kerberos_proofs(struct login_guard *guard)
{
	return &guard->kerberos_proofs;
}

/* ---- without a majority ---- */

bool login_guard_is_stale(const struct login_guard *guard)
{
	return !shown_allows_local(guard->job.node, 0) ||
	       login_grace_is_over(guard->grace);
}

bool login_guard_lacks_majority(const struct login_guard *guard)
{
	return login_grace_is_trouble(guard->grace);
}

/* ---- life ---- */

static void configure(void *arg, const struct node_event *event unused_arg)
{
	struct login_guard *guard = arg;
	const struct settings *settings = guard->job.node->settings;
	const struct throttle_config config = {
		.per_user = settings->login_failures_per_user,
		.per_address = settings->login_failures_per_address,
	};

	mutex_lock(&guard->lock);
	throttle_configure(guard->throttle, &config);
	mutex_unlock(&guard->lock);
}

static void init(struct job *job)
{
	const struct throttle_config config = { 0 };
	struct login_guard *guard = job->state;
	struct server *server = job->node->server;

	login_lanes_init(&guard->lanes);
	/* tidy: allow mutex_init: counters that all loops share */
	mutex_init(&guard->lock);
	guard->throttle =
		throttle_new(&config, slice_of(server->fake_secret,
					       sizeof(server->fake_secret)));
	guard->grace = job_state(job->node, &login_grace_job);
	MUST(guard->grace);
	server->login_guard = guard;
	(void)rekey(job);
	configure(guard, NULL);
	node_subscribe(&job->node->events, NODE_EVENT_RELOADED, configure,
		       guard);
}

static void fini(struct job *job)
{
	struct login_guard *guard = job->state;

	throttle_free(&guard->throttle);
	remember_free(&guard->refuted);
	for (size_t i = 0; i < LOGIN_SAMPLE_KINDS; i++)
		buf_fini(&guard->samples[i].text);
	mutex_fini(&guard->lock);
}

const struct job_type login_guard_job = {
	.name = "login-throttle",
	JOB_STATE(struct login_guard),
	.run = share,
	.gather_ms = 50,
	.init = init,
	.fini = fini,
};
