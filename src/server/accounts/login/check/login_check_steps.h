/*
 * What the two files with the steps of a login share. The table is at the end
 * of login_check.c.
 */
#ifndef SERVER_LOGIN_CHECK_STEPS_H
#define SERVER_LOGIN_CHECK_STEPS_H

#include "server/accounts/login/check/login_check_impl.h"

enum {
	TOKEN,
	TAKE_TOKEN,
	RESOLVE,
	BEGIN,
	TAKE_INDEX,
	LOOK,
	RELOAD,
	VERIFY,
	TAKE_PLACE,
	REMEMBER,
	JUDGE,
	UPDATE,
	TAKE_TARGET,
	DECIDE,
	RECONSIDER,
	GROUPS,
	ADMIT,
	CHECK_GRANT,
	BIND,
	DELAY
};

static inline struct login_guard *guard_of(const struct check *check)
{
	return node_of(check)->server->login_guard;
}

static inline uint64_t now_ms(const struct check *check)
{
	return clock_mono_ms(io_loop_clock(check->request.loop->io));
}

/* An OAuth token or a Kerberos ticket. */
static inline bool has_token(const struct check *check)
{
	return auth_mechanism_has_token(check->credentials.mechanism) ||
	       check->credentials.gssapi;
}

static inline bool is_unanswered_guess(const struct check *check)
{
	return check->external.unavailable &&
	       check->external.ask.answer.err == ERR_UNAVAILABLE &&
	       check->external.ask.answer.was_guess;
}

/* ---- login_check.c ---- */

/* Takes a place for a costly check. False: the step must return `*next_r`. */
bool check_has_place(struct check *check, enum login_lane_kind kind,
		     struct flow_next *next_r);
void check_leave_place(struct check *check);

/* The password was not judged, so the throttle does not count it. */
struct flow_next check_unavailable(struct check *check, const char *why);

/* The right password would have been accepted, so this is a failed login. */
struct flow_next check_fail_guess(struct check *check);

/* ---- login_check_password.c ---- */

/* The steps VERIFY and REMEMBER. They set `right`, for JUDGE. */
struct flow_next check_verify(struct flow *flow);
struct flow_next check_remember(struct flow *flow);

bool check_is_vouched_for(const struct check *check);

#endif
