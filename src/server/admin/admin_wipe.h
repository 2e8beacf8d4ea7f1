/*
 * For the commands that destroy mail: they request a wipe before and after
 * their work (docs/design/sweep.md). The first request covers a command that
 * ends early, and the second a wipe that has run in between.
 */
#ifndef SERVER_ADMIN_ADMIN_WIPE_H
#define SERVER_ADMIN_ADMIN_WIPE_H

#include "server/admin/admin_call.h"

/* Once the command has found its mailboxes. A failure is a refusal. */
must_use struct flow_next admin_wipe_before(struct flow *flow, unsigned next);

/* Goes on at `next`, with `call->flow.err` as it is. Adds any shortfall. */
void admin_wipe_after(struct admin_call *call, admin_step *next);

/* What to tell the caller if no wipe could be requested; or NULL. */
const char *admin_wipe_warning(const struct admin_call *call);

#endif
