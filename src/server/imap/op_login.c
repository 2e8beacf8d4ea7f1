/*
 * Logins: keys for SCRAM, and the verdict on every attempt of any mechanism.
 *
 * USER_KEYS: LOCAL -> (absent: FRESH) -> done
 *
 * PASSWORD:  LOOK -> CHECK -> JUDGE -> right: admit
 *             | ^              |  '--> wrong: FRESH -> (new keys: CHECK) -> no
 *             v |              |
 *             WAIT <-----------'  the throttle holds the attempt back
 *
 * The local replica is enough to let a user in, within `login.stale_max`;
 * before a user is refused it is brought up to date. An unknown user costs the
 * same time as a wrong password.
 */
#include <string.h>

#include "auth/keys.h"
#include "auth/remember.h"
#include "base/panic.h"
#include "server/conn/dialog_limits.h"
#include "server/login/client_login.h"
#include "server/imap/imap_op.h"
#include "server/login/login_guard.h"
#include "node/core/node.h"
#include "node/core/user_names.h"

/* A waiting attempt checks this often whether its client or the node has gone.
 */
#define WAIT_STEP_MS 250

static const struct settings *settings_of(const struct imap_op *op)
{
	return op->link->loop->node->settings;
}

/* The same for all spellings of the name, as the keys of a real user are. */
static void fake_keys(const struct imap_op *op, struct slice name,
		      struct auth_keys *keys_r)
{
	struct slice secret =
		slice_of(op->link->loop->node->fake_secret, SHA256_SIZE);
	struct buf key = { 0 };

	user_names_add_key(settings_of(op), name, &key);
	auth_keys_fake(keys_r, secret, buf_slice(&key));
	buf_fini(&key);
}

/* Copies stored keys; false if the user has none or they are damaged. */
static bool copy_keys(const struct directory_keys *from, struct auth_keys *to)
{
	if (from->version == 0 || from->iterations == 0 ||
	    from->salt.len > AUTH_SALT_MAX ||
	    from->stored_key.len != SHA256_SIZE ||
	    from->server_key.len != SHA256_SIZE)
		return false;
	to->iterations = from->iterations;
	to->salt_len = from->salt.len;
	memcpy(to->salt, from->salt.data, from->salt.len);
	memcpy(to->stored_key.octets, from->stored_key.data, SHA256_SIZE);
	memcpy(to->server_key.octets, from->server_key.data, SHA256_SIZE);
	return true;
}

/* `name` is what the client has sent: any bytes. */
static bool find_user(const struct imap_op *op, struct store_txn *txn,
		      struct slice name, struct directory_user *user_r)
{
	return name.len > 0 && slice_find(name, '\0') == name.len &&
	       user_names_resolve(settings_of(op), txn, name, user_r);
}

/* ---- USER_KEYS ---- */

struct keys_op {
	struct imap_op op;
	bool fresh;
};

static void keys_answer(struct keys_op *keys_op, const struct auth_keys *keys)
{
	struct imap_ask_user_keys *ask =
		container_of(keys_op->op.ask, struct imap_ask_user_keys, ask);
	struct arena *arena = ask->ask.arena;

	ask->iterations = keys->iterations;
	ask->salt = arena_slice(arena, slice_of(keys->salt, keys->salt_len));
	ask->stored_key = arena_slice(
		arena, slice_of(keys->stored_key.octets, SHA256_SIZE));
	ask->server_key = arena_slice(
		arena, slice_of(keys->server_key.octets, SHA256_SIZE));
	imap_op_end(&keys_op->op, ERR_NONE);
}

static void keys_look(struct imap_op *op);

static void keys_fresh(struct imap_op *op)
{
	((struct keys_op *)op)->fresh = true;
	keys_look(op);
}

static void keys_look(struct imap_op *op)
{
	struct keys_op *keys_op = (struct keys_op *)op;
	const struct imap_ask_user_keys *ask =
		container_of(op->ask, struct imap_ask_user_keys, ask);
	struct replica *directory = node_directory(op->link->loop->node);
	struct auth_keys keys = { 0 };
	struct directory_user user;
	struct store_txn *txn;
	bool found;

	if (!imap_op_read(op, directory, &txn))
		return;
	found = find_user(op, txn, ask->user, &user) &&
		copy_keys(&user.keys, &keys);
	op->link->scram.user_id = found ? user.id : 0;
	op->link->scram.key_version = found ? user.keys.version : 0;
	if (!imap_op_read_end(op, &txn))
		return;
	/* Without a majority, too, nobody is told who exists. */
	if (!found && !keys_op->fresh) {
		imap_op_refresh(op, directory, keys_fresh);
		return;
	}
	if (!found)
		fake_keys(op, ask->user, &keys);
	keys_answer(keys_op, &keys);
}

void op_user_keys_begin(struct imap_link *link, struct imap_ask *ask)
{
	buf_clear(&link->user.name); /* of an attempt that was refused late */
	keys_look(imap_op_new(link, ask, sizeof(struct keys_op)));
}

