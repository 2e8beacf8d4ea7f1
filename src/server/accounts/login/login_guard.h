/*
 * What a node's logins have in common, over all loops and protocols: the
 * throttle on wrong passwords (auth/throttle.h), and the limit on how long the
 * node trusts its directory without a majority (login_grace.h).
 */
#ifndef SERVER_LOGIN_GUARD_H
#define SERVER_LOGIN_GUARD_H

#include <stdbool.h>
#include <stdint.h>

#include "auth/throttle.h"
#include "base/digest.h"
#include "io/net/addr.h"
#include "server/accounts/login/login_lanes.h"

/*
 * Tasks that may wait for a worker before logins are refused. The limits on
 * connections do not bound them: a task stays when its client has gone.
 */
#define LOGIN_BACKLOG_MAX 100000

struct kerberos_proofs;
struct login_guard;
struct node;

/* Counts the logins that another node has judged (TOLD_LOGINS). */
void login_guard_take_notes(struct node *node, uint32_t from,
			    struct slice notes);

/* The rest is for any thread. */

/* The local directory is not enough to admit a user: it takes a read index. */
bool login_guard_is_stale(const struct login_guard *guard);

/* login_grace_is_trouble */
bool login_guard_lacks_majority(const struct login_guard *guard);

struct login_attempt {
	const struct io_addr *from;
	struct slice user;
	struct throttle_password password; /* if `has_password` */
	bool has_password;
	bool is_repeat;    /* as of the last wait or verdict */
	bool has_turn;     /* it has waited; it is not held back again */
	uint64_t delay_ms; /* set by a failure: extra delay of the reply */
	struct login_place place;
};

/* A number for the address, as the throttle tells addresses apart. */
uint64_t login_guard_client(const struct io_addr *from);

/* login_lanes_enter. A trusted address needs no place. */
must_use enum err login_guard_enter(struct login_guard *guard,
				    struct login_attempt *attempt,
				    enum login_lane_kind kind);

/* login_lanes_leave, if the attempt has a place. */
void login_guard_leave(struct login_guard *guard, struct login_attempt *attempt,
		       bool is_outage);

/* Counts an attempt that begins (1) or ends (-1) a pause. Returns how many
 * pause. */
unsigned login_guard_count_paused(struct login_guard *guard, int change);

/* Before the password is checked: throttle_wait_ms. */
uint64_t login_guard_wait_ms(struct login_guard *guard, uint64_t now_ms,
			     struct login_attempt *attempt);

/*
 * Wrong passwords need not be hashed again. `keys` is a digest of all that the
 * result depends on.
 */
bool login_guard_is_refuted(struct login_guard *guard, uint64_t now_ms,
			    const struct sha256 *keys, struct slice password);
void login_guard_refute(struct login_guard *guard, uint64_t now_ms,
			const struct sha256 *keys, struct slice password);

/*
 * After it was checked, as other attempts may have failed meanwhile: the same
 * again. If that is 0, the result is counted in the same step and may be
 * revealed; otherwise it must be dropped, right or wrong.
 */
uint64_t login_guard_judge(struct login_guard *guard, uint64_t now_ms,
			   struct login_attempt *attempt, bool right);

/*
 * The node keeps the last ticket, and the header of the last token, that it
 * could not check. The health probes try them again, for this long.
 */
#define LOGIN_SAMPLE_MS (UINT64_C(15) * 60 * 1000)

enum login_sample_kind {
	LOGIN_SAMPLE_KERBEROS,
	LOGIN_SAMPLE_OAUTH,
	LOGIN_SAMPLE_KINDS
};

/* The address is not trusted, and no user has logged in from there lately. */
bool login_guard_is_stranger(struct login_guard *guard, uint64_t now_ms,
			     const struct io_addr *from);

/* `protocol` is static. */
void login_guard_keep_sample(struct login_guard *guard,
			     enum login_sample_kind kind, const char *protocol,
			     struct slice text);

/* Appends the sample to `text` and returns its protocol. NULL: there is none.
 */
const char *login_guard_sample(struct login_guard *guard,
			       enum login_sample_kind kind, struct buf *text);

/* They last as long as the node runs. */
struct kerberos_proofs *login_guard_kerberos_proofs(struct login_guard *guard);

#endif
