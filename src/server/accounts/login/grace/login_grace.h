/*
 * How long a node without a majority trusts its directory (`login.stale_max`).
 *
 * The time counts from the start of the last read index that has succeeded, on
 * the monotonic clock. A file takes that across a restart. After a reboot only
 * the time of day could tell how long ago it was, and that may have been set
 * back, so no time is left.
 */
#ifndef SERVER_LOGIN_GRACE_H
#define SERVER_LOGIN_GRACE_H

#include "node/flow/job.h"

/* The state of this job. */
struct login_grace;
extern const struct job_type login_grace_job;

/* A limit is set, and has been reached. Any thread. */
bool login_grace_is_over(const struct login_grace *grace);

/* So it is, and the last read index has failed: an operator should know. */
bool login_grace_is_trouble(const struct login_grace *grace);

#endif