/* ---- PASSWORD ---- */

struct password_op {
	struct imap_op op;
	struct login_attempt attempt; /* `user` is the stored name, if any */
	bool fresh;                   /* a read index has succeeded */
	bool judged;                  /* the throttle has counted it */
	bool right;                   /* password or proof */

	/* the user's row */
	bool known; /* there is such a user, with keys */
	bool enabled;
	bool for_self; /* the authorization identity is this user */
	uint64_t id;
	uint32_t key_version;
	uint32_t group;
	struct auth_keys keys;

	uint64_t wait_until_ms;
	imap_op_step *after_wait;
	enum err refusal;
};

static void password_look(struct imap_op *base);
static void password_check(struct password_op *op);

static struct imap_ask_password *password_ask(struct password_op *op)
{
	return container_of(op->op.ask, struct imap_ask_password, ask);
}

static struct login_guard *guard_of(const struct password_op *op)
{
	return op->op.link->loop->node->login_guard;
}

static struct replica *directory_of(const struct password_op *op)
{
	return node_directory(op->op.link->loop->node);
}

static uint64_t now_ms(const struct password_op *op)
{
	return clock_mono_ms(io_loop_clock(op->op.link->loop->io));
}

static bool is_scram(const struct imap_ask_password *ask)
{
	return ask->mechanism & (AUTH_SCRAM_SHA_256 | AUTH_SCRAM_SHA_256_PLUS);
}

/* Reads the user's row; false: the op has ended. */
static bool password_load(struct password_op *op)
{
	struct imap_ask_password *ask = password_ask(op);
	struct directory_user user;
	struct store_txn *txn;

	if (!imap_op_read(&op->op, directory_of(op), &txn))
		return false;
	op->known = find_user(&op->op, txn, ask->authcid, &user) &&
		    copy_keys(&user.keys, &op->keys);
	op->id = op->known ? user.id : 0;
	op->key_version = op->known ? user.keys.version : 0;
	op->attempt.user = ask->authcid;
	if (op->known) {
		op->attempt.user = arena_slice(ask->ask.arena, user.name);
		op->group = user.group;
		op->enabled = user.enabled;
		op->for_self = ask->authzid.len == 0 ||
			       (find_user(&op->op, txn, ask->authzid, &user) &&
				user.id == op->id);
	}
	return imap_op_read_end(&op->op, &txn);
}

/* ---- WAIT ---- */

static void wait_step(struct imap_op *base)
{
	struct password_op *op = (struct password_op *)base;
	const struct server_link *conn = base->link->conn;
	uint64_t now = now_ms(op);
	uint64_t left_ms =
		op->wait_until_ms > now ? op->wait_until_ms - now : 0;

	if (left_ms == 0)
		op->after_wait(base);
	else if (conn->loop->stop || !conn->stream)
		imap_op_end(base, ERR_UNAVAILABLE);
	else
		imap_op_wait(base,
			     left_ms < WAIT_STEP_MS ? left_ms : WAIT_STEP_MS,
			     wait_step);
}

static void wait_for(struct password_op *op, uint64_t ms, imap_op_step *next)
{
	op->wait_until_ms = now_ms(op) + ms;
	op->after_wait = next;
	wait_step(&op->op);
}

static void end_refused(struct imap_op *base)
{
	imap_op_end(base, ((struct password_op *)base)->refusal);
}

/* A refusal waits too, or the guesser would be back at once. */
static void hold_back(struct password_op *op, uint64_t wait_ms)
{
	if (wait_ms != THROTTLE_REFUSED) {
		op->attempt.has_turn = true;
		wait_for(op, wait_ms, password_look);
		return;
	}
	client_login_refused(op->op.link->conn, op->attempt.user,
			     password_ask(op)->mechanism, "throttled");
	op->refusal = ERR_LOCKED;
	wait_for(op, THROTTLE_WAIT_MAX_MS, end_refused);
}

/* ---- the verdict ---- */

static void fail(struct password_op *op, enum err err, const char *reason)
{
	client_login_failed(op->op.link->conn, op->attempt.user,
			    password_ask(op)->mechanism, reason);
	op->refusal = err;
	wait_for(op, op->attempt.delay_ms, end_refused);
}

/* The session serves this user from now on. */
static void admit(struct password_op *op)
{
	struct imap_ask_password *ask = password_ask(op);
	struct imap_link *link = op->op.link;
	const struct settings *settings = link->loop->node->settings;
	struct imap_user *user = &link->user;
	enum err err = ERR_NONE;

	buf_add_slice(&user->name, op->attempt.user);
	user->id = op->id;
	user->group = op->group;
	user->key_version = op->key_version;
	user->identity = (struct identity){ .user = buf_slice(&user->name) };
	user_names_view(settings, buf_slice(&user->name), &user->ns);
	ask->user = buf_slice(&user->name);
	/* An MUPDATE client needs a grant as well (op_mupdate_login.c). */
	if (!link->answered)
		err = client_login_begin(link->conn, user, ask->mechanism);
	imap_op_end(&op->op, err);
}

