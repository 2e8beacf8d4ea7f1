/*
 * The state of one login attempt. login_check.c has the list of its steps.
 */
#ifndef SERVER_LOGIN_CHECK_IMPL_H
#define SERVER_LOGIN_CHECK_IMPL_H

#include "cluster/access/actor.h"
#include "node/core/node.h"
#include "server/core/conn/pacer.h"
#include "server/accounts/login/login_external.h"
#include "server/accounts/login/login_foreign.h"
#include "server/accounts/login/login_groups.h"
#include "server/accounts/login/login_guard.h"
#include "server/accounts/login/login_request.h"

struct check {
	struct login_request request;
	struct auth_login credentials;
	login_check_done *done;
	void *owner;

	struct login_attempt attempt; /* `user` is the stored name, if any */
	bool is_resolved;             /* its names, by the sources */
	bool refreshed;               /* it has waited for a read index */
	bool judged;                  /* the throttle has counted it */
	bool right;                   /* the password or the proof */
	struct buf password_user;     /* for `attempt.password` */
	struct sha256 hashed_with;    /* for login_guard_refute */

	/* the user's row */
	bool has_account;
	bool has_password;  /* login_has_password */
	bool known;         /* the user has one, or is vouched for */
	bool needs_backend; /* its learned keys do not count by themselves */
	bool privileged;
	enum actor_proof shown_by;
	bool has_backends; /* the cluster has, whatever this user's route is */
	/*
	 * Only MUPDATE says that a backend has this privileged user. That
	 * backend decides on no password that is known here or to a source.
	 */
	bool distrusts_backend;
	bool has_own_password;
	bool enabled;
	bool is_locked; /* why it is not enabled */
	struct buf name;
	struct login_user user; /* borrows `name` */
	struct auth_keys keys;
	struct buf hash; /* an imported one, in place of `keys` */
	bool upgrades;   /* `keys` are to replace it */

	/*
	 * The password is an application password or a session's secret, valid
	 * if `user.credential` is set. This is never cleared: the source is
	 * then asked without a password, so `external.vouches` proves nothing.
	 */
	bool by_credential;
	uint64_t stamp; /* as that credential has stored it */

	/* The user has a second factor, and offers only the first. */
	bool needs_code; /* on a page, which then asks for the code */
	bool is_barred;  /* elsewhere: it fails as a wrong password does */
	bool withholds;  /* so the source was asked without it; never cleared */

	/* The name has no account, but may lead to such a user's. */
	bool may_be_alias;
	struct login_external external_alias; /* that lookup */

	struct login_external external;
	struct buf actor; /* the name that LDAP or PAM is asked about */

	/* A second lookup, if the password's source shows no id. */
	struct login_external external_identity;
	bool lacks_identity;
	bool target_is_bound; /* so its id is looked up too */
	bool awaits_follower; /* login_follower_must_judge */

	/* move_guard.h: before the password is checked, or after it */
	bool awaits_backend;
	bool is_guarded;
	bool awaits_restore; /* restore_guard.h: before the password */

	/* what the user may do here */
	enum err forbidden;       /* ERR_NONE: the login is allowed */
	const char *why;          /* of `forbidden`, for the log */
	struct buf target_name;   /* as stored, or as typed if unknown */
	struct login_user target; /* id 0: the user acts for no other */
	bool target_is_new;     /* a proxy asks for a user who has no account */
	bool target_is_unknown; /* it may be another name of the LDAP user */
	struct login_external external_target;
	struct login_groups groups;
	struct login_foreign foreign;
	struct buf key;    /* the throttle's name of a user without a record */
	bool by_backend;   /* the backend has accepted the password */
	bool settled;      /* a migrated user's old server has accepted it */
	bool keys_match;   /* the password is that of the stored keys */
	bool has_new_keys; /* they were just learned, and are yet to be read */

	bool token_waits; /* the wait is before the check of the token */
	bool is_paused;   /* login_guard_count_paused has counted it */
	struct pacer_step pace;
	uint64_t wait_until_ms;
	enum err refusal; /* after the wait; ERR_NONE: the attempt goes on */
};

static inline struct node *node_of(const struct check *check)
{
	return check->request.loop->node;
}

static inline bool is_scram(const struct auth_login *credentials)
{
	return credentials->mechanism &
	       (AUTH_SCRAM_SHA_256 | AUTH_SCRAM_SHA_256_PLUS);
}

/* Reads the user's row, rights and route. */
flow_reader login_check_load;

/* Lets a foreign backend overrule the stored keys, in `right`. */
extern const struct flow_table login_check_backend;

/* Records the user of a foreign backend, and connects to it for a relay. */
extern const struct flow_table login_check_foreign;

#endif