static void password_fresh(struct imap_op *base);

static void password_decide(struct password_op *op)
{
	if ((!op->right || !op->enabled) && !op->fresh)
		imap_op_refresh(&op->op, directory_of(op), password_fresh);
	else if (!op->right)
		fail(op, ERR_AUTH, "credentials");
	else if (!op->enabled)
		fail(op, ERR_DISABLED, "disabled");
	else if (!op->for_self) /* there are no proxy rights */
		fail(op, ERR_DENIED, "authzid");
	else if (password_ask(op)->early)
		imap_op_end(&op->op, ERR_NONE);
	else if (!dialog_limits_login(&op->op.link->dialog, op->id))
		imap_op_end(&op->op, ERR_UNAVAILABLE);
	else
		admit(op);
}

static void password_fresh(struct imap_op *base)
{
	struct password_op *op = (struct password_op *)base;
	uint64_t id = op->id;
	uint32_t key_version = op->key_version;

	op->fresh = true;
	if (base->stale)
		fail(op, ERR_UNAVAILABLE, "no_majority");
	else if (!password_load(op))
		return;
	else if (op->id != id || op->key_version != key_version)
		password_check(op);
	else
		password_decide(op);
}

static void password_judge(struct imap_op *base)
{
	struct password_op *op = (struct password_op *)base;
	uint64_t wait_ms = 0;

	if (!op->judged)
		wait_ms = login_guard_judge(guard_of(op), now_ms(op),
					    &op->attempt, op->right);
	if (wait_ms) {
		hold_back(op, wait_ms);
		return;
	}
	op->judged = true;
	password_decide(op);
}

/* ---- CHECK ---- */

/* A user that is added again has the same name and key version, not the id. */
static struct slice remember_key(const struct password_op *op)
{
	return slice_of(&op->id, sizeof(op->id));
}

static void password_hash(struct imap_op *base)
{
	struct password_op *op = (struct password_op *)base;

	op->right = !auth_keys_check(&op->keys, password_ask(op)->password) &&
		    op->known;
}

static void password_hashed(struct imap_op *base)
{
	struct password_op *op = (struct password_op *)base;

	if (op->right)
		remember_add(base->link->loop->remember, now_ms(op),
			     remember_key(op), op->key_version,
			     password_ask(op)->password);
	password_judge(base);
}

/* A SCRAM proof is for the keys of the exchange's start, which may be gone. */
static bool is_proved(struct password_op *op)
{
	const struct imap_ask_password *ask = password_ask(op);
	const struct imap_link *link = op->op.link;

	if (!op->known || !ask->proved)
		return false;
	return !is_scram(ask) || (link->scram.user_id == op->id &&
				  link->scram.key_version == op->key_version);
}

static void password_check(struct password_op *op)
{
	const struct imap_ask_password *ask = password_ask(op);

	if (ask->proved || ask->wrong)
		op->right = is_proved(op);
	else
		op->right = op->known &&
			    remember_has(op->op.link->loop->remember,
					 now_ms(op), remember_key(op),
					 op->key_version, ask->password);
	if (op->right || ask->proved || ask->wrong) {
		password_judge(&op->op);
		return;
	}
	if (!op->known)
		fake_keys(&op->op, ask->authcid, &op->keys);
	imap_op_on_pool(&op->op, password_hash, password_hashed);
}

/* ---- LOOK ---- */

static void password_look(struct imap_op *base)
{
	struct password_op *op = (struct password_op *)base;
	uint64_t wait_ms;

	if (!password_load(op))
		return;
	/* An attempt that must wait costs no hashing. */
	wait_ms = login_guard_wait_ms(guard_of(op), now_ms(op), &op->attempt);
	if (wait_ms)
		hold_back(op, wait_ms);
	else
		password_check(op);
}

static void password_look_if_fresh(struct imap_op *base)
{
	const struct imap_ask_password *ask =
		password_ask((struct password_op *)base);

	if (!base->stale) {
		password_look(base);
		return;
	}
	client_login_refused(base->link->conn, ask->authcid, ask->mechanism,
			     "no_majority");
	imap_op_end(base, ERR_UNAVAILABLE);
}

void op_password_begin(struct imap_link *link, struct imap_ask *head)
{
	struct password_op *op = imap_op_new(link, head, sizeof(*op));
	const struct imap_ask_password *ask = password_ask(op);

	buf_clear(&link->user.name); /* of an attempt that was refused late */
	op->attempt.from = &link->conn->client.addr;
	/* The end of a SCRAM exchange has had its turn with the proof. */
	op->attempt.has_turn = is_scram(ask) && ask->proved && !ask->early;
	if (login_guard_is_stale(guard_of(op)))
		imap_op_refresh(&op->op, directory_of(op),
				password_look_if_fresh);
	else
		password_look(&op->op);
}
